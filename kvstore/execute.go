package kvstore

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// execute executes an update or one step of a sequence. It does not return the previous value for
// TestAndSet or Replace, because steps do not need it and txn.run handles these updates at the top
// level.
func (t *txn) execute(u command.Update) command.Result {
	switch u := u.(type) {
	case command.Set:
		t.set(u.Key, u.Value)
	case command.Delete:
		if !t.remove(u.Key) {
			return command.Failed(command.CodeNotFound, u.Key)
		}
	case command.DeletePrefix:
		count := t.deletePrefix(u.Prefix)
		return command.Result{Count: count}
	case command.Confirm:
		if !t.hasValue(u.Key, command.Some(u.Value)) {
			t.set(u.Key, u.Value)
		}
	case command.TestAndSet:
		t.testAndSet(u)
	case command.Replace:
		t.store(u.Key, u.Wanted)
	case command.Assert:
		if !t.hasValue(u.Key, u.Value) {
			return command.Failed(command.CodeAssertionFailed, u.Key)
		}
	case command.AssertExists:
		if !t.has(u.Key) {
			return command.Failed(command.CodeAssertionFailed, u.Key)
		}
	case command.AssertRange:
		return t.assertRange(u)
	case command.Sequence:
		return t.sequence(u)
	case command.UserFunction:
		return t.calls.execute(t, u)
	case command.Nop:
	default:
		panic(fmt.Sprintf("kvstore: unknown update %T", u))
	}
	return command.Result{}
}

func (t *txn) sequence(s command.Sequence) command.Result {
	for _, step := range s.Updates {
		if result := t.execute(step); result.Code != command.CodeOK {
			return result
		}
	}
	return command.Result{}
}

// testAndSet executes u and returns the key's previous value.
func (t *txn) testAndSet(u command.TestAndSet) (before tree.Value, some bool) {
	before, some = t.find(u.Key)
	if t.equal(&before, some, u.Expected) {
		t.store(u.Key, u.Wanted)
	}
	return before, some
}

// store sets key to wanted, or deletes key if wanted is None.
func (t *txn) store(key string, wanted command.Option) {
	if wanted.Some {
		t.set(key, wanted.Bytes)
	} else {
		t.remove(key)
	}
}
