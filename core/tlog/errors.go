package tlog

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// These are the errors returned by this package, to be tested with errors.Is. When Open rejects a
// log, the message usually includes an error code and the cause. The codes are listed in
// docs/operations/recovery.md. ErrMissing and ErrDamaged come without a next step for the operator,
// because that step depends on whether a healthy peer exists.
var (
	// ErrForeign indicates that the directory or one of its files belongs to another log, node or
	// cluster, or to the OCaml Arakoon.
	ErrForeign = errors.New("tlog: the log does not belong to this node")
	// ErrNewer indicates that the log was written by a newer version of Arakoon.
	ErrNewer = errors.New("tlog: the log format is newer than this binary supports")
	// ErrMissing indicates that a required log file does not exist.
	ErrMissing = errors.New("tlog: a log file is missing")
	// ErrDamaged indicates that required data was corrupted after it was synced and that the log
	// has no other copy.
	ErrDamaged = errors.New("tlog: the log is damaged")
	// ErrNotHeld indicates that the log has no entry for the requested instance.
	ErrNotHeld = errors.New("tlog: no entry for the instance")
	// ErrCollapsed indicates that the requested instance precedes the start of the log, because it
	// was removed or replaced by a snapshot.
	ErrCollapsed = errors.New("tlog: the instance precedes the start of the log")
	// ErrMoved indicates that the entry was copied to another segment while the read was in flight.
	// The caller should retry the read.
	ErrMoved = errors.New("tlog: the entry was moved")
	// ErrNoSpace indicates that the disk is full. No data is lost. Queued records remain queued in
	// order, and the operation may be retried.
	ErrNoSpace = errors.New("tlog: no space for the log")
)

func foreignf(format string, args ...any) error { return wrap(ErrForeign, "T101", format, args) }
func missingf(format string, args ...any) error { return wrap(ErrMissing, "T103", format, args) }
func damagedf(format string, args ...any) error { return wrap(ErrDamaged, "T104", format, args) }

func removedFile(name string) error {
	return missingf("%s was removed while the node was running", name)
}

// explainIOError wraps a disk.ErrIO in ErrDamaged. Other errors are returned unchanged.
func explainIOError(err error) error {
	if !errors.Is(err, disk.ErrIO) || errors.Is(err, ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w (T104): read failed, so the drive may be failing (%w)", ErrDamaged, err)
}

func wrap(sentinel error, number, format string, args []any) error {
	return fmt.Errorf("%w (%s): %s", sentinel, number, fmt.Sprintf(format, args...))
}

// syncError wraps the error of a failed sync. Such an error is permanent whatever its cause,
// because it is unknown which of the preceding writes are durable.
type syncError struct{ error }

func (e syncError) Unwrap() error { return e.error }

func failedSync(err error) error {
	if err == nil {
		return nil
	}
	return syncError{err}
}

// isNoSpace reports whether an operation failed because the disk is full and may be retried. A
// failed sync is never retryable.
func isNoSpace(err error) bool {
	return errors.Is(err, disk.ErrFull) && !errors.As(err, new(syncError))
}

// assert panics unless the given rule holds. A rule concerns only the program's own logic, so no input
// may be able to break it. Use assertf if the report needs values.
func assert(holds bool, rule string) {
	if !holds {
		assertf("%s", rule)
	}
}

// assertf panics to report a violated internal invariant.
func assertf(format string, args ...any) {
	panic("tlog: " + fmt.Sprintf(format, args...))
}

// newerFile returns the error for a file with a newer format version. The advice also covers
// corruption, which can look like a newer version.
func newerFile(path string, err error) error {
	//archcheck:allow advice because many callers wrap the errors of opening files
	return remedy.Wrap(wrap(ErrNewer, "T102", "%s: %v", []any{path, err}),
		remedy.Do("run the newer version. If no newer version has used this directory, the file is corrupt: "+
			`keep it, and see "A node does not start" in docs/operations/repair.md`))
}

var errOldCluster = fmt.Errorf("tlog: the log is too old (T106): %w", core.ErrOldCluster)

// refuseOldGenesis returns errOldCluster if the encoded genesis is from before core.OldestVersion. It
// accepts a missing or damaged genesis.
func refuseOldGenesis(encoded []byte) error {
	if g, err := core.DecodeGenesis(encoded); err == nil && g.Version < core.OldestVersion {
		return errOldCluster
	}
	return nil
}
