package sim

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// ruled is a decider that calls a function.
type ruled func(id choice.Identity, odds choice.Odds) int

func (f ruled) Choose(id choice.Identity, odds choice.Odds) int {
	return min(f(id, odds), max(odds.Outcomes, 0))
}

// wires is a world with only network activity. Its nodes are up, but never run their event loops.
type wires struct{ *cluster.World }

func newWires(d choice.Decider, change func(*config.Options)) *wires {
	o := config.FaultFree()
	o.Nodes, o.Delay = 3, "constant"
	if change != nil {
		change(&o)
	}
	w := &wires{NewWorld(1, o, d)}
	for _, n := range w.Nodes {
		n.Up, n.IterationScheduled, n.Life = true, true, 1
	}
	return w
}

const hop = int64(300 * time.Microsecond) // the constant delay distribution

// say sends a message from n0 to n1 that carries a number.
func (w *wires) say(number int) { w.sayMessage(&core.Chosen{Commit: core.Instance(number)}) }

func (w *wires) sayMessage(msg core.Message) {
	w.Net.Send(&core.Envelope{From: 0, To: 1, Msg: msg})
	w.Net.Flush(0)
}

// until advances time, and delivers the messages in flight.
func (w *wires) until(t int64) {
	for at, any := w.Next(); any && at <= t; at, any = w.Next() {
		e, _ := w.Pop()
		w.Now = e.At
		w.Handle(&e)
	}
	w.Now = max(w.Now, t)
}
