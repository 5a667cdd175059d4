package replica

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// stores is a bench of three nodes with real stores, each on its own disk.
type stores struct {
	*bench
	homes []*simdisk.Mem
	rng   *rand.ChaCha8
}

func newStores(t *testing.T, seed byte) *stores {
	s := &stores{bench: newBench(t, 3), rng: rand.NewChaCha8([32]byte{seed})}
	for k := range s.nodes {
		s.homes = append(s.homes, simdisk.NewMem(0))
		s.mount(k, simdisk.NewMem(0))
	}
	s.whole()
	return s
}

func (s *stores) start(k int, log, home *simdisk.Mem) (*Replica, error) {
	// Allocating a cache of the default size would take longer than the start.
	store, err := kvstore.Open(kvstore.Options{Disk: home, Path: "node.db", Cache: tree.NewCache(64 << 10)})
	require.NoError(s.t, err)
	seats := []core.SeatConfig{{Name: "n0", Address: "a"}, {Name: "n1", Address: "b"}, {Name: "n2", Address: "c"}}
	return Open(Config{Dir: "tlog", Rand: func(b []byte) { _, _ = s.rng.Read(b) },
		Core: core.Config{ClusterID: "test", Seats: seats, Self: core.Seat(k), LeasePeriod: 200 * time.Millisecond, Seed: s.rng.Uint64()}},
		log, store, s.now)
}

// mount restarts a node with another disk for its log, and returns the previous disk.
func (s *stores) mount(k int, log *simdisk.Mem) (old *simdisk.Mem) {
	s.kill(k)
	s.homes[k].Crash()
	log.Crash()
	r, err := s.start(k, log, s.homes[k])
	require.NoError(s.t, err)
	old, s.disks[k], s.nodes[k] = s.disks[k], log, r
	return old
}

func (s *stores) pass(milliseconds int) {
	for range milliseconds {
		s.iterate()
	}
}

// whole waits until all nodes vote.
func (s *stores) whole() {
	for _, r := range s.nodes {
		s.until("a vote", func() bool { return r.node.Vote() == core.VoteCounts })
	}
	s.master()
	s.pass(100)
}

func (s *stores) checkpoint() {
	s.nodes[s.master()].step(s.now, core.Freeze{})
	s.pass(100)
}

func (s *stores) id(k int) core.MemberID {
	m := s.nodes[k].node.Membership()
	return m.Voters[k].ID
}

// There are no writes, so the compared digest belongs to a freeze point without changes.
func TestKeep_ANodeWithALostOrOlderLogRejoinsWithItsStore(t *testing.T) {
	s := newStores(t, 1)
	for k, log := range []*simdisk.Mem{simdisk.NewMem(0), s.disks[1].Clone()} {
		s.checkpoint()
		before := s.nodes[k]
		for range 2 { // the store still names the old log at the second start
			s.mount(k, log)
			require.Equal(t, before.applier.applied, s.nodes[k].applier.applied)
			require.NotEqual(t, before.cfg.Core.Incarnation, s.nodes[k].cfg.Core.Incarnation)
		}
		s.whole()
		s.mount(k, log)
		s.whole()
		require.EqualValues(t, 4+k, s.id(k))
		require.Zero(t, s.nodes[k].installer.completed, "snapshots")
	}
}

func TestKeep_MountsThatWereMissingComeBack(t *testing.T) {
	for _, c := range []struct{ missing, checkpoints int }{{3, 0}, {3, 1}, {2, 1}} {
		s := newStores(t, 1)
		for range c.checkpoints {
			s.checkpoint()
		}
		commit := s.nodes[0].node.Commit()
		var logs []*simdisk.Mem
		for k := range c.missing {
			logs = append(logs, s.mount(k, simdisk.NewMem(0)))
		}
		s.pass(2000)
		for k := range logs {
			require.NotEqual(t, core.VoteCounts, s.nodes[k].node.Vote(), "%+v: another cluster was bootstrapped", c)
			s.nodes[k].sm.Freeze() // as in a clean stop, the store now names the new log
			s.nodes[k].noteApplied(s.now)
		}
		s.pass(100)
		for k, log := range logs {
			s.mount(k, log)
		}
		s.whole()
		require.Greater(t, s.nodes[0].node.Commit(), commit)
		require.EqualValues(t, 1, s.id(0))
	}
}

func TestKeep_PowerFailsAtEveryStepOfTheStart(t *testing.T) {
	s := newStores(t, 1)
	older := s.disks[0].Clone()
	s.checkpoint()
	before := s.nodes[0]
	for _, origin := range []*simdisk.Mem{simdisk.NewMem(0), older} {
		for n, done := 0, false; !done; n++ {
			log := origin.Clone()
			log.Crash()
			log.FailAfter(n)
			_, err := s.start(0, log, s.homes[0].Clone())
			done = err == nil
			require.True(t, done || log.Crashed(), "%v", err)
			for label, image := range log.Images(8, true) {
				r, err := s.start(0, image, s.homes[0].Clone())
				require.NoError(t, err, "operation %d, %s", n, label)
				require.Equal(t, before.applier.applied, r.node.Commit())
				require.NotEqual(t, before.cfg.Core.Incarnation, r.cfg.Core.Incarnation)
			}
		}
	}
}

func TestKeep_AStoreOfAnotherClusterIsRefusedAndTheLogStays(t *testing.T) {
	s, other := newStores(t, 1), newStores(t, 2)
	other.checkpoint()
	s.kill(0)
	_, err := s.start(0, s.disks[0], other.homes[0].Clone())
	require.ErrorIs(t, err, kvstore.ErrForeign)
	s.mount(0, s.disks[0])
	require.EqualValues(t, 1, s.nodes[0].log.Stats().First)
}

func TestKeep_ALogThatNeverJoinedIsBlankWithoutItsStore(t *testing.T) {
	s := newStores(t, 1)
	s.checkpoint()
	s.mount(0, simdisk.NewMem(0))
	s.homes[0] = simdisk.NewMem(0)
	s.mount(0, s.disks[0])
	require.Zero(t, s.nodes[0].node.Commit())
}

func TestKeep_AClusterOfOneRefusesANewLog(t *testing.T) {
	store, err := kvstore.Open(kvstore.Options{Disk: simdisk.NewMem(0), Path: "node.db"})
	require.NoError(t, err)
	require.NoError(t, store.Bind(core.Incarnation{1}))
	cfg := Config{Core: core.Config{Seats: []core.SeatConfig{{Name: "n0"}}}}
	require.ErrorIs(t, cfg.keepStore(store, core.Incarnation{}), tlog.ErrForeign)
	require.NoError(t, cfg.keepStore(store, core.Incarnation{2}))
}
