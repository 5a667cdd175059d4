//go:build e2e

package security

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// The attacker in this file has the address of a dead node, and with TLS also its key.

// lastBallot proposes in the highest possible ballot. If the nodes promised that ballot, no master
// could ever be elected again.
func lastBallot(ctx context.Context, a *attacker) {
	thief, known := a.takeOverFollower(ctx)
	last := core.Ballot{Round: math.MaxUint64, Member: known.self.Member}
	thief.sendToPeers(ctx, known, 0, &core.Accept{B: last, First: known.commit + 1, From: known.commit + 1})
}

// longLease asks for a lease of one hour. If the nodes granted it, no other node could become
// master for that time, even after a restart.
func longLease(ctx context.Context, a *attacker) {
	thief, known := a.takeOverFollower(ctx)
	heartbeat := func(round uint64) core.Message {
		ballot := core.Ballot{Round: round, Member: known.self.Member}
		return &core.Heartbeat{B: ballot, Round: 1, Period: time.Hour, First: known.commit + 1, Commit: known.commit}
	}
	thief.sendToPeers(ctx, known, 0, heartbeat(math.MaxUint64), heartbeat(known.ballot.Round+1))
}

// greedyPeer keeps requesting the whole log and a snapshot, and reads no response. The nodes must
// not buffer the responses, or spend all their time on them.
func greedyPeer(ctx context.Context, a *attacker) {
	thief, known := a.takeOverFollower(ctx)
	requests := []core.Message{&core.Fetch{From: 1, Through: known.commit}, &core.SnapshotFetch{Begin: true}}
	thief.sendToPeers(ctx, known, time.Millisecond, slices.Repeat(requests, 100)...)
}

// sendToPeers sends messages to each live node in the name of the dead one. If interval is not
// zero, it repeats them until ctx ends.
func (a *attacker) sendToPeers(ctx context.Context, known *overheard, interval time.Duration, messages ...core.Message) {
	forEach(a.peersOf(known.self.Name), func(to string) {
		var envelopes []core.Envelope
		for _, m := range messages {
			envelopes = append(envelopes, known.envelope(a.seat(to), m))
		}
		for ctx.Err() == nil {
			conn, accepted, _ := a.connectAs(ctx, known.self.Name, to)
			for accepted && send(conn, envelopes...) == nil {
				if interval == 0 {
					return
				}
				time.Sleep(interval)
			}
			time.Sleep(retryPause)
		}
	})
}
