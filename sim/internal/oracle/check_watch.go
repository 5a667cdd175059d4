package oracle

import (
	"maps"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file implements the told-once check. The changes that a watcher receives must reproduce the
// states of the sequential model, update by update, and its position must never move backwards. No
// change to the watched keys may be skipped between two batches.

// Effects computes the changes that each chosen update makes to the sequential model.
type Effects struct {
	log     *ChosenLog
	model   *model.Model
	content map[string]string // current keys and values of the model
	// instances[i-1] holds the changed keys of each successful update in log instance i.
	instances [][]difference
}

// difference maps each key that an update changed to its new value, or to None if the key was
// deleted.
type difference map[string]command.Option

// NewEffects returns an Effects that follows the values chosen in g.
func NewEffects(g *ChosenLog) *Effects { return &Effects{log: g, model: model.New(config.Functions())} }

// Keys returns the number of keys in the model. The model is advanced lazily, so it can lag behind
// the chosen prefix.
func (e *Effects) Keys() int { return len(e.content) }

// of returns the changed keys of each successful update in instance i, which must be chosen.
func (e *Effects) of(i core.Instance) []difference {
	for next := core.Instance(len(e.instances)) + 1; next <= i; next++ {
		var all []difference
		updates := e.log.Executed(next)
		for _, encoded := range updates {
			if u, err := command.Decode(encoded); err == nil && e.model.Apply(u).Code == command.CodeOK {
				all = append(all, e.difference())
			}
		}
		e.instances = append(e.instances, all)
	}
	return e.instances[i-1]
}

// difference returns the changes to the model since the previous call.
func (e *Effects) difference() difference {
	d := difference{}
	now := make(map[string]string, len(e.content))
	for _, entry := range e.model.Entries() {
		old, had := e.content[entry.Key]
		if !had || old != string(entry.Value) {
			old = string(entry.Value)
			d[entry.Key] = command.Some(entry.Value)
		}
		now[entry.Key] = old
	}
	for key := range e.content { // iteration order does not affect the result
		if _, has := now[key]; !has {
			d[key] = command.None
		}
	}
	e.content = now
	return d
}

// WatchChecker verifies the batches that one watcher receives.
type WatchChecker struct {
	effects *Effects
	prefix  string
	at      core.Instance     // log instance that the watcher has reached
	want    map[string]string // expected keys and values under the watched prefix
	got     map[string]string // keys and values received so far, or nil before the first batch
	// partial is true while the watcher is still loading the initial contents and has only received
	// the keys up to lastKey.
	partial bool
	lastKey string
}

// NewWatchChecker returns a checker for a watcher of prefix that starts without a resume token.
func NewWatchChecker(e *Effects, prefix string) *WatchChecker {
	return &WatchChecker{effects: e, prefix: prefix, want: map[string]string{}}
}

// Batch verifies the next batch. The checker must not be used again after it returns a violation.
func (t *WatchChecker) Batch(b watch.Batch) *Violation {
	i := core.Instance(b.ResumeToken.Instance)
	isInstance := !b.Content && len(b.Changes) > 0
	switch {
	case i > t.effects.log.Prefix:
		return Violated("told-once", "received instance %d, but only instances through %d are chosen",
			i, t.effects.log.Prefix)
	case i < t.at || i == t.at && isInstance:
		return Violated("told-once", "received instance %d, but had already received all instances through %d", i, t.at)
	case t.got == nil && !b.Reset:
		return Violated("told-once", "received a first batch that is not marked as a reset")
	case isInstance:
		return FirstOf(t.skipTo(i-1, false), t.instance(i, b.Changes))
	}
	return FirstOf(t.skipTo(i, b.Reset), t.applyContent(b))
}

// skipTo advances to instance i over instances for which the watcher received no batch. Unless
// reset is true, these instances must not change any key that the watcher has loaded.
func (t *WatchChecker) skipTo(i core.Instance, reset bool) *Violation {
	for t.at < i {
		t.at++
		for _, d := range t.effects.of(t.at) {
			if t.follow(d) && !reset {
				return Violated("told-once", "did not receive instance %d, which changes watched keys, "+
					"although it has advanced through instance %d without a reset", t.at, i)
			}
		}
	}
	return nil
}

// follow applies d to the expected contents and reports whether it changes a key in the range that
// the watcher has loaded.
func (t *WatchChecker) follow(d difference) (concerns bool) {
	for key, value := range d { // iteration order does not affect the result
		if !strings.HasPrefix(key, t.prefix) {
			continue
		}
		t.want[key] = string(value.Bytes)
		if !value.Some {
			delete(t.want, key)
		}
		concerns = concerns || t.covers(key)
	}
	return concerns
}

func (t *WatchChecker) covers(key string) bool { return !t.partial || key <= t.lastKey }

// instance verifies the changes that the watcher received for log instance i. Applied in order,
// they must reproduce the expected state after each update of that instance.
func (t *WatchChecker) instance(i core.Instance, changes []watch.Change) *Violation {
	t.at = i
	differences := t.effects.of(i)
	if len(differences) == 0 {
		return Violated("told-once", "received %v %q at instance %d, which has no successful update", changes[0].Kind, changes[0].Key, i)
	}
	for _, d := range differences {
		t.follow(d)
		for ; len(changes) > 0 && t.wrongKey() != nil; changes = changes[1:] {
			t.applyChange(changes[0])
		}
		if v := t.wrongKey(); v != nil {
			return v
		}
	}
	for _, c := range changes {
		t.applyChange(c)
	}
	return t.wrongKey()
}

// applyContent applies and verifies a batch that carries initial contents or only a resume token.
func (t *WatchChecker) applyContent(b watch.Batch) *Violation {
	if b.Reset {
		t.got = map[string]string{}
	}
	for _, c := range b.Changes {
		if _, had := t.got[c.Key]; had {
			return Violated("told-once", "received the entry %q twice", c.Key)
		}
		t.applyChange(c)
		t.lastKey = c.Key
	}
	t.partial = b.ResumeToken.Partial
	return t.wrongKey()
}

func (t *WatchChecker) applyChange(c watch.Change) {
	switch c.Kind {
	case watch.Set:
		t.got[c.Key] = string(c.Value)
	case watch.Delete:
		delete(t.got, c.Key)
	case watch.DeletePrefix:
		maps.DeleteFunc(t.got, func(key, _ string) bool { return strings.HasPrefix(key, c.Key) })
	}
}

// wrongKey returns a violation for the lowest key whose value at the watcher differs from the
// model, or nil if all keys match.
func (t *WatchChecker) wrongKey() *Violation {
	var wrong *string
	for _, side := range []map[string]string{t.want, t.got} {
		for key := range side { // iteration order does not affect the minimum
			if valueIn(t.got, key, true) != valueIn(t.want, key, t.covers(key)) && (wrong == nil || key < *wrong) {
				wrong = new(key)
			}
		}
	}
	if wrong == nil {
		return nil
	}
	return Violated("told-once", "has %q = %.40v after instance %d, but the model has %.40v", *wrong, valueIn(t.got, *wrong, true), t.at, valueIn(t.want, *wrong, t.covers(*wrong)))
}

// valueOf is an optional value, formatted for violation messages.
type valueOf struct {
	some  bool
	value string
}

func (v valueOf) String() string {
	if !v.some {
		return "absent"
	}
	return command.Quote(v.value)
}

func valueIn(m map[string]string, key string, counts bool) valueOf {
	if value, some := m[key]; some && counts {
		return valueOf{true, value}
	}
	return valueOf{}
}
