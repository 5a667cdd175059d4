package kvstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// randomLog returns a log of batches, with occasional requested freeze points, barriers, waivers
// and malformed entries.
func randomLog(rng *rand.Rand, length int) []core.Value {
	var log []core.Value
	key := func() string { return fmt.Sprintf("%c%c%d", "ab"[rng.IntN(2)], "xyz"[rng.IntN(3)], rng.IntN(9)) }
	for i := range length {
		switch rng.IntN(20) {
		case 0:
			log = append(log, core.CheckpointValue(uint64(i)))
		case 1:
			log = append(log, core.BarrierValue(core.Ballot{Round: uint64(i)}, 0))
		case 2:
			log = append(log, core.WaiverValue(core.Waiver{Datacentre: key(), Waived: rng.IntN(3) > 0}))
		case 3:
			log = append(log, core.Value{core.KindCheckpoint, 1}, core.Value{99})
		default:
			log = append(log, randomBatch(rng, key))
		}
	}
	return log
}

func randomBatch(rng *rand.Rand, key func() string) core.Value {
	var updates [][]byte
	for range 1 + rng.IntN(4) {
		var u command.Update
		switch rng.IntN(8) {
		case 0:
			u = command.DeletePrefix{Prefix: key()[:1+rng.IntN(2)]}
		case 1:
			u = command.Replace{Key: key()}
		case 2:
			u = seq(set(key(), "s"), command.DeletePrefix{Prefix: key()[:2]}, set(key(), "t"), del(key()))
		default:
			u = set(key(), fmt.Sprint(rng.IntN(1000)))
		}
		updates = append(updates, command.Encode(u))
	}
	return core.EncodeBatch(updates)
}

// milestone is the expected state of a store after an instance.
type milestone struct {
	chain    Chain
	counters [2]uint64
	setting  string
	content  Digest
	keys     uint64
	mvcc     mvccMilestone
	results  string
}

func milestoneOf(t *testing.T, s *Store, results []any) milestone {
	v := view(s)
	defer v.Release()
	require.NoError(t, v.Check())
	keys, content, err := v.Scan()
	require.NoError(t, err)
	return milestone{chain: s.Chain(), counters: [2]uint64{s.counters.entries, s.counters.bytes},
		setting: string(s.LogState().Setting),
		content: content, keys: keys, mvcc: mvccMilestoneOf(t, s, v), results: fmt.Sprint(results)}
}

// undisturbed returns the milestones and the digests of a store in memory.
func undisturbed(t *testing.T, log []core.Value) (miles []milestone, marks map[core.Digest]bool) {
	s := New(Options{CheckpointEntries: 12, CheckpointBytes: 300})
	marks = map[core.Digest]bool{}
	for _, v := range log {
		results, err := core.ApplyValue(s, s.Applied()+1, slices.Clone(v), true)
		require.NoError(t, err)
		miles = append(miles, milestoneOf(t, s, results))
		for _, m := range s.Digests() {
			marks[m] = true
		}
	}
	return miles, marks
}

// disturbed applies a log while the node crashes and loses power at any disk operation, and
// restarts from its newest checkpoint.
type disturbed struct {
	t        *testing.T
	rng      *rand.Rand
	disk     *simdisk.Mem
	store    *Store
	log      []core.Value
	miles    []milestone
	marks    map[core.Digest]bool // of content: instance and sum
	restarts int
}

func (d *disturbed) open() {
	for {
		s, err := Open(Options{Disk: d.disk, Path: "n.db", CheckpointEntries: 12, CheckpointBytes: 300})
		if err == nil {
			err = s.Bind(ownIncarnation)
		}
		if err == nil {
			d.store = s
			break
		}
		require.ErrorIs(d.t, err, disk.ErrCrashed)
		d.crash()
	}
	at := d.store.Applied()
	if at > 0 {
		want := d.miles[at-1]
		want.results = fmt.Sprint([]any(nil))
		require.Equal(d.t, want, milestoneOf(d.t, d.store, nil))
	}
}

