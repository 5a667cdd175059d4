package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// founded returns the branch of a cluster that was created for five voters. The first three vote, and are in
// the datacentre a. The others are learners in the given datacentre.
func founded(forming bool, datacentre string) *ChosenLog {
	g := ThreeVoters()
	g.setGenesis(TestGenesis())
	g.Genesis.Returning = []string{"n1", "n2", "n3", "n4"}
	voters := g.Configurations[0].Voters
	for k := range voters {
		voters[k].Datacentre = "a"
	}
	voters[0].Founder = forming
	g.settings[0].Members = core.Membership{Voters: voters,
		Learners: []core.Member{{Name: "n3", Datacentre: datacentre}, {Name: "n4", Datacentre: datacentre}}}
	return g
}

// acknowledgeOn lets the given number of nodes accept an update, and checks its acknowledgement.
func acknowledgeOn(g *ChosenLog, nodes core.Seat) (found *Violation) {
	v := Set("a")
	g.Note(1, DigestOf(v), v)
	for seat := range nodes {
		found = Earlier(found, g.Record(seat, 1, Ballot(1, 1), DigestOf(v)))
	}
	return Earlier(found, g.CheckIntendedMajority(0, 1))
}

var intendedMajorityCases = []Case{
	{Flaw: "two of five intended voters have an acknowledged update", Run: func(flawed bool) *Violation {
		return acknowledgeOn(founded(false, "a"), Pick(flawed, core.Seat(2), 3))
	}},
	{Flaw: "a forming cluster chooses an update", Run: func(flawed bool) *Violation { return acknowledgeOn(founded(flawed, "a"), 3) }},
	{Flaw: "a forming cluster serves reads", Run: func(flawed bool) *Violation { return founded(flawed, "a").CheckNotForming(0) }},
	{Flaw: "the wait returns", Run: func(flawed bool) *Violation {
		return founded(!flawed, "a").checkWaitNeverReturns(1, &founded(true, "a").settings[0].Members)
	}},
}

func TestAbsentDatacentre_ExcusesOnlyVotersThatWouldBlockTheQuorum(t *testing.T) {
	for limit, change := range map[string]func(*ChosenLog){
		"the rule is majority":       func(g *ChosenLog) { g.Genesis.Rule = core.RuleMajority },
		"the datacentre has a voter": func(g *ChosenLog) { g.Configurations[0].Voters[2].Datacentre = "b" },
	} {
		c := ExceptionCase{exception.AbsentDatacentre, limit, "created for 5 voters", func(within bool) (*Violation, exception.Uses) {
			g := founded(false, "b")
			g.Genesis.Rule = core.RuleLocality
			if !within {
				change(g)
			}
			return acknowledgeOn(g, 2), g.Exceptions
		}}
		require.Empty(t, c.Verify(), limit)
	}
}

var yieldCases = []Case{
	{Flaw: "a node yields although it has committed an acknowledged update", Run: func(flawed bool) *Violation {
		old, young, ledgers := forked()
		old.NoteAcknowledged(Pick(flawed, core.Instance(2), 1))
		return CheckYield(2, ledgers[2].AcknowledgedOnlyHere(young, 0, 3))
	}},
	{Flaw: "a node yields although it has accepted an acknowledged update", Run: func(flawed bool) *Violation {
		old, young, ledgers := forked()
		old.Slots[3].Acknowledged = flawed
		return CheckYield(2, ledgers[2].AcknowledgedOnlyHere(young, 0, 2))
	}},
	{Flaw: "a history without updates stops a master", Run: func(flawed bool) *Violation {
		return CheckServingStopped(From(0, &core.Probe{}), flawed)
	}},
	{Flaw: "a node without updates stops both histories", Run: func(flawed bool) *Violation {
		return CheckStopsOthers(From(0, &core.Probe{}), flawed)
	}},
	{Flaw: "a node that has yielded sends a probe", Run: func(flawed bool) *Violation {
		return CheckSentWhenStopped(From(0, &core.Probe{}), flawed, false, true)
	}},
	{Flaw: "a node spreads the news of a recovery without updates", Run: func(flawed bool) *Violation {
		return CheckSentWhenStopped(From(0, &core.Obsolete{}), false, true, flawed)
	}},
}
