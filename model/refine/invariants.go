package refine

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// Observe records the clock of a running process. It must be called for each such process before
// [Run.CheckInvariants].
func (r *Run) Observe(at core.Seat, now core.Time) { r.setClock(&r.seats[at], now) }

// Stopped records that the seat has no running process.
func (r *Run) Stopped(at core.Seat) { attempt(r, proved.StepDown{N: r.seats[at].node}) }

// Sample selects the parts of the state on which the invariants are evaluated.
type Sample struct {
	// Seat and Event are those of the latest step.
	Seat  core.Seat
	Event *core.Event
	// Number selects one further instance. Successive numbers cover the whole log.
	Number uint64
}

// CheckInvariants evaluates the inductive invariant and the theorems. It covers all nodes, and the ballots,
// instances and requests that the sample selects.
//
// The proof shows that these properties follow from the guards. A violation therefore points to a
// mistake in the translators or in this package, or to a host that breaks an assumption.
func (r *Run) CheckInvariants(sample Sample) string {
	focus := r.focus(sample)
	for _, properties := range [][]proved.Property{proved.Invariants, proved.Theorems} {
		for k := range properties {
			p := &properties[k]
			if p.Holds(&r.spec, focus) || r.waiveProperty(p) {
				continue
			}
			values := proved.Explanation{Format: r.format}
			p.Explain(&r.spec, focus, &values)
			return fmt.Sprintf("after n%d %s, the proved property %s is false: %q%s",
				sample.Seat, describeEvent(sample.Event), p.Name, p.Doc, describeValues(&values))
		}
	}
	return ""
}

// waiveProperty reports whether a fault outside of the fault model explains why p is false.
func (r *Run) waiveProperty(p *proved.Property) bool {
	return r.waive(ForgetfulVoter, r.forgetful && slices.ContainsFunc(p.Variables, mayBeForgotten))
}

// mayBeForgotten reports whether a variable holds a node's entries, its synced promise or epoch, or the entries
// that it has listed in a promise.
func mayBeForgotten(variable string) bool {
	return slices.Contains([]string{"accepted", "diskBallot", "diskEpoch", "diskPromise", "reportedBallot"}, variable)
}

func (r *Run) focus(sample Sample) *proved.Focus {
	s := &r.spec
	e := sample.Event
	n := r.seats[sample.Seat].node
	const prime = 1_000_003
	earlier := proved.Inst(sample.Number*prime%uint64(s.Decided+1)) + 1
	instances := []proved.Inst{proved.Inst(e.Instance), s.Commit.At(n), s.Commit.At(n) + 1, s.Epoch.At(n), s.LastEpoch, earlier}
	// A recovered cluster has no record of the instances that it has inherited.
	instances = slices.DeleteFunc(instances, func(i proved.Inst) bool { return i > 0 && i <= r.inherited })
	ballots := []proved.Ballot{ballot(e.Ballot)}
	for _, i := range instances {
		ballots = append(ballots, s.Lowest.At(i), s.Accepted.At(n).At(i))
	}
	for k := range r.seats {
		ballots = append(ballots, s.Promised.At(r.seats[k].node))
	}
	p := proved.Process(e.Process >> 1)
	return &proved.Focus{Inst: distinct(instances), Ballot: distinct(ballots), Process: []proved.Process{p},
		Request: distinct([]proved.Request{proved.Request(e.Round), s.Asked.At(p), s.Asked.At(p) + 1})}
}

func distinct(values []int64) []int64 {
	slices.Sort(values)
	return slices.Compact(values)
}
