package recovercmd

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/etcdflags"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// target specifies the stopped node whose files a command writes. It is a node of the configuration file, or a member
// that is started with etcd's flags.
type target struct {
	name   string // may be empty
	member etcdflags.Stopped
}

// addTo makes c accept one operand, --data-dir, and etcd's flags after "--". RunE must pass its arguments to operands.
func (t *target) addTo(c *cobra.Command) {
	c.Flags().StringVar(&t.member.DataDir, "data-dir", "", "data `directory` of a member with etcd's flags, instead of --config")
	c.Args = func(c *cobra.Command, args []string) error {
		if dash := c.ArgsLenAtDash(); dash >= 0 && dash < len(args) && strings.HasPrefix(args[dash], "-") {
			t.member.Flags = args[dash:]
		}
		if c.Flags().Changed("data-dir") && t.member.DataDir == "" {
			return term.UsageErrorf("--data-dir is empty")
		}
		return cobra.MaximumNArgs(1)(c, t.operands(args))
	}
}

// operands returns the arguments of the command without etcd's flags.
func (t *target) operands(args []string) []string { return args[:len(args)-len(t.member.Flags)] }

// load returns the configuration, and sets t.name if that has only one local node. The function translate returns the
// configuration of a member with etcd's flags.
func (t *target) load(a *term.App, translate func() (*config.Config, error)) (*config.Config, error) {
	given := t.member.DataDir != "" || len(t.member.Flags) > 0
	switch path := connect.ConfigPath(a); {
	case given && a.Flags.Config != "" && a.Flags.Config != os.Getenv(term.EnvConfig):
		return nil, term.UsageErrorf("--config and --cluster cannot be used together with --data-dir or etcd's flags")
	case !given && path != "":
		cfg, warnings, err := connect.LoadNodes(a, path)
		a.PrintConfigWarnings(warnings)
		return cfg, err
	case !given && !etcdflags.InEnvironment():
		return nil, term.UsageErrorf("no configuration file specified: pass --config FILE, which lists the node's directories, " +
			"or --cluster NAME for a colocated cluster. For a member with etcd's flags, pass --data-dir DIR instead")
	}
	cfg, err := translate()
	if err != nil {
		return nil, err
	}
	own := cfg.Nodes[0].Name
	if cmp.Or(t.name, own) != own {
		return nil, term.UsageErrorf("the data directory and etcd's flags belong to %s, not to %s", own, t.name)
	}
	t.name = own
	return cfg, nil
}

// words returns the arguments that specify the target again, for the end of a command line.
func (t *target) words() (words []string) {
	if dir := t.member.DataDir; dir != "" {
		words = []string{"--data-dir", dir}
	}
	if len(t.member.Flags) > 0 {
		words = slices.Concat(words, []string{"--"}, t.member.Flags)
	}
	for i := range words {
		words[i] = term.ShellWord(words[i])
	}
	return words
}

// aloneAdvice explains how n can serve without the other voters. For a member with etcd's flags, it names the command that
// needs neither the client URL nor credentials, which are unknown here.
func (t *target) aloneAdvice(n *config.Node) string {
	if !n.EtcdFlags {
		return advice.ServeAlone(n.Name).String()
	}
	command := append([]string{"stop it if it is running, and run arakoon cluster recover --alone --yes"}, t.words()...)
	return advice.ServeAloneWith(n.Name, remedy.Do("%s", strings.Join(command, " "))).String()
}
