package cli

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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// backupDownload writes a backup from one of several nodes to a file. All commands that take a backup
// use it.
type backupDownload struct {
	backupCall
	cfg   *config.Config
	nodes []*config.Node // in order of preference
	// timeout limits the total time in which the nodes must obtain all acknowledged writes. It also
	// limits each step of a connection.
	timeout    time.Duration
	allowStale bool // accept a possibly stale backup if no other can be taken
	force      bool // replace the file whatever it holds

	to       *outputFile
	progress *progressMeter
}

// savedBackup describes a backup that has been received completely.
type savedBackup struct {
	node     string
	instance core.Instance // 0 for the format of the OCaml Arakoon
	keys     uint64
	bytes    int64
	stale    bool
	etcd     bool // true for a store file that contains the etcd key space
	// These fields are not set for a store file.
	info     *archive.Info
	checksum archive.Checksum
}

// downloadBackup writes a backup to path, which may be "-" for standard output. A regular file is
// replaced only by a complete backup.
func (a *app) downloadBackup(ctx context.Context, d *backupDownload, path string) (saved *savedBackup, err error) {
	if err := d.checkOverwrite(path); err != nil {
		return nil, err
	}
	if d.to, err = a.openOutputFile(ctx, path); err != nil {
		return nil, err
	}
	d.progress = a.newProgress()
	saved, failures, err := d.fromAnyNode(ctx)
	d.progress.clear()
	if err == nil {
		err = d.prepareReplacement(saved)
	}
	if err := d.to.finish(err); err != nil {
		return nil, err
	}
	for _, failure := range failures {
		a.printWarnings([]string{errorText(failure)})
	}
	if saved.stale && !d.stale {
		a.printWarnings([]string{fmt.Sprintf("the backup from %s may lack acknowledged writes after instance %d", saved.node, saved.instance)})
	}
	return saved, nil
}

// fromAnyNode tries the nodes in order. It also returns the errors of the attempts that failed before
// one succeeded.
func (d *backupDownload) fromAnyNode(ctx context.Context) (saved *savedBackup, failures []error, err error) {
	type attempt struct {
		node    *config.Node
		stale   bool
		applied int64
	}
	var queue []attempt
	for _, n := range d.nodes {
		queue = append(queue, attempt{node: n, stale: d.stale})
	}
	for k := 0; k < len(queue); k++ {
		next := queue[k]
		saved, err := d.fromNode(ctx, next.node, next.stale)
		if d.to.failure != nil {
			return nil, nil, d.to.failure
		}
		if err == nil {
			return saved, failures, nil
		}
		if ctx.Err() != nil || errors.Is(err, client.ErrDenied) {
			return nil, nil, err
		}
		if restartErr := d.to.restart(); restartErr != nil {
			return nil, nil, fmt.Errorf("%w; %w", err, restartErr)
		}
		failures = append(failures, err)
		if d.allowStale && !next.stale && errors.Is(err, errMayBeStale) {
			// Stale backups are the last resort, and the most recent state is tried first.
			queue = append(queue, attempt{node: next.node, stale: true, applied: d.appliedOn(ctx, next.node)})
			slices.SortStableFunc(queue[len(d.nodes):], func(x, y attempt) int { return cmp.Compare(y.applied, x.applied) })
		}
	}
	return nil, nil, d.summarize(failures)
}

// appliedOn returns the last instance that a node has applied, or 0 if it does not respond.
func (d *backupDownload) appliedOn(ctx context.Context, n *config.Node) int64 {
	r, err := dialRemote(ctx, d.cfg, n, d.timeout)
	if err != nil {
		return 0
	}
	defer r.close()
	applied, _ := r.applied(ctx) // the request for the backup reports the error
	return applied
}

// summarize returns the error for a download in which every attempt has failed.
func (d *backupDownload) summarize(failures []error) error {
	var texts []string
	for _, err := range failures {
		texts = append(texts, errorText(err))
	}
	reasons := strings.Join(texts, "; ")
	offersStale := !d.allowStale && slices.ContainsFunc(failures, func(err error) bool { return errors.Is(err, errMayBeStale) })
	switch {
	case offersStale:
		return exitErrorf(exitUnavailable, "no backup was written: %s. Next: run arakoon status, or add --allow-stale to accept a backup that may lack recent writes", reasons)
	case len(failures) == 1:
		return failures[0]
	case !slices.ContainsFunc(failures, func(err error) bool { return exitCode(err) != exitDenied }):
		return failures[0] // a TLS error, which is the same for all nodes
	default:
		return exitErrorf(exitUnavailable, "no backup was written: %s. Next: run arakoon status", reasons)
	}
}

func (d *backupDownload) fromNode(ctx context.Context, n *config.Node, stale bool) (*savedBackup, error) {
	r, err := dialAvailable(ctx, d.cfg, n, d.timeout)
	if err != nil {
		return nil, err
	}
	defer r.close()
	call := d.backupCall
	call.stale = stale
	call.headerLast = d.to.path != "" // a pipe cannot be rewound
	call.wait = max(d.timeout/time.Duration(len(d.nodes)), time.Millisecond)
	from, err := r.openBackup(ctx, call)
	if err != nil {
		return nil, err
	}
	from.onWait = func() { d.progress.printf("waiting for %s to prepare the backup", n.Name) }
	saved := &savedBackup{node: n.Name, stale: stale}
	if d.storeFile {
		err = d.receiveStoreFile(from, saved)
	} else {
		err = d.receiveFullBackup(from, saved)
	}
	saved.bytes = from.done
	return saved, err
}

