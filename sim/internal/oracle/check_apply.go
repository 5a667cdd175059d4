package oracle

import "github.com/openvstorage/arakoon-go/core"

// Applies checks the values that nodes apply. Each node must apply every instance once and in order
// (applied-in-order), apply only chosen values (commit-is-chosen), and reach the same hash chain as
// all other nodes after each instance (same-state).
type Applies struct {
	log    *ChosenLog
	Last   []core.Instance // last instance applied by the current process of each node
	chains []chainAt       // indexed by instance
}

// NewApplies returns an Applies for the given number of nodes.
func NewApplies(nodes int, g *ChosenLog) *Applies {
	return &Applies{log: g, Last: make([]core.Instance, nodes)}
}

// Recovered records that a node has loaded the state after instance i from its disk or from a
// snapshot.
func (a *Applies) Recovered(seat core.Seat, i core.Instance) { a.Last[seat] = i }

// Applied checks that a node was allowed to apply v at instance i, and that its resulting hash
// chain is correct. It returns the results of three independent checks: applied-in-order,
// commit-is-chosen and same-state.
func (a *Applies) Applied(seat core.Seat, i core.Instance, v core.Value, chain [32]byte) (order, chosen, same *Violation) {
	return a.InOrder(seat, i), a.isChosen(seat, i, v), a.CheckChain(seat, i, chain)
}

// InOrder is the part of Applied that implements applied-in-order.
func (a *Applies) InOrder(seat core.Seat, i core.Instance) *Violation {
	last := a.Last[seat]
	a.Last[seat] = i
	if i != last+1 {
		return Violated("applied-in-order", "n%d applied instance %d right after instance %d", seat, i, last)
	}
	return nil
}

func (a *Applies) isChosen(seat core.Seat, i core.Instance, v core.Value) *Violation {
	if i > a.log.Prefix {
		return Violated("commit-is-chosen", "n%d applied instance %d, but only instances through %d are chosen",
			seat, i, a.log.Prefix)
	}
	if digest, _ := a.log.Chosen(i); digest != DigestOf(v) {
		return Violated("commit-is-chosen", "n%d applied a value at instance %d that differs from the chosen value\n"+
			"Applied: %s\nChosen: %s", seat, i, nameValue(v), a.log.nameChosen(i))
	}
	return nil
}
