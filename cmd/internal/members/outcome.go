package members

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// inEffect reports whether the membership ms already reflects the request o.
func inEffect(o *core.MemberRequest, ms *clusterinfo.Membership) bool {
	switch m := ms.Find(o.Node.Name); o.Op {
	case core.MemberOpRemove:
		return m == nil
	case core.MemberOpAddLearner:
		return m != nil
	default:
		return m != nil && m.Voter && !m.Joining && (o.Old == o.Node.Name || ms.Find(o.Old) == nil)
	}
}

// inProgress reports whether the request o is in the log but not yet complete. The cluster finishes
// such a request without further action by the client.
func inProgress(o *core.MemberRequest, ms *clusterinfo.Membership) bool {
	m := ms.Find(o.Node.Name)
	old := ms.Find(o.Old)
	switch {
	case m == nil || o.Op == core.MemberOpAddLearner:
		return false
	case o.Op == core.MemberOpRemove:
		return m.Leaving
	default:
		return m.Joining && (o.Old == "" || old != nil && old.Leaving)
	}
}

// UnfinishedError is the error returned when the command stops waiting for a membership request that the
// cluster may still complete.
type UnfinishedError struct {
	Request    core.MemberRequest
	WaitingFor string // most recently reported reason for waiting
	Cause      error
}

// Error describes the state of the request and how to resume or cancel it.
func (u *UnfinishedError) Error() string {
	name := u.Request.Node.Name
	text := fmt.Sprintf("%v: the change is not complete", u.Cause)
	if u.WaitingFor != "" {
		text += fmt.Sprintf(" (%s: %s)", name, u.WaitingFor)
	}
	text += ". If the change is in the log, the cluster will complete it automatically, so do not shut down any machine. Next: arakoon status, or repeat this command to keep waiting"
	if u.Request.Op == core.MemberOpAdd || u.Request.Op == core.MemberOpReplace {
		text += ". While " + name + " is a learner, arakoon member remove " + name + " cancels the change"
	}
	return text
}

// Count returns a one-line summary of the number of active voters and the quorum size.
func Count(ms *clusterinfo.Membership) string {
	votes := 0
	for i := range ms.Members {
		if ms.Members[i].Votes {
			votes++
		}
	}
	return fmt.Sprintf("%d of %d vote, a majority is %d", votes, ms.Voters, ms.Needed)
}

// Outcome describes the effect of a completed request, one sentence per element. The arguments was
// and is are the memberships before and after the change.
func Outcome(o *core.MemberRequest, was, is *clusterinfo.Membership) []string {
	name := o.Node.Name
	since := fmt.Sprintf("since instance %d: a majority is %d of %d", is.Epoch, is.Needed, is.Voters)
	lines := []string{name + " votes " + since}
	off := o.Old
	switch m := was.Find(name); {
	case o.Op == core.MemberOpAddLearner:
		return []string{name + " is a learner: it replicates the log, and becomes a voter after arakoon member promote " + name}
	case o.Op == core.MemberOpRemove && m != nil && m.Voter:
		lines = []string{name + " no longer votes " + since}
		off = name
	case o.Op == core.MemberOpRemove:
		lines = []string{name + " is no longer a learner"}
		off = name
	}
	if is.Rule == core.RuleLocality.String() {
		lines = slices.Concat(lines, onlyIn(was, is, "%s no longer has a voter: updates do not wait for this datacentre"),
			onlyIn(is, was, "%s now has a voter: updates wait for this datacentre"))
	}
	if o.Op == core.MemberOpRemove && is.Voters < min(was.Voters, 3) {
		lines = append(lines, "with fewer than three voters, any failure stops the cluster, and a lost disk stops it permanently. "+
			"Next: "+advice.Option("arakoon member add", "etcdctl member add").For(is.Members[0].UsesEtcdFlags()).Text)
	}
	if off != "" && is.Find(off) == nil {
		lines = append(lines, off+" may be switched off")
	}
	return lines
}

// onlyIn returns a line of text for each voter in membership a whose datacentre has no voter in
// membership b.
func onlyIn(a, b *clusterinfo.Membership, format string) (lines []string) {
	for _, m := range a.Members {
		if m.Voter && !slices.ContainsFunc(b.Members, func(o clusterinfo.Member) bool { return o.Voter && o.Datacentre == m.Datacentre }) {
			lines = append(lines, fmt.Sprintf(format, m.Datacentre))
		}
	}
	return lines
}
