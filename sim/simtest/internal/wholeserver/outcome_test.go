package wholeserver

import (
	"context"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// This file makes sure that each error that states the outcome of an update reaches a client. Package history checks
// those statements against the log.

// requiredErrors lists a part of the text of each such error. The simulator of the replica produces those that need a
// slow follower, an older release or nodes with different limits.
var requiredErrors = []string{
	"an update may or may not have been executed",
	rpctypes.ErrNoLeader.Error(),
	rpctypes.ErrTooManyRequests.Error(),
	rpctypes.ErrNoSpace.Error(),
	rpctypes.ErrPermissionDenied.Error(),
	rpctypes.ErrInvalidAuthToken.Error(),
	rpctypes.ErrRequestTooLarge.Error(),
	rpctypes.ErrTooManyOps.Error(),
	rpctypes.ErrDuplicateKey.Error(),
	rpctypes.ErrKeyNotFound.Error(),
	rpctypes.ErrLeaseNotFound.Error(),
	rpctypes.ErrLeaseExist.Error(),
	rpctypes.ErrCompacted.Error(),
	rpctypes.ErrFutureRev.Error(),
	client.ErrOutcomeUnknown.Error(),
	client.ErrNoMaster.Error(),
	client.ErrLimit.Error(),
	client.ErrDenied.Error(),
}

// seedsForCoverage is the minimum number of seeds with which a test must cover all of requiredErrors and
// entryPoints.
const seedsForCoverage = 150

// errorTally counts the updates that have ended with each of requiredErrors, over all seeds of a test.
type errorTally struct {
	seeds  int
	counts map[string]int
}

func (e *errorTally) add(calls []*history.Call) {
	e.seeds++
	for _, c := range calls {
		for _, text := range requiredErrors {
			if c.IsUpdate() && strings.Contains(errorText(c.Err), text) {
				e.counts[text]++
			}
		}
	}
}

func (e *errorTally) check(t *testing.T) {
	for _, text := range requiredErrors {
		t.Logf("%6d updates ended with %q", e.counts[text], text)
		if e.counts[text] == 0 && e.seeds >= seedsForCoverage {
			t.Errorf("coverage: no update ended with %q in %d seeds", text, e.seeds)
		}
	}
}

// startInvalidUpdates starts an actor whose updates break a rule or a limit. None of them may be executed.
func (w *world) startInvalidUpdates() {
	a := w.newActor(invalidSender)
	a.mayFail = true
	kv := pb.NewKVClient(a.etcd(app).ActiveConnection())
	a.repeat(3*leasePeriod, func() {
		_ = a.try(func(ctx context.Context) error {
			put := func(r *pb.PutRequest) func() error { return func() error { return errorOf(kv.Put(ctx, r)) } }
			key := []byte(a.key())
			value := []byte(a.value())
			return a.forbid(
				put(&pb.PutRequest{Value: value}),
				put(&pb.PutRequest{Key: key, Value: value, IgnoreValue: true}),
				put(&pb.PutRequest{Key: key, Value: value, Lease: 1, IgnoreLease: true}),
				put(&pb.PutRequest{Key: append(key, make([]byte, mvcc.MaxKeyBytes)...), Value: value}),
				func() error { return errorOf(kv.Txn(ctx, tooManyPuts(value))) },
			)
		})
	})
}

// startPatientWriter starts an actor that waits for its update at a partitioned node, until that node gives up.
func (w *world) startPatientWriter() {
	a := w.newActor("patient writer")
	a.mayFail = true
	if !a.chance(4) {
		return
	}
	n := pick(a, w.nodes...)
	k := newEtcdWorker(a, a.etcd(app, onNode(n)))
	w.workers.Go(func() {
		time.Sleep(a.upTo(faultTime / 2))
		w.c.Partition(9*leasePeriod, n.Name)
		time.Sleep(2 * leasePeriod)
		ctx, cancel := context.WithTimeout(w.working, 7*leasePeriod+a.upTo(leasePeriod))
		defer cancel()
		_ = k.update(ctx) // package history checks the outcome
	})
}

const invalidSender = "invalid sender"

func tooManyPuts(value []byte) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for i := range mvcc.DefaultOperations + 1 {
		put := &pb.PutRequest{Key: []byte(dataKey(i)), Value: value[:min(len(value), 32)]}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	return txn
}
