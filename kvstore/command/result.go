package command

import (
	"bytes"
	"fmt"
	"slices"
)

// Option is an optional value. The zero Option is None.
type Option struct {
	Bytes []byte
	Some  bool
}

// None is the Option that holds no value.
var None = Option{}

// Some returns an Option that holds b.
func Some(b []byte) Option { return Option{Bytes: b, Some: true} }

// Equal reports whether o and p are both None or both hold the same bytes.
func (o Option) Equal(p Option) bool {
	return o.Some == p.Some && bytes.Equal(o.Bytes, p.Bytes)
}

// String returns the quoted value, or "none".
func (o Option) String() string {
	if !o.Some {
		return "none"
	}
	return fmt.Sprintf("%q", o.Bytes)
}

// Entry is a key-value pair.
type Entry struct {
	Key   string
	Value []byte
}

// Code is a return code of the Arakoon protocol.
type Code uint32

// These are the return codes of the Arakoon protocol.
const (
	CodeOK                  Code = 0x00
	CodeNoMagic             Code = 0x01 // the only error code that is sent without a message
	CodeNotMaster           Code = 0x04 // not executed; the message is usually the master's name, or "None"
	CodeNotFound            Code = 0x05 // the message is usually the key, or NotFoundText
	CodeWrongCluster        Code = 0x06 // defined by the protocol, but never sent
	CodeAssertionFailed     Code = 0x07 // the message is the key, or the expected and actual keys
	CodeReadOnly            Code = 0x08
	CodeOutsideInterval     Code = 0x09
	CodeGoingDown           Code = 0x10
	CodeNotSupported        Code = 0x20
	CodeNoLongerMaster      Code = 0x21 // the update may or may not have been applied
	CodeBadInput            Code = 0x26 // for example, an oversized update or an unknown user function
	CodeInconsistentRead    Code = 0x80
	CodeUserFunctionFailure Code = 0x81
	CodeUserHookNotFound    Code = 0x82
	// CodeDenied means that the user is not authorized. The message names the user and any missing
	// role. The OCaml Arakoon has no such code, so it is sent on the wire as CodeBadInput with a
	// marker in the message.
	CodeDenied         Code = 0x83
	CodeMaxConnections Code = 0xfe
	CodeUnknownFailure Code = 0xff
)

// Closes reports whether the server closes the connection after a response with this code. The
// server also closes it after responding to an unknown opcode with CodeNotFound, which Closes does
// not reflect.
func (c Code) Closes() bool {
	switch c {
	case CodeOK, CodeNotFound, CodeAssertionFailed, CodeNoLongerMaster, CodeBadInput, CodeInconsistentRead, CodeDenied:
		return false
	default:
		return true
	}
}

// These messages are defined by the Arakoon protocol and must not change.
const (
	NotFoundText       = "Not_found"       // sent with CodeNotFound in response to Get
	UnknownFailureText = "unknown failure" // default message for CodeUnknownFailure
)

// String returns the name of the code, as used in the protocol reference.
func (c Code) String() string {
	switch c {
	case CodeOK:
		return "ok"
	case CodeNoMagic:
		return "no magic"
	case CodeNotMaster:
		return "not master"
	case CodeNotFound:
		return "not found"
	case CodeWrongCluster:
		return "wrong cluster"
	case CodeAssertionFailed:
		return "assertion failed"
	case CodeReadOnly:
		return "read only"
	case CodeOutsideInterval:
		return "outside interval"
	case CodeGoingDown:
		return "going down"
	case CodeNotSupported:
		return "not supported"
	case CodeNoLongerMaster:
		return "no longer master"
	case CodeBadInput:
		return "bad input"
	case CodeInconsistentRead:
		return "inconsistent read"
	case CodeUserFunctionFailure:
		return "user function failure"
	case CodeUserHookNotFound:
		return "user hook not found"
	case CodeDenied:
		return "denied"
	case CodeMaxConnections:
		return "too many connections"
	case CodeUnknownFailure:
		return "unknown failure"
	default:
		return fmt.Sprintf("code %#02x", uint32(c))
	}
}

