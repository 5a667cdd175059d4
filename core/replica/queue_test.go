package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
)

// scan is the demand of an update that is expected to do half of the work that may be in flight.
func scan(client string) core.Demand {
	return core.Demand{Client: client, Conn: uint64(client[0]), Work: admission.CostlyWork / 2, VariableSteps: 1}
}

// put is the demand of an update that fills a tenth of the window.
func put(client string) core.Demand {
	return core.Demand{Client: client, Conn: uint64(client[0]), Cost: UpdateWindow / 10}
}

// route sends an update through a node.
type route func(Request)

// eachRoute runs test for each combination of ways by which two clients can reach the master.
func eachRoute(t *testing.T, test func(t *testing.T, b *bench, master int, first, second route)) {
	names := []string{"Submit", "Forward at the master", "Forward at a follower"}
	for i, firstName := range names {
		for j, secondName := range names {
			if testing.Short() && j != (i+1)%len(names) {
				continue // in the short form, each client still takes each route once
			}
			t.Run(firstName+" and "+secondName, func(t *testing.T) {
				b, m, followers := newForwardingBench(t, 3)
				routes := []route{b.nodes[m].Submit,
					func(req Request) { b.nodes[m].Forward(req) },
					func(req Request) { b.nodes[followers[0]].Forward(req) }}
				test(t, b, m, routes[i], routes[j])
			})
		}
	}
}

func (send route) many(prefix string, count int, demand core.Demand) (last string) {
	for k := range count {
		last = fmt.Sprint(prefix, k)
		send(Request{Update: []byte(last), Tag: last, Demand: demand})
	}
	return last
}

func countPrefix(updates []string, prefix string) (n int) {
	for _, u := range updates {
		if strings.HasPrefix(u, prefix) {
			n++
		}
	}
	return n
}

// Limit: Total size of updates in flight
func TestQueue_ClientsShareTheMasterEqually(t *testing.T) {
	eachRoute(t, func(t *testing.T, b *bench, m int, greedy, modest route) {
		lastGreedy := greedy.many("greedy", 1000, put("greedy"))
		b.iterate()
		b.iterate()
		lastModest := modest.many("modest", 100, put("modest"))
		require.NoError(t, b.await(lastModest).Err)
		require.NoError(t, b.await(lastGreedy).Err)
		updates := b.sms[m].Updates
		require.Less(t, countPrefix(updates[:slices.Index(updates, lastModest)], "greedy"), 200)
	})
}

// Limit: Work of updates in flight
func TestQueue_ExpensiveUpdatesDoNotHoldUpOthers(t *testing.T) {
	eachRoute(t, func(t *testing.T, b *bench, m int, attacker, other route) {
		b.hold[m] = true
		last := attacker.many("costly", 40, scan("attacker"))
		b.iterateWithout(JobApply, m, 100)
		cheap := other.many("cheap", 1, core.Demand{Client: "other", Conn: 1})
		b.iterateWithout(JobApply, m, 100)
		b.hold[m] = false
		require.NoError(t, b.await(cheap).Err)
		require.NoError(t, b.await(last).Err)
		updates := b.sms[m].Updates
		require.Equal(t, 2, countPrefix(updates[:slices.Index(updates, cheap)], "costly"))
	})
}

func TestQueue_AnExpensiveUpdateWaitsForOtherClientsOnlyOnTheMaster(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	origin := b.nodes[followers[0]]
	forward := route(func(req Request) { origin.Forward(req) })
	b.hold[m] = true
	route(b.nodes[m].Submit).many("submitted", 2, scan("attacker"))
	last := forward.many("forwarded", 40, scan("attacker"))
	b.iterateWithout(JobApply, m, 100)
	require.Equal(t, 2, b.nodes[m].proposer.queue.scheduler.Waiting().Updates, "the origin must limit each client")

	other := forward.many("other", 1, scan("other"))
	b.iterateWithout(JobApply, m, 100)
	require.Equal(t, 3, b.nodes[m].proposer.queue.scheduler.Waiting().Updates)
	b.hold[m] = false
	require.NoError(t, b.await(other).Err)
	require.NoError(t, b.await(last).Err)
}

func TestQueue_MeasuredWorkDelaysTheNextTurn(t *testing.T) {
	eachRoute(t, func(t *testing.T, b *bench, m int, attacker, other route) {
		lastCostly := attacker.many("costly", 40, scan("attacker"))
		lastLight := other.many("light", 40, scan("other"))
		require.NoError(t, b.await(lastLight).Err)
		require.NoError(t, b.await(lastCostly).Err)
		updates := b.sms[m].Updates
		require.Less(t, countPrefix(updates[:slices.Index(updates, lastLight)], "costly"), 25)
	})
}

func TestQueue_AConnectionKeepsItsOrderAcrossClasses(t *testing.T) {
	b, m, _ := newForwardingBench(t, 3)
	before := len(b.sms[m].Updates)
	var want []string
	for k := range 300 {
		demand := []core.Demand{scan("a"), put("a"), {Client: "a", Conn: 'a'}}[k*k%7%3]
		want = append(want, fmt.Sprint(k))
		b.nodes[m].Submit(Request{Update: []byte(want[k]), Tag: want[k], Demand: demand})
	}
	require.NoError(t, b.await("299").Err)
	require.Equal(t, want, b.sms[m].Updates[before:])
}

