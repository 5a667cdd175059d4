package tlog

import (
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Dump writes a human-readable listing of the log in dir to w, with one line per batch and per
// record. It works on damaged logs and classifies damage in the same way as Open. It does not lock
// or modify the log. If the log is in use, Dump shows the data written so far.
//
// If describe is not nil, Dump calls it for each update and prints any non-empty result on its own
// line.
func Dump(w io.Writer, d disk.Disk, dir string, describe func(update []byte) string) error {
	p := &printer{w: w, describe: describe}
	newest := uint64(0)
	switch id, damage, err := readID(d, dir); {
	case errors.Is(err, disk.ErrNotExist):
		p.line("ID      absent")
	case err != nil:
		p.line("ID      %v", err)
	default:
		newest = id.newest
		p.line("ID      cluster=%q node=%q incarnation=%v newest=%s", id.cluster, id.node, id.incarnation, segmentName(id.newest))
		p.damage(damage)
	}
	names, err := d.List(dir)
	if err != nil {
		return err
	}
	last := uint64(0)
	for _, name := range names {
		number, _, ok := segmentNumber(name)
		if !ok || number == last {
			continue
		}
		last = number
		if err := p.segment(d, dir, number, newest); err != nil {
			return err
		}
	}
	return p.err
}

// printer is a visitor that formats the output of Dump. It stops writing after the first write
// error.
type printer struct {
	w        io.Writer
	describe func(update []byte) string // formats an update for printing, and may be nil
	err      error
}

func (p *printer) line(format string, args ...any) {
	if p.err == nil {
		_, p.err = fmt.Fprintf(p.w, format+"\n", args...)
	}
}

func (p *printer) damage(what string) {
	if what != "" {
		p.line("        DAMAGED %s", what)
	}
}

func (p *printer) segment(d disk.Disk, dir string, number, newest uint64) error {
	f, err := openSegmentFile(d, dir, number)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		return nil // a running node removed the segment after it was listed
	case errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewer):
		p.line("%s DAMAGED %v", compressedName(number), err)
		return nil
	case err != nil:
		return err
	}
	defer closeQuietly(f)
	pg, err := newPager(f, new(window))
	if err != nil {
		return err
	}
	head, err := readSegmentHeader(f)
	if errors.Is(err, errSegment) || errors.Is(err, errNewerSegment) {
		p.line("%s DAMAGED %v (%d bytes)", f.name, err, pg.size)
		return nil
	}
	if err != nil {
		return err
	}
	p.header(f, head, pg.size, number > newest)
	err = walk(pg, head, successorOf(d, dir, head.number), p)
	if c, ok := f.segmentReader.(*compressedReader); ok {
		for _, what := range c.damage {
			p.damage(what)
		}
	}
	return err
}

// successorOf searches dir for the segment that follows the given one and returns its header, or
// nil if no such header is readable.
func successorOf(d disk.Disk, dir string, number uint64) *segmentHeader {
	names, err := d.List(dir)
	if err != nil {
		return nil
	}
	for _, name := range names {
		n, _, ok := segmentNumber(name)
		if !ok || n <= number {
			continue
		}
		if head := headerOf(d, dir, n); head != nil && head.prev == number {
			return head
		}
	}
	return nil
}

func (p *printer) header(f *segmentFile, h *parsedHeader, size int64, uncounted bool) {
	how := "first"
	switch {
	case h.replaced != 0:
		how = fmt.Sprintf("replaces %s, batches %d..%d", segmentName(h.replaced), h.firstBatch, h.lastCarried)
	case h.prev != 0:
		how = fmt.Sprintf("follows %s, which ends with batch %d", segmentName(h.prev), h.prevLast)
	}
	if h.replaced != 0 && h.prev != 0 {
		how += fmt.Sprintf("; follows %s through batch %d", segmentName(h.prev), h.prevLast)
	}
	p.line("%s %s; %s genesis=%dB adopted=%#x bytes=%d", f.name, how, stateString(h.state),
		len(h.genesis), uint64(h.adopted), size)
	if f.tlx {
		p.line("        compressed to %d bytes", f.bytes)
	}
	if h.base > 1 || len(h.setting) > 0 {
		p.line("        base=%d oldest=%s setting=%dB", h.base, segmentName(h.oldest), len(h.setting))
	}
	if h.forgotten.present {
		p.line("        promises were lost, member IDs up to %d may not be used", h.forgotten.maxVoidID)
	}
	if uncounted {
		p.line("        not yet recorded in the ID file, so recovery ignores this segment")
	}
	for _, d := range h.damage {
		p.damage(d)
	}
}

