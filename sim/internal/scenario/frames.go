package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// runShortFrames verifies that another node takes over from a master whose large messages are lost.
// Only the master has the latest commit index, and its log no longer contains the entries that the
// followers lack. The followers restart and honour its old lease, so it becomes master again. It
// can then neither commit updates nor send a snapshot.
func runShortFrames(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.WriteMany(60)
	s.Wait(5)
	known := s.Status(m).Commit
	for _, n := range s.Others(m) {
		s.Net.Extra[m.Seat][n.Seat] = 15_000_000
	}
	s.Net.Drop = func(from, _ core.Seat, msg core.Message) bool { return from == m.Seat && commitOf(msg) > known }
	// Send one update per millisecond. Messages take 15 ms, so the updates are pipelined.
	for ms := range int64(20) {
		s.Push(cluster.Event{At: s.Now + ms*1_000_000, Kind: cluster.EvScript, Run: func() { s.Write(m, nil) }})
	}
	s.Until("the master's log begins after the followers' commit index", 9, func() bool { return s.Status(m).Log.First > known+1 })
	for _, n := range s.Others(m) {
		s.Crash(n)
	}
	s.Wait(20)
	s.Net.Drop = func(from, _ core.Seat, msg core.Message) bool { return from == m.Seat && carriesValues(msg) }
	for _, n := range s.Others(m) {
		s.StartNode(n)
	}
	start := s.Now
	s.Until("a healthy master", 60, func() bool { n := s.Serving(); return n != nil && n != m })
	took := s.Now - start
	s.Net.Drop = nil
	s.Converge()
	return fmt.Sprintf("new_master_after=%s", cluster.FormatTime(took))
}

// commitOf returns the commit index in an Accept or Heartbeat message, and 0 for other messages.
func commitOf(msg core.Message) core.Instance {
	switch m := msg.(type) {
	case *core.Accept:
		return m.Commit
	case *core.Heartbeat:
		return m.Commit
	default:
		return 0
	}
}

// carriesValues reports whether msg contains log entries or snapshot data.
func carriesValues(msg core.Message) bool {
	switch m := msg.(type) {
	case *core.Accept:
		return len(m.Values) > 0
	case *core.Entries, *core.SnapshotChunk:
		return true
	default:
		return false
	}
}
