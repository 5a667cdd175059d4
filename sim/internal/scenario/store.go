package scenario

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// storeScenarios returns the scenarios for checkpoints, log removal, snapshots, full disks,
// divergence and read-only nodes.
func storeScenarios() []Scenario {
	short := func(o *config.Options) {
		o.MaxEntries = 8
		o.FreezeEntries = 20
		o.Retain = 0
		o.Hold = 1
		o.Chunk = 2000
		o.Compress = true
	}
	compareOften := func(o *config.Options) {
		short(o)
		o.Period = 1
	}
	return []Scenario{
		{Name: "collapse", About: "the log stays short under load, an operator's collapse shortens it further, and restarts replay only the entries after the checkpoint",
			Bug: "collapse-too-far", script: runCollapse, opts: short},
		{Name: "snapshot", About: "a node that needs collapsed entries recovers from a snapshot, although it crashes at every disk operation along the way",
			Bug: "snapshot-mislabelled", script: runSnapshot, opts: short},
		{Name: "long-snapshot", About: "a wiped node votes again after one snapshot from a follower, although the transfer outlasts the log retention and its connection breaks twice",
			Bug: "snapshot-tail-dropped", script: runLongSnapshot, opts: func(o *config.Options) {
				short(o)
				o.Chunk = 200
				o.Hold = 100
			}},
		{Name: "slow-applicant", About: "a wiped node votes again while updates continue, although its state machine stays more than a lease period behind",
			Bug: "apply-lag-blocks-vote", script: runSlowApplicant},
		{Name: "short-frames", About: "only a master's small messages are delivered, so its snapshot never arrives: the followers stop waiting and elect a new master",
			Bug: "all-await-snapshots", script: runShortFrames, opts: func(o *config.Options) {
				o.MaxEntries = 2
				o.FreezeEntries = 2
				o.Retain = 0
				o.Hold = 1
			}},
		{Name: "disk-full", About: "a cluster whose disks are full accepts only deletes, and resumes by itself when space is freed",
			Bug: "full-disk-stops", script: runDiskFull, opts: short},
		{Name: "small-disk", About: "on small disks, log retention is overridden before any update is refused, and an absent node recovers from a snapshot",
			Bug: "retention-before-room", script: runSmallDisk, opts: func(o *config.Options) {
				o.Segment = 64 << 10
				o.MaxEntries = 0
				o.FreezeEntries = 0
				o.Retain = 1 << 30
				o.Reserve = 128 << 10
				o.Period = 1000
			}},
		{Name: "divergence", About: "a node whose store has diverged is detected by its digest, stops serving, keeps the diverged file and installs a snapshot",
			Bug: "marks-not-compared", script: runDivergence, opts: short},
		{Name: "diverged-copy", About: "a diverged node and a copy of its store do not outvote the correct node, even after a restart: all three stop serving",
			Bug: "copy-outvotes", script: runDivergedCopy, opts: compareOften},
		{Name: "dispute-restart", About: "a diverged node and a copy of its store serve nothing while the correct node is down, even after restarts, until an operator chooses a store",
			Bug: "dispute-forgotten", script: runDisputeRestart, opts: compareOften},
		{Name: "dispute-copy", About: "a copy of a diverged store joins the dispute of its source, although it has never met the correct node",
			Bug: "dispute-not-joined", script: runDisputeCopy, opts: compareOften},
		{Name: "verified-copy", About: "a store from an unconfirmed snapshot counts again once a majority agrees with it, and helps to repair a diverged node",
			Bug: "copy-never-verified", script: runVerifiedCopy, opts: short},
		{Name: "read-only", About: "a read-only node refuses every update and serves reads",
			Bug: "read-only-ignored", script: runReadOnly, opts: func(o *config.Options) { o.Nodes = 1 }},
	}
}

