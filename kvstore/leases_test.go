package kvstore

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

func newMVCCCluster(t *testing.T, r lessor.Retention) *testCluster {
	c := newTestCluster(t, 3, 0, Options{Revisions: r})
	require.NoError(t, c.submit(enableRevisions).Err)
	return c
}

func (c *testCluster) revise(request mvcc.Request) mvcc.Result {
	a := c.submit(envelope(request))
	require.NoError(c.t, a.Err)
	r, err := MVCCResultOf(a.Result)
	require.NoError(c.t, err)
	require.NoError(c.t, r.Err())
	return r
}

func (n *testNode) ask(question lessor.Query) (tag any) {
	tag = new(int)
	n.QueryLeader(question.Encode(), tag)
	return tag
}

func (c *testCluster) consult(question lessor.Query) lessor.LeaseStatus {
	a := c.await(c.master().ask(question))
	require.NoError(c.t, a.Err)
	return lessor.DecodeStatus(a.Result.([]byte))
}

// counters returns the counters of the node that has applied the most instances.
func (c *testCluster) counters() mvcc.Counters {
	newest := c.nodes[0].store
	for _, n := range c.nodes {
		if n.store.Applied() > newest.Applied() {
			newest = n.store
		}
	}
	v := view(newest)
	defer v.Release()
	counters, err := mvcc.ReadCounters(v.MVCC())
	require.NoError(c.t, err)
	return counters
}

// changeMaster partitions the master until another one is elected, and returns how long that took.
func (c *testCluster) changeMaster() time.Duration {
	old, began := c.master(), c.now
	old.cutOff = true
	c.master()
	old.cutOff = false
	return c.now.Sub(began)
}

// lastsFor returns the time until no lease is left.
func (c *testCluster) lastsFor(since core.Time) time.Duration {
	c.until("the end of all leases", func() bool { return c.counters().Leases == 0 })
	return c.now.Sub(since)
}

func TestLease_LastsWhileKeptAliveAndEndsWithItsKeys(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{})
	c.revise(mvcc.Grant{ID: 1, TTL: 5})
	c.revise(mvcc.Put{Key: "k", Lease: 1})
	require.True(t, c.consult(lessor.Query{ID: 1, KeepAlive: true}).Lease.Renewed)
	applied := c.master().store.Applied()
	for range 4 {
		c.pass(4 * time.Second)
		require.Less(t, c.consult(lessor.Query{ID: 1}).Remaining, time.Second)
		require.Equal(t, 5*time.Second, c.consult(lessor.Query{ID: 1, KeepAlive: true}).Remaining)
	}
	require.Equal(t, applied, c.master().store.Applied(), "only the first keep-alive enters the log")
	require.InDelta(t, 5.2, c.lastsFor(c.now).Seconds(), 0.15)
	require.Zero(t, c.counters().Keys)
	require.Equal(t, lessor.LeaseStatus{Revision: 3}, c.consult(lessor.Query{ID: 1, KeepAlive: true}))
	for _, n := range c.nodes {
		if n != c.master() {
			require.NoError(t, c.await(n.ask(lessor.Query{ID: 1, KeepAlive: true})).Err, "a follower forwards the query")
		}
	}
	c.revise(mvcc.Grant{ID: 2, TTL: mvcc.MaxTTL})
	require.Equal(t, mvcc.MaxTTL*time.Second, c.consult(lessor.Query{ID: 2, KeepAlive: true}).Remaining)
}

func TestLease_TheFirstKeepAliveIsAsFastAsAnUpdateAndLaterOnesTakeOneRound(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{})
	master := c.master()
	for k, n := range c.nodes {
		id := int64(1 + k)
		c.revise(mvcc.Grant{ID: id, TTL: 60})
		rounds := func() int {
			c.pass(10 * iterationLength)
			start := c.now.Add(iterationLength) // the next iteration sends the first message
			require.NoError(t, c.await(n.ask(lessor.Query{ID: id, KeepAlive: true})).Err)
			return int(c.now.Sub(start) / (2 * iterationLength))
		}
		if n == master {
			require.Equal(t, 1, rounds(), "the first keep-alive at the master")
		} else {
			require.Equal(t, 2, rounds(), "the first keep-alive at a follower")
		}
		require.Equal(t, 1, rounds(), "a later keep-alive")
	}
}

