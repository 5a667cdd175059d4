package tlslistener

import (
	"crypto/tls"
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// admit detects whether the client uses TLS, and performs the handshake if it does. It returns the
// resulting connection, or nil if the client is refused.
func (p *Port) admit(s *socket) *Conn {
	s.deadline = time.Now().Add(p.cfg.Limits.HandshakeTimeout())
	_ = s.SetDeadline(s.deadline) // any error also makes the read fail
	defer func() { _ = s.SetDeadline(time.Time{}) }()
	first, err := s.peek()
	switch {
	case err != nil:
		// Log nothing, because TCP health probes disconnect without sending any data.
		return nil
	case certs.BeginsTLS(first):
		return p.handshake(s)
	case p.cfg.Optional:
		p.warnings.Warn("accepted a plaintext connection because tls_optional is enabled", "remote", s.RemoteAddr().String())
		return p.plaintext(s)
	case p.cfg.AllowPlaintext:
		return p.plaintext(s)
	}
	refusal, found := p.cfg.OtherRefusals[first]
	if !found {
		refusal = p.cfg.Refusal
	}
	_, _ = s.Write(refusal) // fails only if the client has disconnected
	p.refuse(s, &certs.Error{Reason: certs.PeerUsesPlaintext})
	return nil
}

func (p *Port) plaintext(s *socket) *Conn {
	p.lastPlaintext.Store(&PlaintextClient{s.RemoteAddr().String(), time.Now()})
	p.plaintextOpen.Add(1)
	return &Conn{Conn: s, socket: s, onClose: func() { p.plaintextOpen.Add(-1) }}
}

// handshake performs the TLS handshake using the most recently loaded certificates. It returns nil
// if the handshake fails.
func (p *Port) handshake(s *socket) *Conn {
	// Use Last instead of Current, so that a hung file system cannot block the handshake.
	bundle, _ := p.cfg.Files.Last()
	conn := &Conn{socket: s, Encrypted: true, revoked: p.cfg.Revoked, isNode: p.cfg.IsNode}
	encrypted := tls.Server(s, p.serverConfig(bundle, conn))
	conn.Conn = encrypted
	s.handshaking = true
	err := encrypted.Handshake()
	s.releaseCPU()
	s.handshaking = false
	if err != nil {
		p.refuse(s, p.explain(s, err, bundle))
		return nil
	}
	if conn.Unverified != nil {
		p.warn("ignored a client certificate: ", s, conn.Unverified)
	}
	return conn
}

// serverConfig returns the TLS configuration for one handshake. The client's certificate is
// verified by Bundle.Identify, which bounds the work that an attacker can cause. The identity
// stored in conn must not be trusted unless the handshake succeeds.
func (p *Port) serverConfig(b *certs.Bundle, conn *Conn) *tls.Config {
	c := p.cfg.Protocol.Config()
	c.Certificates = []tls.Certificate{*b.Certificate}
	c.ClientCAs = b.Pool
	c.ClientAuth = tls.RequestClientCert
	c.NextProtos = p.cfg.NextProtocols
	if p.cfg.Mutual && !p.cfg.AllowNoCertificate {
		c.ClientAuth = tls.RequireAnyClientCert
	}
	c.VerifyConnection = func(s tls.ConnectionState) error {
		conn.Identity, conn.Unverified = b.Identify(s.PeerCertificates)
		if p.cfg.IsNode != nil && conn.Identity.Verified {
			conn.Identity.Node = p.cfg.IsNode(conn.Identity)
		}
		if id := conn.Identity; id.Verified {
			conn.Certificate = certificateOf(id)
			conn.IgnoredByEtcd = p.cfg.EtcdIgnoresNames || id.Leaf.Subject.CommonName == ""
		}
		if err := p.refuseRevoked(conn); err != nil {
			return err
		}
		if p.cfg.Mutual {
			return conn.Unverified
		}
		return nil
	}
	return c
}

// explain converts a handshake error to a descriptive one. If the client rejected this node's
// certificate, the TLS alert does not give the reason, so explain checks the certificate locally to
// find it.
func (p *Port) explain(s *socket, err error, b *certs.Bundle) error {
	err = certs.Explain(err)
	if e, ok := errors.AsType[*certs.Error](err); ok && e.Reason == certs.OwnRefused {
		e.Detail = "it may trust a different CA, or expect a different node at this address"
		if own, ok := errors.AsType[*certs.Error](p.checkOwnCertificate(s, b)); ok {
			e.Detail = own.Reason.String() + ": " + own.Detail
		}
	}
	return err
}

// checkOwnCertificate verifies this node's certificate. It holds the CPU semaphore while doing so,
// because unauthenticated clients can trigger the check at any rate.
func (p *Port) checkOwnCertificate(s *socket, b *certs.Bundle) error {
	if !s.acquireCPU() {
		return nil
	}
	defer s.releaseCPU()
	return b.Check(p.cfg.Node)
}

// Limits on draining the input of a refused connection before it is closed.
const (
	lingerTime  = time.Second
	lingerBytes = 64 << 10
)

// refuse logs why a connection is refused, and then drains its input for a short time. Closing a
// socket with unread input would reset the connection, and the client might not receive the error
// response.
func (p *Port) refuse(s *socket, why error) {
	if hungUp(why) {
		return
	}
	p.failed.Add(1)
	p.warn("refused a connection: ", s, why)
	if s.CloseWrite() == nil {
		_ = s.SetReadDeadline(time.Now().Add(lingerTime)) // any error also makes the read fail
		_, _ = io.CopyN(io.Discard, s, lingerBytes)
	}
}

// hungUp reports whether the client disconnected without sending a TLS alert. This is normal and is
// not logged, because a client that is looking for the master connects to all nodes and drops the
// other connections after the first response.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// warn logs a handshake error. Each kind of error is rate-limited separately, so that a frequent
// error cannot hide a rare one.
func (p *Port) warn(prefix guard.Cause, s *socket, why error) {
	if e, ok := errors.AsType[*certs.Error](why); ok {
		p.warnings.Warn(prefix+guard.Cause(e.Reason.String()), "remote", s.RemoteAddr().String(), "detail", e.Detail, "next", e.Reason.Next())
	} else {
		p.warnings.Warn(prefix+"the TLS handshake failed", "remote", s.RemoteAddr().String(), "reason", why)
	}
}

// certificateOf returns the facts about a verified certificate that decide whether it is revoked.
//
// Arakoon's own CA renews every certificate in its directory with the old key, including those of removed users. A later
// date must not make these valid again, so their date is omitted.
func certificateOf(id certs.Identity) command.Certificate {
	c := command.Certificate{Key: command.FingerprintsOf(id.Leaf.RawSubjectPublicKeyInfo),
		Issuers: command.FingerprintsOf(id.Issuers...)}
	if !certs.IsOwnAuthority(id.Leaf.Issuer) {
		c.Issued = id.Leaf.NotBefore.Unix()
	}
	return c
}
