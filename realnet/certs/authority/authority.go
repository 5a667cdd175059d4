// Package authority is a small certificate authority in a directory, for "arakoon tls".
//
//	ca.crt              the CAs that nodes and clients trust: one, or two while one replaces the other
//	ca.key              the key of the last of them, which signs; no node needs it
//	NAME.crt, NAME.key  of a node or a user
//
// All certificates end on the day on which the signing CA ends. None of them names the cluster, since a
// node shows its certificate to any stranger. Keys are ECDSA P-256.
//
// Reading order: authority (the CA), issue (certificates), files.
package authority

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// caName is the name of the CA's two files.
const caName = "ca"

// DefaultDays is for how long certificates are valid unless somebody says otherwise.
const DefaultDays = 730

// clockSlack is by how much certificates are dated back, for machines whose clocks are behind.
const clockSlack = 24 * time.Hour

// Authority is the CA of a directory.
type Authority struct {
	dir     string
	trusted []*x509.Certificate // all of ca.crt
	signer  *x509.Certificate   // the one of them that key belongs to
	key     crypto.Signer
}

// Create makes a CA that ends at end, in a directory that has none.
func Create(dir string, end time.Time) (*Authority, error) {
	a := &Authority{dir: dir}
	for _, path := range []string{a.CAPath(), a.KeyPath(caName)} {
		if _, err := os.Lstat(path); err == nil {
			return nil, fmt.Errorf("%s: %w", path, fs.ErrExist)
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return a, a.addSigner(end)
}

// AddCA makes a second CA in a directory, which signs from now on. The first stays trusted until DropCA; its
// key isn't needed, and is overwritten.
func AddCA(dir string, end time.Time) (*Authority, error) {
	a, err := openTrusted(dir)
	if err != nil {
		return nil, err
	}
	if a.Replacing() {
		return nil, fmt.Errorf("%s has two CAs already. Next: arakoon tls renew, then arakoon tls ca drop", a.CAPath())
	}
	return a, a.addSigner(end)
}

func openTrusted(dir string) (a *Authority, err error) {
	a = &Authority{dir: dir}
	a.trusted, err = certs.ReadFile(a.CAPath())
	return a, err
}

// Open reads the CA of a directory.
func Open(dir string) (*Authority, error) {
	a, err := openTrusted(dir)
	if err != nil {
		return nil, err
	}
	if a.key, err = readKey(a.KeyPath(caName)); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(a.trusted, func(c *x509.Certificate) bool { return belongTogether(c, a.key) })
	if i < 0 {
		return nil, fmt.Errorf("%s is the key of none of the CAs in %s. Next: bring the right one back, or arakoon tls ca add", a.KeyPath(caName), a.CAPath())
	}
	a.signer = a.trusted[i]
	return a, nil
}

// CAPath is the file that tls_ca_cert names.
func (a *Authority) CAPath() string { return a.CertPath(caName) }

// CertPath is the file of a certificate.
func (a *Authority) CertPath(name string) string { return filepath.Join(a.dir, name+".crt") }

// KeyPath is the file of its key.
func (a *Authority) KeyPath(name string) string { return filepath.Join(a.dir, name+".key") }

// End is when the signing CA, and all that it signs, ends.
func (a *Authority) End() time.Time { return a.signer.NotAfter }

// Signer is the name of the CA that signs.
func (a *Authority) Signer() string { return a.signer.Subject.CommonName }

// Replacing reports whether one CA is being replaced by another: between AddCA and DropCA.
func (a *Authority) Replacing() bool { return len(a.trusted) > 1 }

// addSigner writes the list before the key: if only the list is written, the former CA goes on signing.
func (a *Authority) addSigner(end time.Time) (err error) {
	if a.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Arakoon CA " + rand.Text()[:8]},
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}
	if a.signer, err = a.sign(template, template, a.key.Public(), end); err != nil {
		return err
	}
	a.trusted = append(a.trusted, a.signer)
	if err := writeCertificates(a.CAPath(), a.trusted...); err != nil {
		return err
	}
	return writeKey(a.KeyPath(caName), a.key)
}

// DropCA ends the trust in all CAs but the one that signs. It is refused while a certificate of the
// directory needs another one.
func (a *Authority) DropCA() error {
	if !a.Replacing() {
		return fmt.Errorf("%s has only one CA. Next, to replace it: arakoon tls ca add", a.CAPath())
	}
	issued, err := a.Issued()
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(issued, func(c Issued) bool { return !a.signs(c.Certificate) }); i >= 0 {
		return fmt.Errorf("%s is still signed by the old CA. Next: arakoon tls renew", a.CertPath(issued[i].Name))
	}
	a.trusted = []*x509.Certificate{a.signer}
	return writeCertificates(a.CAPath(), a.signer)
}

// signs reports whether the signing CA has signed c.
func (a *Authority) signs(c *x509.Certificate) bool { return c.CheckSignatureFrom(a.signer) == nil }

// extend signs the signing CA anew. Name and key stay, so old and new certificates of the CA accept the
// same certificates, and the files may reach the machines in any order.
func (a *Authority) extend(end time.Time) error {
	template := *a.signer
	renewed, err := a.sign(&template, &template, a.key.Public(), end)
	if err != nil {
		return err
	}
	a.trusted[slices.Index(a.trusted, a.signer)] = renewed
	a.signer = renewed
	return writeCertificates(a.CAPath(), a.trusted...)
}

// sign gives a template a new serial number and dates, and signs it.
func (a *Authority) sign(template, parent *x509.Certificate, key crypto.PublicKey, end time.Time) (*x509.Certificate, error) {
	template.SerialNumber, template.NotBefore, template.NotAfter = nil, time.Now().Add(-clockSlack), end
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key, a.key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func belongTogether(c *x509.Certificate, key crypto.Signer) bool {
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	return err == nil && bytes.Equal(public, c.RawSubjectPublicKeyInfo)
}
