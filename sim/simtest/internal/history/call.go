package history

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A Call is one read, update or watch of a client. Exactly one of Update, Query, Etcd, Watch and Observation is set.
// Times are in nanoseconds since the start of the run.
type Call struct {
	Client   int    // number of the client, starting at 1
	Sequence int    // number of reads and updates that the client has begun, including this call
	User     string // user that the client authenticates as, or ""
	Stack    []uintptr
	Begin    int64
	End      int64  // 0 until the call has returned
	Node     string // node that responded, or "" if none did

	Update command.Update
	Query  command.Query
	Etcd   mvcc.Request
	Watch  *Watch
	// Observation is set only in the calls that NewObservation returns.
	Observation *Observation
	Local       bool // true for a read that may return stale data

	Outcome    Outcome
	Err        error
	Result     command.Result
	Response   command.QueryResult
	EtcdResult mvcc.Result
	// Notes lists the events of a watch, or of the lease of a grant.
	Notes []Note
	// LeaseEnd is set by Explain for a grant. It is the time at which the lease ended, or -1 if it did not.
	LeaseEnd int64
	// Repeats is set by Fold. It is the number of earlier identical calls that this call stands for in a report.
	// RepeatedSince is the time at which their loop began.
	Repeats       int
	RepeatedSince int64

	// The remaining fields are set by Analyze.
	Number int   // position among all calls, starting at 1
	Step   *Step // execution of an update, or nil if it was not executed
	Marks  []Mark
	// instance is the instance that executed the update, or the first whose state explains the read.
	instance core.Instance
}

// A Note describes one event in the life of a watch or a lease.
type Note struct {
	At   int64
	Text string
	// Routine is true for a change to a key, which a short report may omit.
	Routine bool
}

func (c *Call) addNote(at int64, format string, args ...any) {
	c.Notes = append(c.Notes, Note{At: at, Text: fmt.Sprintf(format, args...)})
}

func (c *Call) addRoutineNote(at int64, format string, args ...any) {
	c.Notes = append(c.Notes, Note{At: at, Text: fmt.Sprintf(format, args...), Routine: true})
}

// IsWatchOrLease reports whether the call is a watch, or a grant whose lease Explain has found.
func (c *Call) IsWatchOrLease() bool { return c.Watch != nil || c.LeaseEnd != 0 }

// An Observation is a response that this package cannot interpret, such as a snapshot or the key of a
// lock. Analyze treats it as a read, and leaves the comparison with each state to the program.
type Observation struct {
	// Describe returns the request and the response for a report.
	Describe func() string
	// HoldsAfter reports whether the state after instance i explains the response.
	HoldsAfter func(i core.Instance) bool
}

// NewObservation returns the record of a response that must be explained by a state between the times
// begin and end, or by any state before end if local is true.
func NewObservation(begin, end int64, local bool, o Observation) *Call {
	return &Call{Begin: begin, End: end, Local: local, Observation: &o, Outcome: Answered}
}

// Outcome is the result of a call as its client observes it.
type Outcome uint8

// The outcomes of a call.
const (
	Unknown  Outcome = iota // the call may or may not have been executed
	Answered                // the store has evaluated the call, and the client has the result
	Refused                 // the call was certainly not executed
	Streamed                // the call is a watch, which has no single result
)

// NewNativeCall returns the record of a call of the native client. It returns nil for calls that
// neither access plain keys nor change users.
func NewNativeCall(c client.Call) *Call {
	switch c.Update.(type) {
	case command.FeatureUpdate, command.RecordLoad:
		return nil
	default:
	}
	switch c.Query.(type) {
	case command.MVCCQuery, command.ListUsers, command.ListFeatures, command.ListLeaseOwners:
		return nil
	default:
	}
	call := &Call{Query: c.Query, Local: c.Local}
	if c.Update != nil {
		// The update is copied, because the program may reuse its buffers.
		var err error
		if call.Update, err = command.Decode(command.Encode(c.Update)); err != nil {
			return nil
		}
	}
	return call
}

// CompleteNative records the outcome of a call of the native client.
func (c *Call) CompleteNative(reply wire.Reply, err error) {
	c.Err = err
	var failure command.Error
	if reply.Err != nil {
		failure = *reply.Err
	}
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown), c.Update == nil && failure.Code == command.CodeUnknownFailure:
		c.Outcome = Unknown
	case err != nil && reply.Err == nil || refusal(failure.Code):
		c.Outcome = Refused
	case c.Update != nil:
		c.Outcome = Answered
		c.Result = command.Result{Code: failure.Code, Message: failure.Message, Option: cloneOption(reply.Option), Count: int(reply.Count)}
	default:
		c.Outcome = Answered
		c.Response = command.QueryResult{Code: failure.Code, Message: failure.Message, Found: reply.Found, Count: reply.Count, Value: bytes.Clone(reply.Bytes),
			Keys: slices.Clone(reply.Keys), Values: cloneEach(reply.Values, bytes.Clone), Options: cloneEach(reply.Options, cloneOption), Entries: cloneEach(reply.Entries, cloneEntry)}
	}
}

