package workload

import "github.com/openvstorage/arakoon-go/sim/internal/choice"

// Strength says which state a query wants.
type Strength uint8

const (
	Consistent Strength = iota
	Dirty
	AtLeast // the client's stamp
	strengths
)

var strengthNames = [...]string{"consistent", "dirty", "at-least"}

func (s Strength) String() string { return strengthNames[s] }

// weaken draws how much a query wants, and whom it asks then: any node.
func (d *draw) weaken(op Operation) Operation {
	if op.Query == nil {
		return op
	}
	op.Strength = Strength(d.choose(choice.Identity{A: d.client, N: d.n}, choice.DecideWeak, choice.Odds{PPM: d.opts.Weak, Ways: int(strengths) - 1}))
	return op
}
