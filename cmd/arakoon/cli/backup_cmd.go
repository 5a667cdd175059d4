package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/core"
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
	return c
}

// backupSource is the SOURCE of a command that reads backups.
type backupSource struct {
	location string // path or s3:// URL
	isFile   bool   // true for a single backup file, false for an archive
}

// resolveSource checks the SOURCE argument of a command. If location is empty, the source is the
// configured backup_destination.
func (a *app) resolveSource(location string) (backupSource, error) {
	if location == "" {
		destination, err := a.configuredDestination()
		if err != nil {
			return backupSource{}, err
		}
		location = destination
	}
	if strings.Contains(location, "://") {
		return backupSource{location: location}, nil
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
	return backupSource{location: location, isFile: !info.IsDir()}, nil
}

// configuredDestination returns the backup_destination in the configuration file.
func (a *app) configuredDestination() (string, error) {
	if a.configPath() != "" {
		cfg, err := a.findCluster()
		if err != nil {
			return "", err
		}
		if cfg.BackupDestination != "" {
			return cfg.BackupDestination, nil
		}
	}
	return "", &usageError{"no backup specified: pass a backup file, a directory or an s3:// URL, or set backup_destination in the configuration file"}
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
}

// addPointFlags adds --to-time and --to-instance to c.
func addPointFlags(c *cobra.Command) *pointFlags {
	p := &pointFlags{command: c}
	c.Flags().StringVar(&p.toTime, "to-time", "", "use the state at this time (RFC 3339, such as 2026-03-01T14:05:00Z) instead of the latest")
	c.Flags().Uint64Var(&p.toInstance, "to-instance", 0, "use the state after this instance (log index) instead of the latest")
	return p
}

// parse returns the chosen time or instance. Both are zero if neither flag was given. A flag with
// an empty or zero value is an error, so that an unset shell variable does not select the latest
// state.
func (p *pointFlags) parse() (at time.Time, instance core.Instance, err error) {
	byTime := p.command.Flags().Changed("to-time")
	byInstance := p.command.Flags().Changed("to-instance")
	switch {
	case byTime && byInstance:
		err = &usageError{"--to-time and --to-instance cannot be used together"}
	case byInstance && p.toInstance == 0:
		err = &usageError{"--to-instance 0: the first instance is 1"}
	case byTime:
		at, err = parseTimeFlag("--to-time", p.toTime)
	}
	return at, core.Instance(p.toInstance), err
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
