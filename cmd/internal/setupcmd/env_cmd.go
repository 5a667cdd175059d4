package setupcmd

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// EnvCommand returns the command "arakoon env".
func EnvCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "env",
		Short: "Print the environment variables for arakoon and etcdctl",
		Long: `Print shell commands that set the environment variables with which arakoon and etcdctl
connect to the cluster. The variables select the configuration file and the certificate
that this command would use. The addresses come from the cluster if a node responds.`,
		Example: `  eval "$(arakoon env)"
  eval "$(arakoon env --tls-cert /etc/arakoon-tls/alice.crt)"
  arakoon env -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, survey, err := connect.Survey(cmd.Context(), a)
			if err != nil {
				return err
			}
			a.PrintWarnings(survey.Warnings())
			cfg := survey.Config()
			variables, err := environment(a, cfg)
			if err != nil {
				return err
			}
			if len(etcdEndpoints(cfg)) == 0 {
				a.PrintWarnings([]string{fmt.Sprintf("no node in %s has an etcd_port, so etcdctl cannot connect",
					cmp.Or(cfg.File, "the membership"))})
			}
			return printEnvironment(a, variables)
		},
	}
}

// variable is an environment variable. An empty value means that it must not be set.
type variable struct{ name, value string }

// environment returns the variables for a client of cfg. It includes the unused ones, whose values for
// another cluster would otherwise remain in the shell.
func environment(a *term.App, cfg *config.Config) ([]variable, error) {
	var failure error
	absolute := func(path string) string {
		if path == "" {
			return ""
		}
		abs, err := filepath.Abs(path)
		failure = cmp.Or(failure, err)
		return abs
	}
	var ca, cert, key string
	if t := &cfg.TLS; t.Service {
		ca = absolute(t.CA)
		cert = absolute(t.Cert)
		key = absolute(t.Key)
	}
	var cluster string
	if cfg.File == "" {
		cluster = cfg.ClusterID
	}
	variables := []variable{
		{term.EnvConfig, absolute(cfg.File)},
		{term.EnvEndpoints, strings.Join(a.Endpoints(), ",")},
		{term.EnvCluster, cluster},
		// These would override the certificate of any file that is selected with --config later, so
		// they are set only if the caller has chosen them.
		{term.EnvCA, absolute(a.Flags.TLS.CA)},
		{term.EnvCert, absolute(a.Flags.TLS.Cert)},
		{term.EnvKey, absolute(a.Flags.TLS.Key)},
		{term.EnvTokenFile, absolute(a.Flags.TokenFile)},
		{"ETCDCTL_ENDPOINTS", strings.Join(etcdEndpoints(cfg), ",")},
		{"ETCDCTL_CACERT", ca},
		{"ETCDCTL_CERT", cert},
		{"ETCDCTL_KEY", key},
	}
	return variables, failure
}

// etcdEndpoints returns the URLs of the nodes' etcd ports.
func etcdEndpoints(cfg *config.Config) (urls []string) {
	for _, n := range cfg.Nodes {
		if all := n.EtcdAddress().ClientURLs(cfg.TLS.Service); len(all) > 0 {
			urls = append(urls, all[0])
		}
	}
	return urls
}

func printEnvironment(a *term.App, variables []variable) error {
	set := term.Object{}
	var lines, unset []string
	for _, v := range variables {
		if v.value == "" {
			unset = append(unset, v.name)
			continue
		}
		set[v.name] = v.value
		lines = append(lines, "export "+v.name+"="+term.ShellWord(v.value))
	}
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"variables": set})
	}
	return a.PrintSteps(append(lines, "unset "+strings.Join(unset, " ")), nil)
}
