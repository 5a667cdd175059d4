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

// admitAll returns the tickets of all updates that s admits now.
func admitAll[T any](s *Scheduler[T]) (tickets []Ticket) {
	for _, ticket, ok := s.Next(); ok; _, ticket, ok = s.Next() {
		tickets = append(tickets, ticket)
	}
	return tickets
}

func TestScheduler_AnEstimateAgesWithTheDataThatIsWrittenMeanwhile(t *testing.T) {
	for written, admitted := range map[int]int{0: 30, 30 << 20: 1} {
		s := Scheduler[int]{Window: 4 << 20}
		ticket, _ := s.TryAdmit(Update{Bytes: written})
		for range 30 {
			s.Push(Update{Demand: core.Demand{VariableSteps: 22}}, 0)
		}
		s.Done(ticket)
		require.Len(t, admitAll(&s), admitted)
	}
}

func TestScheduler_AnUnderestimateRaisesThePriceForItsClientUntilItFades(t *testing.T) {
	s := Scheduler[int]{Window: 4 << 20}
	run := func(client string, measured int64) (price int64) {
		ticket, _ := s.TryAdmit(Update{Demand: core.Demand{Client: client, VariableSteps: 1}})
		s.Measured(ticket, measured)
		s.Done(ticket)
		return ticket.Work
	}
	require.Zero(t, run("a", 8*CostlyWork))
	require.Zero(t, run("b", 0))
	require.EqualValues(t, 8*CostlyWork, run("a", 0))
	require.EqualValues(t, 4*CostlyWork, run("a", 0))
	for range 10 {
		run("a", 0)
	}
	require.Zero(t, run("a", 0))
}
