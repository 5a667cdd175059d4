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

// Check told-once: what a watcher is told leads through the states of the sequential model, update by
// update, and its place never goes back. Between two batches nothing that it has may change.

// Effects is what each chosen update does to the model.
type Effects struct {
	ghost   *Ghost
	model   *model.Model
	content map[string]string // of the model
	// instances[i-1] has a difference for each update of instance i that was not refused.
	instances [][]difference
}

// difference has the new values of keys; none for a key that is gone.
type difference map[string]command.Option

// NewEffects follows what is chosen.
func NewEffects(g *Ghost) *Effects { return &Effects{ghost: g, model: model.New(config.Functions())} }

// Keys returns how many keys the model holds, as far as it has been needed.
func (e *Effects) Keys() int { return len(e.content) }

// of returns the differences of a chosen instance.
func (e *Effects) of(i core.Instance) []difference {
	for next := core.Instance(len(e.instances)) + 1; next <= i; next++ {
		var all []difference
		updates, _ := e.ghost.Value(next).Updates() // what doesn't decode changes nothing
		for _, encoded := range updates {
			if u, err := command.Decode(encoded); err == nil && e.model.Apply(u).Code == command.CodeOK {
				all = append(all, e.difference())
			}
		}
		e.instances = append(e.instances, all)
	}
	return e.instances[i-1]
}

// difference returns what has changed in the model since the last call.
func (e *Effects) difference() difference {
	d := difference{}
	now := make(map[string]string, len(e.content))
	for _, entry := range e.model.Entries() {
		old, had := e.content[entry.Key]
		if !had || old != string(entry.Value) {
			old, d[entry.Key] = string(entry.Value), command.Some(entry.Value)
		}
		now[entry.Key] = old
	}
	for key := range e.content { // into a map: any order
		if _, has := now[key]; !has {
			d[key] = command.None
		}
	}
	e.content = now
	return d
}

// Told judges the batches of one watcher.
type WatchChecker struct {
	effects *Effects
	prefix  string
	at      core.Instance     // its place
	want    map[string]string // what the prefix holds there
	got     map[string]string // what the batches make; nil before the first
	partial bool              // content has come only up to lastKey
	lastKey string
}

// NewWatchChecker judges a watcher that begins without a place.
func NewWatchChecker(e *Effects, prefix string) *WatchChecker {
	return &WatchChecker{effects: e, prefix: prefix, want: map[string]string{}}
}

// Batch judges the next batch. After a violation the Told is of no more use.
func (t *WatchChecker) Batch(b watch.Batch) *Violation {
	i := core.Instance(b.Place.Instance)
	isInstance := !b.Content && len(b.Changes) > 0
	switch {
	case i > t.effects.ghost.Prefix:
		return Violated("told-once", "is told of instance %d, and only instances through %d are chosen", i, t.effects.ghost.Prefix)
	case i < t.at || i == t.at && isInstance:
		return Violated("told-once", "is told of instance %d, and has been told everything through %d", i, t.at)
	case t.got == nil && !b.Reset:
		return Violated("told-once", "gets a first batch that is not marked as the beginning of the content")
	case isInstance:
		return FirstOf(t.skipTo(i-1, false), t.instance(i, b.Changes))
	}
	return FirstOf(t.skipTo(i, b.Reset), t.applyContent(b))
}

// passes moves to instance i, past instances of which the watcher was not told.
func (t *WatchChecker) skipTo(i core.Instance, reset bool) *Violation {
	for t.at < i {
		t.at++
		for _, d := range t.effects.of(t.at) {
			if t.follow(d) && !reset {
				return Violated("told-once", "is not told of instance %d, which changes its keys", t.at)
			}
		}
	}
	return nil
}

// follow applies a difference to the truth, and reports whether it concerns keys that the watcher has.
func (t *WatchChecker) follow(d difference) (concerns bool) {
	for key, value := range d { // each key is there once: any order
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

// instance wants the changes to lead through the state after each update.
func (t *WatchChecker) instance(i core.Instance, changes []watch.Change) *Violation {
	t.at = i
	differences := t.effects.of(i)
	if len(differences) == 0 {
		return Violated("told-once", "is told of %v %q at instance %d, which has no update that was not refused", changes[0].Kind, changes[0].Key, i)
	}
	for _, d := range differences {
		for t.follow(d); len(changes) > 0 && t.wrongKey() != nil; changes = changes[1:] {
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

// piece takes in content, or a bare place.
func (t *WatchChecker) applyContent(b watch.Batch) *Violation {
	if b.Reset {
		t.got = map[string]string{}
	}
	for _, c := range b.Changes {
		if _, had := t.got[c.Key]; had {
			return Violated("told-once", "gets the entry %q twice", c.Key)
		}
		t.applyChange(c)
		t.lastKey = c.Key
	}
	t.partial = b.Place.Partial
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

// wrongKey reports the lowest key in which what the watcher holds differs from the truth.
func (t *WatchChecker) wrongKey() *Violation {
	var wrong *string
	for _, side := range []map[string]string{t.want, t.got} {
		for key := range side { // the lowest counts: any order
			if valueIn(t.got, key, true) != valueIn(t.want, key, t.covers(key)) && (wrong == nil || key < *wrong) {
				wrong = new(key)
			}
		}
	}
	if wrong == nil {
		return nil
	}
	return Violated("told-once", "has %q as %.40v after instance %d, and the model as %.40v", *wrong, valueIn(t.got, *wrong, true), t.at, valueIn(t.want, *wrong, t.covers(*wrong)))
}

// valueOf is a key's value, or that it has none.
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
