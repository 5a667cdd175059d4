//go:build e2e

package etcd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	// randomCalls does not include the watchers and the calls that only validate a transaction.
	randomCalls   = 10_000
	callsPerRound = 200
	// maxReported is the number of unexpected differences after which the test stops.
	maxReported = 5
)

// TestDifferential_RandomCallsMatchEtcd sends the same random calls to a node and to a real etcd,
// and compares all responses and watch events. Only allowedDifferences may occur.
func TestDifferential_RandomCallsMatchEtcd(t *testing.T) {
	d := &differential{t: t, ours: dialAlone(t, arakoon), theirs: dialAlone(t, realEtcd),
		seen: map[string]int{}, mayHaveRecreated: map[int64]bool{}}
	d.generator = callGenerator{Rand: rand.New(rand.NewPCG(harness.Seed(t), 0)), revision: 1}
	d.checkExamples()
	for d.calls < randomCalls {
		d.round()
	}
	t.Logf("compared %d random calls, of which %d failed on etcd, and %d watchers with %d events", d.calls, d.refused, d.watchers, d.events)
	for _, allowed := range allowedDifferences {
		t.Logf("%5d x %s", d.seen[allowed.topic], allowed.topic)
	}
}

// TestDifferential_PagedListsMatchEtcd reads lists page by page at the revision of their first page,
// while keys are created, updated and deleted between the pages.
func TestDifferential_PagedListsMatchEtcd(t *testing.T) {
	d := &differential{t: t, ours: dialAlone(t, arakoon), theirs: dialAlone(t, realEtcd), seen: map[string]int{}}
	d.generator = callGenerator{Rand: rand.New(rand.NewPCG(harness.Seed(t), 1)), revision: 1}
	g := &d.generator
	for range 150 {
		d.exchange(g.podUpdate())
	}
	compacted := int64(1)
	pages := 0
	for range 30 {
		revision := pick(g, g.revision, compacted, compacted+g.Int64N(g.revision-compacted+1))
		prefix := pick(g, "/pods/", "/pods/1/", "/pods/3/")
		request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(prefix + "~"), Revision: revision,
			Limit: pick[int64](g, 7, 30, 100), KeysOnly: g.oneIn(4)}
		for more := true; more; pages++ {
			for range 3 {
				d.exchange(g.podUpdate())
			}
			if revision > compacted && g.oneIn(10) {
				compacted += 1 + g.Int64N(revision-compacted)
				d.exchange(&pb.CompactionRequest{Revision: compacted, Physical: true})
			}
			d.exchange(&pb.RangeRequest{Key: request.Key, RangeEnd: request.RangeEnd, Revision: revision, CountOnly: true})
			result := d.exchange(request).theirs
			require.Empty(t, result.err)
			page := result.messages[0].(*pb.RangeResponse)
			more = page.More
			if more {
				request.Key = append(slices.Clone(page.Kvs[len(page.Kvs)-1].Key), 0)
			}
		}
	}
	t.Logf("compared %d pages and counts in %d revisions", pages, g.revision)
}

// differential holds the state of the differential test.
type differential struct {
	t            *testing.T
	ours, theirs endpoint
	generator    callGenerator
	seen         map[string]int // number of occurrences of each allowed difference
	// mayHaveRecreated holds the revisions in which a transaction may have deleted a key and put it
	// again. If such a revision is compacted, etcd 3.7 loses the key and exits when it is read.
	mayHaveRecreated map[int64]bool

	calls, refused, watchers, events, unexpected int
}

// checkExamples checks that every allowed difference still exists.
func (d *differential) checkExamples() {
	d.exchange(&pb.LeaseGrantRequest{ID: 1, TTL: 100_000})
	for _, key := range []string{"c", "b", "a", "a"} {
		d.exchange(&pb.PutRequest{Key: []byte(key), Lease: 1})
	}
	d.exchange(&pb.CompactionRequest{Revision: exampleRevision, Physical: true})
	for _, allowed := range allowedDifferences {
		before := d.seen[allowed.topic]
		d.call(allowed.example)
		assert.Greater(d.t, d.seen[allowed.topic], before, "the difference %q no longer exists", allowed.topic)
	}
}

