package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// segmentChain holds the segments that make up a log, oldest first. The ID file refers to the
// newest segment, and each segment header refers to its predecessor.
type segmentChain struct {
	d        disk.Disk
	dir      string
	id       *idFile
	manifest *manifest // nil if the BASE file is missing or has no intact slot
	segments []*chainSegment
	// successor is the header of a segment that was created just before a crash and never recorded
	// in the ID file, or nil if there is none. Its existence proves that the preceding segment was
	// synced.
	successor *segmentHeader
	headerBuf []byte // header read buffer shared by all segments
	window    window
	// readOnly is true if the log is opened only for reading. The newest segment is then indexed
	// like the others instead of being replaced.
	readOnly    bool
	fingerprint uint64 // hash of the damage found in the newest segment
}

// chainSegment is a segment that is open for recovery.
type chainSegment struct {
	*pager
	head *parsedHeader
	src  *segmentFile // the file that the buffered reader reads from
}

func (c *segmentChain) close() {
	for _, s := range c.segments {
		closeQuietly(s.f)
	}
}

// newest returns the newest segment, or nil if the log has no segments yet.
func (c *segmentChain) newest() *chainSegment {
	if len(c.segments) == 0 {
		return nil
	}
	return c.segments[len(c.segments)-1]
}

// oldest returns the number of the oldest live segment according to the manifest and the headers
// read so far. Older segments have been removed or are about to be.
func (c *segmentChain) oldest() (number uint64) {
	if c.manifest != nil {
		number = c.manifest.oldest
	}
	if len(c.segments) > 0 {
		number = max(number, c.segments[0].head.oldest)
	}
	return number
}

// base returns the lowest instance that has not been removed or replaced by a snapshot.
func (c *segmentChain) base() core.Instance {
	base := core.Instance(1)
	if c.manifest != nil {
		base = max(base, c.manifest.base)
	}
	for _, s := range c.segments {
		base = max(base, s.head.base)
	}
	return base
}

// openAll opens all live segments. It returns an error if a segment is missing, has an unreadable
// header or belongs to another log.
func (c *segmentChain) openAll(names []string) error {
	for number := c.id.newest; number != 0 && number >= c.oldest(); {
		s, err := c.open(number)
		if errors.Is(err, disk.ErrNotExist) {
			return missingf("%s is missing", join(c.dir, segmentName(number)))
		}
		if err != nil {
			return err
		}
		c.segments = append(c.segments, s)
		number = s.head.prev
	}
	slices.Reverse(c.segments)
	if next := segmentName(c.id.newest + 1); c.id.newest != 0 && slices.Contains(names, next) {
		if s, err := c.open(c.id.newest + 1); err == nil {
			if s.head.prev == c.id.newest {
				c.successor = &s.head.segmentHeader
			}
			closeQuietly(s.f)
		}
	}
	return nil
}

func (c *segmentChain) open(number uint64) (*chainSegment, error) {
	f, err := openSegmentFile(c.d, c.dir, number)
	if err != nil {
		return nil, err
	}
	path := join(c.dir, f.name)
	pg, err := newPager(f, &c.window)
	var head *parsedHeader
	if err == nil {
		head, err = readSegmentHeaderInto(c.headerBuf, f)
	}
	if err == nil {
		err = c.checkIdentity(head, path, number)
	}
	switch {
	case errors.Is(err, errNewerSegment):
		err = newerFile(path, err)
	case errors.Is(err, errSegment):
		err = damagedf("%s: both copies of the header are corrupt (%v)", path, err)
	}
	if err != nil {
		closeQuietly(f)
		return nil, err
	}
	head.margin = c.id.hasMargin(number)
	f.suspend()
	return &chainSegment{pg, head, f}, nil
}

// checkIdentity returns ErrForeign unless the header matches this log and the expected segment
// number.
func (c *segmentChain) checkIdentity(h *parsedHeader, path string, number uint64) error {
	if h.incarnation == c.id.incarnation && h.number == number && h.cluster == c.id.cluster && h.node == c.id.node {
		return nil
	}
	//archcheck:allow advice because many callers wrap the errors of opening files
	return remedy.Wrap(foreignf("%s is segment %d of node %q of cluster %q, incarnation %v, but segment %d of "+
		"node %q of cluster %q, incarnation %v was expected",
		path, h.number, h.node, h.cluster, h.incarnation, number, c.id.node, c.id.cluster, c.id.incarnation),
		remedy.Do("mount the correct disks, or put back the original file (never an older copy)"))
}

// visit passes each segment to r and adds it to the index x. The newest segment is always read, but
// it is indexed only if the chain is read-only. An older segment is skipped if it has no entries
// above the checkpoint and no records of data loss or repair.
func (c *segmentChain) visit(r *recovery, x *index, checkpoint core.Instance) error {
	r.index = x
	for i, s := range c.segments {
		next := c.successor
		if i+1 < len(c.segments) {
			next = &c.segments[i+1].head.segmentHeader
		} else if !c.readOnly {
			r.index = nil
		}
		r.beginSegment(s)
		if i+1 < len(c.segments) && !next.prevSummary.notices && next.prevSummary.max <= checkpoint {
			r.skipSegment(next)
			continue
		}
		fingerprint := fingerprinter{visitor: r}
		err := walk(s.pager, s.head, next, &fingerprint)
		if errors.Is(err, errTruncated) {
			return damagedf("%s: %v", join(c.dir, s.src.name), err)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", segmentName(s.head.number), err)
		}
		c.fingerprint = fingerprint.sum
		s.src.suspend()
		if i+1 < len(c.segments) {
			r.restoreSummary(next.prevSummary)
		}
	}
	return nil
}

// removeStrays removes temporary files and segments that are no longer part of the log, such as
// replaced or partly created ones. It must be called only after the ID file durably refers to the
// segment newest. Otherwise it could remove a segment that the previous ID file requires. A failure
// to remove a file is only reported, because the next Open tries again.
func (c *segmentChain) removeStrays(names []string, newest uint64) (report []string, err error) {
	for _, name := range names {
		number, tlx, ok := segmentNumber(name)
		isKept := func(s *chainSegment) bool { return s.head.number == number && s.src.tlx == tlx }
		temp := slices.Contains([]string{compressedTemp, reserveTemp, aheadTemp}, name)
		if !ok && !temp || ok && number == newest && !tlx || slices.ContainsFunc(c.kept(), isKept) {
			continue
		}
		path := join(c.dir, name)
		ours := temp
		err := error(nil)
		if !temp {
			ours, err = hasOurMagic(c.d, path)
		}
		switch {
		case err == nil && !ours:
			report = append(report, fmt.Sprintf("left %s in place because its format is not recognized", path))
			continue
		case err == nil:
			err = c.d.Remove(path)
		}
		if errors.Is(err, disk.ErrCrashed) {
			return nil, err
		}
		if err != nil {
			report = append(report, fmt.Sprintf("could not remove %s: %v", path, err))
		}
	}
	return report, nil
}

// removedOnlyByManifest reports whether the removal of the named segment is recorded in the
// manifest but not in the newest segment header. Such a file must be kept for now, because the
// manifest may exist only in the page cache and never become durable.
func (c *segmentChain) removedOnlyByManifest(name string) bool {
	number, _, ok := segmentNumber(name)
	newest := c.newest()
	return ok && newest != nil && number >= newest.head.oldest && number < c.oldest()
}

// kept returns all segments except the newest, which Open replaces.
func (c *segmentChain) kept() []*chainSegment { return c.segments[:max(len(c.segments)-1, 0)] }
