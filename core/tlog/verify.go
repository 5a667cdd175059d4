package tlog

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Report is the result of Verify.
type Report struct {
	Segments int
	Batches  int
	Entries  int
	Bytes    int64 // uncompressed bytes read
	// Damage describes each piece of corrupt or missing data. It is empty if the log is intact.
	Damage []string
	// Notes describes harmless findings, such as a torn last batch left by a crash or by a write in
	// progress.
	Notes []string
}

// Verify reads the whole log in dir, including compressed segments. It verifies every checksum,
// checks that no segment is missing, and writes one progress line per segment to w. It does not
// lock or modify the log. Corruption is described in the Report. An error is returned only if
// reading the disk or writing to w fails.
func Verify(w io.Writer, d disk.Disk, dir string) (*Report, error) {
	r := &Report{}
	in, err := newInspection(d, dir)
	if err != nil {
		return nil, err
	}
	if err := r.checkID(in); err != nil {
		return nil, err
	}
	for i, number := range in.numbers {
		s, err := in.segment(number, true)
		if errors.Is(err, disk.ErrNotExist) {
			continue // a running node removed the segment after it was listed
		}
		if errors.Is(err, disk.ErrIO) && in.id != nil && !slices.Contains(in.chain, number) {
			r.notef("%s is unreadable, but is not part of the log", segmentName(number))
			continue
		}
		if err != nil {
			return nil, err
		}
		r.addSegment(s)
		if _, err := fmt.Fprintf(w, "%s %d/%d: instances %d to %d, %d entries in %d batches, %d damaged\n",
			s.Name, i+1, len(in.numbers), s.First, s.Last, s.Entries, s.Batches, len(s.Damage)); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// checkID verifies the ID file and checks that every live segment exists.
func (r *Report) checkID(in *inspection) error {
	_, damage, err := readID(in.d, in.dir)
	switch {
	case errors.Is(err, disk.ErrNotExist) && len(in.numbers) == 0:
		r.notef("there is no log")
		return nil
	case errors.Is(err, disk.ErrNotExist):
		r.damagef("%s is missing", idName)
		return nil
	case errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewer):
		r.damagef("%v", err)
		return nil
	case err != nil:
		return err
	}
	if damage != "" {
		r.damagef("%s", damage)
	}
	for _, number := range in.chain {
		f, err := openSegmentFile(in.d, in.dir, number)
		switch {
		case errors.Is(err, disk.ErrNotExist) && !removedSince(in, number):
			r.damagef("%s is missing", segmentName(number))
		case err == nil:
			closeQuietly(f)
		}
	}
	return nil
}

// removedSince reports whether a running node has collapsed the given segment since the directory
// was first inspected.
func removedSince(in *inspection, number uint64) bool {
	again, err := newInspection(in.d, in.dir)
	return err == nil && len(again.chain) > 0 && again.chain[len(again.chain)-1] > number
}

func (r *Report) addSegment(s *SegmentInfo) {
	r.Segments++
	r.Batches += s.Batches
	r.Entries += s.Entries
	r.Bytes += s.Length
	for _, what := range s.Damage {
		if s.Live {
			r.damagef("%s: %s", s.Name, what)
		} else {
			r.notef("%s: %s", s.Name, what)
		}
	}
	if !s.Live {
		r.notef("%s is not part of the log and will be removed at the next start", s.Name)
	}
	if s.torn != "" {
		r.notef("%s: %s is torn (it was never acknowledged or is still being written)", s.Name, s.torn)
	}
}

func (r *Report) damagef(format string, args ...any) {
	r.Damage = append(r.Damage, fmt.Sprintf(format, args...))
}

func (r *Report) notef(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}
