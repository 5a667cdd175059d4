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

// Arakoon's codes of --inject-as-head.
const (
	exitOldHead = 3 // the present head.db can't be read
	exitNewHead = 4 // the new one can't
)

// injectEnd ends --inject-as-head.
func (a *app) injectEnd(err error) int {
	var r *refusal
	if errors.As(err, &r) && (r.code == exitOldHead || r.code == exitNewHead) {
		fmt.Fprintln(a.stderr, r)
		return r.code
	}
	return a.arakoonEnd(err)
}

// injectAsHead makes a file a node's head.db. The node shortens its log by a checkpoint of its own, so
// nothing that it serves or votes for rests on that file.
func (a *app) injectAsHead(call *arakoonInvocation) error {
	_, n, err := loadNode(call.config, call.args[1])
	if err != nil {
		return err
	}
	file, head := call.args[0], filepath.Join(n.HeadDir, realnet.HeadFile)
	next, err := offline.CheckStore(file)
	if err != nil {
		return refusef(exitNewHead, "the new head can't be read: %w", err)
	}
	if !n.Witness {
		if err := checkImprovement(head, next, call.force); err != nil {
			return err
		}
	}
	if err := a.collapseUpTo(call, n, next.Instance); err != nil {
		fmt.Fprintf(a.stderr, "warning: the log is not shortened: %v\n", err)
	}
	if own, err := offline.DescribeStore(head); err == nil && !own.Cluster.IsZero() && own.Cluster != next.Cluster {
		return fmt.Errorf("%s is of cluster_incarnation %v, and node %s of %v", file, next.Cluster, n.Name, own.Cluster)
	}
	if n.Witness {
		fmt.Fprintf(a.stdout, "# %s stays: it is the witness's own store, and up to date\n", head)
		return nil
	}
	return a.putInPlace(file, head, call.inPlace)
}

// checkImprovement refuses a new head that is not newer than the present one, if there is one.
func checkImprovement(head string, next offline.Store, force bool) error {
	switch old, err := offline.CheckStore(head); {
	case errors.Is(err, disk.ErrNotExist), errors.Is(err, os.ErrNotExist), err != nil && force:
		return nil
	case err != nil:
		return refusef(exitOldHead, "the present head can't be read: %w; --force replaces it", err)
	case next.Instance <= old.Instance:
		return fmt.Errorf("Failure(\"new head is not an improvement\"): it has instance %d, the present one %d", next.Instance, old.Instance)
	default:
		return nil
	}
}

// collapseUpTo has the node remove the files of its log before the one with instance i.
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

// putInPlace replaces head by file at once, and durably.
func (a *app) putInPlace(file, head string, rename bool) error {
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
	defer func() { _ = from.Close() }() // it was only read
	to, err := a.openTarget(a.ctx, head)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return to.finish(err)
}

// inspectTries is how often --inspect-cluster saves the stores, to get all at one instance.
const inspectTries = 3

// inspectCluster saves and dumps the store of every node with data, and prints how to compare them.
func (a *app) inspectCluster(call *arakoonInvocation) error {
	cfg, _, err := config.Load(call.config)
	if err != nil {
		return err
	}
	nodes := slices.DeleteFunc(cfg.Nodes, func(n config.Node) bool { return n.Witness })
	instances := make([]core.Instance, len(nodes))
	dumps := make([]string, len(nodes))
	for try := 0; try == 0 || try < inspectTries && slices.Min(instances) != slices.Max(instances); try++ {
		for k, n := range nodes {
			dumps[k] = filepath.Join(cfg.ClusterID, n.Name, "store.dump")
			if instances[k], err = a.saveAndDump(call, n.Name, dumps[k]); err != nil {
				return err
			}
		}
	}
	if slices.Min(instances) != slices.Max(instances) {
		fmt.Fprintf(a.stderr, "warning: the stores are of instances %v, since clients write or a node lags, so they may differ; arakoon status compares digests under load\n", instances)
	}
	for _, dump := range dumps[1:] {
		fmt.Fprintf(a.stdout, "diff %s %s\n", dumps[0], dump)
	}
	return nil
}

// saveAndDump saves a node's store beside the file dump, and prints it there.
func (a *app) saveAndDump(call *arakoonInvocation, name, dump string) (core.Instance, error) {
	store := filepath.Join(filepath.Dir(dump), name+".db")
	if err := os.MkdirAll(filepath.Dir(dump), 0o700); err != nil {
		return 0, err
	}
	r, err := a.dialNode(call, name)
	if err != nil {
		return 0, err
	}
	defer r.close()
	if err := a.backup(a.ctx, r, store, true, func(int64, int64) {}); err != nil {
		return 0, err
	}
	saved, err := offline.DescribeStore(store)
	return saved.Instance, errors.Join(err, a.dumpToFile(store, dump))
}

func (a *app) dumpToFile(store, dump string) error {
	f, err := a.openStore([]string{store}, "")
	if err != nil {
		return err
	}
	defer f.Close()
	to, err := a.openTarget(a.ctx, dump)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(to)
	return to.finish(errors.Join(dumpAsArakoon(w, a.stderr, f, true), w.Flush()))
}
