package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// A condition is a statement about the cluster that a step can expect or wait for.
type condition struct {
	positive, negative string // templates
	// event is true if the condition refers to the time since the step began, instead of the present state.
	event bool
	// requires, if not nil, returns an error if the condition cannot be evaluated in a meaningful way.
	requires func(*Run) error
	// start begins to observe the condition, for at most one node.
	start func(*task, operands) test
}

// A test reports whether a condition holds now, and describes the actual state.
type test func() (holds bool, actual string)

var conditions = []condition{
	{positive: "there is a master", negative: "there is no master", start: hasMaster},
	{positive: "NODES is master", negative: "NODES is not master", start: hasMaster},
	{positive: "NODES votes", negative: "NODES does not vote", start: votes},
	{positive: "NODES has caught up", negative: "NODES has not caught up", start: ifRunning(hasCaughtUp)},
	{positive: "NODES has every acknowledged write", negative: "NODES lacks an acknowledged write",
		requires: (*Run).hasWritten, start: ifRunning(hasWrites)},
	{positive: "a master is elected", negative: "no master is elected", event: true, start: isElected},
	{positive: "NODES has sent a MESSAGE", negative: "NODES has sent no MESSAGE", event: true, start: hasSent},
	request("a write succeeds", "no write succeeds", writesSucceed),
	request("a write through NODES succeeds", "no write through NODES succeeds", writesSucceed),
	request("a read succeeds", "no read succeeds", readSucceeds),
	request("a read through NODES succeeds", "no read through NODES succeeds", readSucceeds),
}

// request returns a condition that sends requests.
func request(positive, negative string, start func(*task, operands) test) condition {
	return condition{positive: positive, negative: negative, event: true, requires: (*Run).mayRequest, start: start}
}

func not(positive test) test {
	return func() (bool, string) {
		holds, actual := positive()
		return !holds, actual
	}
}

// anyOf returns a test that holds if one of the tests does.
func anyOf(tests []test) test {
	return func() (bool, string) {
		var states []string
		for _, test := range tests {
			holds, actual := test()
			if holds {
				return true, actual
			}
			states = append(states, actual)
		}
		return false, strings.Join(slices.Compact(states), ", and ")
	}
}

// allOf returns a test that holds if all of the tests do.
func allOf(tests []test) test {
	var opposites []test
	for _, test := range tests {
		opposites = append(opposites, not(test))
	}
	return not(anyOf(opposites))
}

// observe starts to observe the claim. A negated claim must hold for each of its nodes.
func (t *task) observe(c *claim) (test, error) {
	o, err := t.resolve(c.args)
	if err == nil && c.requires != nil {
		err = c.requires(t.Run)
	}
	if err != nil {
		return nil, err
	}
	var tests []test
	if o.nodes == 0 {
		tests = append(tests, c.start(t, o))
	}
	for _, n := range t.each(o.nodes) {
		tests = append(tests, c.start(t, operands{arguments: c.args, nodes: n.Self(), negated: c.negated}))
	}
	switch {
	case c.negated:
		return not(anyOf(tests)), nil
	case o.nodes == 0 || c.args.selectors[0].either:
		return anyOf(tests), nil
	default:
		return allOf(tests), nil
	}
}

// hasMaster tests whether the node, or any node if none is given, holds the master lease.
func hasMaster(t *task, o operands) test {
	return func() (bool, string) {
		m := t.stage.Serving()
		if m == nil {
			return false, "there is no master"
		}
		return o.nodes == 0 || o.nodes.Has(m.Seat), m.Name() + " is master"
	}
}

// ifRunning returns a condition on the state of a node, which is false while the node is down.
func ifRunning(start func(*task, *cluster.Node) test) func(*task, operands) test {
	return func(t *task, o operands) test {
		n := t.each(o.nodes)[0]
		test := start(t, n)
		return func() (bool, string) {
			if !n.IsRunning() {
				return false, n.Name() + " is down"
			}
			holds, actual := test()
			return holds, n.Name() + " " + actual
		}
	}
}

// votes compares the node's own view with the chosen membership. While these disagree, or the voters are
// changing, the node meets neither form of the condition.
func votes(t *task, o operands) test {
	n := t.each(o.nodes)[0]
	return func() (bool, string) {
		if !n.IsRunning() {
			return false, n.Name() + " is down"
		}
		status := t.stage.Status(n)
		switch {
		case status.Vote == core.VoteCounts && n.Ledger.Votes() && !t.stage.Truth.Log.Changing():
			return true, n.Name() + " votes"
		case status.Vote == core.VoteDamaged || !status.Voter && !n.Ledger.Votes():
			return false, n.Name() + " does not vote"
		default:
			return o.negated, "the vote of " + n.Name() + " is changing"
		}
	}
}

func hasCaughtUp(t *task, n *cluster.Node) test {
	chosen := t.stage.Truth.Log.Prefix
	return func() (bool, string) {
		applied := n.Machine.Applied()
		return applied >= chosen, fmt.Sprintf("has applied %d entries, and %d were chosen before", applied, chosen)
	}
}

func hasWrites(t *task, n *cluster.Node) test {
	written := stage.Writer{Acked: t.acknowledged()}
	var lost []string
	var life uint32
	var applied core.Instance
	return func() (bool, string) {
		if n.Storeless {
			return false, "has no store"
		}
		if life != n.Life || applied != n.Machine.Applied() { // reading all keys after every event is too slow
			life = n.Life
			applied = n.Machine.Applied()
			lost = written.Lost(n)
		}
		total := len(written.Acked)
		return len(lost) == 0, fmt.Sprintf("has %d of %d acknowledged writes", total-len(lost), total)
	}
}

func isElected(t *task, _ operands) test {
	before := t.stage.Stats.Elections
	return func() (bool, string) {
		if t.stage.Stats.Elections > before {
			return true, "a master was elected"
		}
		return false, "no master was elected"
	}
}

func hasSent(t *task, o operands) test {
	n := t.each(o.nodes)[0]
	count := &t.sent[n.Seat][o.message]
	before := *count
	return func() (bool, string) {
		if *count == before {
			return false, n.Name() + " has sent no " + oracle.MessageNames[o.message]
		}
		if !t.outcome.Began { // the condition is the step's trigger
			t.names[theSender] = n.Self()
		}
		return true, n.Name() + " has sent the message " + oracle.MessageNames[o.message]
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
	if n.Off {
		return []string{"removed and switched off"}
	}
	if !n.IsRunning() {
		return []string{"down"}
	}
	status := r.stage.Status(n)
	facts := []string{status.Role.String(), fmt.Sprintf("commit index %d", status.Commit)}
	if n.ClockStopped {
		facts = append(facts, "suspended")
	} else if n.PausedUntil > r.stage.Now {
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
	if reason := advice.Waiting(&status).String(); reason != "" {
		facts = append(facts, reason)
	}
	return facts
}
