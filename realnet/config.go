package realnet

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// Config is everything that a Server needs to know. Start copies what it keeps.
type Config struct {
	ClusterID string
	Nodes     []Node // in any order: the founders; later this node and at least one member
	Name      string // of this node; one of Nodes
	// ClusterIncarnation is that of the only cluster that this node may belong to, as its
	// status shows it; empty: any, or a new one.
	ClusterIncarnation string

	// Home is the node's directory, TLogDir the directory of its log: an absolute
	// path, or one relative to Home; empty: Home itself.
	Home    string
	TLogDir string
	// ArchiveDir is the directory of compressed segments, in the same way; empty:
	// where the log is.
	ArchiveDir string
	// StoreDir is the directory of the store, in the same way, and StoreFile its name
	// there; empty: NAME.db in Home.
	StoreDir  string
	StoreFile string
	// Disk is where log and store live; nil: the operating system's files below these
	// directories.
	Disk disk.Disk

	CacheBytes int64 // of the store's pages; 0: DefaultCache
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

	LeasePeriod      time.Duration // 0: core.DefaultLease
	BootstrapWithout []string      // voters to go on without at first boot
	Rule             core.Rule     // how updates are counted; only the maker of a cluster reads it
	Master           string        // the only node that may lead; empty: any full voter
	Preferred        []string      // nodes that lead whenever they can
	StableFor        time.Duration // how long a preferred node must have been caught up; 0: two lease periods
	SegmentBytes     int64         // a log segment is rolled at this size; 0: 64 MiB
	SegmentEntries   int           // or at this many entries; 0: no such rule

	// ReadOnly refuses clients' updates, and answers every read from this node's own
	// state.
	ReadOnly bool

	Functions command.Functions // user functions, the same on every node
	Limits    Limits
	Log       *slog.Logger // nil: discarded

	// ClientListener, PeerListener and AdminListener are used instead of listening
	// on the node's own addresses; the Server closes them.
	ClientListener net.Listener
	PeerListener   net.Listener
	AdminListener  net.Listener
}

// Node is one node of the cluster file.
type Node struct {
	Name       string
	IPs        []string // or host names; it listens on each, peers try them in turn
	ClientPort int      // 0: any free port (this node only)
	PeerPort   int      // 0: any free port (this node only); Arakoon's messaging_port
	AdminPort  int      // 0: no admin listener
	AdminIP    string   // empty: 127.0.0.1
	Datacentre string
	Learner    bool // is none of the founding voters
	Witness    bool // votes and keeps the log, serves no data
}

// Limits bound what a Server keeps in memory for others. Zero fields get the
// default.
type Limits struct {
	Connections   int // clients' connections at a time
	MailboxCalls  int // client calls waiting for the loop
	MailboxBytes  int // bytes of these calls, and bytes of peers' messages
	PeerQueue     int // bytes waiting to be sent to one peer
	PeerConnects  int // incoming peer connections at a time, before their handshake too
	ConnRequests  int // requests queued per client connection
	ConnBytes     int // bytes queued per client connection
	ClientStallMS int // ms until a client that takes no answer is disconnected
	Scarcity      int // how many times less memory there is than a node would like; bounds of bytes shrink as much
	SilentMS      int // ms until a connection that has not said who it is ends, on every port
}

// silence is how long a connection may take to say who it is.
func (l *Limits) silence() time.Duration { return time.Duration(l.SilentMS) * time.Millisecond }

// DefaultCache is how much memory the pages of a store get, in bytes.
const DefaultCache = 512 << 20

// The defaults of Limits.
const (
	DefaultConnections  = 1024      // connections
	DefaultMailboxCalls = 1 << 16   // calls
	DefaultMailboxBytes = 256 << 20 // bytes
	DefaultPeerQueue    = 64 << 20  // bytes
	DefaultPeerConnects = 256       // connections
	DefaultConnRequests = 256       // requests
	DefaultConnBytes    = 64 << 20  // bytes
	DefaultClientStall  = 30_000    // milliseconds
	DefaultSilent       = 5_000     // milliseconds
)

func orDefault(v *int, d int) {
	if *v <= 0 {
		*v = d
	}
}

func orDefault64(v *int64, d int64) {
	if *v <= 0 {
		*v = d
	}
}

func (l *Limits) setDefaults() {
	orDefault(&l.Connections, DefaultConnections)
	orDefault(&l.MailboxCalls, DefaultMailboxCalls)
	orDefault(&l.MailboxBytes, DefaultMailboxBytes)
	orDefault(&l.PeerQueue, DefaultPeerQueue)
	orDefault(&l.PeerConnects, DefaultPeerConnects)
	orDefault(&l.ConnRequests, DefaultConnRequests)
	orDefault(&l.ConnBytes, DefaultConnBytes)
	orDefault(&l.ClientStallMS, DefaultClientStall)
	orDefault(&l.SilentMS, DefaultSilent)
	orDefault(&l.Scarcity, 1)
	l.MailboxBytes, l.PeerQueue, l.ConnBytes = l.part(l.MailboxBytes), l.part(l.PeerQueue), l.part(l.ConnBytes)
}

