package admin

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// msgWaiting is logged whenever the reason changes why the node cannot participate fully.
const msgWaiting = "waiting"

// LogChanges compares the previous status (was) with the current status (is), and logs the changes
// that matter to an operator. The previous status is nil on the first call. The messages also
// become the events of the status page (see Events.Tee).
func LogChanges(log *slog.Logger, was, is *replica.Status) {
	if was == nil {
		was = &replica.Status{}
	}
	if why := advice.Waiting(is); why.Problem != "" && why.String() != advice.Waiting(was).String() &&
		why.Problem != advice.Repair(is).Problem {
		log.Warn(msgWaiting, "node", is.Name, "reason", why)
	}
	if a := &is.Ancestry; a.Obsolete && !was.Ancestry.Obsolete {
		log.Error("this node has stopped and keeps its history", "node", is.Name, "cluster_incarnation", is.Cluster.String(),
			"commit", a.Branch.Commit, "accepted", is.Last, "last_update", historyOf(a).UpdatedAt, "conflicts_with", is.ConflictingPeers)
	}
	if hold := advice.Hold(is.Protocol.HeldVersion, is.Protocol.Version).String(); hold != advice.Hold(was.Protocol.HeldVersion, was.Protocol.Version).String() {
		log.Warn(hold, "node", is.Name)
	}
	logIncidents(log, was, is)
	logRepair(log, is.Name, "log", &was.Repair.Log, &is.Repair.Log)
	logRepair(log, is.Name, "store", &was.Repair.Store, &is.Repair.Store)
	// The verdict may last for less than the time between two statuses, so only the count is reliable.
	if is.Diverged > was.Diverged {
		log.Error("this node's state differs from that of the majority, and is being rebuilt", "node", is.Name,
			"next", "check the machine's memory and disk, and keep the store file that was moved aside")
	}
	if is.Repair.Stuck && !was.Repair.Stuck {
		log.Error("the damage cannot be repaired automatically", "node", is.Name, "reason", advice.Repair(is))
	}
	if !was.Clock.Skewed() && is.Clock.Skewed() {
		log.Warn("the clock differs from the time of the log", "node", is.Name, "reason", advice.Clock(&is.Clock))
	}
	logBackup(log, is.Name, &was.Archive, &is.Archive)
	logInstall(log, is.Name, &was.Install, &is.Install)
	logVotes(log, was, is)
	logMembers(log, was, is)
	for _, name := range is.RefusedNodes {
		if !slices.Contains(was.RefusedNodes, name) {
			log.Warn("refused a node that was removed from the cluster", "node", is.Name, "peer", name,
				"next", remedy.Do("shut it down once the change is complete, or run %s", advice.AddMember(name)))
		}
	}
	if is.Discards > was.Discards {
		log.Warn("deleted the store to free disk space, because the node could not catch up and a majority without it is intact", "node", is.Name)
	}
	switch {
	case is.DiskLow && !was.DiskLow:
		log.Warn("the disk is nearly full (check df and df -i): updates that need space are refused while this node is master", "node", is.Name, "free_mib", is.DiskFree>>20)
	case was.DiskLow && !is.DiskLow:
		log.Warn("the disk has free space again: updates are accepted", "node", is.Name, "free_mib", is.DiskFree>>20)
	}
	switch {
	case is.Size.Exceeded && !was.Size.Exceeded:
		log.Warn("the data exceeds its size limit: updates that add data are refused", "node", is.Name,
			"bytes", is.Size.Bytes, "limit", is.Size.Limit, "next", advice.ReduceData)
	case was.Size.Exceeded && !is.Size.Exceeded:
		log.Info("the size limit no longer refuses updates", "node", is.Name)
	}
	switch {
	case is.Serving && !was.Serving:
		log.Info("this node is master and serves requests", "node", is.Name, "ballot", is.Ballot.String(), "commit", is.Commit)
	case native.AwaitsReelection(is):
		// Log nothing, because clients do not notice that the master is being re-elected.
	case (was.Serving || native.AwaitsReelection(was)) && !is.Serving:
		log.Warn("this node no longer serves as master", "node", is.Name, "role", is.Role.String(), "commit", is.Commit)
	case is.Master == "" && was.Master != "" && was.Master != is.Name:
		log.Warn("this node has lost contact with the master", "node", is.Name, "master", was.Master, "commit", is.Commit)
	case is.Master != was.Master && is.Master != is.Name:
		log.Info("master changed", "node", is.Name, "master", is.Master, "commit", is.Commit)
	}
}

