package ocaml

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// End is a sentinel for the last instance of a log. It is higher than any valid instance number.
const End int64 = math.MaxInt64 - 1

// Log is the transaction log of one node. It consists of files ordered by their numbers.
type Log struct{ files []logFile }

type logFile struct {
	path   string
	number uint64
	first  int64 // first instance in the file, or End if the file is empty or its first entry is corrupt
	// next is the first instance in the following files, or End if it is unknown. Entries in those
	// files supersede this file's entries for the same instances.
	next int64
}

var logFileName = regexp.MustCompile(`^([0-9]{1,18})\.(tlog|tl[xfcs])$`)

// preferred lists file extensions in order of preference. Several files can have the same number,
// because a crash during compression leaves both the archive and its source file.
var preferred = []string{".tlx", ".tlf", ".tlog", ".tlc", ".tls"}

// OpenLog finds the log files in the directories of one node, and reads the first entry of each
// file.
func OpenLog(ctx context.Context, dirs []string) (*Log, error) {
	files, err := listLogFiles(dirs)
	if err != nil {
		return nil, err
	}
	next := End
	for k := len(files) - 1; k >= 0 && ctx.Err() == nil; k-- {
		f := &files[k]
		f.first = End
		f.next = next
		// Errors are ignored here, because Replay reports them if it needs the file.
		_ = f.read(func(e *Entry) error {
			f.first = e.Instance
			next = e.Instance
			return errStop
		})
		if f.first != End && f.next < f.first {
			f.next = End // the files are out of order, which Replay will report
		}
	}
	return &Log{files}, ctx.Err()
}

var errStop = errors.New("stop reading entries")

func listLogFiles(dirs []string) (files []logFile, err error) {
	paths := map[string]string{} // maps file names to paths
	for _, dir := range dirs {
		names, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			match := logFileName.FindStringSubmatch(name.Name())
			path := filepath.Join(dir, name.Name())
			if match == nil {
				continue
			}
			if other := paths[name.Name()]; other != "" && !sameFile(other, path) {
				return nil, fmt.Errorf("log files %s and %s have the same name: pass the directories of only one node", other, path)
			}
			number, _ := strconv.ParseUint(match[1], 10, 64) // cannot fail, because 18 digits fit in a uint64
			paths[name.Name()] = path
			files = append(files, logFile{path: path, number: number})
		}
	}
	rank := func(f logFile) int { return slices.Index(preferred, filepath.Ext(f.path)) }
	slices.SortStableFunc(files, func(a, b logFile) int { return cmp.Or(cmp.Compare(a.number, b.number), rank(a)-rank(b)) })
	return slices.CompactFunc(files, func(a, b logFile) bool { return a.number == b.number }), nil
}

func sameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}

