//go:build e2e && linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// cachingStore returns stale values, because it reads each key only once.
type cachingStore struct {
	consistency.Store
	cache map[string][]command.Option
}

func (c cachingStore) MultiGetOption(ctx context.Context, keys []string, _ ...client.ReadOption) (values []command.Option, err error) {
	id := fmt.Sprint(keys)
	if c.cache[id] == nil {
		c.cache[id], err = c.Store.MultiGetOption(ctx, keys)
	}
	return c.cache[id], err
}

// The controls share a cluster that has all features.
func TestControlChecksOfTheClusterCanFail(t *testing.T) {
	s := startSoak(t, harness.MachineBinary(t))
	s.enableFeatures(time.Hour)
	earlier := s.waitArchived()

	t.Log("a pause during which the clock keeps running")
	paused := s.choose(follower)
	require.ErrorIs(t, s.checkClockStops(paused, func() { s.freeze(paused) }), errClockRan)
	s.WaitHealthy()
	s.waitProgress()
	s.load.finish(s.Operator)

	for _, p := range s.load.protocols {
		t.Log("stale reads of a client of the protocol", p.name)
		conn, err := p.dial(s.load.endpoints.Load(), 0)
		require.NoError(t, err)
		defer conn.Close()
		stale := consistency.NewWorkload(workloadPrefix+p.name+"/", 1)
		store := cachingStore{conn, map[string][]command.Option{}}
		rng := rand.New(rand.NewPCG(1, 1))
		for range 500 {
			_, err := stale.Operate(store, 0, rng, operationTimeout)
			require.NoError(t, err)
		}
		require.ErrorIs(t, stale.Counters.Check(), consistency.ErrStaleRead)
		_, err = stale.Current().Check(s.Dir())
		require.ErrorIs(t, err, consistency.ErrNotLinearizable)
	}

	t.Log("a restore of an earlier instance")
	require.ErrorIs(t, readState(s.Operator).compare(s.restore("--to-instance", fmt.Sprint(earlier))), errStatesDiffer)

	user := &session{endpoints: s.load.endpoints.Load}
	defer user.disconnect()
	controlLeases(t, s, user)
	controlLock(t, user)
	controlLogins(t, s, user)
	controlManagedUser(t, user)

	t.Log("connections that are never closed")
	err := s.measureGrowth(0, func() {
		for range 10 {
			conn, err := s.load.endpoints.Load().dialGRPC(0)
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close() })
			_, err = conn.MultiGetOption(t.Context(), []string{counterPrefix})
			require.NoError(t, err)
		}
	})
	require.ErrorIs(t, err, errGrowth)
	for _, r := range resources {
		require.Regexp(t, s.Names()[0]+` went from \S+ to \S+ `+r.name, err.Error())
	}
}

func controlLeases(t *testing.T, s *soak, user *session) {
	ctx := t.Context()
	t.Log("a state that lacks a lease")
	without := readState(s.Operator)
	_, err := user.grant(ctx, time.Hour)
	require.NoError(t, err)
	require.ErrorIs(t, readState(s.Operator).compare(without), errStatesDiffer)

	t.Log("a lease that does not expire")
	l, err := user.grantWithKey(ctx, time.Hour)
	require.NoError(t, err)
	require.ErrorIs(t, l.waitExpired(ctx, renewInterval), errNeverEnded)

	t.Log("a lease that ends early")
	s.CallEtcd("a revocation", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: l.id})
		return err
	})
	require.ErrorIs(t, l.renew(ctx), errEndedEarly)
	require.ErrorIs(t, l.waitExpired(ctx, harness.Timeout), errEndedEarly)

	t.Log("a key that remains after its lease")
	s.MustRun("set", "--etcd", string(l.key), "value")
	require.ErrorIs(t, l.waitExpired(ctx, harness.Timeout), errKeyRemains)
}

