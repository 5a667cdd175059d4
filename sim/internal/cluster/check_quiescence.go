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
	since     int64         // start of the observation, or 0 if the cluster has not recovered
	campaigns uint64        // total number of election campaigns when the observation began
	messages  uint64        // total number of messages sent when the observation began
	starts    uint64        // total number of process starts when the observation began
	chosen    core.Instance // last instance that was chosen when the observation began

	// secondHalf is true once half of the observation time has passed. Log syncs are counted only
	// from then on, when outstanding writes have completed. The remaining fields are recorded at
	// that midpoint.
	secondHalf bool
	// syncs is the total number of log syncs halfway through the observation.
	syncs uint64
	// campaignsAtHalf is the total number of election campaigns halfway through the observation.
	campaignsAtHalf uint64
	// ChosenAtHalf is the last instance that was chosen halfway through the observation.
	ChosenAtHalf core.Instance
	// Unpersisted is the number of chosen instances that some node had not durably recorded as
	// chosen halfway through the observation.
	Unpersisted uint64
}

// Limits on the activity of an idle cluster.
const (
	// IdleCampaigns is the number of election campaigns allowed in an idle cluster. A few are
	// legitimate: an unreachable master may lose its lease late, two nodes may compete to replace
	// it, and a preferred node may then take over.
	IdleCampaigns = 4
	// campaignsPerFaultyMaster is the number of extra election campaigns allowed for each
	// permanently faulty node beyond the first. Each such node may become master and then have to
	// be replaced.
	campaignsPerFaultyMaster = 3
	// preferredAttempts is the number of times that a preferred master with a permanent fault may
	// try to regain leadership while the cluster is idle.
	preferredAttempts = 3
	// idleSyncs is the number of syncs allowed per log and per new instance. It includes the sync
	// that seals the log when no more entries follow.
	idleSyncs = 2
	// electSyncs is the number of log syncs allowed on each node per election campaign. They
	// persist the promise and the new master's proposals.
	electSyncs = 3
	// idleMessages is the number of messages allowed per node in addition to twice the expected
	// heartbeats. It covers partly reachable nodes and responses to delayed messages.
	idleMessages = 40
)

// beginQuiescence starts the observation of a recovered, idle cluster.
func (l *Liveness) beginQuiescence() {
	l.quiescence = Quiescence{since: l.W.Now, campaigns: l.Campaigns, messages: l.W.Stats.Messages, starts: l.W.starts(), chosen: l.W.Truth.Ghost.Prefix}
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
	// Allow extra messages for each process start. A starting process asks every peer for its own
	// earlier acknowledgements, and a node with a damaged disk may restart repeatedly.
	begun := (w.starts() - c.starts) * 2 * uint64(len(w.Nodes)-1)
	archiving := w.archiveMessages(took, w.Truth.Ghost.Prefix-c.chosen)
	w.Report(rules.CheckIdleMessages(w.Stats.Messages-c.messages, w.heartbeats(took)*2+w.preVotes(took)+w.reports(took)+begun+archiving+idleMessages*uint64(len(w.Nodes))))
	return true
}

// MaxSyncs returns how often each log may be synced in the second half of the idle observation. top
// is the last chosen instance, and stood is the total number of election campaigns. Some syncs are
// legitimate: the master may still propose a checkpoint, and lagging logs must catch up. Each new
// master may also propose the missing instances again, possibly one at a time.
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

// syncs returns the total number of log syncs on the nodes that are required to recover.
// Permanently faulty nodes are not counted, because they may still be catching up over a bad link.
func (l *Liveness) syncs() (all uint64) {
	for _, n := range l.present() {
		all += uint64(n.JobN[replica.JobSync])
	}
	return all
}

// maxIdleCampaigns returns the number of election campaigns allowed while the cluster is idle.
// Permanently faulty nodes raise the limit, because several of them may become master and fail in
// turn. If a preferred master is faulty, it retries with exponential backoff, and each attempt is
// followed by the election of another node.
func (w *World) maxIdleCampaigns() uint64 {
	may := IdleCampaigns + campaignsPerFaultyMaster*uint64(max(w.excludedCount(), 1)-1)
	if w.Opts.Preferred&^w.present() != 0 {
		may += 2 * preferredAttempts
	}
	if w.excludedCount() > 0 {
		// These limits assume lease periods of at most twice Options.Lease. A longer period extends
		// the observation, and a faulty node keeps causing elections at the pace of its own period.
		may *= uint64(max(1, w.longestPeriod()/(2*int64(w.Opts.Lease))))
	}
	return may
}

// heartbeats returns the number of heartbeats and heartbeat replies expected within took
// nanoseconds.
func (w *World) heartbeats(took int64) uint64 {
	rounds := 1 + took*5/w.shortestPeriod()
	return uint64(rounds) * 2 * uint64(len(w.Nodes)-1)
}

// preVotes returns the number of pre-vote messages that permanently faulty nodes are expected to
// cause within took nanoseconds. A node that can send but not receive requests a pre-vote ten times
// per lease period, and its peers respond.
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

// excludedCount returns the number of nodes that stay faulty while the others must recover,
// including those that are down.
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
