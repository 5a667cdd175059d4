package scenario

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// These tests lead to the steps of a repair that random runs rarely take, so that spec-step checks them.

// repairSteps records the latest event of each action.
type repairSteps struct {
	cluster.Observer
	latest map[core.Action]core.Event
}

func (r *repairSteps) Traced(n *cluster.Node, e *core.Event) {
	r.latest[e.Action] = *e
	r.Observer.Traced(n, e)
}

// await runs the stage until a node has taken the action, and returns its event.
func (r *repairSteps) await(t *testing.T, s *stage.Stage, action core.Action) core.Event {
	t.Helper()
	delete(r.latest, action)
	s.Until("the action "+action.String(), 100, func() bool { return r.latest[action].Action == action })
	require.True(t, s.OK(), s.Problem)
	return r.latest[action]
}

// withConcealedCommit returns a stage in which all nodes have accepted the last instance, and only the log of the
// master m records that it is chosen. The other nodes are down.
func withConcealedCommit(t *testing.T, nodes int) (s *stage.Stage, steps *repairSteps, m *cluster.Node, last core.Instance) {
	t.Helper()
	o := stage.Options(nodes)
	withoutCheckpoints(nodes)(&o)
	s = sim.NewStage(o)
	steps = &repairSteps{Observer: s.Checks, latest: map[core.Action]core.Event{}}
	s.Checks = steps
	m = s.Boot()
	require.NotNil(t, m, s.Problem)
	writeSingly(s, m, 5)
	s.Wait(5)
	last = s.Status(m).Commit + 1
	s.Net.Drop = func(_, _ core.Seat, msg core.Message) bool {
		accept, ok := msg.(*core.Accept)
		return ok && accept.Commit >= last || isOneOf(msg, core.KindHeartbeat, core.KindChosen, core.KindEntries)
	}
	writeSingly(s, m, 1)
	s.Wait(1)
	for _, n := range s.Others(m) {
		s.Crash(n)
	}
	awaitSyncMarkers(s)
	return s, steps, m, last
}

func isOneOf(msg core.Message, kinds ...core.MessageKind) bool {
	return slices.Contains(kinds, msg.Kind())
}

// dropKinds makes the network drop the messages of the given kinds, and no others.
func dropKinds(s *stage.Stage, kinds ...core.MessageKind) {
	s.Net.Drop = func(_, _ core.Seat, msg core.Message) bool { return isOneOf(msg, kinds...) }
}

// expectRecovery starts the given nodes on a network without losses, and requires that the cluster converges.
func expectRecovery(t *testing.T, s *stage.Stage, down ...*cluster.Node) {
	t.Helper()
	dropKinds(s)
	for _, n := range down {
		s.StartNode(n)
	}
	s.Converge()
	require.True(t, s.OK(), s.Problem)
}

func TestRepair_APeerCommitsItsEntryOfTheLostBallot(t *testing.T) {
	s, steps, m, last := withConcealedCommit(t, 3)
	s.Crash(m)
	destroy(s, m, last-3, 1)
	destroy(s, m, last, 1)
	dropKinds(s, core.KindPreVote)
	s.StartNode(m)
	s.StartNode(s.Others(m)[0])
	require.Equal(t, last, steps.await(t, s, core.ActHearLoss).Instance)
	require.Equal(t, last-4, steps.latest[core.ActSalvage].Instance)
	expectRecovery(t, s, s.Others(m)[1])
}

// The lost batch may have had any ballot up to the promise, which is above the ballot of the peer's entry.
func TestRepair_AVoterOfEveryQuorumCommitsItsEntryBelowTheBound(t *testing.T) {
	s, steps, m, last := withConcealedCommit(t, 2)
	peer := s.Others(m)[0]
	dropKinds(s, core.KindAccept, core.KindHeartbeat, core.KindChosen, core.KindEntries, core.KindPromise)
	s.StartNode(peer)
	steps.await(t, s, core.ActPromise)
	s.Crash(peer)
	awaitSyncMarkers(s)
	s.Crash(m)
	destroy(s, m, last, 2)
	dropKinds(s, core.KindPreVote)
	s.StartNode(m)
	s.StartNode(peer)
	bound := steps.await(t, s, core.ActHearLoss).Ballot
	require.True(t, steps.latest[core.ActTake].Ballot.Less(bound))
	expectRecovery(t, s)
}

// A second master proposes the chosen value again and loses that entry. It copies the entry of the first master, and
// passes it on with a ballot in which no node has committed it.
func TestRepair_AReplacedEntryIsServedWithTheLostBallot(t *testing.T) {
	s, steps, m, last := withConcealedCommit(t, 3)
	s.Crash(m)
	dropKinds(s, core.KindAccept)
	for _, n := range s.Others(m) {
		s.StartNode(n)
	}
	second := steps.await(t, s, core.ActMaster).Ballot
	s.Wait(1)
	damaged, other := s.Others(m)[0], s.Others(m)[1]
	if other.IsMaster {
		damaged, other = other, damaged
	}
	s.Crash(other)
	awaitSyncMarkers(s)
	s.Crash(damaged)
	destroy(s, damaged, last, 1)
	dropKinds(s, core.KindAccept, core.KindPromise)
	s.StartNode(damaged)
	s.StartNode(m)
	require.Equal(t, second, steps.await(t, s, core.ActMend).Ballot)
	awaitSyncMarkers(s)
	s.Crash(m)
	s.Net.Drop = func(from, _ core.Seat, msg core.Message) bool {
		return from == damaged.Seat && isOneOf(msg, core.KindPreVote)
	}
	s.StartNode(other)
	require.Equal(t, second, steps.await(t, s, core.ActTake).Ballot)
	expectRecovery(t, s, m)
}
