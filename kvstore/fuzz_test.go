package kvstore

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// FuzzStateMachine runs sequences of commands with extreme values through Validate and Apply, for both
// key spaces. No sequence may stop a store, make the etcd key space inconsistent, or make a store
// that checkpoints and restarts differ from one that does neither.
//
// Each byte of the input selects one step, and the seed selects the values in the steps. Without
// -fuzz, go test runs only the seed corpus.
func FuzzStateMachine(f *testing.F) {
	seeds := uint64(60)
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 1))
		steps := make([]byte, 60)
		for i := range steps {
			steps[i] = byte(rng.Uint32())
		}
		f.Add(seed, steps)
	}
	f.Fuzz(func(t *testing.T, seed uint64, steps []byte) {
		m := newFuzzedMachine(t, seed)
		for _, step := range steps[:min(len(steps), maxFuzzSteps)] {
			m.step(step)
		}
		m.endAllLeases()
		m.reopen()
	})
}

const maxFuzzSteps = 200

// fuzzedMachine applies one log to a store in memory and to a store on a disk.
type fuzzedMachine struct {
	t         *testing.T
	rng       *rand.Rand
	generator mvcctest.Generator
	opts      Options

	memory, durable *Store
	disk            *simdisk.Mem
	log             []core.Value

	now      core.Time
	ballot   core.Ballot
	revision int64
}

func newFuzzedMachine(t *testing.T, seed uint64) *fuzzedMachine {
	m := &fuzzedMachine{t: t, rng: rand.New(rand.NewPCG(seed, 0)), opts: functions(), disk: simdisk.NewMem(0), now: 1}
	m.generator = mvcctest.Generator{Below: m.rng.IntN, Master: true}
	m.opts.CheckpointEntries = oneOf[uint64](m.rng, 5, 50, 1000)
	m.opts.CheckpointBytes = 1 << 20
	m.opts.Cache = tree.NewCache(1 << 20)
	m.opts.ChangeFeedBytes = 1 << 16
	m.opts.Revisions = lessor.Retention{Age: oneOf(m.rng, time.Second, time.Hour), Bytes: oneOf[int64](m.rng, 1, 1<<20)}
	m.memory = New(m.opts)
	m.durable = onDisk(m.disk, m.opts)
	m.elect()
	if m.oneIn(2) {
		m.restore()
	} else if !m.oneIn(10) {
		m.submit(enableRevisions)
	}
	return m
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func (m *fuzzedMachine) oneIn(n int) bool { return m.rng.IntN(n) == 0 }

func example[T any](m *fuzzedMachine, g *rapid.Generator[T]) T { return g.Example(m.rng.IntN(1 << 30)) }

func (m *fuzzedMachine) step(step byte) {
	switch step % 24 {
	case 0:
		m.submit(envelope(mvcc.Put{Key: oneOf(m.rng, "a", "b", "c", "k"), Lease: m.rng.Int64N(3)}))
	case 1, 2:
		m.submit(example(m, anyUpdate(2)), example(m, anyUpdate(2)))
	case 3:
		write := command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleWrite, Prefix: oneOf(m.rng, "", "a")}}
		m.submit(command.AddUser{Name: "root"}, command.AddUser{Name: "alice"}, write, example(m, anyUserChange))
	case 4, 5, 6:
		m.runLeaderTasks()
	case 7:
		m.elect()
	case 8:
		m.apply(core.VersionValue(core.Version))
	case 9:
		m.checkpoint()
	case 10:
		m.reopen()
	case 11:
		m.installSnapshot()
	case 12:
		m.submit(envelope(distorted(m, mvcc.Grant{ID: m.rng.Int64N(4), TTL: 2})))
	case 13:
		m.submit(envelope(mvcc.Compact{Revision: m.revision - m.rng.Int64N(3)}))
	case 14:
		m.submit(distorted(m, command.RevokeLeases{User: oneOf(m.rng, "root", "alice")}))
	default:
		var batch []command.Update
		for range 1 + m.rng.IntN(4) {
			batch = append(batch, envelope(distorted(m, m.generator.Update())))
		}
		m.submit(batch...)
	}
}

// distorted returns v, or a copy in which some numbers and strings have extreme values. It uses
// reflection, so that it also covers fields that are added later.
func distorted[T any](m *fuzzedMachine, v T) T {
	if m.oneIn(2) {
		m.distort(reflect.ValueOf(&v).Elem(), oneOf(m.rng, 3, 10, 30))
	}
	return v
}

func (m *fuzzedMachine) distort(v reflect.Value, rarity int) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			m.distort(v.Field(i), rarity)
		}
	case reflect.Interface:
		inner := reflect.New(v.Elem().Type()).Elem()
		inner.Set(v.Elem())
		m.distort(inner, rarity)
		v.Set(inner)
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[[]byte]() {
			if m.oneIn(rarity) {
				v.SetBytes(make([]byte, oneOf(m.rng, 0, 1281, 4097, 33_000)))
			}
			return
		}
		for i := range v.Len() {
			m.distort(v.Index(i), rarity)
		}
	default:
		if m.oneIn(rarity) {
			m.setExtreme(v)
		}
	}
}

