package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// A reader pauses between loading the view with its lease and reading the clock, while its process
// continues. The master transfers leadership, and its successor acknowledges updates. The read
// still returns the older state before the end of that lease, which is correct because the read was
// in flight while that state was the newest.
func TestAReadIsPausedDuringALeadershipTransfer(t *testing.T) {
	const half = 5 // index in the distribution of fault durations: about half a lease period
	o := stage.Options(3)
	o.LeaseReads = true
	s := NewStage(o)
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
