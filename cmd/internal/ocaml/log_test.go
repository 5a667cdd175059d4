package ocaml

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	old "github.com/openvstorage/arakoon-go/cmd/internal/ocaml/ocamltest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func unhex(s string) []byte {
	b, err := hex.DecodeString(strings.Join(strings.Fields(s), ""))
	if err != nil {
		panic(err)
	}
	return b
}

// describe writes a value as "tag:key" for each step.
func describe(v Value) string {
	var steps []string
	for _, u := range v.Updates() {
		for s := range u.Steps() {
			steps = append(steps, fmt.Sprintf("%d:%s", s.Tag, s.Key))
		}
	}
	return strings.Join(steps, " ")
}

func entriesOf(name string, file []byte) (all []string, err error) {
	err = readLogFile(name, bytes.NewReader(file), func(e *Entry) error {
		all = append(all, fmt.Sprintf("%d=%s", e.Instance, describe(e.Value)))
		return nil
	})
	return all, err
}

// vectors has an update of each tag, written by hand.
var vectors = map[string]string{
	"1:k":           "01000000 01000000 6b 01000000 76",
	"2:k":           "02000000 01000000 6b",
	"3:k":           "03000000 01000000 6b 00 01 01000000 77",
	"4:":            "04000000 01000000 6d 0000000000000000",
	"5: 1:x 5: 2:x": "05000000 02000000 01000000 01000000 78 01000000 79 05000000 01000000 02000000 01000000 78",
	"6:":            "06000000",
	"7:f":           "07000000 01000000 66 01 03000000 617267",
	"8:k":           "08000000 01000000 6b 01 01000000 76",
	"9:n":           "09000000 01000000 6e 01 04000000 626c6f62",
	"10:":           "0a000000 01 01000000 61 01 01000000 6b 00 01 01000000 7a",
	"11:":           "0b000000 00 01000000 6b 01 04000000 6c656674 01 05000000 7269676874",
	"12:":           "0c000000 04000000 6c656674 01000000 6d 05000000 7269676874",
	"13: 1:s":       "0d000000 01000000 01000000 01000000 73 01000000 74",
	"14:pre":        "0e000000 03000000 707265",
	"15:k":          "0f000000 01000000 6b",
	"16:k":          "10000000 01000000 6b 00",
	"17:p":          "11000000 01000000 70 01000000 02000000 02000000 7032 02000000 7031",
}

func TestValue_EveryTag(t *testing.T) {
	for want, text := range vectors {
		update := unhex(text)
		for _, body := range [][]byte{update, old.Value(update), old.Marked(update, "opened:n"), old.Fields(old.Value(update), old.None)} {
			v, _, err := decodeValue(body)
			require.NoError(t, err, want)
			require.Equal(t, want, describe(v))
		}
		for cut := range len(update) {
			_, _, err := decodeValue(update[:cut])
			require.Error(t, err, "%s, cut to %d bytes", want, cut)
		}
	}
	s, _ := decoderOf(unhex(vectors["17:p"])).step()
	require.Equal(t, []string{"p1", "p2"}, s.Keys())
	s, _ = decoderOf(unhex(vectors["3:k"])).step()
	require.Equal(t, Step{Tag: TagTestAndSet, Key: []byte("k"), Value: command.Some([]byte("w"))}, s)
}

func TestValue_RefusesMalformedInput(t *testing.T) {
	for want, body := range map[string][]byte{
		"18 is not a valid update tag":                  old.Fields(18),
		"120 is not a valid kind of value":              old.Fields(0xff, byte('x')),
		"2 is not a valid boolean":                      old.Fields(16, "k", byte(2)),
		"2 is not a valid kind of range assertion":      old.Fields(17, "p", 2, 0),
		"the field sizes do not match the entry length": old.Fields(old.Marked(old.Fields(6), "m"), byte(0)),
	} {
		_, _, err := decodeValue(body)
		require.EqualError(t, err, want)
	}
}

func TestValue_NestsWithoutALimit(t *testing.T) {
	const depth = 100_000
	for _, body := range [][]byte{
		old.Fields(bytes.Repeat(old.Fields(5, 1), depth), 6),
		old.Fields(11, bytes.Repeat(old.Fields(false, ""), depth), bytes.Repeat(old.Fields(true, ""), depth+1)),
	} {
		_, _, err := decodeValue(body)
		require.NoError(t, err)
	}
}

