package diagnosis

// State summarizes the condition of a cluster. Its values appear in JSON output, and must not change.
type State string

// The states of a cluster.
const (
	StateHealthy     State = "healthy"     // no finding is more severe than a notice
	StateDegraded    State = "degraded"    // a master serves, but the cluster needs attention
	StateSplit       State = "split"       // a master serves, but another cluster may accept updates too
	StateUnavailable State = "unavailable" // there is no master, or updates wait for a datacentre
	StateUnreachable State = "unreachable" // there may be a master, but it does not respond to the caller
)

// A Verdict states what is wrong with a cluster, what to do, and which failures the cluster tolerates.
type Verdict struct {
	State     State     `json:"state"`
	Findings  []Finding `json:"findings"` // most severe first, never empty
	Tolerance string    `json:"fault_tolerance"`
}

// Verdict runs all checks.
func (c *Cluster) Verdict() Verdict {
	v := Verdict{State: StateHealthy, Findings: c.Findings(), Tolerance: c.NextFailure()}
	switch master := c.master(); {
	case c.silent(), master != nil && master.Response == nil:
		v.State = StateUnreachable
	case master == nil, len(c.masterHealth().Awaited) > 0:
		v.State = StateUnavailable
	case len(otherClusters(c)) > 0:
		v.State = StateSplit
	case v.Findings[0].Severity >= Warning:
		v.State = StateDegraded
	}
	return v
}
