package refine

import (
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
	core.ActAwaitIndex: "made a read wait for read index request {round}", core.ActAskIndex: "sent read index request {round}",
	core.ActAnswerIndex:     "responded to read index request {round} with instance {instance}",
	core.ActAwaitVoters:     "made read index request {round} of a peer wait for its own next request",
	core.ActConfirm:         "confirmed ballot {ballot} for request {round}",
	core.ActAnswerConfirmed: "responded to the confirmed request {round} with instance {instance}",
	core.ActUseIndex:        "served a read that waited for request {round} with the read index {instance}",
}

func describeEvent(e *core.Event) string {
	return strings.NewReplacer("{ballot}", e.Ballot.String(), "{instance}", strconv.FormatUint(uint64(e.Instance), 10),
		"{round}", strconv.FormatUint(e.Round, 10)).Replace(actionDescriptions[e.Action])
}

// describeRestart describes a restart that violates the given rule. found is as for [Run.Restart].
func (r *Run) describeRestart(step *proved.Restart, found []core.Event, rule *proved.Rule) string {
	if slices.Contains(rule.Names, "quarantine-skipped") {
		required := (26*step.T + 24) / 25 // see Outlasts in the specification
		return fmt.Sprintf("restarted with a quarantine of %v, but its lease period of %v requires %v",
			time.Duration(step.End-r.spec.Clock.At(step.N)), time.Duration(step.T), time.Duration(required))
	}
	return fmt.Sprintf("restarted with promised ballot %v, commit index %d and %d entries above it",
		found[0].Promised, found[0].Commit, len(found)-1)
}

// explain returns the message for a step that violates a rule. did describes the step.
func (r *Run) explain(at core.Seat, did string, rule *proved.Rule) string {
	n := r.seats[at].node
	return fmt.Sprintf("n%d %s. Spec action %s is not enabled, because this guard is false: %q (rule %s). In the spec, n%d is %s. "+
		"Its synced promise is %v, and its last grant is to ballot %v",
		at, did, rule.Action, rule.Text, strings.Join(rule.Names, ", "), at, r.describeNode(n),
		coreBallot(r.spec.DiskPromise.At(n)), coreBallot(r.spec.Grant.At(n)))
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
