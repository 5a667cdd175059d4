package admin

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// votes counts the usable votes of the cluster, as one node knows them.
type votes struct {
	All    int // voters
	Left   int // of them vote, as far as this node knows
	Needed int // for elections, and at least as many for updates
	// Without names those that don't, with the reason.
	Without     []string
	recoverable int // voters in Without that have their disks, and so need no majority to vote again
}

// countVotes counts the voters in a status. connected reports whether a node can be reached.
func countVotes(st *replica.Status, connected func(name string) bool) votes {
	v := votes{All: len(st.Votes), Needed: len(st.Votes)/2 + 1}
	for _, w := range st.Votes {
		switch {
		case w.Vote.Lost():
			if w.Vote == core.VoteDamaged {
				v.recoverable++
			}
			v.Without = append(v.Without, w.Name+": "+w.Vote.String())
		case w.Name != st.Name && !connected(w.Name):
			v.recoverable++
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
	case v.Left+v.recoverable < v.Needed:
		return fmt.Sprintf("of %d voters %d votes (%s), %d are needed. Next: look for the directories that voted last (is a disk not mounted, or mounted over them?); else take the data into a new cluster, see \"Loss of a majority\" in docs/operations/recovery.md",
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
	case m.Joining == st.Name || m.Change.Added.Name == st.Name:
		return "this node has been added: it catches up, and then votes by itself"
	case m.Find(st.Name) != nil:
		return "the cluster has this node as a learner. Next: arakoon member promote " + st.Name + ", or learner = true in its section"
	default:
		return "this node is no member, as far as it has read the log. Next: arakoon member add " + st.Name + "; if it was removed, switch it off"
	}
}

// voteAdvice says how a voter gets its lost vote back.
func voteAdvice(w replica.VoterStatus) string {
	if w.Vote == core.VoteRetired {
		return "switch it off; if the disk that replaced it is gone: arakoon member promote " + w.Name
	}
	return "wait: it votes again by itself when it has caught up, if a majority is left"
}
