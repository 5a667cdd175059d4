package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// leaving returns a decider that selects the node to leave out, the kind of its failure, and the
// member that it can still reach.
func leaving(who, way, member int) choice.Decider {
	return ruled(func(id choice.Identity, odds choice.Odds) int {
		switch {
		case id.Kind == choice.DecideLeaveOut && id.N == 1:
			return who
		case id.Kind == choice.DecideLeftOutMode && id.M == 0:
			return way
		case id.Kind == choice.DecideLeftOutPeer:
			return member
		}
		return 0
	})
}

// In a cluster of five, n4 is left out, and n1 is the member of the core that it can reach.
func TestPermanentFaults(t *testing.T) {
	graphs := []string{
		"0<123 1<023 2<013 3<012 4<",     // cut off
		"0<1234 1<0234 2<0134 3<0124 4<", // receives nothing
		"0<123 1<023 2<013 3<012 4<0123", // sends nothing
		"0<123 1<0234 2<013 3<012 4<1",   // at the end of a bridge
		"0<123 1<023 2<013 3<012 4<1",    // receives from one node
		"0<123 1<0234 2<013 3<012 4<",    // reaches one node
		"0<1234 1<0234 2<0134 3<0124 4<023",
		"0<1234 1<023 2<0134 3<0124 4<0123",
		"0<123 1<023 2<013 3<012 4<",         // flapping
		"0<1234 1<0234 2<0134 3<0124 4<0123", // lossy
	}
	for range config.KindGroupEnd {
		graphs = append(graphs, "0<1234 1<0234 2<0134 3<0124 4<0123") // sending none of a group
	}
	graphs = append(graphs, "0<1234 1<0234 2<0134 3<0124 4<0123") // sending only short frames
	require.Len(t, cluster.PermanentFaults, len(graphs))
	for way, want := range graphs {
		w := newWires(leaving(4, way, 1), func(o *config.Options) { o.Nodes, o.LeaveOut = 5, true })
		w.Truth.Log.Prefix = 1
		w.Healed = true
		w.ExcludeNodes()
		require.Equal(t, want, w.graph(), cluster.PermanentFaults[way].Name)
		require.True(t, w.Nodes[4].Excluded)
		require.EqualValues(t, 1, w.Counts[config.FaultLeaveOut])
		require.EqualValues(t, min(way, 1), w.Counts[config.FaultLeftOutPartly])
		for from := range w.Nodes {
			for to := range w.Nodes {
				lossy := cluster.PermanentFaults[way].Name == "has links that lose many messages" && (from == 4 || to == 4)
				require.Equal(t, lossy, w.Net.Links[from][to].Broken)
			}
		}
	}
}

func TestAPermanentlyFlappingNodeKeepsReconnecting(t *testing.T) {
	w := newWires(leaving(2, 8, 0), func(o *config.Options) { o.LeaveOut = true })
	require.Equal(t, "is repeatedly disconnected and reconnected", cluster.PermanentFaults[8].Name)
	w.Truth.Log.Prefix = 1
	w.Healed = true
	w.ExcludeNodes()
	tenth := int64(w.Opts.Lease) / 10
	require.EqualValues(t, 1, cluster.FlapIntervals[0])
	for k := range int64(100) {
		w.until(k*tenth*3/2 + tenth/2)
		require.Equal(t, 1, w.Net.Cuts[2][0])
		w.until(k*tenth*3/2 + tenth*5/4)
		require.Equal(t, 0, w.Net.Cuts[2][0])
	}
}

// A permanently lossy link keeps dropping messages, and keeps delaying the others.
func TestALinkMayStayLossyPermanently(t *testing.T) {
	w := newWires(choice.NewRandom(1), func(o *config.Options) { o.Delay = "late" })
	w.Healed = true
	w.Net.Break(1, true)
	late := 0
	for k := range 1000 {
		w.say(k)
	}
	for len(w.Heap) > 0 {
		if e, _ := w.Pop(); e.At > int64(w.Opts.Lease)/simnet.HealedDelay {
			late++
		}
	}
	require.InDelta(t, simnet.BrokenLoss/1000, w.Counts[config.FaultLeftOutLoss], 60)
	require.NotZero(t, late)
	w.Net.Send(&core.Envelope{From: 0, To: 2, Msg: &core.Probe{}})
	e, _ := w.Pop()
	require.LessOrEqual(t, e.At, int64(w.Opts.Lease)/simnet.HealedDelay)
}

// A node that is left out in any way does not prevent the core from making progress.
func TestHealthyNodesRecoverDespiteExcludedNodes(t *testing.T) {
	t.Parallel()
	times := uint64(3)
	if testing.Short() {
		times = 1
	}
	for way := range cluster.PermanentFaults {
		left := uint64(0)
		for seed := uint64(1); left < times; seed++ {
			o := config.Swarm(seed)
			o.LeaveOut, o.Leases = true, 4
			if testing.Short() {
				o.Ops = min(o.Ops, 20)
			}
			how := choice.Schedule{choice.Identity{Kind: choice.DecideLeftOutMode, N: 1}: uint32(way), choice.Identity{Kind: choice.DecideLeftOutMode, N: 2}: uint32(way)}
			r := New(seed, o, choice.Override{Table: how, Next: choice.NewRandom(seed)}).Run()
			require.Nil(t, r.Failure, "seed %d, %s", seed, cluster.PermanentFaults[way].Name)
			left += r.Faults[config.FaultLeaveOut]
		}
	}
}
