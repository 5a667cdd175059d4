package recovery

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// archiveWriter applies values to a store and archives each of them in a segment of its own.
type archiveWriter struct {
	t        *testing.T
	bucket   archive.Memory
	timeline int
	genesis  *core.Genesis
	store    *kvstore.Store
	end      archive.Position
}

var testFunctions = command.Functions{"audit": func(command.Tx, command.Option) (command.Option, error) { return command.None, nil }}

// newArchive returns an archive of the cluster oldCluster, whose first full backup follows the values.
func newArchive(t *testing.T, values ...core.Value) *archiveWriter {
	w := &archiveWriter{t: t, bucket: archive.Memory{}}
	w.genesis = &core.Genesis{ClusterID: clusterID, Cluster: oldCluster, Alpha: core.DefaultAlpha, Version: core.Version,
		Voters: []core.Voter{{Name: "old", Member: 1}}}
	w.openStore(simdisk.NewMem(0))
	require.NoError(t, w.store.Bind(core.Incarnation{2}))
	for _, v := range values {
		w.apply(v)
	}
	w.startTimeline()
	return w
}

func (w *archiveWriter) openStore(d disk.Disk) {
	store, err := kvstore.Open(kvstore.Options{Disk: d, Path: storePath, Functions: testFunctions})
	require.NoError(w.t, err)
	w.t.Cleanup(func() { require.NoError(w.t, store.Close()) })
	w.store = store
}

func (w *archiveWriter) apply(v core.Value) {
	_, err := core.ApplyValue(w.store, w.store.Applied()+1, v, false)
	require.NoError(w.t, err)
}

func (w *archiveWriter) startTimeline() {
	w.timeline++
	w.end = archive.Position{Point: archive.Point{Instance: w.store.Applied(), Clock: w.store.LogState().Clock}}
	start := archive.Start{Genesis: w.genesis, After: w.end}
	require.NoError(w.t, archive.Put(w.bucket, archive.TimelineName(w.timeline), start.Encode()))
	w.backUp()
}

// continueWith lets the cluster that was restored on n write the next timeline.
func (w *archiveWriter) continueWith(n *node, r *Restored) {
	w.genesis = r.Genesis
	w.openStore(n.store.Clone())
	w.startTimeline()
}

func (w *archiveWriter) export() core.Export {
	w.store.Freeze()
	require.NoError(w.t, w.store.FinishCheckpoint())
	return w.store.Export()
}

func (w *archiveWriter) backUp() {
	snapshot := w.export()
	defer snapshot.Close()
	e, err := archive.NewEncoder(snapshot, archive.Origin{Genesis: w.genesis, Bytes: w.store.CheckpointBytes()})
	require.NoError(w.t, err)
	var data []byte
	for piece, err := e.Next(); err != io.EOF; piece, err = e.Next() {
		require.NoError(w.t, err)
		data = append(data, piece...)
	}
	require.NoError(w.t, archive.Put(w.bucket, archive.BackupName(w.timeline, e.Info.Instance), data))
}

// commit archives the values and returns the last instance.
func (w *archiveWriter) commit(values ...core.Value) core.Instance {
	for _, v := range values {
		w.apply(v)
		s := archive.NewSegment(w.end, []core.Value{v}, "")
		require.NoError(w.t, archive.Put(w.bucket, archive.SegmentName(w.timeline, s.First()), s.Encode(w.timeline)))
		w.end = s.End
	}
	return w.end.Instance
}

// storeFile returns a disk with a backup in the form of a store file.
func (w *archiveWriter) storeFile() *simdisk.Mem {
	snapshot := w.export()
	defer snapshot.Close()
	d := simdisk.NewMem(0)
	require.NoError(w.t, kvstore.Copy{Disk: d, Path: "backup"}.Build(snapshot))
	return d
}

func (w *archiveWriter) at(target archive.Target) *Backup {
	c, err := archive.ReadCatalog(w.bucket)
	require.NoError(w.t, err)
	b, err := FromCatalog(c, target)
	require.NoError(w.t, err)
	return b
}

func (w *archiveWriter) latest() *Backup { return w.at(archive.Target{}) }

