package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// Revised is what the chosen values make of the model of the revised key space, in a cluster without
// users. It is checks revised-answers (results, with their revisions, are the model's) and
// revised-events (so is what watchers hear).
type MVCC struct {
	ghost     *Ghost
	model     *revisions.Model
	enabled   bool
	ballot    string         // the highest whose barrier has come since
	instances []mvccInstance // by instance
}

type mvccInstance struct {
	after *revisions.Model
	steps []mvccStep // that no client has claimed yet
}

type mvccStep struct {
	encoded string
	result  mvcc.Result
}

// NewMVCC follows what is chosen.
func NewMVCC(g *Ghost) *MVCC {
	return &MVCC{ghost: g, model: revisions.New(), instances: []mvccInstance{{after: revisions.New()}}}
}

// Enveloped returns the update that carries a request through the log.
func WrapMVCC(request mvcc.Request) command.Update {
	return command.MVCCUpdate{Request: mvcc.Encode(request)}
}

// Newest returns the model after all that is chosen.
func (r *MVCC) Newest() *revisions.Model {
	for i := core.Instance(len(r.instances)); i <= r.ghost.Prefix; i++ {
		var steps []mvccStep
		if b, isBarrier := r.ghost.Value(i).Barrier(); isBarrier && r.enabled {
			r.ballot = max(r.ballot, lessor.BallotBytes(b))
		}
		updates, _ := r.ghost.Value(i).Updates() // what doesn't decode changes nothing
		for _, encoded := range updates {
			if u, err := command.Decode(encoded); err == nil {
				steps = append(steps, r.apply(u)...)
			}
		}
		r.instances = append(r.instances, mvccInstance{r.model.Frozen(), steps})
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

// at returns an instance. One that isn't chosen is empty: other checks tell of a node that has got there.
func (r *MVCC) at(i core.Instance) *mvccInstance {
	r.Newest()
	if i > r.ghost.Prefix {
		return &mvccInstance{after: r.model.Frozen()}
	}
	return &r.instances[i]
}

// Executed judges the result that a client has heard for its update of instance i.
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
	return Violated("revised-answers", "%s gave %+v in instance %d, and in the model %+v", revisions.Words(request), got, i, others)
}

// Answered judges the answer to a query from the state after instance i.
func (r *MVCC) CheckQuery(i core.Instance, request mvcc.Request, got mvcc.Result) *Violation {
	if want := r.at(i).after.Apply(request); !revisions.Agree(got, want) {
		return Violated("revised-answers", "%s gave %+v after instance %d, and in the model %+v", revisions.Words(request), got, i, want)
	}
	return nil
}

// CheckFreshness judges a linearizable read of the state after instance i, which began when some node showed the state after seen.
func CheckFreshness(i, seen core.Instance) *Violation {
	if i < seen {
		return Violated("revised-answers", "a linearizable read sees the state after instance %d, and clients could see that after %d before it began", i, seen)
	}
	return nil
}

// Hears judges the next batch of a watcher.
func (r *MVCC) CheckBatch(told *revisions.Told, b mvcc.Batch) *Violation {
	if err := told.Hear(r.Newest(), b); err != nil {
		return Violated("revised-events", "a watcher of %q %v", told.Watcher.Span, err)
	}
	return nil
}

// Sleeps judges a watcher that has not been woken by the state after instance i.
func (r *MVCC) CheckIdle(i core.Instance, told revisions.Told) *Violation {
	now := r.at(i).after.Revision()
	if cursor := told.Watcher.Cursor; cursor < now && r.CheckBatch(&told, mvcc.Batch{Revision: now, Progress: now}) != nil {
		return Violated("revised-events", "a watcher of %q is not woken, though it has events above revision %d, up to %d", told.Watcher.Span, cursor, now)
	}
	return nil
}

// Fence is check fence-holds, which needs no model: each holder of a lock has a higher token than
// those before it, and no write of an earlier holder lies behind one of a later holder.
type Fence struct{ writes []fencedWrite }

type fencedWrite struct{ holder, token, revision int64 }

// Wrote judges a write that has passed the fence. Writes may be told in any order.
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
