package sim

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// repairKeys is the number of keys that a repairStage stores. Each value fills a page of its own,
// which the page cache does not hold.
const repairKeys = 12

// repairStage is a cluster whose stores hold values that can be corrupted individually.
type repairStage struct {
	*stage.Stage
	t *testing.T
}

// shortLog is an option with which the logs soon lose their first instances.
const shortLog = "max-entries=2,retain=0,"

// newRepairStage returns an idle cluster in which both checkpoints of every node hold all keys.
func newRepairStage(t *testing.T, nodes int, options string) *repairStage {
	o, err := config.ParseOptions(stage.Options(nodes), options+"freeze-entries=4,period=2")
	require.NoError(t, err)
	s := &repairStage{NewStage(o), t}
	s.Boot()
	for k := range repairKeys {
		s.set(fmt.Sprint("key", k), repairValue(k))
	}
	for k := range 10 {
		s.set(fmt.Sprint("other", k), nil)
	}
	s.Wait(30)
	s.check()
	for _, n := range s.Nodes {
		require.Equal(t, strings.Contains(options, shortLog), s.Status(n).Log.Base > 2)
	}
	return s
}

func repairValue(k int) []byte { return bytes.Repeat(fmt.Appendf(nil, "value %02d,", k), 400) }

func (s *repairStage) check() {
	s.t.Helper()
	require.True(s.t, s.OK(), s.Problem)
}

func (s *repairStage) until(what string, cond func() bool) {
	s.t.Helper()
	s.Until(what, 200, cond)
	s.check()
}

func (s *repairStage) master() *cluster.Node {
	s.t.Helper()
	s.until("a master", func() bool { n := s.Serving(); return n != nil && n.Up && s.Status(n).Serving })
	return s.Serving()
}

func (s *repairStage) set(key string, value []byte) {
	s.t.Helper()
	r := s.Update(s.master(), command.Set{Key: key, Value: value}, nil)
	s.until("an acknowledgement", func() bool { return r.Outcome == cluster.Success })
}

// read reports whether the master returns the value of key k.
func (s *repairStage) read(k int) bool {
	r := s.Read(s.master(), fmt.Sprint("key", k), nil)
	s.until("a response", func() bool { return r.Outcome != cluster.Pending })
	return r.Outcome == cluster.Success
}

func markCorrupted(n *cluster.Node) {
	n.MarkCorrupted(true)
	n.Exempt(cluster.ExemptNeedsRepair)
}

// rot flips a bit in every copy of the value of key k in a file.
func (s *repairStage) rot(n *cluster.Node, path string, k int) { s.rotText(n, path, repairValue(k)) }

func (s *repairStage) rotText(n *cluster.Node, path string, text []byte) {
	size, _ := n.Disk.DurableSize(path)
	content, err := n.Disk.DurableBytes(path, 0, int(size))
	require.NoError(s.t, err)
	require.True(s.t, bytes.Contains(content, text))
	markCorrupted(n)
	for at := bytes.Index(content, text); at >= 0; at = bytes.Index(content, text) {
		content[at] ^= 1
		require.NoError(s.t, n.Disk.Damage(path, int64(at), 1, func(b []byte) { b[0] ^= 1 }))
	}
}

// lose removes the files of a node whose path has the given prefix.
func (s *repairStage) lose(n *cluster.Node, prefix string) {
	markCorrupted(n)
	for _, dir := range []string{".", cluster.LogDir} {
		names, err := n.Disk.List(dir)
		require.NoError(s.t, err)
		for _, name := range names {
			if path := strings.TrimPrefix(dir+"/"+name, "./"); strings.HasPrefix(path, prefix) {
				require.NoError(s.t, n.Disk.Remove(path))
			}
		}
		require.NoError(s.t, n.Disk.SyncDir(dir))
	}
}

func (s *repairStage) repair(n *cluster.Node) *replica.RepairStatus { return new(s.Status(n).Repair) }

func (s *repairStage) awaitRepair(n *cluster.Node) {
	s.t.Helper()
	s.until("the repair", func() bool { r := s.repair(n); return r.Log.Repairs+r.Store.Repairs > 0 && !r.Damaged() })
}

// requireIntact restarts all nodes after a power loss, with no allowance for damage, and reads all
// keys.
func (s *repairStage) requireIntact() {
	s.t.Helper()
	for _, n := range s.Nodes {
		n.Exemption = cluster.NotExempt
		n.Deaths++
		n.DieAs("by the script", true)
		s.StartNode(n)
	}
	for k := range repairKeys {
		require.True(s.t, s.read(k), "key %d", k)
	}
	s.Converge()
	s.check()
}

