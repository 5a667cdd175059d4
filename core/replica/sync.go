package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// syncMarkerAfter is how long the log must be idle before it gets a sync marker: an empty
// batch that proves to recovery that the batch before it was synced.
const syncMarkerAfter = time.Second

// syncDue is when startSync has something to do without a new append. If blocked is true,
// new appends must wait for that time as well.
func (r *Replica) syncDue() (due core.Time, blocked bool) {
	switch {
	case r.syncing:
		return core.Never, true
	case r.space.full:
		return r.space.retryAt, true
	default:
		return r.syncMarkerAt, false
	}
}

// startSync starts the next write to the log: the new segment above an installed snapshot,
// else the pending appends as one batch, else a sync marker.
func (r *Replica) startSync(now core.Time) {
	if due, blocked := r.syncDue(); blocked && now < due {
		return
	}
	if r.installer.logBase != 0 {
		r.startLogInstall()
		return
	}
	if r.quiescing() {
		return
	}
	j := r.log.NextSync()
	if j == nil && now >= r.syncMarkerAt {
		r.syncMarkerAt = core.Never
		j = r.log.NextSyncMarker()
	}
	if j == nil {
		r.space.full = false // no write waits for space; the next write finds out again
		return
	}
	r.syncing = true
	r.syncMarkerAt = core.Never // set again when this sync is done: a slow one must not be waited for by spinning
	r.startJob(JobSync, j.Run, func(now core.Time) { r.finishSync(now, j) })
}

// finishSync sends the messages that waited for this sync and tells the node what is durable.
// A full disk is not fatal: the batch is written again later, and its messages wait until
// then.
func (r *Replica) finishSync(now core.Time, j *tlog.SyncJob) {
	r.syncing = false
	r.counts.syncs++
	durable, err := r.log.FinishSync(j)
	if errors.Is(err, tlog.ErrNoSpace) {
		r.noteDiskFull(now)
		return
	}
	if err != nil {
		r.output.Fatal = fmt.Errorf("the log could not be made durable, so this node stops: %w", err)
		return
	}
	r.space.full = false
	r.space.noteWritten(now, r.log.Written(), r.cfg.TLogMaxSize)
	r.syncMarkerAt = now.Add(syncMarkerAfter)
	if durable > r.durable {
		r.durable = durable
		r.sendSynced()
		r.step(now, core.Durable{Through: durable})
	}
	if r.checkpointer.nextSliceAt == core.Never && r.durable >= r.checkpointer.position {
		r.checkpointer.nextSliceAt = now
	}
}

// deferredSend is a message that may leave once the log is durable up to position.
type deferredSend struct {
	position core.Position
	env      core.Envelope
}

// sendAfterSync sends a message as soon as the log is durable up to position.
func (r *Replica) sendAfterSync(position core.Position, env core.Envelope) {
	if position <= r.durable {
		r.output.Send = append(r.output.Send, env)
		return
	}
	if !r.alreadyDeferred(&env) {
		r.afterSync = append(r.afterSync, deferredSend{position, env})
	}
}

// alreadyDeferred reports whether an equal message to the same node already waits for a sync.
// Requests are retransmitted while the disk is slow; without this check the duplicates would
// pile up and all leave at once when it recovers.
func (r *Replica) alreadyDeferred(env *core.Envelope) bool {
	var same func(core.Message) bool
	switch m := env.Msg.(type) {
	case *core.Nack:
		same = equalTo(m)
	case *core.Behind:
		same = equalTo(m)
	case *core.PreVote:
		same = equalTo(m)
	case *core.Prepare:
		same = equalTo(m)
	case *core.Identity:
		same = equalTo(m)
	case *core.Promise: // its entries are left out: after this promise they can't change
		same = func(o core.Message) bool {
			e, ok := o.(*core.Promise)
			return ok && e.B == m.B && e.From == m.From && e.Commit == m.Commit
		}
	default: // votes are many, and each says something new
		return false
	}
	return slices.ContainsFunc(r.afterSync, func(h deferredSend) bool {
		return h.env.To == env.To && h.env.ToInc == env.ToInc && h.env.Epoch == env.Epoch && same(h.env.Msg)
	})
}

// equalTo returns a predicate that matches the messages equal to m.
func equalTo[M comparable](m *M) func(core.Message) bool {
	return func(o core.Message) bool {
		e, ok := any(o).(*M)
		return ok && *e == *m
	}
}

// sendSynced sends the deferred messages whose position is durable now.
func (r *Replica) sendSynced() {
	k := 0
	start := len(r.output.Send)
	for ; k < len(r.afterSync) && r.afterSync[k].position <= r.durable; k++ {
		env := r.afterSync[k].env
		if last := len(r.output.Send) - 1; last >= start && supersedes(&env, &r.output.Send[last]) {
			r.output.Send[last] = env
			continue
		}
		r.output.Send = append(r.output.Send, env)
	}
	clear(r.afterSync[:k])
	if k == len(r.afterSync) {
		// its memory is used again
		k = 0
		r.afterSync = r.afterSync[:0]
	}
	r.afterSync = r.afterSync[k:] // resliced, not copied: the list may be very long
}

// supersedes reports whether later makes earlier redundant: Accepted is cumulative within a
// ballot.
func supersedes(later, earlier *core.Envelope) bool {
	a, ok := later.Msg.(*core.Accepted)
	if !ok || later.To != earlier.To {
		return false
	}
	b, ok := earlier.Msg.(*core.Accepted)
	return ok && a.B == b.B
}
