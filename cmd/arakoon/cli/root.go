package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// helpTemplate is the cobra help template. Unlike the default, it shows the examples before the
// usage line.
const helpTemplate = `{{with (or .Long .Short)}}{{. | trimTrailingWhitespaces}}

{{end}}{{if .HasExample}}Examples:
{{.Example}}

{{end}}Usage:
  {{.UseLine}}{{if .Aliases}}

Aliases:
  {{.NameAndAliases}}{{end}}{{range $group := .Groups}}

{{.Title}}:{{range $.Commands}}{{if eq .GroupID $group.ID}}
  {{rpad .Name .NamePadding}} {{.Short}}{{end}}{{end}}{{end}}{{if and .HasParent .HasAvailableSubCommands}}

Commands:{{range .Commands}}{{if .IsAvailableCommand}}
  {{rpad .Name .NamePadding}} {{.Short}}{{end}}{{end}}{{end}}{{if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}{{if .HasAvailableInheritedFlags}}

Global flags:
{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}{{if not .HasParent}}

The command line of the OCaml Arakoon is also supported, for example "arakoon --node N
-config F". Run "arakoon -help" to list its options.{{end}}
`

// rootCommand returns the root of the command tree.
func rootCommand(a *term.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "arakoon COMMAND",
		Short: "A distributed, strongly consistent key-value store",
		Long: `Arakoon is a distributed, strongly consistent key-value store. It serves its own
protocol and etcd's API, each with its own keys. Pass --etcd for the keys of etcd clients.`,
		Example: `  arakoon dev                        # run three nodes on this machine
  arakoon set colour green           # in another terminal
  arakoon status                     # see what is wrong, and what to do
  arakoon init HOST1 HOST2 HOST3     # set up a cluster on three machines
  arakoon help backup undo           # read about a command`,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			_, a.ForOutage = c.Annotations[term.ForOutage]
			return checkFlags(a, c)
		},
	}
	root.SetIn(a.Stdin)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	root.SetHelpTemplate(helpTemplate)
	f := root.PersistentFlags()
	f.StringVar(&a.Flags.Config, "config", os.Getenv(term.EnvConfig), "configuration file (or "+term.EnvConfig+")")
	f.StringVar(&a.Flags.Cluster, "cluster", os.Getenv(term.EnvCluster),
		"name of a cluster on this machine, or the ID that the --endpoints must have (or "+term.EnvCluster+")")
	f.StringSliceVar(&a.Flags.Endpoints, "endpoints", nil,
		"addresses of one or more nodes as HOST:PORT,..., instead of --config (or "+term.EnvEndpoints+")")
	f.StringVar(&a.Flags.TLS.CA, "tls-ca-cert", os.Getenv(term.EnvCA),
		"CA certificate file; enables TLS (or "+term.EnvCA+")")
	f.StringVar(&a.Flags.TLS.Cert, "tls-cert", os.Getenv(term.EnvCert),
		"client certificate file; overrides the configuration (or "+term.EnvCert+")")
	f.StringVar(&a.Flags.TLS.Key, "tls-key", os.Getenv(term.EnvKey),
		"private key file; defaults to NAME.key for NAME.crt (or "+term.EnvKey+")")
	f.StringVar(&a.Flags.TokenFile, "token-file", os.Getenv(term.EnvTokenFile),
		"file with a user's token, for a cluster without TLS (or "+term.EnvTokenFile+")")
	f.StringVar(&a.Flags.User, "user", "",
		"log in as NAME:PASSWORD, or as NAME with a prompt for the password (or "+term.EnvUser+")")
	f.DurationVar(&a.Flags.Timeout, "timeout", term.DefaultTimeout, "maximum time to wait for a response")
	f.StringVarP(&a.Flags.Output, "output", "o", term.OutputTable,
		"output format: table, plain (tab-separated), json or jsonl (one object per line)")
	f.BoolVar(&a.Flags.Hex, "hex", false, "read and print keys and values in hexadecimal")
	f.BoolVar(&a.Flags.Base64, "base64", false, "read and print keys and values in base64")
	addCommands(a, root)
	prepareCommands(a, root)
	return root
}

// prepareCommands applies the conventions that all commands share to c and its descendants.
func prepareCommands(a *term.App, c *cobra.Command) {
	for _, sub := range c.Commands() {
		prepareCommands(a, sub)
	}
	if c.Name() == "list" {
		c.Aliases = append(c.Aliases, "ls")
	}
	addCompletion(a, c)
	requireSubcommands(c)
	addUsageToArgumentErrors(c)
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
			if !sub.Hidden {
				names = append(names, sub.Name())
			}
		}
		which := strings.TrimPrefix(c.CommandPath(), "arakoon ")
		if len(args) == 0 {
			return term.UsageErrorf("%s requires a subcommand: %s", which, strings.Join(names, ", "))
		}
		hint := ""
		if near := c.SuggestionsFor(args[0]); len(near) > 0 {
			hint = fmt.Sprintf(" (did you mean %s?)", near[0])
		}
		return term.UsageErrorf("%s has no subcommand %s%s; available subcommands: %s",
			which, args[0], hint, strings.Join(names, ", "))
	}
}

// trackCommandStart wraps the RunE functions of c and its descendants to set *started. Cobra calls RunE
// only after it has validated the arguments and flags.
func trackCommandStart(c *cobra.Command, started *bool) {
	for _, sub := range c.Commands() {
		trackCommandStart(sub, started)
	}
	if do := c.RunE; do != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			*started = true
			return do(cmd, args)
		}
	}
}

func checkFlags(a *term.App, c *cobra.Command) error {
	switch a.Flags.Output {
	case term.OutputTable, term.OutputPlain, term.OutputJSON, term.OutputJSONL,
		cmp.Or(c.Annotations["output"], term.OutputTable):
	default:
		return fmt.Errorf("invalid --output format %q: "+
			"choose table, plain, json or jsonl (to write to a file, use > FILE)", a.Flags.Output)
	}
	if a.Flags.Hex && a.Flags.Base64 {
		return fmt.Errorf("--hex and --base64 cannot be used together")
	}
	if a.Flags.Timeout <= 0 {
		return fmt.Errorf("--timeout %v: must be positive", a.Flags.Timeout)
	}
	// An unset variable in a script must not send the command to the default cluster.
	global := c.Root().PersistentFlags()
	if global.Changed("config") && a.Flags.Config == "" && len(a.Flags.Endpoints) == 0 {
		return fmt.Errorf("--config is empty: pass a file, or omit the flag to use the default cluster")
	}
	if global.Changed("endpoints") && len(a.Flags.Endpoints) == 0 && !global.Changed("config") {
		return fmt.Errorf("--endpoints is empty: pass HOST:PORT, or omit the flag to use the default cluster")
	}
	if global.Changed("user") && a.Flags.User == "" {
		return fmt.Errorf("--user is empty: pass NAME or NAME:PASSWORD, or omit the flag")
	}
	// As the default of the flag, the password would appear in the help text.
	a.Flags.User = cmp.Or(a.Flags.User, os.Getenv(term.EnvUser))
	a.Flags.ClusterGiven = global.Changed("cluster")
	// The commands init and install create the file of a cluster, and the others use it.
	if a.Flags.Cluster != "" && len(a.Endpoints()) == 0 && c.CommandPath() != "arakoon init" && c.Name() != "install" {
		return connect.ChooseCluster(a)
	}
	return nil
}
