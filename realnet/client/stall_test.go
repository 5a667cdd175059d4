package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A read that takes longer than the stall timeout eventually completes. The client must not keep
// repeating it, because the node would run all copies concurrently.
func TestSlowReadCompletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newPipedCluster(t, "n0", "n1")
		c := nodes.client(shortStall)
		ctx := testContext(t)
		require.NoError(t, c.Set(ctx, "a", []byte("1")))
		asked := 0
		nodes.nodes[0].setHook(func(r wire.Request) reaction {
			if _, count := r.Query.(command.KeyCount); count {
				nodes.set(func() { asked++ })
				time.Sleep(700 * time.Millisecond)
			}
			return reaction{}
		})
		n, err := c.KeyCount(ctx)
		require.NoError(t, err)
		require.Equal(t, int64(1), n)
		nodes.set(func() { require.LessOrEqual(t, asked, 4) })
	})
}

// Searching for the master does not interrupt a read that the master is executing.
func TestWhoMasterDoesNotInterruptARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newPipedCluster(t, "n0", "n1")
		c := nodes.client(func(cfg *Config) { cfg.DialTimeout, cfg.StallTimeout = 200*time.Millisecond, 5*time.Second })
		ctx := testContext(t)
		require.NoError(t, c.Set(ctx, "a", []byte("1")))
		asked := make(chan struct{}, 100)
		nodes.nodes[0].setHook(func(r wire.Request) reaction {
			if _, count := r.Query.(command.KeyCount); count {
				asked <- struct{}{}
				time.Sleep(time.Second)
			}
			return reaction{}
		})
		counted := make(chan error, 1)
		go func() {
			_, err := c.KeyCount(ctx)
			counted <- err
		}()
		<-asked
		name, err := c.Admin().WhoMaster(ctx)
		require.NoError(t, err)
		require.Equal(t, "n0", name)
		require.NoError(t, <-counted)
		require.Empty(t, asked, "the read was sent once")
	})
}

// A call whose context ends as its response arrives is removed from the count only once.
func TestCallAbandonedAfterItsResponseIsCountedOnce(t *testing.T) {
	a, b := net.Pipe()
	defer b.Close()
	c := newConn(newPipedCluster(t, "n0").client().directory.named("n0"), a, "n0", stallRetires, time.Hour)
	late, waits := &call{done: make(chan struct{})}, &call{done: make(chan struct{})}
	require.NoError(t, c.enqueue(late))
	require.NoError(t, c.enqueue(waits))
	c.moveQueueToSent(nil)
	require.True(t, c.deliver(late, wire.Reply{}))
	require.True(t, c.abandon(late))
	require.True(t, c.retire(), "somebody still waits for a response")
	c.end(errRetired)
}

// A node that receives data slowly is not considered lost.
func TestSlowlyReceivedUpdateDoesNotStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		c := newConn(newPipedCluster(t, "n0").client().directory.named("n0"), a, "n0", stallRetires, time.Hour)
		go c.writeLoop(nil)
		got := 0
		go func() { // 1 MiB a second
			for {
				n, err := io.CopyN(io.Discard, b, 1<<20)
				if got += int(n); err != nil {
					return
				}
				time.Sleep(time.Second)
			}
		}()
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		_, _, err := c.do(ctx, wire.OpSet, make([]byte, 64<<20), thisNode)
		require.True(t, errors.Is(err, context.DeadlineExceeded))
		c.end(errRetired)
		_ = b.Close()
		synctest.Wait()
		require.Equal(t, 64<<20, got)
	})
}

// Entries that are much larger than their predecessors are fetched in smaller pages.
func TestScanShrinksAPageThatIsRefused(t *testing.T) {
	nodes := newCluster(t, "n0")
	c := nodes.client()
	ctx := testContext(t)
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		require.NoError(t, c.Set(ctx, key, []byte("large")))
	}
	nodes.nodes[0].setHook(func(r wire.Request) reaction {
		entries, _ := r.Query.(command.RangeEntries)
		keys, _ := r.Query.(command.Range)
		if max(entries.Max, keys.Max) > 2 {
			return reaction{say: wire.AppendError(nil, command.CodeBadInput, "request less data at a time")}
		}
		return reaction{}
	})
	n := 0
	for _, err := range c.Scan(ctx, All()) {
		require.NoError(t, err)
		n++
	}
	require.Equal(t, 5, n)
	require.Equal(t, 5, count(t, c.ScanKeys(ctx, All())))
}

// count returns the number of items in a scan, which must not fail.
func count[T any](t *testing.T, scan iter.Seq2[T, error]) (n int) {
	for _, err := range scan {
		require.NoError(t, err)
		n++
	}
	return n
}

