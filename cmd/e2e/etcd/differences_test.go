//go:build e2e

package etcd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// difference is a way in which the responses of Arakoon and etcd may differ.
type difference struct {
	// topic is the first column of the row that describes the difference in docs/reference/etcd-api.md.
	topic string
	// example shows the difference in the state that prepareExamples and addUsers set up. It is a call or a
	// func(*differential).
	example any
	// erase removes the difference from x, and reports whether x had it. If only one store has executed the call, it
	// also brings both into the same state again.
	erase func(x *exchange) bool
}

const (
	// exampleRevision is the revision that is compacted before the examples run.
	exampleRevision = 5
	// compactedRevision is a revision that is compacted during the whole test.
	compactedRevision = 1
)

var (
	keyA      = []byte("a")
	keyB      = []byte("b")
	toTheEnd  = []byte{0}
	duplicate = resultOf(rpctypes.ErrGRPCDuplicateKey).err
)

func allowedDifferences() []difference { return append(accessDifferences(), keyDifferences...) }

// keyDifferences do not depend on users.
var keyDifferences = []difference{
	{
		topic:   "Header of a nested transaction",
		example: txnOf(txnOf()),
		erase: func(x *exchange) (found bool) {
			x.eachOperation(func(_ *pb.RequestOp, ours, theirs *pb.ResponseOp) {
				if t := theirs.GetResponseTxn(); t != nil && ours.GetResponseTxn() != nil && t.Header.GetRevision() == 0 {
					ours.GetResponseTxn().Header = t.Header
					found = true
				}
			})
			return found
		},
	},
	{
		topic:   "Sort target and limit without a sort order",
		example: &pb.RangeRequest{Key: keyA, RangeEnd: toTheEnd, Limit: 1, SortTarget: pb.RangeRequest_MOD},
		erase: func(x *exchange) (found bool) {
			x.eachRange(func(r *pb.RangeRequest, ours, theirs *pb.RangeResponse) {
				if r.SortTarget != pb.RangeRequest_KEY && r.SortOrder == pb.RangeRequest_NONE && ours.More && len(ours.Kvs) == len(theirs.Kvs) {
					ours.Kvs = theirs.Kvs
					if _, streamed := x.call.(streamedRange); streamed {
						ours.Count = theirs.Count // etcd counts the remaining keys from the last sorted one
					}
					found = true
				}
			})
			return found
		},
	},
	{
		topic:   "Range with `keys_only`",
		example: &pb.RangeRequest{Key: keyA, KeysOnly: true},
		erase: func(x *exchange) (found bool) {
			x.eachRange(func(r *pb.RangeRequest, ours, _ *pb.RangeResponse) {
				for _, kv := range ours.Kvs {
					if r.KeysOnly && r.SortTarget != pb.RangeRequest_VALUE && kv.Lease != 0 {
						kv.Lease = 0
						found = true
					}
				}
			})
			return found
		},
	},
	{
		topic:   "`RangeStream` with sorting or revision filters",
		example: streamedRange{&pb.RangeRequest{Key: keyA, MinModRevision: 1}},
		erase: func(x *exchange) bool {
			return x.eraseAllIf(strings.HasPrefix(x.theirs.err, "Unimplemented: RangeStream does not support"))
		},
	},
	{
		topic:   "Negative revision in a transaction",
		example: txnOf(&pb.RangeRequest{Key: keyA, Revision: -1}),
		erase: func(x *exchange) bool {
			negative := x.hasOperation(func(op *pb.RequestOp) bool { return op.GetRequestRange().GetRevision() < 0 })
			return x.eraseAllIf(negative && x.theirs.err == resultOf(rpctypes.ErrGRPCCompacted).err)
		},
	},
	{
		topic:   "Empty operation or unknown comparison",
		example: &pb.TxnRequest{Success: []*pb.RequestOp{{}}},
		erase: func(x *exchange) bool {
			malformed := x.hasOperation(func(op *pb.RequestOp) bool {
				return op.Request == nil || slices.ContainsFunc(op.GetRequestTxn().GetCompare(), func(c *pb.Compare) bool {
					return c.Result > pb.Compare_NOT_EQUAL || c.Target > pb.Compare_LEASE
				})
			})
			return x.eraseAllIf(malformed && x.ours.err == "InvalidArgument: arakoon: the request is malformed")
		},
	},
	{
		topic:   "Transaction that puts a key and then deletes it",
		example: txnOf(&pb.PutRequest{Key: keyB}, &pb.DeleteRangeRequest{Key: keyA, RangeEnd: toTheEnd}),
		erase: func(x *exchange) bool {
			putThenDelete := x.hasWrites(func(key string, del *pb.DeleteRangeRequest, putFirst bool) bool {
				return putFirst && key >= string(del.Key) && (key == string(del.Key) || key < string(del.RangeEnd) || string(del.RangeEnd) == "\x00")
			})
			return x.eraseAllIf(putThenDelete && x.ours.err == duplicate && x.theirs.err == "")
		},
	},
	{
		topic:   "ID of a compacted watcher",
		example: watchScript{{Key: keyA, WatchId: 1, StartRevision: compactedRevision}, {Key: keyA, WatchId: 1}},
		erase: func(x *exchange) bool {
			script, _ := x.call.(watchScript)
			return x.eraseAllIf(len(script) > 0 && script[0].StartRevision == compactedRevision)
		},
	},
}

