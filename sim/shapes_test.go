package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// graph describes the working links. For example, "0<14" means that n0 receives from n1 and n4.
func (w *wires) graph() string {
	var lines []string
	for to := range w.Nodes {
		var from strings.Builder
		for k := range w.Nodes {
			if k != to && w.Net.Cuts[k][to] == 0 {
				fmt.Fprint(&from, k)
			}
		}
		lines = append(lines, fmt.Sprintf("%d<%s", to, from.String()))
	}
	return strings.Join(lines, " ")
}

func TestShapesOfPartitions(t *testing.T) {
	for _, c := range []struct {
		fault config.Fault
		nodes int
		want  string // the fault hits n0
	}{
		{config.FaultIsolate, 3, "0< 1<2 2<1"},
		{config.FaultIsolateInbound, 3, "0< 1<02 2<01"},
		{config.FaultIsolateOutbound, 3, "0<12 1<2 2<1"},
		{config.FaultHalves, 5, "0<1 1<0 2<34 3<24 4<23"},
		{config.FaultLink, 3, "0<12 1<2 2<01"},
		{config.FaultMasterLink, 3, "0<2 1<2 2<01"},
		{config.FaultBridge, 3, "0<12 1<0 2<0"},
		{config.FaultBridge, 5, "0<1234 1<02 2<01 3<04 4<03"},
		{config.FaultRing, 3, "0<1 1<2 2<0"},
		{config.FaultRing, 5, "0<14 1<02 2<13 3<24 4<03"},
		{config.FaultChain, 3, "0<1 1<02 2<1"},
		{config.FaultMasterChain, 5, "0<1 1<02 2<13 3<24 4<3"},
		{config.FaultStar, 3, "0<2 1<2 2<01"},
		{config.FaultStar, 5, "0<2 1<2 2<0134 3<2 4<2"},
		{config.FaultConstrained, 5, "0<134 1<034 2< 3<014 4<013"},
		{config.FaultFlap, 3, "0< 1<2 2<1"},
		{config.FaultFlapMaster, 3, "0<2 1<2 2<01"},
		{config.FaultSite, 5, "0<24 1<3 2<04 3<1 4<02"},
	} {
		w := newWires(choice.Schedule(nil), func(o *config.Options) { o.Nodes, o.Sites = c.nodes, 2 })
		span := 2 * int64(w.Opts.Lease)
		w.Inject(c.fault, w.Nodes[0], span)
		w.until(0)
		require.Equal(t, c.want, w.graph(), "%v of %d", c.fault, c.nodes)
		require.EqualValues(t, 1, w.Counts[c.fault])
		w.until(4 * span)
		require.Zero(t, w.Net.Cuts, "%v of %d: all links are back", c.fault, c.nodes)
	}
}

// In the second half of a constrained election, the only node that all others can reach has missed
// every entry.
func TestAConstrainedElectionHasTwoParts(t *testing.T) {
	w := newWires(choice.Schedule(nil), func(o *config.Options) { o.Nodes = 5 })
	span := 2 * int64(w.Opts.Lease)
	w.Inject(config.FaultConstrained, w.Nodes[0], span)
	w.until(span/2 + 1)
	require.Equal(t, "0< 1<2 2<134 3<2 4<2", w.graph())
}

// Each phase of flapping lasts longer than a grant, and flapping ends with the other faults.
func TestFlappingRepeatsUntilFaultsEnd(t *testing.T) {
	w := newWires(choice.Schedule(nil), nil)
	lease := int64(w.Opts.Lease)
	w.Inject(config.FaultFlap, w.Nodes[0], 3*lease)
	for _, c := range []struct {
		tenths int64
		cut    int
	}{{0, 1}, {11, 1}, {13, 0}, {17, 1}, {27, 1}, {29, 0}, {33, 1}, {45, 0}, {49, 1}, {61, 0}, {77, 0}} {
		w.until(lease * c.tenths / 10)
		require.Equal(t, c.cut, w.Net.Cuts[0][1], "at %d tenths", c.tenths)
	}
	w.Inject(config.FaultFlap, w.Nodes[0], 3*lease)
	w.Healed = true
	for _, c := range w.Nemesis.Cuts {
		w.Net.End(c)
	}
	w.until(20 * lease)
	require.Zero(t, w.Net.Cuts)
}

