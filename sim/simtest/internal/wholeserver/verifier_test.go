package wholeserver

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"sort"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// A state is the reference store after one instance of the log.
type state struct {
	*kvstore.View
	log *history.Log
}

func stateAfter(log *history.Log, i core.Instance) state { return state{log.View(i), log} }

func (s state) query(request mvcc.Request) mvcc.Result {
	if s.MVCC() == nil {
		return mvcc.Result{Revision: 1}
	}
	return mvcc.Query(s.MVCC(), request, math.MaxInt)
}

func (s state) counters() mvcc.Counters {
	if s.MVCC() == nil {
		return mvcc.Counters{Revision: 1}
	}
	counters, _ := mvcc.ReadCounters(s.MVCC()) // a store in memory has no read errors
	return counters
}

func (s state) revision() int64 { return s.counters().Revision }

// entry returns the entry of an etcd key, whose Version is 0 if the key does not exist.
func (s state) entry(key string) mvcc.Entry {
	return first(s.query(mvcc.Range{Span: mvcc.Span{Key: key}}).Entries)
}

// lease returns a lease, whose ID is 0 if the lease does not exist.
func (s state) lease(id int64) mvcc.Lease { return first(s.query(mvcc.GetLease{ID: id}).Leases) }

// executed reports whether the last instance of s has a step that satisfies match.
func (s state) executed(match func(*history.Step) bool) bool {
	steps := s.log.Steps()
	i := sort.Search(len(steps), func(i int) bool { return steps[i].Instance >= s.Applied() })
	for ; i < len(steps) && steps[i].Instance == s.Applied(); i++ {
		if match(steps[i]) {
			return true
		}
	}
	return false
}

// nativeEntries returns the entries of the native key space under a prefix.
func (s state) nativeEntries(prefix string) map[string][]byte {
	entries := map[string][]byte{}
	first, last := command.PrefixBounds(prefix)
	// A store in memory has no read errors.
	_ = s.Ascend(first, last, -1, func(key string, value []byte) { entries[key] = value })
	return entries
}

func first[T any](all []T) (v T) {
	if len(all) > 0 {
		return all[0]
	}
	return v
}

func entryOf(kv *mvccpb.KeyValue) mvcc.Entry {
	return mvcc.Entry{Key: string(kv.GetKey()), Value: kv.GetValue(), CreateRevision: kv.GetCreateRevision(),
		ModRevision: kv.GetModRevision(), Version: kv.GetVersion(), Lease: kv.GetLease()}
}

func sameEntries(a []mvcc.Entry, b ...mvcc.Entry) bool {
	return revisions.Agree(mvcc.Result{Entries: a}, mvcc.Result{Entries: b})
}

// headerOf returns the header of a response, or nil if m has none.
func headerOf(m any) *pb.ResponseHeader {
	if response, ok := m.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		return response.GetHeader()
	}
	return nil
}

// consistency specifies which states may explain a response.
type consistency bool

const (
	linearizable consistency = false // a state that is not older than any that a client had seen before the call
	local        consistency = true  // any state up to the end of the call
)

// observe requires that some state explains the response to a call that began at the given time and has
// just ended. Package history searches for that state after the run.
func (a *actor) observe(begin int64, c consistency, what string, holds func(state) bool) {
	describe := func() string {
		return fmt.Sprintf("the response to %s at %s, %.600s", a.name, history.FormatTime(begin), what)
	}
	end := a.w.host.Now()
	a.w.host.Locked(func(r *host.Record) { addObservation(r, begin, end, c, describe, holds) })
}

func addObservation(r *host.Record, begin, end int64, c consistency, describe func() string, holds func(state) bool) {
	o := history.Observation{Describe: describe}
	o.HoldsAfter = func(i core.Instance) bool { return holds(stateAfter(r.Log, i)) }
	r.Observations = append(r.Observations, history.NewObservation(begin, end, bool(c), o))
}

// A verifier compares the records of a finished workload with the log. It leaves the successful reads and
// updates of keys to package history.
type verifier struct {
	*world
	*host.Record
	model *revisions.Model
	// served holds the highest revision that each node has reported for a call on keys, over time.
	served map[uint64][]servedRevision
}

