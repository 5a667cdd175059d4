package refine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// actionDescriptions contains the message template that describes each type of event in failure
// reports.
var actionDescriptions = [...]string{
	core.ActStart: "started an election in ballot {ballot}", core.ActPromise: "promised ballot {ballot}",
	core.ActMaster: "became master in ballot {ballot}", core.ActPropose: "proposed instance {instance} in ballot {ballot}",
	core.ActAccept: "accepted instance {instance} in ballot {ballot}", core.ActSync: "synced its log",
	core.ActCommit: "committed instance {instance} as master in ballot {ballot}",
	core.ActLearn:  "advanced its commit index to {instance} in ballot {ballot}", core.ActCatchUp: "caught up",
	core.ActLeaseReq: "requested lease round {round} in ballot {ballot}", core.ActGrant: "granted lease round {round} of ballot {ballot}",
	core.ActHold: "acquired a lease from round {round} in ballot {ballot}", core.ActStepDown: "left ballot {ballot}",
	core.ActGenesis: "created a genesis", core.ActAdopt: "adopted a genesis", core.ActRestart: "restarted",
	core.ActInstall: "installed a snapshot through instance {instance}", core.ActRelease: "dropped its grant to ballot {ballot}",
	core.ActHandOver: "transferred leadership from ballot {ballot}", core.ActSetting: "applied a cluster setting", core.ActFollow: "followed the master of ballot {ballot}",
	core.ActTake: "copied chosen instance {instance} (ballot {ballot}) from another node",
	core.ActHeld: "recovered an entry from its disk", core.ActDrop: "dropped its grant to itself",
	core.ActSwitch:     "entered the configuration that starts at instance {instance}",
	core.ActSalvage:    "read instance {instance} (ballot {ballot}) from its corrupt log as chosen",
	core.ActSendLoss:   "reported the loss of chosen instance {instance} with a ballot of at most {ballot}",
	core.ActHearLoss:   "identified its entry for instance {instance} as chosen after a peer's loss with the bound {ballot}",
	core.ActMend:       "stored chosen instance {instance} with ballot {ballot} of the lost entry",
	core.ActHeal:       "treated a lost batch as empty above instance {instance} after the barrier of ballot {ballot}",
	core.ActAwaitIndex: "made a read wait for read index request {round}", core.ActAskIndex: "sent read index request {round}",
	core.ActAnswerIndex:     "responded to read index request {round} with instance {instance}",
	core.ActAwaitVoters:     "made read index request {round} of a peer wait for its own next request",
	core.ActConfirm:         "confirmed ballot {ballot} for request {round}",
	core.ActAnswerConfirmed: "responded to the confirmed request {round} with instance {instance}",
	core.ActUseIndex:        "served a read that waited for request {round} with the read index {instance}",
}

var refusalNames = map[core.Refusal]string{
	core.RefusedPromised: "already-promised", core.RefusedGrant: "lease-granted", core.RefusedQuarantine: "quarantine",
	core.RefusedNotVoter: "not-a-voter", core.RefusedDamaged: "log-damaged", core.RefusedForgotten: "disk-rolled-back",
}

// DescribeRefusal returns the name that traces and counterexamples use for the reason in a Nack.
func DescribeRefusal(reason core.Refusal) string {
	return cmp.Or(refusalNames[reason], strconv.Itoa(int(reason)))
}

// DescribeUnsynced lists the writes that the seat has appended to its log and not yet synced.
func (r *Run) DescribeUnsynced(at core.Seat) string {
	var writes []string
	for _, w := range r.seats[at].pending {
		if w.instance == 0 {
			writes = append(writes, fmt.Sprintf("promise %v with lease period %v", coreBallot(w.ballot), time.Duration(w.period)))
		} else {
			writes = append(writes, fmt.Sprintf("instance %d in ballot %v", w.instance, coreBallot(w.ballot)))
		}
	}
	return cmp.Or(listLines(writes, "", ", "), "nothing")
}

func describeEvent(e *core.Event) string {
	return strings.NewReplacer("{ballot}", e.Ballot.String(), "{instance}", strconv.FormatUint(uint64(e.Instance), 10),
		"{round}", strconv.FormatUint(e.Round, 10)).Replace(actionDescriptions[e.Action])
}

