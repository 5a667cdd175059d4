package core

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStart_AVoterWaitsForEveryVoterOrOneLeasePeriod(t *testing.T) {
	c := bootstrapped(t, "a b c d e")
	f := c.followers()
	f[0].cfg.AwaitVoters = true
	c.start(f[0])
	c.run(5 * c.latency)
	require.False(t, f[0].node.Starting(), "an ordinary restart costs one round trip")

	f[1].down = true
	f[0].cfg.ProcessID++
	c.start(f[0])
	c.cut = func(from, _ Seat, m Message) bool {
		votes := m.Kind() == KindAccepted || m.Kind() == KindHeartbeatReply
		require.False(t, votes && c.hosts[from].node.Starting())
		return false
	}
	stale := f[1].node.Address(f[0].cfg.Self, &Identity{ProcessID: f[0].cfg.ProcessID - 1})
	stale.ToInc = f[0].cfg.Incarnation
	c.step(f[0], Deliver{stale})
	c.update()
	c.run(testLease * 9 / 10)
	require.Equal(t, []string{f[1].name()}, f[0].node.Unanswered(), "a response to the previous process does not count")
	require.Equal(t, c.elect().cfg.Self, f[0].node.Master(), "clients can be redirected meanwhile")
	c.run(testLease / 10)
	require.False(t, f[0].node.Starting())
}

// rolledBackBeside returns a cluster in which the master and another voter have lost five updates and have just
// started. The third voter has those updates, and each of its messages is delayed by the argument oneWay.
func rolledBackBeside(t *testing.T, seed uint64, oneWay time.Duration) (c *cluster, untouched *host) {
	c = newCluster(t, 3)
	for k, h := range c.hosts {
		h.cfg.AwaitVoters = true
		h.cfg.Seed = 3*seed + uint64(k)
	}
	master := slices.Index(c.hosts, c.elect())
	other, far := (master+1)%3, Seat(master+2)%3
	c.delays = func(env *Envelope) []time.Duration {
		if env.From == far || env.To == far {
			return []time.Duration{oneWay}
		}
		return []time.Duration{time.Millisecond}
	}
	c.run(time.Second)
	rollBack := []func(){c.saveDisk(master), c.saveDisk(other)}
	shared := maps.Clone(c.chosen)
	c.write(c.master(), "acknowledged", 5)
	c.run(2 * time.Second)
	c.crash(master)
	c.crash(other)
	c.run(10*time.Second + time.Duration(seed)*37*time.Millisecond)
	c.chosen = shared
	for _, f := range rollBack {
		f()
	}
	return c, c.hosts[far]
}

func TestStart_ADistantVoterThatRespondsIsNotOutrun(t *testing.T) {
	for _, oneWay := range []time.Duration{time.Millisecond, 10 * time.Millisecond, testLease / 5} {
		for seed := range uint64(10) {
			c, untouched := rolledBackBeside(t, seed, oneWay)
			last := untouched.node.Commit()
			c.run(5 * testLease)
			require.Empty(t, c.stopped(), "seed %d with %v", seed, oneWay)
			require.Equal(t, untouched.values[last], c.elect().values[last])
		}
	}
}

func TestStart_APeerThatSendsNoEntriesDelaysACampaignByOneLeasePeriod(t *testing.T) {
	c, untouched := rolledBackBeside(t, 0, time.Millisecond)
	responded := c.now.Add(testLease / 4)
	var due Time
	c.cut = func(from, _ Seat, m Message) bool {
		if due == 0 && m.Kind() == KindFetch {
			due = c.now
		}
		return c.hosts[from] == untouched && (m.Kind() != KindIdentity || c.now > responded)
	}
	c.until("the time of the first campaign", 2*testLease, func() bool { return due != 0 })
	c.run(testLease * 9 / 10)
	require.Nil(t, c.master())
	// The delay of the former follower begins a lease period later, when its restart quarantine has ended.
	c.until("a master", testLease+testLease/2, func() bool { return c.master() != nil })
}

func TestStart_ASlowCatchUpKeepsDelayingTheCampaign(t *testing.T) {
	s := newSolo(t, Restored{})
	s.n.start.until = s.now.Add(testLease)
	s.step(Deliver{s.withBranch(1, Branch{Commit: 4}, &Identity{Genesis: s.g})})
	require.Nil(t, sent[*Fetch](s.eff.Send), "a master may still choose the source")
	s.wait(2 * testLease)
	for i := range Instance(4) {
		s.wait(testLease * 3 / 4)
		require.Equal(t, RoleFollower, s.n.Role())
		s.hear(1, &Entries{Commit: 4, Entries: []Entry{{i + 1, b1, val("x")}}})
	}
	require.Equal(t, RolePreCandidate, s.n.Role())
}

func TestStart_AVoterThatIsCatchingUpHelpsOnlyACandidateThatHasTheEntries(t *testing.T) {
	s := newSolo(t, Restored{})
	s.n.catchUp = startCatchUp{through: 4, from: 1}
	require.Nil(t, sent[*PreVoteGranted](s.hear(2, &PreVote{B: Ballot{1, 3}, From: 4}).Send))
	require.Empty(t, s.hear(2, &Prepare{B: Ballot{1, 3}, From: 4}).SendAfterSync)
	require.NotNil(t, sent[*Promise](s.hear(2, &Prepare{B: Ballot{2, 3}, From: 5}).SendAfterSync))
}
