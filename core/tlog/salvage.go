package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Salvaged is a read-only index of everything that can still be read in a log directory. Unlike
// Open, it does not stop at damage, and it needs neither the ID file nor a complete chain of
// segments. It is not safe for concurrent use.
type Salvaged struct {
	ClusterID, Node string
	Incarnation     core.Incarnation
	Genesis         *core.Genesis // nil if the node never joined a cluster or the record is lost
	Setting         []byte        // newest readable core.Setting
	Promised        core.Ballot
	// SettingLost is true if an unreadable record may contain a newer Setting.
	SettingLost bool
	// Commit is the highest commit index in any intact header. Entries below it may be lost.
	Commit core.Instance
	// Base is the lowest instance that was not removed or replaced by a snapshot.
	Base core.Instance
	// Last is the highest instance that the log is known to have contained.
	Last core.Instance
	// Forgotten is the highest member ID that a rollback of this disk has invalidated, and
	// RolledBack reports whether there was such a rollback.
	Forgotten  core.MemberID
	RolledBack bool
	// Gaps describes the parts of the log whose contents are unknown, such as missing files.
	Gaps []string

	above   core.Instance
	entries map[core.Instance]salvagedEntry
	// gaps holds the commit index before each part with unknown contents, until the next intact
	// header shows the highest ballot that the part can have contained.
	gaps  []core.Instance
	files openFiles
}

// salvagedEntry is the record with the highest ballot for one instance.
type salvagedEntry struct {
	location
	// lost is the highest ballot of a record that is or may be unreadable. It is zero if there is
	// no such record.
	lost core.Ballot
}

// Salvage indexes the entries above the given instance in dir. It returns disk.ErrNotExist if the
// directory contains no readable part of a log, ErrNewer if the log requires a newer version, and
// core.ErrOldCluster if it is too old. The caller must close the result.
func Salvage(d disk.Disk, dir string, above core.Instance) (*Salvaged, error) {
	s := &Salvaged{Base: 1, above: above, entries: map[core.Instance]salvagedEntry{}, files: openFiles{d: d, dir: dir}}
	heads, newest, err := s.readHeaders()
	if err != nil {
		return nil, err
	}
	for k, h := range heads {
		var next *segmentHeader
		if at := slices.IndexFunc(heads, func(n *parsedHeader) bool { return n.prev == h.number }); at >= 0 {
			next = &heads[at].segmentHeader
		}
		if k > 0 && h.prev > heads[k-1].number {
			s.addGap(segmentName(h.prev) + " is missing or unreadable")
		}
		if err := s.scan(h, next); err != nil {
			return nil, err
		}
	}
	if s.Genesis != nil && s.Genesis.Version < core.OldestVersion {
		return nil, errOldCluster
	}
	if len(heads) == 0 && newest != 0 || len(heads) > 0 && newest > heads[len(heads)-1].number {
		s.addGap(segmentName(newest) + " is missing or unreadable")
	}
	s.closeGaps(s.Promised)
	s.Last = max(s.Last, s.Commit)
	return s, nil
}

// readHeaders identifies the log. It returns the readable headers of its live segments, oldest
// first, and the number of the newest segment according to the ID file.
func (s *Salvaged) readHeaders() (heads []*parsedHeader, newest uint64, err error) {
	d := s.files.d
	dir := s.files.dir
	names, err := d.List(dir)
	if err != nil {
		return nil, 0, err
	}
	for _, name := range names {
		number, _, ok := segmentNumber(name)
		if !ok {
			continue
		}
		h, err := s.readHeader(number)
		if err == nil {
			heads = append(heads, h)
		} else if !isUnreadable(err) {
			return nil, 0, err
		}
	}
	slices.SortFunc(heads, func(a, b *parsedHeader) int { return cmp.Compare(a.number, b.number) })
	heads = slices.CompactFunc(heads, func(a, b *parsedHeader) bool { return a.number == b.number })
	id, _, err := readID(d, dir)
	switch {
	case err == nil:
	case !isUnreadable(err):
		return nil, 0, err
	case len(heads) == 0:
		return nil, 0, fmt.Errorf("%w: there is no readable log", disk.ErrNotExist)
	default:
		s.Gaps = append(s.Gaps, "the ID file is missing or unreadable, so the end of the log cannot be verified")
		h := heads[len(heads)-1]
		id = &idFile{incarnation: h.incarnation, newest: h.number, cluster: h.cluster, node: h.node}
	}
	s.ClusterID = id.cluster
	s.Node = id.node
	s.Incarnation = id.incarnation
	heads = slices.DeleteFunc(heads, func(h *parsedHeader) bool { return h.incarnation != id.incarnation })
	// A segment that was meant to replace the newest one may be an incomplete copy of it.
	if n := len(heads); n > 1 && heads[n-2].number == id.newest && heads[n-1].replaced == id.newest {
		heads = heads[:n-1]
	}
	m, err := readManifest(d, dir, id.incarnation)
	if err != nil && !isUnreadable(err) {
		return nil, 0, err
	}
	if m != nil {
		s.Base = max(s.Base, m.base)
	}
	for _, h := range heads {
		s.Base = max(s.Base, h.base)
		h.margin = id.hasMargin(h.number)
	}
	return heads, id.newest, nil
}

