package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
)

func (a *app) backupCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "backup COMMAND",
		Short: "Create, list and verify backups",
		Long: `Create, list and verify backups. A SOURCE is a backup file, or the directory or
s3:// URL of an archive that continuous backup has written. The default is the
backup_destination in the configuration file.`,
		Example: `  arakoon backup create /backup/ricky.backup
  arakoon backup list
  arakoon backup verify /backup/ricky.backup`,
	}
	c.AddCommand(a.backupInitCommand())
	c.AddCommand(a.backupChangesCommand(), a.backupExportCommand())
	c.AddCommand(a.backupCreateCommand(), a.backupListCommand(), a.backupVerifyCommand())
	return c
}

// backupSource is the SOURCE of a command that reads backups.
type backupSource struct {
	location string // path or s3:// URL
	isFile   bool   // true for a single backup file, false for an archive
	// config is the configuration from which location was taken, or nil if SOURCE was given.
	config *config.Config
}

// resolveSource checks the SOURCE argument of a command. If location is empty, the source is the
// configured backup_destination.
func (a *app) resolveSource(location string) (backupSource, error) {
	var cfg *config.Config
	if location == "" {
		var err error
		if cfg, err = a.configWithDestination(); err != nil {
			return backupSource{}, err
		}
		location = cfg.BackupDestination
	}
	if strings.Contains(location, "://") {
		return backupSource{location: location, config: cfg}, nil
	}
	info, err := os.Stat(location)
	switch {
	case location == "-" || err == nil && !info.IsDir() && !info.Mode().IsRegular():
		return backupSource{}, &usageError{"a backup cannot be read from a pipe or a device: write it to a file first"}
	case errors.Is(err, os.ErrNotExist):
		return backupSource{}, fmt.Errorf("%s does not exist. Next: check the path, and that its file system is mounted", location)
	case err != nil:
		return backupSource{}, err
	}
	return backupSource{location: location, isFile: !info.IsDir(), config: cfg}, nil
}

// openedSource is a backupSource whose catalog has been read.
type openedSource struct {
	backupSource
	// Catalog describes an archive, or a single backup as if it were an archive. It is nil if the
	// source is a store file, as written by "arakoon node backup", or an etcd snapshot.
	Catalog *archive.Catalog
	Bucket  archive.Bucket // nil for a file
	etcd    *etcdSnapshot  // nil unless the source is an etcd snapshot
	// close releases the file or the connections to the storage.
	close func()
}

// openSource resolves the SOURCE argument of a command and reads its catalog. The caller must call
// close. Cancelling ctx interrupts the reads from an archive that are in progress.
func (a *app) openSource(ctx context.Context, location string) (*openedSource, error) {
	source, err := a.resolveSource(location)
	if err != nil {
		return nil, err
	}
	s := &openedSource{backupSource: source, close: func() {}}
	if s.isFile {
		return s, s.readFile()
	}
	b, err := bucket.Open(s.location)
	if err != nil {
		return nil, &usageError{err.Error()}
	}
	stop := context.AfterFunc(ctx, b.Interrupt)
	s.Bucket = b
	s.close = func() {
		stop()
		b.Close()
	}
	if s.Catalog, err = archive.ReadCatalog(b); err != nil {
		s.close()
		return nil, fmt.Errorf("cannot read the archive %s: %w", s.location, cmp.Or(ctx.Err(), err))
	}
	if mismatch := s.ownerMismatch(); mismatch != "" {
		a.printWarnings([]string{mismatch})
	}
	return s, nil
}

// ownerMismatch describes a configured destination whose newest history was written neither by the
// configured cluster nor by a successor. It returns "" for any other source.
func (s *openedSource) ownerMismatch() string {
	if s.config == nil || s.Catalog == nil {
		return ""
	}
	var owner *core.Genesis
	for _, h := range s.Catalog.Histories {
		owner = cmp.Or(h.Genesis(), owner)
	}
	if owner == nil {
		return ""
	}
	const format = "the archive %s belongs to %s %v, but %s specifies %s. Next: check backup_destination, and run arakoon status"
	if owner.ClusterID != s.config.ClusterID {
		return fmt.Sprintf(format, s.location, "cluster_id", owner.ClusterID, s.config.File, s.config.ClusterID)
	}
	pinned := s.config.ClusterIncarnation
	isPinned := func(a core.Ancestor) bool { return a.Cluster.String() == pinned }
	if pinned != "" && pinned != owner.Cluster.String() && !slices.ContainsFunc(owner.Ancestors, isPinned) {
		return fmt.Sprintf(format, s.location, "cluster_incarnation", owner.Cluster, s.config.File, pinned)
	}
	return ""
}

