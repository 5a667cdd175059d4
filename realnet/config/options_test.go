package config

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

func isNumber(t Type) bool { return t == TypeInt || t == TypeSize || t == TypeDuration }

// TestRowsAreConsistent finds the mistakes that a new row could contain.
func TestRowsAreConsistent(t *testing.T) {
	for _, o := range optionsOf(new(Settings), new(NodeSettings)) {
		if o.Effect == Honoured && (isNumber(o.Type) || o.Type == TypeFloat) {
			require.Less(t, o.Range.Min, o.Range.Max, "%s needs a Range", o.Key)
			require.Equal(t, RangeOf(o.Key), o.Range, "both rows of %s must have the same Range", o.Key)
		}
		if o.field == nil {
			continue
		}
		_, isDuration := o.field.(*time.Duration)
		require.Equal(t, o.Type == TypeDuration || o.unit != 0, isDuration, "the Type of %s must match its field", o.Key)
		switch {
		case o.adaptive || o.Default == "":
		case isNumber(o.Type):
			n, rest, err := o.parseNumber(o.Default)
			require.NoError(t, err, "the Default of %s must be a value, unless the option is adaptive", o.Key)
			require.Empty(t, rest, o.Key)
			require.True(t, n >= o.Range.Min && n <= o.Range.Max, "the Default of %s must be in its Range", o.Key)
		default:
			require.Contains(t, []string{"false", "0.0"}, o.Default,
				"SetDefaults handles only integers, sizes and durations, so %s must default to zero", o.Key)
		}
	}
}

// A row with no field, or with that of another option, would be documented as honoured and have no effect.
func TestEachFieldBelongsToOneOption(t *testing.T) {
	var c Settings
	var n NodeSettings
	keys := map[any]string{ // the loader combines or checks these options itself
		&c.LeasePeriod: "lease_period", &c.Rule: "quorum_rule", &c.Master: "master", &c.Preferred: "preferred_masters",
		&c.MaxValueBytes: "__tainted_max_value_size", &c.BackupDestination: "backup_destination",
		&c.EtcdLimits: "its own fields", &n.NoCompression: "log_compression",
		&n.EtcdFlags: "only the flags of etcd set it", &n.MaxLearners: "only the flags of etcd set it",
		&n.NamesPeerURL: "only the flags of etcd set it", &n.FixedTokenTTL: "only the flags of etcd set it",
	}
	for _, o := range optionsOf(&c, &n) {
		if other, taken := keys[o.field]; taken && o.field != nil {
			require.Equal(t, other, o.Key, "two options have the same field")
		}
		keys[o.field] = o.Key
	}
	for _, settings := range []any{&c, &c.EtcdLimits, &n} {
		for field, value := range reflect.ValueOf(settings).Elem().Fields() {
			require.NotEmpty(t, keys[value.Addr().Interface()], "no row has the field %s", field.Name)
		}
	}
}

func TestAnInvalidValueDoesNotHideWarnings(t *testing.T) {
	_, warnings, err := load(t, global+"checkpoint_entries = 0\nbackup_interval = 1h\n"+node("a", 4000)+node("b", 4020))
	require.ErrorContains(t, err, "checkpoint_entries = 0: must be between")
	require.Len(t, warnings, 1)
}

// TestEachFieldReceivesTheLimitsOfItsRange also shows that no limit overflows its field.
func TestEachFieldReceivesTheLimitsOfItsRange(t *testing.T) {
	for i, row := range Options {
		if row.field == nil || !isNumber(row.Type) {
			continue
		}
		for _, limit := range []int64{row.Range.Min, row.Range.Max} {
			text := fmt.Sprint(limit)
			if row.Type == TypeDuration {
				text = time.Duration(limit).String()
			}
			line := row.Key + " = " + text
			file := global + line + "\n" + node("a", 4000)
			if row.Section == SectionNode {
				file = global + node("a", 4000, line)
			}
			cfg, _, err := load(t, file+node("b", 4020))
			require.NoError(t, err, line)
			SetDefaults(&cfg.Settings, &cfg.Nodes[0].NodeSettings)

			want := limit * int64(max(row.unit, 1))
			if limit == 0 && row.Default != "0" {
				want = Off
			}
			field := optionsOf(&cfg.Settings, &cfg.Nodes[0].NodeSettings)[i].field
			require.EqualValues(t, want, reflect.ValueOf(field).Elem().Interface(), line)
		}
	}
}

// The simulator uses the deterministic packages without this table, so they have defaults of their own.
func TestDefaultsAgreeWithTheDeterministicPackages(t *testing.T) {
	for key, want := range map[string]int64{
		"disk_timeout":           int64(core.DefaultDiskTimeout),
		"tlog_max_size":          replica.DefaultTLogMaxSize,
		"checkpoint_period":      int64(replica.DefaultCheckpointPeriod),
		"checkpoint_entries":     kvstore.DefaultCheckpointEntries,
		"checkpoint_bytes":       kvstore.DefaultCheckpointBytes,
		"history_age":            int64(lessor.DefaultAge),
		"history_bytes":          lessor.DefaultBytes,
		"etcd_max_txn_ops":       mvcc.DefaultOperations,
		"etcd_max_request_bytes": mvcc.DefaultRequestBytes,
	} {
		o := honouredOption(key)
		got, _, err := o.parseNumber(o.Default)
		require.NoError(t, err, key)
		require.Equal(t, want, got, key)
	}
}

// The server treats an explicit value of these options differently from an equal default.
func TestAdaptiveOptionsRemainUnset(t *testing.T) {
	var c Settings
	var n NodeSettings
	SetDefaults(&c, &n)
	require.Zero(t, c.CheckpointEntries)
	require.Zero(t, c.CheckpointBytes)
	require.Zero(t, n.MaxConnections)
	require.EqualValues(t, 512<<20, n.StoreCache)
	require.Equal(t, 5*time.Minute, n.Reporting)
}
