package setupcmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/bundle"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/systemd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// InitCommand returns the command "arakoon init".
func InitCommand(a *term.App) *cobra.Command {
	o := configfile.Cluster{ExplicitBootstrap: true}
	var perNode nodeFlags
	var noEtcd, noAdmin bool
	c := &cobra.Command{
		Use:   "init [[NAME=]HOST[:PORT]...]",
		Short: "Create the configuration, certificates and bundles for a new cluster",
		Long: `Create the configuration file and the certificates for a new cluster, and write a bundle
for each node and for the administrator. "arakoon install" installs a bundle on its
machine. This machine can then manage the cluster, whether or not it runs a node.

The file is /etc/arakoon.ini for root and ~/.config/arakoon/arakoon.ini for other users,
unless you pass --config. The certificates and bundles are written next to it.

Each argument specifies a node by IP address or host name. PORT is the client port
(default 4000). The messaging port is PORT+10 and the admin port is PORT+20. etcd clients
use port 2379. Nodes that share a host get the next unused ports. Without arguments,
the command prompts for the nodes.

With --colocated, the cluster can share its machines with others. Its file, its data
directory, its nodes and its service are named after --cluster, and the file is
/etc/arakoon/NAME.ini or ~/.config/arakoon/NAME.ini. The default PORT is the first of
4100, 4200, ... that no other file on this machine uses, and etcd clients use PORT+30.

The cluster uses TLS, and starts with the user admin, so that other certificates have no
access until they get a role. Its nodes bootstrap it only if they are installed with
--new-cluster. The lease period is 750 ms, so a failed master is replaced in about a
second. Raise lease_period_ms if the nodes are far apart or often pause.`,
		Example: `  arakoon init
  arakoon init --cluster ricky --backup s3://backups/ricky 192.168.1.10 192.168.1.11 192.168.1.12
  arakoon init cp1.example.org=10.0.0.1 cp2.example.org=10.0.0.2 cp3.example.org=10.0.0.3
  arakoon init --config test.ini --plaintext a=db1.example.org b=db2.example.org:5000
  arakoon init --cluster ovsdb --colocated --locality --datacentre north,north,south HOST1 HOST2 HOST3`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if noEtcd && (len(perNode.etcdPorts) > 0 || o.Etcd && cmd.Flags().Changed("etcd")) {
				return term.UsageErrorf("--no-etcd cannot be used together with --etcd or --etcd-port")
			}
			if o.Backup == "" && cmd.Flags().Changed("backup") {
				return term.UsageErrorf("--backup is empty: pass a directory or s3://BUCKET/PREFIX, or omit the flag")
			}
			if o.Locality && len(perNode.datacentres) == 0 {
				return term.UsageErrorf("--locality needs the datacentre of each node: pass --datacentre NAME,NAME,...")
			}
			if o.Colocated && !config.ValidColocatedID(a.Flags.Cluster) {
				return term.UsageErrorf("--colocated names files and a service after the cluster: pass --cluster with %s",
					config.ColocatedIDRule)
			}
			o.Etcd = o.Etcd && !noEtcd
			o.Admin = !noAdmin && !o.Plaintext
			return initCluster(a, o, args, perNode)
		},
	}
	HostFlag(c, &o.ClientHosts)
	f := c.Flags()
	f.StringVar(&o.Backup, "backup", "", "back up continuously to a directory that all nodes share, or to s3://BUCKET/PREFIX")
	f.StringVar(&o.Home, "home", "", "data directory on each node (default "+configfile.DefaultHome+")")
	perNode.addTo(c)
	f.BoolVar(&o.Colocated, "colocated", false, "use ports, files and a service that differ from those of other clusters")
	f.BoolVar(&o.Locality, "locality", false, "acknowledge an update only once every datacentre has it")
	f.BoolVar(&noEtcd, "no-etcd", false, "do not serve etcd clients")
	f.BoolVar(&noAdmin, "no-admin", false, "start without users, which gives full access to every certificate of the CA")
	f.BoolVar(&o.Plaintext, "plaintext", false, "disable TLS and users, which gives full access to anyone who can connect")
	f.BoolVar(&o.Plaintext, "clear-text", false, "same as --plaintext")
	f.BoolVar(&o.Etcd, "etcd", true, "serve etcd clients")
	f.Lookup("clear-text").Hidden = true
	f.Lookup("etcd").Hidden = true
	return c
}

