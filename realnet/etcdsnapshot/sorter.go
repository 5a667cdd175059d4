package etcdsnapshot

import (
	"bufio"
	"cmp"
	"container/heap"
	"encoding/binary"
	"io"
	"os"
	"slices"
)

const (
	// sortBytes is the approximate size of a sorted run, and also the total size of the buffers
	// through which the runs are merged.
	sortBytes = 8 << 20
	// maxRunBufferBytes limits the buffer for one run.
	maxRunBufferBytes = 64 << 10
	// recordHeaderBytes is the length of the header of a change in a run. It holds the revision
	// (8 bytes), the length of the KeyValue (4 bytes), and 1 for a deletion or 0 (1 byte).
	recordHeaderBytes = 13
)

// sorter orders changes by revision with an external merge sort. It writes sorted runs to one
// file, and merges all of them in a single pass. Changes of one revision keep their order.
type sorter struct {
	scratch  Scratch
	runBytes int      // sortBytes, except in tests
	file     *os.File // nil after close
	size     int64
	runs     []*io.SectionReader

	records []byte // changes that are not in a run yet
	index   []recordSpan
}

// recordSpan locates a change in sorter.records.
type recordSpan struct {
	revision   int64
	start, end int32
}

func newSorter(scratch Scratch) (*sorter, error) {
	file, err := scratch.Create()
	if err != nil {
		return nil, err
	}
	return &sorter{scratch: scratch, runBytes: sortBytes, file: file}, nil
}

// add adds a change. It ignores p.sub and does not retain kv.
func (s *sorter) add(p position, kv []byte) error {
	start := len(s.records)
	var deletion byte
	if p.tombstone {
		deletion = 1
	}
	s.records = binary.BigEndian.AppendUint64(s.records, uint64(p.revision))
	s.records = binary.BigEndian.AppendUint32(s.records, uint32(len(kv)))
	s.records = append(s.records, deletion)
	s.records = append(s.records, kv...)
	s.index = append(s.index, recordSpan{p.revision, int32(start), int32(len(s.records))})
	if len(s.records) < s.runBytes {
		return nil
	}
	return s.writeRun()
}

// writeRun sorts the changes in memory and appends them to the file. It syncs the file for the same
// reason as builder.commit.
func (s *sorter) writeRun() error {
	length := int64(len(s.records))
	if err := s.scratch.Reserve(length); err != nil {
		return err
	}
	slices.SortFunc(s.index, func(a, b recordSpan) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.start, b.start))
	})
	out := bufio.NewWriterSize(io.NewOffsetWriter(s.file, s.size), maxRunBufferBytes)
	for _, span := range s.index {
		_, _ = out.Write(s.records[span.start:span.end]) // Flush returns the error
	}
	if err := out.Flush(); err != nil {
		return err
	}
	s.runs = append(s.runs, io.NewSectionReader(s.file, s.size, length))
	s.size += length
	s.records = s.records[:0]
	s.index = s.index[:0]
	return s.file.Sync()
}

// merge calls visit for each change in ascending order of revision, and stops at the first error.
// kv is valid only during the call.
func (s *sorter) merge(visit func(p position, kv []byte) error) error {
	if err := s.writeRun(); err != nil {
		return err
	}
	s.records = nil
	s.index = nil
	// Fail now if there is no space for the sorted copy.
	if err := s.scratch.Reserve(s.size); err != nil {
		return err
	}
	var runs runHeap
	for number, section := range s.runs {
		r := &run{number: number, from: bufio.NewReaderSize(section, min(sortBytes/len(s.runs), maxRunBufferBytes))}
		if err := r.advance(); err == nil {
			heap.Push(&runs, r)
		} else if err != io.EOF {
			return err
		}
	}
	var kv []byte
	for len(runs) > 0 {
		r := runs[0]
		kv = slices.Grow(kv[:0], r.length)[:r.length]
		if _, err := io.ReadFull(r.from, kv); err != nil {
			return err
		}
		if err := visit(r.next, kv); err != nil {
			return err
		}
		switch err := r.advance(); err {
		case nil:
			heap.Fix(&runs, 0)
		case io.EOF:
			heap.Pop(&runs)
		default:
			return err
		}
	}
	return nil
}

func (s *sorter) close() error { return closeOnce(&s.file) }

// run reads one sorted run. Only the header of its next change is in memory, because the values at
// the heads of all runs together could be large.
type run struct {
	number int
	from   *bufio.Reader
	header [recordHeaderBytes]byte
	next   position
	length int // length of the next KeyValue
}

// advance reads the header of the next change. It returns io.EOF at the end of the run.
func (r *run) advance() error {
	if _, err := io.ReadFull(r.from, r.header[:]); err != nil {
		return err
	}
	r.next = position{revision: int64(binary.BigEndian.Uint64(r.header[:])), tombstone: r.header[12] == 1}
	r.length = int(binary.BigEndian.Uint32(r.header[8:]))
	return nil
}

// runHeap implements heap.Interface. Its first run holds the next change.
type runHeap []*run

// Len implements heap.Interface.
func (h runHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h runHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].next.revision, h[j].next.revision), cmp.Compare(h[i].number, h[j].number)) < 0
}

// Swap implements heap.Interface.
func (h runHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *runHeap) Push(r any) { *h = append(*h, r.(*run)) }

// Pop implements heap.Interface.
func (h *runHeap) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	*h = (*h)[:last]
	return r
}