func (m *fuzzedMachine) setExtreme(v reflect.Value) {
	switch v.Kind() {
	case reflect.Int64:
		limit := oneOf(m.rng, 0, m.revision, mvcc.MaxTTL, mvcc.MaxRestoredRevision, math.MaxInt64, math.MaxInt64)
		v.SetInt(limit + oneOf[int64](m.rng, -1, 0, 0, 1)) // MaxInt64 + 1 is MinInt64
	case reflect.Uint8:
		v.SetUint(oneOf[uint64](m.rng, 0, 5, 6, 255))
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.String:
		v.SetString(strings.Repeat(oneOf(m.rng, "\x00", "\xff"), oneOf(m.rng, 0, 1, 1, 2, 2, 513, 4097, mvcc.MaxKeyBytes)))
	default:
		m.t.Fatalf("no extreme values are defined for %v", v.Type())
	}
}

// restore starts both stores with a small key space, as if they had been restored from a backup.
func (m *fuzzedMachine) restore() {
	m.applyBatch([][]byte{command.Encode(enableRevisions)})
	if m.oneIn(5) {
		setRecords(m.t, m.memory, highestVersion)
		setRecords(m.t, m.durable, highestVersion)
	} else {
		m.restoreParts()
	}
	// These records are not in the log, so no restart may begin before them.
	m.submit(command.Nop{})
	settle(m.durable)
	m.checkpoint()
}

func (m *fuzzedMachine) restoreParts() {
	revision := oneOf[int64](m.rng, 9, 1000, mvcc.MaxRestoredRevision)
	owner := oneOf(m.rng, "", "root", "alice")
	content := mvcc.Part{Revision: revision, Leases: []mvcc.Lease{{ID: 1, TTL: 2, Owner: owner}, {ID: 2, TTL: 5}}}
	for _, key := range []string{"a", "b", "c"} {
		e := mvcc.Entry{Key: key, CreateRevision: 2, ModRevision: 3, Version: 2, Lease: m.rng.Int64N(3)}
		if m.oneIn(8) {
			e.Version = oneOf(m.rng, revision-1, math.MaxInt64)
		}
		content.Entries = append(content.Entries, e)
	}
	// If the content is refused, the last part finishes the restore without it.
	for _, p := range []mvcc.Part{distorted(m, content), {Revision: revision, Last: !m.oneIn(10)}} {
		restore := func(space mvcc.Space) error { return mvcc.Restore(space, p) }
		require.Equal(m.t, m.memory.editMVCC(restore), m.durable.editMVCC(restore))
	}
}

func (m *fuzzedMachine) checkpoint() {
	m.apply(core.CheckpointValue(uint64(len(m.log))))
	settle(m.durable)
}

var allKeys = mvcc.Span{Key: "\x00", End: mvcc.NoEnd}

// submit applies the updates that a node admits as one batch.
func (m *fuzzedMachine) submit(updates ...command.Update) {
	var batch [][]byte
	for _, u := range updates {
		user := "root"
		if m.oneIn(8) {
			user = oneOf(m.rng, "alice", "bob", command.Anonymous)
		}
		encoded := command.Encode(command.UpdateAs{User: user, Update: u})
		if m.memory.Validate(encoded) == nil {
			m.memory.Grows(encoded)
			batch = append(batch, encoded)
		}
	}
	m.applyBatch(batch)
}

func (m *fuzzedMachine) applyBatch(batch [][]byte) { m.apply(core.EncodeBatch(batch)) }

func (m *fuzzedMachine) elect() {
	m.ballot.Round++
	m.apply(core.BarrierValue(m.ballot, 7))
	m.durable.lessor.Lead(m.now, m.ballot)
}

// runLeaderTasks lets time pass, renews a lease, and applies the updates that the master proposes.
func (m *fuzzedMachine) runLeaderTasks() {
	tasks := m.durable.LeaderTasks()
	m.now = m.now.Add(oneOf(m.rng, 0, time.Second, 3*time.Second, 2*time.Hour))
	query := lessor.Query{ID: m.rng.Int64N(4), KeepAlive: true, Policy: m.durable.fingerprints.of(m.durable.Policy())}
	tasks.Query(m.now, query.Encode())
	for round := 0; tasks.Due() <= m.now; round++ {
		require.Less(m.t, round, 20, "the master's updates do not finish its tasks")
		m.applyBatch(tasks.Updates(m.now))
	}
}

// endAllLeases expires every lease, which must be possible whatever is attached to it.
func (m *fuzzedMachine) endAllLeases() {
	for _, l := range m.query(mvcc.ListLeases{}).Leases {
		expire := mvcc.Encode(mvcc.Expire{Leases: []mvcc.LeaseRef{l.Ref()}})
		m.applyBatch([][]byte{command.Encode(command.MVCCUpdate{Request: expire, Ballot: lessor.BallotBytes(m.ballot)})})
	}
	require.Empty(m.t, m.query(mvcc.ListLeases{}).Leases)
}

