package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// bootstrappedTrio returns a cluster of n nodes whose log contains their addresses.
func bootstrappedTrio(t *testing.T, n int, edit func(int, *Config)) *trio {
	tr := newTrio(t, n, func(i int, c *Config) {
		if c.LeasePeriod = briefLease; edit != nil {
			edit(i, c)
		}
	})
	tr.awaitAddresses()
	return tr
}

// awaitAddresses waits for the log entry with the nodes' addresses, which the first master proposes
// on its own.
func (tr *trio) awaitAddresses() {
	tr.t.Helper()
	tr.everywhere("the addresses in the log", func(s *Server) bool { return s.Status().Members.Instance != 0 })
}

func (tr *trio) everywhere(what string, holds func(*Server) bool) {
	tr.t.Helper()
	for _, s := range tr.servers {
		tr.await(what, func() bool { return s == nil || holds(s) })
	}
}

// machine starts a server with new ports, whose file lists itself and the given servers.
func (tr *trio) machine(name string, edit func(*Config), others ...int) int {
	c := tr.configs[others[0]]
	c.Name, c.Home, c.ClusterIncarnation = name, tr.t.TempDir(), tr.servers[others[0]].Status().Cluster.String()
	c.PeerListener, c.ClientListener = nettest.Listen(tr.t, "127.0.0.1:0"), nettest.Listen(tr.t, "127.0.0.1:0")
	c.Nodes = []peer.Node{{Name: name, IPs: []string{"127.0.0.1"}, MessagingPort: nettest.PortOf(c.PeerListener), ClientPort: nettest.PortOf(c.ClientListener)}}
	for _, i := range others {
		c.Nodes = append(c.Nodes, tr.nodes[i])
	}
	if edit != nil {
		edit(&c)
	}
	tr.nodes, tr.configs, tr.servers = append(tr.nodes, c.Nodes[0]), append(tr.configs, c), append(tr.servers, nil)
	tr.start(len(tr.servers) - 1)
	return len(tr.servers) - 1
}

// insist repeats a membership request about server i until it is done.
func (tr *trio) insist(op core.MemberOp, i int, old string) {
	tr.t.Helper()
	req := core.MemberRequest{Op: op, Node: core.Member{Name: tr.nodes[i].Name, Address: tr.nodes[i].LogAddress()}, Old: old, Repeated: true}
	err, done := errors.New("not asked"), make(chan error, 1)
	for end := time.Now().Add(nettest.Timeout); err != nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		require.NoError(tr.t, tr.servers[tr.master()].host.Do(func(r *replica.Replica, now core.Time) {
			r.ChangeMembers(now, req, func(a replica.Response) { done <- a.Err })
		}))
		err = <-done
	}
	require.NoError(tr.t, err, tr.logs)
}

// voteSays waits until the health check of server i's vote fails with the given text, or until it
// passes if the text is empty.
func (tr *trio) voteSays(i int, text string) {
	tr.t.Helper()
	require.Eventually(tr.t, func() bool {
		checks, _ := tr.servers[i].admin.Ready(false, nil)
		why := checks[slices.IndexFunc(checks, func(c admin.CheckResult) bool { return c.Name == "vote" })].Failing
		return strings.Contains(why, text) && (why == "") == (text == "")
	}, nettest.Timeout, 2*time.Millisecond, "%q\n%v", text, tr.logs)
}

func (tr *trio) logged(texts ...string) {
	tr.t.Helper()
	for _, text := range texts {
		nettest.Eventually(tr.t, "in the log: "+text, func() bool { return strings.Contains(tr.logs.String(), text) })
	}
}

// linked waits until server i is connected to the named peer at the given port.
func (tr *trio) linked(i int, name string, port int) {
	tr.t.Helper()
	nettest.Eventually(tr.t, "the link to "+name, func() bool {
		return tr.servers[i].peers.Peer(name).Dialled() == fmt.Sprint("127.0.0.1:", port)
	})
}

func TestPeers_ANodeIsRefusedUntilItIsAddedAndForgottenWhenItIsRemoved(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 2, nil)
	added := tr.machine("a", nil, 1) // its seats differ from those of all other nodes
	tr.voteSays(added, "n1 does not recognize a as a member. Next: if this node is new to the cluster, run arakoon member add a")
	require.Contains(t, tr.servers[added].admin.StatusPage(false).Waiting, "arakoon member add a")
	require.Nil(t, tr.servers[1].peers.Peer("a"))
	tr.insist(core.MemberOpAddLearner, added, "")
	tr.voteSays(added, "arakoon member promote a")
	tr.insist(core.MemberOpPromote, added, "")
	tr.voteSays(added, "")

	tr.insist(core.MemberOpRemove, 0, "")
	tr.voteSays(0, "this node was removed from the cluster")
	tr.logged("arakoon member add a", "a learner was added", "a member has become a voter", "a member was removed", "this node was removed")
	tr.stop(0)
	p := tr.servers[1].peers.Peer("n0")
	nettest.Eventually(t, "it isn't dialled any more", func() bool { return !p.Connected() && !p.Expected() })
	require.NotContains(t, tr.logs.String(), `msg="lost the connection to a peer" peer=n0`)
}

