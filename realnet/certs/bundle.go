package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Bundle is one reading of the files. It never changes.
type Bundle struct {
	Authorities []*x509.Certificate // the trusted CAs; two while one replaces the other
	Pool        *x509.CertPool      // the same, for crypto/tls
	Certificate *tls.Certificate    // the own one; nil: a client that shows none
}

// Identity is what a certificate has proved. The zero Identity is that of a stranger.
type Identity struct {
	Name     string // "": no certificate, or one without a name
	Verified bool   // a trusted CA has signed the certificate, and it is valid
	Node     bool   // it is a node's
}

// Name returns the one name of a certificate; "" if it has none.
func Name(c *x509.Certificate) string {
	if c.Subject.CommonName == "" && len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return c.Subject.CommonName
}

// parsePEM returns the certificates of a PEM file, at least one.
func parsePEM(text []byte) (all []*x509.Certificate, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, errors.New("it holds no certificate in PEM format")
	}
	return all, nil
}

// verify checks a chain, whose first certificate is the holder's, and returns it up to the CA.
func (b *Bundle) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	opts := x509.VerifyOptions{Roots: b.Pool, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, c := range b.intermediates(chain[1:]) {
		opts.Intermediates.AddCert(c)
	}
	verified, err := chain[0].Verify(opts)
	if err != nil {
		return nil, Explain(err)
	}
	return verified[0], nil
}

// maxIntermediates is how many certificates of a chain count behind the holder's.
const maxIntermediates = 8

// intermediates returns those of the offered certificates that descend from a trusted CA. It goes down from
// the CAs, so it uses no key of a stranger's. crypto/x509 goes up: with a few certificates that sign each
// other, a stranger could have it check 100 signatures of the most expensive kind.
func (b *Bundle) intermediates(offered []*x509.Certificate) []*x509.Certificate {
	signers := slices.Clone(b.Authorities)
	for i := 0; i < len(signers); i++ {
		for _, c := range offered[:min(len(offered), maxIntermediates)] {
			if bytes.Equal(c.RawIssuer, signers[i].RawSubject) && !slices.ContainsFunc(signers, c.Equal) && c.CheckSignatureFrom(signers[i]) == nil {
				signers = append(signers, c)
			}
		}
	}
	return signers[len(b.Authorities):]
}

// Identify says whose certificate the connecting side has shown. An empty chain is a stranger's; one
// that is not valid is a stranger's too, with an *Error that says why.
func (b *Bundle) Identify(chain []*x509.Certificate) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, nil
	}
	if _, err := b.verify(chain, x509.ExtKeyUsageClientAuth); err != nil {
		return Identity{}, err
	}
	_, err := b.verify(chain, x509.ExtKeyUsageServerAuth)
	return Identity{Name: Name(chain[0]), Verified: true, Node: err == nil}, nil
}

// CheckNode returns an *Error unless the identity is that of the named node.
func (id Identity) CheckNode(name string) error {
	switch {
	case !id.Node:
		return &Error{NotANode, fmt.Sprintf("it is that of %q", id.Name)}
	case id.Name != name:
		return &Error{WrongName, fmt.Sprintf("it is that of %q, not of %q", id.Name, name)}
	}
	return nil
}

// verifyNode checks that a chain is that of the named node; "": of any node.
func (b *Bundle) verifyNode(chain []*x509.Certificate, name string) error {
	if _, err := b.verify(chain, x509.ExtKeyUsageServerAuth); err != nil || name == "" {
		return err
	}
	return Identity{Name: Name(chain[0]), Node: true}.CheckNode(name)
}

// ownChain is the own certificate with the intermediate ones that its file has.
func (b *Bundle) ownChain() []*x509.Certificate {
	chain := []*x509.Certificate{b.Certificate.Leaf}
	for _, der := range b.Certificate.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}

// Check says why others that trust the same CAs would refuse the own certificate: that of the named
// node, or of a client if node is "". It returns nil if they wouldn't, or if there is none.
func (b *Bundle) Check(node string) error {
	if b.Certificate == nil {
		return nil
	}
	id, err := b.Identify(b.ownChain())
	if err != nil || node == "" {
		return err
	}
	return id.CheckNode(node)
}

// Expires returns when the own certificate stops being valid: its end, or that of its CA if that is
// sooner. There must be an own certificate.
func (b *Bundle) Expires() time.Time {
	end := b.Certificate.Leaf.NotAfter
	chain := b.ownChain()
	var signerEnds time.Time
	for _, ca := range b.Authorities { // a renewed CA may stand beside its former certificate
		if chain[len(chain)-1].CheckSignatureFrom(ca) == nil && ca.NotAfter.After(signerEnds) {
			signerEnds = ca.NotAfter
		}
	}
	if !signerEnds.IsZero() && signerEnds.Before(end) {
		return signerEnds
	}
	return end
}

// WarnDays is from how many days before its end a certificate is warned about.
const WarnDays = 30

// DaysLeft returns the whole days from now until end; it is negative once end has passed.
func DaysLeft(end time.Time) int {
	left := time.Until(end)
	if left < 0 {
		left -= 24 * time.Hour
	}
	return int(left / (24 * time.Hour))
}
