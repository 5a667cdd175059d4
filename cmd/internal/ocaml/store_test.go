package ocaml

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

type pairs map[string]string

func (p pairs) add(key, value []byte) error {
	p[string(key)] = string(value)
	return nil
}

func smallStore(t testing.TB) []byte {
	file, err := os.ReadFile("testdata/small.db")
	require.NoError(t, err)
	return file
}

func cabinetOf(file []byte) (pairs, Store, error) {
	got := pairs{}
	s, err := readCabinet("f", bytes.NewReader(file), int64(len(file)), got.add)
	return got, s, err
}

func TestStore_OfTokyoCabinet(t *testing.T) {
	want := pairs{"": strings.Repeat("x", 200)}
	for n := 10; n < 100; n++ {
		if n < 30 || n >= 60 {
			want[fmt.Sprint("key", n)] = fmt.Sprint("value", n)
		}
	}
	got, s, err := cabinetOf(smallStore(t))
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, Store{Next: 7, Done: 2, ClusterID: "small"}, s)

	s, err = ReadStore("testdata/arakoon_0/arakoon_0.db", pairs{}.add)
	require.NoError(t, err)
	require.Equal(t, Store{Next: 447, ClusterID: "datac", Nursery: true}, s)
}

// Values have no checksums, but damage must not make keys vanish.
func TestStore_DamageLosesNoKeySilently(t *testing.T) {
	file := smallStore(t)
	want, _, _ := cabinetOf(file)
	for at := range file {
		if at >= headerBytes && at%23 != 0 {
			continue
		}
		file[at] ^= 1 << (at % 8)
		if got, _, err := cabinetOf(file); err == nil {
			require.Len(t, got, len(want), "offset %d", at)
		}
		file[at] ^= 1 << (at % 8)
	}
	_, _, err := cabinetOf(file[:len(file)-1])
	require.ErrorContains(t, err, "the file ends here")
}

func TestStore_RefusesAnOpenTransaction(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n.db")
	require.NoError(t, os.WriteFile(path, smallStore(t), 0o600))
	require.NoError(t, os.WriteFile(path+".wal", []byte("x"), 0o600))
	_, err := ReadStore(path, pairs{}.add)
	require.ErrorContains(t, err, "in the middle of a transaction")
}

const dump = "i: Some (\"12\")\nmaster: None\nrouting : --\ninterval: {(_,_),(_,_)}\ncluster_id: Some (\"c\")\n" +
	`"b\t\"\\"` + "\t" + `"\000\255\n\r\b'"` + "\n\"\"\t\"\"\n"

func TestDump(t *testing.T) {
	got := pairs{}
	s, err := ReadDump("f", strings.NewReader(dump), got.add)
	require.NoError(t, err)
	require.Equal(t, Store{Next: 13, IsDump: true, ClusterID: "c"}, s)
	require.Equal(t, pairs{"b\t\"\\": "\x00\xff\n\r\b'", "": ""}, got)

	for want, text := range map[string]string{
		"f, offset 0: the input is empty":                         "",
		"neither a store of the OCaml Arakoon nor":                "\"k\"\t\"v\"\n",
		"f, offset 8: unexpected end of data in a line":           "i: None\n\"k\"\t\"v\"",
		`f, offset 8: "# arakoon dump" is not a`:                  "i: None\n# arakoon dump\n",
		`f, offset 16: "master: None" is not a double-quoted key`: "i: None\n\"k\"\t\"v\"\nmaster: None\n",
	} {
		_, err := ReadDump("f", strings.NewReader(text), pairs{}.add)
		require.ErrorContains(t, err, want)
	}
}

// endless is a line without an end.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

// Limit: Line length of a dump for `arakoon cluster import`
func TestDump_DoesNotBufferAnEndlessLine(t *testing.T) {
	_, err := ReadDump("f", io.MultiReader(strings.NewReader("i: None\n"), endless{}), pairs{}.add)
	require.EqualError(t, err, "f, offset 8: the line is longer than 128 MiB")
}

func FuzzDump(f *testing.F) {
	f.Add(dump)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := ReadDump("f", strings.NewReader(text), pairs{}.add); err != nil {
			require.ErrorAs(t, err, new(*CorruptionError))
		}
	})
}

func FuzzCabinet(f *testing.F) {
	f.Add(smallStore(f))
	f.Fuzz(func(t *testing.T, file []byte) {
		if _, _, err := cabinetOf(file); err != nil {
			require.ErrorAs(t, err, new(*CorruptionError))
		}
	})
}