func (d *disturbed) crash() {
	d.restarts++
	d.disk.FailAfter(-1)
	if d.rng.IntN(2) == 0 {
		d.disk.Crash()
	} else {
		d.disk.PowerLoss(func(simdisk.Op) simdisk.Fate {
			return simdisk.Fate{Kind: []simdisk.FateKind{simdisk.Lost, simdisk.Kept}[d.rng.IntN(2)]}
		})
	}
	if d.restarts < 40 {
		d.disk.FailAfter(d.rng.IntN(20))
	}
}

// slice runs a slice, and returns false if the node is down afterwards.
func (d *disturbed) slice() bool {
	slice := d.store.NextSlice(true)
	if slice == nil {
		return true
	}
	slice.Run()
	if d.disk.Crashed() {
		return false
	}
	require.NoError(d.t, d.store.FinishSlice(slice))
	return true
}

func (d *disturbed) step() bool {
	s := d.store
	i := s.Applied() + 1
	results, err := core.ApplyValue(s, i, slices.Clone(d.log[i-1]), true)
	if errors.Is(err, disk.ErrCrashed) {
		return false
	}
	require.NoError(d.t, err)
	want := d.miles[i-1]
	require.Equal(d.t, want, milestoneOf(d.t, s, results), "instance %d", i)
	for range d.rng.IntN(3) {
		if !d.slice() {
			return false
		}
	}
	for _, m := range s.Digests() {
		switch m.Kind {
		case core.DigestChain:
			require.True(d.t, d.marks[m], "chain mark of %d", m.Instance)
		case core.DigestContent:
			at := d.miles[m.Instance-1]
			require.Equal(d.t, contentSum(at.keys, at.content, at.mvcc.inDigest()), m.Sum, "content mark of %d", m.Instance)
			chain := at.chain.digest(m.Instance)
			require.True(d.t, d.marks[chain], "instance %d is no freeze point", m.Instance)
		}
	}
	return true
}

// The test applies random logs on a node that is killed or loses power at any disk operation,
// including during a restart. The node replays the log from its checkpoint. After each instance, it
// must have the same chain, results, counters, setting, contents and digests as a node that never
// failed.
func TestRestart_ContinuesWithTheSameState(t *testing.T) {
	restarts := 0
	seeds := uint64(40)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 3))
			d := &disturbed{t: t, rng: rng, disk: simdisk.NewMem(0), log: randomLog(rng, 150)}
			if seed%2 == 1 {
				d.log = withMVCC(rng, d.log[:90])
			}
			d.miles, d.marks = undisturbed(t, d.log)
			d.disk.FailAfter(rng.IntN(20))
			d.open()
			for int(d.store.Applied()) < len(d.log) {
				if !d.step() {
					d.crash()
					d.open()
				}
			}
			restarts += d.restarts
			d.disk.FailAfter(-1)
			settle(d.store)
			require.NoError(t, d.store.Close())
			report, err := tree.Check(d.disk, "n.db", nil)
			require.NoError(t, err)
			require.True(t, report.Clean(), "%+v", report.Findings)
		})
	}
	require.Greater(t, restarts, 300*int(seeds)/40, "crashes")
}

