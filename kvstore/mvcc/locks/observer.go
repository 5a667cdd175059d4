package locks

import (
	"math"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Observer is the state machine of an Observe call. It reports each new leader of an election, and
// each change of the leader's value. As in etcd, it can miss a leader whose term ends before the
// Observer has noticed the end of the previous term.
type Observer struct {
	// Events is the watcher for the changes that concern the Observer: those of the leader's key, or
	// those of the queue while there is no leader. Its Span is empty if Next must look up the leader.
	Events mvcc.Watcher

	queue    mvcc.Span
	reported mvcc.Entry // the last leader, without its value
}

// Observation is the result of Observer.Next.
type Observation struct {
	Leader   mvcc.Entry // its Version is 0 if there is nothing to report
	Revision int64
	More     bool // if set, call Next again without waiting for a change in Events.Span
}

// NewObserver returns an Observer for the named election.
func NewObserver(name string) Observer { return Observer{queue: Queue(name)} }

// Access returns a request that needs the same roles as the call.
func (o Observer) Access() mvcc.Request { return Leader(o.queue) }

// Next returns the next state of the Observer and at most one change. It does not modify o, so that
// a call that meter has stopped can be repeated. r must not be older than in the previous call.
func (o Observer) Next(r mvcc.Reader, meter mvcc.Meter) (Observer, Observation, error) {
	if o.Events.Span.Key == "" {
		return o.lookUp(r, meter)
	}
	// One change wakes all observers, so each must have its memory before it loads the value.
	var held int64
	fits := func(bytes int64) bool {
		more := bytes - held
		held = bytes
		return meter.Hold(0, int(more))
	}
	batch, err := o.Events.NextWithin(r, 1, mvcc.Budget{Work: meter.Work, Fits: fits})
	if err != nil {
		return o, Observation{}, err
	}
	if batch.Needs > 0 {
		return o, Observation{}, mvcc.ErrTooMuchWork
	}
	if batch.Compacted != 0 {
		return o.lookUp(r, meter)
	}
	if len(batch.Events) == 0 {
		return o, Observation{More: batch.More}, nil
	}
	// The batch holds one revision. If that creates several keys, the smallest is the leader.
	event := batch.Events[0]
	for _, other := range batch.Events {
		if other.Entry.Key < event.Entry.Key {
			event = other
		}
	}
	if event.Deleted {
		return o.lookUp(r, meter)
	}
	return o.follow(event.Entry, event.Entry.ModRevision)
}

func (o Observer) lookUp(r mvcc.Reader, meter mvcc.Meter) (Observer, Observation, error) {
	result := mvcc.QueryMetered(r, Leader(o.queue), math.MaxInt32, meter)
	if result.Refusal != 0 {
		return o, Observation{}, result.Refusal
	}
	if len(result.Entries) == 0 {
		o.Events = mvcc.Watcher{Span: o.queue, NoDelete: true, Cursor: result.Revision}
		return o, Observation{More: true}, nil
	}
	return o.follow(result.Entries[0], result.Revision)
}

func (o Observer) follow(leader mvcc.Entry, revision int64) (Observer, Observation, error) {
	o.Events = mvcc.Watcher{Span: mvcc.Span{Key: leader.Key}, Cursor: revision}
	if leader.Key == o.reported.Key && leader.ModRevision == o.reported.ModRevision {
		return o, Observation{More: true}, nil
	}
	o.reported = leader
	o.reported.Value = nil
	return o, Observation{Leader: leader, Revision: revision, More: true}, nil
}
