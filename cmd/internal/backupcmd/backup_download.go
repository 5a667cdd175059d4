package backupcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Download writes a backup from one of several nodes to a file. All commands that take a backup
// use it.
type Download struct {
	remote.BackupCall
	Cfg   *config.Config
	Nodes []*config.Node // in order of preference
	// Timeout limits the total time in which the nodes must obtain all acknowledged writes. It also
	// limits each step of a connection.
	Timeout    time.Duration
	AllowStale bool // accept a possibly stale backup if no other can be taken
	Force      bool // replace the file whatever it holds

	to       *datafile.Output
	progress *term.ProgressMeter
}

// SavedBackup describes a backup that has been received completely.
type SavedBackup struct {
	node     string
	Instance core.Instance // 0 for the format of the OCaml Arakoon
	keys     uint64
	bytes    int64
	stale    bool
	etcd     bool // true for a store file that contains the etcd key space
	// These fields are not set for a store file.
	info     *archive.Info
	checksum archive.Checksum
}

// DownloadBackup writes a backup to path, which may be "-" for standard output. A regular file is
// replaced only by a complete backup.
func DownloadBackup(ctx context.Context, a *term.App, d *Download, path string) (saved *SavedBackup, err error) {
	if err := d.checkOverwrite(path); err != nil {
		return nil, err
	}
	if d.to, err = datafile.OpenOutput(ctx, a, path); err != nil {
		return nil, err
	}
	d.progress = a.NewProgress()
	saved, failures, err := d.fromAnyNode(ctx)
	d.progress.Clear()
	if err == nil {
		err = d.prepareReplacement(saved)
	}
	if err := d.to.Finish(err); err != nil {
		return nil, err
	}
	for _, failure := range failures {
		a.PrintWarnings([]string{term.ErrorText(failure)})
	}
	if saved.stale && !d.Stale {
		a.PrintWarnings([]string{fmt.Sprintf("the backup from %s may lack acknowledged writes after instance %d",
			saved.node, saved.Instance)})
	}
	return saved, nil
}

// fromAnyNode tries the nodes in order. It also returns the errors of the attempts that failed before
// one succeeded.
func (d *Download) fromAnyNode(ctx context.Context) (saved *SavedBackup, failures []error, err error) {
	type attempt struct {
		node    *config.Node
		stale   bool
		applied int64
	}
	var queue []attempt
	for _, n := range d.Nodes {
		queue = append(queue, attempt{node: n, stale: d.Stale})
	}
	for k := 0; k < len(queue); k++ {
		next := queue[k]
		saved, err := d.fromNode(ctx, next.node, next.stale)
		if d.to.Failure != nil {
			return nil, nil, d.to.Failure
		}
		if err == nil {
			return saved, failures, nil
		}
		if ctx.Err() != nil || errors.Is(err, client.ErrDenied) {
			return nil, nil, err
		}
		if restartErr := d.to.Restart(); restartErr != nil {
			return nil, nil, fmt.Errorf("%w; %w", err, restartErr)
		}
		failures = append(failures, err)
		if d.AllowStale && !next.stale && errors.Is(err, remote.ErrMayBeStale) {
			// Stale backups are the last resort, and the most recent state is tried first.
			queue = append(queue, attempt{node: next.node, stale: true, applied: d.appliedOn(ctx, next.node)})
			slices.SortStableFunc(queue[len(d.Nodes):], func(x, y attempt) int { return cmp.Compare(y.applied, x.applied) })
		}
	}
	return nil, nil, d.summarize(failures)
}

// appliedOn returns the last instance that a node has applied, or 0 if it does not respond.
func (d *Download) appliedOn(ctx context.Context, n *config.Node) int64 {
	r, err := remote.Dial(ctx, d.Cfg, n, d.Timeout)
	if err != nil {
		return 0
	}
	defer r.Close()
	applied, _ := r.Applied(ctx) // the request for the backup reports the error
	return applied
}