// logIncidents logs each new incident. Those that remain unacknowledged are logged at every start.
func logIncidents(log *slog.Logger, was, is *replica.Status) {
	for _, incident := range is.Incidents {
		if !slices.Contains(was.Incidents, incident) {
			log.Error("incident: "+incident.Kind.Summary(), "node", is.Name, "reason", incident.Text, "next", "review it, and then run arakoon node acknowledge "+is.Name)
		}
	}
}

// logRepair logs the beginning and the end of a repair, which may both lie between two statuses.
func logRepair(log *slog.Logger, node, file string, was, is *replica.FileStatus) {
	if is.Findings > was.Findings {
		log.Error("found damage and began to repair it", "node", node, "file", file, "reason", is.LastDamage)
	}
	if is.Repairs > was.Repairs {
		log.Warn("repaired the damage", "node", node, "file", file, "next", "check the disk")
	}
}

const snapshotAdvice = "check the disks of this node and of its peers, and the network between them. The node keeps trying"

// logInstall logs the course of a snapshot transfer. Attempts that receive no data are logged only once,
// because a node repeats those for as long as its peers are unreachable.
func logInstall(log *slog.Logger, node string, was, is *replica.InstallStatus) {
	if is.Failing() && !was.Failing() {
		log.Warn("fetching a snapshot keeps failing", "node", node, "reason", is.Error, "next", snapshotAdvice)
	}
	receiving := is.Running && is.Entries > 0
	switch {
	case is.Done > was.Done:
		log.Info("installed a snapshot", "node", node, "instance", is.Instance)
	case receiving && (was.Entries == 0 || is.Entries < was.Entries):
		log.Info("receiving a snapshot", "node", node, "from", is.From, "instance", is.Instance, "entries", is.TotalEntries)
	case was.Entries > 0 && is.Entries == 0:
		log.Warn("discarded an incomplete snapshot", "node", node, "entries", was.Entries, "of", was.TotalEntries, "reason", cmp.Or(is.Error, "it is no longer available or needed"))
	}
}

// logVotes warns when a voter loses its vote, and when too few votes remain for a majority.
func logVotes(log *slog.Logger, was, is *replica.Status) {
	before := map[string]core.Vote{}
	for _, w := range was.Votes {
		before[w.Name] = w.Vote
	}
	for _, w := range is.Votes {
		if w.Vote.Lost() && !before[w.Name].Lost() {
			log.Warn("a voter has no vote", "node", is.Name, "voter", w.Name, "reason", w.Vote.String(),
				"next", advice.LostVote(w))
		}
	}
	if v := countVotes(is, allConnected); v.Left < v.Needed && countVotes(was, allConnected).Left >= countVotes(was, allConnected).Needed {
		log.Warn("too few voters can vote to form a majority: updates have stopped", "node", is.Name, "reason", v.String())
	}
}

// logMembers logs the membership changes between two statuses.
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
			log.Warn("this node was removed from the cluster", "next", "shut it down once arakoon member reports that the change is complete")
		default:
			log.Info("a member was removed", "member", v.Name)
		}
	}
	if m.Joining != "" && m.Joining != old.Joining {
		log.Info("a learner will become a voter once it has caught up", "member", m.Joining, "replaces", m.Replaces)
	}
}

func logMember(log *slog.Logger, was *core.Member, is core.Member) {
	switch {
	case was == nil && is.ID == 0:
		log.Info("a learner was added", "address", is.Address)
	case is.ID != 0 && is.Incarnation.IsZero() && (was == nil || was.ID == 0):
		log.Warn("an absent member counts as a voter from now on, and votes once it has a copy of the data")
	case was == nil || was.ID == 0 && is.ID != 0:
		log.Info("a member has become a voter", "member_id", is.ID, "disk", is.Incarnation.String())
	case is.ID == 0 && was.ID != 0:
		log.Info("a voter has become a learner")
	case was.ID != is.ID:
		log.Info("a voter has regained its vote", "member_id", is.ID, "disk", is.Incarnation.String(), "old_member_id", was.ID, "old_disk", was.Incarnation.String())
	}
	if was != nil && was.Address != "" && was.Address != is.Address {
		log.Info("a member's address has changed", "address", is.Address, "old_address", was.Address)
	}
}

// allConnected treats every peer as reachable. It is used when counting votes for log messages,
// because package peer already logs lost connections.
func allConnected(string) bool { return true }
