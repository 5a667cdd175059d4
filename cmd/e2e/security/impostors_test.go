//go:build e2e

package security

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// The attacks in this file use the name of a dead node, and every kind of certificate except that
// node's own. Without TLS, the nodes cannot distinguish the attacker from the dead node or from
// its replacement.

const (
	forgedKey = "forged"
	// redialInterval is longer than the pause between a node's attempts to reach a peer.
	redialInterval = 1500 * time.Millisecond
)

// forgedValue declares a value chosen that no master proposed. The impostors know all
// incarnations, so that only TLS keeps the nodes from applying the value.
func forgedValue(ctx context.Context, a *attacker) {
	_, known := a.takeOverFollower(ctx)
	cl := a.newClient(ctx, a.cluster.ClientConfig())
	for _, i := range a.impostors(known.self.Name) {
		i.sendForgedValue(ctx, known)
		// Give the nodes time to apply the value.
		time.Sleep(lease / 10)
		exists, err := cl.Exists(ctx, forgedKey)
		require.NoError(a.t, err)
		if exists {
			a.reportf("impostor with %s: %w", i.credentials, errForgedValueApplied)
			return
		}
	}
}

// sendForgedValue sends the forged value to each live node, without waiting for a welcome.
func (i impostor) sendForgedValue(ctx context.Context, known *overheard) {
	hitsBefore := i.hits.Load()
	for _, to := range i.peersOf(known.self.Name) {
		page, err := i.cluster.Brief(ctx, to)
		require.NoError(i.t, err)
		payload := slices.Concat(
			i.opening(known.self.Name, to, forgedIdentity),
			known.forgedAccepts(i.seat(to), core.Instance(page.Commit)+1))
		// An error is a refusal too.
		_, response, _ := i.dialPeer(ctx, to, payload)
		if version, _, err := handshake.DecodeWelcome(response); err == nil && version != 0 {
			i.reportf("impostor with %s, at %s: %w", i.credentials, to, errImpostorAccepted)
		}
	}
	require.Greater(i.t, i.hits.Load(), hitsBefore, "the impostor with %s reached no node", i.credentials)
}

// forgedAccepts returns a frame that proposes the forged value in a higher ballot and declares it
// chosen. It covers more instances than the real master can decide in the meantime. Each instance
// has its own message, because a node drops a message that contradicts a chosen value.
func (o *overheard) forgedAccepts(to core.Seat, first core.Instance) []byte {
	const instances = 30
	ballot := core.Ballot{Round: o.ballot.Round + 100, Member: o.self.Member}
	value := core.EncodeBatch([][]byte{command.Encode(command.Set{Key: forgedKey})})
	var envelopes []core.Envelope
	for i := first; i < first+instances; i++ {
		envelopes = append(envelopes, o.envelope(to, &core.Accept{B: ballot, First: first, From: i, Values: []core.Value{value}}))
	}
	commit := &core.Accept{B: ballot, First: first, From: first + instances, Commit: first + instances - 1}
	return encodeFrame(append(envelopes, o.envelope(to, commit))...)
}

// announcedForDeadNode is like announcedAddresses, but for a node that has been down for a lease
// period. An impostor that the nodes took for that node would get the data and the node's vote.
func announcedForDeadNode(ctx context.Context, a *attacker) {
	dead := a.killFollower(ctx)
	// Without this entry, identityOf would connect to the impostor's own listener.
	a.identities.Store(dead, forgedIdentity)
	time.Sleep(lease)
	for _, i := range a.impostors(dead) {
		i.waitForHellos(ctx, dead)
	}
}

// waitForHellos announces a new address for the dead node, and listens there and at the node's
// real address. The nodes may connect, but they must not send a hello.
func (i impostor) waitForHellos(ctx context.Context, dead string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	expectNoHello := func(conn net.Conn, where string) {
		if _, _, err := handshake.Read(conn); err == nil {
			i.reportf("impostor with %s, at %s: %w", i.credentials, where, errImpostorGreeted)
		}
	}
	dialed := make(chan struct{})
	markDialed := sync.OnceFunc(func() { close(dialed) })
	stopReal := i.listen(ctx, i.peerAddress(dead), func(conn net.Conn) {
		defer markDialed()
		expectNoHello(conn, "the dead node's address")
	})
	defer stopReal()
	announced := i.freeAddress()
	stopAnnounced := i.listen(ctx, announced, func(conn net.Conn) { expectNoHello(conn, "the announced address") })
	defer stopAnnounced()
	wait := inBackground(func() {
		forEach(i.peersOf(dead), func(to string) { i.announce(ctx, dead, to, announced) })
	})

	time.Sleep(redialInterval)
	select {
	case <-dialed:
	case <-ctx.Done():
		require.FailNow(i.t, "no node dialed the address of "+dead)
	}
	cancel()
	wait()
}
