package lessor

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Query asks the master for the state of a lease, through Replica.QueryLeader.
type Query struct {
	ID        int64
	KeepAlive bool // whether to reset the lease to its full TTL first
	// Policy is the fingerprint of the users and roles under which the client's node has authorized
	// the query, or 0 if there are no users. The master executes the query only if its own policy
	// is the same. Otherwise a removed user could keep a lock alive through a lagging node.
	Policy uint64
	// Serial identifies the grant for which a keep-alive was authorized, and is 0 if the client's
	// node did not find the lease. It is ignored if there are no users. Without it, any user could
	// renew a lease through a node that has not applied its grant yet.
	Serial int64
	// Linearizable is true if the query was authorized with a linearizable read, which includes every
	// change of the policy that was acknowledged before the client's request. The master then accepts
	// any Policy. Otherwise a user that keeps changing the policy, for example by replacing its own
	// token, could have all keep-alives rejected until their leases expire.
	Linearizable bool
}

// LeaseStatus is the master's response to a Query.
type LeaseStatus struct {
	// Rejected is true if the query had no effect, because it was malformed, or its Policy or Serial
	// was not the master's. No other field is then set.
	Rejected bool
	// Found is false if the lease has ended or was never granted. In that case, only Revision is
	// set.
	Found bool
	Lease mvcc.Lease // without its Owner, which may not fit in core.MaxQueryBytes
	// Remaining is the minimum remaining lifetime, measured from when the query was sent. If the lease
	// has never been renewed, a later master may end it up to a second earlier, but never before its TTL.
	Remaining time.Duration
	Revision  int64 // revision that the master has applied
}

// Encode returns the wire form of q.
func (q Query) Encode() []byte {
	return appendNumbers(nil, q.ID, numberOf(q.KeepAlive), int64(q.Policy), q.Serial, numberOf(q.Linearizable))
}

func decodeQuery(b []byte) (q Query, ok bool) {
	r := le.Reader{Rest: b}
	q = Query{ID: int64(r.U64()), KeepAlive: r.U64() != 0, Policy: r.U64(), Serial: int64(r.U64()), Linearizable: r.U64() != 0}
	return q, r.Done()
}

// encode returns the wire form of s, which is empty for a rejected query.
func (s LeaseStatus) encode() []byte {
	l := &s.Lease
	return appendNumbers(nil, numberOf(s.Found), int64(s.Remaining), s.Revision,
		l.ID, l.Serial, l.TTL, l.GrantedAt, numberOf(l.Renewed), l.Keys, l.Bytes)
}

// DecodeStatus decodes the result of a Query. A malformed result counts as a rejection.
func DecodeStatus(b []byte) LeaseStatus {
	r := le.Reader{Rest: b}
	next := func() int64 { return int64(r.U64()) }
	s := LeaseStatus{Found: next() != 0, Remaining: time.Duration(next()), Revision: next()}
	s.Lease = mvcc.Lease{ID: next(), Serial: next(), TTL: next(), GrantedAt: next(), Renewed: next() != 0, Keys: next(), Bytes: next()}
	if !r.Done() {
		return LeaseStatus{Rejected: true}
	}
	return s
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(n))
	}
	return dst
}

func numberOf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// Proposed implements core.LeaderTasks. It records the updates that can end a lease or change the users.
func (le *Lessor) Proposed(i core.Instance, updates [][]byte) {
	for _, encoded := range updates {
		switch u := command.DecodeUnlessNative(encoded).(type) {
		case command.UserChange: // includes RevokeLeases
			le.usersChangeIn = i
		case command.MVCCUpdate:
			if id, revokes := mvcc.RevokedLease(u.Request); revokes {
				le.leases.noteRevoke(id, i)
			}
		default:
		}
	}
}

// allInstances is the dependency of a result that any update may change.
const allInstances = core.Instance(math.MaxInt64)

// Query implements core.LeaderTasks. It takes an encoded Query and returns an encoded LeaseStatus.
//
// A successful keep-alive depends only on the updates that Proposed has recorded. If it waited for all
// others too, one costly update would make the holders of short leases give them up. If it did not wait for
// these, it could succeed after a follower has acknowledged the revocation of its lease or of its user.
func (le *Lessor) Query(now core.Time, encoded []byte) (result []byte, dependsOn core.Instance, ready bool) {
	dependsOn = allInstances
	q, ok := decodeQuery(encoded)
	if !ok || !q.Linearizable && q.Policy != le.policy() {
		return nil, dependsOn, true
	}
	status := LeaseStatus{Revision: le.counters.Revision}
	if l, found := le.leases.find(q.ID); found {
		switch {
		case !q.KeepAlive:
		case q.Policy != 0 && q.Serial != l.Serial:
			return nil, dependsOn, true
		case !le.leases.keepAlive(now, l):
			return nil, dependsOn, false
		default:
			dependsOn = max(le.usersChangeIn, l.revokedIn)
		}
		status.Found = true
		status.Lease = l.Lease
		status.Remaining = l.remaining(now)
	}
	return status.encode(), dependsOn, true
}
