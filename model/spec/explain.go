package spec

import (
	"fmt"
	"strings"
)

// String formats the ballot as "round.member", like package core.
func (b Ballot) String() string { return fmt.Sprintf("%d.%d", b>>memberBits, b.Owner()+1) }

var phaseNames = [...]string{"follower", "candidate", "master"}

func (p Phase) String() string { return phaseNames[p] }

// explanations contains a message template for each guard that can fail in trace mode. The key is
// "Action.guard", or the guard name alone if the message applies to several actions. In the
// messages, "it" refers to the node that performs the action.
var explanations = map[string]string{ // lookup only, so map order is irrelevant
	"ballot":    "its current ballot is {own}",
	"candidate": "it is a {phase}, not a candidate",
	"decided":   "the promises do not make up for an entry that was lost to corruption",
	"elected":   "no master has been elected in that ballot",
	"epoch":     "that ballot does not belong to its current configuration",
	"switched":  "its current configuration has ended, because its commit index is {commit}",
	"free":      "its grant to ballot {grant} has not expired",
	"higher":    "it has already promised ballot {promised}",
	"master":    "it is a {phase}, not the master",
	"other":     "that ballot is its own",
	"owner":     "that ballot belongs to another node",
	"voter":     "it is not a voter, or its disk has lost data",
	"written":   "it reports a write at log position {position}, but had already synced up to position {synced}",

	"Promise.prepared": "no Prepare has been sent in that ballot",

	"BecomeMaster.quorum":    "the quorum ({quorum}) is not a majority of the voters",
	"BecomeMaster.promised":  "not every node in the quorum ({quorum}) has sent a durable promise",
	"BecomeMaster.caught-up": "a node in the quorum ({quorum}) has a commit index above its own, which is {commit}",

	"Propose.window":   "that instance is outside the pipeline window above its commit index {commit}",
	"Propose.boundary": "that instance is outside the configuration that elected it",
	"Propose.next":     "the next instance to propose is {next}",
	"Propose.again":    "the promises that elected it require re-proposing a different value at that instance",

	"Accept.proposed": "that value was not proposed for that instance in that ballot",
	"Accept.ballot":   "it has promised ballot {promised}",
	"Accept.above":    "that instance is not above its commit index {commit}",
	"Accept.once":     "it has already accepted that instance in that ballot",
	"Accept.gap":      "its log has a gap between its commit index {commit} and that instance",

	"Commit.own":    "at instance {above} it holds {held}, not one of its own ballot {own}",
	"Commit.quorum": "instance {above} has been durably accepted by {votes}, which is not a quorum",
	"Commit.agrees": "another value has been chosen at instance {above}",

	"LearnCommit.told":    "the master of that ballot has not announced that commit index",
	"LearnCommit.promise": "it has promised ballot {promised}, not that one",
	"LearnCommit.more":    "at instance {above} it holds {held}, not one of that ballot",

	"LeaseRequest.round":  "it has already requested round {round}",
	"LeaseGrant.asked":    "the master of that ballot has not requested that round",
	"LeaseGrant.ballot":   "it has promised ballot {promised}, not that one",
	"LeaseGrant.released": "the master of that ballot has released its lease",
	"LeaseHold.round":     "that round is not among its recent lease requests",
	"LeaseHold.quorum":    "that round has not been granted by a majority of the voters",

	"Read.lease":   "its lease has expired",
	"Read.barrier": "its commit index {commit} is below its read barrier {barrier}",
	"Read.linear":  "its commit index is {commit}, but a client has already seen instance {seen}",

	"StepDown.stands": "it is a follower",
	"Install.idle":    "it is a {phase}, not a follower",
	"Install.chosen":  "no node has committed that instance",
	"Restart.commit":  "the recovered commit index is below its snapshot, or higher than any node has reached",
	"Restart.epoch":   "the recovered configuration does not match the chosen membership changes",
	"Restart.disk":    "the recovered state does not match its disk, on which the durable promise was {durable}",
	"Take.idle":       "it is master",
	"Take.next":       "that instance does not directly follow its commit index {commit}",
	"Take.chosen":     "that value has not been chosen at that instance",

	"HandOver.own":          "that ballot belongs to another node",
	"HandOver.left":         "it has not left its ballot {own}",
	"HandOver.nothing-open": "it has uncommitted proposals above its commit index {commit}",
	"Release.told":          "the master of that ballot has not transferred leadership",
	"Switch.left":           "it has not left its ballot {own}",
	"Switch.reached":        "according to the chosen entries, that configuration does not decide instance {above}",
	"Drop.left":             "it is still master",
	"Drop.own":              "its grant is to ballot {grant}, which belongs to another node",
}

// Explain returns a human-readable reason why an action is not enabled. The guard argument is the
// name returned by [State.Enabled] or [State.Step].
func (s *State) Explain(act *Action, guard string, a *Args) string {
	text, known := explanations[act.Name+"."+guard]
	if !known {
		text, known = explanations[guard]
	}
	if !known {
		return guard
	}
	n := &s.nodes[a.N]
	held := "no entry"
	if e := n.log.at(n.com + 1); e.B != 0 {
		held = "an entry of ballot " + e.B.String()
	}
	return strings.NewReplacer("{own}", n.mb.String(), "{phase}", n.ph.String(), "{grant}", n.grant.String(),
		"{promised}", n.pro.String(), "{position}", fmt.Sprint(a.Pos), "{synced}", fmt.Sprint(n.synced),
		"{quorum}", a.Q.String(), "{commit}", fmt.Sprint(n.com), "{next}", fmt.Sprint(s.next(a.N)), "{above}", fmt.Sprint(n.com+1), "{held}", held, "{votes}", s.voted(n.mb, n.com+1).String(),
		"{round}", fmt.Sprint(n.lrnd), "{barrier}", fmt.Sprint(n.bar), "{seen}", fmt.Sprint(s.seen), "{durable}", n.dpro.String()).Replace(text)
}

// String returns the nodes in the set as a comma-separated list.
func (s Set) String() string {
	var names []string
	for n := 0; s>>n != 0; n++ {
		if s.Has(n) {
			names = append(names, fmt.Sprintf("n%d", n))
		}
	}
	if names == nil {
		return "no nodes"
	}
	return strings.Join(names, ", ")
}
