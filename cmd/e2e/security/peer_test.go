//go:build e2e

package security

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// This file implements the attacker's side of the peer protocol. Package handshake defines the format.

// forgedIdentity belongs to no node.
var forgedIdentity = handshake.Identity{Disk: handshake.Fingerprint{6, 6, 6}}

// seat returns the seat of a node. The cluster assigns seats in the order of the names.
func (a *attacker) seat(name string) core.Seat {
	return core.Seat(slices.Index(a.cluster.Names(), name))
}

// hello returns the first message of a connecting node.
func hello(clusterID, from, to string) []byte {
	return handshake.AppendHello(nil, handshake.Hello{Oldest: core.OldestVersion, Newest: core.Version, Cluster: clusterID, From: from, To: to})
}

// opening returns the whole handshake of a connecting node.
func (a *attacker) opening(from, to string, id handshake.Identity) []byte {
	return handshake.AppendIntroduction(hello(a.clusterID, from, to), handshake.Introduction{Identity: id})
}

// welcome returns the whole handshake of an accepting node.
func welcome() []byte {
	return handshake.AppendIntroduction(handshake.AppendWelcome(nil, core.Version, ""), handshake.Introduction{Identity: forgedIdentity})
}

// identityOf asks a node for its identity, without which a connection in that node's name would be
// refused. It returns forgedIdentity if the node does not respond.
func (a *attacker) identityOf(ctx context.Context, name string) handshake.Identity {
	if id, ok := a.identities.Load(name); ok {
		return id.(handshake.Identity)
	}
	conn, response, err := a.introduce(ctx, "attacker", name, forgedIdentity)
	if err != nil {
		return forgedIdentity
	}
	_ = conn.Close()
	a.identities.Store(name, response.Identity)
	return response.Identity
}

// connectAs connects to a node with the name and identity of another node.
func (a *attacker) connectAs(ctx context.Context, from, to string) (conn net.Conn, accepted bool, err error) {
	conn, response, err := a.introduce(ctx, from, to, a.identityOf(ctx, from))
	return conn, err == nil && response.Refusal == handshake.Accepted, err
}

// introduce performs the handshake with the given identity, and returns the node's introduction.
func (a *attacker) introduce(ctx context.Context, from, to string, id handshake.Identity) (net.Conn, handshake.Introduction, error) {
	conn, _, err := a.dialPeer(ctx, to, a.opening(from, to, id))
	if err != nil {
		return nil, handshake.Introduction{}, err
	}
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	response, err := handshake.ReadIntroduction(conn)
	if err != nil {
		_ = conn.Close()
		return nil, response, err
	}
	return conn, response, conn.SetDeadline(time.Time{})
}

// dialPeer sends a payload to a node's messaging port, and returns the first frame of the response.
func (a *attacker) dialPeer(ctx context.Context, to string, payload []byte) (conn net.Conn, response []byte, err error) {
	conn, err = a.dial(ctx, a.peerAddress(to))
	if err != nil {
		return nil, nil, err
	}
	a.hits.Add(1)
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	if _, err = conn.Write(payload); err == nil {
		response, _, err = handshake.Read(conn)
	}
	if err != nil {
		_ = conn.Close()
		return nil, nil, err
	}
	return conn, response, conn.SetDeadline(time.Time{})
}

// probe returns the message with which one node asks another for its identity.
func (a *attacker) probe(from, to string) core.Envelope {
	return core.Envelope{From: a.seat(from), To: a.seat(to), Msg: &core.Probe{ProcessID: 1}}
}

// forEachPair calls f concurrently for each ordered pair of different nodes, and waits for the calls.
func (a *attacker) forEachPair(f func(from, to string)) {
	forEach(a.cluster.Names(), func(from string) {
		forEach(a.peersOf(from), func(to string) { f(from, to) })
	})
}

// send writes the envelopes in one frame.
func send(conn net.Conn, envelopes ...core.Envelope) error {
	_, err := conn.Write(encodeFrame(envelopes...))
	return err
}

func encodeFrame(envelopes ...core.Envelope) []byte {
	b := frame.Begin(nil, core.Version)
	for _, e := range envelopes {
		e.Version = core.Version
		b = frame.AppendEnvelope(b, &e)
	}
	frame.End(b, 0)
	return b
}

func closeAfter(d time.Duration, conn net.Conn) {
	time.AfterFunc(d, func() { _ = conn.Close() })
}