// A message takes 20 ms, so this is a rate of more than 16,000 first keep-alives per second.
func TestLease_FiveThousandAreRenewedInAFewRounds(t *testing.T) {
	const leases = 5000
	c := newMVCCCluster(t, lessor.Retention{})
	master := c.master()
	for id := range int64(leases) {
		master.Submit(replica.Request{Update: command.Encode(envelope(mvcc.Grant{ID: 1 + id, TTL: 60})), Tag: id})
	}
	for id := range int64(leases) {
		require.NoError(t, c.await(id).Err)
	}
	for _, n := range c.nodes {
		start := c.now
		var tags []any
		for id := range int64(leases) {
			tags = append(tags, n.ask(lessor.Query{ID: 1 + id, KeepAlive: true}))
		}
		for _, tag := range tags {
			require.True(t, lessor.DecodeStatus(c.await(tag).Result.([]byte)).Found)
		}
		require.LessOrEqual(t, c.now.Sub(start), 15*iterationLength)
	}
}

func TestLease_GetsItsFullTTLAtANewMasterOnlyIfItWasRenewed(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{})
	c.revise(mvcc.Grant{ID: 1, TTL: 10})
	c.consult(lessor.Query{ID: 1, KeepAlive: true})
	c.pass(8 * time.Second)
	c.consult(lessor.Query{ID: 1, KeepAlive: true})
	c.changeMaster()
	require.InDelta(t, 10.3, c.lastsFor(c.now).Seconds(), 0.2)

	c.pass(time.Minute) // the clock of the state machine does not advance meanwhile
	granted, allowed := c.now, 42*time.Second
	c.revise(mvcc.Grant{ID: 2, TTL: 40})
	for range 4 {
		c.pass(8 * time.Second)
		allowed += c.changeMaster() + 1200*time.Millisecond
	}
	lasted := c.lastsFor(granted)
	require.GreaterOrEqual(t, lasted, 40*time.Second)
	require.LessOrEqual(t, lasted, allowed, "V6")
}

// The last Tick before the change comes right after the grant.
func TestLease_NeverRenewedIsNotShortenedByANewMaster(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{})
	c.revise(mvcc.Grant{ID: 1, TTL: 100})
	c.pass(900 * time.Millisecond)
	granted := c.now
	c.revise(mvcc.Grant{ID: 2, TTL: 5})
	c.until("a Tick", func() bool { return c.counters().Clock == 1 })
	used := c.now.Sub(granted)
	c.changeMaster()
	require.GreaterOrEqual(t, c.consult(lessor.Query{ID: 2}).Remaining, 5*time.Second-used)
}

func TestLease_AKeepAliveWaitsForTheExpireThatIsInFlight(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{})
	c.revise(mvcc.Grant{ID: 1, TTL: 2})
	c.consult(lessor.Query{ID: 1, KeepAlive: true})
	m := c.master()
	last := m.Reads().Freshness().Last
	c.until("an Expire", func() bool { return m.Reads().Freshness().Last > last })
	keepAlive := m.ask(lessor.Query{ID: 1, KeepAlive: true})
	for range 5 { // the Expire stays in flight until the voters have confirmed the keep-alive
		c.mail = slices.DeleteFunc(c.mail, func(env core.Envelope) bool { return env.Msg.Kind() == core.KindAccept })
		c.iterate()
	}
	require.False(t, lessor.DecodeStatus(c.await(keepAlive).Result.([]byte)).Found)
	c.revise(mvcc.Grant{ID: 1, TTL: 2})
	require.True(t, c.consult(lessor.Query{ID: 1, KeepAlive: true}).Found, "the same ID is another lease")
}

