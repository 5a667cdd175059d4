package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func withLeaseReads(on bool) func(*bench) {
	return func(b *bench) { b.configure = func(_ int, c *Config) { c.Core.LeaseReads = on } }
}

// countSent makes the bench count the delivered messages of one kind.
func (b *bench) countSent(kind core.MessageKind) *int {
	count := new(int)
	b.drops = func(env core.Envelope) bool {
		if env.Msg.Kind() == kind {
			*count++
		}
		return false
	}
	return count
}

// A master that was paused together with its clock has a lease that seems valid, but gets no confirmation.
func TestConfirm_APausedMasterServesNothingThatClaimsToBeCurrent(t *testing.T) {
	for _, leaseReads := range []bool{false, true} {
		b := newBench(t, 5, withLeaseReads(leaseReads))
		m := b.elect()
		b.pass(time.Second)
		follower := (m + 1) % 5
		b.drops = func(env core.Envelope) bool { return int(env.To) != follower && int(env.From) != follower }
		b.nodes[m].Read("read")
		b.nodes[m].ReadAnywhere("at the master")
		b.nodes[follower].ReadAnywhere("at a follower")
		b.nodes[m].QueryLeader([]byte("q"), "query")
		b.nodes[follower].QueryLeader([]byte("q"), "query at a follower")
		tags := []string{"read", "at the master", "at a follower", "query", "query at a follower"}
		b.pass(100 * time.Millisecond)
		require.Equal(t, m, b.master())
		for _, tag := range tags {
			require.Equal(t, leaseReads, b.responded(tag), "%s, lease reads %t", tag, leaseReads)
		}
		b.drops = nil
		for _, tag := range tags {
			require.NoError(t, b.await(tag).Err, tag)
		}
	}
}

func TestConfirm_OneRoundServesAllWaitingReads(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.pass(time.Second)
	confirms := b.countSent(core.KindConfirm)
	for k := range 100 {
		b.nodes[m].Read(k)
	}
	for k := range 100 {
		require.NoError(t, b.await(k).Err)
	}
	require.Equal(t, 2, *confirms)
}

func TestConfirm_AFollowerOfThreeConfirmsItsOwnReads(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.pass(time.Second)
	confirms := b.countSent(core.KindConfirm)
	b.nodes[(m+1)%3].ReadAnywhere("read")
	require.NoError(t, b.await("read").Err)
	require.Zero(t, *confirms)
}

func TestConfirm_ARequestCountsOnlyWithTheMastersBallot(t *testing.T) {
	for name, change := range map[string]func(*core.Ballot){
		"a higher promise": func(b *core.Ballot) { b.Round++ },
		"no vote":          func(b *core.Ballot) { *b = core.Ballot{} },
	} {
		b := newBench(t, 3)
		m := b.elect()
		b.pass(time.Second)
		b.drops = func(env core.Envelope) bool {
			switch request := env.Msg.(type) {
			case *core.ReadIndex:
				change(&request.Promised)
			case *core.Query:
				change(&request.Promised)
			default:
			}
			return env.Msg.Kind() == core.KindConfirmed
		}
		b.nodes[(m+1)%3].ReadAnywhere("read")
		b.nodes[(m+1)%3].QueryLeader(nil, "query")
		b.pass(100 * time.Millisecond)
		require.False(t, b.responded("read"), name)
		require.False(t, b.responded("query"), name)
	}
}

func TestConfirm_AFollowerOfThreeConfirmsItsOwnQueries(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.pass(time.Second)
	b.nodes[(m+1)%3].QueryLeader(nil, "query")
	b.iterate()
	sentAt := b.now
	query := b.inMail(core.KindQuery)[0].Msg.(*core.Query)
	require.False(t, query.Promised.IsZero())
	require.NoError(t, b.await("query").Err)
	require.Equal(t, 2*time.Millisecond, b.now.Sub(sentAt), "one round trip of messages that take 1 ms")
}

// The promise of a follower neither confirms the queries of other nodes nor waits behind them.
func TestConfirm_APromiseCountsOnlyForTheQueriesInItsMessage(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.pass(time.Second)
	b.drops = func(env core.Envelope) bool { return env.Msg.Kind() == core.KindConfirmed }
	b.nodes[m].QueryLeader(nil, "earlier")
	b.iterate()
	b.nodes[(m+1)%3].QueryLeader(nil, "at a follower")
	require.NoError(t, b.await("at a follower").Err)
	b.nodes[m].QueryLeader(nil, "later")
	b.pass(100 * time.Millisecond)
	require.False(t, b.responded("earlier") || b.responded("later"))
	b.drops = nil
	require.NoError(t, b.await("earlier").Err)
	require.NoError(t, b.await("later").Err)
}
