package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Retention says how much log is kept below what is needed, so that a peer which was away can
// catch up without a snapshot. Each field is a minimum, and all three apply.
type Retention struct {
	Bytes    int64  // in files
	Entries  uint64 // accepted
	Segments int    // files, all that there are
}

// DefaultRetention is what production keeps.
var DefaultRetention = Retention{Bytes: 1 << 30}

// MaintenanceKind says what a piece of upkeep does.
type MaintenanceKind uint8

// The kinds of upkeep.
const (
	MaintenanceClear       MaintenanceKind = 1 + iota // gives half-made files back to a full disk
	MaintenanceRemove                                 // removes the oldest segment
	MaintenanceReserve                                // makes the reserve
	MaintenancePreallocate                            // writes the next segment's zeros
	MaintenanceCompress                               // compresses a segment
)

var upkeepNames = [...]string{"", "clear", "remove", "reserve", "ahead", "compress"}

// String returns the kind as one word.
func (k MaintenanceKind) String() string { return upkeepNames[k] }

// MaintenanceReport says what a piece of upkeep did.
type MaintenanceReport struct {
	Kind    MaintenanceKind
	Segment uint64 // of MaintenanceRemove and MaintenanceCompress
	// Done of Total bytes of what is being made or compressed are through; the
	// whole is finished when they are equal.
	Done, Total int64
	Freed       int64 // bytes given back to the disk
}

// String returns the report as one line for the node's log.
func (r MaintenanceReport) String() string {
	if r.Segment != 0 {
		return fmt.Sprintf("%v %03d: %d of %d bytes, freed %d", r.Kind, r.Segment, r.Done, r.Total, r.Freed)
	}
	return fmt.Sprintf("%v: %d of %d bytes, freed %d", r.Kind, r.Done, r.Total, r.Freed)
}

// MaintenanceJob is one bounded piece of background work. Run it on any goroutine,
// beside appends, syncs, installs and reads.
type MaintenanceJob struct {
	d    disk.Disk
	dir  string
	kind MaintenanceKind

	manifest manifest     // MaintenanceRemove
	number   uint64       // MaintenanceRemove
	compress *compression // MaintenanceCompress
	zeros    *zeroFile    // MaintenanceReserve, MaintenancePreallocate

	done bool // the whole is finished
	err  error
	ran  bool
}

// upkeep is what the owner knows of its background work.
type upkeep struct {
	job            *MaintenanceJob // in flight; nil: none
	serial         uint64          // of BASE, as last written
	compress       *compression
	zeros          *zeroFile
	removeTemps    bool     // temporary files must be removed first
	broken         bool     // a sync or something as basic failed
	needFree       uint64   // after a full disk: so much must be free before anything is made
	uncompressible []uint64 // segments whose compression failed
}

// NextMaintenance hands out the next piece of background work; nil: nothing to do now.
// One is in flight at a time. keep is the lowest instance that is still needed: the older
// of the two checkpoints that a restart may find, a peer that is being fed. Only
// segments all of whose entries are below keep are removed, one at a time from the
// oldest and as far as retention allows, or compressed. Never the newest, and never
// one whose damage this node must not forget.
func (l *Log) NextMaintenance(keep core.Instance, retain Retention) *MaintenanceJob {
	u := &l.upkeep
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

// nextRemove plans the removal of the oldest segment.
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
	j.manifest = manifest{incarnation: l.incarnation, serial: l.upkeep.serial + 1, oldest: l.segments[1].number, base: base}
	return true
}

// removable reports whether the oldest segment may go.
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

// unneeded reports whether segment i may be removed or compressed: it is not the newest, all its
// entries are below keep, and no damage pins it. The newest header repeats its genesis, promise
// and setting. A lost batch pins the earlier segments too, since they may have another one.
func (l *Log) unneeded(i int, keep core.Instance) bool {
	s := &l.segments[i]
	return s.max < keep && !l.damage.pins(s.number, l.headerHasForgotten) && i+1 < len(l.segments)
}

// Collapsible returns how many of the oldest segments would go if at most leave
// files should stay.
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

// nextCompress plans the next slice of a compression.
func (l *Log) nextCompress(j *MaintenanceJob, keep core.Instance) bool {
	u := &l.upkeep
	if !l.opts.Compress {
		return false
	}
	if u.compress == nil {
		for i := range l.segments {
			s := &l.segments[i]
			small := s.end <= maxBlocks*blockBytes && s.batchesOffset <= maxRawHeader
			if !s.tlx && !s.superseded && small && l.unneeded(i, keep) && !slices.Contains(u.uncompressible, s.number) && l.hasSpace(s.end) {
				u.compress = &compression{compressedHead: newCompressedHead(compressedVersion, s.number, s.end), batchesOffset: s.batchesOffset}
				break
			}
		}
	}
	if u.compress == nil {
		return false
	}
	j.kind = MaintenanceCompress
	j.compress = u.compress
	return true
}

