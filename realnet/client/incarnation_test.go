package client

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// reincarnate closes the connections of f and makes it a member of another cluster with the same ID.
func (f *fake) reincarnate(cluster string, ancestors ...string) {
	synctest.Wait()
	f.stop()
	f.gone = make(chan struct{})
	f.set(func() {
		f.members = membershipOf(f)
		f.members.Cluster = cluster
		f.members.Ancestors = ancestors
	})
	synctest.Wait()
}

func TestIncarnation_EndpointsOfTwoClustersWithOneIDAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		c.nodes[1].reincarnate("00000002")
		for _, id := range []string{"", "ricky"} {
			err := c.client(byAddress("a:1", "b:1"), withID(id)).Set(testContext(t), "k", nil)
			require.ErrorIs(t, err, ErrWrongCluster)
			require.ErrorContains(t, err, "a:1 has cluster_incarnation 5a0c91e7, but b:1 has 00000002")
		}
		require.Zero(t, c.executed())
	})
}

func TestIncarnation_AClusterThatWasCreatedAgainNeedsANewClient(t *testing.T) {
	for name, config := range map[string]func(*Config){"nodes": noPolls, "endpoints": byAddress("a:1")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDiscoverable(t, "a")
				cl := c.client(config)
				require.NoError(t, cl.Set(testContext(t), "k", nil))
				c.nodes[0].reincarnate("00000002")

				err := cl.Set(testContext(t), "k", nil)
				require.ErrorIs(t, err, ErrWrongCluster)
				require.ErrorContains(t, err, "restart the program")
				require.Equal(t, 1, c.executed())
				_, err = cl.Get(testContext(t), "k", Local())
				require.ErrorIs(t, err, ErrWrongCluster)
				for _, err := range cl.Watch(testContext(t), "", ResumeToken{}) {
					require.ErrorIs(t, err, ErrWrongCluster)
				}
				m, err := cl.Admin().Members(testContext(t), "a")
				require.NoError(t, err)
				require.Equal(t, "00000002", m.Cluster)

				require.NoError(t, c.client(config).Set(testContext(t), "k", nil))
			})
		})
	}
}

func TestIncarnation_AConnectionToAnEmptyNodeDoesNotLeadIntoItsLaterCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a")
		a := c.nodes[0]
		cl := c.client(noPolls)
		require.NoError(t, cl.Set(testContext(t), "k", nil))
		a.reincarnate("")
		_, err := cl.Admin().CurrentState(testContext(t), "a")
		require.NoError(t, err)
		c.set(func() { a.members.Cluster = "00000002" })
		_, err = cl.Get(testContext(t), "k")
		require.ErrorIs(t, err, ErrWrongCluster)
	})
}

func TestIncarnation_ASuccessorIsAcceptedAndItsAncestorNoLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		cl := c.client(byAddress("a:1", "b:1"))
		require.NoError(t, cl.Set(testContext(t), "k", nil))
		c.nodes[0].reincarnate("00000002", "5a0c91e7")
		require.NoError(t, cl.Set(testContext(t), "k", nil))
		require.NoError(t, c.client(byAddress("b:1", "a:1")).Set(testContext(t), "k", nil))

		c.set(func() { c.master = "b" })
		require.ErrorContains(t, cl.Set(testContext(t), "k", nil), errReplaced.Error())
		require.Equal(t, 3, c.executed())
	})
}

func TestIncarnation_IsNotLearnedFromAClusterWithoutAMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a")
		c.master = ""
		cl := c.client(byAddress("a:1"))
		require.ErrorIs(t, cl.Set(testContext(t), "k", nil), ErrNoMaster)
		c.nodes[0].reincarnate("00000002")
		c.set(func() { c.master = "a" })
		require.NoError(t, cl.Set(testContext(t), "k", nil))
	})
}

func TestIncarnation_DiscoverListsAnEndpointOfAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		c.nodes[0].reincarnate("00000002")
		c.nodes[1].reincarnate("00000001")
		c.nodes[1].set(func() { c.nodes[1].leaderless = true })
		_, nodes, err := c.client(byAddress("a:1", "b:1")).Admin().Discover(testContext(t))
		require.NoError(t, err)
		require.Equal(t, []Node{{Name: "a", Addresses: []string{"a:1"}}, {Name: "b", Addresses: []string{"b:1"}}}, nodes)
	})
}