func emptyNode(t *testing.T) *node {
	return &node{t: t, name: "b", log: simdisk.NewMem(0), store: simdisk.NewMem(0), random: seeded(7)}
}

func (n *node) restoreOptions(b *Backup) RestoreOptions {
	return RestoreOptions{Backup: b, Files: n.files(), ClusterID: clusterID, Founder: "b",
		Store:  kvstore.Options{Functions: testFunctions, Cache: smallCache()},
		Voters: []core.Member{{Name: "c", Address: "at c", Witness: true}, {Name: "b", Address: "at b"}, {Name: "a", Address: "at a"}}}
}

func runRestore(o RestoreOptions, now time.Time) (_ *Restored, err error) {
	r, err := BeginRestore(o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	random := seeded(byte(now.Unix()))
	if err := r.Prepare(random); err != nil {
		return nil, err
	}
	return r.Commit(now, random)
}

// restored restores a backup on a new node.
func restored(t *testing.T, b *Backup, now time.Time, replace bool) (*node, *Restored) {
	t.Helper()
	n := emptyNode(t)
	o := n.restoreOptions(b)
	o.Replace = replace
	r, err := runRestore(o, now)
	require.NoError(t, err)
	return n, r
}

func (n *node) requireEmpty() {
	n.t.Helper()
	require.Empty(n.t, contents(n.t, n.log))
	require.Empty(n.t, contents(n.t, n.store))
}

func byRoot(updates ...command.Update) core.Value {
	for k, u := range updates {
		updates[k] = command.UpdateAs{User: "root", Update: u}
	}
	return batch(updates...)
}

func stamped(at time.Time, u command.Update) core.Value {
	return core.StampedBatch(core.WallTimeOf(at), [][]byte{command.Encode(u)})
}

var (
	addRoot  = command.AddUser{Name: "root"}
	addAlice = command.AddUser{Name: "alice"}
	tokenOf  = command.SetToken{User: "alice", Hash: []byte(strings.Repeat("t", command.TokenHashBytes))}
)

func TestRestore_KeepsTheStateAndTakesTheMembersFromTheConfiguration(t *testing.T) {
	fence := ballot(1 << 40) // far ahead of the clock
	w := newArchive(t, core.BarrierValue(fence, 7), batch(enableMVCC), byRoot(addRoot, addAlice, tokenOf))
	point := w.commit(byRoot(etcd(mvcc.Grant{ID: 7, TTL: 60}), etcd(mvcc.Put{Key: "lock", Lease: 7}), command.Set{Key: "k", Value: []byte("v")}))
	policy := w.store.Policy().Encode()
	w.commit(byRoot(command.Delete{Key: "k"}))

	n := emptyNode(t)
	o := n.restoreOptions(w.at(archive.Target{Instance: point}))
	o.Rule = core.RuleLocality
	r, err := runRestore(o, testTime)
	require.NoError(t, err)
	require.Equal(t, point, r.Point.Instance)
	require.Equal(t, map[string]string{"k": "v"}, n.keys())
	n.read(func(store *kvstore.Store, v *kvstore.View, opened *tlog.Opened) {
		require.Equal(t, policy, store.Policy().Encode())
		lease, err := mvcc.ReadLease(v.MVCC(), 7)
		require.NoError(t, err)
		require.Equal(t, "root", lease.Owner)
		require.True(t, store.LogState().Fence.Less(opened.Restored.Promised), "the fence would skip forwarded updates")

		g := opened.Restored.Genesis
		require.Equal(t, core.RuleLocality, g.Rule)
		require.Equal(t, []string{"a", "c"}, g.Returning)
		require.Empty(t, g.Ancestors)
		m := decoded(store.LogState().Setting).Members
		require.Equal(t, "at b", m.Voters[0].Address)
		require.Equal(t, []core.Member{
			{Name: "a", Address: "at a", EtcdID: m.ListedIDOf("a")},
			{Name: "c", Address: "at c", EtcdID: m.ListedIDOf("c"), Witness: true},
		}, m.Learners)
	})
}

func TestRestore_PassesTheBallotThatExpiresLeases(t *testing.T) {
	last := ballot(1 << 40)
	file := replica.File{Disk: newArchive(t, batch(enableMVCC), core.BarrierValue(last, 7)).storeFile(), Path: "backup"}
	b, err := FromStoreFile("old.db", file, archive.Target{})
	require.NoError(t, err)
	n, _ := restored(t, b, testTime, false)
	n.read(func(_ *kvstore.Store, _ *kvstore.View, opened *tlog.Opened) {
		require.True(t, last.Less(opened.Restored.Promised))
	})
}

// Each restore starts seconds after the one before, from the original or from a restored cluster.
func TestRestore_RepeatsNoRevision(t *testing.T) {
	now := testTime
	put := func() core.Value {
		now = now.Add(time.Second)
		return stamped(now, etcd(mvcc.Put{Key: "k"}))
	}
	w := newArchive(t, batch(enableMVCC), put())
	targets := []archive.Target{{Timeline: 1, Instance: 2}}
	var used int64
	for _, source := range []int{0, 0, 1, 1, 2, 2, 0, 4, 3} {
		now = now.Add(time.Second)
		n, r := restored(t, w.at(targets[source]), now, true)
		require.Greater(t, r.Contents.Revision, used)
		require.False(t, r.Contents.Repeatable)
		require.Equal(t, revisionAt(now), r.Contents.Revision, "a restore from a file would not know about this cluster")
		w.continueWith(n, r)
		targets = append(targets, archive.Target{Timeline: w.timeline, Instance: r.Point.Instance}, archive.Target{Timeline: w.timeline, Instance: w.commit(put())})
		w.commit(put(), put())
		used = r.Contents.Revision + 3
	}
}

func TestRestore_PassesTheRevisionsOfASuccessorWithAWrongClock(t *testing.T) {
	w := newArchive(t, batch(enableMVCC), stamped(testTime, etcd(mvcc.Put{Key: "k"})))
	n, ahead := restored(t, w.latest(), testTime.AddDate(1, 0, 0), true)
	w.continueWith(n, ahead)
	used := ahead.Contents.Revision + 1000
	for seconds := range time.Duration(2) {
		_, r := restored(t, w.at(archive.Target{Timeline: 1}), testTime.Add((1+seconds)*time.Second), false)
		require.Greater(t, r.Contents.Revision, used)
		used = r.Contents.Revision + 1000
	}
}

func TestRestore_ReplacesEveryClusterThatTheArchiveReveals(t *testing.T) {
	w := newArchive(t, set("k", "first"))
	point := w.commit(set("k", "second"))
	w.commit(set("k", "third"))
	n, intermediate := restored(t, w.latest(), testTime, true)
	w.continueWith(n, intermediate)

	_, r := restored(t, w.at(archive.Target{Timeline: 1, Instance: point}), testTime.Add(time.Second), true)
	require.Equal(t, oldCluster, r.Parent().Cluster)
	require.False(t, r.Parent().Lacks(point, set("k", "second")))
	require.True(t, r.Parent().Lacks(point+1, set("k", "third")))
	abandoned := r.Genesis.Ancestor(intermediate.Genesis.Cluster)
	require.NotNil(t, abandoned)
	require.True(t, abandoned.Lacks(point, set("k", "second")), "its nodes must keep their files")
	require.Len(t, r.Genesis.Ancestors, 2)
}

func TestRestore_ListsWhatWasRevokedAfterThePoint(t *testing.T) {
	read := command.Grant{Role: command.RoleRead, Prefix: "a/"}
	w := newArchive(t, byRoot(addRoot, addAlice, tokenOf, command.AddUser{Name: "bob"}, command.AddUser{Name: "carol"}, command.AddUser{Name: "dave"}))
	point := archive.Target{Timeline: 1, Instance: w.commit(byRoot(command.GrantRole{User: "alice", Grant: read}))}
	revokedAt := func() Revocations {
		_, r := restored(t, w.at(point), testTime, false)
		return r.Revocations
	}
	require.Equal(t, Revocations{Through: w.end.Point}, revokedAt())

	revoke := command.RevokeRole{User: "alice", Grant: read}
	w.commit(byRoot(revoke))
	w.backUp()
	removeDave := command.Encode(command.UpdateAs{User: "root", Update: command.RemoveUser{Name: "dave"}})
	w.commit(batch(command.UpdateAs{User: "alice", Update: command.RemoveUser{Name: "dave"}}), // denied
		core.BarrierValue(ballot(5), 7),
		core.ForwardedValue(ballot(4), 0, []core.ForwardedRun{{Origin: 1, First: 1, Count: 1}}, [][]byte{removeDave})) // fenced
	removedBob := w.commit(byRoot(command.RemoveUser{Name: "bob"}))
	// The successor has brought bob back, and revokes more.
	n, successor := restored(t, w.at(point), testTime, true)
	w.continueWith(n, successor)
	w.commit(byRoot(command.SetToken{User: "alice"}, command.RemoveUser{Name: "carol"}))
	want := []command.UserChange{revoke, command.SetToken{User: "alice"}, command.RemoveUser{Name: "bob"}, command.RemoveUser{Name: "carol"}}
	require.Equal(t, Revocations{Changes: want, Through: w.end.Point}, revokedAt())

	damaged := archive.SegmentName(1, removedBob)
	w.bucket[damaged] = w.bucket[damaged][:20]
	got := revokedAt()
	require.Len(t, got.Changes, 3)
	require.Len(t, got.Unknown, 1)
	require.Contains(t, got.Unknown[0], damaged)
}

func TestRestore_RequiresADecisionAboutABackupWithoutUsers(t *testing.T) {
	w := newArchive(t, set("k", "v"))
	open := archive.Target{Instance: w.commit(set("k", "w"))}
	w.commit(byRoot(addRoot))
	for name, c := range map[string]struct {
		target archive.Target
		admin  string
		none   bool
		users  int // -1 if the restore is refused
	}{
		"no decision":          {target: open, users: -1},
		"admin":                {target: open, admin: "operator", users: 1},
		"anonymous admin":      {target: open, admin: command.Anonymous, users: -1},
		"invalid admin":        {target: open, admin: "\n", users: -1},
		"no users":             {target: open, none: true},
		"users from the log":   {users: 1},
		"users are not erased": {none: true, users: -1},
	} {
		n := emptyNode(t)
		o := n.restoreOptions(w.at(c.target))
		o.TLS = true
		o.Admin = c.admin
		o.NoUsers = c.none
		r, err := runRestore(o, testTime)
		if c.users < 0 {
			require.ErrorIs(t, err, ErrUsers, name)
			n.requireEmpty()
			continue
		}
		require.NoError(t, err, name)
		require.Equal(t, c.users, r.Contents.Users, name)
		n.read(func(store *kvstore.Store, _ *kvstore.View, _ *tlog.Opened) {
			require.Equal(t, c.users, store.Policy().Len(), name)
			require.Equal(t, c.admin != "" || c.none, store.Policy().Require("operator", command.Grant{Role: command.RoleAdmin}) == nil, name)
		})
	}
}

func TestRestore_LeavesNoFileIfItIsRefused(t *testing.T) {
	many, _ := fill()
	w := newArchive(t, many)
	first := w.commit(batch(command.UserFunction{Name: "audit"}))
	w.commit(set("k", "v"))
	intact := maps.Clone(w.bucket)
	for name, c := range map[string]struct {
		damage func()
		change func(*node, *RestoreOptions)
		want   string
	}{
		"missing function": {change: func(_ *node, o *RestoreOptions) { o.Store.Functions = nil }, want: `"audit"`},
		"missing segment":  {damage: func() { delete(w.bucket, archive.SegmentName(1, first)) }, want: "missing"},
		"truncated backup": {damage: func() {
			name := archive.BackupName(1, 1)
			w.bucket[name] = w.bucket[name][:len(w.bucket[name])-1]
		}, want: archive.BackupName(1, 1)},
		"little space": {change: func(n *node, _ *RestoreOptions) { n.store.SetCapacity(8 << 10) }, want: "needs about 1 MiB"},
		"cancelled": {change: func(_ *node, o *RestoreOptions) {
			o.Progress = func(Step, int64, int64) error { return context.Canceled }
		}, want: "canceled"},
		"witness":       {change: func(_ *node, o *RestoreOptions) { o.Founder = "c" }, want: "witness"},
		"learner":       {change: func(_ *node, o *RestoreOptions) { o.Founder = "d" }, want: "learner"},
		"other cluster": {change: func(_ *node, o *RestoreOptions) { o.ClusterID = "other" }, want: "cluster_id"},
	} {
		w.bucket = maps.Clone(intact)
		n := emptyNode(t)
		o := n.restoreOptions(w.latest())
		o.Replace = true
		if c.damage != nil {
			c.damage()
		} else {
			c.change(n, &o)
		}
		_, err := runRestore(o, testTime)
		require.ErrorContains(t, err, c.want, name)
		n.requireEmpty()
	}
}

func TestRestore_RefusesDirectoriesThatHoldDataOrAreInUse(t *testing.T) {
	w := newArchive(t, set("k", "v"))
	used := newCluster(t, "b")[0]
	for _, n := range []*node{{log: used.log, store: simdisk.NewMem(0)}, {log: simdisk.NewMem(0), store: used.store}} {
		before := []map[string][]byte{contents(t, n.log), contents(t, n.store)}
		_, err := runRestore(n.restoreOptions(w.latest()), testTime)
		require.ErrorContains(t, err, "hold data")
		require.Equal(t, before, []map[string][]byte{contents(t, n.log), contents(t, n.store)})
	}
	n := emptyNode(t)
	first, err := BeginRestore(n.restoreOptions(w.latest()))
	require.NoError(t, err)
	require.NoError(t, first.Prepare(n.random))
	_, err = runRestore(n.restoreOptions(w.latest()), testTime)
	require.ErrorContains(t, err, "another restore is running")
	_, err = first.Commit(testTime, n.random)
	require.NoError(t, errors.Join(err, first.Close()))
	require.Equal(t, map[string]string{"k": "v"}, n.keys())
}

func TestRestore_ReplacesOnlyTheFilesOfANodeThatNeverJoined(t *testing.T) {
	w := newArchive(t, set("k", "v"))
	blank := emptyNode(t)
	blank.open(func(*tlog.Log, *tlog.Opened, *kvstore.Store) {})
	_, err := runRestore(blank.restoreOptions(w.latest()), testTime)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"k": "v"}, blank.keys())

	// This node has applied nothing either, but it has joined a cluster.
	joined := newCluster(t, "b")[0]
	_, err = runRestore(joined.restoreOptions(w.latest()), testTime)
	require.ErrorContains(t, err, "hold data")
}

