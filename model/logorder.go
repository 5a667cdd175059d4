package model

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// ChosenLog provides the chosen values of instances 1 to Last, which define the order in which
// updates were executed. It must come from a source that is independent of the history being
// checked.
type ChosenLog struct {
	Last  core.Instance
	Value func(core.Instance) core.Value
}

// CheckLogOrder checks a history against the log in a single pass, using the instance recorded in
// each operation. It verifies that:
//
//   - every update was executed in its instance and had the recorded result,
//   - every query observed the state after its instance, and
//   - the order of the instances is consistent with real time.
//
// These conditions define a linearization, so an accepted history is linearizable. Unlike
// [Checker.Check], this method also verifies that the recorded instances are correct. Weak queries
// are exempt from the real-time condition. CheckLogOrder returns nil, or an error that describes
// the first contradiction.
func (c Checker) CheckLogOrder(history []Op, order ChosenLog) error {
	return c.newLogChecker(history, order).check()
}

// operation is an Op together with the log position that the check has found for it.
type operation struct {
	*Op
	encoded  string // encoding of the update, if any
	instance core.Instance
	step     int  // position within the instance, starting at 1
	placed   bool // whether the instance is known with certainty
	// changed is the latest instance, up to the operation's own, that executed an update of the
	// history.
	changed core.Instance
}

type logChecker struct {
	checker Checker
	order   ChosenLog
	ops     []*operation
	// at holds the operations with a known outcome, by instance. It is never iterated over.
	at map[core.Instance][]*operation
	// unknown holds the updates with an unknown outcome, keyed by their encoded form. It is never
	// iterated over.
	unknown  map[string][]*operation
	interest Footprint
	store    store
	fence    Fence
	changed  core.Instance // latest instance so far that executed an update of the history
}

func (c Checker) newLogChecker(history []Op, order ChosenLog) *logChecker {
	f := &logChecker{checker: c, order: order, at: map[core.Instance][]*operation{}, interest: historyFootprint(history)}
	for i := range history {
		f.add(&history[i])
	}
	return f
}

func (f *logChecker) check() error {
	if err := f.execute(); err != nil {
		return err
	}
	return checkRealTimeOrder(f.ops)
}

func (f *logChecker) add(op *Op) {
	if op.Refused || op.Query != nil && op.Unknown {
		return
	}
	// A Nop with an unknown outcome explains no result. It also cannot be distinguished from the Nops that others
	// have put into the log, so matching it to one of them could place it before its call.
	if _, isNop := op.Update.(command.Nop); isNop && op.Unknown {
		return
	}
	o := &operation{Op: op}
	if op.Update != nil {
		o.encoded = string(command.Encode(op.Update))
	}
	f.ops = append(f.ops, o)
	if !op.Unknown {
		o.instance = op.Instance
		o.placed = true
		f.at[op.Instance] = append(f.at[op.Instance], o)
		return
	}
	if f.unknown == nil {
		f.unknown = map[string][]*operation{}
	}
	f.unknown[o.encoded] = append(f.unknown[o.encoded], o)
}

// execute replays the log on the model and checks each operation at its instance.
func (f *logChecker) execute() error {
	if err := f.checkInstance(0, nil); err != nil {
		return err
	}
	for i := core.Instance(1); i <= f.order.Last; i++ {
		steps, err := f.steps(i)
		if err != nil {
			return err
		}
		if err := f.checkInstance(i, steps); err != nil {
			return err
		}
	}
	for _, o := range f.ops {
		if o.placed && o.instance > f.order.Last {
			return fmt.Errorf("history: %v reports instance %d, but only %d instances are chosen", o, o.instance, f.order.Last)
		}
	}
	return nil
}

// step is one update of a chosen value, together with its result in the model.
type step struct {
	encoded string
	result  command.Result
	taken   bool // whether an operation has been matched to this step
}

// steps executes the updates of instance i on the model. It skips updates whose keys no operation
// of the history accesses, because their effects are never observed.
func (f *logChecker) steps(i core.Instance) ([]step, error) {
	updates, err := f.fence.Executed(f.order.Value(i))
	if err != nil {
		return nil, fmt.Errorf("history: cannot decode the value of instance %d: %w", i, err)
	}
	var steps []step
	for _, encoded := range updates {
		u, err := command.Decode(encoded)
		if err != nil {
			return nil, fmt.Errorf("history: cannot decode an update in instance %d: %w", i, err)
		}
		if !mayOverlap(f.interest, UpdateKeys(u)) {
			continue
		}
		var r command.Result
		f.store, r = f.store.apply(f.checker.Functions, u)
		steps = append(steps, step{encoded: string(encoded), result: r})
	}
	return steps, nil
}

// checkInstance checks the operations recorded at instance i against the updates that the log
// executed in that instance. Any remaining log updates are matched to operations whose outcome is
// unknown.
func (f *logChecker) checkInstance(i core.Instance, steps []step) error {
	for _, o := range f.at[i] {
		if o.Query != nil {
			if want := f.store.query(o.Query); !QueryResultAgrees(o.Response, want) {
				return fmt.Errorf("a read of client %d does not match the state after instance %d\n"+
					"Actual: %v\nRequired: the model returns %v%s", o.Client, i, o, want, f.recentUpdates(o))
			}
			o.step = queryStep
			continue
		}
		k := slices.IndexFunc(steps, func(s step) bool {
			return !s.taken && s.encoded == o.encoded && ResultAgrees(o.Update, o.Result, s.result)
		})
		if k < 0 {
			return fmt.Errorf("client %d received a result, but its update was not executed in instance %d with that result\n"+
				"Actual: %v\nAccording to the log, %s%s", o.Client, i, o, describeOutcome(steps, o.encoded), f.recentUpdates(o))
		}
		steps[k].taken = true
		o.step = k + 1
		f.changed = i
	}
	for k := range steps {
		if found := f.unknown[steps[k].encoded]; !steps[k].taken && len(found) > 0 {
			o := earliestUnassigned(found)
			o.instance = i
			o.step = k + 1
			o.placed = len(found) == 1
			f.changed = i
		}
	}
	for _, o := range f.at[i] {
		o.changed = f.changed
	}
	return nil
}

