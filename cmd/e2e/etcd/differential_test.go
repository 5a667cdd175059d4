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
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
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

	// One of these phrases begins the report of each failure.
	unexpectedDifference = "unexpected difference"
	excessAccess         = "more access than on etcd"
)

// TestDifferential_RandomCallsMatchEtcd sends the same random calls to a node and to a real etcd,
// and compares all responses and watch events. Only allowedDifferences may occur.
func TestDifferential_RandomCallsMatchEtcd(t *testing.T) {
	d := newDifferential(t, 0)
	d.prepareExamples()
	d.checkExamples(keyDifferences)
	for d.calls < randomCalls {
		d.round()
	}
	d.logTotals()
}

// TestDifferential_RandomCallsOfUsersMatchEtcd adds all calls of the Auth service, and makes each call with
// the token of a random user, with a stale token or with none.
func TestDifferential_RandomCallsOfUsersMatchEtcd(t *testing.T) {
	d := newDifferential(t, 2)
	d.prepareExamples()
	d.addUsers()
	d.checkExamples(accessDifferences())
	for d.calls < harness.Size(20_000, 2_000) {
		d.round()
	}
	d.logTotals()
	d.checkOutcomes()
}

// TestDifferential_RevokedTokenStaysInvalid sets the same hash of a password twice, as an installer may do.
func TestDifferential_RevokedTokenStaysInvalid(t *testing.T) {
	d := newDifferential(t, 3)
	d.addUsers()
	setHash := &pb.AuthUserChangePasswordRequest{Name: readWriteUser, HashedPassword: d.hashes["hashed"]}
	d.exchange(setHash)
	revoked := d.tokensOf(readWriteUser)
	d.exchange(setHash)
	d.tokensOf(readWriteUser)
	assert.Equal(t, invalidToken, d.exchangeAs(revoked, &pb.RangeRequest{Key: keyA}).ours.err)
}

// TestControlDifferentialDetectsExcessAccess imitates a node that does not authorize the previous value of a put.
func TestControlDifferentialDetectsExcessAccess(t *testing.T) {
	d := newDifferential(t, 3)
	d.addUsers()
	var failures []string
	d.fail = func(report string) { failures = append(failures, report) }
	writer := d.tokensOf(writeOnlyUser)
	put := &pb.PutRequest{Key: keyA, PrevKv: true}
	d.exchangeAs(writer, put)
	require.Empty(t, failures)

	writer.ours = d.admin.ours
	d.exchangeAs(writer, put)
	require.Len(t, failures, 2)
	assert.Contains(t, failures[0], excessAccess)
	assert.Contains(t, failures[1], unexpectedDifference)
}

// TestDifferential_PagedListsMatchEtcd reads lists page by page at the revision of their first page,
// while keys are created, updated and deleted between the pages.
func TestDifferential_PagedListsMatchEtcd(t *testing.T) {
	d := newDifferential(t, 1)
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
	running          []*watcherPair
	fail             func(report string)
	userState

	calls, refused, watchers, events int
}

// newDifferential starts both stores. Tests with different streams make different random calls for one seed.
func newDifferential(t *testing.T, stream uint64) *differential {
	d := &differential{t: t, ours: dialAlone(t, arakoon), theirs: dialAlone(t, realEtcd),
		seen: map[string]int{}, mayHaveRecreated: map[int64]bool{}, userState: newUserState()}
	d.generator = callGenerator{Rand: rand.New(rand.NewPCG(harness.Seed(t), stream)), revision: 1}
	failures := 0
	d.fail = func(report string) {
		t.Error(report)
		failures++
		require.Less(t, failures, maxReported)
	}
	return d
}

func (d *differential) logTotals() {
	d.t.Logf("compared %d random calls, of which %d failed on etcd, and %d watchers with %d events",
		d.calls, d.refused, d.watchers, d.events)
	for _, allowed := range allowedDifferences() {
		d.t.Logf("%5d x %s", d.seen[allowed.topic], allowed.topic)
	}
}

