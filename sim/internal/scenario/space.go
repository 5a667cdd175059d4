package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// spaceScenarios returns the scenarios in which a full disk clears itself.
func spaceScenarios() []Scenario {
	smallSegments := func(o *config.Options) {
		o.Segment = 64 << 10
		o.MaxEntries = 0
		o.FreezeEntries = 20
		o.Retain = 0
		o.Hold = 1
	}
	return []Scenario{
		{Name: "history-fills-disk", About: "history is compacted before it fills the small disk of a follower, and is freed when it has filled the disks of an idle cluster",
			Bug: "history-before-room", script: runHistoryFillsDisk, opts: smallSegments},
		{Name: "deleted-values-trimmed", About: "a compaction at the revision of a deletion frees the deleted values, although the master crashes before it has trimmed them",
			Bug: "trim-never-due", script: runDeletedValuesTrimmed, opts: smallSegments},
		{Name: "snapshot-does-not-fit", About: "a node whose disk cannot hold a snapshot beside its store deletes the store, but not while another voter is down",
			Bug: "discard-unconfirmed", script: runSnapshotDoesNotFit, opts: smallSegments},
		{Name: "new-disk-too-small", About: "a node whose new disk cannot hold the snapshot rarely repeats the download, costs the cluster no history, and catches up once the disk is enlarged",
			Bug: "full-disk-downloads", script: runNewDiskTooSmall, opts: smallSegments},
	}
}

const largeValueBytes = 32 << 10

// awaitUpdate sends u to the master and reports whether it succeeded.
func awaitUpdate(s *stage.Stage, u command.Update) bool {
	m := s.Master(100)
	if m == nil {
		return false
	}
	r := s.Update(m, u, nil)
	return s.Until("a response", 100, func() bool { return r.Outcome != cluster.Pending }) && r.Outcome == cluster.Success
}

// leaveFree limits a node's disk to the given amount of free space until the stage is healed.
func leaveFree(n *cluster.Node, bytes int64) {
	n.FullUntil = n.W.Now + int64(n.W.Opts.Lease)*1000
	n.Disk.SetCapacity(n.Disk.Used() + bytes)
}

func runHistoryFillsDisk(s *stage.Stage) string {
	const freeBytes = 3 << 20
	m := s.Boot()
	if m == nil {
		return ""
	}
	awaitUpdate(s, command.EnableFeature{Name: command.FeatureRevisions})
	put := oracle.WrapMVCC(mvcc.Put{Key: "k", Value: make([]byte, largeValueBytes)})
	small := s.Others(m)[0]
	leaveFree(small, freeBytes)
	for range 2 * freeBytes / largeValueBytes {
		if !awaitUpdate(s, put) || s.Status(small).DiskFull {
			s.Failf("history has filled the disk of a follower")
			return ""
		}
		s.Wait(1)
	}

	// A single deletion turns all values into history, and no later revision follows.
	small.Disk.SetCapacity(0)
	s.Wait(50)
	for k := range 32 {
		awaitUpdate(s, oracle.WrapMVCC(mvcc.Put{Key: fmt.Sprint("k", k), Value: make([]byte, largeValueBytes)}))
	}
	awaitUpdate(s, oracle.WrapMVCC(mvcc.DeleteRange{Span: mvcc.Span{Key: "k", End: "l"}}))
	s.Wait(50)
	before := m.Machine.Stats().MVCC.HistoryBytes
	for _, n := range s.Nodes {
		leaveFree(n, 60<<10)
	}
	s.Until("space is low", 20, func() bool { return s.Status(m).DiskLow })
	s.Until("the history is deleted and space is no longer low", 200, func() bool {
		for _, n := range s.Nodes {
			if n.Machine.Stats().MVCC.HistoryBytes > 0 || s.Status(n).DiskLow {
				return false
			}
		}
		return true
	})
	s.Converge()
	return fmt.Sprintf("history_before=%d", before)
}

