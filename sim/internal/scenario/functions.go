package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// functionScenarios returns the scenarios in which nodes run binaries with different sets of user
// functions.
func functionScenarios() []Scenario {
	return []Scenario{
		{Name: "function-rolled-in", About: "a rolling upgrade adds a user function: calls are refused, even inside sequences, until every node has the function",
			Bug: "call-unchecked", script: runFunctionRolledIn},
		{Name: "function-new-master", About: "a new master refuses calls while it has no report from a voter, which turns out to lack the function",
			Bug: "unheard-is-absent", script: runFunctionNewMaster},
		{Name: "function-missed", About: "a returning node reaches a call of a function that it lacks: it stops, and resumes after an upgrade",
			Bug: "missing-function-skipped", script: runFunctionMissed},
	}
}

const newFunction = "move"

// call sends the master a sequence that calls newFunction, and waits for the response.
func call(s *stage.Stage) *cluster.Request {
	m := s.Master(40)
	if m == nil {
		return &cluster.Request{}
	}
	move := command.UserFunction{Name: newFunction, Arg: command.Some([]byte("from to"))}
	r := s.Update(m, command.Sequence{Updates: []command.Update{command.Set{Key: "from", Value: []byte("x")}, move}}, nil)
	s.Until("the response to a call", 10, func() bool { return r.Outcome != cluster.Pending })
	return r
}

// wantCall submits a call of the user function newFunction and fails the scenario on an unexpected
// outcome. The cluster must execute the call if executed is true, and refuse it otherwise.
func wantCall(s *stage.Stage, executed bool, when string) {
	if r := call(s); executed && r.Outcome != cluster.Success || !executed && r.Outcome != cluster.NothingHappened {
		s.Failf("%s, a call had outcome %d %q, want executed=%t", when, r.Outcome, r.Refused, executed)
	}
}

func runFunctionRolledIn(s *stage.Stage) string {
	for _, n := range s.Nodes {
		n.LacksFunction = newFunction
	}
	m := s.Boot()
	if m == nil {
		return ""
	}
	for k, n := range append([]*cluster.Node{m}, s.Others(m)...) {
		wantCall(s, false, fmt.Sprintf("while %d nodes have the function", k))
		n.LacksFunction = ""
		s.Restart(n)
		s.Wait(30)
	}
	wantCall(s, true, "when all have the function")
	s.Converge()
	return "refused=3 executed=1"
}

func runFunctionNewMaster(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	next, lacking := s.Others(m)[0], s.Others(m)[1]
	lacking.LacksFunction = newFunction
	s.Restart(lacking)
	s.Wait(30)
	s.Net.Drop = func(from, to core.Seat, _ core.Message) bool { return from == lacking.Seat && to == next.Seat }
	s.SendAdmin(m, cluster.HandOver(config.NodeName(next.Seat)), nil)
	s.Until("the next master", 10, func() bool { return s.Serving() == next })
	s.Wait(5)
	wantCall(s, false, "before the voter reported its functions")
	s.Net.Drop = nil
	s.Wait(10)
	wantCall(s, false, "after the voter reported its functions")
	s.Converge()
	return "refused=2"
}

func runFunctionMissed(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	away := s.Others(m)[0]
	away.LacksFunction = newFunction
	s.Restart(away)
	s.Wait(10)
	s.Crash(away)
	wantCall(s, false, "just after the node went down")
	s.Wait(25)
	r := call(s)
	s.StartNode(away)
	s.Until("the node stops", 40, func() bool { return away.Missed != nil })
	if s.OK() && *away.Missed != (core.MissingFunctionError{Function: newFunction, Instance: r.Instance}) {
		s.Failf("the call is in instance %d, but the node reported: %v", r.Instance, away.Missed)
	}
	s.Converge()
	return fmt.Sprintf("stopped_at=%d", r.Instance)
}
