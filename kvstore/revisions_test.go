package kvstore

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

var enableRevisions = command.EnableFeature{Name: command.FeatureRevisions}

func envelope(r mvcc.Request) command.MVCCUpdate { return command.MVCCUpdate{Request: mvcc.Encode(r)} }

func updatesValue(updates ...command.Update) core.Value {
	var encoded [][]byte
	for _, u := range updates {
		encoded = append(encoded, command.Encode(u))
	}
	return core.EncodeBatch(encoded)
}

func codeAfter(s *Store, u command.Update) command.Code {
	return ResultOf(applyValue(s, updatesValue(u))[0]).Code
}

// rarelyFrozen returns a store on a disk that has the MVCC store enabled and freezes only on
// request.
func rarelyFrozen(d *simdisk.Mem) *Store {
	s := onDisk(d, Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	applyValue(s, updatesValue(enableRevisions))
	return s
}

// withMVCC puts updates of the MVCC store between the values of a log. The first of them come
// before the feature is enabled.
func withMVCC(rng *rand.Rand, plain []core.Value) (log []core.Value) {
	enableAt := rng.IntN(len(plain) / 3)
	for i, v := range plain {
		if log = append(log, v); i == enableAt {
			log = append(log, updatesValue(enableRevisions))
		}
		if rng.IntN(2) == 0 {
			log = append(log, updatesValue(randomMVCCUpdate(rng, i), set("ax1", "beside"), randomMVCCUpdate(rng, i)))
		}
	}
	return log
}

func randomMVCCUpdate(rng *rand.Rand, age int) command.Update {
	key, lease := fmt.Sprintf("ax%d", rng.IntN(9)), int64(1+rng.IntN(3))
	switch rng.IntN(10) {
	case 0:
		return envelope(mvcc.DeleteRange{Span: mvcc.Span{Key: key, End: "ax7"}, Previous: true})
	case 1:
		return envelope(mvcc.Compact{Revision: int64(rng.IntN(1 + age/2))})
	case 2:
		return envelope(mvcc.Grant{ID: lease, TTL: 5})
	case 3:
		return envelope(mvcc.Revoke{ID: lease})
	case 4:
		ballot := lessor.BallotBytes(core.Ballot{Round: uint64(rng.IntN(age + 1))})
		return command.MVCCUpdate{Request: mvcc.Encode(mvcc.Tick{Clock: int64(age)}), Ballot: ballot}
	default:
		return envelope(mvcc.Put{Key: key, Value: make([]byte, rng.IntN(5)*rng.IntN(2)*500), Lease: lease * int64(rng.IntN(2))})
	}
}

// mvccMilestone is the second map and the lessor's view of it. It is zero while the feature is
// disabled.
type mvccMilestone struct {
	enabled bool
	totals  tree.Totals
	leases  [3]mvcc.Lease
}

func mvccMilestoneOf(t *testing.T, s *Store, v *View) (m mvccMilestone) {
	r := v.MVCC()
	if m.enabled = r != nil; !m.enabled {
		return m
	}
	r.Ascend("", "\xff", func(key string, value []byte) bool {
		d, _ := tree.SecondEntryDigest(nil, key, value)
		m.totals = tree.Totals{Keys: m.totals.Keys + 1, Sum: m.totals.Sum.Add(d)}
		return true
	})
	require.EqualValues(t, m.totals.Keys, r.Count("", "\xff"))
	requireOwnersCounted(t, r)
	s.lessor.Observe(1)
	for i := range m.leases {
		m.leases[i], _ = mvcc.ReadLease(r, int64(i+1))
		status, _, _ := s.lessor.Query(1, lessor.Query{ID: int64(i + 1), Policy: s.fingerprints.of(s.Policy())}.Encode())
		want := m.leases[i]
		want.Owner = "" // a status does not include it
		require.Equal(t, want, lessor.DecodeStatus(status).Lease)
	}
	require.NoError(t, r.Err())
	return m
}

// inDigest returns the contribution of the second map to the content digest.
func (m mvccMilestone) inDigest() []byte {
	if !m.enabled {
		return nil
	}
	return appendTotals(nil, m.totals)
}

// The bounds of the ranges cut through cleared prefixes of both memtables.
func TestSecondMap_ReadsAndCountsLikeAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 8))
	key := func() string {
		return string([]byte{7, "ab\xff"[rng.IntN(3)], "ab\xff"[rng.IntN(3)], "ab\xff"[rng.IntN(3)]}[:2+rng.IntN(3)])
	}
	s, want := rarelyFrozen(simdisk.NewMem(0)), map[string]bool{}
	for step := range 2000 {
		switch k, space := key(), s.mvcc.use(s.base.p.Load()); rng.IntN(12) {
		case 0:
			space.DeletePrefix(k)
			maps.DeleteFunc(want, func(key string, _ bool) bool { return strings.HasPrefix(key, k) })
		case 1, 2:
			space.Delete(k)
			delete(want, k)
		default:
			space.Set(k, []byte(k))
			want[k] = true
		}
		applyValue(s, core.Value{core.KindNoop})
		if rng.IntN(10) == 0 && !s.Freeze() {
			settle(s)
		}
		from, to := key(), key()+"\x00"
		if from >= to {
			continue
		}
		inside := slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(k string) bool { return k < from || k >= to })
		v := view(s)
		var got []string
		v.MVCC().Ascend(from, to, func(_ string, value []byte) bool { got = append(got, string(value)); return true })
		require.True(t, slices.Equal(inside, got), "step %d: %q, not %q", step, got, inside)
		require.Equal(t, len(inside), v.MVCC().Count(from, to), "step %d: from %q to %q", step, from, to)
		_, found := v.MVCC().Get(from)
		require.Equal(t, want[from], found)
		v.Release()
	}
}

