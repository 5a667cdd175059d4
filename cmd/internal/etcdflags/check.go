package etcdflags

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/systemd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/startup"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// examineDirectory gathers the facts about the node's directories that do not depend on its configuration.
func (s *settings) examineDirectory() startup.Directory {
	d := server.ExamineDataDir(s.dataDir())
	d.BesideMember = s.hasFlatFiles()
	s.layout = d.Layout(false) // the hold matters only if there are no files to examine
	d.LogPath = s.tlogDir()
	if log, err := offline.Open(s.tlogDir(), ""); err == nil {
		d.ClusterID, d.Name = tlog.Owner(log, ".")
		d.Blank = tlog.Blank(log, ".")
	}
	if home, err := offline.Open(s.dataDir(), ""); err == nil {
		d.Converting, _ = recovery.Converting(home) // beforeStart reports the error
	}
	_, err := os.Lstat(filepath.Join(s.dataDir(), recovery.DisabledEtcdDir))
	d.KeptEtcdData = err == nil
	logs, _ := fs.Glob(os.DirFS(s.tlogDir()), "*.wal") // the pattern is valid
	d.EtcdLog = len(logs) > 0
	return d
}

// hasFlatFiles reports whether the data directory itself holds files of the node. An entry named "member"
// counts as such a file unless it is a directory. That includes a link to a missing volume, which
// offline.LockOutEtcd refuses.
func (s *settings) hasFlatFiles() bool {
	member := filepath.Join(s.dataDir(), recovery.EtcdDir)
	_, err := os.Lstat(member)
	if target, _ := os.Stat(member); err == nil && (target == nil || !target.IsDir()) {
		return true
	}
	var storedName string // the node may have kept it, and its store is named after it
	if log, err := offline.Open(s.walDir(), ""); err == nil {
		_, storedName = tlog.Owner(log, ".")
	}
	return offline.HasFiles(&config.Node{Name: cmp.Or(storedName, s.get("name")), Home: s.dataDir(), TLogDir: s.dataDir()})
}

// examineNodeFiles adds the facts about the files of the node that cfg describes.
func examineNodeFiles(d *startup.Directory, cfg *config.Config) {
	owner := cfg.Nodes[0]
	d.HasFiles = offline.HasFiles(&owner)
	if d.Blank { // the store may be left from an earlier log
		owner.Name = d.Name
		store, err := offline.DescribeStore(filepath.Join(owner.StoreDir(), owner.StoreFile()))
		d.Blank = err == nil && store.Instance == 0
	}
	if d.Name != "" && d.Name != cfg.Nodes[0].Name && len(cfg.Nodes) == 1 { // otherwise the costly result is not needed
		owner.Name = d.Name
		d.OnlyMember = offline.IsOnlyMember(&owner, d.ClusterID)
	}
}

// startupConfig returns the part of cfg on which the start of the node depends.
func (s *settings) startupConfig(cfg *config.Config) startup.Config {
	self := server.NodesOf(cfg)[0]
	return startup.Config{
		Name: self.Name, Address: self.LogAddress(), ClusterID: cfg.ClusterID, Existing: cfg.ExplicitBootstrap,
		Alone: len(cfg.Nodes) == 1, EtcdFlags: true, DefaultClusterID: !s.isSet("initial-cluster-token"),
		SameEndpoint: address.SameResolvedEndpoint, Resolves: address.Resolves,
		PeerURLs: func(text string) string {
			a, _ := address.Parse(text) // an invalid address has no URLs
			return strings.Join(a.URLs(a.MessagingPort, cfg.Nodes[0].TLSCert != ""), ",")
		},
	}
}

// beforeStart carries out the decision of package startup, and changes cfg accordingly. If the result ready is
// not nil, it must be called once the node is ready.
func (s *settings) beforeStart(a *term.App, cfg *config.Config, log *slog.Logger) (ready func() error, err error) {
	ctx := cmp.Or(a.Ctx, context.Background())
	home, err := osdisk.New(s.dataDir())
	if err != nil {
		return nil, err
	}
	if s.directory.Converting, err = recovery.Converting(home); err != nil {
		return nil, err
	}
	progress := &progressLog{log: log}
	decision, err := s.awaitDecision(ctx, cfg, progress)
	if err != nil {
		return nil, err
	}
	cfg.ClusterID = decision.ClusterID
	cfg.ExplicitBootstrap = decision.ExplicitBootstrap
	if decision.SetAside {
		if err := s.setFilesAside(cfg, log); err != nil {
			return nil, err
		}
	}
	if decision.Action != startup.Convert {
		useSpelling(&cfg.Nodes[0], server.NodesOf(cfg)[0].LogAddress(), decision.Address)
		return nil, s.lockOutEtcd(log)
	}
	c := &conversion{app: a, settings: s, cfg: cfg, progressLog: progress, home: home, disabled: s.directory.EtcdData == ""}
	if err := c.run(ctx); err != nil {
		return nil, cmp.Or(ctx.Err(), explainConversion(err, s.dataDir(), home))
	}
	return func() error { return recovery.FinishConversion(home) }, nil
}

