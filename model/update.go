package model

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// apply executes a top-level update and returns the new state and the result. If the update fails,
// it returns s unchanged.
func apply(s state, functions command.Functions, u command.Update) (state, command.Result) {
	t := &transaction{base: s, writes: map[string]command.Option{}, functions: functions}
	r := t.execute(u)
	if r.Code != command.CodeOK {
		return s, r
	}
	return t.content(), r
}

// transaction holds the state of a top-level update during its execution, in two layers.
// DeletePrefix removes keys from base immediately. Writes to single keys are buffered in writes,
// where None marks a deletion, and are merged into base at the end. DeletePrefix and AssertRange
// see only base.
type transaction struct {
	base      state
	writes    map[string]command.Option
	functions command.Functions
	callBytes int // bytes read and written by user functions so far
}

func (t *transaction) content() state {
	s := t.base
	for _, key := range slices.Sorted(maps.Keys(t.writes)) {
		s = s.with(key, t.writes[key])
	}
	return s
}

func (t *transaction) get(key string) command.Option {
	if value, written := t.writes[key]; written {
		return value
	}
	return t.base.get(key)
}

func (t *transaction) execute(u command.Update) command.Result {
	switch u := u.(type) {
	case command.Set:
		t.writes[u.Key] = command.Some(u.Value)
	case command.Confirm:
		// Confirm does not rewrite an equal value, so a later DeletePrefix in the same transaction
		// still removes the key.
		if wanted := command.Some(u.Value); !same(t.get(u.Key), wanted) {
			t.writes[u.Key] = wanted
		}
	case command.Delete:
		if !t.get(u.Key).Some {
			return command.Failed(command.CodeNotFound, u.Key)
		}
		t.writes[u.Key] = command.None
	case command.DeletePrefix:
		return t.deletePrefix(u.Prefix)
	case command.TestAndSet:
		before := t.get(u.Key)
		if same(before, u.Expected) {
			t.writes[u.Key] = u.Wanted
		}
		return command.Result{Option: before}
	case command.Replace:
		before := t.get(u.Key)
		t.writes[u.Key] = u.Wanted
		return command.Result{Option: before}
	case command.Assert:
		return assertion(same(t.get(u.Key), u.Value), u.Key)
	case command.AssertExists:
		return assertion(t.get(u.Key).Some, u.Key)
	case command.AssertRange:
		actual := t.base.only(func(key string) bool { return strings.HasPrefix(key, u.Prefix) }).keys()
		return assertion(slices.Equal(actual, u.Keys), command.RangeMismatch(u.Keys, actual))
	case command.Sequence:
		for _, step := range u.Updates {
			if r := t.execute(step); r.Code != command.CodeOK {
				return r
			}
		}
	case command.UserFunction:
		return t.call(u)
	case command.Nop, command.EnableFeature, command.MVCCUpdate, command.RecordLoad:
		// These updates do not affect the native key space. Package revisions models the MVCC
		// store.
	default:
		panic(fmt.Sprintf("model: unknown update %T", u))
	}
	return command.Result{}
}

// same reports whether two optional values are equal. The model has its own implementation because
// it cannot detect bugs in code that it shares with the store.
func same(a, b command.Option) bool {
	return a.Some == b.Some && string(a.Bytes) == string(b.Bytes)
}

func assertion(holds bool, message string) command.Result {
	if holds {
		return command.Result{}
	}
	return command.Failed(command.CodeAssertionFailed, message)
}

func (t *transaction) deletePrefix(prefix string) command.Result {
	rest := t.base.only(func(key string) bool { return !strings.HasPrefix(key, prefix) })
	count := len(t.base) - len(rest)
	t.base = rest
	return command.Result{Count: count}
}

func (t *transaction) call(u command.UserFunction) (r command.Result) {
	fn := t.functions[u.Name]
	if fn == nil {
		return command.Failed(command.CodeBadInput, command.FunctionNotFound(u.Name))
	}
	defer func() {
		if p := recover(); p != nil {
			r = command.Failed(command.CodeUserFunctionFailure, panicText(p))
		}
		t.callBytes += len(r.Option.Bytes) + len(r.Message)
		if t.callBytes > command.MaxCallBytes {
			r = command.Failed(command.CodeBadInput, command.CallTooLarge(u.Name))
		}
	}()
	value, err := fn(functionTx{t}, clone(u.Arg))
	var failure *command.Error
	switch {
	case errors.As(err, &failure) && failure.Code != command.CodeOK:
		return command.Failed(failure.Code, failure.Message)
	case err != nil:
		return command.Failed(command.CodeUserFunctionFailure, err.Error())
	}
	return command.Result{Option: clone(value)}
}

// panicText returns the text of a panic value that is an error or a string. For any other value it
// returns a description of the type.
func panicText(p any) string {
	if err, ok := p.(error); ok {
		return fmt.Sprint(err)
	}
	if text, ok := p.(string); ok {
		return text
	}
	return fmt.Sprintf("panic of type %T", p)
}

// functionTx implements command.Tx.
type functionTx struct{ t *transaction }

// count charges one access to the transaction's byte budget, and aborts the user function with a
// panic if the budget is exceeded.
func (f functionTx) count(key string, value []byte) {
	f.t.callBytes += command.CallAccessBytes + len(key) + len(value)
	if f.t.callBytes > command.MaxCallBytes {
		panic("user function exceeded command.MaxCallBytes")
	}
}

func (f functionTx) Get(key string) command.Option {
	value := f.t.get(key)
	f.count(key, value.Bytes)
	return clone(value)
}

func (f functionTx) Set(key string, value []byte) {
	f.count(key, value)
	f.t.writes[key] = clone(command.Some(value))
}

func (f functionTx) Delete(key string) bool {
	f.count(key, nil)
	before := f.t.get(key)
	f.t.writes[key] = command.None
	return before.Some
}

func (f functionTx) Range(first, last command.Bound, limit int) []command.Entry {
	f.count(first.Key+last.Key, nil)
	found := entries(lowest(between(f.t.content(), first, last), limit))
	for _, e := range found {
		f.count(e.Key, e.Value)
	}
	return found
}

// clone copies a value so that a user function cannot modify the store's data.
func clone(o command.Option) command.Option {
	if !o.Some {
		return command.None
	}
	return command.Some([]byte(string(o.Bytes)))
}
