package oracle

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// MVCC applies the chosen values to a reference model of the MVCC store, and implements two checks
// against that model. The revised-answers check compares the results of requests, including their
// revisions. The revised-events check compares watch events. The first check
// also compares the decisions to deny a request.
type MVCC struct {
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
				steps = append(steps, r.apply(i, u)...)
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

func (r *MVCC) apply(i core.Instance, signed command.Update) []mvccStep {
	switch user, u := command.Caller(signed); u := u.(type) {
	case command.UserChange:
		r.users.Apply(signed)
	case command.EnableFeature:
		r.enabled = r.enabled || r.users.Apply(signed).Code == command.CodeOK
	case command.MVCCUpdate:
		request, err := mvcc.Decode(u.Request)
		if err != nil || !r.enabled || u.Ballot != "" && u.Ballot < r.ballot {
			return nil
		}
		c := r.caller(i, r.users, user)
		step := mvccStep{user: user, encoded: string(u.Request), denied: u.Ballot == "" && !r.model.Allows(c, request)}
		if !step.denied {
			step.result = r.model.ApplyAs(c, request)
		}
		return []mvccStep{step}
	default:
	}
	return nil
}

// caller describes the named user at instance i, given the users of that instance.
func (r *MVCC) caller(i core.Instance, users *model.Model, name string) revisions.Caller {
	listed := users.Query(command.QueryAs{User: name, Query: command.ListUsers{}})
	visible, _ := command.DecodeUsers(listed.Value) // an unknown user sees nothing
	c := revisions.Caller{Name: name, Open: listed.Code == command.CodeOK && len(visible) == 0}
	for _, u := range visible {
		if u.Name != name {
			continue
		}
		c.Exists = true
		c.HasRole = len(u.Grants) > 0
		c.Admin = slices.Contains(u.Grants, command.Grant{Role: command.RoleAdmin})
		for _, g := range u.Grants {
			if g.Role >= command.RoleWrite {
				c.Writes = append(c.Writes, g.Prefix)
			}
		}
	}
	return c
}

// at returns the model's state and results for instance i. If i is not chosen, it returns the
// latest state without results, because other checks report nodes that apply unchosen instances.
func (r *MVCC) at(i core.Instance) *mvccInstance {
	r.Newest()
	if i > r.log.Prefix {
		return &mvccInstance{after: r.model.Snapshot(), users: *r.users}
	}
	return &r.instances[i]
}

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
	return Violated("revised-answers", "%s by %s returned %s at instance %d, but the model returned %v", revisions.Format(request), user, describeMVCCOutcome(got, denied), i, others)
}

func describeMVCCOutcome(result mvcc.Result, denied bool) string {
	if denied {
		return "a denial"
	}
	return fmt.Sprintf("%+v", result)
}

// CheckKeepAlive verifies a node's decision whether user may keep a lease alive, which the node
// made with the state after instance i.
func (r *MVCC) CheckKeepAlive(i core.Instance, user string, id int64, allowed bool) *Violation {
	instance := r.at(i)
	if want := instance.after.AllowsKeepAlive(r.caller(i, &instance.users, user), id); allowed != want {
		return Violated("revised-answers", "the permission of %s to keep lease %d alive is %t after instance %d, but %t in the model", user, id, allowed, i, want)
	}
	return nil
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
