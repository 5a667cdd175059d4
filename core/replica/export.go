package replica

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

const (
	// chunkBytes is the default approximate size of a snapshot chunk.
	chunkBytes = 1 << 20
	// exportIdle is how long an unused snapshot stays open.
	exportIdle = 60 * time.Second
	// maxExports is the maximum number of snapshots that may be open for peers at once.
	maxExports = 4
)

// openExport is a checkpoint that is held open while peers fetch it as a snapshot.
type openExport struct {
	snapshot   core.Export
	lastUsedAt core.Time
}

// onSnapshotFetch queues a peer's request for a snapshot chunk.
// A damaged peer asks for the oldest snapshot that it can use. If the newest checkpoint is older, a
// new one is written for the peer's next attempt.
func (r *Replica) onSnapshotFetch(env core.Envelope) {
	m := env.Msg.(*core.SnapshotFetch)
	if newest, _ := r.sm.Checkpoints(); m.Begin && newest < m.Instance && m.Instance <= r.applier.applied {
		r.checkpointForRepair()
	}
	if len(r.chunkRequests) < core.MaxSeats { // the peer retries if its request is dropped
		r.chunkRequests = append(r.chunkRequests, env)
	}
}

// startExport serves queued chunk requests, one read at a time. No flow control is needed because
// peers request each chunk individually.
func (r *Replica) startExport(now core.Time) {
	for !r.exporting && len(r.chunkRequests) > 0 && !r.quiescing() {
		r.exportNext(now)
	}
}

func (r *Replica) exportNext(now core.Time) {
	env := r.chunkRequests[0]
	r.chunkRequests = append(r.chunkRequests[:0], r.chunkRequests[1:]...)
	if r.node.Excludes(env.From) { // the peer was removed while its request was queued
		return
	}
	m := env.Msg.(*core.SnapshotFetch)
	e := r.exportAt(now, m.Instance)
	if e == nil {
		r.reply(env, &core.SnapshotChunk{Instance: m.Instance, Gone: true})
		return
	}
	r.exporting = true
	reply := &core.SnapshotChunk{Instance: e.Instance(), Begin: m.Begin, After: keySum(m.After), Manifest: e.Manifest()}
	var err error
	run := func() { reply.Bytes, _, reply.Done, err = e.Read(m.After, m.Begin, r.cfg.ChunkBytes) }
	r.startJob(JobExport, run, func(core.Time) {
		r.exporting = false
		if err != nil { // the snapshot is unreadable, so the peer must try another source
			reply = &core.SnapshotChunk{Instance: e.Instance(), Gone: true}
		}
		r.counts.chunks++
		r.reply(env, reply)
	})
}

// keySum returns a checksum of key. Each snapshot chunk contains the checksum of the key that
// precedes it, so that the receiver can match the chunk to its request. A collision is harmless,
// because the import rejects a chunk whose keys are out of order.
func keySum(key []byte) uint32 { return crc32.ChecksumIEEE(key) }

// exportAt returns an open snapshot of instance i, or of the newest checkpoint if i is 0. It
// returns nil if that snapshot is not available.
func (r *Replica) exportAt(now core.Time, i core.Instance) core.Export {
	if r.sm.Damage() != nil {
		return nil
	}
	newest, _ := r.sm.Checkpoints()
	if i == 0 {
		i = newest
	}
	for k := range r.exports {
		if r.exports[k].snapshot.Instance() == i {
			r.exports[k].lastUsedAt = now
			return r.exports[k].snapshot
		}
	}
	if i != newest || len(r.exports) >= maxExports && !r.closeIdlest(now) {
		return nil
	}
	e := r.sm.Export()
	if e == nil {
		return nil
	}
	r.exports = append(r.exports, &openExport{snapshot: e, lastUsedAt: now})
	return e
}

// closeIdlest closes the least recently used open snapshot, so that a peer that needs a newer one
// does not have to wait for abandoned ones to expire. It closes nothing and returns false if all
// open snapshots were used recently (within chunkWait).
func (r *Replica) closeIdlest(now core.Time) bool {
	idlest := slices.MinFunc(r.exports, func(a, b *openExport) int { return cmp.Compare(a.lastUsedAt, b.lastUsedAt) })
	if now < idlest.lastUsedAt.Add(chunkWait) {
		return false
	}
	idlest.snapshot.Close()
	r.exports = slices.DeleteFunc(r.exports, func(e *openExport) bool { return e == idlest })
	return true
}

// expireExports closes the snapshots that have not been read for exportIdle.
func (r *Replica) expireExports(now core.Time) {
	if r.exporting {
		return
	}
	left := r.exports[:0]
	for _, e := range r.exports {
		if now < e.lastUsedAt.Add(exportIdle) {
			left = append(left, e)
			continue
		}
		e.snapshot.Close()
	}
	clear(r.exports[len(left):])
	r.exports = left
}

// closeExports closes the checkpoints that are open for peers and for backups.
func (r *Replica) closeExports() {
	r.revokeBackups(errBackupRevoked)
	for _, e := range r.exports {
		e.snapshot.Close()
	}
	r.exports = nil
}

// reply sends msg to the sender of env.
func (r *Replica) reply(env core.Envelope, msg core.Message) {
	answer := r.node.Address(env.From, msg)
	answer.ToInc = env.FromInc
	r.output.Send = append(r.output.Send, answer)
}

// offerSnapshot offers the newest checkpoint to a lagging peer as a snapshot. It is used when the
// requested entries are unavailable or would be too slow to replay. The log is then no longer
// retained for that peer. offerSnapshot does nothing if the checkpoint ends before the first
// requested entry.
func (r *Replica) offerSnapshot(feed core.Feed) {
	newest, _ := r.sm.Checkpoints()
	if newest < feed.From {
		return
	}
	env := feed.Envelope
	env.Msg = &core.SnapshotOffer{Instance: newest, Commit: feed.Commit}
	r.maintenance.fed[env.To] = feedProgress{}
	r.feeder.offers[env.To] = offer{to: env.ToInc, through: newest}
	r.output.Send = append(r.output.Send, env)
}