func (f *logFile) read(visit func(*Entry) error) error {
	file, _, err := openRegular(f.path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // read-only
	return readLogFile(f.path, file, visit)
}

// openRegular opens a regular file and returns its size. It rejects other file types, because
// opening a named pipe could block forever.
func openRegular(path string) (*os.File, int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	return f, info.Size(), err
}

// Newest returns the path of the log file with the highest number, or "" if the log has no files.
func (l *Log) Newest() string {
	if len(l.files) == 0 {
		return ""
	}
	return l.files[len(l.files)-1].path
}

// Replayed holds the statistics and the result of a call to Replay.
type Replayed struct {
	Files   int
	Entries int64 // entries read, including duplicates and entries before the requested range
	Highest int64 // highest instance read, or -1 if there were no entries
	// Last is the highest instance up to which the log has no gaps. It is set even if Replay
	// returns a CorruptionError. If the log contains none of the requested instances, Last is the
	// instance just before the requested range.
	Last int64
	// Replaced counts the instances that were overwritten with a different value, and FirstReplaced
	// is the position of the first such entry. This happens after a change of master, but can also
	// indicate a corrupt instance number.
	Replaced      int64
	FirstReplaced Position
}

// ErrStartsTooLate is returned if the log starts after the first requested instance.
var ErrStartsTooLate = errors.New("the start of the log is missing")

// Replay calls apply for each instance from first to last inclusive, and stops at the first error.
// last may be End. If an instance has several entries, the newest is used.
//
// Files that only contain instances before first are skipped, and corruption after the entry for
// last is ignored. A gap in the instance numbers is reported as a *CorruptionError.
func (l *Log) Replay(ctx context.Context, first, last int64, apply func(*Entry) error) (Replayed, error) {
	r := replay{first: first, last: last, apply: apply}
	r.Last = first - 1
	r.Highest = -1
	err := r.readFiles(ctx, l.files)
	damaged := errors.As(err, new(*CorruptionError))
	switch {
	case errors.Is(err, errStop), damaged && r.Last == last:
	case damaged && r.replaces:
		// The pending entry overwrote another value just before the corruption, so its instance
		// number may itself be corrupt.
		r.Last = r.held.Instance - 1
		return r.Replayed, err
	case err != nil:
		return r.Replayed, err
	}
	return r.Replayed, r.applyHeld()
}

// replay holds the state of one call to Log.Replay.
type replay struct {
	Replayed
	first, last int64
	apply       func(*Entry) error
	// held is the most recently read entry. It is only applied once it is certain that no later
	// entry has the same instance.
	held *Entry
	// replaces is true if the held entry is in the requested range and has overwritten a different
	// value for its instance.
	replaces bool
}

func (r *replay) readFiles(ctx context.Context, files []logFile) error {
	for k := range files {
		f := &files[k]
		if f.next <= r.first {
			continue
		}
		r.Files++
		err := f.read(func(e *Entry) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			r.Entries++
			r.Highest = max(r.Highest, e.Instance)
			if e.Instance > f.next && r.held != nil && r.held.Instance >= f.next {
				return nil // superseded by an entry in a later file
			}
			return r.hold(e)
		})
		if err != nil {
			return err
		}
	}
	if r.held != nil && r.held.Instance < r.Highest {
		return r.held.corrupt("the log ends with instance %d, but contains the higher instance %d", r.held.Instance, r.Highest)
	}
	return nil
}

func (r *replay) hold(e *Entry) error {
	if err := r.checkNumber(e); err != nil {
		return err
	}
	switch {
	case e.Instance > r.last:
		return errStop
	case r.held != nil && e.Instance == r.held.Instance:
		r.noteReplacement(e)
	default:
		if err := r.applyHeld(); err != nil {
			return err
		}
		r.replaces = false
	}
	r.held = e
	r.Last = max(r.Last, e.Instance)
	return nil
}

// checkNumber verifies that the instance number of e is consistent with the previous entry. This is
// the only check on instance numbers, because the entry checksum does not cover them.
func (r *replay) checkNumber(e *Entry) error {
	switch held := r.held; {
	case held == nil && e.Instance > r.first:
		return fmt.Errorf("%v: %w: the log begins at instance %d, but instance %d is required", e.Position, ErrStartsTooLate, e.Instance, r.first)
	case held == nil:
	case e.Instance < held.Instance:
		return e.corrupt("instance %d follows %d", e.Instance, held.Instance)
	case e.Instance > r.Last+1:
		return e.corrupt("instance %d follows %d: a file is missing, or an instance number is corrupt", e.Instance, held.Instance)
	case e.marked && e.Instance > held.Instance && bytes.Equal(e.Value.b, held.Value.b):
		return e.corrupt("a marker repeats instance %d, but has number %d", held.Instance, e.Instance)
	}
	return nil
}

func (r *replay) noteReplacement(e *Entry) {
	if r.replaces || e.Instance < r.first || bytes.Equal(e.Value.b, r.held.Value.b) {
		return
	}
	r.Replaced++
	if r.Replaced == 1 {
		r.FirstReplaced = e.Position
	}
	r.replaces = true
}

func (r *replay) applyHeld() error {
	if r.held == nil || r.held.Instance < r.first {
		return nil
	}
	return r.apply(r.held)
}