func stateString(s core.HardState) string {
	return fmt.Sprintf("promised=%v commit=%d lease=%v", s.Promised, s.Commit, s.LongestLease)
}

// onBatch implements visitor.
func (p *printer) onBatch(s *scanner, f region, bad []int, padding bool) error {
	h := f.head
	word := "batch"
	if len(h.table) == 0 {
		word = "empty"
	}
	p.line("  %s %d at %d: records=%d bytes=%d %s", word, h.number, f.off, len(h.table), h.bodyBytes, stateString(h.state))
	if padding {
		p.damage("the padding is corrupt")
	}
	for i := range h.table {
		state := ""
		var value core.Value
		if len(bad) > 0 && bad[0] == i {
			state = " DAMAGED"
			bad = bad[1:]
		} else if e := &h.table[i]; e.kind == core.RecordAccepted && (e.length <= core.MaxSettingBytes || p.describe != nil) {
			var err error
			if value, err = s.body(f, i); err != nil {
				return err
			}
			state = describeStamp(value) + describeValue(value)
		}
		p.line("    %v%s", &h.table[i], state)
		p.updates(value)
	}
	return p.err
}

func (p *printer) updates(v core.Value) {
	if p.describe == nil || !v.IsBatch() {
		return
	}
	updates, _ := v.Updates() // a malformed value yields no updates to print
	for _, update := range updates {
		if text := p.describe(update); text != "" {
			p.line("      %s", text)
		}
	}
}

func describeStamp(v core.Value) string {
	if stamp, ok := v.Stamp(); ok {
		return " time=" + stamp.String()
	}
	return ""
}

// describeValue returns a description of a membership change, a no-op, a barrier that raises the
// fence or a forwarded batch, and "" for any other value. It cannot report whether a forwarded batch
// was executed, because the barrier that fences it may have been collapsed.
func describeValue(v core.Value) string {
	if fence, _ := v.Barrier(); !fence.IsZero() {
		return fmt.Sprintf(" barrier: raises the fence to %v", fence)
	}
	if b, ok := v.ProposedIn(); ok {
		return fmt.Sprintf(" forwarded: skipped if the fence is above %v", b)
	}
	if _, m, err := v.Members(); err == nil {
		return fmt.Sprintf(" members: %v", m)
	}
	if id, ok := v.Archive(); ok {
		return fmt.Sprintf(" archive: %v", id)
	}
	if v.Kind() == core.KindNoop {
		return " no-op"
	}
	return ""
}

// String formats the record table entry for Dump and for damage reports.
func (e *tableEntry) String() string {
	switch e.kind {
	case core.RecordAccepted:
		return fmt.Sprintf("accepted i=%d ballot=%v bytes=%d crc=%08x", e.instance, e.ballot, e.length, e.crc)
	case core.RecordGenesis:
		return fmt.Sprintf("genesis bytes=%d crc=%08x", e.length, e.crc)
	case core.RecordAdopted:
		return fmt.Sprintf("adopted bytes=%d crc=%08x", e.length, e.crc)
	case core.RecordSetting:
		return fmt.Sprintf("setting bytes=%d crc=%08x", e.length, e.crc)
	case recordUnknown:
		return fmt.Sprintf("unknown i=%d ballot=%v: the entry is unreadable", e.instance, e.ballot)
	case recordLostBatch:
		return fmt.Sprintf("lost: any entry above i=%d may be missing", e.instance)
	case recordLegacyLost:
		return fmt.Sprintf("lost: promises and any entry above i=%d may be missing", e.instance)
	case core.RecordForgotten:
		if e.ballot.Member.MarksObsolete() {
			return fmt.Sprintf("fenced: the node stopped at i=%d, because of a recovery or of two histories", e.instance)
		}
		return fmt.Sprintf("forgotten: the disk was rolled back to i=%d and lost promises, member IDs up to %d may not be used", e.instance, e.ballot.Member)
	case core.RecordHealed:
		return fmt.Sprintf("healed: all entries above i=%d were restored", e.instance)
	default:
		return fmt.Sprintf("kind=%d", e.kind)
	}
}

// onUnreadable implements visitor.
func (p *printer) onUnreadable(number uint64, table []tableEntry) error {
	p.line("  batch %d DAMAGED, records according to the next header:", number)
	for i := range table {
		p.line("    %v DAMAGED", &table[i])
	}
	return p.err
}

// onLost implements visitor.
func (p *printer) onLost(number uint64) error {
	p.line("  batch %d DAMAGED, its records are unknown", number)
	return p.err
}

// onTorn implements visitor.
func (p *printer) onTorn(number uint64, off int64) error {
	p.line("  batch %d at %d torn: never acknowledged, recovery will discard it", number, off)
	return p.err
}
