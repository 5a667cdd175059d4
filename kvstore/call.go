package kvstore

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// keySpace is the interface through which a user function reads and writes keys, including the
// uncommitted writes of the current update. It is implemented by txn.
type keySpace interface {
	find(key string) (v tree.Value, found bool)
	read(v *tree.Value) []byte
	set(key string, value []byte)
	remove(key string) bool
	ascend(first, last command.Bound, limit int, fn func(key string, v tree.Value) bool)
}

// calls executes the user function calls of a transaction.
type calls struct {
	functions command.Functions
	// bytesLeft is the number of bytes that the user functions of the current update may still read
	// or write (see command.MaxCallBytes).
	bytesLeft int64
	// missing is the error for a call to a function that is not registered in this binary, or nil.
	// If it is set, the store must stop.
	missing *core.MissingFunctionError
}

// beginUpdate resets the byte budget. All calls within one sequence share the budget.
func (c *calls) beginUpdate() { c.bytesLeft = command.MaxCallBytes }

// charge subtracts bytes from the budget and reports whether the update is still within it.
func (c *calls) charge(bytes int) bool {
	c.bytesLeft -= int64(bytes)
	return c.bytesLeft >= 0
}

// execute calls a user function. A call that exceeds the byte budget is aborted by a panic. Because
// the function could recover from that panic, such a call fails regardless of what the function
// returns.
func (c *calls) execute(keys keySpace, u command.UserFunction) command.Result {
	fn := c.functions[u.Name]
	if fn == nil {
		if c.missing == nil {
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

// runFunction calls fn and converts a panic into a failed result. This is needed because fn is
// user code, and a chosen update must not crash the node.
func runFunction(fn command.Function, tx *functionTx, arg command.Option) (result command.Result) {
	defer func() {
		*tx = functionTx{}
		if p := recover(); p != nil {
			result = command.Failed(command.CodeUserFunctionFailure, panicText(p))
		}
	}()
	returned, err := fn(tx, copyOption(arg))
	if err != nil {
		return failedCall(err)
	}
	return command.Result{Option: copyOption(returned)}
}

// copyBytes copies data that passes between a user function and the store, so that neither can
// modify the other's memory. The copy is never nil and has no spare capacity, so it looks the same
// on every node regardless of where the original was stored.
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

// panicText describes a panic value. The text must be the same on every node, because nodes compare
// hashes of their results. A value other than an error or a string could contain memory addresses,
// so only its type is reported.
func panicText(p any) string {
	switch p := p.(type) {
	case error:
		return fmt.Sprint(p) // Sprint recovers if p.Error itself panics
	case string:
		return p
	default:
		return fmt.Sprintf("panic of type %T", p)
	}
}

// functionTx is the command.Tx that is passed to a user function. It is valid only until the
// function returns.
type functionTx struct {
	keys  keySpace
	calls *calls
}

// access charges the byte budget for one access of the given size. If the budget is exceeded, it
// panics to abort the user function.
func (f *functionTx) access(bytes int) {
	if !f.calls.charge(command.CallAccessBytes + bytes) {
		panic("user function exceeded the limit on bytes read and written")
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

// Range implements command.Tx. If the byte budget is exceeded, the scan stops normally before Range
// panics, so that the panic does not unwind through the iterator.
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
