package server

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func (tr *trio) newClient() *client.Client {
	tr.t.Helper()
	cfg := client.Config{Cluster: "ricky", DialTimeout: nettest.Timeout, StallTimeout: nettest.Timeout,
		ResponseTimeout: nettest.Timeout}
	for _, n := range tr.nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	c, err := client.New(cfg)
	require.NoError(tr.t, err)
	return c
}

// write sets the keys from..to-1, many at a time, and waits until every one is acknowledged.
func (tr *trio) write(from, to int) {
	tr.t.Helper()
	tr.master()
	const writers = 64
	var wg sync.WaitGroup
	errs := make([]error, writers)
	for w := range writers {
		wg.Go(func() {
			for i := from + w; i < to && errs[w] == nil; i += writers {
				errs[w] = tr.writeKey(fmt.Sprintf("key%06d", i))
			}
		})
	}
	wg.Wait()
	require.NoError(tr.t, errors.Join(errs...))
}

// writeKey sets one key. Each key has its own deadline, so that a stall fails the test and a slow disk does
// not. If the lease period is short, the master may change at any time, so an update with an unknown outcome
// is repeated.
func (tr *trio) writeKey(key string) error {
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
	defer cancel()
	for {
		err := tr.client.Set(ctx, key, []byte("value"))
		if tr.hasLongLease() || !errors.Is(err, client.ErrOutcomeUnknown) || ctx.Err() != nil {
			return err
		}
	}
}

// export opens the newest checkpoint of s without writing another one.
func (tr *trio) export(s *Server) core.Export {
	opened := make(chan core.Export)
	require.NoError(tr.t, s.host.Do(func(*replica.Replica, core.Time) { opened <- s.store.Export() }))
	return <-opened
}
