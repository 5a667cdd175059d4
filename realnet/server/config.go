package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// Config holds the settings of a Server. Start makes a copy of it.
type Config struct {
	ClusterID string
	// Nodes lists the cluster's nodes in any order. To bootstrap a cluster, it must contain all
	// initial voters. Afterwards it must contain this node and at least one member.
	Nodes   peer.Nodes
	Name    string // name of this node, which must be listed in Nodes
	Release string // release version of the binary, reported in metrics
	// ProgramToken, if not empty, is a result of native.NewProgramToken. It authorizes the client of ClientConfig on
	// all nodes.
	ProgramToken string

	// These structs hold the options of a configuration file. Zero fields select the defaults.
	config.Settings
	config.NodeSettings

	// Home is the node's data directory. TLogDir is the log directory, either absolute or relative
	// to Home, and defaults to Home.
	Home    string
	TLogDir string
	// TLXDir is the directory for compressed log segments, either absolute or relative to Home. It
	// defaults to the log directory.
	TLXDir string
	// StoreDir is the directory of the store file, either absolute or relative to Home, and
	// defaults to Home. StoreFile is the name of the file and defaults to the node name followed by
	// ".db".
	StoreDir  string
	StoreFile string
	// HeadDir is the directory of head.db, the copy of the store that a log collapse writes. It is
	// either absolute or relative to Home. If it is empty, no copy is written.
	HeadDir string
	// Disk holds the log and the store file. If it is nil, the operating system's file system is
	// used with the directories configured above.
	Disk disk.Disk
	// Environment replaces the clock, the outgoing connections and the randomness of the operating
	// system.
	Environment Environment

	BootstrapWithout []string // voters not to wait for when bootstrapping
	// CatchUpOnly makes the node open only its messaging port. Such a node never becomes master and
	// does not request to become a voter.
	CatchUpOnly bool
	OnlyPeer    string // if set, messages are sent only to this node

	// Etcd starts the etcd API server. It is required if the node has an EtcdPort.
	Etcd backend.Start

	TLS       TLS
	Functions command.Functions // user functions, which must behave identically on all nodes
	Limits    guard.Limits
	Log       *slog.Logger // if nil, log output is discarded
	// LogComponents enables a log attribute that names the component that wrote each record. Only
	// the components that have their own log level in the OCaml Arakoon are named.
	LogComponents bool

	// These listeners, if set, are used instead of listening on the node's configured addresses.
	// The Server closes them.
	ClientListener net.Listener
	PeerListener   net.Listener
	AdminListener  net.Listener
	EtcdListener   net.Listener // requires EtcdPort to be set as well

	recentReopens int           // set by Server.Successor
	listenFirst   time.Duration // set by decideStart
	// pageCache is created by the first Server and passed on by Server.Successor. A second cache
	// would take memory before the garbage collector has freed the first.
	pageCache *tree.Cache
	// events is also passed on by Server.Successor, so that the status page still shows what led to
	// the reopening.
	events *admin.Events
	// tokens is passed on too, because some clients never log in again.
	tokens *backend.Tokens
}

// LogComponent is the log attribute key that identifies a component of the node. The other
// constants are its values.
const (
	LogComponent = "component"
	LogClients   = "client_protocol"
	LogPaxos     = "paxos"
	LogPeers     = "tcp_messaging"
	LogTLog      = "tlog_map"
	LogServer    = "server" // the admin port
)

// logOf returns the logger for a component of the node.
func (c *Config) logOf(component string) *slog.Logger {
	if !c.LogComponents {
		return c.Log
	}
	return c.Log.With(LogComponent, component)
}

// bySeat compares nodes in the order of the peer table: first voters and then learners, each sorted
// by name. Adding or removing a learner therefore does not change the index of any voter.
func bySeat(a, b peer.Node) int {
	switch {
	case a.Learner == b.Learner:
		return strings.Compare(a.Name, b.Name)
	case a.Learner:
		return 1
	default:
		return -1
	}
}

