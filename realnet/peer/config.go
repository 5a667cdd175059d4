package peer

import (
	"cmp"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Config is what a Transport needs of the node's configuration.
type Config struct {
	ClusterID   string
	Name        string // of this node; one of Nodes
	Nodes       Nodes  // ordered by seat
	LeasePeriod time.Duration
	Dialer      certs.Dialer // of connections to peers; the listeners bring their own TLS
	Limits      guard.Limits // with the defaults filled in
	Log         *slog.Logger
}

// Nodes are the nodes of the configuration file. The members, which the log defines, may differ.
type Nodes []Node

// Index returns the position of the named node, or -1 if the file lacks it.
func (ns Nodes) Index(name string) int {
	return slices.IndexFunc(ns, func(n Node) bool { return n.Name == name })
}

// Find returns the named node, or nil if the file lacks it.
func (ns Nodes) Find(name string) *Node {
	if i := ns.Index(name); i >= 0 {
		return &ns[i]
	}
	return nil
}

// Node is one node of the cluster file.
type Node struct {
	Name          string
	IPs           []string // or host names; it listens on each, peers try them in turn
	ClientPort    int      // 0: any free port (this node only)
	MessagingPort int      // 0: any free port (this node only)
	AdminPort     int      // 0: no admin listener
	AdminIP       string   // empty: 127.0.0.1
	EtcdPort      int      // 0: no listener for etcd's clients
	Datacentre    string
	Learner       bool // is none of the founding voters
	Witness       bool // votes and keeps the log, serves no data
}

// Addresses are where others reach one of a node's ports.
func (n *Node) Addresses(port int) []string {
	var a []string
	for _, ip := range n.IPs {
		a = append(a, net.JoinHostPort(ip, strconv.Itoa(port)))
	}
	return a
}

// LogAddress is the node's address for the replicated log; "" if it would be of no use to others.
func (n *Node) LogAddress() string {
	if n.MessagingPort == 0 || slices.ContainsFunc(n.IPs, address.Wildcard) {
		return ""
	}
	return validText(address.Address{IPs: n.IPs, ClientPort: n.ClientPort, MessagingPort: n.MessagingPort, AdminPort: n.AdminPort, AdminIP: n.AdminIP})
}

// announcement is what a node that listens at an address tells its peers in the handshake.
func (n *Node) announcement(listens net.Addr) string {
	a := address.Address{IPs: n.IPs, MessagingPort: n.MessagingPort}
	if tcp, ok := listens.(*net.TCPAddr); ok && n.MessagingPort == 0 {
		a.MessagingPort = tcp.Port
	}
	return validText(a)
}

// validText formats an address, or returns "" if other nodes would refuse to parse it. A node with a
// very long list of names is then still reached through its peers' files.
func validText(a address.Address) string {
	if _, err := address.Parse(a.String()); err != nil {
		return ""
	}
	return a.String()
}

// ListenAddresses returns where the node listens for one of its ports. With a host name other than
// localhost it listens on all interfaces, because a machine may resolve its own name to an address
// that others can't reach.
func (n *Node) ListenAddresses(port int) []string {
	if slices.ContainsFunc(n.IPs, listensEverywhere) {
		return []string{net.JoinHostPort("", strconv.Itoa(port))}
	}
	return n.Addresses(port)
}

func listensEverywhere(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != "localhost"
}

// EtcdListenAddresses returns where the node listens for etcd's clients, if it does.
func (n *Node) EtcdListenAddresses() []string {
	if n.EtcdPort == 0 {
		return nil
	}
	return n.ListenAddresses(n.EtcdPort)
}

// AdminListenAddresses returns where the admin port listens, if there is one. Under one of the node's
// own names it listens like the other ports. Any other name may stand for a closed network, so the port
// is bound to its address.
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
