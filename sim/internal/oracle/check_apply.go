package oracle

import "github.com/openvstorage/arakoon-go/core"

// Applies is checks applied-in-order (apply is contiguous, in order, once) and same-state (at each
// instance every node's apply chain is the same), and the half of commit-is-chosen about what a
// node executes: only what is chosen.
type Applies struct {
	ghost  *Ghost
	Last   []core.Instance // by seat, of its present process
	chains []chainAt       // by instance
}

// NewApplies begins with a run of so many nodes.
func NewApplies(nodes int, g *Ghost) *Applies {
	return &Applies{ghost: g, Last: make([]core.Instance, nodes)}
}

// Recovered lets a seat go on from the state after instance i, which it found on
// its disk or installed.
func (a *Applies) Recovered(seat core.Seat, i core.Instance) { a.Last[seat] = i }

// Applied judges that seat executed this value at instance i, and its chain after
// it: three checks, each of which sees what the others don't.
func (a *Applies) Applied(seat core.Seat, i core.Instance, v core.Value, chain [32]byte) (order, chosen, same *Violation) {
	return a.inOrder(seat, i), a.isChosen(seat, i, v), a.CheckChain(seat, i, chain)
}

func (a *Applies) inOrder(seat core.Seat, i core.Instance) *Violation {
	last := a.Last[seat]
	a.Last[seat] = i
	if i != last+1 {
		return Violated("applied-in-order", "n%d applied instance %d right after instance %d", seat, i, last)
	}
	return nil
}

func (a *Applies) isChosen(seat core.Seat, i core.Instance, v core.Value) *Violation {
	if i > a.ghost.Prefix {
		return Violated("commit-is-chosen", "n%d applied instance %d, and only instances through %d are chosen", seat, i, a.ghost.Prefix)
	}
	if digest, _ := a.ghost.Chosen(i); digest != DigestOf(v) {
		return Violated("commit-is-chosen", "n%d applied another value at instance %d than the chosen one", seat, i)
	}
	return nil
}
