package etcdflags

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/docs"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/startup"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Command returns the command "arakoon etcd".
func Command(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "etcd",
		Short: "Run a node with the flags of etcd",
		Long: `Run a node with the flags and ETCD_* variables of etcd 3.5 to 3.7. The binary does
the same when it is named etcd. docs/reference/etcd-flags.md lists which flags are
mapped, ignored or refused. The global flags of arakoon and their variables do not apply.

Variables such as ARAKOON_OPTION_BACKUP_DESTINATION set the options of
docs/reference/configuration.md for which etcd has no flag.`,
		Example: `  arakoon etcd --data-dir data --listen-client-urls http://127.0.0.1:2379
  arakoon status --endpoints http://127.0.0.1:2379`,
		DisableFlagParsing: true, // etcd also accepts long flags with one dash
		// This replaces the check of the global flags, which ARAKOON_CLUSTER could otherwise make fail.
		PersistentPreRun: func(*cobra.Command, []string) {},
		RunE: func(c *cobra.Command, args []string) error {
			a.EtcdFlags = true
			s, err := parse(args, os.Environ())
			switch {
			case errors.Is(err, flag.ErrHelp):
				return c.Help()
			case err != nil:
				return term.UsageErrorf("%v: see docs/reference/etcd-flags.md", err)
			case s.changed("version"):
				_, err = fmt.Fprintf(a.Stdout, "etcd Version: %s\nGit SHA: arakoon-%s\nGo Version: %s\nGo OS/Arch: %s/%s\n",
					serve.EtcdVersion, docs.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
				return err
			}
			cfg, err := prepare(s)
			if err != nil {
				return term.WithExitCode(term.ExitConfig, term.WithFileAdvice(err))
			}
			// A node that is refused must not leave an empty "member", which scripts would take for data.
			defer func() { _ = syscall.Rmdir(filepath.Join(s.dataDir(), recovery.EtcdDir)) }() // fails unless it is empty
			without := s.list("bootstrap-without")
			return serve.RunNode(a, &serve.NodeOptions{Name: cfg.Nodes[0].Name, Without: without, Etcd: &serve.EtcdOptions{
				Config: cfg, Warnings: s.warnings,
				LogToStdout: slices.Contains(s.list("log-outputs"), "stdout"),
				BeforeStart: func(log *slog.Logger) (func() error, error) { return s.beforeStart(a, cfg, log) },
			}})
		},
	}
}

// prepare returns the configuration of the node, and creates its directories and certificates.
func prepare(s *settings) (*config.Config, error) {
	d := &s.directory
	*d = s.examineDirectory()
	m := machine{
		hasData:      !d.Emptied() && (d.ClusterID != "" && !d.Blank || d.EtcdData != "" || d.KeptEtcdData),
		sameEndpoint: address.SameResolvedEndpoint,
	}
	m.hostname, _ = os.Hostname() // cannot fail on Linux and macOS
	cfg, err := s.translate(m)
	if err != nil {
		return nil, err
	}
	examineNodeFiles(d, cfg)
	// The name is needed before the log is open. beforeStart carries out the rest of the decision, or reports its error.
	decision, _ := startup.Decide(s.startupConfig(cfg), *d, nil)
	if n := &cfg.Nodes[0]; n.Name != decision.Name {
		s.warn("--name is %s, but the node keeps the name %s, which is in its files", n.Name, decision.Name)
		n.Name = decision.Name
	}
	return cfg, s.createFiles()
}

func (s *settings) createFiles() error {
	err := cmp.Or(safepath.MkdirAll(s.home(), 0o700), safepath.MkdirAll(s.tlogDir(), 0o700))
	for i := 0; err == nil && i < len(s.selfSigned); i++ {
		err = s.selfSigned[i].create()
	}
	return err
}
