package check

import (
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the check exact-recovery for disks that have lost durable data. Recovery
// must return the durable state, report which entries are missing, or fail with an error. It must
// never silently return less, for example by mistaking corruption for a torn write at the end of
// the log, or a missing file for an empty log.

// checkDamagedImage checks what node n would recover from d, an image of its damaged disk.
func checkDamagedImage(n *node, d *simdisk.Mem) *oracle.Violation {
	if n.LostWriteUndetectable() {
		// Recovery cannot detect the lost write yet. Check again after the next sync.
		n.images.nextRecoveryCheck = 0
		return nil
	}
	opts := cluster.StoreOptions(&n.W.Opts, d, n.Truth.Cache)
	opts.OpenDamaged = n.LacksData()
	store, err := kvstore.Open(opts)
	if err != nil {
		return checkRefusal(n, err)
	}
	checkpoint, _ := store.Checkpoints()
	opened, err := openImage(n, d, store)
	if err != nil {
		return checkRefusal(n, err)
	}
	// A node that has found its log lost writes checkpoints beyond it, while an earlier sync may still complete that log.
	ahead := opened.CheckpointAhead || opened.StoreKept && opened.Restored.Genesis == nil && n.Ledger.Genesis != nil
	if ahead && !n.W.Exceptions.Waive(exception.RefusedStart, n.LacksData()) {
		return oracle.Violated("no-log-gap", "n%d has a durable checkpoint at instance %d, but its durable log ends before that instance", n.Seat, checkpoint)
	}
	if ahead {
		return nil // the node would refuse to start, or start with a new log and without a vote
	}
	if len(opened.Restored.Unknown) == 0 {
		return n.Ledger.CheckRecovery(&opened.Restored, n.Truth.Log)
	}
	if !n.W.Exceptions.Waive(exception.LostRecords, n.LacksData()) {
		return oracle.Violated("exact-recovery", "after a power loss n%d would never vote again because its log has lost %v, although its checkpoint covers the lost entries", n.Seat, opened.Restored.Unknown)
	}
	return n.Ledger.CheckDamagedRecovery(&opened.Restored, n.Truth.Log)
}

// checkRefusal checks the error with which a node refuses to start on a damaged disk. The damage
// must justify the refusal, and the error must include a diagnosis.
func checkRefusal(n *node, err error) *oracle.Violation {
	if !n.W.Exceptions.Waive(exception.RefusedStart, n.LacksData()) {
		return oracle.Violated("exact-recovery", "after a power loss n%d would refuse to start, although its disk holds all the data needed to recover: %v", n.Seat, err)
	}
	if lacks := missingDiagnosis(err); lacks != "" {
		return oracle.Violated("response-in-time", "after a power loss n%d would refuse to start with an error that does not name %s: %v", n.Seat, lacks, err)
	}
	return nil
}
