package archive

import (
	"errors"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// segmentsPerJob limits the number of segments that one job verifies.
const segmentsPerJob = 32

// check is the verification of one full backup and of the segments that lead to it from the previous
// intact backup. It ends by writing a Verification.
type check struct {
	timeline int
	backup   *Backup
	progress core.BackupProgress
	// segments is the number of segments to read, and segmentBytes estimates the size of each.
	segments, segmentBytes int64

	// Only jobs access these fields while the bulk worker is busy.
	from     io.ReadCloser // nil unless the backup is being read
	decoder  *Decoder
	log      *LogReader // nil if no segments remain to be read
	read     int64      // approximate number of bytes that have been read
	result   Verification
	recorded bool
}

func (a *Archiver) beginCheck() {
	k := &a.keeper
	tl := k.summary.unverifiedIn
	b := k.summary.unverified
	c := &check{timeline: tl.Number, backup: b, progress: core.BackupProgress{Phase: core.BackupVerifying}}
	for _, older := range slices.Backward(tl.Backups) {
		if older.Instance < b.Instance && older.Damage == nil {
			c.log = NewLogReader(&a.bulkWorker, &Timeline{Number: tl.Number, Start: tl.Start, Segments: tl.Segments}, older.Info.Point())
			first, _ := slices.BinarySearch(tl.Segments, older.Instance+1)
			last, _ := slices.BinarySearch(tl.Segments, b.Instance+1)
			c.segments = int64(last - first)
			c.segmentBytes = tl.LogBytes / int64(max(1, len(tl.Segments)))
			break
		}
	}
	k.check = c
	a.continueCheck()
}

func (a *Archiver) continueCheck() {
	k := &a.keeper
	c := k.check
	marker := a.term.marker
	now := a.view.Clock.Time
	limit := a.opts.ChunkBytes
	run := func(b Bucket) error {
		switch {
		case c.result.Checksum == Checksum{} && c.result.Problem == "":
			return c.readBackup(b)
		case c.log != nil && c.result.Problem == "":
			return c.readSegments(rare.Limit(a.opts.Rare, rare.ArchiveObjects, segmentsPerJob), limit)
		default:
			c.result.At = now
			return c.record(b, marker)
		}
	}
	a.startBulkJob(run, func(err error) {
		switch {
		case err != nil:
			err = a.describe("verify "+c.backup.Name, err)
			a.endCheck()
			a.failWork(&k.checks, err)
			a.completeBackupRequests(true, core.FullBackup{}, err)
		case c.recorded:
			a.endCheck()
			a.finishCheck(c)
		default:
			c.progress.Bytes = c.read
			c.progress.Percent = percent(c.read, c.backup.Size+c.segments*c.segmentBytes)
		}
	})
}

// readBackup checks the next chunk of the backup.
func (c *check) readBackup(b Bucket) error {
	err := c.nextChunk(b)
	if err == nil {
		c.read = c.decoder.Offset()
		return nil
	}
	c.close()
	if damage := asDamage(err); damage != nil {
		c.result.Problem = damage.Error()
		return nil
	}
	if err != io.EOF {
		return err
	}
	c.result.Checksum = c.decoder.Checksum()
	return nil
}

func (c *check) nextChunk(b Bucket) error {
	if c.decoder == nil {
		from, err := openObject(b, c.backup.Name)
		if err != nil {
			return err
		}
		c.from = from
		if c.decoder, err = NewDecoder(c.backup.Name, from); err != nil {
			return err
		}
	}
	return c.decoder.CheckNext()
}

func (c *check) close() {
	if c.from != nil {
		_ = c.from.Close() // the contents have their own checksums
		c.from = nil
	}
}

// readSegments checks at most count segments with about limit bytes of entries, and stops at the backup's instance.
func (c *check) readSegments(count, limit int) error {
	for range count {
		before := c.log.At
		values, err := c.log.Next()
		if err == io.EOF {
			err = damaged(SegmentName(c.timeline, before.Instance+1), "is missing")
		}
		if damage := asDamage(err); damage != nil {
			c.result.LogProblem = damage.Error()
			c.result.Intact = before.Point
			return c.checkIsolation()
		}
		if err != nil {
			return err
		}
		if c.log.At.Instance >= c.backup.Instance {
			c.log = nil
			return nil
		}
		c.read += c.segmentBytes
		for _, v := range values {
			limit -= len(v)
		}
		if limit <= 0 {
			break
		}
	}
	return nil
}

// checkIsolation ends the reading of a damaged log. It reads the segment with which a restore from the
// backup would begin, because another full backup is needed only if that segment is affected too.
func (c *check) checkIsolation() error {
	log := c.log
	c.log = nil
	count, _ := slices.BinarySearch(log.timeline.Segments, c.backup.Instance+2)
	if count == 0 {
		c.result.Isolated = true
		return nil
	}
	s, err := ReadSegment(log.bucket, c.timeline, log.timeline.Segments[count-1])
	if err != nil && asDamage(err) == nil {
		return err
	}
	c.result.Isolated = err != nil || s.End.Instance < c.backup.Instance
	return nil
}

// record writes the result. If another master has recorded damage first, that result is adopted,
// because readers of the archive will use it.
func (c *check) record(b Bucket, marker core.Incarnation) error {
	if err := checkMarker(b, marker); err != nil {
		return err
	}
	err := Put(b, VerificationName(c.timeline, c.backup.Instance), c.result.Encode())
	if errors.Is(err, ErrExists) {
		var first *Verification
		first, err = ReadVerification(b, c.timeline, c.backup.Instance)
		if err == nil && c.result.Problem == "" {
			c.result = *first
		}
	}
	c.recorded = err == nil || asDamage(err) != nil
	if c.recorded {
		return nil
	}
	return err
}

func (a *Archiver) finishCheck(c *check) {
	k := &a.keeper
	b := c.backup
	b.Verification = &c.result
	k.checks = retry{}
	if c.result.Problem != "" {
		b.Damage = failedVerification(b)
	} else {
		a.counters.Verifications++
	}
	concluded := b.Instance == k.written && b.Damage != nil // counted by rejectBackup
	if c.result.LogProblem != "" || b.Damage != nil && !concluded {
		a.counters.VerificationFailures++
	}
	tl := k.catalog.timeline(c.timeline)
	tl.records = append(tl.records, b.Instance)
	a.catalogChanged()
}

func (a *Archiver) endCheck() {
	c := a.keeper.check
	if c == nil {
		return
	}
	a.keeper.check = nil
	if a.bulkWorker.running || c.from != nil {
		a.unreleased = append(a.unreleased, c.close)
	}
}
