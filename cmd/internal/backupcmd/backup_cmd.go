package backupcmd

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

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// BackupCommand returns the command "arakoon backup".
func BackupCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "backup COMMAND",
		Short: "Create, list and verify backups, and undo mistakes",
		Long: `Create, list and verify backups. A SOURCE is a backup file, or the directory or
s3:// URL of an archive that continuous backup has written. The default is the
backup_destination in the configuration file. With --endpoints, it is that of the master.`,
		Example: `  arakoon backup create /backup/ricky.backup
  arakoon backup list
  arakoon backup verify /backup/ricky.backup`,
	}
	c.AddCommand(backupInitCommand(a))
	c.AddCommand(backupChangesCommand(a), backupUndoCommand(a), backupExportCommand(a))
	c.AddCommand(backupCreateCommand(a), backupListCommand(a), backupVerifyCommand(a))
	return c
}

// SourceLocation is the SOURCE of a command that reads backups.
type SourceLocation struct {
	Location string // path or s3:// URL
	IsFile   bool   // true for a single backup file, false for an archive
	// config is the configuration from which Location was taken, or nil if SOURCE was given.
	config *config.Config
}

// resolveSource checks the SOURCE argument of a command. If location is empty, the source is the
// configured backup_destination.
func resolveSource(ctx context.Context, a *term.App, location string) (SourceLocation, error) {
	var cfg *config.Config
	if location == "" {
		var err error
		if cfg, err = configWithDestination(ctx, a); err != nil {
			return SourceLocation{}, err
		}
		location = cfg.BackupDestination
	}
	if strings.Contains(location, "://") {
		return SourceLocation{Location: location, config: cfg}, nil
	}
	info, err := os.Stat(location)
	switch {
	case location == "-" || err == nil && !info.IsDir() && !info.Mode().IsRegular():
		return SourceLocation{}, term.UsageErrorf(
			"a backup cannot be read from a pipe or a device: write it to a file first")
	case errors.Is(err, os.ErrNotExist):
		return SourceLocation{},
			fmt.Errorf("%s does not exist. Next: check the path, and that its file system is mounted", location)
	case err != nil:
		return SourceLocation{}, err
	}
	return SourceLocation{Location: location, IsFile: !info.IsDir(), config: cfg}, nil
}

// Source is a SourceLocation whose catalog has been read.
type Source struct {
	SourceLocation
	// Catalog describes an archive, or a single backup as if it were an archive. It is nil if the
	// source is a store file, as written by "backup create --store-file", or an etcd snapshot.
	Catalog *archive.Catalog
	Bucket  archive.Bucket // nil for a file
	Etcd    *EtcdSnapshot  // nil unless the source is an etcd snapshot
	// Close releases the file or the connections to the storage.
	Close func()
}

// OpenSource resolves the SOURCE argument of a command and reads its catalog. The caller must call
// Close. Cancelling ctx interrupts the reads from an archive that are in progress.
func OpenSource(ctx context.Context, a *term.App, location string) (*Source, error) {
	source, err := resolveSource(ctx, a, location)
	if err != nil {
		return nil, err
	}
	s := &Source{SourceLocation: source, Close: func() {}}
	if s.IsFile {
		return s, s.readFile()
	}
	b, err := bucket.Open(s.Location)
	if err != nil {
		return nil, term.UsageErrorf("%v", err)
	}
	stop := context.AfterFunc(ctx, b.Interrupt)
	s.Bucket = b
	s.Close = func() {
		stop()
		b.Close()
	}
	if s.Catalog, err = archive.ReadCatalog(b); err != nil {
		s.Close()
		return nil, fmt.Errorf("cannot read the archive %s: %w", s.Location, cmp.Or(ctx.Err(), err))
	}
	if mismatch := s.ownerMismatch(); mismatch != "" {
		a.PrintWarnings([]string{mismatch})
	}
	return s, nil
}

// ownerMismatch describes a configured destination whose newest timeline was written neither by the
// configured cluster nor by a successor. It returns "" for any other source.
func (s *Source) ownerMismatch() string {
	if s.config == nil || s.Catalog == nil {
		return ""
	}
	var owner *core.Genesis
	for _, tl := range s.Catalog.Timelines {
		owner = cmp.Or(tl.Genesis(), owner)
	}
	if owner == nil {
		return ""
	}
	const format = "the archive %s belongs to %s %v, but %s specifies %s. Next: check backup_destination, and run arakoon status"
	if owner.ClusterID != s.config.ClusterID {
		return fmt.Sprintf(format, s.Location, "cluster_id", owner.ClusterID, s.config.File, s.config.ClusterID)
	}
	pinned := s.config.ClusterIncarnation
	isPinned := func(a core.Ancestor) bool { return a.Cluster.String() == pinned }
	if pinned != "" && pinned != owner.Cluster.String() && !slices.ContainsFunc(owner.Ancestors, isPinned) {
		return fmt.Sprintf(format, s.Location, "cluster_incarnation", owner.Cluster, s.config.File, pinned)
	}
	return ""
}

