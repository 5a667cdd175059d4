package diagnosis

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// NextFailure returns a few sentences that describe the impact of one more voter failing.
func (c *Cluster) NextFailure() string {
	voting := c.names(c.ableToVote)
	m := c.membership()
	damaged := c.names(c.underRepair)
	spare := c.Tolerated()
	switch {
	case c.silent(), c.master() != nil && m.Voters == 0:
		return "Unknown."
	case c.master() == nil && (c.Local.Fenced || c.Local.Health.StoppedByCall || c.Local.Health.Diverged):
		return "Updates and reads have already stopped."
	case c.master() == nil:
		return "Updates and consistent reads have already stopped. Running nodes still serve local reads."
	case len(voting) < m.Needed:
		return fmt.Sprintf("Unknown: a majority is %d of %d, but only %d can be confirmed to vote.", m.Needed, m.Voters, len(voting))
	case m.Voters == 1:
		return "If " + voting[0] + " fails, nothing is served until it is back. If its disk fails, the data is lost unless there is a backup."
	case spare > 0:
		period := cmp.Or(c.master().leasePeriod(), c.LeasePeriod)
		return fmt.Sprintf("%s can fail without data loss. If the master fails, clients wait about %s for a new one.",
			anyVoters(spare), Duration(period))
	case len(damaged) > 0:
		return "Until " + list(damaged) + pluralize(damaged, " is", " are") + " repaired, the failure of another voter may stop updates or lose data."
	}
	var sentences []string
	for _, name := range voting {
		outage := c.outage(c.linked, name)
		alike := c.names(func(r *Report) bool { return c.ableToVote(r) && c.outage(c.linked, r.Name) == outage })
		if outage != "" && name == alike[0] {
			sentences = append(sentences, "If "+listOr(alike)+" fails, "+outage+".")
		}
	}
	return cmp.Or(strings.Join(sentences, " "), "Unknown.")
}

func anyVoters(n int) string {
	if n == 1 {
		return "Any one voter"
	}
	return fmt.Sprintf("Any %d voters", n)
}

func (c *Cluster) underRepair(r *Report) bool { return c.ableToVote(r) && r.Health().Repair != "" }

// Tolerated returns how many arbitrary voters can fail without stopping updates, or -1 if they cannot be committed
// now. It does not rely on voters that are repairing a file.
func (c *Cluster) Tolerated() int {
	sound := c.names(func(r *Report) bool { return c.ableToVote(r) && !c.underRepair(r) })
	return c.tolerated(sound, c.names(c.underRepair), maxTolerated)
}

// Critical returns the voters whose failure would stop updates because of the current faults. It omits the
// voters that even a healthy cluster requires.
func (c *Cluster) Critical() []string {
	return c.names(func(r *Report) bool {
		return c.ableToVote(r) && c.outage(c.linked, r.Name) != "" && c.outage(intact, r.Name) == ""
	})
}

// ErrRequired is wrapped by an error of CanStop that waiting cannot resolve. Its text is the next step.
var ErrRequired = errors.New("restart the node when clients can tolerate the downtime")

// ErrNoResponse is wrapped by the error of CanStop for another voter that did not respond.
var ErrNoResponse = errors.New("does not respond")

// CanStop returns nil if the named node can be stopped without an outage, and otherwise the reason. It also requires
// that all other voters vote, have intact files, and have applied the given instance. A rolling restart thus waits
// for the previous node, even if the cluster could do without it.
func (c *Cluster) CanStop(name string, applied uint64) error {
	m := c.membership()
	switch outage := c.outage(intact, name); {
	case outage == "" || m.Voters == 0 || !m.Serving || m.Changing:
	case m.Voters == 1:
		return fmt.Errorf("it is the only voter. Next: %w", ErrRequired)
	case outage == noMajority:
		return fmt.Errorf("a majority is %d of the %d voters. Next: %w", m.Needed, m.Voters, ErrRequired)
	default:
		return fmt.Errorf("without it, %s. Next: %w", outage, ErrRequired)
	}
	for _, r := range c.filter(func(r *Report) bool { return r.Voter && r.Name != name || c.silent() }) {
		switch h := r.Health(); {
		case h == nil:
			return fmt.Errorf("%s %w (%s)", r.Name, ErrNoResponse, r.Failure)
		case !c.ableToVote(r) || !r.Response.Find(r.Name).Votes:
			return fmt.Errorf("%s is running, but does not vote at the moment", r.Name)
		case h.Damaged || h.LostFile:
			return fmt.Errorf("%s has a damaged or missing file, which is not repaired yet", r.Name)
		case h.Applied < applied:
			return fmt.Errorf("%s is %d instances behind the master", r.Name, applied-h.Applied)
		}
	}
	switch outage := c.outage(c.linked, name); {
	case !m.Serving || m.Voters == 0:
		return errors.New("no master has reported the members")
	case m.Changing:
		return errors.New("a membership change is in progress")
	case outage != "":
		return errors.New("without it, " + outage)
	}
	return nil
}
