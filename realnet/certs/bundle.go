package certs

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// A Bundle holds the certificates loaded from the files at one point in time. It is immutable.
type Bundle struct {
	Authorities []*x509.Certificate // trusted CAs, including both old and new during a CA rotation
	Pool        *x509.CertPool      // the trusted CAs in the form that crypto/tls needs
	Certificate *tls.Certificate    // local certificate, or nil for a client that has none
}

// Identity is the identity established by a certificate. The zero value represents an
// unauthenticated client.
type Identity struct {
	Name     string            // empty if there is no certificate or it has no name
	Verified bool              // true if the certificate is valid and signed by a trusted CA
	Node     bool              // true if the certificate belongs to a node rather than a user
	Leaf     *x509.Certificate // nil unless Verified
	// Issuers holds the issuer's name for each certificate of the verified chain, in DER encoding.
	Issuers [][]byte
	Digest  string // see Digest
}

// Digest returns a short hash that distinguishes a certificate from its renewals without revealing its name.
// The hash is too short for authentication.
func Digest(c *x509.Certificate) string { return fmt.Sprintf("%.6x", sha256.Sum256(c.Raw)) }

// Name returns the name of a certificate, which is its common name or else its first DNS name. It
// returns "" if the certificate has neither.
func Name(c *x509.Certificate) string {
	if c.Subject.CommonName == "" && len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return c.Subject.CommonName
}

// OwnAuthorityPrefix begins the common name of each CA that Arakoon creates.
const OwnAuthorityPrefix = "Arakoon CA "

// IsOwnAuthority reports whether Arakoon has created the CA with the given name.
func IsOwnAuthority(name pkix.Name) bool {
	return strings.HasPrefix(name.CommonName, OwnAuthorityPrefix)
}

// parsePEM parses the certificates in PEM data. It returns an error if there are none.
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
		return nil, errors.New("no certificate in PEM format found")
	}
	return all, nil
}

// verify verifies a certificate chain, leaf first, for the given key usage. It returns the verified
// chain from the leaf to the CA.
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

// maxIntermediates is the maximum number of certificates after the leaf that are considered during
// verification.
const maxIntermediates = 8

// intermediates returns the offered certificates that descend from a trusted CA.
//
// It searches downwards from the CAs, so it never verifies a signature with a key chosen by an
// attacker. Package crypto/x509 searches upwards from the leaf, which would let an attacker force
// 100 expensive signature checks with a few certificates that sign each other.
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

// Identify verifies a client's certificate chain and returns its identity. For an empty chain, it
// returns the zero Identity and no error. For an invalid chain, it returns the zero Identity and an
// error, which is an *Error if the cause is recognized.
func (b *Bundle) Identify(chain []*x509.Certificate) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, nil
	}
	verified, err := b.verify(chain, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return Identity{}, err
	}
	_, err = b.verify(chain, x509.ExtKeyUsageServerAuth)
	id := Identity{Name: Name(chain[0]), Verified: true, Node: err == nil, Leaf: chain[0], Digest: Digest(chain[0])}
	for _, c := range verified {
		id.Issuers = append(id.Issuers, c.RawIssuer)
	}
	return id, nil
}

// CheckNode returns an *Error unless id identifies the named node.
func (id Identity) CheckNode(name string) error {
	switch {
	case !id.Node:
		return &Error{NotANode, fmt.Sprintf("issued to %q", id.Name)}
	case id.Name != name:
		return &Error{WrongName, fmt.Sprintf("issued to %q, expected %q", id.Name, name)}
	}
	return nil
}

// verifyNode checks that a certificate chain is valid and belongs to the named node. If name is
// empty, any node is accepted.
func (b *Bundle) verifyNode(chain []*x509.Certificate, name string) error {
	if _, err := b.verify(chain, x509.ExtKeyUsageServerAuth); err != nil || name == "" {
		return err
	}
	return Identity{Name: Name(chain[0]), Node: true}.CheckNode(name)
}

// ownChain returns the local certificate followed by the intermediate certificates in its file.
func (b *Bundle) ownChain() []*x509.Certificate {
	chain := []*x509.Certificate{b.Certificate.Leaf}
	for _, der := range b.Certificate.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}

// Check verifies the local certificate in the same way as a peer that trusts the same CAs. The
// certificate must belong to the named node, or may be any client certificate if node is empty.
// Check returns nil if the certificate is acceptable or the bundle has none.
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

// Expires returns the expiry time of the local certificate, or that of its CA if the CA expires
// sooner. b.Certificate must not be nil.
func (b *Bundle) Expires() time.Time {
	end := b.Certificate.Leaf.NotAfter
	chain := b.ownChain()
	var signerEnds time.Time
	// Use the latest expiry, because both the old and the renewed certificate of a CA may be
	// listed.
	for _, ca := range b.Authorities {
		if chain[len(chain)-1].CheckSignatureFrom(ca) == nil && ca.NotAfter.After(signerEnds) {
			signerEnds = ca.NotAfter
		}
	}
	if !signerEnds.IsZero() && signerEnds.Before(end) {
		return signerEnds
	}
	return end
}

// WarnDays is the number of days before a certificate expires at which warnings begin.
const WarnDays = 30

// NeedsRenewal reports whether the local certificate, which must not be nil, expires within WarnDays.
//
// An outside CA often issues short-lived certificates, and renews them automatically after two thirds of their
// lifetime. Such a certificate needs attention only in the last quarter.
func (b *Bundle) NeedsRenewal() bool {
	leaf, end := b.Certificate.Leaf, b.Expires()
	overdue := time.Until(end) < leaf.NotAfter.Sub(leaf.NotBefore)/4
	return DaysLeft(end) <= WarnDays && (overdue || IsOwnAuthority(leaf.Issuer))
}

// DaysLeft returns the number of whole days from now until end. The result is negative once end has
// passed.
func DaysLeft(end time.Time) int {
	left := time.Until(end)
	if left < 0 {
		left -= 24 * time.Hour
	}
	return int(left / (24 * time.Hour))
}

// CheckHosts returns an error that names the hosts for which a node's certificate is not valid.
func CheckHosts(c *x509.Certificate, hosts []string) error {
	missing := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return c.VerifyHostname(host) == nil })
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return remedy.Wrap(fmt.Errorf("the certificate does not cover %s, so etcd and HTTPS clients cannot connect there",
		strings.Join(slices.Compact(missing), ", ")),
		remedy.Either(remedy.Do("run %s with the current configuration file, or ask your own CA for a new certificate", renew), askIssuer))
}
