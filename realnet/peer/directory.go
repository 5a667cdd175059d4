package peer

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// Directory is what the Replica knows of the other nodes. It never changes once it is handed over.
type Directory struct {
	Seats   []core.Peer
	Cluster core.Incarnation // zero while this node is blank
	Retired []core.Incarnation
}

// peerTable is a Directory with a Peer for each seat. This node's seat has nil.
type peerTable struct {
	Directory
	peers []*Peer
}

// SetDirectory starts, updates and stops peers to match d. It must run on the goroutine that calls
// Send.
func (t *Transport) SetDirectory(d Directory) {
	was, is := t.table.Load(), &peerTable{d, make([]*Peer, len(d.Seats))}
	for seat, s := range d.Seats {
		switch {
		case core.Seat(seat) == t.self:
			continue
		case seat < len(was.peers) && was.peers[seat].name == s.Name:
			is.peers[seat] = was.peers[seat]
		default:
			is.peers[seat] = newPeer(t, s.Name, core.Seat(seat))
		}
		is.peers[seat].update(s, &d)
	}
	t.table.Store(is)
	for _, p := range without(was.peers, is.peers) {
		p.cancel()
	}
	for _, p := range without(is.peers, was.peers) {
		p.start()
	}
}

// SetNewcomers gives the addresses of nodes that the file has gained since the start. They count from
// the next SetDirectory on, on whose goroutine it must run.
func (t *Transport) SetNewcomers(nodes Nodes) { t.newcomers = nodes }

// without lists the peers of all that others lacks.
func without(all, others []*Peer) []*Peer {
	return slices.DeleteFunc(slices.Clone(all), func(p *Peer) bool { return p == nil || slices.Contains(others, p) })
}

// Peers lists the peers.
func (t *Transport) Peers() []*Peer { return without(t.table.Load().peers, nil) }

// Peer returns the peer of a name; nil if there is none.
func (t *Transport) Peer(name string) *Peer {
	for _, p := range t.table.Load().peers {
		if p != nil && p.name == name {
			return p
		}
	}
	return nil
}

// update applies what the log and the file say about the peer: its addresses, its disk, and whether it
// is expected.
func (p *Peer) update(s core.Peer, d *Directory) {
	logged, _ := address.Parse(s.Address) // what can't be read is no address
	k := route.Known{Log: logged.Messaging(), Member: s.Member && !d.Cluster.IsZero(), Voter: handshake.FingerprintOf(s.Incarnation)}
	for _, disk := range d.Retired {
		k.Retired = append(k.Retired, handshake.FingerprintOf(disk))
	}
	n := p.t.cfg.Nodes.Find(p.name)
	if n != nil {
		k.File = n.Addresses(n.MessagingPort)
	} else if late := p.t.newcomers.Find(p.name); late != nil {
		k.File = late.Addresses(late.MessagingPort)
	}
	p.expected.Store(s.Member || n != nil && (n.Learner || d.Cluster.IsZero()))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.voter = s.Incarnation
	p.routes.Learn(k)
	p.dismissCallers()
	p.dialNow()
}
