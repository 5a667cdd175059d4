package tlslistener

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// verifiedConns holds the open connections that were authenticated with a certificate.
type verifiedConns struct {
	mu   sync.Mutex
	open map[*Conn]struct{}
	used []UsedCertificate // oldest first
}

// UsedCertificate describes a certificate with which a client has connected.
type UsedCertificate struct {
	command.Certificate
	Name    string
	Digest  string // see certs.Digest
	Expires time.Time
}

// maxUsedCertificates limits the memory for UsedCertificates, and the size of the reports that contain them.
const maxUsedCertificates = 1000

// UsedCertificates returns the certificates with which clients have connected, or were refused as revoked. Beyond
// maxUsedCertificates, the oldest are omitted.
func (p *Port) UsedCertificates() []UsedCertificate {
	p.verified.mu.Lock()
	defer p.verified.mu.Unlock()
	return slices.Clone(p.verified.used)
}

// CheckRevoked returns the result of Config.Revoked, or nil if the client has no valid certificate.
func (c *Conn) CheckRevoked() error {
	if !c.Identity.Verified || c.revoked == nil {
		return nil
	}
	return c.revoked(c)
}

// Write implements net.Conn. It fails if the client's certificate has been revoked.
//
// CloseRevoked alone would come too late. A read that waits for a lagging node to catch up could return
// data that was written after the revocation, in the moment before its connection is closed.
func (c *Conn) Write(b []byte) (int, error) {
	if err := c.CheckRevoked(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// track registers a connection for CloseRevoked and UsedCertificates. It returns false if the certificate
// was revoked during the handshake.
func (p *Port) track(c *Conn) bool {
	if !c.Identity.Verified {
		return true
	}
	verified := &p.verified
	verified.mu.Lock()
	defer verified.mu.Unlock()
	if c.CheckRevoked() != nil {
		return false
	}
	if verified.open == nil {
		verified.open = map[*Conn]struct{}{}
	}
	verified.open[c] = struct{}{}
	verified.remember(c)
	c.onClose = func() {
		verified.mu.Lock()
		defer verified.mu.Unlock()
		delete(verified.open, c)
	}
	return true
}

// remember adds the certificate of c to the used ones. v.mu must be held.
func (v *verifiedConns) remember(c *Conn) {
	id := &c.Identity
	if !slices.ContainsFunc(v.used, func(u UsedCertificate) bool { return u.Digest == id.Digest }) {
		excess := max(0, len(v.used)+1-maxUsedCertificates)
		v.used = append(v.used[excess:],
			UsedCertificate{Certificate: c.Certificate, Name: id.Name, Digest: id.Digest, Expires: id.Leaf.NotAfter})
	}
}

// refuseRevoked is like CheckRevoked during the handshake. It remembers a revoked certificate, whose key the cluster may
// not know yet.
func (p *Port) refuseRevoked(c *Conn) error {
	err := c.CheckRevoked()
	if err != nil {
		p.verified.mu.Lock()
		defer p.verified.mu.Unlock()
		p.verified.remember(c)
	}
	return err
}

// CloseRevoked closes the open connections for which Config.Revoked returns an error.
func (p *Port) CloseRevoked() {
	p.verified.mu.Lock()
	open := slices.Collect(maps.Keys(p.verified.open))
	p.verified.mu.Unlock()
	for _, c := range open {
		if err := c.CheckRevoked(); err != nil {
			p.warn("closed a connection: ", c.socket, err)
			_ = c.Close() // fails only if the connection is already closed
		}
	}
}
