package peer

import (
	"time"

	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// addCaller registers an incoming connection in the peer's name until removeCaller, or returns why it
// is refused.
func (p *Peer) addCaller(in *incoming) handshake.Refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	refusal := p.routes.Admit(&in.caller)
	if refusal != handshake.Accepted {
		p.duplicate = duplicate{p.routes.Link().Dialled + " and " + in.conn.RemoteAddr().String(), time.Now()}
		return refusal
	}
	p.routes.Add(&in.caller)
	p.callers[in] = struct{}{}
	p.dialNow()
	return refusal
}

// setProven notes that a connection has brought a message for this node's present incarnation.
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

// dismissCallers ends the connections that wouldn't be let in any more; their next handshake tells
// them why. The caller holds mu.
func (p *Peer) dismissCallers() {
	for in := range p.callers { // any order
		if p.routes.Admit(&in.caller) != handshake.Accepted {
			_ = in.conn.Close()
		}
	}
}

// duplicate is the last caller that was refused because the name is in use.
type duplicate struct {
	addresses string // of both
	refusedAt time.Time
}

// duplicates returns the addresses of two processes that both say that they are the peer, "" if there is
// only one, as it should be.
func (p *Peer) duplicates() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.duplicate.refusedAt) < refusalLasts {
		return p.duplicate.addresses
	}
	for a := range p.callers { // any pair will do
		for b := range p.callers {
			if a.overlaps(b) {
				return a.conn.RemoteAddr().String() + " and " + b.conn.RemoteAddr().String()
			}
		}
	}
	return ""
}

// watchDuplicates warns when two processes use the name of one peer, because only one of them gets
// answers.
func (t *Transport) watchDuplicates() {
	for t.sleep(time.Second) {
		for _, p := range t.Peers() {
			if both := p.duplicates(); both != "" {
				p.warnings.Warn(p.duplicateCause, "addresses", both, "next", "end the one that should not run")
			}
		}
	}
}
