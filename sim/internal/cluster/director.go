package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A Director executes handwritten steps during a standard run. Package steps implements it.
type Director interface {
	// Sent is called for each message that a node sends.
	Sent(env *core.Envelope)
	// AfterEvent is called after each event and its checks.
	AfterEvent()
	// Prolongs reports whether the fault injection phase must continue beyond its planned end.
	Prolongs() bool
	// Healing is called when all faults are about to stop, temporarily or permanently.
	Healing()
}

// prolong extends the fault injection phase by one lease period.
func (w *World) prolong() {
	m := &w.Nemesis
	w.extraLeases++
	last := uint32(2 * w.faultLeases())
	m.scheduleSlot(last - 1)
	m.scheduleSlot(last)
	w.Push(Event{At: w.End(), Kind: EvHeal})
}

// faultLeases returns the duration of the fault injection phase in lease periods.
func (w *World) faultLeases() int { return w.Opts.Leases + w.extraLeases }

// damageAttempts is the number of places that DamageLog tries.
const damageAttempts = 200

// DamageLog flips a bit in a batch of the node's log, and restarts the node so that recovery encounters
// the damage. It returns false if it finds no place that the cluster can repair without an operator.
func (n *Node) DamageLog() bool {
	w := n.W
	if w.Nemesis.Swapped().Has(n.Seat) {
		return false
	}
	// The place depends only on the seed, because the default choices would always select the same byte.
	recorder := w.Rec
	w.Rec = choice.Recorder{Next: choice.NewRandom(w.Seed)}
	damaged := false
	for k := uint32(0); k < damageAttempts && !damaged; k++ {
		damaged = n.damageBatch(choice.Identity{A: n.Id(), N: n.Life, M: k})
	}
	w.Rec = recorder
	if damaged {
		w.Restart(n)
	}
	return damaged
}

func (n *Node) damageBatch(id choice.Identity) bool {
	at, _, ok := n.DrawCorruptionSite(id)
	if !ok || at.Path == StorePath {
		return false
	}
	at.Size = 1
	h := n.AssessImpact(&at)
	return !h.Undetectable && h.Exemption == ExemptLostRecords && n.W.Budget.allows(n, &h, id) &&
		n.applyCorruption(config.FaultFlip, &at, &h, id)
}
