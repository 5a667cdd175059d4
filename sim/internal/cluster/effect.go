package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// This file records the faults that a run has drawn but not applied, so that a schedule cannot lose a
// fault unnoticed. A decision counts as applied unless the code that has requested it calls noEffect.
// A fault that lasts for a period is applied once it is in force, even if no operation runs into it.

// These reasons are common to several kinds of decisions.
const (
	faultsHaveEnded = "fault injection has stopped by then"
	overBudget      = "the state of the cluster or the fault budget does not allow it"
	nodeIsDown      = "the node is down"
)

// noEffect records that a decision was not applied, and returns its identity for [World.TookEffect].
// If it is called again for the same decision, the first reason is kept.
func (w *World) noEffect(id choice.Identity, kind choice.DecisionKind, reason string) choice.Identity {
	id.Kind = kind
	if w.unapplied == nil {
		w.unapplied = map[choice.Identity]string{}
	}
	if _, known := w.unapplied[id]; !known {
		w.unapplied[id] = reason
	}
	return id
}

// Unapplied records why the slot fault that is being injected has no effect. A fault that takes effect
// later passes the result to [World.TookEffect] at that time.
func (w *World) Unapplied(reason string) choice.Identity {
	return w.noEffect(w.cause, w.cause.Kind, reason)
}

// TookEffect records that a decision was applied after all.
func (w *World) TookEffect(id choice.Identity) { delete(w.unapplied, id) }

// injectFor is like Inject, but also records whether the decision cause has had an effect.
func (w *World) injectFor(cause choice.Identity, what config.Fault, who *Node, span int64) {
	w.cause = cause
	if reason := w.obstacle(what, w.targetOf(what, who)); reason != "" {
		w.Unapplied(reason)
	}
	count := w.Counts[what]
	cuts := len(w.Nemesis.Cuts)
	w.Inject(what, who, span)
	started := w.Nemesis.Cuts[cuts:]
	switch {
	case w.Counts[what] == count:
		w.Unapplied(overBudget)
	case len(started) > 0 && !slices.ContainsFunc(started, cutsALink):
		w.Unapplied("the cluster is too small for this partition")
	}
	w.cause = choice.Identity{}
}

func cutsALink(c *simnet.Cut) bool { return c.Links != simnet.Cut{}.Links }

// obstacle returns the reason why a fault would do nothing to n although Inject counts it, or "".
func (w *World) obstacle(what config.Fault, n *Node) string {
	isUp := func(n *Node) bool { return n.Up }
	switch what {
	case config.FaultCrash, config.FaultKillMaster, config.FaultRestart, config.FaultDropMaster,
		config.FaultPause, config.FaultPauseMaster, config.FaultSuspend:
		if !n.Up {
			return nodeIsDown
		}
	case config.FaultCrashAll:
		if !slices.ContainsFunc(w.Nodes, isUp) {
			return "all nodes are down"
		}
	case config.FaultSyncError, config.FaultFullDisk:
		if w.Nemesis.Swapped().Has(n.Seat) {
			return "the node has another node's disk"
		}
	case config.FaultClientPartition:
		if len(w.Clients) == 0 {
			return "the run has no clients"
		}
	case config.FaultPowerMost, config.FaultAccepts, config.FaultVotes, config.FaultHeartbeats, config.FaultClog,
		config.FaultGrayMaster, config.FaultGrayVoter, config.FaultSmallMTU, config.FaultFlap, config.FaultFlapMaster:
		if len(w.Nodes) == 1 {
			return "the cluster has only one node"
		}
	default:
	}
	return ""
}

// noteIgnoredDetails records the details that were drawn for the slot fault id, but that its class does not
// use. They are still drawn and traced, because omitting them would change the runs of existing seeds.
func (w *World) noteIgnoredDetails(id choice.Identity, what config.Fault, span int64) {
	if slices.Contains(untargeted, what) {
		w.noEffect(id, choice.DecideFaultTarget, "this fault does not strike a particular node")
	}
	lease := int64(w.Opts.Lease)
	switch {
	case what == config.FaultAdd || what == config.FaultPromote:
		w.noEffect(id, choice.DecideFaultDuration, "this fault has no duration")
	case what == config.FaultWipe && (!w.Opts.Addresses || span <= 2*lease):
		w.noEffect(id, choice.DecideFaultDuration,
			"it only gives the node a new address, which needs the option addresses and more than two lease periods")
	case what == config.FaultKillSource && span <= lease:
		w.noEffect(id, choice.DecideFaultDuration, "it only crashes a second source, which needs more than one lease period")
	}
}

// untargeted lists the slot faults that do the same for every target node.
var untargeted = []config.Fault{
	config.FaultCrashAll, config.FaultPowerAll, config.FaultAccepts, config.FaultHeartbeats, config.FaultVotes,
	config.FaultRing, config.FaultKillSource, config.FaultTransfers,
}

// instantaneous lists the slot faults that ignore their duration.
var instantaneous = []config.Fault{
	config.FaultCrash, config.FaultPower, config.FaultCrashAll, config.FaultPowerAll, config.FaultPowerMost,
	config.FaultKillMaster, config.FaultRestart, config.FaultSyncError, config.FaultDropMaster, config.FaultFlip,
	config.FaultZeroed, config.FaultUnreadable, config.FaultTruncateFile, config.FaultFileLost, config.FaultLostWrite,
	config.FaultMisdirected, config.FaultLogLost, config.FaultForceSnapshot,
}