func TestScanStartsFromTheBeginningInEachIteration(t *testing.T) {
	nodes := newCluster(t, "n0")
	const keys = 3 * firstPage
	for i := range keys {
		nodes.data[fmt.Sprint(i)] = nil
	}
	c := nodes.client()
	for _, span := range []Span{All(), All().Reversed()} {
		entries := c.Scan(testContext(t), span)
		names := c.ScanKeys(testContext(t), span)
		for range 2 {
			require.Equal(t, keys, count(t, entries))
			require.Equal(t, keys, count(t, names))
		}
	}
}

// A scan has no time limit, but each page is limited to PageTimeout. When that expires, the error
// reports the timeout and not a failure of the cluster.
func TestScanWaitsForEachPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &fake{cluster: &cluster{t: t, data: map[string][]byte{}, master: "n0"}, name: "n0", gone: make(chan struct{})}
		for i := range 1000 {
			n.data[fmt.Sprint(i)] = nil
		}
		var takes time.Duration
		n.hook = func(r wire.Request) reaction {
			if r.Query != nil {
				time.Sleep(takes)
			}
			return reaction{}
		}
		c, err := New(Config{Cluster: "ricky", Nodes: []Node{{Name: "n0", Addresses: []string{"n0:1"}}}, PageTimeout: 8 * time.Second,
			Dial: func(context.Context, string, string) (net.Conn, error) {
				ours, its := net.Pipe()
				n.wg.Go(func() { n.serve(its) })
				return ours, nil
			}})
		require.NoError(t, err)
		walk := func() (entries int, err error) {
			for _, err := range c.Scan(t.Context(), All()) {
				if err != nil {
					return entries, err
				}
				entries++
			}
			return entries, nil
		}
		takes = 2900 * time.Millisecond
		began := time.Now()
		entries, err := walk()
		require.NoError(t, err)
		require.Equal(t, 1000, entries)
		require.Greater(t, time.Since(began), 8*time.Second)

		takes = time.Minute
		_, err = walk()
		require.ErrorIs(t, err, ErrUnavailable)
		require.ErrorContains(t, err, ": timed out")
		require.NoError(t, c.Close())
		close(n.gone)
		n.wg.Wait()
	})
}

// A frozen or unplugged node sends nothing, and the call has no deadline. The update must still end
// with an unknown outcome, and the next update must go to the new master.
func TestUpdateWithoutDeadlineFailsAfterAnswerTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newPipedCluster(t, "n0", "n1")
		c := nodes.client(func(cfg *Config) { cfg.StallTimeout, cfg.ResponseTimeout = 50*time.Millisecond, 500*time.Millisecond })
		require.NoError(t, c.Set(context.Background(), "a", []byte("1")))
		frozen := make(chan struct{})
		nodes.nodes[0].setHook(func(r wire.Request) reaction {
			if r.Update != nil {
				close(frozen) // only one update is lost with the node
			}
			return reaction{stall: true}
		})
		lost := make(chan error, 1)
		go func() { lost <- c.Set(context.Background(), "a", []byte("2")) }()
		<-frozen
		nodes.set(func() { nodes.master = "n1" })
		err := <-lost
		require.ErrorIs(t, err, ErrOutcomeUnknown)
		require.NotErrorIs(t, err, context.DeadlineExceeded, "the caller gave none")
		require.ErrorContains(t, err, "the node did not respond within")
		require.NoError(t, c.Set(context.Background(), "a", []byte("3")))
		value, err := c.Get(context.Background(), "a")
		require.NoError(t, err)
		require.Equal(t, "3", string(value))
	})
}

// Other updates look for the new master as soon as the old one is silent.
func TestNewUpdatesAvoidASilentMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newPipedCluster(t, "n0", "n1")
		c := nodes.client(func(cfg *Config) { cfg.ProbeDelay, cfg.ResponseTimeout = 50*time.Millisecond, time.Hour })
		ctx := testContext(t)
		require.NoError(t, c.Set(ctx, "a", []byte("1")))
		nodes.nodes[0].setHook(func(wire.Request) reaction { return reaction{stall: true} })
		waits, cancel := context.WithCancel(ctx)
		lost := make(chan error, 1)
		go func() { lost <- c.Set(waits, "a", []byte("2")) }()
		nodes.set(func() { nodes.master = "n1" })
		for c.finder.known() != nil && c.finder.known().name == "n0" {
			time.Sleep(time.Millisecond)
		}
		require.NoError(t, c.Set(ctx, "b", []byte("3")))
		cancel()
		require.ErrorIs(t, <-lost, ErrOutcomeUnknown)
	})
}
