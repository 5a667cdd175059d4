package simtest

import (
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"syscall"
)

// A position identifies one call of host.Options.Progress in a run.
type position struct {
	At   int64 // virtual time
	Step int64 // number of calls at that time, including this one
}

func (p position) isBefore(other position) bool {
	return p.At < other.At || p.At == other.At && p.Step < other.Step
}

// A trail tracks how far a run has come, and can record that in a file that survives a crash. The file holds the
// position, and then the IDs of the faults so far, each followed by a comma. It is mapped into memory, because a
// system call could make the Go scheduler run another goroutine, and so change the run.
type trail struct {
	position
	header []byte // nil without a file
	rest   []byte // unused part of the file
	faults int    // number of IDs in the file
}

const (
	trailHeaderBytes = 16
	trailBytes       = 1 << 20
)

// open starts to record the trail in an existing file. The file stays mapped until the process ends.
func (t *trail) open(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(trailBytes); err != nil {
		return err
	}
	mapped, err := syscall.Mmap(int(f.Fd()), 0, trailBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return err
	}
	t.header = mapped[:trailHeaderBytes]
	t.rest = mapped[trailHeaderBytes:]
	return nil
}

// advance records and returns the next position. The argument faults holds the IDs of all faults so far.
func (t *trail) advance(now int64, faults []string) position {
	if now != t.At {
		t.position = position{At: now}
	}
	t.Step++
	if t.header == nil {
		return t.position
	}
	binary.BigEndian.PutUint64(t.header, uint64(t.At))
	binary.BigEndian.PutUint64(t.header[8:], uint64(t.Step))
	for _, id := range faults[t.faults:] {
		t.rest = t.rest[copy(t.rest, id+","):]
	}
	t.faults = len(faults)
	return t.position
}

// readTrail returns the last position and the faults in the file of a trail.
func readTrail(name string) (last position, faults []string, err error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return position{}, nil, err
	}
	if len(data) < trailHeaderBytes {
		return position{}, nil, errors.New("the trial has not started its seed")
	}
	last = position{At: int64(binary.BigEndian.Uint64(data)), Step: int64(binary.BigEndian.Uint64(data[8:]))}
	faults = strings.Split(string(data[trailHeaderBytes:]), ",")
	return last, faults[:len(faults)-1], nil
}
