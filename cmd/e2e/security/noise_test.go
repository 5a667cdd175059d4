//go:build e2e

package security

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// connectOnce connects to each port once. It is harmless, and shows whether the machine can meet
// the limits at all.
func connectOnce(ctx context.Context, a *attacker) {
	for _, address := range a.allAddresses() {
		conn, err := a.dial(ctx, address)
		require.NoError(a.t, err)
		a.hits.Add(1)
		_ = conn.Close()
	}
}

// noiseForPeers sends random bytes to the messaging ports. A log line for each connection would
// fill the disk that holds the data.
func noiseForPeers(ctx context.Context, a *attacker) {
	seed := harness.Seed(a.t)
	forEach(a.cluster.Names(), func(name string) {
		a.sendNoise(ctx, a.peerAddress(name), seed, randomBytes)
	})
}

// noiseWithNames is like noiseForPeers, but uses a new node name or cluster ID each time, so that
// every log line would be different.
func noiseWithNames(ctx context.Context, a *attacker) {
	seed := harness.Seed(a.t)
	forPeers := func(_ *rand.Rand, n int) []byte {
		name := fmt.Sprint("node-", n)
		hellos := [][]byte{hello(name, "a", "b"), hello(a.clusterID, name, "b"), hello(a.clusterID, "a", name)}
		return hellos[n%len(hellos)]
	}
	forClients := func(rng *rand.Rand, n int) []byte {
		if n%2 == 0 {
			return wire.AppendPrologue(nil, fmt.Sprint("cluster-", n))
		}
		return append(a.prologue(), randomBytes(rng, n)...)
	}
	forEach(a.cluster.Names(), func(name string) {
		concurrently(
			func() { a.sendNoise(ctx, a.peerAddress(name), seed, forPeers) },
			func() { a.sendNoise(ctx, a.cluster.Address(name), seed, forClients) })
	})
}

// sendNoise opens one connection after the other until ctx ends, and sends payload(n) on the nth.
func (a *attacker) sendNoise(ctx context.Context, address string, seed uint64, payload func(rng *rand.Rand, n int) []byte) {
	const clients = 8
	times(clients, func(client int) {
		rng := rand.New(rand.NewPCG(seed, uint64(client)))
		for n := client; ctx.Err() == nil; n += clients {
			conn, err := a.dial(ctx, address)
			if err != nil {
				time.Sleep(retryPause)
				continue
			}
			a.hits.Add(1)
			_ = conn.SetDeadline(time.Now().Add(300 * time.Millisecond))
			_, _ = conn.Write(payload(rng, n))
			_, _ = io.CopyN(io.Discard, conn, 1000)
			// Some warnings are logged only when the connection ends.
			_ = conn.Close()
		}
	})
}

func randomBytes(rng *rand.Rand, _ int) []byte {
	b := make([]byte, 1+rng.IntN(300))
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}