// awaitDecision probes the other members for as long as the decision is to wait.
func (s *settings) awaitDecision(ctx context.Context, cfg *config.Config, progress *progressLog) (startup.Decision, error) {
	c := s.startupConfig(cfg)
	decision, err := startup.Decide(c, s.directory, nil)
	if err != nil || decision.Action != startup.Wait {
		return decision, err
	}
	rc, err := server.ConfigOf(cfg, &cfg.Nodes[0])
	if err != nil {
		return decision, err
	}
	prober, err := server.NewProber(rc)
	if err != nil {
		return decision, nil // starting the node reports the same error, with its exit status
	}
	for ; ctx.Err() == nil; time.Sleep(probeInterval) {
		peers := prober.Ask(ctx, nil, rc.Nodes[1:])
		if decision, err = startup.Decide(c, s.directory, peers); err != nil || decision.Action != startup.Wait {
			return decision, err
		}
		if decision.Unresolved != "" {
			progress.report(fmt.Sprintf("this node has no data, and waits until %s resolves, to find out whether the cluster "+
				"expects it at %s. Next: check the DNS records, and the peer URLs in etcdctl member list",
				c.PeerURLs(decision.Unresolved), c.PeerURLs(c.Address)))
			continue
		}
		progress.report("this node has no data, and waits for a running member of the cluster that it must join: " +
			describePeers(peers, "it has no cluster") + ". Next: check that its disk is mounted and that the other members " +
			"are running. Only if the cluster has never run, restart all members with --initial-cluster-state new")
	}
	return decision, ctx.Err()
}

// setFilesAside renames the log of an emptied node, or the blank files that an earlier start has created under
// another name or token.
func (s *settings) setFilesAside(cfg *config.Config, log *slog.Logger) error {
	suffix := ".aside-blank"
	if s.directory.Emptied() {
		suffix = ".aside-emptied"
		log.Warn(fmt.Sprintf("the node starts empty, because %s has no data. Its former log is kept as %s",
			s.dataDir(), filepath.Join(s.tlogDir(), "*"+suffix)))
	}
	owner := cfg.Nodes[0]
	owner.Name = cmp.Or(s.directory.Name, owner.Name)
	rc, err := server.ConfigOf(cfg, &owner)
	if err != nil {
		return err
	}
	files, err := rc.Files()
	if err != nil {
		return err
	}
	lock, err := files.Log.Lock(files.LogDir)
	if err != nil {
		return err
	}
	return errors.Join(replica.RenameAside(files, suffix), lock.Unlock())
}

// useSpelling makes the node advertise its hosts as they are spelled in the recorded address, unless the
// cluster already recognizes the node's own address. This is necessary because the cluster compares addresses
// without resolving names.
func useSpelling(n *config.Node, own, recorded string) {
	if a, err := address.Parse(recorded); err == nil && recorded != "" && !address.SameEndpoint(own, recorded) {
		n.IPs = slices.Clone(a.IPs)
	}
}

// describePeers lists the peers with their problems. reason describes a peer that has responded.
func describePeers(peers []recovery.Peer, reason string) string {
	var names []string
	for _, p := range peers {
		names = append(names, fmt.Sprintf("%s (%s)", p.Name, cmp.Or(p.Problem, reason)))
	}
	return strings.Join(names, ", ")
}

// progressLog logs the state of a node that has not opened its ports yet.
type progressLog struct {
	log        *slog.Logger
	lastReport string
	reportedAt time.Time
}

// report logs the state if it has changed, and from time to time. It also keeps systemd from stopping a node that
// converts a large database.
func (p *progressLog) report(state string) {
	if state != p.lastReport || time.Since(p.reportedAt) >= reportInterval {
		p.log.Info(state)
		systemd.ExtendStart(state, 6*reportInterval)
		p.lastReport = state
		p.reportedAt = time.Now()
	}
}

// explainConversion adds the state of the data directory to an error, before its next step.
func explainConversion(err error, dir string, home disk.Disk) error {
	state := "Nothing was changed"
	switch begun, _ := recovery.Converting(home); { // the directory was readable a moment ago
	case server.ExamineDataDir(dir).EtcdData == "":
		state = "The conversion has begun, and docs/getting-started/switch-from-etcd.md explains how to go back to etcd"
	case begun:
		state = "etcd can still start on the directory"
	}
	failure := remedy.Split(err)
	// The conversion uses a restore, which it repeats by itself at the next start.
	if failure.Next.IsZero() || slices.Contains(failure.Next.File.Commands, "arakoon restore") {
		failure.Next = remedy.Do("correct the cause, and start the node again")
	}
	return remedy.Wrap(fmt.Errorf("cannot convert etcd's data in %s: %s. %s", dir, failure.Problem, state), failure.Next)
}

func (s *settings) lockOutEtcd(log *slog.Logger) error {
	created, err := offline.LockOutEtcd(s.dataDir(), s.layout)
	if created && s.directory.BesideMember {
		log.Warn(fmt.Sprintf("the node keeps its data although %s/member was missing, as it is after an upgrade from "+
			"0.3.0. In the layout of releases up to 0.4.0, only removing the whole directory empties a member", s.dataDir()))
	}
	return err
}
