package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// helpTemplate puts the examples first.
const helpTemplate = `{{with (or .Long .Short)}}{{. | trimTrailingWhitespaces}}

{{end}}{{if .HasExample}}Examples:
{{.Example}}

{{end}}Usage:
  {{.UseLine}}{{if .HasAvailableSubCommands}}

Verbs:{{range .Commands}}{{if .IsAvailableCommand}}
  {{rpad .Name .NamePadding}} {{.Short}}{{end}}{{end}}{{end}}{{if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}{{if .HasAvailableInheritedFlags}}

Flags of all verbs:
{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}
`

// root is the tree of verbs.
func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "arakoon VERB",
		Short: "a distributed key-value store that puts consistency above anything else",
		Long: `arakoon: a distributed key-value store that puts consistency above anything else.

Arakoon's own forms work too (arakoon --node N -config F, arakoon --get KEY, ...):
arakoon -help lists them.`,
		Example: `  arakoon dev                                     a cluster on this machine
  arakoon server                                  one node, which can become three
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
	root.CompletionOptions.HiddenDefaultCmd = true
	f := root.PersistentFlags()
	f.StringVar(&a.flags.config, "config", os.Getenv(envConfig), "the cluster's INI file (or "+envConfig+")")
	f.StringVar(&a.flags.cluster, "cluster", os.Getenv(envCluster), "the cluster id, with --endpoints instead of --config")
	f.StringSliceVar(&a.flags.endpoints, "endpoints", nil, "NODE=HOST:PORT,... (or "+envEndpoints+")")
	f.StringVar(&a.flags.tls.CA, "tls-ca-cert", os.Getenv(envCA), "file of the cluster's CA, which switches TLS on (or "+envCA+")")
	f.StringVar(&a.flags.tls.Cert, "tls-cert", os.Getenv(envCert), "file of your certificate, in place of the configuration's (or "+envCert+")")
	f.StringVar(&a.flags.tls.Key, "tls-key", os.Getenv(envKey), "file of its key; for NAME.crt the default is NAME.key (or "+envKey+")")
	f.DurationVar(&a.flags.timeout, "timeout", defaultTimeout, "how long to wait for an answer")
	f.StringVarP(&a.flags.output, "output", "o", outputTable, "table, plain (tab separated), json, or jsonl (lists: one object per line)")
	f.BoolVar(&a.flags.hex, "hex", false, "keys and values are hexadecimal")
	f.BoolVar(&a.flags.base64, "base64", false, "keys and values are base64")
	root.AddCommand(a.devVerb(), a.serverVerb(), a.initVerb(), a.configVerb(), a.importVerb())
	root.AddCommand(a.dataVerbs()...)
	root.AddCommand(a.clusterVerbs()...)
	root.AddCommand(a.clusterVerb(), a.masterVerb(), a.memberVerb(), a.nodeVerb(), a.storeVerb(), a.logVerb(), a.versionVerb())
	root.AddCommand(a.tlsVerb(), a.userVerb(), a.roleVerb(), a.featureVerb(), a.benchVerb())
	requireSubverbs(root)
	a.trackVerbStart(root)
	return root
}

// requireSubverbs makes a parent verb fail without a known subverb. Cobra would print help and exit
// with 0.
func requireSubverbs(c *cobra.Command) {
	for _, sub := range c.Commands() {
		requireSubverbs(sub)
	}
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
			return &usageError{fmt.Sprintf("%s: which one? %s", which, strings.Join(names, ", "))}
		}
		hint := ""
		if near := c.SuggestionsFor(args[0]); len(near) > 0 {
			hint = fmt.Sprintf(" (did you mean %s?)", near[0])
		}
		return &usageError{fmt.Sprintf("%s has no verb %s%s; there are %s", which, args[0], hint, strings.Join(names, ", "))}
	}
}

// trackVerbStart makes every verb below c set verbStarted when its own code begins: by then cobra
// has checked arguments and flags.
func (a *app) trackVerbStart(c *cobra.Command) {
	for _, sub := range c.Commands() {
		a.trackVerbStart(sub)
	}
	if do := c.RunE; do != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			a.verbStarted = true
			return do(cmd, args)
		}
	}
}

func (a *app) checkFlags(c *cobra.Command) error {
	switch a.flags.output {
	case outputTable, outputPlain, outputJSON, outputJSONL, cmp.Or(c.Annotations["output"], outputTable):
	default:
		return fmt.Errorf("--output %s: choose table, plain, json or jsonl; into a file: > FILE", a.flags.output)
	}
	if a.flags.hex && a.flags.base64 {
		return fmt.Errorf("choose one of --hex and --base64")
	}
	if a.flags.timeout <= 0 {
		return fmt.Errorf("--timeout %v: it must be positive", a.flags.timeout)
	}
	return nil
}
