package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Retention specifies how much old log to keep beyond the node's own needs, so that a lagging peer
// can catch up without a snapshot. Each field is a minimum, and a segment is removed only if all
// three remain satisfied. Retention does not apply to segments that a snapshot has replaced.
type Retention struct {
	Bytes    int64  // on-disk size of the old segments
	Entries  uint64 // number of accepted entries in the old segments
	Segments int    // total number of segment files, including those still needed
}

// DefaultRetention keeps 1 GiB of old log, which is also the server's default.
var DefaultRetention = Retention{Bytes: 1 << 30}

// MaintenanceKind identifies the type of work that a MaintenanceJob performs.
type MaintenanceKind uint8

// The kinds of maintenance job.
const (
	MaintenanceClear       MaintenanceKind = 1 + iota // deletes the temporary files of abandoned jobs
	MaintenanceRemove                                 // removes the oldest segment
	MaintenanceReserve                                // creates the reserve file
	MaintenancePreallocate                            // preallocates the next segment
	MaintenanceCompress                               // compresses a segment
)

var maintenanceNames = [...]string{"", "clear", "remove", "reserve", "ahead", "compress"}

// String returns a one-word name for the kind.
func (k MaintenanceKind) String() string { return maintenanceNames[k] }

// MaintenanceJob is a bounded unit of background work. It may run on any goroutine, concurrently
// with appends, syncs, installs and reads.
type MaintenanceJob struct {
	d    disk.Disk
	dir  string
	kind MaintenanceKind

	manifest manifest     // manifest to write, set for MaintenanceRemove
	number   uint64       // segment number, set for MaintenanceRemove
	compress *compression // compression in progress, set for MaintenanceCompress
	zeros    *zeroFile    // file to create, set for MaintenanceReserve and MaintenancePreallocate

	// done is true if this job completed the last step of its task. A removal is done once the manifest records it.
	done bool
	err  error
	ran  bool
}

// maintenance holds the state of the Log's background work.
type maintenance struct {
	job         *MaintenanceJob // the job in flight, or nil
	serial      uint64          // serial number of the last manifest written
	compress    *compression
	zeros       *zeroFile
	removeTemps bool // true if temporary files must be deleted before any other work
	broken      bool // true if an unrecoverable error has disabled maintenance
	// needFree is the free space in bytes required before another file is created. It is raised
	// when a job runs out of space.
	needFree       uint64
	uncompressible []uint64 // segments whose compression failed
}

// NextMaintenance returns the next background job. It returns nil if there is no work, a
// maintenance job is already in flight, or an earlier error has disabled maintenance.
//
// keep is the lowest instance that is still needed, for example by the older of the two checkpoints
// that a restart may use or by a peer that is catching up. Segments that a snapshot has replaced
// are always removed. Any other segment is compressed or removed only if it is not the active
// segment, all of its entries are below keep, and no record of damage requires it. Segments are
// removed one at a time, oldest first, as far as retain allows.
func (l *Log) NextMaintenance(keep core.Instance, retain Retention) *MaintenanceJob {
	u := &l.maintenance
	if u.job != nil || u.broken || l.failed {
		return nil
	}
	j := &MaintenanceJob{d: l.d, dir: l.opts.Dir}
	switch {
	case u.removeTemps:
		j.kind = MaintenanceClear
	case l.nextRemove(j, keep, retain):
	case l.nextZeros(j):
	case l.nextCompress(j, keep):
	default:
		return nil
	}
	u.job = j
	return j
}

// nextRemove sets up j to remove the oldest segment. It returns false if the segment must be kept.
func (l *Log) nextRemove(j *MaintenanceJob, keep core.Instance, retain Retention) bool {
	if !l.segments[0].superseded && !l.removable(keep, retain) {
		return false
	}
	s := &l.segments[0]
	base := l.base
	if !s.superseded {
		base = max(base, s.max+1)
	}
	j.kind = MaintenanceRemove
	j.number = s.number
	j.manifest = manifest{incarnation: l.incarnation, serial: l.maintenance.serial + 1, oldest: l.segments[1].number, base: base}
	return true
}