// maxRecentUpdates is the number of updates that an error lists.
const maxRecentUpdates = 4

// recentUpdates returns a line for each of the last updates that were executed before o and may have changed
// its keys. An update that was executed wrongly often shows only in the result of a later operation.
func (f *logChecker) recentUpdates(o *operation) (text string) {
	keys := historyFootprint([]Op{*o.Op})
	var updates []*operation
	for _, other := range f.ops {
		_, isNop := other.Update.(command.Nop)
		if other.Update != nil && !isNop && other.step > 0 && mayOverlap(keys, UpdateKeys(other.Update)) {
			updates = append(updates, other)
		}
	}
	slices.SortStableFunc(updates, func(a, b *operation) int {
		return cmp.Or(cmp.Compare(a.instance, b.instance), cmp.Compare(a.step, b.step))
	})
	for _, u := range updates[max(0, len(updates)-maxRecentUpdates):] {
		text += fmt.Sprintf("\nEarlier, instance %d executed: %v", u.instance, u)
	}
	return text
}

// earliestUnassigned picks the operation to match to a log update when several identical operations
// qualify. It returns the earliest call that is still unmatched, because that call fits whenever
// any of them does. The choice is only a guess, which the linearizability search verifies.
func earliestUnassigned(equal []*operation) *operation {
	first := equal[0]
	for _, o := range equal {
		if o.step == 0 && (first.step > 0 || o.Call < first.Call) {
			first = o
		}
	}
	return first
}

func describeOutcome(steps []step, encoded string) string {
	text := "the instance does not contain the update"
	for _, s := range steps {
		if s.encoded == encoded {
			text = fmt.Sprintf("the model returns %v", s.result)
		}
	}
	return text
}

// checkRealTimeOrder verifies that the log order respects real time. If an operation was called
// after another one returned, it must have a later instance if it is an update, and the same or a
// later instance if it is a query.
//
// A query at a follower may observe instances that the master has not applied yet. A later query at
// the master has to observe only those of them that executed an update of the history.
func checkRealTimeOrder(ops []*operation) error {
	var begun, ended []*operation
	for _, o := range ops {
		if o.placed && !o.Weak {
			begun = append(begun, o)
			if !o.Unknown {
				ended = append(ended, o)
			}
		}
	}
	slices.SortStableFunc(begun, func(a, b *operation) int { return int(min(max(a.Call-b.Call, -1), 1)) })
	slices.SortStableFunc(ended, func(a, b *operation) int { return int(min(max(a.Return-b.Return, -1), 1)) })
	var newest, newestAtMaster *operation
	for _, o := range begun {
		for len(ended) > 0 && ended[0].Return < o.Call {
			if newest == nil || ended[0].instance > newest.instance {
				newest = ended[0]
			}
			if newestAtMaster == nil || ended[0].boundAtMaster() > newestAtMaster.boundAtMaster() {
				newestAtMaster = ended[0]
			}
			ended = ended[1:]
		}
		if newest == nil {
			continue
		}
		earlier, bound := newest, newest.instance
		if o.Query != nil && !o.AnyNode {
			earlier = newestAtMaster
			bound = earlier.boundAtMaster()
		}
		if o.instance < bound || o.instance == bound && o.Update != nil {
			return fmt.Errorf("an operation of client %d is at instance %d, but began after an operation at instance %d had returned\n"+
				"Earlier: %v\nLater: %v", o.Client, o.instance, earlier.instance, earlier, o)
		}
	}
	return nil
}

// boundAtMaster returns the instance that a query at the master must observe after o has returned.
func (o *operation) boundAtMaster() core.Instance {
	if o.AnyNode {
		return o.changed
	}
	return o.instance
}

// historyFootprint returns the union of the keys and ranges that the operations of a history read
// or write.
func historyFootprint(history []Op) Footprint {
	var all Footprint
	for i := range history {
		f := footprint(history[i])
		all.Keys = append(all.Keys, f.Keys...)
		all.Ranges = append(all.Ranges, f.Ranges...)
		all.All = all.All || f.All
	}
	slices.Sort(all.Keys)
	all.Keys = slices.Compact(all.Keys)
	return all
}

// mayOverlap reports whether two footprints may have a key in common. It also returns true if b has
// no keys, because such an update is cheap to execute and may appear in the history.
func mayOverlap(a, b Footprint) bool {
	if a.All || b.All || len(a.Ranges) > 0 || len(b.Keys)+len(b.Ranges) == 0 {
		return true
	}
	for _, key := range b.Keys {
		if _, found := slices.BinarySearch(a.Keys, key); found {
			return true
		}
	}
	for _, r := range b.Ranges {
		if slices.ContainsFunc(a.Keys, r.Covers) {
			return true
		}
	}
	return false
}
