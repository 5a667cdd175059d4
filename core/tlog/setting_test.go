package tlog

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// waiver returns the value of instance i in these tests. Each value changes the setting.
func waiver(i int) core.Value {
	return core.WaiverValue(core.Waiver{Datacentre: string(rune('a' + i)), Waived: true})
}

func settingAt(through int) (b []byte) {
	for i := 1; i <= through; i++ {
		b = core.SettingAfter(b, core.Instance(i), waiver(i))
	}
	return b
}

func settingRecord(through int) core.Record {
	return core.Record{Kind: core.RecordSetting, Bytes: settingAt(through)}
}

// requireSettled starts twice without a store, and returns the commit index.
func requireSettled(t *testing.T, d *simdisk.Mem) (commit core.Instance) {
	t.Helper()
	for range 2 {
		l, opened := mustOpen(t, d, options())
		s, err := core.DecodeSetting(opened.Restored.Setting)
		require.NoError(t, err)
		commit = opened.Restored.Commit
		require.GreaterOrEqual(t, s.Instance, commit, "%v", opened.Report)
		require.Equal(t, string(settingAt(int(s.Instance))), string(opened.Restored.Setting))
		require.NoError(t, l.Close())
	}
	return commit
}

func TestSetting_ADamagedRecordIsComputedAgain(t *testing.T) {
	origin := simdisk.NewMem(0)
	l, _ := mustOpen(t, origin, options())
	appendSync(t, l, 1, promised(1, 0), genesisRecord())
	from := l.w.end
	for i := 1; i <= 3; i++ {
		appendSync(t, l, core.Position(2*i), promised(1, i-1), accepted(i, 1, string(waiver(i))))
		appendSync(t, l, core.Position(2*i+1), promised(1, i), settingRecord(i))
	}
	appendSync(t, l, 8, promised(2, 3))
	require.NoError(t, l.Close())
	const inHeader, inBody = 9, batchFixed + 2*tableEntryLen + 1
	for _, at := range []int64{inHeader, inBody} {
		for batches := range 1 << 6 {
			d := origin.Clone()
			for k := range int64(6) {
				if batches>>k&1 == 1 {
					require.NoError(t, d.Flip("log/001.tlog", from+k*pageBytes+at, 1))
				}
			}
			if commit := requireSettled(t, d); batches&0b010101 == 0 {
				require.EqualValues(t, 3, commit, "no entry is damaged")
			}
		}
	}
}

func TestSetting_ALogThatLostItAndItsEntriesIsRefused(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, plain(), 3)
	appendSync(t, l, 4, promised(1, 3), settingRecord(3))
	appendSync(t, l, 5, promised(2, 3))
	require.Equal(t, []string{"remove 1"}, runMaintenance(t, l, 4, Retention{}))
	require.NoError(t, l.Close())
	require.NoError(t, d.Flip("log/002.tlog", 2*pageBytes+9, 1))
	o := plain()
	_, _, err := Open(d, o)
	require.ErrorIs(t, err, ErrDamaged)
	o.Checkpoint, o.Setting = 3, settingAt(3)
	_, opened := mustOpen(t, d, o)
	require.Equal(t, settingAt(3), opened.Restored.Setting, "the store has it")
}

func TestSetting_OfACheckpointOutlivesTheStore(t *testing.T) {
	for _, installed := range []bool{false, true} {
		d, o := simdisk.NewMem(0), options()
		require.NoError(t, filled(t, d, o, 1).Close())
		o.Checkpoint, o.Setting, o.Installed = 1, settingAt(1), installed
		l, _ := mustOpen(t, d, o)
		require.NoError(t, l.Close())
		require.EqualValues(t, 1, requireSettled(t, d))
	}
}

// Each record is a batch, and the process ends after each. Older settings still wait when the
// snapshot is installed.
func TestSetting_IsNeverBehindTheCommitIndex(t *testing.T) {
	d, o := simdisk.NewMem(0), plain()
	o.BatchBytes = 1
	l, _ := mustOpen(t, d, o)
	learn := func(i int) {
		l.Append([]core.Record{accepted(i, 1, string(waiver(i))), settingRecord(i)}, promised(1, i), core.Position(i))
	}
	drain := func() {
		for j := l.NextSync(); j != nil; j = l.NextSync() {
			image := d.Clone()
			image.Crash()
			requireSettled(t, image)
			j.Run()
			_, err := l.FinishSync(j)
			require.NoError(t, err)
		}
	}
	learn(1)
	drain()
	for i := 2; i < 8; i++ {
		learn(i)
	}
	j := l.NextInstall(9, settingAt(9))
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	drain()
	require.Equal(t, settingAt(9), l.w.setting, "for the next header")
}

