package history

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A Check describes an invariant at the moment that it failed.
type Check struct {
	Instance core.Instance // the check has read the state after this instance
	Keys     Keys          // keys that the check has read, in the order of reading
	Message  string        // text of the error that the check has returned, or ""
	Always   bool          // true if the check runs after every batch of updates
}

// An Excerpt is an update with those of its writes that concern a failure.
type Excerpt struct {
	Step   *Step
	Writes []Write
}

// Triggers returns the updates that have produced the state that a check has rejected, each with its writes
// of the keys that the check has read. It returns nil if none of these keys was ever written.
//
// The result holds several updates if they were in one batch, because no state exists between them. If the check
// does not run after every batch, any earlier update may have broken the invariant. The result is then the
// last batch that wrote a key that the message names or, failing that, any key that the check has read.
//
// Writes and updates are sorted by relevance, so that a report can omit the last ones.
func (l *Log) Triggers(check Check) []Excerpt {
	read := func(w Write) bool { return check.Keys.Overlaps(Keys{w.Span()}) }
	named := func(w Write) bool { return read(w) && names(check.Message, w.Key) }
	last := l.lastWriter(check.Instance, read)
	if !check.Always {
		last = cmp.Or(l.lastWriter(check.Instance, named), last)
	}
	if last == nil {
		return nil
	}
	byRelevance := func(a, b Write) int { return cmp.Compare(check.relevance(b), check.relevance(a)) }
	var triggers []Excerpt
	for _, s := range l.stepsAfter(last.Instance - 1) {
		if s.Instance > last.Instance {
			break
		}
		writes := slices.DeleteFunc(slices.Clone(s.Writes), func(w Write) bool { return !read(w) })
		if len(writes) > 0 {
			slices.SortStableFunc(writes, byRelevance)
			triggers = append(triggers, Excerpt{Step: s, Writes: writes})
		}
	}
	// Of equally relevant updates, the latest comes first, because the check has seen its values.
	slices.Reverse(triggers)
	slices.SortStableFunc(triggers, func(a, b Excerpt) int { return byRelevance(a.Writes[0], b.Writes[0]) })
	return triggers
}

// relevance estimates how likely it is that w has made the check fail. A higher result means more likely.
func (c Check) relevance(w Write) int {
	switch {
	case names(c.Message, w.Key):
		return 2
	case !w.Before.Equal(w.After):
		return 1
	default:
		return 0
	}
}

// names reports whether key occurs in message other than as a part of a longer key or word.
func names(message, key string) bool {
	for offset := 0; key != ""; offset++ {
		i := strings.Index(message[offset:], key)
		if i < 0 {
			break
		}
		offset += i
		if !endsInKey.MatchString(message[:offset]) && !startsInKey.MatchString(message[offset+len(key):]) {
			return true
		}
	}
	return false
}

var (
	startsInKey = regexp.MustCompile(`^[\w/-]`)
	endsInKey   = regexp.MustCompile(`[\w/-]$`)
)

// lastWriter returns the last step up to instance i that has a selected write, or nil.
func (l *Log) lastWriter(i core.Instance, selected func(Write) bool) *Step {
	for _, s := range slices.Backward(l.Steps()) {
		if s.Instance <= i && slices.ContainsFunc(s.Writes, selected) {
			return s
		}
	}
	return nil
}

// WasWritten reports whether any update up to instance i has written a key in the span.
func (l *Log) WasWritten(span Span, i core.Instance) bool {
	return l.lastWriter(i, func(w Write) bool { return Keys{span}.Overlaps(Keys{w.Span()}) }) != nil
}

// PreviousWrites returns the last earlier write of each key in the excerpts, grouped by update. It leaves out
// the writes that are in the excerpts themselves.
func (l *Log) PreviousWrites(excerpts []Excerpt) (previous []Excerpt) {
	for _, e := range excerpts {
		for _, w := range e.Writes {
			step, write := l.previousWrite(e.Step, w.Span())
			listed := func(other Excerpt) bool {
				return other.Step == step && slices.ContainsFunc(other.Writes, write.hasSameKey)
			}
			if step == nil || slices.ContainsFunc(excerpts, listed) {
				continue
			}
			if i := slices.IndexFunc(previous, func(p Excerpt) bool { return p.Step == step }); i >= 0 {
				previous[i].Writes = append(previous[i].Writes, write)
			} else {
				previous = append(previous, Excerpt{Step: step, Writes: []Write{write}})
			}
		}
	}
	return previous
}

func (w Write) hasSameKey(other Write) bool { return w.Span() == other.Span() }

// previousWrite returns the last write of a key before the step later. The step is nil if there is none.
func (l *Log) previousWrite(later *Step, key Span) (*Step, Write) {
	steps := l.Steps()
	for _, s := range slices.Backward(steps[:slices.Index(steps, later)]) {
		for _, w := range s.Writes {
			if w.Span() == key {
				return s, w
			}
		}
	}
	return nil, Write{}
}

// Origin describes an update that Analyze has not assigned to a call.
func (e Excerpt) Origin() string {
	if _, isExpiry := e.Step.Etcd.(mvcc.Expire); isExpiry {
		return fmt.Sprintf("the master, without a call: lease %x expired", e.Writes[0].LeaseBefore)
	}
	request := Call{Update: e.Step.Update, Etcd: e.Step.Etcd}
	return "no recorded call: " + request.String()
}
