package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file chooses the checkpoint from which a backup is read, and keeps it open for the host.
//
// A backup must contain every update that was acknowledged before it was requested. The node's own
// state does not show whether that is so, because a partitioned follower or a deposed master does
// not know what it lacks. A request therefore starts with a linearizable read, and then waits for a
// checkpoint that includes the instance of that read.

// These errors are the response to OpenBackup, possibly wrapped.
var (
	// ErrNoBackupState is returned by a node that must not be backed up at all.
	ErrNoBackupState = errors.New("this node has no valid state to back up")
	// ErrUnconfirmed is returned if the node's state may lack acknowledged updates.
	ErrUnconfirmed = errors.New("this node cannot confirm that it has every acknowledged write")
)

// These errors are returned by Backup.Read after the Replica has withdrawn the checkpoint.
var (
	errBackupSpace   = errors.New("the backup was aborted to free disk space on the node, whose store file grows while a backup is read")
	errBackupRevoked = errors.New("the backup was aborted because the node is replacing or closing its store")
)

// BackupRequest specifies how recent a backup must be.
type BackupRequest struct {
	// Confirm requires every update that was acknowledged before the request. Otherwise the node
	// does not contact the master.
	Confirm bool
	// AtLeast is an instance that the backup must include, or 0.
	AtLeast core.Instance
	// Wait limits the time until the node has the required state. It does not include the time to
	// write the checkpoint. If it is 0, the request timeout applies.
	Wait time.Duration
}

// backupPhase is the state of a backupWait. The phases are passed in the order of their declaration.
type backupPhase uint8

const (
	backupConfirming    backupPhase = iota // waiting for a linearizable read
	backupApplying                         // waiting until the required instance is applied
	backupCheckpointing                    // waiting for a checkpoint
	backupCheckpointed
)

// backupWait is a pending call of OpenBackup. It is also the tag of the read and the checkpoint that
// the Replica requests on its behalf.
type backupWait struct {
	tag      any
	phase    backupPhase
	instance core.Instance // instance that the backup must include
	deadline core.Time     // end of the first two phases
	err      error
}

// backups holds the pending requests and the checkpoints that are open for backups.
type backups struct {
	activityBase
	waiting []*backupWait
	open    []*Backup
}

// OpenBackup requests a checkpoint for a backup. The Result in the Response is a *Backup, which the
// receiver must close.
func (r *Replica) OpenBackup(now core.Time, req BackupRequest, tag any) {
	wait := req.Wait
	if wait <= 0 {
		wait = r.requestTimeout()
	}
	// After a restart, the store lacks the entries that are still to be replayed from the log.
	w := &backupWait{tag: tag, phase: backupApplying, instance: max(req.AtLeast, r.replay.through), deadline: now.Add(wait)}
	r.backups.waiting = append(r.backups.waiting, w)
	if req.Confirm {
		w.phase = backupConfirming
		r.ReadAnywhere(w)
	}
}

// onResponse records the result of the read or the checkpoint.
func (w *backupWait) onResponse(a Response) {
	assert(w.phase == backupConfirming || w.phase == backupCheckpointing,
		"a backup gets one response to each of its requests")
	if a.View != nil {
		a.View.Release()
	}
	switch {
	case w.phase == backupCheckpointing:
		w.phase = backupCheckpointed
		w.err = a.Err
	case a.Err == nil:
		w.phase = backupApplying
		w.instance = max(w.instance, a.Instance)
	case errors.Is(a.Err, ErrNoView), errors.Is(a.Err, ErrNoMaster), errors.Is(a.Err, ErrBehind):
		w.err = errNoConfirmation
	default:
		w.err = fmt.Errorf("%w: %w", ErrUnconfirmed, a.Err)
	}
}

var errNoConfirmation = fmt.Errorf("%w, because it reaches no master or lags behind", ErrUnconfirmed)

// tick advances the pending requests, and withdraws the open checkpoints if the state can no
// longer be trusted.
func (k *backups) tick(now core.Time) {
	if len(k.waiting)+len(k.open) == 0 {
		return
	}
	if !k.r.readable() {
		k.revoke(errBackupRevoked)
	}
	k.open = slices.DeleteFunc(k.open, func(b *Backup) bool { return b.ended.Load() != nil })
	k.waiting = slices.DeleteFunc(k.waiting, func(w *backupWait) bool {
		b, err := k.advance(now, w)
		if err != nil {
			k.r.respond(Response{Tag: w.tag, Err: err})
		} else if b != nil {
			k.r.respond(Response{Tag: w.tag, Result: b, Instance: b.Instance()})
		}
		return b != nil || err != nil
	})
}

// advance returns the outcome of w, or two nil values if w must continue to wait.
func (k *backups) advance(now core.Time, w *backupWait) (*Backup, error) {
	if err := k.checkState(); err != nil {
		return nil, err
	}
	switch {
	case w.err != nil:
		return nil, w.err
	case w.phase == backupCheckpointed:
		return k.pinCheckpoint(w.instance)
	case w.phase == backupCheckpointing:
		return nil, nil
	case k.readyForCheckpoint(w):
		w.phase = backupCheckpointing
		k.r.Checkpoint(w)
		return nil, nil
	case now < w.deadline:
		return nil, nil
	case w.phase == backupConfirming:
		return nil, errNoConfirmation
	default:
		return nil, fmt.Errorf("%w, because it has applied instance %d of %d", ErrUnconfirmed, k.r.applier.applied,
			w.instance)
	}
}

