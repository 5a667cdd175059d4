package client

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// membership returns a membership that has the given voters from an instance on.
func membership(at uint64, voters ...*fake) *clusterinfo.Membership {
	m := &clusterinfo.Membership{Cluster: "5a0c91e7", Instance: at}
	for _, f := range voters {
		m.Members = append(m.Members, clusterinfo.Member{Name: f.name, Voter: true, IPs: []string{"127.0.0.1"}, ClientPort: f.ln.Addr().(*net.TCPAddr).Port})
	}
	return m
}

// elect makes all nodes report the given voters, of which the first is master.
func (c *cluster) elect(at uint64, voters ...*fake) {
	c.set(func() {
		c.master = voters[0].name
		for _, f := range c.nodes {
			f.members = membership(at, voters...)
		}
	})
}

func firstOnly(cfg *Config) { cfg.Nodes = cfg.Nodes[:1] }
func noPolls(cfg *Config)   { cfg.MembersPeriod = time.Hour }
func fastPolls(cfg *Config) { cfg.MembersPeriod = time.Millisecond }

func (c *Client) awaitMembers(t *testing.T, at uint64) {
	nettest.Eventually(t, "the membership", func() bool {
		c.directory.mu.Lock()
		defer c.directory.mu.Unlock()
		return c.directory.members != nil && c.directory.members.Instance == at
	})
}

func TestMembers_AnUnconfiguredMasterIsFoundInOneRound(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.elect(1, c.nodes[1], c.nodes[0])
	r, err := c.client(firstOnly, noPolls).finder.ask(testContext(t))
	require.NoError(t, err)
	require.NotNil(t, r.master)

	r, err = c.client(firstOnly, func(cfg *Config) { cfg.FixedNodes = true }).finder.ask(testContext(t))
	require.NoError(t, err)
	require.Nil(t, r.master)
}

func TestMembers_AMasterIsFoundAtItsNewAddress(t *testing.T) {
	for _, taken := range []bool{false, true} { // whether another node has taken its old address
		c := newCluster(t, "a", "b", "c")
		c.elect(1, c.nodes[1], c.nodes[0])
		if !taken {
			c.nodes[2].stop()
		}
		cl := c.client(noPolls, func(cfg *Config) { cfg.Nodes = []Node{cfg.Nodes[0], {"b", cfg.Nodes[2].Addresses}} })
		require.NoError(t, cl.Set(testContext(t), "k", nil))
	}
}

func TestMembers_AnIdleClientWorksAfterAllNodesAreReplaced(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.elect(1, c.nodes[0])
	cl := c.client(firstOnly, fastPolls)
	require.NoError(t, cl.Set(testContext(t), "k", nil))
	cl.awaitMembers(t, 1)
	for i := range uint64(2) {
		c.elect(i+2, c.nodes[i+1])
		cl.awaitMembers(t, i+2)
		c.nodes[i].stop()
	}
	require.NoError(t, cl.Set(testContext(t), "k", nil))
	require.Nil(t, cl.directory.named("b"), "what was learned is forgotten again")
	require.Equal(t, "c", cl.directory.readers()[0].name, "a node that has left is read from last")
}

func TestMembers_ANewMemberCanBeAddressedBeforeTheNextPoll(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.elect(1, c.nodes[0])
	cl := c.client(firstOnly, noPolls)
	require.NoError(t, cl.Set(testContext(t), "k", nil))
	cl.awaitMembers(t, 1)
	c.elect(2, c.nodes[0], c.nodes[1])
	_, err := cl.GetTxID(testContext(t), "b")
	require.NoError(t, err)
}

func TestMembers_DiscoveryDoesNotWaitForARemovedMember(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.elect(1, c.nodes[1])
	c.set(func() { c.master = "" })
	cl := c.client(noPolls, func(cfg *Config) {
		cfg.DialTimeout = time.Hour
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == cfg.Nodes[0].Addresses[0] {
				<-ctx.Done()
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	_, err := cl.finder.ask(testContext(t))
	require.NoError(t, err)
}

func TestMembers_AnOlderOrForeignMembershipIsIgnored(t *testing.T) {
	c := newCluster(t, "a", "b")
	d := &c.client(firstOnly).directory
	d.apply(membership(5, c.nodes[1]))
	foreign := membership(9, c.nodes[0])
	foreign.Cluster = "00000001"
	for _, m := range []*clusterinfo.Membership{membership(4, c.nodes[0]), membership(6), foreign} {
		d.apply(m)
		require.NotNil(t, d.named("b"))
	}
	foreign.Master = "a" // the first cluster that is known to work
	d.apply(foreign)
	require.Nil(t, d.named("b"))
}

func TestMembers_AServerWithoutMembershipSupportIsNotAskedRepeatedly(t *testing.T) {
	c := newCluster(t, "a")
	cl := c.client()
	for range 3 {
		cl.directory.refresh(cl.directory.named("a"))
	}
	// The first refresh also asks when it opens its connection.
	c.set(func() { require.Equal(t, 2, c.nodes[0].asked) })
	require.NoError(t, cl.Set(testContext(t), "k", nil))
	_, err := cl.Admin().Members(testContext(t), "a")
	require.ErrorIs(t, err, ErrRefused)
}

// A refusal from a stopping node must not be mistaken for a lack of support, which would make the client
// skip the check of the cluster incarnation.
func TestMembers_AStoppingNodeIsAskedAgain(t *testing.T) {
	c := newCluster(t, "a")
	f := c.nodes[0]
	c.set(func() { f.members = membership(1, f) })
	cl := c.client(noPolls)
	n := cl.directory.named("a")
	cl.directory.fetchMembers(testContext(t), n) // leaves an idle connection

	c.set(func() { f.stops = true })
	cl.directory.fetchMembers(testContext(t), n)
	require.False(t, n.skipsMembers())
	_, err := n.open(testContext(t), thisNode)
	require.ErrorContains(t, err, "the node is stopping")
}

// If this refusal were lost, the first update on the connection would have an unknown outcome.
func TestMembers_ARefusalThatArrivesWithTheMembershipIsNotLost(t *testing.T) {
	c := newCluster(t, "a")
	f := c.nodes[0]
	c.set(func() {
		f.members = membership(1, f)
		f.dismisses = true
	})
	_, err := c.client(noPolls).directory.named("a").open(testContext(t), thisNode)
	require.ErrorContains(t, err, "the node is stopping")
}

func TestMembers_BadResponsesAreRefused(t *testing.T) {
	for _, text := range []string{"", "[]", `{"members":[` + strings.Repeat("{},", maxMembers) + "{}]}", strings.Repeat(" ", maxMembersBytes) + "{}"} {
		_, err := decodeMembers([]byte(text))
		require.Error(t, err)
	}
}