type servedRevision struct{ revision, begin, end int64 }

func (w *world) verify(r *host.Record) {
	v := &verifier{world: w, Record: r, model: modelOf(r.Log), served: map[uint64][]servedRevision{}}
	w.errors.add(r.Calls)
	w.entries.add(r.Calls, w.exchanges)
	maps.Copy(w.members, r.MemberIDs)
	for _, c := range r.Calls {
		v.checkRefusal(c)
		if c.Watch != nil {
			c.Watch.Independent = true // the workload starts its watches at random positions
		}
	}
	for _, x := range w.exchanges {
		v.checkExchange(x)
	}
	v.checkExpiries()
	for _, check := range w.checks {
		check(v)
	}
}

// modelOf executes the log on the model of the etcd key space, which shares no code with the watches of
// the store.
func modelOf(log *history.Log) *revisions.Model {
	model := revisions.New()
	for _, s := range log.Steps() {
		request := s.Etcd
		if request == nil || s.Refused {
			continue
		}
		if grant, isGrant := request.(mvcc.Grant); isGrant {
			grant.ID = s.EtcdResult.Leases[0].ID
			request = grant
		}
		model.Apply(request)
	}
	return model
}

// stateAt returns the latest state that any node had at the given time.
func (v *verifier) stateAt(at int64) state { return stateAfter(v.Log, v.Log.AppliedAt(at)) }

// overdue returns the time whose changes a client must have learned of by the time at, because
// notificationTime has passed since. It returns false if faults could delay those changes, or if the client
// has been waiting only since a later time.
func (v *verifier) overdue(at, waitingSince int64) (due int64, ok bool) {
	due = at - int64(notificationTime)
	return due, due > max(v.calmSince.Load(), waitingSince)
}

// isCalm reports whether x began after the cluster had recovered from its last fault.
func (v *verifier) isCalm(x *exchange) bool { return x.begin > v.calmSince.Load() }

// errorf reports only the first failure, because later ones are usually its consequences.
func (v *verifier) errorf(format string, args ...any) {
	if !v.t.Failed() {
		v.t.Errorf("%.1500s", fmt.Sprintf(format, args...))
	}
}

// require fails the test unless a condition on the response m is met.
func (v *verifier) require(x *exchange, m message, condition string, met bool) {
	if !met {
		v.errorf("response: %v received %v at %s, but %s", x, m, history.FormatTime(m.at), condition)
	}
}

// explain requires that some state between the start of x and the arrival of m explains m.
func (v *verifier) explain(x *exchange, m message, c consistency, holds func(state) bool) {
	describe := func() string { return fmt.Sprintf("the response %v at %s to %v", m, history.FormatTime(m.at), x) }
	addObservation(v.Record, x.begin, m.at, c, describe, holds)
}

// explainError is like explain for the error with which x has ended.
func (v *verifier) explainError(x *exchange, c consistency, holds func(state) bool) {
	describe := func() string { return fmt.Sprintf("the error %q of %v", x.err, x) }
	addObservation(v.Record, x.begin, x.end, c, describe, holds)
}

// refusals holds the errors of the etcd API that state why the store has refused a request.
var refusals = map[error]mvcc.Error{
	rpctypes.ErrCompacted: mvcc.ErrCompacted, rpctypes.ErrFutureRev: mvcc.ErrFutureRevision,
	rpctypes.ErrLeaseNotFound: mvcc.ErrLeaseNotFound, rpctypes.ErrLeaseExist: mvcc.ErrLeaseExists,
	rpctypes.ErrKeyNotFound: mvcc.ErrKeyNotFound, rpctypes.ErrDuplicateKey: mvcc.ErrDuplicateKey,
}

func isDenial(err error) bool {
	return errors.Is(err, client.ErrDenied) || status.Convert(err).Message() == rpctypes.ErrPermissionDenied.Error()
}

