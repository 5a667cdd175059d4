package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// runOneTrip: one client writes, one update after the other, on a cluster at rest.
// An update needs its proposal on the way to each peer and an answer back; with
// heartbeats and the commit index that rides on them that makes few messages more.
func runOneTrip(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(20)
	const updates = 200
	messages := s.Stats.Messages
	slowest := int64(0)
	for range updates {
		start := s.Now
		r := s.Write(m, nil)
		if !s.Until("an update", 10, func() bool { return r.Outcome == cluster.Success }) {
			return ""
		}
		slowest = max(slowest, s.Now-start)
	}
	messages = s.Stats.Messages - messages
	if slowest > 1_000_000 || messages > 5*updates {
		s.Failf("%d updates took %d messages, the slowest %s: an undisturbed cluster needs four each and 0.1 ms", updates, messages, cluster.FormatTime(slowest))
	}
	s.Converge()
	return fmt.Sprintf("updates=%d slowest=%s messages=%d", updates, cluster.FormatTime(slowest), messages)
}
