package kvstore

import (
	"cmp"
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

// ErrRevisionsOff is returned for requests to the MVCC store before the feature "revisions" is
// enabled.
var ErrRevisionsOff error = &command.Error{Code: command.CodeNotSupported,
	Message: "the revisions feature is disabled. Next: arakoon cluster features --enable revisions"}

// These limits, in bytes, apply to all MVCC updates of one instance together. They are needed
// because a short update can write or return many megabytes.
const (
	// maxInstanceWrites is the number of bytes that one instance may write before its remaining
	// MVCC updates fail. All nodes must use the same limit, so it can change only with the cluster
	// version.
	maxInstanceWrites = 256 << 20
	// maxInstanceResults limits the total size of the large MVCC results of one instance. Further
	// large results are dropped, and their clients receive an error.
	maxInstanceResults = 64 << 20
)

// ballotKey is the internal key under which the MVCC store records the ballot of the latest master.
// The value is updated when a new master's first log entry (its barrier) is applied, and never
// decreases. The key sorts before all keys of package mvcc.
const ballotKey = "\x00ballot"

// MVCC returns a reader for the MVCC store, or nil if the feature "revisions" is disabled. Each
// call returns a new Reader, which is not safe for concurrent use and is valid while the view is
// retained. The Reader does not check permissions. Use CheckMVCC for that.
func (v *View) MVCC() mvcc.Reader { return v.AdmittedMVCC(nil) }

// AdmittedMVCC is like MVCC, but the Reader calls admit with the size of one or more values before it
// copies them from the store file. If admit returns false, the Reader fails. A mvcc.Meter learns the
// size only afterwards, which would let thousands of concurrent reads allocate a large value each.
func (v *View) AdmittedMVCC(admit func(bytes int64) bool) mvcc.Reader {
	if v.mvcc == nil {
		return nil
	}
	return &mapReader{memtable: v.mvcc, base: v.base.second(), failedReads: v.failedReads, admitLoad: admit, rare: v.rare}
}

// FirstMVCCKey returns the smallest key of the etcd key space that has the given prefix and is not
// less than from. It reads no value and does not check permissions. It calls reserve in the same
// way as QueryWithin, and finds no key if reserve returns false.
func (v *View) FirstMVCCKey(prefix, from string, reserve func(bytes int) bool) (key string, found bool, err error) {
	if v.mvcc == nil {
		return "", false, ErrRevisionsOff
	}
	first := command.Including(mvcc.CurrentKey(max(prefix, from)))
	_, last := command.PrefixBounds(mvcc.CurrentKey(prefix))
	err = ascendKeys(v.mvcc, v.base.second(), first, last, 1, reserve, func(mapKey string) {
		key = mapKey[len(mvcc.CurrentKey("")):]
		found = true
	})
	return key, found, v.countFailure(err)
}

// features returns the names of the enabled features.
func (v *View) features() []string {
	if v.mvcc == nil {
		return nil
	}
	return []string{command.FeatureRevisions}
}

// ErrResultDropped is the error of an MVCC update whose result did not fit in memory.
var ErrResultDropped = &command.Error{Code: command.CodeUnknownFailure,
	Message: "the update was executed, but its response was dropped because too many large responses are pending"}

// MVCCResultOf converts the result that Apply returned for a command.MVCCUpdate. If the MVCC store
// itself rejected the request, this is reported in the mvcc.Result.
//
// Any error is a *command.Error. CodeUnknownFailure means that the update was executed but its
// result was dropped. Any other code means that nothing was changed, for example CodeDenied,
// CodeNotSupported (the feature is disabled) or CodeMaxConnections (try again).
func MVCCResultOf(result any) (mvcc.Result, error) {
	if r, executed := result.(mvcc.Result); executed {
		return r, nil
	}
	return mvcc.Result{}, ResultOf(result).Err()
}

// summaryOf returns the part of an MVCC result that is hashed for comparison with other nodes. The
// message of a refusal is not hashed. The rest of the result is determined by the state.
func summaryOf(r *mvcc.Result) command.Result {
	summary := command.Result{Count: int(r.Revision)}
	switch {
	case r.Refusal != 0:
		summary.Code = command.CodeBadInput
		summary.Message = r.Refusal.Error()
	case r.Succeeded:
		summary.Message = "succeeded"
	}
	return summary
}

// LeaderTasks implements core.StateMachine. The concrete type of the result is *lessor.Lessor.
func (s *Store) LeaderTasks() core.LeaderTasks { return s.lessor }

// validateFeatureUpdate validates a client's FeatureUpdate. It rejects unknown features, malformed
// MVCC requests, requests that only the master may propose, and attempts to set the lease clock.
func validateFeatureUpdate(u command.FeatureUpdate) error {
	envelope, isMVCC := u.(command.MVCCUpdate)
	if !isMVCC {
		return command.CheckFeature(u.(command.EnableFeature).Name)
	}
	request, err := mvcc.Decode(envelope.Request)
	if err == nil {
		err = mvcc.Check(request)
	}
	if err != nil {
		return command.Errorf(command.CodeBadInput, "%v", err)
	}
	masterOnly := envelope.Ballot != ""
	switch r := request.(type) {
	case mvcc.Renewed, mvcc.Expire, mvcc.Tick, mvcc.Purge, mvcc.Trim:
		masterOnly = true
	case mvcc.Grant:
		masterOnly = masterOnly || r.Clock != 0
	default:
	}
	if masterOnly {
		return command.Errorf(command.CodeBadInput, "only the master may renew or expire leases, or set the lease clock")
	}
	return nil
}

// executeFeatureUpdate executes u if the policy allows caller to do so.
func (s *Store) executeFeatureUpdate(caller string, u command.FeatureUpdate) outcome {
	if envelope, isMVCC := u.(command.MVCCUpdate); isMVCC {
		return s.executeMVCC(caller, envelope)
	}
	err := cmp.Or(s.Policy().CheckUpdate(caller, u), command.CheckFeature(u.(command.EnableFeature).Name))
	if err == nil && s.mvcc == nil {
		s.enableMVCC()
	}
	return policyOutcome(err)
}

func (s *Store) enableMVCC() {
	s.mvcc = newMVCCSpace(s)
	space := s.mvcc.use(s.txn.mutable.base)
	if s.revisionFloor != 0 {
		s.txn.mutable.fail(mvcc.Leap(space, s.revisionFloor))
		s.revisionFloor = 0
	}
}

func (s *Store) executeMVCC(caller string, u command.MVCCUpdate) outcome {
	if s.mvcc == nil {
		return policyOutcome(ErrRevisionsOff)
	}
	space := s.mvcc.use(s.txn.mutable.base)
	if err := s.mayExecuteMVCC(caller, u); err != nil {
		return policyOutcome(err)
	}
	space.executor.FastHash = s.usesFastHash()
	r := space.executor.ExecuteAs(space, s.ownerFor(caller), u.Request)
	space.stopIfFatal(&r)
	return outcome{Result: summaryOf(&r), mvccResult: &r, textUnchained: r.Refusal != 0}
}

// seededLeasesSince is the first protocol version in which leaseSeed is not 0.
const seededLeasesSince = 7

// leaseSeed returns the seed of new lease IDs, which is the random tag of the latest barrier.
//
// Clients can outlive a cluster. If its replacement issued the same IDs, the holder of an old lease
// would renew the lease of another client, and both would hold the same lock. The seed and the
// version both come from the log, so every replica and every replay computes the same IDs.
func (s *Store) leaseSeed() uint32 {
	barriers := s.setting.Lineage.Len()
	if s.setting.Version < seededLeasesSince || barriers == 0 {
		return 0
	}
	_, tag := s.setting.Lineage.At(barriers - 1)
	return tag
}

func (s *Store) mayExecuteMVCC(caller string, u command.MVCCUpdate) error {
	space := s.mvcc
	policy := s.Policy()
	switch {
	case space.mutable.writtenBytes > maxInstanceWrites:
		return command.Errorf(command.CodeMaxConnections, "earlier updates in the same batch exceeded the write limit: nothing was changed, try again")
	case u.Ballot != "":
		if newest, _ := space.Get(ballotKey); u.Ballot < string(newest) {
			return command.Errorf(command.CodeNotMaster, "the update was proposed by a previous master")
		}
		return nil
	case policy.Open():
		return nil
	}
	// If decoding fails, request is nil and touches no keys. mvcc.Execute rejects the update later.
	request, _ := mvcc.Decode(u.Request)
	return mvccAccess{policy: policy, user: caller, reader: space}.check(request)
}

// mvccApplyResult returns the value that Apply reports for an executed MVCC update. A large result
// is replaced by an error once the instance has exceeded maxInstanceResults.
func (s *Store) mvccApplyResult(r *mvcc.Result) any {
	if size := resultBytes(r); size > maxCopiedValue {
		s.mvcc.resultBytes += size
		if s.mvcc.resultBytes > maxInstanceResults {
			return command.Failed(ErrResultDropped.Code, ErrResultDropped.Message)
		}
	}
	return *r
}

func resultBytes(r *mvcc.Result) (n int) {
	for i := range r.Entries {
		n += ListItemOverhead + len(r.Entries[i].Key) + len(r.Entries[i].Value)
	}
	for i := range r.Results {
		n += resultBytes(&r.Results[i])
	}
	return n
}

// endMVCCInstance performs the MVCC bookkeeping at the end of an instance. If v is a new master's
// first log entry (barrier), it records the ballot. It also transfers the MVCC write counts and any
// read error to the main memtable. The caller must not have released that memtable's base yet.
func (s *Store) endMVCCInstance(v core.Value) {
	space := s.mvcc
	native := &s.txn.mutable
	if b, isBarrier := v.Barrier(); isBarrier {
		if newest, _ := space.use(native.base).Get(ballotKey); lessor.BallotBytes(b) > string(newest) {
			space.Set(ballotKey, []byte(lessor.BallotBytes(b)))
		}
	}
	if !space.used {
		return
	}
	err := s.lessor.NoteState(space)
	native.fail(cmp.Or(space.Err(), err))
	native.writtenEntries += space.mutable.writtenEntries
	native.writtenBytes += space.mutable.writtenBytes
	space.base = nil
	space.mutable.base = nil
	space.used = false
	space.resultBytes = 0
}

// loadMVCC initializes the MVCC store from the checkpoint in b and loads all leases into the
// lessor. b must not have an immutable memtable.
func (s *Store) loadMVCC(b *base) error {
	if b.root == nil || !b.root.Meta().TwoTrees {
		s.mvcc = nil
		return s.lessor.Load(nil)
	}
	s.mvcc = newMVCCSpace(s)
	if s.readOnly {
		return nil // the leases may be unreadable, and only a running node expires them
	}
	r := &mapReader{memtable: &memtable{}, base: b.second(), failedReads: &s.failedReads, rare: s.opts.Rare}
	err := s.lessor.Load(r)
	if errors.Is(err, mvcc.ErrInconsistent) {
		return &core.BugError{Instance: s.applied, Err: err}
	}
	return cmp.Or(r.Err(), err)
}

// mvccMemtable returns the mutable memtable of the MVCC store, or nil if the MVCC store is
// disabled.
func (s *Store) mvccMemtable() *memtable {
	if s.mvcc == nil {
		return nil
	}
	return &s.mvcc.mutable.memtable
}

// mvccMemtable returns the frozen memtable of the MVCC store, or nil if the MVCC store was disabled
// when m was frozen.
func (m *immutableMemtable) mvccMemtable() *memtable {
	if m.mvcc == nil {
		return nil
	}
	return &m.mvcc.memtable
}
