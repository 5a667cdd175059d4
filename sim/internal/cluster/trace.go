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
	Begins(e *Event)
	Tell(e trace.Event)
	Message(what string, env *core.Envelope)
	Look()
}

// fold takes an event into the trace hash: everything about it that is the same
// in every run of the same seed.
func (w *World) fold(e *Event) {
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
		w.Listener.Begins(e)
	}
	if w.IsTold() {
		w.traceEvent(e)
	}
}

// FoldWord takes a number into the trace hash.
func (w *World) FoldWord(x uint64) { w.Hash = choice.Mix((w.Hash ^ x) * choice.FnvPrime) }

// IsTold reports whether anybody reads what happens. Callers that print much ask first: a line
// costs memory even where it goes nowhere.
func (w *World) IsTold() bool { return w.out != nil || w.Listener != nil }

func (w *World) traceEvent(e *Event) {
	switch e.Kind {
	case evTurn, evWake, evResult, evResume, evProbe, evEndCut, evFaultSlot:
		return // what they lead to is printed
	case EvDeliver:
		return // printed when decoded
	case evJob:
		w.Line(trace.Job, e.Node, "%s", e.job)
	case evClient, EvAnswer, EvRequest, evClientTimeout, EvScript, evFault, EvHeal, evRate, EvStart, evDie:
		return // printed where they happen
	default:
		panic("sim: event of kind " + e.Kind.String())
	}
}

// Stamp prints true time in seconds, to the microsecond.
func Stamp(t int64) string { return fmt.Sprintf("%d.%06d", t/1_000_000_000, t%1_000_000_000/1000) }

// Line tells what a node does, or what happens to it.
func (w *World) Line(kind trace.Kind, node uint8, format string, args ...any) {
	w.tell("n"+strconv.Itoa(int(node)), trace.Event{Kind: kind, Node: int(node)}, format, args)
}

// Ends tells how a process ends.
func (w *World) Ends(how trace.Ending, node uint8, format string, args ...any) {
	w.tell("n"+strconv.Itoa(int(node)), trace.Event{Kind: trace.Process, Node: int(node), Ending: how}, format, args)
}

// note tells what happens to the cluster; node -1: to no node more than to others.
func (w *World) note(kind trace.Kind, node int, format string, args ...any) {
	w.tell("--", trace.Event{Kind: kind, Node: node}, format, args)
}

// tell prints one line of the readable trace: true time, subject, what.
func (w *World) tell(subject string, e trace.Event, format string, args []any) {
	if !w.IsTold() {
		return
	}
	e.At, e.Text = w.Now, fmt.Sprintf(format, args...)
	if w.Listener != nil {
		w.Listener.Tell(e)
	}
	if w.out != nil {
		fmt.Fprintf(w.out, "%s %s %s\n", Stamp(w.Now), subject, e.Text)
	}
}

// TraceMessage prints what happens to a message.
func (w *World) TraceMessage(node uint8, what string, env *core.Envelope) {
	if !w.IsTold() {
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
