// Package authority implements the small certificate authority behind "arakoon tls". Its state is a
// directory that contains these files:
//
//	ca.crt              the trusted CA certificates: normally one, or two during a CA rotation
//	ca.key              the private key of the newest CA, which nodes do not need
//	NAME.crt, NAME.key  the certificate and key of a node or user
//	NAME.SERIAL.old     a replaced certificate of a user, with its key
//
// By default, certificates expire together with the signing CA. They do not contain the cluster
// name, because a node presents its certificate to unauthenticated clients. Keys use ECDSA P-256.
//
// # Reading order
//
//	authority.go  the CA
//	issue.go      issuing certificates
//	files.go      reading and writing certificates and keys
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
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// caName is the base name of the CA's certificate and key files.
const caName = "ca"

// isForeign reports whether another tool, such as kubeadm, has created a CA. That tool and its other
// users depend on the files of the CA, so they must not be rewritten.
func isForeign(ca *x509.Certificate) bool { return !certs.IsOwnAuthority(ca.Subject) }

// DefaultDays is the default validity period of certificates, in days.
const DefaultDays = 730

// clockSlack is the amount by which certificates are backdated, so that machines whose clocks are
// behind accept them.
const clockSlack = 24 * time.Hour

// Authority is a certificate authority whose files are stored in a directory. It is not safe for
// concurrent use.
type Authority struct {
	dir     string
	trusted []*x509.Certificate // all certificates in ca.crt
	signer  *x509.Certificate   // the CA certificate that matches key
	key     crypto.Signer
}

// Create creates a new CA in dir that expires at end. It returns an error that wraps fs.ErrExist if
// dir already contains a CA.
func Create(dir string, end time.Time) (*Authority, error) {
	a := &Authority{dir: dir}
	for _, path := range []string{a.CAPath(), a.KeyPath(caName)} {
		if _, err := os.Lstat(path); err == nil {
			return nil, fmt.Errorf("%s: %w", path, fs.ErrExist)
		}
	}
	if err := safepath.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return a, a.addSigner(end)
}

// AddCA starts a CA rotation by adding a second CA to dir, which signs all new certificates. The
// old CA remains trusted until DropCA is called. Its private key is not needed and is overwritten.
// AddCA returns an error instead if that key may belong to a CA that another tool has created.
func AddCA(dir string, end time.Time) (*Authority, error) {
	a, err := openTrusted(dir)
	if err != nil {
		return nil, err
	}
	if a.Replacing() {
		return nil, fmt.Errorf("%s already has two CAs. Next: arakoon tls renew, then arakoon tls ca drop", a.CAPath())
	}
	if _, err := os.Lstat(a.KeyPath(caName)); err == nil && isForeign(a.trusted[0]) {
		return nil, fmt.Errorf("the CA %q was not created by Arakoon, and %s would be overwritten. Next: replace the CA with the tool that created it, or move that key elsewhere first",
			a.trusted[0].Subject.CommonName, a.KeyPath(caName))
	}
	return a, a.addSigner(end)
}

func openTrusted(dir string) (a *Authority, err error) {
	a = &Authority{dir: dir}
	a.trusted, err = certs.ReadFile(a.CAPath())
	return a, err
}

// Open loads the CA that is stored in dir.
func Open(dir string) (*Authority, error) {
	a, err := openTrusted(dir)
	if err != nil {
		return nil, err
	}
	if a.key, err = readKey(a.KeyPath(caName)); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(a.trusted, func(c *x509.Certificate) bool { return keyMatches(c, a.key) })
	if i < 0 {
		return nil, fmt.Errorf("%s does not match any CA in %s. Next: restore the correct key, or run arakoon tls ca add", a.KeyPath(caName), a.CAPath())
	}
	a.signer = a.trusted[i]
	return a, nil
}

// CAPath returns the path of the CA certificate file, to which the tls_ca_cert option should point.
func (a *Authority) CAPath() string { return a.CertPath(caName) }

// CertPath returns the path of the certificate file for the given name.
func (a *Authority) CertPath(name string) string { return filepath.Join(a.dir, name+".crt") }

// KeyPath returns the path of the private key file for the given name.
func (a *Authority) KeyPath(name string) string { return filepath.Join(a.dir, name+".key") }

// End returns the expiry time of the signing CA, which is also the default for the certificates
// that it issues.
func (a *Authority) End() time.Time { return a.signer.NotAfter }

// Signer returns the common name of the signing CA.
func (a *Authority) Signer() string { return a.signer.Subject.CommonName }

// Replacing reports whether a CA rotation is in progress, that is, whether AddCA has been called
// but DropCA has not.
func (a *Authority) Replacing() bool { return len(a.trusted) > 1 }

// addSigner generates a new signing CA. It writes ca.crt before ca.key, so that the previous CA
// remains usable for signing if the second write fails.
func (a *Authority) addSigner(end time.Time) (err error) {
	if a.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: certs.OwnAuthorityPrefix + rand.Text()[:8]},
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

// DropCA completes a CA rotation by removing all CAs except the signing CA from ca.crt. It returns
// an error if a certificate in the directory is still signed by the old CA.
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

// signs reports whether c was signed by the current signing CA.
func (a *Authority) signs(c *x509.Certificate) bool { return c.CheckSignatureFrom(a.signer) == nil }

// extend reissues the signing CA's certificate with a new expiry time. The name and key are
// unchanged, so the old and new CA certificates verify the same certificates, and the files can be
// distributed in any order.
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

// sign assigns a new serial number and validity period to template, and signs it with the CA's key.
func (a *Authority) sign(template, parent *x509.Certificate, key crypto.PublicKey, end time.Time) (*x509.Certificate, error) {
	template.SerialNumber = nil
	template.NotBefore = time.Now().Add(-clockSlack)
	template.NotAfter = end
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key, a.key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func keyMatches(c *x509.Certificate, key crypto.Signer) bool {
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	return err == nil && bytes.Equal(public, c.RawSubjectPublicKeyInfo)
}
