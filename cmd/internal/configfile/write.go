package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// DefaultPort is the default client port of a node. The messaging port is the client port plus
// portStep, and the admin port is another portStep higher. The etcd port of a colocated cluster follows
// after a third portStep.
const (
	DefaultPort = 4000
	portStep    = 10
)

// defaultEtcdPort is the port at which etcd's clients expect a server.
const defaultEtcdPort = 2379

// Node specifies the name and address of a node to be written to a configuration file.
type Node struct {
	Name string // defaults to the first unused name among arakoon_0, arakoon_1, ... (see baseName)
	Host string // IP address or host name
	// Port is the client port. If it is 0, the default port is used, or the next port that no other
	// node on the same host uses.
	Port int
	// EtcdPort is the port for etcd clients, or 0 for the cluster's usual port. If that port is taken
	// on the node's host, the next free one is used.
	EtcdPort int
	// Datacentre is optional. A node that is added without one inherits that of the first node.
	Datacentre string
}

// valuePattern matches valid option values. A value consists of printable ASCII characters other
// than space, and must not end with a backslash.
var valuePattern = regexp.MustCompile(`^[!-~]*[!-\[\]-~]$`)

// maxNameBytes is the length of the longest name for which a certificate can be issued.
const maxNameBytes = 128

// ParseNode parses a node specification of the form [NAME=]HOST[:PORT].
func ParseNode(text string) (n Node, err error) {
	n.Host = text
	if name, rest, named := strings.Cut(text, "="); named {
		n.Name = name
		n.Host = rest
		if !address.ValidNodeName(name) || len(name) > maxNameBytes {
			return n, fmt.Errorf("invalid node name %q: use up to %d letters, digits, _ and -, with single dots between them (the name global is reserved)", name, maxNameBytes)
		}
	}
	if host, port, err := net.SplitHostPort(n.Host); err == nil {
		if n.Port, err = strconv.Atoi(port); err != nil || n.Port < 1 || n.Port > 65535-2*portStep {
			return n, fmt.Errorf("%q: the port must be between 1 and %d", text, 65535-2*portStep)
		}
		n.Host = host
	}
	if !valuePattern.MatchString(n.Host) || strings.Contains(n.Host, ",") {
		return n, fmt.Errorf("invalid node %q: use HOST, NAME=HOST or NAME=HOST:PORT", text)
	}
	return n, nil
}

// Cluster describes the cluster for which Write generates a configuration file.
type Cluster struct {
	ID, Home  string
	Nodes     []Node
	Plaintext bool // disables TLS
	// PlainAdmin makes the admin ports accept plain HTTP even if TLS is enabled. They then listen
	// only on the loopback interface.
	PlainAdmin bool
	Etcd       bool // gives each node an etcd port, and enables the etcd key space
	// ExplicitBootstrap prevents the nodes from bootstrapping a cluster without an operator's permission.
	ExplicitBootstrap bool
	// Admin makes tlssetup.FirstUser the admin of the new cluster. It requires TLS.
	Admin  bool
	Backup string // destination of continuous backup, or empty
	// ClientHosts lists further names under which clients reach the cluster.
	ClientHosts []string
	// Colocated gives the cluster ports, node names and a log directory that differ from those of the other
	// clusters with a configuration file on this machine.
	Colocated bool
	Locality  bool // selects the locality rule, which requires a datacentre for every node
}

// DefaultHome returns the directory of the nodes for the case that the user chooses none.
func (c *Cluster) DefaultHome() string {
	if c.Colocated {
		return DefaultHome + "-" + c.ID
	}
	return DefaultHome
}

// Write creates a configuration file at path and, unless c.Plaintext is set, the certificates. It
// fails if the file exists. The file only appears once it is complete, so an error never leaves a
// file that lacks the requested TLS options.
func Write(path string, c Cluster) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s: %w", path, fs.ErrExist)
	}
	if !valuePattern.MatchString(c.ID) || !valuePattern.MatchString(c.Home) {
		return fmt.Errorf("cluster ID %q and node directory %q must be printable ASCII without spaces", c.ID, c.Home)
	}
	if c.Backup != "" && !valuePattern.MatchString(c.Backup) {
		return errors.New("the backup destination must be printable ASCII without spaces")
	}
	if err := config.CheckClientHosts(c.ClientHosts); err != nil {
		return fmt.Errorf("--host: %w. Next: pass a host without scheme or port", err)
	}
	basePort := DefaultPort
	if c.Colocated {
		basePort = freeBlock(neighbours(path))
	}
	var placed []config.Node
	for _, n := range c.Nodes {
		placed = append(placed, n.assign(placed, baseName(c.ID, c.Colocated), basePort, !c.Plaintext && !c.PlainAdmin))
	}
	text := &config.Text{}
	for i, n := range c.Nodes {
		added := &placed[i]
		etcdPort := defaultEtcdPort
		entries := []config.Entry{{Key: "home", Value: c.homeOn(n.Host, added.Name)}, {Key: "log_level", Value: "info"}}
		if c.Colocated {
			etcdPort = added.AdminPort + portStep
			entries = append(entries, config.Entry{Key: "log_dir", Value: colocatedLogDir + "/" + c.ID})
		}
		if c.Etcd {
			added.EtcdPort = FreeEtcdPort(added, placed, cmp.Or(n.EtcdPort, etcdPort))
		}
		text.AddSection(added.Name, append(addressEntries(added), entries...))
	}
	names := strings.Join((&config.Config{Nodes: placed}).Names(), ", ")
	global := fmt.Sprintf("[global]\ncluster = %s\ncluster_id = %s\nlease_period_ms = %d\n", names, c.ID, core.FastLease.Milliseconds())
	if c.Colocated {
		global += "colocated = true\n"
	}
	if c.Locality {
		global += "quorum_rule = locality\n"
	}
	if c.Etcd {
		global += "enable_etcd = true\n"
	}
	if c.ExplicitBootstrap {
		global += "explicit_bootstrap = true\n"
	}
	if c.Backup != "" {
		global += "backup_destination = " + c.Backup + "\n"
	}
	if len(c.ClientHosts) > 0 {
		global += "client_hosts = " + strings.Join(c.ClientHosts, ", ") + "\n"
	}
	return install(path, global+text.String(), c)
}