func TestPeers_ANodeThatWasRemovedWhileItWasDownIsNotified(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 2, nil)
	added := tr.machine("a", nil, 0)
	tr.insist(core.MemberOpAdd, added, "")
	tr.voteSays(added, "")
	tr.stop(added)
	tr.insist(core.MemberOpRemove, added, "")
	for i := range 2 { // now neither file nor log has its name
		tr.stop(i)
		tr.start(i)
	}
	tr.start(added)
	tr.voteSays(added, "this node was removed from the cluster")
}

func TestPeers_ANodeThatWasDownLearnsFromUnknownNodes(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 3, nil)
	tr.stop(0)
	a := tr.machine("a", nil, 2)
	tr.insist(core.MemberOpReplace, a, "n1")
	tr.stop(1)
	b := tr.machine("b", nil, a) // it knows none of the original voters
	tr.insist(core.MemberOpReplace, b, "n2")
	tr.stop(2)
	tr.stop(a)
	nettest.Eventually(t, "the end of the lease", func() bool { return !tr.servers[b].Status().Serving })
	tr.start(0)
	tr.master()
}

func TestPeers_ANewMachineWaitsForTheOldOneToGoAndThenKeepsItsName(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 3, nil)
	for i := range 2 {
		tr.linked(2, tr.nodes[i].Name, tr.nodes[i].MessagingPort) // or the twin could be the first to connect
	}
	twin := tr.machine("n2", nil, 0, 1)
	tr.voteSays(twin, "is connected to another process called n2")
	tr.logged("a peer refused this node's connection", "two processes claim to be n2")
	require.Zero(t, tr.servers[twin].peers.Counters()["frames_in"], "it was told something")
	require.Zero(t, tr.servers[twin].peers.Counters()["frames_out"], "it was listened to")

	tr.stop(2)
	tr.voteSays(twin, "")
	tr.everywhere("the new address", func(s *Server) bool { return s.Status().Members.Voters[2].Address == tr.nodes[twin].LogAddress() })
	tr.logged("a voter has regained its vote", "a member's address has changed")

	tr.start(2) // at the address that the others' files have
	tr.voteSays(2, "this disk was replaced")
	tr.stop(0)
	tr.start(0)
	tr.linked(0, "n2", tr.nodes[twin].MessagingPort)
	tr.stop(twin)
	tr.voteSays(2, "arakoon member promote n2")
	tr.start(twin)
	tr.linked(0, "n2", tr.nodes[twin].MessagingPort)
	tr.linked(1, "n2", tr.nodes[twin].MessagingPort)
	tr.voteSays(2, "this disk was replaced") // its messages are now ignored
}

func TestPeers_ADiskMovesToAnotherAddress(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 2, nil) // there is no master until it is found
	tr.stop(1)
	moved := tr.machine("n1", func(c *Config) { c.Home = tr.configs[1].Home }, 0)
	stays := func(s *Server) bool {
		v := s.Status().Members.Voters[1]
		return v.Address == tr.nodes[moved].LogAddress() && v.ID == 2
	}
	tr.everywhere("the new address", stays)

	tr.stop(moved)
	anywhere := tr.machine("n1", func(c *Config) {
		c.Home, c.Nodes[0].IPs, c.Nodes[0].MessagingPort = tr.configs[1].Home, []string{"0.0.0.0"}, 0
	}, 0)
	tr.linked(0, "n1", tr.servers[anywhere].PeerAddrs()[0].(*net.TCPAddr).Port)
	require.Empty(t, tr.nodes[anywhere].LogAddress())
}

func TestPeers_ACopyAtOtherAddressesKeepsAwayFromTheOriginal(t *testing.T) {
	t.Parallel()
	clone := newTrio(t, 3, withBriefLease)
	for i := range 3 {
		clone.stop(i)
	}
	original := bootstrappedTrio(t, 3, nil)
	original.write(0, 1) // makes the commit index of the addresses durable
	original.everywhere("the write", func(s *Server) bool { return s.Status().Applied > s.Status().Members.Instance })
	original.stop(0)
	original.stop(1)
	// The clone uses the directories of the original, so it must stop before they are removed.
	t.Cleanup(func() {
		for i, s := range clone.servers {
			if s != nil {
				clone.stop(i)
			}
		}
	})
	for i := range 3 {
		clone.configs[i].Home = original.configs[i].Home
	}
	advertisesItsFile := func(s *Server) bool {
		return slices.EqualFunc(s.admin.Membership().Members, clone.nodes, func(m clusterinfo.Member, n peer.Node) bool { return m.ClientPort == n.ClientPort })
	}

	clone.start(0)
	clone.logged("cluster recover --clone n0")
	clone.everywhere("the addresses in the file", advertisesItsFile)

	clone.start(1)
	clone.everywhere("the new addresses in the log", func(s *Server) bool {
		return slices.EqualFunc(s.Status().Members.Voters, clone.nodes, func(m core.Member, n peer.Node) bool { return m.Address == n.LogAddress() })
	})
	require.NotContains(t, clone.logs.String(), "address_from=log")
	for i := range 2 {
		require.False(t, clone.servers[i].peers.Peer("n2").Connected())
	}
}

