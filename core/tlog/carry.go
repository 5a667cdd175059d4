package tlog

import "github.com/openvstorage/arakoon-go/core"

// carryBytes is the approximate maximum size of the record bodies in a batch that is copied into a
// new segment.
const carryBytes = 1 << 20

// carrier is a visitor that copies the records of the newest segment into its replacement during
// Open. It merges small batches, so a restart shrinks the log of an idle node. In place of each
// damaged entry, it writes a record that marks the entry as lost.
type carrier struct {
	w      *writer
	index  *index
	damage *damage
	// state is the hard state recovered from the whole log. Its promised ballot and longest lease
	// are written to every new batch.
	state core.HardState

	recs         []core.Record
	bytes        int
	commit       core.Instance // commit index of the last undamaged source batch
	trustedFrom  address       // position just after the last record that marks a batch as lost
	oldDamageSum uint64        // hash of the damaged batches in the old segment
	newDamageSum uint64        // hash of the damaged batches in the new segment
}

// onBatch implements visitor.
func (c *carrier) onBatch(s *scanner, f region, bad []int, _ bool) error {
	if len(c.recs)+len(f.head.table) > maxRecords || int64(c.bytes)+f.head.bodyBytes > c.w.opts.stepBytes(carryBytes) {
		if err := c.flush(); err != nil {
			return err
		}
	}
	damaged := len(bad) > 0
	if damaged || hasDamageNotice(f.head.table) {
		c.oldDamageSum = addDamage(c.oldDamageSum, f.head.number, len(bad))
	}
	for i, e := range f.head.table {
		isBad := len(bad) > 0 && bad[0] == i
		if isBad {
			bad = bad[1:]
		}
		if isBad || isNotice(e.kind) {
			if e.kind == core.RecordHealed {
				if e.ballot.Round != c.oldDamageSum {
					continue // drop the repair record, because more damage occurred after it
				}
				c.damage.relocateHoles(s.segment, c.trustedFrom)
			}
			if err := c.writeNotice(e); err != nil {
				return err
			}
			continue
		}
		if e.kind != core.RecordAccepted || e.instance < c.w.base {
			continue // already stored in the segment header, or obsolete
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

// writeNotice preserves a loss or repair in the new segment. If e already records a loss or repair,
// it is copied. If e is a damaged log entry, a record that marks it as unreadable is written,
// unless the entry is obsolete or has since been replaced. Damaged records of other kinds are
// dropped.
func (c *carrier) writeNotice(e tableEntry) error {
	r := core.Record{Kind: e.kind, Instance: e.instance}
	switch e.kind {
	case core.RecordAccepted, recordUnknown:
		u, ok := c.damage.unknown[e.instance]
		if !ok || e.instance < c.w.base || u.ballot.Less(e.ballot) {
			return nil
		}
		r = core.Record{Kind: recordUnknown, Instance: e.instance, Ballot: e.ballot}
	case core.RecordHealed:
		r.Ballot.Round = c.newDamageSum
	case core.RecordForgotten, recordLostBatch:
		r.Ballot = e.ballot
	case recordLegacyLost:
	default:
		return nil
	}
	if err := c.flush(); err != nil {
		return err
	}
	if _, err := c.w.writeBatch([]core.Record{r}, c.batchState()); err != nil {
		return err
	}
	if hasDamageNotice(c.w.table) {
		c.newDamageSum = addDamage(c.newDamageSum, c.w.nextNumber-1, 0)
	}
	switch addr := (address{c.w.head.number, c.w.end}); r.Kind {
	case recordLegacyLost:
		c.trustedFrom = addr
		c.damage.trustedFrom = addr
		c.damage.forgottenAt = addr
	case recordLostBatch:
		c.trustedFrom = addr
		c.damage.trustedFrom = addr
	case core.RecordForgotten:
		c.damage.forgottenAt = addr
	default: // the position matters only for lost batches and lost promises
	}
	return nil
}

func (c *carrier) batchState() core.HardState {
	s := c.state
	s.Commit = c.commit
	return s
}

// flush writes the buffered records as one batch.
func (c *carrier) flush() error {
	if len(c.recs) == 0 {
		return nil
	}
	p, err := c.w.writeBatch(c.recs, c.batchState())
	c.index.add(p)
	c.recs = c.recs[:0]
	c.bytes = 0
	return err
}

// onUnreadable implements visitor.
func (c *carrier) onUnreadable(number uint64, table []tableEntry) error {
	c.oldDamageSum = addDamage(c.oldDamageSum, number, len(table))
	for _, e := range table {
		if e.kind == core.RecordHealed {
			continue // the entries that completed the repair may have been in this batch too
		}
		if err := c.writeNotice(e); err != nil {
			return err
		}
	}
	return nil
}

// onLost implements visitor.
func (c *carrier) onLost(number uint64) error {
	c.oldDamageSum = addDamage(c.oldDamageSum, number, wholeBatch)
	lost := span{above: c.commit, through: maxInstance}
	for _, s := range c.damage.spans {
		if s.batch == number {
			lost = s
		}
	}
	r := lost.notice()
	return c.writeNotice(tableEntry{kind: r.Kind, instance: r.Instance, ballot: r.Ballot})
}

// onTorn implements visitor. A torn batch was never acknowledged, so it is not copied.
func (c *carrier) onTorn(uint64, int64) error { return nil }