// isRefusal reports whether the error of an etcd call promises that the call had no effect. All errors of the server
// do so, except those with the code Unknown.
func isRefusal(err error) bool {
	st := status.Convert(err)
	fromServer := strings.HasPrefix(st.Message(), "etcdserver: ") || strings.HasPrefix(st.Message(), "arakoon: ")
	return fromServer && st.Code() != codes.Unknown
}

// refusalOf returns the reason in the error of an etcd call, or 0 if err has none.
func refusalOf(err error) mvcc.Error {
	if known, ok := errors.AsType[rpctypes.EtcdError](rpctypes.Error(err)); ok {
		return refusals[known]
	}
	return 0
}

// checkRefusal requires that the reason for which a call on keys was refused is true.
func (v *verifier) checkRefusal(c *history.Call) {
	refusal := refusalOf(c.Err)
	if refusal == 0 && !isDenial(c.Err) {
		return
	}
	inLog := func(s *history.Step) bool {
		return s.Refused && s.At >= c.Begin && s.EtcdResult.Refusal == refusal && c.Matches(s)
	}
	describe := func() string {
		return fmt.Sprintf("the error %q of %v by client %d at %s", c.Err, c, c.Client, history.FormatTime(c.Begin))
	}
	addObservation(v.Record, c.Begin, c.End, consistency(c.Local), describe, func(s state) bool {
		switch {
		case c.IsUpdate() && s.executed(inLog):
			return true
		case c.Query != nil:
			return s.Policy().CheckQuery(c.User, c.Query) != nil
		case c.Update != nil:
			return s.Policy().CheckUpdate(c.User, c.Update) != nil
		case refusal == 0:
			return s.CheckMVCC(c.User, c.Etcd) != nil
		case c.IsUpdate():
			return errors.Is(mvcc.Check(c.Etcd), refusal)
		default:
			return s.query(c.Etcd).Refusal == refusal
		}
	})
}

// checkNeverWritten requires that no etcd key has ever had the unique value of a refused call. Package history does the
// same for the updates that it records.
func (v *verifier) checkNeverWritten(value []byte, call string, refusal error) {
	for revision := range v.model.Revision() {
		for _, e := range v.model.Events(revision + 1) {
			if bytes.Equal(e.Entry.Value, value) {
				v.errorf("refusal: %s failed with %q, but revision %d has written its value", call, refusal, revision+1)
			}
		}
	}
}

// isNodeID reports whether a node may put id in a header. A node whose log does not list it uses the hash of its name.
func (v *verifier) isNodeID(id uint64) bool {
	for _, n := range v.nodes {
		if id == core.NameID(n.Name) {
			return true
		}
	}
	return v.members[id] != ""
}

// checkExchange verifies all responses of a call of the etcd API.
func (v *verifier) checkExchange(x *exchange) {
	v.checkError(x)
	for i, m := range x.received {
		if h := headerOf(m.Message); h.GetMemberId() != 0 {
			v.require(x, m, "the cluster has other IDs", h.ClusterId == v.clusterID && v.isNodeID(h.MemberId))
			v.require(x, m, "no node had that revision", h.Revision <= v.stateAt(m.at).revision())
		}
		v.checkResponse(x, i)
	}
	switch path.Base(x.method) {
	case "Watch":
		if x.method == pb.Watch_Watch_FullMethodName { // the Health service has such a method too
			v.checkWatchStream(x)
		}
	case "Lock", "Campaign":
		v.checkWait(x)
	case "Proclaim":
		if isRefusal(x.err) || status.Convert(x.err).Message() == notLeader {
			v.checkNeverWritten(x.sent[0].Message.(*electionpb.ProclaimRequest).Value, x.String(), x.err)
		}
	case "Observe":
		v.checkObserver(x)
	case "Snapshot":
		v.checkSnapshot(x)
	}
}

