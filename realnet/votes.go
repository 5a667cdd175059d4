package realnet

import (
	"fmt"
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
	back    int // of those, how many vote again once they are there, and have learned what they lack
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

// votes counts the cluster's votes as this node knows them now.
func (s *Server) votes(st *replica.Status) votes {
	return countVotes(st, s.reaches)
}

// reaches reports whether messages can be sent to a node.
func (s *Server) reaches(name string) bool {
	p := s.peers.named(name)
	return p != nil && p.connected()
}

// voteFailing: a voter of the configuration that has no vote doesn't count for the next
// majority, however well it follows. An operator who replaces nodes one after the other must stop here.
func voteFailing(s *Server, st *replica.Status) string {
	if !st.Vote.Lost() {
		return ""
	}
	why := "this voter has no vote (" + st.Vote.String() + ")"
	if left := s.votes(st).String(); left != "" {
		why += "; " + left
	}
	return why
}

// tellVotes logs what a change of votes means.
func (l *loop) tellVotes(was, is *replica.Status) {
	before := map[string]core.Vote{}
	for _, w := range was.Votes {
		before[w.Name] = w.Vote
	}
	for _, w := range is.Votes {
		if w.Vote.Lost() && !before[w.Name].Lost() {
			l.log.Warn("a voter has no vote", "node", is.Name, "voter", w.Name, "reason", w.Vote.String())
		}
	}
	if v := countVotes(is, anybody); v.Left < v.Needed && countVotes(was, anybody).Left >= countVotes(was, anybody).Needed {
		l.log.Warn("the majority has no vote: there are no updates any more", "node", is.Name, "reason", v.String())
	}
}

// anybody is in reach, as far as the log is concerned: it tells of lost connections by itself.
func anybody(string) bool { return true }
