package cli

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

func completionCommand(a *term.App) *cobra.Command {
	var terse bool
	c := &cobra.Command{
		Use:   "completion bash|zsh|fish|powershell",
		Short: "Print the script for shell completion",
		Long: `Print a script that makes the shell complete commands, flags and their values, and
the names of nodes, users and roles. To use it, add one of the examples to the
shell's startup file. Bash also needs its package bash-completion. The deb and rpm
packages of Arakoon already install the scripts.

Nodes and users are read from the cluster that the command line or the environment
selects. If it does not respond within two seconds, only the nodes of the
configuration file are offered.`,
		Example: `  source <(arakoon completion bash)    # in ~/.bashrc
  source <(arakoon completion zsh)     # in ~/.zshrc, after compinit
  arakoon completion fish | source     # in ~/.config/fish/config.fish`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			switch shell := args[0]; {
			case shell == "bash":
				return root.GenBashCompletionV2(a.Stdout, !terse)
			case shell == "fish":
				return root.GenFishCompletion(a.Stdout, !terse)
			case shell == "zsh" && terse:
				return root.GenZshCompletionNoDesc(a.Stdout)
			case shell == "zsh":
				return root.GenZshCompletion(a.Stdout)
			case shell == "powershell" && terse:
				return root.GenPowerShellCompletion(a.Stdout)
			case shell == "powershell":
				return root.GenPowerShellCompletionWithDesc(a.Stdout)
			}
			return term.UsageErrorf("unknown shell %s: choose bash, zsh, fish or powershell", args[0])
		},
	}
	c.Flags().BoolVar(&terse, "no-descriptions", false, "complete commands and flags without their descriptions")
	return c
}

// completion describes the values that the shell offers for an argument or a flag. The zero value
// offers nothing.
type completion struct {
	words        []string
	nodes, users bool
	files, dirs  bool
}

var (
	completeNodes = completion{nodes: true}
	completeUsers = completion{users: true}
	completeFiles = completion{files: true}
	completeDirs  = completion{dirs: true}
)

func completeWords(words ...string) completion { return completion{words: words} }

// completions holds the completion for each placeholder of a usage line, and for each flag that has
// one. An entry that starts with the name of a command takes precedence for that command. A
// placeholder such as read|write needs no entry.
var completions = map[string]completion{
	"NODE": completeNodes, "OLD": completeNodes, "NEW": completeNodes,
	"USER": completeUsers,
	"FILE": completeFiles, "SOURCE": completeFiles, "PATH": completeFiles,
	"DIR":  completeDirs,
	"LOAD": completeWords(string(load.Updates), string(load.Reads), string(load.Mixed), string(load.Sequences), string(load.Ranges)),

	// These values are free text.
	"KEY": {}, "VALUE": {}, "PREFIX": {}, "EXPECTED": {}, "WANTED": {}, "JOB": {},
	"NAME=HOST:PORT": {}, "DATACENTRE": {}, "user add NAME": {}, "INSTANCE-INSTANCE": {},

	"NAME":             {nodes: true, users: true},
	"user remove NAME": completeUsers,
	"user cert NAME":   completeUsers,
	"user token NAME":  completeUsers,
	"user passwd NAME": completeUsers,
	"user leases NAME": completeUsers,
	"FEATURE":          completeWords(clusterinfo.FeatureRevisions),

	"--output": completeWords(term.OutputTable, term.OutputPlain, term.OutputJSON, term.OutputJSONL),
	"status --output": completeWords(term.OutputTable, term.OutputPlain, term.OutputJSON, term.OutputJSONL,
		term.OutputINI),
	"--role":    completeWords("read", "write", "admin"),
	"--level":   completeWords("local"),
	"--exclude": completeWords(admin.CheckNames()...),

	"--node": completeNodes, "--bootstrap-without": completeNodes,
	"--config": completeFiles, "--tls-ca-cert": completeFiles, "--tls-cert": completeFiles, "--tls-key": completeFiles,
	"--token-file": completeFiles, "--file": completeFiles, "--dump": completeFiles, "--store": completeFiles,
	"--into":                completeFiles,
	"backup changes --from": completeFiles, "backup export --from": completeFiles, "backup undo --from": completeDirs,
	"--dir": completeDirs, "--home": completeDirs, "--temp-dir": completeDirs, "--backup": completeDirs,
	"cluster recover --from": completeDirs,
}