// bySeat orders nodes so that index is seat: voters by name, then learners, which may
// come and go while the seats of the voters stay.
func bySeat(a, b Node) int {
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
	c.Limits.setDefaults()
	c.Limits.leaveDescriptors()
	c.LeasePeriod = cmp.Or(c.LeasePeriod, core.DefaultLease)
	orDefault64(&c.CacheBytes, DefaultCache)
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
	case c.self() < 0:
		return fmt.Errorf("realnet: node %q is not one of the cluster's nodes", c.Name)
	}
	for _, name := range append(slices.Clone(c.Preferred), c.Master) {
		if name != "" && !slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Name == name }) {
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

func (c *Config) checkNode(n *Node, self bool) error {
	if n.Name == "" || len(n.Name) > handshake.MaxName {
		return fmt.Errorf("realnet: node name %q has %d bytes, 1 to %d are allowed", n.Name, len(n.Name), handshake.MaxName)
	}
	if len(n.IPs) == 0 {
		return fmt.Errorf("realnet: node %q has no ip", n.Name)
	}
	for _, p := range []int{n.ClientPort, n.PeerPort, n.AdminPort} {
		if p < 0 || p > 65535 {
			return fmt.Errorf("realnet: node %q has port %d", n.Name, p)
		}
	}
	if !self && n.PeerPort == 0 {
		return fmt.Errorf("realnet: node %q has no messaging port", n.Name)
	}
	return nil
}

// self is the own seat, -1 if the name is unknown.
func (c *Config) self() int {
	return slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == c.Name })
}

// node returns the node of that name; nil if the file has none.
func (c *Config) node(name string) *Node {
	if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return &c.Nodes[i]
	}
	return nil
}

// below is a directory of the configuration: dir itself, or below home; the same for
// every symbolic link to it.
func (c *Config) below(dir string) string {
	if !path.IsAbs(dir) {
		dir = path.Join(c.Home, dir)
	}
	if at, err := filepath.EvalSymlinks(dir); err == nil {
		return at
	}
	return dir // it is yet to be made
}

// archiveDir is where compressed segments lie.
func (c *Config) archiveDir() string { return c.below(cmp.Or(c.ArchiveDir, c.TLogDir)) }

// logDisk is where the log lives.
func (c *Config) logDisk() (disk.Disk, error) {
	if c.Disk != nil {
		return c.Disk, nil
	}
	log, err := osdisk.New(c.below(c.TLogDir))
	if err != nil {
		return nil, fmt.Errorf("realnet: log directory: %w", err)
	}
	if c.archiveDir() == c.below(c.TLogDir) {
		return log, nil
	}
	archive, err := osdisk.New(c.archiveDir())
	if err != nil {
		return nil, fmt.Errorf("realnet: directory of compressed segments: %w", err)
	}
	return &split{log, archive}, nil
}

// openStoreDisk is where the store lives, and the lock on its directory.
func (c *Config) openStoreDisk() (d disk.Disk, lock disk.Unlocker, err error) {
	if d = c.Disk; d == nil {
		if d, err = osdisk.New(c.below(c.StoreDir)); err != nil {
			return nil, nil, fmt.Errorf("realnet: directory of the store: %w", err)
		}
	}
	lock, err = d.Lock(".")
	return d, lock, err
}

// besideLog says that the store's directory is one that the log locks.
func (c *Config) besideLog() bool {
	dir := c.below(c.StoreDir)
	return c.Disk != nil || dir == c.below(c.TLogDir) || dir == c.archiveDir()
}

// addresses are where others reach one of a node's ports.
func (n *Node) addresses(port int) []string {
	var a []string
	for _, ip := range n.IPs {
		a = append(a, net.JoinHostPort(ip, strconv.Itoa(port)))
	}
	return a
}

// logged is the node's address for the replicated log; "" if it would be of no use to others.
func (n *Node) logged() string {
	if n.PeerPort == 0 || slices.ContainsFunc(n.IPs, address.Wildcard) {
		return ""
	}
	return readable(address.Address{IPs: n.IPs, ClientPort: n.ClientPort, MessagingPort: n.PeerPort, AdminPort: n.AdminPort, AdminIP: n.AdminIP})
}

// announcement is what a node that listens at an address tells its peers in the handshake.
func (n *Node) announcement(listens net.Addr) string {
	a := address.Address{IPs: n.IPs, MessagingPort: n.PeerPort}
	if tcp, ok := listens.(*net.TCPAddr); ok && n.PeerPort == 0 {
		a.MessagingPort = tcp.Port
	}
	return readable(a)
}

// readable is the text of an address, or "" if others would refuse it: a node with a very long
// list of names is still reached by its peers' files.
func readable(a address.Address) string {
	if _, err := address.Parse(a.String()); err != nil {
		return ""
	}
	return a.String()
}

// listenAddresses are where the node itself listens for one of its ports. Behind a name
// that is every address of the machine, which may know itself by another one than the
// others do; only localhost is what it says.
func (n *Node) listenAddresses(port int) []string {
	for _, ip := range n.IPs {
		if _, err := netip.ParseAddr(ip); err != nil && ip != "localhost" {
			return []string{net.JoinHostPort("", strconv.Itoa(port))}
		}
	}
	return n.addresses(port)
}

// coreConfig is what the core is told of it.
func (c *Config) coreConfig(seed uint64) core.Config {
	cc := core.Config{ClusterID: c.ClusterID, Existing: c.ClusterIncarnation, Self: core.Seat(c.self()), LeasePeriod: c.LeasePeriod,
		Alpha: core.DefaultAlpha, Seed: seed, BootstrapWithout: c.BootstrapWithout, Rule: c.Rule, StableFor: c.StableFor}
	for i, n := range c.Nodes {
		if n.Name == c.Master {
			cc.Masters = cc.Masters.With(core.Seat(i))
		}
		if slices.Contains(c.Preferred, n.Name) {
			cc.Preferred = cc.Preferred.With(core.Seat(i))
		}
		cc.Seats = append(cc.Seats, core.SeatConfig{Name: n.Name, Datacentre: n.Datacentre, Learner: n.Learner, Witness: n.Witness, Address: n.logged()})
	}
	return cc
}
