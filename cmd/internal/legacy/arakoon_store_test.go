package legacy

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

func TestDumpTLog_ShowsAFencedBatchAsANoop(t *testing.T) {
	d, err := osdisk.New(t.TempDir())
	require.NoError(t, err)
	l, _, err := tlog.Open(d, tlog.Options{Dir: ".", ClusterID: "ricky", Node: "a", Rand: func(b []byte) { _, _ = rand.Read(b) }})
	require.NoError(t, err)
	ballot := func(round uint64) core.Ballot { return core.Ballot{Round: round, Member: 1} }
	accepted := func(i core.Instance, round uint64, v core.Value) core.Record {
		return core.Record{Kind: core.RecordAccepted, Instance: i, Ballot: ballot(round), Bytes: v}
	}
	batch := core.ForwardedValue(ballot(1), 0, nil, [][]byte{command.Encode(command.Set{Key: "k", Value: []byte("v")})})
	l.Append([]core.Record{
		accepted(1, 2, core.BarrierValue(ballot(2), 7)), // replaced by the next record, so it fences nothing
		accepted(1, 3, batch),
		accepted(2, 3, batch),
		accepted(3, 3, core.BarrierValue(ballot(3), 7)),
		accepted(4, 4, batch),
	}, core.HardState{Promised: ballot(4)}, 1)
	j := l.NextSync()
	j.Run()
	_, err = l.FinishSync(j)
	require.NoError(t, err)
	require.NoError(t, l.Close())

	var out strings.Builder
	require.NoError(t, dumpLogFile(&out, d, "001.tlog", false))
	require.Regexp(t, `^1:.*NOP.*\n1:.*Set.*\n2:.*Set.*\n3:.*NOP.*\n4:.*NOP.*\n$`, out.String())
}