// The followers have accepted an Expire when its master is partitioned. The next master learns this
// only at its barrier.
func TestLease_IsNotRenewedWithoutTheReadLease(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{})
	c.revise(mvcc.Grant{ID: 1, TTL: 2})
	c.consult(lessor.Query{ID: 1, KeepAlive: true})
	clear(c.responses)
	old := c.master()
	last := old.Reads().Freshness().Last
	c.until("an Expire", func() bool { return old.Reads().Freshness().Last > last })
	old.cutOff = true
	c.until("the end of the lease", func() bool {
		for _, n := range c.nodes {
			n.ask(lessor.Query{ID: 1, KeepAlive: true})
		}
		return c.counters().Leases == 0
	})
	for _, a := range c.responses {
		result, _ := a.Result.([]byte)
		require.False(t, lessor.DecodeStatus(result).Found)
	}
}

// This test checks the invariants V5 and V6. Clients send keep-alives to any node, at intervals
// close to their TTL, while nodes are partitioned and paused.
func TestLease_NeverEndsWithinItsLengthAfterAKeepAlive(t *testing.T) {
	renewals, ended := 0, 0
	seeds := uint64(6)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		rng, c := rand.New(rand.NewPCG(seed, 9)), newMVCCCluster(t, lessor.Retention{})
		holders := make([]holder, 12)
		for range 4000 {
			c.disturb(rng)
			for i := range holders {
				holders[i].act(c, rng, int64(i+1))
			}
			c.iterate()
			for i := range holders {
				holders[i].check(c, int64(i+1), fmt.Sprint("seed ", seed))
			}
		}
		for _, n := range c.nodes {
			n.paused, n.cutOff = false, false
		}
		require.Less(t, c.lastsFor(c.now), holderTTL+5*testLeasePeriod, "seed %d", seed)
		for _, h := range holders {
			renewals += h.renewals
		}
		ended += int(c.counters().Grants)
	}
	require.Greater(t, renewals, 200*int(seeds)/6)
	require.Greater(t, ended, 200*int(seeds)/6)
}

func (c *testCluster) disturb(rng *rand.Rand) {
	if rng.IntN(150) != 0 {
		return
	}
	for _, n := range c.nodes {
		n.paused, n.cutOff = false, false
	}
	n := c.nodes[rng.IntN(len(c.nodes))]
	n.paused, n.cutOff = rng.IntN(3) == 0, rng.IntN(3) > 0
}

const holderTTL = 4 * time.Second

// holder is a client with one lease at a time.
type holder struct {
	tag            any // tag of the request in flight, or nil
	sentAt, nextAt core.Time
	serial         int64     // serial number of the granted lease
	promised       core.Time // time until which the lease is guaranteed
	renewals       int
}

func (h *holder) act(c *testCluster, rng *rand.Rand, id int64) {
	n := c.nodes[rng.IntN(len(c.nodes))]
	if c.now < h.nextAt || n.paused {
		return
	}
	h.sentAt, h.nextAt = c.now, c.now.Add(holderTTL-time.Second+time.Duration(rng.IntN(1300))*time.Millisecond)
	if h.serial != 0 {
		h.tag = n.ask(lessor.Query{ID: id, KeepAlive: true})
		return
	}
	h.tag = new(int)
	n.Submit(replica.Request{Update: command.Encode(envelope(mvcc.Grant{ID: id, TTL: int64(holderTTL / time.Second)})), Tag: h.tag})
}

func (h *holder) check(c *testCluster, id int64, run string) {
	if a, done := c.responses[h.tag]; done {
		h.tag = nil
		h.hear(a)
	}
	for _, n := range c.nodes {
		if c.now < h.promised && n.Reads().Leased(c.clock) && !n.paused {
			v := view(n.store)
			l, _ := mvcc.ReadLease(v.MVCC(), id)
			v.Release()
			if l.Serial != h.serial {
				c.t.Fatalf("%s: lease %d has ended %v before its time", run, id, h.promised.Sub(c.now))
			}
		}
	}
}