func (s *Salvaged) readHeader(number uint64) (*parsedHeader, error) {
	f, err := openSegmentFile(s.files.d, s.files.dir, number)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(f)
	h, err := readSegmentHeader(f)
	switch {
	case errors.Is(err, errNewerSegment):
		return nil, newerFile(join(s.files.dir, f.name), err)
	case err == nil && h.number != number:
		return nil, errSegment
	}
	return h, err
}

// isUnreadable reports whether err means that data is corrupt or gone.
func isUnreadable(err error) bool {
	return errors.Is(err, disk.ErrNotExist) || errors.Is(err, disk.ErrIO) || errors.Is(err, ErrDamaged) || errors.Is(err, errSegment)
}

// scan indexes one segment. next is the header of its successor, or nil if there is none.
func (s *Salvaged) scan(h *parsedHeader, next *segmentHeader) error {
	s.noteState(h.state)
	s.noteGenesis(h.genesis)
	s.Setting = laterSetting(s.Setting, h.setting)
	s.RolledBack = s.RolledBack || h.forgotten.present
	s.Forgotten = max(s.Forgotten, h.forgotten.maxVoidID)
	s.Last = max(s.Last, h.prevSummary.max)
	if next != nil && !next.prevSummary.notices && next.prevSummary.max <= s.above {
		return nil
	}
	defer s.Close()
	pg, err := s.files.open(h.number)
	if err == nil {
		err = walk(pg, h, next, (*salvager)(s))
	}
	if errors.Is(err, errTruncated) {
		s.addGap(segmentName(h.number) + " was truncated")
		return nil
	}
	if err != nil && isUnreadable(err) {
		s.addGap(fmt.Sprintf("%s cannot be read to its end", segmentName(h.number)))
		return nil
	}
	return err
}

func (s *Salvaged) noteState(state core.HardState) {
	s.closeGaps(state.Promised)
	s.Commit = max(s.Commit, state.Commit)
	if s.Promised.Less(state.Promised) {
		s.Promised = state.Promised
	}
}

func (s *Salvaged) noteGenesis(b []byte) {
	if g, err := core.DecodeGenesis(b); err == nil {
		s.Genesis = g
	}
}

func (s *Salvaged) addGap(what string) {
	s.SettingLost = true
	s.gaps = append(s.gaps, s.Commit)
	s.Gaps = append(s.Gaps, what)
}

// closeGaps marks the entries that the preceding gaps may have replaced. A gap cannot contain a
// ballot above the promise that follows it, so an entry in that ballot is still valid.
func (s *Salvaged) closeGaps(promised core.Ballot) {
	if len(s.gaps) == 0 {
		return
	}
	for i := max(slices.Min(s.gaps), s.above) + 1; i <= s.Last; i++ {
		if e, held := s.entries[i]; held && e.entry.ballot.Less(promised) {
			s.noteLost(i, promised)
		}
	}
	s.gaps = nil
}

func (s *Salvaged) noteLost(i core.Instance, b core.Ballot) {
	s.Last = max(s.Last, i)
	if e := s.entries[i]; i > s.above && e.lost.Less(b) {
		e.lost = b
		s.entries[i] = e
	}
}

// noteIntact records an intact entry. It supersedes the unreadable ones that were written before
// it, because a node writes an entry in a lower ballot only after learning that it is chosen.
func (s *Salvaged) noteIntact(loc location) {
	i := loc.entry.instance
	s.Last = max(s.Last, i)
	if i <= s.above {
		return
	}
	if best := s.entries[i].location; loc.entry.ballot.Less(best.entry.ballot) {
		loc = best
	}
	s.entries[i] = salvagedEntry{location: loc}
}

