package keylist

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func put(space Space, key, value string) command.Update {
	if space == Etcd {
		return command.MVCCUpdate{Request: mvcc.Encode(mvcc.Put{Key: key, Value: []byte(value)})}
	}
	return command.Set{Key: key, Value: []byte(value)}
}

func putKeys(space Space, keys ...string) (updates []command.Update) {
	for _, key := range keys {
		updates = append(updates, put(space, key, "v"))
	}
	return updates
}

// readerAfter returns the Reader of the admin "root" for a store that has applied the updates.
// If the name of the test ends with inFile, the store has also written a checkpoint.
func readerAfter(t *testing.T, updates ...command.Update) Reader {
	store, err := kvstore.Open(kvstore.Options{Disk: simdisk.NewMem(0), Path: "node.db"})
	require.NoError(t, err)
	require.NoError(t, store.Bind(core.Incarnation{1}))
	var batch [][]byte
	for _, u := range slices.Concat([]command.Update{command.AddUser{Name: "root"}, command.EnableFeature{Name: command.FeatureRevisions}}, updates) {
		batch = append(batch, command.Encode(command.UpdateAs{User: "root", Update: u}))
	}
	_, err = core.ApplyValue(store, 1, core.EncodeBatch(batch), false)
	require.NoError(t, err)
	if strings.HasSuffix(t.Name(), inFile) {
		require.True(t, store.Freeze())
		require.NoError(t, store.FinishCheckpoint())
	}
	view := store.View().(*kvstore.View)
	t.Cleanup(view.Release)
	return Reader{View: view, User: "root", Charge: func(int) bool { return true }}
}

// names returns the names of the rows on all pages of a prefix.
func names(t *testing.T, r Reader, space Space, prefix string) (all []string) {
	t.Helper()
	for start := ""; ; {
		p, err := r.List(space, prefix, start)
		require.NoError(t, err)
		for _, row := range p.Rows {
			all = append(all, row.Name)
		}
		if p.Next == "" {
			return all
		}
		require.Greater(t, p.Next, start)
		start = p.Next
	}
}

const inFile = "-in-file"

func inBothSpaces(t *testing.T, test func(*testing.T, Space)) {
	for _, space := range []Space{Native, Etcd} {
		t.Run(string(space), func(t *testing.T) { test(t, space) })
		t.Run(string(space)+inFile, func(t *testing.T) { test(t, space) })
	}
}

func TestList_GroupsKeysIntoFolders(t *testing.T) {
	inBothSpaces(t, func(t *testing.T, space Space) {
		keys := putKeys(space, "/registry/a", "a", "a/", "a//x", "a/b", "a/c/d", "a/c/e", "a0", "ab/c", "\xff/\xff", "\xff\xff")
		r := readerAfter(t, append(keys, put(space.Other(), "other", "v"))...)
		require.Equal(t, []string{"/", "a", "a/", "a0", "ab/", `\xff/`, `\xff\xff`}, names(t, r, space, ""))
		require.Equal(t, []string{"", "/", "b", "c/"}, names(t, r, space, "a/"))
		require.Equal(t, []string{"c/"}, names(t, r, space, "a/c"))
		require.Equal(t, []string{`\xff/`, `\xff\xff`}, names(t, r, space, "\xff"))
		require.Empty(t, names(t, r, space, "other"))
		require.True(t, r.HasKeys(space.Other(), "oth"))
		require.True(t, r.Exists(space, "a/b"))
		require.False(t, r.Exists(space, "a/c"))
	})
}

func TestList_SkipsTheContentsOfFolders(t *testing.T) {
	inBothSpaces(t, func(t *testing.T, space Space) {
		var keys, folders []string
		for i := range maxRows + 1 {
			folders = append(folders, fmt.Sprintf("%02d/", i))
			keys = append(keys, folders[i]+"a", folders[i]+"b", folders[i]+"c")
		}
		r := readerAfter(t, putKeys(space, keys...)...)
		require.Equal(t, folders, names(t, r, space, ""))
		visited := 0
		r.Charge = func(int) bool { visited++; return true }
		_, err := r.List(space, "", "")
		require.NoError(t, err)
		require.Equal(t, maxRows+1, visited)
	})
}

func TestReader_RevealsOnlyWhatTheUserMayRead(t *testing.T) {
	inBothSpaces(t, func(t *testing.T, space Space) {
		updates := putKeys(space, "app/a/1", "app/a/x/2", "app/b/1", "app/c1", "app/c2/x", "app/d", "secret/k", "top", "unused/secret")
		updates = append(updates, command.AddUser{Name: "alice"})
		for _, prefix := range []string{"app/c", "app/a/x/", "app/a/", "unused/alice/"} {
			updates = append(updates, command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleRead, Prefix: prefix}})
		}
		r := readerAfter(t, updates...)
		r.User = "alice"
		require.Equal(t, []string{"app/"}, names(t, r, space, ""), "unused/ has no readable key")
		require.Equal(t, []string{"a/", "c1", "c2/"}, names(t, r, space, "app/"))
		require.Equal(t, []string{"1", "x/"}, names(t, r, space, "app/a/"))
		p, err := r.List(space, "", "b")
		require.NoError(t, err)
		require.Empty(t, p.Rows)

		// The refusal must not depend on whether anything exists.
		for _, path := range []string{"secret/", "secret/k", "app/b/1", "missing"} {
			_, err := r.List(space, path, "")
			require.ErrorContains(t, err, "alice lacks the role read")
			_, err = r.Get(space, path)
			require.ErrorContains(t, err, "alice lacks the role read")
			require.False(t, r.HasKeys(space, path))
			require.False(t, r.Exists(space, path))
		}
		r.User = "mallory"
		_, err = r.List(space, "", "")
		require.ErrorContains(t, err, "mallory is not a known user")
	})
}

