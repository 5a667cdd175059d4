package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// runShortFrames: the master alone knows what was chosen last, and its log begins above
// that. The others are started again and honour its old lease, so it leads once more. But
// its long messages are lost from then on: it gets nothing chosen, and can't send them the
// snapshot that it offers.
func runShortFrames(s *sim.Stage) string {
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
	for ms := range int64(20) { // a trip takes fifteen of them: these don't wait for each other
		s.Push(cluster.Event{At: s.Now + ms*1_000_000, Kind: cluster.EvScript, Run: func() { s.Write(m, nil) }})
	}
	s.Until("a log that begins above what the others know", 9, func() bool { return s.Status(m).Log.First > known+1 })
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

// tells returns the commit index that a master's message carries.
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

// long reports whether a message has values in it.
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