func (s *openedSource) readFile() error {
	format, size, err := fileFormatOf(s.location)
	if err != nil || format == formatStore {
		return err
	}
	if format == formatEtcd {
		if s.etcd, err = openEtcdSnapshot(s.location); err == nil {
			s.close = s.etcd.close
		}
		return err
	}
	s.Catalog, err = archive.SingleBackup(archive.Object{Name: s.location, Size: size}, func() (io.ReadCloser, error) { return os.Open(s.location) })
	return err
}

// fileFormat classifies a file by its first bytes.
type fileFormat uint8

const (
	formatOther       fileFormat = iota
	formatBackup                 // written by "arakoon backup create"
	formatStore                  // a store file, which may be a backup by "arakoon node backup"
	formatEtcd                   // a bbolt database, which may be a snapshot by "etcdctl snapshot save"
	formatArchivePart            // an object of an archive other than a full backup
)

// fileFormatOf returns the format and the size of a regular file.
func fileFormatOf(path string) (format fileFormat, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return formatOther, 0, err
	}
	defer func() { _ = f.Close() }() // opened read-only
	info, err := f.Stat()
	if err != nil {
		return formatOther, 0, err
	}
	var begin [etcdsnapshot.MagicSize]byte
	n, err := f.ReadAt(begin[:], 0)
	switch {
	case err != nil && err != io.EOF:
		return formatOther, 0, err
	case archive.IsBackup(begin[:n]):
		return formatBackup, info.Size(), nil
	case archive.IsObject(begin[:n]):
		return formatArchivePart, info.Size(), nil
	case tree.HasMagic(begin[:n]):
		return formatStore, info.Size(), nil
	case etcdsnapshot.HasMagic(begin[:n]):
		return formatEtcd, info.Size(), nil
	default:
		return formatOther, info.Size(), nil
	}
}

// configWithDestination returns the configuration, or an error if it has no backup_destination.
func (a *app) configWithDestination() (*config.Config, error) {
	if cmp.Or(a.flags.config, configfile.ForClient()) != "" {
		cfg, err := a.findCluster()
		if err != nil {
			return nil, err
		}
		if cfg.BackupDestination != "" {
			return cfg, nil
		}
	}
	return nil, &usageError{"no backup specified: pass a backup file, a directory or an s3:// URL, or set backup_destination in the configuration file"}
}

// optionalArgument returns the only argument of a command, or "" if there is none.
func optionalArgument(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

// pointFlags holds the flags that choose a point in a cluster's history.
type pointFlags struct {
	command    *cobra.Command
	toTime     string
	toInstance uint64
	history    int
}

// addPointFlags adds --to-time, --to-instance and --history to c.
func addPointFlags(c *cobra.Command) *pointFlags {
	p := &pointFlags{command: c}
	c.Flags().StringVar(&p.toTime, "to-time", "", "use the state at this time (RFC 3339, such as 2026-03-01T14:05:00Z) instead of the latest")
	c.Flags().Uint64Var(&p.toInstance, "to-instance", 0, "use the state after this instance (log index) instead of the latest")
	c.Flags().IntVar(&p.history, "history", 0, "use this history of the archive (see arakoon backup list) instead of the newest that has the point")
	return p
}

// target returns the chosen point. A flag with an empty or zero value is an error, so that an unset
// shell variable does not select the latest state.
func (p *pointFlags) target() (archive.Target, error) {
	given := p.command.Flags().Changed
	t := archive.Target{Instance: core.Instance(p.toInstance), History: p.history}
	switch {
	case given("to-time") && given("to-instance"):
		return t, &usageError{"--to-time and --to-instance cannot be used together"}
	case given("to-instance") && p.toInstance == 0:
		return t, &usageError{"--to-instance 0: the first instance is 1"}
	case given("history") && p.history < 1:
		return t, &usageError{fmt.Sprintf("--history %d: the first history is 1", p.history)}
	case given("to-time"):
		at, err := parseTimeFlag("--to-time", p.toTime)
		t.Time = core.WallTimeOf(at)
		return t, err
	}
	return t, nil
}

// parseTimeFlag parses the value of a flag that holds a time in RFC 3339 format.
func parseTimeFlag(flag, value string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, value)
	if err != nil {
		return time.Time{}, &usageError{fmt.Sprintf("%s %q: expected a time with a zone in RFC 3339 format, such as 2026-03-01T14:05:00Z or 2026-03-01T15:05:00+01:00", flag, value)}
	}
	if t.UnixMicro() <= 0 {
		return time.Time{}, &usageError{fmt.Sprintf("%s %s: the time must be after 1970-01-01T00:00:00Z", flag, value)}
	}
	return t, nil
}
