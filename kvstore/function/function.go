// Package function defines user functions with typed arguments and results. The same definition is
// used by the servers and by the clients that call the function. The package has no dependencies
// outside this module and the standard library.
//
//	var Add = function.New("add", func(tx function.Tx, n int) (int, error) {
//		sum, _, err := function.Get[int](tx, "sum")
//		if err != nil {
//			return 0, err
//		}
//		return sum + n, function.Set(tx, "sum", sum+n)
//	})
//
//	cli.Main(function.All(Add))     // in the server's main function
//	sum, err := Add.Call(ctx, c, 5) // in a client, where c is a *client.Client
//
// Arguments, results and stored values are encoded as JSON, so clients in other languages can call
// the functions too. Use []byte for data that may not be valid UTF-8.
//
// User functions must be deterministic. See docs/guides/user-functions.md for the rules, and use
// package functiontest to check them.
package function

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Tx is the transaction through which a user function reads and writes keys.
type Tx = command.Tx

// Func is a user function with an argument of type A and a result of type R. A client that only
// calls the function needs to set only Name.
type Func[A, R any] struct {
	Name string
	// Run implements the function and is executed on every node. If it returns an error or panics,
	// its writes are discarded.
	Run func(tx Tx, arg A) (R, error)
}

// New defines a user function. Once a cluster has executed the function, its behaviour under this
// name must never change, because nodes execute old calls again when they replay the log.
func New[A, R any](name string, run func(tx Tx, arg A) (R, error)) Func[A, R] {
	return Func[A, R]{Name: name, Run: run}
}

// Definition is implemented by every Func, regardless of its type parameters.
type Definition interface {
	// Register adds the function to the given set. It panics if the name is already registered.
	Register(command.Functions)
}

// All returns the set of user functions to compile into a server. It panics if two definitions have
// the same name.
func All(definitions ...Definition) command.Functions {
	functions := command.Functions{}
	for _, d := range definitions {
		d.Register(functions)
	}
	return functions
}

// The error messages of a user function are hashed and compared across nodes, so these texts must
// never change. They omit the underlying encoding/json error, whose text may differ between Go
// versions.
var (
	errArgument = errors.New("the argument is not JSON of the type that this function takes")
	errResult   = errors.New("the result can't be written as JSON")
)

// Register implements Definition. The registered function rejects a JSON argument that contains a
// field unknown to A.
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

// Caller sends user function calls to a cluster. It is implemented by *client.Client.
type Caller interface {
	UserFunction(ctx context.Context, name string, arg command.Option) (command.Option, error)
}

// Call executes the function on the cluster as one atomic update and returns its result. Errors
// from c are returned unchanged. After client.ErrUserFunction, nothing was changed. After
// client.ErrOutcomeUnknown, the call may or may not have taken effect.
func (f Func[A, R]) Call(ctx context.Context, c Caller, arg A) (result R, err error) {
	encoded, err := f.encode(arg)
	if err != nil {
		return result, err
	}
	response, err := c.UserFunction(ctx, f.Name, encoded)
	if err != nil {
		return result, err
	}
	if err := json.Unmarshal(response.Bytes, &result); err != nil {
		return result, fmt.Errorf("user function %q was executed, but its result is not a %T: %w", f.Name, result, err)
	}
	return result, nil
}

// With returns an update that calls the function with arg, for use as a step of a sequence or in a
// test. It panics if arg cannot be encoded as JSON.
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
		return command.None, fmt.Errorf("user function %q was not called: cannot encode its argument: %w", f.Name, err)
	}
	return command.Some(b), nil
}