// hasSpace reports whether upkeep can write so many bytes and still leave space for a segment.
func (l *Log) hasSpace(bytes int64) bool {
	free, err := l.d.Free()
	return err == nil && free >= l.upkeep.needFree && free >= uint64(bytes+l.opts.TLogMaxSize)
}

// Run does the work.
func (j *MaintenanceJob) Run() {
	j.ran = true
	switch j.kind {
	case MaintenanceClear:
		j.done = true
		j.err = removeAll(j.d, j.dir, compressedTemp, reserveTemp, aheadTemp)
	case MaintenanceRemove:
		j.done = true
		j.err = writeManifest(j.d, j.dir, &j.manifest)
		if j.err == nil {
			j.err = removeAll(j.d, j.dir, segmentName(j.number), compressedName(j.number))
		}
	case MaintenanceReserve, MaintenancePreallocate:
		j.done, j.err = j.zeros.run(j.d, j.dir)
	case MaintenanceCompress:
		j.done, j.err = j.compress.run(j.d, j.dir)
	default:
		assertf("upkeep of kind %d", j.kind)
	}
}

// removeAll removes files, as far as they are there.
func removeAll(d disk.Disk, dir string, names ...string) error {
	for _, name := range names {
		if err := d.Remove(join(dir, name)); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return nil
}

// FinishMaintenance takes a job back and says what it did. An error is not fatal: what
// was half made is given up. After ErrNoSpace it is tried again when there is more
// space, after anything else not by this process.
func (l *Log) FinishMaintenance(j *MaintenanceJob) (done MaintenanceReport, err error) {
	u := &l.upkeep
	if u.job != j || !j.ran {
		assertf("an upkeep job came back that isn't out, or didn't run")
	}
	u.job = nil
	done = MaintenanceReport{Kind: j.kind, Segment: j.number}
	switch {
	case j.err != nil:
		return done, l.upkeepFailed(j)
	case j.kind == MaintenanceRemove:
		l.finishRemove(&done, j)
	case j.kind == MaintenanceCompress:
		l.finishCompress(&done, j)
	case j.kind == MaintenanceClear:
		u.removeTemps = false
	default:
		done.Done = j.zeros.written
		done.Total = j.zeros.size
		if j.done {
			l.finishZeros(j.kind)
		}
	}
	return done, nil
}

// removing reports whether a job is in flight that removes a segment.
func (l *Log) removing(number uint64) bool {
	j := l.upkeep.job
	return j != nil && j.kind == MaintenanceRemove && j.number == number
}

// finishRemove forgets the oldest segment, which a job has removed.
func (l *Log) finishRemove(done *MaintenanceReport, j *MaintenanceJob) {
	s := l.segments[0]
	if s.number != j.number {
		assertf("segment %d was removed, the oldest is %d", j.number, s.number)
	}
	done.Freed = s.bytes
	u := &l.upkeep
	u.serial = j.manifest.serial
	if u.compress != nil && u.compress.number == s.number {
		// a part of it is in a half-made file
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

// finishCompress records that a job has compressed a slice of a segment.
func (l *Log) finishCompress(done *MaintenanceReport, j *MaintenanceJob) {
	c := j.compress
	done.Segment = c.number
	done.Total = c.rawBytes
	done.Done = min(c.rawBytes, int64(len(c.rawHeader))+int64(len(c.blocks))*c.blockBytes)
	if !j.done {
		return
	}
	l.upkeep.compress = nil
	if i := l.segmentIndex(c.number); i >= 0 {
		s := &l.segments[i]
		done.Freed = s.bytes - c.writeOffset
		s.tlx = true
		s.bytes = c.writeOffset
	}
}

// upkeepFailed abandons the work of a failed job, and decides which upkeep may still run.
func (l *Log) upkeepFailed(j *MaintenanceJob) error {
	u := &l.upkeep
	u.compress = nil
	u.zeros = nil
	switch {
	case isNoSpace(j.err):
		free, _ := l.d.Free() // where the disk doesn't tell, nothing more is made
		u.removeTemps = j.kind != MaintenanceClear
		u.needFree = free + uint64(l.opts.TLogMaxSize)
		return fmt.Errorf("%w: upkeep (%v): %w", ErrNoSpace, j.kind, j.err)
	case j.kind == MaintenanceCompress && !errors.As(j.err, new(syncError)):
		u.uncompressible = append(u.uncompressible, j.compress.number)
		u.removeTemps = true
	default:
		u.broken = true
	}
	return fmt.Errorf("tlog: upkeep (%v): %w", j.kind, j.err)
}