// HostFlag adds the flag --host, whose values belong in the option client_hosts.
func HostFlag(c *cobra.Command, hosts *[]string) {
	c.Flags().StringSliceVar(hosts, "host", nil, "further name under which clients reach the cluster, saved in client_hosts")
}

// defaultInitPath returns the configuration file that init writes without --config.
func defaultInitPath(id string, colocated bool) string {
	if os.Geteuid() == 0 {
		return configfile.MachineFile(id, colocated)
	}
	return cmp.Or(configfile.UserFile(id, colocated), configfile.MachineFile(id, colocated))
}

// checkAbsent returns an error if there is a configuration file at path, or bundles of one.
func checkAbsent(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s already exists. Next: edit it with arakoon config node, or for another cluster, "+
			"pass --colocated with a new --cluster name or choose another file with --config", path)
	}
	if len(bundle.Written(path)) > 0 {
		return fmt.Errorf("%s holds the bundles of another cluster. Next: move them elsewhere, or choose another configuration file with --config", bundle.Dir(path))
	}
	return nil
}

func initCluster(a *term.App, c configfile.Cluster, args []string, perNode nodeFlags) (err error) {
	path := cmp.Or(a.Flags.Config, defaultInitPath(a.Flags.Cluster, c.Colocated))
	if err := checkAbsent(path); err != nil {
		return err
	}
	c.ID = a.Flags.Cluster
	if len(args) == 0 {
		if args, err = promptForCluster(a, &c); err != nil {
			return err
		}
	}
	c.ID = cmp.Or(c.ID, "arakoon")
	c.Home = cmp.Or(c.Home, c.DefaultHome())
	if c.Nodes, err = parseNodes(args, perNode); err != nil {
		return err
	}
	unlock, err := configfile.Lock(path)
	if err != nil {
		return err
	}
	defer unlock()
	if err := checkAbsent(path); err != nil {
		return err // another command has created the file since the first check
	}
	if err := configfile.Write(path, c); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("a CA already exists (%w). Next: move the existing CA elsewhere, or choose another configuration file with --config", err)
	} else if err != nil {
		return err
	}
	if err := warnAboutFile(a, path, c.Nodes); err != nil {
		return err
	}
	if len(c.Nodes)%2 == 0 {
		a.PrintWarnings([]string{fmt.Sprintf("%d nodes tolerate no more failures than %d", len(c.Nodes), len(c.Nodes)-1)})
	}
	source, err := bundle.OpenSource(path)
	if err != nil {
		return err
	}
	next := []string{
		"copy each node's bundle to its machine, and run there: arakoon install NODE.bundle --new-cluster --start",
		fmt.Sprintf("check the cluster with %s, or open its status page with %s",
			commandFor(a, path, "status"), commandFor(a, path, "status --web")),
	}
	if strings.HasPrefix(c.Backup, "s3://") {
		next = slices.Insert(next, 0, "give every node credentials for the bucket, because the bundles contain none. "+
			"With the package, set AWS_SHARED_CREDENTIALS_FILE in /etc/default/"+systemd.Unit(c.ID, c.Colocated))
	}
	if !c.Plaintext {
		next = append(next, "keep a copy of admin.bundle in a safe place, because it contains the key of the CA")
	}
	return writeBundlesAndReport(a, source, allBundles(source), next)
}

// writeBundlesAndReport writes bundles for a configuration file that has just been written. It then
// prints the nodes in the file, the bundles and the next steps.
func writeBundlesAndReport(a *term.App, source *bundle.Source, names, next []string) error {
	cfg := source.Config
	if err := writeBundles(a, source, names); err != nil {
		return fmt.Errorf("wrote %s, but not all bundles: %v. Afterwards run: %s",
			cfg.File, err, commandFor(a, cfg.File, "config bundle"))
	}
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"file": cfg.File, "nodes": cfg.Names(), "bundles": bundlePaths(source, names),
			"next": next})
	}
	written := fmt.Sprintf("wrote %s with nodes %s", cfg.File, strings.Join(cfg.Names(), ", "))
	return a.PrintSteps([]string{written, DescribeBundles(source, names)}, next)
}

