package sim

import (
	"fmt"
	"io"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// recoveryCheckInterval returns the number of log syncs until the node's next recovery check. The
// interval grows with disk usage, because the cost of the check does.
func recoveryCheckInterval(n *cluster.Node) uint32 {
	return uint32(max(cluster.RecoveryEvery, n.Disk.Used()/cluster.SyncedBytes))
}

// CheckRecovery implements the check exact-recovery. It simulates a power loss on a copy of the
// node's disk and verifies that the store and the log recover exactly the durable state. It returns
// nil if they do.
func CheckRecovery(n *cluster.Node) *oracle.Violation {
	if n.LateSyncError || n.Tap.Failed {
		return nil // the durable state is unknown after an I/O error
	}
	return checkImage(n, n.DurableImage())
}

// checkImage checks the state that node n would recover from the disk image d.
func checkImage(n *cluster.Node, d *simdisk.Mem) *oracle.Violation {
	if n.Damaged {
		return checkDamagedImage(n, d)
	}
	if v := checkStore(n, d); v != nil {
		return v
	}
	store := &n.Verified
	checkpoint := store.Checkpoint
	opened, err := openImage(n, d, store.Store)
	if err != nil {
		return oracle.Violated("exact-recovery", "after a power loss n%d could not open its log: %v", n.Seat, err)
	}
	if opened.CheckpointAhead {
		return oracle.Violated("no-log-gap", "n%d has a durable checkpoint at instance %d, but its durable log ends before that instance", n.Seat, checkpoint)
	}
	if opened.Base > max(checkpoint, n.Ledger.Discardable)+1 && opened.Restored.Commit > checkpoint && !n.Diverged {
		return oracle.Violated("no-log-gap", "after a power loss n%d's log would begin after instance %d and its checkpoint would end at instance %d, so the instances in between would be lost", n.Seat, opened.Base, checkpoint)
	}
	if v := checkStoredSettings(n, store, opened); v != nil {
		return v
	}
	return n.Ledger.CheckRecovery(&opened.Restored, n.Truth.Ghost)
}

// One in fullOpenEvery disk images is opened with tlog.Open, which rewrites the newest log segment.
// The other images are only read, which is cheaper. Simulated restarts exercise the rewrite anyway.
const fullOpenEvery = 8

// openImage returns the log state that node n would recover from the disk image d.
func openImage(n *cluster.Node, d *simdisk.Mem, store core.StateMachine) (*tlog.Opened, error) {
	o := imageOptions(n, store)
	n.Images++
	if n.Images%fullOpenEvery != 0 {
		return tlog.Inspect(d, o)
	}
	log, opened, err := tlog.Open(d, o)
	if err != nil {
		return nil, err
	}
	if err := log.Close(); err != nil || n.Damaged {
		return opened, err
	}
	return opened, verifyLog(d)
}

// imageOptions returns the options for opening the log on an image of the node's disk.
func imageOptions(n *cluster.Node, store core.StateMachine) tlog.Options {
	rng := choice.NamedStream(n.W.Seed, "recovery check")
	o := tlog.Options{Dir: cluster.LogDir, ClusterID: oracle.ClusterID, Node: config.NodeName(n.Seat), Rand: rng.Fill}
	o.SetStateMachine(store)
	return o
}

// verifyLog verifies every checksum in the log and that its segments are consistent with each
// other. This includes data that recovery would only read after corruption.
func verifyLog(d *simdisk.Mem) error {
	report, err := tlog.Verify(io.Discard, d, cluster.LogDir)
	if err == nil && len(report.Damage) > 0 {
		err = fmt.Errorf("the log is inconsistent after recovery: %s", strings.Join(report.Damage, "; "))
	}
	return err
}

// checkStoredSettings verifies that the cluster settings recorded in the checkpoint and in the log
// match the chosen entries. These settings are the membership, the cluster version, and the
// datacentres that are exempt from quorums.
func checkStoredSettings(n *cluster.Node, store *cluster.VerifiedStore, opened *tlog.Opened) *oracle.Violation {
	if n.Diverged {
		return nil
	}
	g := n.Truth.Ghost
	setting := store.Store.LogState().Setting
	if v := g.CheckStoredSetting(fmt.Sprintf("n%d's checkpoint", n.Seat), setting, store.Checkpoint); v != nil {
		return v
	}
	return g.CheckStoredSetting(fmt.Sprintf("n%d", n.Seat), opened.Restored.Setting, opened.Restored.Commit)
}

// checkStore verifies every page of the store file on d and compares the contents with the
// reference state machine. The result is cached until the file changes.
func checkStore(n *cluster.Node, d *simdisk.Mem) *oracle.Violation {
	version := d.Version(cluster.StorePath)
	if j := &n.Verified; j.Known && j.Version == version && j.Diverged == n.Diverged {
		return nil
	}
	n.Verified.Known = false
	store, err := kvstore.Open(cluster.StoreOptions(&n.W.Opts, d, n.Truth.Cache))
	if err != nil {
		return oracle.Violated("exact-recovery", "after a power loss n%d could not open its store: %v", n.Seat, err)
	}
	if store.Stats().Tree.Pages > 0 {
		report, err := tree.Check(d, cluster.StorePath, nil)
		if err != nil || !report.Clean() {
			return oracle.Violated("exact-recovery", "after a power loss n%d's store is damaged: %v %v", n.Seat, err, report.Findings)
		}
	}
	if !n.Diverged {
		v := store.View().(*kvstore.View)
		defer v.Release()
		if v := n.Truth.Reference.Matches(fmt.Sprintf("n%d's durable store", n.Seat), v); v != nil {
			return v
		}
	}
	checkpoint, _ := store.Checkpoints()
	n.Verified = cluster.VerifiedStore{Known: true, Version: version, Diverged: n.Diverged, Checkpoint: checkpoint, Store: store}
	return nil
}