func runCollapse(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	most := 0
	// Verify at each step that a power loss would leave no gap between checkpoint and log.
	for range 150 {
		s.Wait(1)
		if !s.OK() {
			return ""
		}
		for _, n := range s.Nodes {
			s.Report(sim.ChecksOf(s.World).Recovery(n))
			most = max(most, s.Status(n).Log.Segments)
		}
	}
	wr.Stopped = true
	s.Wait(5)
	if most > 20 {
		s.Failf("a node keeps %d segments", most)
	}
	collapsed := 0
	for _, n := range s.Nodes {
		s.SendAdmin(n, cluster.Collapse(1), func(r *cluster.Request) {
			if r.Outcome == cluster.Success {
				collapsed++
			}
		})
	}
	s.Until("all nodes have collapsed", 100, func() bool { return collapsed == len(s.Nodes) })
	left := 0
	for _, n := range s.Nodes {
		if s.OK() {
			left = max(left, s.Status(n).Log.Segments)
		}
	}
	if left > 2 {
		s.Failf("a node keeps %d segments after a collapse to one", left)
	}
	s.WriteMany(50)
	replayed := core.Instance(0)
	for _, n := range s.Nodes {
		s.Restart(n)
		s.Until("the node is back", 10, func() bool { return n.Up })
		if !s.OK() {
			return ""
		}
		st := s.Status(n)
		replayed = max(replayed, st.ReplayThrough-min(st.ReplayFrom, st.ReplayThrough))
		if st.Rebuilding {
			s.Failf("n%d is missing the log entries after its checkpoint", n.Seat)
		}
	}
	s.Converge()
	return fmt.Sprintf("segments=%d after_collapse=%d instances=%d replayed=%d", most, left, s.Truth.Log.Prefix, replayed)
}

// runSnapshot lets a node fall so far behind that it needs a snapshot. The node then crashes
// repeatedly during startup and installation, one disk operation later each time, until the
// installation succeeds.
func runSnapshot(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	away := s.Others(m)[0]
	s.WriteMany(60)
	s.LeaveBehind(away)
	last := s.Truth.Applies.Last[away.Seat]
	missed := s.Truth.Log.Prefix - last
	interrupted := 0
	wr := s.Writer(1, 0)
	s.Script.Starts = func(n *cluster.Node) {
		if n == away {
			n.Disk.FailAfter(interrupted)
		}
	}
	s.Script.Died = func(n *cluster.Node) {
		interrupted++
		n.Deaths++
		n.DieAs("at an operation", interrupted%2 == 0)
		s.StartNode(n)
	}
	s.StartNode(away)
	// Check the start of the log instead of the snapshot counter. A process may crash after
	// installing the snapshot but before reporting it.
	s.Until("a snapshot is installed", 1000, func() bool { return away.Up && away.Replica != nil && s.Status(away).Log.Base > last+1 })
	s.Script.Starts = nil
	s.Script.Died = nil
	if away.Up {
		away.Disk.FailAfter(-1)
	}
	s.Until("the node has caught up", 100, func() bool {
		return away.Up && away.Replica != nil && s.Status(away).Commit+5 >= s.Truth.Log.Prefix
	})
	wr.Stopped = true
	s.LeaveBehind(away)
	before := s.Stats.Snapshots
	s.StartNode(away)
	s.Until("a snapshot is installed without interruption", 100, func() bool { return s.Stats.Snapshots > before })
	s.Converge()
	return fmt.Sprintf("missed=%d interrupted=%d commits_meanwhile=%d", missed, interrupted, len(wr.Acked))
}

