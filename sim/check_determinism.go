package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Repeats is check deterministic: two runs of one seed with the same options are the same,
// event by event. It returns nil, or how they differ.
func CheckDeterministic(a, b *cluster.Result) *cluster.Failure {
	v := sameRun(a, b)
	if v == nil {
		return nil
	}
	f := &cluster.Failure{Check: v.Check, At: min(a.Virtual, b.Virtual), Text: v.Text, Instances: v.Instances}
	for _, own := range []*cluster.Failure{a.Failure, b.Failure} {
		if own != nil {
			f.Text += "; one of them failed: " + own.String()
		}
	}
	return f
}

func sameRun(a, b *cluster.Result) *oracle.Violation {
	switch {
	case a.Seed != b.Seed || a.Options != b.Options:
		panic("sim: two runs that are not of one seed and one set of options")
	case a.Hash != b.Hash:
		return oracle.Violated("deterministic", "the run had hash %016x after %d events, and the second time %016x after %d", a.Hash, a.Stats.Events, b.Hash, b.Stats.Events)
	case a.Stats != b.Stats || a.Faults != b.Faults || a.Virtual != b.Virtual:
		return oracle.Violated("deterministic", "both times the events are the same, and their counters differ")
	case (a.Failure == nil) != (b.Failure == nil):
		return oracle.Violated("deterministic", "both times the events are the same, and the verdicts differ")
	default:
		return nil
	}
}
