package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Explain adds to each watch the changes that it has missed, and to each grant the life of its lease. It
// must be called once, after Analyze. The argument end is the time of the failure, or of the end of the run.
//
// A correct program may let a watch miss changes, for example if it reads the keys again. Such changes get
// a Note. They get a Mark only if none of the calls suggests that the program has allowed for them.
func Explain(calls []*Call, log *Log, keepAlives []KeepAlive, end int64) {
	e := &explanation{log: log, etcdChanges: log.etcdChanges(), keepAlives: keepAlives, end: end, latest: map[int]*Call{}}
	for _, c := range calls {
		e.latest[c.Client] = c
		e.coverages = append(e.coverages, coveragesOf(c)...)
	}
	for _, c := range calls {
		if c.Watch != nil && c.Watch.first != 0 {
			e.explainStart(c)
			e.explainResets(c)
			e.explainEnd(c)
		}
		if _, isGrant := c.Etcd.(mvcc.Grant); isGrant && c.Step != nil {
			e.explainLease(c)
		}
		slices.SortStableFunc(c.Notes, func(a, b Note) int { return cmp.Compare(a.At, b.At) })
		c.Notes = slices.Compact(c.Notes) // a node that resumes responds to several keep-alives at once
	}
}

type explanation struct {
	log         *Log
	etcdChanges []change
	coverages   []coverage    // in the order of their calls
	latest      map[int]*Call // last call of each client
	keepAlives  []KeepAlive
	end         int64
}

// A coverage states that a call has informed its client of the changes to a span from the position first
// through the position last. A read covers all earlier changes, so its first position is 0.
type coverage struct {
	call        *Call
	span        Span
	first, last int64
	written     bool // the client knows of the changes because it has made them
}

func coveragesOf(c *Call) (all []coverage) {
	add := func(keys Keys, v coverage) {
		v.call = c
		for _, v.span = range keys {
			all = append(all, v)
		}
	}
	switch w := c.Watch; {
	case w != nil && w.first != 0 && !w.Span.Etcd && (w.From == 0 || len(w.resets) > 0):
		add(c.Keys(), coverage{last: w.reached}) // the watch has delivered the contents
	case w != nil && w.first != 0:
		add(c.Keys(), coverage{first: w.first, last: w.reached})
	case c.Outcome != Answered:
	case c.Query != nil:
		add(c.Keys(), coverage{last: int64(c.instance)})
	case c.Update != nil:
		add(c.Keys(), coverage{first: int64(c.instance), last: int64(c.instance), written: true})
	default:
		revision := c.EtcdResult.Revision
		if r, isRange := c.Etcd.(mvcc.Range); isRange && r.Revision > 0 {
			revision = r.Revision
		}
		add(etcdKeys(mvcc.FootprintOf(c.Etcd).Reads), coverage{last: revision})
		if c.changedKeys() {
			add(Keys{{Etcd: true, Span: mvcc.Span{End: mvcc.NoEnd}}}, coverage{first: revision, last: revision, written: true})
		}
	}
	return all
}

// follows reports whether v is a read or a watch of all the keys of w.
func (v coverage) follows(w *Watch) bool {
	outer, inner := v.span, w.Span
	if v.written || outer.Etcd != inner.Etcd || !outer.Covers(inner.Key) {
		return false
	}
	return inner.End == "" || outer.End == mvcc.NoEnd || inner.End != mvcc.NoEnd && inner.End <= outer.End
}

// explainStart reports the changes between the client's previous read or watch and the start of the watch c.
func (e *explanation) explainStart(c *Call) {
	w := c.Watch
	var previous coverage
	for _, v := range e.coverages {
		if v.call.Client == c.Client && v.call.Number < c.Number && v.follows(w) && v.last >= previous.last {
			previous = v
		}
	}
	if previous.call == nil {
		return
	}
	missed := e.noteRecovered(c, c.Begin, e.changes(w, previous.last, w.first-1, math.MaxInt64))
	switch {
	case len(missed) == 0:
	case e.startsDeliberately(c, previous.call) || e.isRereading(c):
		c.addNote(c.Begin, "skipped %s since call %d", w.describe(missed), previous.call.Number)
	default:
		c.addMark(MissedEvents, previous.call,
			"The client never received %s. Call %d reached %s %d, but this watch starts at %d.",
			w.describe(missed), previous.call.Number, w.unit(), previous.last, w.first)
	}
}

