package cluster

import (
	"fmt"
	"strconv"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Listener hears all that the trace tells, and may look at the nodes after every event. It
// must change nothing: a run with one is the same run.
type Listener interface {
	BeforeEvent(e *Event)
	Record(e trace.Event)
	Message(what string, env *core.Envelope)
	AfterEvent()
}

// fold takes an event into the trace hash: everything about it that is the same
// in every run of the same seed.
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

// HashWord takes a number into the trace hash.
func (w *World) HashWord(x uint64) { w.Hash = choice.Mix((w.Hash ^ x) * choice.FnvPrime) }

// Tracing reports whether anybody reads what happens. Callers that print much ask first: a line
// costs memory even where it goes nowhere.
func (w *World) Tracing() bool { return w.out != nil || w.Listener != nil }

func (w *World) traceEvent(e *Event) {
	switch e.Kind {
	case evIteration, evWake, evResult, evResume, evProbe, evEndCut, evFaultSlot:
		return // what they lead to is printed
	case EvDeliver:
		return // printed when decoded
	case evJob:
		w.Line(trace.Job, e.Node, "%s", e.job)
	case evClient, EvResponse, EvRequest, evClientTimeout, EvScript, evFault, EvHeal, evRate, EvStart, evDie:
		return // printed where they happen
	default:
		panic("sim: event of kind " + e.Kind.String())
	}
}

// Stamp prints true time in seconds, to the microsecond.
func FormatTime(t int64) string { return fmt.Sprintf("%d.%06d", t/1_000_000_000, t%1_000_000_000/1000) }

// Line tells what a node does, or what happens to it.
func (w *World) Line(kind trace.Kind, node uint8, format string, args ...any) {
	w.emitTrace("n"+strconv.Itoa(int(node)), trace.Event{Kind: kind, Node: int(node)}, format, args)
}

// Ends tells how a process ends.
func (w *World) TraceExit(how trace.ExitKind, node uint8, format string, args ...any) {
	w.emitTrace("n"+strconv.Itoa(int(node)), trace.Event{Kind: trace.Process, Node: int(node), Exit: how}, format, args)
}

// note tells what happens to the cluster; node -1: to no node more than to others.
func (w *World) traceCluster(kind trace.Kind, node int, format string, args ...any) {
	w.emitTrace("--", trace.Event{Kind: kind, Node: node}, format, args)
}

// tell prints one line of the readable trace: true time, subject, what.
func (w *World) emitTrace(subject string, e trace.Event, format string, args []any) {
	if !w.Tracing() {
		return
	}
	e.At, e.Text = w.Now, fmt.Sprintf(format, args...)
	if w.Listener != nil {
		w.Listener.Record(e)
	}
	if w.out != nil {
		fmt.Fprintf(w.out, "%s %s %s\n", FormatTime(w.Now), subject, e.Text)
	}
}

// TraceMessage prints what happens to a message.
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
