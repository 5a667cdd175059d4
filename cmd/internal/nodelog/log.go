package nodelog

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Options configures the console output and the line format of a Log.
type Options struct {
	Stdout   io.Writer // destination of the "console:" sink
	Terminal io.Writer // if not nil, receives a copy of each line as text
	Arakoon  bool      // use the line format of the OCaml Arakoon instead of JSON
}

// Log is the diagnostic logger of a node. It is safe for concurrent use.
type Log struct {
	*slog.Logger
	node   atomic.Pointer[config.Node] // source of the log levels and crash log paths
	files  []*logFile
	spools []*Spool // one per file
	recent lineRing
}

// Open opens the log sinks that are configured for node n. The caller must close the Log.
func Open(n *config.Node, o Options) (*Log, error) {
	l := &Log{}
	l.SetLevels(n)
	sinks, err := l.openSinks(n.LogSinks, o.Stdout)
	if err != nil {
		l.Close()
		return nil, err
	}
	options := &slog.HandlerOptions{Level: slog.Level(math.MinInt), ReplaceAttr: logAttr}
	if n.EtcdFlags {
		options.ReplaceAttr = etcdFlagsAttr
	}
	var out slog.Handler = slog.NewJSONHandler(sinks, options)
	if o.Arakoon {
		out = newArakoonHandler(sinks)
	}
	if o.Terminal != nil {
		out = slog.NewMultiHandler(out, slog.NewTextHandler(o.Terminal, options))
	}
	l.Logger = slog.New(filter{log: l, sinks: out})
	return l, nil
}

func (l *Log) openSinks(sinks []config.Sink, stdout io.Writer) (io.Writer, error) {
	var all []io.Writer
	for _, sink := range sinks {
		if sink.Console {
			all = append(all, stdout)
			continue
		}
		f, err := openLogFile(sink.Path)
		if err != nil {
			return nil, err
		}
		spool := NewSpool(f)
		l.files = append(l.files, f)
		l.spools = append(l.spools, spool)
		all = append(all, spool)
	}
	return io.MultiWriter(all...), nil
}

// SetLevels applies the log levels from the node configuration n.
func (l *Log) SetLevels(n *config.Node) { l.node.Store(n) }

// levelOf returns the minimum level that is logged for a component.
func (l *Log) levelOf(component string) slog.Level {
	n := l.node.Load()
	if level, own := n.LogLevels[component]; own {
		return level
	}
	return n.LogLevel
}

// logAttr renames the time key to "ts", uses the level names of the configuration file, and formats
// durations as text.
func logAttr(groups []string, at slog.Attr) slog.Attr {
	// The JSON handler would print a duration as a number of nanoseconds.
	if at.Value.Kind() == slog.KindDuration {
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
			at.Value = slog.StringValue(LevelName(level))
		}
	}
	return at
}

// etcdFlagsAttr is like logAttr, and also selects the next steps for a node that was started with etcd's flags.
func etcdFlagsAttr(groups []string, at slog.Attr) slog.Attr {
	switch value := at.Value.Any().(type) {
	case remedy.Step:
		return slog.String(at.Key, value.Flags.Text)
	case remedy.Message:
		return slog.String(at.Key, value.For(true))
	case error:
		return slog.Any(at.Key, remedy.Adapt(value, true))
	}
	return logAttr(groups, at)
}

// LevelName returns the name of a level as it is written in the configuration file.
func LevelName(level slog.Level) string {
	switch {
	case level >= config.LevelFatal:
		return "fatal"
	case level >= slog.LevelError:
		return "error"
	case level >= slog.LevelWarn:
		return "warning"
	case level >= config.LevelNotice:
		return "notice"
	}
	return strings.ToLower(level.String())
}

// Fatal logs a message at the fatal level. It does not exit the process.
func (l *Log) Fatal(msg string, args ...any) {
	l.Log(context.Background(), config.LevelFatal, msg, args...)
}

// Reopen reopens all log files, for use after log rotation.
func (l *Log) Reopen() error {
	var errs []error
	for _, f := range l.files {
		errs = append(errs, f.reopen())
	}
	return errors.Join(errs...)
}

// Close flushes buffered lines and closes the log files. It waits at most spoolFlushTimeout for a
// file that is blocked.
func (l *Log) Close() {
	CloseSpools(l.spools...)
	for _, f := range l.files {
		f.close()
	}
}
