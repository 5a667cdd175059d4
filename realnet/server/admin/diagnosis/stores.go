package diagnosis

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// differingStores reports a dispute about digests that has stopped the cluster, with one finding for each group
// of voters that have the same dissenters. It needs no digests, which most callers may not see. While a master
// serves, its majority decides the dispute, so no operator must be advised to replace the stores of that majority.
func differingStores(c *Cluster) []finding {
	dissenters, groups := c.Collect(func(m *clusterinfo.Membership) []string { return []string{list(m.Health.Dissenters)} })
	if len(dissenters) == 0 || c.master() != nil {
		return eachHealth(diverged)(c)
	}
	all := []finding{{Severity: Critical, Next: advice.ChooseStore,
		Summary: "The stores of the voters differ, and no majority confirms one of them"}}
	for _, names := range dissenters {
		all = append(all, c.storeGroup(groups[names], names))
	}
	return all
}

// storeGroup describes the voters whose stores differ from those of the same dissenters.
func (c *Cluster) storeGroup(group []string, dissenters string) finding {
	summary := fmt.Sprintf("The %s of %s %s from the data of %s", pluralize(group, "store", "stores"), list(group),
		pluralize(group, "differs", "agree as far as they have been compared, and differ"), dissenters)
	copies := c.names(func(r *Report) bool { return slices.Contains(group, r.Name) && r.Health().UnverifiedCopy })
	if len(copies) > 0 {
		summary += ". " + list(copies) + pluralize(copies, " holds", " each hold") +
			" an unconfirmed copy of another store, which is no evidence that the data is correct"
	}
	others := c.names(func(r *Report) bool { return r.Voter && !slices.Contains(group, r.Name) })
	next := remedy.Do("to keep this data, stop %s, move only %s to a safe place, and then start %[1]s again",
		list(others), pluralize(others, "its store file (*.db)", "their store files (*.db)"))
	if down := c.names(func(r *Report) bool { return r.Voter && r.Response == nil }); len(down) > 0 {
		next = remedy.Do("first start %s, which may hold the only correct data. Afterwards, %s", list(down), next)
	}
	return finding{Critical, summary, next, group}
}
