package admin

import (
	"log/slog"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// LogChanges logs what an operator should know of the difference between two statuses. was is nil for
// the first.
func LogChanges(log *slog.Logger, was, is *replica.Status) {
	if was == nil {
		was = &replica.Status{}
	}
	if was.Waiting != is.Waiting && is.Waiting != "" {
		log.Warn("waiting", "node", is.Name, "reason", is.Waiting)
	}
	logVotes(log, was, is)
	logMembers(log, was, is)
	switch {
	case is.DiskLow && !was.DiskLow:
		log.Warn("the disk is nearly full (df shows it, or df -i): updates that need room are refused", "node", is.Name, "free_mib", is.DiskFree>>20)
	case was.DiskLow && !is.DiskLow:
		log.Warn("there is room on the disk again: updates are accepted", "node", is.Name, "free_mib", is.DiskFree>>20)
	}
	switch {
	case is.Serving && !was.Serving:
		log.Info("this node is master and serves", "node", is.Name, "ballot", is.Ballot.String(), "commit", is.Commit)
	case native.AwaitsReelection(is): // its clients notice nothing
	case (was.Serving || native.AwaitsReelection(was)) && !is.Serving:
		log.Warn("this node no longer serves as master", "node", is.Name, "role", is.Role.String(), "commit", is.Commit)
	case is.Master != was.Master && is.Master != is.Name:
		log.Info("master changed", "node", is.Name, "master", is.Master, "commit", is.Commit)
	}
}

// logVotes logs what a change of votes means.
func logVotes(log *slog.Logger, was, is *replica.Status) {
	before := map[string]core.Vote{}
	for _, w := range was.Votes {
		before[w.Name] = w.Vote
	}
	for _, w := range is.Votes {
		if w.Vote.Lost() && !before[w.Name].Lost() {
			log.Warn("a voter has no vote", "node", is.Name, "voter", w.Name, "reason", w.Vote.String(), "next", voteAdvice(w))
		}
	}
	if v := countVotes(is, allConnected); v.Left < v.Needed && countVotes(was, allConnected).Left >= countVotes(was, allConnected).Needed {
		log.Warn("the majority has no vote: there are no updates any more", "node", is.Name, "reason", v.String())
	}
}

// logMembers logs how the members differ from those before.
func logMembers(log *slog.Logger, was, is *replica.Status) {
	old, m := &was.Members, &is.Members
	if len(old.Voters) == 0 || old.Instance == m.Instance && old.Epoch == m.Epoch {
		return
	}
	log = log.With("node", is.Name, "commit", is.Commit, "voters", len(m.Voters))
	for _, v := range slices.Concat(m.Voters, m.Learners) {
		logMember(log.With("member", v.Name), old.Find(v.Name), v)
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

func logMember(log *slog.Logger, was *core.Member, is core.Member) {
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

// allConnected ignores connections when votes are counted for the log: package peer logs their loss.
func allConnected(string) bool { return true }
