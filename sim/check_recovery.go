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

// recoveryCheckInterval returns after how many syncs of its log the node is due again.
func recoveryCheckInterval(n *cluster.Node) uint32 {
	return uint32(max(cluster.RecoveryEvery, n.Disk.Used()/cluster.SyncedBytes))
}

// Recovers judges what a power loss of the node would leave now.
func CheckRecovery(n *cluster.Node) *oracle.Violation {
	if n.LateSyncError || n.Tap.Failed {
		return nil // what is durable is not known
	}
	return checkImage(n, n.DurableImage())
}

// checkImage judges what a process would find on an image of the node's disk.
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
		return oracle.Violated("exact-recovery", "after a power loss now n%d should open its log, and could not: %v", n.Seat, err)
	}
	if opened.CheckpointAhead {
		return oracle.Violated("no-log-gap", "n%d has a durable checkpoint at instance %d, and its durable log ends before that", n.Seat, checkpoint)
	}
	if opened.Base > checkpoint+1 && opened.Restored.Commit > checkpoint && !n.Diverged {
		return oracle.Violated("no-log-gap", "after a power loss now n%d's log would begin behind instance %d, and its checkpoint end at instance %d: what lies between is lost", n.Seat, opened.Base, checkpoint)
	}
	if v := checkStoredSettings(n, store, opened); v != nil {
		return v
	}
	return n.Ledger.CheckRecovery(&opened.Restored, n.W.Truth.Ghost)
}

// fullOpenEvery is of how many images one has its log opened as a process does, which
// writes its newest segment anew. The others are only read: what a start writes, real
// starts write as well.
const fullOpenEvery = 8

// openImage returns what a start would find in the log on an image of the node's disk.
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

// imageOptions are those with which the log on an image of the node's disk is opened.
func imageOptions(n *cluster.Node, store core.StateMachine) tlog.Options {
	rng := choice.NamedStream(n.W.Seed, "recovery check")
	o := tlog.Options{Dir: cluster.LogDir, ClusterID: oracle.ClusterID, Node: config.NodeName(n.Seat), Rand: rng.Fill}
	o.SetStateMachine(store)
	return o
}

// sound wants each checksum of a log right, and that its segments say the same of each
// other: what only damage would ever read, too.
func verifyLog(d *simdisk.Mem) error {
	report, err := tlog.Verify(io.Discard, d, cluster.LogDir)
	if err == nil && len(report.Damage) > 0 {
		err = fmt.Errorf("what its start leaves isn't in order: %s", strings.Join(report.Damage, "; "))
	}
	return err
}

// checkStoredSettings judges what checkpoint and log say about members, waivers and the version.
func checkStoredSettings(n *cluster.Node, store *cluster.VerifiedStore, opened *tlog.Opened) *oracle.Violation {
	if n.Diverged {
		return nil
	}
	g := n.W.Truth.Ghost
	if v := g.CheckStoredSetting(fmt.Sprintf("n%d's checkpoint", n.Seat), store.Store.Setting(), store.Checkpoint); v != nil {
		return v
	}
	return g.CheckStoredSetting(fmt.Sprintf("n%d", n.Seat), opened.Restored.Setting, opened.Restored.Commit)
}

// checkStore checks every page of a store file and what it holds, once per content.
func checkStore(n *cluster.Node, d *simdisk.Mem) *oracle.Violation {
	version := d.Version(cluster.StorePath)
	if j := &n.Verified; j.Known && j.Version == version && j.Diverged == n.Diverged {
		return nil
	}
	n.Verified.Known = false
	store, err := kvstore.Open(cluster.StoreOptions(&n.W.Opts, d, n.W.Truth.Cache))
	if err != nil {
		return oracle.Violated("exact-recovery", "after a power loss now n%d should open its store, and could not: %v", n.Seat, err)
	}
	if store.Stats().Tree.Pages > 0 {
		report, err := tree.Check(d, cluster.StorePath, nil)
		if err != nil || !report.Clean() {
			return oracle.Violated("exact-recovery", "after a power loss now n%d's store is damaged: %v %v", n.Seat, err, report.Findings)
		}
	}
	if !n.Diverged {
		v := store.View().(*kvstore.View)
		defer v.Release()
		if v := n.W.Truth.Reference.Matches(fmt.Sprintf("n%d's durable store", n.Seat), v); v != nil {
			return v
		}
	}
	checkpoint, _ := store.Checkpoints()
	n.Verified = cluster.VerifiedStore{Known: true, Version: version, Diverged: n.Diverged, Checkpoint: checkpoint, Store: store}
	return nil
}
