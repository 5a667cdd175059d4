package recovery

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestExecute_KeepsAcceptedEntriesAndTheOldFiles(t *testing.T) {
	a := newCluster(t, "abc")[0]
	a.commit(set("stored", "1"))
	a.checkpoint(1)
	a.commit(set("chosen", "2"))
	a.accept(3, 1, false, set("accepted", "3"))
	old := []map[string][]byte{contents(t, a.log), contents(t, a.store)}

	p := examine(t, optionsFor(a))
	_, err := p.Rehearse(p.Through)
	require.NoError(t, err)
	require.Equal(t, []Accepted{{Instance: 3, Ballot: ballot(1), Updates: 1, Nodes: []string{"a"}}}, p.Undecided)
	require.False(t, p.Complete())
	require.True(t, p.OthersFormMajority())
	require.Equal(t, old, []map[string][]byte{contents(t, a.log), contents(t, a.store)}, "a rehearsal must not write")

	result := execute(t, optionsFor(a))
	require.Equal(t, map[string]string{"stored": "1", "chosen": "2", "accepted": "3"}, a.keys())
	require.EqualValues(t, 2, result.Genesis.Ancestor(oldCluster).Certain)
	require.Equal(t, []string{"b", "c"}, result.Genesis.Returning)
	for k, d := range []*simdisk.Mem{a.log, a.store} {
		for name, b := range old[k] {
			require.Equal(t, b, contents(t, d)[name+result.Suffix], name)
		}
	}
}

func TestComplete_HoldsIfNoMajorityLacksTheSources(t *testing.T) {
	for _, c := range []struct {
		voters   string
		sources  int
		complete bool
	}{{"a", 1, true}, {"ab", 1, true}, {"abc", 1, false}, {"abc", 2, true}, {"abcde", 2, false}} {
		nodes := newCluster(t, c.voters)[:c.sources]
		nodes[0].commit(set("k", "v"))
		require.Equal(t, c.complete, examine(t, optionsFor(nodes...)).Complete(), "%+v", c)
	}
}

func TestExecute_MovesRevisionsLeaseIDsAndTermsPastThoseOfAnEarlierRecovery(t *testing.T) {
	original := newCluster(t, "abc")[0]
	original.commit(core.BarrierValue(ballot(1), 7), batch(enableMVCC),
		batch(command.UpdateAs{User: "root", Update: command.AddUser{Name: "root"}}),
		batch(command.UpdateAs{User: "root", Update: etcd(mvcc.Grant{ID: 7, TTL: 60})}),
		batch(command.UpdateAs{User: "root", Update: etcd(mvcc.Put{Key: "lock", Lease: 7})}))
	var revision int64
	var round uint64
	leases := map[int64]bool{}
	for _, now := range []time.Time{testTime, testTime.Add(time.Second)} {
		a := original.clone()
		_, err := examine(t, optionsFor(a)).Execute(now, seeded(1))
		require.NoError(t, err)
		a.read(func(store *kvstore.Store, v *kvstore.View, opened *tlog.Opened) {
			require.True(t, store.Policy().HasRole("root"))
			lease, err := mvcc.ReadLease(v.MVCC(), 7)
			require.NoError(t, err)
			require.Equal(t, "root", lease.Owner)
			got := mvcc.Query(v.MVCC(), mvcc.Range{Span: mvcc.Span{Key: "lock"}}, 1<<20)
			require.EqualValues(t, 2, got.Entries[0].ModRevision)
			require.Greater(t, got.Revision, revision+10_000)
			require.Greater(t, opened.Restored.Promised.Round, round+2)
			revision = got.Revision
			round = opened.Restored.Promised.Round
			require.Equal(t, mvcc.ErrCompacted, mvcc.Query(v.MVCC(), mvcc.Range{Span: mvcc.Span{Key: "lock"}, Revision: revision - 1}, 1<<20).Refusal)

			results, err := core.ApplyValue(store, store.Applied()+1,
				batch(command.UpdateAs{User: "root", Update: etcd(mvcc.Grant{TTL: 60})}), true)
			require.NoError(t, err)
			id := results[0].(mvcc.Result).Leases[0].ID
			require.False(t, leases[id], "a lease ID is reused")
			leases[id] = true
		})
	}
}