func TestLogFile_WrittenByHand(t *testing.T) {
	got, err := entriesOf("000.tlog", unhex(`0200000000000000 ccbb280b 36000000 ff000000 63 00 02000000
		02000000 01000000 62 01000000 01000000 61 01000000 31 01 10000000 636c6f7365643a6172616b6f6f6e5f30`))
	require.NoError(t, err)
	require.Equal(t, []string{"2=1:a 2:b"}, got, "the last update stands first")
	got, err = entriesOf("000.tlx", unhex(`06000000 736e61707079 0100000000000000 4b000000 48 ec
		000000000000000016438e2f1a000000ff0000006d090000006172616b6f6f6e5f30004e7253000000000100000000000000ff16c05c0e000000ff00
		2c 000063000100000006000000`))
	require.NoError(t, err)
	require.Equal(t, []string{"0=", "1=6:"}, got)
}

// Limit: Size of a log entry, key or value for `arakoon cluster import`
func TestLogFile_HostileLengthsTakeNoMemory(t *testing.T) {
	first := int64(0)
	for _, c := range []struct {
		name, want string
		file       []byte
	}{
		{"0.tlog", "the limit is 64 MiB", old.Fields(first, 1, MaxEntryBytes+1)},
		{"0.tlog", "unexpected end of data in the entry of instance 0", old.Fields(first, 1, MaxEntryBytes)},
		{"0.tlx", "invalid block size", old.Fields("snappy", first, -1)},
		{"0.tlx", "unexpected end of data in a block", old.Fields("snappy", first, maxBlockBytes)},
		{"0.tlx", "invalid block size", old.Fields("snappy", first, string(binary.AppendUvarint(nil, maxBlockBytes)))},
		{"0.tlf", "unexpected end of data in a block", old.Fields(first, -1, []byte(old.Bzip2(old.Entry(0, old.Fields(6)))))},
		// 256 MiB of zeros.
		{"0.tlc", "found zeros instead", old.Fields(0, strings.Repeat(old.Bzip2(make([]byte, 1<<16)), 1<<12))},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := entriesOf(c.name, c.file)
		runtime.ReadMemStats(&after)
		require.ErrorContains(t, err, c.want)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20), c.want)
	}
}

// set is an entry that sets a key.
func set(instance int64, key string) []byte { return old.Entry(instance, old.Value(old.Set(key, ""))) }

// files are the entries of log files, by path.
type files map[string][][]byte

// replayed writes the files, and returns the keys that the entries which count have set.
func (f files) replayed(t *testing.T, first, last int64) (keys string, r Replayed, err error) {
	root := t.TempDir()
	dirs := []string{root, filepath.Join(root, "tlx"), root + "/."}
	require.NoError(t, os.Mkdir(dirs[1], 0o755))
	for name, entries := range f {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), old.File(name, 2, entries...), 0o600))
	}
	log, err := OpenLog(t.Context(), dirs)
	if err != nil {
		return "", r, err
	}
	r, err = log.Replay(t.Context(), first, last, func(e *Entry) error {
		keys += strings.TrimPrefix(describe(e.Value), "1:")
		return nil
	})
	return keys, r, err
}

func TestLog_WhichEntriesCount(t *testing.T) {
	a, b, c, d := set(0, "a"), set(1, "b"), set(2, "c"), set(3, "d")
	damaged := []byte("no entry, and long enough")
	for name, test := range map[string]struct {
		files       files
		first, last int64
		want        string
		replaced    int64
	}{
		"all containers, two directories": {files{"008.tlc": {a}, "tlx/009.tlf": {b}, "tlx/999.tlx": {c}, "1000.tlog": {d}}, 0, End, "abcd", 0},
		"repeated and marked":             {files{"000.tlog": {a, a, b, old.Entry(1, old.Marked(old.Value(old.Set("b", "")), "closed:n"))}}, 0, End, "ab", 0},
		"the newest value counts":         {files{"000.tlog": {a, set(1, "x"), set(1, "y"), b, c}}, 0, End, "abc", 1},
		"replaced in the next file":       {files{"000.tlx": {a, set(1, "x")}, "001.tlog": {b, c}}, 0, End, "abc", 1},
		"files overlap":                   {files{"000.tlx": {a, b, set(2, "x"), set(3, "y")}, "001.tlog": {b, c, d}}, 0, End, "abcd", 0},
		"the archive wins":                {files{"000.tlog": {damaged}, "tlx/000.tlx": {a}, "001.tlog": {b}}, 0, End, "ab", 0},
		"leftovers and empty files":       {files{"000.tlog": {a}, "001.tlx": nil, "002.tlog": {b}, "003.tlog": nil, "003.tlx.part": {damaged}, "004.tlog.tmp": {d}}, 0, End, "ab", 0},
		"a gap below the store":           {files{"000.tlog": {a}, "005.tlog": {c, d}}, 2, End, "cd", 0},
		"damage below the store":          {files{"000.tlog": {damaged}, "001.tlog": {a, damaged}, "002.tlog": {b, c, d}}, 2, End, "cd", 0},
		"the store has it all":            {files{"000.tlog": {a, b}}, 2, End, "", 0},
		"until a replaced one":            {files{"000.tlog": {a, set(1, "x")}, "001.tlog": {b, c}}, 0, 1, "ab", 1},
		"until before the damage":         {files{"000.tlog": {a, b, damaged}, "001.tlog": {damaged}}, 0, 1, "ab", 0},
	} {
		keys, r, err := test.files.replayed(t, test.first, test.last)
		require.NoError(t, err, name)
		require.Equal(t, test.want, keys, name)
		require.Equal(t, test.replaced, r.Replaced, name)
		require.Equal(t, test.first+int64(len(keys))-1, r.Last, name)
	}
}

