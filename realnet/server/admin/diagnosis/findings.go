package diagnosis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// Severity indicates how urgent a finding is.
type Severity int

// The severities, in ascending order.
const (
	Healthy  Severity = iota
	Notice            // resolves by itself, or results from planned maintenance
	Warning           // clients are still served, but an operator should act
	Critical          // client requests fail, or data is at risk
)

// String returns the severity in lower case.
func (s Severity) String() string { return [...]string{"healthy", "notice", "warning", "critical"}[s] }

// MarshalText returns the same text as String.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// A Finding describes one problem in the cluster, or states that the cluster is healthy.
type Finding struct {
	Severity Severity `json:"severity"`
	Summary  string   `json:"summary"`        // one sentence without the final period
	Next     string   `json:"next,omitempty"` // next step for the operator, may be empty
	// Commands lists the commands that Next names, for the way in which the affected nodes were started. They may be
	// alternatives, and Next states their conditions. A word in capitals stands for a value that the operator supplies.
	Commands []string `json:"commands,omitempty"`
	Nodes    []string `json:"nodes,omitempty"` // names of the affected nodes
}

// String returns the finding as one line.
func (f Finding) String() string { return f.Format(" ") }

// Format returns the finding as text, with the separator before the next step.
func (f Finding) Format(separator string) string {
	if f.Next == "" {
		return f.Summary + "."
	}
	return f.Summary + "." + separator + "Next: " + f.Next
}

// A finding is a Finding whose step still has its forms for both ways of starting a node.
type finding struct {
	Severity Severity
	Summary  string
	Next     remedy.Step
	Nodes    []string
}

// describe takes the summary and the step from a message.
func (f *finding) describe(m remedy.Message) {
	f.Summary = m.Problem
	f.Next = m.Next
}

// A check examines a cluster for one kind of problem and returns its findings.
type check func(c *Cluster) []finding

// checks lists all checks. Findings of equal severity are shown in this order, which puts causes
// before their effects.
var checks = []check{
	awaitedVoters, conflicts, yieldedHistories, otherClusters,
	differingStores, eachHealth(repairing), noMaster, awaitedDatacentres, eachHealth(diskLow),
	eachHealth(sizeExceeded),
	eachHealth(incidents), reported(Critical, fenced),
	reported(Warning, refusedByTLS), eachHealth(hanging), idleStandby, unresponsiveNodes, withoutVotes,
	brokenLinks, unreachableNodes, detachedLearners, eachHealth(damaged),
	eachHealth(diskNearlyFull), reported(Warning, backupProblem), eachHealth(backupTrouble), partialBackup,
	eachHealth(tooLarge), reported(Warning, otherProblems), reported(Warning, waiting),
	unfinishedLoads, membershipChange, reservations, eachHealth(behind), waivedDatacentres,
	mixedVersions, mixedLeasePeriods, reported(Notice, differences), reported(Notice, hold),
}

// Findings returns the cluster's problems, most severe first. If there are none, it returns a
// single finding with severity Healthy.
func (c *Cluster) Findings() []Finding {
	var found []finding
	for _, check := range checks {
		found = append(found, check(c)...)
	}
	found = append(found, c.unexplainedChecks(found)...)
	if len(found) == 0 {
		return []Finding{c.healthyFinding()}
	}
	var all []Finding
	for _, f := range found {
		// The step concerns the first affected node, or else the cluster of the local node.
		next := f.Next.For(c.usesEtcdFlags(cmp.Or(cmp.Or(f.Nodes...), c.Local.Source)))
		all = append(all, Finding{f.Severity, f.Summary, next.Text, next.Commands, f.Nodes})
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.Severity, a.Severity) })
	return all
}

// usesEtcdFlags reports whether a node was started with etcd's flags. The membership lacks the ports of a node that has
// not started yet, was removed or belongs to another cluster. Such a node is assumed to resemble the members.
func (c *Cluster) usesEtcdFlags(name string) bool {
	if m := c.Local.Find(name); m != nil && m.ClientPort != 0 {
		return m.UsesEtcdFlags()
	}
	return slices.ContainsFunc(c.Local.Members, func(m clusterinfo.Member) bool { return m.UsesEtcdFlags() })
}

// healthyFinding returns the finding for a cluster without problems. The cluster must have a
// master.
func (c *Cluster) healthyFinding() Finding {
	if n := c.membership().Voters; n > 1 {
		return Finding{Summary: fmt.Sprintf("The cluster is healthy: %s is master, and %d of %d voters can vote", c.master().Name, len(c.names(c.Votes)), n)}
	}
	return Finding{Summary: fmt.Sprintf("The cluster is healthy: %s is master and the only voter", c.master().Name)}
}

func reservations(c *Cluster) (findings []finding) {
	for _, r := range c.membership().Reservations {
		findings = append(findings, finding{
			Severity: Notice,
			Summary:  "Member " + r.Name + " was added and has " + r.Note,
			Next:     remedy.Do("start it with an empty data directory, or run %s", removeMember(r.Name)),
		})
	}
	return findings
}

func unfinishedLoads(c *Cluster) (findings []finding) {
	for _, l := range c.masterHealth().Loads {
		f := finding{Severity: Notice, Summary: "The " + l.String(), Next: l.Advice()}
		if l.Stalled {
			f.Severity = Warning
		}
		findings = append(findings, f)
	}
	return findings
}

func removeMember(name string) remedy.Step { return remedy.Command("arakoon member remove %s", name) }

func nodeStatus(name string) remedy.Step { return remedy.Command("arakoon status %s", name) }
