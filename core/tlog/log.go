package tlog

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// Default values for Options, in bytes.
const (
	DefaultTLogMaxSize = 64 << 20
	DefaultCacheBytes  = 40 << 20
)

// Options configures a Log.
type Options struct {
	Dir string // log directory on the Disk, created if it does not exist
	// ClusterID and Node identify the node that owns the log. Open rejects a log that belongs to
	// another cluster or node.
	ClusterID string
	Node      string

	// TLogMaxSize is the segment size in bytes at which the log rolls to a new segment. If zero,
	// DefaultTLogMaxSize is used.
	TLogMaxSize int64
	// TLogMaxEntries is the number of entries at which the log rolls to a new segment. Zero means
	// no limit.
	TLogMaxEntries int
	// Preallocate is the number of bytes by which a segment is extended before they are used. Zero
	// disables preallocation, and with it the detection of a truncated newest segment.
	Preallocate int64
	// CacheBytes limits the size of the in-memory cache of recent entries. If zero,
	// DefaultCacheBytes is used.
	CacheBytes int64
	// BatchBytes limits the total size of the record bodies in one batch. A single larger record
	// gets its own batch, and records that do not fit go into the next batch. If zero,
	// DefaultBatchBytes is used.
	BatchBytes int
	// Rare is off except in simulations.
	Rare rare.Hook
	// Rand fills its argument with random bytes, which are used for the incarnation and the segment
	// salts. It is required. A job that starts a new segment calls Rand on the job's goroutine.
	Rand func([]byte)

	// Checkpoint is the last instance in the state machine's durable checkpoint, or 0 if there is
	// none. All instances up to Checkpoint are chosen and applied, so Open can skip older segments.
	// The restored commit index is at least Checkpoint, unless Opened.CheckpointAhead is set.
	Checkpoint core.Instance
	// Installed indicates that the checkpoint was installed from a snapshot. If the process exited
	// before the log recorded the snapshot (see NextInstall), the log's entries up to Checkpoint
	// may differ from the chosen values, so Open discards them.
	Installed bool
	// Setting is the cluster's membership and related settings as of the checkpoint, as an encoded
	// core.Setting.
	Setting []byte
	// Owner is the incarnation of the log that was in use when the checkpoint was written.
	//
	// If that was a different log, Open calls Keep to check whether the checkpoint may be used as a
	// snapshot, and fails if Keep returns an error. Keep receives the incarnation of this log's
	// cluster, or zero if the log has not joined one yet. If Keep is nil, the checkpoint is assumed
	// to belong to this log. See checkpoint.go.
	Owner core.Incarnation
	Keep  func(cluster core.Incarnation) error
	// Compress enables background compression of older segments.
	Compress bool
	// Reserve is the size in bytes of a file that is deleted when the disk fills up, so that the
	// node can still start, promise and vote. Zero disables the reserve.
	Reserve int64
}

func (o *Options) complete() error {
	if len(o.ClusterID) > maxName || len(o.Node) > maxName {
		return fmt.Errorf("tlog: the cluster ID and the node name must each be at most %d bytes long", maxName)
	}
	if o.Rand == nil {
		assertf("Options.Rand is nil")
	}
	o.TLogMaxSize = cmp.Or(o.TLogMaxSize, DefaultTLogMaxSize)
	o.CacheBytes = cmp.Or(o.CacheBytes, DefaultCacheBytes)
	o.BatchBytes = cmp.Or(o.BatchBytes, DefaultBatchBytes)
	o.Dir = cmp.Or(o.Dir, ".")
	return nil
}

// stepBytes returns the number of bytes to process in one step, which is limit or an eighth of a
// segment, whichever is less. This ensures that the small segments used in tests also take several
// steps.
func (o *Options) stepBytes(limit int64) int64 { return min(limit, o.TLogMaxSize/8) }

// StepBytes returns limit or an eighth of the maximum segment size, whichever is less. Callers use
// it to scale their own units of work to the segment size.
func (l *Log) StepBytes(limit int) int { return int(l.opts.stepBytes(int64(limit))) }

// Opened describes the state that Open recovered.
type Opened struct {
	Incarnation core.Incarnation
	// Restored contains the hard state, the consecutive entries above the commit index, and the
	// instances that may have been lost to corruption.
	Restored    core.Restored
	First, Last core.Instance // range of accepted instances in the log, or 0 if empty
	// Base is the lowest instance that the log may contain. Lower instances were removed or
	// replaced by a snapshot. Base is 1 if the log is complete.
	Base core.Instance
	// CheckpointAhead is true if the checkpoint includes instances that this log never contained
	// and that did not come from a snapshot. The checkpoint was then made from a different log,
	// whose promises may be lost, so the node must not vote. If Options.Keep accepts the
	// checkpoint, Open creates a new log instead of setting this field.
	CheckpointAhead bool
	// StoreKept is true if the checkpoint was made from a different log and is treated as a
	// snapshot.
	StoreKept bool
	// Report contains one log message for each finding or action of recovery.
	Report []string
	// Damage describes the first corruption that recovery found, or is empty if there was none.
	Damage string
}