func hasFile(n *cluster.Node, path string) bool {
	_, exists := n.Disk.DurableSize(path)
	return exists
}

func TestRepair_ABadPageIsRepairedWhoeverFindsIt(t *testing.T) {
	t.Parallel()
	finders := map[string]func(s *repairStage, n *cluster.Node){
		"scrub": func(*repairStage, *cluster.Node) {},
		"read":  func(s *repairStage, _ *cluster.Node) { require.False(s.t, s.read(3)) },
		"apply": func(s *repairStage, n *cluster.Node) {
			s.Update(n, command.TestAndSet{Key: "key3", Expected: command.Some(repairValue(3)), Wanted: command.Some(repairValue(3))}, nil)
		},
		"start": func(s *repairStage, n *cluster.Node) {
			s.Crash(n)
			require.NoError(s.t, n.Disk.Damage(cluster.StorePath, 0, 2*cluster.PageSize, func(b []byte) { clear(b) }))
			s.StartNode(n)
			s.until("the start", func() bool { return n.Up })
		},
	}
	for name, find := range finders { // the cases are independent, so map order does not matter
		for _, c := range []struct {
			nodes   int
			options string
		}{{1, ""}, {2, shortLog}, {3, shortLog}} {
			t.Run(fmt.Sprint(name, c.nodes), func(t *testing.T) {
				if name == "scrub" {
					c.options += "scrub=20,"
				}
				s := newRepairStage(t, c.nodes, c.options)
				n := s.master()
				s.rot(n, cluster.StorePath, 3)
				find(s, n)
				s.awaitRepair(n)
				require.Equal(t, c.nodes > 1, s.Status(n).Install.Done == 1, "a snapshot is needed only without a complete log")
				require.True(t, hasFile(n, cluster.StorePath+".damaged-1"))
				if c.nodes > 1 && name != "start" {
					require.NotSame(t, n, s.master())
				}
				s.requireIntact()
			})
		}
	}
}

// No client reads the damaged page, but a checkpoint must merge an update into it.
func TestRepair_ABadPageThatACheckpointFindsIsRepaired(t *testing.T) {
	t.Parallel()
	for nodes, options := range map[int]string{1: "", 3: shortLog} { // the cases are independent, so map order does not matter
		s := newRepairStage(t, nodes, options+"pages=4096,")
		n := s.master()
		neighbour := []byte("the value of a neighbour")
		s.set("other0", neighbour)
		for k := range 10 {
			s.set(fmt.Sprint("other", k+1), nil)
		}
		s.Wait(30)
		s.rotText(n, cluster.StorePath, neighbour)
		halted := false
		for range 8 {
			s.Update(s.master(), command.Set{Key: "other0+"}, nil)
		}
		s.until("a failed checkpoint", func() bool {
			apply, checkpoints := n.Machine.Halted()
			halted = apply
			return checkpoints
		})
		require.False(t, halted, "the damage was found by an update")
		s.awaitRepair(n)
		s.requireIntact()
	}
}

func TestRepair_ADamagedStoreMakesWayForItsReplacementOnlyWithAPermit(t *testing.T) {
	t.Parallel()
	for _, opens := range []bool{true, false} {
		s := newRepairStage(t, 3, shortLog+"segment=65536,scrub=20,")
		for k := range 64 {
			// These keys precede the damage, so a copy of the store fills the disk before it gets there.
			s.set(fmt.Sprint("big", k), bytes.Repeat([]byte{1}, 32<<10))
		}
		s.Wait(30)
		others := s.Others(s.master())
		n := others[0]
		s.Crash(others[1])
		n.FullUntil = s.Now + s.Lease(10_000)
		n.Disk.SetCapacity(n.Disk.Used() + 1<<20)
		s.rot(n, cluster.StorePath, 3)
		if !opens {
			s.Crash(n)
			require.NoError(t, n.Disk.Damage(cluster.StorePath, 0, 2*cluster.PageSize, func(b []byte) { clear(b) }))
			s.StartNode(n)
		}
		s.Wait(40 * int64(n.DiskTimeout()) / int64(s.Opts.Lease))
		s.check()
		require.True(t, s.repair(n).Damaged())
		require.Zero(t, s.Stats.Discards)

		s.StartNode(others[1])
		s.awaitRepair(n)
		require.EqualValues(t, 1, s.Stats.Discards)
		s.requireIntact()
	}
}