// forward forwards the connections of l to a port, until the returned function is called.
func forward(l net.Listener, port int) (stop func()) {
	var wg sync.WaitGroup
	pass := func(to, from net.Conn) { _, _ = io.Copy(to, from); _ = to.Close() }
	wg.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			defer in.Close()
			if out, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
				wg.Go(func() { pass(in, out) })
				wg.Go(func() { pass(out, in) })
			}
		}
	})
	return func() { _ = l.Close(); wg.Wait() }
}

func TestPeers_AProxyOfTheFileIsUsedWheneverItWorks(t *testing.T) {
	t.Parallel()
	proxy := nettest.Listen(t, "127.0.0.1:0")
	var stop func()
	tr := bootstrappedTrio(t, 2, func(i int, c *Config) {
		if i == 0 {
			stop = forward(proxy, c.Nodes[1].MessagingPort)
			c.Nodes = []peer.Node{c.Nodes[0], {Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: nettest.PortOf(proxy)}}
		}
	})
	tr.everywhere("the node's own address", func(s *Server) bool { return s.Status().Members.Voters[1].Address == tr.nodes[1].LogAddress() })
	tr.linked(0, "n1", nettest.PortOf(proxy))
	stop()
	tr.linked(0, "n1", tr.nodes[1].MessagingPort)
	defer forward(nettest.Listen(t, proxy.Addr().String()), tr.nodes[1].MessagingPort)()
	tr.linked(0, "n1", nettest.PortOf(proxy))
}

// Limit: Node names in a node's peer table
func TestPeers_SeatsOfNodesThatAreNoMembersAreUsedAgain(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 2, nil)
	s := tr.servers[0]
	var met []*peer.Peer
	for i := range 2 * core.MaxSeats {
		<-s.host.AddPeer(fmt.Sprint("x", i))
		met = append(met, s.peers.Peer(fmt.Sprint("x", i)))
	}
	require.Len(t, s.peers.Peers(), core.MaxSeats-1)
	unseated := slices.DeleteFunc(met, func(p *peer.Peer) bool { return p == nil || slices.Contains(s.peers.Peers(), p) })
	require.Len(t, unseated, core.MaxSeats+2)
	tr.linked(0, "n1", tr.nodes[1].MessagingPort)
}

// A client that never retries is served by a master that the new voters have yet to elect.
func TestPeers_ClientsWaitWhileTheirMasterIsElectedAgain(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 3, func(_ int, c *Config) { c.LeasePeriod, c.Master = nettest.LeasePeriod, "n0" })
	s := tr.servers[tr.master()]
	var held []core.Envelope
	onLoop := func(f func()) { require.NoError(t, s.host.Do(func(*replica.Replica, core.Time) { f() })) }
	onLoop(func() {
		s.network.send = func(envs []core.Envelope) {
			for _, e := range envs {
				if e.Msg.Kind() == core.KindPrepare {
					held = append(held, e)
				} else {
					s.peers.Send([]core.Envelope{e})
				}
			}
		}
	})
	tr.await("the master campaigns again", func() bool {
		_ = s.host.Do(func(r *replica.Replica, now core.Time) {
			r.ChangeMembers(now, core.MemberRequest{Op: core.MemberOpRemove, Node: core.Member{Name: "n2"}, Repeated: true}, func(replica.Response) {})
		})
		return s.Status().Role == core.RoleCandidate
	})
	c := nettest.Connect(t, s.ClientAddrs()[0])
	c.Send(wire.AppendCommand(nil, wire.OpWhoMaster), wire.AppendCommand(nil, wire.OpExpectProgressPossible))
	require.Equal(t, "n0", string(c.Receive(wire.OpWhoMaster).Option.Bytes))
	require.True(t, c.Receive(wire.OpExpectProgressPossible).Found)
	c.Send(nettest.Set("k", "1"))
	nettest.Eventually(t, "the update waits", func() bool { return s.Status().Queued == 1 })
	onLoop(func() { s.network.send = s.peers.Send; s.peers.Send(held) })
	require.Nil(t, c.Receive(wire.OpSet).Err)
	require.NotContains(t, tr.logs.String(), "no longer serves")
}
