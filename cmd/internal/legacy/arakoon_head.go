package legacy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Exit codes of --inject-as-head, as defined by the OCaml Arakoon.
const (
	ExitOldHead = 3 // the existing head.db is unreadable
	ExitNewHead = 4 // the new head file is unreadable
)

// injectExitCode prints the error of --inject-as-head, if any, and returns the exit code.
func injectExitCode(a *term.App, err error) int {
	var r *term.ExitError
	if errors.As(err, &r) && (r.Code == ExitOldHead || r.Code == ExitNewHead) {
		fmt.Fprintln(a.Stderr, r)
		return r.Code
	}
	return clientExitCode(a, err)
}

// injectAsHead implements --inject-as-head, which installs a store file as a node's head.db (the
// snapshot that a log collapse writes). The injected file cannot affect the node's data or votes,
// because the node collapses its log based on its own checkpoint.
func injectAsHead(a *term.App, call *Invocation) error {
	_, n, err := loadNode(call.config, call.args[1])
	if err != nil {
		return err
	}
	if err := safepath.CheckForRoot(n.HeadDir); err != nil {
		return err
	}
	file, head := call.args[0], filepath.Join(n.HeadDir, server.HeadFile)
	next, err := offline.CheckStore(file)
	if err != nil {
		return term.ExitErrorf(ExitNewHead, "cannot read the new head: %w", err)
	}
	if !n.Witness {
		if err := checkNewerHead(head, next, call.force); err != nil {
			return err
		}
	}
	if err := collapseUpTo(a, call, n, next.Instance); err != nil {
		fmt.Fprintf(a.Stderr, "warning: the log was not collapsed: %v\n", err)
	}
	if own, err := offline.DescribeStore(head); err == nil && !own.Cluster.IsZero() && own.Cluster != next.Cluster {
		return fmt.Errorf("%s has cluster_incarnation %v, but node %s has %v", file, next.Cluster, n.Name, own.Cluster)
	}
	if n.Witness {
		fmt.Fprintf(a.Stdout, "# %s was not replaced: it is the witness's own store and is up to date\n", head)
		return nil
	}
	return installHead(a, file, head, call.inPlace)
}

// checkNewerHead returns an error unless the store next is at a later instance than the existing
// store file at the path head. The check passes if that file is missing, or if it is unreadable and
// force is set.
func checkNewerHead(head string, next offline.Store, force bool) error {
	switch old, err := offline.CheckStore(head); {
	case errors.Is(err, disk.ErrNotExist), errors.Is(err, os.ErrNotExist), err != nil && force:
		return nil
	case err != nil:
		return term.ExitErrorf(ExitOldHead, "cannot read the existing head: %w; use --force to replace it", err)
	case next.Instance <= old.Instance:
		return fmt.Errorf("Failure(\"new head is not an improvement\"): the new head is at instance %d, the existing head at %d", next.Instance, old.Instance)
	default:
		return nil
	}
}

// collapseUpTo makes node n remove the log files that precede the file containing instance i.
func collapseUpTo(a *term.App, call *Invocation, n *config.Node, i core.Instance) error {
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
	fmt.Fprintf(a.Stdout, "arakoon --collapse-local %s %d\n", n.Name, max(keep, 1))
	return collapseLocal(a, call, n.Name, max(keep, 1))
}

// installHead atomically and durably replaces head with file. It moves the file if rename is set,
// and copies it otherwise.
func installHead(a *term.App, file, head string, rename bool) error {
	if rename {
		fmt.Fprintf(a.Stdout, "mv %s %s\n", file, head)
		d, err := osdisk.New(filepath.Dir(head))
		if err != nil {
			return err
		}
		//archcheck:allow paths because injectAsHead has checked the directory
		return errors.Join(os.Rename(file, head), d.SyncDir("."))
	}
	fmt.Fprintf(a.Stdout, "cp %s %s\n", file, head)
	from, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // opened read-only
	to, err := datafile.OpenOutput(a.Ctx, a, head)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return to.Finish(err)
}

// inspectAttempts is the number of times that --inspect-cluster tries to back up all stores at the
// same instance.
const inspectAttempts = 3

// inspectCluster implements --inspect-cluster. It backs up and dumps the store of every node except
// witnesses, and prints the diff commands that compare the dumps.
func inspectCluster(a *term.App, call *Invocation) error {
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
			if instances[k], err = saveAndDump(a, call, &n, dumps[k]); err != nil {
				return err
			}
		}
	}
	if slices.Min(instances) != slices.Max(instances) {
		fmt.Fprintf(a.Stderr, "warning: the stores may differ because they are at instances %v (clients are writing "+
			"or a node lags); use arakoon status to compare digests under load\n", instances)
	}
	for _, dump := range dumps[1:] {
		fmt.Fprintf(a.Stdout, "diff %s %s\n", dumps[0], dump)
	}
	return nil
}

// saveAndDump writes a backup of node n into the directory of the file dump, and then dumps
// the backup to that file. It returns the last instance applied to the backup.
func saveAndDump(a *term.App, call *Invocation, n *config.Node, dump string) (core.Instance, error) {
	store := filepath.Join(filepath.Dir(dump), n.Name+".db")
	if err := safepath.MkdirAll(filepath.Dir(dump), 0o700); err != nil {
		return 0, err
	}
	cfg, _, err := call.cluster()
	if err != nil {
		return 0, err
	}
	// The copies serve to compare the nodes, so each shows the node's state as it is.
	d := &backupcmd.Download{BackupCall: remote.BackupCall{StoreFile: true, Stale: true}, Cfg: cfg,
		Nodes: []*config.Node{n}, Timeout: arakoonTimeout, Force: true}
	saved, err := backupcmd.DownloadBackup(a.Ctx, a, d, store)
	if err != nil {
		return 0, err
	}
	return saved.Instance, dumpToFile(a, store, dump)
}

func dumpToFile(a *term.App, store, path string) error {
	f, err := datafile.OpenStore(a, []string{store}, "")
	if err != nil {
		return err
	}
	defer f.Close()
	to, err := datafile.OpenDumpOutput(a.Ctx, a, path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(to)
	return to.Finish(errors.Join(dump.WriteStore(w, a.Stderr, f, true), w.Flush()))
}
