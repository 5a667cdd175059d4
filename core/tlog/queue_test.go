package tlog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// A million small records may wait for a slow disk, and a sync takes only 128 of them. The
// remaining records must not be moved each time.
func TestQueue_ASyncDoesNotTouchRecordsThatAreStillQueued(t *testing.T) {
	var q queue
	for i := 1; i <= 1000; i++ {
		q.add([]core.Record{accepted(i, 1, "v")}, promised(1, 0), core.Position(i))
	}
	_, _, _, taken := q.peek(nil, 0, DefaultBatchBytes)
	recs, appends := q.recs, q.appends
	q.drop(taken)
	require.Same(t, &recs[taken.records], &q.recs[0])
	require.Same(t, &appends[taken.appends], &q.appends[0])
	require.Equal(t, make([]core.Record, taken.records), recs[:taken.records], "their bytes are let go of")
}

// The limit on queued bytes must also hold for many small records.
func TestUnwritten_CountsOverheadPerRecord(t *testing.T) {
	var l Log
	l.queue.add([]core.Record{accepted(1, 1, ""), accepted(2, 1, "v")}, promised(1, 0), 1)
	require.Equal(t, 2*queuedOverhead+1, l.Unwritten())
	l.queue.drop(queuePrefix{records: 1, partial: 1})
	require.Equal(t, queuedOverhead+1, l.Unwritten())
	l.queue.drop(queuePrefix{records: 1, appends: 1})
	require.Zero(t, l.Unwritten())
}
