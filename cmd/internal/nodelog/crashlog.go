package nodelog

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// The crash log keeps the last crashLines lines and truncates each message to crashLineLength
// characters.
const (
	crashLines      = 1000
	crashLineLength = 4096
)

// lineRing is a ring buffer of the most recent log lines, regardless of their level.
type lineRing struct {
	mu    sync.Mutex
	lines [crashLines]string
	next  int
}

func (c *lineRing) keep(component string, r *slog.Record, text string) {
	line := fmt.Sprintf("%d: %s %s: %.*s\n", r.Time.Unix(), cmp.Or(component, "main"), LevelName(r.Level), crashLineLength, text)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines[c.next] = line
	c.next = (c.next + 1) % crashLines
}

func (c *lineRing) text() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.lines[c.next:], "") + strings.Join(c.lines[:c.next], "")
}

// WriteCrashLog writes the most recent lines of all levels to the file PATH.debug.TIME, for each
// PATH in the node's crash_log_sinks option.
func (l *Log) WriteCrashLog() error {
	var errs []error
	text := []byte(l.recent.text())
	for _, path := range l.node.Load().CrashLogs {
		errs = append(errs, safepath.WriteFile(fmt.Sprintf("%s.debug.%d", path, time.Now().Unix()), text, 0o640))
	}
	return errors.Join(errs...)
}
