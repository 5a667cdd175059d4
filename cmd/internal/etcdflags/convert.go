package etcdflags

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

const (
	// probeInterval is the time between two rounds of probes.
	probeInterval = 200 * time.Millisecond
	// refusalDelay is the time for which a member keeps responding to probes after it has refused the
	// conversion. Without it, the other members would wait for its offer instead of refusing too.
	refusalDelay = 10 * probeInterval
	// reportInterval is the time after which a waiting or converting node repeats its state in the log.
	reportInterval = 10 * time.Second
)

var stepNames = map[recovery.Step]string{
	recovery.StepChecking: "checking etcd's database",
	recovery.StepLoading:  "loading etcd's database",
}

// conversion runs a recovery.Conversion with the real files and peers.
type conversion struct {
	app      *term.App
	settings *settings
	cfg      *config.Config
	home     disk.Disk
	disabled bool // a previous process has renamed etcd's directory

	*progressLog
}

// run converts etcd's directory, or waits for the member that does. Afterwards, cfg describes the node that must start.
func (c *conversion) run(ctx context.Context) error {
	s := c.settings
	path := filepath.Join(s.dataDir(), recovery.DisabledEtcdDir)
	if !c.disabled {
		path = filepath.Join(s.dataDir(), recovery.EtcdDir)
		if err := checkVolumes(path); err != nil {
			return err
		}
	}
	progress := func(step recovery.Step, _, _ int64) error {
		c.reportStep(stepNames[step])
		return ctx.Err()
	}
	db, err := backupcmd.OpenEtcdDatabase(filepath.Join(path, "snap", "db"))
	if err != nil {
		return err
	}
	defer db.Close()
	inFlags := server.NodesOf(c.cfg)[1:]
	offer, err := s.readEtcdDir(path, db, c.cfg, progress)
	if err != nil {
		return err
	}
	rc, err := server.ConfigOf(c.cfg, &c.cfg.Nodes[0])
	if err != nil {
		return err
	}
	files, err := rc.Files()
	if err != nil || c.disabled && !recovery.ClusterOf(files).IsZero() {
		return err
	}
	for _, text := range db.Warnings() {
		c.log.Warn(text)
	}
	offer.Name = rc.Name
	offer.Address = rc.Nodes[0].LogAddress()
	offer.HeldVersion = rc.MaxProtocolVersion
	offer.Disabled = c.disabled
	state, err := recovery.BeginConversion(c.home, s.layout, offer, recovery.RestoreOptions{
		Backup: recovery.FromKeySpace(db), Files: files, ClusterID: c.cfg.ClusterID,
		Store: datafile.RecoveryOptions(c.app, c.cfg), Progress: progress,
	})
	if err != nil {
		return err
	}
	rc.Log = c.log
	return c.exchange(ctx, state, rc, inFlags)
}

// checkVolumes returns an error if renaming etcd's directory at path would not set its data aside for good. A mount
// point cannot be renamed. A mount point within the directory moves with it, but the next boot would mount etcd's
// files among the node's files again.
func checkVolumes(path string) error {
	if target, err := os.Readlink(path); err == nil {
		return remedy.Wrap(fmt.Errorf("%s is a link to %s, and the converted data would not be on that volume",
			path, target),
			remedy.Do("pass a --data-dir on that volume that contains the directory under the name member"))
	}
	for _, dir := range []string{path, filepath.Join(path, "snap"), filepath.Join(path, "wal")} {
		// Renaming "." always fails, but Linux first compares the mounts. Device numbers would not reveal a bind mount.
		if info, err := os.Lstat(dir); err == nil && info.IsDir() && errors.Is(syscall.Rename(dir+"/.", dir), syscall.EXDEV) {
			return remedy.Wrap(fmt.Errorf("%s is a mount point, but the conversion must rename member with all "+
				"its contents", dir),
				remedy.Do("mount that volume at --data-dir, and move its files to the same paths below member. If "+
					"it holds only wal, mount it outside member, and pass that path as --wal-dir"))
		}
	}
	return nil
}

// exchange offers the directory to the other members and probes them, until the node has a cluster to start in.
// It also probes the nodes that only the flags list, because they may be running a cluster.
func (c *conversion) exchange(ctx context.Context, state *recovery.Conversion, rc server.Config, inFlags peer.Nodes) error {
	prober, err := server.NewProber(rc)
	if err != nil {
		return err
	}
	var published atomic.Pointer[recovery.Offer]
	published.Store(new(state.Offer))
	stop, err := prober.Answer(published.Load)
	if err != nil {
		return err
	}
	defer stop()
	members := rc.Nodes[1:]
	others := slices.DeleteFunc(inFlags, func(n peer.Node) bool {
		// The flags may list a member under a former name.
		hasSameURL := func(m peer.Node) bool { return address.SameResolvedEndpoint(m.LogAddress(), n.LogAddress()) }
		return members.Find(n.Name) != nil || slices.ContainsFunc(rc.Nodes, hasSameURL)
	})
	for ; ctx.Err() == nil; time.Sleep(probeInterval) {
		peers := prober.Ask(ctx, members, others)
		verdict, err := state.Step(peers, time.Now(), func(b []byte) { _, _ = rand.Read(b) })
		published.Store(new(state.Offer))

		switch {
		case err != nil:
			if verdict.Refused {
				time.Sleep(refusalDelay)
			}
			return err
		case verdict.ClusterID != "":
			c.cfg.ClusterID = verdict.ClusterID
			c.log.Info("starting in the converted cluster. etcd's files are kept in " + recovery.DisabledEtcdDir)
			c.log.Warn(recovery.EtcdDatabase + " no longer holds the data, so a copy of it is no backup. " +
				"Next: make sure that your backups use etcdctl snapshot save")
			return nil
		}
		c.reportStep(describeWait(verdict, state.Offer.Restored))
	}
	return ctx.Err()
}

func describeWait(v recovery.Verdict, restored bool) string {
	if len(v.Missing) == 0 {
		return "waiting for " + v.Founder + ", whose database was chosen"
	}
	missing := describePeers(v.Missing, "it runs without etcd's data")
	if !v.Missing[0].IsMember {
		return "looking for the nodes that --initial-cluster lists and the restored directory does not: " + missing
	}
	next := "if a member or its disk is lost, stop that member first, go back to etcd as in docs/getting-started/switch-from-etcd.md, and remove or replace it there"
	if restored {
		next = "stop any member that runs with an empty directory, and restore the same snapshot on every member. If a machine " +
			"is not available, restore the snapshot again with an --initial-cluster that lists only the others, and add that member later"
	}
	return "waiting until all members run Arakoon on their etcd directories. Missing: " + missing + ". Next: " + next
}

func (c *conversion) reportStep(state string) { c.report("converting etcd's data: " + state) }
