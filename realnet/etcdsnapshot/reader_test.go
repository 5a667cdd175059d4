package etcdsnapshot

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// draft holds the entries of a snapshot by bucket and key.
type draft map[string]map[string][]byte

func newDraft() draft { return draft{bucketKey: {}, bucketLease: {}, bucketMeta: {}} }

func (d draft) set(p position, kv *mvccpb.KeyValue) {
	encoded, err := proto.Marshal(kv)
	if err != nil {
		panic(err)
	}
	d[bucketKey][string(p.encode())] = encoded
}

func (d draft) put(sub int64, e mvcc.Entry) {
	d.set(position{revision: e.ModRevision, sub: sub},
		&mvccpb.KeyValue{Key: []byte(e.Key), Value: e.Value, CreateRevision: e.CreateRevision, ModRevision: e.ModRevision, Version: e.Version, Lease: e.Lease})
}

func (d draft) delete(revision, sub int64, key string) {
	d.set(position{revision: revision, sub: sub, tombstone: true}, &mvccpb.KeyValue{Key: []byte(key)})
}

func (d draft) grant(id, ttl int64) { d[bucketLease][string(leaseKey(id))] = leaseValue(id, ttl) }

func firstVersion(key string, revision int64) mvcc.Entry {
	return mvcc.Entry{Key: key, Value: []byte("v"), CreateRevision: revision, ModRevision: revision, Version: 1}
}

// draftPageSize is small, so that a few keys make a tree with several levels.
const draftPageSize = 512

// database writes the draft with the bbolt library.
func (d draft) database(t testing.TB) []byte {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, PageSize: draftPageSize})
	require.NoError(t, err)
	defer db.Close()
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		for name, entries := range d {
			b, err := tx.CreateBucket([]byte(name))
			require.NoError(t, err)
			for _, key := range slices.Sorted(maps.Keys(entries)) {
				require.NoError(t, b.Put([]byte(key), entries[key]))
			}
		}
		return nil
	}))
	var out bytes.Buffer
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		_, err := tx.WriteTo(&out)
		return err
	}))
	return out.Bytes()
}

func withChecksum(database []byte) []byte {
	sum := sha256.Sum256(database)
	return slices.Concat(database, sum[:])
}

func readBytes(file []byte) (*Snapshot, error) { return Read(bytes.NewReader(file), int64(len(file))) }

// exported implements mvcc.Saver.
type exported struct {
	revision int64
	leases   []mvcc.Lease
	entries  []mvcc.Entry
}

func (x *exported) Revision(revision int64) error {
	x.revision = revision
	return nil
}

func (x *exported) Lease(l mvcc.Lease) error {
	x.leases = append(x.leases, l)
	return nil
}

func (x *exported) Entry(e mvcc.Entry) error {
	e.Value = bytes.Clone(e.Value)
	x.entries = append(x.entries, e)
	return nil
}

func readAndExport(t *testing.T, file []byte) (Contents, exported) {
	t.Helper()
	s, err := readBytes(file)
	require.NoError(t, err)
	var x exported
	require.NoError(t, s.Save(&x))
	return s.Contents, x
}

func realSnapshot(t testing.TB, version string) []byte {
	compressed, err := os.ReadFile("testdata/etcd-" + version + ".db.gz")
	require.NoError(t, err)
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	require.NoError(t, err)
	file, err := io.ReadAll(r)
	require.NoError(t, err)
	return file
}

// testdata/README.md lists the requests that produced these files.
func TestRead_SnapshotsOfEveryEtcdRelease(t *testing.T) {
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		t.Run(version, func(t *testing.T) {
			contents, x := readAndExport(t, realSnapshot(t, version))
			require.Equal(t, exported{revision: 13, leases: []mvcc.Lease{{ID: 7, TTL: 600}, {ID: -8, TTL: 900}}, entries: []mvcc.Entry{
				{Key: "again", Value: []byte("2"), CreateRevision: 9, ModRevision: 9, Version: 1},
				{Key: "kept", Value: []byte("c"), CreateRevision: 3, ModRevision: 6, Version: 3},
				{Key: "large", Value: bytes.Repeat([]byte("v"), 10000), CreateRevision: 11, ModRevision: 11, Version: 1},
				{Key: "leased", Value: []byte("x"), CreateRevision: 10, ModRevision: 10, Version: 1, Lease: 7},
			}}, x)
			require.Len(t, contents.Members, 1)
			require.Len(t, contents.Members[0].PeerURLs, 1)
			require.NotEmpty(t, contents.Members[0].Name)
			require.Greater(t, contents.Applied, uint64(13))
			require.Equal(t, Contents{Revision: 13, Keys: 4, Bytes: 10023, Leases: 2, History: 7, Policy: contents.Policy,
				Members: contents.Members, Applied: contents.Applied, Checksum: contents.Checksum,
				Alarms: Names{1, []string{"NOSPACE"}}}, contents)
			require.False(t, contents.Policy.Open())
			require.Equal(t, []string{"root"}, contents.Policy.Roles())
			require.Equal(t, "root", contents.Policy.Admin())
			require.NotEmpty(t, contents.Policy.IncompleteHash("root"))
			require.True(t, contents.Policy.HasUser("app"))
		})
	}
}

