package certs

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
)

// PeerRule is etcd's rule for the certificates of peers, which replaces the rule that a certificate names its node.
// Any certificate of the CA is accepted if it is valid for the peer's address. A certificate that is named after
// its node needs no address, unless the field Hosts requires one.
//
// The rule is weaker, because one member can pose as another, and so can a client that has a certificate of the
// same CA. The fields Names and Hosts can exclude such clients.
type PeerRule struct {
	// Unverified accepts any certificate, or none. Connections are then encrypted but not authenticated.
	Unverified bool
	// AnyCaller accepts an incoming connection from any address.
	AnyCaller bool
	// Names, if not empty, lists the permitted common names. Hosts, if not empty, requires a certificate that is
	// valid for one of these hosts. Both apply in both directions.
	Names, Hosts []string
}

// CheckCaller returns an *Error unless the verified certificate c may be used by the named node, which has
// connected from remote. It may query the DNS.
func (r *PeerRule) CheckCaller(ctx context.Context, c *x509.Certificate, node string, remote net.Addr) error {
	if err := r.CheckAllowed(c); err != nil || r.AnyCaller || Name(c) == node {
		return err
	}
	ip, _, _ := net.SplitHostPort(remote.String()) // on error, the empty address matches nothing
	if len(c.IPAddresses)+len(c.DNSNames) == 0 || c.VerifyHostname(ip) == nil || resolvesTo(ctx, c, ip) {
		return nil
	}
	return &Error{WrongAddress, fmt.Sprintf("issued to %.64q, and the connection comes from %s", Name(c), ip)}
}

// resolvesTo reports whether a DNS name of c has the address ip, or the address has a name that c covers.
func resolvesTo(ctx context.Context, c *x509.Certificate, ip string) bool {
	if len(c.DNSNames) == 0 {
		return false
	}
	names, _ := net.DefaultResolver.LookupAddr(ctx, ip) // a failed lookup matches nothing
	for _, pattern := range c.DNSNames {
		// Unlike in TLS, etcd's wildcard covers several labels, as in the names of the pods of a StatefulSet.
		suffix, wildcard := strings.CutPrefix(pattern, "*")
		if slices.ContainsFunc(names, func(name string) bool {
			name = strings.TrimSuffix(name, ".")
			return name == pattern || wildcard && strings.HasPrefix(suffix, ".") && strings.HasSuffix(name, suffix)
		}) {
			return true
		}
	}
	return slices.ContainsFunc(c.DNSNames, func(name string) bool {
		addresses, _ := net.DefaultResolver.LookupHost(ctx, name) // a wildcard fails without a query
		return slices.Contains(addresses, ip)
	})
}

// checkCallee returns an error unless chain may be presented by the named node, which was dialled at host.
func (r *PeerRule) checkCallee(b *Bundle, chain []*x509.Certificate, node, host string) error {
	if r.Unverified {
		return nil
	}
	if err := b.verifyNode(chain, ""); err != nil {
		return err
	}
	c := chain[0]
	if err := r.CheckAllowed(c); err != nil || Name(c) == node || c.VerifyHostname(host) == nil {
		return err
	}
	return &Error{WrongAddress, fmt.Sprintf("issued to %.64q, and the peer URL has the host %s", Name(c), host)}
}

// CheckAllowed returns an *Error unless the certificate c satisfies Names and Hosts.
func (r *PeerRule) CheckAllowed(c *x509.Certificate) error {
	covers := func(host string) bool { return c.VerifyHostname(host) == nil }
	if len(r.Names) > 0 && !slices.Contains(r.Names, c.Subject.CommonName) ||
		len(r.Hosts) > 0 && !slices.ContainsFunc(r.Hosts, covers) {
		return &Error{NotAllowed, fmt.Sprintf("issued to %.64q", Name(c))}
	}
	return nil
}

// PeerDialer returns a Dialer for the messaging ports of other nodes. If rule is nil, a certificate must name its node.
func (f *Files) PeerDialer(p Protocol, rule *PeerRule) Dialer {
	d := Dialer{TLS: f.ClientConfig(p, false)}
	if rule == nil {
		return d
	}
	if rule.Unverified {
		d.TLS.GetClientCertificate = nil // the peer would log that it cannot verify the certificate
	}
	d.verifyPeer = func(chain []*x509.Certificate, node, host string) error {
		return rule.checkCallee(f.Current(), chain, node, host)
	}
	return d
}
