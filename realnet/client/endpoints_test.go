package client

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// newDiscoverable returns a piped cluster whose nodes report their membership.
func newDiscoverable(t *testing.T, names ...string) *cluster {
	c := newPipedCluster(t, names...)
	m := &clusterinfo.Membership{Cluster: "5a0c91e7", Instance: 1}
	for _, f := range c.nodes {
		m.Members = append(m.Members, clusterinfo.Member{Name: f.name, Voter: true, IPs: []string{f.name}, ClientPort: 1})
		f.members = m
	}
	return c
}

// byAddress leaves a Config with the default timeouts and nothing but addresses.
func byAddress(addresses ...string) func(*Config) {
	return func(cfg *Config) { *cfg = Config{Endpoints: addresses, Dial: cfg.Dial} }
}

func withID(id string) func(*Config) { return func(cfg *Config) { cfg.Cluster = id } }

func TestEndpoints_OneFollowerIsEnoughForEveryKindOfCall(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Client) error{
		"update":     func(ctx context.Context, c *Client) error { return c.Set(ctx, "k", nil) },
		"local read": func(ctx context.Context, c *Client) error { _, err := c.Exists(ctx, "k", Local()); return err },
		"named node": func(ctx context.Context, c *Client) error { _, err := c.Admin().Version(ctx, "c"); return err },
		"ping":       func(ctx context.Context, c *Client) error { _, err := c.Admin().Ping(ctx, ""); return err },
		"who-master": func(ctx context.Context, c *Client) error { _, err := c.Admin().WhoMaster(ctx); return err },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newDiscoverable(t, "a", "b", "c")
			cl := c.client(byAddress("b:1"))
			require.NoError(t, call(testContext(t), cl), name)
			c.set(func() {
				c.nodes[0].unreachable = true
				c.nodes[1].unreachable = true
				c.master = "c"
			})
			_, err := cl.Exists(testContext(t), "k")
			require.NoError(t, err, name)
		})
	}
}

func TestEndpoints_CallsDoNotWaitForAnUnreachableEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		c.nodes[1].unreachable = true
		began := time.Now()
		require.NoError(t, c.client(byAddress("b:1", "a:1")).Set(testContext(t), "k", nil))
		require.Less(t, time.Since(began), DefaultDialTimeout)
	})
}

func TestEndpoints_TwoClustersAreRefusedUnlessTheIDIsGiven(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		c.nodes[1].id = "lucy"
		err := c.client(byAddress("a:1", "b:1")).Set(testContext(t), "k", nil)
		require.ErrorIs(t, err, ErrWrongCluster)
		require.ErrorContains(t, err, `a:1 belongs to cluster "ricky", but b:1 belongs to cluster "lucy"`)

		err = c.client(byAddress("a:1"), withID("lucy")).Set(testContext(t), "k", nil)
		require.ErrorIs(t, err, ErrWrongCluster)
		require.ErrorContains(t, err, `a:1: the node belongs to cluster "ricky", not to "lucy"`)
		require.Zero(t, c.executed())

		require.NoError(t, c.client(byAddress("b:1", "a:1"), withID("ricky")).Set(testContext(t), "k", nil))
	})
}

func TestEndpoints_TheFirstIDIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		c.nodes[0].members = membershipOf(c.nodes[0])
		c.nodes[1].id = "lucy"
		c.nodes[1].unreachable = true
		cl := c.client(byAddress("a:1", "b:1"))
		require.NoError(t, cl.Nop(testContext(t)))
		c.set(func() {
			c.nodes[0].unreachable = true
			c.nodes[1].unreachable = false
			c.master = "b"
		})
		_, err := cl.Exists(testContext(t), "k")
		require.ErrorContains(t, err, `b:1: the node belongs to cluster "lucy", not to "ricky"`)
	})
}

// membershipOf returns the membership of f without the other nodes.
func membershipOf(f *fake) *clusterinfo.Membership {
	m := *f.members
	m.Members = slices.DeleteFunc(slices.Clone(m.Members), func(m clusterinfo.Member) bool { return m.Name != f.name })
	return &m
}

func TestEndpoints_AnEndpointThatWasDownIsUsedLater(t *testing.T) {
	for _, opts := range [][]ReadOption{nil, {Local()}} {
		synctest.Test(t, func(t *testing.T) {
			c := newDiscoverable(t, "a", "b")
			c.nodes[1].unreachable = true
			cl := c.client(byAddress("a:1", "b:1"), func(cfg *Config) { cfg.FixedNodes = true })
			require.NoError(t, cl.Set(testContext(t), "k", nil))
			c.set(func() {
				c.nodes[0].unreachable = true
				c.nodes[1].unreachable = false
				c.master = "b"
			})
			_, err := cl.Get(testContext(t), "k", opts...)
			require.NoError(t, err)
		})
	}
}

func TestEndpoints_ANodeThatDoesNotReportItsIDIsUsedOnceTheIDIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiscoverable(t, "a", "b")
		c.nodes[1].hidesID = true
		require.ErrorIs(t, c.client(byAddress("b:1")).Set(testContext(t), "k", nil), ErrNoClusterID)
		require.NoError(t, c.client(byAddress("b:1"), withID("ricky")).Set(testContext(t), "k", nil))

		c.set(func() { c.master = "b" })
		require.NoError(t, c.client(byAddress("b:1", "a:1")).Set(testContext(t), "k", nil), "a reports the ID")
	})
}
