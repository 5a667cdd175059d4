package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// segmentChain holds the segments that make up a log, oldest first. ID names the newest, and
// each header names its predecessor.
type segmentChain struct {
	d        disk.Disk
	dir      string
	id       *idFile
	manifest *manifest // nil: BASE is absent or has no intact slot
	segments []*chainSegment
	// successor is the header of a segment that follows the newest but that ID doesn't name: a crash
	// interrupted the roll. It proves that the newest segment was synced.
	successor   *segmentHeader
	headerBuf   []byte // shared by all segments
	window      window
	readOnly    bool   // nothing will replace the newest segment, so it is indexed too
	fingerprint uint64 // of the damage that the walk over the newest segment found
}

// chainSegment is one segment that is being read.
type chainSegment struct {
	*pager
	head *parsedHeader
	src  *segmentFile // what the pager reads
}

func (c *segmentChain) close() {
	for _, s := range c.segments {
		closeQuietly(s.f)
	}
}

// newest returns the newest segment; nil: there is none yet.
func (c *segmentChain) newest() *chainSegment {
	if len(c.segments) == 0 {
		return nil
	}
	return c.segments[len(c.segments)-1]
}

// oldest returns the number of the segment at which the chain ends, as far as
// what has been read says so. Older ones were removed, or are about to be.
func (c *segmentChain) oldest() (number uint64) {
	if c.manifest != nil {
		number = c.manifest.oldest
	}
	if len(c.segments) > 0 {
		number = max(number, c.segments[0].head.oldest)
	}
	return number
}

// base returns the lowest instance that isn't void.
func (c *segmentChain) base() core.Instance {
	base := core.Instance(1)
	if c.manifest != nil {
		base = max(base, c.manifest.base)
	}
	for _, s := range c.segments { // the newest says the highest
		base = max(base, s.head.base)
	}
	return base
}

// openAll opens the segments. One that is missing, unreadable or not ours is
// refused.
func (c *segmentChain) openAll(names []string) error {
	for number := c.id.newest; number != 0 && number >= c.oldest(); {
		s, err := c.open(number)
		if errors.Is(err, disk.ErrNotExist) {
			return missingf("%s is missing; restore the file itself, never an older copy, or "+joinAnew,
				join(c.dir, segmentName(number)))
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
		err = damagedf("%s: %v, in both copies; "+joinAnew, path, err)
	}
	if err != nil {
		closeQuietly(f)
		return nil, err
	}
	f.suspend()
	return &chainSegment{pg, head, f}, nil
}

// checkIdentity refuses a segment that is not where it was written.
func (c *segmentChain) checkIdentity(h *parsedHeader, path string, number uint64) error {
	if h.incarnation == c.id.incarnation && h.number == number && h.cluster == c.id.cluster && h.node == c.id.node {
		return nil
	}
	return foreignf("%s is segment %d of node %q of cluster %q, incarnation %v; here belongs segment %d of node %q of cluster %q, incarnation %v; restore the right file",
		path, h.number, h.node, h.cluster, h.incarnation, number, c.id.node, c.id.cluster, c.id.incarnation)
}

// visit walks over the segments for a recovery, and indexes all but the newest. It skips a
// segment whose summary shows no notice and no entry above the checkpoint.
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
		if i+1 < len(c.segments) && next.hasSummary && !next.prevSummary.notices && next.prevSummary.max <= checkpoint {
			r.skipSegment(next)
			continue
		}
		fingerprint := fingerprinter{visitor: r}
		if err := walk(s.pager, s.head, next, &fingerprint); err != nil {
			return fmt.Errorf("%s: %w", segmentName(s.head.number), err)
		}
		c.fingerprint = fingerprint.sum
		s.src.suspend()
		if i+1 < len(c.segments) && next.hasSummary {
			r.restoreSummary(next.prevSummary)
		}
	}
	return nil
}

// removeStrays removes the segments that don't count: replaced by newest, or
// left by an open or a roll that didn't end. It is called when newest counts,
// so that whatever an older ID names is still there until then. A file that
// can't be removed is only reported: the next open tries again.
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
			report = append(report, fmt.Sprintf("left %s alone: it is not of this software", path))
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

// removedOnlyByManifest reports whether only BASE says that a segment was removed. BASE may have
// been read from page cache that no sync will ever reach, so the segment must stay until a
// header says the same.
func (c *segmentChain) removedOnlyByManifest(name string) bool {
	number, _, ok := segmentNumber(name)
	newest := c.newest()
	return ok && newest != nil && number >= newest.head.oldest && number < c.oldest()
}

// kept returns the segments that stay: all but the replaced one.
func (c *segmentChain) kept() []*chainSegment { return c.segments[:max(len(c.segments)-1, 0)] }
