package replica

import "github.com/openvstorage/arakoon-go/core"

// Wait is the reason why a node cannot fully participate in its cluster. The fields that apply are
// listed with each WaitReason.
type Wait struct {
	Reason    WaitReason
	Names     []string // nodes or datacentres
	Detail    string
	Bytes     uint64
	Count     int
	Successor core.Incarnation // the recovered cluster
}

// WaitReason classifies a Wait, and is empty if the node is not waiting. Its value is a short label
// for programmers. advice.Waiting has the explanation for operators, and needs a text for each new
// reason.
type WaitReason string

// These reasons apply to a node that is starting or has not joined a cluster.
const (
	WaitReopening           WaitReason = "reopening"       // Detail is Reopen.Reason
	WaitOldCluster          WaitReason = "cluster too old" // see core.ErrOldCluster
	WaitSetAside            WaitReason = "files set aside" // Detail is the suffix of the files
	WaitStoringGenesis      WaitReason = "storing the genesis"
	WaitExistingCluster     WaitReason = "empty, configured for an existing cluster"
	WaitBootstrapPermission WaitReason = "empty, may not bootstrap"
	WaitLacksLog            WaitReason = "store without a log"
	WaitListening           WaitReason = "empty, listening for calls"
	WaitCalled              WaitReason = "empty, called by a cluster"              // Names is the caller
	WaitFirstBoot           WaitReason = "first boot, voters missing"              // Names
	WaitFirstBootAddress    WaitReason = "first boot, a voter has another address" // Names are missing
	WaitFirstVoter          WaitReason = "first boot, another voter bootstraps"
	WaitConfirmation        WaitReason = "first boot, confirmations missing" // Names
	WaitVoters              WaitReason = "recovered, voters missing"         // Count of the Names must join
	WaitForming             WaitReason = "recovered, copies missing"         // Count of the Names must vote, and all that are copying
	WaitFirstCopy           WaitReason = "recovered, no copy and no master"
	WaitStarting            WaitReason = "just started" // Names have not responded
)

// These reasons concern the node's place in the cluster.
const (
	WaitConflict          WaitReason = "obsolete, two branches exist"
	WaitYielded           WaitReason = "obsolete, another history continues"
	WaitObsoleteComparing WaitReason = "obsolete, comparing logs" // Successor
	WaitObsoleteUnreached WaitReason = "obsolete, recovered cluster not reached"
	WaitObsoleteUnmerged  WaitReason = "obsolete, holds further updates" // Detail describes the updates
	WaitRemoved           WaitReason = "removed"
	WaitMisplaced         WaitReason = "not at the address of a member"
	WaitStoppedByCall     WaitReason = "stopped by the call of another cluster"
	WaitRelocated         WaitReason = "relocated"
	WaitOtherIncarnation  WaitReason = "peer of another incarnation"
	WaitVoteForgotten     WaitReason = "disk restored from a copy"
	WaitVoteRetired       WaitReason = "disk retired"
	WaitVoteNewDisk       WaitReason = "new disk"
	WaitBallotsExhausted  WaitReason = "ballots exhausted"
	WaitDatacentres       WaitReason = "datacentres not responding"      // Names
	WaitForwarding        WaitReason = "updates do not reach the master" // Names is the master
	WaitLagging           WaitReason = "lagging"
	WaitBehind            WaitReason = "behind the master" // see ErrBehind and Status.Lag
)

// These reasons apply to a node that cannot keep up because its disk is full.
const (
	WaitFullIndispensable      WaitReason = "disk full, no majority without this node"
	WaitFullNoSpaceForSnapshot WaitReason = "disk full, no space for a snapshot" // Bytes are lacking
	WaitFullNothingToDelete    WaitReason = "disk full, nothing to delete"
	WaitFullAwaitsPermit       WaitReason = "disk full, no permit to delete the store"
	WaitFullUncompared         WaitReason = "disk full, history not compared"
)

// These reasons concern the node's data.
const (
	WaitUndecided        WaitReason = "instance undecided" // see Status.Undecided
	WaitDiscarded        WaitReason = "store deleted"
	WaitDiverged         WaitReason = "state diverged"
	WaitUnverified       WaitReason = "no majority agrees on the state"
	WaitRepair           WaitReason = "repairing" // see Status.Repair
	WaitSnapshot         WaitReason = "store too old"
	WaitNoSnapshotSource WaitReason = "store too old, no other node"
	WaitDamagedLog       WaitReason = "log damaged"
	WaitDamagedOnlyLog   WaitReason = "log of the only voter damaged"
)