// The lost part of the log may have enabled the MVCC store and used its revisions.
func TestExecute_RaisesTheFirstRevisionOfADisabledMVCCStore(t *testing.T) {
	a := newCluster(t, "abc")[0]
	a.commit(set("k", "v"))
	execute(t, optionsFor(a))
	floor := revisionAt(testTime)
	_, err := examine(t, optionsFor(a)).Execute(time.Unix(0, 0), seeded(2))
	require.NoError(t, err)
	floor += revisionMargin // the second recovery cannot rely on the clock
	a.read(func(store *kvstore.Store, v *kvstore.View, _ *tlog.Opened) {
		require.Nil(t, v.MVCC())
		results, err := core.ApplyValue(store, store.Applied()+1,
			batch(enableMVCC, etcd(mvcc.Put{Key: "lock"}), enableMVCC), true)
		require.NoError(t, err)
		require.Equal(t, floor+1, results[1].(mvcc.Result).Revision)
		store.Freeze()
		require.NoError(t, store.FinishCheckpoint())
		contents, err := ContentsOf(store, testTime)
		require.NoError(t, err)
		require.Equal(t, floor+1, contents.MVCC.Revision)
		require.Equal(t, floor, contents.MVCC.Compacted)
		require.Greater(t, contents.MVCC.Grants, int64(revisionMargin))
	})
}

func TestNextRevision_FollowsTheClockAndStaysExactInLua(t *testing.T) {
	origin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	hourAgo := core.WallTimeOf(testTime.Add(-time.Hour))
	const hour = 3600 * 100_000
	for name, c := range map[string]struct {
		old        int64
		reached    core.WallTime
		now        time.Time
		want       int64
		repeatable bool
	}{
		"right clock":                {5, 0, origin.Add(24 * time.Hour), 24 * hour, false},
		"recovered an hour ago":      {revisionAt(testTime) - hour, hourAgo, testTime, revisionAt(testTime), false},
		"clock at the epoch":         {5, 0, time.Unix(0, 0), 1_000_000_005, true},
		"clock a century ahead":      {5, 0, origin.AddDate(100, 0, 0), 1_000_000_005, true},
		"clock behind the log":       {revisionAt(testTime) - 2*hour, hourAgo, testTime.Add(-61 * time.Minute), revisionAt(testTime) - 2*hour + 1_000_000_000, true},
		"ahead, and time is unknown": {1 << 52, 0, testTime, 1<<52 + 1_000_000_000 + revisionAt(testTime), false},
		"in microseconds":            {origin.UnixMicro(), 0, testTime, testTime.UnixMicro(), false},
		"ahead, and time is known":   {1 << 52, hourAgo, testTime, 1<<52 + 1_000_000_000 + hour, false},
	} {
		revision, repeatable := nextRevision(c.old, c.reached, c.now)
		require.Equal(t, c.want, revision, name)
		require.Equal(t, c.repeatable, repeatable, name)
	}
}

func TestExecute_RaisesTheTermIfTheClockIsWrong(t *testing.T) {
	a := newCluster(t, "a")[0]
	a.accept(1, 77, true, set("k", "v"))
	_, err := examine(t, optionsFor(a)).Execute(time.Unix(0, 0), seeded(1))
	require.NoError(t, err)
	a.read(func(_ *kvstore.Store, _ *kvstore.View, opened *tlog.Opened) {
		require.Greater(t, opened.Restored.Promised.Round, uint64(77))
	})
}

func TestExecute_MergesLogsByHighestBallot(t *testing.T) {
	nodes := newCluster(t, "abcde")
	a, b := nodes[0], nodes[1]
	a.commit(set("one", "1"))
	a.accept(2, 1, false, set("two", "abandoned"), set("three", "3"))
	b.commit(set("one", "1"))
	b.accept(2, 2, false, set("two", "2"))
	before := contents(t, b.log)
	execute(t, optionsFor(a, b))
	require.Equal(t, map[string]string{"one": "1", "two": "2", "three": "3"}, a.keys())
	require.Equal(t, before, contents(t, b.log))
}

