package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testContext returns a context that expires only if the test hangs.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), nettest.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// manualDeadline is a context that reports context.DeadlineExceeded once done is closed.
type manualDeadline struct {
	context.Context
	done chan struct{}
}

func (d manualDeadline) Done() <-chan struct{} { return d.done }

func (d manualDeadline) Err() error {
	select {
	case <-d.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// expiresWhen returns a context whose deadline passes as soon as cond is true. With a short real
// timeout, a busy machine could end a call before it has reached the state under test.
func expiresWhen(t *testing.T, cond func() bool) context.Context {
	d := manualDeadline{Context: context.Background(), done: make(chan struct{})}
	limit := testContext(t)
	go func() {
		defer close(d.done)
		for !cond() && limit.Err() == nil {
			time.Sleep(time.Millisecond)
		}
	}()
	return d
}

// countDials makes a Client count its attempts to connect.
func countDials(dials *atomic.Int32) func(*Config) {
	return func(cfg *Config) {
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			dials.Add(1)
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	}
}

// severalRounds is a number of requests or dials to one node by which the Client has completed at
// least one search for the master, and so knows why it failed.
const severalRounds = 4

func TestNewValidatesTheConfigWithoutConnecting(t *testing.T) {
	node := Node{Name: "n0", Addresses: []string{"192.0.2.1:1"}} // an unreachable address
	for name, cfg := range map[string]Config{                    // the cases are independent
		"a bare host":  {Endpoints: []string{"localhost"}},
		"a URL":        {Endpoints: []string{"http://localhost"}},
		"no nodes":     {Cluster: "c"},
		"no name":      {Cluster: "c", Nodes: []Node{{Addresses: node.Addresses}}},
		"no address":   {Cluster: "c", Nodes: []Node{{Name: "n0"}}},
		"no port":      {Cluster: "c", Nodes: []Node{{Name: "n0", Addresses: []string{"localhost"}}}},
		"a name twice": {Cluster: "c", Nodes: []Node{node, node}},
	} {
		_, err := New(cfg)
		require.Error(t, err, name)
	}
	c, err := New(Config{Cluster: "c", Nodes: []Node{node}})
	require.NoError(t, err)
	require.NoError(t, c.Close())
	require.ErrorIs(t, c.Set(context.Background(), "k", nil), ErrClosed)
	require.NoError(t, c.Close())
}

func TestEveryDataCallReturnsItsResult(t *testing.T) {
	c := newCluster(t, "n0", "n1").client()
	ctx := testContext(t)

	require.NoError(t, c.Set(ctx, "a", []byte("1")))
	require.NoError(t, c.Confirm(ctx, "b", []byte("2")))
	v, err := c.Get(ctx, "a")
	require.NoError(t, err)
	require.Equal(t, []byte("1"), v)
	found, err := c.Exists(ctx, "b", Local())
	require.NoError(t, err)
	require.True(t, found)
	values, err := c.MultiGet(ctx, []string{"a", "b"})
	require.NoError(t, err)
	require.Equal(t, [][]byte{[]byte("1"), []byte("2")}, values)
	options, err := c.MultiGetOption(ctx, []string{"b", "x"})
	require.NoError(t, err)
	require.Equal(t, []Option{Some([]byte("2")), None}, options)
	require.NoError(t, c.Assert(ctx, "a", Some([]byte("1"))))
	require.ErrorIs(t, c.Assert(ctx, "a", None), ErrAssertionFailed)
	require.NoError(t, c.AssertExists(ctx, "a"))
	old, err := c.TestAndSet(ctx, "a", Some([]byte("1")), Some([]byte("3")))
	require.NoError(t, err)
	require.Equal(t, Some([]byte("1")), old)
	old, err = c.Replace(ctx, "n", Some([]byte("4")))
	require.NoError(t, err)
	require.Equal(t, None, old)

	list, err := c.Range(ctx, Open(), Open(), 2)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b"}, list)
	entries, err := c.RangeEntries(ctx, Including("b"), Open(), -1)
	require.NoError(t, err)
	require.Equal(t, []Entry{{Key: "b", Value: []byte("2")}, {Key: "n", Value: []byte("4")}}, entries)
	entries, err = c.RevRangeEntries(ctx, Open(), Excluding("a"), 1)
	require.NoError(t, err)
	require.Equal(t, []Entry{{Key: "n", Value: []byte("4")}}, entries)
	list, err = c.PrefixKeys(ctx, "n", -1)
	require.NoError(t, err)
	require.Equal(t, []string{"n"}, list)
	count, err := c.KeyCount(ctx)
	require.NoError(t, err)
	require.Equal(t, int64(3), count)

	s := NewSequence().DeletePrefix("zz").AssertRange("zz").Assert("a", Some([]byte("3"))).AssertExists("b").
		Set("s", []byte("5")).TestAndSet("s", Some([]byte("5")), Some([]byte("6"))).Delete("n").
		Then(NewSequence().Replace("b", None))
	require.Equal(t, 8, s.Len())
	require.NoError(t, c.Apply(ctx, s))
	v, err = c.Get(ctx, "s")
	require.NoError(t, err)
	require.Equal(t, []byte("6"), v)
	n, err := c.DeletePrefix(ctx, "")
	require.NoError(t, err)
	require.Equal(t, 2, n)
	require.NoError(t, c.Nop(ctx))
}

func TestCompareAndSwapReportsWhetherItHasSwapped(t *testing.T) {
	c := newCluster(t, "n0").client()
	for i, step := range []struct {
		expected, wanted Option
		swapped          bool
	}{
		{Some(nil), Some([]byte("a")), false}, // an empty value is not an absent one
		{None, Some([]byte("a")), true},
		{None, Some([]byte("a")), false},
		{Some([]byte("a")), None, true},
		{Option{Bytes: []byte("ignored")}, Some([]byte("b")), true},
	} {
		swapped, err := c.CompareAndSwap(testContext(t), "key", step.expected, step.wanted)
		require.NoError(t, err)
		require.Equal(t, step.swapped, swapped, "step %d", i)
	}

	require.NoError(t, c.Close())
	swapped, err := c.CompareAndSwap(testContext(t), "key", None, Some(nil))
	require.Error(t, err)
	require.False(t, swapped, "a failed call returns None, which equals the expected value")
}

func TestALimitOfZeroIsAnError(t *testing.T) {
	c := newCluster(t, "n0").client()
	ctx := testContext(t)
	_, err := c.Range(ctx, Open(), Open(), 0)
	require.ErrorIs(t, err, ErrZeroLimit)
	_, err = c.RangeEntries(ctx, Open(), Open(), 0)
	require.ErrorIs(t, err, ErrZeroLimit)
	_, err = c.RevRangeEntries(ctx, Open(), Open(), 0, Local())
	require.ErrorIs(t, err, ErrZeroLimit)
	_, err = c.PrefixKeys(ctx, "a/", 0)
	require.ErrorIs(t, err, ErrZeroLimit)
	require.ErrorContains(t, err, "client.NoLimit")
}

func TestCommandsForANodeReturnItsResponse(t *testing.T) {
	c := newCluster(t, "n0", "n1").client()
	ctx := testContext(t)
	name, err := c.Admin().WhoMaster(ctx)
	require.NoError(t, err)
	require.Equal(t, "n0", name)
	name, err = c.Admin().AskMaster(ctx, "n1")
	require.NoError(t, err)
	require.Equal(t, "n0", name)
	state, err := c.Admin().CurrentState(ctx, "n1")
	require.NoError(t, err)
	require.Equal(t, "n1", state, "the node that was named")
	state, err = c.Admin().CurrentState(ctx, "")
	require.NoError(t, err)
	require.Equal(t, "n0", state, "the master")
	v, err := c.Admin().Version(ctx, "n1")
	require.NoError(t, err)
	require.Equal(t, "1.9.25", v.String())
	pong, err := c.Admin().Ping(ctx, "n1")
	require.NoError(t, err)
	require.Equal(t, "Arakoon 1.9.25", pong)
	ok, err := c.Admin().ExpectProgressPossible(ctx, "")
	require.NoError(t, err)
	require.True(t, ok)
	stats, err := c.Admin().Statistics(ctx, "n0")
	require.NoError(t, err)
	require.Equal(t, clusterinfo.Statistic{Name: "arakoon_stats", List: []clusterinfo.Statistic{{Name: "n", Value: 3}}}, stats)
	require.NoError(t, c.Admin().FlushStore(ctx, "n1"))
	require.NoError(t, c.Admin().DropMaster(ctx, ""))
	_, err = c.GetTxID(ctx, "nobody")
	require.ErrorIs(t, err, ErrUnknownNode)
}

func TestErrorsDescribeTheFailure(t *testing.T) {
	c := newCluster(t, "n0").client()
	ctx := testContext(t)
	_, err := c.Get(ctx, "nope")
	require.ErrorIs(t, err, ErrNotFound)
	var e *Error
	require.ErrorAs(t, err, &e)
	require.Equal(t, "GET", e.Op)
	require.Equal(t, "nope", e.Key)
	require.Equal(t, command.CodeNotFound, e.Code)
	require.Equal(t, 1, e.Attempts)
	require.Contains(t, e.Endpoint, "n0 (127.0.0.1:")
	require.ErrorIs(t, c.Delete(ctx, "nope"), ErrNotFound)
	err = c.Set(ctx, "big", make([]byte, command.MaxValueBytes))
	require.ErrorIs(t, err, ErrLimit)
	require.ErrorContains(t, err, "shorter than 8388608")
	_, err = c.UserFunction(ctx, "f", None)
	require.ErrorIs(t, err, ErrUserFunction)
	refused := &command.Error{Code: command.CodeBadInput, Message: command.CallRefused("f", "a node lacks it")}
	require.Equal(t, ErrUserFunction, sentinelFor(refused, wire.OpSequence))
	full := &command.Error{Code: command.CodeBadInput, Message: "the disk of the master is nearly full: only deletes are accepted until there is room"}
	require.Equal(t, ErrLimit, sentinelFor(full, wire.OpUserFunction), "the function was never called")
	full.Message = "the data exceeds its size limit: only updates that add no data are accepted"
	require.Equal(t, ErrLimit, sentinelFor(full, wire.OpUserFunction))
	require.Equal(t, ErrLimit, sentinelFor(full, wire.OpLoad), "an update of the etcd key space")
	require.NoError(t, c.Set(ctx, "k", nil), "a failed user function disturbs nobody")
	require.False(t, Retryable(err))
}

func TestRequestsThatANodeCannotDecodeAreNotSent(t *testing.T) {
	var dials atomic.Int32
	c := newCluster(t, "n0").client(countDials(&dials))
	ctx := testContext(t)
	exceeds := func(err error, limit string) {
		t.Helper()
		require.ErrorIs(t, err, ErrLimit)
		require.ErrorContains(t, err, limit)
	}

	deepest := NewSequence()
	for range command.MaxDepth - 1 {
		deepest = NewSequence().Then(deepest)
	}
	exceeds(c.Apply(ctx, NewSequence().Then(deepest)), "nested 65 levels deep")
	exceeds(c.Apply(ctx, NewSequence().AssertRange("", make([]string, command.MaxSteps)...)), "has 65537 steps")
	keys := make([]string, wire.MaxKeys+1)
	_, err := c.MultiGet(ctx, keys)
	exceeds(err, "has 1048577 keys")
	_, err = c.MultiGetOption(ctx, keys, Local())
	exceeds(err, "has 1048577 keys")
	_, err = c.Get(ctx, strings.Repeat("k", wire.MaxFrame))
	exceeds(err, "at most 67108864")
	require.Zero(t, dials.Load())

	require.NoError(t, c.Apply(ctx, deepest))
}

func TestCallsFollowAChangeOfMaster(t *testing.T) {
	cl := newCluster(t, "n0", "n1", "n2")
	c := cl.client()
	ctx := testContext(t)
	for i, name := range []string{"n0", "n2", "n1", "n0"} {
		cl.set(func() { cl.master = name })
		require.NoError(t, c.Set(ctx, "k", []byte(name)))
		v, err := c.Get(ctx, "k")
		require.NoError(t, err)
		require.Equal(t, name, string(v))
		require.Equal(t, i+1, cl.executed(), "each update is executed once")
	}
}

func TestUpdateWaitsForAMasterUntilItsDeadline(t *testing.T) {
	cl := newCluster(t, "n0", "n1")
	c := cl.client()
	var asked atomic.Int32
	cl.set(func() {
		cl.master = ""
		cl.nodes[0].hook = func(wire.Request) reaction {
			asked.Add(1)
			return reaction{}
		}
	})
	err := c.Set(expiresWhen(t, func() bool { return asked.Load() >= severalRounds }), "k", nil)
	require.ErrorIs(t, err, ErrNoMaster)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.True(t, Retryable(err))
	require.Contains(t, err.Error(), "n0 (127.0.0.1:", "names each endpoint")
	require.Contains(t, err.Error(), "n1 (127.0.0.1:", "names each endpoint")
	require.Contains(t, err.Error(), "no master is known to this node")

	done := make(chan error)
	go func() { done <- c.Set(testContext(t), "k", nil) }()
	cl.set(func() { cl.master = "n1" })
	require.NoError(t, <-done)
}

func TestClientReconnectsAfterANodeRestarts(t *testing.T) {
	cl := newCluster(t, "n0")
	var dials atomic.Int32
	c := cl.client(countDials(&dials), noPolls)
	ctx := testContext(t)
	require.NoError(t, c.Set(ctx, "k", []byte("v")))
	cl.nodes[0].stop()
	dials.Store(0)
	_, err := c.Get(expiresWhen(t, func() bool { return dials.Load() >= severalRounds }), "k")
	require.ErrorIs(t, err, ErrNoMaster)
	require.Contains(t, err.Error(), "refused", "the reason of the endpoint is named")
	nettest.Eventually(t, "the client notices the closed connection", func() bool { return updatesRetired(c, "n0") })
	cl.nodes[0].restart()
	v, err := c.Get(ctx, "k")
	require.NoError(t, err)
	require.Equal(t, []byte("v"), v)
	require.NoError(t, c.Set(ctx, "k", []byte("w")))
}

// once applies the reaction to the first update only.
func once(re reaction) func(wire.Request) reaction {
	var mu sync.Mutex
	done := false
	return func(r wire.Request) reaction {
		mu.Lock()
		defer mu.Unlock()
		if r.Update == nil || done {
			return reaction{}
		}
		done = true
		return re
	}
}

// An update that gets no response has an unknown outcome, whether or not it was executed, and is
// not sent again.
func TestUpdateWithUnknownOutcomeIsNeverRetried(t *testing.T) {
	garbage := []byte{0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff}
	lost := wire.AppendError(nil, command.CodeNoLongerMaster, wire.MsgNoLongerMaster)
	for name, re := range map[string]reaction{ // the cases are independent
		"closed before executing":      {close: true},
		"closed after executing":       {close: true, execute: true},
		"closed in mid-response":       {say: []byte{0, 0}, close: true, execute: true},
		"garbage":                      {say: garbage, execute: true},
		"a length of 2 GiB":            {say: []byte{0, 0, 0, 0, 0xff, 0xff, 0xff, 0x7f}, execute: true},
		"silence":                      {stall: true, execute: true},
		"no longer master":             {say: lost, execute: true},
		"unreadable previous value":    {say: wire.AppendError(nil, command.CodeUnknownFailure, ""), execute: true},
		"going down, not at the start": {say: wire.AppendError(nil, command.CodeGoingDown, ""), close: true},
	} {
		t.Run(name, func(t *testing.T) {
			cl := newCluster(t, "n0")
			c := cl.client(func(cfg *Config) {
				// In the other cases, a slow response to the first update must not retire the connection.
				if re.stall {
					shortStall(cfg)
				}
			})
			_, err := c.TestAndSet(testContext(t), "warm", None, None) // the connection is up
			require.NoError(t, err)
			cl.set(func() { cl.nodes[0].hook = once(re); cl.sets = 0 })
			ctx := testContext(t)
			if re.stall {
				ctx = expiresWhen(t, func() bool {
					stalled := cl.executed() > 0 && updatesRetired(c, "n0")
					if stalled {
						time.Sleep(300 * time.Millisecond) // time in which a faulty client would repeat the update
					}
					return stalled
				})
			}
			_, err = c.TestAndSet(ctx, "k", None, Some([]byte("v")))
			require.ErrorIs(t, err, ErrOutcomeUnknown)
			require.False(t, Retryable(err))
			want := 0
			if re.execute {
				want = 1
			}
			require.Equal(t, want, cl.executed())
			require.NoError(t, c.Set(testContext(t), "next", nil), "the client goes on")
		})
	}
}

// An update that certainly was not executed is sent again.
func TestRefusedUpdatesAreRetried(t *testing.T) {
	for name, re := range map[string]reaction{ // the cases are independent
		"not master":           {say: wire.AppendError(nil, command.CodeNotMaster, wire.MsgNotMaster), close: true},
		"not master, a name":   {say: wire.AppendError(nil, command.CodeNotMaster, "n0"), close: true},
		"not master, a ghost":  {say: wire.AppendError(nil, command.CodeNotMaster, "ghost"), close: true},
		"not master, stopping": {say: wire.AppendError(nil, command.CodeNotMaster, "the node is stopping"), close: true},
		"too many clients":     {say: wire.AppendError(nil, command.CodeMaxConnections, wire.MsgTooMany), close: true},
		"going down, at first": {say: wire.AppendError(nil, command.CodeGoingDown, wire.MsgClosing), close: true},
	} {
		t.Run(name, func(t *testing.T) {
			cl := newCluster(t, "n0")
			cl.nodes[0].hook = once(re)
			c := cl.client()
			old, err := c.TestAndSet(testContext(t), "k", None, Some([]byte("v")))
			require.NoError(t, err)
			require.Equal(t, None, old)
			require.Equal(t, 1, cl.executed())
		})
	}
}

// A round of discovery after each refusal would add to the load of the master.
func TestABusyMasterIsNotForgotten(t *testing.T) {
	for _, code := range []command.Code{command.CodeNotMaster, command.CodeMaxConnections} {
		c := newCluster(t, "n0").client()
		require.NoError(t, c.Set(testContext(t), "k", nil))
		master := c.finder.known()
		c.followRedirect(master, &command.Error{Code: code, Message: wire.MsgBusy})
		require.Same(t, master, c.finder.known())
	}
}

// Requests that were pipelined after a refused request were not executed either. All of them are
// sent again, and each is executed once.
func TestUpdatesPipelinedAfterARefusalAreExecutedOnce(t *testing.T) {
	cl := newCluster(t, "n0", "n1")
	c := cl.client(func(cfg *Config) { cfg.Connections = 1 })
	ctx := testContext(t)
	require.NoError(t, c.Set(ctx, "warm", nil))
	cl.set(func() { cl.sets = 0; cl.master = "n1" })
	const n = 50
	var wg sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		wg.Go(func() { errs[i] = c.Set(ctx, fmt.Sprint("k", i), nil) })
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
	require.Equal(t, n, cl.executed())
}

func TestReadsAreRetriedAfterAConnectionFails(t *testing.T) {
	for name, re := range map[string]reaction{ // the cases are independent
		"closed":         {close: true},
		"closed midway":  {say: []byte{0, 0, 0, 0, 9, 0, 0, 0, 'x'}, close: true},
		"garbage":        {say: []byte{0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff}},
		"silence":        {stall: true},
		"a pause midway": {say: []byte{0, 0, 0}, stall: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cl := newCluster(t, "n0", "n1")
			c := cl.client(shortStall)
			ctx := testContext(t)
			require.NoError(t, c.Set(ctx, "k", []byte("v")))
			var mu sync.Mutex
			left := 2
			hook := func(r wire.Request) reaction {
				mu.Lock()
				defer mu.Unlock()
				if _, get := r.Query.(command.Get); !get || left == 0 {
					return reaction{}
				}
				left--
				return re
			}
			cl.set(func() { cl.nodes[0].hook, cl.nodes[1].hook = hook, hook })
			for _, opts := range [][]ReadOption{nil, {Local()}, {AtLeast(1)}} {
				v, err := c.Get(ctx, "k", opts...)
				require.NoError(t, err)
				require.Equal(t, []byte("v"), v)
			}
		})
	}
}

func TestAtLeastReturnsErrStaleIfNoNodeHasAppliedTheIndex(t *testing.T) {
	c := newCluster(t, "n0", "n1").client()
	_, err := c.Get(testContext(t), "k", AtLeast(1000))
	require.ErrorIs(t, err, ErrStale)
}

// updatesRetired reports whether the first update connection to a node rejects new requests.
func updatesRetired(c *Client, name string) bool {
	n := c.directory.named(name)
	n.updates.mu.Lock()
	defer n.updates.mu.Unlock()
	return len(n.updates.conns) > 0 && !n.updates.conns[0].usable()
}

// A silent node keeps its pending update and gets no new ones. Its response is still accepted when
// it arrives.
func TestUpdateAtASilentMasterStillGetsItsResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newPipedCluster(t, "n0", "n1")
		c := cl.client(shortStall)
		ctx := testContext(t)
		require.NoError(t, c.Set(ctx, "warm", nil))
		release := make(chan struct{})
		cl.set(func() {
			cl.nodes[0].hook = func(r wire.Request) reaction {
				if s, ok := r.Update.(command.Set); ok && s.Key == "slow" {
					<-release
				}
				return reaction{}
			}
		})
		slow := make(chan error, 1)
		go func() { slow <- c.Set(ctx, "slow", nil) }()
		nettest.Eventually(t, "the connection is retired", func() bool { return updatesRetired(c, "n0") })
		require.NoError(t, c.Set(ctx, "other", nil), "goes over a new connection")
		close(release)
		require.NoError(t, <-slow)
	})
}

