//go:build e2e

package security

import (
	"context"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// The attacks in this file try to get an entry into the log that no node can apply.

const restoredKey = dataPrefix + "restored"

// withHighestVersion tries to create restoredKey with the highest version. It calls the built-in function
// with which release 0.1.0 restored the etcd key space in parts. The cluster may refuse any of the calls.
func withHighestVersion(ctx context.Context, a *attacker) {
	admin := a.newClient(ctx, a.clientConfig())
	var accepted int64
	send := func(last bool, entries ...mvcc.Entry) {
		part := encodeRestorePart(accepted, last, entries)
		if _, err := admin.UserFunction(ctx, "arakoon.restore", command.Some(part)); err == nil {
			accepted++
		}
	}
	send(false)
	send(false, mvcc.Entry{Key: restoredKey, CreateRevision: 2, ModRevision: 2, Version: math.MaxInt64})
	send(true)
	a.t.Logf("the cluster accepted %d of 3 parts of the restore", accepted)
	_, err := a.cluster.WaitEqual(ctx)
	require.NoError(a.t, err)
}

// encodeRestorePart encodes an argument of arakoon.restore. The entries must have no value and no lease.
func encodeRestorePart(number int64, last bool, entries []mvcc.Entry) []byte {
	const restoreID, revision = 1, 100
	part := appendVarints(nil, restoreID, number, revision)
	var flags byte
	if last {
		flags = 1
	}
	part = append(part, flags)
	part = appendVarints(part, 0) // the number of leases
	part = appendVarints(part, int64(len(entries)))
	for _, e := range entries {
		part = appendVarints(part, int64(len(e.Key)))
		part = append(part, e.Key...)
		part = appendVarints(part, e.CreateRevision, e.ModRevision, e.Version)
		part = appendVarints(part, 0, 0) // the lease, and the length of the value
	}
	return part
}

func appendVarints(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendVarint(dst, n)
	}
	return dst
}

// overflowVersion attaches the restored key to a lease, and revokes the lease. If the version
// overflowed, the key would count as deleted, and the revocation would stop every node for good.
func overflowVersion(ctx context.Context, a *attacker) {
	cl := a.withKeyOf(writerUser).newEtcdClient(ctx, a.master(ctx))
	id, err := cl.lock(ctx, restoredKey)
	require.NotZero(a.t, id, "the grant failed: %v", err)
	a.hits.Add(1)
	if err == nil {
		found, err := cl.Range(ctx, &pb.RangeRequest{Key: []byte(restoredKey)})
		if err != nil || found.Count != 1 {
			a.reportf("an acknowledged put cannot be read (error: %v)", err)
		}
	}
	if _, err := cl.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id}); err != nil {
		a.reportf("revoking the lease failed: %w", err)
	}
}

var (
	extremeNumbers = []int64{math.MinInt64, -1, 0, 1, 2, mvcc.MaxTTL, 1 << 62, math.MaxInt64 - 1, math.MaxInt64}
	extremeKeys    = []string{restoredKey, dataPrefix, dataPrefix + "\x00", dataPrefix + "\xff", dataPrefix + string(make([]byte, mvcc.MaxKeyBytes-len(dataPrefix)))}
)

// extremeRequests sends random requests for a few keys and leases to all nodes, with extreme values in
// every number. The nodes may refuse any of them.
func extremeRequests(ctx context.Context, a *attacker) {
	seed := harness.Seed(a.t)
	nodes := a.cluster.Names()
	writer := a.withKeyOf(writerUser)
	times(2*len(nodes), func(i int) {
		cl := []*attacker{a, writer}[i%2].newEtcdClient(ctx, nodes[i/2])
		source := extremes{rand.New(rand.NewPCG(seed, uint64(i)))}
		for harness.Sleep(ctx, retryPause) == nil {
			source.call(ctx, cl)
			a.hits.Add(1)
		}
	})
}

// extremes generates requests from extremeNumbers and extremeKeys.
type extremes struct{ *rand.Rand }

func (e extremes) number() int64 { return extremeNumbers[e.IntN(len(extremeNumbers))] }
func (e extremes) key() []byte   { return []byte(extremeKeys[e.IntN(len(extremeKeys))]) }
func (e extremes) rarely() bool  { return e.IntN(4) == 0 }

// end returns the end of a range, or nil for a single key.
func (e extremes) end() []byte {
	if e.rarely() {
		return e.key()
	}
	return nil
}

func (e extremes) operation(depth int) *pb.RequestOp {
	switch e.IntN(6) {
	case 0:
		return rangeOp(&pb.RangeRequest{Key: e.key(), RangeEnd: e.end(), Limit: e.number(), Revision: e.number(), MaxModRevision: e.number()})
	case 1:
		return deleteOp(&pb.DeleteRangeRequest{Key: e.key(), RangeEnd: e.end(), PrevKv: true})
	case 2:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: e.transaction(depth + 1)}}
	case 3:
		return putOp(&pb.PutRequest{Key: e.key(), IgnoreLease: true, IgnoreValue: e.rarely()})
	default:
		return putOp(&pb.PutRequest{Key: e.key(), Lease: e.number(), IgnoreValue: e.rarely(), PrevKv: true})
	}
}

func (e extremes) transaction(depth int) *pb.TxnRequest {
	version := &pb.Compare_Version{Version: e.number()}
	txn := &pb.TxnRequest{Compare: []*pb.Compare{{Key: e.key(), RangeEnd: e.end(), Result: pb.Compare_LESS, TargetUnion: version}}}
	for range e.IntN(max(3-depth, 1)) {
		txn.Success = append(txn.Success, e.operation(depth))
		txn.Failure = append(txn.Failure, e.operation(depth))
	}
	return txn
}

func (e extremes) call(ctx context.Context, cl etcdClient) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	switch e.IntN(16) {
	case 0, 1, 2:
		_, _ = cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: e.number(), TTL: e.number()})
	case 3:
		_, _ = cl.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: e.number()})
	case 4:
		_, _ = cl.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: e.number(), Keys: true})
	case 5:
		_ = cl.renewOnce(ctx, e.number())
	case 6:
		_, _ = cl.Compact(ctx, &pb.CompactionRequest{Revision: e.number()})
	case 7:
		_, _ = cl.startWatch(ctx, &pb.WatchCreateRequest{Key: e.key(), RangeEnd: e.end(), StartRevision: e.number(), WatchId: e.number()})
	default:
		_, _ = cl.Txn(ctx, e.transaction(0))
	}
}