// startsDeliberately reports whether the program appears to have chosen a start for the watch c that does not
// continue the call previous. It may run two watches at once, have stopped watching for a while, or have taken
// over from another client.
func (e *explanation) startsDeliberately(c, previous *Call) bool {
	concurrent := previous.Watch != nil && (previous.End == 0 || previous.End > c.Begin)
	if concurrent || c.Watch.Independent {
		return true
	}
	stopped := previous.Watch != nil && previous.Watch.ending == Closed
	if c.Watch.From == 0 {
		return stopped
	}
	return slices.ContainsFunc(e.coverages, func(v coverage) bool {
		if v.call.Client == c.Client || v.call.Begin > c.Begin || !v.follows(c.Watch) {
			return false
		}
		if v.call.Watch != nil {
			return stopped && v.last >= c.Watch.From-1
		}
		return v.last == c.Watch.From-1
	})
}

// isRereading reports whether the run ended while the client was trying to read the keys of the watch c again.
func (e *explanation) isRereading(c *Call) bool {
	last := e.latest[c.Client]
	return last.Watch == nil && !last.IsUpdate() && last.Outcome != Answered && last.Keys().Overlaps(c.Keys())
}

func (e *explanation) explainResets(c *Call) {
	for _, r := range c.Watch.resets {
		if skipped := e.changes(c.Watch, r.after, r.through, r.at); len(skipped) > 0 {
			c.addNote(r.at, "the reset skipped %s", c.Watch.describe(skipped))
		}
	}
}

// explainEnd reports the changes that the watch c had not delivered by its end. If the client has watched
// the keys again, explainStart reports those changes instead. They get no mark, because a correct program
// may give up after a cancellation, as the Lock method of package concurrency does.
func (e *explanation) explainEnd(c *Call) {
	w := c.Watch
	continues := func(v coverage) bool {
		return v.call.Client == c.Client && v.call.Number > c.Number && v.call.Watch != nil && v.follows(w)
	}
	if c.End != 0 && slices.ContainsFunc(e.coverages, continues) {
		return
	}
	end := cmp.Or(c.End, e.end)
	missed := e.noteRecovered(c, end, e.changes(w, w.reached, math.MaxInt64, end))
	if len(missed) > 0 {
		c.addNote(end, "had not received %s", w.describe(missed))
	}
}

// changes returns the changes that w selects between two positions, and that were made by the given time.
func (e *explanation) changes(w *Watch, after, through, by int64) (changes []change) {
	if !w.Span.Etcd {
		for i := after + 1; i <= min(through, int64(e.log.Last())) && e.log.times[i-1] <= by; i++ {
			changes = append(changes, e.log.nativeChanges(w.Span.Key, core.Instance(i))...)
		}
		return changes
	}
	for _, ch := range e.etcdChanges {
		filtered := ch.deleted && w.NoDelete || !ch.deleted && w.NoPut
		if ch.position > after && ch.position <= through && ch.at <= by && w.Span.Covers(ch.key) && !filtered {
			changes = append(changes, ch)
		}
	}
	return changes
}

// noteRecovered adds notes to the watch c for those of the missed changes that the client has learned of in
// another way. It returns the remaining changes.
func (e *explanation) noteRecovered(c *Call, at int64, missed []change) []change {
	for _, v := range e.coverages {
		if v.call.Client != c.Client || v.span.Etcd != c.Watch.Span.Etcd {
			continue
		}
		var recovered, remaining []change
		for _, ch := range missed {
			if v.first <= ch.position && ch.position <= v.last && v.span.Covers(ch.key) {
				recovered = append(recovered, ch)
			} else {
				remaining = append(remaining, ch)
			}
		}
		if len(recovered) > 0 {
			c.addNote(at, "no events for %s, but call %d saw the result", c.Watch.describe(recovered), v.call.Number)
		}
		missed = remaining
	}
	return missed
}

// describe formats changes, for example: revisions 4 to 6, 9 ("a", "b").
func (w *Watch) describe(changes []change) string {
	type run struct{ first, last int64 }
	var runs []run
	for _, ch := range changes {
		if n := len(runs); n > 0 && ch.position <= runs[n-1].last+1 {
			runs[n-1].last = ch.position
		} else {
			runs = append(runs, run{ch.position, ch.position})
		}
	}
	positions := join(runs, ", ", func(r run) string {
		if r.first == r.last {
			return fmt.Sprint(r.first)
		}
		return fmt.Sprint(r.first, " to ", r.last)
	})
	unit := w.unit()
	if runs[0].first != runs[len(runs)-1].last {
		unit += "s"
	}
	return fmt.Sprintf("%s %s (%s)", unit, shorten(positions), describeKeys(changes))
}

// describeKeys formats the first few keys of the changes.
func describeKeys(changes []change) string {
	const most = 3
	var keys []string
	for _, ch := range changes {
		keys = append(keys, argument(ch.key))
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	shown := min(len(keys), most)
	return join(keys[:shown], ", ", shorten) + optional(" and %d more", len(keys)-shown)
}