// A freeze at the host's request is not a freeze point, so it changes no counter and no digest.
func TestCleanStop_LeavesNothingToReplay(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{CheckpointEntries: 100, CheckpointBytes: 1000})
	applyValue(s, core.EncodeBatch(encodeSets([]string{"a", "b"})))
	require.True(t, s.Dirty())
	before := milestoneOf(t, s, nil)
	for range 2 {
		require.True(t, s.Freeze())
		require.EqualValues(t, 1, s.Immutable())
		require.False(t, s.Freeze())
		settle(s)
	}
	newest, older := s.Checkpoints()
	require.EqualValues(t, []core.Instance{1, 1}, []core.Instance{newest, older})
	require.False(t, s.Freeze(), "both checkpoints are of the present state")
	require.Zero(t, s.Immutable())
	require.True(t, s.Dirty(), "there was no freeze point")
	require.Empty(t, s.Digests())
	require.NoError(t, s.Close())

	d.Crash()
	s = onDisk(d, Options{CheckpointEntries: 100, CheckpointBytes: 1000})
	require.EqualValues(t, 1, s.Applied())
	require.Equal(t, before, milestoneOf(t, s, nil))
	require.True(t, s.Dirty())
	require.Empty(t, s.Digests())
	require.True(t, s.Freeze(), "the checkpoints are those of an earlier process")
	settle(s)
	require.False(t, s.Freeze())
	require.False(t, New(Options{}).Freeze())
}

// TestBind_RefusesTheStoreOfAnotherLog moves a store beside another log.
func TestBind_RefusesTheStoreOfAnotherLog(t *testing.T) {
	d := simdisk.NewMem(0)
	require.NoError(t, onDisk(d, Options{}).Close())
	s, err := Open(Options{Disk: d, Path: "node.db"})
	require.NoError(t, err)
	require.ErrorIs(t, s.Bind(core.Incarnation{9}), ErrForeign)
	require.NoError(t, s.Bind(ownIncarnation))
}

// TestReset_KeepsTheOldFile discards a state.
func TestReset_KeepsTheOldFile(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{})
	for range 10 {
		apply(s, encodeSets([]string{"a", "b"}))
	}
	settle(s)
	old := view(s)
	applyValue(s, core.CheckpointValue(1))
	require.NoError(t, s.Reset("odd-7"))
	require.Zero(t, s.Applied())
	require.Zero(t, keyCount(view(s)))
	require.Equal(t, Chain{}, s.Chain())
	require.Empty(t, s.Digests())
	require.False(t, s.Dirty())
	require.NoError(t, old.Check())
	require.Equal(t, 2, keyCount(old))
	old.Release()
	applyValue(s, core.EncodeBatch(encodeSets([]string{"c"})))
	require.NoError(t, s.Bind(ownIncarnation))
	require.NoError(t, s.Close())

	evidence, err := Open(Options{Disk: d, Path: "node.db.odd-7"})
	require.NoError(t, err)
	require.Equal(t, 2, keyCount(view(evidence)))
	again, err := Open(Options{Disk: d, Path: "node.db"})
	require.NoError(t, err)
	require.NoError(t, again.Bind(ownIncarnation))
	require.Zero(t, again.Applied())
}

// The reset can therefore be retried.
func TestReset_OnAFullDiskChangesNothing(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{})
	apply(s, encodeSets([]string{"a", "b"}))
	d.SetCapacity(d.Used() + tree.PageSize)
	require.ErrorIs(t, s.Reset("odd-1"), disk.ErrFull)
	require.EqualValues(t, 1, s.Applied())
	require.Equal(t, 2, keyCount(view(s)))
	d.SetCapacity(0)
	require.NoError(t, s.Reset("odd-1"))
	require.Zero(t, s.Applied())
}

func TestKeep_RefusesABackupAndAStateThatNamesNoCluster(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{})
	applyValue(s, core.Value{core.KindNoop})
	require.ErrorIs(t, s.Keep(core.Incarnation{}), ErrForeign)
	g := core.Genesis{Cluster: core.Incarnation{7}, Version: core.Version, Voters: []core.Voter{{Name: "n", Member: 1}}}
	m := g.Membership()
	m.Instance = 2
	applyValue(s, core.MembersValue(0, m))
	require.ErrorIs(t, s.Keep(core.Incarnation{8}), ErrForeign)
	require.ErrorIs(t, s.Bind(core.Incarnation{9}), ErrForeign)
	require.NoError(t, s.Keep(g.Cluster))
	s.owner.incarnation = core.Incarnation{}
	require.ErrorContains(t, s.Keep(g.Cluster), "is a backup")
}
