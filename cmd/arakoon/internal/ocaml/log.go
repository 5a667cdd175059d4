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

// End stands for the last instance of a log, whichever that is. No instance is as high.
const End int64 = math.MaxInt64 - 1

// Log is the log of one node, in the order of its files' numbers.
type Log struct{ files []logFile }

type logFile struct {
	path   string
	number uint64
	first  int64 // its first instance; End if it is empty, or that entry is damaged
	// next is the first instance of the files behind it, whose entries replace its own; End if none is known.
	next int64
}

var logFileName = regexp.MustCompile(`^([0-9]{1,18})\.(tlog|tl[xfcs])$`)

// preferred orders files of one number: a crash leaves an archive beside the file that it was made of.
var preferred = []string{".tlx", ".tlf", ".tlog", ".tlc", ".tls"}

// OpenLog finds the log files in the directories of one node. It reads the first entry of each.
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
		_ = f.read(func(e *Entry) error { // damage is met again if the file is needed
			f.first = e.Instance
			next = e.Instance
			return errEnough
		})
		if f.first != End && f.next < f.first {
			f.next = End // out of order, which Replay finds
		}
	}
	return &Log{files}, ctx.Err()
}

var errEnough = errors.New("no more entries are wanted")

func listLogFiles(dirs []string) (files []logFile, err error) {
	paths := map[string]string{} // by name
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
				return nil, fmt.Errorf("%s and %s have the same name: give the directories of one node only", other, path)
			}
			number, _ := strconv.ParseUint(match[1], 10, 64) // 18 digits fit
			paths[name.Name()], files = path, append(files, logFile{path: path, number: number})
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
	defer func() { _ = file.Close() }() // it was only read
	return readLogFile(f.path, file, visit)
}

// openRegular opens a file and returns its size. It refuses a named pipe, whose opening might never end.
func openRegular(path string) (*os.File, int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is no ordinary file", path)
	}
	f, err := os.Open(path)
	return f, info.Size(), err
}

// Newest returns the path of the file with the highest number; "" if there is no file.
func (l *Log) Newest() string {
	if len(l.files) == 0 {
		return ""
	}
	return l.files[len(l.files)-1].path
}

// Replayed says what Replay has read.
type Replayed struct {
	Files   int
	Entries int64 // also those that were repeated, or are below the first one wanted
	Highest int64 // instance of any of them; -1 if there is none
	// Last is the instance through which all is there, after Damage too; below the first one wanted if none is.
	Last int64
	// Chosen says that the log goes on behind Last. The very last entry may only have been accepted.
	Chosen bool
	// Replaced counts the instances that were written again with another value; the first of them
	// is FirstReplaced. A new master does that, and so does a damaged number.
	Replaced      int64
	FirstReplaced Place
}

// ErrBeginsLater is given for a log that lacks the first instance that is wanted.
var ErrBeginsLater = errors.New("the log begins too late")

// Replay calls apply for the instances from first through last, which may be End, until that fails.
// Of several entries of an instance it takes the newest. It doesn't read files that lie wholly below
// first, and ignores damage behind the entry of last. A gap is Damage.
func (l *Log) Replay(ctx context.Context, first, last int64, apply func(*Entry) error) (Replayed, error) {
	r := replay{first: first, last: last, apply: apply}
	r.Last = first - 1
	r.Highest = -1
	err := r.readFiles(ctx, l.files)
	damaged := errors.As(err, new(*Damage))
	switch {
	case errors.Is(err, errEnough):
		r.Chosen = true
	case damaged && r.Last == last:
	case damaged && r.replaces: // its number may be what is damaged
		r.Last = r.held.Instance - 1
		return r.Replayed, err
	case err != nil:
		return r.Replayed, err
	}
	return r.Replayed, r.applyHeld()
}

// replay is one run through a log.
type replay struct {
	Replayed
	first, last int64
	apply       func(*Entry) error
	held        *Entry // the newest entry; it counts once no other one of its instance follows
	replaces    bool   // held is wanted, and has replaced another value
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
				return nil // a later file has it again
			}
			return r.hold(e)
		})
		if err != nil {
			return err
		}
	}
	if r.held != nil && r.held.Instance < r.Highest {
		return r.held.damage("the log ends with instance %d, and had reached %d before", r.held.Instance, r.Highest)
	}
	return nil
}

func (r *replay) hold(e *Entry) error {
	if err := r.checkNumber(e); err != nil {
		return err
	}
	switch {
	case e.Instance > r.last:
		return errEnough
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

// checkNumber is all that protects the number of an instance, which no checksum covers.
func (r *replay) checkNumber(e *Entry) error {
	switch held := r.held; {
	case held == nil && e.Instance > r.first:
		return fmt.Errorf("%v: %w: with instance %d, and %d is needed", e.Place, ErrBeginsLater, e.Instance, r.first)
	case held == nil:
	case e.Instance < held.Instance:
		return e.damage("instance %d follows %d", e.Instance, held.Instance)
	case e.Instance > r.Last+1:
		return e.damage("instance %d follows %d: a file is missing, or a number is damaged", e.Instance, held.Instance)
	case e.marked && e.Instance > held.Instance && bytes.Equal(e.Value.b, held.Value.b):
		return e.damage("a marker repeats instance %d, but has number %d", held.Instance, e.Instance)
	}
	return nil
}

func (r *replay) noteReplacement(e *Entry) {
	if r.replaces || e.Instance < r.first || bytes.Equal(e.Value.b, r.held.Value.b) {
		return
	}
	r.Replaced++
	if r.Replaced == 1 {
		r.FirstReplaced = e.Place
	}
	r.replaces = true
}

func (r *replay) applyHeld() error {
	if r.held == nil || r.held.Instance < r.first {
		return nil
	}
	return r.apply(r.held)
}
