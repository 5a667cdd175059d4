package advice

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// obstacleTexts holds the text of each kind. Obstacle replaces the words in braces.
var obstacleTexts = map[core.ObstacleKind]string{
	core.ObstacleMalformed: fmt.Sprintf("a membership request needs an operation and a node name (limits: name %d "+
		"bytes, address %d bytes, datacentre %d bytes): see arakoon member --help",
		core.MaxNameBytes, core.MaxAddressBytes, core.MaxDatacentreBytes),
	core.ObstacleOtherChange: "one change at a time: {node} is still waiting to become a voter. Wait for it (arakoon " +
		"status), or cancel with arakoon member remove {node}",
	core.ObstacleRemoveUnknown:  "{node} is not a member: arakoon status lists the members",
	core.ObstaclePromoteUnknown: "{node} is not a member: add it with arakoon member add {node}",
	core.ObstacleNotVoter:       "{node} is not a voter: arakoon status lists the voters",
	core.ObstacleAlreadyVoter: "{node} is already a voter (see arakoon status). To replace its machine or disk, " +
		"stop the old node and start the new one under the same name",
	core.ObstacleAlreadyLearner: "{node} is already a learner: run arakoon member promote {node} to make it a voter",
	core.ObstacleSameAddress: "{node} has the same address as {other}: correct its section in the configuration " +
		"file, or run arakoon member replace {other} {node}",
	core.ObstacleTooLarge: fmt.Sprintf("a cluster is limited to %d members and %d bytes of names and addresses: "+
		"remove a member with arakoon member remove", core.MaxMembers, core.MaxRequestedBytes),
	core.ObstacleUnknownID:       "no member has this ID: etcdctl member list shows the IDs",
	core.ObstacleTooManyLearners: "the cluster has too many learners: run arakoon member promote for one of them",
	core.ObstacleOldVersion:      "a node runs an older release: upgrade all nodes (arakoon status shows their versions)",

	core.ObstacleLastVoter: "{node} is the last voter: arakoon member replace {node} NEW moves the cluster to " +
		"another node",
	core.ObstacleTooManyVoters: fmt.Sprintf("a cluster is limited to %d voters: use arakoon member replace or "+
		"arakoon member add --learner", core.MaxVoters),
	core.ObstacleNoQuorum: "no live quorum: no response from {down}. Bring these nodes back (arakoon status shows " +
		"their state)",
	core.ObstacleNoQuorumAfter: "no live quorum would be left: {have} of {total} voters, with {down} down or behind. " +
		"Bring these nodes back, or first run arakoon member remove {first}",
	core.ObstacleNoCandidate: "no remaining live node could become master, because each is a witness or is excluded " +
		"by the master option. Change that option, or first add another node with arakoon member add",
	core.ObstacleNoSuccessor: "no other node is ready to lead: the others are lagging or their configuration files " +
		"do not allow them to be master (see arakoon status)",
	core.ObstacleNoDatacentre: "quorum_rule = locality needs a datacentre for every voter: set one in the " +
		"configuration section of {node}, then run arakoon member add again",
	core.ObstacleOnlyWitness: "datacentre {datacentre} would have no full voter, only the witness {node}: first add " +
		"a full voter there with arakoon member add, or remove the witness",
	core.ObstacleDatacentreDown: "updates need datacentre {datacentre}, where no voter is responding: restart a " +
		"voter there, or run arakoon cluster locality --waive {datacentre}",

	core.ObstacleNotResponding: "the node is not responding: start it, or cancel with arakoon member remove {node}",
	core.ObstacleRetiredDisk: "its disk was replaced by another disk: to restore its vote, run arakoon member " +
		"promote {node}",
	core.ObstacleForeignLog: "its log does not match this cluster's history: stop it, move its directories to a safe " +
		"place, and start it with empty directories",
	core.ObstacleCatchingUp:      "the node is catching up and has applied instance {have} of {total}",
	core.ObstacleDamagedLog:      "its log is damaged, and it is recovering the lost entries from the master",
	core.ObstacleComparingDigest: "its digest is being compared",
	core.ObstacleOldDiskAlive:    "the disk that currently holds its vote must be silent for two lease periods",
	core.ObstacleCommitting:      "its promotion to voter is being committed",
}

// Obstacle explains why the master refuses or delays a change of membership. It returns "" for the
// zero Obstacle.
func Obstacle(o core.Obstacle) string {
	text := strings.NewReplacer(
		"{node}", o.Node,
		"{other}", o.Other,
		"{datacentre}", o.Datacentre,
		"{down}", strings.Join(o.Down, ", "),
		"{first}", cmp.Or(o.Down...),
		"{have}", fmt.Sprint(o.Have),
		"{total}", fmt.Sprint(o.Total),
	).Replace(cmp.Or(obstacleTexts[o.Kind], string(o.Kind)))
	if o.Applicant != "" {
		return o.Applicant + ": " + text
	}
	return text
}

// NotVoter explains why a node is not a voter and how it can become one. It returns the zero value if the
// node is a voter or has not joined a cluster yet.
func NotVoter(st *replica.Status) remedy.Message {
	switch m := &st.Members; {
	case st.Role == core.RoleBlank || m.Voter(st.Name) != nil:
		return remedy.Message{}
	case m.Joining == st.Name || m.Change.Added.Name == st.Name || m.Find(st.Name) != nil && m.Find(st.Name).WantsVote:
		return remedy.Message{Problem: "this node has been added and will become a voter once it has caught up"}
	case st.Ancestry.AwaitsReturn(*m, st.Name):
		return remedy.Message{Problem: "this node was a voter before the cluster was recovered, and will become one " +
			"again once it has caught up"}
	case m.Find(st.Name) != nil:
		return remedy.Message{Problem: "this node is a learner in the cluster",
			Next: remedy.Either(remedy.Do("%s, or set learner = true in its section", promote(st.Name)), promote(st.Name))}
	case st.Commit < st.HighestKnownCommit:
		return remedy.Message{Problem: "this node has not reached the log entry that makes it a member, if there is one",
			Next: remedy.Do("wait until it has caught up, or check with %s", Status)}
	default:
		return remedy.Message{Problem: "this node is not a member according to its copy of the log",
			Next: remedy.Do("%s, or shut it down if it was removed", AddMember(st.Name))}
	}
}

func promote(node string) remedy.Step { return remedy.Command("arakoon member promote %s", node) }

// LostVote returns the next step for an operator when a voter has lost its vote.
func LostVote(w replica.VoterStatus) remedy.Step {
	if w.Vote == core.VoteObsolete {
		return remedy.Do("see its status: its cluster was recovered, or has conflicting histories")
	}
	if w.Vote == core.VoteRetired {
		return remedy.Do("shut it down. If its replacement disk is lost, run %s", promote(w.Name))
	}
	if w.Vote == core.VoteDamaged {
		return remedy.Do("wait while it repairs its log. If an entry cannot be recovered, %s names its instance", Status)
	}
	return remedy.Do("wait for it to catch up: it regains its vote automatically if the other voters form a majority. "+
		"Otherwise run %s", Status)
}