// homeOn returns the home directory of the named node. Nodes that share a host get separate
// subdirectories of c.Home.
func (c *Cluster) homeOn(host, name string) string {
	if len(slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return n.Host != host })) > 1 {
		return c.Home + "/" + name
	}
	return c.Home
}

// install validates the configuration text and writes it to path. With TLS, it adds the TLS options
// in a temporary file and then copies that file.
func install(path, text string, c Cluster) error {
	cfg, _, err := config.Check(text, path)
	if err != nil {
		return err
	}
	if err := CheckApart(cfg); err != nil {
		return fmt.Errorf("%w. Next: pass --colocated with an unused --cluster name, and omit or change the ports, "+
			"--home and --backup", err)
	}
	if c.Plaintext {
		return safepath.UpdateFile(path, []byte(text))
	}
	cfg.File = path + ".new"
	if err := safepath.UpdateFile(cfg.File, []byte(text)); err != nil {
		return err
	}
	if _, err := tlssetup.Init(cfg, tlssetup.Options{Dir: tlssetup.DefaultDir(path), PlainAdmin: c.PlainAdmin, InitialAdmin: c.Admin}); err != nil {
		return errors.Join(err, safepath.Remove(cfg.File))
	}
	complete, err := safepath.ReadFile(cfg.File)
	if err != nil {
		return err
	}
	return errors.Join(safepath.UpdateFile(path, complete), safepath.Remove(cfg.File))
}

// assign returns the configuration of n, filling in a missing name or port with a value that does
// not conflict with others. If openAdmin is true, the admin port is reachable from other machines.
func (n Node) assign(others []config.Node, base string, basePort int, openAdmin bool) config.Node {
	for i := 0; n.Name == ""; i++ {
		if name := fmt.Sprint(base, "_", i); !slices.ContainsFunc(others, func(o config.Node) bool { return o.Name == name }) {
			n.Name = name
		}
	}
	for port := basePort; n.Port == 0; port++ {
		if !slices.ContainsFunc(others, func(o config.Node) bool {
			return o.Name != n.Name && o.ClientPort == port && slices.Contains(o.IPs, n.Host)
		}) {
			n.Port = port
		}
	}
	placed := config.Node{Name: n.Name, IPs: []string{n.Host}, ClientPort: n.Port, MessagingPort: n.Port + portStep,
		AdminPort: n.Port + 2*portStep, Datacentre: n.Datacentre}
	if openAdmin || net.ParseIP(n.Host).IsLoopback() {
		placed.AdminIP = n.Host
	}
	// Listen on all interfaces, because a machine may resolve its own host name to a loopback
	// address.
	if openAdmin && net.ParseIP(n.Host) == nil && n.Host != "localhost" {
		placed.AdminIP = "0.0.0.0"
	}
	return placed
}

// FreeEtcdPort returns the first port from usual upwards that is not taken on the host of n, by n
// itself or by another node. It returns 0 if usual is 0.
func FreeEtcdPort(n *config.Node, nodes []config.Node, usual int) int {
	if usual == 0 {
		return 0
	}
	taken := []int{n.ClientPort, n.MessagingPort, n.AdminPort}
	for _, o := range nodes {
		if o.Name != n.Name && slices.Contains(o.IPs, n.IPs[0]) {
			taken = append(taken, o.ClientPort, o.MessagingPort, o.AdminPort, o.EtcdPort)
		}
	}
	port := usual
	for slices.Contains(taken, port) {
		port++
	}
	return port
}

// addressEntries returns the options that specify where a node runs.
func addressEntries(n *config.Node) []config.Entry {
	entries := []config.Entry{{Key: "ip", Value: n.IPs[0]}, {Key: "client_port", Value: strconv.Itoa(n.ClientPort)},
		{Key: "messaging_port", Value: strconv.Itoa(n.MessagingPort)}, {Key: "admin_port", Value: strconv.Itoa(n.AdminPort)}}
	if n.EtcdPort != 0 {
		entries = append(entries, config.Entry{Key: "etcd_port", Value: strconv.Itoa(n.EtcdPort)})
	}
	if n.AdminIP != "" {
		entries = append(entries, config.Entry{Key: "admin_ip", Value: n.AdminIP})
	}
	if n.Datacentre != "" {
		entries = append(entries, config.Entry{Key: "datacentre", Value: n.Datacentre})
	}
	return entries
}
