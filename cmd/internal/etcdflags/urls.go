package etcdflags

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// An endpoint is a parsed URL. It has either a host and a port, or the path of a Unix socket.
type endpoint struct {
	scheme, host string
	port         int
	socket       string
}

// address returns the endpoint in the form that config.Listen has.
func (e endpoint) address() string {
	if e.socket != "" {
		return address.SocketPrefix + e.socket
	}
	return net.JoinHostPort(e.host, strconv.Itoa(e.port))
}

func (e endpoint) url() string { return e.scheme + "://" + cmp.Or(e.socket, e.address()) }

func (e endpoint) encrypted() bool { return e.scheme == "https" || e.scheme == "unixs" }

// parseURL parses one URL in the value of the named flag.
func (s *settings) parseURL(name, text string) endpoint {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		u = &url.URL{}
	}
	if path := u.Host + u.Path; (u.Scheme == "unix" || u.Scheme == "unixs") && path != "" {
		if strings.Contains(name, "peer") || name == "initial-cluster" {
			s.fail(name, "peers cannot use Unix sockets. Use http://127.0.0.1:PORT, or port 0 for a single node")
		}
		return endpoint{scheme: u.Scheme, socket: path}
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Path != "" {
		s.fail(name, "%q is none of http://HOST:PORT, https://HOST:PORT and unix://PATH", text)
	}
	return endpoint{scheme: u.Scheme, host: cmp.Or(u.Hostname(), "0.0.0.0"), port: int(port)}
}

// endpoints returns the URLs of a flag. The result is never empty.
func (s *settings) endpoints(name string) (all []endpoint) {
	for text := range strings.SplitSeq(s.get(name), ",") {
		all = append(all, s.parseURL(name, text))
	}
	return all
}

// listenEndpoints returns the distinct URLs of those of the flags that have a value.
func (s *settings) listenEndpoints(names ...string) (all []endpoint) {
	for _, name := range names {
		if s.get(name) == "" {
			continue
		}
		for _, e := range s.endpoints(name) {
			switch i := slices.IndexFunc(all, func(other endpoint) bool { return other.address() == e.address() }); {
			case i < 0:
				all = append(all, e)
			case all[i] != e:
				s.fail(name, "%s is listed with and without TLS. Use a port for each", e.address())
			}
		}
	}
	return all
}

// listenAddresses is like listenEndpoints, but returns the addresses.
func (s *settings) listenAddresses(names ...string) (addresses []string) {
	for _, e := range s.listenEndpoints(names...) {
		addresses = append(addresses, e.address())
	}
	return addresses
}

// placeholderPort is the etcd port of a node that advertises only Unix sockets. Port 0 would disable the port.
const placeholderPort = 2379

// translateClientURLs sets the addresses of the etcd port and of the metrics.
func (s *settings) translateClientURLs(cfg *config.Config, hostname string) {
	n := &cfg.Nodes[0]
	n.Listen.Etcd = s.listenAddresses("listen-client-urls", "listen-client-http-urls")
	n.Listen.Metrics = s.listenAddresses("listen-metrics-urls")
	name := "advertise-client-urls"
	if !s.changed(name) {
		name = "listen-client-urls"
	}
	var firstPort int
	for _, e := range s.endpoints(name) {
		if e.port == 0 && e.socket == "" {
			s.fail(name, "clients cannot connect to port 0. Choose a port")
		}
		if address.Wildcard(e.host) {
			s.warn("--%s: clients cannot connect to %s, so the node advertises its host name %s", name, e.host, hostname)
			e.host = hostname
		}
		n.EtcdURLs = append(n.EtcdURLs, e.url())
		firstPort = cmp.Or(firstPort, e.port)
		if e.encrypted() == cfg.TLS.Service { // other nodes and the arakoon command dial this port
			n.EtcdPort = cmp.Or(n.EtcdPort, e.port)
		}
	}
	n.EtcdPort = cmp.Or(n.EtcdPort, firstPort, placeholderPort)
	if err := address.CheckURLs(n.EtcdURLs); err != nil {
		s.fail(name, "%v", err)
	}
}

