package sim

import (
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Check exact-recovery for a disk that lost durable bytes: what the log gives back is what is
// durable, or it says that something is gone, or it refuses, loudly. Never less in
// silence: damage is not a torn tail, and what is gone is not empty.

// checkDamagedImage judges what a power loss of a hurt node would leave now.
func checkDamagedImage(n *cluster.Node, d *simdisk.Mem) *oracle.Violation {
	if n.LostWriteUndetectable() {
		n.NextRecoveryCheck = 0 // nothing could notice yet; the next sync may show it
		return nil
	}
	store, err := kvstore.Open(cluster.StoreOptions(&n.W.Opts, d, n.W.Truth.Cache))
	if err != nil {
		return checkRefusal(n, err)
	}
	checkpoint, _ := store.Checkpoints()
	opened, err := openImage(n, d, store)
	if err != nil {
		return checkRefusal(n, err)
	}
	if opened.CheckpointAhead && n.Exemption == cluster.NotExempt {
		return oracle.Violated("no-log-gap", "n%d has a durable checkpoint at instance %d, and its durable log ends before that", n.Seat, checkpoint)
	}
	if opened.CheckpointAhead {
		return nil // it would be refused
	}
	if len(opened.Restored.Unknown) == 0 {
		return n.Ledger.CheckRecovery(&opened.Restored, n.W.Truth.Ghost)
	}
	if n.Exemption == cluster.NotExempt {
		return oracle.Violated("exact-recovery", "after a power loss n%d would never vote again, since its log has lost %v; its checkpoint covers that, so it should vote", n.Seat, opened.Restored.Unknown)
	}
	return n.Ledger.CheckDamagedRecovery(&opened.Restored, n.W.Truth.Ghost)
}

// refusal judges that a damaged disk is refused.
func checkRefusal(n *cluster.Node, err error) *oracle.Violation {
	if n.Exemption == cluster.NotExempt {
		return oracle.Violated("exact-recovery", "after a power loss n%d would refuse to start, though its disk has all it needs: %v", n.Seat, err)
	}
	if lacks := cluster.MissingDiagnosis(err); lacks != "" {
		return oracle.Violated("answer-in-time", "after a power loss n%d would refuse to start, and should say %s. It says: %v", n.Seat, lacks, err)
	}
	return nil
}