func TestExamine_NeverLetsALowerBallotStandInForALostValue(t *testing.T) {
	t.Run("damaged", func(t *testing.T) {
		nodes := newCluster(t, "abc")
		nodes[0].accept(1, 1, false, set("k", "abandoned"))
		nodes[1].accept(1, 2, false, set("k", "acknowledged"))
		corrupt(t, nodes[1].log, "acknowledged")
		require.Equal(t, []Span{{1, 1}}, examine(t, optionsFor(nodes[:2]...)).Unreadable)
	})
	t.Run("collapsed", func(t *testing.T) {
		nodes := newCluster(t, "abc")
		nodes[0].accept(1, 1, false, set("k", "abandoned"))
		nodes[1].accept(1, 2, true, set("k", "acknowledged"))
		nodes[1].collapse()
		nodes[1].store = simdisk.NewMem(0)
		require.Equal(t, []Span{{1, 1}}, examine(t, optionsFor(nodes[:2]...)).Unreadable)
	})
	t.Run("in a missing file", func(t *testing.T) {
		a := newCluster(t, "abc")[0]
		noops := slices.Repeat([]core.Value{voided}, 12)
		a.accept(1, 1, false, set("k", "abandoned"), voided, voided, voided, voided)
		a.accept(1, 2, false, append([]core.Value{set("k", "acknowledged")}, noops...)...)
		removeFileWith(t, a.log, "acknowledged")
		require.EqualValues(t, 1, examine(t, optionsFor(a)).Unreadable[0].From)
	})
}

func removeFileWith(t *testing.T, d *simdisk.Mem, text string) {
	for name, b := range contents(t, d) {
		if strings.Contains(string(b), text) {
			require.NoError(t, d.Remove(name))
		}
	}
}

func TestExamine_RefusesConflictingBranches(t *testing.T) {
	for name, diverge := range map[string]func(n *node){
		"in the logs":   func(n *node) { n.commit(set("k", n.name)) },
		"in the stores": func(n *node) { n.commit(set("k", n.name)); n.collapse() },
		"in the lineage": func(n *node) {
			n.commit(core.BarrierValue(ballot(1), uint32(n.name[0])))
			if n.name == "b" {
				n.commit(voided)
			}
			n.collapse()
		},
	} {
		nodes := newCluster(t, "abc")[:2]
		for _, n := range nodes {
			n.commit(set("common", "v"))
			diverge(n)
		}
		_, err := Examine(optionsFor(nodes...))
		require.ErrorIs(t, err, ErrConflict, name)
	}
}

func TestExamine_RefusesTheFilesOfAnotherCluster(t *testing.T) {
	nodes := newCluster(t, "ab")
	for _, n := range nodes {
		n.commit(set("k", "v"))
	}
	execute(t, optionsFor(nodes[1]))
	_, err := Examine(optionsFor(nodes...))
	require.ErrorIs(t, err, ErrConflict)
}

func TestExecute_VoidsADamagedEntryOnlyOnRequest(t *testing.T) {
	nodes := newCluster(t, "abc")[:2]
	for _, n := range nodes {
		n.commit(set("before", "1"), set("damaged", "2"), set("after", "3"))
	}
	a := nodes[0]
	corrupt(t, a.log, "damaged")

	merged := a.clone()
	execute(t, optionsFor(merged, nodes[1]))
	require.Len(t, merged.keys(), 3)

	o := optionsFor(a)
	_, err := examine(t, o).Execute(testTime, seeded(1))
	require.ErrorIs(t, err, ErrConsent)
	o = voiding(a, 4)
	_, err = Examine(o)
	require.ErrorContains(t, err, "cannot skip instance 4")
	o = voiding(a, 2)
	result := execute(t, o)
	require.Equal(t, map[string]string{"before": "1", "after": "3"}, a.keys())
	require.Equal(t, []core.Instance{2}, result.Genesis.Ancestor(oldCluster).Skipped)
}

