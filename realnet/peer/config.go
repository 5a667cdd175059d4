package peer

import (
	"cmp"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Config holds the settings of a Transport.
type Config struct {
	ClusterID   string
	Name        string // name of this node, which must be listed in Nodes
	Nodes       Nodes  // ordered by peer index
	LeasePeriod time.Duration
	Dialer      certs.Dialer    // used for outgoing connections only
	Rule        *certs.PeerRule // applies to incoming connections. If it is nil, a certificate must name its node.
	Seed        uint64          // seeds the jitter of reconnection attempts
	Limits      guard.Limits    // resource limits, with defaults already filled in
	Log         *slog.Logger
	// ProbeResponse, if not nil, returns the response to a Probe. With TLS, it requires a Rule.
	ProbeResponse func() any
	// HasMaster, if not nil, reports whether this node is a voter that knows a master.
	HasMaster func() bool
	// Called, if not nil, receives each call from a node that belongs to a cluster. It must not block.
	Called func(core.Called)
	// ProgramToken is the secret of the program that embeds this node, or empty. See Transport.NodeOfProgram.
	ProgramToken string
}

// Nodes lists the nodes in the configuration file. It may differ from the cluster membership, which
// is defined by the replicated log.
type Nodes []Node

// Index returns the index of the named node, or -1 if it is not listed.
func (ns Nodes) Index(name string) int {
	return slices.IndexFunc(ns, func(n Node) bool { return n.Name == name })
}

// Find returns the named node, or nil if it is not listed.
func (ns Nodes) Find(name string) *Node {
	if i := ns.Index(name); i >= 0 {
		return &ns[i]
	}
	return nil
}

// Node describes one node in the configuration file.
type Node struct {
	Name string
	// IPs holds the node's IP addresses or host names. Peers try them in order, and the node
	// listens on all of them unless Listen specifies otherwise.
	IPs           []string
	ClientPort    int    // 0 selects a free port (local node only)
	MessagingPort int    // 0 selects a free port (local node only)
	AdminPort     int    // 0 disables the admin port
	AdminIP       string // defaults to 127.0.0.1
	EtcdPort      int    // 0 disables the etcd port
	Datacentre    string
	Learner       bool // true if the node is not one of the initial voters
	Witness       bool // true if the node votes and keeps a log but serves no data

	EtcdURLs []string // URLs for the etcd member list, or nil to derive them from IPs
	Listen   address.Listen
	// VerifiedHosts lists the hosts that clients look for in the node's certificate.
	VerifiedHosts []string
}

// Addresses returns the host:port addresses at which other machines can reach the given port of the
// node.
func (n *Node) Addresses(port int) []string { return address.Join(n.IPs, port) }

// Address returns the hosts, ports and URLs at which others reach the node.
func (n *Node) Address() address.Address {
	return address.Address{IPs: n.IPs, ClientPort: n.ClientPort, MessagingPort: n.MessagingPort,
		AdminPort: n.AdminPort, AdminIP: n.AdminIP, EtcdPort: n.EtcdPort, EtcdURLs: n.EtcdURLs}
}

// LogAddress returns the node's address in the form stored in the replicated log. It returns "" if
// other nodes could not use the address, for example because it contains a wildcard IP.
func (n *Node) LogAddress() string {
	if n.MessagingPort == 0 || slices.ContainsFunc(n.IPs, address.Wildcard) {
		return ""
	}
	a := n.Address()
	a.EtcdPort = 0
	a.EtcdURLs = nil
	return validText(a, address.Parse)
}

// announcement returns the address that the node sends to its peers in a handshake.
// If no messaging port is configured, it uses the port on which the node actually listens.
func (n *Node) announcement(listens net.Addr) string {
	a := n.Address()
	if tcp, ok := listens.(*net.TCPAddr); ok && n.MessagingPort == 0 {
		a.MessagingPort = tcp.Port
	}
	return validText(a, address.ParseAnnounced)
}

// validText formats an address, or returns "" if other nodes would fail to parse it. A node whose
// list of host names is too long then remains reachable at the addresses in its peers'
// configuration files.
func validText(a address.Address, parse func(string) (address.Address, error)) string {
	if _, err := parse(a.String()); err != nil {
		return ""
	}
	return a.String()
}

// ListenAddresses returns the default listening addresses of the given port. If the node
// has a host name other than localhost, it listens on all interfaces, because a machine may resolve
// its own name to an address that other machines cannot reach.
func (n *Node) ListenAddresses(port int) (all []string) {
	if slices.ContainsFunc(n.IPs, listensEverywhere) {
		return []string{net.JoinHostPort("", strconv.Itoa(port))}
	}
	for _, ip := range n.IPs {
		all = append(all, net.JoinHostPort(ip, strconv.Itoa(port)))
	}
	return all
}

func listensEverywhere(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != "localhost"
}

// EtcdListenAddresses returns the addresses on which the node listens for etcd clients, or nil if
// it has no etcd port.
func (n *Node) EtcdListenAddresses() []string {
	if n.EtcdPort == 0 {
		return nil
	}
	return n.ListenAddresses(n.EtcdPort)
}

// AdminListenAddresses returns the address on which the admin port listens, or nil if the node has
// none. If AdminIP is one of the node's own host names, the port listens on all interfaces like the
// other ports. Any other name may refer to a private network, so the port is bound only to that
// name's address.
func (n *Node) AdminListenAddresses() []string {
	if n.AdminPort == 0 {
		return nil
	}
	host := cmp.Or(n.AdminIP, "127.0.0.1")
	if slices.Contains(n.IPs, host) && listensEverywhere(host) {
		host = ""
	}
	return []string{net.JoinHostPort(host, strconv.Itoa(n.AdminPort))}
}