func (h *holder) hear(a replica.Response) {
	switch r := a.Result.(type) {
	case []byte:
		status := lessor.DecodeStatus(r)
		h.serial = status.Lease.Serial
		h.promised = h.sentAt.Add(status.Remaining)
		h.renewals++
	case mvcc.Result:
		if r.Refusal == 0 {
			h.serial, h.promised = r.Leases[0].Serial, h.sentAt.Add(holderTTL)
		}
	default:
		h.nextAt = 0
	}
}

// This test checks the invariant V9.
//
// Limit: etcd leases expired by one update
func TestLease_ManyEndInBoundedStepsAndOtherUpdatesPass(t *testing.T) {
	const leases, keysEach = 3000, 2
	c := newMVCCCluster(t, lessor.Retention{})
	m := c.master()
	for id := range int64(leases) {
		m.Submit(replica.Request{Update: command.Encode(envelope(mvcc.Grant{ID: 1 + id, TTL: 5}))})
		for k := range keysEach {
			m.Submit(replica.Request{Update: command.Encode(envelope(mvcc.Put{Key: fmt.Sprint(id, "/", k), Lease: 1 + id}))})
		}
	}
	c.until("all keys", func() bool { return c.counters().Keys == leases*keysEach })
	before := c.counters().Revision
	c.until("the first Expire", func() bool { return c.counters().Leases < leases })
	require.NoError(t, c.submit(set("k", "v")).Err)
	require.Greater(t, c.counters().Leases, int64(leases/2), "the update didn't wait for all of them")
	c.lastsFor(c.now)
	require.GreaterOrEqual(t, c.counters().Revision-before, int64(leases*keysEach/1000), "1000 keys in one revision at most")
}

func TestCompaction_ByAgeContinuesAtANewMaster(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{Age: 40 * time.Second})
	began := c.now
	c.revise(mvcc.Put{Key: "k"})
	old := c.revise(mvcc.Put{Key: "k"}).Revision
	c.pass(20 * time.Second)
	young := c.revise(mvcc.Put{Key: "k"}).Revision
	c.changeMaster()
	c.until("a compaction", func() bool { return c.counters().Compacted > 0 })
	require.InDelta(t, 43, c.now.Sub(began).Seconds(), 3)
	require.Equal(t, old, c.counters().Compacted)
	c.until("the next one", func() bool { return c.counters().Compacted == young })
	c.pass(time.Minute)
	applied := c.master().store.Applied()
	c.pass(time.Minute)
	require.Equal(t, applied, c.master().store.Applied(), "an idle cluster writes nothing")
}

func TestCompaction_ByBytesOrNever(t *testing.T) {
	for _, keep := range []int64{1000, -1} {
		c := newMVCCCluster(t, lessor.Retention{Age: -1, Bytes: keep})
		for i := range 8 {
			r := c.revise(mvcc.Put{Key: "k", Value: make([]byte, 500)})
			if i == 5 {
				c.revise(mvcc.Compact{Revision: 2}) // closes the run
			}
			require.EqualValues(t, i+2, r.Revision)
		}
		c.pass(time.Second)
		require.Equal(t, map[int64]int64{1000: 9, -1: 2}[keep], c.counters().Compacted)
	}
}

func TestCompaction_FreesTheLastDeletionInAnIdleCluster(t *testing.T) {
	c := newMVCCCluster(t, lessor.Retention{Age: -1, Bytes: -1})
	c.revise(mvcc.Put{Key: "k", Value: make([]byte, 100_000)})
	revision := c.revise(mvcc.DeleteRange{Span: mvcc.Span{Key: "k"}}).Revision
	c.revise(mvcc.Compact{Revision: revision})
	c.pass(time.Second)
	require.Greater(t, c.counters().HistoryBytes, int64(100_000), "running watchers may still need the old version")
	c.until("the trim", func() bool { return c.counters().HistoryBytes < 1000 })
	require.Equal(t, revision, c.counters().Revision)
}

