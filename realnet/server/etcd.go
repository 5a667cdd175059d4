package server

import (
	"net"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// startEtcd starts the etcd API server if the node has an etcd port. It must be called before the
// event loop starts.
func (s *Server) startEtcd(ls *listeners, audit *guard.Audit) {
	listeners := ls.etcd
	if len(listeners) == 0 {
		return
	}
	s.etcdStarting.Add(1)
	defer s.etcdStarting.Done()
	c := &s.cfg

	var shared backend.Native
	if c.sharesClientPort() {
		shared = native.SharedPort{Server: s.native, NeedsCertificate: c.TLS.ValidateService}
		s.clientAddrs = addrsOf(listeners)
	}
	var divert func(net.Conn, []byte) bool
	if c.sharesAdminPort() {
		l := admin.SharedListener{ConnQueue: guard.NewConnQueue(listeners[0].Addr())}
		ls.admin = []net.Listener{l}
		divert = l.Divert
	}
	s.etcd = c.Etcd(backend.Config{
		ClusterID: c.ClusterID, Name: c.Name, Settings: c.Settings, NodeSettings: c.NodeSettings,
		NeedsIdentity:      c.TLS.Service && c.TLS.checksRequests(),
		AdminNeedsIdentity: s.protection.adminRules().AdminNeedsIdentity,
		Slots:              s.slots, Gate: s.gate, Watchers: s.watchers, Limits: c.Limits, Log: c.Log,
		Tokens: c.tokens, Admin: s.admin, Audit: audit, Native: shared, DivertAdmin: divert,
	}, s, listeners)
	for _, l := range ls.metrics {
		ls.admin = append(ls.admin, s.admin.MetricsListener(l, s.etcd.Probes()))
	}
}

// sharesAdminPort reports whether the etcd port of this node also serves the requests of the admin port.
func (c *Config) sharesAdminPort() bool {
	n := &c.Nodes[c.self()]
	return c.sharesClientPort() && n.AdminPort == n.EtcdPort && n.AdminIP == ""
}

// sharesClientPort reports whether the etcd port of this node also serves the native protocol.
func (c *Config) sharesClientPort() bool {
	n := &c.Nodes[c.self()]
	return n.EtcdPort != 0 && n.EtcdPort == n.ClientPort
}

// etcdStats returns a function that reports the statistics of the etcd port, or nil if the node has
// no such port. The function must not be called before startEtcd.
func (s *Server) etcdStats(listeners []net.Listener) func() backend.Stats {
	if len(listeners) == 0 {
		return nil
	}
	return func() backend.Stats {
		s.etcdStarting.Wait() // the port serves metrics as soon as it listens
		return s.etcd.Stats()
	}
}

// CallReplica implements backend.Node.
func (s *Server) CallReplica(call func(r *replica.Replica, now core.Time, tag any), done func(replica.Response)) error {
	return s.host.Do(func(r *replica.Replica, now core.Time) { call(r, now, done) })
}

// StoreStats implements backend.Node.
func (s *Server) StoreStats() *kvstore.Stats { return &s.monitor.sample.Load().Store }

// PublishMembers implements backend.Node.
func (s *Server) PublishMembers(done func(error)) {
	err := s.host.Do(func(r *replica.Replica, now core.Time) {
		published := &s.monitor.status.Load().Members
		if m := r.Members(); m.Instance != published.Instance || m.Epoch != published.Epoch {
			s.publish(now)
		}
		done(nil)
	})
	if err != nil {
		done(err)
	}
}

// EtcdMembers implements backend.Node.
func (s *Server) EtcdMembers() (all []backend.Member) {
	ms := s.admin.Membership()
	for i, m := range slices.Concat(ms.Members, ms.Reservations) {
		if i >= len(ms.Members) {
			m.Name = "" // by which etcd's clients recognize a member that has not started
		}
		a := address.Address{IPs: m.IPs, EtcdPort: m.EtcdPort, EtcdURLs: m.EtcdURLs}
		all = append(all, backend.Member{
			ID: core.Member{Name: m.Name, EtcdID: m.EtcdID}.ListedID(), Name: m.Name,
			Voter: m.Voter, Learner: !m.Voter && !m.WantsVote, Witness: m.Witness,
			PeerURLs: a.URLs(m.MessagingPort, s.cfg.TLS.Paths.Cert != ""), ClientURLs: a.ClientURLs(s.cfg.TLS.Service),
		})
	}
	return all
}
