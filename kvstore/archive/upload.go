package archive

import (
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// uploadPhase is the state of an upload. The phases are passed in the order of their declaration.
type uploadPhase uint8

const (
	uploadStamping uploadPhase = iota // waiting until a new entry has been applied
	uploadOpening                     // waiting for a checkpoint
	uploadWriting
	uploadCommitting // waiting until the log is archived through the checkpoint
	uploadEnded
)

// upload is a full backup that is being written.
type upload struct {
	phase    uploadPhase
	timeline int
	atLeast  core.Instance // instance that the backup must include
	stampAt  core.Time     // time at which to propose a timestamp
	progress core.BackupProgress

	snapshot core.Export
	instance core.Instance
	origin   Origin
	err      error // why no checkpoint could be opened

	// Only jobs access these fields while the bulk worker is busy.
	encoder *Encoder
	writer  Writer
	bytes   int64
}

// beginUpload starts a full backup that includes an entry which does not exist yet. The backup thus
// contains every acknowledged update, has the present time, and has a name that no attempt has used.
func (a *Archiver) beginUpload() {
	a.keeper.upload = &upload{timeline: a.appender.tail.timeline, atLeast: a.view.Last + 1, progress: core.BackupProgress{Phase: core.BackupWaiting}}
	a.keeper.written = 0
	for _, r := range a.requests {
		r.started = true
	}
	a.continueUpload()
}

func (a *Archiver) continueUpload() {
	u := a.keeper.upload
	switch {
	case u.err != nil:
		a.failUpload(remedy.Wrap(fmt.Errorf("cannot take a full backup: %w. The attempt is repeated automatically", u.err),
			remedy.Do("run %s to check the master's disk and store", remedy.Command("arakoon status"))))
		a.wake = a.now
	case u.phase == uploadStamping && a.view.Applied >= u.atLeast:
		a.openCheckpoint(u)
	case u.phase == uploadStamping && a.reached(u.stampAt):
		a.proposeTimestamp()
		u.stampAt = a.now.Add(a.opts.SegmentPeriod)
		a.reached(u.stampAt)
	case u.phase == uploadWriting:
		a.writePiece(u)
	case u.phase == uploadCommitting:
		a.commitUpload(u)
	}
}

func (a *Archiver) openCheckpoint(u *upload) {
	u.phase = uploadOpening
	u.origin = Origin{Genesis: a.view.Genesis, Node: a.view.Node, Taken: a.view.Clock.Time}
	a.host.OpenCheckpoint(a.now, u.atLeast, func(snapshot core.Export, bytes int64, err error) {
		switch {
		case err != nil:
			u.err = err
		case u.phase == uploadEnded:
			snapshot.Close()
		default:
			assert(snapshot.Instance() >= u.atLeast, "a full backup includes every update that was acknowledged before it began")
			u.phase = uploadWriting
			u.progress.Phase = core.BackupWriting
			u.snapshot = snapshot
			u.instance = snapshot.Instance()
			u.origin.Bytes = bytes
		}
	})
}

// writePiece encodes and writes one piece. The job does not use the store while it waits for the
// destination, and the node can withdraw the checkpoint at any time.
func (a *Archiver) writePiece(u *upload) {
	marker := a.term.marker
	chunk := a.opts.ChunkBytes
	var piece []byte
	var readErr error
	run := func(b Bucket) (err error) {
		if piece, readErr = u.next(chunk); readErr != nil {
			return nil
		}
		if u.writer == nil {
			if err := checkMarker(b, marker); err != nil {
				return err
			}
			w, err := b.Create(BackupName(u.timeline, u.instance))
			if err != nil {
				return err
			}
			u.writer = w
		}
		u.bytes += int64(len(piece))
		_, err = u.writer.Write(piece)
		return err
	}
	a.startBulkJob(run, func(err error) {
		switch {
		case err != nil:
			a.failUpload(a.describe("write a full backup", err))
		case readErr == io.EOF:
			u.snapshot.Close()
			u.snapshot = nil
			u.phase = uploadCommitting
			a.appender.segmentAt = a.now
			a.wake = a.now
		case readErr != nil:
			u.err = readErr
		default:
			u.progress.Bytes = u.bytes
			u.progress.Percent = percent(int64(u.encoder.Entries), int64(u.encoder.Info.Entries))
		}
	})
}

func (u *upload) next(chunkBytes int) (piece []byte, err error) {
	if u.encoder == nil {
		if u.encoder, err = NewEncoder(u.snapshot, u.origin); err != nil {
			return nil, err
		}
		u.encoder.ChunkBytes = chunkBytes
	}
	return u.encoder.Next()
}

// commitUpload publishes the backup once the segments reach its instance.
//
// A master compares only the last segment with its own branch. If a backup could be ahead of the
// segments, a rollback to a point between the two would go unnoticed, and the timeline would continue
// with entries that do not lead to the state in that backup.
func (a *Archiver) commitUpload(u *upload) {
	k := &a.keeper
	assert(u.timeline == a.appender.tail.timeline, "a full backup is published only in the timeline in which it began")
	if a.appender.tail.end.Instance < u.instance {
		return
	}
	marker := a.term.marker
	attempted := false
	run := func(b Bucket) error {
		if err := checkMarker(b, marker); err != nil {
			return err
		}
		attempted = true
		w := u.writer
		u.writer = nil
		return w.Commit()
	}
	a.startBulkJob(run, func(err error) {
		k.stale = attempted
		if err != nil {
			a.failUpload(a.describe("write a full backup", err))
			return
		}
		a.counters.Backups++
		a.counters.BackupBytes += uint64(u.bytes)
		k.written = u.instance
		k.checks.at = 0
		a.endUpload()
	})
}

func (a *Archiver) failUpload(err error) {
	a.endUpload()
	a.failWork(&a.keeper.backups, err)
	a.completeBackupRequests(true, core.FullBackup{}, err)
}

// endUpload releases the checkpoint at once, and the writer after any running job.
func (a *Archiver) endUpload() {
	u := a.keeper.upload
	if u == nil {
		return
	}
	a.keeper.upload = nil
	u.phase = uploadEnded
	if u.snapshot != nil {
		u.snapshot.Close()
	}
	if a.bulkWorker.running || u.writer != nil {
		a.unreleased = append(a.unreleased, u.abort)
	}
}

func (u *upload) abort() {
	if u.writer != nil {
		u.writer.Abort()
	}
}
