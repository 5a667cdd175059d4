package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Config is what Open needs. Core.Incarnation, NewCluster, ProcessID and Functions are filled in
// by Open, from the directory, from Rand and from the state machine.
type Config struct {
	Core           core.Config
	Dir            string // of the TLog, on the Disk
	TLogMaxSize    int64  // a segment is rolled at this size; 0: 64 MiB
	TLogMaxEntries int    // or at this many entries; 0: no such rule
	Preallocate    int64  // zero-fill segments ahead in steps of this size; 0: off
	LogCacheBytes  int64  // newest log entries kept in memory; 0: 64 MiB
	BatchBytes     int    // approximate limit of one write to the log; 0: 8 MiB
	Compress       bool   // compress older segments
	Reserve        int64  // bytes of the log's reserve for a full disk; 0: none
	// ReadOnly refuses every update of a client.
	ReadOnly bool
	// Retention is how much of the log stays below what a restart needs, so that an
	// absent peer catches up by log.
	Retention tlog.Retention
	// FeedHold is how long the log is kept for a peer after it was last sent entries, up to
	// feedHoldBytes; 0: one minute.
	FeedHold time.Duration
	// ChunkBytes is about the size of a chunk of a snapshot; 0: 1 MiB.
	ChunkBytes int
	// MinSkippedBytes is how much replay of the log a snapshot must spare a peer that could do
	// without it; 0: 32 MiB.
	MinSkippedBytes int64
	// CheckpointPeriod is the longest time that a change waits for a freeze point; 0:
	// DefaultCheckpointPeriod.
	CheckpointPeriod time.Duration
	Limits           Limits
	Rand             func([]byte)
	// Trace receives the spec actions of every Step. It may be nil.
	Trace func(now core.Time, e core.Event)
}

// Defaults of Config.
const (
	DefaultTLogMaxSize      = tlog.DefaultTLogMaxSize
	DefaultCheckpointPeriod = 30 * time.Second
	DefaultRetentionBytes   = 1 << 30
)

// Limits bound what waits in a Replica; beyond them a client hears ErrBusy.
type Limits struct {
	Updates int // queued updates; 0: MaxQueuedUpdates
	Bytes   int // total size of the queued updates; 0: MaxQueuedBytes
	Reads   int // waiting reads, linearizable and local each; 0: MaxWaitingReads
	Log     int // bytes of memory that wait for the log's disk; 0: MaxUnwrittenBytes
}

// The defaults of Limits.
const (
	MaxQueuedUpdates = 64 << 10
	MaxQueuedBytes   = 256 << 20
	MaxWaitingReads  = 64 << 10
	// MaxUnwrittenBytes is far above the limit of undecided values. It is the only bound on
	// entries that the other nodes choose while this node's disk lags.
	MaxUnwrittenBytes = 256 << 20
)

func (l *Limits) setDefaults() {
	l.Updates = cmp.Or(l.Updates, MaxQueuedUpdates)
	l.Bytes = cmp.Or(l.Bytes, MaxQueuedBytes)
	l.Reads = cmp.Or(l.Reads, MaxWaitingReads)
	l.Log = cmp.Or(l.Log, MaxUnwrittenBytes)
}

// setDefaults fills in defaults.
func (c *Config) setDefaults() {
	c.TLogMaxSize = cmp.Or(c.TLogMaxSize, DefaultTLogMaxSize)
	c.FeedHold = cmp.Or(c.FeedHold, feedHold)
	c.ChunkBytes = cmp.Or(c.ChunkBytes, chunkBytes)
	c.MinSkippedBytes = cmp.Or(c.MinSkippedBytes, minSkippedBytes)
	c.CheckpointPeriod = cmp.Or(c.CheckpointPeriod, DefaultCheckpointPeriod)
	c.Limits.setDefaults()
}

func (c *Config) nodeName() string {
	if int(c.Core.Self) < len(c.Core.Seats) {
		return c.Core.Seats[c.Core.Self].Name
	}
	return ""
}

// Open recovers the log in cfg.Dir, restores the node and starts nothing: the
// first Flush says what to do. It reads and writes d before it returns.
func Open(cfg Config, d disk.Disk, sm StateMachine, now core.Time) (*Replica, error) {
	cfg.setDefaults()
	o := tlog.Options{Dir: cfg.Dir, ClusterID: cfg.Core.ClusterID,
		Node: cfg.nodeName(), TLogMaxSize: cfg.TLogMaxSize, TLogMaxEntries: cfg.TLogMaxEntries,
		Preallocate: cfg.Preallocate, CacheBytes: cfg.LogCacheBytes, BatchBytes: cfg.BatchBytes, Rand: cfg.Rand,
		Compress: cfg.Compress, Reserve: cfg.Reserve}
	o.SetStateMachine(sm)
	o.Keep = func(cluster core.Incarnation) error { return cfg.keepStore(sm, cluster) }
	log, opened, err := tlog.Open(d, o)
	if err != nil {
		return nil, err
	}
	r, err := restore(cfg, d, sm, log, opened, now)
	if err != nil {
		log.Close()
		return nil, err
	}
	return r, nil
}

