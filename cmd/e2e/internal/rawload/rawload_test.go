package rawload

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestKeysAreInOrderAndEachPrefixHasHalf(t *testing.T) {
	largest := 300_000
	if testing.Short() {
		largest = 20_000
	}
	for _, count := range []int{2, 10, 2000, largest} {
		k := Keys{Count: count}
		low, high, last := 0, 0, ""
		for i := range count {
			name := k.Name(i)
			require.Less(t, last, name, "key %d of %d", i, count)
			last = name
			switch name[:2] {
			case LowHalf:
				low++
			case HighHalf:
				high++
			}
		}
		require.Equal(t, count/2, low)
		require.Equal(t, count/2, high)
	}
	require.Equal(t, "a/000000000", Keys{Count: 10}.Name(0))
	require.Equal(t, "a/004999999", Keys{Count: 10_000_000}.Name(4_999_999))
	require.Equal(t, "b/000000000", Keys{Count: 10_000_000}.Name(5_000_000))
}

func TestTheScatteredWalkVisitsEveryKeyOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := Keys{Count: rapid.IntRange(1, 5000).Draw(t, "count") * 2}
		seen := make([]bool, k.Count)
		for i := range k.Count {
			at := k.Scattered(i)
			if seen[at] {
				t.Fatalf("key %d of %d comes twice", at, k.Count)
			}
			seen[at] = true
		}
	})
	k := Keys{Count: 10_000_000}
	for i := range 1000 { // neighbours are far from each other
		require.Greater(t, max(k.Scattered(i), k.Scattered(i+1))-min(k.Scattered(i), k.Scattered(i+1)), 1000)
	}
}

func TestSourcesEncodeValidRequests(t *testing.T) {
	k := Keys{Count: 1000, Value: 100}
	rng := rand.New(rand.NewPCG(1, 1))
	frame, shape := k.Updates()(nil, rng)
	require.Equal(t, Unit, shape)
	r, err := wire.DecodeRequest(frame)
	require.NoError(t, err)
	set := r.Update.(command.Set)
	require.Len(t, set.Value, 100)
	require.Equal(t, wire.AppendUpdate(nil, set), frame)
	require.Equal(t, k.AppendValue(nil, 7), k.AppendValue(nil, 7))
	require.NotEqual(t, k.AppendValue(nil, 7), k.AppendValue(nil, 8))
	require.Equal(t, "x", string(k.AppendValue([]byte("x"), 7)[:1]))

	frame, shape = k.Ranges(10)(nil, rng)
	require.Equal(t, Entries, shape)
	r, err = wire.DecodeRequest(frame)
	require.NoError(t, err)
	require.EqualValues(t, 10, r.Query.(command.RangeEntries).Max)
	require.LessOrEqual(t, r.Query.(command.RangeEntries).First.Key, k.Name(990), "a range is never cut short by the end")
}

func TestReceiveDiscardsEveryShape(t *testing.T) {
	f := startFake(t, func(r wire.Request) []byte {
		switch q := r.Query.(type) {
		case command.Get:
			if q.Key == "no" {
				return wire.AppendError(nil, command.CodeNotFound, "no")
			}
			return wire.AppendQueryResult(nil, wire.OpGet, command.QueryResult{Value: bytes.Repeat([]byte("v"), 70_000)})
		case command.RangeEntries:
			return wire.AppendQueryResult(nil, wire.OpRangeEntries, command.QueryResult{Entries: []command.Entry{{Key: "a", Value: []byte("b")}, {Key: "c"}}})
		default:
			return wire.AppendInt32(wire.AppendOK(nil), 5) // DELETE_PREFIX
		}
	})
	c, err := Dial(t.Context(), certs.Dialer{}, f.l.Addr().String(), "c")
	require.NoError(t, err)
	defer c.Close()
	get := func(key string) []byte { return wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: key}) }
	for range 2 { // the second pass fails if bytes of a response were left unread
		require.NoError(t, c.Send(get("yes")))
		require.NoError(t, c.Receive(Bytes))
		require.NoError(t, c.Send(wire.AppendQuery(nil, wire.Consistency{}, command.RangeEntries{Max: -1})))
		require.NoError(t, c.Receive(Entries))
		require.NoError(t, c.Send(wire.AppendUpdate(nil, command.DeletePrefix{Prefix: "x"})))
		require.NoError(t, c.Receive(Number))
		require.NoError(t, c.Send(get("no")))
		err := c.Receive(Bytes)
		var refused *command.Error
		require.ErrorAs(t, err, &refused)
		require.Equal(t, command.CodeNotFound, refused.Code)
		require.False(t, needsReconnect(err))
	}
	require.True(t, needsReconnect(errors.New("broken")))
	require.True(t, needsReconnect(&command.Error{Code: command.CodeNotMaster}))
}

