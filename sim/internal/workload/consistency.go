package workload

import "github.com/openvstorage/arakoon-go/sim/internal/choice"

// Consistency is the consistency level that a query requests.
type Consistency uint8

const (
	Consistent Consistency = iota
	Dirty
	// AtLeast requests a state that is at least as recent as the log position in Operation.MinInstance.
	AtLeast
	consistencyEnd
)

var consistencyNames = [...]string{"consistent", "dirty", "at-least"}

func (s Consistency) String() string { return consistencyNames[s] }

// weaken randomly lowers the consistency level of a query, which allows any node to serve it.
func (d *draw) weaken(op Operation) Operation {
	if op.Query == nil {
		return op
	}
	op.Consistency = Consistency(d.choose(choice.Identity{A: d.client, N: d.n}, choice.DecideWeakRead, choice.Odds{PPM: d.opts.Weak, Outcomes: int(consistencyEnd) - 1}))
	return op
}