func TestExecute_NamesAnEntryThatCannotBeApplied(t *testing.T) {
	a := newCluster(t, "a")[0]
	a.commit(batch(command.UserFunction{Name: "missing"}), set("after", "2"))
	before := contents(t, a.store)
	o := optionsFor(a)
	_, err := examine(t, o).Execute(testTime, seeded(1))
	var failure *ApplyError
	require.ErrorAs(t, err, &failure)
	require.EqualValues(t, 1, failure.Instance)
	require.Equal(t, before, contents(t, a.store))
	o = voiding(a, 1)
	execute(t, o)
	require.Equal(t, map[string]string{"after": "2"}, a.keys())
}

func TestExecute_NeedsOnlyOneOfLogAndStore(t *testing.T) {
	original := newCluster(t, "a")[0]
	m := core.Membership{Cluster: oldCluster, Instance: 1, Voters: []core.Member{{Name: "a", ID: 1}}, LastID: 1}
	original.commit(core.MembersValue(0, m), set("one", "1"))
	shortLog := original.log.Clone()
	original.commit(set("two", "2"))
	original.checkpoint(1)
	for name, lose := range map[string]func(n *node){
		"no log":    func(n *node) { n.log = simdisk.NewMem(0) },
		"short log": func(n *node) { n.log = shortLog },
		"no ID":     func(n *node) { require.NoError(t, n.log.Remove("ID")) },
		"no store":  func(n *node) { n.store = simdisk.NewMem(0) },
		"bad page":  func(n *node) { corrupt(t, n.store, "two") },
	} {
		a := original.clone()
		lose(a)
		require.NotNil(t, execute(t, optionsFor(a)).Genesis.Ancestor(oldCluster), name)
		require.Equal(t, map[string]string{"one": "1", "two": "2"}, a.keys(), name)
	}
	original.collapse()
	original.store = simdisk.NewMem(0)
	_, err := Examine(optionsFor(original))
	require.ErrorContains(t, err, "no store is usable")
}

func TestExecute_UsesAndKeepsTheStoreOfAnInterruptedRepair(t *testing.T) {
	a := newCluster(t, "a")[0]
	a.commit(set("k", "v"))
	a.collapse()
	require.NoError(t, a.store.Rename(storePath, storePath+kvstore.NewSuffix))
	before := contents(t, a.store)

	b := &node{t: t, name: "b", log: simdisk.NewMem(0), store: simdisk.NewMem(0), random: seeded(2)}
	execute(t, optionsFor(b, a))
	require.Equal(t, map[string]string{"k": "v"}, b.keys())
	require.Equal(t, before, contents(t, a.store))

	result := execute(t, optionsFor(a))
	require.Equal(t, map[string]string{"k": "v"}, a.keys())
	require.Equal(t, before[storePath+kvstore.NewSuffix], contents(t, a.store)[storePath+result.Suffix])
}

func TestExecute_FillsEmptyDirectoriesFromACopy(t *testing.T) {
	b := newCluster(t, "abc")[1]
	b.commit(set("k", "v"))
	a := &node{t: t, name: "a", log: simdisk.NewMem(0), store: simdisk.NewMem(0), random: seeded(2)}
	execute(t, optionsFor(a, b))
	require.Equal(t, map[string]string{"k": "v"}, a.keys())
}

// The second store is at an older instance. Its stale page must not be copied before the log has
// brought it up to date.
func TestExecute_TakesEachKeyRangeFromAStoreAtTheSameInstance(t *testing.T) {
	nodes := newCluster(t, "abc")[:2]
	a, b := nodes[0], nodes[1]
	filling, want := fill()
	for _, n := range nodes {
		n.commit(filling)
		n.collapse()
		n.commit(set(keyOf(101), "changed"), batch(command.Delete{Key: keyOf(102)}), batch(command.DeletePrefix{Prefix: "key009"}), set("key0100+", "added"))
	}
	maps.DeleteFunc(want, func(key, _ string) bool { return key == keyOf(102) || strings.HasPrefix(key, "key009") })
	want[keyOf(101)] = "changed"
	want["key0100+"] = "added"
	a.collapse()
	corrupt(t, a.store, valueOf(100))
	corrupt(t, b.store, valueOf(300))
	require.Len(t, examine(t, optionsFor(a)).Losses, 1)
	execute(t, optionsFor(a, b))
	require.Equal(t, want, a.keys())
}

