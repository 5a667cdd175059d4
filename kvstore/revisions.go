package kvstore

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

// ErrRevisionsOff is the failure of whatever needs the revised key space before that is enabled.
var ErrRevisionsOff error = &command.Error{Code: command.CodeNotSupported,
	Message: "the feature revisions is off: turn it on with arakoon feature enable revisions"}

// Bounds of the revised updates of one instance, in bytes. A short one may write or return many megabytes.
const (
	// maxInstanceWrites: beyond it the remaining ones fail. It can change only with the cluster's version.
	maxInstanceWrites = 256 << 20
	// maxInstanceResults: beyond it their clients get no large results.
	maxInstanceResults = 64 << 20
)

// ballotKey is the store's own entry in the second map, below those of package mvcc. It holds the
// highest ballot whose barrier has been applied since the feature was enabled.
const ballotKey = "\x00ballot"

// Revised returns the revised key space, or nil while the feature is off. Each call gives a new Reader,
// for one goroutine, which is valid while the view is retained. It checks no roles: see CheckMVCC.
func (v *View) MVCC() mvcc.Reader {
	if v.revised == nil {
		return nil
	}
	return &mapReader{memtable: v.revised, base: v.base.second(), failedReads: v.failedReads}
}

// CheckMVCC returns nil if the view's policy allows a request to a user. Otherwise it returns a
// *command.Error: ErrRevisionsOff, or one with CodeDenied. Updates are checked again when they are applied.
func (v *View) CheckMVCC(user string, request mvcc.Request) error {
	if v.revised == nil {
		return ErrRevisionsOff
	}
	if v.policy.Open() {
		return nil
	}
	r := v.MVCC()
	if err := checkFootprint(v.policy, user, mvcc.FootprintOf(r, request)); r.Err() == nil {
		return err
	}
	return command.Errorf(command.CodeUnknownFailure, "this node can't read its store: %v", r.Err())
}

// CheckLeases returns nil if a user may use the leases of a request (mvcc.LeasesUsed): each has no key, or one that
// the user may write. So a stranger's key doesn't get onto a lock's lease, and if one does, its holder can still
// keep it alive. The master checks this before it proposes; it is not checked again.
func (v *View) CheckLeases(user string, request mvcc.Request) (denial error) {
	ids := mvcc.LeasesUsed(request)
	for i := 0; v.revised != nil && i < len(ids) && denial == nil; i++ {
		mvcc.EachKeyOfLease(v.MVCC(), ids[i], func(key string) bool {
			denial = v.policy.Require(user, command.Grant{Role: command.RoleWrite, Prefix: key})
			return denial != nil
		})
	}
	return denial
}

// features returns the names of those that are on.
func (v *View) features() []string {
	if v.revised == nil {
		return nil
	}
	return []string{command.FeatureRevisions}
}

// MVCCResultOf returns what Apply has given for a command.MVCCUpdate. The error is a *command.Error; the
// key space's own refusals are in the result. With CodeUnknownFailure the update was executed, with any other
// code nothing happened: CodeDenied, CodeNotSupported (the feature is off), CodeMaxConnections (try again).
func MVCCResultOf(result any) (mvcc.Result, error) {
	if r, executed := result.(mvcc.Result); executed {
		return r, nil
	}
	return mvcc.Result{}, ResultOf(result).Err()
}

// summaryOf is the part of a result that enters the apply chain. The rest follows from the state.
func summaryOf(r *mvcc.Result) command.Result {
	summary := command.Result{Count: int(r.Revision)}
	switch {
	case r.Refusal != 0:
		summary.Code, summary.Message = command.CodeBadInput, r.Refusal.Error()
	case r.Succeeded:
		summary.Message = "succeeded"
	}
	return summary
}

// Duties implements core.StateMachine; it is a *lessor.Lessor.
func (s *Store) LeaderTasks() core.LeaderTasks { return s.keeper }

// admitFeatureUpdate keeps clients from speaking for the master, or for its clock.
func admitFeatureUpdate(u command.FeatureUpdate) error {
	envelope, isRevised := u.(command.MVCCUpdate)
	if !isRevised {
		return command.CheckFeature(u.(command.EnableFeature).Name)
	}
	request, err := mvcc.Decode(envelope.Request)
	if err != nil {
		return command.Errorf(command.CodeBadInput, "%v", err)
	}
	mastersOwn := envelope.Ballot != ""
	switch r := request.(type) {
	case mvcc.Renewed, mvcc.Expire, mvcc.Tick:
		mastersOwn = true
	case mvcc.Grant:
		mastersOwn = mastersOwn || r.Clock != 0
	default:
	}
	if mastersOwn {
		return command.Errorf(command.CodeBadInput, "only the master renews and ends leases, and sets their clock")
	}
	return nil
}

// executeFeatureUpdate executes an update if the policy allows it to the caller.
func (s *Store) executeFeatureUpdate(caller string, u command.FeatureUpdate) outcome {
	if envelope, isRevised := u.(command.MVCCUpdate); isRevised {
		return s.executeRevised(caller, envelope)
	}
	err := cmp.Or(s.Policy().CheckUpdate(caller, u), command.CheckFeature(u.(command.EnableFeature).Name))
	if err == nil && s.revised == nil {
		s.revised = newRevisedSpace(s.keeper)
		s.revised.use(s.txn.mutable.base)
	}
	return policyOutcome(err)
}