// round makes random calls, first without and then with running watchers, and finally watches the
// history. It does not compact while watchers run, because the result would depend on their speed.
func (d *differential) round() {
	g := &d.generator
	g.rarity = pick(g, 6, 30, 1000)
	var watchers []watcherPair
	for i := range callsPerRound {
		if i >= callsPerRound/2 && i%20 == 0 {
			watchers = append(watchers, d.startWatcher(g.watcher(pick(g, 0, 0, g.revision+1, g.revision+5))))
		}
		call := g.call()
		if c, compacts := call.(*pb.CompactionRequest); compacts && (len(watchers) > 0 || d.mayHaveRecreated[c.Revision]) {
			continue
		}
		d.calls++
		d.call(call)
		if t, isTxn := call.(*pb.TxnRequest); isTxn && deletesToTheEnd(t) {
			d.mayHaveRecreated[g.revision] = true
		}
	}
	for range 5 { // reach the start revision of every watcher
		d.exchange(&pb.PutRequest{Key: []byte("c")})
	}
	for range 10 {
		start := g.revision - g.Int64N(pick[int64](g, 10, 100))
		if g.unusual() {
			start = pick[int64](g, -1, math.MinInt64)
		}
		watchers = append(watchers, d.startWatcher(g.watcher(start)))
	}
	d.finishWatchers(watchers)
	d.exchange(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
}

// call makes a call on both stores. If only one of them executed a transaction, they would have
// different keys from then on. A transaction is therefore first sent in a branch that is validated
// but not taken.
func (d *differential) call(call any) {
	if t, isTxn := call.(*pb.TxnRequest); isTxn {
		if x := d.exchange(&pb.TxnRequest{Failure: []*pb.RequestOp{operation(t)}}); x.ours.err != "" || x.theirs.err != "" {
			d.refused++
			return
		}
	}
	if d.exchange(call).theirs.err != "" {
		d.refused++
	}
}

// exchange makes a call on both stores and returns their results.
func (d *differential) exchange(call any) exchange {
	x := exchange{call: call, ours: d.ours.call(d.t.Context(), call), theirs: d.theirs.call(d.t.Context(), call)}
	for _, m := range x.theirs.messages {
		header := m.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader()
		d.generator.revision = max(d.generator.revision, header.GetRevision())
	}
	d.compare(x)
	return x
}

func (d *differential) compare(x exchange) {
	if x.agrees() {
		return
	}
	report := fmt.Sprintf("at revision %d: %T %.3000v\narakoon: %.3000v\netcd:    %.3000v", d.generator.revision, x.call,
		fmt.Sprint(x.call), x.ours, x.theirs)
	for _, allowed := range allowedDifferences {
		if allowed.erase(&x) {
			d.seen[allowed.topic]++
		}
		if x.agrees() {
			return
		}
	}
	d.t.Error("unexpected difference " + report)
	d.unexpected++
	require.Less(d.t, d.unexpected, maxReported)
}

// exchange is one call with its result on both stores.
type exchange struct {
	call         any
	ours, theirs callResult
}

// callResult holds the responses to a call, or the code and message of its error.
type callResult struct {
	messages []proto.Message
	err      string
}

func (r callResult) String() string { return fmt.Sprint(r.messages, r.err) }

func (x *exchange) agrees() bool {
	return x.ours.err == x.theirs.err && slices.EqualFunc(x.ours.messages, x.theirs.messages, proto.Equal)
}

// resultOf removes the IDs of the cluster and the member, and the term, from all headers.
func resultOf(err error, messages ...proto.Message) callResult {
	if err != nil {
		return callResult{err: fmt.Sprintf("%v: %s", status.Code(err), status.Convert(err).Message())}
	}
	for _, m := range messages {
		eachMessage(m, func(h *pb.ResponseHeader) {
			h.ClusterId = 0
			h.MemberId = 0
			h.RaftTerm = 0
		})
	}
	return callResult{messages: messages}
}

// eachMessage calls visit for m and for every message nested in it that has type M.
func eachMessage[M proto.Message](m proto.Message, visit func(M)) {
	_ = protorange.Range(m.ProtoReflect(), func(path protopath.Values) error { // the callback returns no error
		if nested, ok := path.Index(-1).Value.Interface().(interface{ Interface() proto.Message }); ok {
			if typed, ok := nested.Interface().(M); ok {
				visit(typed)
			}
		}
		return nil
	})
}

// endpoint makes calls without etcd's client library, which would validate and retry them.
type endpoint struct {
	pb.KVClient
	pb.LeaseClient
	pb.WatchClient
}

// dialAlone starts a cluster of one member and connects to it.
func dialAlone(t *testing.T, s store) endpoint {
	c, err := s.launch(t.Context(), s.binary(t), harness.Dir(t), control.Spec{Members: 1})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	conn, err := grpc.NewClient(c.Endpoints()[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return endpoint{pb.NewKVClient(conn), pb.NewLeaseClient(conn), pb.NewWatchClient(conn)}
}

func (e endpoint) call(ctx context.Context, call any) callResult {
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	if script, isScript := call.(watchScript); isScript {
		responses, err := e.runWatchScript(ctx, script)
		return resultOf(err, responses...)
	}
	response, err := e.callOnce(ctx, call)
	return resultOf(err, response)
}

func (e endpoint) callOnce(ctx context.Context, call any) (proto.Message, error) {
	switch r := call.(type) {
	case *pb.PutRequest:
		return e.Put(ctx, r)
	case *pb.RangeRequest:
		return e.Range(ctx, r)
	case streamedRange:
		return e.streamRange(ctx, r.RangeRequest)
	case *pb.DeleteRangeRequest:
		return e.DeleteRange(ctx, r)
	case *pb.TxnRequest:
		return e.Txn(ctx, r)
	case *pb.CompactionRequest:
		return e.Compact(ctx, r)
	case *pb.LeaseGrantRequest:
		return e.LeaseGrant(ctx, r)
	case *pb.LeaseRevokeRequest:
		return e.LeaseRevoke(ctx, r)
	case *pb.LeaseTimeToLiveRequest:
		return e.timeToLive(ctx, r)
	case *pb.LeaseKeepAliveRequest:
		return e.keepAlive(ctx, r)
	default:
		response, err := e.LeaseLeases(ctx, r.(*pb.LeaseLeasesRequest))
		slices.SortFunc(response.GetLeases(), func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
		return response, err
	}
}

// streamRange merges the messages of the stream, because the API does not define their sizes.
func (e endpoint) streamRange(ctx context.Context, r *pb.RangeRequest) (proto.Message, error) {
	stream, err := e.RangeStream(ctx, r)
	if err != nil {
		return nil, err
	}
	whole := &pb.RangeResponse{}
	for {
		part, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return whole, nil
		} else if err != nil {
			return nil, err
		}
		proto.Merge(whole, part.RangeResponse)
	}
}

// timeToLive sorts the keys, whose order the API does not define, and ignores the age of the lease.
func (e endpoint) timeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (proto.Message, error) {
	const maxAge = 3600 // seconds
	response, err := e.LeaseTimeToLive(ctx, r)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(response.Keys, bytes.Compare)
	if age := response.GrantedTTL - response.TTL; response.TTL > 0 && age >= 0 && age < maxAge {
		response.TTL = response.GrantedTTL
	}
	return response, nil
}

func (e endpoint) keepAlive(ctx context.Context, r *pb.LeaseKeepAliveRequest) (proto.Message, error) {
	stream, err := e.LeaseKeepAlive(ctx)
	if err != nil {
		return nil, err
	}
	if err := stream.Send(r); err != nil {
		return nil, err
	}
	return stream.Recv()
}

func createRequest(r *pb.WatchCreateRequest) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}
}

func (e endpoint) runWatchScript(ctx context.Context, script watchScript) (responses []proto.Message, err error) {
	stream, err := e.Watch(ctx)
	if err != nil {
		return nil, err
	}
	var last *pb.WatchResponse
	for _, create := range script {
		request := createRequest(create)
		if create == nil && last.Canceled {
			continue
		} else if create == nil {
			request.RequestUnion = &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: last.WatchId}}
		}
		if err := stream.Send(request); err != nil {
			return nil, err
		}
		expected := 1
		if create.GetStartRevision() == compactedRevision {
			expected = 2 // the watcher is created and then cancelled
		}
		for range expected {
			if last, err = stream.Recv(); err != nil {
				return nil, err
			}
			responses = append(responses, last)
		}
	}
	return responses, nil
}

