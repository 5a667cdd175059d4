package configfile

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// A node's client port unless somebody names one; the messaging port and the admin port follow in steps.
const (
	DefaultPort = 4000
	portStep    = 10
)

// Node is where a node shall run.
type Node struct {
	Name string // "": the next free one of arakoon_0, arakoon_1, …
	Host string // an address or a host name
	Port int    // for clients; 0: the usual one, or the next if another node of that host has it
}

// What a file can say: a name, and a value without a blank.
var (
	nodeName = regexp.MustCompile(`^[A-Za-z0-9_:-]{1,128}$`)
	word     = regexp.MustCompile(`^[!-~]*[!-\[\]-~]$`)
)

// ParseNode reads [NAME=]HOST[:PORT].
func ParseNode(text string) (n Node, err error) {
	n.Host = text
	if name, rest, named := strings.Cut(text, "="); named {
		n.Name, n.Host = name, rest
		if !nodeName.MatchString(name) || name == "global" {
			return n, fmt.Errorf("%q can't be a node's name: use letters, digits, _ and -", name)
		}
	}
	if host, port, err := net.SplitHostPort(n.Host); err == nil {
		if n.Port, err = strconv.Atoi(port); err != nil || n.Port < 1 || n.Port > 65535-2*portStep {
			return n, fmt.Errorf("%q: the port must be 1 to %d", text, 65535-2*portStep)
		}
		n.Host = host
	}
	if !word.MatchString(n.Host) || strings.Contains(n.Host, ",") {
		return n, fmt.Errorf("%q is no node: write HOST, NAME=HOST or NAME=HOST:PORT", text)
	}
	return n, nil
}

// Cluster is what a new file says.
type Cluster struct {
	ID, Home   string
	Nodes      []Node
	ClearText  bool // no TLS
	PlainAdmin bool // under TLS the admin ports speak plain HTTP too, and stay on loopback
}

// Write writes a new file, and under TLS its certificates. It leaves no file after an error, and never one
// that lacks the TLS that was asked for.
func Write(path string, c Cluster) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s: %w", path, fs.ErrExist)
	}
	if !word.MatchString(c.ID) || !word.MatchString(c.Home) {
		return fmt.Errorf("%q, %q: the cluster's id and the nodes' directory must be printable ASCII without a blank", c.ID, c.Home)
	}
	var placed []config.Node
	text := &config.Text{}
	for _, n := range c.Nodes {
		placed = append(placed, n.place(placed, DefaultPort, !c.ClearText && !c.PlainAdmin))
		added := &placed[len(placed)-1]
		text.AddSection(added.Name, append(addressEntries(added), config.Entry{Key: "home", Value: c.homeOn(n.Host, added.Name)}, config.Entry{Key: "log_level", Value: "info"}))
	}
	whole := fmt.Sprintf("[global]\ncluster = %s\ncluster_id = %s\n%s", strings.Join((&config.Config{Nodes: placed}).Names(), ", "), c.ID, text)
	return install(path, whole, c)
}

// homeOn gives each of the nodes that share a host a directory of its own.
func (c *Cluster) homeOn(host, name string) string {
	if len(slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return n.Host != host })) > 1 {
		return c.Home + "/" + name
	}
	return c.Home
}

// install checks a text, locks it under another name, and then gives it its own.
func install(path, text string, c Cluster) error {
	cfg, _, err := config.Check(text, path)
	if err != nil {
		return err
	}
	if c.ClearText {
		return authority.ReplaceFile(path, []byte(text), 0o644)
	}
	cfg.File = path + ".new"
	if err := authority.ReplaceFile(cfg.File, []byte(text), 0o644); err != nil {
		return err
	}
	if _, err := tlssetup.Init(cfg, tlssetup.Options{Dir: tlssetup.DefaultDir(path), PlainAdmin: c.PlainAdmin}); err != nil {
		return errors.Join(err, os.Remove(cfg.File))
	}
	return os.Rename(cfg.File, path)
}

// place gives a node a name and ports that none of others has. With openAdmin its admin port can be reached
// from other machines.
func (n Node) place(others []config.Node, usualPort int, openAdmin bool) config.Node {
	for i := 0; n.Name == ""; i++ {
		if name := fmt.Sprint("arakoon_", i); !slices.ContainsFunc(others, func(o config.Node) bool { return o.Name == name }) {
			n.Name = name
		}
	}
	for port := usualPort; n.Port == 0; port++ {
		if !slices.ContainsFunc(others, func(o config.Node) bool {
			return o.Name != n.Name && o.ClientPort == port && slices.Contains(o.IPs, n.Host)
		}) {
			n.Port = port
		}
	}
	placed := config.Node{Name: n.Name, IPs: []string{n.Host}, ClientPort: n.Port, MessagingPort: n.Port + portStep, AdminPort: n.Port + 2*portStep}
	if openAdmin || net.ParseIP(n.Host).IsLoopback() {
		placed.AdminIP = n.Host
	}
	if openAdmin && net.ParseIP(n.Host) == nil && n.Host != "localhost" { // the machine may resolve its own name to loopback
		placed.AdminIP = "0.0.0.0"
	}
	return placed
}

func addressEntries(n *config.Node) []config.Entry {
	entries := []config.Entry{{Key: "ip", Value: n.IPs[0]}, {Key: "client_port", Value: strconv.Itoa(n.ClientPort)},
		{Key: "messaging_port", Value: strconv.Itoa(n.MessagingPort)}, {Key: "admin_port", Value: strconv.Itoa(n.AdminPort)}}
	if n.EtcdPort != 0 {
		entries = append(entries, config.Entry{Key: "etcd_port", Value: strconv.Itoa(n.EtcdPort)})
	}
	if n.AdminIP != "" {
		entries = append(entries, config.Entry{Key: "admin_ip", Value: n.AdminIP})
	}
	return entries
}
