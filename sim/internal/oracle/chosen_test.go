package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// This file tests how ChosenLog counts votes. The cases of its checks are in cases_chosen_test.go.

func TestChosenLogCountsVotesOfOneBallot(t *testing.T) {
	g := ThreeVoters()
	require.Nil(t, g.Record(0, 1, Ballot(1, 1), 10))
	require.Nil(t, g.Record(1, 1, Ballot(2, 2), 11))
	require.Nil(t, g.Record(2, 1, Ballot(3, 3), 12))
	_, ok := g.Chosen(1)
	require.False(t, ok, "three votes in three ballots choose nothing")
	require.Nil(t, g.Record(0, 1, Ballot(3, 3), 12))
	d, ok := g.Chosen(1)
	require.True(t, ok)
	require.Equal(t, uint64(12), d)
	require.Nil(t, g.Record(0, 1, Ballot(4, 1), 12), "the same value again")
	require.Nil(t, g.Record(1, 1, Ballot(4, 1), 12))
}

func TestChosenLogCountsASeatOnce(t *testing.T) {
	g := ThreeVoters()
	require.Nil(t, g.Record(0, 1, Ballot(1, 1), 10))
	require.Nil(t, g.Record(0, 1, Ballot(1, 1), 10))
	_, ok := g.Chosen(1)
	require.False(t, ok)
}

func TestChosenLogPrefixStopsAtTheFirstGap(t *testing.T) {
	g := ThreeVoters()
	for _, i := range []core.Instance{1, 3} {
		require.Nil(t, g.Record(0, i, Ballot(1, 1), 10))
		require.Nil(t, g.Record(1, i, Ballot(1, 1), 10))
	}
	require.Equal(t, core.Instance(1), g.Prefix)
	require.Nil(t, g.Record(0, 2, Ballot(1, 1), 10))
	require.Nil(t, g.Record(1, 2, Ballot(1, 1), 10))
	require.Equal(t, core.Instance(3), g.Prefix)
}

// A directory that no genesis lists cannot vote, regardless of the state that its node reports.
func TestChosenLogCountsNoVotesOfAnotherIncarnation(t *testing.T) {
	g := ThreeVoters()
	ledgers := TestLedgers(g)
	ledgers[1].Incarnation = core.Incarnation{77}
	b := &Batch{Hard: Promise(Ballot(1, 1)), Records: []core.Record{Entry(1, Ballot(1, 1), "a")}}
	require.Nil(t, ledgers[0].Add(b, g))
	require.Nil(t, ledgers[1].Add(b, g))
	_, ok := g.Chosen(1)
	require.False(t, ok)
}

// Recovery first writes the recovered promise and then rewrites the entries accepted before it,
// which may never have been durable. Only entries accepted afterwards are checked.
func TestPromiseCheckExemptsCarriedBatches(t *testing.T) {
	g := ThreeVoters()
	l := TestLedgers(g)[0]
	header := &Batch{Segment: 4, Header: true, Carried: 9, Hard: Promise(Ballot(2, 1)), Incarnation: l.Incarnation}
	require.Nil(t, l.Add(header, g))
	found := &Batch{Segment: 4, Number: 9, Hard: Promise(Ballot(2, 1)), Records: []core.Record{Entry(1, Ballot(1, 1), "a")}}
	require.Nil(t, l.Add(found, g))
	later := &Batch{Segment: 4, Number: 10, Hard: Promise(Ballot(2, 1)), Records: []core.Record{Entry(2, Ballot(1, 1), "b")}}
	v := l.Add(later, g)
	require.NotNil(t, v)
	require.Contains(t, v.String(), "promises-only-grow n0 accepted instance 2 in ballot 1.1 below its durable promise")
}

// Recovery writes the segment header last, but the ledger receives it first.
func TestLedgerReceivesTheSegmentHeaderFirst(t *testing.T) {
	written := []Batch{{Number: 7}, {Number: 8}, {Header: true, Carried: 8}}
	require.Equal(t, []Batch{{Header: true, Carried: 8}, {Number: 7}, {Number: 8}}, HeaderFirst(written))
	require.Equal(t, written[:2], HeaderFirst(written[:2]))
}
