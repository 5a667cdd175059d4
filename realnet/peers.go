package realnet

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
	"github.com/openvstorage/arakoon-go/realnet/route"
)

// directory is what the Replica knows of the other nodes. It never changes once it is handed over.
type directory struct {
	seats   []core.Peer
	cluster core.Incarnation // zero while this node is blank
	retired []core.Incarnation
}

// peerTable is a directory with a peer for each seat; nil for the own one.
type peerTable struct {
	directory
	peers []*peer
}

// learn lets peers come and go as a directory says. Only the goroutine that sends calls it.
func (t *transport) learn(d directory) {
	was, is := t.table.Load(), &peerTable{d, make([]*peer, len(d.seats))}
	for seat, s := range d.seats {
		switch {
		case core.Seat(seat) == t.self:
			continue
		case seat < len(was.peers) && was.peers[seat].name == s.Name:
			is.peers[seat] = was.peers[seat]
		default:
			is.peers[seat] = newPeer(t, s.Name, core.Seat(seat))
		}
		is.peers[seat].learn(s, &d)
	}
	t.table.Store(is)
	for _, p := range without(was.peers, is.peers) {
		p.cancel()
	}
	for _, p := range without(is.peers, was.peers) {
		p.start()
	}
}

// without lists the peers of all that others lacks.
func without(all, others []*peer) []*peer {
	return slices.DeleteFunc(slices.Clone(all), func(p *peer) bool { return p == nil || slices.Contains(others, p) })
}

// all lists the peers.
func (t *transport) all() []*peer { return without(t.table.Load().peers, nil) }

// named returns the peer of a name; nil if there is none.
func (t *transport) named(name string) *peer {
	for _, p := range t.table.Load().peers {
		if p != nil && p.name == name {
			return p
		}
	}
	return nil
}

// learn takes in what the log says of the peer.
func (p *peer) learn(s core.Peer, d *directory) {
	logged, _ := address.Parse(s.Address) // what can't be read is no address
	k := route.Known{Log: logged.Messaging(), Member: s.Member && !d.cluster.IsZero(), Voter: handshake.FingerprintOf(s.Incarnation)}
	for _, disk := range d.retired {
		k.Retired = append(k.Retired, handshake.FingerprintOf(disk))
	}
	n := p.t.cfg.node(p.name)
	if n != nil {
		k.File = n.addresses(n.PeerPort)
	}
	p.expected.Store(s.Member || n != nil && (n.Learner || d.cluster.IsZero()))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.voter = s.Incarnation
	p.routes.Learn(k)
	p.dismissCallers()
	p.dialNow()
}

// enter lets a connection in the peer's name in, until leave, or says why not.
func (p *peer) enter(in *incoming) handshake.Refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	refusal := p.routes.Judge(&in.caller)
	if refusal != handshake.Accepted {
		p.second = secondProcess{p.routes.Link().Dialled + " and " + in.conn.RemoteAddr().String(), time.Now()}
		return refusal
	}
	p.routes.Add(&in.caller)
	p.callers[in] = struct{}{}
	p.dialNow()
	return refusal
}

// proven notes that a connection has brought a message for this node's present incarnation.
func (p *peer) proven(in *incoming) {
	p.mu.Lock()
	defer p.mu.Unlock()
	in.caller.Proven = true
}

func (p *peer) leave(in *incoming) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.routes.Remove(&in.caller)
	delete(p.callers, in)
}

// dismissCallers ends the connections that wouldn't be let in any more; their next handshake tells
// them why. The caller holds mu.
func (p *peer) dismissCallers() {
	for in := range p.callers { // any order
		if p.routes.Judge(&in.caller) != handshake.Accepted {
			_ = in.conn.Close()
		}
	}
}

// secondProcess is the last caller that was refused because the name is in use.
type secondProcess struct {
	addresses string // of both
	at        time.Time
}

// doubles returns the addresses of two processes that both say that they are the peer, "" if there is
// only one, as it should be.
func (p *peer) doubles() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.second.at) < refusalLasts {
		return p.second.addresses
	}
	for a := range p.callers { // any pair will do
		for b := range p.callers {
			if a.beside(b) {
				return a.conn.RemoteAddr().String() + " and " + b.conn.RemoteAddr().String()
			}
		}
	}
	return ""
}

// warnOfDoubles looks once a second whether somebody else speaks in the name of a peer, and
// logs it: of the two, only one gets answers.
func (t *transport) warnOfDoubles() {
	for t.pause(time.Second) {
		for _, p := range t.all() {
			if both := p.doubles(); both != "" {
				p.warn.warn(p.doubled, "addresses", both, "next", "end the one that should not run")
			}
		}
	}
}
