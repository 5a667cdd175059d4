package members

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// inForce reports whether the members are what an order asks for.
func inForce(o *core.MemberRequest, ms *client.Membership) bool {
	switch m := ms.Find(o.Node.Name); o.Op {
	case core.MemberOpRemove:
		return m == nil
	case core.MemberOpAddLearner:
		return m != nil
	default:
		return m != nil && m.Voter && !m.Joining && (o.Old == o.Node.Name || ms.Find(o.Old) == nil)
	}
}

// underWay reports whether the log has an order, and the cluster will finish it by itself.
func underWay(o *core.MemberRequest, ms *client.Membership) bool {
	m, old := ms.Find(o.Node.Name), ms.Find(o.Old)
	switch {
	case m == nil || o.Op == core.MemberOpAddLearner:
		return false
	case o.Op == core.MemberOpRemove:
		return m.Leaving
	default:
		return m.Joining && (o.Old == "" || old != nil && old.Leaving)
	}
}

// Unfinished is an order that the command no longer waits for, and that may still be carried out.
type Unfinished struct {
	Order      core.MemberRequest
	WaitingFor string // for what, as last heard
	Cause      error
}

// Error says what is left, and how to go on or back.
func (u *Unfinished) Error() string {
	name := u.Order.Node.Name
	text := fmt.Sprintf("%v: the change is not done", u.Cause)
	if u.WaitingFor != "" {
		text += fmt.Sprintf(" (%s: %s)", name, u.WaitingFor)
	}
	text += ". If the log has it, the cluster finishes it by itself: switch no machine off. Next: arakoon member ls; the same command waits again"
	if u.Order.Op == core.MemberOpAdd || u.Order.Op == core.MemberOpReplace {
		text += "; while " + name + " is a learner, arakoon member remove " + name + " takes it back"
	}
	return text
}

// Count says how many vote.
func Count(ms *client.Membership) string {
	votes := 0
	for i := range ms.Members {
		if ms.Members[i].Votes {
			votes++
		}
	}
	return fmt.Sprintf("%d of %d vote, a majority is %d", votes, ms.Voters, ms.Needed)
}

// Outcome says what an order that is done has changed, a sentence per line.
func Outcome(o *core.MemberRequest, was, is *client.Membership) []string {
	name := o.Node.Name
	since := fmt.Sprintf("since instance %d: a majority is %d of %d", is.Epoch, is.Needed, is.Voters)
	lines := []string{name + " votes " + since}
	off := o.Old
	switch m := was.Find(name); {
	case o.Op == core.MemberOpAddLearner:
		return []string{name + " is a learner: it follows the log, and votes after arakoon member promote " + name}
	case o.Op == core.MemberOpRemove && m != nil && m.Voter:
		lines = []string{name + " votes no more " + since}
		off = name
	case o.Op == core.MemberOpRemove:
		lines = []string{name + " is no learner any more"}
		off = name
	}
	if is.Rule == core.RuleLocality.String() {
		lines = slices.Concat(lines, onlyIn(was, is, "no voter is in %s any more: updates don't wait for it"),
			onlyIn(is, was, "%s counts from now on: updates wait for it"))
	}
	if o.Op == core.MemberOpRemove && is.Voters < min(was.Voters, 3) {
		lines = append(lines, "with fewer than three voters any failure stops the cluster, and a lost disk ends it: arakoon member add")
	}
	if off != "" && is.Find(off) == nil {
		lines = append(lines, off+" may be switched off")
	}
	return lines
}

// onlyIn has a sentence for each datacentre that has a voter in a, and none in b.
func onlyIn(a, b *client.Membership, format string) (lines []string) {
	for _, m := range a.Members {
		if m.Voter && !slices.ContainsFunc(b.Members, func(o client.Member) bool { return o.Voter && o.Datacentre == m.Datacentre }) {
			lines = append(lines, fmt.Sprintf(format, m.Datacentre))
		}
	}
	return lines
}
