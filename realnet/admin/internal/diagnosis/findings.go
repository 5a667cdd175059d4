package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
)

// Severity says how urgent a finding is.
type Severity int

// The severities, in ascending order.
const (
	Well     Severity = iota
	Notice            // it passes by itself, or is part of an operator's work
	Warning           // clients are served, and an operator should act
	Critical          // clients are refused, or data is in danger
)

// String returns the severity in lower case.
func (s Severity) String() string { return [...]string{"well", "notice", "warning", "critical"}[s] }

// Finding is one thing that is wrong, or that nothing is.
type Finding struct {
	Severity Severity
	What     string   // a sentence without its full stop
	Next     string   // the next step; may be empty
	Nodes    []string // that it is about
}

// String returns the finding as one line.
func (f Finding) String() string {
	if f.Next == "" {
		return f.What + "."
	}
	return f.What + ". Next: " + f.Next
}

// check returns its findings about a cluster.
type check func(c *Cluster) []Finding

// checks are in the order in which findings of equal severity are shown: a cause before its effects.
var checks = []check{
	eachHealth(diverged), noMaster, awaitedDatacentres, eachHealth(lostFile), eachHealth(diskLow),
	refusedByTLS, eachHealth(hanging), silentNodes, eachHealth(withoutVote), unreachableNodes, eachHealth(damaged),
	eachHealth(diskNearlyFull), certificates, eachHealth(waiting),
	changeOfMembers, eachHealth(behind), waivedDatacentres, mixedVersions,
}

// Findings returns what is wrong, the worst first; or else one finding that says that all is well.
func (c *Cluster) Findings() []Finding {
	var all []Finding
	for _, check := range checks {
		all = append(all, check(c)...)
	}
	if len(all) == 0 {
		return []Finding{c.allWell()}
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.Severity, a.Severity) })
	return all
}

// allWell needs a master, which noMaster has checked.
func (c *Cluster) allWell() Finding {
	if n := c.membership().Voters; n > 1 {
		return Finding{What: fmt.Sprintf("All is well: %s is master, and %d of %d voters vote", c.master().Name, len(c.names(c.votes)), n)}
	}
	return Finding{What: fmt.Sprintf("All is well: %s is master, and the only voter", c.master().Name)}
}
