package peer

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// This file tells a node that a cluster lists it as a member (see core/solitary.go). The usual messages are not
// sufficient, because a node that has lost its disk may not know the caller's name, and then accepts none.

// listingSince is the first protocol version in which a dialler sends a handshake.Listing.
const listingSince = 9

// listing returns the description of the peer for a handshake of the given version.
func (p *Peer) listing(known *peerTable, version byte) handshake.Listing {
	s := known.Seats[p.seat]
	if version < listingSince || !s.Member || known.Cluster.IsZero() {
		return handshake.Listing{}
	}
	return handshake.Listing{Address: s.Address, HasMaster: p.t.cfg.HasMaster != nil && p.t.cfg.HasMaster()}
}

// hasCluster reports whether the sender of h belongs to a cluster. Only such a sender demands a protocol version above
// the oldest one.
func hasCluster(h handshake.Hello) bool { return h.Oldest > core.OldestVersion }

// noteForeignHello reports a call from a node with another cluster ID, whose handshake ends after the hello.
func (t *Transport) noteForeignHello(in *incoming, h handshake.Hello) {
	if h.Cluster != t.cfg.ClusterID && h.To == t.cfg.Name && hasCluster(h) {
		t.reportCall(in, core.Called{Name: h.From, OtherClusterID: true})
	}
}

// noteIntroduction reports a call from a node that lists this one. Release 0.4.0 sends no listing, so its call
// counts if this node does not know the caller.
func (t *Transport) noteIntroduction(in *incoming, h handshake.Hello, listing handshake.Listing, announced string) {
	if listing.Address != "" || in.version < listingSince && in.peer == nil && hasCluster(h) {
		t.reportCall(in, core.Called{
			Name: h.From, Address: announced, Listed: listing.Address, HasMaster: listing.HasMaster, KnowsDisk: in.caller.Proven,
		})
	}
}

// reportCall reports a call, unless the caller's name is not a valid node name. That check is needed because the name
// appears in the commands that are suggested to operators.
func (t *Transport) reportCall(in *incoming, c core.Called) {
	if t.cfg.Called != nil && address.ValidNodeName(c.Name) && (c.KnowsDisk || t.waitTurn(in)) {
		t.cfg.Called(c)
	}
}