func TestFeature_IsOffUntilEnabledAndKeepsTheKeySpacesApart(t *testing.T) {
	eachKind(t, func(t *testing.T, create func(Options) *Store) {
		s, put := create(Options{}), envelope(mvcc.Put{Key: "k", Value: []byte("v")})
		require.Equal(t, command.CodeNotSupported, codeAfter(s, put))
		require.Equal(t, command.CodeBadInput, codeAfter(s, command.EnableFeature{Name: "other"}))
		before := view(s)
		for revision := range int64(2) { // enabling it again changes nothing
			r, err := MVCCResultOf(applyValue(s, updatesValue(enableRevisions, put))[1])
			require.NoError(t, err)
			require.Equal(t, 2+revision, r.Revision)
		}
		require.Nil(t, before.MVCC())
		require.Empty(t, before.Query(command.ListFeatures{}).Keys)
		require.Equal(t, []string{"revisions"}, view(s).Query(command.ListFeatures{}).Keys)
		require.Zero(t, keyCount(view(s)))
		require.Equal(t, s.Applied(), s.ChangeFeed().Through)
		applyValue(s, updatesValue(command.DeletePrefix{}))
		require.Len(t, mvcc.Query(view(s).MVCC(), mvcc.Range{Span: mvcc.Span{Key: "k"}}, 1000).Entries, 1)
		settle(s)
		if s.opts.Disk != nil {
			require.NoError(t, s.Reset("odd"))
			require.Nil(t, view(s).MVCC())
		}
	})
}

func TestValidate_RejectsMasterOnlyUpdatesFromClients(t *testing.T) {
	s := New(Options{})
	for _, u := range []command.Update{
		envelope(mvcc.Expire{}), envelope(mvcc.Renewed{}), envelope(mvcc.Tick{}), envelope(mvcc.Purge{}), envelope(mvcc.Trim{}), envelope(mvcc.Grant{Clock: 1}),
		command.UpdateAs{User: "u", Update: command.MVCCUpdate{Request: mvcc.Encode(mvcc.Put{Key: "k"}), Ballot: "\xff"}},
		command.MVCCUpdate{Request: []byte("junk")}, command.EnableFeature{Name: "other"},
	} {
		require.Error(t, s.Validate(command.Encode(u)), "%+v", u)
	}
	require.NoError(t, s.Validate(command.Encode(envelope(mvcc.Grant{TTL: 5}))))
	require.True(t, s.Grows(command.Encode(command.UpdateAs{User: "u", Update: envelope(mvcc.Put{Key: "k"})})))
	require.False(t, s.Grows(command.Encode(envelope(mvcc.Compact{Revision: 2}))))
}

