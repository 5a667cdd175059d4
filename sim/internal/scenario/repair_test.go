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

// bootForRepair returns a stage whose master m has committed a few updates, each in its own batch.
func bootForRepair(t *testing.T, nodes int) (s *stage.Stage, steps *repairSteps, m *cluster.Node) {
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
	return s, steps, m
}

// withConcealedCommit returns a stage in which all nodes have accepted the last instance, and only the log of the
// master m records that it is chosen. The other nodes are down.
func withConcealedCommit(t *testing.T, nodes int) (s *stage.Stage, steps *repairSteps, m *cluster.Node, last core.Instance) {
	t.Helper()
	s, steps, m = bootForRepair(t, nodes)
	last = commitSecretly(s, m)
	for _, n := range s.Others(m) {
		s.Crash(n)
	}
	awaitSyncMarkers(s)
	return s, steps, m, last
}

// commitSecretly commits an update, of which the followers learn only the proposal. It returns the instance.
func commitSecretly(s *stage.Stage, m *cluster.Node) core.Instance {
	last := s.Status(m).Commit + 1
	s.Net.Drop = func(_, _ core.Seat, msg core.Message) bool {
		accept, ok := msg.(*core.Accept)
		return ok && accept.Commit >= last || isOneOf(msg, core.KindHeartbeat, core.KindChosen, core.KindEntries)
	}
	writeSingly(s, m, 1)
	s.Wait(1)
	return last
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

// withHighBound is like withConcealedCommit, but m has then made a higher promise and lost the batch with the last
// instance. That batch may have had any ballot up to the promise, which is above the ballot of the peer's entry. Only m
// and the peer are running, and they cannot elect a master.
func withHighBound(t *testing.T, nodes int) (s *stage.Stage, steps *repairSteps, m *cluster.Node) {
	t.Helper()
	s, steps, m, last := withConcealedCommit(t, nodes)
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
	return s, steps, m
}

// expectNoCommit lets a node report a loss repeatedly, and requires that the given peer commits nothing in response.
func expectNoCommit(t *testing.T, s *stage.Stage, steps *repairSteps, peer *cluster.Node) {
	t.Helper()
	steps.await(t, s, core.ActSendLoss)
	s.Wait(10)
	require.True(t, s.OK(), s.Problem)
	require.True(t, peer.IsRunning())
	require.Zero(t, steps.latest[core.ActHearLoss])
}

func TestRepair_APeerDoesNotCommitItsEntryBelowTheBound(t *testing.T) {
	s, steps, m := withHighBound(t, 3)
	expectNoCommit(t, s, steps, s.Others(m)[0])
	expectRecovery(t, s, s.Others(m)[1])
}

func TestRepair_APeerIgnoresTheLossOfAnotherInstance(t *testing.T) {
	s, steps, m, last := withConcealedCommit(t, 3)
	s.Crash(m)
	destroy(s, m, last-3, 1)
	dropKinds(s, core.KindPreVote, core.KindEntries)
	s.StartNode(m)
	s.StartNode(s.Others(m)[0])
	expectNoCommit(t, s, steps, s.Others(m)[0])
	expectRecovery(t, s, s.Others(m)[1])
}

func TestRepair_AVoterOfEveryQuorumDoesNotCommitALostEntry(t *testing.T) {
	s, steps, m := bootForRepair(t, 2)
	peer := s.Others(m)[0]
	last := commitSecretly(s, m)
	cut := s.CutOff(m)
	awaitSyncMarkers(s)
	for _, n := range s.Nodes {
		s.Crash(n)
		destroy(s, n, last, 1)
	}
	s.EndCut(cut)
	s.StartNode(m)
	s.StartNode(peer)
	expectNoCommit(t, s, steps, peer)
}

func TestRepair_AnUndecidedEntryAfterAGapIsNotCommitted(t *testing.T) {
	s, steps, m, last := withConcealedCommit(t, 3)
	damaged := s.Others(m)[0]
	s.Crash(m)
	destroy(s, damaged, last-3, 1)
	s.StartNode(damaged)
	s.StartNode(s.Others(m)[1])
	s.Net.Drop = func(_, _ core.Seat, msg core.Message) bool {
		if entries, ok := msg.(*core.Entries); ok {
			entries.Entries = entries.Entries[:1] // leaves the later entries to the node's own log
		}
		return isOneOf(msg, core.KindPreVote)
	}
	s.Wait(30)
	require.True(t, s.OK(), s.Problem)
	require.Equal(t, last-1, steps.latest[core.ActSalvage].Instance)
	require.Equal(t, last-1, s.Status(damaged).Commit)
	expectRecovery(t, s, m)
}

// A master proposes an update that reaches no peer, and later replaces it with the barrier of the next master.
func TestRepair_AnEntryThatALostOneHasReplacedIsNotCommitted(t *testing.T) {
	s, steps, old := bootForRepair(t, 3)
	replaced := s.Status(old).Commit + 1
	cut := s.CutOff(old)
	s.Write(old, nil)
	s.AwaitReplacement(old)
	s.EndCut(cut)
	s.Wait(30)
	awaitSyncMarkers(s)
	require.GreaterOrEqual(t, s.Status(old).Commit, replaced)
	s.Crash(old)
	destroy(s, old, replaced, 1)
	cut = s.CutOff(old)
	s.StartNode(old)
	require.Equal(t, replaced, steps.await(t, s, core.ActSendLoss).Instance)
	s.EndCut(cut)
	expectRecovery(t, s)
}

func TestRepair_AVoterOfEveryQuorumCommitsItsEntryBelowTheBound(t *testing.T) {
	s, steps, _ := withHighBound(t, 2)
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
