package tlslistener

import (
	"maps"
	"slices"
	"sync"
)

// verifiedConns holds the open connections that were authenticated with a certificate.
type verifiedConns struct {
	mu   sync.Mutex
	open map[*Conn]struct{}
	used []string // see UsedCertificates, oldest first
}

// maxUsedCertificates limits the memory for UsedCertificates, and the size of the reports that contain them.
const maxUsedCertificates = 1000

// UsedCertificates returns the certs.Digest of each certificate with which a client has connected. Beyond
// maxUsedCertificates, the oldest are omitted.
func (p *Port) UsedCertificates() []string {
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
	if !slices.Contains(verified.used, c.Identity.Digest) {
		excess := max(0, len(verified.used)+1-maxUsedCertificates)
		verified.used = append(verified.used[excess:], c.Identity.Digest)
	}
	c.onClose = func() {
		verified.mu.Lock()
		defer verified.mu.Unlock()
		delete(verified.open, c)
	}
	return true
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
