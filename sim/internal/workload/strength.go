package workload

import "github.com/openvstorage/arakoon-go/sim/internal/choice"

// Strength says which state a query wants.
type Consistency uint8

const (
	Consistent Consistency = iota
	Dirty
	AtLeast // the client's stamp
	consistencyEnd
)

var consistencyNames = [...]string{"consistent", "dirty", "at-least"}

func (s Consistency) String() string { return consistencyNames[s] }

// weaken draws how much a query wants, and whom it asks then: any node.
func (d *draw) weaken(op Operation) Operation {
	if op.Query == nil {
		return op
	}
	op.Consistency = Consistency(d.choose(choice.Identity{A: d.client, N: d.n}, choice.DecideWeakRead, choice.Odds{PPM: d.opts.Weak, Outcomes: int(consistencyEnd) - 1}))
	return op
}