func TestBatchesWriteEveryKeyOnce(t *testing.T) {
	f := startFake(t, ok)
	b := Batches{Router: f.router(), Cluster: "c", Keys: Keys{Count: 1234, Value: 3}, Conns: 3, Steps: 50, Window: 4}
	require.NoError(t, b.Run(t.Context()))
	require.EqualValues(t, 1234, b.Done())
	var keys []string
	for _, u := range f.updates {
		for _, step := range u.(command.Sequence).Updates {
			keys = append(keys, step.(command.Set).Key)
		}
	}
	slices.Sort(keys)
	require.Len(t, slices.Compact(keys), 1234)
}

func TestBatchesEndAtTheFirstRefusal(t *testing.T) {
	f := startFake(t, func(wire.Request) []byte { return wire.AppendError(nil, command.CodeReadOnly, "") })
	b := Batches{Router: f.router(), Cluster: "c", Keys: Keys{Count: 1000}, Conns: 2, Steps: 10, Window: 2}
	require.ErrorContains(t, b.Run(t.Context()), "loading 1000 keys")
	require.Zero(t, b.Done())
}

// The first node stops being the master after 100 requests, and the second takes over.
func TestClosedClientsFollowTheMaster(t *testing.T) {
	var served atomic.Int64
	second := startFake(t, ok)
	first := startFake(t, func(wire.Request) []byte {
		if served.Add(1) > 100 {
			return wire.AppendError(nil, command.CodeNotMaster, "")
		}
		return wire.AppendOK(nil)
	})
	var finds atomic.Int64
	router := NewRouter(func(context.Context) (string, error) {
		if finds.Add(1) == 1 {
			return first.l.Addr().String(), nil
		}
		return second.l.Addr().String(), nil
	})
	rec := load.NewRecorder()
	ctx, cancel := context.WithCancel(t.Context())
	w := ClosedLoop{Router: router, Cluster: "c", Clients: 4, Source: Keys{Count: 10}.Updates(), Recorder: rec}
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	require.Eventually(t, func() bool { return rec.Total() > 1000 }, nettest.Timeout, time.Millisecond)
	cancel()
	require.NoError(t, <-ended)
	require.EqualValues(t, 2, finds.Load(), "one client looks for the master, the others follow")
	win := rec.Take()
	require.Equal(t, rec.Total(), win.Acked)
	require.Positive(t, win.Failed)
	require.LessOrEqual(t, win.Failed, int64(4))
	require.Error(t, win.Why)
}

// The node stalls at the first request. Requests that become due during the stall must include
// their waiting time in their latency, even though they are sent later.
func TestOpenCountsFromWhenARequestWasDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const silence = 200 * time.Millisecond
		server, client := pipe(t)
		go func() {
			var frame [1]byte
			var scan wire.Scanner
			var buf []byte
			for first := true; ; {
				if _, err := server.Read(frame[:]); err != nil {
					return
				}
				buf = append(buf, frame[0])
				if n, _ := scan.Scan(buf); n == 0 {
					continue
				}
				buf = buf[:0]
				if first {
					time.Sleep(silence)
				}
				first = false
				_, _ = server.Write(wire.AppendOK(nil))
			}
		}()
		ctx, cancel := context.WithCancel(t.Context())
		rec := load.NewRecorder()
		w := OpenLoop{Conns: 1, Rate: 1000, Source: Keys{Count: 10}.Updates(), Recorder: rec, start: time.Now()}
		l := sender{w: &w, rng: rand.New(rand.NewPCG(1, 1))}
		go func() {
			time.Sleep(2*silence - time.Millisecond/2)
			cancel()
			client.Close()
		}()
		require.NoError(t, l.serve(ctx, client))
		// The clock is simulated. Request n is due at n ms, and its response arrives immediately
		// or at the end of the stall.
		win := rec.Take()
		require.EqualValues(t, 400, win.Acked)
		require.InDelta(t, silence.Seconds(), win.Max().Seconds(), 0.001)
		require.InDelta(t, 0.100, win.At(75).Seconds(), 0.003)
		require.LessOrEqual(t, win.At(50), time.Millisecond)
		require.Zero(t, win.Failed)
	})
}

