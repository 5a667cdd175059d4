package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Subject identifies the node or user to whom a certificate is issued.
type Subject struct {
	Name string
	// Node is true for a node and false for a user. A user certificate cannot authenticate as a
	// node, even if it has the node's name.
	Node bool
	// Hosts lists the IP addresses and host names of a node. Arakoon's nodes and clients ignore
	// them, but other clients such as curl, browsers and Prometheus verify them.
	Hosts []string
	// KeepKeyOf, if it is not nil, is the current certificate, whose key and hosts are kept. The signing CA
	// must have issued it, because the key of a CA that is being replaced may have been stolen.
	KeepKeyOf *x509.Certificate
	// Register, if it is not nil, receives the certificate of a new key before any file is replaced. If it
	// returns an error, the certificate is discarded.
	Register func(*x509.Certificate) error
}

// fileName matches the certificate names that are safe to use as file names.
var fileName = regexp.MustCompile(`^[A-Za-z0-9_:-][A-Za-z0-9_:.@-]{0,127}$`)

// Issue generates a certificate for s, and a key unless s.KeepKeyOf is set. They replace any
// existing ones with the same name.
func (a *Authority) Issue(s Subject) error { return a.IssueUntil(s, a.End()) }

// IssueUntil is like Issue, but the certificate expires at end instead of together with the CA.
func (a *Authority) IssueUntil(s Subject, end time.Time) error {
	if err := CheckName(s.Name); err != nil {
		return err
	}
	if s.KeepKeyOf == nil {
		return a.issueWithNewKey(s, s.template(), end)
	}
	if !a.signs(s.KeepKeyOf) {
		return fmt.Errorf("%s needs a new key, because the current CA has not issued its certificate. "+
			"Next: arakoon tls issue %[1]s --force", s.Name)
	}
	return a.certify(s.Name, s.template(), s.KeepKeyOf.PublicKey, end)
}

// CheckName returns an error if name is not a valid certificate name.
func CheckName(name string) error {
	// The name "anonymous" is reserved for clients that have no certificate.
	if !fileName.MatchString(name) || name == caName || name == "anonymous" {
		return fmt.Errorf("%q is not a valid certificate name: use up to 128 letters, digits and _ - : . @ (the names ca and anonymous are reserved)", name)
	}
	return nil
}

func (s Subject) template() *x509.Certificate {
	t := &x509.Certificate{Subject: pkix.Name{CommonName: s.Name}, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if !s.Node {
		return t
	}
	t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	if s.KeepKeyOf != nil {
		t.DNSNames = s.KeepKeyOf.DNSNames
		t.IPAddresses = s.KeepKeyOf.IPAddresses
	}
	addHosts(t, slices.Concat([]string{s.Name, "localhost", "127.0.0.1", "::1"}, s.Hosts))
	return t
}

// addHosts adds the hosts that a template lacks.
func addHosts(t *x509.Certificate, hosts []string) {
	for _, host := range hosts {
		switch ip := net.ParseIP(host); {
		case host == "" || ip.IsUnspecified() || t.VerifyHostname(host) == nil:
		case ip != nil:
			t.IPAddresses = append(t.IPAddresses, ip)
		default:
			t.DNSNames = append(t.DNSNames, host)
		}
	}
}

func (a *Authority) issueWithNewKey(s Subject, template *x509.Certificate, end time.Time) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	c, err := a.sign(template, a.signer, key.Public(), end)
	if err == nil && s.Register != nil {
		err = s.Register(c)
	}
	if err != nil {
		return err
	}
	if err := a.keepUserKey(s.Name); err != nil {
		return err
	}
	if err := writeKey(a.KeyPath(s.Name), key); err != nil {
		return err
	}
	return writeCertificates(a.CertPath(s.Name), c)
}

// keepUserKey copies the certificate and key of a user to NAME.SERIAL.old before they are replaced. The
// cluster may have pinned this key, and it may then be the only one with which an admin can connect.
func (a *Authority) keepUserKey(name string) error {
	cert, _ := safepath.ReadFile(a.CertPath(name)) // files that cannot be read are not a usable pair
	key, _ := safepath.ReadFile(a.KeyPath(name))
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil || slices.Contains(pair.Leaf.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
		return nil
	}
	path := filepath.Join(a.dir, fmt.Sprintf("%s.%.4x.old", name, pair.Leaf.SerialNumber.Bytes()))
	return safepath.WriteFile(path, slices.Concat(cert, key), 0o600)
}

// Issued is a certificate stored in the CA's directory.
type Issued struct {
	Name string // base name of the certificate and key files
	*x509.Certificate
}

// Issued returns the certificates in the directory that are signed by one of its CAs, sorted by
// file name. Other certificates are ignored, so that a renewal never signs a foreign certificate
// that was copied into the directory.
func (a *Authority) Issued() (all []Issued, err error) {
	entries, err := os.ReadDir(a.dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".crt")
		if !ok || name == caName {
			continue
		}
		chain, err := certs.ReadFile(a.CertPath(name))
		if err != nil {
			return nil, fmt.Errorf("%w. Next: remove that file, or issue the certificate again", err)
		}
		if c := chain[0]; !c.IsCA && slices.ContainsFunc(a.trusted, func(ca *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil }) {
			all = append(all, Issued{name, c})
		}
	}
	return all, nil
}

// Renew reissues the signing CA and all issued certificates so that they expire at end. It returns
// the issued certificates as they were before the renewal. It refuses a CA that another tool has
// created. Each certificate keeps its hosts, and gains those of the subject with its name in nodes.
//
// Certificates of the signing CA keep their keys, so no secrets need to be distributed.
// Certificates of a CA that is being replaced get new keys. Otherwise an attacker who had stolen a
// node's key could pair it with the renewed certificate, which the node presents to every client.
func (a *Authority) Renew(end time.Time, nodes ...Subject) ([]Issued, error) {
	if isForeign(a.signer) {
		return nil, fmt.Errorf("the CA %q was not created by Arakoon, so nothing was renewed. Next: renew the certificates with the tool that issued them, such as kubeadm certs renew", a.Signer())
	}
	issued, err := a.Issued()
	if err == nil {
		err = a.extend(end)
	}
	for i := 0; i < len(issued) && err == nil; i++ {
		err = a.renewOne(issued[i], end, nodes)
	}
	return issued, err
}

func (a *Authority) renewOne(old Issued, end time.Time, nodes []Subject) error {
	template := *old.Certificate
	if i := slices.IndexFunc(nodes, func(s Subject) bool { return s.Name == old.Name }); i >= 0 {
		addHosts(&template, nodes[i].Hosts)
	}
	// Clear the fields that depend on the old keys, because the keys may change.
	template.AuthorityKeyId = nil
	template.SubjectKeyId = nil
	template.SignatureAlgorithm = x509.UnknownSignatureAlgorithm
	if !a.signs(old.Certificate) {
		return a.issueWithNewKey(Subject{Name: old.Name}, &template, end)
	}
	return a.certify(old.Name, &template, template.PublicKey, end)
}

// certify writes a certificate for an existing key.
func (a *Authority) certify(name string, template *x509.Certificate, key crypto.PublicKey, end time.Time) error {
	c, err := a.sign(template, a.signer, key, end)
	if err != nil {
		return err
	}
	return writeCertificates(a.CertPath(name), c)
}