// warnAboutFile prints the warnings about a new file, and reports the nodes that every update needs or
// that did not get the etcd port that was requested.
func warnAboutFile(a *term.App, path string, requested []configfile.Node) error {
	cfg, warnings, err := connect.LoadNodes(a, path)
	if err != nil {
		return err
	}
	a.PrintConfigWarnings(warnings)
	for i, n := range cfg.Nodes {
		isNeighbour := func(o config.Node) bool { return o.Name != n.Name && o.Datacentre == n.Datacentre }
		if cfg.Rule == core.RuleLocality && !slices.ContainsFunc(cfg.Nodes, isNeighbour) {
			a.PrintWarnings([]string{fmt.Sprintf("%s is the only node in datacentre %s, so updates wait whenever it is down",
				n.Name, n.Datacentre)})
		}
		if port := requested[i].EtcdPort; port != 0 && port != n.EtcdPort {
			a.PrintWarnings([]string{fmt.Sprintf("%s has etcd port %d, because the file already uses port %d on its host",
				n.Name, n.EtcdPort, port)})
		}
	}
	return nil
}

// promptForCluster asks the user for the node addresses and returns them. It also asks for any
// settings in c that were not given as flags.
func promptForCluster(a *term.App, c *configfile.Cluster) (nodes []string, err error) {
	in := bufio.NewReader(io.LimitReader(a.Input(), config.MaxFileBytes))
	ask := func(question string, answer *string) {
		if *answer == "" && err == nil {
			fmt.Fprint(a.Stderr, question)
			if *answer, err = in.ReadString('\n'); errors.Is(err, io.EOF) {
				err = nil
			}
			*answer = strings.TrimSpace(*answer)
		}
	}
	var hosts string
	ask("Addresses or host names of the nodes (usually three): ", &hosts)
	nodes = strings.Fields(strings.ReplaceAll(hosts, ",", " "))
	if len(nodes) == 0 && err == nil {
		return nil, term.UsageErrorf(
			"a cluster needs at least one node: enter the nodes at the prompt or pass them as arguments")
	}
	ask("Name of the cluster [arakoon]: ", &c.ID)
	ask("Data directory on each node ["+c.DefaultHome()+"]: ", &c.Home)
	return nodes, err
}

// nodeFlags holds the flags that have either one value for all nodes or one for each node.
type nodeFlags struct {
	etcdPorts   []int
	datacentres []string
}

func (f *nodeFlags) addTo(c *cobra.Command) {
	c.Flags().IntSliceVar(&f.etcdPorts, "etcd-port", nil, "port for etcd clients, or one port for each node")
	c.Flags().StringSliceVar(&f.datacentres, "datacentre", nil, "datacentre of the nodes, or one for each node")
}

var datacentreName = regexp.MustCompile(fmt.Sprintf(`^[\w.-]{1,%d}$`, core.MaxDatacentreBytes))

// parseNodes parses the nodes of a command line.
func parseNodes(args []string, f nodeFlags) (nodes []configfile.Node, err error) {
	if len(f.etcdPorts) > 1 && len(f.etcdPorts) != len(args) {
		return nil, term.UsageErrorf("--etcd-port lists %d ports for %d nodes: pass one port, or one for each node",
			len(f.etcdPorts), len(args))
	}
	if len(f.datacentres) > 1 && len(f.datacentres) != len(args) {
		return nil, term.UsageErrorf("--datacentre lists %d names for %d nodes: pass one name, or one for each node",
			len(f.datacentres), len(args))
	}
	for _, name := range f.datacentres {
		if !datacentreName.MatchString(name) {
			return nil, term.UsageErrorf("--datacentre %q: use 1 to %d letters, digits, _, - and dots",
				name, core.MaxDatacentreBytes)
		}
	}
	for _, port := range f.etcdPorts {
		if port < 1 || port > 65535 {
			return nil, term.UsageErrorf("--etcd-port %d: the port must be between 1 and 65535", port)
		}
	}
	for i, arg := range args {
		n, err := configfile.ParseNode(arg)
		if err != nil {
			return nil, term.UsageErrorf("%v", err)
		}
		if net.ParseIP(n.Host).IsUnspecified() {
			return nil, term.UsageErrorf("%s: a node needs the address at which the other nodes and clients reach it", arg)
		}
		if len(f.etcdPorts) > 0 {
			n.EtcdPort = f.etcdPorts[min(i, len(f.etcdPorts)-1)]
		}
		if len(f.datacentres) > 0 {
			n.Datacentre = f.datacentres[min(i, len(f.datacentres)-1)]
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}