// summarize returns the error for a download in which every attempt has failed.
func (d *Download) summarize(failures []error) error {
	var texts []string
	for _, err := range failures {
		texts = append(texts, term.ErrorText(err))
	}
	reasons := strings.Join(texts, "; ")
	offersStale := !d.AllowStale && slices.ContainsFunc(failures, func(err error) bool {
		return errors.Is(err, remote.ErrMayBeStale)
	})
	switch {
	case offersStale:
		return term.ExitErrorf(term.ExitUnavailable, "no backup was written: %s. Next: run arakoon status, "+
			"or add --allow-stale to accept a backup that may lack recent writes", reasons)
	case len(failures) == 1:
		return failures[0]
	case !slices.ContainsFunc(failures, func(err error) bool { return term.ExitCode(err) != term.ExitDenied }):
		return failures[0] // a TLS error, which is the same for all nodes
	default:
		return term.ExitErrorf(term.ExitUnavailable, "no backup was written: %s. Next: run arakoon status", reasons)
	}
}

func (d *Download) fromNode(ctx context.Context, n *config.Node, stale bool) (*SavedBackup, error) {
	r, err := remote.DialAvailable(ctx, d.Cfg, n, d.Timeout)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	call := d.BackupCall
	call.Stale = stale
	call.HeaderLast = d.to.Path != "" // a pipe cannot be rewound
	call.Wait = max(d.Timeout/time.Duration(len(d.Nodes)), time.Millisecond)
	from, err := r.OpenBackup(ctx, call)
	if err != nil {
		return nil, err
	}
	from.OnWait = func() { d.progress.Printf("waiting for %s to prepare the backup", n.Name) }
	saved := &SavedBackup{node: n.Name, stale: stale}
	if d.StoreFile {
		err = d.receiveStoreFile(from, saved)
	} else {
		err = d.receiveFullBackup(from, saved)
	}
	saved.bytes = from.Done
	return saved, err
}

// receiveFullBackup checks the backup while it writes it.
func (d *Download) receiveFullBackup(from *remote.BackupReader, saved *SavedBackup) error {
	decoder, err := archive.NewDecoder("the backup from "+saved.node, io.TeeReader(from, d.to))
	for err == nil {
		d.progress.Printf("backing up %s: %d of %d entries, %s written",
			saved.node, decoder.Entries, decoder.Info.Entries, term.FormatSize(from.Done))
		err = decoder.CheckNext()
	}
	if err != io.EOF {
		return withoutReadingPrefix(err)
	}
	saved.info = &decoder.Info
	saved.checksum = decoder.Checksum()
	saved.Instance = decoder.Info.Instance
	saved.keys = decoder.Info.Keys
	return nil
}

// withoutReadingPrefix removes the name of the backup from an error of the connection, which already
// names the node.
func withoutReadingPrefix(err error) error { return cmp.Or(errors.Unwrap(err), err) }

func (d *Download) receiveStoreFile(from *remote.BackupReader, saved *SavedBackup) error {
	if from.HeaderLast {
		return d.receiveHeaderLast(from, saved)
	}
	in := bufio.NewReaderSize(from, tree.HeaderBytes)
	header, err := in.Peek(tree.HeaderBytes)
	if err != nil && err != io.EOF {
		return err
	}
	if err := checkStoreHeader(header, from, saved); err != nil {
		return err
	}
	return d.copyStoreFile(in, from, saved)
}

// receiveHeaderLast leaves a gap for the header, and moves the header there at the end.
func (d *Download) receiveHeaderLast(from *remote.BackupReader, saved *SavedBackup) error {
	header := make([]byte, kvstore.StreamHeaderBytes)
	if _, err := d.to.Write(header); err != nil {
		return err
	}
	if err := d.copyStoreFile(from, from, saved); err != nil {
		return err
	}
	if from.Done < kvstore.StreamHeaderBytes {
		return fmt.Errorf("%s sent an invalid store file of %d bytes", from.Remote.Label, from.Done)
	}
	if err := d.to.MoveToFront(header, from.Done); err != nil {
		return err
	}
	return checkStoreHeader(header, from, saved)
}

// checkStoreHeader verifies that the store file is valid and not empty, and describes it in saved.
func checkStoreHeader(header []byte, from *remote.BackupReader, saved *SavedBackup) error {
	h, err := tree.PeekHeader(header)
	saved.Instance = h.Applied
	saved.keys = h.Keys
	saved.etcd = h.TwoTrees
	switch {
	case errors.Is(err, tree.ErrOCaml):
	case err != nil:
		return fmt.Errorf("%s sent an invalid store file: %w", from.Remote.Label, err)
	case saved.Instance == 0:
		return fmt.Errorf("%s has an empty store, so it has no data to back up", from.Remote.Label)
	}
	return nil
}

