package kvstore

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

// CheckMVCC returns nil if the view's policy allows user to make the request. Otherwise it returns
// a *command.Error: ErrRevisionsOff, an error with CodeDenied, or an error with CodeUnknownFailure
// if the store cannot be read. Updates are checked again when they are applied.
//
// The cost of the check depends on the request and on the user's grants, but not on the number of
// keys in the store or on a lease.
func (v *View) CheckMVCC(user string, request mvcc.Request) error {
	err := v.checkAccess(user, func(a mvccAccess) error { return a.check(request) })
	if err != nil || v.policy.Open() || mvcc.ReadOnly(request) {
		return err
	}
	switch request.(type) {
	case mvcc.Grant, mvcc.Revoke: // even the observer of an election opens a session, which etcd allows
		if v.policy.AddedThroughEtcd(user) {
			return nil
		}
	default:
	}
	return v.policy.RequireWriter(user)
}

// LeaseQuery returns the query that asks the master for the state of a lease on behalf of user, and
// that first renews the lease if keepAlive is true. It returns the same errors as CheckMVCC. The
// master rejects the query if the users, or the lease with this ID, differ from those of the view.
// See lessor.Query.Linearizable for the exception.
func (v *View) LeaseQuery(user string, id int64, keepAlive bool) (lessor.Query, error) {
	q := lessor.Query{ID: id, KeepAlive: keepAlive, Policy: v.PolicyFingerprint()}
	err := v.checkAccess(user, func(a mvccAccess) error {
		if err := a.checkHasRole(); err != nil || !keepAlive {
			return err
		}
		l := a.lease(id)
		q.Serial = l.Serial
		return a.checkUse(l)
	})
	return q, err
}

func (v *View) checkAccess(user string, check func(mvccAccess) error) error {
	if v.mvcc == nil {
		return ErrRevisionsOff
	}
	if v.policy == nil {
		return nil
	}
	r := v.MVCC()
	if err := check(mvccAccess{policy: v.policy, user: user, reader: r}); r.Err() == nil {
		return err
	}
	return command.Errorf(command.CodeUnknownFailure, "this node cannot read its store: %v", r.Err())
}

// mvccAccess authorizes one user's requests to the MVCC store. After a check, the caller must inspect the reader's
// error.
type mvccAccess struct {
	policy *auth.Policy
	user   string
	reader mvcc.Reader // nil to check only the keys, and no leases
}

// check authorizes a request. All checks that do not read the store come first.
func (a mvccAccess) check(request mvcc.Request) error {
	if err := a.checkHasRole(); err != nil {
		return err
	}
	f := mvcc.FootprintOf(request)
	if f.Admin || f.Master {
		return a.policy.Require(a.user, command.Grant{Role: command.RoleAdmin})
	}
	err := cmp.Or(a.checkSpans(command.RoleWrite, f.Writes), a.checkSpans(command.RoleRead, f.Reads))
	if err != nil || a.reader == nil {
		return err
	}
	switch r := request.(type) {
	case mvcc.Revoke:
		return a.checkRevoke(a.lease(r.ID))
	case mvcc.GetLease:
		if r.Keys {
			return a.checkAllKeys(command.RoleRead, r.ID)
		}
	default:
	}
	for _, id := range mvcc.LeasesUsed(request) {
		if err := a.checkUse(a.lease(id)); err != nil {
			return err
		}
	}
	return nil
}

func (a mvccAccess) checkHasRole() error {
	if err := a.policy.CheckUpdate(a.user, command.Nop{}); err != nil { // the user does not exist
		return err
	}
	if !a.policy.HasRole(a.user) {
		return command.Errorf(command.CodeDenied, "%s has no role", a.user)
	}
	return nil
}

func (a mvccAccess) checkSpans(role command.Role, spans []mvcc.Span) (err error) {
	for i := 0; i < len(spans) && err == nil; i++ {
		err = a.policy.RequireEtcd(a.user, role, spans[i].Key, spans[i].End)
	}
	return err
}

// lease returns the lease with the given ID. For a missing or unreadable lease it returns a lease
// without keys or owner, which passes the checks, so that the request itself reports the problem.
func (a mvccAccess) lease(id int64) mvcc.Lease {
	l, err := mvcc.ReadLease(a.reader, id)
	if err != nil {
		return mvcc.Lease{ID: id}
	}
	return l
}

// checkUse checks that the user may attach a key to l or keep l alive. Otherwise any user could put
// a key on the lease of another user's lock, and keep that lock alive after its holder has gone.
//
// The owner needs write access to only one of the keys. It therefore keeps its lease if an admin attaches a
// key, but loses it together with the role on its own keys. If a lease has no owner, the rule for the owner
// applies to every user. etcd has no owners, so its users always need write access to all keys.
func (a mvccAccess) checkUse(l mvcc.Lease) error {
	switch {
	case l.Keys > 0 && a.policy.AddedThroughEtcd(a.user):
		return a.checkAllKeys(command.RoleWrite, l.ID)
	case l.Owner == "" || l.Owner == a.user:
		if l.Keys == 0 || a.policy.HasRoleOnAny(a.user, command.RoleWrite, mvcc.KeysOfLease(a.reader, l.ID)) {
			return nil
		}
		return command.Errorf(command.CodeDenied, "%s lacks the role write on the keys of lease %x", a.user, l.ID)
	case l.Keys == 0:
		return a.policy.Require(a.user, command.Grant{Role: command.RoleAdmin})
	default:
		return a.checkAllKeys(command.RoleWrite, l.ID)
	}
}

func (a mvccAccess) checkRevoke(l mvcc.Lease) error {
	if l.Owner == "" {
		return a.checkAllKeys(command.RoleWrite, l.ID)
	}
	return a.checkUse(l)
}

func (a mvccAccess) checkAllKeys(role command.Role, id int64) error {
	if a.policy.HasRoleOnAll(a.user, role, mvcc.KeysOfLease(a.reader, id)) {
		return nil
	}
	return command.Errorf(command.CodeDenied, "%s lacks the role %v on a key of lease %x", a.user, role, id)
}
