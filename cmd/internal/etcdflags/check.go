package etcdflags

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/disk"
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
		return nil, cmp.Or(ctx.Err(), explainConversion(err, s.dataDir(), home))
	}
	return func() error { return recovery.FinishConversion(home) }, nil
}

// explainConversion adds the state of the data directory to an error, before its next step.
func explainConversion(err error, dir string, home disk.Disk) error {
	state := "Nothing was changed"
	switch begun, _ := recovery.Converting(home); { // the directory was readable a moment ago
	case server.RefuseEtcdDir(dir) == nil:
		state = "The conversion has begun, and docs/guides/etcd-binary.md explains how to go back to etcd"
	case begun:
		state = "etcd can still start on the directory"
	}
	cause, next, _ := strings.Cut(err.Error(), ". Next: ")
	if next == "" || strings.Contains(next, "arakoon restore") {
		next = "correct the cause, and start the node again"
	}
	return fmt.Errorf("cannot convert etcd's data in %s: %s. %s. Next: %s", dir, cause, state, next)
}

// refuseEtcdRemains returns an error if the directories of an empty node hold files of etcd that it cannot convert.
// The node would otherwise serve an empty store to clients that expect their data.
func (s *settings) refuseEtcdRemains() error {
	kept := filepath.Join(s.dataDir(), recovery.DisabledEtcdDir)
	if _, err := os.Lstat(kept); err == nil {
		return fmt.Errorf("%s holds etcd's data from before a conversion, but the node has no files of its own. "+
			"Next: to join the running members, move it away. To use that data, go back as in docs/guides/etcd-binary.md", kept)
	}
	if logs, _ := fs.Glob(os.DirFS(s.tlogDir()), "*.wal"); len(logs) > 0 { // the pattern is valid
		return fmt.Errorf("%s holds etcd's log, but %s has no database. Next: check that its disk is mounted. "+
			"To start this member empty, move the log away", s.tlogDir(), s.dataDir())
	}
	return nil
}

// prepareOwnDirectory prepares the start of a node that has no data of etcd.
func (s *settings) prepareOwnDirectory(ctx context.Context, cfg *config.Config, log *slog.Logger) error {
	if !offline.HasFiles(&cfg.Nodes[0]) {
		if err := s.refuseEtcdRemains(); err != nil {
			return err
		}
	}
	if !s.hasLog {
		if err := askPeers(ctx, cfg); err != nil {
			return err
		}
	}
	created, err := offline.LockOutEtcd(s.dataDir())
	if created && s.hasLog {
		log.Warn(fmt.Sprintf("the node keeps its data although %s/member was missing, as it is after an upgrade from "+
			"0.3.0. Unlike with etcd, only removing the whole directory empties a member", s.dataDir()))
	}
	return err
}

// askPeers returns an error if other members hold etcd's data. A node that joins an existing cluster takes over the token of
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
	running, err := recovery.ClusterOfPeers(prober.Ask(ctx, rc.Nodes[1:]))
	if cfg.ExplicitBootstrap {
		cfg.ClusterID = cmp.Or(running, cfg.ClusterID)
	}
	return err
}

// inContainer reports whether the process runs under Kubernetes, Docker or Podman, or is the first of its container.
func inContainer() bool {
	_, docker := os.Stat("/.dockerenv")
	_, podman := os.Stat("/run/.containerenv")
	return docker == nil || podman == nil || os.Getenv("KUBERNETES_SERVICE_HOST") != "" || os.Getpid() == 1
}
