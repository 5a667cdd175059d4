package admission

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// runBatches lets clients keep the given numbers of updates open, and returns how many updates each
// has completed. All updates in flight complete together, and their successors arrive only after the
// window has been filled again.
func runBatches(open map[string]int) map[string]int {
	s := Scheduler[string]{Window: 4 << 20}
	push := func(client string) {
		s.Push(Update{Demand: core.Demand{Client: client}, Bytes: 100_000}, client)
	}
	for _, client := range []string{"greedy", "modest"} {
		for range open[client] {
			push(client)
		}
	}
	completed := map[string]int{}
	var returning []string
	for range 100 {
		var batch []Ticket
		for _, ticket, ok := s.Next(); ok; _, ticket, ok = s.Next() {
			batch = append(batch, ticket)
		}
		for _, client := range returning {
			push(client)
		}
		returning = nil
		for _, ticket := range batch {
			s.Done(ticket)
			completed[ticket.path.Client]++
			returning = append(returning, ticket.path.Client)
		}
	}
	return completed
}

func TestScheduler_AShortBacklogGetsItsShare(t *testing.T) {
	completed := runBatches(map[string]int{"greedy": 256, "modest": 16})
	require.Greater(t, 2*completed["modest"], completed["greedy"])
}

func TestScheduler_ALoneClientUsesTheWholeWindow(t *testing.T) {
	require.GreaterOrEqual(t, runBatches(map[string]int{"greedy": 256})["greedy"], 100*(4<<20)/101_000)
}
