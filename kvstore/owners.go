package kvstore

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// ownerFor returns the owner of the leases that caller is granted, or "" if access control is off.
func (s *Store) ownerFor(caller string) string {
	if s.Policy().Open() {
		return ""
	}
	return caller
}

// revokeLeases revokes as many of a user's leases as one Expire request can.
func (s *Store) revokeLeases(caller string, u command.RevokeLeases) outcome {
	if err := cmp.Or(s.Policy().CheckUpdate(caller, u), command.CheckUserName(u.User)); err != nil {
		return policyOutcome(err)
	}
	if s.mvcc == nil {
		return policyOutcome(ErrRevisionsOff)
	}
	space := s.mvcc.use(s.txn.mutable.base)
	var expire mvcc.Expire
	space.succeeded(mvcc.EachLease(space, func(l mvcc.Lease) bool {
		if l.Owner == u.User {
			expire.Leases = append(expire.Leases, l.Ref())
		}
		return len(expire.Leases) < mvcc.MaxExpiredLeases
	}))
	o := s.executeMVCC(caller, command.MVCCUpdate{Request: mvcc.Encode(expire)})
	// The native protocol cannot carry an MVCC result.
	o.mvccResult = nil
	return o
}

// leaseOwners implements the query command.ListLeaseOwners.
func (v *View) leaseOwners(reserve func(int) bool) (command.QueryResult, error) {
	var owners []command.LeaseOwner
	var err error
	if r := v.MVCC(); r != nil {
		err = mvcc.EachOwner(r, func(owner string, leases int64) bool {
			owners = append(owners, command.LeaseOwner{User: owner, Leases: int(leases)})
			return reserve(ListItemOverhead + len(owner))
		})
	}
	return command.QueryResult{Value: command.EncodeLeaseOwners(owners)}, err
}
