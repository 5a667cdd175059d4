package mvccclients

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// AccessCounts counts the requests of tenants by the rule of access control that has decided them. The model finds that
// rule by deciding the request again with other rights. The counts do not affect a run.
type AccessCounts struct {
	Unenforced        int // allowed only because access control is off, although the user has a role
	ByNamedRole       int // allowed only because of the permissions of named roles
	AcrossPermissions int // a read of one range that is allowed, but not by any single permission
	WriteOnly         int // denied, but allowed if the write-only permissions included reading
	OwnerWithoutWrite int // a use of a lease that is denied, but allowed if the user had been added natively
	// RevokedInFlight and GrantedInFlight count the updates whose decision was reversed by a change of the user's
	// permissions between the time when they were sent and the end of their instance.
	RevokedInFlight, GrantedInFlight int
	SwitchedInFlight                 int // like those, but access control was turned on or off
}

// add counts a request that c makes in the state m.
func (n *AccessCounts) add(m *revisions.Model, c revisions.Caller, request mvcc.Request) {
	allowed := m.Allows(c, request)
	allowedWith := func(permissions ...command.Permission) bool {
		other := c
		other.Permissions = permissions
		return m.Allows(other, request)
	}
	other := c
	switch _, isRange := request.(mvcc.Range); {
	case c.Open:
		other.Open = false
		count(&n.Unenforced, len(c.Grants)+len(c.Roles) > 0 && !m.Allows(other, request))
	case allowed && !allowedWith():
		n.ByNamedRole++
		suffices := func(p command.Permission) bool { return allowedWith(p) }
		count(&n.AcrossPermissions, isRange && !slices.ContainsFunc(c.Permissions, suffices))
	case !allowed && len(c.Roles) > 0:
		readable := slices.Clone(c.Permissions)
		for i := range readable {
			readable[i].Access |= command.ReadAccess
		}
		count(&n.WriteOnly, allowedWith(readable...))
		other.OfEtcd = false
		count(&n.OwnerWithoutWrite, m.Allows(other, request))
	}
}

// addUpdate is like add for an update that was sent when the user had the rights of sentAs.
func (n *AccessCounts) addUpdate(m *revisions.Model, sentAs, c revisions.Caller, request mvcc.Request) {
	n.add(m, c, request)
	allowed := m.Allows(c, request)
	if allowed == m.Allows(sentAs, request) {
		return
	}
	switch {
	case sentAs.Open != c.Open:
		n.SwitchedInFlight++
	case slices.Equal(sentAs.Permissions, c.Permissions): // a predefined role or an empty role has changed
	case allowed:
		n.GrantedInFlight++
	default:
		n.RevokedInFlight++
	}
}

func count(counter *int, happened bool) {
	if happened {
		*counter++
	}
}
