package steps

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A condition is a statement about the cluster that a step can expect or wait for.
type condition struct {
	positive, negative string // templates
	// event is true if the condition refers to the time since the step began, instead of the present state.
	event bool
	start func(*task, operands) test
}

// A test reports whether a condition holds now, and describes the actual state.
type test func() (holds bool, actual string)

var conditions = []condition{
	{"there is a master", "there is no master", false, hasMaster},
}

func not(positive test) test {
	return func() (bool, string) {
		holds, actual := positive()
		return !holds, actual
	}
}

// test starts to observe the claim.
func (c *claim) test(t *task, o operands) test {
	if c.negated {
		return not(c.start(t, o))
	}
	return c.start(t, o)
}

// hasMaster tests whether one of the nodes, or any node if none is given, holds the master lease.
func hasMaster(t *task, o operands) test {
	return func() (bool, string) {
		m := t.stage.Serving()
		if m == nil {
			return false, "there is no master"
		}
		return o.nodes == 0 || o.nodes.Has(m.Seat), m.Name() + " is master"
	}
}

// describeNodes returns one line about the state of each node.
func (r *Run) describeNodes() string {
	var lines []string
	for _, n := range r.stage.Nodes {
		lines = append(lines, fmt.Sprintf("  %s: %s", n.Name(), strings.Join(r.describe(n), ", ")))
	}
	return strings.Join(lines, "\n")
}

func (r *Run) describe(n *cluster.Node) []string {
	if !n.IsRunning() {
		return []string{"down"}
	}
	status := r.stage.Status(n)
	facts := []string{status.Role.String(), fmt.Sprintf("commit index %d", status.Commit)}
	if n.PausedUntil > r.stage.Now {
		facts = append(facts, "paused")
	}
	var unreachable core.SeatSet
	for _, peer := range r.stage.Nodes {
		if r.stage.Net.Cuts[n.Seat][peer.Seat] > 0 {
			unreachable |= peer.Self()
		}
	}
	if unreachable != 0 {
		facts = append(facts, "cut off from "+config.SeatNames(unreachable))
	}
	if reason := advice.Waiting(&status); reason != "" {
		facts = append(facts, reason)
	}
	return facts
}