// removable reports whether the oldest segment is no longer needed and the retention policy allows
// its removal.
func (l *Log) removable(keep core.Instance, retain Retention) bool {
	if len(l.segments) < 2 || !l.unneeded(0, keep) || len(l.segments)-1 < retain.Segments {
		return false
	}
	bytes := int64(0)
	entries := uint64(0)
	for i := range l.segments[1:] {
		if s := &l.segments[1+i]; s.max < keep {
			bytes += min(s.end, s.bytes)
			entries += s.entries
		}
	}
	return bytes >= retain.Bytes && entries >= retain.Entries
}

// unneeded reports whether l.segments[i] may be removed or compressed. The segment must not be the
// active one, and all of its entries must be below keep. Its other state is preserved in the newest
// segment header.
//
// A segment that records a lost batch or lost promises may have to be kept (see damage.pins). In
// that case all earlier segments are kept too, because they may contain another lost batch.
func (l *Log) unneeded(i int, keep core.Instance) bool {
	s := &l.segments[i]
	return s.max < keep && !l.damage.pins(s.number, l.headerHasForgotten) && i+1 < len(l.segments)
}

// Collapsible returns the number of old segments that can be removed while keeping all entries from
// instance keep onward and at least leave segment files.
func (l *Log) Collapsible(keep core.Instance, leave int) int {
	live := 0
	for i := range l.segments {
		if !l.segments[i].superseded {
			live++
		}
	}
	n := 0
	for i := range l.segments {
		if l.segments[i].superseded {
			continue
		}
		if live-n <= max(leave, 1) || !l.unneeded(i, keep) {
			break
		}
		n++
	}
	return n
}

// nextCompress sets up j to compress the next chunk of a segment. It returns false if there is
// nothing to compress.
func (l *Log) nextCompress(j *MaintenanceJob, keep core.Instance) bool {
	u := &l.maintenance
	if !l.opts.Compress {
		return false
	}
	if u.compress == nil {
		u.compress = l.chooseCompression(keep)
	}
	if u.compress == nil {
		return false
	}
	j.kind = MaintenanceCompress
	j.compress = u.compress
	return true
}

// maxPostponingLogBytes is the size of the largest log in which compression is postponed. It is twice
// the default retention.
const maxPostponingLogBytes = 2 << 30

// chooseCompression starts the compression of the oldest suitable segment, or returns nil.
//
// While batches are large, a log of moderate size soon removes its segments anyway. Compressing a segment
// that shrinks little would write most of its bytes a second time, so such a segment is compressed only once
// the space is needed.
func (l *Log) chooseCompression(keep core.Instance) *compression {
	postpone := l.Stats().Bytes <= maxPostponingLogBytes && l.hasSpace(maxPostponingLogBytes)
	for i := range l.segments {
		s := &l.segments[i]
		if s.tlx || s.superseded || postpone && s.shrinksLittle || slices.Contains(l.maintenance.uncompressible, s.number) {
			continue
		}
		small := s.end <= maxBlocks*blockBytes && s.batchesOffset <= maxRawHeader
		if small && l.unneeded(i, keep) && l.hasSpace(s.end) {
			return &compression{compressedHead: newCompressedHead(s.number, s.end),
				batchesOffset: s.batchesOffset, sampleFirst: postpone && l.batchSizes.large}
		}
	}
	return nil
}

// hasSpace reports whether maintenance can write the given number of bytes and still leave space
// for one segment. After a job has run out of space, the free space must also have reached
// needFree.
func (l *Log) hasSpace(bytes int64) bool {
	free, err := l.d.Free()
	return err == nil && free >= l.maintenance.needFree && free >= uint64(bytes+l.opts.TLogMaxSize)
}

// Kind returns the type of work that the job performs.
func (j *MaintenanceJob) Kind() MaintenanceKind { return j.kind }

// Run performs the job's I/O. It may be called on any goroutine.
func (j *MaintenanceJob) Run() {
	j.ran = true
	switch j.kind {
	case MaintenanceClear:
		j.done = true
		j.err = removeAll(j.d, j.dir, compressedTemp, reserveTemp, aheadTemp)
	case MaintenanceRemove:
		j.err = writeManifest(j.d, j.dir, &j.manifest)
		j.done = j.err == nil
		if j.done {
			j.err = removeAll(j.d, j.dir, segmentName(j.number), compressedName(j.number))
		}
	case MaintenanceReserve, MaintenancePreallocate:
		j.done, j.err = j.zeros.run(j.d, j.dir)
	case MaintenanceCompress:
		j.done, j.err = j.compress.run(j.d, j.dir)
	default:
		assertf("unknown maintenance kind %d", j.kind)
	}
}

