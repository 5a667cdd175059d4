package realnet

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// votes is how far a cluster is from the end of updates, as one node knows it.
type votes struct {
	All    int // voters
	Left   int // of them vote, as far as this node knows
	Needed int // for elections, and at least as many for updates
	// Without names those that don't, with the reason.
	Without []string
	back    int // of those, how many need no majority to vote again: they have their disks
}

// countVotes counts whom the status of a node calls a voter; connected says who can be
// reached.
func countVotes(st *replica.Status, connected func(name string) bool) votes {
	v := votes{All: len(st.Votes), Needed: len(st.Votes)/2 + 1}
	for _, w := range st.Votes {
		switch {
		case w.Vote.Lost():
			if w.Vote == core.VoteDamaged {
				v.back++
			}
			v.Without = append(v.Without, w.Name+": "+w.Vote.String())
		case w.Name != st.Name && !connected(w.Name):
			v.back++
			v.Without = append(v.Without, w.Name+": out of reach")
		default:
			v.Left++
		}
	}
	return v
}

// String says what the next failure costs, or what it has cost; "" while all vote.
func (v votes) String() string {
	without := strings.Join(v.Without, ", ")
	switch spare := v.Left - v.Needed; {
	case v.Left == v.All:
		return ""
	case spare > 0:
		return fmt.Sprintf("%d of %d vote (%s): updates stop after %d more failures", v.Left, v.All, without, spare+1)
	case spare == 0:
		return fmt.Sprintf("%d of %d vote (%s): one more failure stops updates", v.Left, v.All, without)
	case v.Left+v.back < v.Needed:
		return fmt.Sprintf("of %d voters %d votes (%s), %d are needed. Next: take the data into a new cluster, see \"A majority is lost\" in docs/operations.md",
			v.All, v.Left, without, v.Needed)
	default:
		return fmt.Sprintf("of %d voters %d votes (%s), %d are needed. Next: bring back those that are missing, each with its own disk", v.All, v.Left, without, v.Needed)
	}
}

// whyNoVoter says why a node of a founded cluster is no voter, and what changes that; "" if it is one.
func whyNoVoter(st *replica.Status) string {
	switch m := &st.Members; {
	case st.Role == core.RoleBlank || m.Voter(st.Name) != nil:
		return ""
	case m.Joining == st.Name || m.Change.In.Name == st.Name:
		return "this node has been added: it catches up, and then votes by itself"
	case m.Find(st.Name) != nil:
		return "the cluster has this node as a learner. Next: arakoon member promote " + st.Name + ", or learner = true in its section"
	default:
		return "this node is no member, as far as it has read the log. Next: arakoon member add " + st.Name + "; if it was removed, switch it off"
	}
}

// resumes reports whether a node is being elected by new voters, while its clients wait.
func resumes(st *replica.Status) bool {
	return st.Takes && !st.Serving && st.Members.Epoch != 0 && st.Commit <= st.Members.Epoch
}

// tellVotes logs what a change of votes means.
func tellVotes(log *slog.Logger, was, is *replica.Status) {
	before := map[string]core.Vote{}
	for _, w := range was.Votes {
		before[w.Name] = w.Vote
	}
	for _, w := range is.Votes {
		if w.Vote.Lost() && !before[w.Name].Lost() {
			log.Warn("a voter has no vote", "node", is.Name, "voter", w.Name, "reason", w.Vote.String(), "next", voteReturns(w))
		}
	}
	if v := countVotes(is, anybody); v.Left < v.Needed && countVotes(was, anybody).Left >= countVotes(was, anybody).Needed {
		log.Warn("the majority has no vote: there are no updates any more", "node", is.Name, "reason", v.String())
	}
}

// voteReturns says how a voter gets its lost vote back.
func voteReturns(w replica.VoterStatus) string {
	if w.Vote == core.VoteRetired {
		return "switch it off; if the disk that replaced it is gone: arakoon member promote " + w.Name
	}
	return "wait: it votes again by itself when it has caught up, if a majority is left"
}

// tellMembers logs how the members differ from those before.
func tellMembers(log *slog.Logger, was, is *replica.Status) {
	old, m := &was.Members, &is.Members
	if len(old.Voters) == 0 || old.At == m.At && old.Epoch == m.Epoch {
		return
	}
	log = log.With("node", is.Name, "commit", is.Commit, "voters", len(m.Voters))
	for _, v := range slices.Concat(m.Voters, m.Learners) {
		tellMember(log.With("member", v.Name), old.Find(v.Name), v)
	}
	for _, v := range slices.Concat(old.Voters, old.Learners) {
		switch {
		case m.Find(v.Name) != nil:
		case v.Name == is.Name:
			log.Warn("this node was removed from the cluster", "next", "switch it off once arakoon member has said that it is done")
		default:
			log.Info("a member was removed", "member", v.Name)
		}
	}
	if m.Joining != "" && m.Joining != old.Joining {
		log.Info("a learner gets a vote when it has caught up", "member", m.Joining, "replaces", m.Replaces)
	}
}

func tellMember(log *slog.Logger, was *core.Member, is core.Member) {
	switch {
	case was == nil && is.ID == 0:
		log.Info("a learner was added", "address", is.Address)
	case was == nil || was.ID == 0 && is.ID != 0:
		log.Info("a member has become a voter", "member_id", is.ID, "disk", is.Incarnation.String())
	case is.ID == 0 && was.ID != 0:
		log.Info("a voter has become a learner")
	case was.ID != is.ID:
		log.Info("a voter votes again", "member_id", is.ID, "disk", is.Incarnation.String(), "old_member_id", was.ID, "old_disk", was.Incarnation.String())
	}
	if was != nil && was.Address != "" && was.Address != is.Address {
		log.Info("a member has another address", "address", is.Address, "old_address", was.Address)
	}
}

// anybody is in reach, as far as the log is concerned: it tells of lost connections by itself.
func anybody(string) bool { return true }
