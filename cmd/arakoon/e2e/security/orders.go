package security

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Attacks by orders: requests that make a node work for longer than its client stays.

func abandonedBackups(ctx context.Context, s *stage) error {
	followers, err := s.followers(ctx)
	if err != nil {
		return err
	}
	const orders = 300
	every := time.NewTicker(5 * time.Millisecond)
	defer every.Stop()
	for range orders {
		for _, name := range followers {
			c, err := s.dialClient(ctx, name)
			if err != nil {
				continue
			}
			if _, err := c.Write(wire.AppendCommand(nil, wire.OpGetDB)); err == nil {
				s.hit(1)
			}
			_ = c.Close()
		}
		select {
		case <-every.C:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

func repeatedOrders(ctx context.Context, s *stage) error {
	var orders []byte
	for _, op := range []wire.Op{wire.OpFlushStore, wire.OpOptDB, wire.OpDefragDB} {
		orders = wire.AppendCommand(orders, op)
	}
	orders = wire.AppendCollapse(orders, 1)
	orders = wire.AppendCopyDBToHead(orders, 1)
	orders = wire.AppendCommand(orders, wire.OpGetDB)
	var wg sync.WaitGroup
	for _, name := range s.c.Names() {
		wg.Go(func() { s.pipeline(ctx, name, 40, bytes.Repeat(orders, 100)) })
	}
	wg.Wait()
	return nil
}

func droppedMasters(ctx context.Context, s *stage) error {
	var wg sync.WaitGroup
	for _, name := range s.c.Names() {
		wg.Go(func() { s.insist(ctx, name, 20, wire.OpDropMaster, wire.AppendCommand(nil, wire.OpDropMaster)) })
	}
	wg.Wait()
	return nil
}

func endlessStatistics(ctx context.Context, s *stage) error {
	master, err := s.c.WaitMaster(ctx)
	if err == nil {
		s.insist(ctx, master, 300, wire.OpStatistics, wire.AppendCommand(nil, wire.OpStatistics))
	}
	return err
}