// translateMembers adds the other members to cfg, and sets the peer addresses of all members. Once the node
// has a log, the log defines the membership, and --initial-cluster may be outdated or missing.
func (s *settings) translateMembers(cfg *config.Config, m machine) {
	const cluster, advertise = "initial-cluster", "initial-advertise-peer-urls"
	for _, member := range s.list(cluster) {
		name, text, _ := strings.Cut(member, "=")
		if name == "" && text != "" {
			continue // installers list the other members that have not started without a name
		}
		if cfg.Node(name) == nil {
			cfg.Nodes = append(cfg.Nodes, config.Node{Name: name})
		}
		s.addPeerURL(cfg.Node(name), cluster, s.parseURL(cluster, text))
	}
	self := &cfg.Nodes[0]
	self.Listen.Messaging = s.listenAddresses("listen-peer-urls")
	for _, e := range s.endpoints("listen-peer-urls") {
		if e.encrypted() != (self.TLSCert != "") {
			s.fail("listen-peer-urls", "http and https cannot be mixed. Use one scheme for all peers")
		}
	}
	if len(self.IPs) == 0 && len(cfg.Nodes) > 1 && !m.hasData {
		s.fail(cluster, "the list lacks this node. Add %s, or correct --name", self.Name)
	}
	source := advertise
	if !s.changed(advertise) && s.endpoints("listen-peer-urls")[0].port != 0 {
		source = "listen-peer-urls" // a member whose initial flags were removed most likely has this address
	}
	if len(self.IPs) == 0 || s.changed(advertise) {
		listed := *self
		self.IPs = nil
		for _, e := range s.endpoints(source) {
			s.addPeerURL(self, source, e)
		}
		s.reconcilePeerURLs(self, &listed, len(cfg.Nodes) == 1, m)
	}
	if len(cfg.Nodes) == 1 && slices.ContainsFunc(self.IPs, address.Wildcard) {
		self.IPs = []string{"localhost"} // no peer dials a single node
	}
	s.completeMembers(cfg)
}

// reconcilePeerURLs sets the peer address of the local node if its entry in --initial-cluster differs from
// --initial-advertise-peer-urls.
//
// As in etcd, the entry identifies an empty node. A pod often has a lasting name there and its current IP address in the
// other flag, and must be recognized after the loss of both its disk and that address. A node with data moves by
// advertising another address, so it cannot simply ignore that flag.
func (s *settings) reconcilePeerURLs(self, listed *config.Node, alone bool, m machine) {
	entry := address.Address{IPs: listed.IPs, MessagingPort: listed.MessagingPort}
	advertised := address.Address{IPs: self.IPs, MessagingPort: self.MessagingPort}
	samePort := entry.MessagingPort == advertised.MessagingPort
	if len(entry.IPs) == 0 || slices.ContainsFunc(entry.IPs, address.Wildcard) || samePort && sameElements(entry.IPs, self.IPs) {
		return
	}
	agree := m.sameEndpoint(entry.String(), advertised.String())
	switch {
	case !m.hasData, slices.ContainsFunc(self.IPs, address.Wildcard), agree && !alone:
		if !agree {
			s.warn("--initial-advertise-peer-urls does not lead to this node's entry in --initial-cluster, which is used " +
				"instead. Correct one of them, because a node that has its data moves to the address that it advertises")
		}
		self.IPs = entry.IPs
		self.MessagingPort = entry.MessagingPort
	case agree, samePort && address.IsName(entry.IPs[0]) && !address.IsName(self.IPs[0]):
		// The node may have moved, or the name may not lead to its new IP address yet. A node that lists only itself
		// also needs both addresses, because it considers itself a copy unless its log records one of them.
		others := slices.DeleteFunc(self.IPs, func(host string) bool { return slices.Contains(entry.IPs, host) })
		self.IPs = slices.Concat(entry.IPs, others)
	}
}

const nameRule = `Use letters, digits, dots and the characters - _ :, but not the name "global"`

// completeMembers validates the members, and sets their ports for the arakoon command.
func (s *settings) completeMembers(cfg *config.Config) {
	const cluster = "initial-cluster"
	self := &cfg.Nodes[0]
	if len(cfg.Nodes) > core.MaxVoters {
		s.fail(cluster, "at most %d members are supported", core.MaxVoters)
	}
	for i := range cfg.Nodes {
		// etcd has no flags for the native protocol and for admin requests, so they share the etcd port. The port
		// of another member is a guess until that member has announced its own.
		n := &cfg.Nodes[i]
		n.ClientPort = self.EtcdPort
		n.AdminPort = self.EtcdPort
		if !address.ValidNodeName(n.Name) {
			s.fail("name", "%q is not a valid name. %s", n.Name, nameRule)
		}
		if len(cfg.Nodes) > 1 && (n.MessagingPort == 0 || slices.ContainsFunc(n.IPs, address.Wildcard)) {
			s.fail(cluster, "the peer URL of %s has a wildcard or port 0. Use an address that peers can dial", n.Name)
		}
		sameURLs := func(o config.Node) bool { return o.MessagingPort == n.MessagingPort && slices.Equal(o.IPs, n.IPs) }
		if slices.ContainsFunc(cfg.Nodes[:i], sameURLs) {
			s.fail(cluster, "%s has the peer URL of another member. Give each member its own", n.Name)
		}
	}
}

// addPeerURL adds a URL from the named flag to the address of a member.
func (s *settings) addPeerURL(n *config.Node, name string, e endpoint) {
	if len(n.IPs) > 0 && e.port != n.MessagingPort {
		s.fail(name, "the peer URLs of %s have different ports. Use one port for each member", n.Name)
	}
	if s.changed(name) && e.scheme != s.endpoints("listen-peer-urls")[0].scheme {
		s.fail(name, "%s uses %s, unlike --listen-peer-urls. Use one scheme for all peers", n.Name, e.scheme)
	}
	n.IPs = append(n.IPs, e.host)
	n.MessagingPort = e.port
}
