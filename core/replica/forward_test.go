package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// withServerTimeouts selects the lease period and the disk timeout of a server.
func withServerTimeouts(b *bench) {
	b.configure = func(_ int, c *Config) {
		c.Core.LeasePeriod = core.FastLease
		c.Core.DiskTimeout = core.DefaultDiskTimeout
	}
}

// newForwardingBench returns a cluster whose followers know the master's ballot.
func newForwardingBench(t *testing.T, size int) (b *bench, master int, followers []int) {
	b = newBench(t, size, withServerTimeouts)
	master = b.elect()
	for k := range size {
		if k != master {
			followers = append(followers, k)
			require.NoError(t, b.await(b.forward(k, fmt.Sprint("warm", k))).Err)
		}
	}
	b.pass(time.Second)
	return b, master, followers
}

func (b *bench) forward(k int, update string) (tag any) {
	b.nodes[k].Forward(Request{Update: []byte(update), Tag: update})
	return update
}

func (b *bench) await(tag any) Response {
	b.t.Helper()
	b.until(fmt.Sprint("a response to ", tag), func() bool { return b.responded(tag) })
	return b.responses[tag]
}

func (b *bench) responded(tag any) bool {
	_, ok := b.responses[tag]
	return ok
}

// requireRanOnce checks that the update succeeded, that every running node executed it once, and
// that the result is that of this execution.
func (b *bench) requireRanOnce(update string) {
	b.t.Helper()
	a := b.await(update)
	require.NoError(b.t, a.Err)
	b.pass(2 * time.Second)
	for k, j := range b.sms {
		if b.nodes[k] != nil {
			first := slices.Index(j.Updates, update)
			require.Equal(b.t, first+1, a.Result, "node %d", k)
			require.NotContains(b.t, j.Updates[first+1:], update, "node %d", k)
		}
	}
}

func (b *bench) inMail(kind core.MessageKind) []core.Envelope {
	return slices.DeleteFunc(slices.Clone(b.mail), func(env core.Envelope) bool { return env.Msg.Kind() != kind })
}

func dropKind(kind core.MessageKind) func(core.Envelope) bool {
	return func(env core.Envelope) bool { return env.Msg.Kind() == kind }
}

func TestForward_RunsOnceWheneverTheMasterDies(t *testing.T) {
	for steps := range 7 {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			b, master, followers := newForwardingBench(t, 3)
			b.forward(followers[0], "u")
			b.pass(time.Duration(steps) * time.Millisecond)
			b.kill(master)
			killedAt := b.now
			b.await("u")
			require.Less(t, b.now.Sub(killedAt), time.Second)
			b.requireRanOnce("u")
		})
	}
}

func TestForward_SurvivesOnADeposedMaster(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	b.drops = func(env core.Envelope) bool { return int(env.From) == master || int(env.To) == master }
	b.forward(master, "u")
	b.forward(followers[0], "other")
	require.NoError(t, b.await("other").Err)
	b.drops = nil
	b.requireRanOnce("u")
}

func TestForward_ALostOrDuplicatedMessageRunsOnce(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	b.drops = dropKind(core.KindForward)
	b.forward(followers[0], "u")
	b.iterate()
	copies := b.inMail(core.KindForward)
	require.Len(t, copies, 1)
	b.pass(time.Second)
	b.drops = nil
	b.until("the update is sent again", func() bool {
		return slices.ContainsFunc(b.inMail(core.KindForward), func(env core.Envelope) bool { return len(env.Msg.(*core.Forward).Updates) > 0 })
	})
	b.mail = append(b.mail, copies...)
	b.requireRanOnce("u")

	// The master must still recognize the copy after the origin has moved on, or has restarted.
	b.forward(followers[0], "next")
	b.requireRanOnce("next")
	b.kill(followers[0])
	b.open(followers[0])
	b.forward(followers[0], "after the restart")
	b.requireRanOnce("after the restart")
	b.mail = append(b.mail, copies...)
	b.requireRanOnce("u")
}

