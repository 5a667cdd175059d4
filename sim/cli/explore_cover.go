package cli

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/model/explore"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// coverBounds are the default bounds for --cover. They correspond to a spec model with two ballots.
const coverBounds = "ballots=2,standers=2,crashes=0,slow=0"

// neverTaken maps an action of the spec to the reason why the implementation omits some of that
// action's transitions. These omissions account for all model states that the implementation does
// not reach.
var neverTaken = map[string]string{ // only used for lookups
	"StartElection": "the implementation runs a pre-vote first, which a majority would reject",
	"Promise":       "a voter with a higher commit index than the candidate reports that instead of promising",
	"BecomeMaster":  "the implementation uses the first majority of promises, while the model allows any majority",
	"Propose":       "the barrier is sent in the same step as the election, and the number of client values is bounded",
	"Accept":        "re-proposed entries arrive in one message, while the model accepts them one by one",
	"Commit":        "a voter with a higher commit index reports it, and the master abandons its ballot",
	"LearnCommit":   "the commit index is piggybacked on the next Accept, while the model sends a separate message",
	"CatchUp":       "a node fetches entries only when it learns of a commit index that its own log cannot satisfy",
}

// runCover prints the share of a spec model's states and transitions that the implementation
// reaches, and groups the missing transitions by action. It exits with status 10 if a check fails
// or the implementation takes a step that the model forbids. It exits with status 13 if a limit
// ended the search early.
func (x *exploration) runCover() error {
	m := spec.Find(x.cover)
	if m == nil || m.Config.MaxCrash > 0 || m.Config.MaxRound > 0 {
		return usagef("--cover requires a spec model without crashes and leases, such as MCcore")
	}
	b, err := explore.ParseBounds(explore.DefaultBounds(), coverBounds+","+x.bounds)
	if err != nil {
		return usagef("%v", err)
	}
	e, err := explore.NewCover(b, m)
	if err != nil {
		return err
	}
	w := x.exhaust(e)
	if w.e.Found() != nil {
		fmt.Fprint(x.out, w.e.Found().Text, "\n")
		return exitError(exitSafety)
	}
	c := e.Covered(m)
	for _, act := range slices.Sorted(maps.Keys(c.Never)) {
		fmt.Fprintf(x.out, "never taken from a reached state: %6d %-13s %s\n", c.Never[act], act, neverTaken[act])
	}
	fmt.Fprintf(x.out, "cover model=%s states=%d reached=%d (%.1f %%) transitions=%d taken=%d (%.1f %%) foreign=%d outside=%d worlds=%d complete=%v\n",
		m.Name, c.States, c.Reached, share(c.Reached, c.States), c.Transitions, c.Taken, share(c.Taken, c.Transitions),
		c.Foreign, c.Outside, e.Stats().Distinct, e.Exhausted())
	switch {
	case c.Foreign > 0:
		return exitError(exitSafety)
	case !e.Exhausted():
		return exitError(exitCoverage)
	default:
		return nil
	}
}

func share(part, whole int) float64 { return 100 * float64(part) / float64(max(whole, 1)) }
