package archive

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file finds the end of the archive without listing the whole log, which may have hundreds of
// thousands of segments. A new master would otherwise be far more than five seconds behind.

// tail describes the end of the current history.
type tail struct {
	history int           // 0 if the archive is empty
	last    core.Instance // first instance of the last segment, or 0 if there is none
	end     Position
	// unusable explains why the history cannot be continued, whatever the nodes' logs contain.
	unusable string
	// taken is set if another cluster writes the history, and only an operator may end that.
	taken *blockedError
}

// listHistories returns the numbers of the histories in ascending order. It includes those whose start
// record is lost but that have a full backup, because a restore would use that backup.
func listHistories(b Bucket) ([]int, error) {
	var numbers []int
	for _, prefix := range []string{historyPrefix, backupPrefix} {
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
	histories, err := listHistories(b)
	if err != nil || len(histories) == 0 {
		return tail{}, err
	}
	t := tail{history: histories[len(histories)-1]}
	err = t.read(b, g, commit, known, histories)
	if damage := asDamage(err); damage != nil {
		t.unusable = damage.Error()
		return t, nil
	}
	return t, err
}

func (t *tail) read(b Bucket, g *core.Genesis, commit core.Instance, known tail, histories []int) error {
	start, err := ReadStart(b, t.history)
	if err != nil {
		return err
	}
	if start.Genesis.Cluster != g.Cluster {
		return t.checkSuccession(b, g, start.Genesis, histories)
	}
	if known.history == t.history && known.last != 0 {
		current, err := known.isCurrent(b)
		if current || err != nil {
			*t = known
			return err
		}
	}
	t.end = start.After
	first, err := lastSegmentNear(b, t.history, commit)
	if err != nil {
		return err
	}
	if first != 0 {
		if err := t.advance(b, first); err != nil {
			return err
		}
	}
	for t.end.Instance <= commit {
		found, err := exists(b, SegmentName(t.history, t.end.Instance+1))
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
	s, err := ReadSegment(b, t.history, first)
	if err != nil {
		return err
	}
	t.last = first
	t.end = s.End
	return nil
}

// isCurrent reports whether the last segment of t still exists and has no successor.
func (t *tail) isCurrent(b Bucket) (bool, error) {
	found, err := exists(b, SegmentName(t.history, t.last))
	if err != nil || !found {
		return false, err
	}
	continued, err := exists(b, SegmentName(t.history, t.end.Instance+1))
	return !continued, err
}

// checkPresent returns an error if the object that the next segment would follow has disappeared, as
// it does when the storage is rolled back. No segment after such a hole could be restored.
func (t *tail) checkPresent(b Bucket) error {
	name := HistoryName(t.history)
	if t.last != 0 {
		name = SegmentName(t.history, t.last)
	}
	found, err := exists(b, name)
	if err == nil && !found {
		return fmt.Errorf("%s has disappeared", name)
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

// checkSuccession describes a history that the cluster writer has started, for another cluster with
// genesis g.
//
// Only a descendant of the writer takes the archive over by itself. A cluster that was restored from an
// old file would otherwise hide the newer data of its sibling. It does so only once, so that it does
// not undo an operator's decision.
func (t *tail) checkSuccession(b Bucket, g, writer *core.Genesis, histories []int) error {
	wrote, err := hasHistory(b, g.Cluster, histories)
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

// hasHistory reports whether the cluster has started one of the given histories.
func hasHistory(b Bucket, cluster core.Incarnation, histories []int) (bool, error) {
	for _, number := range histories {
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
// before instance i. It returns 0 if the history has no segments.
//
// Names with a common prefix form a block of instances. The search lists the block that contains i
// and the one before it, and repeats that with ever larger blocks. Its cost therefore depends on the
// distance between i and the end of the history, and not on the length of the history.
func lastSegmentNear(b Bucket, history int, i core.Instance) (core.Instance, error) {
	block := core.Instance(1000)
	for digits := 3; block <= i/10; digits++ {
		for _, within := range []core.Instance{i, i - block} {
			name := SegmentName(history, within)
			first, err := lastSegmentWithPrefix(b, name[:len(name)-digits])
			if first != 0 || err != nil {
				return first, err
			}
		}
		block *= 10
	}
	return lastSegmentWithPrefix(b, directoryName(logPrefix, history))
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

// createHistory writes the start record of the history that follows the given one, and returns its
// number. It skips numbers under which segments remain, which a partly deleted archive may have.
func createHistory(b Bucket, after int, start *Start) (int, error) {
	for number := after + 1; ; number++ {
		remains, err := lastSegmentWithPrefix(b, directoryName(logPrefix, number))
		if err != nil {
			return 0, err
		}
		if remains == 0 {
			return number, Put(b, HistoryName(number), start.Encode())
		}
		started, err := exists(b, HistoryName(number))
		if err != nil {
			return 0, err
		}
		if started {
			return 0, fmt.Errorf("%s: %w", HistoryName(number), ErrExists)
		}
	}
}
