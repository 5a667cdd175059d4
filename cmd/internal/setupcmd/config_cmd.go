package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/bundle"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ConfigCommand returns the command "arakoon config".
func ConfigCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "config COMMAND",
		Short:   "Check the configuration file, or add and replace machines",
		Long:    "Check the configuration file, or add nodes to it. Nodes read the file at startup.",
		Example: "  arakoon config check\n  arakoon config node arakoon_3=192.168.1.13",
	}
	c.AddCommand(configCheckCommand(a), configNodeCommand(a), configBundleCommand(a))
	return c
}

func configNodeCommand(a *term.App) *cobra.Command {
	var perNode nodeFlags
	c := &cobra.Command{
		Use:   "node [NAME=]HOST[:PORT]...",
		Short: "Add nodes to the configuration file or change their addresses",
		Long: `Add nodes to the configuration file, or change the addresses of existing nodes, and
write their bundles. A new node has the directories and, by default, the datacentre of
the first node. It gets a certificate if TLS is enabled, and an etcd port if another node
has one. Unless the file sets explicit_bootstrap, the cluster_incarnation of the running
cluster is added.

This command does not change the membership. A new node votes only after
"arakoon member add".`,
		Example: `  arakoon config node 192.168.1.13 192.168.1.14
  arakoon config node arakoon_1=192.168.1.21    # replace the machine of arakoon_1`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return configNode(cmd.Context(), a, args, perNode) },
	}
	perNode.addTo(c)
	return c
}

func configNode(ctx context.Context, a *term.App, args []string, perNode nodeFlags) error {
	nodes, err := parseNodes(args, perNode)
	if err != nil {
		return err
	}
	if len(a.Flags.Endpoints) > 0 {
		return remedy.Wrap(term.UsageErrorf("config node edits the configuration file"), advice.PassFile)
	}
	if a.Flags.Config, err = requireAdminConfig(a); err != nil {
		return err
	}
	cfg, err := connect.ClientConfig(a)
	if err != nil {
		return err
	}
	unlock, err := configfile.Lock(cfg.File)
	if err != nil {
		return err
	}
	defer unlock()
	change, err := configfile.SetNodes(cfg.File, nodes, incarnationToPin(ctx, a, cfg))
	if err != nil {
		return err
	}
	source, err := bundle.OpenSource(cfg.File)
	if err != nil {
		return err
	}
	names := withWrittenBundles(source, slices.Concat(change.Moved, change.Added))
	return writeBundlesAndReport(a, source, names, stepsAfter(change))
}

// incarnationToPin returns the cluster_incarnation that keeps new nodes from bootstrapping a second
// cluster. It returns "" if the file needs none, or if no node responds.
func incarnationToPin(ctx context.Context, a *term.App, cfg *config.Config) string {
	if cfg.ExplicitBootstrap || cfg.ClusterIncarnation != "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	m, err := members.RunSurvey(ctx, cfg).Best()
	if err != nil {
		a.PrintWarnings([]string{"cluster_incarnation was not added because no node responds. " +
			"If the cluster has run before, add it before starting a new node: arakoon status prints it"})
		return ""
	}
	return m.Cluster
}

func stepsAfter(c configfile.Change) (steps []string) {
	if len(c.Moved) > 0 {
		steps = append(steps, "restart "+strings.Join(c.Moved, ", ")+" with this file, "+
			"or on a new machine with: arakoon install NODE.bundle --start")
	}
	if len(c.Added) == 0 {
		return append(steps, "update the other nodes and the users with: arakoon install NAME.bundle --update")
	}
	return append(steps, "copy each new node's bundle to its machine, and run there: arakoon install NODE.bundle --start", "arakoon member add "+strings.Join(c.Added, " "))
}

func configCheckCommand(a *term.App) *cobra.Command {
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
			path := cmp.Or(strings.Join(args, ""), connect.ConfigPath(a))
			if path == "" {
				return remedy.Wrap(term.UsageErrorf("no configuration file specified"), advice.Option("run arakoon config check FILE",
					"there is no file to check, because a member checks its flags when it starts"))
			}
			return configCheck(a, path, node)
		},
	}
	c.Flags().StringVar(&node, "node", "", "also check this node's directories and certificate")
	return c
}

