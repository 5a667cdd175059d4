package nodelog

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Options say where lines go beside the node's own sinks, and in which form.
type Options struct {
	Stdout   io.Writer // the sink console:
	Terminal io.Writer // gets all lines as text; may be nil
	Arakoon  bool      // the sinks get Arakoon's lines in place of JSON
}

// Log is the log of a node.
type Log struct {
	*slog.Logger
	node   atomic.Pointer[config.Node] // for its levels
	files  []*logFile
	spools []*Spool // one before each file
	recent recent
}

// Open opens the sinks of a node.
func Open(n *config.Node, o Options) (*Log, error) {
	l := &Log{}
	l.SetLevels(n)
	sinks, err := l.openSinks(n.LogSinks, o.Stdout)
	if err != nil {
		l.Close()
		return nil, err
	}
	options := &slog.HandlerOptions{Level: slog.Level(math.MinInt), ReplaceAttr: logAttr}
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

// SetLevels takes the levels of a node's section.
func (l *Log) SetLevels(n *config.Node) { l.node.Store(n) }

// levelOf is the lowest level that is written of a component.
func (l *Log) levelOf(component string) slog.Level {
	n := l.node.Load()
	if level, own := n.LogLevels[component]; own {
		return level
	}
	return n.LogLevel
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
			at.Value = slog.StringValue(LevelName(level))
		}
	}
	return at
}

// LevelName is a level as the configuration names it.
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

// Fatal writes a line of the highest level.
func (l *Log) Fatal(msg string, args ...any) {
	l.Log(context.Background(), config.LevelFatal, msg, args...)
}

// Reopen opens the files again, for log rotation.
func (l *Log) Reopen() error {
	var errs []error
	for _, f := range l.files {
		errs = append(errs, f.reopen())
	}
	return errors.Join(errs...)
}

// Close writes the last lines, as far as the files take them.
func (l *Log) Close() {
	EndSpools(l.spools...)
	for _, f := range l.files {
		f.close()
	}
}
