package diagnosis

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// NextFailure says in whole sentences what it would cost if one more voter failed.
func (c *Cluster) NextFailure() string {
	voting := c.names(c.votes)
	m := c.membership()
	spare := len(voting) - m.Needed
	switch {
	case c.master() == nil:
		return "Updates and consistent reads have stopped already. Each node that runs still serves local reads."
	case spare < 0:
		return fmt.Sprintf("Not known: a majority is %d of %d, and this node can tell of only %d that they vote.", m.Needed, m.Voters, len(voting))
	case m.Voters == 1:
		return "If " + voting[0] + " fails, nothing is served until it is back; with its disk the data is lost, unless there is a copy."
	case spare == 0:
		return "If " + listOr(voting) + " fails, updates and consistent reads stop."
	}
	if cost := c.indispensable(); cost != "" {
		return cost
	}
	return fmt.Sprintf("%s may fail, and nothing is lost. If the master does, clients wait about %s for the next.", anyVoters(spare), Duration(c.LeasePeriod))
}

func anyVoters(n int) string {
	if n == 1 {
		return "Any one voter"
	}
	return fmt.Sprintf("Any %d voters", n)
}

// indispensable says which voters the cluster can't spare although it has more than a majority; "" if none.
func (c *Cluster) indispensable() string {
	if full := c.names(func(r *Report) bool { return c.votes(r) && !r.Witness }); len(full) == 1 {
		return "If " + full[0] + " fails, updates and consistent reads stop: the other voters are witnesses."
	}
	if alone := c.names(c.aloneInDatacentre); len(alone) > 0 {
		return "If " + listOr(alone) + " fails, updates wait until it is back or its datacentre is waived."
	}
	return ""
}

// aloneInDatacentre reports whether updates need a node because it has the only vote of its datacentre.
func (c *Cluster) aloneInDatacentre(r *Report) bool {
	if c.membership().Rule != core.RuleLocality.String() || !c.votes(r) || slices.Contains(c.masterHealth().Waived, r.Datacentre) {
		return false
	}
	return len(c.names(func(o *Report) bool { return c.votes(o) && o.Datacentre == r.Datacentre })) == 1
}