func configCheck(a *term.App, path, node string) error {
	cfg, warnings, err := connect.LoadNodes(a, path)
	findings := []string{}
	for _, w := range warnings {
		findings = append(findings, w.String())
	}
	var settings []string
	result := term.Object{"file": path}
	if err == nil {
		settings = append(settings, fmt.Sprintf("lease period: %v", cfg.LeasePeriod))
		result["lease_period_ms"] = cfg.LeasePeriod.Milliseconds()
		if cfg.BackupDestination != "" {
			config.SetDefaults(&cfg.Settings, new(config.NodeSettings))
			settings = append(settings, fmt.Sprintf("backup: to %s, in full every %v, restorable for %v", cfg.BackupDestination, cfg.BackupInterval, cfg.BackupRetention))
			result["backup"] = term.Object{"destination": cfg.BackupDestination,
				"interval_seconds": cfg.BackupInterval.Seconds(), "retention_seconds": cfg.BackupRetention.Seconds()}
			findings = append(findings, checkBackupDirectory(cfg, cfg.Node(node))...)
		}
		var more []string
		more, err = checkNodes(cfg, node)
		findings = append(findings, more...)
	}
	verdict := path + " is valid"
	if err != nil {
		findings = append(findings, datafile.ExplainConfigError(err).Error())
		verdict = "a node would not start with " + path
	} else if len(findings) > 0 {
		err = errors.New("warnings")
		verdict = "a node would start with " + path + ", despite these warnings"
	}
	if a.IsJSON() {
		result["ok"] = err == nil
		result["findings"] = findings
		// A write error is ignored, because the exit code also reports the result.
		_ = a.PrintJSON(result)
	} else {
		fmt.Fprintln(a.Stdout, strings.Join(slices.Concat(settings, findings, []string{verdict}), "\n"))
	}
	if err != nil {
		return term.Silent(err)
	}
	return nil
}

// checkNodes checks the directories and certificate of the named node. If name is empty, it checks
// the certificates of all nodes whose keys are on this machine. Problems that would prevent a node
// from starting are returned in err, and all others in findings.
func checkNodes(cfg *config.Config, name string) (findings []string, err error) {
	if name != "" {
		if _, err := serve.NodeToRun(cfg, name); err != nil {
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
		return findings, term.WithExitCode(term.ExitConfig,
			term.WithFileAdvice(fmt.Errorf("cannot load the certificate of node %s: %w", n.Name, err)))
	}
	if err := files.Current().Check(n.Name); err != nil {
		findings = append(findings, fmt.Sprintf("%s: %v", n.TLSCert, err))
	}
	if err := certs.CheckHosts(files.Current().Certificate.Leaf, cfg.VerifiedHosts(n)); err != nil && cfg.TLS.Service {
		findings = append(findings, fmt.Sprintf("%s: %v", n.TLSCert, err))
	}
	if info, err := os.Stat(n.TLSKey); err == nil && info.Mode().Perm()&0o004 != 0 {
		findings = append(findings, fmt.Sprintf("%s: this private key is world-readable. Next: chmod o-r %[1]s", n.TLSKey))
	}
	return findings, nil
}

// checkBackupDirectory returns a finding if node n, which may be nil, cannot read the backup
// directory. S3 is not checked, because the node's environment may hold other credentials.
func checkBackupDirectory(cfg *config.Config, n *config.Node) []string {
	if n == nil || n.Witness || !filepath.IsAbs(cfg.BackupDestination) {
		return nil
	}
	b, err := bucket.Open(cfg.BackupDestination)
	if err == nil {
		defer b.Close()
		_, err = b.List(archive.MarkerName)
	}
	if err != nil {
		return []string{fmt.Sprintf("node %s would take no backups: %v", n.Name, err)}
	}
	return nil
}
