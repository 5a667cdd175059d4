package recovery

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// listedKeys implements KeySpace.
type listedKeys struct {
	revision int64
	leases   []mvcc.Lease
	entries  []mvcc.Entry
	policy   *auth.Policy
	bytes    int64
	saved    core.WallTime
	checkErr error
}

func (k listedKeys) Check(Progress) (int64, *auth.Policy, error) {
	return k.bytes, k.policy, k.checkErr
}

func (k listedKeys) SavedAt() core.WallTime { return k.saved }

func (k listedKeys) Save(to mvcc.Saver, _ Progress) error {
	if err := to.Revision(k.revision); err != nil {
		return err
	}
	for _, l := range k.leases {
		if err := to.Lease(l); err != nil {
			return err
		}
	}
	for _, e := range k.entries {
		if err := to.Entry(e); err != nil {
			return err
		}
	}
	return nil
}

var migrationTime = time.Date(2031, 5, 1, 0, 0, 0, 0, time.UTC)

func TestKeySpace_IsRestoredAcrossSeveralCheckpoints(t *testing.T) {
	keys := listedKeys{revision: 9, leases: []mvcc.Lease{{ID: 4, TTL: 60}}}
	value := make([]byte, 600<<10)
	for i := range 30 {
		keys.entries = append(keys.entries, mvcc.Entry{Key: fmt.Sprint(10 + i), Value: value, CreateRevision: 2, ModRevision: 9, Version: 3, Lease: 4})
	}
	for i := range 2048 { // several parts
		keys.entries = append(keys.entries, mvcc.Entry{Key: fmt.Sprint("small", i), CreateRevision: 2, ModRevision: 2, Version: 1})
	}
	_, r := restored(t, FromKeySpace(keys), migrationTime, false)
	require.EqualValues(t, len(keys.entries), r.Contents.MVCC.Keys)
	require.EqualValues(t, 1, r.Contents.MVCC.Leases)
	require.False(t, r.Contents.MVCC.Restoring)
	require.Equal(t, revisionAt(migrationTime), r.Contents.Revision)
	require.False(t, r.Contents.AheadOfClock)
}

func TestKeySpace_RoundTripsAddLittleToTheRevision(t *testing.T) {
	const bump = 1_000_000_000 // the value that etcd's documentation passes to etcdutl
	now := migrationTime
	revision := int64(5)
	for range 100 {
		saved := core.WallTimeOf(now)
		now = now.Add(time.Minute)
		_, r := restored(t, FromKeySpace(listedKeys{revision: revision, saved: saved}), now, false)
		require.Greater(t, r.Contents.Revision, revision+bump, "the source may have continued after the snapshot")
		require.Equal(t, revision > revisionAt(saved.Time()), r.Contents.AheadOfClock)
		_, again := restored(t, FromKeySpace(listedKeys{revision: revision, saved: saved}), now.Add(time.Second), false)
		require.GreaterOrEqual(t, again.Contents.Revision, r.Contents.Revision+revisionsPerSecond)
		revision = r.Contents.Revision + bump
	}
	require.Less(t, revision, revisionAt(now)+100*3*bump)
}

func TestKeySpace_ALaterRestoreContinuesHigherEvenOnceTheClockHasPassedItsRevision(t *testing.T) {
	keys := listedKeys{revision: revisionAt(migrationTime.Add(time.Hour)), saved: core.WallTimeOf(migrationTime)}
	previous := keys.revision
	for _, age := range []time.Duration{time.Second, 59 * time.Minute, 61 * time.Minute} {
		_, r := restored(t, FromKeySpace(keys), migrationTime.Add(age), false)
		require.Greater(t, r.Contents.Revision, previous, age)
		previous = r.Contents.Revision
	}
}

func TestKeySpace_KeepsItsUsersAndAddsAnAdminBesideThem(t *testing.T) {
	var off *auth.Policy
	for _, call := range []command.AuthCall{{Op: command.UserAdd, User: "app"}, {Op: command.UserAdd, User: "root"},
		{Op: command.UserGrantRole, User: "root", Role: auth.Root}} {
		var err error
		off, err = off.Apply(command.Anonymous, call)
		require.NoError(t, err)
	}
	on, err := off.WithAdmin("root")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		policy              *auth.Policy
		admin, initialAdmin string
		tls, noUsers        bool
		users               int // 0 if the restore is refused
		enforced            bool
	}{
		"on":                             {policy: on, tls: true, users: 2, enforced: true},
		"on, with a further admin":       {policy: on, admin: "operator", users: 3, enforced: true},
		"on, with an initial admin":      {policy: on, initialAdmin: "admin", users: 3, enforced: true},
		"on, with an existing admin":     {policy: on, admin: "root", users: 2, enforced: true},
		"on, with the name of a user":    {policy: on, admin: "app"},
		"on, without users":              {policy: on, noUsers: true},
		"off":                            {policy: off, users: 2},
		"off, without a decision":        {policy: off, tls: true},
		"off, accepted":                  {policy: off, tls: true, noUsers: true, initialAdmin: "admin", users: 2},
		"off, with an initial admin":     {policy: off, initialAdmin: "admin", users: 3, enforced: true},
		"off, with a user as that admin": {policy: off, initialAdmin: "app"},
	} {
		n := emptyNode(t)
		o := n.restoreOptions(FromKeySpace(listedKeys{revision: 5, policy: c.policy}))
		o.Admin = c.admin
		o.InitialAdmin = c.initialAdmin
		o.TLS = c.tls
		o.NoUsers = c.noUsers
		r, err := runRestore(o, migrationTime)
		if c.users == 0 {
			require.ErrorIs(t, err, ErrUsers, name)
			n.requireEmpty()
			continue
		}
		require.NoError(t, err, name)
		require.Equal(t, c.enforced, r.Contents.Enforced, name)
		require.GreaterOrEqual(t, r.Genesis.Version, byte(command.AuthCallSince), name)
		n.read(func(store *kvstore.Store, _ *kvstore.View, _ *tlog.Opened) {
			require.Equal(t, c.users, store.Policy().Len(), name)
			require.Equal(t, c.enforced, !store.Policy().Open(), name)
		})
	}
}

func TestKeySpace_InvalidDataLeavesNoFiles(t *testing.T) {
	valid := mvcc.Entry{Key: "k", CreateRevision: 2, ModRevision: 2, Version: 1}
	for name, keys := range map[string]listedKeys{
		"failed check":    {revision: 5, checkErr: errors.New("damaged")},
		"duplicated key":  {revision: 5, entries: []mvcc.Entry{valid, valid}},
		"future revision": {revision: 1, entries: []mvcc.Entry{valid}},
		"endless version": {revision: 5, entries: []mvcc.Entry{{Key: "k", CreateRevision: 2, ModRevision: 2, Version: 1 << 62}}},
		"lease 0":         {revision: 5, leases: []mvcc.Lease{{TTL: 5}}},
	} {
		n := emptyNode(t)
		_, err := runRestore(n.restoreOptions(FromKeySpace(keys)), migrationTime)
		require.Error(t, err, name)
		n.requireEmpty()
	}
}