// The first master accepts the update alone, two instances beyond the second master's barrier. A
// third master recovers that entry after the origin has already forwarded the update again.
func TestForward_AnEntryThatIsChosenAfterALaterBarrierIsSkipped(t *testing.T) {
	b, first, followers := newForwardingBench(t, 3)
	origin := followers[0]
	b.drops = func(env core.Envelope) bool { return int(env.From) == first }
	b.nodes[first].Submit(Request{Update: []byte("filler"), Tag: "filler"})
	b.forward(origin, "u")
	b.pass(5 * time.Millisecond)
	stale := b.nodes[first].node.Last()
	require.Equal(t, b.nodes[first].node.Commit()+2, stale)
	b.kill(first)

	b.drops = dropKind(core.KindForward)
	b.until("the fence passes", func() bool { return b.nodes[origin].forwarder.resent == 1 })
	require.Equal(t, stale-1, b.nodes[origin].applier.applied)
	b.kill(followers[1])
	b.open(first)
	b.until("the stale entry is chosen", func() bool { return b.nodes[origin].applier.applied > stale })
	require.Equal(t, core.KindForwarded, b.nodes[origin].log.Cached(stale, stale, 1<<20)[0].Value.Kind())
	b.drops = nil
	b.requireRanOnce("u")
}

func TestForward_ReportsARefusalEvenIfTheReportIsLost(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	b.nodes[master].cfg.Limits.Bytes = 4
	b.drops = dropKind(core.KindForwardReply)
	b.forward(followers[0], "too long")
	b.pass(time.Second)
	b.nodes[master].cfg.Limits.Bytes = MaxQueuedBytes
	b.drops = nil
	require.ErrorIs(t, b.await("too long").Err, ErrBusy)
	b.pass(time.Second)
	require.NotContains(t, b.sms[master].Updates, "too long")
}

func TestForward_TheOutcomeIsUnknownOnlyIfTheUpdateWasSent(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	r := b.nodes[followers[0]]
	b.kill(master)
	b.kill(followers[1])
	sentAt := b.now
	b.forward(followers[0], "sent")
	b.pass(time.Second)
	b.forward(followers[0], "not sent")
	r.ReadAnywhere("read")
	r.QueryLeader(nil, "query")
	require.ErrorIs(t, b.await("sent").Err, ErrOutcomeUnknown)
	require.GreaterOrEqual(t, b.now.Sub(sentAt), r.requestTimeout())
	for _, tag := range []string{"not sent", "read", "query"} {
		require.ErrorIs(t, b.await(tag).Err, ErrNoMaster, tag)
	}
	require.Zero(t, r.Status(b.now).ForwardingBytes)
}

// Limit: Forwarded updates
func TestForward_IsBoundedInMemoryAndInFlight(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	r := b.nodes[followers[0]]
	b.drops = dropKind(core.KindForward)
	large := make([]byte, 1<<20)
	for k := range MaxQueuedBytes / len(large) {
		r.Forward(Request{Update: large, Tag: k})
	}
	r.Forward(Request{Update: large, Tag: "one more"})
	require.ErrorIs(t, b.await("one more").Err, ErrBusy)
	b.pass(time.Second)
	require.Len(t, r.forwarder.sent, maxForwardedBytes/len(large))

	r = b.nodes[followers[1]]
	for k := range MaxQueuedUpdates + 1 {
		r.Forward(Request{Update: []byte("v"), Tag: -1 - k})
	}
	require.ErrorIs(t, b.await(-1-MaxQueuedUpdates).Err, ErrBusy)
	require.Len(t, r.forwarder.sent, core.MaxForwarded)
}

func TestForward_AMasterWithTooManySessionsChangesItsBallot(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	r := b.nodes[master]
	ballot := r.node.Ballot()
	for process := range uint64(maxSessions) {
		r.sessions.onForward(b.now, origin{seat: core.Seat(followers[0]), process: 2 * process}, &core.Forward{B: ballot})
		require.LessOrEqual(t, len(r.sessions.byOrigin), maxSessions)
	}
	require.False(t, r.Leads())
	b.forward(followers[0], "u")
	b.requireRanOnce("u")
}