// waitingFor returns the reason why this node cannot fully participate in the cluster, or the zero
// Wait if it can. Several conditions can hold at once, so causes are listed before their effects.
func (r *Replica) waitingFor(now core.Time) Wait {
	n := r.node
	missing := n.Missing()
	awaited := n.Awaited()
	absent, needed := n.AwaitedVoters()
	withoutVote, votesNeeded := n.MissingVotes()
	listening, caller := n.Listening()
	switch {
	case r.Reopening():
		return Wait{Reason: WaitReopening, Detail: r.reopening.request.Reason}
	case n.FoundOldCluster():
		return Wait{Reason: WaitOldCluster}
	case n.LacksLog() && r.incidents.file.joins:
		return Wait{Reason: WaitSetAside, Detail: r.incidents.file.suffix}
	case n.Obsolete():
		return r.succession.whyObsolete()
	case n.StoppedByCall():
		return Wait{Reason: WaitStoppedByCall}
	case listening && caller != "":
		return Wait{Reason: WaitCalled, Names: []string{caller}}
	case n.WasRemoved():
		return Wait{Reason: WaitRemoved}
	case n.Misplaced():
		return Wait{Reason: WaitMisplaced}
	case needed > 0:
		return Wait{Reason: WaitVoters, Names: absent, Count: needed}
	case n.LacksFirstCopy() && r.applier.applied == 0 && n.Master() == core.NoSeat:
		return Wait{Reason: WaitFirstCopy}
	case n.Relocated() && n.Master() == core.NoSeat:
		return Wait{Reason: WaitRelocated}
	case n.Undecided() != nil:
		return Wait{Reason: WaitUndecided}
	case r.discarder.reported.Stuck:
		return r.discarder.whyStuck()
	case r.rebuilding && r.discarder.through != 0:
		return Wait{Reason: WaitDiscarded}
	case r.divergence.verdict == core.VerdictDiverged || r.divergence.resetLabel != "":
		return Wait{Reason: WaitDiverged}
	case r.divergence.verdict == core.VerdictUnverified:
		return Wait{Reason: WaitUnverified}
	case r.rebuilding && r.repair.active(), r.repair.log.lost, r.repair.store.lost, r.repair.log.blocksApply,
		r.repair.store.readOnly && r.memoryFull():
		return Wait{Reason: WaitRepair}
	case r.rebuilding && len(r.snapshotSources()) == 0:
		return Wait{Reason: WaitNoSnapshotSource}
	case r.rebuilding:
		return Wait{Reason: WaitSnapshot}
	case n.Vote() == core.VoteForgotten:
		return Wait{Reason: WaitVoteForgotten}
	case n.Vote() == core.VoteRetired:
		return Wait{Reason: WaitVoteRetired}
	case n.Vote() == core.VoteDamaged && len(n.Voters()) == 1:
		return Wait{Reason: WaitDamagedOnlyLog}
	case n.Vote() == core.VoteDamaged:
		return Wait{Reason: WaitDamagedLog}
	case n.Exhausted():
		return Wait{Reason: WaitBallotsExhausted}
	case n.StoringGenesis():
		return Wait{Reason: WaitStoringGenesis}
	case n.Role() == core.RoleBlank && r.cfg.Core.ClusterIncarnation != "":
		return Wait{Reason: WaitExistingCluster}
	case n.NeedsBootstrapPermission():
		return Wait{Reason: WaitBootstrapPermission}
	case n.LacksLog():
		return Wait{Reason: WaitLacksLog}
	case listening:
		return Wait{Reason: WaitListening}
	case n.Role() == core.RoleBlank && len(missing) > 0 && n.Refused()[core.RefusedAddress] > 0:
		return Wait{Reason: WaitFirstBootAddress, Names: missing}
	case n.Role() == core.RoleBlank && len(missing) > 0:
		return Wait{Reason: WaitFirstBoot, Names: missing}
	case n.Role() == core.RoleBlank:
		return Wait{Reason: WaitFirstVoter}
	case n.Vote() == core.VoteNewDisk:
		return Wait{Reason: WaitVoteNewDisk}
	case len(missing) > 0 && n.Role() != core.RoleLearner: // a learner needs no confirmation, and asks for none
		return Wait{Reason: WaitConfirmation, Names: missing}
	case n.Starting():
		return Wait{Reason: WaitStarting, Names: n.Unanswered()}
	case n.Master() == core.NoSeat && n.Refused()[core.RefusedOtherIncarnation] > 0:
		return Wait{Reason: WaitOtherIncarnation}
	case n.Forming():
		return Wait{Reason: WaitForming, Names: withoutVote, Count: votesNeeded}
	case len(awaited) > 0:
		return Wait{Reason: WaitDatacentres, Names: awaited}
	case r.forwarder.failing(now):
		return Wait{Reason: WaitForwarding, Names: []string{n.NameOf(n.Master())}}
	case n.Lags():
		return Wait{Reason: WaitLagging}
	case r.lag.refuses:
		return Wait{Reason: WaitBehind}
	default:
		return Wait{}
	}
}
