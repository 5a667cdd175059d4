package tlog

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Inspect returns the state that Open would recover, without writing to the disk. The log must not
// be open. If the directory contains no log, the result describes a new, empty log.
func Inspect(d disk.Disk, o Options) (*Opened, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	l := &Log{d: d, opts: o, headerBuf: make([]byte, baseFileBytes),
		index: index{extentBytes: o.stepBytes(extentBytes)}}
	opened, err := l.inspect()
	return opened, explainIOError(err)
}

func (l *Log) inspect() (*Opened, error) {
	names, err := l.d.List(l.opts.Dir)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, err
	}
	id, r, err := l.loadID(names)
	if err != nil {
		return nil, err
	}
	chain := &segmentChain{d: l.d, dir: l.opts.Dir, id: id, headerBuf: l.headerBuf, readOnly: true}
	defer chain.close()
	opened, err := l.recover(chain, r, names)
	if err != nil {
		return nil, err
	}
	opened.Restored.Entries, err = l.entriesAbove(opened.Restored.Commit)
	return opened, err
}

// RefuseOldCluster returns an error that wraps core.ErrOldCluster if Open would. It reads only the start
// of the newest segment, and leaves all other problems to Open. A host calls it before it opens the
// store, which may repair files after a crash.
func RefuseOldCluster(d disk.Disk, dir string) error {
	id, _, err := readID(d, dir)
	if err == nil {
		// The genesis precedes all entries.
		err = ReadFile(d, dir, segmentName(id.newest), func(core.Entry) error { return io.EOF })
	}
	if errors.Is(err, core.ErrOldCluster) {
		return err
	}
	return nil
}

// Owner returns the cluster and the node to which the log in dir belongs, or "" if there is no readable ID file.
func Owner(d disk.Disk, dir string) (cluster, node string) {
	id, _, err := readID(d, dir)
	if err != nil {
		return "", ""
	}
	return id.cluster, id.node
}

// Blank reports whether dir certainly holds a log without a genesis, and therefore without promises or entries. The ID
// file names a protocol version before any record that requires one is written.
func Blank(d disk.Disk, dir string) bool {
	id, _, err := readID(d, dir)
	return err == nil && id.minVersion == 0 && RefuseOldCluster(d, dir) == nil
}

// Exists reports whether dir contains an ID file or any segment file.
func Exists(d disk.Disk, dir string) (bool, error) {
	names, err := d.List(dir)
	return slices.ContainsFunc(names, func(name string) bool {
		_, _, segment := segmentNumber(name)
		return segment || name == idName
	}), err
}

// HoldsState reports whether the named file holds part of a log's state. The other files that a log
// creates are temporary or only reserve space.
func HoldsState(name string) bool {
	_, _, segment := segmentNumber(name)
	return segment || name == idName || name == baseName
}

// RemoveReserve removes the files with which the log in dir reserves space. An open log must not be
// written afterwards.
func RemoveReserve(d disk.Disk, dir string) error {
	if err := removeAll(d, dir, reserveName, reserveTemp, aheadName, aheadTemp); err != nil {
		return err
	}
	return d.SyncDir(dir)
}

// ReadFile calls visit for each accepted entry in one segment file, in the order written, whether
// or not the entry was chosen. It does not lock or modify the log. If some entries are corrupt, it
// visits the rest and then returns ErrDamaged.
func ReadFile(d disk.Disk, dir, name string, visit func(core.Entry) error) error {
	number, _, ok := segmentNumber(name)
	if !ok {
		return fmt.Errorf("tlog: %s is not a segment file name (expected NNN.tlog or NNN.tlx)", name)
	}
	f, err := openSegmentFile(d, dir, number)
	if err != nil {
		return err
	}
	defer closeQuietly(f)
	pg, err := newPager(f, new(window))
	if err != nil {
		return err
	}
	head, err := readSegmentHeader(f)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if err := refuseOldGenesis(head.genesis); err != nil {
		return err
	}
	v := &entryVisitor{visit: visit}
	if err := walk(pg, head, successorOf(d, dir, head.number), v); err != nil || !v.damaged {
		return err
	}
	return fmt.Errorf("%w: some entries in %s are unreadable", ErrDamaged, name)
}

// entryVisitor is a visitor that calls a function for each intact accepted entry.
type entryVisitor struct {
	visit   func(core.Entry) error
	damaged bool
}

// onBatch implements visitor.
func (v *entryVisitor) onBatch(s *scanner, f region, bad []int, _ bool) error {
	v.damaged = v.damaged || len(bad) > 0
	for i, e := range f.head.table {
		if e.kind != core.RecordAccepted && e.kind != core.RecordGenesis || slices.Contains(bad, i) {
			continue
		}
		value, err := s.body(f, i)
		if err == nil && e.kind == core.RecordGenesis { // the first segment's header has none
			err = refuseOldGenesis(value)
		} else if err == nil {
			err = v.visit(core.Entry{Instance: e.instance, Ballot: e.ballot, Value: value})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// onUnreadable implements visitor.
func (v *entryVisitor) onUnreadable(number uint64, _ []tableEntry) error { return v.onLost(number) }

// onLost implements visitor.
func (v *entryVisitor) onLost(uint64) error {
	v.damaged = true
	return nil
}

// onTorn implements visitor.
func (*entryVisitor) onTorn(uint64, int64) error { return nil }
