package tlog

import "github.com/openvstorage/arakoon-go/core"

// carryBytes is about how many bytes of bodies go into one batch that an open writes
// anew, at most.
const carryBytes = 1 << 20

// carrier writes what a segment holds into the one that replaces it. It is a
// visitor, after account has been through all segments. Small batches become
// large ones, so an idle node's log shrinks with a restart. Notices of damage
// stay where the damage was.
type carrier struct {
	w      *writer
	index  *index
	damage *damage
	state  core.HardState // of the whole log: what each batch promises

	recs   []core.Record
	bytes  int
	commit core.Instance // of the last source batch in recs
	lost   place         // behind the last notice of a batch that is gone
	from   uint64        // sum of the damage in the source, and
	seen   uint64        // as it is written: see marked
}

// kept implements visitor.
func (c *carrier) kept(s *scanner, f found, bad []int, _ bool) error {
	if len(c.recs)+len(f.head.table) > maxRecords || int64(c.bytes)+f.head.bodies > c.w.opts.piece(carryBytes) {
		if err := c.flush(); err != nil {
			return err
		}
	}
	damaged := len(bad) > 0
	if damaged || tellsDamage(f.head.table) {
		c.from = marked(c.from, f.head.number)
	}
	for i, e := range f.head.table {
		isBad := len(bad) > 0 && bad[0] == i
		if isBad {
			bad = bad[1:]
		}
		if isBad || isNotice(e.kind) {
			if e.kind == core.RecordHealed {
				if e.ballot.Round != c.from {
					continue // there is newer damage
				}
				c.damage.moved(s.segment, c.lost)
			}
			if err := c.notice(e); err != nil {
				return err
			}
			continue
		}
		if e.kind != core.RecordAccepted || e.instance < c.w.base {
			continue // the header repeats it, or it is void
		}
		b, err := s.body(f, i)
		if err != nil {
			return err
		}
		c.recs = append(c.recs, core.Record{Kind: e.kind, Instance: e.instance, Ballot: e.ballot, Bytes: b})
		c.bytes += len(b)
	}
	if !damaged {
		c.commit = min(f.head.state.Commit, c.state.Commit)
	}
	return nil
}

// notice writes down that a record is gone, unless something behind it made it
// unimportant, or repeats a notice.
func (c *carrier) notice(e tableEntry) error {
	r := core.Record{Kind: e.kind, Instance: e.instance}
	switch e.kind {
	case core.RecordAccepted, recordUnknown:
		g, ok := c.damage.unknown[e.instance]
		if !ok || e.instance < c.w.base || g.ballot.Less(e.ballot) {
			return nil
		}
		r = core.Record{Kind: recordUnknown, Instance: e.instance, Ballot: e.ballot}
	case core.RecordHealed:
		r.Ballot.Round = c.seen
	case core.RecordForgotten:
		r.Ballot = e.ballot
	case recordLost, recordVanished:
	default:
		return nil
	}
	if err := c.flush(); err != nil {
		return err
	}
	if _, err := c.w.put([]core.Record{r}, c.header()); err != nil {
		return err
	}
	if tellsDamage(c.w.table) {
		c.seen = marked(c.seen, c.w.number-1)
	}
	switch at := (place{c.w.head.number, c.w.end}); r.Kind {
	case recordLost:
		c.lost, c.damage.after, c.damage.forgottenAt = at, at, at
	case recordVanished:
		c.lost, c.damage.after = at, at
	case core.RecordForgotten:
		c.damage.forgottenAt = at
	default: // stands for no place
	}
	return nil
}

func (c *carrier) header() core.HardState {
	s := c.state
	s.Commit = c.commit
	return s
}

// flush writes what has been gathered as one batch.
func (c *carrier) flush() error {
	if len(c.recs) == 0 {
		return nil
	}
	p, err := c.w.put(c.recs, c.header())
	c.index.add(p)
	c.recs, c.bytes = c.recs[:0], 0
	return err
}

// gone implements visitor.
func (c *carrier) gone(number uint64, table []tableEntry) error {
	c.from = marked(c.from, number)
	for _, e := range table {
		if err := c.notice(e); err != nil {
			return err
		}
	}
	return nil
}

// vanished implements visitor.
func (c *carrier) vanished(number uint64) error {
	c.from = marked(c.from, number)
	return c.notice(tableEntry{kind: recordVanished, instance: c.commit})
}

// torn implements visitor: what was never acknowledged isn't carried.
func (c *carrier) torn(uint64, int64) error { return nil }
