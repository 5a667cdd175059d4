package archive

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file finds the end of the archive without listing the whole log, which may have hundreds of
// thousands of segments. A new master would otherwise be far more than five seconds behind.

// tail describes the end of the current timeline.
type tail struct {
	timeline int           // 0 if the archive is empty
	last     core.Instance // first instance of the last segment, or 0 if there is none
	end      Position
	// unusable explains why the timeline cannot be continued, whatever the nodes' logs contain.
	unusable string
	// taken is set if another cluster writes the timeline, and only an operator may end that.
	taken *blockedError
}

// listTimelines returns the numbers of the timelines in ascending order. It includes those whose start
// record is lost but that have a full backup, because a restore would use that backup.
func listTimelines(b Bucket) ([]int, error) {
	var numbers []int
	for _, prefix := range []string{timelinePrefix, backupPrefix} {
		objects, err := b.List(prefix)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			if _, number, _, ok := parseName(o.Name); ok {
				numbers = append(numbers, number)
			}
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), nil
}

// findTail returns the tail for the cluster with genesis g and the given commit index. known is the
// caller's last tail, or zero.
//
// If the archive extends beyond commit, the result is some position after commit.
func findTail(b Bucket, g *core.Genesis, commit core.Instance, known tail) (tail, error) {
	timelines, err := listTimelines(b)
	if err != nil || len(timelines) == 0 {
		return tail{}, err
	}
	t := tail{timeline: timelines[len(timelines)-1]}
	err = t.read(b, g, commit, known, timelines)
	if damage := asDamage(err); damage != nil {
		t.unusable = damage.Error()
		return t, nil
	}
	return t, err
}

func (t *tail) read(b Bucket, g *core.Genesis, commit core.Instance, known tail, timelines []int) error {
	start, err := ReadStart(b, t.timeline)
	if err != nil {
		return err
	}
	if start.Genesis.Cluster != g.Cluster {
		return t.checkSuccession(b, g, start.Genesis, timelines)
	}
	if known.timeline == t.timeline && known.last != 0 {
		current, err := known.isCurrent(b)
		if current || err != nil {
			*t = known
			return err
		}
	}
	t.end = start.After
	first, err := lastSegmentNear(b, t.timeline, commit)
	if err != nil {
		return err
	}
	if first != 0 {
		if err := t.advance(b, first); err != nil {
			return err
		}
	}
	for t.end.Instance <= commit {
		found, err := exists(b, SegmentName(t.timeline, t.end.Instance+1))
		if err != nil || !found {
			return err
		}
		if err := t.advance(b, t.end.Instance+1); err != nil {
			return err
		}
	}
	return nil
}

func (t *tail) advance(b Bucket, first core.Instance) error {
	s, err := ReadSegment(b, t.timeline, first)
	if err != nil {
		return err
	}
	t.last = first
	t.end = s.End
	return nil
}

// isCurrent reports whether the last segment of t still exists and has no successor.
func (t *tail) isCurrent(b Bucket) (bool, error) {
	found, err := exists(b, SegmentName(t.timeline, t.last))
	if err != nil || !found {
		return false, err
	}
	continued, err := exists(b, SegmentName(t.timeline, t.end.Instance+1))
	return !continued, err
}

// checkPresent returns an error if the object that the next segment would follow has disappeared, as
// it does when the storage is rolled back. No segment after such a hole could be restored.
func (t *tail) checkPresent(b Bucket) error {
	name := TimelineName(t.timeline)
	if t.last != 0 {
		name = SegmentName(t.timeline, t.last)
	}
	found, err := exists(b, name)
	if err == nil && !found {
		return fmt.Errorf("%s has disappeared", name)
	}
	return err
}

// checkAbsent returns an error that wraps ErrExists if the named object exists.
func checkAbsent(b Bucket, name string) error {
	found, err := exists(b, name)
	if found {
		return fmt.Errorf("%s: %w", name, ErrExists)
	}
	return err
}

func exists(b Bucket, name string) (bool, error) {
	from, err := b.Open(name)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	_ = from.Close() // nothing was read
	return true, nil
}

// checkSuccession describes a timeline that the cluster writer has started, for another cluster with
// genesis g.
//
// Only a descendant of the writer takes the archive over by itself. A cluster that was restored from an
// old file would otherwise hide the newer data of its sibling. It does so only once, so that it does
// not undo an operator's decision.
func (t *tail) checkSuccession(b Bucket, g, writer *core.Genesis, timelines []int) error {
	wrote, err := hasTimeline(b, g.Cluster, timelines)
	if err != nil {
		return err
	}
	t.unusable = "the cluster was recovered or restored"
	if wrote || g.Ancestor(writer.Cluster) == nil {
		t.unusable = "another cluster took the archive over with arakoon backup init"
		t.taken = takenError(writer)
	}
	return nil
}

// hasTimeline reports whether the cluster has started one of the given timelines.
func hasTimeline(b Bucket, cluster core.Incarnation, timelines []int) (bool, error) {
	for _, number := range timelines {
		start, err := ReadStart(b, number)
		if err != nil && asDamage(err) == nil {
			return false, err
		}
		if err == nil && start.Genesis.Cluster == cluster {
			return true, nil
		}
	}
	return false, nil
}

// lastSegmentNear returns the first instance of a segment such that no later segment begins at or
// before instance i. It returns 0 if the timeline has no segments.
//
// Names with a common prefix form a block of instances. The search lists the block that contains i
// and the one before it, and repeats that with ever larger blocks. Its cost therefore depends on the
// distance between i and the end of the timeline, and not on the length of the timeline.
func lastSegmentNear(b Bucket, timeline int, i core.Instance) (core.Instance, error) {
	block := core.Instance(1000)
	for digits := 3; block <= i/10; digits++ {
		for _, within := range []core.Instance{i, i - block} {
			name := SegmentName(timeline, within)
			first, err := lastSegmentWithPrefix(b, name[:len(name)-digits])
			if first != 0 || err != nil {
				return first, err
			}
		}
		block *= 10
	}
	return lastSegmentWithPrefix(b, directoryName(logPrefix, timeline))
}

func lastSegmentWithPrefix(b Bucket, prefix string) (core.Instance, error) {
	objects, err := b.List(prefix)
	if err != nil {
		return 0, err
	}
	for _, o := range slices.Backward(objects) {
		if _, _, first, ok := parseName(o.Name); ok {
			return first, nil
		}
	}
	return 0, nil
}

// createTimeline writes the start record of the timeline that follows the given one, and returns its
// number. It skips numbers under which segments remain, which a partly deleted archive may have.
func createTimeline(b Bucket, after int, start *Start) (int, error) {
	for number := after + 1; ; number++ {
		remains, err := lastSegmentWithPrefix(b, directoryName(logPrefix, number))
		if err != nil {
			return 0, err
		}
		if remains == 0 {
			return number, Put(b, TimelineName(number), start.Encode())
		}
		if err := checkAbsent(b, TimelineName(number)); err != nil {
			return 0, err
		}
	}
}
