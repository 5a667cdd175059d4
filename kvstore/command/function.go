package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Function is a user function: Go code that every node runs as part of an update, at the same
// position in the log. It must be deterministic. Its behaviour, including its error messages, may
// depend only on arg and on the data read through tx.
//
// If the returned error is or wraps an *Error with a code other than CodeOK, the client receives
// that code and message. Any other error, or a panic, is reported as CodeUserFunctionFailure with a
// description of the error or panic. A call that exceeds MaxCallBytes fails with CodeBadInput,
// regardless of its result. In all of these cases the function's writes are discarded.
//
// Package kvstore/function adds typed arguments and results. See docs/guides/user-functions.md for
// the full rules.
type Function func(tx Tx, arg Option) (Option, error)

// Tx gives a Function access to the store. Reads observe the function's own writes and those of
// earlier steps in the enclosing sequence. Values are copied in both directions.
//
// A Tx is invalid once the function returns, and is not safe for concurrent use. If the update
// exceeds MaxCallBytes, the methods panic and the update fails.
type Tx interface {
	// Get returns the value of key, or None if the key does not exist.
	Get(key string) Option
	// Set stores value under key.
	Set(key string, value []byte)
	// Delete removes key and reports whether it existed.
	Delete(key string) bool
	// Range returns at most max entries between first and last, in ascending order. A negative max
	// means no limit.
	Range(first, last Bound, max int) []Entry
}

// Functions maps names to the user functions of a node. Nodes may have different sets of functions,
// but a function with a given name must behave identically on all nodes.
type Functions map[string]Function

// Register adds a function. It must be called before the node starts, and panics if the name is
// already registered.
func (f Functions) Register(name string, fn Function) {
	if _, taken := f[name]; taken {
		panic(fmt.Sprintf("command: user function %q registered twice", name))
	}
	f[name] = fn
}

// Names returns the names of the functions in ascending order.
func (f Functions) Names() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool { return f[name] == nil })
}

// Check returns an *Error if u calls a function that is not registered, and nil otherwise. Servers
// perform this check before checking for leadership.
func (f Functions) Check(u Update) error {
	for _, name := range Calls(u) {
		if f[name] == nil {
			return &Error{Code: CodeBadInput, Message: FunctionNotFound(name)}
		}
	}
	return nil
}

// Calls returns the names of the functions that u calls, including calls in nested sequences. The
// names are sorted and contain no duplicates.
func Calls(u Update) []string {
	names := appendCalls(nil, u)
	slices.Sort(names)
	return slices.Compact(names)
}

func appendCalls(names []string, u Update) []string {
	switch u := u.(type) {
	case UserFunction:
		names = append(names, u.Name)
	case Sequence:
		for _, step := range u.Updates {
			names = appendCalls(names, step)
		}
	case UpdateAs:
		names = appendCalls(names, u.Update)
	default:
	}
	return names
}

// callTextStart is the prefix of every CodeBadInput message about a user function call. It matches
// the OCaml Arakoon's message for an unknown function.
const callTextStart = "User function "

// AboutCall reports whether the message of a CodeBadInput error refers to a user function call that
// was rejected or exceeded its limit.
func AboutCall(text string) bool { return strings.HasPrefix(text, callTextStart) }

// FunctionNotFound returns the CodeBadInput message for a call to an unknown user function.
func FunctionNotFound(name string) string { return callTextStart + Quote(name) + " could not be found" }

// CallRefused returns the CodeBadInput message for a call that was rejected because other nodes
// could not execute it.
func CallRefused(name, why string) string {
	return callTextStart + Quote(name) + " was not called: " + why
}

// CallTooLarge returns the CodeBadInput message for a call that exceeds MaxCallBytes. The wording
// must not change, because nodes compare hashes of their results to detect divergence.
func CallTooLarge(name string) string {
	return fmt.Sprintf("%s%s read and wrote more than the %d bytes that one update may: nothing was changed, do the work in parts",
		callTextStart, Quote(name), MaxCallBytes)
}

// MayClose reports whether executing u may fail with a code that closes the client's connection
// (see Code.Closes). This is the case if u calls a user function, which can return any code.
func MayClose(u Update) bool {
	switch u := u.(type) {
	case UserFunction:
		return true
	case Sequence:
		return slices.ContainsFunc(u.Updates, MayClose)
	case UpdateAs:
		return MayClose(u.Update)
	default:
		return false
	}
}
