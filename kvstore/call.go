package kvstore

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// keySpace is the state as the running update sees it: a txn.
type keySpace interface {
	find(key string) (v tree.Value, found bool)
	read(v *tree.Value) []byte
	set(key string, value []byte)
	remove(key string) bool
	ascend(first, last command.Bound, limit int, fn func(key string, v tree.Value) bool)
}

// calls runs the user functions of a txn.
type calls struct {
	functions command.Functions
	// checked says that the batch is of a version in which the master has checked that the functions
	// exist, and in which calls have a bound. Older batches must replay as they were executed.
	checked   bool
	bytesLeft int64                      // of command.MaxCallBytes, for the running update
	missing   *core.MissingFunctionError // the store can't go on
}

func (c *calls) beginInstance(v core.Value) {
	c.checked = v.Kind() != core.KindBatch && v.Kind() != core.KindBatch2
	c.missing = nil
}

// beginUpdate renews the bound. All calls of a sequence share it.
func (c *calls) beginUpdate() {
	c.bytesLeft = math.MaxInt64
	if c.checked {
		c.bytesLeft = command.MaxCallBytes
	}
}

// charge counts bytes against the bound, and reports whether it still holds.
func (c *calls) charge(bytes int) bool {
	c.bytesLeft -= int64(bytes)
	return c.bytesLeft >= 0
}

// execute executes a call. Past the bound it fails whatever the function gives back, which
// may have recovered from the panic that was to end it.
func (c *calls) execute(keys keySpace, u command.UserFunction) command.Result {
	fn := c.functions[u.Name]
	if fn == nil {
		if c.checked && c.missing == nil {
			c.missing = &core.MissingFunctionError{Function: u.Name}
		}
		return command.Failed(command.CodeBadInput, command.FunctionNotFound(u.Name))
	}
	result := runFunction(fn, &functionTx{keys, c}, u.Arg)
	if !c.charge(len(result.Option.Bytes) + len(result.Message)) {
		return command.Failed(command.CodeBadInput, command.CallTooLarge(u.Name))
	}
	return result
}

// runFunction is the one place below the hosts that recovers: the function is not ours, and a
// chosen update must not stop a node.
func runFunction(fn command.Function, tx *functionTx, arg command.Option) (result command.Result) {
	defer func() {
		*tx = functionTx{}
		if p := recover(); p != nil {
			result = command.Failed(command.CodeUserFunctionFailure, panicText(p))
		}
	}()
	answer, err := fn(tx, copyOption(arg))
	if err != nil {
		return failedCall(err)
	}
	return command.Result{Option: copyOption(answer)}
}

// copyBytes copies what passes between a function and the store, so that neither can change the
// other's. The copy is never nil and has no spare capacity, wherever a node held the original.
func copyBytes(b []byte) []byte { return append(make([]byte, 0, len(b)), b...) }

func copyOption(o command.Option) command.Option {
	if !o.Some {
		return command.None
	}
	return command.Some(copyBytes(o.Bytes))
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
type functionTx struct {
	keys  keySpace
	calls *calls
}

// access charges for one access to so many bytes before it is made. Past the bound it ends the function.
func (f *functionTx) access(bytes int) {
	if !f.calls.charge(command.CallAccessBytes + bytes) {
		panic("the call has read and written too much")
	}
}

// Get implements command.Tx.
func (f *functionTx) Get(key string) command.Option {
	v, found := f.keys.find(key)
	if !found {
		f.access(len(key))
		return command.None
	}
	f.access(len(key) + v.Len())
	return command.Some(copyBytes(f.keys.read(&v)))
}

// Set implements command.Tx.
func (f *functionTx) Set(key string, value []byte) {
	f.access(len(key) + len(value))
	f.keys.set(key, copyBytes(value))
}

// Delete implements command.Tx.
func (f *functionTx) Delete(key string) bool {
	f.access(len(key))
	return f.keys.remove(key)
}

// Range implements command.Tx. The walk ends at the bound by itself, so that no panic passes through it.
func (f *functionTx) Range(first, last command.Bound, limit int) (entries []command.Entry) {
	f.keys.ascend(first, last, limit, func(key string, v tree.Value) bool {
		within := f.calls.charge(command.CallAccessBytes + len(key) + v.Len())
		if within {
			entries = append(entries, command.Entry{Key: strings.Clone(key), Value: copyBytes(f.keys.read(&v))})
		}
		return within
	})
	f.access(len(first.Key) + len(last.Key))
	return entries
}
