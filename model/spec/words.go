package spec

import (
	"fmt"
	"strings"
)

// String shows a ballot as the core does: its round, and the number of its owner.
func (b Ballot) String() string { return fmt.Sprintf("%d.%d", b>>memberBits, b.Owner()+1) }

var phaseNames = [...]string{"follower", "candidate", "master"}

func (p Phase) String() string { return phaseNames[p] }

// against says what a guard of runs finds where it forbids an action: by its name, or by
// action and name where that means something else. "It" is the node that acts.
var against = map[string]string{ // looked up, never ranged over
	"ballot":    "the ballot of its own is {own}",
	"candidate": "it is a {phase}, no candidate",
	"elected":   "nobody has become master in that ballot",
	"epoch":     "that ballot belongs to another configuration than the one that it is in",
	"switched":  "its commit index is {commit}: the configuration that it is in has ended",
	"free":      "its grant to ballot {grant} has not ended",
	"higher":    "it has promised ballot {promised} already",
	"master":    "it is a {phase}, no master",
	"other":     "that ballot is its own",
	"owner":     "that ballot belongs to another node",
	"voter":     "it has no vote: it is no voter, or its disk has lost something",
	"written":   "it says that it wrote that at position {position} of its log, and had synced as far as {synced} before",

	"Promise.prepared": "nobody has sent a Prepare in that ballot",

	"BecomeMaster.quorum":    "{quorum} are no majority of the voters",
	"BecomeMaster.promised":  "not all of {quorum} have sent it a promise from a durable log",
	"BecomeMaster.caught-up": "its commit index is {commit}, and one of {quorum} knows of more that is chosen",

	"Propose.window":   "its commit index is {commit}: that is further ahead than a master may propose",
	"Propose.boundary": "other voters decide that instance than those that elected it",
	"Propose.next":     "instance {next} is its next one",
	"Propose.again":    "the promises that made it master hold another value there, which it must propose again",

	"Accept.proposed": "nobody has proposed that value there in that ballot",
	"Accept.ballot":   "it has promised ballot {promised}",
	"Accept.above":    "its commit index is {commit}: what is chosen is not accepted again",
	"Accept.once":     "it has accepted an entry of that ballot there already",
	"Accept.gap":      "it holds nothing at an instance between its commit index {commit} and that one",

	"Commit.own":    "at instance {above} it holds {held}, not one of its own ballot {own}",
	"Commit.quorum": "its proposal of instance {above} has been accepted durably by {votes}: no quorum",
	"Commit.agrees": "another value has been chosen at instance {above}",

	"LearnCommit.told":    "the master of that ballot has not said that as much is chosen",
	"LearnCommit.promise": "it has promised ballot {promised}, not that one",
	"LearnCommit.more":    "at instance {above} it holds {held}, not one of that ballot",

	"LeaseRequest.round":  "it has asked for round {round} already",
	"LeaseGrant.asked":    "that ballot's master has not asked for it",
	"LeaseGrant.ballot":   "it has promised ballot {promised}, not that one",
	"LeaseGrant.released": "that ballot's master has given its lease back",
	"LeaseHold.round":     "it has not asked for that round, or long ago",
	"LeaseHold.quorum":    "those that granted it are no majority of the voters",

	"Read.lease":   "its lease has ended",
	"Read.barrier": "its commit index is {commit}, below the instances of older ballots, which end at {barrier}",
	"Read.linear":  "its commit index is {commit}, and a client has seen instance {seen}",

	"StepDown.stands": "it is a follower",
	"Install.idle":    "it is a {phase}, no follower",
	"Install.chosen":  "no node has known as much as chosen",
	"Restart.commit":  "its commit index is below that of its snapshot, or no node has known as much as chosen",
	"Restart.epoch":   "by the chosen entries, other voters decide there than those that it goes by",
	"Restart.disk":    "that is not what its disk held durably: the promise was {durable}",
	"Take.idle":       "it is master",
	"Take.next":       "its commit index is {commit}, and entries are taken one after the other",
	"Take.chosen":     "another value, or none, has been chosen there",

	"HandOver.own":          "that ballot belongs to another node",
	"HandOver.left":         "it has not left its ballot {own}",
	"HandOver.nothing-open": "it has proposed something above its commit index {commit}",
	"Release.told":          "the master of that ballot has not handed over",
	"Switch.left":           "it has not left its ballot {own}",
	"Switch.reached":        "by the chosen entries, that is not the configuration that decides instance {above}",
	"Drop.left":             "it is still master",
	"Drop.own":              "the grant is to ballot {grant}, of another node",
}

// Against says what forbids an action, in words: guard is what Enabled or Step returned.
func (s *State) Against(act *Action, guard string, a *Args) string {
	text, known := against[act.Name+"."+guard]
	if !known {
		text, known = against[guard]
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

// String lists the nodes of a set.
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