func TestRestore_InitialAdminIsTheDefaultFirstUser(t *testing.T) {
	w := newArchive(t, set("k", "v"))
	o := emptyNode(t).restoreOptions(w.latest())
	o.TLS = true
	o.InitialAdmin = "root"
	o.NoUsers = true
	_, err := runRestore(o, testTime)
	require.ErrorIs(t, err, ErrUsers)
	o.NoUsers = false
	r, err := runRestore(o, testTime)
	require.NoError(t, err)
	require.Equal(t, "root", r.FirstAdmin)
	require.Equal(t, 1, r.Contents.Users)
}

func TestRestore_DecidesByTheEnforcementAtThePoint(t *testing.T) {
	w := newArchive(t, set("k", "v"))
	beforeUsers := w.commit(set("k", "w"))
	w.commit(byRoot(addRoot, addAlice))
	off := w.commit(byRoot(command.AuthCall{Op: command.AuthDisable}))
	w.commit(byRoot(command.AuthCall{Op: command.AuthEnable}))
	for _, point := range []core.Instance{beforeUsers, off} {
		o := emptyNode(t).restoreOptions(w.at(archive.Target{Instance: point}))
		o.TLS = true
		_, err := runRestore(o, testTime)
		require.ErrorIs(t, err, ErrUsers)
		o.NoUsers = true
		r, err := runRestore(o, testTime)
		require.NoError(t, err)
		require.False(t, r.Contents.Enforced)
		require.True(t, r.EnforcedLater)
	}

	o := emptyNode(t).restoreOptions(w.at(archive.Target{Instance: off}))
	o.Admin = "alice"
	_, err := runRestore(o, testTime)
	require.ErrorIs(t, err, ErrUsers)
	o.Admin = "operator"
	r, err := runRestore(o, testTime)
	require.NoError(t, err)
	require.True(t, r.Contents.Enforced)
	require.Equal(t, 3, r.Contents.Users)
}