func TestQueue_AnUpdateTimesOutOnlyIfTheMasterMakesNoProgress(t *testing.T) {
	b, m, _ := newForwardingBench(t, 3)
	b.hold[m] = true
	last := route(b.nodes[m].Submit).many("costly", 20, scan("a"))
	for range 3 * core.DefaultDiskTimeout / time.Second / 2 {
		b.iterateWithout(JobApply, m, 1000)
		b.runHeld(m, JobApply)
	}
	require.False(t, b.responded(last))
	b.iterateWithout(JobApply, m, int(core.DefaultDiskTimeout/time.Millisecond)+10)
	require.ErrorIs(t, b.responses[last].Err, ErrBusy)
}

func TestQueue_OneClientCannotFillIt(t *testing.T) {
	eachRoute(t, func(t *testing.T, b *bench, _ int, attacker, other route) {
		for _, r := range b.nodes {
			r.cfg.Limits.Updates = 100
		}
		refused := attacker.many("costly", 200, scan("attacker"))
		cheap := other.many("cheap", 1, core.Demand{Client: "other", Conn: 1})
		require.ErrorIs(t, b.await(refused).Err, ErrBusy)
		require.NoError(t, b.await(cheap).Err)
	})
}

func TestQueue_OtherClientsAreServedInThePauseAfterACostlyUpdate(t *testing.T) {
	eachRoute(t, func(t *testing.T, b *bench, m int, attacker, other route) {
		b.hold[m] = true
		first := attacker.many("costly first", 1, scan("attacker"))
		b.iterateWithout(JobApply, m, 100)
		b.hold[m] = false
		b.iterate()
		require.NoError(t, b.await(first).Err)
		last := attacker.many("costly", 2, scan("attacker"))
		for k := range 3 {
			require.NoError(t, b.await(other.many(fmt.Sprint("light", k), 1, scan("other"))).Err)
		}
		require.Equal(t, 1, countPrefix(b.sms[m].Updates, "costly"))
		require.NoError(t, b.await(last).Err)
	})
}

// These updates cause no pause, so only the order of the queue favours the other client.
func TestQueue_WorkWithoutAPauseIsChargedToo(t *testing.T) {
	b, m, _ := newForwardingBench(t, 3)
	submit := route(b.nodes[m].Submit)
	lastHeavy := submit.many("heavy", 40, scan("attacker"))
	lastLight := submit.many("light", 40, scan("other"))
	require.NoError(t, b.await(lastLight).Err)
	require.NoError(t, b.await(lastHeavy).Err)
	updates := b.sms[m].Updates
	require.Less(t, countPrefix(updates[:slices.Index(updates, lastLight)], "heavy"), 25)
}

func TestQueue_MoreUpdatesAreAdmittedOnlyWhileTheQuorumIsSlow(t *testing.T) {
	for name, test := range map[string]struct {
		slow     JobKind
		update   Request
		admitted int
	}{
		"slow syncs":               {JobSync, Request{Update: []byte("v"), Demand: put("client")}, 40},
		"slow syncs of large data": {JobSync, Request{Update: []byte(strings.Repeat("v", UpdateWindow/10))}, 10},
		"slow state machines":      {JobApply, Request{Update: []byte("v"), Demand: put("client")}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			b, m, _ := newForwardingBench(t, 3)
			for k := range b.nodes {
				b.hold[k] = true
			}
			b.nodes[m].Submit(Request{Update: []byte("first"), Tag: "first"})
			for range 1600 {
				b.iterateWithout(test.slow, m, 1)
				for k := range b.nodes {
					if test.slow != JobSync {
						b.runHeld(k, JobSync)
					}
				}
			}
			const count = 100
			for k := range count {
				test.update.Tag = k
				b.nodes[m].Submit(test.update)
			}
			b.iterate()
			require.Equal(t, test.admitted, count-b.nodes[m].proposer.queue.scheduler.Waiting().Updates)
			for _, prop := range b.nodes[m].proposer.byID {
				require.LessOrEqual(t, len(prop.tickets), 11, "a batch must not exceed the undiscounted window")
			}
		})
	}
}

func TestQueue_CheapRangesShareOneRoundTrip(t *testing.T) {
	eachRoute(t, func(t *testing.T, b *bench, m int, send, _ route) {
		before := b.status(m).Batches
		require.NoError(t, b.await(send.many("lock", 100, core.Demand{Cost: 20 << 10, VariableSteps: 2})).Err)
		require.Equal(t, before+1, b.status(m).Batches)
	})
}