func TestRead_FindsTheLatestVersionsWithAnyAmountOfMemory(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	d := newDraft()
	live := map[string]mvcc.Entry{}
	for i := range int64(900) {
		revision, sub := 2+i/3, i%3
		n := random.IntN(120)
		key := fmt.Sprint(n, strings.Repeat("k", n%7))
		if random.IntN(4) == 0 {
			d.delete(revision, sub, key)
			delete(live, key)
			continue
		}
		e := firstVersion(key, revision)
		e.Value = fmt.Append(nil, i)
		d.put(sub, e)
		live[key] = e
	}
	want := slices.SortedFunc(maps.Values(live), func(a, b mvcc.Entry) int { return strings.Compare(a.Key, b.Key) })
	file := withChecksum(d.database(t))
	for _, budget := range []int{1, 300, 2000, defaultBatchBytes} {
		s, err := read(bytes.NewReader(file), int64(len(file)), budget)
		require.NoError(t, err)
		var x exported
		require.NoError(t, s.Save(&x))
		require.Equal(t, want, x.entries, "with %d bytes", budget)
		require.EqualValues(t, 900-len(want), s.History)
	}
}

func TestBatch_StaysWithinItsBudget(t *testing.T) {
	b := &batch{budget: 1000}
	for i := 1000; i > 0; i-- {
		b.add(fmt.Appendf(nil, "%04d", i), record{size: 1})
		require.LessOrEqual(t, len(b.keys)+len(b.records)*recordBytes, b.budget)
	}
}

func TestRead_ReportsTheTimeUntilEtcdChangesTheKeys(t *testing.T) {
	bump := func(d draft) { d[bucketKey][string(position{revision: 50}.encode())] = []byte{} }
	saved := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, 5), uint64(testSavedAt.UnixMilli()))
	for name, c := range map[string]struct {
		edit    func(draft)
		savedAt time.Time
	}{
		"unchanged":          {func(draft) {}, testSavedAt},
		"bumped":             {bump, testSavedAt},
		"changed":            {func(d draft) { d.delete(6, 0, "a") }, time.Time{}},
		"changed and bumped": {func(d draft) { d.delete(6, 0, "a"); bump(d) }, time.Time{}},
		"bumped and changed": {func(d draft) { bump(d); d.delete(51, 0, "a") }, time.Time{}},
	} {
		d := newDraft()
		d.put(0, firstVersion("a", 5))
		d[bucketMeta][metaSaved] = saved
		c.edit(d)
		contents, _ := readAndExport(t, withChecksum(d.database(t)))
		require.Equal(t, c.savedAt, contents.SavedAt, name)
	}
}

func TestRead_TheRevisionIsTheHighestThatEtcdRecorded(t *testing.T) {
	at50 := position{revision: 50}.encode()
	for name, edit := range map[string]func(draft){
		"deletion":              func(d draft) { d.delete(50, 0, "other") },
		"finished compaction":   func(d draft) { d[bucketMeta][metaFinishedCompaction] = at50 },
		"unfinished compaction": func(d draft) { d[bucketMeta][metaScheduledCompaction] = at50 },
		"bumped revision":       func(d draft) { d[bucketKey][string(at50)] = []byte{} },
	} {
		d := newDraft()
		d.put(0, firstVersion("a", 5))
		d[bucketMeta][metaFinishedCompaction] = position{revision: 3}.encode()
		edit(d)
		_, x := readAndExport(t, withChecksum(d.database(t)))
		require.Equal(t, exported{revision: 50, entries: []mvcc.Entry{firstVersion("a", 5)}}, x, name)
	}
	_, x := readAndExport(t, withChecksum(newDraft().database(t)))
	require.Equal(t, exported{revision: 1}, x)
}

func TestRead_AKeyWhoseLeaseIsMissingIsKeptAndReported(t *testing.T) {
	d := newDraft()
	e := firstVersion("orphan", 2)
	e.Lease = 9
	d.put(0, e)
	contents, x := readAndExport(t, withChecksum(d.database(t)))
	require.Equal(t, Names{1, []string{"orphan"}}, contents.Orphans)
	require.Equal(t, []mvcc.Entry{firstVersion("orphan", 2)}, x.entries)
}