func TestRestore_RefusesAStoreFileWithAnyDamagedPage(t *testing.T) {
	many, keys := fill()
	intact := newArchive(t, many, batch(enableMVCC, etcd(mvcc.Put{Key: "k"}))).storeFile()
	restore := func(d *simdisk.Mem) (*node, error) {
		n := emptyNode(t)
		b, err := FromStoreFile("old.db", replica.File{Disk: d, Path: "backup"}, archive.Target{})
		if err == nil {
			_, err = runRestore(n.restoreOptions(b), testTime)
		}
		return n, err
	}
	n, err := restore(intact)
	require.NoError(t, err)
	require.Equal(t, keys, n.keys())
	size := int64(len(contents(t, intact)["backup"]))
	for at := int64(12); at < size; at += 4096 {
		flipped := intact.Clone()
		require.NoError(t, flipped.Flip("backup", at, 1))
		truncated := intact.Clone()
		require.NoError(t, truncated.CutShort("backup", at))
		for _, d := range []*simdisk.Mem{flipped, truncated} {
			n, err := restore(d)
			require.ErrorContains(t, err, "old.db is damaged", "at byte %d", at)
			n.requireEmpty()
		}
	}
}

// interruptRestore runs a restore with a crash after every number of operations on either disk, and
// reports the states that a kill or a power loss can leave.
func interruptRestore(t *testing.T, original *node, backup func() *Backup, check func(*node)) {
	for _, failing := range []func(*node) *simdisk.Mem{func(n *node) *simdisk.Mem { return n.log }, func(n *node) *simdisk.Mem { return n.store }} {
		for operations, done := 0, false; !done; operations++ {
			n := original.clone()
			failing(n).FailAfter(operations)
			r, err := BeginRestore(n.restoreOptions(backup()))
			if err == nil {
				err = r.Prepare(n.random)
			}
			if err == nil {
				_, err = r.Commit(testTime, n.random)
			}
			done = err == nil
			if !done {
				require.ErrorIs(t, err, disk.ErrCrashed)
			}
			n.log.Crash()
			n.store.Crash()
			for _, log := range n.log.Images(3, false) {
				for _, store := range n.store.Images(2, false) {
					image := *n
					image.log = log.Clone()
					image.store = store
					check(&image)
				}
			}
			check(n)
		}
	}
}

