package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// Quiescence implements the part of the liveness check that detects election and message storms. A
// recovered cluster without client load is observed for a few lease periods, during which it must
// hold almost no elections and send little besides heartbeats.
type Quiescence struct {
	since     int64  // start of the observation, or 0 if the cluster has not recovered
	campaigns uint64 // election campaigns before the observation
	messages  uint64 // messages sent before the observation
	starts    uint64 // process starts before the observation

	// Log syncs are counted only in the second half of the observation, when outstanding writes
	// have completed. The following fields are set at the midpoint.
	secondHalf      bool
	syncs           uint64        // log syncs before the midpoint
	campaignsAtHalf uint64        // election campaigns before the midpoint
	ChosenAtHalf    core.Instance // last chosen instance at the midpoint
	Unpersisted     uint64        // chosen instances that some log had not yet recorded as chosen
}

// Limits on the activity of an idle cluster.
const (
	// IdleCampaigns is the number of election campaigns allowed. An unreachable master may lose its
	// lease only now, two nodes may compete to replace it, and a preferred node may then take over.
	IdleCampaigns = 4
	// campaignsPerFaultyMaster is the number of additional campaigns allowed for each further
	// master that turns out to be unreachable.
	campaignsPerFaultyMaster = 3
	// preferredAttempts is the number of times that an excluded preferred node may try to become
	// master, not counting a term that it already holds.
	preferredAttempts = 3
	// idleSyncs is the number of syncs allowed per log and per new instance. It includes the sync
	// that seals the log when no more entries follow.
	idleSyncs = 2
	// electSyncs is the number of syncs allowed per log and per campaign, for the promise and the
	// new master's proposals.
	electSyncs = 3
	// idleMessages is the number of messages allowed per node in addition to twice the expected
	// heartbeats. It covers partly reachable nodes and responses to delayed messages.
	idleMessages = 40
)

// beginQuiescence starts the observation of a recovered, idle cluster.
func (l *Liveness) beginQuiescence() {
	l.quiescence = Quiescence{since: l.W.Now, campaigns: l.Campaigns, messages: l.W.Stats.Messages, starts: l.W.starts()}
}

// checkQuiescence reports whether the idle cluster has been observed for long enough. If so, it
// also checks the number of syncs, campaigns and messages.
func (l *Liveness) checkQuiescence() bool {
	w := l.W
	c := &l.quiescence
	took := w.Now - c.since
	if !c.secondHalf && took >= rules.IdlePeriods/2*w.longestPeriod() {
		c.secondHalf = true
		c.syncs = l.syncs()
		c.campaignsAtHalf = l.Campaigns
		c.ChosenAtHalf = w.Truth.Ghost.Prefix
		c.Unpersisted = l.unpersisted(c.ChosenAtHalf)
	}
	if took < rules.IdlePeriods*w.longestPeriod() {
		return false
	}
	w.Report(rules.CheckIdleSyncs(l.syncs()-c.syncs, uint64(len(l.present()))*c.MaxSyncs(w.Truth.Ghost.Prefix, l.Campaigns)))
	w.Report(rules.CheckIdleElections(l.Campaigns-c.campaigns, w.maxIdleCampaigns()))
	// A starting process asks every peer which entries it had acknowledged, and a node with a
	// damaged disk may restart repeatedly.
	begun := (w.starts() - c.starts) * 2 * uint64(len(w.Nodes)-1)
	w.Report(rules.CheckIdleMessages(w.Stats.Messages-c.messages, w.heartbeats(took)*2+w.preVotes(took)+w.reports(took)+begun+idleMessages*uint64(len(w.Nodes))))
	return true
}

// MaxSyncs returns how often each log may be synced in the second half of the observation, given
// the current last chosen instance and campaign count. The master may still propose a freeze point.
// Instances that some log lacks must be caught up, and each new master may propose them again,
// possibly one at a time.
func (c *Quiescence) MaxSyncs(top core.Instance, stood uint64) uint64 {
	return idleSyncs*uint64(1+top-c.ChosenAtHalf) + c.Unpersisted + (electSyncs+c.Unpersisted)*(stood-c.campaignsAtHalf)
}

// unpersisted returns the number of instances up to top that some node has not durably recorded as
// chosen.
func (l *Liveness) unpersisted(top core.Instance) uint64 {
	known := top
	for _, n := range l.present() {
		known = min(known, n.Ledger.Hard.Commit)
	}
	return uint64(top - known)
}

// starts returns the total number of process starts on all nodes.
func (w *World) starts() (all uint64) {
	for _, n := range w.Nodes {
		all += uint64(n.Life)
	}
	return all
}

// syncs returns the total number of log syncs on the nodes that are required to recover. Excluded
// nodes are not counted, because they may still be catching up over a faulty link.
func (l *Liveness) syncs() (all uint64) {
	for _, n := range l.present() {
		all += uint64(n.JobN[replica.JobSync])
	}
	return all
}

// maxIdleCampaigns returns the number of election campaigns allowed while the cluster is idle.
// Several excluded nodes may become master and fail one after another. An excluded preferred node
// may never be able to win, but it retries with exponential backoff, and each attempt is followed
// by the election of another node.
func (w *World) maxIdleCampaigns() uint64 {
	may := IdleCampaigns + campaignsPerFaultyMaster*uint64(max(w.excludedCount(), 1)-1)
	if w.Opts.Preferred&^w.present() != 0 {
		may += 2 * preferredAttempts
	}
	return may
}

// heartbeats returns the number of heartbeats and heartbeat replies expected within took
// nanoseconds.
func (w *World) heartbeats(took int64) uint64 {
	rounds := 1 + took*5/w.shortestPeriod()
	return uint64(rounds) * 2 * uint64(len(w.Nodes)-1)
}

// preVotes returns the number of pre-vote messages expected from and to excluded nodes within took
// nanoseconds. A node that can send but not receive requests a pre-vote ten times per lease period,
// and its peers respond.
func (w *World) preVotes(took int64) uint64 {
	return uint64(1+took*10/w.shortestPeriod()) * 2 * uint64(w.excludedCount()*(len(w.Nodes)-1))
}

// reports returns the number of messages expected from and to non-voting nodes within took
// nanoseconds. Five times per lease period, each such node reports its progress to all peers and
// fetches entries from one. Every peer may respond, if only to point out that the message was
// addressed to a different incarnation.
func (w *World) reports(took int64) (all uint64) {
	for _, n := range w.Nodes {
		if n.Up && (n.vote() != core.VoteCounts || !n.Ledger.Votes()) {
			all += uint64(1+took*5/w.shortestPeriod()) * 2 * uint64(len(w.Nodes))
		}
	}
	return all
}

// excludedCount returns the number of excluded nodes, including those that are down.
func (w *World) excludedCount() (all int) {
	for _, n := range w.Nodes {
		if n.Excluded {
			all++
		}
	}
	return all
}

// shortestPeriod returns the shortest lease period configured on any node, in nanoseconds.
func (w *World) shortestPeriod() int64 {
	shortest := w.Opts.Lease
	for _, n := range w.Nodes {
		shortest = min(shortest, n.Period())
	}
	return int64(shortest)
}
