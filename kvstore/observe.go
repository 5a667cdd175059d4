package kvstore

import (
	"cmp"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Selection is one key, or all keys with a prefix.
type Selection struct {
	Key    string
	Prefix bool
}

// Contains reports whether key is selected.
func (s Selection) Contains(key string) bool {
	return key == s.Key || s.Prefix && strings.HasPrefix(key, s.Key)
}

// bounds returns the range of the selected keys that start with prefix. It returns false if no key
// can be in that range.
func (s Selection) bounds(prefix string) (first, last command.Bound, some bool) {
	if !s.Prefix {
		return command.Including(s.Key), command.Including(s.Key), strings.HasPrefix(s.Key, prefix)
	}
	if strings.HasPrefix(s.Key, prefix) {
		prefix = s.Key
	}
	first, last = command.PrefixBounds(prefix)
	return first, last, strings.HasPrefix(prefix, s.Key)
}

// Cause identifies the update that changed a key.
type Cause struct {
	Index  int            // position of the update in its batch, starting at 0
	Shared bool           // whether the batch has other updates
	User   string         // caller of the update, or command.Anonymous
	Update command.Update // the update without its command.UpdateAs
}

// EffectKind is the way in which an update changed a key.
type EffectKind uint8

// Values of EffectKind.
const (
	Created  EffectKind = iota // the key did not exist and was set
	Modified                   // the key existed and was set, possibly to the same value
	Deleted                    // the key existed and was deleted
)

// String returns "created", "modified" or "deleted".
func (k EffectKind) String() string { return [...]string{"created", "modified", "deleted"}[k] }

// Effect is the change of one key by an update.
type Effect struct {
	MVCC bool // whether the key belongs to the MVCC store
	Kind EffectKind
	Key  string
	// Before and After are the entry before and after the change, if Observer.Values is true. For a
	// native key, only their Value is set.
	Before, After mvcc.Entry
}

// Observer receives the changes that updates make to selected keys of both key spaces.
type Observer struct {
	Keys   Selection
	Values bool // whether to set Effect.Before and Effect.After
	// Effect is called during Apply for each change, in the order of execution. A prefix deletion
	// results in one call for each selected key that it deletes. An update that fails or is fenced
	// results in none. The arguments are valid only during the call, which must not use the store.
	// Returning false ends the observation.
	Effect func(Cause, Effect) bool
	// Deletion, if not nil, is called after an update for each key or range that the update has deleted,
	// even if no such key existed or is selected. Deletions by user functions are not reported.
	Deletion func(c Cause, inMVCC bool, s mvcc.Span)
}

// Observe reports the effects of all later instances to o, in place of any earlier observer. It is
// meant for a replay. A serving node must not use it, because an observed prefix deletion reads every
// selected key.
//
// The effects are taken from the writes that also fill the change feed and the MVCC history, but
// they are not buffered. None is lost, however large an update is and whatever is compacted.
func (s *Store) Observe(o Observer) { s.observation = &observation{Observer: o} }

// observation is the state of an Observer.
type observation struct {
	Observer
	cause Cause
	ended bool
}

// tap connects a mutable memtable to the observation of the update that is being executed. The zero
// value observes nothing.
type tap struct {
	*observation
	mvcc bool
}

// observeUpdate prepares the observation of the update at the given position of a batch.
func (s *Store) observeUpdate(position Cause, encoded []byte) {
	o := s.observation
	if s.txn.calls.missing != nil {
		// This update is executed on a state that no node had, and Apply is about to fail.
		o.ended = true
	}
	o.cause = position
	if u, err := command.Decode(encoded); err == nil {
		o.cause.User, o.cause.Update = command.Caller(u)
	}
	s.txn.mutable.tap = tap{observation: o}
	if s.mvcc != nil {
		s.mvcc.mutable.tap = tap{observation: o, mvcc: true}
	}
}

// reportDeletions calls Deletion for a step of an update with the given outcome.
func (o *observation) reportDeletions(step any, code command.Code, result *mvcc.Result) {
	// The native deletion of an absent key fails, but the client still relies on the key being gone.
	if _, isDelete := step.(command.Delete); code != command.CodeOK && (!isDelete || code != command.CodeNotFound) {
		return
	}
	switch s := step.(type) {
	case command.Delete:
		o.Deletion(o.cause, false, mvcc.Span{Key: s.Key})
	case command.Replace:
		if !s.Wanted.Some {
			o.Deletion(o.cause, false, mvcc.Span{Key: s.Key})
		}
	case command.DeletePrefix:
		end, _ := prefixEnd(s.Prefix)
		o.Deletion(o.cause, false, mvcc.Span{Key: s.Prefix, End: cmp.Or(end, mvcc.NoEnd)})
	case command.Sequence:
		for _, u := range s.Updates {
			o.reportDeletions(u, code, nil)
		}
	case command.MVCCUpdate:
		request, _ := mvcc.Decode(s.Request) // a request that has succeeded is well-formed
		o.reportDeletions(request, code, result)
	case mvcc.DeleteRange:
		o.Deletion(o.cause, true, s.Span)
	case mvcc.Txn:
		executed := s.Else
		if result.Succeeded {
			executed = s.Then
		}
		for i := range result.Results {
			o.reportDeletions(executed[i], code, &result.Results[i])
		}
	}
}

// selected returns the observed keys as they are stored in the memtable.
func (t tap) selected() Selection {
	keys := t.Keys
	if t.mvcc {
		keys.Key = mvcc.CurrentKey(keys.Key)
	}
	return keys
}

// observeWrite reports that key is about to be set to value or to be deleted.
func (m *mutableMemtable) observeWrite(key string, value []byte, deleted bool) {
	if m.tap.ended || !m.tap.selected().Contains(key) {
		return
	}
	previous, existed := m.find(key)
	switch {
	case deleted:
		m.report(Deleted, key, &previous, nil)
	case existed:
		m.report(Modified, key, &previous, value)
	default:
		m.report(Created, key, nil, value)
	}
}

// observeClear reports that all keys with the given prefix are about to be deleted.
func (m *mutableMemtable) observeClear(prefix string) {
	first, last, some := m.tap.selected().bounds(prefix)
	if m.tap.ended || !some {
		return
	}
	c := newCursor(m.base, &m.memtable)
	c.knownEmpty = &m.knownEmpty
	seekFirst(&c, first)
	m.fail(walkKeys(&c, last.AdmitsAsUpper, -1, func(key string) bool {
		previous := c.value()
		m.report(Deleted, key, &previous, nil)
		return !m.tap.ended
	}))
}

// report passes one effect to the observer. previous is nil if the key did not exist.
func (m *mutableMemtable) report(kind EffectKind, key string, previous *tree.Value, value []byte) {
	e := Effect{MVCC: m.tap.mvcc, Kind: kind, Key: key}
	if m.tap.Values {
		e.After.Value = value
		if previous != nil {
			e.Before.Value = m.read(previous)
		}
	}
	if e.MVCC {
		before, err := mvcc.ParseCurrent(key, e.Before.Value)
		m.fail(err)
		after, err := mvcc.ParseCurrent(key, e.After.Value)
		m.fail(err)
		e.Key = after.Key
		e.Before = before
		e.After = after
	}
	m.tap.ended = m.err != nil || !m.tap.Effect(m.tap.cause, e)
}

// EachSelected calls visit for the selected keys of one key space, in ascending order, until visit
// returns false. For a native key, only Key and Value of the entry are set. The value is valid only
// during the call. A disabled MVCC store has no keys.
func (v *View) EachSelected(keys Selection, inMVCC bool, visit func(mvcc.Entry) bool) error {
	selected := func(e mvcc.Entry) bool { return keys.Contains(e.Key) && visit(e) }
	if inMVCC {
		r := v.MVCC()
		if r == nil {
			return nil
		}
		err := mvcc.EachWithPrefix(r, keys.Key, selected)
		return cmp.Or(r.Err(), err)
	}
	first, last, _ := keys.bounds("")
	return v.AscendWhile(first, last, func(int) bool { return true }, func(key string, value []byte) bool {
		return selected(mvcc.Entry{Key: key, Value: value})
	})
}
