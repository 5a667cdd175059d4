package guard

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	warnEvery     = time.Minute // minimum interval between log lines with the same cause
	maxValueBytes = 256         // longer attribute values are truncated
)

// A Cause is the message of a warning, and also the key by which the warning is rate-limited. It
// must never contain data received from the network. Otherwise an unauthenticated client could
// create unlimited distinct causes and flood the log.
type Cause string

// Warnings is a rate-limited logger that logs each cause at most once per minute. Each line
// includes the number of occurrences since the previous line. It is safe for concurrent use.
type Warnings struct {
	log      *slog.Logger
	now      func() time.Time
	interval time.Duration // minimum time between two lines with the same cause

	mu     sync.Mutex
	causes map[Cause]*occurrences
}

// occurrences holds the rate-limiting state of one cause.
type occurrences struct {
	loggedAt time.Time
	times    int // number of occurrences since loggedAt
}

// NewWarnings returns a Warnings that writes to log.
func NewWarnings(log *slog.Logger) *Warnings {
	return &Warnings{log: log, now: time.Now, interval: warnEvery, causes: make(map[Cause]*occurrences)}
}

// Warn logs c with the given alternating keys and values, unless c was logged within the last
// minute. It reports whether a line was written. Long string and error values are truncated,
// because they may come from an untrusted client.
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

// due records an occurrence of c. If c may be logged now, due returns the number of occurrences
// since it was last logged. Otherwise it returns 0.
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
	if known && now.Sub(r.loggedAt) < w.interval {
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
