package tlog

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// The most severe notice determines which data may have been lost.
func TestDamage_TheWorstOfSeveralCounts(t *testing.T) {
	low, high := core.Ballot{Round: 1, Member: 1}, core.Ballot{Round: 2, Member: 1}
	d := newDamage()
	d.addUnknown(7, high, 5)
	d.addUnknown(7, low, 3)
	require.Equal(t, []core.Unknown{{Instance: 7, Ballot: high}}, d.unknownAbove(0), "the highest ballot")
	require.Equal(t, core.Instance(3), d.safeCommit(9), "the lowest commit index")
	d.addIntact(7, low)
	require.False(t, d.none(), "an entry of a lower ballot doesn't make it good")
	d.addIntact(7, high)
	require.True(t, d.none())

	d.addLostBatch(span{above: 4, through: maxInstance}, address{segment: 1})
	d.addLostBatch(span{above: 6, through: maxInstance}, address{segment: 2})
	require.Equal(t, core.Instance(4), d.safeCommit(9), "what the first one took stays in doubt")
}

func TestDamage_ALostBatchIsReportedAboveTheIntactEntries(t *testing.T) {
	d := newDamage()
	d.addLostBatch(span{above: 4, through: maxInstance}, address{segment: 1})
	for _, i := range []core.Instance{3, 6, 5, 8, 9} { // 3 is below the range, and 5 closes the gap to 6
		d.addIntact(i, core.Ballot{})
	}
	require.Equal(t, []core.Unknown{{Instance: 7, Ballot: core.MaxBallot}}, d.unknownAbove(0))
	require.Equal(t, []core.Unknown{{Instance: 10, Ballot: core.MaxBallot}}, d.unknownAbove(7), "8 and 9 are held")
	require.Equal(t, []core.Unknown{{Instance: 12, Ballot: core.MaxBallot}}, d.unknownAbove(11))
}

func TestSegmentHeader_ImpossibleStatesAreRefused(t *testing.T) {
	good := segmentHeader{number: 3, firstBatch: 1, base: 1, oldest: 1}
	require.NoError(t, good.check())
	for name, spoil := range map[string]func(*segmentHeader){ // the cases are independent
		"begins beyond all instances": func(h *segmentHeader) { h.base = maxInstance + 2 },
		"a setting that is too large": func(h *segmentHeader) { h.setting = make([]byte, core.MaxSettingBytes+1) },
		"too many records before":     func(h *segmentHeader) { h.prevTable = make([]tableEntry, maxRecords+1) },
		"the oldest is a later one":   func(h *segmentHeader) { h.oldest = 4 },
		"holds end before they begin": func(h *segmentHeader) { h.prevSummary = summary{min: 5, max: 4} },
		"holds what can't be":         func(h *segmentHeader) { h.prevSummary.max = maxInstance + 1 },
		"follows itself":              func(h *segmentHeader) { h.prev = 3 },
		"replaces itself":             func(h *segmentHeader) { h.replaced = 3 },
	} {
		h := good
		spoil(&h)
		require.ErrorIs(t, h.check(), errSegment, name)
	}
}

func TestOptions_NamesHaveALimit(t *testing.T) {
	rand := func([]byte) {}
	require.Error(t, (&Options{Rand: rand, ClusterID: strings.Repeat("x", maxName+1)}).complete())
	require.Error(t, (&Options{Rand: rand, Node: strings.Repeat("x", maxName+1)}).complete())
	o := Options{Rand: rand, Node: strings.Repeat("x", maxName)}
	require.NoError(t, o.complete())
	require.Equal(t, ".", o.Dir)
}

func TestNames_AreHumanReadable(t *testing.T) {
	b := core.Ballot{Round: 4, Member: 2}
	for want, e := range map[string]tableEntry{ // the cases are independent
		"accepted i=7 ballot=4.2 bytes=3 crc=0000000a":    {kind: core.RecordAccepted, instance: 7, ballot: b, length: 3, crc: 10},
		"setting bytes=3 crc=0000000a":                    {kind: core.RecordSetting, length: 3, crc: 10},
		"unknown i=7 ballot=4.2: the entry is unreadable": {kind: recordUnknown, instance: 7, ballot: b},
		"lost: any entry above i=7 may be missing":        {kind: recordLostBatch, instance: 7},
		"kind=99": {kind: 99},
	} {
		require.Equal(t, want, e.String())
	}
	require.Equal(t, "004.tlog was removed", removedError(4).Error())
	for name, want := range map[string]bool{"004.tlx": true, compressedTemp: true, "004.tlog": false, "a/004.tlx.aside-1": true, "cp1.tlx.example.org.db": false, "ID": false} { // the cases are independent
		require.Equal(t, want, Archived(name), name)
	}
}