func controlLock(t *testing.T, user *session) {
	t.Log("a lock that is taken from its holder")
	var g guarded
	key, token, err := g.acquire(t.Context(), user, time.Hour)
	require.NoError(t, err)
	require.NoError(t, user.unlock(t.Context(), key))
	_, _, err = g.acquire(t.Context(), user, time.Hour)
	require.ErrorIs(t, err, errTwoHolders)

	t.Log("a repeated fencing token")
	g.leave(token)
	require.ErrorIs(t, g.enter(token, time.Now().Add(time.Hour)), errFencingToken)
}

func controlLogins(t *testing.T, s *soak, user *session) {
	ctx := t.Context()
	t.Log("a password that is not refused")
	require.ErrorIs(t, user.checkRefused(ctx, loginPassword), errWrongPassword)

	t.Log("a token with too few roles, and one with too many")
	s.MustRun("role", "revoke", loginUser, "read", loginReadPrefix)
	require.ErrorIs(t, user.checkLogin(ctx), errWrongRoles)
	s.MustRun("role", "grant", loginUser, "write", loginReadPrefix)
	require.ErrorIs(t, user.checkLogin(ctx), errWrongRoles)

	t.Log("a lost password")
	s.MustRun("user", "passwd", loginUser, "--remove")
	require.ErrorIs(t, user.checkLogin(ctx), rpctypes.ErrGRPCAuthFailed)
}

func controlManagedUser(t *testing.T, client *session) {
	ctx := t.Context()
	u := newManagedUser(client)
	require.NoError(t, u.create(ctx))
	t.Log("a permission that is not granted")
	require.ErrorIs(t, u.checkWrite(ctx, nil), errWrongAccess)

	t.Log("a permission that is not revoked, and a user that is not deleted")
	require.NoError(t, u.grantPermission(ctx))
	require.ErrorIs(t, u.checkWrite(ctx, rpctypes.ErrGRPCPermissionDenied), errWrongAccess)
	require.ErrorIs(t, u.checkWrite(ctx, rpctypes.ErrGRPCInvalidAuthToken), errWrongAccess)
}

func TestControlWatchersDetectDroppedAndRepeatedEvents(t *testing.T) {
	const counter = counterPrefix + "0"
	put := func(revision int64, key string, version int64) *mvccpb.Event {
		return &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(key), Value: fmt.Append(nil, version), ModRevision: revision, Version: version}}
	}
	events := []*mvccpb.Event{put(1, counter, 1), put(2, "a", 1), put(2, "b", 1), put(3, counter, 2), put(4, "b", 2), put(5, counter, 3)}
	t.Run("etcd", func(t *testing.T) {
		requireEachEventMatters(t, events, map[string]string{counter: "3", "a": "1", "b": "2"}, (*watcher).receiveEtcd)
	})

	set := func(instance uint64, key, value string) client.Batch {
		return client.Batch{ResumeToken: client.ResumeToken{Instance: instance}, Changes: []client.Change{{Kind: client.ChangeSet, Key: key, Value: []byte(value)}}}
	}
	batches := []client.Batch{set(1, counter, "1"), set(2, "a", "1"), set(3, counter, "2"), set(4, counter, "3")}
	t.Run("native", func(t *testing.T) {
		requireEachEventMatters(t, batches, map[string]string{counter: "3", "a": "1"}, func(w *watcher, batches []client.Batch) error {
			for _, batch := range batches {
				if err := w.receiveNative(batch); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// requireEachEventMatters requires that a watcher accepts the events, but not if any one of them is
// dropped or repeated.
func requireEachEventMatters[E any](t *testing.T, events []E, stored map[string]string, receive func(*watcher, []E) error) {
	check := func(events []E) error {
		w := newWatcher("control", nil)
		if err := receive(w, events); err != nil {
			return err
		}
		return w.compare(stored)
	}
	require.NoError(t, check(events))
	for i, event := range events {
		require.ErrorIs(t, check(slices.Delete(slices.Clone(events), i, i+1)), errIncompleteWatch, "event %d was dropped", i)
		require.ErrorIs(t, check(slices.Insert(slices.Clone(events), i, event)), errIncompleteWatch, "event %d was repeated", i)
	}
}
