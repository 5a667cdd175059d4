package security

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Attacks by what makes a node complain: each complaint is a line of its log.

// noise sends what next makes on one connection after the other, to an address, until
// ctx ends.
func (s *stage) noise(ctx context.Context, address string, next func(rng *rand.Rand, n int) []byte) {
	const clients = 8
	var wg sync.WaitGroup
	for w := range clients {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(1, uint64(w)))
			for n := w; ctx.Err() == nil; n += clients {
				conn, err := s.dial(ctx, address)
				if err != nil {
					time.Sleep(10 * time.Millisecond)
					continue
				}
				s.hit(1)
				_ = conn.SetDeadline(time.Now().Add(300 * time.Millisecond))
				_, _ = conn.Write(next(rng, n))
				_, _ = io.CopyN(io.Discard, conn, 1000) // some complaints come with the end only
				_ = conn.Close()
			}
		})
	}
	wg.Wait()
}

// greetings is no attack: a stranger looks in once at each port.
func greetings(ctx context.Context, s *stage) error {
	for _, a := range s.allPorts() {
		conn, err := s.dial(ctx, a)
		if err != nil {
			return err
		}
		s.hit(1)
		_ = conn.Close()
	}
	return nil
}

func randomBytes(rng *rand.Rand, _ int) []byte {
	b := make([]byte, 1+rng.IntN(300))
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

func noiseForPeers(ctx context.Context, s *stage) error {
	together(s.peerPorts(), func(a string) { s.noise(ctx, a, randomBytes) })
	return nil
}

func noiseWithNames(ctx context.Context, s *stage) error {
	var wg sync.WaitGroup
	wg.Go(func() {
		together(s.peerPorts(), func(a string) {
			s.noise(ctx, a, func(_ *rand.Rand, n int) []byte {
				name := fmt.Sprintf("node-%d", n)
				return [][]byte{hello(name, "a", "b"), hello(s.id, name, "b"), hello(s.id, "a", name)}[n%3]
			})
		})
	})
	together(s.clientPorts(), func(a string) {
		s.noise(ctx, a, func(rng *rand.Rand, n int) []byte {
			if n%2 == 0 {
				return wire.AppendPrologue(nil, fmt.Sprintf("cluster-%d", n))
			}
			return append(wire.AppendPrologue(nil, s.id), randomBytes(rng, n)...)
		})
	})
	wg.Wait()
	return nil
}