// TestDifferential_GuideListsTheAllowedDifferences compares allowedDifferences with the table in
// docs/reference/etcd-api.md.
func TestDifferential_GuideListsTheAllowedDifferences(t *testing.T) {
	guide, err := os.ReadFile(filepath.Join(harness.Root(t), "docs", "reference", "etcd-api.md"))
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(guide), "\n### Responses that differ\n")
	section, _, _ = strings.Cut(section, "\n#")
	_, rows, _ := strings.Cut(section, "---|\n")
	var documented, allowed []string
	for row := range strings.Lines(strings.TrimSpace(rows)) {
		topic, _, _ := strings.Cut(strings.TrimPrefix(row, "| "), " | ")
		documented = append(documented, topic)
	}
	for _, d := range allowedDifferences() {
		allowed = append(allowed, d.topic)
	}
	require.ElementsMatch(t, allowed, documented)
}

func txnOf(requests ...any) *pb.TxnRequest {
	t := &pb.TxnRequest{}
	for _, r := range requests {
		t.Success = append(t.Success, operation(r))
	}
	return t
}

// eraseAllIf makes the results equal if the condition is true, and returns the condition.
func (x *exchange) eraseAllIf(condition bool) bool {
	if condition {
		x.ours = x.theirs
	}
	return condition
}

func (x *exchange) operations() []*pb.RequestOp {
	t, _ := x.call.(*pb.TxnRequest)
	return operationsOf(t)
}

func (x *exchange) hasOperation(matches func(*pb.RequestOp) bool) bool {
	return slices.ContainsFunc(x.operations(), matches)
}

// hasWrites reports whether the call is a transaction in which a put and a delete match.
func (x *exchange) hasWrites(match func(key string, del *pb.DeleteRangeRequest, putFirst bool) bool) bool {
	all := x.operations()
	for i, first := range all {
		for j, second := range all {
			put, del := first.GetRequestPut(), second.GetRequestDeleteRange()
			if put != nil && del != nil && match(string(put.Key), del, i < j) {
				return true
			}
		}
	}
	return false
}

// eachOperation calls visit for each operation that both stores have executed in a transaction.
func (x *exchange) eachOperation(visit func(op *pb.RequestOp, ours, theirs *pb.ResponseOp)) {
	var walk func(t *pb.TxnRequest, ours, theirs *pb.TxnResponse)
	walk = func(t *pb.TxnRequest, ours, theirs *pb.TxnResponse) {
		operations := t.GetFailure()
		if theirs.GetSucceeded() {
			operations = t.GetSuccess()
		}
		for i := range min(len(operations), len(ours.GetResponses()), len(theirs.GetResponses())) {
			visit(operations[i], ours.Responses[i], theirs.Responses[i])
			walk(operations[i].GetRequestTxn(), ours.Responses[i].GetResponseTxn(), theirs.Responses[i].GetResponseTxn())
		}
	}
	t, _ := x.call.(*pb.TxnRequest)
	walk(t, lastMessage[*pb.TxnResponse](x.ours), lastMessage[*pb.TxnResponse](x.theirs))
}

// eachRange calls visit for each range that both stores have read, also within a transaction.
func (x *exchange) eachRange(visit func(r *pb.RangeRequest, ours, theirs *pb.RangeResponse)) {
	visitIfRead := func(r *pb.RangeRequest, ours, theirs *pb.RangeResponse) {
		if r != nil && ours != nil && theirs != nil {
			visit(r, ours, theirs)
		}
	}
	r, _ := x.call.(*pb.RangeRequest)
	if streamed, isStreamed := x.call.(streamedRange); isStreamed {
		r = streamed.RangeRequest
	}
	visitIfRead(r, lastMessage[*pb.RangeResponse](x.ours), lastMessage[*pb.RangeResponse](x.theirs))
	x.eachOperation(func(op *pb.RequestOp, ours, theirs *pb.ResponseOp) {
		visitIfRead(op.GetRequestRange(), ours.GetResponseRange(), theirs.GetResponseRange())
	})
}

// lastMessage returns the last response in o, or nil if there is none or it is not of type M.
func lastMessage[M any](o callResult) (m M) {
	if len(o.messages) > 0 {
		m, _ = o.messages[len(o.messages)-1].(M)
	}
	return m
}

func (o callResult) events() []*mvccpb.Event { return lastMessage[*pb.WatchResponse](o).GetEvents() }