// receiveFullBackup checks the backup while it writes it.
func (d *backupDownload) receiveFullBackup(from *backupReader, saved *savedBackup) error {
	decoder, err := archive.NewDecoder("the backup from "+saved.node, io.TeeReader(from, d.to))
	for err == nil {
		d.progress.printf("backing up %s: %d of %d entries, %s written", saved.node, decoder.Entries, decoder.Info.Entries, size(from.done))
		err = decoder.CheckNext()
	}
	if err != io.EOF {
		return withoutReadingPrefix(err)
	}
	saved.info = &decoder.Info
	saved.checksum = decoder.Checksum()
	saved.instance = decoder.Info.Instance
	saved.keys = decoder.Info.Keys
	return nil
}

// withoutReadingPrefix removes the name of the backup from an error of the connection, which already
// names the node.
func withoutReadingPrefix(err error) error { return cmp.Or(errors.Unwrap(err), err) }

func (d *backupDownload) receiveStoreFile(from *backupReader, saved *savedBackup) error {
	if from.headerLast {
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
func (d *backupDownload) receiveHeaderLast(from *backupReader, saved *savedBackup) error {
	header := make([]byte, kvstore.StreamHeaderBytes)
	if _, err := d.to.Write(header); err != nil {
		return err
	}
	if err := d.copyStoreFile(from, from, saved); err != nil {
		return err
	}
	if from.done < kvstore.StreamHeaderBytes {
		return fmt.Errorf("%s sent an invalid store file of %d bytes", from.remote.label, from.done)
	}
	if err := d.to.moveToFront(header, from.done); err != nil {
		return err
	}
	return checkStoreHeader(header, from, saved)
}

// checkStoreHeader verifies that the store file is valid and not empty, and describes it in saved.
func checkStoreHeader(header []byte, from *backupReader, saved *savedBackup) error {
	h, err := tree.PeekHeader(header)
	saved.instance = h.Applied
	saved.keys = h.Keys
	saved.etcd = h.TwoTrees
	switch {
	case errors.Is(err, tree.ErrOCaml):
	case err != nil:
		return fmt.Errorf("%s sent an invalid store file: %w", from.remote.label, err)
	case saved.instance == 0:
		return fmt.Errorf("%s has an empty store, so it has no data to back up", from.remote.label)
	}
	return nil
}

// copyStoreFile writes the rest of in, which reads from the node, to the output.
func (d *backupDownload) copyStoreFile(in io.Reader, from *backupReader, saved *savedBackup) error {
	const step = 1 << 20
	for {
		d.progress.bytes("backing up "+saved.node, from.done, from.total)
		if _, err := io.CopyN(d.to, in, step); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// checkOverwrite refuses to replace a file that is not a backup. The commands that write a store file
// have always replaced such files, and scripts rely on that.
func (d *backupDownload) checkOverwrite(path string) error {
	info, err := os.Stat(path)
	if d.force || d.storeFile || path == "-" || err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return nil // openOutputFile reports the error
	}
	if _, isBackup := describeBackupFile(path); !isBackup {
		return &usageError{fmt.Sprintf("%s exists and is not a backup; choose another name, or add --force to replace it", path)}
	}
	return nil
}

// prepareReplacement returns an error if the new backup would replace a backup that may hold data
// which the new one lacks. That happens if a cluster was bootstrapped again or a stale backup is
// taken.
func (d *backupDownload) prepareReplacement(saved *savedBackup) error {
	path := d.to.path
	if path == "" {
		return nil
	}
	if !d.storeFile {
		// The backup contains token hashes, so it does not inherit the permissions of the old file.
		if err := d.to.file.Chmod(0o600); err != nil {
			return err
		}
	}
	old, isBackup := describeBackupFile(path)
	if d.force || !isBackup {
		return nil
	}
	const next = "choose another name, or add --force to replace it"
	fresh, _ := describeBackupFile(d.to.file.Name())
	switch {
	case !old.Cluster.IsZero() && old.Cluster != fresh.Cluster:
		return &usageError{fmt.Sprintf("%s is a backup of another cluster (cluster_incarnation %v, not %v); %s", path, old.Cluster, fresh.Cluster, next)}
	case old.Instance > saved.instance:
		return &usageError{fmt.Sprintf("%s is more recent than the new backup (instance %d, not %d); %s", path, old.Instance, saved.instance, next)}
	}
	return nil
}

// describeBackupFile returns the cluster and the instance of a backup in either format. Both are zero
// for a backup whose beginning is damaged.
func describeBackupFile(path string) (contents offline.Store, isBackup bool) {
	switch format, _, _ := fileFormatOf(path); format { // an unreadable file is not known to be a backup
	case formatStore:
		s, err := offline.DescribeStore(path)
		return s, err == nil && s.IsBackup
	case formatBackup:
		source := &openedSource{backupSource: backupSource{location: path}}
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
func (a *app) printSavedBackup(saved *savedBackup, path string) error {
	if a.isJSON() {
		o := object{"instance": saved.instance, "keys": saved.keys}
		if saved.info != nil {
			o = backupInfoObject(saved.info)
			o["checksum"] = saved.checksum.String()
		}
		o["ok"] = true
		o["file"] = path
		o["node"] = saved.node
		o["bytes"] = saved.bytes
		o["stale"] = saved.stale
		return a.json(o)
	}
	_, err := fmt.Fprintln(a.stdout, saved.describe(path))
	return err
}

func (s *savedBackup) describe(path string) string {
	if path == "-" {
		path = "standard output"
	}
	text := fmt.Sprintf("backed up %s to %s (%s)", s.node, path, size(s.bytes))
	switch {
	case s.info != nil:
		text += ": " + describeBackupInfo(s.info)
	case s.instance != 0:
		text += fmt.Sprintf(": %s at instance %d", describeStoreKeys(s.keys, s.etcd), s.instance)
	}
	if s.stale && s.info == nil {
		text += ", possibly stale"
	}
	return text
}