func cloneOption(o command.Option) command.Option {
	return command.Option{Some: o.Some, Bytes: bytes.Clone(o.Bytes)}
}

func cloneEntry(e command.Entry) command.Entry {
	return command.Entry{Key: e.Key, Value: bytes.Clone(e.Value)}
}

func cloneEach[T any](all []T, clone func(T) T) (copies []T) {
	for _, v := range all {
		copies = append(copies, clone(v))
	}
	return copies
}

// IsUpdate reports whether the call goes through the log.
func (c *Call) IsUpdate() bool { return c.Update != nil || c.Etcd != nil && !mvcc.ReadOnly(c.Etcd) }

// Is reports whether the encoded update from the log has the same request as the call.
func (c *Call) Is(encoded []byte) bool {
	u, err := command.Decode(encoded)
	if err != nil {
		return false
	}
	_, u = unwrap(u)
	var request mvcc.Request
	if envelope, isEtcd := u.(command.MVCCUpdate); isEtcd {
		request, _ = mvcc.Decode(envelope.Request)
	}
	return identity(u, request) == identity(c.Update, c.Etcd)
}

// Matches reports whether the step s has the same request as the call.
func (c *Call) Matches(s *Step) bool { return identity(s.Update, s.Etcd) == identity(c.Update, c.Etcd) }

// identity returns a string that is equal for a call and its update in the log.
func identity(u command.Update, etcd mvcc.Request) string {
	if grant, isGrant := etcd.(mvcc.Grant); isGrant {
		etcd = mvcc.Grant{ID: grant.ID} // the server adjusts the other fields
	}
	if etcd != nil {
		u = command.MVCCUpdate{Request: mvcc.Encode(etcd)}
	}
	return string(command.Encode(u))
}

// A Span is a range of keys in one of the two key spaces.
type Span struct {
	Etcd bool
	mvcc.Span
}

// Keys is a set of keys.
type Keys []Span

// Overlaps reports whether the two sets have a key in common.
func (k Keys) Overlaps(other Keys) bool {
	return slices.ContainsFunc(k, func(a Span) bool {
		return slices.ContainsFunc(other, func(b Span) bool { return a.Etcd == b.Etcd && (a.Covers(b.Key) || b.Covers(a.Key)) })
	})
}

// Keys returns the keys that the call may read or write.
func (c *Call) Keys() Keys {
	if c.Observation != nil {
		return nil
	}
	if c.Watch != nil {
		return Keys{c.Watch.Span}
	}
	if c.Query != nil {
		return nativeKeys(model.QueryKeys(c.Query))
	}
	return keysOf(c.Update, c.Etcd)
}

func keysOf(u command.Update, etcd mvcc.Request) Keys {
	if etcd == nil {
		return nativeKeys(model.UpdateKeys(u))
	}
	f := mvcc.FootprintOf(etcd)
	return etcdKeys(slices.Concat(f.Reads, f.Writes))
}

// writtenKeys is like Keys, but leaves out the keys that an etcd update only reads.
func (c *Call) writtenKeys() Keys {
	if c.Etcd == nil {
		return c.Keys()
	}
	return etcdKeys(mvcc.FootprintOf(c.Etcd).Writes)
}

func etcdKeys(spans []mvcc.Span) (keys Keys) {
	for _, s := range spans {
		keys = append(keys, Span{Etcd: true, Span: s})
	}
	return keys
}

// nativeKeys returns a set that includes the footprint, and possibly the excluded lower bounds of its ranges.
func nativeKeys(f model.Footprint) (keys Keys) {
	if f.All {
		return Keys{{Span: mvcc.Span{End: mvcc.NoEnd}}}
	}
	for _, key := range f.Keys {
		keys = append(keys, Span{Span: mvcc.Span{Key: key}})
	}
	for _, r := range f.Ranges {
		s := mvcc.Span{Key: r.First.Key, End: mvcc.NoEnd}
		if r.Last.Some {
			s.End = r.Last.Key
		}
		if r.Last.Some && r.Last.Inclusive {
			s.End += "\x00"
		}
		keys = append(keys, Span{Span: s})
	}
	return keys
}