func TestRepair_TheScrubFindsABadRecordAndTheNodeKeepsItsVote(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		s := newRepairStage(t, nodes, "scrub=20,")
		for _, n := range s.Nodes {
			s.rot(n, cluster.SegmentPath(n.NewestSegment()), int(n.Seat))
		}
		for _, n := range s.Nodes {
			s.awaitRepair(n)
			require.Equal(t, core.VoteCounts, s.Status(n).Vote)
			require.Zero(t, s.Status(n).Install.Done)
		}
		s.requireIntact()
	}
}

func TestRepair_WithoutAnIntactCopyNoStoreIsGivenUp(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		s := newRepairStage(t, nodes, shortLog+"scrub=20,")
		for _, n := range s.Nodes {
			s.rot(n, cluster.StorePath, int(n.Seat))
		}
		for _, n := range s.Nodes {
			s.until("the end of the attempts", func() bool { return s.repair(n).Stuck })
			require.Contains(t, advice.Repair(new(s.Status(n))).String(), "arakoon cluster recover")
		}
		s.Wait(30)
		elections := s.Stats.Elections
		s.Wait(100)
		require.Equal(t, elections, s.Stats.Elections, "leadership circulates")
		require.True(t, s.read(repairKeys-1))
		s.set("later", nil)
		for _, n := range s.Nodes {
			require.False(t, hasFile(n, cluster.StorePath+".damaged-1"))
		}
	}
}

// The power fails as soon as the first update after the loss is acknowledged.
func TestRepair_LostFilesAreWrittenAgainBeforeAnUpdateIsAcknowledged(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		for _, prefix := range []string{cluster.LogDir + "/0", ""} {
			s := newRepairStage(t, nodes, shortLog)
			s.set("recent", nil)
			for _, n := range s.Nodes {
				s.lose(n, prefix)
			}
			for r := new(cluster.Request); r.Outcome != cluster.Success; {
				r = s.Write(s.master(), nil)
				s.until("a response", func() bool { return r.Outcome != cluster.Pending })
			}
			repaired := 0
			for _, n := range s.Nodes {
				if r := s.repair(n); r.Log.Repairs > 0 && !r.Damaged() && hasFile(n, cluster.StorePath) {
					repaired++
				}
			}
			require.Greater(t, repaired, nodes/2, "acknowledged without a majority of complete disks")
			for _, n := range s.Nodes {
				s.awaitRepair(n)
			}
			s.requireIntact()
		}
	}
}

// The master accepts an entry that it cannot get chosen, and then loses its log.
func TestRepair_ARewrittenLogKeepsUndecidedEntries(t *testing.T) {
	t.Parallel()
	s := newRepairStage(t, 3, shortLog+"cache=1,")
	n := s.master()
	s.CutOff(n)
	s.Write(n, nil)
	s.Wait(3)
	before := s.Status(n)
	require.Greater(t, before.Last, before.Commit)
	s.lose(n, cluster.LogDir)
	s.awaitRepair(n)
	s.Crash(n)
	s.StartNode(n)
	s.until("the start", func() bool { return n.Up })
	after := s.Status(n)
	require.Equal(t, before.Last, after.Last)
	require.Equal(t, before.Incarnation, after.Incarnation)
	require.False(t, after.Promised.Less(before.Promised))
}

// No process lives long enough for a whole pass.
func TestScrub_ANodeThatRestartsOftenStillVerifiesEverything(t *testing.T) {
	t.Parallel()
	s := newRepairStage(t, 1, "segment=65536,retain=1000,scrub=400,")
	n := s.Nodes[0]
	s.rot(n, cluster.StorePath, 9)
	for restarts := 0; s.repair(n).Store.Findings == 0; restarts++ {
		require.Less(t, restarts, 60)
		s.Crash(n)
		s.StartNode(n)
		s.Wait(50)
		s.check()
	}
}

func TestScrub_APassTakesOnePeriod(t *testing.T) {
	t.Parallel()
	s := newRepairStage(t, 1, "segment=65536,retain=1000,scrub=100,")
	before := s.Status(s.Nodes[0]).Scrub.Passes
	s.Wait(1000)
	require.InDelta(t, 11, s.Status(s.Nodes[0]).Scrub.Passes-before, 1)
}
