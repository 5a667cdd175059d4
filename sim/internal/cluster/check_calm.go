package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// Calm is check liveness, the half about storms: a cluster that is well, and that nobody asks for
// anything, comes to rest. For a while it is watched: hardly anybody stands for
// election any more, and little is said beside heartbeats.
type Quiescence struct {
	since     int64  // 0: the cluster was not well yet
	campaigns uint64 // candidacies by then
	messages  uint64 // sent by then
	starts    uint64 // of processes by then

	// Of the second half, when all has been written that had to be.
	secondHalf      bool
	syncs           uint64        // of the logs by then
	campaignsAtHalf uint64        // candidacies by then
	ChosenAtHalf    core.Instance // that was chosen by then
	Unpersisted     uint64        // chosen, but one of them had yet to write it, or that it is
}

// What a cluster at rest may do.
const (
	IdleCampaigns            = 4  // candidacies: a master that can't be heard loses its lease only now, two may stand for it, and a preferred node takes over
	campaignsPerFaultyMaster = 3  // after each further master that can't be heard
	preferredAttempts        = 3  // of such a node, beside the mastership that it may have at first
	idleSyncs                = 2  // of a log, in the second half, and for each instance: it is sealed when nothing more comes
	electSyncs               = 3  // for each candidacy: a promise, and what a new master proposes
	idleMessages             = 40 // per node beside twice the heartbeats: of nodes that are out of reach of some, and for what was late
)

// beginQuiescence notes that the cluster is well.
func (l *Liveness) beginQuiescence() {
	l.quiescence = Quiescence{since: l.W.Now, campaigns: l.Campaigns, messages: l.W.Stats.Messages, starts: l.W.starts()}
}

// checkQuiescence judges the cluster when it was at rest for long enough, which it reports.
func (l *Liveness) checkQuiescence() bool {
	w := l.W
	c := &l.quiescence
	took := w.Now - c.since
	if !c.secondHalf && took >= rules.IdlePeriods/2*w.longestPeriod() {
		c.secondHalf, c.syncs, c.campaignsAtHalf, c.ChosenAtHalf = true, l.syncs(), l.Campaigns, w.Truth.Ghost.Prefix
		c.Unpersisted = l.unpersisted(c.ChosenAtHalf)
	}
	if took < rules.IdlePeriods*w.longestPeriod() {
		return false
	}
	w.Report(rules.CheckIdleSyncs(l.syncs()-c.syncs, uint64(len(l.present()))*c.MaxSyncs(w.Truth.Ghost.Prefix, l.Campaigns)))
	w.Report(rules.CheckIdleElections(l.Campaigns-c.campaigns, w.maxIdleCampaigns()))
	begun := (w.starts() - c.starts) * 2 * uint64(len(w.Nodes)-1) // each asks all others what it acknowledged: a damaged node may end as soon as it has started
	w.Report(rules.CheckIdleMessages(w.Stats.Messages-c.messages, w.heartbeats(took)*2+w.preVotes(took)+w.reports(took)+begun+idleMessages*uint64(len(w.Nodes))))
	return true
}

// MaxSyncs is how often each log may be synced in the second half. A master may yet propose
// where to freeze; what is open is caught up with, and proposed again by each new master,
// maybe one by one.
func (c *Quiescence) MaxSyncs(top core.Instance, stood uint64) uint64 {
	return idleSyncs*uint64(1+top-c.ChosenAtHalf) + c.Unpersisted + (electSyncs+c.Unpersisted)*(stood-c.campaignsAtHalf)
}

// open counts the chosen instances that not every log says are.
func (l *Liveness) unpersisted(top core.Instance) uint64 {
	known := top
	for _, n := range l.present() {
		known = min(known, n.Ledger.Hard.Commit)
	}
	return uint64(top - known)
}

// starts is how many processes have begun.
func (w *World) starts() (all uint64) {
	for _, n := range w.Nodes {
		all += uint64(n.Life)
	}
	return all
}

// syncs counts how often the logs were synced of those that must have recovered: one that
// is broken for good may still hear something, and catch up with it.
func (l *Liveness) syncs() (all uint64) {
	for _, n := range l.present() {
		all += uint64(n.JobN[replica.JobSync])
	}
	return all
}

// maxIdleCampaigns is how often nodes may stand meanwhile. Of several nodes that are broken for good
// one may lead after the other, and fail like it. A preferred node that may never win, since
// what it needs for that gets lost for good, is given its try again, each time after twice as
// long, and another one leads after it.
func (w *World) maxIdleCampaigns() uint64 {
	may := IdleCampaigns + campaignsPerFaultyMaster*uint64(max(w.excludedCount(), 1)-1)
	if w.Opts.Preferred&^w.present() != 0 {
		may += 2 * preferredAttempts
	}
	return may
}

// heartbeats is how many of them, and answers to them, are sent in so long a time by
// whichever master.
func (w *World) heartbeats(took int64) uint64 {
	rounds := 1 + took*5/w.shortestPeriod()
	return uint64(rounds) * 2 * uint64(len(w.Nodes)-1)
}

// questions is how much is said for nodes that are broken for good. One that others hear,
// but that hears nobody, asks them ten times a period whether it may stand, and they answer.
func (w *World) preVotes(took int64) uint64 {
	return uint64(1+took*10/w.shortestPeriod()) * 2 * uint64(w.excludedCount()*(len(w.Nodes)-1))
}

// reports is how much is said for nodes without a vote: five times a period each tells all others how far it is, and
// asks one for more. Each may answer, if only to say that it is another disk than was meant.
func (w *World) reports(took int64) (all uint64) {
	for _, n := range w.Nodes {
		if n.Up && (n.vote() != core.VoteCounts || !n.Ledger.Votes()) {
			all += uint64(1+took*5/w.shortestPeriod()) * 2 * uint64(len(w.Nodes))
		}
	}
	return all
}

// broken returns how many nodes are broken for good, those that are down among them.
func (w *World) excludedCount() (all int) {
	for _, n := range w.Nodes {
		if n.Excluded {
			all++
		}
	}
	return all
}

// shortestPeriod returns the shortest lease period in any node's file, in ns.
func (w *World) shortestPeriod() int64 {
	shortest := w.Opts.Lease
	for _, n := range w.Nodes {
		shortest = min(shortest, n.Period())
	}
	return int64(shortest)
}