func (m *fuzzedMachine) apply(v core.Value) {
	m.log = append(m.log, v)
	require.Equal(m.t, m.applyTo(m.memory, v), m.applyTo(m.durable, v), "instance %d", len(m.log))
	require.Equal(m.t, m.memory.Chain(), m.durable.Chain(), "instance %d", len(m.log))
	for range m.rng.IntN(3) {
		runSlice(m.durable)
	}
	m.checkEtcdKeySpace()
}

func (m *fuzzedMachine) applyTo(s *Store, v core.Value) (results []any) {
	results, err := core.ApplyValue(s, s.Applied()+1, slices.Clone(v), true)
	require.NoError(m.t, err)
	for i, r := range results {
		if _, isMVCC := r.(mvcc.Result); !isMVCC {
			results[i] = fmt.Sprint(ResultOf(r))
		}
	}
	s.lessor.Observe(m.now)
	return results
}

// reopen restarts the durable store from its last checkpoint.
func (m *fuzzedMachine) reopen() {
	require.NoError(m.t, m.durable.Close())
	m.durable = onDisk(m.disk, m.opts)
	m.catchUp()
}

// installSnapshot replaces the durable store by one that starts from its last checkpoint.
func (m *fuzzedMachine) installSnapshot() {
	settle(m.durable)
	export := m.durable.Export()
	if export == nil {
		return
	}
	export.Close()
	m.disk = simdisk.NewMem(0)
	next := onDisk(m.disk, m.opts)
	adopt(m.t, m.durable, next)
	m.durable = next
	m.catchUp()
}

func (m *fuzzedMachine) catchUp() {
	m.durable.lessor.Observe(m.now)
	for _, v := range m.log[m.durable.Applied():] {
		m.applyTo(m.durable, v)
	}
	require.Equal(m.t, milestoneOf(m.t, m.memory, nil), milestoneOf(m.t, m.durable, nil))
	m.elect()
}

// query returns the zero Result while the etcd key space is disabled.
func (m *fuzzedMachine) query(q mvcc.Request) mvcc.Result {
	v := view(m.durable)
	defer v.Release()
	if v.MVCC() == nil {
		return mvcc.Result{}
	}
	result := mvcc.Query(v.MVCC(), q, math.MaxInt)
	require.NotContains(m.t, []mvcc.Error{mvcc.ErrUnreadable, mvcc.ErrInconsistent}, result.Refusal, "%+v", q)
	return result
}

// checkEtcdKeySpace checks that the revision never decreases, that queries and watches work, and
// that the counters and the leases agree with the keys.
func (m *fuzzedMachine) checkEtcdKeySpace() {
	v := view(m.durable)
	defer v.Release()
	if v.MVCC() == nil {
		return
	}
	counters, err := mvcc.ReadCounters(v.MVCC())
	require.NoError(m.t, err)
	require.GreaterOrEqual(m.t, counters.Revision, m.revision)
	require.GreaterOrEqual(m.t, counters.HistoryBytes, int64(0))
	watcher := mvcc.Watcher{Span: allKeys, Previous: true, Cursor: m.revision - m.rng.Int64N(4)}
	m.revision = counters.Revision
	m.generator.Revision = counters.Revision
	for _, w := range []mvcc.Watcher{watcher, {Span: allKeys, Cursor: distorted(m, m.revision)}} {
		_, err = w.Next(v.MVCC(), mvcc.QuietRange{}, math.MaxInt)
		require.NoError(m.t, err)
	}
	m.query(distorted(m, m.generator.Query()))
	if counters.Restoring {
		return
	}
	entries := m.query(mvcc.Range{Span: allKeys}).Entries
	leases := m.query(mvcc.ListLeases{}).Leases
	require.EqualValues(m.t, len(entries), counters.Keys)
	require.EqualValues(m.t, len(leases), counters.Leases)
	m.checkOwners(v.MVCC(), leases)
	for _, l := range leases {
		var attached []mvcc.Entry
		var bytes int
		entries = slices.DeleteFunc(entries, func(e mvcc.Entry) bool {
			if e.Lease == l.ID {
				attached = append(attached, mvcc.Entry{Key: e.Key})
				bytes += len(e.Key) + len(e.Value)
			}
			return e.Lease == l.ID
		})
		require.Equal(m.t, attached, m.query(mvcc.GetLease{ID: l.ID, Keys: true}).Entries)
		require.EqualValues(m.t, len(attached), l.Keys)
		require.EqualValues(m.t, bytes, l.Bytes)
	}
	for _, e := range entries {
		require.Zero(m.t, e.Lease, "the lease of key %q does not exist", e.Key)
	}
}

func (m *fuzzedMachine) checkOwners(r mvcc.Reader, leases []mvcc.Lease) {
	want := map[string]int64{}
	for _, l := range leases {
		want[l.Owner]++
	}
	delete(want, "")
	got := map[string]int64{}
	require.NoError(m.t, mvcc.EachOwner(r, func(owner string, leases int64) bool {
		got[owner] = leases
		return true
	}))
	require.Equal(m.t, want, got)
}
