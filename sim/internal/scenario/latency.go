package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// runOneTrip measures the latency and message count of sequential updates on an idle cluster. Each
// update should need one proposal to each peer and one response from each. Heartbeats, which also
// carry the commit index, may add only a few messages.
func runOneTrip(s *stage.Stage) string {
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
		s.Failf("%d updates took %d messages and the slowest took %s, want about 4 messages and 0.1 ms per update", updates, messages, cluster.FormatTime(slowest))
	}
	s.Converge()
	return fmt.Sprintf("updates=%d slowest=%s messages=%d", updates, cluster.FormatTime(slowest), messages)
}
