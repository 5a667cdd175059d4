package tlslistener

import (
	"crypto/tls"
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// letIn returns the connection that a socket becomes, or nil if it is refused.
func (p *Port) letIn(s *socket) *Conn {
	_ = s.SetDeadline(time.Now().Add(p.cfg.Limits.HandshakeTimeout())) // an error shows at the read
	defer func() { _ = s.SetDeadline(time.Time{}) }()
	first, err := s.peek()
	switch {
	case err != nil: // a probe that only connects is no news
		return nil
	case certs.BeginsTLS(first):
		return p.shakeHands(s)
	case p.cfg.Optional:
		p.warnings.Warn("a connection in clear text is let in, since tls_optional is on", "remote", s.RemoteAddr().String())
		return p.clearText(s)
	case p.cfg.ClearText:
		return p.clearText(s)
	}
	_, _ = s.Write(p.cfg.Refusal) // an error means that the caller is gone
	p.refuse(s, &certs.Error{Mistake: certs.SpeaksClearText})
	return nil
}

func (p *Port) clearText(s *socket) *Conn {
	p.lastClear.Store(&ClearCaller{s.RemoteAddr().String(), time.Now()})
	p.clearOpen.Add(1)
	return &Conn{Conn: s, socket: s, onClose: func() { p.clearOpen.Add(-1) }}
}

// shakeHands runs the handshake with the certificates of this moment.
func (p *Port) shakeHands(s *socket) *Conn {
	bundle, _ := p.cfg.Files.Last() // not Current: a file that hangs must not hold up a connection
	conn := &Conn{socket: s, Encrypted: true}
	encrypted := tls.Server(s, p.serverConfig(bundle, conn))
	conn.Conn = encrypted
	s.shaking = true
	err := encrypted.Handshake()
	s.endTurn()
	s.shaking = false
	if err != nil {
		p.refuse(s, p.explain(s, err, bundle))
		return nil
	}
	if conn.Unverified != nil {
		p.warn("a certificate is ignored: ", s, conn.Unverified)
	}
	return conn
}

// serverConfig leaves the caller's certificate to Bundle.Identify, whose work is bounded. The identity that
// conn gets is proved only if the handshake succeeds.
func (p *Port) serverConfig(b *certs.Bundle, conn *Conn) *tls.Config {
	c := p.cfg.Protocol.Config()
	c.Certificates = []tls.Certificate{*b.Certificate}
	c.ClientCAs = b.Pool
	c.ClientAuth = tls.RequestClientCert
	c.NextProtos = p.cfg.NextProtocols
	if p.cfg.Mutual {
		c.ClientAuth = tls.RequireAnyClientCert
	}
	c.VerifyConnection = func(s tls.ConnectionState) error {
		conn.Identity, conn.Unverified = b.Identify(s.PeerCertificates)
		if p.cfg.Mutual {
			return conn.Unverified
		}
		return nil
	}
	return c
}

// explain says why a handshake has failed. An alert doesn't tell what is wrong with this node's
// certificate, but the node may know.
func (p *Port) explain(s *socket, err error, b *certs.Bundle) error {
	err = certs.Explain(err)
	if e, ok := errors.AsType[*certs.Error](err); ok && e.Mistake == certs.OwnRefused {
		e.Detail = "it may trust another CA, or expect another node here"
		if own, ok := errors.AsType[*certs.Error](p.ownProblem(s, b)); ok {
			e.Detail = own.Mistake.String() + ": " + own.Detail
		}
	}
	return err
}

// ownProblem checks this node's certificate in a turn, since strangers can ask for that at any rate.
func (p *Port) ownProblem(s *socket, b *certs.Bundle) error {
	if !s.waitTurn() {
		return nil
	}
	defer s.endTurn()
	return b.Check(p.cfg.Node)
}

// What a refused connection may still cost.
const (
	lingerTime  = time.Second
	lingerBytes = 64 << 10
)

// refuse logs why a connection ends, and lets the caller read the last answer: a close with unread input
// would reset the connection.
func (p *Port) refuse(s *socket, why error) {
	if hungUp(why) {
		return
	}
	p.failed.Add(1)
	p.warn("refused a connection: ", s, why)
	if s.CloseWrite() == nil {
		_ = s.SetReadDeadline(time.Now().Add(lingerTime)) // an error shows at the read
		_, _ = io.CopyN(io.Discard, s, lingerBytes)
	}
}

// hungUp reports whether the caller has gone without a complaint. That is no news: a client that looks for the
// master calls all nodes, and drops the others at the first answer.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// warn logs each kind of mistake under a cause of its own, so that one doesn't hide another.
func (p *Port) warn(prefix guard.Cause, s *socket, why error) {
	if e, ok := errors.AsType[*certs.Error](why); ok {
		p.warnings.Warn(prefix+guard.Cause(e.Mistake.String()), "remote", s.RemoteAddr().String(), "detail", e.Detail, "next", e.Mistake.Next())
	} else {
		p.warnings.Warn(prefix+"its TLS handshake failed", "remote", s.RemoteAddr().String(), "reason", why)
	}
}