func TestRestore_CanBeRepeatedAfterACrashAndNeverStartsHalfDone(t *testing.T) {
	w := newArchive(t, set("k", "first"))
	w.commit(set("k", "second"))
	w.commit(set("k", "third"))
	at := func(i core.Instance) func() *Backup {
		return func() *Backup { return w.at(archive.Target{Instance: i}) }
	}
	outcomes := map[string]int{}
	var committed *node
	check := func(n *node) {
		started := n.clone()
		resumed, err := Resume(started.files(), n.random)
		_, repeatErr := runRestore(n.clone().restoreOptions(at(3)()), testTime)
		switch {
		case err != nil:
			require.ErrorIs(t, err, ErrRestoreInterrupted)
			outcomes["refuses to start"]++
		case len(contents(t, n.log))+len(contents(t, n.store)) == 0:
			outcomes["not begun"]++
		case resumed != nil:
			require.Contains(t, []string{"first", "second"}, started.keys()["k"])
			outcomes["resumed"]++
			committed = n.clone()
		default:
			require.Contains(t, []string{"first", "second"}, started.keys()["k"])
			require.ErrorContains(t, repeatErr, "start the node")
			outcomes["complete"]++
			return
		}
		_, err = runRestore(n.restoreOptions(at(3)()), testTime)
		require.NoError(t, err)
		require.Equal(t, map[string]string{"k": "third"}, n.keys())
	}
	interruptRestore(t, emptyNode(t), at(2), check)
	require.Len(t, outcomes, 4)
	// The restore that discards an interrupted one may be interrupted too.
	interruptRestore(t, committed, at(1), check)
}

