package cli

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/openvstorage/arakoon-go/realnet/ini"
)

// nodeLog is where a node's log lines go: to the files of the configuration, as
// JSON, and to a terminal, as text.
type nodeLog struct {
	*slog.Logger
	level  slog.LevelVar
	files  []*logFile
	spools []*spool // one before each file
}

// openLog opens the sinks of a node. terminal may be nil.
func openLog(n *ini.Node, terminal, stdout io.Writer) (*nodeLog, error) {
	l := &nodeLog{}
	l.level.Set(n.LogLevel)
	options := &slog.HandlerOptions{Level: &l.level, ReplaceAttr: logAttr}
	var handlers []slog.Handler
	for _, sink := range n.LogSinks {
		if sink.Console {
			handlers = append(handlers, slog.NewJSONHandler(stdout, options))
			continue
		}
		f, err := openLogFile(sink.Path)
		if err != nil {
			l.close()
			return nil, err
		}
		l.files, l.spools = append(l.files, f), append(l.spools, newSpool(f))
		handlers = append(handlers, slog.NewJSONHandler(l.spools[len(l.spools)-1], options))
	}
	if terminal != nil {
		handlers = append(handlers, slog.NewTextHandler(terminal, options))
	}
	l.Logger = slog.New(slog.NewMultiHandler(handlers...))
	return l, nil
}

// logAttr names time and level as Arakoon's users know them, and writes durations out.
func logAttr(groups []string, at slog.Attr) slog.Attr {
	if at.Value.Kind() == slog.KindDuration { // JSON would have nanoseconds
		return slog.String(at.Key, at.Value.Duration().String())
	}
	if len(groups) > 0 {
		return at
	}
	switch at.Key {
	case slog.TimeKey:
		at.Key = "ts"
	case slog.LevelKey:
		if level, ok := at.Value.Any().(slog.Level); ok {
			at.Value = slog.StringValue(levelName(level))
		}
	}
	return at
}

func levelName(level slog.Level) string {
	switch {
	case level >= ini.LevelFatal:
		return "fatal"
	case level >= slog.LevelError:
		return "error"
	case level >= slog.LevelWarn:
		return "warning"
	case level >= ini.LevelNotice:
		return "notice"
	}
	return strings.ToLower(level.String())
}

// fatal writes a line of the highest level.
func (l *nodeLog) fatal(msg string, args ...any) {
	l.Log(context.Background(), ini.LevelFatal, msg, args...)
}

// reopen opens the files again, for log rotation.
func (l *nodeLog) reopen() error {
	var errs []error
	for _, f := range l.files {
		errs = append(errs, f.reopen())
	}
	return errors.Join(errs...)
}

// close writes the last lines, as far as the files take them.
func (l *nodeLog) close() {
	endSpools(l.spools...)
	for _, f := range l.files {
		f.close()
	}
}

// logFile is a file that lines are appended to.
type logFile struct {
	path string
	f    atomic.Pointer[os.File] // nil: it could not be opened yet
}

// openLogFile opens a file, or says what is wrong with its path. A full or failing disk doesn't
// prevent the start: lines are dropped until it recovers.
func openLogFile(path string) (*logFile, error) {
	l := &logFile{path: path}
	err := l.reopen()
	for _, ill := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO} {
		if errors.Is(err, ill) {
			return l, nil
		}
	}
	return l, err
}

// Write implements io.Writer. It reopens a file that was removed, in which lines would be
// unreadable and still use disk space.
func (l *logFile) Write(p []byte) (int, error) {
	f := l.f.Load()
	if f == nil || removed(f) {
		if err := l.reopen(); err != nil {
			return 0, err
		}
		f = l.f.Load()
	}
	return f.Write(p)
}

// removed reports whether a file has no name any more.
func removed(f *os.File) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	at, ok := info.Sys().(*syscall.Stat_t)
	return ok && at.Nlink == 0
}

func (l *logFile) reopen() error {
	mode := os.O_CREATE | os.O_APPEND | os.O_WRONLY
	if info, err := os.Stat(l.path); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		mode = os.O_RDWR // O_WRONLY would block until the pipe has a reader
	}
	f, err := os.OpenFile(l.path, mode, 0o640)
	if err != nil {
		return err
	}
	_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // without it a crash is on standard error only
	if old := l.f.Swap(f); old != nil {
		_ = old.Close() // lines only: what was written was written
	}
	return nil
}

func (l *logFile) close() {
	if f := l.f.Load(); f != nil {
		_ = f.Close() // as above
	}
}
