package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// netRun adapts a World to the simnet.Run interface.
type netRun struct{ w *World }

// Now implements simnet.Run.
func (r netRun) Now() int64 { return r.w.Now }

// Healed implements simnet.Run.
func (r netRun) Healed() bool { return r.w.Healed }

// Choose implements simnet.Run.
func (r netRun) Choose(id choice.Identity, kind choice.DecisionKind, odds choice.Odds) int {
	return r.w.Choose(id, kind, odds)
}

// Schedule implements simnet.Run.
func (r netRun) Schedule(at int64, p *simnet.Packet) {
	r.w.Push(Event{At: at, Kind: EvDeliver, Node: p.To, From: p.From, Life: p.ToLife, N: p.Epoch, Packet: p})
}

// Receive implements simnet.Run.
func (r netRun) Receive(env *core.Envelope) {
	r.w.TraceMessage(uint8(env.To), "recv", env)
	r.w.Coverage.received(env)
	r.w.Checks.Received(r.w.Nodes[env.To], env)
	r.w.Nodes[env.To].Enqueue(Input{Kind: InMessage, Env: *env})
}

// NoteVersionMismatch implements simnet.Run.
func (r netRun) NoteVersionMismatch(from, to uint8, understood bool) {
	if understood {
		r.w.Coverage.Hit(MarkMixed)
		return
	}
	r.w.Nodes[from].ScheduleUpgrade()
	r.w.Nodes[to].ScheduleUpgrade()
}

// Count implements simnet.Run.
func (r netRun) Count(f config.Fault) { r.w.Counts[f]++ }

// Line implements simnet.Run.
func (r netRun) Line(kind trace.Kind, node uint8, format string, args ...any) {
	r.w.Line(kind, node, format, args...)
}

// Trace implements simnet.Run.
func (r netRun) Trace(node uint8, what string, env *core.Envelope) { r.w.TraceMessage(node, what, env) }

// Fail implements simnet.Run.
func (r netRun) Fail(check, format string, args ...any) { r.w.Fail(check, format, args...) }

// Connect creates a new simulated network and attaches all nodes to it.
func (w *World) Connect() {
	w.Net = simnet.New(netRun{w}, &w.Opts)
	for _, n := range w.Nodes {
		w.Net.Join(&n.Process)
	}
}
