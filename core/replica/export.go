package replica

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file sends snapshots to peers. download.go describes the flow control.

const (
	// chunkBytes is the default approximate size of a snapshot chunk.
	chunkBytes = 1 << 20
	// exportIdle is the minimum time for which a snapshot stays open although no peer makes progress.
	exportIdle = 60 * time.Second
	// maxExports is the maximum number of snapshots that may be open for peers at once.
	maxExports = 4
)

// exporter sends snapshots to peers. It reads one chunk at a time, for each peer in turn.
type exporter struct {
	requests []core.Envelope // chunk requests that have not been examined yet
	open     []*openExport
	uploads  []*upload // at most one per peer, in the order of their next turns
	busy     bool      // true while an export job is running
}

// openExport is a checkpoint that is held open while peers fetch it as a snapshot. The log is
// retained from the end of the checkpoint for as long as it is open.
type openExport struct {
	snapshot   core.Export
	fileBytes  int64 // size of the store file when the checkpoint was opened
	openedAt   core.Time
	advancedAt core.Time // time at which a peer last made progress
	expiresAt  core.Time
}

// noteProgress postpones the expiry of e. A peer may pause for as long as the transfer has taken so
// far, because the cost of starting again grows with that time. So does the time that the peer needs
// after the last chunk to sync and verify its new file, during which it sends no requests.
func (e *openExport) noteProgress(now core.Time) {
	e.advancedAt = now
	e.expiresAt = now.Add(max(exportIdle, now.Sub(e.openedAt)))
}

// upload is the position of one peer in a snapshot.
type upload struct {
	peer    core.Envelope // only the sender's identity is set
	export  *openExport
	request uint32 // checksum of the key in the peer's latest request
	// acked is the number of the first chunk that the peer has not acknowledged. unacked holds the
	// sizes of the chunks that were sent from there on, and window limits their number.
	acked   uint64
	unacked []int
	window  int
	// after and begin specify the next chunk to read, as in core.Export.Read.
	after []byte
	begin bool
	done  bool // true once the last chunk has been sent
}

// next returns the number of the next chunk to read.
func (u *upload) next() uint64 { return u.acked + uint64(len(u.unacked)) }

// maySend reports whether the peer's window has space for another chunk. The window also limits the
// bytes in flight, because a chunk with a large value can be many times the usual size.
func (u *upload) maySend(chunkBytes int) bool {
	bytes := 0
	for _, size := range u.unacked {
		bytes += size
	}
	return !u.done && len(u.unacked) < u.window && bytes < u.window*chunkBytes
}

// onSnapshotFetch queues a peer's request for a snapshot chunk.
// A damaged peer asks for the oldest snapshot that it can use. If the newest checkpoint is older, a
// new one is written for the peer's next attempt.
func (r *Replica) onSnapshotFetch(env core.Envelope) {
	m := env.Msg.(*core.SnapshotFetch)
	if newest, _ := r.sm.Checkpoints(); m.Begin && newest < m.Instance && m.Instance <= r.applier.applied {
		r.checkpointForRepair()
	}
	if x := &r.exporter; len(x.requests) < core.MaxSeats { // the peer retries if its request is dropped
		x.requests = append(x.requests, env)
	}
}

// startExport examines the queued requests, and starts to read a chunk for the next peer whose
// window has space.
func (r *Replica) startExport(now core.Time) {
	x := &r.exporter
	if x.busy || r.quiescing() {
		return
	}
	for _, env := range x.requests {
		if !r.node.Excludes(env.From) { // the peer may have been removed while its request was queued
			r.examineRequest(now, env)
		}
	}
	x.requests = nil
	x.uploads = slices.DeleteFunc(x.uploads, func(u *upload) bool { return r.node.Excludes(u.peer.From) })
	k := slices.IndexFunc(x.uploads, func(u *upload) bool { return u.maySend(r.cfg.ChunkBytes) })
	if k < 0 {
		return
	}
	u := x.uploads[k]
	x.uploads = append(slices.Delete(x.uploads, k, k+1), u)
	r.readChunk(u)
}

// examineRequest moves the window of the peer's upload, or begins an upload at the requested key.
func (r *Replica) examineRequest(now core.Time, env core.Envelope) {
	m := env.Msg.(*core.SnapshotFetch)
	e := r.exportAt(now, m.Instance)
	if e == nil {
		r.reply(env, &core.SnapshotChunk{Instance: m.Instance, Gone: true, Number: m.Number})
		return
	}
	u := r.exporter.uploadTo(env.From)
	known := u != nil && u.export == e && u.peer.FromInc == env.FromInc
	if known && m.Continues && m.Number < u.acked {
		return // a later acknowledgement has overtaken this one
	}
	request := keySum(m.After)
	if !known || !m.Begin && request != u.request {
		e.noteProgress(now)
	}
	if u == nil {
		u = new(upload)
		r.exporter.uploads = append(r.exporter.uploads, u)
	}
	if known && m.Continues && m.Number <= u.next() {
		u.unacked = u.unacked[m.Number-u.acked:]
	} else {
		*u = upload{peer: core.Envelope{From: env.From, FromInc: env.FromInc}, export: e, after: m.After, begin: m.Begin}
	}
	u.request = request
	u.acked = m.Number
	u.window = min(int(m.Ahead)+1, maxChunkWindow)
	// The offer may have come from the master. The peer must still get the log after this snapshot.
	r.feeder.offers[env.From] = offer{to: env.FromInc, through: e.snapshot.Instance()}
}

