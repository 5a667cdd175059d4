package tlog

import "github.com/openvstorage/arakoon-go/core"

// DefaultBatchBytes is the default of Options.BatchBytes.
const DefaultBatchBytes = 8 << 20

// queuedOverhead is about what a queued record costs in memory beside its body: in the queue, in
// the cache, and for the vote that waits for it.
const queuedOverhead = 256

// queue holds the records that are appended and not yet durable. They stay queued while a job
// writes them, so that the write can be retried on a full disk.
type queue struct {
	recs    []core.Record
	appends []queuedAppend
	bytes   int64         // that the records take in memory, about
	last    core.Position // of the newest append ever added
}

// queuedAppend is one append: its last count records are in the queue.
type queuedAppend struct {
	pos   core.Position
	state core.HardState
	count int
}

// queuePrefix says how much of the queue a batch holds.
type queuePrefix struct {
	records int
	appends int // whole ones
	partial int // records of the append behind those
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

// peek appends the records of the next batch to recs: bodies of at most maxBytes, or one record.
// It returns the state for the batch's header, and the newest append that the batch completes
// (0: none).
//
// The state is that of the newest append with a record in the batch. If the batch splits that
// append, its commit index may cover an entry or a setting that stays queued. After a crash the
// node would then take an older entry for chosen, or lack the setting. So the commit index is
// lowered to below those records, but not below prevCommit, which the previous batch has.
func (q *queue) peek(recs []core.Record, prevCommit core.Instance, maxBytes int) ([]core.Record, core.HardState, core.Position, queuePrefix) {
	n, bytes := 0, 0
	for n < len(q.recs) && n < maxRecords && (n == 0 || bytes+len(q.recs[n].Bytes) <= maxBytes) {
		bytes += len(q.recs[n].Bytes)
		n++
	}
	recs = append(recs, q.recs[:n]...)

	var state core.HardState
	var completes core.Position
	prefix := queuePrefix{records: n, partial: n}
	for prefix.appends < len(q.appends) && q.appends[prefix.appends].count <= prefix.partial {
		a := &q.appends[prefix.appends]
		prefix.partial -= a.count
		state = a.state
		completes = a.pos
		prefix.appends++
	}
	if prefix.partial > 0 {
		a := &q.appends[prefix.appends]
		state = a.state
		for i := range q.recs[n : n+a.count-prefix.partial] {
			switch r := &q.recs[n+i]; r.Kind {
			case core.RecordAccepted:
				state.Commit = min(state.Commit, r.Instance-1)
			case core.RecordSetting: // of an instance that the commit index has just passed
				state.Commit = 0
			default: // says nothing of what is chosen
			}
		}
		state.Commit = max(state.Commit, min(prevCommit, a.state.Commit))
	}
	return recs, state, completes, prefix
}

// drop takes out of the queue what is durable now.
func (q *queue) drop(prefix queuePrefix) {
	for i := range q.recs[:prefix.records] {
		q.bytes -= queuedOverhead + int64(len(q.recs[i].Bytes))
	}
	q.recs = dropFront(q.recs, prefix.records)
	q.appends = dropFront(q.appends, prefix.appends)
	if prefix.partial > 0 {
		q.appends[0].count -= prefix.partial
	}
}

// dropFront clears the first n elements and returns the rest. It moves nothing: a million small
// records may wait for a slow disk, and each sync removes only a few.
func dropFront[T any](list []T, n int) []T {
	clear(list[:n])
	if n == len(list) {
		return list[:0] // its memory is used again
	}
	return list[n:]
}
