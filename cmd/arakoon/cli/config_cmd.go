package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) initCommand() *cobra.Command {
	var o configfile.Cluster
	var etcdPorts []int
	c := &cobra.Command{
		Use:   "init [[NAME=]HOST[:PORT]...]",
		Short: "Create the configuration file and certificates for a new cluster",
		Long: `Create the configuration file for a new cluster (--config, default
/etc/arakoon.ini), and generate certificates like "arakoon tls init".

Each argument specifies a node by IP address or host name. PORT is the client port
(default 4000). The messaging port is PORT+10 and the admin port is PORT+20. Without
arguments, the command prompts for the nodes.

With --etcd, the nodes also serve etcd clients on port 2379, and the cluster starts
with the etcd key space enabled. Nodes that share a host use the following ports.

The file sets a lease period of 750 ms, so a failed master is replaced in about a
second. Raise lease_period_ms if the nodes are far apart or often pause.`,
		Example: `  arakoon init
  arakoon init --cluster ricky 192.168.1.10 192.168.1.11 192.168.1.12
  arakoon init --etcd cp1.example.org=10.0.0.1 cp2.example.org=10.0.0.2 cp3.example.org=10.0.0.3
  arakoon init --config test.ini --clear-text a=db1.example.org b=db2.example.org:5000`,
		RunE: func(_ *cobra.Command, args []string) error {
			o.Etcd = o.Etcd || len(etcdPorts) > 0
			return a.initCluster(o, args, etcdPorts)
		},
	}
	c.Flags().BoolVar(&o.Etcd, "etcd", false, "serve etcd clients")
	c.Flags().IntSliceVar(&etcdPorts, "etcd-port", nil, "port for etcd clients instead of 2379, or one port for each node (implies --etcd)")
	c.Flags().StringVar(&o.Home, "home", "", "data directory on each node (default "+configfile.DefaultHome+")")
	c.Flags().BoolVar(&o.Plaintext, "clear-text", false, "disable TLS, which gives full access to anyone who can connect")
	return c
}

func (a *app) initCluster(c configfile.Cluster, args []string, etcdPorts []int) (err error) {
	path := cmp.Or(a.flags.config, configfile.SystemPath)
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s already exists. Next: choose another file with --config, or edit this one with arakoon config node", path)
	}
	c.ID = a.flags.cluster
	if len(args) == 0 {
		if args, err = a.promptForCluster(&c); err != nil {
			return err
		}
	}
	c.ID = cmp.Or(c.ID, "arakoon")
	c.Home = cmp.Or(c.Home, configfile.DefaultHome)
	if c.Nodes, err = parseNodes(args, etcdPorts); err != nil {
		return err
	}
	if err := configfile.Write(path, c); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("a CA already exists (%w). Next: move the existing CA elsewhere, or choose another configuration file with --config", err)
	} else if err != nil {
		return err
	}
	if err := a.warnAboutEtcdPorts(path, c.Nodes); err != nil {
		return err
	}
	if len(c.Nodes)%2 == 0 {
		a.printWarnings([]string{fmt.Sprintf("%d nodes tolerate no more failures than %d", len(c.Nodes), len(c.Nodes)-1)})
	}
	files := path
	if !c.Plaintext {
		files += fmt.Sprintf(" and, from %s, ca.crt and its own .crt and .key", tlssetup.DefaultDir(path))
	}
	return a.printWritten(path, fmt.Sprintf("copy to each node %s; then create each node's home directory and run arakoon server", files))
}

// warnAboutEtcdPorts reports the nodes of a new file that did not get the etcd port that was requested.
func (a *app) warnAboutEtcdPorts(path string, requested []configfile.Node) error {
	cfg, _, err := config.LoadClient(path)
	if err != nil {
		return err
	}
	for i, n := range cfg.Nodes {
		if port := requested[i].EtcdPort; port != 0 && port != n.EtcdPort {
			a.printWarnings([]string{fmt.Sprintf("%s has etcd port %d, because the file already uses port %d on its host", n.Name, n.EtcdPort, port)})
		}
	}
	return nil
}

