package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// helpTemplate is the cobra help template. Unlike the default, it shows the examples before the
// usage line.
const helpTemplate = `{{with (or .Long .Short)}}{{. | trimTrailingWhitespaces}}

{{end}}{{if .HasExample}}Examples:
{{.Example}}

{{end}}Usage:
  {{.UseLine}}{{if .Aliases}}

Aliases:
  {{.NameAndAliases}}{{end}}{{if .HasAvailableSubCommands}}

Commands:{{range .Commands}}{{if .IsAvailableCommand}}
  {{rpad .Name .NamePadding}} {{.Short}}{{end}}{{end}}{{end}}{{if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}{{if .HasAvailableInheritedFlags}}

Global flags:
{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}
`

// root returns the root of the command tree.
func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "arakoon COMMAND",
		Short: "A distributed, strongly consistent key-value store",
		Long: `Arakoon is a distributed, strongly consistent key-value store.

The command line of the OCaml Arakoon is also supported, for example "arakoon --node
N -config F" and "arakoon --get KEY".
Run "arakoon -help" to list its options.`,
		Example: `  arakoon dev       # run a local three-node cluster
  arakoon server    # run a single node that can later grow into a cluster
  arakoon server --config cluster.ini --node arakoon_0
  arakoon --config cluster.ini set colour green
  arakoon --config cluster.ini get colour`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return a.checkFlags(c) },
	}
	root.SetIn(a.stdin)
	root.SetOut(a.stdout)
	root.SetErr(a.stderr)
	root.SetHelpTemplate(helpTemplate)
	f := root.PersistentFlags()
	f.StringVar(&a.flags.config, "config", os.Getenv(envConfig), "configuration file (or "+envConfig+")")
	f.StringVar(&a.flags.cluster, "cluster", os.Getenv(envCluster), "cluster ID that the --endpoints must have (or "+envCluster+")")
	f.StringSliceVar(&a.flags.endpoints, "endpoints", nil, "addresses of one or more nodes as HOST:PORT,..., instead of --config (or "+envEndpoints+")")
	f.StringVar(&a.flags.tls.CA, "tls-ca-cert", os.Getenv(envCA), "CA certificate file; enables TLS (or "+envCA+")")
	f.StringVar(&a.flags.tls.Cert, "tls-cert", os.Getenv(envCert), "client certificate file; overrides the configuration (or "+envCert+")")
	f.StringVar(&a.flags.tls.Key, "tls-key", os.Getenv(envKey), "private key file; defaults to NAME.key for NAME.crt (or "+envKey+")")
	f.StringVar(&a.flags.tokenFile, "token-file", os.Getenv(envTokenFile), "file with a user's token, for a cluster without TLS (or "+envTokenFile+")")
	f.DurationVar(&a.flags.timeout, "timeout", defaultTimeout, "maximum time to wait for a response")
	f.StringVarP(&a.flags.output, "output", "o", outputTable, "output format: table, plain (tab-separated), json or jsonl (one object per line)")
	f.BoolVar(&a.flags.hex, "hex", false, "read and print keys and values in hexadecimal")
	f.BoolVar(&a.flags.base64, "base64", false, "read and print keys and values in base64")
	root.AddCommand(a.devCommand(), a.serverCommand(), a.initCommand(), a.installCommand(), a.bundleCommand(), a.envCommand(), a.configCommand(), a.importCommand(), a.restoreCommand())
	root.AddCommand(a.dataCommands()...)
	root.AddCommand(a.clusterCommands()...)
	root.AddCommand(a.clusterCommand(), a.masterCommand(), a.memberCommand(), a.nodeCommand(), a.storeCommand(), a.logCommand(), a.versionCommand())
	root.AddCommand(a.tlsCommand(), a.userCommand(), a.roleCommand(), a.featureCommand(), a.benchCommand())
	root.AddCommand(a.backupCommand())
	root.AddCommand(a.completionCommand())
	a.prepareCommands(root)
	return root
}

