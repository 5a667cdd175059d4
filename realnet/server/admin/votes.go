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
	// Without lists the voters that cannot vote, each with the reason.
	Without []string
	// recoverable is the number of voters that cannot vote now but still have their disks. They can
	// vote again without help from a majority.
	recoverable int
	// repairing is the number of reachable voters that are repairing their logs. They can do so
	// without a majority, unless undecided is set.
	repairing int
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
			if w.Vote == core.VoteDamaged {
				v.repairing++
			}
			v.Without = append(v.Without, w.Name+": "+w.Vote.String())
		case w.Name != st.Name && !connected(w.Name):
			v.recoverable++
			v.Without = append(v.Without, w.Name+": unreachable")
		default:
			v.Left++
		}
	}
	return v
}

// String describes how many more failures the cluster tolerates, or how to recover if the majority
// is already lost. It returns "" if all voters can vote.
func (v votes) String() string {
	without := strings.Join(v.Without, ", ")
	switch spare := v.Left - v.Needed; {
	case v.undecided != nil:
		return advice.Undecided(v.undecided)
	case v.Left == v.All:
		return ""
	case spare > 0:
		return fmt.Sprintf("%d of %d voters can vote (%s): updates stop after %d more failures", v.Left, v.All, without, spare+1)
	case spare == 0:
		return fmt.Sprintf("%d of %d voters can vote (%s): one more failure stops updates", v.Left, v.All, without)
	case v.Left+v.repairing >= v.Needed:
		return fmt.Sprintf("only %d of %d voters can vote (%s), and %d are needed. Next: wait while the damaged logs are repaired. If an entry cannot be recovered, arakoon status names its instance",
			v.Left, v.All, without, v.Needed)
	case v.Left+v.repairing+v.recoverable < v.Needed:
		return fmt.Sprintf("only %d of %d voters can vote (%s), and %d are needed. Next: find the data directories that last voted (check for a missing mount, or a mount that hides them). If they are lost, stop the surviving node and run arakoon cluster recover on it: see \"Loss of a majority\" in docs/operations/recovery.md",
			v.Left, v.All, without, v.Needed)
	default:
		return fmt.Sprintf("only %d of %d voters can vote (%s), and %d are needed. Next: bring back the missing voters, each with its own disk, or repair the connections to those that are running. If they are lost for good, stop a surviving node and run arakoon cluster recover on it", v.Left, v.All, without, v.Needed)
	}
}