// completionFor returns the completion for a placeholder or a flag of c, and whether one is defined.
func completionFor(c *cobra.Command, name string) (completion, bool) {
	if strings.Contains(name, "|") {
		return completeWords(strings.Split(name, "|")...), true
	}
	if rule, found := completions[strings.TrimPrefix(c.CommandPath(), "arakoon ")+" "+name]; found {
		return rule, true
	}
	rule, found := completions[name]
	return rule, found
}

// placeholders returns the positional arguments in the first form of a usage line, without brackets.
// repeats reports whether the last one may be repeated.
func placeholders(use string) (names []string, repeats bool) {
	form, _, _ := strings.Cut(use, " | ")
	words := strings.Fields(form)[1:]
	for i := 0; i < len(words); i++ {
		word := strings.NewReplacer("[", "", "]", "").Replace(words[i])
		if !strings.HasPrefix(word, "-") {
			word, repeats = strings.CutSuffix(word, "...")
			names = append(names, word)
		} else if !strings.HasSuffix(words[i], "]") && i+1 < len(words) && !strings.HasPrefix(words[i+1], "[") {
			i++ // skip the flag's value
		}
	}
	return names, repeats
}

// addCompletion derives the completion of c from its usage line and flags.
func addCompletion(a *term.App, c *cobra.Command) {
	c.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	register := func(f *pflag.Flag) {
		if _, found := completionFor(c, "--"+f.Name); !found {
			return
		}
		// Registration fails only if the flag already has its own completion.
		_ = c.RegisterFlagCompletionFunc(f.Name, func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			rule, _ := completionFor(cmd, "--"+f.Name)
			if f.Value.Type() != "stringSlice" {
				return complete(cmd.Context(), a, rule, "", typed)
			}
			next := strings.LastIndex(typed, ",") + 1
			return complete(cmd.Context(), a, rule, typed[:next], typed[next:])
		})
	}
	c.Flags().VisitAll(register)
	c.PersistentFlags().VisitAll(register)
	if c.HasSubCommands() || c.ValidArgsFunction != nil {
		return
	}
	c.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		var rule completion
		if names, repeats := placeholders(c.Use); len(args) < len(names) || repeats {
			rule, _ = completionFor(c, names[min(len(args), len(names)-1)])
		}
		return complete(cmd.Context(), a, rule, "", typed)
	}
}

// complete returns the values of a completion that start with typed. It puts before, the earlier
// elements of a comma-separated list, in front of each.
func complete(
	ctx context.Context, a *term.App, rule completion, before, typed string,
) (matches []string, _ cobra.ShellCompDirective) {
	switch {
	case rule.files:
		return nil, cobra.ShellCompDirectiveDefault
	case rule.dirs:
		return nil, cobra.ShellCompDirectiveFilterDirs
	}
	words := rule.words
	if rule.nodes || rule.users {
		words = namesInCluster(ctx, a, rule)
	}
	for _, word := range words {
		if word != "" && strings.HasPrefix(word, typed) {
			matches = append(matches, before+word)
		}
	}
	return matches, cobra.ShellCompDirectiveNoFileComp
}

// completionTimeout is the time for which a completion waits for the cluster, unless the command
// line has a --timeout.
const completionTimeout = 2 * time.Second

// namesInCluster returns the sorted names of the nodes, the users or both, as far as they can be
// found in time. It prints nothing, because any output would garble the user's command line.
func namesInCluster(ctx context.Context, a *term.App, rule completion) (names []string) {
	quiet := *a
	quiet.Stderr = io.Discard
	// Cobra parses the flags of a completion twice, which repeats the elements of a list.
	quiet.Flags.Endpoints = slices.Compact(slices.Sorted(slices.Values(a.Flags.Endpoints)))
	if quiet.Flags.Timeout == term.DefaultTimeout {
		quiet.Flags.Timeout = completionTimeout
	}
	_ = connect.WithClient(ctx, &quiet, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
		if rule.nodes {
			names = nodeNames(ctx, c, cfg)
		}
		if !rule.users {
			return nil
		}
		users, err := c.Admin().Users(ctx, client.Local())
		for _, u := range users {
			names = append(names, u.Name)
		}
		return err
	})
	slices.Sort(names)
	return slices.Compact(names)
}

// nodeNames returns the members of the cluster, and the configured nodes, which may be about to join.
func nodeNames(ctx context.Context, c *client.Client, cfg *config.Config) (names []string) {
	names = cfg.Names()
	if membership, err := c.Admin().Members(ctx, ""); err == nil {
		for _, m := range membership.Members {
			names = append(names, m.Name)
		}
	}
	return names
}