func (s *Store) executeRevised(caller string, u command.MVCCUpdate) outcome {
	if s.revised == nil {
		return policyOutcome(ErrRevisionsOff)
	}
	space := s.revised.use(s.txn.mutable.base)
	if err := s.mayExecuteRevised(caller, u); err != nil {
		return policyOutcome(err)
	}
	r := mvcc.Execute(space, u.Request)
	if r.Refusal == mvcc.ErrUnreadable {
		space.succeeded(cmp.Or(space.Err(), r.Err()))
	}
	return outcome{Result: summaryOf(&r), revised: &r, textUnchained: r.Refusal != 0}
}

func (s *Store) mayExecuteRevised(caller string, u command.MVCCUpdate) error {
	space, policy := s.revised, s.Policy()
	switch {
	case space.mutable.writtenBytes > maxInstanceWrites:
		return command.Errorf(command.CodeMaxConnections, "the updates before it have written too much at once: nothing was done, try again")
	case u.Ballot != "":
		if newest, _ := space.Get(ballotKey); u.Ballot < string(newest) {
			return command.Errorf(command.CodeNotMaster, "another master has begun since")
		}
		return nil
	case policy.Open():
		return nil
	}
	request, _ := mvcc.Decode(u.Request) // nil has no footprint, and Execute refuses it
	return checkFootprint(policy, caller, mvcc.FootprintOf(space, request))
}

// checkFootprint applies the roles on prefixes to revised keys.
func checkFootprint(p *auth.Policy, user string, f mvcc.Footprint) error {
	err := p.CheckUpdate(user, command.Nop{}) // it is a user
	if f.Admin || f.Master {
		err = p.Require(user, command.Grant{Role: command.RoleAdmin})
	}
	return cmp.Or(checkSpans(p, user, command.RoleWrite, f.Writes), checkSpans(p, user, command.RoleRead, f.Reads), err)
}

func checkSpans(p *auth.Policy, user string, role command.Role, spans []mvcc.Span) (err error) {
	for i := 0; i < len(spans) && err == nil; i++ {
		switch s := spans[i]; s.End {
		case "":
			err = p.Require(user, command.Grant{Role: role, Prefix: s.Key})
		case mvcc.NoEnd:
			err = p.RequireRange(user, role, command.Including(s.Key), command.Open())
		default:
			err = p.RequireRange(user, role, command.Including(s.Key), command.Excluding(s.End))
		}
	}
	return err
}

// revisedResult is what Apply returns for a revised update that was executed.
func (s *Store) revisedResult(r *mvcc.Result) any {
	if size := resultBytes(r); size > maxCopiedValue {
		s.revised.resultBytes += size
		if s.revised.resultBytes > maxInstanceResults {
			return command.Failed(command.CodeUnknownFailure, "the update was executed, but its answer was dropped: too many large ones wait")
		}
	}
	return *r
}

func resultBytes(r *mvcc.Result) (n int) {
	for i := range r.Entries {
		n += listItemOverhead + len(r.Entries[i].Key) + len(r.Entries[i].Value)
	}
	for i := range r.Results {
		n += resultBytes(&r.Results[i])
	}
	return n
}

// endRevisedInstance notes a barrier, and adds what an instance has done to the second map, its writes and
// its failure, to the figures of the first. The first map's base must still be retained.
func (s *Store) endRevisedInstance(v core.Value) {
	space := s.revised
	plain := &s.txn.mutable
	if b, isBarrier := v.Barrier(); isBarrier {
		if newest, _ := space.use(plain.base).Get(ballotKey); lessor.BallotBytes(b) > string(newest) {
			space.Set(ballotKey, []byte(lessor.BallotBytes(b)))
		}
	}
	if !space.used {
		return
	}
	err := s.keeper.NoteState(space)
	plain.fail(cmp.Or(space.Err(), err))
	plain.writtenEntries += space.mutable.writtenEntries
	plain.writtenBytes += space.mutable.writtenBytes
	space.base = nil
	space.mutable.base = nil
	space.used = false
	space.resultBytes = 0
}

// loadRevised begins anew with the second map of a base that has no immutable memtable. It reads all leases.
func (s *Store) loadRevised(b *base) error {
	if b.root == nil || !b.root.Meta().TwoTrees {
		s.revised = nil
		return s.keeper.Load(nil)
	}
	s.revised = newRevisedSpace(s.keeper)
	r := &mapReader{memtable: &memtable{}, base: b.second(), failedReads: &s.failedReads}
	err := s.keeper.Load(r)
	return s.withRepairAdvice(cmp.Or(r.Err(), err))
}

// revisedMemtable returns the second map's mutable memtable; nil while the feature is off.
func (s *Store) revisedMemtable() *memtable {
	if s.revised == nil {
		return nil
	}
	return &s.revised.mutable.memtable
}

// revisedMemtable returns the second map's immutable memtable; nil if the feature was off.
func (m *immutableMemtable) revisedMemtable() *memtable {
	if m.revised == nil {
		return nil
	}
	return &m.revised.memtable
}
