package nodelog

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/openvstorage/arakoon-go/realnet/server"
)

// filter is a slog.Handler that records every line for the crash log, and forwards a line to the
// sinks if its level is enabled for its component.
type filter struct {
	log       *Log
	sinks     slog.Handler
	component string
	attrs     string // preformatted attributes
}

// Enabled implements slog.Handler.
func (filter) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (f filter) Handle(ctx context.Context, r slog.Record) error {
	f.log.recent.keep(f.component, &r, lineText(&r, f.attrs))
	if r.Level < f.log.levelOf(f.component) {
		return nil
	}
	return f.sinks.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (f filter) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == server.LogComponent {
			f.component = a.Value.String()
			continue
		}
		f.sinks = f.sinks.WithAttrs([]slog.Attr{a})
		f.attrs += attrText(a)
	}
	return f
}

// WithGroup implements slog.Handler. Nodes do not use groups, so the name is ignored.
func (f filter) WithGroup(string) slog.Handler { return f }

// lineText formats the message and the attributes of a record as a single line.
func lineText(r *slog.Record, attrs string) string {
	text := strings.ReplaceAll(r.Message, "\n", "; ") + attrs
	for a := range r.Attrs {
		text += attrText(a)
	}
	return text
}

// attrText formats an attribute as " key=value". It quotes values that are empty or contain spaces
// or special characters, because a value may come from an untrusted client.
func attrText(a slog.Attr) string {
	value := a.Value.Resolve().String()
	if quoted := strconv.Quote(value); value == "" || len(quoted) != len(value)+2 || strings.Contains(value, " ") {
		value = quoted
	}
	return " " + a.Key + "=" + value
}

// arakoonHandler writes lines in the format of the OCaml Arakoon, which existing scripts parse:
//
//	time - host - pid/0000 - arakoon - number - level - message
//
// Lines are numbered from 0, so a gap in the numbers indicates lost lines.
type arakoonHandler struct {
	*numberedLines
	attrs string
}

type numberedLines struct {
	to     io.Writer
	origin string // host name and process ID

	mu   sync.Mutex
	next uint64
}

func newArakoonHandler(to io.Writer) arakoonHandler {
	host, _ := os.Hostname() // on error, the host field is left empty
	return arakoonHandler{numberedLines: &numberedLines{to: to, origin: fmt.Sprintf("%s - %d/0000", host, os.Getpid())}}
}

// Enabled implements slog.Handler.
func (arakoonHandler) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (h arakoonHandler) Handle(_ context.Context, r slog.Record) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, err := fmt.Fprintf(h.to, "%s %06d %s - %s - arakoon - %d - %s - %s\n", r.Time.Format("2006-01-02 15:04:05"), r.Time.Nanosecond()/1000,
		r.Time.Format("-0700"), h.origin, h.next, LevelName(r.Level), lineText(&r, h.attrs))
	h.next++
	return err
}

// WithAttrs implements slog.Handler.
func (h arakoonHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		h.attrs += attrText(a)
	}
	return h
}

// WithGroup implements slog.Handler.
func (h arakoonHandler) WithGroup(string) slog.Handler { return h }