func (d *differential) prepareExamples() {
	d.exchange(&pb.LeaseGrantRequest{ID: 1, TTL: 100_000})
	for _, key := range []string{"c", "b", "a", "a"} {
		d.exchange(&pb.PutRequest{Key: []byte(key), Lease: 1})
	}
	d.exchange(&pb.CompactionRequest{Revision: exampleRevision, Physical: true})
}

// checkExamples checks that each of the differences still exists.
func (d *differential) checkExamples(differences []difference) {
	for _, allowed := range differences {
		before := d.seen[allowed.topic]
		if script, isScript := allowed.example.(func(*differential)); isScript {
			script(d)
		} else {
			d.call(d.admin, allowed.example)
		}
		assert.Greater(d.t, d.seen[allowed.topic], before, "the difference %q no longer exists", allowed.topic)
	}
}

// round makes random calls, first without and then with running watchers, and finally watches the
// history. It does not compact while watchers run, because the result would depend on their speed.
func (d *differential) round() {
	g := &d.generator
	g.rarity = pick(g, 6, 30, 1000)
	for i := range callsPerRound {
		if i >= callsPerRound/2 && i%20 == 0 {
			d.startWatcher(d.pickCaller(), g.watcher(pick(g, 0, 0, g.revision+1, g.revision+5)))
		}
		caller, call := d.nextCall()
		if c, compacts := call.(*pb.CompactionRequest); compacts && (len(d.running) > 0 || d.mayHaveRecreated[c.Revision]) {
			continue
		}
		d.calls++
		situation := d.situationOf(caller)
		d.count(situation, call, d.call(caller, call))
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
		d.startWatcher(d.pickCaller(), g.watcher(start))
	}
	d.finishWatchers()
	d.exchange(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
}

// call makes a call on both stores and returns etcd's result. If only one of them executed a transaction, they would
// have different keys from then on. A transaction is therefore first sent in a branch that is validated but not taken.
func (d *differential) call(caller *tokenPair, call any) callResult {
	if t, isTxn := call.(*pb.TxnRequest); isTxn {
		switch x := d.exchange(notTaken(t)); {
		case x.ours.err != x.theirs.err:
			return callResult{err: cmp.Or(x.theirs.err, x.ours.err)}
		case x.theirs.err != "":
			call = notTaken(t)
		}
	}
	return d.exchangeAs(caller, call).theirs
}

// notTaken returns a transaction that has no effect, but is validated and authorized like t.
func notTaken(t *pb.TxnRequest) *pb.TxnRequest {
	return &pb.TxnRequest{Failure: []*pb.RequestOp{operation(t)}}
}

// exchange is like exchangeAs for a caller with all rights.
func (d *differential) exchange(call any) exchange { return d.exchangeAs(d.admin, call) }

// exchangeAs makes a call on both stores, compares their results, and returns them.
func (d *differential) exchangeAs(caller *tokenPair, call any) exchange {
	ctx := d.t.Context()
	x := exchange{test: d, caller: caller, call: call, leaseKeys: d.keysOfLeases(caller, call)}
	x.ours = d.ours.call(withToken(ctx, caller.ours), call)
	x.theirs = d.theirs.call(withToken(ctx, caller.theirs), call)
	d.takeTokens(x)
	d.checkNoExcess(x)
	reconciled := d.compare(x)
	for _, m := range reconciled.theirs.messages {
		header := m.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader()
		d.generator.revision = max(d.generator.revision, header.GetRevision())
	}
	if reconciled.theirs.err == "" {
		d.observe(reconciled)
	}
	return x
}

// compare fails the test if the results differ in a way that is not allowed. It returns x without the allowed
// differences.
func (d *differential) compare(x exchange) exchange {
	if x.agrees() {
		return x
	}
	report := x.String()
	for _, allowed := range allowedDifferences() {
		if allowed.erase(&x) {
			d.seen[allowed.topic]++
		}
		if x.agrees() {
			return x
		}
	}
	d.fail(unexpectedDifference + " " + report)
	return x
}

// exchange is one call with its result on both stores.
type exchange struct {
	test         *differential
	caller       *tokenPair
	call         any
	ours, theirs callResult
	// leaseKeys holds the keys that each existing lease of the call had before it. See keysOfLeases.
	leaseKeys map[int64][][]byte
	// lost is not nil if the call is a watcher that has lost its access.
	lost *lostAccess
}

func (x *exchange) String() string {
	return fmt.Sprintf("at revision %d for a caller %s: %T %.3000v\narakoon: %.3000v\netcd:    %.3000v",
		x.test.generator.revision, x.test.describe(x.caller), x.call, fmt.Sprint(x.call), x.ours, x.theirs)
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
	pb.AuthClient
	lockpb.LockClient
}

// dialAlone starts a cluster of one member and connects to it.
func dialAlone(t *testing.T, s store) endpoint {
	c, err := s.launch(t.Context(), s.binary(t), harness.Dir(t), control.Spec{Members: 1})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	conn, err := grpc.NewClient(c.Endpoints()[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return endpointOf(conn)
}

func endpointOf(conn *grpc.ClientConn) endpoint {
	return endpoint{pb.NewKVClient(conn), pb.NewLeaseClient(conn), pb.NewWatchClient(conn), pb.NewAuthClient(conn),
		lockpb.NewLockClient(conn)}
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
	case *pb.LeaseLeasesRequest:
		response, err := e.LeaseLeases(ctx, r)
		slices.SortFunc(response.GetLeases(), func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
		return response, err
	case *lockpb.LockRequest:
		return withDenialCode(e.Lock(ctx, r))
	case *lockpb.UnlockRequest:
		return withDenialCode(e.Unlock(ctx, r))
	default:
		return e.callAuth(ctx, call)
	}
}

// withDenialCode gives a denial of the Lock service, which has the code UNKNOWN, the code of the other services.
func withDenialCode(response proto.Message, err error) (proto.Message, error) {
	if resultOf(err).err == "Unknown: "+rpctypes.ErrPermissionDenied.Error() {
		return nil, rpctypes.ErrGRPCPermissionDenied
	}
	return response, err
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
	_ = stream.Send(r) // if the stream has failed, Recv reports the error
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
		_ = stream.Send(request) // if the stream has failed, Recv reports the error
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
	caller       *tokenPair
	request      *pb.WatchCreateRequest
	lost         *lostAccess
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

func (d *differential) startWatcher(caller *tokenPair, r *pb.WatchCreateRequest) {
	start := func(e endpoint, token string) *runningWatcher {
		ctx, stop := context.WithTimeout(withToken(d.t.Context(), token), 5*harness.Timeout)
		w := &runningWatcher{stop: stop, done: make(chan callResult, 1)}
		var err error
		w.stream, err = e.Watch(ctx)
		require.NoError(d.t, err)
		_ = w.stream.Send(createRequest(r)) // if the stream has failed, Recv reports the error
		w.created, err = w.stream.Recv()
		if err != nil {
			w.done <- resultOf(err)
		} else {
			go func() { w.done <- w.receive() }()
		}
		return w
	}
	if !d.enabled {
		caller = noToken // both stores ignore the token
	}
	w := &watcherPair{caller: caller, request: r, ours: start(d.ours, caller.ours), theirs: start(d.theirs, caller.theirs)}
	if w.theirs.created.GetCanceled() {
		d.finishWatcher(w) // the reason depends on the current roles
	} else {
		d.running = append(d.running, w)
	}
}

// receive merges all responses after the first, because the API does not define how events are
// batched. The header of a batch depends on when it was sent, and is left out.
func (w *runningWatcher) receive() callResult {
	merged := &pb.WatchResponse{}
	for !w.created.Canceled && !merged.Canceled {
		r, err := w.stream.Recv()
		if err != nil {
			result := resultOf(nil, w.created, merged)
			result.err = resultOf(err).err
			return result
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

func (d *differential) finishWatchers() {
	for _, w := range d.running {
		d.finishWatcher(w)
	}
	d.running = nil
}

func (d *differential) finishWatcher(w *watcherPair) {
	x := exchange{test: d, caller: w.caller, call: w.request, ours: w.ours.finish(), theirs: w.theirs.finish(), lost: w.lost}
	d.watchers++
	d.events += len(x.theirs.events())
	d.checkNoExcess(x)
	d.compare(x)
}