// readyForCheckpoint reports whether w is waiting for an instance that has now been applied.
func (k *backups) readyForCheckpoint(w *backupWait) bool {
	return w.phase == backupApplying && k.r.applier.applied >= w.instance
}

// checkState returns an error if not even a stale backup may be taken from this node.
func (k *backups) checkState() error {
	switch {
	case k.r.node.Cluster().IsZero():
		return fmt.Errorf("%w: it has not joined a cluster", ErrNoBackupState)
	case k.r.node.Witness(k.r.cfg.Core.Self):
		return fmt.Errorf("%w: it is a witness", ErrNoBackupState)
	case !k.r.readable():
		return fmt.Errorf("%w: its store is being rebuilt or is not trusted", ErrNoBackupState)
	}
	return nil
}

// due returns the time at which tick must run again, or core.Never.
func (k *backups) due(now core.Time) core.Time {
	due := core.Never
	for _, w := range k.waiting {
		if w.phase == backupCheckpointing {
			continue
		}
		if w.err != nil || w.phase == backupCheckpointed || k.readyForCheckpoint(w) {
			return now
		}
		due = min(due, w.deadline)
	}
	return due
}

func (k *backups) failAll(err error) {
	for _, w := range k.waiting {
		k.r.respond(Response{Tag: w.tag, Err: err})
	}
	k.waiting = nil
}

// pinCheckpoint opens the newest checkpoint, which must include the given instance. A checkpoint
// request does not ensure that, because it also completes if the store is replaced by an older one.
func (k *backups) pinCheckpoint(atLeast core.Instance) (*Backup, error) {
	e := k.r.sm.Export()
	if e == nil {
		return nil, fmt.Errorf("%w: its store has no checkpoint", ErrNoBackupState)
	}
	if instance := e.Instance(); instance < max(atLeast, 1) {
		e.Close()
		return nil, fmt.Errorf("%w: its store ends at instance %d", ErrNoBackupState, instance)
	}
	b := &Backup{Genesis: k.r.node.Genesis(), Bytes: k.r.sm.CheckpointBytes(), export: e, instance: e.Instance(),
		manifest: e.Manifest(), fileBytes: k.r.sm.FileBytes(), generation: k.r.storeGeneration}
	b.references.Store(1)
	k.open = append(k.open, b)
	return b, nil
}

// revokeForSpace withdraws the open checkpoints that occupy space which the node needs. Later
// checkpoints cannot reuse the pages of an open one, so a slow reader could otherwise fill the disk.
// A backup that has cost no space continues, so that a nearly full node can still be backed up.
func (k *backups) revokeForSpace() {
	if !k.r.space.short && !k.r.space.low {
		return
	}
	newest, _ := k.r.sm.Checkpoints()
	for _, b := range k.open {
		replaced := b.generation != k.r.storeGeneration
		grown := k.r.sm.FileBytes() > b.fileBytes
		if replaced || grown || k.r.space.low && newest > b.instance {
			b.end(errBackupSpace)
		}
	}
}

func (k *backups) revoke(reason error) {
	for _, b := range k.open {
		b.end(reason)
	}
	k.open = nil
}

// Backup is a checkpoint that is open for a backup. It implements core.Export, and any goroutine may
// read and close it. The Replica never waits for the reader. It withdraws the checkpoint if
// necessary, after which Read returns the reason. No Read may be running during Replica.Close.
type Backup struct {
	Genesis *core.Genesis // origin of the cluster
	Bytes   int64         // approximate size of the checkpoint

	export     core.Export
	instance   core.Instance
	manifest   []byte
	fileBytes  int64  // size of the store file when the checkpoint was opened
	generation uint64 // value of Replica.storeGeneration at that time

	// references is 1 until ended is set, plus 1 during a Read. The export is closed at 0.
	references atomic.Int32
	ended      atomic.Pointer[error]
}

// Instance implements core.Export.
func (b *Backup) Instance() core.Instance { return b.instance }

// Manifest implements core.Export.
func (b *Backup) Manifest() []byte { return b.manifest }

// Read implements core.Export.
func (b *Backup) Read(after []byte, begin bool, limit int) (chunk, last []byte, done bool, err error) {
	err = b.Use(func(e core.Export) (err error) {
		chunk, last, done, err = e.Read(after, begin, limit)
		return err
	})
	return chunk, last, done, err
}

// Use implements core.RevocableExport.
func (b *Backup) Use(read func(core.Export) error) error {
	// Reads are not concurrent, so the count is either 1 or, after the end, 0.
	if !b.references.CompareAndSwap(1, 2) {
		return *b.ended.Load()
	}
	defer b.release()
	return read(b.export)
}

// Close implements core.Export.
func (b *Backup) Close() { b.end(errBackupRevoked) }

func (b *Backup) end(reason error) {
	if b.ended.CompareAndSwap(nil, &reason) {
		b.release()
	}
}

func (b *Backup) release() {
	if b.references.Add(-1) == 0 {
		b.export.Close()
	}
}
