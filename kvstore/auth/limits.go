package auth

import "github.com/openvstorage/arakoon-go/kvstore/command"

// RequireWriter returns a *command.Error with CodeDenied unless user may write some key.
//
// A node checks this before it proposes an update. Some updates access no key, such as the deletion of an
// empty range, but every node would still have to store them in its log.
func (p *Policy) RequireWriter(user string) error {
	if p.Open() {
		return nil
	}
	c := p.caller(user)
	return c.denial(c.writesAnyPrefix())
}

func (c caller) writesAnyPrefix() (missing string) {
	if len(c.user.etcdRanges(command.RoleWrite)) == 0 {
		return "write on any prefix"
	}
	return ""
}

// WithinShare reports whether user may hold own bytes of a replicated table, in which total of capacity
// bytes would then be in use. A user gets a quarter of the table. The last quarter is reserved for the
// admins on all keys, so that several users together cannot keep them from repairing the cluster.
func (p *Policy) WithinShare(user string, own, total, capacity int) bool {
	return p.Open() || p.find(user).isClusterAdmin() || own <= capacity/4 && total <= capacity-capacity/4
}

// checkShare returns an error if caller exceeds its share of the policy with a grant that turns p into
// next. The caller is charged for all grants that it could revoke.
func (p *Policy) checkShare(next *Policy, caller string) error {
	admin := p.find(caller)
	own := 0
	for _, u := range next.users {
		for _, g := range u.grants {
			if admin.has(command.RoleAdmin, g.Prefix) {
				own += grantHeader + len(g.Prefix)
			}
		}
	}
	if next.Size() <= p.Size() || p.WithinShare(caller, own, next.Size(), MaxBytes) {
		return nil
	}
	return badInput("the roles under the prefixes of %s would take %d bytes (limit %d), and all users %d (limit %d): "+
		"revoke some roles, or ask an admin on all keys", caller, own, MaxBytes/4, next.Size(), MaxBytes-MaxBytes/4)
}
