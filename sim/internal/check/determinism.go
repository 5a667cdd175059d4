package check

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Deterministic implements the check "deterministic": two runs with the same seed and options
// must be identical, event by event. It returns nil if they are, and otherwise a failure that
// describes the difference. It panics if a and b have different seeds or options.
func Deterministic(a, b *cluster.Result) *cluster.Failure {
	v := sameRun(a, b)
	if v == nil {
		return nil
	}
	f := &cluster.Failure{Check: v.Check, At: min(a.Virtual, b.Virtual), Text: v.Text, Instances: v.Instances}
	for _, own := range []*cluster.Failure{a.Failure, b.Failure} {
		if own != nil {
			f.Text += ". One of the runs failed: " + own.String()
		}
	}
	return f
}

func sameRun(a, b *cluster.Result) *oracle.Violation {
	switch {
	case a.Seed != b.Seed || a.Options != b.Options:
		panic("sim: cannot compare runs with different seeds or options")
	case a.Hash != b.Hash:
		return oracle.Violated("deterministic", "the first run had hash %016x after %d events, but the second had hash %016x after %d events", a.Hash, a.Stats.Events, b.Hash, b.Stats.Events)
	case a.Disks != b.Disks:
		return oracle.Violated("deterministic", "both runs had the same events, but they left different files")
	case a.Stats != b.Stats || a.Faults != b.Faults || a.Virtual != b.Virtual:
		return oracle.Violated("deterministic", "both runs had the same events, but their counters differ")
	case (a.Failure == nil) != (b.Failure == nil):
		return oracle.Violated("deterministic", "both runs had the same events, but only one of them failed")
	default:
		return nil
	}
}
