package mvccclients

import (
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// tenantLeases is small, so that a user often meets the lease of another user.
const tenantLeases = 3

// tenantKeys lists the keys that tenants attach. Most native users may write all but the last. The permissions of named
// roles in package workload begin and end at these keys.
var tenantKeys = []string{"k0", "k1", "k2", "x"}

// shareLeases acts as a random user of the native workload, which changes the users and their roles
// meanwhile. Its updates skip the check before the log, so that they are authorized only when they
// are applied.
func (c *client) shareLeases() {
	if !c.enabled {
		enable := command.UpdateAs{User: workload.Admin, Update: command.EnableFeature{Name: command.FeatureRevisions}}
		c.submit(enable, func(r *cluster.Request) { c.enabled = c.enabled || kvstore.ResultOf(r.Applied).Code == command.CodeOK })
		return
	}
	user := c.anyUser()
	id := int64(1 + c.Below(tenantLeases))
	if c.Below(2) == 0 {
		c.inspect(user, id)
	}
	key := tenantKeys[c.Below(len(tenantKeys))]
	put := mvcc.Put{Key: key, Lease: id}
	grant := mvcc.Grant{ID: id}
	requests := [...]mvcc.Request{grant, grant, put, put, put, mvcc.DeleteRange{Span: mvcc.Span{Key: key}}, mvcc.Revoke{ID: id}}
	request := requests[c.Below(len(requests))]
	switch c.Below(12) {
	case 0:
		revoke := command.RevokeLeases{User: workload.UserNames[c.Below(len(workload.UserNames))]}
		c.submit(command.UpdateAs{User: user, Update: revoke}, func(*cluster.Request) {})
		return
	case 1, 2, 3, 4:
		request = c.Update()
	}
	c.updateAs(user, request)
}

// updateAs submits a request of the given user, and checks its result or its denial.
func (c *client) updateAs(user string, request mvcc.Request) {
	sentAs := c.checker.Caller(c.truth.Log.Prefix, user)
	c.submit(command.UpdateAs{User: user, Update: oracle.WrapMVCC(request)}, func(r *cluster.Request) {
		result, err := kvstore.MVCCResultOf(r.Applied)
		c.Counts.Updates++
		c.Counts.Access.addUpdate(c.checker.After(r.Instance), sentAs, c.checker.Caller(r.Instance, user), request)
		c.report(c.w.Nodes[r.Node], c.checker.CheckUpdateAs(r.Instance, user, request, result, err != nil))
	})
}

// anyUser returns a random user. It prefers the users that have named roles.
func (c *client) anyUser() (user string) {
	for range 2 {
		user = workload.UserNames[c.Below(len(workload.UserNames))]
		if len(c.checker.Caller(c.truth.Log.Prefix, user).Roles) > 0 {
			break
		}
	}
	return user
}

// rangeOfSeveralKeys returns a query that is likely to need several permissions or prefixes.
func (c *client) rangeOfSeveralKeys() mvcc.Request {
	ends := [...]string{"k2", "l", mvcc.NoEnd}
	return mvcc.Range{Span: mvcc.Span{Key: tenantKeys[c.Below(2)], End: ends[c.Below(len(ends))]}}
}

// inspect checks the owners of the leases on a random node, and whether that node lets user keep a
// lease alive or make a random query.
func (c *client) inspect(user string, id int64) {
	p := c.anyProcess()
	c.readView(p, func(view *kvstore.View) {
		at := view.Applied()
		_, err := view.LeaseQuery(user, id, true)
		if !c.excuses(p.node, err) {
			c.report(p.node, c.checker.CheckKeepAlive(at, user, id, err == nil))
		}
		c.checkQuery(p.node, at, mvcc.ListLeases{}, mvcc.Query(view.MVCC(), mvcc.ListLeases{}, maxResponseBytes))
		for _, query := range []mvcc.Request{c.anyQuery(), c.rangeOfSeveralKeys()} {
			c.queryAs(p.node, view, user, query)
			c.Counts.Access.add(c.checker.After(at), c.checker.Caller(at, user), query)
		}
		if listed := view.Query(command.QueryAs{User: workload.Admin, Query: command.ListLeaseOwners{}}); listed.Code == command.CodeOK {
			owners, _ := command.DecodeLeaseOwners(listed.Value) // a malformed list has no owners
			c.report(p.node, c.checker.CheckOwners(at, user, owners))
		}
	})
}

// The method owner repeatedly lets a user revoke its own lease after the admin has attached keys to it. Random
// requests seldom lead to a lease whose owner may write only some of the keys.
type owner struct {
	*client
	user  string
	steps int
}

func (o *owner) step() {
	const id = tenantLeases + 1
	if !o.enabled {
		return
	}
	switch o.steps % 4 {
	case 0:
		o.user = o.anyUser()
		o.updateAs(o.user, mvcc.Grant{ID: id})
	case 1:
		attach := []mvcc.Request{mvcc.Put{Key: tenantKeys[o.Below(3)], Lease: id}, mvcc.Put{Key: "x", Lease: id}}
		o.updateAs(workload.Admin, mvcc.Txn{Then: attach})
	case 2:
		o.inspect(o.user, id)
		o.updateAs(o.user, mvcc.Revoke{ID: id})
	default:
		o.updateAs(workload.Admin, mvcc.Revoke{ID: id})
	}
	o.steps++
}