// removeAll removes the named files from dir, ignoring files that do not exist.
func removeAll(d disk.Disk, dir string, names ...string) error {
	for _, name := range names {
		if err := d.Remove(join(dir, name)); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return nil
}

// FinishMaintenance completes a job that has run and returns its error. An error is not fatal to
// the log, but the partial work is abandoned. After ErrNoSpace, the work is retried later. If
// compression fails for another reason, except for a failed sync, that segment stays uncompressed
// until the log is reopened. Any other error disables all maintenance until then.
func (l *Log) FinishMaintenance(j *MaintenanceJob) error {
	u := &l.maintenance
	if u.job != j || !j.ran {
		assertf("FinishMaintenance called with a job that is not in flight or has not run")
	}
	u.job = nil
	if j.kind == MaintenanceRemove && j.done {
		// The file may be gone even if the job has failed. A segment that stayed in the list would then count as lost,
		// and the node would stop voting until it had written its log again. Open removes any file that remains.
		l.finishRemove(j)
	}
	switch {
	case j.err != nil:
		return l.maintenanceFailed(j)
	case j.kind == MaintenanceRemove:
	case j.kind == MaintenanceCompress:
		l.finishCompress(j)
	case j.kind == MaintenanceClear:
		u.removeTemps = false
	case j.done:
		l.finishZeros(j.kind)
	}
	return nil
}

// removing reports whether a job that removes the given segment is in flight.
func (l *Log) removing(number uint64) bool {
	j := l.maintenance.job
	return j != nil && j.kind == MaintenanceRemove && j.number == number
}

// finishRemove updates the in-memory state after a job has removed the oldest segment.
func (l *Log) finishRemove(j *MaintenanceJob) {
	s := l.segments[0]
	if s.number != j.number {
		assertf("segment %d was removed, but the oldest segment is %d", j.number, s.number)
	}
	assert(s.superseded || s.max < j.manifest.base, "the manifest marks all entries of a removed segment as obsolete")
	assert(j.manifest.oldest == l.segments[1].number, "the manifest names the oldest remaining segment")
	u := &l.maintenance
	assert(j.manifest.serial == u.serial+1, "no other manifest is written while a removal is in flight")
	u.serial = j.manifest.serial
	if u.compress != nil && u.compress.number == s.number {
		// The removed segment was partly compressed. Abandon the unfinished work and delete the
		// temporary files.
		u.compress = nil
		u.zeros = nil
		u.removeTemps = true
	}
	l.segments = slices.Clone(l.segments[1:])
	if !s.superseded {
		l.index.replace(s.number, nil)
	}
	l.raiseBase(j.manifest.base)
}

// finishCompress marks the segment as compressed if the job has written its last chunk.
func (l *Log) finishCompress(j *MaintenanceJob) {
	c := j.compress
	assert(c == l.maintenance.compress, "a compression is not abandoned while one of its jobs is in flight")
	if !j.done {
		return
	}
	l.maintenance.compress = nil
	i := l.segmentIndex(c.number)
	if i < 0 {
		return
	}
	assert(i+1 < len(l.segments), "the active segment is never compressed")
	s := &l.segments[i]
	if c.shrinksLittle {
		s.shrinksLittle = true
		return
	}
	s.tlx = true
	s.bytes = c.writeOffset
}

// maintenanceFailed abandons the work of a failed job and determines which maintenance may still
// run. It returns the error to report.
func (l *Log) maintenanceFailed(j *MaintenanceJob) error {
	u := &l.maintenance
	u.compress = nil
	u.zeros = nil
	switch {
	case isNoSpace(j.err):
		// The error can be ignored, because hasSpace prevents new files from being created while
		// Free fails.
		free, _ := l.d.Free()
		u.removeTemps = j.kind != MaintenanceClear
		u.needFree = free + uint64(l.opts.TLogMaxSize)
		return fmt.Errorf("%w: maintenance job %q failed: %w", ErrNoSpace, j.kind, j.err)
	case j.kind == MaintenanceCompress && !errors.As(j.err, new(syncError)):
		u.uncompressible = append(u.uncompressible, j.compress.number)
		u.removeTemps = true
	default:
		u.broken = true
	}
	return fmt.Errorf("tlog: maintenance job %q failed: %w", j.kind, j.err)
}
