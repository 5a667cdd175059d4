package kvstore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// An attacker tries to become the first user on every node at every step, from before the bootstrap. In some rounds the
// first master is cut off at the moment at which it may have proposed the admin.
func TestInitialAdminPrecedesEveryClientUpdate(t *testing.T) {
	claim := command.Encode(command.UpdateAs{User: "mallory", Update: command.AddUser{Name: "mallory"}})
	for cutAfter := -1; cutAfter < 6; cutAfter++ {
		c := newTestCluster(t, 3, core.Version, Options{InitialAdmin: "admin", EnableRevisions: true})
		leading := 0
		c.until("the first user", func() bool {
			done := true
			for _, n := range c.nodes {
				n.Submit(replica.Request{Update: claim, Tag: new(int)})
				if n.Leads() {
					n.cutOff = n.cutOff || leading == cutAfter
					leading++
				}
				done = done && (n.cutOff || !n.store.Policy().Open())
			}
			return done
		})
		master := c.master()
		c.until("the etcd key space", func() bool { return master.store.mvcc != nil })
		policy := master.store.Policy()
		require.Equal(t, "admin", policy.Admin())
		require.Equal(t, 1, policy.Len())
	}
}