func TestExecute_DropsExactlyTheListedKeysOnRequest(t *testing.T) {
	a := newCluster(t, "a")[0]
	filling, want := fill()
	a.commit(filling, set("large", strings.Repeat("x", 9000)+"middle"+strings.Repeat("x", 9000)))
	a.collapse()
	a.commit(set("later", "v"))
	want["later"] = "v"
	corrupt(t, a.store, valueOf(100))
	corrupt(t, a.store, "middle")
	o := optionsFor(a)
	p := examine(t, o)
	require.ErrorIs(t, p.Consented(), ErrConsent)
	require.Len(t, p.Losses, 2)
	require.True(t, p.Losses[1].Single())
	maps.DeleteFunc(want, func(key, _ string) bool { return p.Losses[0].Contains(key) })
	require.Len(t, want, manyKeys+1-int(p.Losses[0].Keys))
	o.DropUnreadable = true
	execute(t, o)
	require.Equal(t, want, a.keys())
}

// Whichever page of the store is lost, the etcd key space must stay consistent. Otherwise revoking a
// lease would stop every node of the recovered cluster.
func TestExecute_LeavesAConsistentMVCCStoreAfterTheLossOfAnyPage(t *testing.T) {
	original := newCluster(t, "a")[0]
	updates := []command.Update{enableMVCC}
	const leases = 100
	for k := range leases {
		updates = append(updates, etcd(mvcc.Grant{ID: int64(k + 1), TTL: 60}), etcd(mvcc.Put{Key: keyOf(k), Value: []byte(valueOf(k)), Lease: int64(k + 1)}))
	}
	original.commit(core.BarrierValue(ballot(1), 7), batch(updates...))
	original.collapse()
	original.commit(batch(etcd(mvcc.Revoke{ID: 50})))
	damaged, orphans := 0, 0
	for off := 100; off < len(contents(t, original.store)[storePath]); off += 4096 {
		a := original.clone()
		require.NoError(t, a.store.Flip(storePath, int64(off), 1))
		o := optionsFor(a)
		o.DropUnreadable = true
		damaged += len(examine(t, o).Losses)
		orphans += len(execute(t, o).Orphans)
		a.read(func(store *kvstore.Store, v *kvstore.View, _ *tlog.Opened) {
			counters, err := mvcc.ReadCounters(v.MVCC())
			require.NoError(t, err)
			require.Len(t, mvcc.Query(v.MVCC(), mvcc.Range{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}}, 1<<20).Entries, int(counters.Keys))
			for k := range leases {
				_, err := core.ApplyValue(store, store.Applied()+1, batch(etcd(mvcc.Revoke{ID: int64(k + 1)})), false)
				require.NoError(t, err)
			}
			c, err := ContentsOf(store, testTime)
			require.NoError(t, err)
			require.Equal(t, []int64{0, 0}, []int64{c.MVCC.Keys, c.MVCC.Leases}, "offset %d", off)
		})
	}
	require.Greater(t, damaged, 3)
	require.Positive(t, orphans)
}

func TestExecute_ChangesNothingIfTheDiskIsFull(t *testing.T) {
	a := newCluster(t, "a")[0]
	filling, _ := fill()
	a.commit(filling)
	a.collapse()
	before := []map[string][]byte{contents(t, a.log), contents(t, a.store)}
	a.store.SetCapacity(a.store.Used() * 3 / 2)
	_, err := examine(t, optionsFor(a)).Execute(testTime, seeded(1))
	require.ErrorIs(t, err, disk.ErrFull)
	require.Equal(t, before, []map[string][]byte{contents(t, a.log), contents(t, a.store)})
}