func TestForward_TheMasterReadsWhatAFollowerHasAcknowledged(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	r := b.nodes[master]
	clock := func() core.Time { return b.now }
	r.Read("first read")
	b.await("first read").View.Release()
	b.hold[master] = true
	b.forward(followers[0], "u")
	b.iterateWithout(JobApply, master, 20)
	acknowledged := b.responses["u"].Instance
	require.Greater(t, acknowledged, r.applier.applied)

	_, _, served := r.Reads().Serve(clock)
	require.False(t, served)
	r.Read("read")
	r.QueryLeader(nil, "query")
	r.QueryLeader([]byte("independent"), "independent")
	b.iterateWithout(JobApply, master, 20)
	require.True(t, b.responded("independent"))
	require.False(t, b.responded("read") || b.responded("query"))
	b.hold[master] = false
	require.Equal(t, acknowledged, b.await("read").Instance)
	require.NoError(t, b.await("query").Err)
}

func TestReadAnywhere_DoesNotJoinARequestInFlight(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	r := b.nodes[followers[0]]
	r.ReadAnywhere("early")
	b.until("the read index", func() bool { return len(b.inMail(core.KindReadIndexReply)) > 0 })
	delayed := b.inMail(core.KindReadIndexReply)
	b.drops = func(env core.Envelope) bool { return int(env.To) == followers[0] }
	written := b.submit(master, "u").Instance
	b.pass(10 * time.Millisecond)
	r.ReadAnywhere("late")
	b.drops = nil
	b.mail = delayed
	require.Less(t, b.await("early").Instance, written)
	require.Equal(t, written, b.await("late").Instance)
}

func TestReadsAndQueriesSurviveTheMaster(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	written := b.submit(master, "u").Instance
	b.kill(master)
	killedAt := b.now
	for _, k := range followers {
		b.nodes[k].ReadAnywhere(k)
		for n := range core.MaxQueries + 1 {
			b.nodes[k].QueryLeader(fmt.Append(nil, n), [2]int{k, n})
		}
	}
	for _, k := range followers {
		require.GreaterOrEqual(t, b.await(k).Instance, written)
		for n := range core.MaxQueries + 1 {
			require.Equal(t, fmt.Append(nil, n), b.await([2]int{k, n}).Result)
		}
	}
	require.Less(t, b.now.Sub(killedAt), time.Second)
}

func TestForward_WaitsForNoTimer(t *testing.T) {
	b := newBench(t, 4, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.Core.Seats[3].Learner = true }
	})
	b.elect()
	b.pass(5 * time.Second)
	for k := range b.nodes {
		b.await(b.forward(k, fmt.Sprint("warm", k)))
		b.pass(time.Second)
		start := b.now
		require.NoError(t, b.await(b.forward(k, fmt.Sprint("u", k))).Err)
		// A message takes 1 ms. A learner fetches the entry, which takes two more messages.
		messages := 1 + 4 + 2*(k/3)
		require.LessOrEqual(t, b.now.Sub(start), time.Duration(messages)*time.Millisecond, "node %d", k)
	}
}

// passWithSlowSyncs runs the cluster for d. A sync on node k takes syncTime(k), and every node
// receives an update ten times per second.
func (b *bench) passWithSlowSyncs(d time.Duration, syncTime func(k int) time.Duration) {
	for k := range b.hold {
		b.hold[k] = true
	}
	for end := b.now.Add(d); b.now < end; {
		b.iterate()
		for k, r := range b.nodes {
			if r == nil {
				continue
			}
			if b.now.Sub(0)/time.Millisecond%100 == 0 {
				b.forward(k, fmt.Sprint(k, b.now))
			}
			for kind := range jobKinds {
				if kind != JobSync || b.now.Sub(r.diskHealth.startedAt[kind]) >= syncTime(k) {
					b.runHeld(k, kind)
				}
			}
		}
	}
}

func (b *bench) requireNoErrors() {
	b.t.Helper()
	for tag, a := range b.responses {
		require.NoError(b.t, a.Err, tag)
	}
}

