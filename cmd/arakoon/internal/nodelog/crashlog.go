package nodelog

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"
)

// The crash log has so many lines, each cut at so many characters.
const (
	crashLines      = 1000
	crashLineLength = 4096
)

// recent is a ring of the last lines, of all levels.
type recent struct {
	mu    sync.Mutex
	lines [crashLines]string
	next  int
}

func (c *recent) keep(component string, r *slog.Record, text string) {
	line := fmt.Sprintf("%d: %s %s: %.*s\n", r.Time.Unix(), cmp.Or(component, "main"), LevelName(r.Level), crashLineLength, text)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines[c.next], c.next = line, (c.next+1)%crashLines
}

func (c *recent) text() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.lines[c.next:], "") + strings.Join(c.lines[:c.next], "")
}

// WriteCrashLog writes the last lines, of all levels, to PATH.debug.TIME for each of the node's
// crash_log_sinks.
func (l *Log) WriteCrashLog() error {
	var errs []error
	text := []byte(l.recent.text())
	for _, path := range l.node.Load().CrashLogs {
		errs = append(errs, os.WriteFile(fmt.Sprintf("%s.debug.%d", path, time.Now().Unix()), text, 0o640))
	}
	return errors.Join(errs...)
}
