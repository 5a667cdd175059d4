package oracle

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// MVCC applies the chosen values to a reference model of the MVCC store, and implements two checks
// against that model. The mvcc-responses check compares the results of requests, including their
// revisions. The mvcc-events check compares watch events. The first check
// also compares the decisions to deny a request.
type MVCC struct {
	// CompactedByMaster is the highest revision at which a master has compacted of its own accord.
	CompactedByMaster int64

	log     *ChosenLog
	model   *revisions.Model
	users   *model.Model // receives only the changes to users
	enabled bool
	// ballot is the encoded ballot of the newest master that has committed its barrier entry since
	// the MVCC store was enabled. Updates that are tagged with a lower ballot have no effect.
	ballot    string
	instances []mvccInstance // indexed by instance
}

type mvccInstance struct {
	after *revisions.Model
	users model.Model
	steps []mvccStep // results not yet matched with a client's response
}

type mvccStep struct {
	user    string
	encoded string
	denied  bool
	result  mvcc.Result
}

// NewMVCC returns a check that follows the values chosen in g.
func NewMVCC(g *ChosenLog) *MVCC {
	return &MVCC{log: g, model: revisions.New(), users: model.New(nil), instances: []mvccInstance{{after: revisions.New()}}}
}

// WrapMVCC returns the update that carries an MVCC request in the log.
func WrapMVCC(request mvcc.Request) command.Update {
	return command.MVCCUpdate{Request: mvcc.Encode(request)}
}

// Newest applies any newly chosen values and returns the up-to-date model.
func (r *MVCC) Newest() *revisions.Model {
	for i := core.Instance(len(r.instances)); i <= r.log.Prefix; i++ {
		var steps []mvccStep
		if b, isBarrier := r.log.Value(i).Barrier(); isBarrier && r.enabled {
			r.ballot = max(r.ballot, lessor.BallotBytes(b))
		}
		updates := r.log.Executed(i)
		for _, encoded := range updates {
			if u, err := command.Decode(encoded); err == nil {
				steps = append(steps, r.apply(u)...)
			}
		}
		for _, point := range r.log.RecoveriesAt(i) {
			if point.Revision != 0 {
				r.model.Leap(point.Revision)
			}
		}
		r.instances = append(r.instances, mvccInstance{r.model.Snapshot(), *r.users, steps})
	}
	return r.model
}

func (r *MVCC) apply(signed command.Update) []mvccStep {
	switch user, u := command.Caller(signed); u := u.(type) {
	case command.RevokeLeases:
		if r.users.Apply(signed).Code == command.CodeOK {
			r.model.Apply(mvcc.Expire{Leases: r.model.LeasesOf(u.User)})
		}
	case command.UserChange:
		r.users.Apply(signed)
	case command.EnableFeature:
		r.enabled = r.enabled || r.users.Apply(signed).Code == command.CodeOK
	case command.MVCCUpdate:
		request, err := mvcc.Decode(u.Request)
		if err != nil || !r.enabled || u.Ballot != "" && u.Ballot < r.ballot {
			return nil
		}
		c := revisions.Caller{Name: user, Rights: r.users.RightsOf(user)}
		step := mvccStep{user: user, encoded: string(u.Request), denied: u.Ballot == "" && !r.model.Allows(c, request)}
		if !step.denied {
			step.result = r.model.ApplyAs(c, request)
		}
		if compact, ok := request.(mvcc.Compact); ok && u.Ballot != "" {
			r.CompactedByMaster = max(r.CompactedByMaster, compact.Revision)
		}
		return []mvccStep{step}
	default:
	}
	return nil
}

// Caller describes the named user after instance i.
func (r *MVCC) Caller(i core.Instance, name string) revisions.Caller {
	return revisions.Caller{Name: name, Rights: r.at(i).users.RightsOf(name)}
}

// at returns the model's state and results for instance i. If i is not chosen, it returns the
// latest state without results, because other checks report nodes that apply unchosen instances.
func (r *MVCC) at(i core.Instance) *mvccInstance {
	r.Newest()
	if i > r.log.Prefix {
		return &mvccInstance{after: r.model.Snapshot(), users: *r.users}
	}
	if r.instances[i].after == nil {
		rebuilt := NewMVCC(r.log)
		rebuilt.Newest()
		for k := range r.instances {
			r.instances[k].after = rebuilt.instances[k].after
		}
	}
	return &r.instances[i]
}

// Release frees the states after the individual instances. They are rebuilt if a later call needs one.
func (r *MVCC) Release() {
	for k := range r.instances {
		r.instances[k].after = nil
	}
}

// After returns the model's state after instance i. It must be used only for queries.
func (r *MVCC) After(i core.Instance) *revisions.Model { return r.at(i).after }

// CheckUpdate verifies the result that an anonymous client received for an update executed at
// instance i.
func (r *MVCC) CheckUpdate(i core.Instance, request mvcc.Request, got mvcc.Result) *Violation {
	return r.CheckUpdateAs(i, command.Anonymous, request, got, false)
}

// CheckUpdateAs is like CheckUpdate for any user. If the update was denied, got must be zero.
func (r *MVCC) CheckUpdateAs(i core.Instance, user string, request mvcc.Request, got mvcc.Result, denied bool) *Violation {
	instance := r.at(i)
	encoded := string(mvcc.Encode(request))
	var others []string
	for k, step := range instance.steps {
		if step.user != user || step.encoded != encoded {
			continue
		}
		if step.denied == denied && revisions.Agree(got, step.result) {
			instance.steps = slices.Delete(instance.steps, k, k+1)
			return nil
		}
		others = append(others, describeMVCCOutcome(step.result, step.denied))
	}
	required := cmp.Or(strings.Join(others, " or "), "nothing, because that instance does not execute the request")
	return Violated("mvcc-responses", "%s by %s returned %s at instance %d, but the model returned %s",
		revisions.Format(request), user, describeMVCCOutcome(got, denied), i, required)
}

