package recovery

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

const (
	clusterID = "ricky"
	storePath = "node.db"
)

var (
	oldCluster = core.Incarnation{9}
	testTime   = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
)

func seeded(seed byte) func([]byte) {
	source := rand.NewChaCha8([32]byte{seed})
	return func(b []byte) { _, _ = source.Read(b) }
}

// node writes the files of one node. The log and the store are on separate disks.
type node struct {
	t          *testing.T
	name       string
	log, store *simdisk.Mem
	random     func([]byte)
	state      core.HardState
	values     []core.Value // values[k] is the latest value of instance k+1
}

// newCluster returns the voters of a bootstrapped cluster, one for each letter of names.
func newCluster(t *testing.T, names string) (nodes []*node) {
	g := &core.Genesis{ClusterID: clusterID, Cluster: oldCluster, Alpha: core.DefaultAlpha, Version: core.Version}
	for k, name := range strings.Split(names, "") {
		n := &node{t: t, name: name, log: simdisk.NewMem(0), store: simdisk.NewMem(0), random: seeded(name[0])}
		n.state.Promised = ballot(1)
		n.open(func(_ *tlog.Log, opened *tlog.Opened, _ *kvstore.Store) {
			g.Voters = append(g.Voters, core.Voter{Name: name, Seat: core.Seat(k), Member: core.MemberID(k + 1), Incarnation: opened.Incarnation})
		})
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.open(func(l *tlog.Log, _ *tlog.Opened, _ *kvstore.Store) {
			n.append(l, 1, core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, g)})
		})
	}
	return nodes
}

func ballot(round uint64) core.Ballot { return core.Ballot{Round: round, Member: 1} }

func (n *node) files() replica.Files {
	return replica.Files{Log: n.log, LogDir: ".", Stores: []replica.File{{Disk: n.store, Path: storePath}}}
}

func (n *node) clone() *node {
	c := *n
	c.log = n.log.Clone()
	c.store = n.store.Clone()
	return &c
}

// open opens the files as a starting node does.
func (n *node) open(use func(*tlog.Log, *tlog.Opened, *kvstore.Store)) {
	n.t.Helper()
	store, err := kvstore.Open(kvstore.Options{Disk: n.store, Path: storePath, Cache: smallCache()})
	require.NoError(n.t, err)
	o := tlog.Options{ClusterID: clusterID, Node: n.name, Rand: n.random, TLogMaxEntries: 4}
	o.SetStateMachine(store)
	l, opened, err := tlog.Open(n.log, o)
	require.NoError(n.t, err)
	require.NoError(n.t, store.Bind(opened.Incarnation))
	use(l, opened, store)
	require.NoError(n.t, l.Close())
	require.NoError(n.t, store.Close())
}

func (n *node) append(l *tlog.Log, pos core.Position, r core.Record) {
	l.Append([]core.Record{r}, n.state, pos)
	for _, next := range []func() *tlog.SyncJob{l.NextSync, l.NextSyncMarker} {
		j := next()
		j.Run()
		_, err := l.FinishSync(j)
		require.NoError(n.t, err)
	}
}

// accept writes values for consecutive instances, and marks them as chosen if commit is set.
func (n *node) accept(from core.Instance, round uint64, commit bool, values ...core.Value) {
	n.values = append(n.values[:from-1:from-1], values...)
	n.state.Promised = ballot(round)
	n.open(func(l *tlog.Log, _ *tlog.Opened, _ *kvstore.Store) {
		for k, v := range values {
			i := from + core.Instance(k)
			if commit {
				n.state.Commit = i
			}
			n.append(l, core.Position(k+1), core.Record{Kind: core.RecordAccepted, Instance: i, Ballot: ballot(round), Bytes: v})
		}
	})
}

func (n *node) commit(values ...core.Value) {
	n.accept(n.state.Commit+1, n.state.Promised.Round, true, values...)
}

// checkpoint applies all chosen values and writes the given number of checkpoints.
func (n *node) checkpoint(count int) {
	n.open(func(_ *tlog.Log, _ *tlog.Opened, store *kvstore.Store) {
		for i := store.Applied() + 1; i <= n.state.Commit; i++ {
			_, err := core.ApplyValue(store, i, n.values[i-1], false)
			require.NoError(n.t, err)
		}
		for range count {
			store.Freeze()
			require.NoError(n.t, store.FinishCheckpoint())
		}
	})
}

// collapse writes both checkpoints and removes all entries from the log.
func (n *node) collapse() {
	n.checkpoint(2)
	n.open(func(l *tlog.Log, _ *tlog.Opened, store *kvstore.Store) {
		j := l.NextInstall(store.Applied(), store.LogState().Setting)
		j.Run()
		require.NoError(n.t, l.FinishInstall(j))
	})
	n.open(func(*tlog.Log, *tlog.Opened, *kvstore.Store) {})
}

