package config

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func withBackup(lines string) string {
	return global + lines + "\n" + node("a", 4000) + node("b", 4020, "tlog_dir = /t/b")
}

func TestBackupOptionsHaveDefaults(t *testing.T) {
	const url = "s3://backups/ricky?endpoint=http://host:9000&region=here"
	path := write(t, withBackup("backup_destination = "+url))
	cfg, warnings, err := Load(path)
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, url, cfg.BackupDestination)
	SetDefaults(&cfg.Settings, new(NodeSettings))
	require.Equal(t, 24*time.Hour, cfg.BackupInterval)
	require.Equal(t, 7*24*time.Hour, cfg.BackupRetention)

	cfg, _, err = LoadClient(path)
	require.NoError(t, err)
	require.Equal(t, url, cfg.BackupDestination)

	cfg, _, err = load(t, withBackup("backup_destination = /d/a-backup\nbackup_interval = 1h\nbackup_retention = 48h"))
	require.NoError(t, err)
	require.Equal(t, time.Hour, cfg.BackupInterval)
	require.Equal(t, 48*time.Hour, cfg.BackupRetention)
}

func TestInvalidBackupOptionsAreRefused(t *testing.T) {
	for lines, want := range map[string]string{
		"backup_destination =":                            "expected a directory",
		"backup_destination = backups":                    "not an absolute path",
		"backup_destination = /mnt/my backups":            "contains a space",
		"backup_destination = /d/a":                       "inside the data directory /d/a",
		"backup_destination = /mnt/../t/b/backups":        "inside the data directory /t/b",
		"backup_destination = /d":                         "contains the data directory /d/a",
		"backup_destination = s3://key:hunter2@backups":   "must not contain credentials",
		"backup_destination = /mnt\nbackup_interval = 0":  "must be between",
		"backup_destination = /mnt\nbackup_retention = 0": "must be between",
	} {
		_, _, err := load(t, withBackup(lines))
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestBackupScheduleWithoutDestinationCausesAWarning(t *testing.T) {
	_, warnings, err := load(t, withBackup("backup_interval = 1h"))
	require.NoError(t, err)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0].String(), "no backups are taken")
}
