package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// Subject says whose a certificate is.
type Subject struct {
	Name string
	Node bool // else a user's, which can't speak for a node whatever its name
	// Hosts are a node's addresses and host names. Nodes and our clients ignore them; curl, browsers and
	// Prometheus compare them.
	Hosts []string
}

// fileName is a name that can be that of a file.
var fileName = regexp.MustCompile(`^[A-Za-z0-9_:-][A-Za-z0-9_:.@-]{0,127}$`)

// Issue writes a certificate with a new key, in place of one of that name.
func (a *Authority) Issue(s Subject) error { return a.IssueUntil(s, a.End()) }

// IssueUntil is Issue with another end than the CA's.
func (a *Authority) IssueUntil(s Subject, end time.Time) error {
	if err := CheckName(s.Name); err != nil {
		return err
	}
	return a.issueWithNewKey(s.Name, s.template(), end)
}

// CheckName says why a certificate can't have a name, if it can't.
func CheckName(name string) error {
	if !fileName.MatchString(name) || name == caName || name == "anonymous" { // the user of clients without a certificate
		return fmt.Errorf("%q can't be the name of a certificate: use up to 128 letters, digits and _ - : . @, but neither ca nor anonymous", name)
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
	hosts := slices.Concat([]string{s.Name, "localhost", "127.0.0.1", "::1"}, s.Hosts)
	for i, host := range hosts {
		switch ip := net.ParseIP(host); {
		case host == "" || ip.IsUnspecified() || slices.Contains(hosts[:i], host):
		case ip != nil:
			t.IPAddresses = append(t.IPAddresses, ip)
		default:
			t.DNSNames = append(t.DNSNames, host)
		}
	}
	return t
}

func (a *Authority) issueWithNewKey(name string, template *x509.Certificate, end time.Time) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	c, err := a.sign(template, a.signer, key.Public(), end)
	if err != nil {
		return err
	}
	if err := writeKey(a.KeyPath(name), key); err != nil {
		return err
	}
	return writeCertificates(a.CertPath(name), c)
}

// Issued is a certificate in the directory.
type Issued struct {
	Name string // of its files
	*x509.Certificate
}

// Issued lists the certificates of the directory that one of its CAs has signed, by name. Others are left
// alone: a file that somebody has put there must not get a signature by a renewal.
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
			return nil, fmt.Errorf("%w. Next: remove that file, or issue it anew", err)
		}
		if c := chain[0]; !c.IsCA && slices.ContainsFunc(a.trusted, func(ca *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil }) {
			all = append(all, Issued{name, c})
		}
	}
	return all, nil
}

// Renew lets the signing CA and all issued certificates end at end, and returns the latter. Those of the
// signing CA keep their keys, so nothing secret has to be copied. Those of a CA that is being replaced get new
// ones: a stolen key must not get a certificate of the new CA, which its node would show to anybody.
func (a *Authority) Renew(end time.Time) ([]Issued, error) {
	issued, err := a.Issued()
	if err == nil {
		err = a.extend(end)
	}
	for i := 0; i < len(issued) && err == nil; i++ {
		err = a.renewOne(issued[i], end)
	}
	return issued, err
}

func (a *Authority) renewOne(old Issued, end time.Time) error {
	template := *old.Certificate
	// of other keys
	template.AuthorityKeyId = nil
	template.SubjectKeyId = nil
	template.SignatureAlgorithm = x509.UnknownSignatureAlgorithm
	if !a.signs(old.Certificate) {
		return a.issueWithNewKey(old.Name, &template, end)
	}
	c, err := a.sign(&template, a.signer, template.PublicKey, end)
	if err != nil {
		return err
	}
	return writeCertificates(a.CertPath(old.Name), c)
}