// promptForCluster asks the user for the node addresses and returns them. It also asks for any
// settings in c that were not given as flags.
func (a *app) promptForCluster(c *configfile.Cluster) (nodes []string, err error) {
	in := bufio.NewReader(io.LimitReader(a.input(), config.MaxFileBytes))
	ask := func(question string, answer *string) {
		if *answer == "" && err == nil {
			fmt.Fprint(a.stderr, question)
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
		return nil, &usageError{"a cluster needs at least one node: enter the nodes at the prompt or pass them as arguments"}
	}
	ask("Name of the cluster [arakoon]: ", &c.ID)
	ask("Data directory on each node ["+configfile.DefaultHome+"]: ", &c.Home)
	return nodes, err
}

// parseNodes parses the nodes of a command line. etcdPorts is the value of --etcd-port.
func parseNodes(args []string, etcdPorts []int) (nodes []configfile.Node, err error) {
	if len(etcdPorts) > 1 && len(etcdPorts) != len(args) {
		return nil, &usageError{fmt.Sprintf("--etcd-port lists %d ports for %d nodes: pass one port, or one for each node", len(etcdPorts), len(args))}
	}
	for _, port := range etcdPorts {
		if port < 1 || port > 65535 {
			return nil, &usageError{fmt.Sprintf("--etcd-port %d: the port must be between 1 and 65535", port)}
		}
	}
	for i, arg := range args {
		n, err := configfile.ParseNode(arg)
		if err != nil {
			return nil, &usageError{err.Error()}
		}
		if len(etcdPorts) > 0 {
			n.EtcdPort = etcdPorts[min(i, len(etcdPorts)-1)]
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// printWritten prints the nodes listed in the configuration file at path, followed by the next
// steps.
func (a *app) printWritten(path string, next ...string) error {
	cfg, _, err := config.LoadClient(path)
	if err != nil {
		return err
	}
	if a.isJSON() {
		return a.json(object{"file": path, "nodes": cfg.Names(), "next": next})
	}
	_, err = fmt.Fprintf(a.stdout, "wrote %s with nodes %s\nnext: %s\n", path, strings.Join(cfg.Names(), ", "), strings.Join(next, "\nthen: "))
	return err
}

func (a *app) configCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "config COMMAND",
		Short:   "Check or edit the configuration file",
		Long:    "Check the configuration file, or add nodes to it. Nodes read the file at startup.",
		Example: "  arakoon config check\n  arakoon config node arakoon_3=192.168.1.13",
	}
	c.AddCommand(a.configCheckCommand(), a.configNodeCommand())
	return c
}

func (a *app) configNodeCommand() *cobra.Command {
	var etcdPorts []int
	c := &cobra.Command{
		Use:   "node [NAME=]HOST[:PORT]...",
		Short: "Add nodes to the configuration file or change their addresses",
		Long: `Add nodes to the configuration file, or change the addresses of existing nodes. A
new node uses the same directories as the first node, and gets a certificate if TLS
is enabled. It gets an etcd port if another node has one. If the cluster is running,
its cluster_incarnation is added to the file.

This command does not change the membership. A new node votes only after
"arakoon member add".`,
		Example: `  arakoon config node 192.168.1.13 192.168.1.14
  arakoon config node arakoon_0=db0.example.org`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.configNode(cmd.Context(), args, etcdPorts) },
	}
	c.Flags().IntSliceVar(&etcdPorts, "etcd-port", nil, "port for etcd clients, or one port for each node")
	return c
}

func (a *app) configNode(ctx context.Context, args []string, etcdPorts []int) error {
	nodes, err := parseNodes(args, etcdPorts)
	if err != nil {
		return err
	}
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	if cfg.File == "" {
		return &usageError{"config node edits the configuration file: pass --config FILE"}
	}
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	incarnation := ""
	if m, err := members.RunSurvey(ctx, cfg).Best(); err == nil {
		incarnation = m.Cluster
	} else if cfg.ClusterIncarnation == "" {
		a.printWarnings([]string{"cluster_incarnation was not added because no node responds. If the cluster has run before, add it before starting a new node: arakoon status prints it"})
	}
	change, err := configfile.SetNodes(cfg.File, nodes, incarnation)
	if err != nil {
		return err
	}
	return a.printWritten(cfg.File, stepsAfter(change, cfg)...)
}

func stepsAfter(c configfile.Change, cfg *config.Config) (steps []string) {
	encrypted := cfg.TLS.CA != ""
	for _, name := range c.Moved {
		if encrypted && cfg.Node(name).EtcdPort != 0 {
			steps = append(steps, fmt.Sprintf("if the host of %s has changed, run arakoon tls issue %[1]s --force and copy the .crt and .key to it, because etcd clients check the address", name))
		}
	}
	if len(c.Moved) > 0 {
		steps = append(steps, "restart "+strings.Join(c.Moved, ", ")+" with this file")
	}
	if len(c.Added) == 0 {
		return steps
	}
	files := "this file"
	if encrypted {
		files += ", ca.crt and its own .crt and .key"
	}
	return append(steps, "copy to each new node "+files+", create its home directory, and start it", "arakoon member add "+strings.Join(c.Added, " "))
}

func (a *app) configCheckCommand() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Check a configuration file for errors",
		Long: `Load a configuration file as a node would, and report errors and options that have
no effect, with line numbers and suggestions for misspelled names. The certificates
on this machine are checked too, and with --node so are that node's directories.
The command also prints the lease period and the backup schedule that a node would use.

The exit code is 0 if the file is valid, 1 if a node would start with warnings, and
otherwise the exit code that "arakoon server" would return for this file.`,
		Example: `  arakoon config check
  arakoon config check new.ini --node arakoon_0`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			path := cmp.Or(strings.Join(args, ""), a.configPath())
			if path == "" {
				return &usageError{"no configuration file specified: run arakoon config check FILE"}
			}
			return a.configCheck(path, node)
		},
	}
	c.Flags().StringVar(&node, "node", "", "also check this node's directories and certificate")
	return c
}

