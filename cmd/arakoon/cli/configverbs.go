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
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) initVerb() *cobra.Command {
	var o configfile.Cluster
	c := &cobra.Command{
		Use:   "init [[NAME=]HOST[:PORT]...]",
		Short: "write the file of a new cluster, and its certificates",
		Long: `Write the file of a new cluster (--config, or /etc/arakoon.ini), and make its
certificates as "tls init" does. Each argument is a node: an address or a host name. PORT
is for clients, 4000 as a rule; nodes talk at PORT+10, and the admin port is PORT+20.
Without arguments it asks.`,
		Example: `  arakoon init
  arakoon init --cluster ricky 192.168.1.10 192.168.1.11 192.168.1.12
  arakoon init --config test.ini --clear-text a=db1.example.org b=db2.example.org:5000`,
		RunE: func(_ *cobra.Command, args []string) error { return a.initCluster(o, args) },
	}
	c.Flags().StringVar(&o.Home, "home", "", "the nodes' directory (default "+configfile.UsualHome+")")
	c.Flags().BoolVar(&o.ClearText, "clear-text", false, "no TLS: whoever reaches a port may do everything")
	return c
}

func (a *app) initCluster(c configfile.Cluster, args []string) (err error) {
	path := cmp.Or(a.flags.config, configfile.System)
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s exists. Next: name another file with --config, or change this one with arakoon config node", path)
	}
	c.ID = a.flags.cluster
	if len(args) == 0 {
		if args, err = a.askForCluster(&c); err != nil {
			return err
		}
	}
	c.ID, c.Home = cmp.Or(c.ID, "arakoon"), cmp.Or(c.Home, configfile.UsualHome)
	if c.Nodes, err = parseNodes(args); err != nil {
		return err
	}
	if err := configfile.Write(path, c); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: there is a CA already. Next: move that away, or name another file with --config", err)
	} else if err != nil {
		return err
	}
	if len(c.Nodes)%2 == 0 {
		a.advise([]string{fmt.Sprintf("%d nodes survive no more failures than %d", len(c.Nodes), len(c.Nodes)-1)})
	}
	files := path
	if !c.ClearText {
		files += fmt.Sprintf(", and from %s ca.crt and its own .crt and .key", tlssetup.DefaultDir(path))
	}
	return a.printWritten(path, fmt.Sprintf("give each node %s; then on each: make its home, and run arakoon server", files))
}

// askForCluster fills in what no flag has said, and returns the nodes.
func (a *app) askForCluster(c *configfile.Cluster) (nodes []string, err error) {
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
	ask("Addresses or host names of the nodes, three as a rule: ", &hosts)
	nodes = strings.Fields(strings.ReplaceAll(hosts, ",", " "))
	if len(nodes) == 0 && err == nil {
		return nil, &usageError{"a cluster needs a node: name them when asked, or as arguments"}
	}
	ask("Name of the cluster [arakoon]: ", &c.ID)
	ask("Directory for the data on each node ["+configfile.UsualHome+"]: ", &c.Home)
	return nodes, err
}

func parseNodes(args []string) (nodes []configfile.Node, err error) {
	for _, arg := range args {
		n, err := configfile.ParseNode(arg)
		if err != nil {
			return nil, &usageError{err.Error()}
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// printWritten tells which nodes a file has now, and the next steps.
func (a *app) printWritten(path string, next ...string) error {
	cfg, _, err := config.LoadClient(path)
	if err != nil {
		return err
	}
	if a.isJSON() {
		return a.json(object{"file": path, "nodes": cfg.Names(), "next": next})
	}
	_, err = fmt.Fprintf(a.stdout, "%s has %s\nnext: %s\n", path, strings.Join(cfg.Names(), ", "), strings.Join(next, "\nthen: "))
	return err
}

// configVerb is the parent of what concerns the configuration file.
func (a *app) configVerb() *cobra.Command {
	c := &cobra.Command{
		Use:     "config VERB",
		Short:   "check the cluster's file, or put nodes into it",
		Long:    "Check the cluster's file, or put nodes into it. Nodes read it when they start.",
		Example: "  arakoon config check\n  arakoon config node arakoon_3=192.168.1.13",
	}
	c.AddCommand(a.configCheckVerb(), a.configNodeVerb())
	return c
}

func (a *app) configNodeVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "node [NAME=]HOST[:PORT]...",
		Short: "add nodes to the file, or give them other addresses",
		Long: `Add nodes to the file, or give those that it has other addresses. A new node gets the
directories of the first one, and under TLS a certificate. If the cluster runs, its
cluster_incarnation goes into the file too. Only the file changes: a new node votes
after "arakoon member add".`,
		Example: `  arakoon config node 192.168.1.13 192.168.1.14
  arakoon config node arakoon_0=db0.example.org`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.configNode(cmd.Context(), args) },
	}
}

