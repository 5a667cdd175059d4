package config

import (
	"log/slog"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// Config is what a file says, as far as this server honours it. Paths are as in
// the file: a relative one counts from the working directory.
type Config struct {
	File               string
	ClusterID          string
	ClusterIncarnation string // of the only cluster that nodes may belong to; "": any, or a new one
	LeasePeriod        time.Duration
	TLogMaxEntries     int    // 0: no such rule
	TLogMaxSize        int64  // bytes; 0: the server's default
	Nodes              []Node // those of cluster in its order, then the other learners
	MaxValueBytes      int    // a value of this length or more is refused; 0: the server's default

	TLS TLS

	Rule      core.Rule // how updates are counted
	Master    string    // the only node that may lead; "": any
	Preferred []string  // nodes that lead when they can
	// StableFor is how long a preferred node must have been caught up; 0: the
	// server's default.
	StableFor time.Duration
	ReadOnly  bool // updates are refused, every node answers every read

	// 0 means the server's default.
	CheckpointEntries int
	CheckpointBytes   int64
	CheckpointPeriod  time.Duration

	RetentionBytes   int64 // bytes of log below the checkpoint; -1: the server's default
	RetentionEntries uint64

	// History of the revised key space; 0: the server's default, -1: no such limit.
	HistoryAge   time.Duration
	HistoryBytes int64
}

// Node is one node's section.
type Node struct {
	Name            string
	IPs             []string
	ClientPort      int
	MessagingPort   int
	AdminPort       int           // 0: no admin listener
	AdminIP         string        // "": 127.0.0.1
	EtcdPort        int           // 0: no listener for etcd's clients
	EtcdProgress    time.Duration // 0: the server's default
	Home            string
	TLogDir         string  // never empty
	TLXDir          string  // of compressed segments; never empty
	HeadDir         string  // of head.db; never empty
	HeadThrottling  float64 // pause per time worked, while head.db is written
	LogDir          string  // never empty
	LogSinks        []Sink
	LogLevel        slog.Level
	LogLevels       map[string]slog.Level // of the components that have their own
	CrashLogs       []string              // paths, to which .debug.TIME is added; never empty
	Reporting       time.Duration         // period of the statistics
	TLSCert, TLSKey string                // "": the node speaks clear text
	Learner         bool
	Witness         bool
	Datacentre      string
	StoreCache      int64 // bytes; 0: the server's default
	NoCompression   bool  // segments stay as they were written
	Line            int   // of the section
}

// Sink is where log lines go: to a file, or to the console.
type Sink struct {
	Console bool
	Path    string
}

// Levels of Arakoon that log/slog lacks.
const (
	LevelNotice = slog.Level(2)
	LevelFatal  = slog.Level(12)
)

// Node returns the node of that name; nil if there is none.
func (c *Config) Node(name string) *Node {
	for i := range c.Nodes {
		if c.Nodes[i].Name == name {
			return &c.Nodes[i]
		}
	}
	return nil
}

// AdminHost is the address of the admin listener.
func (n *Node) AdminHost() string {
	if n.AdminIP == "" {
		return "127.0.0.1"
	}
	return n.AdminIP
}

// Address is where the section says that the node listens.
func (n *Node) Address() address.Address {
	return address.Address{IPs: n.IPs, ClientPort: n.ClientPort, MessagingPort: n.MessagingPort, AdminPort: n.AdminPort, AdminIP: n.AdminIP}
}

// StoreDir is the directory of the node's store: home, or head_dir for a witness.
func (n *Node) StoreDir() string {
	if n.Witness {
		return n.HeadDir
	}
	return n.Home
}

// StoreFile is the name of the tree in StoreDir.
func (n *Node) StoreFile() string {
	if n.Witness {
		return "head.db"
	}
	return n.Name + ".db"
}

// Voter reports whether the node votes.
func (n *Node) Voter() bool { return !n.Learner }

// Names lists the nodes.
func (c *Config) Names() []string {
	var names []string
	for _, n := range c.Nodes {
		names = append(names, n.Name)
	}
	return names
}