func TestManyGoroutinesShareFewConnections(t *testing.T) {
	cl := newCluster(t, "n0")
	c := cl.client(noPolls)
	ctx := testContext(t)
	const goroutines, each = 64, 20
	var wg sync.WaitGroup
	errs := make([]error, goroutines)
	for g := range goroutines {
		wg.Go(func() {
			for i := range each {
				k := fmt.Sprint("k", g, ".", i)
				if err := c.Set(ctx, k, []byte(k)); err != nil {
					errs[g] = err
					return
				}
				v, err := c.Get(ctx, k)
				if err == nil && string(v) != k {
					err = fmt.Errorf("%s holds %q", k, v)
				}
				if err != nil {
					errs[g] = err
					return
				}
			}
		})
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
	require.Equal(t, goroutines*each, cl.executed())
	cl.set(func() { require.LessOrEqual(t, cl.nodes[0].seen, 2*DefaultConnections) })
}

func TestCallsEndWithTheirContext(t *testing.T) {
	cl := newCluster(t, "n0")
	c := cl.client()
	require.NoError(t, c.Set(testContext(t), "warm", nil))
	cl.set(func() { cl.nodes[0].hook = func(wire.Request) reaction { return reaction{stall: true} } })
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	errs := make([]error, 4)
	for i := range errs {
		wg.Go(func() {
			if i%2 == 0 {
				errs[i] = c.Set(ctx, "k", nil)
			} else {
				_, errs[i] = c.Get(ctx, "k")
			}
		})
	}
	cancel()
	wg.Wait()
	for i, err := range errs {
		require.ErrorIs(t, err, context.Canceled, "call %d", i)
	}
	require.True(t, Retryable(errs[1]), "a read: %v", errs[1])
}

func TestCloseFailsCallsInFlight(t *testing.T) {
	cl := newCluster(t, "n0")
	c := cl.client()
	arrived := make(chan struct{})
	cl.set(func() {
		cl.nodes[0].hook = func(r wire.Request) reaction {
			if r.Update == nil {
				return reaction{}
			}
			close(arrived)
			return reaction{stall: true}
		}
	})
	done := make(chan error)
	go func() { done <- c.Set(context.Background(), "k", nil) }()
	<-arrived
	require.NoError(t, c.Close())
	err := <-done
	require.ErrorIs(t, err, ErrOutcomeUnknown)
	require.ErrorIs(t, err, ErrClosed)
}

func TestWrongClusterIDIsReportedAsAClosedConnection(t *testing.T) {
	cl := newCluster(t, "n0")
	var dials atomic.Int32
	c := cl.client(countDials(&dials), func(cfg *Config) { cfg.Cluster = "other" })
	err := c.Set(expiresWhen(t, func() bool { return dials.Load() >= severalRounds }), "k", nil)
	require.ErrorIs(t, err, ErrNoMaster)
	require.Contains(t, err.Error(), "closed the connection")
}

func TestScanReturnsTheEntriesOfASpanInOrder(t *testing.T) {
	cl := newCluster(t, "n0")
	c := cl.client()
	ctx := testContext(t)
	var want []string
	for i := range 500 {
		k := fmt.Sprintf("k/%03d", i)
		want = append(want, k)
		cl.data[k] = []byte(strings.Repeat("v", i))
	}
	cl.data["other"], cl.data[""] = nil, nil
	var got, rev []string
	for e, err := range c.Scan(ctx, Prefix("k/")) {
		require.NoError(t, err)
		require.Len(t, e.Value, len(got))
		got = append(got, e.Key)
	}
	require.Equal(t, want, got)
	for k, err := range c.ScanKeys(ctx, Prefix("k/").Reversed(), Local()) {
		require.NoError(t, err)
		rev = append([]string{k}, rev...)
	}
	require.Equal(t, want, rev)
	got = nil
	for k, err := range c.ScanKeys(ctx, All()) {
		require.NoError(t, err)
		got = append(got, k)
	}
	require.Len(t, got, 502)
	for k := range c.ScanKeys(ctx, Between("k/010", "k/020")) {
		require.Equal(t, "k/010", k)
		break
	}
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	for _, err := range c.Scan(cancelled, All()) {
		require.ErrorIs(t, err, context.Canceled)
	}
}
