package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Config holds the settings of a Replica. Open fills in the following fields:
//
//   - Core.Incarnation, from the log directory.
//   - Core.NewCluster and Core.ProcessID, from Rand, if they are zero.
//   - Core.Functions, from the state machine.
//   - Core.AwaitVoters, which is always set.
//   - Core.ExplicitBootstrap and Core.ListenFirst, which are cleared if Dir contains the NewClusterMarker.
type Config struct {
	Core           core.Config
	Dir            string // TLog directory, relative to the root of the Disk
	TLogMaxSize    int64  // size in bytes at which a new segment starts (default 64 MiB)
	TLogMaxEntries int    // entries after which a new segment starts, or 0 for no limit
	Preallocate    int64  // segment preallocation step in bytes, or 0 to disable
	LogCacheBytes  int64  // capacity of the cache of recent entries (default 40 MiB)
	BatchBytes     int    // approximate size limit of one log write (default 8 MiB)
	Compress       bool   // whether to compress older segments
	Reserve        int64  // bytes reserved for the log in case the disk fills up
	// ReadOnly makes the Replica reject all client updates and QueryLeader requests with
	// ErrReadOnly. It also disables the state machine's timer-driven updates, such as expiring
	// client leases.
	ReadOnly bool
	// Retention specifies how much log to keep in addition to the entries needed for a restart, so
	// that a peer that was offline can catch up without a snapshot.
	Retention tlog.Retention
	// FeedHold is how long log entries are kept for a lagging peer after it was last sent any. The
	// default is one minute. FeedHold is ignored while disk space is low.
	FeedHold time.Duration
	// ChunkBytes is the approximate size of a snapshot chunk. The default is 1 MiB.
	ChunkBytes int
	// CheckpointPeriod is how long a change may wait before the master tries to trigger a
	// checkpoint. The default is DefaultCheckpointPeriod.
	CheckpointPeriod time.Duration
	// ScrubPeriod is the time in which the log and the store are verified once. Zero disables the
	// scrub.
	ScrubPeriod time.Duration
	// MaxDataBytes is the size of the live data above which Validate refuses updates that add data. Zero disables
	// the limit. It may differ between nodes.
	MaxDataBytes int64
	Limits       Limits
	// Archiver takes continuous backups, and is nil if there is no destination. Each call to Open
	// needs a new one. Close closes it.
	Archiver core.Archiver
	// RecentReopens is Reopen.Recent if the host is carrying out a reopen, and otherwise 0.
	RecentReopens int
	Rand          func([]byte)
	// Trace, if not nil, is called for each action of the TLA+ specification that the Node
	// performs, and for each step of a read that uses a read index.
	Trace func(core.Event)
	// Rare is off except in simulations.
	Rare rare.Hook
}

// These are the default values of the Config fields.
const (
	DefaultTLogMaxSize      = tlog.DefaultTLogMaxSize
	DefaultCheckpointPeriod = 30 * time.Second
)

// Limits bounds the queues of a Replica. A request that would exceed the Updates, Bytes or Reads
// limit fails with ErrBusy. While the Log limit is exceeded, the node proposes no updates and drops
// entries from its peers.
type Limits struct {
	// Updates and Bytes apply to the master's queue, and separately to the updates from Forward.
	// One client cannot use them up (see admission.Scheduler.OverShare).
	Updates int // number of queued updates (default MaxQueuedUpdates)
	Bytes   int // total size of queued updates (default MaxQueuedBytes)
	Reads   int // number of waiting reads of each kind (default MaxWaitingReads)
	Log     int // bytes waiting to be written to the log (default MaxUnwrittenBytes)
	// Window is the total cost, in bytes, of the updates that the master has admitted and not yet
	// applied, at which further updates wait for their turn (default UpdateWindow).
	Window int
}

// These are the default values of the Limits fields.
const (
	MaxQueuedUpdates = 64 << 10
	MaxQueuedBytes   = 256 << 20
	MaxWaitingReads  = 64 << 10
	// MaxUnwrittenBytes is the default limit on the data waiting to be written to the log. It
	// bounds the memory of a node with a slow disk while the other nodes keep choosing values. It
	// is much higher than core.Config.FlightBytes, which limits only the values not yet chosen.
	MaxUnwrittenBytes = 256 << 20
	// UpdateWindow is enough to keep the pipeline full, and bounds the delay of an update that has
	// just had its turn.
	UpdateWindow = 4 << 20
)

