package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// A thread that reads stops between the pair and the clock, and its process goes on: it
// hands mastership over, and the next master answers updates. The read shows the older
// state all the same, before the end of the lease that the pair was published with: it
// was in flight when that state was the newest one.
func TestAReaderStopsAloneWhileItsMasterHandsOver(t *testing.T) {
	const half = 5 // index in the distribution of fault durations: about half a lease period
	s := NewStage(StageOptions(3))
	m := s.Boot()
	s.Wait(5)
	first := s.Read(m, "w000001", nil)
	s.Wait(1)
	require.Equal(t, cluster.Success, first.Outcome)

	s.Rec.Next = choice.NewSchedule([]choice.Decision{
		{Identity: choice.Identity{Kind: choice.DecideReadPause, A: m.Id(), N: m.Reads + 1}, Choice: half},
		{Identity: choice.Identity{Kind: choice.DecideReadAlone, A: m.Id(), N: m.Reads + 1}, Choice: 1}})
	var w *cluster.Request
	s.SendAdmin(m, cluster.HandOver(""), func(*cluster.Request) {
		s.Push(cluster.Event{At: s.Now + s.Lease(1)/2, Kind: cluster.EvScript, Run: func() { w = s.Write(s.Serving(), nil) }})
	})
	r := s.Read(m, "w000001", func(*cluster.Request) {
		require.Equal(t, cluster.Success, w.Outcome, "the next master's update came first")
	})
	s.Wait(10)
	require.Empty(t, s.Problem)
	require.NotEqual(t, s.Nodes[m.Seat], s.Serving())
	require.Equal(t, cluster.Success, w.Outcome)
	require.Equal(t, cluster.Success, r.Outcome)
	require.Less(t, r.Instance, w.Instance)
	s.Converge()
	require.Empty(t, s.Problem)
}
