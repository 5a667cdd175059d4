package security

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Attacks by answers that are larger than their requests.

const big = "big" // the key of a large value

// withValue starts all nodes and stores a value, by a sequence, which may carry more than
// a set does. Every node has it in its pages before the attack begins.
func withValue(size int) func(ctx context.Context, s *stage) error {
	return func(ctx context.Context, s *stage) error {
		if err := harness.StartAll(s.c); err != nil {
			return err
		}
		set := command.Set{Key: big, Value: bytes.Repeat([]byte("v"), size)}
		for err := s.set(ctx, set); err != nil; err = s.set(ctx, set) {
			if ctx.Err() != nil { // on a slow machine so long an update may cost the master its lease
				return err
			}
		}
		s.flushAll(ctx)
		return nil
	}
}

// set stores a value at the master.
func (s *stage) set(ctx context.Context, u command.Set) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	c, err := s.dialClient(ctx, master)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // the answer has come
	return c.ask(command.Sequence{Updates: []command.Update{u}})
}

// flushAll orders a checkpoint of each node and waits for them.
func (s *stage) flushAll(ctx context.Context) {
	var wg sync.WaitGroup
	for _, name := range s.c.Names() {
		wg.Go(func() {
			if c, err := s.dialClient(ctx, name); err == nil {
				_, _ = c.Write(wire.AppendCommand(nil, wire.OpFlushStore))
				_, _ = wire.ReadReply(c.r, wire.OpFlushStore) // what is in memory is as large
			}
		})
	}
	wg.Wait()
}

// pipeline sends the same requests on many connections that read nothing.
func (s *stage) pipeline(ctx context.Context, node string, connections int, requests []byte) {
	var wg sync.WaitGroup
	for range connections {
		wg.Go(func() {
			c, err := s.dialClient(ctx, node)
			if err != nil {
				return
			}
			deaf(c)
			guard.BoundUnsent(c) // or the attacker's own buffers take a GiB of the machine that the nodes are on
			s.hit(1)
			_, _ = c.Write(requests) // as far as the node takes them
			<-ctx.Done()
		})
	}
	wg.Wait()
}

func largeAnswers(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	s.pipeline(ctx, master, 8, bytes.Repeat(wire.AppendUpdate(nil, command.TestAndSet{Key: big}), 250))
	return nil
}

func largeReads(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	get := wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: big})
	many := wire.AppendQuery(nil, wire.Consistency{}, command.MultiGet{Keys: slices.Repeat([]string{big}, 10_000)})
	s.pipeline(ctx, master, 200, append(bytes.Repeat(get, 50), many...))
	return nil
}
