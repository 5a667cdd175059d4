package tlog

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// From the first record that needs a newer protocol version, this binary cannot open the directory. In
// particular, it cannot bootstrap over a genesis that it considers damaged.
func TestID_RejectsBinariesThatWouldMisreadTheLog(t *testing.T) {
	const next = core.Version + 1
	setting := core.Setting{Instance: 2, Version: next, Since: 2}
	for name, r := range map[string]core.Record{
		"genesis": genesisAtVersion(next),
		"setting": {Kind: core.RecordSetting, Bytes: core.EncodeSetting(nil, setting)},
		"entry": {Kind: core.RecordAccepted, Instance: 2, Ballot: core.Ballot{Round: 1, Member: 1},
			Bytes: core.VersionValue(next)},
	} {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		appendSync(t, l, 1, promised(1, 0), genesisAtVersion(core.Version), accepted(1, 1, "a"))
		_, _, err := readID(d, "log")
		require.NoError(t, err)
		appendSync(t, l, 2, promised(1, 0), r)
		require.NoError(t, l.Close())
		_, _, err = Open(d, options())
		require.ErrorIs(t, err, ErrNewer, name)
	}
}

func TestOldCluster_IsRefusedByEveryReaderOfEntriesAndLeftUnchanged(t *testing.T) {
	for _, version := range []byte{0, core.OldestVersion - 1} {
		d := simdisk.NewMem(0)
		o := options()
		o.TLogMaxEntries = 1
		l, _ := mustOpen(t, d, o)
		appendSync(t, l, 1, promised(1, 0), genesisAtVersion(version), accepted(1, 1, "a"))
		upgrade := accepted(2, 1, "")
		upgrade.Bytes = core.VersionValue(core.Version)
		appendSync(t, l, 2, promised(1, 1), upgrade)
		appendSync(t, l, 3, promised(1, 2), accepted(3, 1, "b"))
		require.NoError(t, l.Close())
		before := d.Digest()

		_, _, err := Open(d, o)
		require.ErrorIs(t, err, core.ErrOldCluster)
		require.ErrorContains(t, err, "T106")
		require.ErrorIs(t, RefuseOldCluster(d, "log"), core.ErrOldCluster)
		_, err = Inspect(d, o)
		require.ErrorIs(t, err, core.ErrOldCluster)
		_, err = Salvage(d, "log", 0)
		require.ErrorIs(t, err, core.ErrOldCluster)
		for _, name := range []string{"001.tlog", "002.tlog"} {
			err = ReadFile(d, "log", name, func(core.Entry) error { return errors.New("an entry was read") })
			require.ErrorIs(t, err, core.ErrOldCluster, name)
		}
		require.Equal(t, before, d.Digest())
	}
}
