package check

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// These constants set the sampling rate of the exact-recovery check. Every recoveryEvery log syncs,
// the check copies the node's disk, drops all unsynced operations, and opens the real store and log
// on the copy. This also covers the no-log-gap check for that case.
//
// Every page of the store must be valid, and its contents must match the chosen values. Above the
// checkpoint, the log must return exactly the entries that the ledger lists as durable, so the
// ledger and the log also verify each other.
//
// The cost of a check grows with the size of the disk. A node with a long log is therefore checked
// only after its disk has grown by about half.
const (
	recoveryEvery = 40
	syncedBytes   = 8 << 10 // approximate number of bytes written per sync
)

// verifiedStore caches the result of verifying a store file. The result remains valid as long as
// the file's bytes are unchanged, because chosen values never change.
type verifiedStore struct {
	Known      bool
	Version    simdisk.Version
	Diverged   bool // the store had diverged, so only its page structure was verified
	Checkpoint core.Instance
	Store      core.StateMachine // the store, opened on a copy of the disk
}

// imageState holds the sampling state of the checks that open copies of a node's disk.
type imageState struct {
	// storeTruncated is true if the store file was truncated since the last check for a gap between
	// the checkpoint and the log.
	storeTruncated bool
	// Each kind of occasion has its own sampler, so that a frequent kind does not crowd out the others.
	removals, checkpoints, truncations, dirSyncs sampler
	// keepSizes is true if unsynced changes of file sizes survive the power loss that the next log
	// gap check simulates.
	keepSizes bool
	// dirSyncChecks is the number of recovery checks made just before a directory sync.
	dirSyncChecks int
	// whatIfChecks is the number of attempts to check recovery from a deliberately corrupted copy
	// of the disk.
	whatIfChecks uint32
	// opened is the number of disk copies on which a check has opened the log.
	opened int
	// gapCheckCounters holds the disk's operation counters as last seen by the log gap check.
	gapCheckCounters simdisk.Counters
	// verified is the result for the most recently verified store file.
	verified verifiedStore
	// nextRecoveryCheck is the number of log syncs at which recovery is checked next.
	nextRecoveryCheck uint32
}

// recordDurable adds the data that has become durable on the node's disk to its ledger, and
// periodically runs the recovery checks.
func (n *node) recordDurable() {
	w := n.W
	w.Report(n.checkDurableBatches())
	// Skip the recovery checks once the run has failed, because the durable state may already be
	// wrong.
	if syncs := n.JobN[replica.JobSync]; syncs >= n.images.nextRecoveryCheck && w.Failure == nil {
		n.images.nextRecoveryCheck = syncs + recoveryCheckInterval(n)
		w.Report(checkRecovery(n))
		w.Report(whatIf(n))
		w.Report(checkChosenKept(n))
	}
}

// checkDurableBatches adds the batches that have become durable to the node's ledger, and returns the
// first violation that they cause.
func (n *node) checkDurableBatches() (found *oracle.Violation) {
	if err := n.Tap.Err; err != nil {
		found = oracle.Violated("exact-recovery", "n%d: %v", n.Seat, err)
	}
	if n.logMustRestart && len(n.Tap.Synced) > 0 {
		n.logMustRestart = false
		found = oracle.Earlier(found, oracle.CheckSegmentAfterSnapshot(n.Seat, n.Tap.Synced))
	}
	header := slices.IndexFunc(n.Tap.Synced, func(b oracle.Batch) bool { return b.Header })
	if header >= 0 && n.mayRewriteLog() {
		// The rewrite of a damaged log omits the entries of both checkpoints, even if they were still queued.
		newest, older := n.Machine.Checkpoints()
		n.Ledger.RewrittenThrough = min(newest, older)
		n.Ledger.InStore = max(n.Ledger.InStore, n.Ledger.RewrittenThrough)
	}
	found = oracle.Earlier(found, n.Scan())
	return oracle.Earlier(found, n.Ledger.CheckCommitDurable(n.Truth.Log))
}

// recoveryCheckInterval returns the number of log syncs until the node's next recovery check. The
// interval grows with disk usage, because the cost of the check does.
func recoveryCheckInterval(n *node) uint32 {
	return uint32(max(recoveryEvery, n.Disk.Used()/syncedBytes))
}

// checkRecovery implements the check exact-recovery. It simulates a power loss on a copy of the
// node's disk and verifies that the store and the log recover exactly the durable state. It returns
// nil if they do.
func checkRecovery(n *node) *oracle.Violation {
	if n.LateSyncError || n.Tap.Failed {
		return nil // the durable state is unknown after an I/O error
	}
	return checkImage(n, n.DurableImage())
}

