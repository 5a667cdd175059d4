package tlog

import "github.com/openvstorage/arakoon-go/core"

// DefaultBatchBytes is the default value of Options.BatchBytes.
const DefaultBatchBytes = 8 << 20

// queuedOverhead is the approximate memory cost of a queued record in bytes, excluding its body. It
// accounts for the queue, the cache and the vote that is waiting for the sync.
const queuedOverhead = 256

// queue holds the records that are appended but not yet durable. Records stay queued while a job
// writes them, so that the write can be retried if the disk is full.
type queue struct {
	recs    []core.Record
	appends []queuedAppend
	bytes   int64         // approximate memory usage of the queued records
	last    core.Position // position of the most recent append
}

// queuedAppend describes one call to Log.Append. count is the number of its records that are still
// queued.
type queuedAppend struct {
	pos   core.Position
	state core.HardState
	count int
}

// queuePrefix describes the leading part of the queue that goes into one batch.
type queuePrefix struct {
	records int
	appends int // number of appends included completely
	partial int // number of records included from the next, incomplete append
}

func (q *queue) add(recs []core.Record, state core.HardState, pos core.Position) {
	q.recs = append(q.recs, recs...)
	for i := range recs {
		q.bytes += queuedOverhead + int64(len(recs[i].Bytes))
	}
	q.appends = append(q.appends, queuedAppend{pos, state, len(recs)})
	q.last = pos
}

func (q *queue) empty() bool { return len(q.appends) == 0 }

// peek appends the records of the next batch to recs without removing them from the queue. Their
// bodies total at most maxBytes, unless the batch has a single record. It also returns the hard
// state for the batch header, the position of the last append that the batch completes (0 if none),
// and the prefix to pass to drop.
//
// The hard state is that of the last append in the batch. If the batch contains only part of that
// append, the append's commit index may cover an entry or a setting that is still queued. After a
// crash, the node would then treat an older entry as chosen or miss the setting. To prevent this,
// peek lowers the commit index to exclude those records.
//
// It never lowers the commit index below that of the last append that the batch completes, or below
// prevCommit, the commit index of the previous batch, if it completes none. A completed append is
// reported as durable, and its commit index determines the voters. If the header held less, a power
// loss could undo a change of voters that the node has already acted on.
func (q *queue) peek(recs []core.Record, prevCommit core.Instance, maxBytes int) ([]core.Record, core.HardState, core.Position, queuePrefix) {
	n, bytes := 0, 0
	for n < len(q.recs) && n < maxRecords && (n == 0 || bytes+len(q.recs[n].Bytes) <= maxBytes) {
		bytes += len(q.recs[n].Bytes)
		n++
	}
	recs = append(recs, q.recs[:n]...)

	var state core.HardState
	var completes core.Position
	durableCommit := prevCommit
	prefix := queuePrefix{records: n, partial: n}
	for prefix.appends < len(q.appends) && q.appends[prefix.appends].count <= prefix.partial {
		a := &q.appends[prefix.appends]
		prefix.partial -= a.count
		state = a.state
		completes = a.pos
		durableCommit = a.state.Commit
		prefix.appends++
	}
	if prefix.partial > 0 {
		a := &q.appends[prefix.appends]
		state = a.state
		for i := range q.recs[n : n+a.count-prefix.partial] {
			switch r := &q.recs[n+i]; r.Kind {
			case core.RecordAccepted:
				state.Commit = min(state.Commit, r.Instance-1)
			case core.RecordSetting: // hold back the commit index until the setting record is written
				state.Commit = 0
			default: // other kinds do not constrain the commit index
			}
		}
		state.Commit = max(state.Commit, min(durableCommit, a.state.Commit))
	}
	return recs, state, completes, prefix
}

// drop removes a prefix from the queue after it has become durable.
func (q *queue) drop(prefix queuePrefix) {
	for i := range q.recs[:prefix.records] {
		q.bytes -= queuedOverhead + int64(len(q.recs[i].Bytes))
	}
	q.recs = dropFront(q.recs, prefix.records)
	q.appends = dropFront(q.appends, prefix.appends)
	if prefix.partial > 0 {
		q.appends[0].count -= prefix.partial
	}
	assert(!q.empty() || len(q.recs) == 0 && q.bytes == 0, "a queue without appends holds no records and counts no bytes")
}

// dropFront zeroes the first n elements of list and returns the rest. It avoids copying, because a
// million small records may be queued for a slow disk while each sync removes only a few.
func dropFront[T any](list []T, n int) []T {
	clear(list[:n])
	if n == len(list) {
		return list[:0] // reuse the backing array
	}
	return list[n:]
}