func TestMVCC_ObeysTheRolesOnPrefixes(t *testing.T) {
	s := New(Options{})
	as := func(user string, u command.Update) command.Update { return command.UpdateAs{User: user, Update: u} }
	applyValue(s, updatesValue(as("root", command.AddUser{Name: "root"}), as("root", command.AddUser{Name: "ann"}),
		as("root", command.GrantRole{User: "ann", Grant: command.Grant{Role: command.RoleWrite, Prefix: "w/"}}),
		as("root", command.GrantRole{User: "ann", Grant: command.Grant{Role: command.RoleRead, Prefix: "r/"}})))
	require.Equal(t, command.CodeDenied, codeAfter(s, as("ann", enableRevisions)))
	require.Nil(t, view(s).MVCC())
	applyValue(s, updatesValue(as("root", enableRevisions), as("root", envelope(mvcc.Grant{ID: 1})), as("root", envelope(mvcc.Put{Key: "r/x", Lease: 1}))))
	for _, c := range []struct {
		user    string
		request mvcc.Request
		allowed bool
	}{
		{"ann", mvcc.Put{Key: "w/x"}, true},
		{"ann", mvcc.Put{Key: "r/x"}, false},
		{"ann", mvcc.DeleteRange{Span: mvcc.Span{Key: "w/", End: "w0"}}, true},
		{"ann", mvcc.DeleteRange{Span: mvcc.Span{Key: "w/", End: "w0\x00"}}, false},
		{"ann", mvcc.DeleteRange{Span: mvcc.Span{Key: "w/", End: mvcc.NoEnd}}, false},
		{"ann", mvcc.DeleteRange{Span: mvcc.Span{Key: "r/", End: "r0"}}, false},
		{"ann", mvcc.Range{Span: mvcc.Span{Key: "r/", End: "r0"}}, true},
		{"ann", mvcc.Txn{If: []mvcc.Compare{{Span: mvcc.Span{Key: "x"}, Field: mvcc.FieldVersion}}}, false},
		{"ann", mvcc.Txn{Else: []mvcc.Request{mvcc.Put{Key: "r/x"}}}, false},
		{"ann", mvcc.Revoke{ID: 1}, false},
		{"ann", mvcc.Compact{Revision: 2}, false},
		{"ann", mvcc.Grant{}, true},
		{"eve", mvcc.Grant{}, false},
		{"root", mvcc.Compact{Revision: 2}, true},
	} {
		require.Equal(t, c.allowed, view(s).CheckMVCC(c.user, c.request) == nil, "%+v", c)
		require.Equal(t, map[bool]command.Code{false: command.CodeDenied}[c.allowed], codeAfter(s, as(c.user, envelope(c.request))), "%+v", c)
	}
}

// An Expire that only its master had accepted may be chosen after the barriers of later ones.
func TestMVCC_AnEarlierMastersUpdateIsVoid(t *testing.T) {
	s := New(Options{})
	applyValue(s, updatesValue(enableRevisions, envelope(mvcc.Grant{ID: 1})))
	earlier, later := core.Ballot{Round: 255, Member: 3}, core.Ballot{Round: 256, Member: 1}
	expire := func(b core.Ballot) command.Update {
		return command.MVCCUpdate{Request: mvcc.Encode(mvcc.Expire{Leases: []mvcc.LeaseRef{{ID: 1, Serial: 1}}}), Ballot: lessor.BallotBytes(b)}
	}
	applyValue(s, core.BarrierValue(later, 0))
	applyValue(s, core.BarrierValue(earlier, 0)) // it may be late as well
	require.Equal(t, command.CodeNotMaster, codeAfter(s, expire(earlier)))
	_, err := mvcc.ReadLease(view(s).MVCC(), 1)
	require.NoError(t, err)
	require.Equal(t, command.CodeOK, codeAfter(s, expire(later)))
	_, err = mvcc.ReadLease(view(s).MVCC(), 1)
	require.ErrorIs(t, err, mvcc.ErrLeaseNotFound)
}

// Limit: Data written and returned by the etcd updates in one instance
func TestMVCC_OneInstanceHasBoundedWritesAndResults(t *testing.T) {
	s := New(Options{})
	applyValue(s, updatesValue(enableRevisions, envelope(mvcc.Put{Key: "k", Value: make([]byte, mvcc.MaxValueBytes)})))
	again := envelope(mvcc.Put{Key: "k", IgnoreValue: true, Previous: true})
	counts := map[command.Code]int{}
	for _, result := range applyValue(s, updatesValue(slices.Repeat([]command.Update{again}, 100)...)) {
		counts[ResultOf(result).Code]++
	}
	require.Equal(t, map[command.Code]int{command.CodeOK: 7, command.CodeUnknownFailure: 25, command.CodeMaxConnections: 68}, counts)
	require.Equal(t, command.CodeOK, codeAfter(s, again))
}

func putMany(s *Store, round, size int) {
	var puts []command.Update
	for i := range 400 {
		puts = append(puts, envelope(mvcc.Put{Key: fmt.Sprintf("%04d%d", i, round), Value: make([]byte, size)}))
	}
	applyValue(s, updatesValue(puts...))
}