// copyStoreFile writes the rest of in, which reads from the node, to the output.
func (d *Download) copyStoreFile(in io.Reader, from *remote.BackupReader, saved *SavedBackup) error {
	const step = 1 << 20
	for {
		d.progress.Bytes("backing up "+saved.node, from.Done, from.Total)
		if _, err := io.CopyN(d.to, in, step); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// checkOverwrite refuses to replace a file that is not a backup. The commands that write a store file
// have always replaced such files, and scripts rely on that.
func (d *Download) checkOverwrite(path string) error {
	info, err := os.Stat(path)
	if d.Force || d.StoreFile || path == "-" || err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return nil // datafile.OpenOutput reports the error
	}
	if _, isBackup := describeBackupFile(path); !isBackup {
		return term.UsageErrorf("%s exists and is not a backup; choose another name, or add --force to replace it", path)
	}
	return nil
}

// prepareReplacement returns an error if the new backup would replace a backup that may hold data
// which the new one lacks. That happens if a cluster was bootstrapped again or a stale backup is
// taken.
func (d *Download) prepareReplacement(saved *SavedBackup) error {
	path := d.to.Path
	if path == "" {
		return nil
	}
	if !d.StoreFile {
		// The backup contains token hashes, so it does not inherit the permissions of the old file.
		if err := d.to.File.Chmod(0o600); err != nil {
			return err
		}
	}
	old, isBackup := describeBackupFile(path)
	if d.Force || !isBackup {
		return nil
	}
	const next = "choose another name, or add --force to replace it"
	fresh, _ := describeBackupFile(d.to.File.Name())
	switch {
	case !old.Cluster.IsZero() && old.Cluster != fresh.Cluster:
		return term.UsageErrorf("%s is a backup of another cluster (cluster_incarnation %v, not %v); %s",
			path, old.Cluster, fresh.Cluster, next)
	case old.Instance > saved.Instance:
		return term.UsageErrorf("%s is more recent than the new backup (instance %d, not %d); %s",
			path, old.Instance, saved.Instance, next)
	}
	return nil
}

// describeBackupFile returns the cluster and the instance of a backup in either format. Both are zero
// for a backup whose beginning is damaged.
func describeBackupFile(path string) (contents offline.Store, isBackup bool) {
	switch format, _, _ := datafile.FormatOf(path); format { // an unreadable file is not known to be a backup
	case datafile.FormatStore:
		s, err := offline.DescribeStore(path)
		return s, err == nil && s.IsBackup
	case datafile.FormatBackup:
		source := &Source{SourceLocation: SourceLocation{Location: path}}
		if source.readFile() == nil && source.onlyBackup().Info != nil {
			info := source.onlyBackup().Info
			contents.Cluster = info.Genesis.Cluster
			contents.Instance = info.Instance
		}
		return contents, true
	default:
		return contents, false
	}
}

// printSavedBackup reports a backup that was written to path.
func printSavedBackup(a *term.App, saved *SavedBackup, path string) error {
	if a.IsJSON() {
		o := term.Object{"instance": saved.Instance, "keys": saved.keys}
		if saved.info != nil {
			o = backupInfoObject(saved.info)
			o["checksum"] = saved.checksum.String()
		}
		o["ok"] = true
		o["file"] = path
		o["node"] = saved.node
		o["bytes"] = saved.bytes
		o["stale"] = saved.stale
		return a.PrintJSON(o)
	}
	_, err := fmt.Fprintln(a.Stdout, saved.Describe(path))
	return err
}

// Describe returns the line that reports the backup, which was written to path.
func (s *SavedBackup) Describe(path string) string {
	if path == "-" {
		path = "standard output"
	}
	text := fmt.Sprintf("backed up %s to %s (%s)", s.node, path, term.FormatSize(s.bytes))
	switch {
	case s.info != nil:
		text += ": " + describeBackupInfo(s.info)
	case s.Instance != 0:
		text += fmt.Sprintf(": %s at instance %d", datafile.DescribeStoreKeys(s.keys, s.etcd), s.Instance)
	}
	if s.stale && s.info == nil {
		text += ", possibly stale"
	}
	return text
}
