package tlog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// From the first record that a version 1 binary would misinterpret, that binary cannot open the
// directory. In particular, it cannot bootstrap over a genesis that it considers damaged.
func TestID_RejectsOldVersionsThatWouldMisreadTheLog(t *testing.T) {
	old := idFormat
	old.version = 1
	opens := func(d disk.Disk) error {
		_, _, _, err := old.open(bytesOf(t, d.(*simdisk.Mem), "log/ID"))
		return err
	}
	genesis := testGenesis()
	genesis.Version = 2
	for name, r := range map[string]core.Record{
		"genesis": {Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, genesis)},
		"setting": {Kind: core.RecordSetting, Bytes: core.EncodeSetting(nil, core.Setting{Instance: 2, Version: 2, Since: 2})},
		"entry":   {Kind: core.RecordAccepted, Instance: 2, Ballot: core.Ballot{Round: 1, Member: 1}, Bytes: core.VersionValue(2)},
	} {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		appendSync(t, l, 1, promised(1, 0), core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}, accepted(1, 1, "a"))
		require.NoError(t, opens(d), "nothing new is in it")
		appendSync(t, l, 2, promised(1, 0), r)
		require.ErrorIs(t, opens(d), errNewerSegment, name)
		require.NoError(t, l.Close())

		l, _ = mustOpen(t, d, options())
		appendSync(t, l, 1, promised(1, 1), accepted(3, 1, "b"))
		require.ErrorIs(t, opens(d), errNewerSegment, "%s, after another start", name)
		require.NoError(t, l.Close())
	}
}