func TestNeed_BoundsTheGrowthOfTheSecondMap(t *testing.T) {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	for round := range 3 {
		before := d.Used()
		putMany(s, round%2, 1290) // each is slightly too large for a leaf
		need := s.Need()
		require.True(t, s.Freeze())
		require.GreaterOrEqual(t, s.Need(), need)
		settle(s)
		require.LessOrEqual(t, d.Used()-before, need, "round %d", round)
		require.Greater(t, need, int64(needFixed+400*pageBytes))
	}
}

// With any page damaged, either the store refuses to open, or each read and update is correct or
// fails.
func TestMVCC_DamageIsNeverServedOrBuiltOn(t *testing.T) {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	applyValue(s, updatesValue(envelope(mvcc.Grant{ID: 1})))
	putMany(s, 0, 100)
	for s.Freeze() {
		settle(s)
	}
	all := mvcc.Span{Key: "0", End: "1"}
	want, pages := mvcc.Query(view(s).MVCC(), mvcc.Range{Span: all}, 1<<20), s.Stats().Tree.Pages
	refused, stopped := 0, 0
	for page := range int64(pages) {
		damaged := d.Clone()
		require.NoError(t, damaged.Flip("node.db", page*tree.PageSize+50, 1))
		s, err := Open(Options{Disk: damaged, Path: "node.db"})
		if err != nil {
			require.ErrorIs(t, err, tree.ErrDamaged)
			require.ErrorContains(t, err, "node.db")
			refused++
			continue
		}
		got := mvcc.Query(view(s).MVCC(), mvcc.Range{Span: all}, 1<<20)
		_, err = core.ApplyValue(s, s.Applied()+1, updatesValue(envelope(mvcc.DeleteRange{Span: all})), false)
		if got.Refusal == 0 {
			require.Equal(t, want, got)
			continue
		}
		require.Equal(t, mvcc.ErrUnreadable, got.Refusal)
		require.ErrorIs(t, err, tree.ErrDamaged, "page %d", page)
		require.EqualValues(t, 2, s.Stats().FailedReads)
		stopped++
	}
	require.NotZero(t, refused)
	require.NotZero(t, stopped)
}

func TestImport_RefusesASnapshotWithoutAllOfTheSecondTree(t *testing.T) {
	from := rarelyFrozen(simdisk.NewMem(0))
	applySets(from, "plain")
	putMany(from, 0, 10)
	from.Freeze()
	settle(from)
	export := from.Export()
	backup := simdisk.NewMem(0)
	require.NoError(t, Copy{Disk: backup, Path: "backup.db"}.Build(from.Export()))
	copied, err := Open(Options{Disk: backup, Path: "backup.db"})
	require.NoError(t, err)
	require.EqualValues(t, twoTreesManifest, copied.Export().Manifest()[0], "a backup has both trees")
	in, err := onDisk(simdisk.NewMem(0), Options{}).Import(export.Manifest(), "")
	require.NoError(t, err)
	stray := appendEntry(make([]byte, chunkHeader), []byte("\x02key"), nil)
	finishChunk(stray, 1)
	require.ErrorIs(t, in.Add(stray), errChunk)
	chunk, _, done, err := export.Read(nil, true, 1000)
	require.NoError(t, err)
	require.False(t, done)
	require.NoError(t, in.Add(chunk))
	require.ErrorIs(t, in.Finish(), core.ErrSnapshot)
}

func TestMVCC_AnExpireSparesALaterLeaseWithTheSameID(t *testing.T) {
	s, grant := rarelyFrozen(simdisk.NewMem(0)), envelope(mvcc.Grant{ID: 1})
	late := envelope(mvcc.Expire{Leases: []mvcc.LeaseRef{{ID: 1, Serial: 1}}})
	applyValue(s, updatesValue(grant, envelope(mvcc.Revoke{ID: 1}), grant, late))
	require.Equal(t, command.CodeOK, codeAfter(s, envelope(mvcc.Put{Key: "k", Lease: 1})))
}

func TestLease_IDsDifferBetweenClustersFromVersion7On(t *testing.T) {
	firstID := func(tag uint32, version byte, reopen bool) int64 {
		d := simdisk.NewMem(0)
		s := rarelyFrozen(d)
		applyValue(s, core.BarrierValue(core.Ballot{Round: 1}, tag))
		applyValue(s, core.VersionValue(version))
		if reopen {
			s = reopened(t, s, d)
		}
		return revise(t, s, mvcc.Grant{TTL: 5}).Leases[0].ID
	}
	const ofRelease020 = 0x5e3779b97f4a7c15
	require.EqualValues(t, ofRelease020, firstID(1, 6, false))
	require.NotEqual(t, firstID(1, 7, false), firstID(2, 7, false))
	require.Equal(t, firstID(1, 7, false), firstID(1, 7, true))
}