// After a crash at any operation on either disk, and a power loss that keeps any part of the unsynced
// operations, a starting node finds either its old files or the recovered ones.
func TestExecute_SurvivesACrashAtEveryOperation(t *testing.T) {
	original := newCluster(t, "abc")[0]
	original.commit(set("one", "1"), batch(enableMVCC))
	original.checkpoint(1)
	original.commit(voided, voided, set("two", "2"))
	original.log.PowerLoss(simdisk.KeepAll)
	original.store.PowerLoss(simdisk.KeepAll)
	oldFiles := []map[string][]byte{contents(t, original.log), contents(t, original.store)}
	outcomes := map[bool]int{}
	check := func(a *node) {
		_, err := Resume(a.files(), a.random)
		require.NoError(t, err)
		now := []map[string][]byte{contents(t, a.log), contents(t, a.store)}
		recovered := len(now[1]) > 1
		outcomes[recovered]++
		if !recovered {
			require.Equal(t, oldFiles, now)
			return
		}
		for k := range now {
			for _, b := range oldFiles[k] {
				require.Contains(t, slices.Collect(maps.Values(now[k])), b)
			}
		}
		require.Equal(t, map[string]string{"one": "1", "two": "2"}, a.keys())
	}
	for _, failing := range []func(*node) *simdisk.Mem{func(n *node) *simdisk.Mem { return n.log }, func(n *node) *simdisk.Mem { return n.store }} {
		for operations, done := 0, false; !done; operations++ {
			a := original.clone()
			p := examine(t, optionsFor(a))
			failing(a).FailAfter(operations)
			_, err := p.Execute(testTime, seeded(1))
			done = err == nil
			if !done {
				require.ErrorIs(t, err, disk.ErrCrashed)
			}
			a.log.Crash()
			a.store.Crash()
			for _, log := range a.log.Images(3, false) {
				for _, store := range a.store.Images(2, false) {
					image := *a
					image.log = log.Clone()
					image.store = store
					check(&image)
				}
			}
			// The process is killed, and the power fails once the next start has resumed.
			_, err = Resume(a.files(), a.random)
			require.NoError(t, err)
			a.log.PowerLoss(simdisk.LoseAll)
			a.store.PowerLoss(simdisk.LoseAll)
			check(a)
		}
	}
	require.Positive(t, outcomes[false])
	require.Positive(t, outcomes[true])
}

func TestPermit_RefusesOnlyIfAClusterWorks(t *testing.T) {
	a := newCluster(t, "abcde")[0]
	a.commit(set("k", "v"))
	a.checkpoint(1)
	old := oldCluster.String()
	voter := func(name string) Response { return Response{Node: name, Cluster: old, Votes: true, Majority: 3} }
	lost := func(name string) Response { return Response{Node: name, Cluster: old, Majority: 3} }
	for _, c := range []struct {
		name      string
		responses []Response
		want      string
	}{
		{"silence", nil, ""},
		{"empty nodes", []Response{{Node: "b"}, {Node: "c"}, {Node: "d"}}, ""},
		{"nodes without a vote", []Response{voter("b"), lost("c"), lost("d"), lost("e")}, ""},
		{"one node at two addresses", []Response{voter("b"), voter("b")}, ""},
		{"a master", []Response{{Node: "b", Cluster: old, Serving: true}}, "working majority"},
		{"a majority", []Response{voter("b"), voter("c"), voter("d")}, "form a majority"},
		{"a majority with the survivor", []Response{voter("b"), voter("c")}, "Next: start a"},
		{"a recovered cluster", []Response{{Node: "b", Cluster: "12345678"}}, "recovered"},
		{"a new cluster that a call has stopped", []Response{{Node: "b", Cluster: "12345678", Stopped: true}}, ""},
	} {
		o := optionsFor(a)
		err := examine(t, o).Permit(c.responses)
		if c.want == "" {
			require.NoError(t, err, c.name)
			continue
		}
		require.ErrorIs(t, err, ErrRefused, c.name)
		require.ErrorContains(t, err, c.want, c.name)
		o.Clone = true
		require.Equal(t, c.responses[0].Cluster == old, examine(t, o).Permit(c.responses) != nil, "a clone is refused only beside the original: %s", c.name)
	}
	a.commit(set("damaged", "v"))
	corrupt(t, a.log, "damaged")
	require.NoError(t, examine(t, optionsFor(a)).Permit([]Response{voter("b"), voter("c")}), "a damaged survivor makes no majority")
}