// checkImage checks the state that node n would recover from the disk image d.
func checkImage(n *node, d *simdisk.Mem) *oracle.Violation {
	if n.Damaged {
		return checkDamagedImage(n, d)
	}
	if v := checkStore(n, d); v != nil {
		return v
	}
	store := &n.images.verified
	checkpoint := store.Checkpoint
	opened, err := openImage(n, d, store.Store)
	if err != nil {
		return oracle.Violated("exact-recovery", "after a power loss n%d could not open its log: %v", n.Seat, err)
	}
	if opened.CheckpointAhead {
		return oracle.Violated("no-log-gap", "n%d has a durable checkpoint at instance %d, but its durable log ends before that instance", n.Seat, checkpoint)
	}
	if opened.Base > max(checkpoint, n.Ledger.Discardable)+1 && opened.Restored.Commit > checkpoint &&
		!n.W.Exceptions.Waive(exception.DiscardedStore, n.Diverged) {
		return oracle.Violated("no-log-gap", "after a power loss n%d's log would begin after instance %d and its checkpoint would end at instance %d, so the instances in between would be lost", n.Seat, opened.Base, checkpoint)
	}
	if v := checkStoredSettings(n, store, opened); v != nil {
		return v
	}
	return n.Ledger.CheckRecovery(&opened.Restored, n.Truth.Log)
}

// One in fullOpenEvery disk images is opened with tlog.Open, which rewrites the newest log segment.
// The other images are only read, which is cheaper. Simulated restarts exercise the rewrite anyway.
const fullOpenEvery = 8

// openImage returns the log state that node n would recover from the disk image d.
func openImage(n *node, d *simdisk.Mem, store core.StateMachine) (*tlog.Opened, error) {
	o := imageOptions(n, store)
	n.images.opened++
	if n.images.opened%fullOpenEvery != 0 {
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
func imageOptions(n *node, store core.StateMachine) tlog.Options {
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
func checkStoredSettings(n *node, store *verifiedStore, opened *tlog.Opened) *oracle.Violation {
	g := n.Truth.Log
	if v := g.CheckStoredSetting(fmt.Sprintf("n%d's checkpoint", n.Seat), store.Store.LogState().Setting, store.Checkpoint); v != nil {
		return v
	}
	return g.CheckStoredSetting(fmt.Sprintf("n%d", n.Seat), opened.Restored.Setting, opened.Restored.Commit)
}

// checkStore verifies every page of the store file on d and compares the contents with the
// reference state machine. The result is cached until the file changes.
func checkStore(n *node, d *simdisk.Mem) *oracle.Violation {
	version := d.Version(cluster.StorePath)
	if j := &n.images.verified; j.Known && j.Version == version && j.Diverged == n.Diverged {
		return nil
	}
	n.images.verified.Known = false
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
	if !n.W.Exceptions.Waive(exception.DivergedState, n.Diverged) {
		v := store.View().(*kvstore.View)
		defer v.Release()
		if v := n.Truth.Reference.Matches(fmt.Sprintf("n%d's durable store", n.Seat), v); v != nil {
			return v
		}
	}
	checkpoint, _ := store.Checkpoints()
	n.images.verified = verifiedStore{Known: true, Version: version, Diverged: n.Diverged, Checkpoint: checkpoint,
		Store: store}
	return nil
}

// mayRewriteLog reports whether a new segment can be the rewrite of a corrupt log. A disk counts as intact once the
// node no longer needs the corrupt part, so the node may still find that part and repair it afterwards.
func (n *node) mayRewriteLog() bool {
	if !n.IsRunning() || !n.Ledger.EverDamaged {
		return false
	}
	status := n.Replica.Status(n.ClockFn())
	return n.Damaged || status.Repair.Damaged()
}

// checkIncidentsDurable checks that an idle node has stored its incidents and its dispute about digests. Waiting for a
// restart to reveal the loss would need a crash in a state that is already rare.
func (n *node) checkIncidentsDurable(s *replica.Status) *oracle.Violation {
	var facts [][]byte
	for _, incident := range s.Incidents {
		facts = append(facts, []byte(incident.Kind))
	}
	if n.ClusterVersion >= core.DisputeSince {
		for _, dissenter := range n.Replica.Node().Dissenters() {
			facts = append(facts, dissenter.Incarnation[:])
		}
	}
	idle := len(n.Jobs)+n.PendingResults+len(n.Inbox) == 0 && s.MaintenanceError == ""
	if len(facts) == 0 || !idle || !n.DiskHealthy() || n.Ledger.EverDamaged {
		return nil
	}
	stored, _ := n.Disk.DurableBytes(incidentPath, 0, 1<<20) // a missing file has none of the facts
	return checkStoredFacts(n.Seat, stored, facts)
}

const incidentPath = cluster.LogDir + "/INCIDENTS"

func checkStoredFacts(seat core.Seat, stored []byte, facts [][]byte) *oracle.Violation {
	for _, fact := range facts {
		if !bytes.Contains(stored, fact) {
			return oracle.Violated("exact-recovery", "n%d is idle, but would forget the incident or the disputed disk %q in a restart",
				seat, fact)
		}
	}
	return nil
}
