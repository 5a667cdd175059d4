package explore

import (
	"github.com/openvstorage/arakoon-go/core"
)

// If Bounds.Waivers is not 0, the cluster spans two datacentres and uses locality quorums (see
// "Locality and waivers" in core/DESIGN.md). Every chosen value must then be on a disk in each
// datacentre, unless an operator has waived that datacentre.

func datacentreOf(seat int) string { return []string{"a", "b"}[seat%2] }

// waivers lists the requests that an operator can make: exempting either datacentre from the
// quorum, or requiring it again.
var waivers = [...]core.Waiver{{Datacentre: "a", Waived: true}, {Datacentre: "b", Waived: true}, {Datacentre: "a"}, {Datacentre: "b"}}

func (r *host) waive(w core.Waiver) {
	r.step(core.Waive{Datacentre: w.Datacentre, Waived: w.Waived, RequestID: 1})
}

// checkSetting verifies that the datacentres that the node exempts from the quorum are exactly
// those that its committed log exempts.
func (r *host) checkSetting(chosen []core.Entry) {
	for seat := range 2 {
		dc := datacentreOf(seat)
		waived := false
		for _, e := range chosen {
			if w, err := e.Value.Waiver(); err == nil && w.Datacentre == dc {
				waived = w.Waived
			}
		}
		if r.node.Setting().Has(dc) != waived {
			r.fail("setting", "uses the setting %q, which contradicts the last waiver entry for datacentre %s up to instance %d", r.node.Setting(), dc, len(chosen))
		}
	}
}

// checkLocality verifies that the committed instance i is on a disk in every datacentre that is not
// exempt from the quorum.
func (e *Explorer) checkLocality(i core.Instance) *violation {
	if e.bounds.Waivers == 0 {
		return nil
	}
	for seat := range 2 {
		if dc := datacentreOf(seat); !e.heldIn(seat, i) && !e.isWaived(dc, i) {
			return violationf("locality", "instance %d was committed, but is not on any disk in datacentre %s", i, dc)
		}
	}
	return nil
}

// heldIn reports whether any disk in the datacentre of the given node contains the chosen value of
// instance i.
func (e *Explorer) heldIn(seat int, i core.Instance) bool {
	value := e.chosen(i).value
	for k := range e.voteCounts {
		b := &e.voteCounts[k]
		if b.instance == i && b.value == value && b.seats&(0b10101<<seat) != 0 {
			return true
		}
	}
	return false
}

// isWaived reports whether instance i is exempt from being stored in the datacentre. It is exempt
// if the log up to i leaves the datacentre exempt from the quorum, or if any later chosen entry
// exempts the datacentre.
func (e *Explorer) isWaived(datacentre string, i core.Instance) bool {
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
