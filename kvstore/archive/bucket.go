package archive

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// Bucket stores immutable objects under slash-separated names. Its methods may block, and may be
// called concurrently. An operation that fails may still take effect, even after it has returned.
// An error whose remedy is known states that remedy after "Next: ".
type Bucket interface {
	// Create starts to write an object, which is invisible until it is committed.
	Create(name string) (Writer, error)
	// Open reads an object. The error wraps ErrNotFound only if the object is known not to exist.
	// The reader returns io.EOF only at the end of the stored object, and never reports a broken
	// transfer as io.EOF.
	Open(name string) (io.ReadCloser, error)
	// List returns all objects whose names begin with prefix, sorted by name. prefix may end in the
	// middle of a name.
	List(prefix string) ([]Object, error)
	// Delete removes an object. It succeeds if the object does not exist.
	Delete(name string) error
	// Interrupt makes the calls in progress and the open readers and writers fail promptly. It does
	// not block, and does not affect later calls.
	Interrupt()
	// Transferred returns the number of bytes that all calls have sent and received so far, including the
	// calls in progress. It does not block. A Bucket that cannot observe its transfers returns 0.
	Transferred() int64
}

// Writer writes one object. The caller must end it with Commit or Abort.
type Writer interface {
	io.Writer
	// Commit publishes the object atomically and durably. If the name is taken, it leaves the
	// existing object unchanged and returns an error that wraps ErrExists.
	Commit() error
	// Abort discards the data. It does nothing after Commit.
	Abort()
}

// Object describes a stored object.
type Object struct {
	Name string
	Size int64 // in bytes
}

// Errors that a Bucket returns. Callers test for them with errors.Is.
var (
	ErrNotFound = errors.New("the object does not exist")
	ErrExists   = errors.New("the object already exists")
)

// Put creates an object with the given contents.
func Put(b Bucket, name string, data []byte) error {
	w, err := b.Create(name)
	if err != nil {
		return err
	}
	if _, err := w.Write(data); err != nil {
		w.Abort()
		return err
	}
	return w.Commit()
}

// The name of the marker, and the prefixes of all other objects.
const (
	MarkerName = "marker"

	timelinePrefix = "histories/"
	backupPrefix   = "full/"
	verifiedPrefix = "verified/"
	logPrefix      = "log/"
)

// TimelineName returns the name of the record that starts a timeline.
func TimelineName(timeline int) string { return fmt.Sprintf("%s%06d", timelinePrefix, timeline) }

// BackupName returns the name of the full backup of the state after instance i.
func BackupName(timeline int, i core.Instance) string { return objectName(backupPrefix, timeline, i) }

// VerificationName returns the name of the verification record of the full backup at instance i.
func VerificationName(timeline int, i core.Instance) string {
	return objectName(verifiedPrefix, timeline, i)
}

// SegmentName returns the name of the segment that begins with instance first.
func SegmentName(timeline int, first core.Instance) string {
	return objectName(logPrefix, timeline, first)
}

func directoryName(prefix string, timeline int) string {
	return fmt.Sprintf("%s%06d/", prefix, timeline)
}

func objectName(prefix string, timeline int, i core.Instance) string {
	return fmt.Sprintf("%s%020d", directoryName(prefix, timeline), uint64(i))
}

// parseName splits the name of an object of a timeline. ok is false for any other name.
func parseName(name string) (prefix string, timeline int, i core.Instance, ok bool) {
	parts := strings.Split(name, "/")
	if len(parts) < 2 {
		return "", 0, 0, false
	}
	prefix = parts[0] + "/"
	timeline, err := strconv.Atoi(parts[1])
	if err != nil || timeline < 1 {
		return "", 0, 0, false
	}
	switch prefix {
	case timelinePrefix:
		return prefix, timeline, 0, name == TimelineName(timeline)
	case backupPrefix, verifiedPrefix, logPrefix:
		n, err := strconv.ParseUint(parts[len(parts)-1], 10, 64)
		i = core.Instance(n)
		return prefix, timeline, i, err == nil && name == objectName(prefix, timeline, i)
	default:
		return "", 0, 0, false
	}
}
