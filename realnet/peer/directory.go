package peer

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// Directory is the Replica's information about the other nodes. It must not be modified after it is
// passed to SetDirectory.
type Directory struct {
	Seats   []core.Peer
	Cluster core.Incarnation // random ID of the cluster, zero until this node has joined one
	Retired []core.Incarnation
	Genesis *core.Genesis // genesis of the cluster, or nil if there is none or the node has yielded
	Quiet   bool          // see core.Node.Quiet
	Notice  core.Obsolete // describes this node if its cluster has been replaced by a recovered one
	// Reservations holds the addresses at which the cluster expects nodes whose names it does not know.
	Reservations []core.Member
}

// reserves reports whether the cluster expects a new node at an announced address.
func (d *Directory) reserves(announced string) bool {
	return slices.ContainsFunc(d.Reservations, func(r core.Member) bool {
		return address.SameEndpoint(r.Address, announced)
	})
}

// peerTable is a Directory with a Peer for each entry. The entry for the local node is nil.
type peerTable struct {
	Directory
	peers []*Peer
}

// SetDirectory starts, updates and stops peers to match d. It must be called on the same goroutine
// as Send.
func (t *Transport) SetDirectory(d Directory) {
	was := t.table.Load()
	is := &peerTable{d, make([]*Peer, len(d.Seats))}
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

// SetNewcomers provides the addresses of nodes that were added to the configuration file after
// startup. They take effect at the next call to SetDirectory. Both methods must be called on the
// same goroutine.
func (t *Transport) SetNewcomers(nodes Nodes) { t.newcomers = nodes }

// without returns the non-nil peers in all that are not in others.
func without(all, others []*Peer) []*Peer {
	return slices.DeleteFunc(slices.Clone(all), func(p *Peer) bool { return p == nil || slices.Contains(others, p) })
}

// Peers returns all current peers, excluding the local node.
func (t *Transport) Peers() []*Peer { return without(t.table.Load().peers, nil) }

// Peer returns the peer with the given name, or nil if there is none.
func (t *Transport) Peer(name string) *Peer {
	for _, p := range t.table.Load().peers {
		if p != nil && p.name == name {
			return p
		}
	}
	return nil
}

// Announced returns the address that the named node, which may be this one, last announced for itself. It
// returns the zero Address if there has been no link to that node since the Transport was created.
func (t *Transport) Announced(name string) address.Address {
	if name == t.cfg.Name {
		return t.cfg.Nodes[t.self].Address()
	}
	p := t.Peer(name)
	if p == nil {
		return address.Address{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.announced
}

// update refreshes the peer's addresses and incarnation, and whether it is expected to be running,
// from the membership and the configuration file.
func (p *Peer) update(s core.Peer, d *Directory) {
	logged, _ := address.Parse(s.Address) // an invalid address is treated as empty
	if !address.OnlyLoopback(p.t.cfg.Nodes[p.t.self].IPs) {
		// The peer may run on another machine. A peer on this machine is found by its announcement.
		logged.IPs = slices.DeleteFunc(logged.IPs, address.Loopback)
	}
	k := route.Known{Log: logged.Messaging(), FileOnly: s.FileOnly, Member: s.Member && !d.Cluster.IsZero(), Voter: handshake.FingerprintOf(s.Incarnation)}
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
	p.closeRejectedCallers()
	p.dialNow()
}