func TestRead_RefusesImpossibleEntries(t *testing.T) {
	put := func(edit func(*mvccpb.KeyValue)) func(draft) {
		return func(d draft) {
			kv := &mvccpb.KeyValue{Key: []byte("k"), CreateRevision: 3, ModRevision: 5, Version: 2}
			edit(kv)
			d.set(position{revision: 5}, kv)
		}
	}
	for name, edit := range map[string]func(draft){
		"empty key":            put(func(kv *mvccpb.KeyValue) { kv.Key = nil }),
		"other mod revision":   put(func(kv *mvccpb.KeyValue) { kv.ModRevision = 6 }),
		"no create revision":   put(func(kv *mvccpb.KeyValue) { kv.CreateRevision = 0 }),
		"created later":        put(func(kv *mvccpb.KeyValue) { kv.CreateRevision = 6 }),
		"no version":           put(func(kv *mvccpb.KeyValue) { kv.Version = 0 }),
		"maximal version":      put(func(kv *mvccpb.KeyValue) { kv.Version = math.MaxInt64 }),
		"revision 0":           func(d draft) { d.delete(0, 1, "k") },
		"negative revision":    func(d draft) { d.delete(-1, 0, "k") },
		"maximal revision":     func(d draft) { d.delete(maxRevision+1, 0, "k") },
		"maximal compaction":   func(d draft) { d[bucketMeta][metaScheduledCompaction] = position{revision: math.MaxInt64}.encode() },
		"short compaction":     func(d draft) { d[bucketMeta][metaFinishedCompaction] = []byte{1} },
		"short position":       func(d draft) { d[bucketKey]["x"] = nil },
		"duplicated position":  func(d draft) { d.delete(2, 0, "a") },
		"malformed message":    func(d draft) { d[bucketKey][string(position{revision: 5}.encode())] = []byte("\x0a\x01k\xff") },
		"lease 0":              func(d draft) { d.grant(0, 5) },
		"TTL 0":                func(d draft) { d.grant(1, 0) },
		"negative TTL":         func(d draft) { d.grant(1, -1) },
		"excessive TTL":        func(d draft) { d.grant(1, mvcc.MaxTTL+1) },
		"lease under wrong ID": func(d draft) { d[bucketLease][string(leaseKey(2))] = leaseValue(1, 5) },
		"no bucket of keys":    func(d draft) { delete(d, bucketKey) },
	} {
		d := newDraft()
		d.put(0, firstVersion("a", 2))
		edit(d)
		_, err := readBytes(withChecksum(d.database(t)))
		require.ErrorIs(t, err, ErrDamaged, name)
	}
}

func TestRead_RefusesDataThatExceedsALimit(t *testing.T) {
	large := func(keyBytes, valueBytes int) func(draft) {
		return func(d draft) {
			e := firstVersion(strings.Repeat("k", keyBytes), 2)
			e.Value = make([]byte, valueBytes)
			d.put(0, e)
		}
	}
	edits := map[string]func(draft){
		"key":     large(mvcc.MaxKeyBytes+1, 0),
		"value":   large(1, mvcc.MaxValueBytes+1),
		"message": large(1, maxMessageSize),
		"lease": func(d draft) {
			d.grant(1, 5)
			for i := range int64(mvcc.MaxLeaseKeys + 1) {
				d.put(i, mvcc.Entry{Key: fmt.Sprint(i), CreateRevision: 2, ModRevision: 2, Version: 1, Lease: 1})
			}
		},
	}
	if testing.Short() {
		delete(edits, "lease") // needs tens of thousands of keys
	}
	for name, edit := range edits {
		d := newDraft()
		edit(d)
		_, err := readBytes(withChecksum(d.database(t)))
		require.ErrorIs(t, err, ErrOverLimit, name)
	}
}

// smallDatabase has a branch page above several leaves in bucketKey.
func smallDatabase(t testing.TB) []byte {
	d := newDraft()
	d.grant(1, 5)
	for i := range int64(20) {
		e := firstVersion(fmt.Sprint("key", i%15), 2+i)
		e.Lease = i % 2
		d.put(0, e)
	}
	d.delete(30, 0, "key3")
	d[bucketMeta][metaFinishedCompaction] = position{revision: 2}.encode()
	return d.database(t)
}

func TestRead_RefusesAnyFlippedByteAndAnyTruncation(t *testing.T) {
	database := smallDatabase(t)
	file := withChecksum(database)
	stride := 1
	if testing.Short() {
		stride = 7
	}
	for i := range file {
		// The checksum at the end is always tested in full.
		if i%stride != 0 && i < len(database) {
			continue
		}
		file[i] ^= 1
		_, err := readBytes(file)
		require.ErrorIs(t, err, ErrDamaged, "byte %d is flipped", i)
		file[i] ^= 1

		want := ErrDamaged
		if i == len(database) {
			want = ErrNoChecksum
		}
		_, err = readBytes(file[:i])
		require.ErrorIs(t, err, want, "truncated to %d bytes", i)
	}
}

