package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// quiescence implements the part of bounded-resources that detects election and message storms. A
// recovered cluster without client load is observed for a few lease periods, during which it must
// hold almost no elections and send little besides heartbeats.
type quiescence struct {
	since          int64  // start of the observation, or 0 if the cluster has not recovered
	campaigns      uint64 // total number of election campaigns when the observation began
	lossyCampaigns uint64 // value of liveness.lossyCampaigns when the observation began
	// sent counts the messages on each link since then, by sender and receiver.
	sent [config.MaxNodes][config.MaxNodes]uint64
	// backlog is the number of chosen entries that each node lacked then. A node that need not recover may still be
	// fetching them, at worst one at a time.
	backlog [config.MaxNodes]uint64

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

// idlePeriods is the number of lease periods for which an idle cluster is observed.
const idlePeriods = 4

// Limits on the activity of an idle cluster.
const (
	// idleCampaigns is the number of election campaigns allowed in an idle cluster. A few are
	// legitimate: an unreachable master may lose its lease late, two nodes may compete to replace
	// it, and a preferred node may then take over.
	idleCampaigns = 4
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
	// idleMessages is the number of messages allowed per link and lease period. Heartbeats take five of them.
	idleMessages = 40
)

// beginQuiescence starts the observation of a recovered, idle cluster.
func (l *liveness) beginQuiescence() {
	l.quiescence = quiescence{since: l.W.Now, campaigns: l.Campaigns, lossyCampaigns: l.lossyCampaigns}
	chosen := l.W.Truth.Log.Prefix
	for _, n := range l.checker.nodes {
		n.retention.dirtySince = 0 // an earlier observation has not seen the checkpoints since
		l.quiescence.backlog[n.Seat] = uint64(chosen - min(chosen, n.Ledger.Hard.Commit))
	}
}

// checkQuiescence reports whether the idle cluster has been observed for long enough. If so, it
// also checks the number of syncs, campaigns and messages.
func (l *liveness) checkQuiescence() bool {
	w := l.W
	c := &l.quiescence
	took := w.Now - c.since
	if !c.secondHalf && took >= idlePeriods/2*longestPeriod(w) {
		c.secondHalf = true
		c.syncs = l.syncs()
		c.campaignsAtHalf = l.Campaigns
		c.ChosenAtHalf = w.Truth.Log.Prefix
		c.Unpersisted = l.unpersisted(c.ChosenAtHalf)
	}
	if took < idlePeriods*longestPeriod(w) {
		return false
	}
	w.Report(checkIdleSyncs(l.syncs()-c.syncs, uint64(len(l.required()))*c.MaxSyncs(w.Truth.Log.Prefix, l.Campaigns)))
	w.Report(l.checkCampaigns(l.Campaigns-c.campaigns, l.lossyCampaigns-c.lossyCampaigns))
	limit := idleMessages * uint64(took/shortestPeriod(w))
	for from := range w.Nodes {
		for to := range w.Nodes {
			w.Report(checkIdleMessages(from, to, c.sent[from][to], limit+max(c.backlog[from], c.backlog[to])))
		}
	}
	return true
}

// checkCampaigns checks the number of election campaigns in an idle cluster. lossy counts those of nodes
// that need a repair, and healthy counts the others.
func (l *liveness) checkCampaigns(healthy, lossy uint64) *oracle.Violation {
	w := l.W
	v := w.Unless(checkIdleElections(healthy+lossy, idleCampaigns), exception.NeedsRepair, healthy <= idleCampaigns)
	return w.Unless(v, exception.FaultyPeer, healthy <= maxIdleCampaigns(w))
}

// MaxSyncs returns how often each log may be synced in the second half of the idle observation. top
// is the last chosen instance, and stood is the total number of election campaigns. Some syncs are
// legitimate: the master may still propose a checkpoint, and lagging logs must catch up. Each new
// master may also propose the missing instances again, possibly one at a time.
func (c *quiescence) MaxSyncs(top core.Instance, stood uint64) uint64 {
	return idleSyncs*uint64(1+top-c.ChosenAtHalf) + c.Unpersisted + (electSyncs+c.Unpersisted)*(stood-c.campaignsAtHalf)
}

// unpersisted returns the number of instances up to top that some node has not durably recorded as
// chosen.
func (l *liveness) unpersisted(top core.Instance) uint64 {
	known := top
	for _, n := range l.required() {
		known = min(known, n.Ledger.Hard.Commit)
	}
	return uint64(top - known)
}

// syncs returns the total number of log syncs on the nodes that are required to recover.
// Permanently faulty nodes are not counted, because they may still be catching up over a bad link.
func (l *liveness) syncs() (all uint64) {
	for _, n := range l.required() {
		all += uint64(n.JobN[replica.JobSync])
	}
	return all
}

// maxIdleCampaigns returns the number of election campaigns allowed while the cluster is idle.
// Permanently faulty nodes raise the limit, because several of them may become master and fail in
// turn. If a preferred master is faulty, it retries with exponential backoff, and each attempt is
// followed by the election of another node.
func maxIdleCampaigns(w *cluster.World) uint64 {
	may := idleCampaigns + campaignsPerFaultyMaster*uint64(max(excludedCount(w), 1)-1)
	if w.Opts.Preferred&^w.NotExcluded() != 0 {
		may += 2 * preferredAttempts
	}
	if excludedCount(w) > 0 {
		// These limits assume lease periods of at most twice Options.Lease. A longer period extends
		// the observation, and a faulty node keeps causing elections at the pace of its own period.
		may *= uint64(max(1, longestPeriod(w)/(2*int64(w.Opts.Lease))))
	}
	return may
}

// excludedCount returns the number of nodes that stay faulty while the others must recover,
// including those that are down.
func excludedCount(w *cluster.World) (all int) {
	for _, n := range w.Nodes {
		if n.Excluded {
			all++
		}
	}
	return all
}

// shortestPeriod returns the shortest lease period configured on any node, in nanoseconds.
func shortestPeriod(w *cluster.World) int64 {
	shortest := w.Opts.Lease
	for _, n := range w.Nodes {
		shortest = min(shortest, n.Period())
	}
	return int64(shortest)
}

// checkIdleElections checks that an idle cluster started at most limit election campaigns.
func checkIdleElections(campaigns, limit uint64) *oracle.Violation {
	if campaigns > limit {
		return oracle.Violated("bounded-resources",
			"an idle cluster started %d election campaigns in %d lease periods, but the limit is %d",
			campaigns, idlePeriods, limit)
	}
	return nil
}

// checkIdleMessages checks that a node of an idle cluster sent at most limit messages to a peer.
func checkIdleMessages(from, to int, messages, limit uint64) *oracle.Violation {
	if messages > limit {
		return oracle.Violated("bounded-resources",
			"in an idle cluster, n%d sent %d messages to n%d in %d lease periods, but the limit is %d",
			from, messages, to, idlePeriods, limit)
	}
	return nil
}

// checkIdleSyncs checks that an idle cluster synced its logs at most limit times.
func checkIdleSyncs(syncs, limit uint64) *oracle.Violation {
	if syncs > limit {
		return oracle.Violated("bounded-resources",
			"an idle cluster synced its logs %d times in %d lease periods, but the limit is %d",
			syncs, idlePeriods/2, limit)
	}
	return nil
}
