package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"
)

// ClientConfig returns a TLS configuration for connecting to nodes. Each handshake uses the current
// contents of the certificate files. Unless anyNode is true, the name in the node's certificate
// must equal the configuration's ServerName.
func (f *Files) ClientConfig(p Protocol, anyNode bool) *tls.Config {
	c := p.Config()
	// Verification is done in VerifyConnection instead, because RootCAs cannot be updated when the
	// CA file changes.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if anyNode {
			s.ServerName = ""
		}
		return f.Current().verifyNode(s.PeerCertificates, s.ServerName)
	}
	// Present the certificate even if the node will not accept it, so that the node can report the
	// actual problem instead of a missing certificate.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if own := f.Current().Certificate; own != nil {
			return own, nil
		}
		return &tls.Certificate{}, nil
	}
	return c
}

// HostConfig is like ClientConfig, but accepts a certificate for any of the hosts, of which there must be at
// least one. Certificates that were issued for etcd's client URLs often do not name their node.
func (f *Files) HostConfig(p Protocol, hosts []string) *tls.Config {
	c := f.ClientConfig(p, true)
	c.ServerName = hosts[0]
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if !slices.ContainsFunc(hosts, func(host string) bool { return s.PeerCertificates[0].VerifyHostname(host) == nil }) {
			return &Error{WrongName, fmt.Sprintf("valid for none of the hosts %v", hosts)}
		}
		return f.Current().verifyNode(s.PeerCertificates, "")
	}
	return c
}

// A Dialer connects to nodes. The zero value makes plaintext connections.
type Dialer struct {
	// TLS is the client configuration, or nil for plaintext. If its ServerName is empty, the node's
	// name is used.
	TLS *tls.Config
	// Optional makes Dial fall back to plaintext if the TLS handshake fails. It is intended for
	// migrating a running cluster to TLS, and offers no protection against an active attacker.
	Optional bool
	// Connect opens the TCP connection. If it is nil, net.Dialer.DialContext is used.
	Connect func(ctx context.Context, network, address string) (net.Conn, error)

	// verifyPeer, if not nil, replaces the verification of TLS in Dial.
	verifyPeer func(chain []*x509.Certificate, node, host string) error
}

// Dial connects to the named node at address. It returns an *Error if TLS is misconfigured.
//
// In TLS 1.3, the node verifies the client's certificate after Dial has returned. Callers should
// therefore pass any error from the first read to Explain.
func (d Dialer) Dial(ctx context.Context, node, address string) (net.Conn, error) {
	return d.dial(ctx, address, func() *tls.Config {
		if d.verifyPeer == nil {
			return configFor(d.TLS, node)
		}
		host, _, _ := net.SplitHostPort(address) // the connection to address has succeeded
		c := configFor(d.TLS, host)
		c.VerifyConnection = func(s tls.ConnectionState) error { return d.verifyPeer(s.PeerCertificates, node, host) }
		return c
	})
}

// DialUnnamed is like Dial, but accepts any node, for a caller that knows only an address. If the TLS
// configuration leaves verification to crypto/tls and has no ServerName, the certificate must contain
// the host of the address.
func (d Dialer) DialUnnamed(ctx context.Context, address string) (net.Conn, error) {
	return d.dial(ctx, address, func() *tls.Config { return configForUnnamed(d.TLS, address) })
}

// dial connects to address. It calls config only if the Dialer uses TLS.
func (d Dialer) dial(ctx context.Context, address string, config func() *tls.Config) (net.Conn, error) {
	if d.Connect == nil {
		d.Connect = new(net.Dialer).DialContext
	}
	socket, err := d.Connect(ctx, "tcp", address)
	if err != nil || d.TLS == nil {
		return socket, err
	}
	conn := newClientConn(socket, config())
	if err = conn.HandshakeContext(ctx); err == nil {
		return conn, nil
	}
	_ = socket.Close() // the handshake error takes precedence
	if d.Optional && ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return d.Connect(ctx, "tcp", address)
	}
	return nil, Explain(conn.refine(err))
}

// configFor returns a copy of shared for connecting to the named node. It passes the expected name
// to VerifyConnection explicitly, because crypto/tls omits a server name that looks like an IP
// address from the connection state. With an empty name, any node would be accepted.
func configFor(shared *tls.Config, node string) *tls.Config {
	c := shared.Clone()
	c.ServerName = cmp.Or(c.ServerName, node)
	if shared.VerifyConnection != nil {
		c.VerifyConnection = func(s tls.ConnectionState) error {
			s.ServerName = c.ServerName
			return shared.VerifyConnection(s)
		}
	}
	return c
}

// configForUnnamed returns a copy of shared for connecting to a node whose name is unknown.
//
// Without a name to compare, only the key usage distinguishes a node from a user, so the certificate
// must list both usages of a node explicitly. Otherwise a user could impersonate a node with a
// certificate that has no extended key usage, which is valid for every purpose.
func configForUnnamed(shared *tls.Config, address string) *tls.Config {
	var name string
	if !shared.InsecureSkipVerify {
		name, _, _ = net.SplitHostPort(address) // the connection to address has succeeded
	}
	c := configFor(shared, name)
	verify := c.VerifyConnection
	if shared.ServerName != "" || shared.InsecureSkipVerify && verify == nil {
		return c // the caller has specified the name, or disabled verification
	}
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if verify != nil {
			if err := verify(s); err != nil {
				return err
			}
		}
		leaf := s.PeerCertificates[0]
		if !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageServerAuth) || !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageClientAuth) {
			return &Error{NotANode, fmt.Sprintf("issued to %.64q; a certificate that lists no key usage is accepted only together with the node's name", Name(leaf))}
		}
		return nil
	}
	return c
}

// clientConn is a TLS connection returned by Dial. It translates a rejection of the client
// certificate into a descriptive error.
type clientConn struct {
	*tls.Conn
	// refusal is the likely reason if the node rejects the client certificate. It is determined
	// locally, because the node sends the same TLS alert in every case.
	refusal Reason
}

// newClientConn wraps socket in a TLS client. It modifies c to observe the certificate that is
// presented and the CAs that the node requests, in order to predict why the node might reject the
// certificate.
func newClientConn(socket net.Conn, c *tls.Config) *clientConn {
	conn := &clientConn{tls.Client(socket, c), OwnRefused}
	if get := c.GetClientCertificate; get != nil {
		c.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			own, err := get(r)
			if err == nil && own.Leaf != nil {
				conn.refusal = likelyRefusal(own, r)
			}
			return own, err
		}
	}
	return conn
}

func likelyRefusal(own *tls.Certificate, r *tls.CertificateRequestInfo) Reason {
	switch now := time.Now(); {
	case now.Before(own.Leaf.NotBefore) || now.After(own.Leaf.NotAfter):
		return OwnExpired
	case r.SupportsCertificate(own) != nil:
		return OwnUnknownCA
	}
	return OwnRefused
}

// refine replaces a generic "bad certificate" alert with an *Error that gives the likely reason. It
// returns other errors unchanged.
func (c *clientConn) refine(err error) error {
	if e := explainAlert(err); e != nil && e.Reason == OwnRefused {
		return &Error{Reason: c.refusal}
	}
	return err
}

// Read implements net.Conn.
func (c *clientConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		err = c.refine(err)
	}
	return n, err
}

// Close closes the socket immediately. It does not call tls.Conn.Close, which first sends an alert
// and can block for seconds if the node is not reading. The alert is unnecessary because all of
// Arakoon's protocols detect truncation themselves.
func (c *clientConn) Close() error { return c.NetConn().Close() }