func TestSlowDisks_DelayRequestsWithoutAnElection(t *testing.T) {
	b, master, _ := newForwardingBench(t, 3)
	ballot := b.nodes[master].node.Ballot()
	duration, responses := time.Minute, 1500
	if testing.Short() {
		duration, responses = 20*time.Second, 400
	}
	b.passWithSlowSyncs(duration, func(int) time.Duration { return 2 * time.Second })
	require.Equal(t, ballot, b.nodes[b.elect()].node.Ballot())
	require.Greater(t, len(b.responses), responses)
	b.requireNoErrors()
}

func TestSlowDisks_AllowAnElection(t *testing.T) {
	for name, syncTime := range map[string]func(k, fast int) time.Duration{
		"all slow": func(int, int) time.Duration { return 2 * time.Second },
		"one fast": func(k, fast int) time.Duration {
			if k == fast {
				return 0
			}
			return 2 * time.Second
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, master, followers := newForwardingBench(t, 3)
			b.kill(master)
			slow := func(k int) time.Duration { return syncTime(k, followers[0]) }
			b.passWithSlowSyncs(10*time.Second, slow)
			require.GreaterOrEqual(t, b.master(), 0)
			b.passWithSlowSyncs(5*time.Second, slow) // the election may have used up a request's timeout
			clear(b.responses)
			b.passWithSlowSyncs(20*time.Second, slow)
			require.Greater(t, len(b.responses), 300)
			b.requireNoErrors()
		})
	}
}

func TestSlowDisks_AMasterWhoseDiskAloneIsSlowHandsOver(t *testing.T) {
	for _, slow := range []time.Duration{2 * time.Second, time.Hour} {
		b, master, _ := newForwardingBench(t, 3)
		b.passWithSlowSyncs(5*time.Second, func(k int) time.Duration {
			if k == master {
				return slow
			}
			return 0
		})
		require.NotContains(t, []int{-1, master}, b.master(), "syncs of %v", slow)
		require.Greater(t, len(b.responses), 140)
		b.requireNoErrors()
	}
}

func TestForward_ACancelledUpdateIsNotSentToAnotherMaster(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	r := b.nodes[followers[0]]
	b.kill(master)
	b.kill(followers[1])
	sent := r.Forward(Request{Update: []byte("sent"), Tag: "sent"})
	b.pass(time.Second)
	r.Cancel(sent)
	waiting := r.Forward(Request{Update: []byte("waiting"), Tag: "waiting"})
	b.iterate()
	r.Cancel(waiting)
	require.Equal(t, b.now, r.forwarder.due(b.now), "a master can return a cancelled update late in a flush")
	r.Cancel(nil)
	b.forward(followers[0], "u")
	b.iterate()
	require.ErrorIs(t, b.responses["waiting"].Err, ErrCancelled)
	require.False(t, b.responded("sent"), "the first master may have executed it")
	b.open(followers[1])
	b.requireRanOnce("u")
	require.ErrorIs(t, b.responses["sent"].Err, ErrCancelled)
	require.NotContains(t, b.sms[followers[0]].Updates, "sent")
	require.NotContains(t, b.sms[followers[0]].Updates, "waiting")
}

func TestForward_ARemovedNodeRefusesImmediately(t *testing.T) {
	b, master, followers := newForwardingBench(t, 4)
	r := b.nodes[followers[0]]
	b.until("the removal", func() bool {
		b.nodes[master].ChangeMembers(b.now, core.MemberRequest{Op: core.MemberOpRemove, Node: core.Member{Name: r.cfg.nodeName()}, Repeated: true}, b.now)
		b.pass(100 * time.Millisecond)
		return r.node.Removed()
	})
	b.forward(followers[0], "u")
	r.ReadAnywhere("read")
	r.QueryLeader(nil, "query")
	b.iterate()
	for _, tag := range []string{"u", "read", "query"} {
		require.ErrorIs(t, b.responses[tag].Err, ErrRemoved, tag)
	}
}

func TestHandOver_FailsIfAnotherNodeBecomesMaster(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	b.nodes[master].HandOver(b.now, b.nodes[followers[0]].cfg.nodeName(), "move")
	b.kill(followers[0])
	require.ErrorContains(t, b.await("move").Err, "became master instead of")
}