// Log is the transaction log of one node. Its methods are not safe for concurrent use, but the Run
// method of each job may be called on another goroutine. One SyncJob or InstallJob, one
// MaintenanceJob and any number of ReadJobs may be in flight at a time.
type Log struct {
	d           disk.Disk
	opts        Options
	unlock      disk.Unlocker
	incarnation core.Incarnation
	w           *writer

	queue      queue
	job        SyncJob
	installing *InstallJob
	writerLent bool           // true while a sync or install job has exclusive use of the writer
	state      core.HardState // hard state of the latest Append
	durable    core.Position
	// endsWithMarker is true if the log has no batches or ends with a sync marker, an empty batch
	// that proves that the previous batch was synced.
	endsWithMarker bool
	// headerHasForgotten is true if the newest segment header records that the node has lost
	// promises.
	headerHasForgotten bool
	headerOldest       uint64 // oldest live segment according to the newest segment header
	// failed is true after a sync or install job has failed permanently. No further writes are
	// allowed.
	failed bool

	cache       cache
	index       index
	damage      *damage // known data loss, copied on write because jobs read it concurrently
	first, last core.Instance
	chosen      core.Instance // Restored.Chosen, if Open found damage
	base        core.Instance // lowest instance that is not obsolete

	batches     uint64    // number of batches synced since Open
	written     int64     // total size of the batches synced since Open
	segments    []segment // oldest first, ending with the active segment
	maintenance maintenance
	space       space
	batchSizes  batchSizes
	readDamage  []string // descriptions of damage found by reads
	startDamage []string // descriptions of damage that prevents the node from voting
	damageSum   uint64   // hash of all known damaged batches (see addDamage)
	readBuf     []byte   // buffer reused by the next ReadJob
	headerBuf   []byte   // scratch buffer for headers and small files during Open
}

// Append queues recs for writing, together with the hard state to store in their batch header. pos
// identifies the append and must be greater than that of the previous call. Append performs no I/O
// (see NextSync), but the entries are normally available from Cached immediately.
//
// The log retains the Bytes of each record, so the caller must not modify them. The recs slice
// itself may be reused.
func (l *Log) Append(recs []core.Record, state core.HardState, pos core.Position) {
	if pos <= l.queue.last {
		assertf("append position %d is not greater than the previous position %d", pos, l.queue.last)
	}
	if state.Promised.Less(l.state.Promised) || state.Commit < l.state.Commit {
		assertf("append %d moves the hard state backwards from %+v to %+v", pos, l.state, state)
	}
	l.state = state
	l.queue.add(recs, state, pos)
	l.hashDamageInto(l.queue.recs[len(l.queue.recs)-len(recs):])
	for i := range recs {
		r := &recs[i]
		if r.Kind != core.RecordAccepted {
			continue
		}
		if r.Instance < l.base {
			continue
		}
		l.cache.add(core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: core.Value(r.Bytes)}, pos)
		l.last = max(l.last, r.Instance)
		if l.first == 0 || r.Instance < l.first {
			l.first = r.Instance
		}
	}
	l.cache.trim(l.opts.CacheBytes, l.durable)
}

// hashDamageInto stores a hash of the currently known damage in each repair record (RecordHealed) in
// recs, so that the record does not also clear damage that occurs later.
func (l *Log) hashDamageInto(recs []core.Record) {
	for i := range recs {
		if recs[i].Kind == core.RecordHealed {
			recs[i].Ballot = core.Ballot{Round: l.damageSum}
		}
	}
}

// Unwritten returns the approximate memory usage, in bytes, of the records that are appended but
// not yet durable.
func (l *Log) Unwritten() int { return int(l.queue.bytes) }

// Written returns the total size in bytes of the batches synced since Open.
func (l *Log) Written() int64 { return l.written }

// Cached returns up to core.MaxEntries consecutive entries in the range [from, through] from
// memory, each with its highest ballot. The entries may not be durable yet. Their total size is at
// most maxBytes, except that the first entry is always included. If from is not cached, Cached
// returns nil and the caller should use NextRead.
func (l *Log) Cached(from, through core.Instance, maxBytes int) []core.Entry {
	if from < l.base {
		return nil
	}
	return l.cache.entries(from, through, maxBytes)
}

// TrimCache evicts durable entries up to the given instance, oldest first, until the cache fits in
// limit bytes. NextRead still finds them.
func (l *Log) TrimCache(through core.Instance, limit int64) {
	c := &l.cache
	for c.bytes > limit && c.base <= through && c.canEvict(l.durable) {
		c.evictOldest()
	}
}

// Close closes the log's files and releases the directory lock. Records that were appended but not
// synced are discarded.
func (l *Log) Close() error {
	return cmp.Or(l.w.file.Close(), l.unlock.Unlock())
}

// Archived reports whether name is a compressed segment or the temporary file used to create one. A
// host may store these files on a separate disk.
func Archived(name string) bool {
	// The name of a store file begins with that of its node, which may also contain ".tlx".
	number, _, found := strings.Cut(name[strings.LastIndexByte(name, '/')+1:], ".tlx")
	return found && strings.Trim(number, "0123456789") == "" || name == compressedTemp
}