func TestRestorePermit_RefusesToDisturbARunningCluster(t *testing.T) {
	w := newArchive(t, set("k", "v"))
	n, successor := restored(t, w.latest(), testTime, true)
	w.continueWith(n, successor)
	voter := func(name string) Response {
		return Response{Node: name, Cluster: oldCluster.String(), Votes: true, Majority: 2}
	}
	for name, c := range map[string]struct {
		responses     []Response
		copy, replace bool // whether each is permitted
	}{
		"silence":                 {nil, true, true},
		"empty nodes":             {[]Response{{Node: "a"}, {Node: "c"}}, true, true},
		"a minority":              {[]Response{voter("a"), voter("a")}, false, true},
		"a majority":              {[]Response{voter("a"), voter("c")}, false, false},
		"a master":                {[]Response{{Node: "a", Cluster: oldCluster.String(), Serving: true}}, false, false},
		"a master of a successor": {[]Response{{Node: "a", Cluster: successor.Genesis.Cluster.String(), Serving: true}}, false, false},
		"a node of a successor":   {[]Response{{Node: "a", Cluster: successor.Genesis.Cluster.String()}}, false, true},
		"an unrelated node":       {[]Response{{Node: "a", Cluster: "12345678"}}, false, false},
	} {
		for _, replace := range []bool{false, true} {
			o := emptyNode(t).restoreOptions(w.at(archive.Target{Timeline: 1}))
			o.Replace = replace
			r, err := BeginRestore(o)
			require.NoError(t, err)
			require.Equal(t, replace && c.replace || !replace && c.copy, r.Permit(c.responses) == nil, "%s, replace %v", name, replace)
			require.NoError(t, r.Close())
		}
	}
}

