package tlog

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Inspect returns what Open would find in a log that nobody has open, and writes
// nothing. Where there is no log yet, that is a new one.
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