// checkResponse verifies the response number i of x.
func (v *verifier) checkResponse(x *exchange, i int) {
	m := x.received[i]
	switch m.Message.(type) {
	case *pb.RangeResponse, *pb.PutResponse, *pb.DeleteRangeResponse, *pb.TxnResponse, *pb.CompactionResponse:
		v.checkServedRevision(x, m)
		v.checkToken(x, m)
	case *pb.RangeStreamResponse, *pb.LeaseRevokeResponse:
		// Package history verifies these completely.
	case *pb.WatchResponse, *pb.SnapshotResponse:
		// checkExchange verifies these streams as a whole.
	default:
		if !v.checkLeaseResponse(x, i) && !v.checkLockResponse(x, i) && !v.checkAdminResponse(x, m) &&
			!v.checkAuthResponse(x, m) {
			v.errorf("response: nothing verifies the %T of %v", m.Message, x)
		}
	}
}

// checkError verifies the error of a call, unless checkRefusal does so.
func (v *verifier) checkError(x *exchange) {
	st := status.Convert(x.err)
	switch {
	case x.err == nil || x.abandoned:
	case st.Message() == rpctypes.ErrInvalidAuthToken.Error() || st.Message() == loginEnded:
		v.explainError(x, linearizable, func(s state) bool { return !x.acceptedIn(s) })
	case st.Message() == rpctypes.ErrAuthFailed.Error():
		request := x.sent[0].Message.(*pb.AuthenticateRequest)
		v.explainError(x, linearizable, func(s state) bool { return !v.hasPassword(s, request) })
	case isDenial(x.err) && x.user != guest && !strings.HasPrefix(x.method, "/etcdserverpb.KV/"):
		v.errorf("roles: %v was denied", x)
	case st.Message() == sessionExpired || st.Message() == notLeader || st.Message() == noLeader:
		v.checkElectionError(x)
	case authRefusalOf(x.err) != nil && strings.HasPrefix(x.method, "/etcdserverpb.Auth/"):
		v.checkAuthRefusal(x, authRefusalOf(x.err))
	case refusalOf(x.err) != 0, x.client == invalidSender && st.Code() == codes.InvalidArgument:
	case slices.Contains([]codes.Code{codes.InvalidArgument, codes.NotFound, codes.OutOfRange, codes.Unimplemented},
		st.Code()):
		v.errorf("response: %v was rejected: %v", x, x.err)
	}
}

// acceptedIn reports whether the token of x is valid in s. It returns true if x has no token.
func (x *exchange) acceptedIn(s state) bool {
	_, _, valid := s.Policy().LoginOf(x.token) // no run outlasts a token
	return x.token == "" || valid
}

// checkToken requires that the token of a call on keys had not been revoked before the call. A serializable
// read may rely on an outdated password.
func (v *verifier) checkToken(x *exchange, m message) {
	if x.token != "" {
		v.explain(x, m, consistency(isSerializable(x.sent[0].Message)), x.acceptedIn)
	}
}

func isSerializable(request any) bool {
	if txn, ok := request.(*pb.TxnRequest); ok {
		operations := slices.Concat(txn.Success, txn.Failure)
		return len(operations) > 0 &&
			!slices.ContainsFunc(operations, func(op *pb.RequestOp) bool { return !isSerializable(op.GetRequestRange()) })
	}
	read, _ := request.(*pb.RangeRequest)
	return read.GetSerializable()
}

// checkServedRevision requires that not even a serializable read returns an older revision than its node has
// reported before, unless a node has lost data in between.
func (v *verifier) checkServedRevision(x *exchange, m message) {
	h := headerOf(m.Message)
	v.require(x, m, "its header lacks the node", h.GetMemberId() != 0)
	if isSerializable(x.sent[0].Message) {
		for _, earlier := range v.served[h.GetMemberId()] {
			inBetween := func(at int64) bool { return earlier.begin <= at && at <= m.at }
			if earlier.end < x.begin && earlier.revision > h.GetRevision() && !slices.ContainsFunc(v.Losses, inBetween) {
				v.require(x, m, fmt.Sprintf("the node had reported revision %d at %s", earlier.revision,
					history.FormatTime(earlier.end)), false)
			}
		}
	}
	v.served[h.GetMemberId()] = append(v.served[h.GetMemberId()], servedRevision{h.GetRevision(), x.begin, m.at})
}

func seconds(n int64) int64 { return n * int64(time.Second) }