// Only the requests in flight are lost with a connection.
func TestOpenContinuesAfterALostConnection(t *testing.T) {
	var served atomic.Int64
	f := startFake(t, func(wire.Request) []byte {
		if served.Add(1) == 50 {
			return nil
		}
		return wire.AppendOK(nil)
	})
	rec := load.NewRecorder()
	ctx, cancel := context.WithCancel(t.Context())
	w := OpenLoop{Router: f.router(), Cluster: "c", Conns: 2, Rate: 2000, Source: Keys{Count: 10}.Updates(), Recorder: rec}
	ended := make(chan error, 1)
	start := time.Now()
	go func() { ended <- w.Run(ctx) }()
	var failed int64
	nettest.Eventually(t, "the loss of the connection", func() bool {
		failed += rec.Take().Failed
		return failed > 0
	})
	before := rec.Total()
	nettest.Eventually(t, "further responses", func() bool { return rec.Total() >= before+300 })
	cancel()
	require.NoError(t, <-ended)
	failed += rec.Take().Failed
	require.LessOrEqual(t, failed, int64(openWindow+1), "more than one connection can have in flight")
	due := int64(w.Rate*time.Since(start).Seconds()) + int64(w.Conns)
	require.LessOrEqual(t, failed+rec.Total(), due, "a request counts either as failed or as acknowledged")
}

func TestCollapseReadsAllProgressFrames(t *testing.T) {
	var frames []byte
	frames = wire.AppendInt32(wire.AppendOK(frames), 3)
	for range 3 {
		frames = wire.AppendInt64(wire.AppendOK(frames), 184)
	}
	c := &Conn{}
	server, client := pipe(t)
	c.nc, c.r = client.nc, client.r
	go func() {
		word := make([]byte, 8)
		_, _ = server.Read(word)
		_, _ = server.Write(frames)
	}()
	steps, err := c.Collapse(1)
	require.NoError(t, err)
	require.Equal(t, 3, steps)
	require.Zero(t, c.r.Buffered())
}

func TestClosedEndsWhenNoMasterIsFound(t *testing.T) {
	notFound := errors.New("not found")
	router := NewRouter(func(context.Context) (string, error) { return "", notFound })
	w := ClosedLoop{Router: router, Clients: 4, Recorder: load.NewRecorder()}
	require.ErrorIs(t, w.Run(t.Context()), notFound)
	_, err := w.Measure(t.Context(), time.Hour, time.Hour, nil)
	require.ErrorIs(t, err, notFound)
}

func TestMeasureDoesNotWaitForAStalledNode(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	f := startFake(t, func(wire.Request) []byte {
		<-release
		return nil
	})
	w := ClosedLoop{Router: f.router(), Cluster: "c", Clients: 2, Source: Keys{Count: 10}.Updates()}
	called := false
	window, err := w.Measure(t.Context(), time.Millisecond, 20*time.Millisecond, func() { called = true })
	require.NoError(t, err)
	require.True(t, called)
	require.Zero(t, window.Acked)
	require.Zero(t, w.Recorder.Take().Failed, "cancelled requests are not failures")
}

func TestConnStoreDecodesResponses(t *testing.T) {
	stored := []command.Entry{{Key: "a", Value: []byte("1")}, {Key: "b", Value: []byte("2")}}
	f := startFake(t, func(r wire.Request) []byte {
		switch q := r.Query.(type) {
		case command.Get:
			if q.Key != "a" {
				return wire.AppendError(nil, command.CodeNotFound, q.Key)
			}
			return wire.AppendQueryResult(nil, wire.OpGet, command.QueryResult{Value: stored[0].Value})
		case command.RangeEntries:
			return wire.AppendQueryResult(nil, wire.OpRangeEntries, command.QueryResult{Entries: stored})
		default:
			return wire.AppendOK(nil)
		}
	})
	ctx := t.Context()
	conn, err := Dial(ctx, certs.Dialer{}, f.l.Addr().String(), "c")
	require.NoError(t, err)
	defer conn.Close()
	store := &ConnStore{Conn: conn}

	require.NoError(t, store.Set(ctx, "a", []byte("1")))
	value, err := store.Get(ctx, "a")
	require.NoError(t, err)
	require.Equal(t, "1", string(value))
	_, err = store.Get(ctx, "c")
	require.ErrorIs(t, err, client.ErrNotFound)
	entries, err := store.Between(ctx, "a", "b")
	require.NoError(t, err)
	require.Equal(t, []client.Entry{{Key: "a", Value: []byte("1")}, {Key: "b", Value: []byte("2")}}, entries)
	require.NoError(t, store.SetAll(ctx, entries))
}
