package kvstore

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Load describes a bulk load that is running or was interrupted. See command.RecordLoad.
type Load struct {
	ID               uint64
	User, Source     string
	Done, Entries    uint64
	Started, Updated core.WallTime // times of the first and the latest record
}

// maxLoadsBytes limits the encoded size of all loads, so that they fit in a snapshot manifest
// together with the largest policy. It can change only with the cluster version.
const maxLoadsBytes = 4000

// Loads returns the unfinished loads as of the last applied update, oldest first. It is safe to call
// from any goroutine. The caller must not modify the result.
func (s *Store) Loads() []Load {
	if loads := s.loads.Load(); loads != nil {
		return *loads
	}
	return nil
}

func (s *Store) recordLoad(caller string, u command.RecordLoad) error {
	policy := s.Policy()
	if err := policy.CheckUpdate(caller, u); err != nil {
		return err
	}
	if len(u.Source) > command.MaxLoadSourceBytes || !isPrintable(u.Source) {
		return command.Errorf(command.CodeBadInput, "the source of a load must be printable ASCII of at most %d bytes", command.MaxLoadSourceBytes)
	}
	loads := slices.Clone(s.Loads())
	i := slices.IndexFunc(loads, func(l Load) bool { return l.ID == u.ID })
	isNew := i < 0
	if isNew {
		i = len(loads)
		loads = append(loads, Load{ID: u.ID, User: caller, Source: u.Source, Started: s.applyingAt})
	}
	if loads[i].User != caller {
		if err := policy.Require(caller, command.Grant{Role: command.RoleAdmin}); err != nil {
			return err
		}
	}
	loads[i].Done = u.Done
	loads[i].Entries = u.Entries
	loads[i].Updated = s.applyingAt
	if u.Finished {
		loads = slices.Delete(loads, i, i+1)
	}
	if len(appendLoads(nil, loads)) > maxLoadsBytes || isNew && !u.Finished && !s.withinLoadShare(caller, loads) {
		return command.Errorf(command.CodeBadInput, "%d loads are unfinished, and no more can be recorded for %s. "+
			"Next: finish or dismiss the loads that arakoon status lists", len(loads)-1, caller)
	}
	s.loads.Store(&loads)
	return nil
}

// loadSharesSince is the first protocol version in which a user gets only a share of maxLoadsBytes.
const loadSharesSince = 7

func (s *Store) withinLoadShare(user string, loads []Load) bool {
	own := slices.DeleteFunc(slices.Clone(loads), func(l Load) bool { return l.User != user })
	return s.setting.Version < loadSharesSince ||
		s.Policy().WithinShare(user, len(appendLoads(nil, own)), len(appendLoads(nil, loads)), maxLoadsBytes)
}

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' })
}

// extraWithLoads is the first byte of a tree.Meta.Extra that contains loads. No encoded policy
// begins with this byte. Without loads, Extra is only the policy.
//
//	extra := [0x80 u8, count u16, loads,] policy
//	load  := ID u64, done u64, entries u64, started u64, updated u64, user, source
//	user, source := length u16, bytes
const extraWithLoads = 0x80

// encodeExtra returns the tree.Meta.Extra of a checkpoint.
func encodeExtra(policy *auth.Policy, loads []Load) []byte {
	if len(loads) == 0 {
		return policy.Encode()
	}
	return append(appendLoads(nil, loads), policy.Encode()...)
}

func appendLoads(b []byte, loads []Load) []byte {
	order := binary.LittleEndian
	b = order.AppendUint16(append(b, extraWithLoads), uint16(len(loads)))
	for _, l := range loads {
		for _, n := range []uint64{l.ID, l.Done, l.Entries, uint64(l.Started), uint64(l.Updated)} {
			b = order.AppendUint64(b, n)
		}
		for _, text := range []string{l.User, l.Source} {
			b = append(order.AppendUint16(b, uint16(len(text))), text...)
		}
	}
	return b
}

// decodeExtra decodes the output of encodeExtra.
func decodeExtra(b []byte) (*auth.Policy, []Load, error) {
	var loads []Load
	if len(b) > 0 && b[0] == extraWithLoads {
		var ok bool
		loads, b, ok = cutLoads(b[1:])
		if !ok {
			return nil, nil, fmt.Errorf("%w: invalid list of loads", errMeta)
		}
	}
	policy, err := auth.Decode(b)
	return policy, loads, err
}

// cutLoads decodes the count and the loads at the beginning of b.
func cutLoads(b []byte) (loads []Load, rest []byte, ok bool) {
	r := le.Reader{Rest: b}
	for count := int(r.U16()); !r.Failed && len(loads) < count; {
		loads = append(loads, Load{ID: r.U64(), Done: r.U64(), Entries: r.U64(),
			Started: core.WallTime(r.U64()), Updated: core.WallTime(r.U64()), User: r.Text(), Source: r.Text()})
	}
	return loads, r.Rest, !r.Failed && len(loads) > 0
}