// describeRestart describes a restart. found is as for [Run.Restart].
func describeRestart(found []core.Event) string {
	return fmt.Sprintf("restarted with promised ballot %v, commit index %d and %d entries above it",
		found[0].Promised, found[0].Commit, len(found)-1)
}

// violation is a guard that is false, with the values that make it false.
type violation struct {
	rule   *proved.Rule
	values proved.Explanation
	// excluded, if not nil, is the reason why a voter is missing from the quorum of the step.
	excluded *violation
}

// explain returns the message for a step that violates a rule. did describes the step.
//
// If the quorum is too small, the message begins with the reason why a voter does not count, because that names the
// node and the value.
func (r *Run) explain(at core.Seat, did string, v *violation) string {
	reason := v.rule.Citation() + describeValues(&v.values)
	if v.excluded != nil {
		reason = v.excluded.rule.Citation() + describeValues(&v.excluded.values) +
			"\nCounting only the other voters violates " + v.rule.Citation() +
			describeValues(&proved.Explanation{Unmet: v.values.Unmet})
	}
	return fmt.Sprintf("n%d %s, which violates %s\nIn the spec, n%d is %s.\n%s",
		at, did, reason, at, r.describeNode(r.seats[at].node), v.rule.ActionDoc())
}

// maxListed limits the comparisons and the facts in a message, because a formula can range over the whole log.
const maxListed = 8

// describeValues returns the text that follows the statement of a rule: the comparisons, and a line for each fact.
// The first line gets the first comparison that involves a variable of a node, because the others only
// select the cases to which the rule applies.
func describeValues(x *proved.Explanation) string {
	facts := listLines(x.Facts, "\n  ", "\n  ")
	if len(x.Unmet) == 0 {
		return facts
	}
	first := max(0, slices.IndexFunc(x.Unmet, func(comparison string) bool { return strings.Contains(comparison, "[") }))
	others := slices.Delete(slices.Clone(x.Unmet), first, first+1)
	return "; " + x.Unmet[first] + listLines(others, "\nor ", "\nor ") + facts
}

func listLines(lines []string, prefix, separator string) string {
	if len(lines) == 0 {
		return ""
	}
	if len(lines) > maxListed {
		lines = append(lines[:maxListed:maxListed], fmt.Sprintf("(%d more)", len(lines)-maxListed))
	}
	return prefix + strings.Join(lines, separator)
}

// format returns a value of the specification in the notation of traces. See [proved.Explanation].
func (r *Run) format(sort string, value any) string {
	var members []string
	switch v := value.(type) {
	case int64:
		return r.formatNumber(sort, v)
	case proved.NodeSet:
		for n := range v.All() {
			members = append(members, r.nodeName(n))
		}
	case []proved.NodeSet:
		for _, set := range v {
			members = append(members, r.format("", set))
		}
	default:
		return fmt.Sprint(value)
	}
	return "{" + strings.Join(members, ", ") + "}"
}

func (r *Run) formatNumber(sort string, number int64) string {
	switch {
	case sort == "Node":
		return r.nodeName(number)
	case sort == "Ballot":
		return coreBallot(number).String()
	case sort == "Member":
		return fmt.Sprintf("member ID %d", number)
	case sort == "Time":
		return time.Duration(number).String()
	case sort == "Process":
		return fmt.Sprintf("process %08x", uint32(number))
	case sort == "Value" && number != 0:
		return r.valueName(uint64(number))
	default:
		return strconv.FormatInt(number, 10)
	}
}

func (r *Run) valueName(hash uint64) string {
	name := fmt.Sprintf("value %08x", uint32(hash))
	if r.describeValue == nil {
		return name
	}
	return cmp.Or(r.describeValue(hash), name)
}

func (r *Run) nodeName(n proved.Node) string {
	if n == nobody {
		return "nobody"
	}
	if k := slices.IndexFunc(r.seats, func(s seat) bool { return s.node == n }); k >= 0 {
		return fmt.Sprintf("n%d", k)
	}
	return fmt.Sprintf("former disk %d", n)
}

func (r *Run) describeNode(n proved.Node) string {
	role := core.RoleFollower
	switch {
	case r.spec.Master.At(n):
		role = core.RoleMaster
	case r.spec.Candidate.At(n):
		role = core.RoleCandidate
	}
	return fmt.Sprintf("a %v with promised ballot %v and commit index %d", role, coreBallot(r.spec.Promised.At(n)), r.spec.Commit.At(n))
}
