package tlslistener

import (
	"maps"
	"slices"
	"sync"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// nodeConns holds the open connections that were authenticated with the certificate of a node.
type nodeConns struct {
	mu   sync.Mutex
	open map[*Conn]struct{}
}

// checkRemoved returns an error if id belongs to a node that was removed from the cluster. While a
// cluster has no users, the certificate of such a node would otherwise give access to all keys.
func (p *Port) checkRemoved(id certs.Identity) error {
	if id.Node && p.cfg.Removed != nil && p.cfg.Removed(id.Name) {
		return &certs.Error{Reason: certs.NodeRemoved, Detail: "issued to " + id.Name}
	}
	return nil
}

// track registers the connection of a node for CloseRemoved. It returns false if the node was
// removed during the handshake.
func (p *Port) track(c *Conn) bool {
	if !c.Identity.Node {
		return true
	}
	nodes := &p.nodes
	nodes.mu.Lock()
	defer nodes.mu.Unlock()
	if p.checkRemoved(c.Identity) != nil {
		return false
	}
	if nodes.open == nil {
		nodes.open = map[*Conn]struct{}{}
	}
	nodes.open[c] = struct{}{}
	c.onClose = func() {
		nodes.mu.Lock()
		defer nodes.mu.Unlock()
		delete(nodes.open, c)
	}
	return true
}

// CloseRemoved closes the open connections of the nodes for which Config.Removed reports true.
func (p *Port) CloseRemoved() {
	p.nodes.mu.Lock()
	open := slices.Collect(maps.Keys(p.nodes.open))
	p.nodes.mu.Unlock()
	for _, c := range open {
		if p.checkRemoved(c.Identity) != nil {
			p.warnings.Warn("closed a connection of a node that was removed from the cluster", "peer", c.Identity.Name, "remote", c.RemoteAddr().String())
			_ = c.Close() // fails only if the connection is already closed
		}
	}
}