// contents returns all files of a disk.
func contents(t *testing.T, d *simdisk.Mem) map[string][]byte {
	names, err := d.List(".")
	require.NoError(t, err)
	all := map[string][]byte{}
	for _, name := range names {
		f, err := d.Open(name)
		require.NoError(t, err)
		size, err := f.Size()
		require.NoError(t, err)
		all[name] = make([]byte, size)
		_, _ = f.ReadAt(all[name], 0)
		require.NoError(t, f.Close())
	}
	return all
}

// corrupt flips a bit wherever text occurs on a disk.
func corrupt(t *testing.T, d *simdisk.Mem, text string) {
	found := false
	for name, b := range contents(t, d) {
		for at := bytes.LastIndex(b, []byte(text)); at >= 0; at = bytes.LastIndex(b[:at], []byte(text)) {
			require.NoError(t, d.Flip(name, int64(at), 1))
			found = true
		}
	}
	require.True(t, found, "%q is not on the disk", text)
}

func batch(updates ...command.Update) core.Value {
	var encoded [][]byte
	for _, u := range updates {
		encoded = append(encoded, command.Encode(u))
	}
	return core.EncodeBatch(encoded)
}

func set(key, value string) core.Value { return batch(command.Set{Key: key, Value: []byte(value)}) }

func etcd(r mvcc.Request) command.Update { return command.MVCCUpdate{Request: mvcc.Encode(r)} }

var enableMVCC = command.EnableFeature{Name: command.FeatureRevisions}

const manyKeys = 400

func keyOf(k int) string   { return fmt.Sprintf("key%04d", k) }
func valueOf(k int) string { return fmt.Sprintf("value%04d%080d", k, 0) }

// fill returns a batch that sets enough keys for a dozen pages, and the resulting keys.
func fill() (core.Value, map[string]string) {
	var updates []command.Update
	keys := map[string]string{}
	for k := range manyKeys {
		updates = append(updates, command.Set{Key: keyOf(k), Value: []byte(valueOf(k))})
		keys[keyOf(k)] = valueOf(k)
	}
	return batch(updates...), keys
}

func optionsFor(nodes ...*node) Options {
	o := Options{ClusterID: clusterID, Survivor: core.Member{Name: nodes[0].name}}
	for _, n := range nodes {
		o.Sources = append(o.Sources, Source{Label: n.name, Files: n.files()})
	}
	return o
}

// voiding returns the options that recover n without the entry of instance i.
func voiding(n *node, i core.Instance) Options {
	o := optionsFor(n)
	return Options{ClusterID: o.ClusterID, Survivor: o.Survivor, Sources: o.Sources, Skip: []Span{{i, i}}}
}

func examine(t *testing.T, o Options) *Plan {
	t.Helper()
	p, err := Examine(o)
	require.NoError(t, err)
	t.Cleanup(p.Close)
	return p
}

func execute(t *testing.T, o Options) *Result {
	t.Helper()
	result, err := examine(t, o).Execute(testTime, seeded(1))
	require.NoError(t, err)
	return result
}

// read checks that the node starts in a recovered cluster with an intact store, and passes that store
// to use.
func (n *node) read(use func(*kvstore.Store, *kvstore.View, *tlog.Opened)) {
	n.t.Helper()
	report, err := tree.Check(n.store, storePath, nil)
	require.NoError(n.t, err)
	require.Empty(n.t, report.Findings)
	n.open(func(_ *tlog.Log, opened *tlog.Opened, store *kvstore.Store) {
		g := opened.Restored.Genesis
		require.NotEqual(n.t, oldCluster, g.Cluster)
		require.Equal(n.t, g.Cluster, store.Cluster())
		require.Equal(n.t, opened.Incarnation, g.Voters[0].Incarnation)
		require.False(n.t, opened.StoreKept)
		require.Equal(n.t, store.Applied(), opened.Restored.Commit)
		v := store.View().(*kvstore.View)
		defer v.Release()
		use(store, v, opened)
	})
}

// keys returns the native keys of a recovered node.
func (n *node) keys() map[string]string {
	n.t.Helper()
	keys := map[string]string{}
	n.read(func(_ *kvstore.Store, v *kvstore.View, _ *tlog.Opened) {
		require.NoError(n.t, v.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) { keys[key] = string(value) }))
	})
	return keys
}

// smallCache returns a page cache for one store. The crash tests open thousands of stores, and
// would spend most of their time allocating caches of the default size.
func smallCache() *tree.Cache { return tree.NewCache(64 << 10) }
