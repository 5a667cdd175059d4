package archive

import (
	"errors"
	"io"
)

// Report is the result of Catalog.Verify.
type Report struct {
	Damage []*DamageError // every missing or damaged object
	Ranges []Range        // points that can be restored in spite of the damage
	// Checksums holds the checksum of each intact full backup, by name.
	Checksums map[string]Checksum
	Segments  int // number of intact segments that were read
	// Unaffected is the newest full backup if it is intact, leads to the end of the archive, and is newer
	// than all damage. Otherwise it is nil.
	Unaffected *Backup
}

// Latest returns the latest point that can be restored, or nil if there is none.
func (r *Report) Latest() *Point {
	if len(r.Ranges) == 0 {
		return nil
	}
	return &r.Ranges[len(r.Ranges)-1].To
}

// Verify reads every full backup, and every segment that follows one. It records the damaged backups
// in the catalog. An error means that the storage could not be read.
//
// If progress is not nil, it is called after each step with the approximate number of bytes that have
// been read and the total. Verify stops at its first error.
func (c *Catalog) Verify(progress func(done, total int64) error) (*Report, error) {
	v := verifier{Catalog: c, progress: progress, report: &Report{Checksums: map[string]Checksum{}}}
	for _, tl := range c.Timelines {
		v.total += tl.LogBytes
		for _, b := range tl.Backups {
			v.total += b.Size
		}
	}
	if !c.IsSingle() {
		if _, err := ReadMarker(c.bucket); !errors.Is(err, ErrNotFound) && c.note(err) != nil {
			return nil, err
		}
	}
	for _, tl := range c.Timelines {
		if err := v.verifyTimeline(tl); err != nil {
			return nil, err
		}
	}
	v.report.Damage = c.Damage
	v.report.Unaffected = v.unaffected()
	return v.report, nil
}

func (v *verifier) unaffected() *Backup {
	if len(v.report.Ranges) == 0 {
		return nil
	}
	tl := v.Timelines[len(v.Timelines)-1]
	last := v.report.Ranges[len(v.report.Ranges)-1]
	if last.Timeline != tl.Number || last.To.Instance < tl.End.Instance {
		return nil
	}
	b := tl.Backups[len(tl.Backups)-1]
	for _, d := range v.Damage {
		_, number, i, ok := parseName(d.Object)
		if d.Object == MarkerName || d.Object == TimelineName(tl.Number) || ok && number == tl.Number && i >= b.Instance {
			return nil
		}
	}
	return b
}

type verifier struct {
	*Catalog
	report      *Report
	progress    func(done, total int64) error
	done, total int64
}

func (v *verifier) advance(bytes int64) error {
	v.done += bytes
	if v.progress == nil {
		return nil
	}
	return v.progress(v.done, v.total)
}

func (v *verifier) verifyTimeline(tl *Timeline) error {
	for _, b := range tl.Backups {
		if err := v.verifyBackup(b); err != nil {
			return err
		}
	}
	var reached Point // end of the log that has been followed from an older backup
	for _, b := range tl.Backups {
		if b.Damage != nil || b.Instance < reached.Instance {
			continue
		}
		var err error
		if reached, err = v.follow(tl, b.Info.Point()); err != nil {
			return err
		}
		v.report.Ranges = withRange(v.report.Ranges, Range{Timeline: tl.Number, From: b.Info.Point(), To: reached})
	}
	return nil
}

func (v *verifier) verifyBackup(b *Backup) error {
	if b.Damage != nil {
		return v.advance(b.Size)
	}
	return v.readBackup(b, func(d *Decoder) error {
		for {
			before := d.Offset()
			err := d.CheckNext()
			if err == io.EOF {
				break
			}
			if err == nil {
				err = v.advance(d.Offset() - before)
			}
			if err != nil {
				return err
			}
		}
		if b.Verification != nil && b.Verification.Checksum != d.Checksum() {
			return damaged(b.Name, "has been replaced since it was verified")
		}
		v.report.Checksums[b.Name] = d.Checksum()
		return nil
	})
}

// follow reads the log from the given point up to its end or the first damage, and returns the point
// that it has reached.
func (v *verifier) follow(tl *Timeline, from Point) (Point, error) {
	log := v.Log(tl, from)
	for {
		_, err := log.Next()
		if err == io.EOF {
			return log.At.Point, nil
		}
		if err != nil {
			return log.At.Point, v.note(err)
		}
		v.report.Segments++
		if err := v.advance(tl.LogBytes / int64(len(tl.Segments))); err != nil {
			return log.At.Point, err
		}
	}
}