// Error is a protocol-level failure, consisting of a return code and a message. It is returned by
// Store.Validate, for example, and may be returned by user functions. Use errors.As to inspect the
// Code.
type Error struct {
	Code    Code
	Message string
}

// Error returns the name of the code, followed by the message.
func (e *Error) Error() string {
	if e.Message == "" {
		return e.Code.String()
	}
	return e.Code.String() + ": " + e.Message
}

// Errorf returns an *Error with the given code and a formatted message.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Result is the result of an update. The type of the update determines which fields are set. The
// other fields are zero.
type Result struct {
	Code    Code
	Message string // failure message, exactly as sent to the client
	// Option is the previous value for TestAndSet and Replace, and the return value for
	// UserFunction.
	Option Option
	Count  int // number of keys deleted by DeletePrefix
}

// Failed returns the Result of an update that failed with the given code and message.
func Failed(code Code, message string) Result { return Result{Code: code, Message: message} }

// Err returns the failure as an *Error, or nil if the update succeeded.
func (r Result) Err() error {
	if r.Code == CodeOK {
		return nil
	}
	return &Error{Code: r.Code, Message: r.Message}
}

// Equal reports whether r and s are indistinguishable to a client.
func (r Result) Equal(s Result) bool {
	return r.Code == s.Code && r.Message == s.Message && r.Option.Equal(s.Option) && r.Count == s.Count
}

// String returns a human-readable form of the result.
func (r Result) String() string {
	switch {
	case r.Code != CodeOK:
		return fmt.Sprintf("%v %q", r.Code, r.Message)
	case r.Option.Some:
		return "ok " + r.Option.String()
	case r.Count != 0:
		return fmt.Sprintf("ok %d", r.Count)
	default:
		return "ok"
	}
}

// QueryResult is the result of a query. The type of the query determines which fields are set. The
// other fields are zero. The slices may be shared with the store and must not be modified.
type QueryResult struct {
	Code    Code
	Message string   // failure message, exactly as sent to the client
	Found   bool     // set by Exists
	Count   int64    // set by KeyCount
	Value   []byte   // set by Get, ListUsers, ListLeaseOwners and MVCCQuery
	Values  [][]byte // set by MultiGet
	Options []Option // set by MultiGetOption
	Keys    []string // set by Range, PrefixKeys and ListFeatures
	Entries []Entry  // set by RangeEntries and RevRangeEntries
}

// Refused returns the QueryResult of a query that failed with the given code and message.
func Refused(code Code, message string) QueryResult { return QueryResult{Code: code, Message: message} }

// Err returns the failure as an *Error, or nil if the query succeeded.
func (a QueryResult) Err() error {
	if a.Code == CodeOK {
		return nil
	}
	return &Error{Code: a.Code, Message: a.Message}
}

// Equal reports whether a and b are indistinguishable to a client. Nil and empty slices are
// considered equal.
func (a QueryResult) Equal(b QueryResult) bool {
	return a.Code == b.Code && a.Message == b.Message && a.Found == b.Found && a.Count == b.Count &&
		bytes.Equal(a.Value, b.Value) &&
		slices.EqualFunc(a.Values, b.Values, bytes.Equal) &&
		slices.EqualFunc(a.Options, b.Options, Option.Equal) &&
		slices.Equal(a.Keys, b.Keys) &&
		slices.EqualFunc(a.Entries, b.Entries, func(x, y Entry) bool {
			return x.Key == y.Key && bytes.Equal(x.Value, y.Value)
		})
}

// String returns a human-readable form of the result.
func (a QueryResult) String() string {
	switch {
	case a.Code != CodeOK:
		return fmt.Sprintf("%v %q", a.Code, a.Message)
	case a.Value != nil:
		return fmt.Sprintf("ok %q", a.Value)
	case a.Values != nil:
		return fmt.Sprintf("ok %q", a.Values)
	case a.Options != nil:
		return fmt.Sprintf("ok %v", a.Options)
	case a.Keys != nil:
		return fmt.Sprintf("ok %q", a.Keys)
	case a.Entries != nil:
		return fmt.Sprintf("ok %q", a.Entries)
	default:
		return fmt.Sprintf("ok found=%v count=%d", a.Found, a.Count)
	}
}
