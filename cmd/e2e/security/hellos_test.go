//go:build e2e

package security

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// repeatedHellos keeps connecting to each node in the name of each of its peers. If the nodes
// dropped the connections of the real peers, there would be no quorum.
func repeatedHellos(ctx context.Context, a *attacker) {
	const interval = 5 * time.Millisecond
	a.forEachPair(func(from, to string) {
		for ctx.Err() == nil {
			if conn, _, err := a.connectAs(ctx, from, to); err == nil {
				closeAfter(interval, conn)
			}
			time.Sleep(interval)
		}
	})
	a.checkRefusalsRevealNoNames()
}

// checkRefusalsRevealNoNames checks that a refusal does not contain the names for a valid hello.
func (a *attacker) checkRefusalsRevealNoNames() {
	ctx, cancel := context.WithTimeout(a.t.Context(), dialTimeout)
	defer cancel()
	for _, to := range a.cluster.Names() {
		for _, guess := range [][]byte{hello("?", "?", "?"), hello(a.clusterID, "?", "?"), hello(a.clusterID, "?", to)} {
			conn, response, err := a.dialPeer(ctx, to, guess)
			if err != nil {
				continue // Closing the connection reveals nothing.
			}
			_ = conn.Close()
			if text := string(response); strings.Contains(text, a.clusterID) || strings.Contains(text, to) {
				a.reportf("%s reveals its name or the cluster ID in a refusal: %q", to, text)
			}
		}
	}
}

// halfHellos fills the messaging ports with unfinished handshakes while a node restarts. That node
// and its peers must still get slots for each other.
func halfHellos(ctx context.Context, a *attacker) {
	names := a.cluster.Names()
	wait := inBackground(func() {
		times(len(names), func(i int) {
			from, to := names[(i+1)%len(names)], names[i]
			whole := hello(a.clusterID, from, to)
			a.hold(ctx, a.peerAddress(to),
				pool{size: 250, sources: 250, payload: whole[:len(whole)/2]},
				pool{size: 250, sources: 250, payload: whole})
		})
	})
	defer wait()
	a.restartFollower(ctx, 0)
}

// endlessProbes keeps asking each node for its identity, in the name of each of its peers.
// Responding must leave the nodes time for other work.
func endlessProbes(ctx context.Context, a *attacker) {
	const connections, framesPerConnection, probesPerFrame = 20, 16, 16
	a.forEachPair(func(from, to string) {
		probes := slices.Repeat([]core.Envelope{a.probe(from, to)}, probesPerFrame)
		times(connections, func(int) {
			for ctx.Err() == nil {
				conn, _, err := a.connectAs(ctx, from, to)
				for n := 0; n < framesPerConnection && err == nil; n++ {
					err = send(conn, probes...)
				}
				if conn != nil {
					_ = conn.Close()
				}
			}
		})
	})
}