// file returns a full backup as a single file.
func (w *archiveWriter) file(timeline int, i core.Instance) *Backup {
	data := w.bucket[archive.BackupName(timeline, i)]
	c, err := archive.SingleBackup(archive.Object{Name: "file"}, func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil })
	require.NoError(w.t, err)
	b, err := FromCatalog(c, archive.Target{})
	require.NoError(w.t, err)
	return b
}

func (w *archiveWriter) catalog() *archive.Catalog {
	c, err := archive.ReadCatalog(w.bucket)
	require.NoError(w.t, err)
	return c
}

func TestRestore_OfAFileConsultsTheArchive(t *testing.T) {
	w := newArchive(t, byRoot(addRoot, addAlice))
	n, successor := restored(t, w.latest(), testTime, true)
	w.continueWith(n, successor)
	removeAlice := command.RemoveUser{Name: "alice"}
	w.commit(stamped(testTime.Add(time.Minute), command.UpdateAs{User: "root", Update: removeAlice}))

	b := w.file(1, 1)
	require.True(t, b.Consult(w.catalog()))
	later, found := b.LaterPoint()
	require.True(t, found)
	require.Equal(t, w.end.Point, later)
	n, r := restored(t, b, testTime.Add(time.Hour), true)
	require.NotNil(t, r.Genesis.Ancestor(successor.Genesis.Cluster))
	require.Equal(t, Revocations{Changes: []command.UserChange{removeAlice}, Through: later}, r.Revocations)

	// The newest timeline has brought alice back.
	w.continueWith(n, r)
	latest := w.latest()
	require.Len(t, latest.Warnings(), 1)
	require.Contains(t, latest.Warnings()[0], "--history 2")
	_, r = restored(t, latest, testTime.Add(2*time.Hour), true)
	require.Len(t, r.Revocations.Unknown, 1)
	require.Contains(t, r.Revocations.Unknown[0], "history 2")
}

func TestRestore_OfAFileLearnsNothingFromAnOlderOrUnrelatedArchive(t *testing.T) {
	w := newArchive(t, byRoot(addRoot))
	older, err := archive.ReadCatalog(maps.Clone(w.bucket))
	require.NoError(t, err)
	i := w.commit(byRoot(addAlice))
	w.backUp()
	b := w.file(1, i)
	require.True(t, b.Consult(older))
	_, found := b.LaterPoint()
	require.False(t, found)
	_, r := restored(t, b, testTime, true)
	require.Empty(t, r.Revocations.Changes)
	require.NotEmpty(t, r.Revocations.Unknown)

	n, clone := restored(t, w.latest(), testTime, false)
	w.bucket = archive.Memory{}
	w.continueWith(n, clone)
	require.False(t, w.file(2, clone.Point.Instance).Consult(older))
}
