package peer

import (
	"time"

	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// addCaller registers an incoming connection that claims to be from this peer. It returns
// handshake.Accepted or the reason why the connection is refused.
func (p *Peer) addCaller(in *incoming) handshake.Refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	refusal := p.routes.CheckCaller(&in.caller)
	if refusal == handshake.NotInFile {
		p.dialNow() // a link may show that the caller is behind a proxy at the configured address
		return refusal
	}
	if refusal != handshake.Accepted {
		p.duplicate = duplicate{p.routes.Link().Dialled + " and " + in.conn.RemoteAddr().String(), time.Now()}
		return refusal
	}
	p.routes.Add(&in.caller)
	p.callers[in] = struct{}{}
	p.dialNow()
	return refusal
}

// setProven marks an incoming connection as coming from a real cluster node. The evidence is a
// message addressed to this node's incarnation, a random ID that outsiders do not know.
func (p *Peer) setProven(in *incoming) {
	p.mu.Lock()
	defer p.mu.Unlock()
	in.caller.Proven = true
}

func (p *Peer) removeCaller(in *incoming) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.routes.Remove(&in.caller)
	delete(p.callers, in)
}

// closeRejectedCallers closes the incoming connections that would no longer be accepted. The remote
// end learns the reason from its next handshake. The caller must hold mu.
func (p *Peer) closeRejectedCallers() {
	for in := range p.callers { // iteration order does not matter
		if p.routes.CheckCaller(&in.caller) != handshake.Accepted {
			_ = in.conn.Close()
		}
	}
}

// duplicate records the last incoming connection that was refused because another process was using
// the peer's name.
type duplicate struct {
	addresses string // addresses of both processes
	refusedAt time.Time
}

// duplicates returns the addresses of two processes that both claim to be this peer, or "" if there
// is no such conflict.
func (p *Peer) duplicates() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.duplicate.refusedAt) < refusalLasts {
		return p.duplicate.addresses
	}
	for a := range p.callers { // any overlapping pair is sufficient
		for b := range p.callers {
			if a.overlaps(b) {
				return a.conn.RemoteAddr().String() + " and " + b.conn.RemoteAddr().String()
			}
		}
	}
	return ""
}

// watchDuplicates periodically logs a warning if two processes use the same peer name, because only
// one of them receives responses.
func (t *Transport) watchDuplicates() {
	for sleep(t.ctx, time.Second) {
		for _, p := range t.Peers() {
			if both := p.duplicates(); both != "" {
				p.warnings.Warn(p.duplicateCause, "addresses", both, "next", "stop the process that should not be running")
			}
		}
	}
}