// The log of a disk that has rejoined shrinks like any other. Its segments are smaller than a header
// with the longest setting.
func TestVoidMemberIDsAndALongSettingOutliveEverything(t *testing.T) {
	d, o := simdisk.NewMem(0), plain()
	o.Compress, o.TLogMaxSize = true, pageBytes
	s := core.Setting{Instance: 1, Version: 3, Since: 1, Waived: []string{""}}
	s.Waived[0] = strings.Repeat("x", core.MaxSettingBytes-len(core.EncodeSetting(nil, s)))
	long := core.EncodeSetting(nil, s)
	forgot := func(id core.MemberID) core.Record {
		return core.Record{Kind: core.RecordForgotten, Ballot: core.Ballot{Member: id}}
	}
	l, _ := mustOpen(t, d, o)
	restart := func(want core.MemberID) {
		t.Helper()
		for range 2 {
			require.NoError(t, l.Close())
			report, err := Verify(io.Discard, d, o.Dir)
			require.NoError(t, err)
			require.Empty(t, report.Damage)
			var opened *Opened
			l, opened = mustOpen(t, d, o)
			r := opened.Restored
			require.Equal(t, []any{true, want, long}, []any{r.Forgotten, r.ForgottenID, r.Setting})
		}
	}
	appendSync(t, l, 1, promised(1, 0), genesisRecord(), core.Record{Kind: core.RecordSetting, Bytes: long}, forgot(7), forgot(5))
	restart(7)
	appendSync(t, l, 1, promised(1, 0), forgot(9))
	for i := 1; i <= 6; i++ {
		appendSync(t, l, core.Position(1+i), promised(1, i), accepted(i, 1, "v"))
	}
	runMaintenance(t, l, 7, Retention{Segments: 3})
	require.Greater(t, l.first, core.Instance(2))
	restart(9)
	appendSync(t, l, 1, promised(1, 6), forgot(11))
	l, _ = installAndOpen(t, d, l, 20)
	restart(11)
}

func TestSetting_MembersAreNotAheadOfTheCommitIndexOfAVoter(t *testing.T) {
	d, o := simdisk.NewMem(0), options()
	l := filled(t, d, o, 3)
	s := core.Setting{Instance: 3, Members: testGenesis().Membership()}
	s.Members.Instance = 3
	appendSync(t, l, 4, promised(1, 3), core.Record{Kind: core.RecordSetting, Bytes: core.EncodeSetting(nil, s)})
	require.NoError(t, l.Close())
	require.NoError(t, d.Flip("log/001.tlog", 2*pageBytes+9, 1))
	o.Checkpoint = 1
	_, opened := mustOpen(t, d, o)
	require.Empty(t, opened.Restored.Unknown)
	require.EqualValues(t, 3, opened.Restored.Commit)
}

func TestDump_NamesMembersAndNoops(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	m := testGenesis().Membership()
	m.Instance = 1
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, string(core.MembersValue(0, m))), accepted(2, 1, string([]byte{core.KindNoop})))
	var out strings.Builder
	require.NoError(t, Dump(&out, d, "log", nil))
	require.Regexp(t, `i=1 .* members: .*n1.*\n.*i=2 .* no-op\n`, out.String())
}

func TestDump_ShowsTheBallotsOfFencesAndForwardedBatches(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	barrier := core.BarrierValue(core.Ballot{Round: 8, Member: 2}, 7)
	batch := core.ForwardedValue(core.Ballot{Round: 7, Member: 1}, 0, nil, [][]byte{[]byte("update")})
	appendSync(t, l, 1, promised(9, 0), accepted(1, 9, string(barrier)), accepted(2, 9, string(batch)))
	var out strings.Builder
	require.NoError(t, Dump(&out, d, "log", func(update []byte) string { return string(update) }))
	require.Regexp(t, `i=1 .* raises the fence to 8.2\n.*i=2 .* skipped if the fence is above 7.1\n +update\n`, out.String())
}

func TestDump_ShowsStamps(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, string(core.StampedBatch(1_800_000_000e6, nil))))
	var out strings.Builder
	require.NoError(t, Dump(&out, d, "log", nil))
	require.Regexp(t, `i=1 .* time=2027-01-15T08:00:00Z\n`, out.String())
}

func TestDump_DescribesUpdates(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	batch := core.EncodeBatch([][]byte{make([]byte, 2*core.MaxSettingBytes), []byte("told")})
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, string(batch)))
	var out strings.Builder
	require.NoError(t, Dump(&out, d, "log", func(update []byte) string { return strings.Trim(string(update), "\x00") }))
	require.Regexp(t, `i=1 .*\n +told\n`, out.String())
}