func (a *app) configNode(ctx context.Context, args []string) error {
	nodes, err := parseNodes(args)
	if err != nil {
		return err
	}
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	if cfg.File == "" {
		return &usageError{"config node changes the cluster's file: give --config FILE"}
	}
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	incarnation := ""
	if m, err := members.RunSurvey(ctx, cfg).Best(); err == nil {
		incarnation = m.Cluster
	} else if cfg.ClusterIncarnation == "" {
		a.advise([]string{"no node answers, so the file gets no cluster_incarnation. If the cluster has run before, add it before a new node starts: arakoon status prints it"})
	}
	change, err := configfile.SetNodes(cfg.File, nodes, incarnation)
	if err != nil {
		return err
	}
	return a.printWritten(cfg.File, stepsAfter(change, cfg.TLS.CA != "")...)
}

func stepsAfter(c configfile.Change, encrypted bool) (steps []string) {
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
	return append(steps, "give each new node "+files+", make its home, and start it", "arakoon member add "+strings.Join(c.Added, " "))
}

func (a *app) configCheckVerb() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   "check [FILE]",
		Short: "say what is wrong with a file",
		Long: `Read a file as a node does, and say what is wrong or has no effect: with its line, and the
nearest known name. It looks at the certificates on this machine too, and with --node at
that node's directories. The exit code is 0 if there is nothing to say, 1 if a node
would start with warnings, and else the one with which it would refuse to.`,
		Example: `  arakoon config check
  arakoon config check new.ini --node arakoon_0`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			path := cmp.Or(strings.Join(args, ""), a.configPath())
			if path == "" {
				return &usageError{"which file? Name it: arakoon config check FILE"}
			}
			return a.configCheck(path, node)
		},
	}
	c.Flags().StringVar(&node, "node", "", "look at this node's directories and certificate too")
	return c
}

func (a *app) configCheck(path, node string) error {
	cfg, warnings, err := config.Load(path)
	findings := []string{}
	for _, w := range warnings {
		findings = append(findings, w.String())
	}
	if err == nil {
		var more []string
		more, err = checkNodes(cfg, node)
		findings = append(findings, more...)
	}
	verdict := path + " is fine"
	if err != nil {
		findings = append(findings, err.Error())
		verdict = "a node would not start with " + path
	} else if len(findings) > 0 {
		err = errors.New("warnings")
		verdict = "a node would start with " + path + ", in spite of this"
	}
	if a.isJSON() {
		_ = a.json(object{"file": path, "ok": err == nil, "findings": findings}) // the exit code tells as much
	} else {
		fmt.Fprintln(a.stdout, strings.Join(append(findings, verdict), "\n"))
	}
	if err != nil {
		return &silentError{err}
	}
	return nil
}

// checkNodes checks the directories of the named node, if one is named, and the certificates of that node or
// else of all whose keys are on this machine. It returns what a node would start in spite of.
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
		if _, absent := os.Stat(n.TLSKey); err == nil && n.TLSKey != "" && (n.Name == name || name == "" && absent == nil) {
			findings, err = checkCertificate(findings, cfg, n)
		}
		if err != nil {
			return findings, err
		}
	}
	return findings, nil
}

func checkCertificate(findings []string, cfg *config.Config, n *config.Node) ([]string, error) {
	files, err := certs.Open(certs.Paths{CA: cfg.TLS.CA, Cert: n.TLSCert, Key: n.TLSKey}, n.Name)
	if err != nil {
		return findings, &refusal{refuseConfigured, withFileAdvice(fmt.Errorf("certificate of node %s: %w", n.Name, err))}
	}
	if err := files.Current().Check(n.Name); err != nil {
		findings = append(findings, fmt.Sprintf("%s: %v", n.TLSCert, err))
	}
	if info, err := os.Stat(n.TLSKey); err == nil && info.Mode().Perm()&0o004 != 0 {
		findings = append(findings, fmt.Sprintf("%s: every user of this machine may read this key. Next: chmod o-r %[1]s", n.TLSKey))
	}
	return findings, nil
}