// prepareCommands applies the conventions that all commands share to c and its descendants.
func (a *app) prepareCommands(c *cobra.Command) {
	for _, sub := range c.Commands() {
		a.prepareCommands(sub)
	}
	addListAliases(c)
	a.addCompletion(c)
	requireSubcommands(c)
	addUsageToArgumentErrors(c)
	a.trackCommandStart(c)
}

// addListAliases makes "list" and "ls" interchangeable as the name of c.
func addListAliases(c *cobra.Command) {
	switch c.Name() {
	case "ls":
		c.Aliases = append(c.Aliases, "list")
	case "list":
		c.Aliases = append(c.Aliases, "ls")
	}
}

// addUsageToArgumentErrors makes c report the correct usage when it receives the wrong number of
// arguments. Cobra's own message gives only the expected count.
func addUsageToArgumentErrors(c *cobra.Command) {
	validate := c.Args
	if validate == nil {
		return
	}
	c.Args = func(cmd *cobra.Command, args []string) error {
		err := validate(cmd, args)
		if err != nil && strings.Contains(err.Error(), "arg(s)") {
			return fmt.Errorf("wrong number of arguments (%d); usage: %s", len(args), cmd.UseLine())
		}
		return err
	}
}

// requireSubcommands makes c, if it is a command group, return a usage error if its subcommand is
// missing or unknown. By default, cobra would print the help text and exit with status 0.
func requireSubcommands(c *cobra.Command) {
	if !c.HasParent() || !c.HasSubCommands() || c.RunE != nil {
		return
	}
	c.Args = cobra.ArbitraryArgs
	c.SuggestionsMinimumDistance = 2
	c.RunE = func(_ *cobra.Command, args []string) error {
		var names []string
		for _, sub := range c.Commands() {
			names = append(names, sub.Name())
		}
		which := strings.TrimPrefix(c.CommandPath(), "arakoon ")
		if len(args) == 0 {
			return &usageError{fmt.Sprintf("%s requires a subcommand: %s", which, strings.Join(names, ", "))}
		}
		hint := ""
		if near := c.SuggestionsFor(args[0]); len(near) > 0 {
			hint = fmt.Sprintf(" (did you mean %s?)", near[0])
		}
		return &usageError{fmt.Sprintf("%s has no subcommand %s%s; available subcommands: %s", which, args[0], hint, strings.Join(names, ", "))}
	}
}

// trackCommandStart wraps the RunE function of c to set a.commandStarted. Cobra calls RunE only after
// it has validated the arguments and flags.
func (a *app) trackCommandStart(c *cobra.Command) {
	if do := c.RunE; do != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			a.commandStarted = true
			return do(cmd, args)
		}
	}
}

func (a *app) checkFlags(c *cobra.Command) error {
	switch a.flags.output {
	case outputTable, outputPlain, outputJSON, outputJSONL, cmp.Or(c.Annotations["output"], outputTable):
	default:
		return fmt.Errorf("invalid --output format %q: choose table, plain, json or jsonl (to write to a file, use > FILE)", a.flags.output)
	}
	if a.flags.hex && a.flags.base64 {
		return fmt.Errorf("--hex and --base64 cannot be used together")
	}
	if a.flags.timeout <= 0 {
		return fmt.Errorf("--timeout %v: must be positive", a.flags.timeout)
	}
	// An unset variable in a script must not send the command to the default cluster.
	global := c.Root().PersistentFlags()
	if global.Changed("config") && a.flags.config == "" && len(a.flags.endpoints) == 0 {
		return fmt.Errorf("--config is empty: pass a file, or omit the flag to use the default cluster")
	}
	if global.Changed("endpoints") && len(a.flags.endpoints) == 0 && !global.Changed("config") {
		return fmt.Errorf("--endpoints is empty: pass HOST:PORT, or omit the flag to use the default cluster")
	}
	a.flags.clusterGiven = global.Changed("cluster")
	return nil
}