// uploadTo returns the upload to the given peer, or nil if there is none.
func (x *exporter) uploadTo(peer core.Seat) *upload {
	for _, u := range x.uploads {
		if u.peer.From == peer {
			return u
		}
	}
	return nil
}

// readChunk starts the job that reads and then sends the next chunk of u.
func (r *Replica) readChunk(u *upload) {
	e := u.export.snapshot
	after := u.after
	chunk := &core.SnapshotChunk{Instance: e.Instance(), Begin: u.begin, After: keySum(after), Manifest: e.Manifest(), Number: u.next()}
	var last []byte
	var err error
	run := func() { chunk.Bytes, last, chunk.Done, err = e.Read(after, chunk.Begin, r.cfg.ChunkBytes) }
	r.exporter.busy = true
	r.startJob(JobExport, run, func(core.Time) {
		r.exporter.busy = false
		if err != nil { // the snapshot is unreadable, so the peer must try another source
			chunk = &core.SnapshotChunk{Instance: chunk.Instance, Gone: true, Number: chunk.Number}
		}
		u.unacked = append(u.unacked, len(chunk.Bytes))
		u.after = last
		u.begin = false
		u.done = chunk.Done || chunk.Gone
		r.counts.chunks++
		r.reply(u.peer, chunk)
	})
}

// endTransfer releases a snapshot when the last peer that has fetched it asks for the entries after
// it. From then on, that peer's requests for entries retain the log.
func (r *Replica) endTransfer(now core.Time, feed core.Feed) {
	x := &r.exporter
	u := x.uploadTo(feed.Envelope.To)
	if u == nil || !u.done || feed.From != u.export.snapshot.Instance()+1 {
		return
	}
	x.uploads = slices.DeleteFunc(x.uploads, func(other *upload) bool { return other == u })
	if !slices.ContainsFunc(x.uploads, func(other *upload) bool { return other.export == u.export }) {
		u.export.expiresAt = now
	}
}

// keySum returns a checksum of key. Each snapshot chunk contains the checksum of the key that
// precedes it, so that the receiver can match the chunk to its request. A collision is harmless,
// because the import rejects a chunk whose keys are out of order.
func keySum(key []byte) uint32 { return crc32.ChecksumIEEE(key) }

// exportAt returns an open snapshot of instance i, or of the newest checkpoint if i is 0. It
// returns nil if that snapshot is not available.
func (r *Replica) exportAt(now core.Time, i core.Instance) *openExport {
	x := &r.exporter
	if r.sm.Damage() != nil {
		return nil
	}
	newest, _ := r.sm.Checkpoints()
	if i == 0 {
		i = newest
	}
	for _, e := range x.open {
		if e.snapshot.Instance() == i {
			return e
		}
	}
	if i != newest || len(x.open) >= maxExports && !x.closeIdlest(now) {
		return nil
	}
	snapshot := r.sm.Export()
	if snapshot == nil {
		return nil
	}
	e := &openExport{snapshot: snapshot, fileBytes: r.sm.FileBytes(), openedAt: now}
	x.open = append(x.open, e)
	return e
}

// closeIdlest closes the open snapshot that would expire first, so that a peer that needs a newer
// one does not have to wait for abandoned ones to expire. It closes nothing and returns false if
// a peer has recently (within chunkWait) made progress with that snapshot.
func (x *exporter) closeIdlest(now core.Time) bool {
	idlest := slices.MinFunc(x.open, func(a, b *openExport) int { return cmp.Compare(a.expiresAt, b.expiresAt) })
	if now < idlest.advancedAt.Add(chunkWait) {
		return false
	}
	x.close(idlest)
	return true
}

func (x *exporter) close(e *openExport) {
	e.snapshot.Close()
	x.open = slices.DeleteFunc(x.open, func(other *openExport) bool { return other == e })
	x.uploads = slices.DeleteFunc(x.uploads, func(u *upload) bool { return u.export == e })
}

// expireExports closes the snapshots that have expired or that use disk space which the node needs.
func (r *Replica) expireExports(now core.Time) {
	x := &r.exporter
	if x.busy {
		return
	}
	for _, e := range slices.Backward(x.open) {
		if now >= e.expiresAt || r.crowdsOutUpdates(e) {
			x.close(e)
		}
	}
}

// crowdsOutUpdates reports whether disk space is low and the pages that e pins are a cause. Low space
// alone is not enough, because a cluster whose disks are all nearly full must still be able to
// replace a node.
func (r *Replica) crowdsOutUpdates(e *openExport) bool {
	if !r.space.low {
		return false
	}
	newest, _ := r.sm.Checkpoints()
	needsPages := r.sm.FileBytes() > e.fileBytes || r.discarder.failingSince[forCheckpoint] != 0
	return newest > e.snapshot.Instance() && needsPages
}

// closeExports closes the checkpoints that are open for peers and for backups.
func (r *Replica) closeExports() {
	r.revokeBackups(errBackupRevoked)
	for x := &r.exporter; len(x.open) > 0; {
		x.close(x.open[0])
	}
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
	env.Msg = &core.SnapshotOffer{Instance: newest, Commit: feed.Commit, Follower: r.node.SnapshotFollower(env.To)}
	r.maintenance.fed[env.To] = feedProgress{}
	r.feeder.offers[env.To] = offer{to: env.ToInc, through: newest}
	r.output.Send = append(r.output.Send, env)
}
