package peer

import (
	"net"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// This file carries the news of a recovery (see core/succession.go) inside the handshake. The usual
// messages are not sufficient, because a recovered cluster may refuse an old member or never dial
// it: another machine may have taken its name, or the name may have been removed.

// quietSince is the first protocol version in which a successor reports that it has no updates.
const quietSince = 9

// recoveredGenesis returns the genesis of this node's cluster if that cluster has ancestors, and
// nil otherwise.
func (t *Transport) recoveredGenesis() *core.Genesis {
	if g := t.table.Load().Genesis; g != nil && len(g.Ancestors) > 0 {
		return g
	}
	return nil
}

// askSuccessor identifies this node's cluster to a listener of a recovered cluster. If the listener
// responds with its genesis, that is delivered as an Identity message.
func (p *Peer) askSuccessor(conn net.Conn, h handshake.Hello) error {
	known := p.t.table.Load()
	origin := handshake.Origin{Proof: handshake.OriginProof(h, known.Cluster)}
	if known.Notice.HasExtraUpdates {
		origin.Exceeds = handshake.FingerprintOf(known.Notice.Successor)
	}
	if _, err := conn.Write(handshake.AppendOrigin(nil, origin)); err != nil {
		return err
	}
	g, quiet, err := handshake.ReadSuccessor(conn)
	if err != nil || g == nil || g.Ancestor(known.Cluster) == nil {
		return err
	}
	// A successor with updates must fence even a node that has a master, or both clusters would keep serving.
	env := core.Envelope{Cluster: g.Cluster, QuietFrom: g.Start + 2, Msg: &core.Identity{Genesis: g}}
	if quiet {
		env.QuietFrom = g.Start + 1
	}
	p.deliverFromHandshake(env)
	return nil
}

// answerOrigin sends the genesis g to a dialler that belongs to one of its ancestors. If the dialler
// holds updates that this cluster may lack, that is delivered as an Obsolete message.
func (t *Transport) answerOrigin(in *incoming, h handshake.Hello, g *core.Genesis) error {
	origin, err := handshake.ReadOrigin(in.conn)
	if err != nil {
		return err
	}
	ancestor := origin.Ancestor(h, g)
	if ancestor == nil {
		_, err = in.conn.Write(handshake.AppendSuccessor(nil, nil, false))
		return err
	}
	if origin.Exceeds == handshake.FingerprintOf(g.Cluster) {
		p := in.peer
		if p == nil {
			p = t.requestSeat(in, h.From)
		}
		if p != nil {
			p.deliverFromHandshake(core.Envelope{Cluster: ancestor.Cluster, Msg: &core.Obsolete{Successor: g.Cluster, HasExtraUpdates: true}})
		}
	}
	_, err = in.conn.Write(handshake.AppendSuccessor(nil, g, t.table.Load().Quiet && in.version >= quietSince))
	return err
}

// deliverFromHandshake delivers env as if the peer had sent it to this disk.
func (p *Peer) deliverFromHandshake(env core.Envelope) {
	env.From = p.seat
	env.To = p.t.self
	env.ToInc = p.t.incarnation
	env.Version = core.Version
	env.Holds = true // a handshake does not show whether the peer lets the cluster version rise
	p.t.deliver(p.name, []core.Envelope{env}, len(core.AppendEnvelope(nil, &env)))
}
