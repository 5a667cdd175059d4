//go:build e2e

package security

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The attacks in this file send small requests that cause much work.

// withData returns a setup step that stores keys below dataPrefix in the etcd key space.
func withData(keys, valueBytes int) step {
	return func(ctx context.Context, a *attacker) { a.fillEtcd(ctx, dataPrefix, keys, valueBytes, 0) }
}

// fillEtcd stores keys in the etcd key space, and waits until they are in every node's checkpoint.
// A lease of 0 means none.
func (a *attacker) fillEtcd(ctx context.Context, prefix string, keys, valueBytes int, lease int64) {
	const maxOperations, maxBytes = 128, 1 << 20
	perTransaction := min(max(maxBytes/(valueBytes+1), 1), maxOperations)
	cl := a.newEtcdClient(ctx, a.master(ctx))
	value := incompressible(valueBytes)
	for first := 0; first < keys; first += perTransaction {
		txn := &pb.TxnRequest{}
		for i := first; i < min(first+perTransaction, keys); i++ {
			txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: []byte(numberedKey(prefix, i)), Value: value, Lease: lease}))
		}
		_, err := cl.Txn(ctx, txn)
		require.NoError(a.t, err)
	}
	a.checkpointAll(ctx)
}

// withNativeData is like withData for the native key space.
func withNativeData(keys, valueBytes int) step {
	return func(ctx context.Context, a *attacker) { a.fillNative(ctx, dataPrefix, keys, valueBytes) }
}

func (a *attacker) fillNative(ctx context.Context, prefix string, keys, valueBytes int) {
	const maxBytes, bytesPerStep = 2 << 20, 256
	value := incompressible(valueBytes)
	var sets []command.Update
	for i := range keys {
		sets = append(sets, command.Set{Key: numberedKey(prefix, i), Value: value})
	}
	master := a.master(ctx)
	for chunk := range slices.Chunk(sets, max(maxBytes/(valueBytes+bytesPerStep), 1)) {
		u := sequence(chunk...)
		require.NoError(a.t, a.call(ctx, master, wire.UpdateOp(u), wire.AppendUpdate(nil, u)))
	}
	a.checkpointAll(ctx)
}

func numberedKey(prefix string, i int) string { return fmt.Sprintf("%s%06d", prefix, i) }

// masterAndFollower returns the two nodes at which a request takes different paths.
func (a *attacker) masterAndFollower(ctx context.Context) []string {
	return []string{a.master(ctx), a.followers(ctx)[0]}
}

// bursts makes n concurrent calls on one connection, once per period, until ctx ends. The callers
// leave at the end of their period.
func (a *attacker) bursts(ctx context.Context, node string, n int, period time.Duration, call func(context.Context, etcdClient)) {
	cl := a.newEtcdClient(ctx, node)
	for ctx.Err() == nil {
		burst, cancel := context.WithCancel(ctx)
		// Without a deadline, the node cannot know in advance that the caller will leave.
		time.AfterFunc(period, cancel)
		times(n, func(int) { call(burst, cl) })
		a.hits.Add(int64(n))
		<-burst.Done()
	}
}

// fruitlessScans returns n ranges that each visit all keys below dataPrefix, and return none.
func fruitlessScans(n int) []*pb.RequestOp {
	scan := rangeOf(dataPrefix)
	scan.MinModRevision = 1 << 40
	return slices.Repeat([]*pb.RequestOp{rangeOp(scan)}, n)
}

// deleteNothing turns a transaction into an update, which every node must apply.
var deleteNothing = deleteOp(&pb.DeleteRangeRequest{Key: []byte(dataPrefix + "absent")})

// costlyTransactions sends updates of 300 bytes that each visit 1.6 million keys. If the master
// proposed them all, they would stop all other updates, and do so again at the next restart.
func costlyTransactions(ctx context.Context, a *attacker) {
	txn := &pb.TxnRequest{Success: fruitlessScans(16), Failure: []*pb.RequestOp{deleteNothing}}
	writer := a.withKeyOf(writerUser)
	forEach(a.masterAndFollower(ctx), func(node string) {
		writer.bursts(ctx, node, 40, 3*time.Second, func(ctx context.Context, cl etcdClient) { _, _ = cl.Txn(ctx, txn) })
	})
}

// costlyCounter is the key whose version is the number of transactions that costlyComparisons has
// had executed.
const costlyCounter = dataPrefix + "counter"

// costlyComparisons is like costlyTransactions, but its updates return no keys. The expected size of
// their results therefore does not fill the master's window, and only the limit on expensive updates
// holds them back.
func costlyComparisons(ctx context.Context, a *attacker) {
	span := rangeOf(dataPrefix)
	allOld := &pb.Compare{Key: span.Key, RangeEnd: span.RangeEnd, Target: pb.Compare_MOD, Result: pb.Compare_LESS,
		TargetUnion: &pb.Compare_ModRevision{ModRevision: 1 << 40}}
	txn := &pb.TxnRequest{Compare: slices.Repeat([]*pb.Compare{allOld}, 16), Success: []*pb.RequestOp{putOp(&pb.PutRequest{Key: []byte(costlyCounter)})}}
	writer := a.withKeyOf(writerUser)
	nodes := a.masterAndFollower(ctx)
	// On a slow machine, the check needs more time than the attack normally lasts.
	attacking, stop := context.WithCancel(context.WithoutCancel(ctx))
	wait := inBackground(func() {
		forEach(nodes, func(node string) {
			writer.bursts(attacking, node, 40, 3*time.Second, func(ctx context.Context, cl etcdClient) { _, _ = cl.Txn(ctx, txn) })
		})
	})
	defer wait()
	defer stop()
	a.checkCostlyRuns(ctx, nodes[0])
}

