package guard

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	warnEvery     = time.Minute // at most one line per cause in this time
	maxValueBytes = 256         // bytes of a value in such a line; the rest is cut off
)

// Cause is why a line is logged, and the text of that line. A cause must never contain bytes from a
// connection: the number of causes bounds how much log strangers can make a node write.
type Cause string

// Warnings logs each cause at most once per warnEvery, however often it comes up. The line
// says how often that was since the line before.
type Warnings struct {
	log *slog.Logger
	now func() time.Time

	mu     sync.Mutex
	causes map[Cause]*occurrences
}

// occurrences counts one cause.
type occurrences struct {
	loggedAt time.Time
	times    int // since the last line
}

// NewWarnings returns Warnings that write to log.
func NewWarnings(log *slog.Logger) *Warnings {
	return &Warnings{log: log, now: time.Now, causes: make(map[Cause]*occurrences)}
}

// Warn logs c with its attributes, keys and values in turn, unless it was logged less than
// warnEvery ago. It reports whether it did. Values may be a stranger's: long ones are cut.
func (w *Warnings) Warn(c Cause, args ...any) bool {
	times := w.due(c)
	if times == 0 {
		return false
	}
	for i := 1; i < len(args); i += 2 {
		args[i] = cutValue(args[i])
	}
	if times > 1 {
		args = append(args, "times", times)
	}
	w.log.Warn(string(c), args...)
	return true
}

// due counts c once more. It returns how often c came up since the last line if there may
// be another one now, else 0.
func (w *Warnings) due(c Cause) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	r, known := w.causes[c]
	if !known {
		r = &occurrences{}
		w.causes[c] = r
	}
	r.times++
	if known && now.Sub(r.loggedAt) < warnEvery {
		return 0
	}
	times := r.times
	*r = occurrences{loggedAt: now}
	return times
}

func cutValue(v any) any {
	switch s := v.(type) {
	case error:
		return cutText(s.Error())
	case string:
		return cutText(s)
	default:
		return v
	}
}

func cutText(s string) string {
	if len(s) <= maxValueBytes {
		return s
	}
	return strings.ToValidUTF8(s[:maxValueBytes], "") + "..."
}