func TestCompaction_ClearsAFullDiskUnlessItIsOff(t *testing.T) {
	for retention, want := range map[lessor.Retention]error{{}: nil, {Age: -1}: nil, {Age: -1, Bytes: -1}: replica.ErrHistoryKept} {
		c := newMVCCCluster(t, retention)
		for i := range 8 {
			c.revise(mvcc.Put{Key: fmt.Sprint("k", i), Value: make([]byte, 1<<20)})
		}
		c.revise(mvcc.DeleteRange{Span: mvcc.Span{Key: "k", End: "l"}})
		for _, n := range c.nodes {
			n.Checkpoint(new(int))
		}
		c.pass(time.Second)
		for _, n := range c.nodes {
			n.disk.SetCapacity(n.disk.Used() + replica.DefaultTLogMaxSize + 100<<10)
		}
		c.until("low disk space", func() bool { return c.nodes[0].Status(c.now).DiskLow })
		c.pass(10 * time.Second)
		require.Equal(t, want, c.submit(command.Set{Key: "k"}).Err, retention)
	}
}

func TestLease_OfAnIncompleteKeySpaceCausesNoProposals(t *testing.T) {
	c := newTestCluster(t, 1, 0, Options{})
	require.NoError(t, c.submit(enableRevisions).Err)
	s := c.master().store
	setRecords(t, s, unfinishedRestore)
	require.NoError(t, c.submit(command.Nop{}).Err)
	require.EqualValues(t, 1, c.counters().Leases)
	applied := s.Applied()
	c.pass(20 * time.Second)
	require.LessOrEqual(t, s.Applied(), applied+1, "the master has proposed updates that are refused")
}

// Followers do not see keep-alives, so by their own clocks a renewed lease is long overdue.
func TestLease_ThatIsOverdueOnTheNewMasterStillExpires(t *testing.T) {
	const ttl = 2 * time.Second
	c := newMVCCCluster(t, lessor.Retention{})
	c.revise(mvcc.Grant{ID: 1, TTL: int64(ttl / time.Second)})
	for end := c.now.Add(2 * ttl); c.now < end; {
		require.True(t, c.consult(lessor.Query{ID: 1, KeepAlive: true}).Found)
	}
	old := c.master()
	old.cutOff = true
	c.until("a new master", func() bool {
		return slices.ContainsFunc(c.nodes, func(n *testNode) bool { return n != old && n.Reads().Leased(c.clock) })
	})
	require.InDelta(t, ttl, c.lastsFor(c.now), float64(ttl/4))
}

func (c *testCluster) enabledEverywhere() bool {
	return !slices.ContainsFunc(c.nodes, func(n *testNode) bool { return n.store.Stats().MVCC.Revision == 0 })
}

func TestEnableRevisions_NeedsNoClient(t *testing.T) {
	for size := 1; size <= 3; size++ {
		c := newTestCluster(t, size, 0, Options{EnableRevisions: true})
		c.until("enabling", c.enabledEverywhere)
		applied := c.master().store.Applied()
		c.pass(5 * testLeasePeriod)
		require.LessOrEqual(t, c.master().store.Applied(), applied+1, "the master keeps proposing")
	}
}

func TestEnableRevisions_WorksWithUsers(t *testing.T) {
	c := newTestCluster(t, 3, 0, Options{})
	for _, name := range []string{"root", "alice"} {
		require.NoError(t, c.submit(command.UpdateAs{User: "root", Update: command.AddUser{Name: name}}).Err)
	}
	c.pass(5 * testLeasePeriod)
	require.False(t, c.enabledEverywhere())

	for _, n := range c.nodes {
		n.store.lessor.EnableAs(func() string { return n.store.Policy().Admin() })
	}
	c.until("enabling", c.enabledEverywhere)
}