// watcherPair is the same watcher on both stores.
type watcherPair struct {
	request      *pb.WatchCreateRequest
	ours, theirs *runningWatcher
}

// runningWatcher is a watcher that has a stream of its own.
type runningWatcher struct {
	stream  pb.Watch_WatchClient
	stop    context.CancelFunc
	created *pb.WatchResponse
	// done receives the result after the watcher was cancelled or a progress notification arrived.
	done chan callResult
}

func (d *differential) startWatcher(r *pb.WatchCreateRequest) watcherPair {
	start := func(e endpoint) *runningWatcher {
		ctx, stop := context.WithTimeout(d.t.Context(), 5*harness.Timeout)
		w := &runningWatcher{stop: stop, done: make(chan callResult, 1)}
		var err error
		w.stream, err = e.Watch(ctx)
		require.NoError(d.t, err)
		require.NoError(d.t, w.stream.Send(createRequest(r)))
		w.created, err = w.stream.Recv()
		require.NoError(d.t, err)
		go func() { w.done <- w.receive() }()
		return w
	}
	return watcherPair{r, start(d.ours), start(d.theirs)}
}

// receive merges all responses after the first, because the API does not define how events are
// batched. The header of a batch depends on when it was sent, and is left out.
func (w *runningWatcher) receive() callResult {
	merged := &pb.WatchResponse{}
	for !w.created.Canceled && !merged.Canceled {
		r, err := w.stream.Recv()
		if err != nil {
			return resultOf(err)
		}
		if r.WatchId == -1 { // a progress notification: all events up to its revision have arrived
			merged.Header = r.Header
			break
		}
		r.Header = nil
		proto.Merge(merged, r)
	}
	return resultOf(nil, w.created, merged)
}

// finish requests progress notifications until one arrives. Both stores ignore such a request
// while the watcher lags.
func (w *runningWatcher) finish() callResult {
	defer w.stop()
	for {
		// If the stream has failed, receive reports the error.
		_ = w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
		select {
		case o := <-w.done:
			return o
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (d *differential) finishWatchers(watchers []watcherPair) {
	for _, w := range watchers {
		x := exchange{call: w.request, ours: w.ours.finish(), theirs: w.theirs.finish()}
		d.watchers++
		d.events += len(x.theirs.events())
		d.compare(x)
	}
}
