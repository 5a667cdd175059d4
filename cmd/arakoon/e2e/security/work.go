package security

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Attacks by small requests that take long to apply.

// apply sends updates one after the other, each on a connection of its own: the node
// may close it. A refusal is what a node may answer.
func (s *stage) apply(ctx context.Context, master string, updates ...command.Update) {
	for _, u := range updates {
		if c, err := s.dialClient(ctx, master); err == nil {
			s.hit(1)
			_ = c.ask(u)
			_ = c.Close()
		}
	}
}

func costlySteps(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	s.apply(ctx, master, command.Sequence{Updates: slices.Repeat([]command.Update{command.TestAndSet{Key: big}}, 2000)})
	return nil
}

func costlyRanges(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	const keys, assertions = 30_000, 30_000
	var sets, deletes []command.Update
	for i := range keys {
		key := fmt.Sprintf("range/%05d", i)
		sets, deletes = append(sets, command.Set{Key: key}), append(deletes, command.Delete{Key: key})
	}
	// Nothing was there before the sequence began: each assertion holds, and passes over
	// what the steps before it wrote, or over what is deleted and not yet forgotten.
	empty := slices.Repeat([]command.Update{command.AssertRange{Prefix: "range/"}}, assertions)
	s.apply(ctx, master,
		command.Sequence{Updates: append(slices.Clone(sets), empty...)},
		command.Sequence{Updates: deletes},
		command.Sequence{Updates: empty})
	return nil
}

func requestsAtLimits(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	deep := func(depth int) command.Update {
		u := command.Update(command.Nop{})
		for range depth {
			u = command.Sequence{Updates: []command.Update{u}}
		}
		return u
	}
	steps := func(n int) command.Update {
		return command.Sequence{Updates: slices.Repeat([]command.Update{command.Nop{}}, n)}
	}
	value := func(size int) command.Update { return command.Set{Key: big, Value: make([]byte, size)} }
	for ctx.Err() == nil {
		s.apply(ctx, master, deep(command.MaxDepth), deep(command.MaxDepth+1), deep(10_000), steps(command.MaxSteps-1),
			steps(command.MaxSteps+1), value(command.MaxValueBytes-1), value(command.MaxValueBytes))
	}
	return nil
}

func largeUpdates(ctx context.Context, s *stage) error {
	return s.write(ctx, 40, command.Set{Key: big, Value: make([]byte, 7<<20)})
}

func longSequences(ctx context.Context, s *stage) error {
	var sets []command.Update
	for i := range command.MaxSteps - 1 {
		sets = append(sets, command.Set{Key: fmt.Sprintf("long/%06d", i)})
	}
	return s.write(ctx, 20, command.Sequence{Updates: sets})
}

// write sends an update to the master again and again, on so many connections.
func (s *stage) write(ctx context.Context, connections int, u command.Update) error {
	master, err := s.c.WaitMaster(ctx)
	if err == nil {
		s.insist(ctx, master, connections, wire.UpdateOp(u), wire.AppendUpdate(nil, u))
	}
	return err
}

// insist sends a request to a node again and again, on so many connections, and waits for each
// answer.
func (s *stage) insist(ctx context.Context, node string, connections int, op wire.Op, request []byte) {
	var wg sync.WaitGroup
	for range connections {
		wg.Go(func() {
			for ctx.Err() == nil {
				c, err := s.dialClient(ctx, node)
				for err == nil {
					s.hit(1)
					if _, err = c.Write(request); err == nil {
						_, err = wire.ReadReply(c.r, op)
					}
				}
				if c != nil {
					_ = c.Close() // it has failed
				}
				time.Sleep(pace)
			}
		})
	}
	wg.Wait()
}

func hugeKeys(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	const clients = 4
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			key := strings.Repeat(fmt.Sprint(i), 1<<20)
			bound := command.Including(key)
			for ctx.Err() == nil {
				s.apply(ctx, master, command.Set{Key: key}, command.AssertRange{Prefix: key[:10]}, command.Assert{Key: key, Value: command.Some([]byte("x"))},
					command.DeletePrefix{Prefix: key + "x"}, command.UserFunction{Name: key}, command.Delete{Key: key}, command.Delete{Key: key})
				if c, err := s.dialClient(ctx, master); err == nil {
					_, _ = c.Write(wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: key}))
					_, _ = c.Write(wire.AppendQuery(nil, wire.Consistency{}, command.RangeEntries{First: bound, Last: bound, Max: -1}))
					_, _ = wire.ReadReply(c.r, wire.OpGet) // a failure, which may quote the key
					_ = c.Close()
				}
			}
		})
	}
	wg.Wait()
	return nil
}

// withDeletedKeys starts all nodes, and makes and deletes keys that no checkpoint has
// dropped yet.
func withDeletedKeys(ctx context.Context, s *stage) error {
	if err := harness.StartAll(s.c); err != nil {
		return err
	}
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	const keys = 100_000
	var sets, deletes []command.Update
	for i := range keys {
		key := fmt.Sprintf("deleted/%05d", i)
		sets, deletes = append(sets, command.Set{Key: key}), append(deletes, command.Delete{Key: key})
	}
	s.apply(ctx, master, command.Sequence{Updates: sets})
	s.flushAll(ctx) // so that each deletion must be remembered
	s.apply(ctx, master, command.Sequence{Updates: deletes})
	return nil
}

func costlyReads(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	first, last := command.Including("deleted/"), command.Excluding("deleted0")
	var reads []byte
	for _, q := range []command.Query{command.KeyCount{}, command.PrefixKeys{Prefix: "deleted/", Max: 1},
		command.Range{First: first, Last: last, Max: 1}, command.RevRangeEntries{High: last, Low: first, Max: 1}} {
		reads = wire.AppendQuery(reads, wire.Consistency{}, q)
	}
	s.pipeline(ctx, master, 100, bytes.Repeat(reads, 1000))
	return nil
}

func manyReads(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err != nil {
		return err
	}
	keys := make([]string, 900) // more would count as a long read
	for i := range keys {
		keys[i] = fmt.Sprint("absent", i)
	}
	s.pipeline(ctx, master, 300, bytes.Repeat(wire.AppendQuery(nil, wire.Consistency{}, command.MultiGet{Keys: keys}), 2000))
	return nil
}
