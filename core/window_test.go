package core

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Two histories can have the same update in their last common instance and different updates before it.
// No member changes here, and the logs are complete.
func TestWindow_EqualLastUpdatesDoNotProveEqualHistories(t *testing.T) {
	c := newCluster(t, 3)
	old := c.elect()
	c.run(time.Second)
	q := Seat(slices.Index(c.hosts, old))

	// An isolated master accepts two updates that are never chosen.
	c.cut = func(from, to Seat, _ Message) bool { return from == q || to == q }
	c.propose(old, "unchosen-1")
	c.propose(old, "unchosen-2")
	c.run(10 * time.Second)
	master := c.elect()
	u := Seat(slices.Index(c.hosts, master))
	p := 3 - q - u
	c.connectAll()
	c.run(5 * time.Second)
	require.Same(t, master, c.master())
	at := master.node.Commit() + 1
	shared := maps.Clone(c.chosen)

	// The old master misses the first of two new updates. Both snapshots date from this moment.
	c.cut = func(_, to Seat, m Message) bool {
		a, ok := m.(*Accept)
		return ok && to == q && a.From == at && len(a.Values) > 0
	}
	rollBackP := c.saveDisk(int(p))
	c.propose(master, "acknowledged-1")
	c.propose(master, "acknowledged-2")
	c.until("the second update is synced", time.Second, func() bool { return old.entries[at+1].Value != nil })
	require.True(t, bytes.Contains(old.entries[at].Value, []byte("unchosen-2")))
	rollBackQ := c.saveDisk(int(q))
	c.run(time.Second)
	require.Equal(t, at+1, master.node.Commit())

	c.cut = func(from, to Seat, _ Message) bool { return from == u || to == u }
	c.wires, c.chosen = nil, shared
	rollBackP()
	rollBackQ()
	c.run(10 * time.Second)
	c.write(c.elect(), "new", 3)
	c.connectAll()
	c.run(time.Minute)

	require.NotEqual(t, master.values[at], old.values[at])
	require.Equal(t, master.values[at+1], old.values[at+1])
	require.Equal(t, at+1, master.node.Commit(), "the untouched node has applied the other history on top of its own")
	require.True(t, master.node.StoppedByConflict())
}

// Limit: Chosen entries whose checksum nodes compare
func TestWindow_IsLimitedByCountAndBytes(t *testing.T) {
	s := newSolo(t, Restored{})
	for i := Instance(1); i <= 200; i++ {
		s.n.keepSum(i, val("x"))
	}
	require.EqualValues(t, s.n.identity.genesis.ChangeDelay(), s.n.window(200, MaxWindowLen, MaxWindowBytes).Len)
	require.EqualValues(t, 3, s.n.window(200, MaxWindowLen, 2*len(val("x"))).Len, "the value that exceeds the limit is covered")
}

func TestWindow_ANodeThatLacksOlderValuesFindsNoConflictAndAsksItsHost(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Commit: 9}, Committed: val("z"), Earlier: []Value{val("y")}})
	env := s.withBranch(1, Branch{Commit: 8, Sum: val("y").Sum()}, &Fetch{From: 9, Through: 9})
	env.Window = Window{}.Extend(val("y").Sum()).Extend(val("x").Sum())
	feed := s.step(Deliver{env}).Feed[0]
	require.False(t, s.n.Obsolete())

	require.False(t, feed.Contradicts([]Entry{{Value: val("x")}, {Value: val("y")}}))
	require.False(t, feed.Contradicts([]Entry{{Value: val("y")}}), "the log begins within the window")
	require.True(t, feed.Contradicts([]Entry{{Value: val("other")}, {Value: val("y")}}))

	feed.Window = Window{} // a peer of protocol version 8
	require.False(t, feed.Contradicts([]Entry{{Value: val("y")}}))
	require.True(t, feed.Contradicts([]Entry{{Value: val("other")}}))
}
