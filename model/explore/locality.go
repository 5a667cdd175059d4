package explore

import (
	"github.com/openvstorage/arakoon-go/core"
)

// With waivers the cluster stands in two datacentres and counts by locality (DESIGN
// 4.8): what is chosen is on a disk in each, unless an operator has waived it.

func datacentreOf(seat int) string { return []string{"a", "b"}[seat%2] }

// words are what an operator may say.
var words = [...]core.Waiver{{Datacentre: "a", Waived: true}, {Datacentre: "b", Waived: true}, {Datacentre: "a"}, {Datacentre: "b"}}

func (r *run) waive(w core.Waiver) {
	r.step(core.Waive{Datacentre: w.Datacentre, Waived: w.Waived, RequestID: 1})
}

// goesBy checks that a node counts by what the words in its log come to, as far as it knows
// them for chosen.
func (r *run) goesBy(chosen []core.Entry) {
	for seat := range 2 {
		dc := datacentreOf(seat)
		waived := false
		for _, e := range chosen {
			if w, err := e.Value.Waiver(); err == nil && w.Datacentre == dc {
				waived = w.Waived
			}
		}
		if r.node.Setting().Has(dc) != waived {
			r.broken("setting", "goes by the setting %q, and the last word on %s up to instance %d is another", r.node.Setting(), dc, len(chosen))
		}
	}
}

// located judges that an instance which a node takes for chosen is where it must be.
func (e *Explorer) located(i core.Instance) *wrong {
	if e.bounds.Waivers == 0 {
		return nil
	}
	for seat := range 2 {
		if dc := datacentreOf(seat); !e.heldIn(seat, i) && !e.excused(dc, i) {
			return broken("locality", "instance %d is taken for chosen, and no disk in datacentre %s has it", i, dc)
		}
	}
	return nil
}

// heldIn reports whether a disk in a seat's datacentre has the chosen value of an instance.
func (e *Explorer) heldIn(seat int, i core.Instance) bool {
	value := e.chosen(i).value
	for k := range e.bills {
		b := &e.bills[k]
		if b.instance == i && b.value == value && b.seats&(0b10101<<seat) != 0 {
			return true
		}
	}
	return false
}

// excused reports whether the last chosen word on a datacentre up to an instance waives
// it, or any later one.
func (e *Explorer) excused(datacentre string, i core.Instance) bool {
	waived := false
	for at := core.Instance(1); ; at++ {
		c := e.chosen(at)
		if c == nil {
			return waived
		}
		if w, err := e.values[c.value].Waiver(); err == nil && w.Datacentre == datacentre && (w.Waived || at <= i) {
			waived = w.Waived
		}
	}
}
