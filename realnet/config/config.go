package config

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/address"
)

// Config holds the settings from a configuration file that this server honours. Paths are stored as
// written, so relative paths are resolved against the working directory.
type Config struct {
	File      string
	ClusterID string
	Settings
	Nodes []Node // nodes in the order of the cluster option, followed by any other learners

	// Colocated is true if the cluster's files and systemd unit are named after it. Nodes ignore it.
	Colocated bool

	// ClientHosts lists further host names and addresses under which clients reach the cluster.
	ClientHosts []string

	TLS TLS
	// Token identifies a client that has no certificate. It is not read from the configuration file.
	Token string
	// Login, if not nil, returns the token of a login with a password, which replaces Token and the certificate's name.
	Login func() string

	// Endpoints holds the host:port addresses of nodes whose names a client does not know. Like
	// Token, it is not read from the configuration file.
	Endpoints []string
}

// Node holds the settings from one node's section of the configuration file.
type Node struct {
	Name            string
	IPs             []string
	ClientPort      int
	MessagingPort   int
	AdminPort       int      // 0 if the admin port is disabled
	AdminIP         string   // empty means 127.0.0.1
	EtcdPort        int      // 0 if the etcd port is disabled
	EtcdURLs        []string // URLs for the etcd member list, or nil to derive them from IPs
	Listen          address.Listen
	Home            string
	TLogDir         string // directory of the transaction log, defaults to Home
	TLXDir          string // directory of compressed log segments, defaults to TLogDir
	HeadDir         string // directory of head.db, defaults to TLXDir
	LogDir          string // directory of the node's log file, defaults to Home
	LogSinks        []Sink
	LogLevel        slog.Level
	LogLevels       map[string]slog.Level // per-component overrides of LogLevel
	CrashLogs       []string              // crash log paths without the .debug.TIME suffix, at least one
	TLSCert, TLSKey string                // empty if the node does not use TLS
	Learner         bool
	Witness         bool
	Datacentre      string
	Line            int // line number of the section header
	NodeSettings
}

// A Sink is a destination for log output, either a file or the console.
type Sink struct {
	Console bool
	Path    string
}

// Log levels that Arakoon supports in addition to those of log/slog.
const (
	LevelNotice = slog.Level(2)
	LevelFatal  = slog.Level(12)
)

// Node returns the node with the given name, or nil if there is none.
func (c *Config) Node(name string) *Node {
	for i := range c.Nodes {
		if c.Nodes[i].Name == name {
			return &c.Nodes[i]
		}
	}
	return nil
}

// servesEtcd reports whether any node has an etcd port.
func (c *Config) servesEtcd() bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.EtcdPort != 0 })
}

// AdminHost returns the address of the admin port, which defaults to 127.0.0.1.
func (n *Node) AdminHost() string {
	sharesPort := n.AdminPort != 0 && n.AdminPort == n.ClientPort && n.AdminPort == n.EtcdPort
	if n.AdminIP == "" && sharesPort && len(n.IPs) > 0 {
		return address.Dialable(n.IPs)[0] // a node with etcd's flags has one port for all three
	}
	return cmp.Or(n.AdminIP, "127.0.0.1")
}

// Address returns the node's addresses and ports as the log records them.
func (n *Node) Address() address.Address {
	return address.Address{IPs: n.IPs, ClientPort: n.ClientPort, MessagingPort: n.MessagingPort, AdminPort: n.AdminPort, AdminIP: n.AdminIP}
}

// StoreDir returns the directory of the node's store file, which is head_dir for a witness and home
// for all other nodes.
func (n *Node) StoreDir() string {
	if n.Witness {
		return n.HeadDir
	}
	return n.Home
}

// StoreFile returns the name of the node's store file within StoreDir.
func (n *Node) StoreFile() string {
	if n.Witness {
		return "head.db"
	}
	return n.Name + ".db"
}

// Voter reports whether the node is configured as a voter rather than a learner.
func (n *Node) Voter() bool { return !n.Learner }

// Names returns the names of all nodes, in the order of c.Nodes.
func (c *Config) Names() []string {
	var names []string
	for _, n := range c.Nodes {
		names = append(names, n.Name)
	}
	return names
}
