package cluster

import (
	"math/bits"
	"slices"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file aims faults at the moments that faults at random times would rarely hit.
//
// Most bugs need two or three rare states at once, such as a damaged log during the installation of a snapshot. Each
// such state normally lasts for a job of a few microseconds. With the option aim, the jobs of an unusual node
// therefore stall, that node is the preferred victim of other faults, and a fault may hit it as its state changes.

// A Moment is a kind of event at which a fault can be aimed. It is the field B of a choice.DecideAimed.
type Moment uint8

// The kinds of moments.
const (
	// MidChange is a step of a membership change: a node proposes it, learns that it is chosen, or switches to the new voters.
	MidChange Moment = iota
	// BecomesUnusual is an event loop iteration after which another unusual condition holds on a node.
	BecomesUnusual
	// BreaksRule is the violation of an internal check in a run that searches for observable harm.
	BreaksRule
	momentEnd
)

// These are the probabilities with which faults are aimed, in parts per million.
const (
	backgroundStallPPM = 250_000
	foregroundStallPPM = 20_000 // lower, because a node whose log or applier stalls does nothing else either
	becomesUnusualPPM  = 30_000
	breaksRulePPM      = 500_000
)

// aim is the state of a World for aiming faults.
type aim struct {
	moments      [config.MaxNodes][momentEnd]uint32 // counts the moments of each node
	unusual      [config.MaxNodes]uint64            // replica.Replica.Unusual after the last iteration of each node
	combinations []uint64                           // see Result
	active       *Node                              // the node whose event is being handled, or nil
	calmUntil    int64                              // AimAtOffender does nothing before this time
}

// aimedFaults lists the fault classes that can be timed to hit a node in a particular state.
var aimedFaults = []config.Fault{config.FaultIsolate, config.FaultIsolateInbound, config.FaultLink, config.FaultHalves, config.FaultPause,
	config.FaultRestart, config.FaultPower, config.FaultPowerAll, config.FaultWipe}

// AimedWords returns the names under which schedules record the choice of an aimed fault.
func AimedWords(*config.Options, choice.Identity) []string {
	words := []string{""}
	for _, f := range aimedFaults {
		words = append(words, f.String())
	}
	return words
}

// maybeAimFault injects a fault at the node with the given probability, and reports whether it has. A partition starts
// immediately, so that it drops the messages of the current event loop iteration. Other faults follow that iteration.
func (n *Node) maybeAimFault(at Moment, ppm int) bool {
	w := n.W
	if w.Healed {
		return false
	}
	w.aim.moments[n.Seat][at]++
	id := choice.Identity{Kind: choice.DecideAimed, A: n.Id(), B: uint8(at), N: w.aim.moments[n.Seat][at]}
	c := w.Choose(id, id.Kind, choice.Odds{PPM: ppm, Outcomes: len(aimedFaults)})
	if c == 0 {
		return false
	}
	f := aimedFaults[c-1]
	strike := func() { w.injectFor(id, f, n, int64(w.Opts.Lease)*3/2) }
	if f.Class().Family == config.FaultIsolate.Class().Family {
		strike()
	} else {
		w.Later(0, strike)
	}
	return true
}

func (n *Node) maybeFaultMidChange() {
	if n.maybeAimFault(MidChange, n.W.Opts.Rates[config.FaultMidChange]) {
		n.W.Counts[config.FaultMidChange]++
	}
}

// AimAtOffender may inject a fault at the node that has just violated an internal check. Such a violation usually harms a
// client only if that node then fails. A node that violates a rule at every step still gets time to make progress.
func (w *World) AimAtOffender() {
	if n := w.aim.active; n != nil && w.Now >= w.aim.calmUntil && n.maybeAimFault(BreaksRule, breaksRulePPM) {
		w.aim.calmUntil = w.Now + 2*int64(w.Opts.Lease)
	}
}

// Unusual reports whether a condition that is rare on a healthy node held after the last iteration of n's process.
func (n *Node) Unusual() bool { return n.IsRunning() && n.W.aim.unusual[n.Seat] != 0 }

// noteUnusual is called after each flush.
func (n *Node) noteUnusual() {
	a := &n.W.aim
	before, now := a.unusual[n.Seat], n.Replica.Unusual()
	a.unusual[n.Seat] = now
	if now != before && bits.OnesCount64(now) > 1 && !slices.Contains(a.combinations, now) {
		a.combinations = append(a.combinations, now)
	}
	if now&^before != 0 {
		n.maybeAimFault(BecomesUnusual, n.aimed(becomesUnusualPPM))
	}
}

// aimed returns ppm if the run aims faults at the node, and otherwise 0.
func (n *Node) aimed(ppm int) int {
	if n.W.Opts.Aim && n.Unusual() {
		return ppm
	}
	return 0
}

// stallPPM returns the probability with which a job of the node is delayed, given the usual probability.
func (n *Node) stallPPM(job choice.Identity, usual int) int {
	if kind := replica.JobKind(job.B); kind == replica.JobSync || kind == replica.JobApply {
		return max(usual, n.aimed(foregroundStallPPM))
	}
	return max(usual, n.aimed(backgroundStallPPM))
}

// targetOdds returns the distribution of the victim of a fault. The outcome k selects the node with the seat k
// modulo the number of nodes.
func (w *World) targetOdds() choice.Odds {
	odds := choice.Always(len(w.Nodes))
	for k := 1; k <= len(w.Nodes); k++ {
		if w.Opts.Aim && w.Nodes[k%len(w.Nodes)].Unusual() {
			odds.Favoured |= 1 << k
		}
	}
	return odds
}