func runDeletedValuesTrimmed(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	awaitUpdate(s, command.EnableFeature{Name: command.FeatureRevisions})
	for k := range 32 {
		awaitUpdate(s, oracle.WrapMVCC(mvcc.Put{Key: fmt.Sprint("k", k), Value: make([]byte, largeValueBytes)}))
	}
	awaitUpdate(s, oracle.WrapMVCC(mvcc.DeleteRange{Span: mvcc.Span{Key: "k", End: "l"}}))
	awaitUpdate(s, oracle.WrapMVCC(mvcc.Compact{Revision: m.Machine.Stats().MVCC.Revision}))
	obsolete := m.Machine.Stats().MVCC.ObsoleteBytes
	if obsolete < largeValueBytes {
		s.Failf("the compaction left only %d bytes to be trimmed", obsolete)
	}
	s.Crash(m)
	s.Master(100)
	s.StartNode(m)
	s.Until("every node has freed the deleted values", 300, func() bool {
		for _, n := range s.Nodes {
			if !n.Up || n.Machine == nil {
				return false
			}
			if stats := n.Machine.Stats().MVCC; stats.Compacted == 0 || stats.HistoryBytes >= largeValueBytes {
				return false
			}
		}
		return true
	})
	s.Converge()
	return fmt.Sprintf("trimmed=%d", obsolete)
}

func runSnapshotDoesNotFit(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	for k := range 64 {
		awaitUpdate(s, command.Set{Key: fmt.Sprint("large", k), Value: make([]byte, largeValueBytes)})
	}
	s.WriteMany(50)
	s.Wait(30)
	small := s.Others(m)[0]
	other := s.Others(m)[1]
	s.LeaveBehind(small)
	leaveFree(small, 1<<20)
	s.StartNode(small)
	s.Until("a snapshot does not fit", 100, func() bool { return small.Up && small.Replica != nil && s.Status(small).Install.Error != "" })

	// The master keeps its lease with the grants of the node that is stuck.
	s.Crash(other)
	s.Wait(40 * int64(small.DiskTimeout()) / int64(s.Opts.Lease))
	if s.OK() && (s.Stats.Discards > 0 || s.Serving() == nil) {
		s.Failf("%d stores were deleted while a voter was down, and the master is %v", s.Stats.Discards, s.Leaders(1))
	}
	s.StartNode(other)
	s.Until("the node catches up on its small disk", 300, func() bool {
		return s.Stats.Discards == 1 && !small.Storeless && s.Status(small).Applied >= s.Status(m).Commit
	})
	s.Converge()
	return fmt.Sprintf("discards=%d", s.Stats.Discards)
}

func runNewDiskTooSmall(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	awaitUpdate(s, command.EnableFeature{Name: command.FeatureRevisions})
	for k := range 128 {
		awaitUpdate(s, oracle.WrapMVCC(mvcc.Put{Key: fmt.Sprint("k", k%96), Value: make([]byte, largeValueBytes)}))
	}
	s.WriteMany(50)
	s.Wait(30)
	history := m.Machine.Stats().MVCC.HistoryBytes
	small := s.Others(m)[0]
	s.Crash(small)
	s.WipeDisk(small)
	leaveFree(small, 2<<20)
	for _, source := range s.Others(small) { // the pause is a multiple of the duration of a download
		s.Net.Extra[source.Seat][small.Seat] = s.Lease(4)
	}
	s.StartNode(small)
	s.Until("the node reports that it is stuck", 300, func() bool { return small.Up && small.Replica != nil && s.Status(small).Stuck })

	const maxChunks = 24 // a node that never pauses imports about 40
	before := s.Status(small).Install.Chunks
	s.Wait(600)
	chunks := s.Status(small).Install.Chunks - before
	if chunks > maxChunks {
		s.Failf("the node imported %d chunks in 60 lease periods, and the limit is %d", chunks, maxChunks)
	}
	if left := m.Machine.Stats().MVCC.HistoryBytes; left < history {
		s.Failf("the history was compacted from %d to %d bytes", history, left)
	}
	small.Disk.SetCapacity(0)
	for _, source := range s.Others(small) {
		s.Net.Extra[source.Seat][small.Seat] = 0
	}
	s.Until("the node votes again", 300, func() bool { return s.Status(small).Vote == core.VoteCounts })
	s.Converge()
	return fmt.Sprintf("chunks=%d history=%d", chunks, history)
}