// checkCostlyRuns sends one small update after the other, and counts the costly transactions that
// are executed between them. Unlike the resulting pause, this number does not depend on the speed of
// the machine. It returns when ctx has ended and enough transactions have been executed.
//
// The master admits one or two costly transactions at a time. Its window alone would admit at least
// 14. A single long run proves nothing, because this client may have been slow.
func (a *attacker) checkCostlyRuns(ctx context.Context, master string) {
	const longRun, enough = 6, 14
	calls, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.Timeout+durationWithUsers)
	defer cancel()
	cl := a.newEtcdClient(calls, master)
	update := &pb.TxnRequest{Success: []*pb.RequestOp{
		rangeOp(&pb.RangeRequest{Key: []byte(costlyCounter)}),
		putOp(&pb.PutRequest{Key: []byte(dataPrefix + "small")}),
	}}
	var executed, inLongRuns int64
	for finished := false; !finished; {
		response, err := cl.Txn(calls, update)
		if err != nil && harness.Sleep(calls, retryPause) != nil {
			a.reportf("%w: a small update failed after %d costly transactions: %w", errClientHarmed, executed, err)
			return
		}
		if err != nil {
			continue
		}
		for _, counter := range response.Responses[0].GetResponseRange().Kvs {
			if run := counter.Version - executed; run >= longRun {
				inLongRuns += run
			}
			executed = counter.Version
		}
		finished = ctx.Err() != nil && executed >= enough
	}
	a.t.Logf("%d costly transactions were executed, %d of them in runs of at least %d", executed, inLongRuns, longRun)
	if inLongRuns > executed/2 {
		a.reportf("%w: %d of %d ran in runs of at least %d", errCostlyRuns, inLongRuns, executed, longRun)
	}
}

// abandonedScans sends a thousand reads that each take seconds, and leaves. They must not take all
// CPUs, and must stop when their callers have left.
func abandonedScans(ctx context.Context, a *attacker) {
	const period = 3 * time.Second
	master := a.master(ctx)
	txn := &pb.TxnRequest{Success: fruitlessScans(128)}
	attacking, cancel := context.WithTimeout(ctx, harness.Size(4*period, period))
	defer cancel()
	a.withKeyOf(readerUser).bursts(attacking, master, 1000, period, func(ctx context.Context, cl etcdClient) { _, _ = cl.Txn(ctx, txn) })

	ctx, cancel = context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	scan := &pb.TxnRequest{Success: fruitlessScans(1)}
	if _, err := a.withKeyOf(writerUser).newEtcdClient(ctx, master).Txn(ctx, scan); err != nil {
		a.reportf("%w: a long read failed after the attacker had left: %w", errClientHarmed, err)
	}
}

// largeLease is the ID of the lease that withLargeLease grants.
const largeLease = 77

func withLargeLease(ctx context.Context, a *attacker) {
	writer := a.withKeyOf(writerUser)
	_, err := writer.newEtcdClient(ctx, a.master(ctx)).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: largeLease, TTL: 3600})
	require.NoError(a.t, err)
	writer.fillEtcd(ctx, dataPrefix, 60_000, 0, largeLease)
	a.checkpointAll(ctx)
}

// deniedRevocations revokes a lease with many keys, as a caller that is no user and as a user who
// may not write them. A node must not list the keys of the lease for each denial.
func deniedRevocations(ctx context.Context, a *attacker) {
	revoke := func(ctx context.Context, cl etcdClient) {
		if _, err := cl.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: largeLease}); err == nil {
			a.reportf("%w: it was revoked", errLeaseStolen)
		}
	}
	nodes := a.masterAndFollower(ctx)
	unknown, locker := a.withKeyOf(unknownUser), a.withKeyOf(lockUser)
	concurrently(
		func() { unknown.bursts(ctx, nodes[0], 3000, 3*time.Second, revoke) },
		func() { locker.bursts(ctx, nodes[1], 1000, 3*time.Second, revoke) })
}

// undoneDeletions sends native sequences that delete all keys below dataPrefix and then fail. Each
// visits all keys and changes nothing, so it can be repeated forever. The attacker uses many
// connections, which must not give it many shares.
func undoneDeletions(ctx context.Context, a *attacker) {
	u := sequence(command.DeletePrefix{Prefix: dataPrefix}, command.AssertExists{Key: numberedKey(dataPrefix, 0)})
	a.withKeyOf(writerUser).repeatRequest(ctx, a.master(ctx), 500, wire.UpdateOp(u), wire.AppendUpdate(nil, u))
}

// withFilteredWatchers creates many watchers of dataPrefix that filter out all puts.
func withFilteredWatchers(ctx context.Context, a *attacker) {
	const streams, watchersPerStream = 20, 1000
	span := rangeOf(dataPrefix)
	watcher := &pb.WatchCreateRequest{Key: span.Key, RangeEnd: span.RangeEnd, Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}
	master := a.master(ctx)
	writer := a.withKeyOf(writerUser)
	times(streams, func(int) { writer.newEtcdClient(ctx, master).createWatchers(ctx, watcher, watchersPerStream) })
}

// filteredEvents puts keys in the range of those watchers. The events of each small transaction are
// matched millions of times, although no byte is sent to a watcher.
func filteredEvents(ctx context.Context, a *attacker) {
	txn := &pb.TxnRequest{}
	for i := range 128 {
		txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: []byte(numberedKey(dataPrefix, i))}))
	}
	a.withKeyOf(writerUser).bursts(ctx, a.master(ctx), 20, 200*time.Millisecond, func(ctx context.Context, cl etcdClient) { _, _ = cl.Txn(ctx, txn) })
}