// keepStore decides whether a store that belongs to another log directory may be used with a
// log of this cluster (zero: a new log). A node without peers would wait for ever to be
// readmitted, so it fails at once and says why.
func (c *Config) keepStore(sm StateMachine, cluster core.Incarnation) error {
	if err := sm.Keep(cluster); err != nil {
		return err
	}
	setting, _ := core.DecodeSetting(sm.Setting()) // one that can't be read names no voters
	if !cluster.IsZero() || len(c.Core.Seats) > 1 || len(setting.Members.Voters) > 1 {
		return nil
	}
	return fmt.Errorf("%w (T101): the store belongs to another log directory, %v, and a cluster of one has no other copy of that log; "+
		"mount its disk, or point tlog_dir at it, or, if it is lost, move the store away, start the node, and load the store's entries (arakoon load FILE)",
		tlog.ErrForeign, sm.Owner())
}

// ErrConfiguration means that the configuration is invalid, or does not fit this log.
var ErrConfiguration = errors.New("the log does not fit the configuration")

// restore builds the Replica and its node from the recovered log and the state machine.
func restore(cfg Config, d disk.Disk, sm StateMachine, log *tlog.Log, opened *tlog.Opened, now core.Time) (*Replica, error) {
	if err := sm.Bind(opened.Incarnation); err != nil {
		return nil, err
	}
	if opened.Ahead {
		newest, _ := sm.Checkpoints()
		return nil, fmt.Errorf("%w: the store has instance %d and the log ends at %d, so it was lost or replaced and this node must not vote; "+
			"move the node's whole directory away and start it as a new one", tlog.ErrMissing, newest, opened.Last)
	}
	cfg.Core.Incarnation = opened.Incarnation
	if cfg.Core.ProcessID == 0 {
		var id [8]byte
		cfg.Rand(id[:])
		cfg.Core.ProcessID = binary.LittleEndian.Uint64(id[:]) | 1
	}
	if cfg.Core.NewCluster.IsZero() {
		cfg.Rand(cfg.Core.NewCluster[:])
	}
	cfg.Core.Functions = core.FunctionSetOf(sm.Functions())
	opened.Restored.Applied = sm.Applied()
	opened.Restored.Joins = opened.Kept
	node, err := core.New(cfg.Core, opened.Restored, now)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	r := &Replica{cfg: cfg, node: node, disk: d, log: log, sm: sm, recovery: opened.Report,
		output: &Output{}, spareOutput: &Output{}, nodeWake: now, syncMarkerAt: core.Never}
	r.proposals.init()
	r.duties.LeaderTasks = sm.LeaderTasks()
	r.duties.observeApplied(now)
	r.applier = applier{commit: node.Commit(), applied: sm.Applied()}
	r.checkpointer.init(sm, now)
	r.updatePeers()
	r.upkeep.dueAt = now
	r.space.checkAt = now
	r.installer.retryAt = core.Never
	r.congestedSince = core.Never
	r.leaseReadsSince = core.Never
	r.orders.byID = map[core.RequestID]any{}
	r.replay = replay{from: sm.Applied(), through: node.Commit()}
	if opened.Base > sm.Applied()+1 && opened.Restored.Commit > sm.Applied() {
		r.recovery = append(r.recovery, fmt.Sprintf("the store has instance %d and the log begins at %d: a snapshot must come", sm.Applied(), opened.Base))
		r.rebuild(now)
	}
	r.publish()
	return r, nil
}

// replay is the range of instances that this start has to apply again: above from, up to
// through.
type replay struct{ from, through core.Instance }

// Recovery tells what opening the log found and did, for the node's own log.
func (r *Replica) Recovery() []string { return r.recovery }

// Restarted returns trace events for the state that the node found in its log. Call it right
// after Open.
func (r *Replica) Restarted() []core.Event { return r.node.Restarted() }

// Close closes the log and the store. No job may be running. It syncs nothing, since all that
// was promised is durable already. Calling Stop first shortens the replay of the next start.
func (r *Replica) Close() error {
	r.publishView(nil, 0)
	r.closeExports()
	r.abortImport()
	return errors.Join(r.sm.Close(), r.log.Close())
}
