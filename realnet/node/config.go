package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/reserve"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Config holds the settings of a node. Either Dir or File must be set. A Config with only Dir describes
// a cluster of one node on free loopback ports.
type Config struct {
	// Name selects this node among the members. It may be empty if there is only one.
	Name string

	// Dir is the directory for the node's log and store. Open creates it if necessary.
	Dir string
	// Cluster is the ID of the cluster, which must be the same on all nodes. The default is "arakoon".
	Cluster string
	// Members lists all voters of the cluster, including this node, and must be the same on all nodes. A
	// new cluster starts once all of them are running, and afterwards needs a majority. Open returns an
	// error if the names differ from those that Dir records. Changing the membership requires File.
	Members []Member
	// LeasePeriod determines how long a failover takes, and how long a pause of the master may last
	// without causing one. It should be the same on all nodes. The default is 750 ms, and the range is
	// 100 ms to 1 h.
	LeasePeriod time.Duration
	// CacheBytes limits the store's page cache, which grows on demand. The default is 64 MiB.
	CacheBytes int64

	// File is the path of a configuration file like that of "arakoon server". It replaces the five
	// fields above, and provides all other options, such as TLS and backups. Its directories must
	// exist. Its options for logging are ignored.
	File string

	// Functions holds the user functions, typically from function.All. Every node must have the same
	// ones.
	Functions command.Functions
	// Etcd must be etcd.Start, from package realnet/etcd, if the node has an etcd port.
	Etcd backend.Start
	// Log receives the node's log messages. If it is nil, they are discarded, including all warnings.
	Log *slog.Logger
	// FitProcess lets the node manage the whole process, as "arakoon server" does. The node then raises
	// the resource limits, tunes the garbage collector, and fits its caches to the available memory.
	FitProcess bool
}

// Member describes a node of the cluster. Its ports use plaintext and accept every caller, so Host
// must be on a trusted network. TLS requires Config.File.
type Member struct {
	// Name consists of letters, digits, "_", "-" and ".". It is a part of file names.
	Name string
	// Host is the IP address or the host name of the node. The default is 127.0.0.1. A node listens only on
	// its IP address, but with a name other than localhost on all interfaces, which must then all be trusted.
	Host string
	// ClientPort serves the native protocol, and MessagingPort the other nodes. Both are required.
	ClientPort, MessagingPort int
	// EtcdPort serves the etcd API, and AdminPort the health checks, metrics and status page. A port of
	// 0 is not opened.
	EtcdPort, AdminPort int
}

// AnyPort is a port number that makes Open choose a free port, which [Node.Member] reports. It is valid
// for ClientPort and MessagingPort only in a cluster of one node, because other nodes must know them.
const AnyPort = -1

// These sizes are below those of a server, because the node shares its machine with the program. A node
// allocates the space of three log segments in advance.
const (
	defaultCacheBytes = 64 << 20
	segmentBytes      = 8 << 20
)

// serverConfig converts c. It appends the functions that release the chosen ports to releases, even if
// it fails.
func (c *Config) serverConfig(releases *[]func()) (server.Config, error) {
	switch {
	case c.File == "" && c.Dir == "":
		return server.Config{}, errors.New("node: set Config.Dir or Config.File")
	case c.CacheBytes < 0:
		return server.Config{}, fmt.Errorf("node: Config.CacheBytes is %d, but must not be negative", c.CacheBytes)
	case c.File == "":
		return c.fromFields(releases)
	case c.Dir != "" || c.Cluster != "" || c.Members != nil || c.LeasePeriod != 0 || c.CacheBytes != 0:
		return server.Config{}, errors.New("node: Config.File replaces Dir, Cluster, Members, LeasePeriod and " +
			"CacheBytes, so these must not be set")
	default:
		return c.fromFile()
	}
}

func (c *Config) fromFile() (server.Config, error) {
	file, warnings, err := config.Load(c.File)
	if err != nil {
		return server.Config{}, err
	}
	for _, w := range warnings {
		c.Log.Warn(w.Text, "file", w.File, "line", w.Line)
	}
	self, err := c.selectSelf(server.NodesOf(file))
	if err != nil {
		return server.Config{}, err
	}
	return server.ConfigOf(file, file.Node(self.Name))
}

