package cluster

import (
	"fmt"
	"strconv"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Listener receives the trace of a run and may inspect the nodes after every event. It must not
// modify the World, so that a run is identical with and without a Listener.
type Listener interface {
	// BeforeEvent is called before the World processes e.
	BeforeEvent(e *Event)
	// Record is called for each line of the trace.
	Record(e trace.Event)
	// Message is called when a message is sent, received or dropped.
	Message(what string, env *core.Envelope)
	// AfterEvent is called after the World has processed an event.
	AfterEvent()
}

// hashEvent mixes the deterministic fields of an event into the trace hash, and passes the event to
// the Listener and the trace.
func (w *World) hashEvent(e *Event) {
	h := w.Hash
	h = (h ^ uint64(e.At)) * choice.FnvPrime
	h = (h ^ uint64(e.Kind)<<24 ^ uint64(e.Node)<<16 ^ uint64(e.From)<<8 ^ uint64(e.Life)<<32 ^ uint64(e.N)) * choice.FnvPrime
	if e.Packet != nil {
		for _, b := range e.Packet.Frame {
			h = (h ^ uint64(b)) * choice.FnvPrime
		}
	}
	w.Hash = choice.Mix(h)
	if w.Listener != nil {
		w.Listener.BeforeEvent(e)
	}
	if w.Tracing() {
		w.traceEvent(e)
	}
}

// HashWord mixes x into the trace hash.
func (w *World) HashWord(x uint64) { w.Hash = choice.Mix((w.Hash ^ x) * choice.FnvPrime) }

// Tracing reports whether a trace writer or a Listener is set. Callers on hot paths check it first,
// because passing the arguments of a trace line allocates even if the line is discarded.
func (w *World) Tracing() bool { return w.out != nil || w.Listener != nil }

func (w *World) traceEvent(e *Event) {
	switch e.Kind {
	case evIteration, evWake, evResult, evResume, evProbe, evEndCut, evFaultSlot:
		return // only the effects of these events are traced
	case EvDeliver:
		return // traced when the frame is decoded
	case evJob:
		w.Line(trace.Job, e.Node, "%s", e.job)
	case evClient, EvResponse, EvRequest, evClientTimeout, EvScript, evFault, EvHeal, evRate, EvStart, evDie:
		return // traced by their handlers
	default:
		panic("sim: unexpected event kind " + e.Kind.String())
	}
}

// FormatTime formats t, given in nanoseconds, as seconds with microsecond precision.
func FormatTime(t int64) string { return fmt.Sprintf("%d.%06d", t/1_000_000_000, t%1_000_000_000/1000) }

// Line adds a line about one node to the trace.
func (w *World) Line(kind trace.Kind, node uint8, format string, args ...any) {
	w.emitTrace("n"+strconv.Itoa(int(node)), trace.Event{Kind: kind, Node: int(node)}, format, args)
}

// TraceExit adds the exit of a node's process to the trace.
func (w *World) TraceExit(how trace.ExitKind, node uint8, format string, args ...any) {
	w.emitTrace("n"+strconv.Itoa(int(node)), trace.Event{Kind: trace.Process, Node: int(node), Exit: how}, format, args)
}

// TraceCluster adds a cluster-level line to the trace. node is the node that is mainly affected, or
// -1 if there is none.
func (w *World) TraceCluster(kind trace.Kind, node int, format string, args ...any) {
	w.emitTrace("--", trace.Event{Kind: kind, Node: node}, format, args)
}

// emitTrace passes one event to the Listener and writes it to the text trace as simulated time,
// subject and text.
func (w *World) emitTrace(subject string, e trace.Event, format string, args []any) {
	if !w.Tracing() {
		return
	}
	e.At = w.Now
	e.Text = fmt.Sprintf(format, args...)
	if w.Listener != nil {
		w.Listener.Record(e)
	}
	if w.out != nil {
		fmt.Fprintf(w.out, "%s %s %s\n", FormatTime(w.Now), subject, e.Text)
	}
}

// TraceMessage adds a message event to the trace. what is the action, such as "send" or "recv".
func (w *World) TraceMessage(node uint8, what string, env *core.Envelope) {
	if !w.Tracing() {
		return
	}
	epoch := ""
	if env.Epoch != 0 {
		epoch = fmt.Sprintf(" epoch=%d", env.Epoch)
	}
	arrow := "->"
	other := env.To
	if what == "recv" {
		arrow = "<-"
		other = env.From
	}
	w.Line(trace.Message, node, "%s %s n%d %s%s", what, arrow, other, oracle.Describe(env.Msg), epoch)
	if w.Listener != nil {
		w.Listener.Message(what, env)
	}
}