func (s *Source) readFile() error {
	format, size, err := datafile.FormatOf(s.Location)
	if err != nil || format == datafile.FormatStore {
		return err
	}
	if format == datafile.FormatEtcd {
		if s.Etcd, err = openEtcdSnapshot(s.Location); err == nil {
			s.Close = s.Etcd.Close
		}
		return err
	}
	if err := datafile.RefuseWrongKind(s.Location, "a backup", datafile.FormatBackup); err != nil {
		return err
	}
	s.Catalog, err = archive.SingleBackup(archive.Object{Name: s.Location, Size: size}, func() (io.ReadCloser, error) {
		return os.Open(s.Location)
	})
	return err
}

// configWithDestination returns the configuration, or an error if it has no backup_destination. If only endpoints are
// known, it asks the master for that option.
func configWithDestination(ctx context.Context, a *term.App) (*config.Config, error) {
	const problem = "no backup specified: pass a backup file, a directory or an s3:// URL"
	cfg, err := connect.FindCluster(a)
	switch {
	case err != nil && cmp.Or(a.Flags.Config, configfile.ForClient()) != "":
		return nil, err
	case err == nil && cfg.File == "":
		if cfg, err = masterDestination(ctx, a); err != nil {
			return nil, fmt.Errorf("%s, because the master has not reported its destination: %w", problem, err)
		}
	}
	if err != nil || cfg.BackupDestination == "" {
		return nil, remedy.Wrap(term.UsageErrorf(problem), remedy.Do("to turn on continuous backup, %s", advice.SetDestination))
	}
	return cfg, nil
}

// PointFlags holds the flags that choose a point in an archive.
type PointFlags struct {
	Command    *cobra.Command
	toTime     string
	toInstance uint64
	timeline   int
}

// AddPointFlags adds --to-time, --to-instance and --history to c.
func AddPointFlags(c *cobra.Command) *PointFlags {
	p := &PointFlags{Command: c}
	c.Flags().StringVar(&p.toTime, "to-time", "", "use the state at this time (such as 2026-03-01T14:05:00Z; UTC if no zone) instead of the latest")
	c.Flags().Uint64Var(&p.toInstance, "to-instance", 0, "use the state after this instance (log index) instead of the latest")
	c.Flags().IntVar(&p.timeline, "history", 0, "use this history of the archive (see arakoon backup list) instead of the newest that has the point")
	return p
}

// Target returns the chosen point. A flag with an empty or zero value is an error, so that an unset
// shell variable does not select the latest state.
func (p *PointFlags) Target() (archive.Target, error) {
	given := p.Command.Flags().Changed
	t := archive.Target{Instance: core.Instance(p.toInstance), Timeline: p.timeline}
	switch {
	case given("to-time") && given("to-instance"):
		return t, term.UsageErrorf("--to-time and --to-instance cannot be used together")
	case given("to-instance") && p.toInstance == 0:
		return t, term.UsageErrorf("--to-instance 0: the first instance is 1")
	case given("history") && p.timeline < 1:
		return t, term.UsageErrorf("--history %d: the first history is 1", p.timeline)
	case given("to-time"):
		at, err := parseTimeFlag("--to-time", p.toTime)
		t.Time = core.WallTimeOf(at)
		t.Now = core.WallTimeOf(time.Now())
		return t, err
	}
	return t, nil
}

// parseTimeFlag parses the value of a flag that holds a time in RFC 3339 format. A space may replace the
// T. A time without a zone is in UTC, like the times that the commands print.
func parseTimeFlag(flag, value string) (time.Time, error) {
	text := strings.Replace(value, " ", "T", 1)
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		t, err = time.Parse(time.RFC3339Nano, text+"Z")
	}
	if err != nil {
		return time.Time{}, term.UsageErrorf(`%s %q: expected a time such as "2026-03-01 14:05:00" (UTC) `+
			"or 2026-03-01T15:05:00+01:00", flag, value)
	}
	if t.UnixMicro() <= 0 {
		return time.Time{}, term.UsageErrorf("%s %s: the time must be after 1970-01-01T00:00:00Z", flag, value)
	}
	return t, nil
}
