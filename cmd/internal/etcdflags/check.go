package etcdflags

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// keepStoredName gives the only member of a cluster the name in its log. A Deployment passes the name of its pod, which
// changes at each restart. In a larger cluster, another name suggests the disk of another member, and is refused later.
func (s *settings) keepStoredName(cfg *config.Config, stored string) {
	n := &cfg.Nodes[0]
	if stored == "" || stored == n.Name || len(cfg.Nodes) > 1 {
		return
	}
	owner := *n
	owner.Name = stored
	if offline.IsOnlyMember(&owner, cfg.ClusterID) {
		s.warn("--name is %s, but the node keeps the name %s, which is in its files", n.Name, stored)
		*n = owner
	}
}

// beforeStart makes the decisions that depend on etcd's files and on the other members, and changes cfg accordingly.
// ready is nil, or must be called once the node is ready.
func (s *settings) beforeStart(a *term.App, cfg *config.Config, log *slog.Logger) (ready func() error, err error) {
	ctx := cmp.Or(a.Ctx, context.Background())
	home, err := osdisk.New(s.dataDir())
	if err != nil {
		return nil, err
	}
	offered := server.RefuseEtcdDir(s.dataDir()) != nil
	converting, err := recovery.Converting(home)
	if err != nil {
		return nil, err
	}
	if !offered && !converting {
		return nil, s.prepareOwnDirectory(ctx, cfg, log)
	}
	c := &conversion{app: a, settings: s, cfg: cfg, log: log, home: home, disabled: !offered}
	if err := c.run(ctx); err != nil {
		return nil, explainConversion(err, s.dataDir(), c.disabled)
	}
	return func() error { return recovery.FinishConversion(home) }, nil
}

// explainConversion adds the state of the data directory to an error, before its next step.
func explainConversion(err error, dir string, disabled bool) error {
	state := "Nothing was changed"
	if disabled {
		state = "etcd's files are unchanged in " + recovery.DisabledEtcdDir +
			", and docs/guides/etcd-binary.md explains how to start etcd on them again"
	}
	cause, next, _ := strings.Cut(err.Error(), ". Next: ")
	return fmt.Errorf("cannot convert etcd's data in %s: %s. %s. Next: %s", dir, cause, state,
		cmp.Or(next, "correct the cause, and start the node again"))
}

// prepareOwnDirectory prepares the start of a node that has no data of etcd.
func (s *settings) prepareOwnDirectory(ctx context.Context, cfg *config.Config, log *slog.Logger) error {
	if !s.hasLog {
		if err := askPeers(ctx, cfg); err != nil {
			return err
		}
	}
	created, err := offline.LockOutEtcd(s.dataDir())
	if created && s.hasLog {
		log.Warn(fmt.Sprintf("the node keeps its data although %s/member was missing. Unlike with etcd, only removing the "+
			"whole directory empties a member", s.dataDir()))
	}
	return err
}

// askPeers returns an error if another member runs etcd. A node that joins an existing cluster takes over the token of
// that cluster, because etcd ignores the flag for such a node, and installers therefore omit it.
func askPeers(ctx context.Context, cfg *config.Config) error {
	rc, err := server.ConfigOf(cfg, &cfg.Nodes[0])
	if err != nil {
		return err
	}
	prober, err := server.NewProber(rc)
	if err != nil {
		return nil // starting the node reports the same error, with its exit status
	}
	peers := prober.Ask(ctx, rc.Nodes[1:])
	for _, p := range peers {
		if cfg.ExplicitBootstrap && p.ClusterID != "" {
			cfg.ClusterID = p.ClusterID
		}
	}
	return recovery.RefuseEtcdPeers(peers)
}

// inContainer reports whether the process runs under Kubernetes, Docker or Podman, or is the first of its container.
func inContainer() bool {
	_, docker := os.Stat("/.dockerenv")
	_, podman := os.Stat("/run/.containerenv")
	return docker == nil || podman == nil || os.Getenv("KUBERNETES_SERVICE_HOST") != "" || os.Getpid() == 1
}
