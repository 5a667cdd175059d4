package simnet

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// ruled is a decider that calls a function.
type ruled func(id choice.Identity, odds choice.Odds) int

func (f ruled) Choose(id choice.Identity, odds choice.Odds) int {
	return min(f(id, odds), max(odds.Outcomes, 0))
}

// always returns a decider that fixes some decisions, and chooses mild outcomes for all others.
func always(choices map[choice.DecisionKind]int) ruled {
	return func(id choice.Identity, odds choice.Odds) int {
		if odds.PPM == 0 {
			return 0
		}
		return choices[id.Kind]
	}
}

// wires is a network of three running processes that only record the messages that they receive.
type wires struct {
	net     *Network
	opts    config.Options
	decider choice.Decider
	ends    [3]Process
	now     int64
	healed  bool
	counts  config.FaultCounts
	failure string // the first failure
	coming  []arrival
	inbox   []int              // numbers that n1 has received
	kinds   []core.MessageKind // kinds of all received messages, in order
}

type arrival struct {
	at int64
	p  *Packet
}

func newWires(d choice.Decider, change func(*config.Options)) *wires {
	w := &wires{opts: config.FaultFree(), decider: d}
	w.opts.Nodes, w.opts.Delay = 3, "constant"
	if change != nil {
		change(&w.opts)
	}
	w.net = New(w, &w.opts)
	for i := range w.ends {
		w.ends[i] = Process{Up: true, Life: 1, MaxVersion: core.Version}
		w.net.Join(&w.ends[i])
	}
	return w
}

const hop = int64(300 * time.Microsecond) // the "constant" delay distribution

// send sends a message from n0 to n1 that carries a number.
func (w *wires) send(number int) { w.sendMessage(&core.Chosen{Commit: core.Instance(number)}) }

func (w *wires) sendMessage(msg core.Message) {
	w.net.Send(&core.Envelope{From: 0, To: 1, Msg: msg})
	w.net.Flush(0)
}

// until advances time, and delivers the messages in flight.
func (w *wires) until(t int64) {
	for len(w.coming) > 0 && w.coming[0].at <= t {
		next := w.coming[0]
		w.coming = w.coming[1:]
		w.now = next.at
		w.net.Arrive(next.p)
	}
	w.now = max(w.now, t)
}

// received returns the numbers that n1 has received since the last time.
func (w *wires) received() []int {
	numbers := w.inbox
	w.inbox = nil
	return numbers
}

// The following methods implement Run.

func (w *wires) Now() int64   { return w.now }
func (w *wires) Healed() bool { return w.healed }
func (w *wires) Choose(id choice.Identity, kind choice.DecisionKind, odds choice.Odds) int {
	id.Kind = kind
	return w.decider.Choose(id, odds)
}

func (w *wires) Schedule(at int64, p *Packet) {
	k, _ := slices.BinarySearchFunc(w.coming, at+1, func(a arrival, at int64) int { return cmp.Compare(a.at, at) })
	w.coming = slices.Insert(w.coming, k, arrival{at, p})
}

func (w *wires) Receive(env *core.Envelope) {
	w.kinds = append(w.kinds, env.Msg.Kind())
	if m, ok := env.Msg.(*core.Chosen); ok && env.To == 1 {
		w.inbox = append(w.inbox, int(m.Commit))
	}
}

func (w *wires) NoteVersionMismatch(uint8, uint8, bool) {}
func (w *wires) Count(f config.Fault)                   { w.counts[f]++ }
func (w *wires) Line(trace.Kind, uint8, string, ...any) {}
func (w *wires) Trace(uint8, string, *core.Envelope)    {}
func (w *wires) Fail(check, format string, args ...any) {
	w.failure = cmp.Or(w.failure, check+" "+fmt.Sprintf(format, args...))
}