func TestMessageGroupsAreDropped(t *testing.T) {
	accept := &core.Accept{Values: []core.Value{core.Value("x")}}
	for _, c := range []struct {
		fault   config.Fault
		stopped []core.Message
		pass    []core.Message
	}{
		{config.FaultAccepts, []core.Message{accept}, []core.Message{&core.Accept{}, &core.Heartbeat{}, &core.Accepted{}}},
		{config.FaultHeartbeats, []core.Message{&core.Heartbeat{}, &core.HeartbeatReply{}}, []core.Message{accept, &core.Accept{}, &core.PreVote{}}},
		{config.FaultVotes, []core.Message{&core.Accepted{}, &core.Chosen{}}, []core.Message{accept, &core.Promise{}, &core.Heartbeat{}}},
	} {
		w := newWires(choice.Schedule(nil), nil)
		w.Inject(c.fault, w.Nodes[2], 10*hop)
		for _, m := range append(c.stopped, c.pass...) {
			w.sayMessage(m)
		}
		w.until(10 * hop)
		require.Len(t, w.Nodes[1].Inbox, len(c.pass), "%v", c.fault)
		w.sayMessage(c.stopped[0])
		w.until(20 * hop)
		require.Len(t, w.Nodes[1].Inbox, len(c.pass)+1, "%v", c.fault)
	}
}

// Only the messages of one node are dropped, and they are delivered again later.
func TestAGrayMasterKeepsSendingHeartbeats(t *testing.T) {
	accept := &core.Accept{Values: []core.Value{core.Value("x")}}
	for _, c := range []struct {
		fault    config.Fault
		withheld core.Message
	}{{config.FaultGrayMaster, accept}, {config.FaultGrayVoter, &core.Accepted{}}} {
		w := newWires(choice.Schedule(nil), nil)
		w.Inject(c.fault, w.Nodes[0], 10*hop)
		w.sayMessage(c.withheld)
		w.sayMessage(&core.Heartbeat{})
		w.sayMessage(&core.HeartbeatReply{})
		w.Net.Send(&core.Envelope{From: 2, To: 1, Msg: c.withheld})
		w.Net.Flush(2)
		w.until(10 * hop)
		require.Len(t, w.Nodes[1].Inbox, 3, "%v", c.fault)
		w.sayMessage(c.withheld)
		w.until(12 * hop)
		require.Len(t, w.Nodes[1].Inbox, 4, "%v", c.fault)
	}
}

func TestOnlyShortFramesPass(t *testing.T) {
	long := &core.Accept{Values: []core.Value{make(core.Value, simnet.SmallMTU)}}
	w := newWires(choice.Schedule(nil), nil)
	w.Inject(config.FaultSmallMTU, w.Nodes[0], 10*hop)
	w.sayMessage(long)
	w.sayMessage(&core.Heartbeat{})
	w.Net.Send(&core.Envelope{From: 2, To: 1, Msg: long})
	w.Net.Flush(2)
	w.until(10 * hop)
	require.Len(t, w.Nodes[1].Inbox, 2)
	require.EqualValues(t, 1, w.Counts[config.FaultTooLong])
	w.sayMessage(long)
	w.until(12 * hop)
	require.Len(t, w.Nodes[1].Inbox, 3)
}

// Faults hit every node, including the first.
func TestSlotFaultsStrikeEveryNode(t *testing.T) {
	w := newWires(choice.NewRandom(1), nil)
	struck := map[int]int{}
	for n := range uint32(3000) {
		w.Nemesis.InjectSlotFault(config.FaultClog, n)
		for k := range w.Nodes {
			if l := &w.Net.Links[(k+1)%3][k]; l.CloggedUntil != 0 {
				struck[k]++
				w.Connect()
			}
		}
	}
	for k := range w.Nodes {
		require.InDelta(t, 1000, struck[k], 100, "n%d", k)
	}
}

// A client that cannot reach a node gets an error and tries another node. A response that is in
// flight at that moment is lost.
func TestClientsSeeOnlySomeNodes(t *testing.T) {
	w := newWires(choice.Schedule(nil), nil)
	fault.CutClients(w.World, w.Nodes[0], int64(w.Opts.Lease))
	require.NotZero(t, w.Net.UnreachableUntil[0])
	require.NotZero(t, w.Net.UnreachableUntil[1])
	require.Zero(t, w.Net.UnreachableUntil[2])
	c := w.AddClient()
	r := &cluster.Request{Client: c}
	c.Send(r)
	require.Equal(t, cluster.NothingHappened, r.Outcome)
	e, _ := w.Pop()
	require.Equal(t, cluster.EvResponse, e.Kind)
	w.Nodes[1].Reply(r, cluster.Success)
	require.Empty(t, w.Heap, "the answer doesn't come through")
	w.Nodes[2].Reply(r, cluster.Success)
	require.Len(t, w.Heap, 1)
}
