//go:build e2e

package dropin

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	ledgerPrefix = "ledger/"
	// ledgerTTL is the TTL of all leases in seconds. No test lasts that long.
	ledgerTTL = 7200
)

// A ledger records the acknowledged updates of concurrent writers. It is safe for concurrent use.
type ledger struct {
	mu       sync.Mutex
	keys     map[string]*mvccpb.KeyValue // nil for a deleted key
	leases   map[int64]bool
	revision int64
	updates  int
}

func newLedger() *ledger {
	return &ledger{keys: map[string]*mvccpb.KeyValue{}, leases: map[int64]bool{}}
}

func (l *ledger) clone() *ledger {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &ledger{keys: maps.Clone(l.keys), leases: maps.Clone(l.leases), revision: l.revision, updates: l.updates}
}

func (l *ledger) record(revision int64, change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	l.revision = max(l.revision, revision)
	l.updates++
}

// writeKey creates a new key. Depending on n, it first grants a lease for the key, or then replaces or deletes it.
func (l *ledger) writeKey(ctx context.Context, conn *grpc.ClientConn, n int) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	const leased, replaced, deleted, kinds = 0, 1, 2, 4
	key := ledgerPrefix + rand.Text()
	var lease, created, version int64
	if n%kinds == leased {
		r, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ledgerTTL})
		if err != nil {
			return err
		}
		lease = r.ID
		l.record(0, func() { l.leases[lease] = true })
	}
	put := func() error {
		value := []byte(rand.Text())
		r, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key), Value: value, Lease: lease})
		if err != nil {
			return err
		}
		version++
		if version == 1 {
			created = r.Header.Revision
		}
		kv := &mvccpb.KeyValue{Key: []byte(key), Value: value, Lease: lease, CreateRevision: created,
			ModRevision: r.Header.Revision, Version: version}
		l.record(kv.ModRevision, func() { l.keys[key] = kv })
		return nil
	}
	if err := put(); err != nil {
		return err
	}
	switch n % kinds {
	case replaced:
		return put()
	case deleted:
		// Until the response arrives, the key may exist or not.
		l.mu.Lock()
		delete(l.keys, key)
		l.mu.Unlock()
		r, err := pb.NewKVClient(conn).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
		if err != nil {
			return err
		}
		l.record(r.Header.Revision, func() { l.keys[key] = nil })
	}
	return nil
}

// startWriters writes through each connection until stop is called or the test ends.
func (l *ledger) startWriters(t *testing.T, conns []*grpc.ClientConn) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for i := range 2 * len(conns) {
		writers.Go(func() {
			for n := i; ctx.Err() == nil; n++ {
				if l.writeKey(ctx, conns[i/2], n) != nil {
					_ = harness.Sleep(ctx, harness.PollPause)
				}
			}
		})
	}
	stop = func() {
		cancel()
		writers.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// waitForUpdates waits until the given number of further updates has been acknowledged.
func (l *ledger) waitForUpdates(t *testing.T, count int) {
	t.Helper()
	updates := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.updates
	}
	target := updates() + count
	require.Eventually(t, func() bool { return updates() >= target }, timeout, 5*time.Millisecond)
}

// requireKept requires that a member serves every acknowledged update, and returns the header of its response. The
// writers must have stopped.
func (l *ledger) requireKept(t *testing.T, conn *grpc.ClientConn) *pb.ResponseHeader {
	t.Helper()
	all := callUntilSuccess(t, pb.NewKVClient(conn).Range,
		&pb.RangeRequest{Key: []byte(ledgerPrefix), RangeEnd: []byte(ledgerPrefix + "\xff")})
	stored := map[string]*mvccpb.KeyValue{}
	for _, kv := range all.Kvs {
		stored[string(kv.Key)] = kv
	}
	for key, want := range l.keys {
		got := stored[key]
		// The response to the second put may have been lost.
		replaced := want.GetVersion() == 1 && got.GetVersion() == 2 && got.CreateRevision == want.CreateRevision
		require.True(t, replaced || proto.Equal(want, got), "%s was acknowledged as {%v}, but is {%v}", key, want, got)
	}
	require.GreaterOrEqual(t, all.Header.Revision, l.revision)

	leases := pb.NewLeaseClient(conn)
	missing := maps.Clone(l.leases)
	for _, lease := range callUntilSuccess(t, leases.LeaseLeases, &pb.LeaseLeasesRequest{}).Leases {
		delete(missing, lease.ID)
	}
	require.Empty(t, missing, "acknowledged leases are lost")
	for key, kv := range l.keys {
		if kv.GetLease() != 0 {
			r := callUntilSuccess(t, leases.LeaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: kv.Lease, Keys: true})
			require.Equal(t, fmt.Sprintf("%d [%s]", ledgerTTL, key), fmt.Sprintf("%d %s", r.GrantedTTL, r.Keys))
			break
		}
	}
	return all.Header
}

// callUntilSuccess repeats a call of etcd's API, and returns its response.
func callUntilSuccess[Request, Response any](
	t *testing.T, call func(context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
) (response Response) {
	t.Helper()
	require.NoError(t, harness.Poll(t.Context(), timeout, func() (err error) {
		ctx, cancel := context.WithTimeout(t.Context(), timeout/3)
		defer cancel()
		response, err = call(ctx, request, grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(1<<30))
		return err
	}))
	return response
}
