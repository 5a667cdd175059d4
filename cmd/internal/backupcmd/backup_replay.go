package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// replayFlags holds the flags of the commands that replay an archive.
type replayFlags struct {
	etcd    bool
	from    string
	tempDir string
}

func addReplayFlags(c *cobra.Command) *replayFlags {
	f := &replayFlags{}
	c.Flags().BoolVar(&f.etcd, "etcd", false, term.EtcdFlagUsage)
	c.Flags().StringVar(&f.from, "from", "", "read from this `SOURCE` instead of the configured backup_destination")
	c.Flags().StringVar(&f.tempDir, "temp-dir", "", "build the temporary store in this `directory` (default $TMPDIR or /tmp)")
	return f
}

// openArchive is like OpenSource for a command that needs the log of changes.
func openArchive(ctx context.Context, a *term.App, location string) (*Source, error) {
	source, err := OpenSource(ctx, a, location)
	if err != nil || !source.IsFile {
		return source, err
	}
	source.Close()
	if source.Etcd != nil {
		return nil, datafile.EtcdSnapshotRefusal(source.Location)
	}
	return nil, term.UsageErrorf("%s is a single backup, which holds no log of changes: "+
		"pass the directory or URL of an archive, or read the keys with backup export", source.Location)
}

const (
	scratchFile = "replay.db"
	// scratchMemtables divides the memory that a node would use for its memtable.
	scratchMemtables = 4
	tempDirAdvice    = "Next: choose a directory with more free space with --temp-dir"
)

// scratch replays an archive into a store in a private temporary directory.
type scratch struct {
	ctx      context.Context
	store    kvstore.Options
	dir      string
	progress *term.ProgressMeter
	sigpipe  chan os.Signal
}

// newScratch creates the temporary directory. The caller must call remove.
func newScratch(ctx context.Context, a *term.App, parent string) (*scratch, error) {
	dir, err := os.MkdirTemp(parent, "arakoon-replay-")
	if err != nil {
		return nil, fmt.Errorf("cannot create the temporary store (see --temp-dir): %w", err)
	}
	if err := safepath.CheckForRoot(dir); err != nil && parent != "" {
		return nil, errors.Join(fmt.Errorf("--temp-dir: %w", err), os.Remove(dir))
	}
	d, err := osdisk.New(dir)
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	s := &scratch{ctx: ctx, dir: dir, progress: a.NewProgress(), sigpipe: make(chan os.Signal, 1)}
	s.store = kvstore.Options{Disk: d, Path: scratchFile, Functions: a.Functions,
		Cache: tree.NewCache(datafile.RecoveryCacheBytes), MemtablesPerPoint: scratchMemtables, ChangeFeedBytes: 1}
	// By default, a closed pipe would kill the process and leave a copy of all data behind.
	signal.Notify(s.sigpipe, syscall.SIGPIPE)
	return s, nil
}

// remove deletes the temporary directory.
func (s *scratch) remove() error {
	s.progress.Clear()
	defer signal.Stop(s.sigpipe)
	return os.RemoveAll(s.dir)
}

// Open implements changelist.Replayer. It replaces the previous store, which must be closed.
func (s *scratch) Open(route *archive.Route) (*kvstore.Store, error) {
	if err := s.store.Disk.Remove(scratchFile); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, err
	}
	free, err := s.store.Disk.Free()
	if err != nil {
		return nil, err
	}
	// The growth of the store during the replay is not known in advance.
	if need := route.Base.Info.Bytes + route.Base.Info.Bytes/8; uint64(need) > free {
		return nil, fmt.Errorf("the temporary store needs about %s, but only %s are free in %s. %s",
			term.FormatSize(need), term.FormatSize(int64(free)), s.dir, tempDirAdvice)
	}
	loading := func(bytes int64) error {
		s.progress.Bytes("reading "+route.Base.Name, bytes, route.Base.Size)
		return s.ctx.Err()
	}
	return route.Open(archive.Replay{Store: s.store, Owner: core.Incarnation{1}, Loading: loading, Applied: s.Applied})
}

// Applied implements changelist.Replayer.
func (s *scratch) Applied(store *kvstore.Store) error {
	s.progress.Printf("replaying the log: instance %d at %v", store.Applied(), store.LogState().Clock.Time)
	return s.ctx.Err()
}

// explain adds the next step to an error of a replay.
func (s *scratch) explain(err error) error {
	if errors.Is(err, disk.ErrFull) {
		return fmt.Errorf("the temporary store has outgrown the free space in %s. %s", s.dir, tempDirAdvice)
	}
	return explainEmpty(err)
}

// explainEmpty adds the next step to archive.ErrEmpty.
func explainEmpty(err error) error {
	if errors.Is(err, archive.ErrEmpty) {
		return fmt.Errorf("%w. Next: check the source with arakoon backup list", err)
	}
	return err
}