// runDiskFull runs updates while all disks are first nearly full and then completely full. After
// space is freed, the cluster must resume without a restart.
func runDiskFull(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.WriteMany(50)
	setFreeSpace := func(left int64) (lives uint32) {
		for _, n := range s.Nodes {
			n.Disk.SetCapacity(0)
			if left > 0 {
				n.Disk.SetCapacity(n.Disk.Used() + left)
			}
			lives += n.Life
		}
		return lives
	}
	lives := setFreeSpace(32 << 20) // less than one log segment
	wr := s.Writer(2, 0)
	s.Until("updates are refused", 100, func() bool { return wr.Full > 10 })
	acked := len(wr.Acked)
	deleted := 0
	remove := func() {
		if n := s.Serving(); n != nil {
			key := fmt.Sprintf("w%06d", 1+deleted)
			s.Update(n, command.Delete{Key: key}, func(r *cluster.Request) {
				if r.Outcome == cluster.Success {
					deleted++
				}
			})
		}
	}
	remove()
	s.Until("a delete succeeds", 20, func() bool { return deleted == 1 })
	// Wait for pending removals of log segments, which would otherwise free space later.
	s.Wait(10)
	setFreeSpace(1)
	for range 10 {
		remove()
		s.Wait(5)
	}
	if s.OK() && deleted > 3 {
		s.Failf("%d deletes succeeded although the disks are completely full", deleted)
	}
	setFreeSpace(0)
	s.Until("updates again", 150, func() bool { return len(wr.Acked) > acked+50 })
	if setFreeSpace(0) != lives {
		s.Failf("a process restarted while the disks were full")
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("refused=%d deleted=%d acked_before=%d after=%d", wr.Full, deleted, acked, len(wr.Acked)-acked)
}

// runSmallDisk tests disks that are too small for the configured log retention. Each disk has space
// for the log of only a few hundred updates, while the configuration would keep the entire log.
func runSmallDisk(s *stage.Stage) string {
	const freeBytes = 4 << 20
	m := s.Boot()
	if m == nil {
		return ""
	}
	for _, n := range s.Nodes {
		n.Disk.SetCapacity(n.Disk.Used() + freeBytes)
	}
	away := s.Others(m)[0]
	s.Crash(away)
	wr := s.Writer(1, 0)
	s.Until("three times as many updates as fit on the disk", 2000, func() bool { return len(wr.Acked) > 3*freeBytes/cluster.PageSize })
	if wr.Full > 0 {
		s.Failf("%d updates were refused because a disk was full", wr.Full)
	}
	before := s.Stats.Snapshots
	s.StartNode(away)
	s.Until("the node that was away gets a snapshot", 100, func() bool { return s.Stats.Snapshots > before })
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("acked=%d refused=%d log_segments=%d", len(wr.Acked), wr.Full, s.Status(m).Log.Segments)
}

// runDivergence makes one follower's store diverge by one update. The node must detect this, keep
// the diverged file, and rebuild its store from a snapshot.
func runDivergence(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.WriteMany(30)
	return divergeAndRepair(s, s.Others(m)[0])
}

// divergeAndRepair makes the store of the given node diverge, and waits until the cluster has repaired it.
func divergeAndRepair(s *stage.Stage, odd *cluster.Node) string {
	odd.WillDiverge = true
	wr := s.Writer(1, 0)
	s.Until("the store diverges", 10, func() bool { return odd.Diverged })
	before := s.Stats.Snapshots
	since := s.Now
	s.Until("the divergence is detected and the store is rebuilt", 200, func() bool { return s.Stats.Snapshots > before && !odd.Diverged })
	took := s.Now - since
	wr.Stopped = true
	if !s.OK() {
		return ""
	}
	compared := uint64(0)
	for _, n := range s.Nodes {
		compared += s.Status(n).Protocol.DigestsCompared
	}
	evidence := ""
	names, err := odd.Disk.List(".")
	for _, name := range names {
		if strings.HasPrefix(name, cluster.StorePath+".diverged") {
			evidence = name
		}
	}
	if err != nil || evidence == "" || compared == 0 {
		s.Failf("expected compared digests and a copy of the diverged store, got %d comparisons and copy %q among the files %v (error: %v)", compared, evidence, names, err)
	}
	s.Converge()
	return fmt.Sprintf("digests_compared=%d evidence=%s found_and_rebuilt_in=%s", compared, evidence, cluster.FormatTime(took))
}

// copyDivergedStore makes the store of one node (odd) diverge. A second node (away) then installs a snapshot
// of that store, while the only correct node is down.
func copyDivergedStore(s *stage.Stage, odd *cluster.Node) (correct, away *cluster.Node) {
	correct = s.Others(odd)[0]
	away = s.Others(odd)[1]
	s.LeaveBehind(away)
	odd.WillDiverge = true
	s.Write(odd, nil)
	s.Until("the two stores differ", 100, func() bool { return s.Status(odd).Verdict == core.VerdictUnverified })
	s.Crash(correct)
	s.StartNode(away)
	s.Until("the diverged store is copied", 100, func() bool { return away.Diverged && away.IsRunning() && away.Machine.Installed() })
	return correct, away
}

// requireNoService fails if any of the nodes is willing to serve requests during the next 20 lease periods.
func requireNoService(s *stage.Stage, nodes ...*cluster.Node) {
	for range 200 {
		for _, n := range nodes {
			if !s.OK() || !n.IsRunning() {
				continue
			}
			view, _, readable := n.Replica.Reads().Local()
			if readable {
				view.Release()
			}
			if readable || s.Status(n).Verdict == core.VerdictNone {
				s.Failf("n%d serves a diverged store while the correct node is down", n.Seat)
			}
		}
		s.Wait(1)
	}
}

// runDisputeCopy keeps the correct node down, so that the copy never sees a mismatch itself.
func runDisputeCopy(s *stage.Stage) string {
	odd := s.Boot()
	if odd == nil {
		return ""
	}
	correct, away := copyDivergedStore(s, odd)
	s.Wait(20)
	requireNoService(s, odd, away)
	s.StartNode(correct)
	s.Wait(50)
	if s.OK() && correct.Diverged {
		s.Failf("n%d has replaced the only correct store with a snapshot", correct.Seat)
	}
	s.Converge()
	return fmt.Sprintf("diverged=n%d copy=n%d correct=n%d", odd.Seat, away.Seat, correct.Seat)
}

// runDisputeRestart restarts a diverged node and the copy of its store while the correct node is down. An
// operator then moves both stores aside.
func runDisputeRestart(s *stage.Stage) string {
	odd := s.Boot()
	if odd == nil {
		return ""
	}
	correct, away := copyDivergedStore(s, odd)
	s.Wait(20)
	wrong := []*cluster.Node{odd, away}
	for _, n := range wrong {
		s.Crash(n)
	}
	for _, n := range wrong {
		s.StartNode(n)
	}
	requireNoService(s, wrong...)
	for _, n := range wrong {
		s.Crash(n)
		if err := n.Disk.Remove(cluster.StorePath); err != nil {
			s.Failf("cannot remove the store of n%d: %v", n.Seat, err)
		}
	}
	for _, n := range s.Nodes {
		s.StartNode(n)
	}
	s.Master(200)
	s.WriteMany(3)
	s.Converge()
	if s.OK() && s.Budget.Diverged() != 0 {
		s.Failf("the stores of %v are still diverged", s.Budget.Diverged())
	}
	return fmt.Sprintf("diverged=n%d copy=n%d correct=n%d", odd.Seat, away.Seat, correct.Seat)
}

// runDivergedCopy lets a node install the snapshot of a diverged store while the only correct node is down.
func runDivergedCopy(s *stage.Stage) string {
	odd := s.Boot()
	if odd == nil {
		return ""
	}
	correct, away := copyDivergedStore(s, odd)
	s.Crash(away)
	s.StartNode(away)
	s.StartNode(correct)
	s.Wait(200)
	if !s.OK() {
		return ""
	}
	if correct.Diverged || s.Status(correct).Diverged > 0 {
		s.Failf("n%d has given up the only correct store", correct.Seat)
	}
	for _, n := range s.Nodes {
		if verdict := s.Status(n).Verdict; verdict != core.VerdictUnverified {
			s.Failf("the verdict of n%d is %v, although the dispute cannot be decided", n.Seat, verdict)
		}
	}
	s.Converge()
	return fmt.Sprintf("diverged=n%d copy=n%d correct=n%d", odd.Seat, away.Seat, correct.Seat)
}

// runVerifiedCopy lets a node install a snapshot whose source has restarted, and so has forgotten that the
// third node agrees with it. The copy is verified when the third node returns.
func runVerifiedCopy(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	third := s.Others(m)[0]
	away := s.Others(m)[1]
	s.LeaveBehind(away)
	s.Crash(third)
	s.Crash(m)
	s.StartNode(m)
	s.StartNode(away)
	s.Until("an unverified copy is installed", 100, func() bool { return away.IsRunning() && away.Machine.UnverifiedCopy() })
	s.Master(40)
	s.WriteMany(3)
	if s.OK() && !away.Machine.UnverifiedCopy() {
		s.Failf("the source of a snapshot has verified the copy on its own")
	}
	s.StartNode(third)
	s.Until("the copy is verified", 400, func() bool { return !away.Machine.UnverifiedCopy() })
	if !s.OK() {
		return ""
	}
	return divergeAndRepair(s, third)
}

// runReadOnly writes data to a single-node cluster and restarts the node in read-only mode.
func runReadOnly(s *stage.Stage) string {
	n := s.Boot()
	if n == nil {
		return ""
	}
	s.WriteMany(20)
	s.Script.Config = func(_ *cluster.Node, c *replica.Config) { c.ReadOnly = true }
	s.Restart(n)
	s.Until("the node is back", 10, func() bool { return n.Up })
	s.Wait(30)
	refused := 0
	for range 5 {
		s.Write(n, func(r *cluster.Request) {
			if r.Outcome == cluster.NothingHappened {
				refused++
			}
		})
	}
	applied := s.Status(n).Applied
	s.Wait(10)
	if s.OK() && (refused != 5 || s.Status(n).Applied != applied) {
		s.Failf("%d of 5 updates were refused, %d instances applied since", refused, s.Status(n).Applied-applied)
	}
	r := s.Read(n, "w000001", nil)
	s.Wait(5)
	if s.OK() && (r.Outcome != cluster.Success || string(r.Reply.Value) != "w000001") {
		s.Failf("a read had outcome %d and returned %q", r.Outcome, r.Reply.Value)
	}
	return fmt.Sprintf("refused=%d of=5 read=%q", refused, r.Reply.Value)
}
