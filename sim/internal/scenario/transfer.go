package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// runLongSnapshot wipes a node and makes its snapshot transfer slow, while updates continue and the
// other nodes retain no log of their own accord. The connection to the source breaks during the
// transfer, and again when the node asks for the entries after the snapshot. Both times, the master
// offers a newer snapshot. A node that started again in either case might never finish.
func runLongSnapshot(s *stage.Stage) string {
	s.Script.Config = func(_ *cluster.Node, c *replica.Config) {
		c.Rare = rare.New(func(site rare.Site) int64 { return map[rare.Site]int64{rare.HoldBytes: 1}[site] })
	}
	master := s.Boot()
	if master == nil {
		return ""
	}
	wiped := s.Others(master)[0]
	follower := s.Others(master)[1]
	s.WriteMany(500)
	s.Wait(20)
	if !s.OK() {
		return ""
	}
	s.WipeDisk(wiped)
	wr := s.Writer(1, 0)
	wr.PollsPerLease = 10

	broken := false
	offers := 0
	var snapshot core.Instance
	s.Net.Extra[follower.Seat][wiped.Seat] = s.Lease(1)
	s.Net.Drop = func(from, to core.Seat, msg core.Message) bool {
		switch m := msg.(type) {
		case *core.SnapshotOffer:
			offers++
		case *core.SnapshotChunk:
			if from != follower.Seat {
				s.Failf("the master sent a snapshot chunk although a follower could")
			} else if snapshot != 0 && m.Instance != snapshot {
				s.Failf("the transfer of snapshot %d was abandoned for snapshot %d", snapshot, m.Instance)
			}
			snapshot = m.Instance
		default:
		}
		return broken && from == follower.Seat && to == wiped.Seat
	}
	breakConnection := func() {
		broken = true
		before := offers
		s.Until("the node turns to the master", 200, func() bool { return offers > before })
		s.Wait(2)
		broken = false
	}
	install := func() replica.InstallStatus {
		if !wiped.Up || wiped.Replica == nil {
			return replica.InstallStatus{}
		}
		return s.Status(wiped).Install
	}
	s.StartNode(wiped)
	s.Until("most of the snapshot has arrived", 1000, func() bool { return install().Chunks >= 50 })
	breakConnection()
	s.Until("the snapshot is installed", 1000, func() bool { return install().Done > 0 })
	breakConnection()
	s.Net.Extra[follower.Seat][wiped.Seat] = 0
	s.Until("the node votes again", 300, func() bool { return s.Status(wiped).Vote == core.VoteCounts })
	s.Until("the source releases the snapshot and the log", 300, func() bool {
		st := s.Status(follower)
		return st.Exports == 0 && st.Log.First > snapshot+1
	})
	done := install()
	if s.OK() && (done.Done != 1 || done.Declined == 0) {
		s.Failf("the node installed %d snapshots and declined %d offers, but should install one and decline the later ones", done.Done, done.Declined)
	}
	wr.Stopped = true
	s.Net.Drop = nil
	s.Converge()
	return fmt.Sprintf("chunks=%d declined=%d commits_meanwhile=%d", done.Chunks, done.Declined, len(wr.Acked))
}

func runSlowApplicant(s *stage.Stage) string {
	master := s.Boot()
	if master == nil {
		return ""
	}
	wiped := s.Others(master)[0]
	s.WipeDisk(wiped)
	wiped.ApplyDelay = s.Lease(10)
	wr := s.Writer(1, 0)
	s.Wait(5)
	start := s.Now
	s.StartNode(wiped)
	s.Until("the node votes again", 200, func() bool {
		return wiped.Up && wiped.Replica != nil && s.Status(wiped).Vote == core.VoteCounts
	})
	leases := (s.Now - start) / s.Lease(10)
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("leases=%d commits_meanwhile=%d", leases, len(wr.Acked))
}
