package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// protectedState is the part of a node's status that a removed member must be unable to change. A change
// that the status does not show is left to the other checks, because the run continues with it.
type protectedState struct {
	Role                             core.Role
	Vote                             core.Vote
	Master                           string
	Promised                         core.Ballot
	Commit, Last, HighestKnownCommit core.Instance
	Conflicts                        int
	Serving, WasRemoved, Obsolete    bool
}

func protectedStateOf(s *replica.Status) protectedState {
	return protectedState{Role: s.Role, Vote: s.Vote, Master: s.Master, Promised: s.Promised,
		Commit: s.Commit, Last: s.Last, HighestKnownCommit: s.HighestKnownCommit, Conflicts: len(s.ConflictingPeers),
		Serving: s.Serving, WasRemoved: s.WasRemoved, Obsolete: s.Ancestry.Obsolete}
}

// checkIgnored compares the status of a node before and after a message from a removed member.
func checkIgnored(env *core.Envelope, before, after *replica.Status) *oracle.Violation {
	was := protectedStateOf(before)
	is := protectedStateOf(after)
	if was == is {
		return nil
	}
	return oracle.Violated("removed-is-ignored", "%s with epoch %d from the removed n%d changed n%d: %s",
		oracle.Describe(env.Msg), env.Epoch, env.From, env.To, oracle.Differences(is, was))
}
