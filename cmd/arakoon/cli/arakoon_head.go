package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// Exit codes of --inject-as-head, as defined by the OCaml Arakoon.
const (
	exitOldHead = 3 // the existing head.db is unreadable
	exitNewHead = 4 // the new head file is unreadable
)

// injectExitCode prints the error of --inject-as-head, if any, and returns the exit code.
func (a *app) injectExitCode(err error) int {
	var r *exitError
	if errors.As(err, &r) && (r.code == exitOldHead || r.code == exitNewHead) {
		fmt.Fprintln(a.stderr, r)
		return r.code
	}
	return a.clientExitCode(err)
}

// injectAsHead implements --inject-as-head, which installs a store file as a node's head.db (the
// snapshot that a log collapse writes). The injected file cannot affect the node's data or votes,
// because the node collapses its log based on its own checkpoint.
func (a *app) injectAsHead(call *arakoonInvocation) error {
	_, n, err := loadNode(call.config, call.args[1])
	if err != nil {
		return err
	}
	file, head := call.args[0], filepath.Join(n.HeadDir, realnet.HeadFile)
	next, err := offline.CheckStore(file)
	if err != nil {
		return exitErrorf(exitNewHead, "cannot read the new head: %w", err)
	}
	if !n.Witness {
		if err := checkNewerHead(head, next, call.force); err != nil {
			return err
		}
	}
	if err := a.collapseUpTo(call, n, next.Instance); err != nil {
		fmt.Fprintf(a.stderr, "warning: the log was not collapsed: %v\n", err)
	}
	if own, err := offline.DescribeStore(head); err == nil && !own.Cluster.IsZero() && own.Cluster != next.Cluster {
		return fmt.Errorf("%s has cluster_incarnation %v, but node %s has %v", file, next.Cluster, n.Name, own.Cluster)
	}
	if n.Witness {
		fmt.Fprintf(a.stdout, "# %s was not replaced: it is the witness's own store and is up to date\n", head)
		return nil
	}
	return a.installHead(file, head, call.inPlace)
}

// checkNewerHead returns an error unless the store next is at a later instance than the existing
// store file at the path head. The check passes if that file is missing, or if it is unreadable and
// force is set.
func checkNewerHead(head string, next offline.Store, force bool) error {
	switch old, err := offline.CheckStore(head); {
	case errors.Is(err, disk.ErrNotExist), errors.Is(err, os.ErrNotExist), err != nil && force:
		return nil
	case err != nil:
		return exitErrorf(exitOldHead, "cannot read the existing head: %w; use --force to replace it", err)
	case next.Instance <= old.Instance:
		return fmt.Errorf("Failure(\"new head is not an improvement\"): the new head is at instance %d, the existing head at %d", next.Instance, old.Instance)
	default:
		return nil
	}
}

// collapseUpTo makes node n remove the log files that precede the file containing instance i.
func (a *app) collapseUpTo(call *arakoonInvocation, n *config.Node, i core.Instance) error {
	d, err := offline.Open(n.TLogDir, n.TLXDir)
	if err != nil {
		return err
	}
	defer d.Close()
	files, err := tlog.Ls(d, ".")
	if err != nil || len(files) == 0 {
		return err
	}
	keep := len(slices.DeleteFunc(files, func(s tlog.SegmentInfo) bool { return s.Last != 0 && s.Last < i }))
	fmt.Fprintf(a.stdout, "arakoon --collapse-local %s %d\n", n.Name, max(keep, 1))
	return a.collapseLocal(call, n.Name, max(keep, 1))
}

// installHead atomically and durably replaces head with file. It moves the file if rename is set,
// and copies it otherwise.
func (a *app) installHead(file, head string, rename bool) error {
	if rename {
		fmt.Fprintf(a.stdout, "mv %s %s\n", file, head)
		d, err := osdisk.New(filepath.Dir(head))
		if err != nil {
			return err
		}
		return errors.Join(os.Rename(file, head), d.SyncDir("."))
	}
	fmt.Fprintf(a.stdout, "cp %s %s\n", file, head)
	from, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // opened read-only
	to, err := a.openOutputFile(a.ctx, head)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return to.finish(err)
}

// inspectAttempts is the number of times that --inspect-cluster tries to back up all stores at the
// same instance.
const inspectAttempts = 3

// inspectCluster implements --inspect-cluster. It backs up and dumps the store of every node except
// witnesses, and prints the diff commands that compare the dumps.
func (a *app) inspectCluster(call *arakoonInvocation) error {
	cfg, _, err := config.Load(call.config)
	if err != nil {
		return err
	}
	nodes := slices.DeleteFunc(cfg.Nodes, func(n config.Node) bool { return n.Witness })
	instances := make([]core.Instance, len(nodes))
	dumps := make([]string, len(nodes))
	for try := 0; try == 0 || try < inspectAttempts && slices.Min(instances) != slices.Max(instances); try++ {
		for k, n := range nodes {
			dumps[k] = filepath.Join(cfg.ClusterID, n.Name, "store.dump")
			if instances[k], err = a.saveAndDump(call, &n, dumps[k]); err != nil {
				return err
			}
		}
	}
	if slices.Min(instances) != slices.Max(instances) {
		fmt.Fprintf(a.stderr, "warning: the stores may differ because they are at instances %v (clients are writing or a node lags); use arakoon status to compare digests under load\n", instances)
	}
	for _, dump := range dumps[1:] {
		fmt.Fprintf(a.stdout, "diff %s %s\n", dumps[0], dump)
	}
	return nil
}

// saveAndDump writes a backup of node n into the directory of the file dump, and then dumps
// the backup to that file. It returns the last instance applied to the backup.
func (a *app) saveAndDump(call *arakoonInvocation, n *config.Node, dump string) (core.Instance, error) {
	store := filepath.Join(filepath.Dir(dump), n.Name+".db")
	if err := os.MkdirAll(filepath.Dir(dump), 0o700); err != nil {
		return 0, err
	}
	cfg, _, err := call.cluster()
	if err != nil {
		return 0, err
	}
	// The copies serve to compare the nodes, so each shows the node's state as it is.
	d := &backupDownload{backupCall: backupCall{storeFile: true, stale: true}, cfg: cfg, nodes: []*config.Node{n}, timeout: arakoonTimeout, force: true}
	saved, err := a.downloadBackup(a.ctx, d, store)
	if err != nil {
		return 0, err
	}
	return saved.instance, a.dumpToFile(store, dump)
}

func (a *app) dumpToFile(store, dump string) error {
	f, err := a.openStore([]string{store}, "")
	if err != nil {
		return err
	}
	defer f.Close()
	to, err := a.openDumpFile(a.ctx, dump)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(to)
	return to.finish(errors.Join(dumpAsArakoon(w, a.stderr, f, true), w.Flush()))
}
