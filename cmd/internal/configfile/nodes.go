package configfile

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Change lists the names of the nodes that SetNodes added or moved to a new address.
type Change struct{ Added, Moved []string }

// SetNodes updates the configuration file at path. Nodes that are already in the file get their new
// addresses. Other nodes are added as voters, inherit the directories of the first node, and get a
// certificate if TLS is enabled. A non-empty incarnation is written as cluster_incarnation unless
// the file already has one or sets explicit_bootstrap. On error the file is left unchanged.
func SetNodes(path string, nodes []Node, incarnation string) (Change, error) {
	text, err := config.OpenText(path)
	if err != nil {
		return Change{}, err
	}
	cfg, _, err := config.Check(text.String(), path)
	if err != nil {
		return Change{}, err
	}
	e := &editor{cfg: cfg, text: text, nodes: slices.Clone(cfg.Nodes)}
	for _, n := range nodes {
		if err := e.set(n); err != nil {
			return Change{}, err
		}
	}
	e.setGlobal(incarnation)
	changed, _, err := config.Check(text.String(), cfg.File)
	if err == nil {
		err = issue(changed, e.Added)
	}
	if err != nil {
		return Change{}, err
	}
	return e.Change, safepath.UpdateFile(cfg.File, []byte(text.String()))
}

type editor struct {
	Change
	cfg   *config.Config // the configuration before editing
	text  *config.Text
	nodes []config.Node // the nodes after the edits so far
}

func (e *editor) set(n Node) error {
	if n.Name != "" && slices.Contains(slices.Concat(e.Added, e.Moved), n.Name) {
		return fmt.Errorf("node %s is specified more than once", n.Name)
	}
	was := e.cfg.Node(n.Name)
	like := &e.cfg.Nodes[0]
	if was != nil {
		like = was
	}
	if was != nil && n.Datacentre != "" && n.Datacentre != was.Datacentre {
		return fmt.Errorf("the datacentre of %s cannot change, because the cluster records it when a node becomes "+
			"a member. Next: add a node with a new name in %s, and remove %[1]s", n.Name, n.Datacentre)
	}
	n.Datacentre = cmp.Or(n.Datacentre, like.Datacentre)
	placed := n.assign(e.nodes, baseName(e.cfg.ClusterID, e.cfg.Colocated), like.ClientPort, e.cfg.TLS.Service && !e.cfg.TLS.Optional)
	if n.Port == 0 && placed.ClientPort == like.ClientPort && like.AdminPort != 0 {
		placed.MessagingPort = like.MessagingPort
		placed.AdminPort = like.AdminPort
	}
	usual := like.EtcdPort
	if was == nil {
		usual = UsualEtcdPort(e.cfg)
	}
	placed.EtcdPort = FreeEtcdPort(&placed, e.nodes, cmp.Or(n.EtcdPort, usual))
	if was == nil {
		e.addNode(&placed)
	} else {
		e.move(was, &placed)
	}
	return nil
}

// UsualEtcdPort returns the etcd port of the first node that has one, or 0.
func UsualEtcdPort(cfg *config.Config) int {
	for _, n := range cfg.Nodes {
		if n.EtcdPort != 0 {
			return n.EtcdPort
		}
	}
	return 0
}

func (e *editor) move(was, now *config.Node) {
	if now.AdminIP == "" && slices.Contains(was.IPs, was.AdminIP) {
		now.AdminIP = now.IPs[0]
	}
	for _, entry := range addressEntries(now) {
		e.text.Set(now.Name, entry.Key, entry.Value)
	}
	e.replaceHost(was, now.IPs[0])
	e.nodes[slices.IndexFunc(e.nodes, func(n config.Node) bool { return n.Name == now.Name })] = *now
	e.Moved = append(e.Moved, now.Name)
}

