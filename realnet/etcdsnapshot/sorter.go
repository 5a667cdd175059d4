package etcdsnapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"io"
	"slices"
)

const (
	// sortBytes is the approximate size of a sorted run, and also the total size of the buffers
	// through which the runs are merged.
	sortBytes = 8 << 20
	// maxRunBufferBytes limits the buffer for one run.
	maxRunBufferBytes = 64 << 10
	// recordHeaderBytes is the length of the header of a change in a run. It holds the revision
	// (8 bytes), the length of the data (4 bytes), and 1 for a deletion or 0 (1 byte).
	recordHeaderBytes = 13
)

// sorter orders changes by revision with an external merge sort. It writes sorted runs to one
// file, and merges all of them in a single pass. Changes of one revision keep their order. The last
// run stays in memory, so a small input needs no file.
type sorter struct {
	scratch  Scratch
	runBytes int  // sortBytes, except in tests
	file     File // nil until the first run is written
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

// add adds a change. It ignores p.sub and does not retain data.
func (s *sorter) add(p position, data []byte) error {
	start := len(s.records)
	var deletion byte
	if p.tombstone {
		deletion = 1
	}
	s.records = binary.BigEndian.AppendUint64(s.records, uint64(p.revision))
	s.records = binary.BigEndian.AppendUint32(s.records, uint32(len(data)))
	s.records = append(s.records, deletion)
	s.records = append(s.records, data...)
	s.index = append(s.index, recordSpan{p.revision, int32(start), int32(len(s.records))})
	if len(s.records) < s.runBytes {
		return nil
	}
	return s.writeRun()
}

// writeSorted writes the changes that are not in a run yet to out, in order, and forgets them.
func (s *sorter) writeSorted(out io.Writer) error {
	slices.SortFunc(s.index, func(a, b recordSpan) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.start, b.start))
	})
	buffered := bufio.NewWriterSize(out, maxRunBufferBytes)
	for _, span := range s.index {
		_, _ = buffered.Write(s.records[span.start:span.end]) // Flush returns the error
	}
	s.records = s.records[:0]
	s.index = s.index[:0]
	return buffered.Flush()
}

// writeRun appends a run to the file. The sync keeps unwritten pages from accumulating in the kernel,
// where they would count against the node's memory limit and delay the syncs of its log.
func (s *sorter) writeRun() (err error) {
	length := int64(len(s.records))
	if err := s.scratch.Reserve(length); err != nil {
		return err
	}
	if s.file == nil {
		if s.file, err = s.scratch.Create(); err != nil {
			return err
		}
	}
	if err := s.writeSorted(io.NewOffsetWriter(s.file, s.size)); err != nil {
		return err
	}
	s.runs = append(s.runs, io.NewSectionReader(s.file, s.size, length))
	s.size += length
	return s.file.Sync()
}

// finish turns the remaining changes into the last run, which stays in memory.
func (s *sorter) finish() error {
	last := bytes.NewBuffer(make([]byte, 0, len(s.records)))
	err := s.writeSorted(last)
	s.runs = append(s.runs, io.NewSectionReader(bytes.NewReader(last.Bytes()), 0, int64(last.Len())))
	s.records = nil
	s.index = nil
	return err
}

// merge calls visit for each change in ascending order of revision, and stops at the first error. data is
// valid only during the call. merge may be called any number of times after finish.
func (s *sorter) merge(visit func(p position, data []byte) error) error {
	var runs runHeap
	for number, section := range s.runs {
		from := io.NewSectionReader(section, 0, section.Size())
		r := &run{number: number, from: bufio.NewReaderSize(from, min(sortBytes/len(s.runs), maxRunBufferBytes))}
		if err := r.advance(); err == nil {
			heap.Push(&runs, r)
		} else if err != io.EOF {
			return err
		}
	}
	var data []byte
	for len(runs) > 0 {
		r := runs[0]
		data = slices.Grow(data[:0], r.length)[:r.length]
		if _, err := io.ReadFull(r.from, data); err != nil {
			return err
		}
		if err := visit(r.next, data); err != nil {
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

// run reads one sorted run. Only the header of its next change is in memory, because the data at
// the heads of all runs together could be large.
type run struct {
	number int
	from   *bufio.Reader
	header [recordHeaderBytes]byte
	next   position
	length int // length of the next data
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
