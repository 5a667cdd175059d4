package config

import (
	"log/slog"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// Config holds the settings from a configuration file that this server honours. Paths are stored as
// written, so relative paths are resolved against the working directory.
type Config struct {
	File      string
	ClusterID string
	// ClusterIncarnation restricts the nodes to one cluster. It is the random ID that was generated
	// when that cluster was bootstrapped. If it is empty, the nodes may join any cluster with the
	// same cluster_id or bootstrap a new one.
	ClusterIncarnation string
	// ExplicitBootstrap prevents empty nodes from bootstrapping a cluster without an operator's
	// permission.
	ExplicitBootstrap bool
	// InitialAdmin is the user that the master adds if the cluster has no users, or empty.
	InitialAdmin   string
	LeasePeriod    time.Duration
	LeaseReads     bool
	DiskTimeout    time.Duration // 0 for the default
	TLogMaxEntries int           // maximum entries per log segment, or 0 for no limit
	TLogMaxSize    int64         // maximum bytes per log segment, or 0 for the default
	Nodes          []Node        // nodes in the order of the cluster option, followed by any other learners
	MaxValueBytes  int           // values of this length or more are refused (0 for the default)

	// ClientHosts lists further host names and addresses under which clients reach the cluster.
	ClientHosts []string

	TLS TLS
	// Token identifies a client that has no certificate. It is not read from the configuration file.
	Token string
	// Endpoints holds the host:port addresses of nodes whose names a client does not know. Like
	// Token, it is not read from the configuration file.
	Endpoints []string

	Rule      core.Rule // quorum rule for committing updates
	Master    string    // if not empty, the only node that may become master
	Preferred []string  // nodes that take over as master whenever they can
	// StableFor is how long a preferred node must have been caught up before it takes over as
	// master. Zero selects the server's default.
	StableFor time.Duration
	ReadOnly  bool // refuse updates, and serve all reads from each node's local state

	// Limits on a request to the etcd port. Zero selects the server's default.
	EtcdMaxTxnOps       int
	EtcdMaxRequestBytes int
	// EtcdTokenTTL is the time without use after which the token of a login expires.
	EtcdTokenTTL time.Duration

	// Thresholds that trigger a checkpoint. Zero selects the server's default.
	CheckpointEntries int
	CheckpointBytes   int64
	CheckpointPeriod  time.Duration

	RetentionBytes   int64 // bytes of log to keep before the checkpoint, or -1 for the default
	RetentionEntries uint64

	EnableEtcd bool // the master enables the etcd key space

	// Limits on the history kept in the MVCC store. Zero selects the server's default, and -1
	// disables the limit.
	HistoryAge time.Duration
	// ScrubPeriod is 0 for the default, and negative if the scrub is disabled.
	ScrubPeriod  time.Duration
	HistoryBytes int64

	// BackupDestination is the absolute directory or s3:// URL of the archive. It contains no
	// credentials, and is empty if continuous backup is disabled.
	BackupDestination string
	BackupInterval    time.Duration // time between full backups
	BackupRetention   time.Duration // time for which a point remains restorable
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
	EtcdProgress    time.Duration // interval between watch progress notifications, or 0 for the default
	Home            string
	TLogDir         string  // directory of the transaction log, defaults to Home
	TLXDir          string  // directory of compressed log segments, defaults to TLogDir
	HeadDir         string  // directory of head.db, defaults to TLXDir
	HeadThrottling  float64 // ratio of pause time to work time while writing head.db
	LogDir          string  // directory of the node's log file, defaults to Home
	LogSinks        []Sink
	LogLevel        slog.Level
	LogLevels       map[string]slog.Level // per-component overrides of LogLevel
	CrashLogs       []string              // crash log paths without the .debug.TIME suffix, at least one
	Reporting       time.Duration         // interval at which statistics are logged
	TLSCert, TLSKey string                // empty if the node does not use TLS
	ServiceTLS      certs.Paths           // see server.TLS.ServicePaths; set only by etcd's flags
	Learner         bool
	Witness         bool
	Datacentre      string
	MaxConnections  int   // limit on client connections, or 0 for the default
	StoreCache      int64 // page cache size in bytes, or 0 for the default
	NoCompression   bool  // disables compression of log segments
	Line            int   // line number of the section header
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
	if n.AdminIP == "" {
		return "127.0.0.1"
	}
	return n.AdminIP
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
