package cli

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/model/explore"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// coverBounds walk the core through what a model of two ballots has.
const coverBounds = "ballots=2,standers=2,crashes=0,slow=0"

// neverTaken says why the core leaves some steps of the model out, by action. All other
// states that it never reaches lie behind these.
var neverTaken = map[string]string{ // looked up, never ranged over
	"StartElection": "it asks first, and a majority would refuse",
	"Promise":       "who knows more as chosen than the candidate says that instead",
	"BecomeMaster":  "the first majority that promises makes it master, the model takes any",
	"Propose":       "its barrier leaves in the step that makes it master; client values are bounded here",
	"Accept":        "what is proposed again comes in one message, the model takes it one by one",
	"Commit":        "a voter that knows more as chosen says so, and the master leaves its ballot",
	"LearnCommit":   "the commit index rides on the next Accept, in the model it is a message of its own",
	"CatchUp":       "only who was told of more than it can learn from its own log asks for entries",
}

// covers prints which share of a model's states and transitions the core reaches, and of
// which kind the others are. It ends with exit code 10 if the core does anything that
// the model doesn't have, with 13 if a limit ended the walk.
func (x *exploration) runCover() error {
	m := spec.Find(x.cover)
	if m == nil || m.Config.MaxCrash > 0 || m.Config.MaxRound > 0 {
		return usagef("--cover takes a model of the spec without crashes and leases, such as MCcore")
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
		c.Foreign, c.Outside, e.Figures().Distinct, e.Exhausted())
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