func (l *Limits) setDefaults(hook rare.Hook) {
	l.Updates = cmp.Or(l.Updates, MaxQueuedUpdates)
	l.Bytes = cmp.Or(l.Bytes, MaxQueuedBytes)
	l.Reads = cmp.Or(l.Reads, MaxWaitingReads)
	l.Window = rare.Limit(hook, rare.UpdateWindow, cmp.Or(l.Window, UpdateWindow))
	l.Log = rare.Limit(hook, rare.UnwrittenBytes, cmp.Or(l.Log, MaxUnwrittenBytes))
}

func (c *Config) setDefaults() {
	c.TLogMaxSize = cmp.Or(c.TLogMaxSize, DefaultTLogMaxSize)
	c.FeedHold = cmp.Or(c.FeedHold, feedHold)
	c.ChunkBytes = cmp.Or(c.ChunkBytes, chunkBytes)
	c.CheckpointPeriod = cmp.Or(c.CheckpointPeriod, DefaultCheckpointPeriod)
	c.Limits.setDefaults(c.Rare)
}

func (c *Config) nodeName() string {
	if int(c.Core.Self) < len(c.Core.Seats) {
		return c.Core.Seats[c.Core.Self].Name
	}
	return ""
}

// Open recovers the log in cfg.Dir and returns a Replica. It performs blocking I/O on d but starts
// no background work. The first Flush returns the initial jobs and messages.
func Open(cfg Config, d disk.Disk, sm StateMachine, now core.Time) (*Replica, error) {
	cfg.setDefaults()
	if err := refuseIntent(d, cfg.Dir); err != nil {
		return nil, err
	}
	if sm.Damage() != nil {
		hasLog, _ := tlog.Exists(d, cmp.Or(cfg.Dir, ".")) // an unreadable directory holds no usable log
		if err := refuseDamagedStore(sm, hasLog); err != nil {
			return nil, err
		}
	}
	o := tlog.Options{Dir: cfg.Dir, ClusterID: cfg.Core.ClusterID,
		Node: cfg.nodeName(), TLogMaxSize: cfg.TLogMaxSize, TLogMaxEntries: cfg.TLogMaxEntries,
		Preallocate: cfg.Preallocate, CacheBytes: cfg.LogCacheBytes, BatchBytes: cfg.BatchBytes, Rand: cfg.Rand,
		Compress: cfg.Compress, Reserve: cfg.Reserve, Rare: cfg.Rare}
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

// keepStore checks whether a store file that was written with a different log may be used with this
// log. cluster identifies the log's cluster and is zero for a new log. A single-node cluster with a
// new log is rejected, because the node would wait forever for a peer to promote it.
func (c *Config) keepStore(sm StateMachine, cluster core.Incarnation) error {
	if err := sm.Keep(cluster); err != nil {
		return err
	}
	setting, _ := core.DecodeSetting(sm.LogState().Setting) // on error, the zero value lists no voters
	if !cluster.IsZero() || len(c.Core.Seats) > 1 || len(setting.Members.Voters) > 1 {
		return nil
	}
	return fmt.Errorf("%w (T101): the store belongs to another log directory (%v), and a single-node cluster has no other copy of that log. "+
		//archcheck:allow advice because many callers wrap the errors of opening files
		"Next: mount the log's disk or point tlog_dir at it. If the log is lost, run arakoon cluster recover %s, which continues from the store",
		tlog.ErrForeign, sm.Owner(), c.nodeName())
}

// ErrConfiguration is wrapped by the error that Open returns if Config.Core is invalid or does not
// match the recovered state. A log that belongs to another node or cluster causes tlog.ErrForeign
// instead.
var ErrConfiguration = errors.New("the log does not match the configuration")

// restore builds the Replica and its node from the recovered log and the state machine.
func restore(cfg Config, d disk.Disk, sm StateMachine, log *tlog.Log, opened *tlog.Opened, now core.Time) (*Replica, error) {
	if err := refuseDamagedStore(sm, opened.Restored.Genesis != nil); err != nil {
		return nil, err
	}
	if err := sm.Bind(opened.Incarnation); err != nil {
		return nil, err
	}
	if opened.CheckpointAhead {
		newest, _ := sm.Checkpoints()
		return nil, fmt.Errorf("%w: the store is at instance %d but the log ends at %d, so the log was lost or replaced and this node must not vote",
			tlog.ErrMissing, newest, opened.Last)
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
	cfg.Core.AwaitVoters = true
	cfg.Core.Functions = core.FunctionSetOf(sm.Functions())
	opened.Restored.Applied = sm.Applied()
	opened.Restored.Fence = sm.LogState().Fence
	opened.Restored.UnverifiedCopy = sm.UnverifiedCopy()
	incidents, err := loadIncidents(d, cfg.Dir)
	if err != nil {
		return nil, err
	}
	opened.Restored.Joins = opened.StoreKept || incidents.file.joins
	opened.Restored.Solitude = incidents.file.solitude
	opened.Restored.Dissenters = incidents.file.dissenters
	opened.Restored.Committed = chosenValue(log, opened.Restored.Commit)
	opened.Restored.Earlier = valuesBefore(log, opened.Restored.Commit)
	opened.Restored.Quiet = countQuiet(log, opened.Restored.Commit)
	marked, err := findMarker(d, cfg.Dir)
	if err != nil {
		return nil, err
	}
	if marked {
		cfg.Core.ExplicitBootstrap = false
		cfg.Core.ListenFirst = 0
	}
	node, err := core.New(cfg.Core, opened.Restored, now)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	r := &Replica{cfg: cfg, node: node, disk: d, log: log, sm: sm, recovery: opened.Report,
		output: &Output{}, spareOutput: &Output{}, nodeWake: now, incidents: incidents,
		marker: marker{present: marked, retryAt: now}, reopening: reopening{openedAt: now}}
	r.initActivities(now)
	r.updatePeers()
	r.clock.restore(now, &opened.Restored)
	r.repair.noteDamageAtStart(opened.Damage)
	if apply, checkpoints := sm.Halted(); checkpoints {
		r.repair.store.noteHalted(now, sm.Damage(), apply)
	}
	if opened.Base > sm.Applied()+1 && opened.Restored.Commit > sm.Applied() {
		r.recovery = append(r.recovery, fmt.Sprintf("the store is at instance %d but the log begins at %d: a snapshot is required", sm.Applied(), opened.Base))
		r.rebuild(now)
	}
	r.divergence.checkVerdict(now)
	r.publish()
	return r, nil
}

// chosenValue returns the chosen value of instance i, or nil if the log cannot supply it. It blocks.
func chosenValue(log *tlog.Log, i core.Instance) core.Value {
	if i == 0 || i < log.Stats().Base {
		return nil
	}
	read := log.NextRead(i, i, 1)
	read.Run()
	entries, err := log.FinishRead(read)
	if err != nil {
		return nil
	}
	return entries[0].Value
}

// valuesBefore returns the chosen values that precede instance i in a core.Window, newest first. It blocks.
func valuesBefore(log *tlog.Log, i core.Instance) (values []core.Value) {
	for bytes := 0; i > 1 && len(values) < core.MaxWindowLen-1 && bytes <= core.MaxWindowBytes; i-- {
		v := chosenValue(log, i-1)
		if v == nil {
			break
		}
		values = append(values, v)
		bytes += len(v)
	}
	return values
}

// maxQuiet limits the number of entries that countQuiet reads. It covers many restarts and changes of voters.
const maxQuiet = 1000

// countQuiet returns the value of core.Restored.Quiet. It blocks.
func countQuiet(log *tlog.Log, commit core.Instance) (quiet core.Instance) {
	for ; quiet < maxQuiet; quiet++ {
		if v := chosenValue(log, commit-quiet); v == nil || v.IsBatch() {
			break
		}
	}
	return quiet
}

// Recovery returns human-readable notes on the findings and repairs made while opening the log. The
// host should log them.
func (r *Replica) Recovery() []string { return r.recovery }

// Restarted returns trace events that describe the state recovered from the log. It must be called
// immediately after Open.
func (r *Replica) Restarted() []core.Event { return r.node.Restarted() }

// Close closes the log and the state machine. It must not be called while a job is running. Close
// does not sync, because all acknowledged state is already durable. Calling Stop first reduces the
// amount of log to replay at the next startup.
//
// Close also makes new incidents durable, and records the intent of a pending reopen to set the
// files aside, whether or not Output.Reopen has been set yet.
func (r *Replica) Close() error {
	r.publishView(nil, 0)
	if r.cfg.Archiver != nil {
		r.cfg.Archiver.Close()
	}
	r.closeExports()
	r.installer.abortImport()
	return errors.Join(r.incidents.save(), r.sm.Close(), r.log.Close())
}
