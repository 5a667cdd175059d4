package admin

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
)

// votes summarizes how many voters can currently vote, from one node's point of view.
type votes struct {
	All    int // total number of voters
	Left   int // number of voters that are reachable and able to vote
	Needed int // size of a majority, the minimum for elections and updates
	// The field Without lists the voters that cannot vote, each with the reason.
	Without   []string
	undecided *core.Undecided
}

// countVotes counts the available votes in a replica status. The function connected reports whether
// a node is reachable.
func countVotes(st *replica.Status, connected func(name string) bool) votes {
	v := votes{All: len(st.Votes), Needed: len(st.Votes)/2 + 1, undecided: st.Undecided}
	if st.Ancestry.Obsolete { // advice on restoring the old majority would be wrong
		return votes{}
	}
	for _, w := range st.Votes {
		switch {
		case w.Vote.Lost():
			v.Without = append(v.Without, w.Name+": "+w.Vote.String())
		case w.Name != st.Name && !connected(w.Name):
			v.Without = append(v.Without, w.Name+": unreachable")
		default:
			v.Left++
		}
	}
	return v
}

// String lists the voters that cannot vote, or returns "" if there are none. It leaves the fault tolerance and the
// remedy to package diagnosis, because one node cannot tell a stopped voter from a broken link.
func (v votes) String() string {
	text := fmt.Sprintf("%d of %d voters can vote (%s), and %d are needed", v.Left, v.All,
		strings.Join(v.Without, ", "), v.Needed)
	switch {
	case v.undecided != nil:
		return advice.Undecided(v.undecided).String()
	case v.Left == v.All:
		return ""
	case v.Left < v.Needed:
		return "only " + text + ". Next: run arakoon status, which names the cause and the remedy"
	}
	return text
}