func TestRead_RefusesBrokenPagesWithAValidChecksum(t *testing.T) {
	le := binary.LittleEndian
	intact := smallDatabase(t)
	var branch int
	for le.Uint16(intact[branch*draftPageSize+8:]) != branchPage {
		branch++
	}
	child := func(page []byte, i int) []byte { return page[pageHeaderSize+i*elementSize+8:][:8] }
	leaf := int(le.Uint64(child(intact[branch*draftPageSize:], 0)))
	const second = pageHeaderSize + elementSize
	for name, edit := range map[string]func(branchPage, leafPage []byte){
		"loop":                 func(b, _ []byte) { le.PutUint64(child(b, 0), uint64(branch)) },
		"shared child":         func(b, _ []byte) { copy(child(b, 1), child(b, 0)) },
		"child beyond the end": func(b, _ []byte) { le.PutUint64(child(b, 0), 1<<60) },
		"header as child":      func(b, _ []byte) { le.PutUint64(child(b, 0), 1) },
		"empty branch":         func(b, _ []byte) { le.PutUint16(b[10:], 0) },
		"wrong number":         func(_, l []byte) { l[0]++ },
		"unknown kind":         func(_, l []byte) { l[8] = 0x10 },
		"too many elements":    func(_, l []byte) { le.PutUint16(l[10:], math.MaxUint16) },
		"endless page":         func(_, l []byte) { le.PutUint32(l[12:], math.MaxUint32) },
		"nested bucket":        func(_, l []byte) { l[second] = bucketFlag },
		"key outside the page": func(_, l []byte) { le.PutUint32(l[second+4:], math.MaxUint32) },
		"endless key":          func(_, l []byte) { le.PutUint32(l[second+8:], math.MaxUint32) },
		"endless value":        func(_, l []byte) { le.PutUint32(l[second+12:], math.MaxUint32) },
	} {
		database := bytes.Clone(intact)
		edit(database[branch*draftPageSize:], database[leaf*draftPageSize:])
		_, err := readBytes(withChecksum(database))
		require.ErrorIs(t, err, ErrDamaged, name)
	}
}

// FuzzRead repairs all checksums of its input. A store must accept every snapshot that Read accepts.
func FuzzRead(f *testing.F) {
	f.Add(smallDatabase(f))
	f.Add(newDraft().database(f))
	f.Fuzz(func(t *testing.T, input []byte) {
		database := make([]byte, max(headerPages*draftPageSize, len(input)/sectorSize*sectorSize))
		copy(database, input)
		for _, header := range [][]byte{database, database[draftPageSize:]} {
			sum := fnv.New64a()
			sum.Write(header[headerMagicAt:headerChecksumAt])
			binary.LittleEndian.PutUint64(header[headerChecksumAt:], sum.Sum64())
		}
		file := withChecksum(database)
		s, err := read(bytes.NewReader(file), int64(len(file)), 10*recordBytes)
		if err != nil {
			require.NotErrorIs(t, err, errModified, "a read went beyond the end of the file")
			require.True(t, errors.Is(err, ErrDamaged) || errors.Is(err, ErrOverLimit), err)
			return
		}
		store, err := kvstore.Open(kvstore.Options{Disk: simdisk.NewMem(0), Path: "store"})
		require.NoError(t, err)
		defer store.Close()
		require.NoError(t, store.Bind(core.Incarnation{1}))
		require.NoError(t, store.Populate(0, s.Policy, s.Save))
		view := store.View().(*kvstore.View)
		defer view.Release()
		counters, err := mvcc.ReadCounters(view.MVCC())
		require.NoError(t, err)
		require.Equal(t, s.Keys, counters.Keys)
		require.Equal(t, s.Leases, counters.Leases)
		require.Greater(t, counters.Compacted, s.Revision)
	})
}

func TestRead_ReportsValuesThatExceedTheDefaultRequestSize(t *testing.T) {
	d := newDraft()
	for i, key := range []string{"a", "b"} {
		e := firstVersion(key, int64(2+i))
		e.Value = make([]byte, mvcc.DefaultRequestBytes-putOverhead-len(key)+i)
		d.put(0, e)
	}
	contents, _ := readAndExport(t, withChecksum(d.database(t)))
	require.Equal(t, Names{1, []string{"b"}}, contents.Oversized)
	require.EqualValues(t, mvcc.DefaultRequestBytes+1, contents.OversizedBytes)
}