// CheckNativeUpdate is like auth.Policy.CheckUpdate for an update that has arrived through the
// native protocol. It also authorizes the keys of an MVCCUpdate. Every update needs the write role on
// some prefix, except that any role suffices for a change of the caller's own token or password.
//
// An MVCCUpdate must be a list of puts and deletions, which may depend on the revisions of single keys.
// Other requests could return entries, which the protocol cannot carry, or have a cost that the request
// does not show. The policy alone cannot authorize the lease of a put, so only Apply does that.
func CheckNativeUpdate(policy *auth.Policy, user string, u command.Update) error {
	if _, changesUser := u.(command.UserChange); changesUser {
		return cmp.Or(policy.CheckUpdate(user, u), mvccAccess{policy: policy, user: user}.checkHasRole())
	}
	envelope, isMVCC := u.(command.MVCCUpdate)
	if !isMVCC {
		return cmp.Or(policy.CheckUpdate(user, u), policy.RequireWriter(user))
	}
	request, _ := mvcc.Decode(envelope.Request) // request is nil if decoding fails
	txn, isTxn := request.(mvcc.Txn)
	if !isTxn || len(txn.Else) > 0 || slices.ContainsFunc(txn.If, isMoreThanRevisionCheck) ||
		slices.ContainsFunc(txn.Then, isMoreThanWrite) {
		return command.Errorf(command.CodeBadInput, "the client port only puts and deletes etcd keys: use an etcd client")
	}
	if max(len(txn.If), len(txn.Then)) > mvcc.DefaultOperations { // more would need mvcc.NeedsVersion
		return command.Errorf(command.CodeBadInput, "%v of at most %d", mvcc.ErrTooManyOperations, mvcc.DefaultOperations)
	}
	if policy.Open() {
		return nil
	}
	return cmp.Or(mvccAccess{policy: policy, user: user}.check(txn), policy.RequireWriter(user))
}

func isMoreThanRevisionCheck(c mvcc.Compare) bool {
	return c.Span.End != "" || c.Field != mvcc.FieldModRevision
}

func isMoreThanWrite(operation mvcc.Request) bool {
	switch o := operation.(type) {
	case mvcc.Put:
		return o.Previous || o.IgnoreLease
	case mvcc.DeleteRange:
		return o.Previous
	default:
		return true
	}
}

// NativeResultOf converts a result of Apply other than a *Pending for the native protocol. Of an
// MVCC result, only the refusal remains, or else an encoded mvcc.Result with the revision and the
// total number of deleted keys. A failed comparison becomes a failed assertion.
func NativeResultOf(result any) command.Result {
	r, isMVCC := result.(mvcc.Result)
	switch {
	case !isMVCC:
		return result.(command.Result)
	case r.Refusal != 0:
		return command.Failed(command.CodeBadInput, r.Refusal.Error())
	case !r.Succeeded:
		return command.Failed(command.CodeAssertionFailed, "an etcd key has another revision")
	}
	summary := mvcc.Result{Revision: r.Revision}
	for _, operation := range r.Results {
		summary.Count += operation.Count
	}
	return command.Result{Option: command.Some(mvcc.EncodeResult(summary))}
}

// queryMVCC implements command.MVCCQuery.
func (v *View) queryMVCC(caller string, q command.MVCCQuery, reserve func(int) bool) (command.QueryResult, error) {
	request, err := mvcc.Decode(q.Request)
	if mvcc.CheckWithin(request, mvcc.DefaultOperations) == mvcc.ErrTooManyOperations {
		err = mvcc.ErrTooManyOperations
	}
	if err != nil {
		return command.Refused(command.CodeBadInput, err.Error()), nil
	}
	if err := v.CheckMVCC(caller, request); err != nil {
		denied := policyOutcome(err)
		return command.Refused(denied.Code, denied.Message), nil
	}
	meter := &reservingMeter{reserve: reserve}
	reader := v.AdmittedMVCC(meter.expect)
	result := mvcc.QueryMetered(reader, request, mvcc.MaxResultBytes, meter)
	if meter.stopped {
		return command.QueryResult{}, nil
	}
	return command.QueryResult{Value: mvcc.EncodeResult(result)}, reader.Err()
}

// reservingMeter implements mvcc.Meter with the callback of View.QueryWithin.
type reservingMeter struct {
	reserve func(int) bool
	work    int64 // work that has not been reported yet
	spare   int64 // reserved memory that no entry of the result uses
	stopped bool  // reserve has returned false
}

func (m *reservingMeter) admit(bytes int64) bool {
	m.stopped = m.stopped || !m.reserve(int(bytes))
	return !m.stopped
}

// expect makes sure that the given amount of memory is spare, for a value that is about to be read.
func (m *reservingMeter) expect(bytes int64) bool {
	missing := max(bytes-m.spare, 0)
	m.spare += missing
	return m.admit(missing)
}

// Work implements mvcc.Meter.
func (m *reservingMeter) Work(n int64) bool {
	const longScanWork = LongScanEntries * entryWork
	m.work += n
	for ; m.work >= longScanWork; m.work -= longScanWork {
		m.admit(ReserveLongScan)
	}
	return !m.stopped
}

// Hold implements mvcc.Meter.
func (m *reservingMeter) Hold(keyBytes, valueBytes int) bool {
	held := heldBytes(keyBytes, valueBytes)
	admitted := m.expect(held)
	m.spare -= held
	return admitted
}

// Drop implements mvcc.Meter. The callback cannot release memory, so it is kept for later entries.
// Otherwise a descending range with a small limit would reserve memory for every key in its span.
func (m *reservingMeter) Drop(keyBytes, valueBytes int) { m.spare += heldBytes(keyBytes, valueBytes) }

// heldBytes returns the memory for an entry of a result. It counts the entry twice, because the
// result is then encoded.
func heldBytes(keyBytes, valueBytes int) int64 {
	return 2 * int64(ListItemOverhead+keyBytes+valueBytes)
}
