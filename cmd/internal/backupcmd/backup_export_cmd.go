package backupcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func backupExportCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "export PREFIX",
		Short: "Write the keys with a prefix as they were at an earlier point",
		Long: `Write the keys with PREFIX, as they were at a point in the archive, as a dump that
"arakoon load" reads. The default is the latest point. The SOURCE may also be a
single backup file.

To roll back a whole prefix, run "load --prune" on the dump. To revert one mistake
and keep later writes, use "backup undo" instead.

The command does not contact the cluster. It restores a full backup into a temporary
store, which needs as much disk space as a node's store, and replays the log. If it
fails, the dump has no last line, and load rejects it.`,
		Example: `  arakoon backup export user/ --to-instance 1041 --file user.dump
  arakoon load --prune user.dump
  arakoon backup export /registry/ --etcd --to-time 2026-03-01T14:05:00Z > old.dump
  arakoon backup export colour --key --from /backup/ricky.backup`,
		Args: cobra.ExactArgs(1),
	}
	e := &prefixExport{a: a, flags: addReplayFlags(c)}
	point := AddPointFlags(c)
	c.Flags().BoolVar(&e.scope.Single, "key", false, "export only the key that equals PREFIX")
	c.Flags().StringVar(&e.file, "file", "-", "write the dump to this `file` instead of standard output")
	c.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if e.scope.Prefix, err = a.DecodeKey(args[0]); err != nil {
			return err
		}
		e.scope.Etcd = e.flags.etcd
		target, err := point.Target()
		if err != nil {
			return err
		}
		return e.run(cmd.Context(), target)
	}
	return c
}

// prefixExport is one run of "backup export".
type prefixExport struct {
	a     *term.App
	flags *replayFlags
	scope dump.Scope
	file  string

	at           archive.Point
	timeline     int // 0 for a store file
	keys         int
	leased       int  // number of exported keys that have a lease
	inOtherSpace bool // whether the other key space has selected keys
}

func (e *prefixExport) run(ctx context.Context, target archive.Target) error {
	source, err := OpenSource(ctx, e.a, e.flags.from)
	if err != nil {
		return err
	}
	defer source.Close()
	if source.Etcd != nil {
		return datafile.EtcdSnapshotRefusal(source.Location)
	}
	out, err := datafile.OpenDumpOutput(ctx, e.a, e.file)
	if err != nil {
		return err
	}
	if source.Catalog == nil {
		err = e.fromStoreFile(ctx, source.Location, target, out)
	} else {
		err = e.fromCatalog(ctx, source.Catalog, target, out)
	}
	if err := out.Finish(err); err != nil {
		return err
	}
	return e.report()
}

func (e *prefixExport) fromCatalog(ctx context.Context, catalog *archive.Catalog, target archive.Target, out io.Writer) (err error) {
	route, err := catalog.Locate(target)
	if err != nil {
		return explainEmpty(err)
	}
	s, err := newScratch(ctx, e.a, e.flags.tempDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.remove()) }()
	store, err := s.Open(route)
	if err != nil {
		return s.explain(err)
	}
	s.progress.Clear()
	e.timeline = route.Timeline.Number
	e.a.PrintWarnings(route.Warnings)
	if route.Base.Info.Stale {
		fmt.Fprintln(e.a.Stderr, "warning: the backup was taken with --allow-stale, "+
			"so it may lack updates that were acknowledged before it was taken")
	}
	return errors.Join(e.write(ctx, store, out), store.Close())
}

// fromStoreFile exports from a backup that "backup create --store-file" has written. It needs no replay.
func (e *prefixExport) fromStoreFile(ctx context.Context, path string, target archive.Target, out io.Writer) error {
	if target != (archive.Target{}) {
		return term.UsageErrorf("%s holds only one state: omit --to-time, --to-instance and --history", path)
	}
	f, err := datafile.OpenStore(e.a, []string{path}, "")
	if err != nil {
		return err
	}
	defer f.Close()
	store, err := kvstore.OpenReadOnly(kvstore.Options{Disk: f.Disk, Path: f.Name}, false)
	if err == nil {
		err = errors.Join(e.write(ctx, store, out), store.Close())
	}
	return datafile.StoreError(err)
}

// write writes the dump. The trailer is written only after all keys.
func (e *prefixExport) write(ctx context.Context, store *kvstore.Store, out io.Writer) error {
	e.at = archive.Point{Instance: store.Applied(), Clock: store.LogState().Clock}
	view := store.View().(*kvstore.View)
	defer view.Release()
	keys := kvstore.Selection{Key: e.scope.Prefix, Prefix: !e.scope.Single}
	// This only serves a hint, so an error does not matter.
	_ = view.EachSelected(keys, !e.scope.Etcd, func(mvcc.Entry) bool {
		e.inOtherSpace = true
		return false
	})
	w := bufio.NewWriter(out)
	d, err := dump.NewPrefixWriter(e.a, w, e.scope)
	if err != nil {
		return err
	}
	var failed error
	err = view.EachSelected(keys, e.scope.Etcd, func(entry mvcc.Entry) bool {
		failed = cmp.Or(e.writeEntry(d, entry), ctx.Err())
		return failed == nil
	})
	if err := cmp.Or(failed, err); err != nil {
		return err
	}
	return cmp.Or(d.End(""), w.Flush())
}

func (e *prefixExport) writeEntry(d *dump.Writer, entry mvcc.Entry) error {
	e.keys++
	if entry.Lease != 0 {
		e.leased++
	}
	if e.scope.Etcd {
		return d.EtcdEntry(entry)
	}
	return d.Entry([]byte(entry.Key), entry.Value)
}

// report describes the dump. If the dump went to standard output, a.Stdout is standard error.
func (e *prefixExport) report() error {
	a := e.a
	if e.keys == 0 {
		fmt.Fprintf(a.Stderr, "warning: the dump is empty: there were no %v at %v\n", e.scope, e.at)
	}
	if e.leased > 0 {
		fmt.Fprintf(a.Stderr, "warning: %d of the keys had a lease, and load does not store such keys\n", e.leased)
	}
	if e.inOtherSpace {
		space, advice := term.OtherKeySpace(e.flags.etcd)
		fmt.Fprintf(a.Stderr, "note: the %s key space had matching keys. To export them, %s\n", space, advice)
	}
	if a.IsJSON() {
		o := pointFields(e.at)
		o["history"] = e.timeline
		o["keys"] = e.keys
		o["leased_keys"] = e.leased
		o["matches_in_other_key_space"] = e.inOtherSpace
		return a.PrintJSON(o)
	}
	_, err := fmt.Fprintf(a.Stdout, "exported %d %v as of %v\n", e.keys, e.scope, e.at)
	return err
}