func (c *Config) fromFields(releases *[]func()) (server.Config, error) {
	rc := server.Config{
		ClusterID: cmp.Or(c.Cluster, "arakoon"), Home: c.Dir,
		Settings: config.Settings{
			EnableEtcd: c.Etcd != nil, LeasePeriod: cmp.Or(c.LeasePeriod, core.FastLease), TLogMaxSize: segmentBytes,
		},
		NodeSettings: config.NodeSettings{StoreCache: cmp.Or(c.CacheBytes, defaultCacheBytes), Reporting: config.Off},
	}
	if rc.LeasePeriod < core.MinLease || rc.LeasePeriod > core.MaxLease {
		return rc, fmt.Errorf("node: Config.LeasePeriod is %v, but must be between %v and %v",
			rc.LeasePeriod, core.MinLease, core.MaxLease)
	}
	var err error
	if rc.Nodes, err = c.peers(); err != nil {
		return rc, err
	}
	self, err := c.selectSelf(rc.Nodes)
	if err != nil {
		return rc, err
	}
	rc.Name = self.Name
	for i := range rc.Nodes {
		n := &rc.Nodes[i]
		for _, port := range []*int{&n.ClientPort, &n.MessagingPort, &n.EtcdPort, &n.AdminPort} {
			switch {
			case *port != AnyPort:
			case n != self:
				*port = 0 // only that node knows its choice
			default:
				var release func()
				if *port, release, err = reserve.Port(); err != nil {
					return rc, fmt.Errorf("node: cannot choose a free port: %w", err)
				}
				*releases = append(*releases, release)
			}
		}
	}
	return rc, os.MkdirAll(c.Dir, 0o700)
}

// peers validates and converts the members, or returns the default for a single node.
func (c *Config) peers() (nodes peer.Nodes, err error) {
	members := c.Members
	if len(members) == 0 {
		single := Member{Name: cmp.Or(c.Name, "arakoon_0"), ClientPort: AnyPort, MessagingPort: AnyPort}
		if c.Etcd != nil {
			single.EtcdPort = AnyPort
		}
		members = []Member{single}
	}
	if len(members) > core.MaxVoters {
		return nil, fmt.Errorf("node: Config.Members has %d entries, but at most %d are allowed", len(members), core.MaxVoters)
	}
	taken := map[string]bool{}
	for _, m := range members {
		host := cmp.Or(m.Host, "127.0.0.1")
		if err := m.check(host, len(members)); err != nil {
			return nil, fmt.Errorf("node: member %q: %w", m.Name, err)
		}
		if nodes.Find(m.Name) != nil {
			return nil, fmt.Errorf("node: Config.Members lists %q twice", m.Name)
		}
		for _, port := range []int{m.ClientPort, m.MessagingPort, m.EtcdPort, m.AdminPort} {
			address := net.JoinHostPort(host, strconv.Itoa(port))
			if port > 0 && taken[address] {
				return nil, fmt.Errorf("node: Config.Members uses the address %s twice", address)
			}
			taken[address] = true
		}
		nodes = append(nodes, peer.Node{
			Name: m.Name, IPs: []string{host}, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort,
			EtcdPort: m.EtcdPort, AdminPort: m.AdminPort, AdminIP: host,
		})
	}
	return nodes, nil
}

var validName = regexp.MustCompile(`^\w[\w.-]*$`)

// check validates a member of a cluster of the given size.
func (m *Member) check(host string, size int) error {
	_, err := netip.ParseAddr(host)
	switch {
	case !validName.MatchString(m.Name):
		return errors.New(`a name must consist of letters, digits, "_", "-" and ".", and start with none of the last two`)
	case err != nil && !validName.MatchString(host):
		return fmt.Errorf("the Host is %q, but must be an IP address or a host name, without a port", host)
	case m.ClientPort == 0 || m.MessagingPort == 0:
		return errors.New("it needs a ClientPort and a MessagingPort")
	case size > 1 && (m.ClientPort == AnyPort || m.MessagingPort == AnyPort):
		return errors.New("its ClientPort and MessagingPort cannot be AnyPort, because the other nodes must know them. " +
			"Tests can use package nodetest")
	}
	return nil
}

// checkVoters returns an error if the log records other voters than those that were configured. The log
// takes precedence, so a node that has once been a cluster by itself would otherwise keep acknowledging
// updates alone, while the program believes that they are replicated.
func checkVoters(recorded []core.Member, configured peer.Nodes) error {
	var names []string
	for _, m := range recorded {
		names = append(names, m.Name)
	}
	isUnknown := func(name string) bool { return configured.Find(name) == nil }
	if len(names) == 0 || len(names) == len(configured) && !slices.ContainsFunc(names, isUnknown) {
		return nil
	}
	return fmt.Errorf("node: Config.Dir belongs to a cluster with the voters %v, which differ from Config.Members. "+
		"Next: list exactly those, or use Config.File and change the membership with arakoon member", names)
}

// selectSelf returns the element of nodes that describes this node.
func (c *Config) selectSelf(nodes peer.Nodes) (*peer.Node, error) {
	self := nodes.Find(c.Name)
	if c.Name == "" && len(nodes) == 1 {
		self = &nodes[0]
	}
	switch {
	case self == nil:
		return nil, fmt.Errorf("node: Config.Name is %q, which is none of the %d members", c.Name, len(nodes))
	case self.EtcdPort != 0 && c.Etcd == nil:
		return nil, fmt.Errorf("node: %s has an etcd port, so Config.Etcd must be set to etcd.Start", self.Name)
	}
	return self, nil
}
