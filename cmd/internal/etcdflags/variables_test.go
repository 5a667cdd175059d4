package etcdflags

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

func variables(settings ...string) (environ []string) {
	for _, s := range settings {
		environ = append(environ, config.VariablePrefix+s)
	}
	return environ
}

func TestVariablesSetOptionsBesideFlagsAndBesideAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd.yml")
	require.NoError(t, os.WriteFile(file, []byte("election-timeout: 2000\n"), 0o600))
	environ := variables("BACKUP_DESTINATION=/backup", "MAX_PROTOCOL_VERSION=8", "STORE_CACHE=64 MiB", "SCRUB_PERIOD=0",
		"LEASE_READS=true", "HISTORY_AGE=2h", "REPORTING=60", "LOG_COMPRESSION=false", "PREFERRED_MASTERS=default", "DISK_TIMEOUT=")
	for _, line := range []string{"--election-timeout 2000", "--config-file " + file} {
		cfg, warnings, err := translated(t, line, environ...)
		require.NoError(t, err)
		assert.Empty(t, warnings)
		assert.Equal(t, config.Settings{
			EnableEtcd: true, HistoryBytes: defaultQuota, LeasePeriod: 2 * time.Second, BackupDestination: "/backup",
			MaxProtocolVersion: 8, ScrubPeriod: config.Off, LeaseReads: true, HistoryAge: 2 * time.Hour, Preferred: []string{"default"},
		}, cfg.Settings)
		assert.Equal(t, config.NodeSettings{
			EtcdFlags: true, MaxLearners: 1, StoreCache: 64 << 20, Reporting: time.Minute, NoCompression: true,
		}, cfg.Nodes[0].NodeSettings)
	}
}

func TestAVariableThatCannotTakeEffectIsRefusedByName(t *testing.T) {
	const flags = "--data-dir /data --quota-backend-bytes 0 --experimental-warning-apply-duration 1s --auth-token jwt,ttl=1m"
	for setting, want := range map[string]string{
		"BACKUP_DESTINATON=/b":       "did you mean ARAKOON_OPTION_BACKUP_DESTINATION?",
		"FSYNC=false":                "has no effect",
		"BACKUP_RETENTION=7":         "has no unit",
		"WITNESS=true":               "does not apply",
		"ENABLE_ETCD=false":          "does not apply",
		"HOME=/other":                "use --data-dir",
		"MAX_DATA_BYTES=1GiB":        "conflicts with --quota-backend-bytes",
		"COSTLY_REQUEST=1s":          "conflicts with --warning-apply-duration",
		"ETCD_AUTH_TOKEN_TTL=1h":     "conflicts with --auth-token",
		"MAX_PROTOCOL_VERSION=1":     "must be between",
		"BACKUP_INTERVAL=daily":      "not a duration",
		"BACKUP_DESTINATION=/data/b": "inside the data directory",
		"MASTER=other":               "choose a node",
		"CLUSTER_INCARNATION=x":      "hexadecimal",
		"INITIAL_ADMIN=root":         "enable TLS",
	} {
		_, _, err := translated(t, flags, variables("LEASE_READS=true", setting)...)
		name, _, _ := strings.Cut(setting, "=")
		assert.ErrorContains(t, err, config.VariablePrefix+name+": ", setting)
		assert.ErrorContains(t, err, want, setting)
	}
}

func TestAMisspelledPrefixGetsAWarningButOtherProgramsVariablesDoNot(t *testing.T) {
	for name, want := range map[string]int{
		"ARAKOON_OPTIONS_BACKUP_DESTINATION": 1, "ARAKOON_MAX_PROTOCOL_VERSION": 1,
		"ARAKOON_SERVICE_HOST": 0, "ARAKOON_PORT": 0, "ARAKOON_CLIENT_PORT": 0, "ARAKOON_ETCD_PORT": 0,
		"ARAKOON_CLUSTER": 0, "ARAKOON_TLS_CERT": 0, "MASTER": 0,
	} {
		cfg, warnings, err := translated(t, "", name+"=8")
		require.NoError(t, err, name)
		assert.Zero(t, cfg.MaxProtocolVersion, name)
		assert.Equal(t, want, strings.Count(fmt.Sprint(warnings), name+": the variable has no effect"), name)
	}
}

func TestEveryFlagThatAVariableNamesExists(t *testing.T) {
	for _, o := range config.Options {
		cfg, _, err := translated(t, "")
		require.NoError(t, err)
		_, _ = cfg.ApplyVariables(variables(strings.ToUpper(o.Key)+"=1"), func(flag string) bool {
			assert.NotNil(t, newSettings().flags.Lookup(flag), flag)
			return true
		})
	}
}
