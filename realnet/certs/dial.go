package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"
)

// ClientConfig returns the configuration of connections to nodes. Each handshake uses the files as they
// are then. The node's certificate must have the name that is the configuration's ServerName, unless
// anyNode is set.
func (f *Files) ClientConfig(p Protocol, anyNode bool) *tls.Config {
	c := p.Config()
	c.InsecureSkipVerify = true // VerifyConnection does it: RootCAs could not follow the file
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if anyNode {
			s.ServerName = ""
		}
		return f.Current().verifyNode(s.PeerCertificates, s.ServerName)
	}
	// Also a certificate that the node won't accept is shown: its refusal then says why.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if own := f.Current().Certificate; own != nil {
			return own, nil
		}
		return &tls.Certificate{}, nil
	}
	return c
}

// Dialer connects to nodes. The zero Dialer speaks clear text.
type Dialer struct {
	TLS *tls.Config // nil: clear text. Without a ServerName, the node's name is expected
	// Optional lets a connection be made in clear text if the handshake fails, while a cluster moves to
	// TLS. It protects from nobody.
	Optional bool
	// Connect makes the TCP connection; nil: net.Dialer.DialContext.
	Connect func(ctx context.Context, network, address string) (net.Conn, error)
}

// Dial connects to the named node. A mistake in the set-up of TLS is an *Error. In TLS 1.3 the node
// judges this side's certificate after Dial has returned: pass the error of the first read to Explain.
func (d Dialer) Dial(ctx context.Context, node, address string) (net.Conn, error) {
	if d.Connect == nil {
		d.Connect = new(net.Dialer).DialContext
	}
	socket, err := d.Connect(ctx, "tcp", address)
	if err != nil || d.TLS == nil {
		return socket, err
	}
	conn := newClientConn(socket, expecting(d.TLS, node))
	if err = conn.HandshakeContext(ctx); err == nil {
		return conn, nil
	}
	_ = socket.Close() // the handshake's error says it all
	if d.Optional && ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return d.Connect(ctx, "tcp", address)
	}
	return nil, Explain(conn.refine(err))
}

// expecting returns the configuration for one node. The state of a connection has the server name as it was
// sent, and one that looks like an address isn't sent: VerifyConnection would take that for any node.
func expecting(shared *tls.Config, node string) *tls.Config {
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

// clientConn is a connection that Dial has made.
type clientConn struct {
	*tls.Conn
	refusal Mistake // what it means if the node refuses this side's certificate: its alert is always the same
}

// newClientConn changes c, to see which certificate is shown and which CAs the node asks for.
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

func likelyRefusal(own *tls.Certificate, r *tls.CertificateRequestInfo) Mistake {
	switch now := time.Now(); {
	case now.Before(own.Leaf.NotBefore) || now.After(own.Leaf.NotAfter):
		return OwnExpired
	case r.SupportsCertificate(own) != nil:
		return OwnUnknownCA
	}
	return OwnRefused
}

// refine replaces the node's refusal by the reason for it, and leaves other errors alone.
func (c *clientConn) refine(err error) error {
	if e := explainAlert(err); e != nil && e.Mistake == OwnRefused {
		return &Error{Mistake: c.refusal}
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

// Close closes the socket. That of tls.Conn first sends an alert, which waits for seconds if the other
// side doesn't read; all our protocols notice by themselves when they are cut short.
func (c *clientConn) Close() error { return c.NetConn().Close() }
