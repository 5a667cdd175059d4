package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// MVCC applies the chosen values to a reference model of the MVCC store, and implements two checks
// against that model. The revised-answers check compares the results of requests, including their
// revisions. The revised-events check compares watch events. Both assume a cluster without users.
type MVCC struct {
	ghost   *Ghost
	model   *revisions.Model
	enabled bool
	// ballot is the encoded ballot of the newest master that has committed its barrier entry since
	// the MVCC store was enabled. Updates that are tagged with a lower ballot have no effect.
	ballot    string
	instances []mvccInstance // indexed by instance
}

type mvccInstance struct {
	after *revisions.Model
	steps []mvccStep // results not yet matched with a client's response
}

type mvccStep struct {
	encoded string
	result  mvcc.Result
}

// NewMVCC returns a check that follows the values chosen in g.
func NewMVCC(g *Ghost) *MVCC {
	return &MVCC{ghost: g, model: revisions.New(), instances: []mvccInstance{{after: revisions.New()}}}
}

// WrapMVCC returns the update that carries an MVCC request in the log.
func WrapMVCC(request mvcc.Request) command.Update {
	return command.MVCCUpdate{Request: mvcc.Encode(request)}
}

// Newest applies any newly chosen values and returns the up-to-date model.
func (r *MVCC) Newest() *revisions.Model {
	for i := core.Instance(len(r.instances)); i <= r.ghost.Prefix; i++ {
		var steps []mvccStep
		if b, isBarrier := r.ghost.Value(i).Barrier(); isBarrier && r.enabled {
			r.ballot = max(r.ballot, lessor.BallotBytes(b))
		}
		updates := r.ghost.Executed(i)
		for _, encoded := range updates {
			if u, err := command.Decode(encoded); err == nil {
				steps = append(steps, r.apply(u)...)
			}
		}
		r.instances = append(r.instances, mvccInstance{r.model.Snapshot(), steps})
	}
	return r.model
}

func (r *MVCC) apply(u command.Update) []mvccStep {
	switch _, u := command.Caller(u); u := u.(type) {
	case command.EnableFeature:
		r.enabled = true
	case command.MVCCUpdate:
		if request, err := mvcc.Decode(u.Request); err == nil && r.enabled && (u.Ballot == "" || u.Ballot >= r.ballot) {
			return []mvccStep{{string(u.Request), r.model.Apply(request)}}
		}
	default:
	}
	return nil
}

// at returns the model's state and results for instance i. If i is not chosen, it returns the
// latest state without results, because other checks report nodes that apply unchosen instances.
func (r *MVCC) at(i core.Instance) *mvccInstance {
	r.Newest()
	if i > r.ghost.Prefix {
		return &mvccInstance{after: r.model.Snapshot()}
	}
	return &r.instances[i]
}

// CheckUpdate verifies the result that a client received for an update executed at instance i.
func (r *MVCC) CheckUpdate(i core.Instance, request mvcc.Request, got mvcc.Result) *Violation {
	instance := r.at(i)
	encoded := string(mvcc.Encode(request))
	var others []mvcc.Result
	for k, step := range instance.steps {
		if step.encoded == encoded && revisions.Agree(got, step.result) {
			instance.steps = slices.Delete(instance.steps, k, k+1)
			return nil
		} else if step.encoded == encoded {
			others = append(others, step.result)
		}
	}
	return Violated("revised-answers", "%s returned %+v at instance %d, but the model returned %+v", revisions.Format(request), got, i, others)
}

// CheckQuery verifies the result of a query that read the state after instance i.
func (r *MVCC) CheckQuery(i core.Instance, request mvcc.Request, got mvcc.Result) *Violation {
	if want := r.at(i).after.Apply(request); !revisions.Agree(got, want) {
		return Violated("revised-answers", "%s returned %+v after instance %d, but the model returned %+v", revisions.Format(request), got, i, want)
	}
	return nil
}

// CheckBatch verifies the next batch of events that a watcher receives, and advances the watcher's
// position.
func (r *MVCC) CheckBatch(told *revisions.WatchChecker, b mvcc.Batch) *Violation {
	if err := told.CheckBatch(r.Newest(), b); err != nil {
		return Violated("revised-events", "a watcher of %q %v", told.Watcher.Span, err)
	}
	return nil
}

// CheckIdle verifies that a watcher that has not been notified has no pending events in the state
// after instance i.
func (r *MVCC) CheckIdle(i core.Instance, told revisions.WatchChecker) *Violation {
	now := r.at(i).after.Revision()
	if cursor := told.Watcher.Cursor; cursor < now && r.CheckBatch(&told, mvcc.Batch{Revision: now, Progress: now}) != nil {
		return Violated("revised-events", "a watcher of %q was not notified of events after revision %d (current revision %d)", told.Watcher.Span, cursor, now)
	}
	return nil
}

// Fence implements the fence-holds check, which does not need the model. Each holder of a lock must
// have a higher fencing token than its predecessors, and no write by an earlier holder may follow a
// write by a later holder.
type Fence struct{ writes []fencedWrite }

type fencedWrite struct{ holder, token, revision int64 }

// Wrote records and checks a successful fenced write. Writes may be reported in any order.
func (f *Fence) Wrote(holder, token, revision int64) *Violation {
	w := fencedWrite{holder, token, revision}
	for _, other := range f.writes {
		first, second := other, w
		if w.revision < other.revision {
			first = w
			second = other
		}
		if first.holder != second.holder && first.token >= second.token {
			return Violated("fence-holds", "the holder of token %d wrote at revision %d, after the holder of token %d had written at revision %d",
				second.token, second.revision, first.token, first.revision)
		}
	}
	f.writes = append(f.writes, w)
	return nil
}
