package cluster

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/startup"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file does what the command does around a replica. It gathers the facts for startup.Decide, reports the
// handshakes of peers, and ends the process of a removed node.

// startupState is the part of Node that describes how its processes are started.
type startupState struct {
	joinsExisting bool                    // the operator has added the node to a running cluster
	peerAddresses [config.MaxNodes]string // addresses that the operator has copied from the list of members
	// DiskAddresses lists the addresses at which the current disk has been started.
	DiskAddresses []string
	decision      startup.Decision        // of the latest process
	retryAt       int64                   // simulated time of the next start after a refusal or a wait
	callers       [config.MaxNodes]uint32 // for each peer, the last of its processes whose call was reported
}

// etcdFlags holds the flags of etcd that decide how an empty node starts.
type etcdFlags struct {
	token    string // empty if the flag is omitted
	existing bool
}

// flags returns the node's flags. As with most installers, a node that is added later gets no token.
func (n *Node) flags() etcdFlags {
	if n.joinsExisting {
		return etcdFlags{existing: true}
	}
	return etcdFlags{token: oracle.ClusterID}
}

// defaultToken is the value of --initial-cluster-token if the flag is omitted.
const defaultToken = "etcd-cluster"

// mayStart decides whether the node's next process opens its files. Otherwise the start is repeated later, either by the
// waiting process or by its supervisor.
func (n *Node) mayStart() bool {
	w := n.W
	n.updateConfigFile()
	var dir startup.Directory
	if !n.Ledger.Incarnation.IsZero() {
		dir = startup.Directory{ClusterID: oracle.ClusterID, Name: n.Name(), HasFiles: true, InMember: w.Opts.EtcdFlags}
		dir.Blank = n.Ledger.Genesis == nil && n.Ledger.InStore == 0
	}
	cfg := n.Config()
	decision, err := w.decideStart(&cfg.Core, n.flags(), dir, n.isConnectedTo)
	switch {
	case err != nil:
		w.Coverage.Hit(MarkStartRefused)
		w.Line(trace.Process, n.Id(), "refuses to start: %v", err)
	case decision.Action == startup.Wait:
		w.Coverage.Hit(MarkStartWaits)
		w.Line(trace.Process, n.Id(), "waits for a response from its cluster")
	default:
		n.decision = decision
		n.Address = decision.Address
		n.callers = [config.MaxNodes]uint32{}
		if !slices.Contains(n.DiskAddresses, n.Address) {
			n.DiskAddresses = append(n.DiskAddresses, n.Address)
		}
		return true
	}
	n.retryStart()
	return false
}

// retryStart schedules another start, unless one is already scheduled.
func (n *Node) retryStart() {
	if w := n.W; n.retryAt <= w.Now {
		n.retryAt = w.Now + int64(w.Opts.Lease)/4
		w.Push(Event{At: n.retryAt, Kind: EvStart, Node: n.Id()})
	}
}

func (n *Node) isConnectedTo(peer *Node) bool {
	cuts := &n.W.Net.Cuts
	return cuts[n.Seat][peer.Seat] == 0 && cuts[peer.Seat][n.Seat] == 0
}

// decideStart calls startup.Decide for a node with the configuration c. If the decision depends on the peers, it probes
// those that are running and that the node reaches.
func (w *World) decideStart(c *core.Config, flags etcdFlags, dir startup.Directory,
	reaches func(*Node) bool) (startup.Decision, error) {
	self := c.Seats[c.Self]
	facts := startup.Config{Name: self.Name, Address: self.Address, ClusterID: c.ClusterID, Existing: c.ExplicitBootstrap,
		Alone: len(c.Seats) == 1, Private: !w.Opts.EtcdFlags, LeasePeriod: c.LeasePeriod}
	if w.Opts.EtcdFlags {
		facts.EtcdFlags = true
		facts.ClusterID = cmp.Or(flags.token, defaultToken)
		facts.DefaultClusterID = flags.token == ""
		facts.Existing = flags.existing
		facts.SameEndpoint = func(a, b string) bool { return a == b }
		facts.PeerURLs = func(address string) string { return address }
	}
	decision, err := startup.Decide(facts, dir, nil)
	if err != nil || decision.Action != startup.Wait {
		return decision, err
	}
	var peers []recovery.Peer
	for _, s := range c.Seats {
		if s.Name != self.Name {
			peer := w.Named(s.Name)
			peers = append(peers, peer.respondToProbe(reaches(peer)))
		}
	}
	return startup.Decide(facts, dir, peers)
}

func (n *Node) respondToProbe(reachable bool) recovery.Peer {
	if !reachable || !n.responds() {
		return recovery.Peer{Name: n.Name(), Problem: "no response"}
	}
	status := n.Replica.Status(n.ClockFn())
	if status.Cluster.IsZero() {
		return recovery.Peer{Name: n.Name()}
	}
	return recovery.Peer{Name: n.Name(), ClusterID: oracle.ClusterID, Places: status.Places}
}

func (n *Node) responds() bool { return n.IsRunning() && n.PausedUntil <= n.W.Now }

// applyDecision changes the configuration of a new process as the decision demands.
func (w *World) applyDecision(c *core.Config, d startup.Decision) {
	c.ClusterID = d.ClusterID
	c.ExplicitBootstrap = d.ExplicitBootstrap
	c.ListenFirst = d.ListenFirst
	c.JoinByAddress = w.Opts.EtcdFlags
}

// callTo returns the call that the node's handshake reports to the process with the given name, address and disk. The
// result dials is false unless the node has a member with that name and address.
func (n *Node) callTo(name, address string, disk core.Incarnation) (call core.Called, dials bool) {
	if !n.responds() || n.Name() == name || n.ClusterVersion < config.PlacesVersion {
		return call, false
	}
	peer := n.Replica.Peers()[config.SeatOf(name)]
	if !peer.Member || peer.Address != address {
		return call, false
	}
	status := n.Replica.Status(n.ClockFn())
	return core.Called{Name: n.Name(), Address: n.Address, Listed: peer.Address,
		HasMaster: status.Voter && status.Master != "", KnowsDisk: peer.Incarnation == disk}, true
}

// receiveCalls reports the first handshake of each process that dials the node as a member.
func (n *Node) receiveCalls() {
	for _, peer := range n.W.Nodes {
		if n.callers[peer.Seat] == peer.Life || !n.isConnectedTo(peer) {
			continue
		}
		if call, dials := peer.callTo(n.Name(), n.Address, n.Ledger.Incarnation); dials {
			n.callers[peer.Seat] = peer.Life
			n.Call(func(r *replica.Replica, now core.Time) { r.Called(now, call) })
		}
	}
}

// pollHosts does the periodic work of each server in a run in which members move. It reports the calls of peers, and
// ends a process with etcd's flags if its node was removed. The supervisor does not restart such a process.
func (w *World) pollHosts() {
	for _, n := range w.Nodes {
		if !w.Opts.MemberCalls || !n.responds() {
			continue
		}
		n.receiveCalls()
		if w.Opts.EtcdFlags && n.Replica.Status(n.ClockFn()).RemovedForGood {
			w.Checks.ExitsAsRemoved(n)
			w.Coverage.Hit(MarkExitsRemoved)
			n.Off = true
			n.TakeDown("it exits because it was removed")
		}
	}
}
