// Package history records the calls of clients and the log that the nodes execute, and compares the
// two. The comparison checks linearizability in both key spaces, and finds the calls that explain the
// failure of a program: stale reads, unknown outcomes, updates that ran twice and missed events.
//
// The reference is an in-memory store that executes the log. The simulator in package sim verifies
// that store against an independent model. This package verifies everything between the store and a
// client.
//
// Nothing in this package is safe for concurrent use.
//
// # Reading order
//
//	log.go       the values that the cluster has executed
//	call.go      one read, update or watch of a client
//	analysis.go  relating the calls to the log, and finding violations
//	marks.go     properties of a call that programs often fail to expect
//	format.go    calls as text
//	watch.go     the request and the progress of a watch
//	changes.go   the writes to each key, according to the reference store
//	missed.go    the changes that a watch has missed
//	lease.go     the life of a lease
//	fold.go      loops of identical calls
//	trigger.go   the updates after which an invariant has failed
package history

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
)

// Log holds the values that the cluster has executed. It replays them on the reference store when a
// state or a step is first needed.
type Log struct {
	values []core.Value // values[i-1] belongs to instance i
	times  []int64      // times[i-1] is when a node first applied instance i

	store    *kvstore.Store
	fence    model.Fence
	views    []*kvstore.View // views[i] is the state after instance i
	steps    []*Step
	revision int64 // revision of the etcd key space after the last step
	// writes holds the writes of the instance that is being replayed, by the position of the update in its batch.
	writes map[int][]Write
}

// A Step is one update in the log, with its result on the reference store.
type Step struct {
	Instance core.Instance
	At       int64          // time at which a node first applied the instance
	User     string         // user that sent the update, or "" if it is anonymous
	Update   command.Update // without the wrapper that names the user
	Result   command.Result
	// Etcd and EtcdResult are set instead of Result for an update of the etcd key space.
	Etcd       mvcc.Request
	EtcdResult mvcc.Result
	// Refused is true if the store rejected the update without evaluating it.
	Refused bool
	// Changed is true if the update wrote to a key space.
	Changed bool
	// Writes holds one element for each key that the update has set or deleted.
	Writes []Write

	revisionBefore int64 // revision of the etcd key space before the update
}

// NewLog returns an empty log for a cluster with the given user functions.
func NewLog(functions command.Functions) *Log {
	store := kvstore.New(kvstore.Options{Functions: functions})
	l := &Log{store: store, views: []*kvstore.View{store.View().(*kvstore.View)}, revision: 1, writes: map[int][]Write{}}
	store.Observe(kvstore.Observer{Keys: kvstore.Selection{Prefix: true}, Values: true, Effect: l.recordWrite})
	return l
}

func (l *Log) recordWrite(cause kvstore.Cause, e kvstore.Effect) bool {
	l.writes[cause.Index] = append(l.writes[cause.Index], newWrite(e))
	return true
}

// Append records that the instance after Last was first applied at the given time.
func (l *Log) Append(v core.Value, at int64) {
	l.values = append(l.values, bytes.Clone(v))
	l.times = append(l.times, at)
}

// Last returns the last instance that any node has applied.
func (l *Log) Last() core.Instance { return core.Instance(len(l.values)) }

// Value returns the value of instance i, which must be between 1 and Last.
func (l *Log) Value(i core.Instance) core.Value { return l.values[i-1] }

// AppliedAt returns the last instance that any node had applied at the given time.
func (l *Log) AppliedAt(at int64) core.Instance {
	n, _ := slices.BinarySearch(l.times, at+1)
	return core.Instance(n)
}

// View returns the state after instance i, which must not exceed Last.
func (l *Log) View(i core.Instance) *kvstore.View {
	l.replay()
	return l.views[i]
}

// Steps returns the executed updates in log order.
func (l *Log) Steps() []*Step {
	l.replay()
	return l.steps
}

// stepsAfter returns the steps of the instances after i.
func (l *Log) stepsAfter(i core.Instance) []*Step {
	steps := l.Steps()
	first, _ := slices.BinarySearchFunc(steps, i+1, func(s *Step, i core.Instance) int { return cmp.Compare(s.Instance, i) })
	return steps[first:]
}

func (l *Log) replay() {
	for i := l.store.Applied() + 1; i <= l.Last(); i++ {
		clear(l.writes)
		results, err := core.ApplyValue(l.store, i, l.Value(i), true)
		if err != nil {
			panic(err) // the store performs no I/O, and a node has applied the same value
		}
		updates, _ := l.fence.Executed(l.Value(i))
		for k, result := range results {
			if u, err := command.Decode(updates[k]); err == nil {
				l.steps = append(l.steps, l.newStep(i, u, result, l.writes[k]))
			}
		}
		l.views = append(l.views, l.store.View().(*kvstore.View))
	}
}

func (l *Log) newStep(i core.Instance, u command.Update, result any, writes []Write) *Step {
	s := &Step{Instance: i, At: l.times[i-1], Writes: mergeWrites(writes), revisionBefore: l.revision}
	s.User, s.Update = unwrap(u)
	if envelope, isEtcd := s.Update.(command.MVCCUpdate); isEtcd {
		var err error
		s.Etcd, _ = mvcc.Decode(envelope.Request)
		s.EtcdResult, err = kvstore.MVCCResultOf(result)
		s.Refused = err != nil || s.EtcdResult.Refusal != 0
		s.Changed = s.EtcdResult.Revision > l.revision
		l.revision = max(l.revision, s.EtcdResult.Revision)
		return s
	}
	s.Result = kvstore.ResultOf(result)
	s.Refused = refusal(s.Result.Code)
	s.Changed = s.Result.Code == command.CodeOK
	if swap, conditional := s.Update.(command.TestAndSet); conditional {
		old := s.Result.Option
		s.Changed = s.Changed && old.Some == swap.Expected.Some && bytes.Equal(old.Bytes, swap.Expected.Bytes)
	}
	return s
}

// fromClient reports whether s can be the execution of a call. The master's own updates, such as an
// automatic compaction, carry its ballot.
func (s *Step) fromClient() bool {
	envelope, _ := s.Update.(command.MVCCUpdate)
	return !s.Refused && envelope.Ballot == ""
}

func unwrap(u command.Update) (user string, bare command.Update) {
	if as, wrapped := u.(command.UpdateAs); wrapped {
		user, u = as.User, as.Update
	}
	if change, wrapped := u.(command.Authenticated); wrapped {
		return user, change.UserChange
	}
	return user, u
}

// refusal reports whether code means that a request of the native protocol was not evaluated.
func refusal(code command.Code) bool {
	switch code {
	case command.CodeNotMaster, command.CodeMaxConnections, command.CodeBadInput, command.CodeInconsistentRead, command.CodeDenied, command.CodeNotSupported:
		return true
	default:
		return false
	}
}
