// Package function gives user functions typed arguments and results. One definition serves the
// servers and their callers. It needs the standard library only.
//
//	var Add = function.New("add", func(tx function.Tx, n int) (int, error) {
//		sum, _, err := function.Get[int](tx, "sum")
//		if err != nil {
//			return 0, err
//		}
//		return sum + n, function.Set(tx, "sum", sum+n)
//	})
//
//	cli.Main(function.All(Add))     // the servers' main
//	sum, err := Add.Call(ctx, c, 5) // a caller; c is a *client.Client
//
// Arguments, results and stored values are JSON, so clients in other languages can call them too. Use
// []byte for what may not be UTF-8. docs/guides/user-functions.md has the rules that a function must keep, and
// package functiontest checks them.
package function

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Tx is what a function reads and writes through.
type Tx = command.Tx

// Func is a user function with an argument of type A and a result of type R. A caller needs only Name.
type Func[A, R any] struct {
	Name string
	// Run is executed by every node. If it returns an error or panics, nothing is changed.
	Run func(tx Tx, arg A) (R, error)
}

// New defines a function. Once nodes have executed it, what it does under this name must never change.
func New[A, R any](name string, run func(tx Tx, arg A) (R, error)) Func[A, R] {
	return Func[A, R]{Name: name, Run: run}
}

// Definition is a Func of any types.
type Definition interface {
	// Register adds it to the functions of a build. A name that is taken panics.
	Register(command.Functions)
}

// All returns the functions of a build. Two of one name panic.
func All(definitions ...Definition) command.Functions {
	functions := command.Functions{}
	for _, d := range definitions {
		d.Register(functions)
	}
	return functions
}

// The texts of a function's errors must be the same on all nodes. Those of package json may differ
// between versions of Go, so they are left out.
var (
	errArgument = errors.New("the argument is not JSON of the type that this function takes")
	errResult   = errors.New("the result can't be written as JSON")
)

// Register implements Definition. A call whose argument has a field that A lacks fails.
func (f Func[A, R]) Register(functions command.Functions) {
	functions.Register(f.Name, func(tx Tx, encoded command.Option) (command.Option, error) {
		var arg A
		if encoded.Some && !decodeStrictly(encoded.Bytes, &arg) {
			return command.None, errArgument
		}
		result, err := f.Run(tx, arg)
		if err != nil {
			return command.None, err
		}
		b, err := json.Marshal(result)
		if err != nil {
			return command.None, errResult
		}
		return command.Some(b), nil
	})
}

func decodeStrictly(b []byte, into any) bool {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return json.Valid(b) && d.Decode(into) == nil
}

// Caller is a client of a cluster: *client.Client.
type Caller interface {
	UserFunction(ctx context.Context, name string, arg command.Option) (command.Option, error)
}

// Call lets the cluster execute the function, as one update. The client's errors are returned as they are:
// after client.ErrUserFunction nothing was changed, after client.ErrOutcomeUnknown nobody knows.
func (f Func[A, R]) Call(ctx context.Context, c Caller, arg A) (result R, err error) {
	encoded, err := f.encode(arg)
	if err != nil {
		return result, err
	}
	answer, err := c.UserFunction(ctx, f.Name, encoded)
	if err != nil {
		return result, err
	}
	if err := json.Unmarshal(answer.Bytes, &result); err != nil {
		return result, fmt.Errorf("user function %q was executed, but its result is not a %T: %w", f.Name, result, err)
	}
	return result, nil
}

// With returns a call as data, for a step of a sequence or for a test. It panics if arg can't be
// written as JSON.
func (f Func[A, R]) With(arg A) command.UserFunction {
	encoded, err := f.encode(arg)
	if err != nil {
		panic(err)
	}
	return command.UserFunction{Name: f.Name, Arg: encoded}
}

func (f Func[A, R]) encode(arg A) (command.Option, error) {
	b, err := json.Marshal(arg)
	if err != nil {
		return command.None, fmt.Errorf("user function %q was not called: its argument: %w", f.Name, err)
	}
	return command.Some(b), nil
}
