package realnet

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
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// Config is everything that a Server needs to know. Start copies what it keeps.
type Config struct {
	ClusterID string
	Nodes     peer.Nodes // in any order: the founders; later this node and at least one member
	Name      string     // of this node; one of Nodes
	Release   string     // version number of the program, for the metrics
	// ClusterIncarnation is that of the only cluster that this node may belong to, as its
	// status shows it; empty: any, or a new one.
	ClusterIncarnation string

	// Home is the node's directory, TLogDir the directory of its log: an absolute
	// path, or one relative to Home; empty: Home itself.
	Home    string
	TLogDir string
	// TLXDir is the directory of compressed segments, in the same way; empty:
	// where the log is.
	TLXDir string
	// StoreDir is the directory of the store, in the same way, and StoreFile its name
	// there; empty: NAME.db in Home.
	StoreDir  string
	StoreFile string
	// HeadDir is the directory of HeadFile, in the same way; empty: there is none. After each piece of it
	// that is written the node waits HeadThrottling times as long as that took.
	HeadDir        string
	HeadThrottling float64
	// Disk is where log and store live; nil: the operating system's files below these
	// directories.
	Disk disk.Disk

	StoreCache int64 // of the store's pages; 0: DefaultStoreCache
	// The store is written to its pages after so many changed entries or bytes, or
	// after so much time with changes. The first two must be the same on every node.
	// 0: 1,048,576, 128 MiB, 30 s.
	CheckpointEntries int
	CheckpointBytes   int64
	CheckpointPeriod  time.Duration
	// So much log stays below the checkpoint: bytes (negative: 1 GiB), and entries.
	RetentionBytes   int64
	RetentionEntries uint64
	NoCompression    bool // old segments stay as they were written
	// As master the node compacts the revised key space's history that is older than HistoryAge (0: an hour),
	// or beyond HistoryBytes (0: 1 GiB). Negative: no such limit.
	HistoryAge   time.Duration
	HistoryBytes int64

	LeasePeriod      time.Duration // 0: core.DefaultLease
	BootstrapWithout []string      // voters to go on without at first boot
	Rule             core.Rule     // how updates are counted; only the maker of a cluster reads it
	Master           string        // the only node that may lead; empty: any full voter
	Preferred        []string      // nodes that lead whenever they can
	StableFor        time.Duration // how long a preferred node must have been caught up; 0: two lease periods
	TLogMaxSize      int64         // a log segment is rolled at this size; 0: 64 MiB
	TLogMaxEntries   int           // or at this many entries; 0: no such rule

	// ReadOnly refuses clients' updates, and answers every read from this node's own
	// state.
	ReadOnly bool
	// MaxValueBytes refuses a client's value of this length or more; 0: command.MaxValueBytes.
	MaxValueBytes int
	// Reporting is how often the statistics of clients are logged and begin anew; 0: never.
	Reporting time.Duration

	// CatchUpOnly opens no port for clients and operators; the node never leads and asks for no vote.
	CatchUpOnly bool
	OnlyPeer    string // the only node that it speaks to; empty: all

	// Etcd serves etcd's API on the node's EtcdPort; a node with such a port needs it. Quiet watchers there
	// that ask for it hear of the progress once per EtcdProgressPeriod; 0: every 5 s.
	Etcd               backend.Start
	EtcdProgressPeriod time.Duration

	TLS       TLS
	Functions command.Functions // user functions; a name means the same on every node
	Limits    guard.Limits
	Log       *slog.Logger // nil: discarded
	// LogComponents adds the attribute LogComponent to the lines of those parts that Arakoon gives
	// levels of their own.
	LogComponents bool

	// These listeners are used instead of listening on the node's own addresses; the Server closes them.
	ClientListener net.Listener
	PeerListener   net.Listener
	AdminListener  net.Listener
	EtcdListener   net.Listener // needs an EtcdPort as well
}

// LogComponent is the key of the attribute that names a part of the node; the others are its values.
const (
	LogComponent = "component"
	LogClients   = "client_protocol"
	LogPaxos     = "paxos"
	LogPeers     = "tcp_messaging"
	LogTLog      = "tlog_map"
	LogServer    = "server" // the admin port
)

// logOf returns the log of a part of the node.
func (c *Config) logOf(component string) *slog.Logger {
	if !c.LogComponents {
		return c.Log
	}
	return c.Log.With(LogComponent, component)
}

// DefaultStoreCache is how much memory the pages of a store get, in bytes.
const DefaultStoreCache = 512 << 20

func orDefault64(v *int64, d int64) {
	if *v <= 0 {
		*v = d
	}
}

// bySeat orders nodes so that index is seat: voters by name, then learners, which may
// come and go while the seats of the voters stay.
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

// prepare fills in defaults, gives the nodes their seats, and says what is wrong, if
// anything is.
func (c *Config) prepare() error {
	c.Limits.SetDefaults()
	c.Limits.ReserveDescriptors(c.tlsPorts())
	c.LeasePeriod = cmp.Or(c.LeasePeriod, core.DefaultLease)
	orDefault64(&c.StoreCache, DefaultStoreCache)
	if c.RetentionBytes < 0 {
		c.RetentionBytes = replica.DefaultRetentionBytes
	}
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
	case c.TLS.Paths.Cert == "" && (c.TLS.Service || c.TLS.Admin):
		return fmt.Errorf("realnet: node %q shall speak TLS, and has no certificate", c.Name)
	case c.self() < 0:
		return fmt.Errorf("realnet: node %q is not one of the cluster's nodes", c.Name)
	}
	for _, name := range append(slices.Clone(c.Preferred), c.Master) {
		if name != "" && c.Nodes.Find(name) == nil {
			return fmt.Errorf("realnet: node %q, which may or shall lead, is not one of the cluster's nodes", name)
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
			return fmt.Errorf("realnet: node %q has port %d", n.Name, p)
		}
	}
	if self && n.EtcdPort != 0 && (c.Etcd == nil || n.Witness || c.ReadOnly) {
		return fmt.Errorf("realnet: node %q has a port for etcd's clients: that needs Config.Etcd, and a node that is no witness and not read-only", n.Name)
	}
	if !self && n.MessagingPort == 0 {
		return fmt.Errorf("realnet: node %q has no messaging port", n.Name)
	}
	return nil
}

// self returns this node's seat, or -1 if Nodes lacks its name.
func (c *Config) self() int { return c.Nodes.Index(c.Name) }

// coreConfig derives the core's configuration.
func (c *Config) coreConfig(seed uint64) core.Config {
	cc := core.Config{ClusterID: c.ClusterID, ClusterIncarnation: c.ClusterIncarnation, Self: core.Seat(c.self()), LeasePeriod: c.LeasePeriod,
		Alpha: core.DefaultAlpha, Seed: seed, BootstrapWithout: c.BootstrapWithout, Rule: c.Rule, StableFor: c.StableFor, CatchUpOnly: c.CatchUpOnly}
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