func TestGet_ReturnsTheWholeValueAndTheMetadata(t *testing.T) {
	large := strings.Repeat("v", maxValueBytes+1)
	inBothSpaces(t, func(t *testing.T, space Space) {
		r := readerAfter(t, put(Native, "k", large), put(Etcd, "first", ""), put(Etcd, "k", "old"), put(Etcd, "between", ""),
			command.MVCCUpdate{Request: mvcc.Encode(mvcc.Grant{ID: 7, TTL: 60})},
			command.MVCCUpdate{Request: mvcc.Encode(mvcc.Put{Key: "k", Value: []byte(large), Lease: 7})})
		charged := 0
		r.Charge = func(bytes int) bool { charged += bytes; return true }
		want := Entry{Value: Value(large), Size: int64(len(large))}
		if space == Etcd {
			want = Entry{Value: want.Value, Size: want.Size, CreateRevision: 3, ModRevision: 5, Version: 2, Lease: 7, LeaseTTL: 60}
		}
		e, err := r.Get(space, "k")
		require.NoError(t, err)
		require.Equal(t, want, e)
		require.InDelta(t, len(large), charged, metadataBytes)
		_, err = r.Get(space, "")
		require.ErrorIs(t, err, ErrNotFound)
	})
}

// metadataBytes is an upper bound for the metadata that is stored with an etcd value.
const metadataBytes = 64

// deletions is a source that skips the given number of deleted entries and then finds nothing.
type deletions struct {
	source
	count int
}

func (d deletions) first(_, _ string, reserve func(int) bool) (string, error) {
	for n := 0; n < d.count && reserve(kvstore.ReserveLongScan); {
		n += kvstore.LongScanEntries
	}
	return "", ErrNotFound
}

// Limit: Page size in the key browser
// Limit: Length of keys in the key browser's links
func TestList_IsBounded(t *testing.T) {
	inBothSpaces(t, func(t *testing.T, space Space) {
		updates := []command.Update{put(space, "values/a", strings.Repeat("v", maxValueBytes-metadataBytes)), put(space, "values/b", strings.Repeat("v", maxValueBytes+1))}
		for i := range maxRows + 1 {
			updates = append(updates, put(space, fmt.Sprintf("many/%02d", i), "v"))
		}
		tail := strings.Repeat("k", maxKeyBytes/8) + "/"
		for i := range 10 {
			updates = append(updates, put(space, fmt.Sprintf("long/%d%s", i, tail), "v"))
		}
		r := readerAfter(t, updates...)

		p, err := r.List(space, "values/", "")
		require.NoError(t, err)
		require.Equal(t, Row{Name: "a", Path: "values/a", Value: strings.Repeat("v", shownBytes) + "…", Size: maxValueBytes - metadataBytes}, p.Rows[0])
		require.True(t, p.Rows[1].Unread)
		require.InDelta(t, maxValueBytes, p.Rows[1].Size, metadataBytes)

		p, err = r.List(space, "many/", "")
		require.NoError(t, err)
		require.Len(t, p.Rows, maxRows)
		require.Equal(t, "many/49\x00", p.Next)

		p, err = r.List(space, "long/", "")
		require.NoError(t, err)
		require.Len(t, p.Rows, 8)
		require.Equal(t, Row{Name: "0" + tail[:shownBytes-1] + "…", TooLong: true, Value: "v", Size: 1}, p.Rows[0])
		require.Len(t, p.Next, maxStartBytes)
		require.Len(t, names(t, r, space, "long/"), 10)
	})

	l := lister{source: deletions{count: maxSkipped + kvstore.LongScanEntries}, charge: func(int) bool { return true }, readable: []string{""}}
	_, err := l.page("", "")
	require.ErrorIs(t, err, errSkipped)

	crumbs, rest := Crumbs(strings.Repeat("/", maxFolderBytes+2))
	require.Len(t, crumbs, maxCrumbs)
	require.Equal(t, "//", rest)
}

// Limit: Value on the page of a key
func TestValue_TextIsCompleteAndBinaryDataIsDumped(t *testing.T) {
	text := Value("a" + strings.Repeat("ö", 2*dumpBytes))
	require.True(t, text.IsText())
	var all strings.Builder
	for chunk := range text.Text() {
		require.True(t, Value(chunk).IsText())
		require.LessOrEqual(t, len(chunk), chunkBytes+1)
		all.WriteString(chunk)
	}
	require.Equal(t, string(text), all.String())

	require.True(t, Value("{\r\n\t\"a\": \"\\n\"\n}").IsText())
	for _, binary := range []string{"\x00", "\xff", "a\u202eb", "\x1b[0m"} {
		require.False(t, Value(binary).IsText(), "%q", binary)
	}
	require.Equal(t, dumpBytes/16, strings.Count(make(Value, dumpBytes+1).Dump(), "\n"))
}

func TestPrintable(t *testing.T) {
	for raw, want := range map[string]string{`{"größe": 1}`: `{"größe": 1}`, "\x00\xff\n": `\x00\xff\n`, `\x00`: `\\x00`, "a\u202eb": `a\u202eb`} {
		require.Equal(t, want, Printable(raw))
	}
}