// noteDamage handles a record that is unreadable or that describes an earlier loss.
func (s *Salvaged) noteDamage(e tableEntry) {
	switch e.kind {
	case core.RecordAccepted, recordUnknown:
		s.noteLost(e.instance, e.ballot)
	case recordLostBatch, recordLegacyLost:
		s.gaps = append(s.gaps, e.instance)
		s.Gaps = append(s.Gaps, fmt.Sprintf("a batch after instance %d is lost", e.instance))
		s.RolledBack = s.RolledBack || e.kind == recordLegacyLost
	case core.RecordSetting:
		s.SettingLost = true
	case core.RecordForgotten:
		s.RolledBack = true
		s.Forgotten = max(s.Forgotten, e.ballot.Member)
	default: // the other records are repeated in segment headers, or are not needed
	}
}

// salvager is the visitor that fills a Salvaged.
type salvager Salvaged

// onBatch implements visitor.
func (v *salvager) onBatch(sc *scanner, f region, bad []int, _ bool) error {
	s := (*Salvaged)(v)
	s.closeGaps(f.head.state.Promised)
	off := f.off + f.head.length
	for k, e := range f.head.table {
		switch {
		case slices.Contains(bad, k) || isNotice(e.kind):
			s.noteDamage(e)
			s.closeGaps(f.head.state.Promised)
		case e.kind == core.RecordAccepted:
			s.noteIntact(location{segment: sc.segment, salt: sc.salt, off: off, entry: e})
		case e.kind == core.RecordGenesis || e.kind == core.RecordSetting:
			b, err := sc.body(f, k)
			if err != nil {
				return err
			}
			if e.kind == core.RecordGenesis {
				s.noteGenesis(b)
			} else {
				s.Setting = laterSetting(s.Setting, b)
				s.SettingLost = false
			}
		}
		off += int64(e.length)
	}
	s.noteState(f.head.state)
	return nil
}

// onUnreadable implements visitor.
func (v *salvager) onUnreadable(_ uint64, table []tableEntry) error {
	for _, e := range table {
		(*Salvaged)(v).noteDamage(e)
	}
	return nil
}

// onLost implements visitor.
func (v *salvager) onLost(number uint64) error {
	(*Salvaged)(v).addGap(fmt.Sprintf("batch %d is unreadable", number))
	return nil
}

// onTorn implements visitor.
func (*salvager) onTorn(uint64, int64) error { return nil }

// Ballots describes the entries of the log for instance i. held is the highest ballot of an intact
// record. lost is the highest ballot of a record that is unreadable, if that is higher than held.
// Either is zero if there is no such record.
func (s *Salvaged) Ballots(i core.Instance) (held, lost core.Ballot) {
	e := s.entries[i]
	switch {
	case i < s.Base:
		return core.Ballot{}, core.Ballot{}
	case e.entry.ballot.Less(e.lost):
		return e.entry.ballot, e.lost
	default:
		return e.entry.ballot, core.Ballot{}
	}
}

// maxSalvageFiles limits the number of segment files that a Salvaged keeps open.
const maxSalvageFiles = 4

// Value reads the value of instance i in the ballot that Ballots reports as held.
func (s *Salvaged) Value(i core.Instance) (core.Value, error) {
	e := s.entries[i]
	if e.entry.kind == 0 || i < s.Base {
		return nil, fmt.Errorf("%w: %d", ErrNotHeld, i)
	}
	if len(s.files.list) > maxSalvageFiles {
		s.Close()
	}
	return readBodyAt(&s.files, e.location)
}

// Close closes the open segment files.
func (s *Salvaged) Close() {
	s.files.close()
	s.files = openFiles{d: s.files.d, dir: s.files.dir}
}

// Seed is the initial content of a log that continues from a state machine's checkpoint.
type Seed struct {
	Incarnation core.Incarnation
	Genesis     *core.Genesis
	Setting     []byte
	// State holds the promise and the instance of the checkpoint, which is the commit index.
	State core.HardState
}

// Create durably writes a new log without entries to o.Dir, which the caller must have locked. It
// overwrites the files of an earlier call that was interrupted. The directory must not contain any
// other log.
func Create(d disk.Disk, o Options, seed Seed) error {
	if err := o.complete(); err != nil {
		return err
	}
	w := &writer{d: d, opts: &o, id: idFile{incarnation: seed.Incarnation, cluster: o.ClusterID, node: o.Node},
		genesis: core.EncodeGenesis(nil, seed.Genesis), adopted: seed.Genesis.VoterSeats(), setting: seed.Setting,
		base: seed.State.Commit + 1, oldest: 1}
	w.id.requireVersion(&core.Record{Kind: core.RecordGenesis, Bytes: w.genesis})
	err := w.beginSegment(segmentHeader{firstBatch: 1, state: seed.State})
	if err == nil {
		err = w.publish(0)
	}
	if w.file != nil {
		err = errors.Join(err, w.file.Close())
	}
	return err
}