// replaceHost updates the options that repeat a former host of a moved node. Loopback and wildcard addresses
// stay, because they are valid on the new machine too.
func (e *editor) replaceHost(was *config.Node, host string) {
	for _, key := range []string{"etcd_urls", "client_listen", "messaging_listen", "admin_listen", "etcd_listen"} {
		entry, ok := e.text.Section(was.Name).Lookup(key)
		if !ok {
			continue
		}
		e.text.Set(was.Name, key, hostInList.ReplaceAllStringFunc(entry.Value, func(word string) string {
			old, port, err := net.SplitHostPort(word)
			old = cmp.Or(old, word)
			switch {
			case !slices.Contains(was.IPs, old) || address.Loopback(old) || address.Wildcard(old):
				return word
			case err != nil:
				return host
			default:
				return net.JoinHostPort(host, port)
			}
		}))
	}
}

// hostInList matches each HOST or HOST:PORT in a list of addresses or URLs.
var hostInList = regexp.MustCompile(`[^\s,/]+`)

// inherited lists the options that a new node copies from the first node in the file.
var inherited = []string{"home", "tlog_dir", "tlx_dir", "log_dir", "log_level"}

func (e *editor) addNode(n *config.Node) {
	entries := addressEntries(n)
	first := e.text.Section(e.cfg.Nodes[0].Name)
	shares := slices.ContainsFunc(e.nodes, func(o config.Node) bool { return slices.Contains(o.IPs, n.IPs[0]) })
	for _, key := range inherited {
		if entry, ok := first.Lookup(key); ok {
			if shares && (key == "home" || strings.HasSuffix(key, "_dir")) {
				entry.Value = strings.TrimSpace(entry.Value) + "-" + n.Name
			}
			entries = append(entries, entry)
		}
	}
	if e.cfg.Nodes[0].TLSCert != "" {
		stem := filepath.Join(filepath.Dir(e.cfg.TLS.CA), n.Name)
		entries = append(entries, config.Entry{Key: "tls_cert", Value: stem + ".crt"}, config.Entry{Key: "tls_key", Value: stem + ".key"})
	}
	e.text.AddSection(n.Name, entries)
	e.nodes = append(e.nodes, *n)
	e.Added = append(e.Added, n.Name)
}

// setGlobal updates the voter list and the cluster incarnation in [global]. If TLS is mandatory, it
// also enables tls_admin, because an admin port that is now reachable from other machines must not
// accept plain HTTP.
func (e *editor) setGlobal(incarnation string) {
	if len(e.Added) > 0 {
		voters := slices.DeleteFunc(slices.Clone(e.nodes), func(n config.Node) bool { return n.Learner })
		e.text.Set("global", "cluster", strings.Join((&config.Config{Nodes: voters}).Names(), ", "))
	}
	if e.cfg.ClusterIncarnation == "" && !e.cfg.ExplicitBootstrap && incarnation != "" {
		e.text.Set("global", "cluster_incarnation", incarnation)
	}
	if t := &e.cfg.TLS; t.Service && !t.Optional && !t.Admin {
		e.text.Set("global", "tls_admin", "true")
	}
}

// issue creates certificates for the added nodes if the cluster uses TLS.
func issue(cfg *config.Config, added []string) error {
	if len(added) == 0 || cfg.Node(added[0]).TLSCert == "" {
		return nil
	}
	ca, err := authority.Open(filepath.Dir(cfg.TLS.CA))
	if err != nil {
		return fmt.Errorf("cannot issue certificates for the new nodes: %v. Next: run this command on the machine that has the CA key", err)
	}
	for _, name := range added {
		if _, err := os.Lstat(ca.KeyPath(name)); err == nil {
			return fmt.Errorf("key file %s already exists. Next: give the node another name, or remove that file", ca.KeyPath(name))
		}
	}
	for _, name := range added {
		if err := ca.Issue(tlssetup.Subject(cfg, cfg.Node(name))); err != nil {
			return err
		}
	}
	return nil
}
