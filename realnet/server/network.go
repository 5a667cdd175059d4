package server

import (
	"net"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// network implements host.Network with the peer transport. Except for receive, its methods belong to
// the event loop.
type network struct {
	server    *Server
	directory peer.Directory        // the transport's current directory
	send      func([]core.Envelope) // the transport's Send, which a test replaces
}

// startPeers starts the peer transport and connects it to the host.
func (s *Server) startPeers(listeners []net.Listener) {
	c := &s.cfg
	cfg := &peer.Config{
		ClusterID: c.ClusterID, Name: c.Name, Nodes: c.Nodes, LeasePeriod: c.LeasePeriod,
		Dialer: s.protection.peerDialer(), Rule: c.TLS.PeerRule, HasMaster: s.votesForMaster, Called: s.called,
		Seed: c.Environment.newSeed(), Limits: c.Limits, Log: c.logOf(LogPeers), ProgramToken: c.ProgramToken,
	}
	if c.EtcdFlags {
		cfg.ProbeResponse = s.probeResponse
	}
	st := s.replica.Status(s.Clock())
	n := &network{server: s, directory: peer.Directory{Seats: s.replica.Peers(), Reservations: st.Members.Reservations}}
	n.noteCluster(&st)
	s.network = n
	s.peers = peer.NewTransport(cfg, st.Incarnation, listeners, n.receive, s.host.AddPeer)
	n.send = s.peers.Send
	s.peers.SetDirectory(n.directory)
	s.peers.Start()
}

// votesForMaster implements peer.Config.HasMaster. The transport starts before the first status is published.
func (s *Server) votesForMaster() bool {
	st := s.monitor.status.Load()
	return st != nil && st.Voter && st.Master != ""
}

// probeResponse implements peer.Config.ProbeResponse.
func (s *Server) probeResponse() any {
	if st := s.monitor.status.Load(); st != nil && !st.Cluster.IsZero() {
		return recovery.Peer{ClusterID: s.cfg.ClusterID, Places: st.Places}
	}
	return recovery.Peer{}
}

// called implements peer.Config.Called.
func (s *Server) called(c core.Called) {
	_ = s.host.Do(func(r *replica.Replica, now core.Time) { r.Called(now, c) }) // a refused caller dials again
}

// SetVersion implements host.Network.
func (n *network) SetVersion(version byte, since core.Instance) {
	n.server.peers.SetVersion(version, since)
}

// SetPeers implements host.Network. It also passes the membership to the ports that serve clients.
func (n *network) SetPeers(peers []core.Peer) {
	n.directory.Seats = peers
	n.directory.Reservations = n.server.replica.Members().Reservations
	n.server.peers.SetDirectory(n.directory)
	n.server.protection.setMembers(n.server.replica.Members())
}

// noteCluster records the identity of the cluster in the directory, and reports whether it has changed.
func (n *network) noteCluster(st *replica.Status) (changed bool) {
	d := &n.directory
	genesis := st.Ancestry.Genesis
	if st.Ancestry.Yielded { // a handshake would otherwise fence the members of the old cluster during their next election
		genesis = nil
	}
	sameAncestry := genesis == d.Genesis && st.Ancestry.Quiet == d.Quiet && st.Ancestry.Notice == d.Notice
	if st.Cluster == d.Cluster && sameAncestry && slices.Equal(st.Members.Retired, d.Retired) {
		return false
	}
	d.Cluster = st.Cluster
	d.Genesis = genesis
	d.Quiet = st.Ancestry.Quiet
	d.Notice = st.Ancestry.Notice
	d.Retired = st.Members.Retired
	return true
}

// Send implements host.Network.
func (n *network) Send(messages []core.Envelope) {
	c := &n.server.cfg
	seats := n.directory.Seats
	if c.OnlyPeer != "" {
		isForOther := func(e core.Envelope) bool { return seats[e.To].Name != c.OnlyPeer }
		messages = slices.DeleteFunc(slices.Clone(messages), isForOther)
	}
	if o := c.Environment.Observer; o != nil {
		for i := range messages {
			o.Sent(seats[messages[i].To].Name, messages[i].Msg)
		}
	}
	n.send(messages)
}

// receive passes messages from the transport to the host.
func (n *network) receive(from string, messages []core.Envelope, size int) bool {
	if o := n.server.cfg.Environment.Observer; o != nil {
		for i := range messages {
			o.Received(from, messages[i].Msg)
		}
	}
	return n.server.host.Receive(from, messages, size)
}
