package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	forwardedRequests  = []Message{&Forward{}, &ReadIndex{}, &Query{}}
	forwardedResponses = []Message{&ForwardReply{}, &ReadIndexReply{}, &QueryReply{}}
)

func TestForwarding_IsRelayedOnlyForThisClusterAndDisk(t *testing.T) {
	s := newSolo(t, Restored{})
	for _, m := range slices.Concat(forwardedRequests, forwardedResponses) {
		env := s.from(1, m)
		require.Equal(t, []Envelope{env}, s.step(Deliver{env}).Relay, "%T", m)
		env.ToInc = Incarnation{}
		require.Empty(t, s.step(Deliver{env}).Relay, "%T for any disk", m)
		env = s.from(1, m)
		env.Cluster = Incarnation{66}
		require.Empty(t, s.step(Deliver{env}).Relay, "%T from another cluster", m)
	}
}

func TestForwarding_APromiseFromAnotherEpochIsRemoved(t *testing.T) {
	s := newSolo(t, Restored{})
	for _, c := range []struct{ sent, stripped Message }{
		{&ReadIndex{Number: 1, Promised: b1}, &ReadIndex{Number: 1}},
		{&Query{Origin: 1, Promised: b1}, &Query{Origin: 1}},
	} {
		env := s.from(1, c.sent)
		require.Equal(t, c.sent, s.step(Deliver{env}).Relay[0].Msg)
		env.Epoch++
		require.Equal(t, c.stripped, s.step(Deliver{env}).Relay[0].Msg)
	}
}

// requireRelayed checks whether the master relays each kind of request from the given node and disk.
func (c *cluster) requireRelayed(want bool, name string, disk Incarnation) {
	c.t.Helper()
	m := c.elect()
	for _, msg := range forwardedRequests {
		env := Envelope{From: m.node.SeatOf(name), To: m.cfg.Self, Cluster: m.node.identity.genesis.Cluster,
			FromInc: disk, ToInc: m.cfg.Incarnation, Epoch: m.node.members.Epoch, Msg: msg}
		require.Equal(c.t, want, len(m.node.Step(c.now, Deliver{env}).Relay) == 1, "%T", msg)
	}
}

func TestForwarding_ARemovedVoterIsRefused(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	c.requireRelayed(true, h.name(), h.cfg.Incarnation)
	c.must(MemberOpRemove, h.name(), "")
	c.requireRelayed(false, h.name(), h.cfg.Incarnation)
	c.requireRelayed(false, h.name(), Incarnation{66})
}

func TestForwarding_ALearnerIsServedUntilItIsRemoved(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.boot("d", "a b c d")
	c.must(MemberOpAddLearner, "d", "")
	c.run(testLease)
	c.requireRelayed(true, "d", h.cfg.Incarnation)
	c.must(MemberOpRemove, "d", "")
	c.requireRelayed(false, "d", h.cfg.Incarnation)
}

func TestForwarding_AReplacedDiskIsRefused(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	old := h.cfg.Incarnation
	c.newDisk(h)
	c.votesAs(h, 4)
	c.requireRelayed(true, h.name(), h.cfg.Incarnation)
	c.requireRelayed(false, h.name(), old)
}

func TestReadIndexReply_MakesOnlyANodeWithoutAVoteFetch(t *testing.T) {
	learner := newSoloLearner(t)
	require.Equal(t, &Fetch{From: 1, Through: 9}, sent[*Fetch](learner.hear(1, &ReadIndexReply{Commit: 9}).Send))
	voter := newSolo(t, Restored{})
	require.Nil(t, sent[*Fetch](voter.hear(1, &ReadIndexReply{Commit: 9}).Send))
}

func TestCommit_IsAnnouncedAtOnceIfAFollowersClientWaitsForIt(t *testing.T) {
	for _, c := range []struct {
		name      string
		value     Value
		read      bool
		announced bool
	}{
		{"an ordinary batch", val("x"), false, false},
		{"a forwarded batch", ForwardedValue(b1, 0, nil, [][]byte{[]byte("x")}), false, true},
		{"an ordinary batch and a read", val("x"), true, true},
	} {
		s := newSolo(t, Restored{}).lead()
		s.synced()
		s.hear(1, &Accepted{B: s.n.Ballot(), Through: 1})
		s.step(Applied{Through: 1})
		s.step(Propose{RequestID: 1, Value: c.value})
		s.synced()
		all := messages(s.hear(1, &Accepted{B: s.n.Ballot(), Through: 2}).Send)
		if c.read {
			all = append(all, messages(s.hear(1, &ReadIndex{}).Send)...)
		}
		all = append(all, messages(s.step(Tick{}).Send)...)
		announced := slices.ContainsFunc(all, func(m Message) bool {
			notice, ok := m.(*Accept)
			return ok && notice.Commit == 2
		})
		require.Equal(t, c.announced, announced, c.name)
	}
}

func TestForwardedValue_RoundTripsAndRejectsAnyOtherLength(t *testing.T) {
	runs := []ForwardedRun{{Origin: 7, First: 100, Index: 0, Count: 1}, {Origin: 8, First: 5, Index: 1, Count: 2}}
	updates := [][]byte{[]byte("a"), []byte("bc"), []byte("def")}
	v := ForwardedValue(b1, 0, runs, updates)
	require.Len(t, v, ForwardedBytes(len(runs))+BatchBytes(len(updates), 6))
	require.True(t, v.IsBatch())
	require.Equal(t, runs, v.Runs())
	got, err := v.Updates()
	require.NoError(t, err)
	require.Equal(t, updates, got)

	for cut := range v {
		_, err := v[:cut].Updates()
		require.ErrorIs(t, err, errValue, "cut at %d", cut)
		require.Equal(t, cut > ForwardedBytes(len(runs)), v[:cut].Runs() != nil, "cut at %d", cut)
	}
	_, err = append(v, 0).Updates()
	require.ErrorIs(t, err, errValue)
}
