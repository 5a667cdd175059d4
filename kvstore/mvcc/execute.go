package mvcc

import "cmp"

// Execute applies an encoded request to the key space. It is deterministic: the result and the
// writes depend only on the arguments. If the request fails, nothing is written.
func Execute(space Space, encoded []byte) Result { return ExecuteAs(space, "", encoded) }

// ExecuteAs is like Execute, but a lease that the request grants belongs to owner and counts
// against that user's share. It does not check permissions.
func ExecuteAs(space Space, owner string, encoded []byte) Result {
	return new(Executor).ExecuteAs(space, owner, encoded)
}

// Executor executes requests one after the other and reuses their working memory. The zero value is
// ready to use. An Executor is not safe for concurrent use.
type Executor struct {
	// LeaseSeed, if not nil, returns the seed of the IDs that are generated for leases. It must return
	// the same value on all replicas. The default is 0.
	LeaseSeed func() uint32
	// FastHash marks the large values that are written, so that the store hashes them with its faster
	// function. It changes the stored bytes, so all replicas must set it at the same request.
	FastHash bool

	state       state
	firstChange change
}

// maxKeptScratch is the capacity of the largest buffer that an Executor keeps between requests.
const maxKeptScratch = 64 << 10

// reset forgets the last request and keeps only its buffers. A Result does not refer to them.
func (x *Executor) reset() {
	changes, scratch := x.state.changes, x.state.scratch
	*x = Executor{LeaseSeed: x.LeaseSeed, FastHash: x.FastHash, state: state{keyScratch: x.state.keyScratch}}
	if cap(changes) <= DefaultOperations {
		clear(changes)
		x.state.changes = changes[:0]
	}
	if cap(scratch) <= maxKeptScratch {
		x.state.scratch = scratch
	}
}

// ExecuteAs is like the function of the same name.
func (x *Executor) ExecuteAs(space Space, owner string, encoded []byte) Result {
	defer x.reset()
	s := x.state.openForUpdate(space, MaxResultBytes)
	s.spareChange = &x.firstChange
	s.owner = owner
	s.leaseSeed = x.LeaseSeed
	s.fastHash = x.FastHash
	before := s.counters
	request, refusal := decode(encoded)
	s.refuse(cmp.Or(refusal, check(request, MaxOperations)))
	result := s.evaluate(request)
	if result.Refusal == 0 {
		s.commit(space, before)
	}
	return result
}

// evaluate computes the result of a request and buffers its changes in s, without writing them.
func (s *state) evaluate(request Request) (result Result) {
	s.refuse(refuseIf(s.counters.Restoring, ErrRestoring))
	if s.refusal == 0 {
		result = s.perform(request)
		s.fetch(len(s.changes), func(i int) *version { return &s.changes[i].old }) // commit must not read
	}
	if refusal := s.outcome(); refusal != 0 {
		return Result{Refusal: refusal, Revision: s.counters.Revision}
	}
	return result
}

func (s *state) perform(request Request) (result Result) {
	switch r := request.(type) {
	case Put:
		result = s.put(r)
	case DeleteRange:
		result = s.deleteRange(r)
	case Range:
		result = s.readRange(r)
	case Txn:
		result = s.txn(r)
	case Compact:
		s.compact(r.Revision)
	case Purge:
		s.purge(r.Revision)
	case Trim:
		s.trim(r.Revision)
	case Grant:
		s.refuse(refuseIf(!s.hasShareLeft(s.owner), ErrLeaseShareUsed))
		result.Leases = []Lease{s.grant(r, s.owner)}
	case Revoke:
		result.Leases = []Lease{s.endLease(s.needLease(r.ID))}
	case Renewed:
		result.Leases = []Lease{s.renew(r.Lease)}
	case Expire:
		result.Leases = s.expire(r.Leases)
	case Tick:
		s.tick(r.Clock)
	case GetLease:
		result = s.getLease(r)
	case ListLeases:
		result.Leases = s.listLeases()
	case Events:
		return s.readEvents(r)
	default:
		s.refuse(ErrMalformed)
	}
	result.Revision = s.revision()
	return result
}