// Limit: Time that an etcd update waits
func TestDeadline_OnlyUpdatesThatWereNotProposedAreRefused(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	forward := route(func(req Request) { b.nodes[followers[0]].Forward(req) })
	b.hold[m] = true
	demand := put("a")
	demand.Remaining = time.Second
	forward.many("u", 100, demand) // fills the windows of both nodes
	patient := forward.many("patient", 1, put("a"))
	b.iterateWithout(JobApply, m, 700)
	b.requireNoErrors()
	b.iterateWithout(JobApply, m, 100)
	for k := range 100 {
		require.True(t, b.responded(fmt.Sprint("u", k)))
	}
	b.hold[m] = false
	b.requireRanOnce(patient)
	require.Equal(t, 10, countPrefix(b.sms[m].Updates, "u"))
	for k := range 100 {
		if u := fmt.Sprint("u", k); slices.Contains(b.sms[m].Updates, u) {
			require.NoError(t, b.responses[u].Err)
		} else {
			require.ErrorIs(t, b.responses[u].Err, ErrBusy)
		}
	}
}

func TestDeadline_WaitingForAnElectionIsNotOverload(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	b.kill(m)
	b.drops = dropKind(core.KindPreVote)
	b.pass(time.Second)
	b.nodes[followers[0]].Forward(Request{Update: []byte("u"), Tag: "u", Demand: core.Demand{Remaining: 4 * time.Second}})
	b.pass(3100 * time.Millisecond)
	b.drops = nil
	b.requireRanOnce("u")
}

func TestDiskHealth_ABusyApplierIsNotAHangingDisk(t *testing.T) {
	for _, work := range []int64{0, 1 << 20} {
		b, m, _ := newForwardingBench(t, 3)
		b.hold[m] = true
		b.forward(m, "u")
		for range 80 {
			b.iterateWithout(JobApply, m, 100)
			b.sms[m].totalWork += work
		}
		require.Equal(t, work > 0, b.master() == m)
	}
}

func TestDeadline_ALongOneOutlastsTheRequestTimeoutWhileTheQueueAdvances(t *testing.T) {
	b, m, _ := newForwardingBench(t, 3)
	b.hold[m] = true
	demand := scan("a")
	demand.Remaining = time.Minute
	last := route(func(req Request) { b.nodes[m].Forward(req) }).many("u", 40, demand)
	for range 14 {
		b.iterateWithout(JobApply, m, 1000)
		b.runHeld(m, JobApply)
	}
	require.False(t, b.responded(last))
	b.hold[m] = false
	b.await(last)
	b.requireNoErrors()
}

func TestQueue_ACostlyUpdateWaitsForTheCheckpointOfThePreviousOne(t *testing.T) {
	b, m, _ := newForwardingBench(t, 3)
	b.hold[m] = true
	b.sms[m].freeze = 1
	last := route(b.nodes[m].Submit).many("costly", 2, core.Demand{Work: 100 << 20})
	b.iterateWithout(JobApply, m, 100)
	b.iterateWithout(JobCheckpoint, m, 500)
	require.Equal(t, 1, countPrefix(b.sms[m].Updates, "costly"))
	b.hold[m] = false
	b.pass(200 * time.Millisecond)
	require.True(t, b.responded(last))
}

func TestQueue_AWaitingUpdateDoesNotExhaustTheSequenceNumbersOfItsOrigin(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	forward := route(func(req Request) { b.nodes[followers[0]].Forward(req) })
	b.nodes[m].proposer.queue.pauseUntil = b.now.Add(time.Second)
	costly := forward.many("costly", 1, core.Demand{Client: "a", Work: 100 << 20})
	require.NoError(t, b.await(forward.many("small", core.MaxForwarded+1, core.Demand{Client: "b"})).Err)
	require.False(t, b.responded(costly))
	b.requireRanOnce(costly)
}

func TestDeadline_ALongOneOutlastsTheRequestTimeoutInTheQueueOfTheMaster(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	b.nodes[m].proposer.queue.pauseUntil = b.now.Add(14 * time.Second)
	demand := core.Demand{Work: 100 << 20, Remaining: time.Minute}
	b.nodes[followers[0]].Forward(Request{Update: []byte("costly"), Tag: "costly", Demand: demand})
	for k := range 14 {
		b.submit(m, fmt.Sprint(k))
		b.pass(time.Second)
	}
	b.requireRanOnce("costly")
}

func TestResponse_WorkingIsTheUpdatesShareOfItsApplyJob(t *testing.T) {
	b := newBench(t, 1)
	r := b.nodes[b.elect()]
	b.until("idle", r.idle)
	b.sms[0].workPerApply = 400 << 20 // four times the work of a costly update
	r.Submit(Request{Update: []byte("costly"), Tag: "costly"})
	r.Submit(Request{Update: []byte("cheap"), Tag: "cheap"})
	b.hold[0] = true
	b.until("an apply job", func() bool {
		b.runHeld(0, JobSync)
		return b.holds(JobApply, 0)
	})
	b.now = b.now.Add(100 * time.Millisecond)
	b.runHeld(0, JobApply)
	b.hold[0] = false
	require.Equal(t, 25*time.Millisecond, b.await("costly").Working)
	require.Zero(t, b.await("cheap").Working)
}
