package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// syncMarkerAfter is how long the log must be idle before a sync marker is written. A sync marker
// is an empty batch that proves to recovery that the preceding batch was synced.
const syncMarkerAfter = time.Second

// syncDue returns the time at which startSync must run even if nothing is appended. If blocked is
// true, new appends cannot be written before that time either.
func (r *Replica) syncDue() (due core.Time, blocked bool) {
	switch {
	case r.syncing, r.repair.log.lost:
		return core.Never, true
	case r.space.full:
		return r.space.retryAt, true
	default:
		return r.syncMarkerAt, false
	}
}

// startSync starts the next log write. It picks the first of these that is needed: a new segment
// after an installed snapshot, a batch of pending appends, or an empty batch that marks the
// previous one as synced.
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
		r.log.NoteCommit(r.node.Commit())
		j = r.log.NextSyncMarker()
	}
	if j == nil {
		r.space.full = false // no write is pending, and the next one will detect a full disk
		r.discarder.noteWrite(now, forLog, nil)
		return
	}
	r.syncing = true
	// Clear the timer until finishSync sets it again, so that the loop does not spin during a slow
	// fsync.
	r.syncMarkerAt = core.Never
	r.startJob(JobSync, j.Run, func(now core.Time) { r.finishSync(now, j) })
}

// finishSync sends the messages that were waiting for this fsync and reports the new durable
// position to the Node. A full disk is not fatal. In that case the batch is rewritten later, and
// its messages remain deferred until then.
func (r *Replica) finishSync(now core.Time, j *tlog.SyncJob) {
	r.syncing = false
	r.counts.syncs++
	durable, err := r.log.FinishSync(j)
	r.discarder.noteWrite(now, forLog, err)
	if errors.Is(err, tlog.ErrNoSpace) {
		r.noteDiskFull(now)
		return
	}
	if r.noteLogError(now, err) {
		return
	}
	if err != nil {
		r.output.Fatal = fmt.Errorf("stopping because the log could not be made durable: %w", err)
		return
	}
	r.space.full = false
	r.space.noteWritten(now, r.log.Written(), r.cfg.TLogMaxSize)
	r.syncMarkerAt = now.Add(syncMarkerAfter)
	r.noteSynced(now, durable)
}

// deferredSend is a message that must not be sent until the log is durable up to position.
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

// alreadyDeferred reports whether an identical message to the same node is already waiting for an
// fsync. It checks only the kinds of message that are likely to repeat. Peers retransmit requests
// while the disk is slow. Without this check, duplicate messages would accumulate and be sent in a
// burst when the disk recovers.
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
	case *core.IntactReply:
		same = equalTo(m)
	case *core.DiscardPermit:
		same = equalTo(m)
	case *core.Identity:
		same = equalTo(m)
	case *core.Promise:
		// The entries need not be compared, because they cannot change after the promise.
		same = func(o core.Message) bool {
			e, ok := o.(*core.Promise)
			return ok && e.B == m.B && e.From == m.From && e.Commit == m.Commit
		}
	default: // skip other messages, such as Accepted, which are frequent and rarely repeat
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

// sendSynced sends the deferred messages whose log positions have become durable.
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
		// Reuse the backing array now that the list is empty.
		k = 0
		r.afterSync = r.afterSync[:0]
	}
	r.afterSync = r.afterSync[k:] // reslice instead of copying, because the list may be long
}

// supersedes reports whether the later message makes the earlier one redundant. This is the case
// for Accepted messages to the same peer in the same ballot, because they are cumulative.
func supersedes(later, earlier *core.Envelope) bool {
	a, ok := later.Msg.(*core.Accepted)
	if !ok || later.To != earlier.To {
		return false
	}
	b, ok := earlier.Msg.(*core.Accepted)
	return ok && a.B == b.B
}