func describeMVCCOutcome(result mvcc.Result, denied bool) string {
	if denied {
		return "a denial"
	}
	return nonZeroFields(result)
}

// CheckKeepAlive verifies a node's decision whether user may keep a lease alive, which the node
// made with the state after instance i.
func (r *MVCC) CheckKeepAlive(i core.Instance, user string, id int64, allowed bool) *Violation {
	if want := r.After(i).AllowsKeepAlive(r.Caller(i, user), id); allowed != want {
		return Violated("mvcc-responses", "the permission of %s to keep lease %d alive is %t after instance %d, but %t in the model", user, id, allowed, i, want)
	}
	return nil
}

// CheckQuery verifies the result of a query that read the state after instance i.
func (r *MVCC) CheckQuery(i core.Instance, request mvcc.Request, got mvcc.Result) *Violation {
	var want mvcc.Result
	if poll, ok := request.(mvcc.Events); ok {
		want = r.After(i).Poll(poll, got.Revision)
	} else {
		want = r.After(i).Apply(request)
	}
	if !revisions.Agree(got, want) {
		return Violated("mvcc-responses", "%s returned %s after instance %d, but the model returned %s",
			revisions.Format(request), nonZeroFields(got), i, nonZeroFields(want))
	}
	return nil
}

// CheckQueryAs is like CheckQuery for the response to a user's command.MVCCQuery, which may be a denial.
func (r *MVCC) CheckQueryAs(i core.Instance, user string, request mvcc.Request, got command.QueryResult) *Violation {
	allowed := r.After(i).Allows(r.Caller(i, user), request)
	if !allowed && got.Code == command.CodeDenied {
		return nil
	}
	result, err := mvcc.DecodeResult(got.Value)
	if !allowed || got.Code != command.CodeOK || err != nil {
		return Violated("mvcc-responses", "%s by %s returned %v after instance %d, and its permission is %t in the model",
			revisions.Format(request), user, got, i, allowed)
	}
	return r.CheckQuery(i, request, result)
}

// CheckOwners verifies the number of leases that user owns according to the response to
// command.ListLeaseOwners, which read the state after instance i.
func (r *MVCC) CheckOwners(i core.Instance, user string, got []command.LeaseOwner) *Violation {
	listed := 0
	for _, owner := range got {
		if owner.User == user {
			listed += owner.Leases
		}
	}
	if want := len(r.After(i).LeasesOf(user)); listed != want {
		return Violated("mvcc-responses", "%s owns %d leases after instance %d, but %d in the model", user, listed, i, want)
	}
	return nil
}

// CheckBatch verifies the next batch of events that a watcher receives, and advances the watcher's
// position.
func (r *MVCC) CheckBatch(told *revisions.WatchChecker, b mvcc.Batch) *Violation {
	if err := told.CheckBatch(r.Newest(), b); err != nil {
		return Violated("mvcc-events", "a watcher of %q %v", told.Watcher.Span, err)
	}
	return nil
}

// CheckIdle verifies that a watcher that has not been notified has no pending events in the state
// after instance i.
func (r *MVCC) CheckIdle(i core.Instance, told revisions.WatchChecker) *Violation {
	now := r.at(i).after.Revision()
	if cursor := told.Watcher.Cursor; cursor < now && r.CheckBatch(&told, mvcc.Batch{Revision: now, Progress: now}) != nil {
		return Violated("mvcc-events", "a watcher of %q was not notified of events after revision %d (current revision %d)", told.Watcher.Span, cursor, now)
	}
	return nil
}

// HistoryAges implements the part of the mvcc-responses check that protects recent history. Unless a
// limit on its size applies, the master may compact only at a revision that has reached a certain age.
type HistoryAges struct {
	Exceptions exception.Uses
	WasFull    bool // whether a disk has been full

	revisions []revisionTime // ascending
	compacted int64          // revision of the last compaction that was checked
}

// revisionTime is the simulated time at which the revisions up to the given one were chosen.
type revisionTime struct{ revision, chosenAt int64 }

// Observe records the newest revision at time now, and checks the master's latest compaction.
func (h *HistoryAges) Observe(now, revision, compacted int64, age time.Duration) *Violation {
	if h.revisions == nil {
		h.revisions = []revisionTime{{revision, 0}} // a branch inherits revisions of unknown age
	}
	if revision > h.revisions[len(h.revisions)-1].revision {
		h.revisions = append(h.revisions, revisionTime{revision, now})
	}
	if compacted == h.compacted {
		return nil
	}
	h.compacted = compacted
	k := slices.IndexFunc(h.revisions, func(r revisionTime) bool { return r.revision >= compacted })
	if k < 0 {
		return Violated("mvcc-responses", "the master compacted at revision %d, which does not exist", compacted)
	}
	early := time.Duration(now-h.revisions[k].chosenAt) < age-age/50 // the master's clock may be 2% fast
	if early && !h.Exceptions.Waive(exception.EarlyCompaction, h.WasFull) {
		return Violated("mvcc-responses", "the master compacted at revision %d, which is not %s old", compacted, age)
	}
	return nil
}

// FencingTokens implements the fence-holds check, which does not need the model. Each holder of a lock must
// have a higher fencing token than its predecessors, and no write by an earlier holder may follow a
// write by a later holder.
type FencingTokens struct{ writes []fencedWrite }

type fencedWrite struct{ holder, token, revision int64 }

// Wrote records and checks a successful fenced write. Writes may be reported in any order.
func (f *FencingTokens) Wrote(holder, token, revision int64) *Violation {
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
