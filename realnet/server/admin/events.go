package admin

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// maxEvents is the number of events that a node keeps.
const maxEvents = 100

// Events keeps the latest messages of LogChanges for the status page. The zero value is an empty
// list. It is safe for concurrent use.
type Events struct {
	mu     sync.Mutex
	events []event // oldest first
}

// An event is one log message.
type event struct {
	Time     time.Time // in UTC
	Severity diagnosis.Severity
	Text     string
	Details  []slog.Attr
}

// Tee returns a logger that writes to log and also records the messages as events, even if the
// level of log suppresses them.
func (e *Events) Tee(log *slog.Logger) *slog.Logger {
	return slog.New(slog.NewMultiHandler(log.Handler(), eventHandler{events: e}))
}

func (e *Events) add(latest event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.events) == maxEvents {
		e.events = slices.Delete(e.events, 0, 1)
	}
	e.events = append(e.events, latest)
}

// publicDetails lists the attributes that a caller without a role may see. Others can name the
// backup destination and its objects.
var publicDetails = []string{"master", "member", "voter", "peer", "file"}

// list returns the events, newest first. Unless details is true, it keeps only the publicDetails.
func (e *Events) list(details bool) []event {
	if e == nil {
		return nil
	}
	e.mu.Lock()
	events := slices.Clone(e.events)
	e.mu.Unlock()
	slices.Reverse(events)
	if !details {
		isPrivate := func(a slog.Attr) bool { return !slices.Contains(publicDetails, a.Key) }
		for i := range events {
			events[i].Details = slices.DeleteFunc(slices.Clone(events[i].Details), isPrivate)
		}
	}
	return events
}

// eventHandler is a slog.Handler that converts records to events.
type eventHandler struct {
	events *Events
	attrs  []slog.Attr
}

// Enabled implements slog.Handler.
func (eventHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// WithAttrs implements slog.Handler.
func (h eventHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return eventHandler{h.events, slices.Concat(h.attrs, attrs)}
}

// WithGroup implements slog.Handler. Events have no groups.
func (h eventHandler) WithGroup(string) slog.Handler { return h }

// Handle implements slog.Handler. It omits advice, which may be wrong by the time an event is read.
// The top of the status page has the advice for the current state.
func (h eventHandler) Handle(_ context.Context, r slog.Record) error {
	if r.Message == msgWaiting { // a state with advice, not an event
		return nil
	}
	e := event{Time: r.Time.UTC(), Severity: diagnosis.Notice, Text: r.Message}
	switch {
	case r.Level >= slog.LevelError:
		e.Severity = diagnosis.Critical
	case r.Level >= slog.LevelWarn:
		e.Severity = diagnosis.Warning
	}
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), r.Attrs) {
		if a.Key != "node" && a.Key != "next" && a.Value.String() != "" {
			e.Details = append(e.Details, a)
		}
	}
	h.events.add(e)
	return nil
}
