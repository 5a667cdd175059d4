package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Function is a user function: Go code that runs inside the update, on every
// node, at the same place in the log. So it must depend on nothing but its
// argument and tx, and its errors' texts must be the same everywhere.
//
// An *Error is given to the client as it is; every other error, and a panic,
// becomes CodeUserFunctionFailure with its text. Whatever it did is undone then.
// Package kvstore/function gives arguments and results types; docs/guides/user-functions.md has the rules.
type Function func(tx Tx, arg Option) (Option, error)

// Tx is what a Function may do. It sees its own writes, and those of earlier
// steps of the sequence that called it. It is invalid once the function returns, and
// not safe for concurrent use. Values are copied both ways. Past MaxCallBytes its methods panic,
// and the update fails.
type Tx interface {
	// Get returns the value of key, None if it is absent.
	Get(key string) Option
	// Set stores value under key.
	Set(key string, value []byte)
	// Delete removes key and reports whether it was there.
	Delete(key string) bool
	// Range returns the entries within the bounds, ascending, max at most (max <
	// 0: all of them).
	Range(first, last Bound, max int) []Entry
}

// Functions are the user functions of a node, by name. Nodes may differ in which
// they have, never in what the function of a name does.
type Functions map[string]Function

// Register adds a function at build time. A name that is taken panics.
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

// Check gives the refusal of an update that calls an unregistered function, which a
// server sends before it looks for the master: *Error or nil.
func (f Functions) Check(u Update) error {
	for _, name := range Calls(u) {
		if f[name] == nil {
			return &Error{Code: CodeBadInput, Message: FunctionNotFound(name)}
		}
	}
	return nil
}

// Calls returns the names of the functions that u calls, at any depth: ascending, without repetitions.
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

// callTextStart begins every text of CodeBadInput that is about a call, as it does Arakoon's one.
const callTextStart = "User function "

// AboutCall reports whether the text of a CodeBadInput says that a call was refused or too large.
func AboutCall(text string) bool { return strings.HasPrefix(text, callTextStart) }

// FunctionNotFound is the text of CodeBadInput for an unknown user function.
func FunctionNotFound(name string) string { return callTextStart + Quote(name) + " could not be found" }

// CallRefused is the text of CodeBadInput for a call that other nodes could not execute.
func CallRefused(name, why string) string {
	return callTextStart + Quote(name) + " was not called: " + why
}

// CallTooLarge is the text of CodeBadInput for a call that goes past MaxCallBytes. It enters the apply
// chain, so its words must not change.
func CallTooLarge(name string) string {
	return fmt.Sprintf("%s%s read and wrote more than the %d bytes that one update may: nothing was changed, do the work in parts",
		callTextStart, Quote(name), MaxCallBytes)
}

// MayClose reports whether the result of u may have a code that closes the connection:
// what a user function fails with.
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