// Prepare fills in defaults, sorts the nodes by peer index, and validates the configuration. Start
// calls it for its own copy.
func (c *Config) Prepare() error {
	c.Environment.setDefaults()
	config.SetDefaults(&c.Settings, &c.NodeSettings)
	c.Limits.Connections = cmp.Or(c.MaxConnections, c.Limits.Connections)
	c.Limits.SetDefaults()
	c.Limits.Rare = c.Environment.Rare
	c.Limits.ReserveDescriptors(c.tlsPorts())
	c.LeasePeriod = cmp.Or(c.LeasePeriod, core.DefaultLease)
	c.DiskTimeout = max(c.DiskTimeout, c.LeasePeriod)
	c.StoreFile = cmp.Or(c.StoreFile, c.Name+".db")
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	c.Nodes = slices.Clone(c.Nodes)
	slices.SortFunc(c.Nodes, bySeat)
	switch {
	case c.ClusterID == "":
		return fmt.Errorf("realnet: the cluster id is empty")
	case len(c.ClusterID) > handshake.MaxName:
		return fmt.Errorf("realnet: the cluster id has %d bytes, at most %d are allowed", len(c.ClusterID), handshake.MaxName)
	case c.Home == "" && c.Disk == nil:
		return fmt.Errorf("realnet: node %q has no home directory", c.Name)
	case !c.TLS.hasCertificate() && (c.TLS.Service || c.TLS.Admin):
		return fmt.Errorf("realnet: node %q is configured to use TLS but has no certificate", c.Name)
	case c.self() < 0:
		return fmt.Errorf("realnet: node %q is not one of the cluster's nodes", c.Name)
	}
	for _, name := range append(slices.Clone(c.Preferred), c.Master) {
		if name != "" && c.Nodes.Find(name) == nil {
			return fmt.Errorf("realnet: master or preferred node %q is not one of the cluster's nodes", name)
		}
	}
	for i := range c.Nodes {
		if err := c.checkNode(&c.Nodes[i], i == c.self()); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) checkNode(n *peer.Node, self bool) error {
	if n.Name == "" || len(n.Name) > handshake.MaxName {
		return fmt.Errorf("realnet: node name %q has %d bytes, 1 to %d are allowed", n.Name, len(n.Name), handshake.MaxName)
	}
	if len(n.IPs) == 0 {
		return fmt.Errorf("realnet: node %q has no ip", n.Name)
	}
	for _, p := range []int{n.ClientPort, n.MessagingPort, n.AdminPort, n.EtcdPort} {
		if p < 0 || p > 65535 {
			return fmt.Errorf("realnet: node %q has invalid port %d", n.Name, p)
		}
	}
	if self && n.EtcdPort != 0 && (c.Etcd == nil && !c.CatchUpOnly || n.Witness || c.ReadOnly) {
		return fmt.Errorf("realnet: node %q has an etcd port, which requires Config.Etcd and is not supported on witness or read-only nodes", n.Name)
	}
	if self && n.EtcdPort != 0 {
		return c.EtcdLimits.CheckMemory(c.Limits.Gate())
	}
	if !self && n.MessagingPort == 0 {
		return fmt.Errorf("realnet: node %q has no messaging port", n.Name)
	}
	return nil
}

// self returns the index of this node in Nodes, or -1 if it is not listed.
func (c *Config) self() int { return c.Nodes.Index(c.Name) }

// coreConfig returns the core.Config for this node.
func (c *Config) coreConfig(seed uint64) core.Config {
	cc := core.Config{ClusterID: c.ClusterID, ClusterIncarnation: c.ClusterIncarnation, Self: core.Seat(c.self()), LeasePeriod: c.LeasePeriod,
		DiskTimeout: c.DiskTimeout, Alpha: core.DefaultAlpha, Seed: seed, BootstrapWithout: c.BootstrapWithout, Rule: c.Rule, StableFor: c.StableFor, CatchUpOnly: c.CatchUpOnly,
		ExplicitBootstrap: c.ExplicitBootstrap, LeaseReads: c.LeaseReads, SameEndpoint: address.SameEndpoint,
		ListenFirst: c.listenFirst, JoinByAddress: c.EtcdFlags, HeldVersion: c.MaxProtocolVersion}
	for i, n := range c.Nodes {
		if n.Name == c.Master {
			cc.Masters = cc.Masters.With(core.Seat(i))
		}
		if slices.Contains(c.Preferred, n.Name) {
			cc.Preferred = cc.Preferred.With(core.Seat(i))
		}
		cc.Seats = append(cc.Seats, core.SeatConfig{Name: n.Name, Datacentre: n.Datacentre, Learner: n.Learner, Witness: n.Witness, Address: n.LogAddress()})
	}
	return cc
}
