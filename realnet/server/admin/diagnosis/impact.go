package diagnosis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// NextFailure returns one or two sentences that describe the impact of one more voter failing.
func (c *Cluster) NextFailure() string {
	voting := c.names(c.Votes)
	m := c.membership()
	spare := len(voting) - m.Needed
	damaged := c.names(func(r *Report) bool { return c.Votes(r) && r.Health().Repair != "" })
	switch {
	case c.silent(), c.master() != nil && m.Voters == 0:
		return "Unknown."
	case c.master() == nil && c.Local.Fenced:
		return "Updates and reads have already stopped."
	case c.master() == nil:
		return "Updates and consistent reads have already stopped. Running nodes still serve local reads."
	case spare < 0:
		return fmt.Sprintf("Unknown: a majority is %d of %d, but only %d can be confirmed to vote.", m.Needed, m.Voters, len(voting))
	case m.Voters == 1:
		return "If " + voting[0] + " fails, nothing is served until it is back. If its disk fails, the data is lost unless there is a backup."
	case len(damaged) > 0 && len(voting)-len(damaged) <= m.Needed:
		return "Until " + list(damaged) + pluralize(damaged, " is", " are") + " repaired, the failure of another voter may stop updates or lose data."
	case spare == 0:
		return "If " + listOr(voting) + " fails, updates and consistent reads stop."
	}
	spare -= len(damaged)
	if cost := c.indispensable(); cost != "" {
		return cost
	}
	period := cmp.Or(c.master().leasePeriod(), c.LeasePeriod)
	return fmt.Sprintf("%s can fail without data loss. If the master fails, clients wait about %s for a new one.", anyVoters(spare), Duration(period))
}

func anyVoters(n int) string {
	if n == 1 {
		return "Any one voter"
	}
	return fmt.Sprintf("Any %d voters", n)
}

// indispensable describes the voters whose failure would stop updates even though a majority would
// remain. It returns "" if there are none.
func (c *Cluster) indispensable() string {
	if forced := c.membership().File.Master; forced != "" {
		return "If " + forced + " fails, updates and consistent reads stop: the option master allows no other master."
	}
	if full := c.names(func(r *Report) bool { return c.Votes(r) && !r.Witness }); len(full) == 1 {
		return "If " + full[0] + " fails, updates and consistent reads stop: the other voters are witnesses."
	}
	if alone := c.names(c.aloneInDatacentre); len(alone) > 0 {
		return "If " + listOr(alone) + " fails, updates wait until it is back or its datacentre is waived."
	}
	return ""
}

// aloneInDatacentre reports whether the node is the only available voter in a datacentre that must
// acknowledge every update. If such a node fails, updates stop.
func (c *Cluster) aloneInDatacentre(r *Report) bool {
	if c.membership().Rule != core.RuleLocality.String() || !c.Votes(r) || slices.Contains(c.masterHealth().Waived, r.Datacentre) {
		return false
	}
	return len(c.names(func(o *Report) bool { return c.Votes(o) && o.Datacentre == r.Datacentre })) == 1
}