func (a *app) configCheck(path, node string) error {
	cfg, warnings, err := config.Load(path)
	findings := []string{}
	for _, w := range warnings {
		findings = append(findings, w.String())
	}
	var settings []string
	result := object{"file": path}
	if err == nil {
		settings = append(settings, fmt.Sprintf("lease period: %v", cfg.LeasePeriod))
		result["lease_period_ms"] = cfg.LeasePeriod.Milliseconds()
		if cfg.BackupDestination != "" {
			settings = append(settings, fmt.Sprintf("backup: to %s, in full every %v, restorable for %v", cfg.BackupDestination, cfg.BackupInterval, cfg.BackupRetention))
			result["backup"] = object{"destination": cfg.BackupDestination, "interval_seconds": cfg.BackupInterval.Seconds(), "retention_seconds": cfg.BackupRetention.Seconds()}
			findings = append(findings, checkBackupDirectory(cfg, cfg.Node(node))...)
		}
		var more []string
		more, err = checkNodes(cfg, node)
		findings = append(findings, more...)
	}
	verdict := path + " is valid"
	if err != nil {
		findings = append(findings, err.Error())
		verdict = "a node would not start with " + path
	} else if len(findings) > 0 {
		err = errors.New("warnings")
		verdict = "a node would start with " + path + ", despite these warnings"
	}
	if a.isJSON() {
		result["ok"] = err == nil
		result["findings"] = findings
		// A write error is ignored, because the exit code also reports the result.
		_ = a.json(result)
	} else {
		fmt.Fprintln(a.stdout, strings.Join(slices.Concat(settings, findings, []string{verdict}), "\n"))
	}
	if err != nil {
		return &silentError{err}
	}
	return nil
}

// checkNodes checks the directories and certificate of the named node. If name is empty, it checks
// the certificates of all nodes whose keys are on this machine. Problems that would prevent a node
// from starting are returned in err, and all others in findings.
func checkNodes(cfg *config.Config, name string) (findings []string, err error) {
	if name != "" {
		if _, err := nodeToRun(cfg, name); err != nil {
			return nil, err
		}
	}
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if name == "" {
			err = cfg.CheckCertificate(n)
		}
		if _, absent := os.Stat(n.TLSKey); err == nil && n.TLSKey != "" && (n.Name == name || name == "" && absent == nil && !holdsOtherNode(cfg, n)) {
			findings, err = checkCertificate(findings, cfg, n)
		}
		if err != nil {
			return findings, err
		}
	}
	return findings, nil
}

// holdsOtherNode reports whether the certificate file of n belongs to another node that uses the same
// path on its own machine, as the nodes of a kubeadm installation do.
func holdsOtherNode(cfg *config.Config, n *config.Node) bool {
	chain, err := certs.ReadFile(n.TLSCert)
	if err != nil {
		return false
	}
	owner := cfg.Node(certs.Name(chain[0]))
	return owner != nil && owner.Name != n.Name && owner.TLSCert == n.TLSCert && !slices.Equal(owner.IPs, n.IPs)
}

func checkCertificate(findings []string, cfg *config.Config, n *config.Node) ([]string, error) {
	files, err := certs.Open(certs.Paths{CA: cfg.TLS.CA, Cert: n.TLSCert, Key: n.TLSKey}, n.Name)
	if err != nil {
		return findings, &exitError{exitConfig, withFileAdvice(fmt.Errorf("cannot load the certificate of node %s: %w", n.Name, err))}
	}
	if err := files.Current().Check(n.Name); err != nil {
		findings = append(findings, fmt.Sprintf("%s: %v", n.TLSCert, err))
	}
	if info, err := os.Stat(n.TLSKey); err == nil && info.Mode().Perm()&0o004 != 0 {
		findings = append(findings, fmt.Sprintf("%s: this private key is world-readable. Next: chmod o-r %[1]s", n.TLSKey))
	}
	return findings, nil
}