func TestLog_ReportsCorruptionAndLastValidInstance(t *testing.T) {
	a, b, c, d := set(0, "a"), set(1, "b"), set(2, "c"), set(3, "d")
	for want, test := range map[string]struct {
		files files
		last  int64
	}{
		"000.tlog, offset 78: unexpected end of data in the entry of instance 2":   {files{"000.tlog": {a, b, c[:20]}}, 1},
		"000.tlog, offset 39: unexpected end of data in the header":                {files{"000.tlog": {a, b[:15]}}, 0},
		"000.tlog, offset 39: found zeros instead":                                 {files{"000.tlog": {a, make([]byte, 100)}}, 0},
		"offset 10, at 39 of the unpacked block: the entry of instance 1 does not": {files{"000.tlx": {a, append(slices.Clone(b[:38]), 1)}}, 0},
		"002.tlog, offset 0: instance 3 follows 1: a file is missing":              {files{"000.tlf": {a, b}, "002.tlog": {d}}, 1},
		"001.tlog, offset 39: instance 1 follows 2":                                {files{"000.tlog": {a, b}, "001.tlog": {c, b}}, 2},
		"002.tlog, offset 0: instance 1 follows 3":                                 {files{"000.tlog": {a, b}, "001.tlog": {c, d}, "002.tlog": {b}}, 3},
		"the log ends with instance 1, but contains the higher instance 3":         {files{"000.tlog": {a, b, c, d}, "001.tlog": {b}}, 1},
		"instance 3 follows 1":                          {files{"000.tlog": {a, b, set(1, "c"), d}}, 0},
		"a marker repeats instance 0, but has number 1": {files{"000.tlog": {a, old.Entry(1, old.Marked(a[16:], "m"))}}, 0},
		"001.tlog, offset 0: the start of the log is missing: the log begins at instance 2, but instance 0 is": {files{"001.tlog": {c}}, -1},
		"000.tlog have the same name: pass the directories of only one node":                                   {files{"000.tlog": {a}, "tlx/000.tlog": {a}}, 0},
	} {
		_, r, err := test.files.replayed(t, 0, End)
		require.ErrorContains(t, err, want)
		require.Equal(t, test.last, r.Last, want)
	}
}

func FuzzValue(f *testing.F) {
	for _, text := range vectors {
		f.Add(old.Marked(old.Value(unhex(text), old.Set("k", "v")), "m"))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		v, _, err := decodeValue(body)
		if err != nil {
			return
		}
		again, marked, err := decodeValue(v.b)
		require.NoError(t, err)
		require.False(t, marked)
		require.Equal(t, describe(v), describe(again))
	})
}

func FuzzLogFile(f *testing.F) {
	names := []string{"0.tlog", "0.tlx", "0.tlf", "0.tlc"}
	for k, name := range names {
		f.Add(byte(k), old.File(name, 2, set(0, "a"), set(1, "b"), old.Entry(2, old.Master("m", 1))))
	}
	f.Fuzz(func(t *testing.T, kind byte, file []byte) {
		if _, err := entriesOf(names[int(kind)%len(names)], file); err != nil {
			require.ErrorAs(t, err, new(*CorruptionError))
		}
	})
}
