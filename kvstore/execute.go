package kvstore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// execute executes an update or a step of a sequence. It doesn't return the previous value of a
// TestAndSet or Replace: steps don't need it, and run handles those at the top level.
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
		return t.callFunction(u)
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

// store stores the value, or removes the key for none.
func (t *txn) store(key string, wanted command.Option) {
	if wanted.Some {
		t.set(key, wanted.Bytes)
	} else {
		t.remove(key)
	}
}

// callFunction runs a user function. It is the one place below the hosts that recovers:
// the function is not ours, and a chosen update must not stop a node.
func (t *txn) callFunction(u command.UserFunction) (result command.Result) {
	fn := t.functions[u.Name]
	if fn == nil {
		return command.Failed(command.CodeBadInput, command.FunctionNotFound(u.Name))
	}
	tx := &functionTx{txn: t}
	defer func() {
		tx.txn = nil
		if p := recover(); p != nil {
			result = command.Failed(command.CodeUserFunctionFailure, panicText(p))
		}
	}()
	answer, err := fn(tx, u.Arg)
	if err != nil {
		return failedCall(err)
	}
	if answer.Some {
		answer.Bytes = append(make([]byte, 0, len(answer.Bytes)), answer.Bytes...)
	}
	return command.Result{Option: answer}
}

func failedCall(err error) command.Result {
	var failure *command.Error
	if errors.As(err, &failure) && failure.Code != command.CodeOK {
		return command.Failed(failure.Code, failure.Message)
	}
	return command.Failed(command.CodeUserFunctionFailure, err.Error())
}

// panicText describes a panic without addresses, since the text enters the apply chain and must
// be the same on every node.
func panicText(p any) string {
	switch p := p.(type) {
	case error:
		return fmt.Sprint(p) // its Error may panic in its turn
	case string:
		return p
	default:
		return fmt.Sprintf("panic of type %T", p)
	}
}

// functionTx is what a user function gets, until it returns.
type functionTx struct{ txn *txn }

// Get implements command.Tx.
func (f *functionTx) Get(key string) command.Option {
	v, found := f.txn.find(key)
	if !found {
		return command.None
	}
	return command.Some(f.txn.mutable.read(&v))
}

// Set implements command.Tx.
func (f *functionTx) Set(key string, value []byte) { f.txn.set(key, bytes.Clone(value)) }

// Delete implements command.Tx.
func (f *functionTx) Delete(key string) bool { return f.txn.remove(key) }

// Range implements command.Tx.
func (f *functionTx) Range(first, last command.Bound, limit int) []command.Entry {
	if limit == 0 {
		return nil
	}
	var entries []command.Entry
	mutable := &f.txn.mutable
	c := newCursor(mutable.base, &f.txn.writeSet, &mutable.memtable)
	seekFirst(&c, first)
	var failed error
	err := walkKeys(&c, last.AdmitsAsUpper, limit, readingVisitor(func(key string, value []byte) {
		entries = append(entries, command.Entry{Key: strings.Clone(key), Value: bytes.Clone(value)})
	}, &failed).boundTo(&c))
	if err = cmp.Or(err, failed); err != nil {
		mutable.fail(err)
	}
	return entries
}
