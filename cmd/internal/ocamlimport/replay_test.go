package ocamlimport

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	old "github.com/openvstorage/arakoon-go/cmd/internal/ocaml/ocamltest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

const realData = "../ocaml/testdata/"

var functions = command.Functions{
	"update_max": func(tx command.Tx, arg command.Option) (command.Option, error) {
		n, err := strconv.Atoi(string(arg.Bytes))
		if have, _ := strconv.Atoi(string(tx.Get("max").Bytes)); err == nil && n > have {
			tx.Set("max", arg.Bytes)
		}
		return tx.Get("max"), err
	},
	"write_and_fail": func(tx command.Tx, arg command.Option) (command.Option, error) {
		tx.Set("written", nil)
		if arg.Some {
			return command.None, &command.Error{Code: command.CodeAssertionFailed}
		}
		panic("boom")
	},
	"count": func(tx command.Tx, _ command.Option) (command.Option, error) {
		tx.Set("z", nil)
		tx.Set("n", fmt.Append(nil, len(tx.Range(command.Excluding("a"), command.Open(), -1))))
		return command.None, nil
	},
}

type pairs map[string]string

// replayed replays with the functions above, and to the end of the log unless the options specify
// otherwise.
func replayed(t *testing.T, options Options) (*Content, pairs, error) {
	if options.Functions = functions; options.Last == 0 {
		options.Last = ocaml.End
	}
	c, err := Replay(t.Context(), options)
	if err != nil {
		return nil, nil, err
	}
	t.Cleanup(c.Close)
	got := pairs{}
	return c, got, c.Entries(t.Context(), func(key string, value []byte) error {
		got[key] = string(value)
		return nil
	})
}

func write(t *testing.T, dir, name string, content []byte) string {
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	return filepath.Join(dir, name)
}

// logOf writes a log with an instance for each value, and returns its directory.
func logOf(t *testing.T, first int64, values ...[]byte) []string {
	var file []byte
	for k, value := range values {
		file = append(file, old.Entry(first+int64(k), value)...)
	}
	return []string{filepath.Dir(write(t, t.TempDir(), "000.tlog", file))}
}

// copied returns a directory with some of the real node's files.
func copied(t *testing.T, pattern string) []string {
	dir := t.TempDir()
	paths, err := filepath.Glob(realData + "arakoon_0/" + pattern)
	require.NoError(t, err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		write(t, dir, filepath.Base(path), content)
	}
	return []string{dir}
}

func dumpOf(last int64, content pairs) string {
	text := fmt.Sprintf("i: Some (\"%d\")\nmaster: None\nrouting : --\ninterval : --\ncluster_id : --\n", last)
	for _, key := range slices.Sorted(maps.Keys(content)) {
		text += command.Quote(key) + "\t" + command.Quote(content[key]) + "\n"
	}
	return text
}

func TestReplay_ARealNode(t *testing.T) {
	var expected struct {
		Count  int64
		SHA256 string
		Pairs  [][2]string
	}
	text, err := os.ReadFile(realData + "expected-final-state.json")
	require.NoError(t, errors.Join(err, json.Unmarshal(text, &expected)))
	want := pairs{}
	for _, pair := range expected.Pairs {
		key, _ := hex.DecodeString(pair[0])
		value, _ := hex.DecodeString(pair[1])
		want[string(key)] = string(value)
	}
	c, firstSeven, err := replayed(t, Options{Dirs: copied(t, "00[0-6].tlx")})
	require.NoError(t, err)
	require.EqualValues(t, 349, c.Log.Last)
	require.Contains(t, c.Warnings()[0], "006.tlx, is an archive")
	dump, collapsed := dumpOf(349, firstSeven), copied(t, "00[78].*")

	for name, options := range map[string]Options{
		"the whole log":       {Dirs: []string{realData + "arakoon_0"}},
		"with little memory":  {Dirs: []string{realData + "arakoon_0"}, memory: 32 << 10},
		"after a dump":        {Dirs: collapsed, Store: write(t, t.TempDir(), "dump", []byte(dump))},
		"after a piped dump":  {Dirs: collapsed, Store: "-", Input: strings.NewReader(dump)},
		"after head.db":       {Dirs: collapsed, Store: realData + "head.db"},
		"after its own store": {Dirs: collapsed, Store: realData + "arakoon_0/arakoon_0.db"},
	} {
		c, got, err := replayed(t, options)
		require.NoError(t, err, name)
		require.True(t, maps.Equal(want, got), "%s: other keys or values than the cluster held", name)
		require.Equal(t, []any{expected.Count, expected.SHA256, int64(448)}, []any{c.Keys, c.SHA256, c.Log.Last}, name)
	}

	_, _, err = replayed(t, Options{Dirs: collapsed})
	require.ErrorIs(t, err, ocaml.ErrStartsTooLate)
	_, _, err = replayed(t, Options{Dirs: collapsed, Store: realData + "dump-without-values.txt"})
	require.ErrorContains(t, err, "create the dump with -dump-values")
	_, err = Replay(t.Context(), Options{Dirs: []string{realData + "arakoon_0"}, Last: ocaml.End})
	require.ErrorContains(t, err, `000.tlx, offset 10, at 20331 of the unpacked block: cannot replay instance 42: user function "update_max"`)
}

func TestReplay_ByTheRulesOfTheOCamlArakoon(t *testing.T) {
	set, sequence, missing := old.Set, old.Sequence, old.Fields(2, "missing")
	deletePrefix, call := old.Fields(14, "a"), func(name string, arg []byte) []byte { return old.Fields(7, name, arg) }
	for name, test := range map[string]struct {
		updates [][]byte
		want    pairs
	}{
		"a failure stops no other update":      {[][]byte{missing, set("b", "1"), set("b", "2")}, pairs{"a": "0", "b": "2"}},
		"a nested failure undoes all":          {[][]byte{sequence(set("b", "1"), sequence(missing), set("c", "1"))}, pairs{"a": "0"}},
		"but not a DeletePrefix":               {[][]byte{sequence(set("b", "1"), deletePrefix, missing)}, pairs{}},
		"unless it comes later":                {[][]byte{sequence(missing, deletePrefix)}, pairs{"a": "0"}},
		"DeletePrefix spares what is cached":   {[][]byte{sequence(set("a1", "1"), deletePrefix)}, pairs{"a1": "1"}},
		"but not what the value wrote before":  {[][]byte{set("a1", "1"), deletePrefix}, pairs{}},
		"AssertRange doesn't see the cache":    {[][]byte{sequence(set("a1", "1"), old.Fields(2, "a"), old.Fields(17, "a", 1, 1, "a"))}, pairs{"a1": "1"}},
		"but sees a DeletePrefix":              {[][]byte{sequence(deletePrefix, old.Fields(17, "a", 1, 0), set("b", "1"))}, pairs{"b": "1"}},
		"a failed test fails nothing":          {[][]byte{sequence(old.Fields(3, "a", old.None, old.None), set("b", "1"))}, pairs{"a": "0", "b": "1"}},
		"a function that fails keeps writes":   {[][]byte{call("write_and_fail", old.None)}, pairs{"a": "0", "written": ""}},
		"but not in a sequence":                {[][]byte{sequence(call("write_and_fail", old.Some("")))}, pairs{"a": "0"}},
		"its ranges don't see the cache":       {[][]byte{set("b", "1"), sequence(set("c", "1"), call("count", old.None))}, pairs{"a": "0", "b": "1", "c": "1", "n": "1", "z": ""}},
		"an interval and AdminSet hide no key": {[][]byte{old.Fields(10, old.Some("x"), old.None, old.None, old.None), old.Fields(9, "a", old.None), set("b", "1")}, pairs{"a": "0", "b": "1"}},
	} {
		_, got, err := replayed(t, Options{Dirs: logOf(t, 0, set("a", "0"), old.Value(test.updates...))})
		require.NoError(t, err, name)
		require.Equal(t, test.want, got, name)
	}
	_, _, err := replayed(t, Options{Dirs: logOf(t, 0, set("a", "0"), sequence(call("write_and_fail", old.None)))})
	require.ErrorContains(t, err, `instance 1: user function "write_and_fail" failed in a sequence (panic: boom)`)
}

// small.db is at instance 6, and has two updates of the next one.
func TestReplay_SkipsThePartOfAnInstanceThatIsInTheStore(t *testing.T) {
	value := old.Value(old.Set("one", ""), old.Set("two", ""), old.Set("three", ""))
	_, got, err := replayed(t, Options{Store: realData + "small.db", Dirs: logOf(t, 7, value, old.Set("four", ""))})
	require.NoError(t, err)
	require.NotContains(t, got, "two")
	require.Subset(t, got, pairs{"three": "", "four": "", "key10": "value10"})
}

func TestReplay_WarnsAboutAmbiguousInput(t *testing.T) {
	set, nop := old.Set("a", "1"), old.Fields(6)
	dump := func(last int64) string { return write(t, t.TempDir(), "dump", []byte(dumpOf(last, pairs{"k": "v"}))) }
	for want, options := range map[string]Options{
		"the last entry, instance 1, changes keys": {Dirs: logOf(t, 0, nop, set)},
		"whether instance 1 was partially applied": {Dirs: logOf(t, 1, old.Fields(3, "k", old.None, old.None)), Store: dump(0)},
		"the log ends before the store":            {Dirs: logOf(t, 0, nop), Store: dump(1)},
		"records no instance":                      {Dirs: logOf(t, 0, nop), Store: "-", Input: strings.NewReader("i: None\n\"k\"\t\"v\"\n")},
		"no log was given":                         {Store: dump(1)},
		"keys of a nursery are not imported":       {Dirs: logOf(t, 0, old.Fields(11, true, "left"))},
		"":                                         {Dirs: logOf(t, 0, set, nop)},
	} {
		c, _, err := replayed(t, options)
		require.NoError(t, err, want)
		require.Len(t, c.Warnings(), min(len(want), 1), want)
		require.Contains(t, strings.Join(c.Warnings(), ""), want)
	}
	_, got, err := replayed(t, Options{Dirs: logOf(t, 0, nop, nop, set), Last: 1})
	require.NoError(t, err)
	require.Empty(t, got)
	_, _, err = replayed(t, Options{Dirs: logOf(t, 0, nop), Last: 1})
	require.ErrorContains(t, err, "the log ends with instance 0")
}

// model makes random updates of every tag, and executes them on two maps.
type model struct {
	*rand.Rand
	table pairs
	cache map[string]*string
}

func (m *model) key() string {
	return string([]byte{"ab\xff"[m.IntN(3)], "ab\xff"[m.IntN(3)], "\x00b"[m.IntN(2)]}[:min(m.IntN(12), 3)])
}

func (m *model) get(key string) *string {
	if value, cached := m.cache[key]; cached {
		return value
	}
	if value, there := m.table[key]; there {
		return &value
	}
	return nil
}

func (m *model) option() (*string, []byte) {
	if n := m.IntN(4); n > 0 {
		value := strings.Repeat("v", (n-1)*(n-1)*700)
		return &value, old.Some(value)
	}
	return nil, old.None
}

// update returns an update, which it executes if ok is set. It clears ok if the update fails.
func (m *model) update(ok *bool) []byte {
	key := m.key()
	value, encoded := m.option()
	have := m.get(key)
	equal := have == nil && value == nil || have != nil && value != nil && *have == *value
	step := func(holds, writes bool, written *string, fields ...any) []byte {
		if *ok = *ok && holds; *ok && writes {
			m.cache[key] = written
		}
		return old.Fields(fields...)
	}
	below := slices.DeleteFunc(slices.Sorted(maps.Keys(m.table)), func(k string) bool { return !strings.HasPrefix(k, key) })
	switch tag := 1 + m.IntN(24); tag {
	case 2:
		return step(have != nil, true, nil, tag, key)
	case 3:
		wanted, encodedWanted := m.option()
		return step(true, equal, wanted, tag, key, encoded, encodedWanted)
	case 5, 13:
		members := make([]any, m.IntN(5))
		for k := range members {
			members[k] = m.update(ok)
		}
		return old.Fields(tag, len(members), old.Fields(members...))
	case 4, 6, 7, 9, 10, 11, 12:
		return old.Fields(tag, map[int][]byte{4: old.Fields("m", int64(0)), 7: old.Fields("update_max", old.Some("0")), 9: old.Fields(key, encoded),
			10: make([]byte, 4), 11: old.Fields(false, "m", true, "l", true, "r"), 12: old.Fields("l", "m", "r")}[tag])
	case 8:
		return step(equal, false, nil, tag, key, encoded)
	case 14:
		maps.DeleteFunc(m.table, func(k, _ string) bool { return *ok && slices.Contains(below, k) })
		return old.Fields(tag, key)
	case 15:
		return step(have != nil, false, nil, tag, key)
	case 16:
		return step(true, true, value, tag, key, encoded)
	case 17:
		listed := below[:m.IntN(2)*len(below)]
		var keys []byte
		for _, k := range listed {
			keys = old.Fields(k, keys)
		}
		return step(len(listed) == len(below), false, nil, tag, key, 1, len(listed), keys)
	}
	unique := fmt.Sprint(m.Uint32())
	return step(true, true, &unique, 1, key, unique)
}

// value returns a value that it has executed. Each update is in a sequence that leaves a trace if it succeeds.
func (m *model) value(instance int64) []byte {
	updates := make([][]byte, 1+m.IntN(3))
	for k := range updates {
		ok, trace := true, fmt.Sprint("trace", instance, k)
		m.cache = map[string]*string{trace: new(string)}
		updates[k] = old.Sequence(old.Set(trace, ""), m.update(&ok), m.update(&ok))
		for key, value := range m.cache {
			if ok && value != nil {
				m.table[key] = *value
			} else if ok {
				delete(m.table, key)
			}
		}
	}
	if len(updates) == 1 && m.IntN(2) == 0 {
		return updates[0] // as old versions wrote it
	}
	return old.Value(updates...)
}

func TestReplay_GeneratedLogsOfEveryContainerAndTag(t *testing.T) {
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		m, dir, instance := model{Rand: rand.New(rand.NewPCG(seed, 0)), table: pairs{}}, t.TempDir(), int64(0)
		for _, name := range []string{"000.tlc", "001.tlf", "002.tlx", "003.tlog"} {
			var entries [][]byte
			for ; len(entries) < 60; instance++ {
				if m.IntN(10) == 0 {
					entries = append(entries, old.Entry(instance, old.Set("never chosen", "")))
				}
				entries = append(entries, old.Entry(instance, m.value(instance)))
			}
			write(t, dir, name, old.File(name, 25, entries...))
		}
		c, got, err := replayed(t, Options{Dirs: []string{dir}, memory: 2 << 10 << seed})
		require.NoError(t, err, "seed %d", seed)
		require.Equal(t, m.table, got, "seed %d", seed)
		require.NotZero(t, c.Failed, "seed %d", seed)
	}
}

// The entries are read without a scratch file, which would take too long for so many runs.
func TestReplay_EachByteFlipped(t *testing.T) {
	second := old.Value(old.Set("b", "2"), old.Fields(2, "a"))
	entries := [][]byte{old.Entry(0, old.Master("m", 1)), old.Entry(1, old.Set("a", "1")), old.Entry(2, second),
		old.Entry(2, old.Marked(second, "closed:m")), old.Entry(3, old.Set("c", "3")), old.Entry(4, old.Set("a", "4"))}
	lastNumber := len(slices.Concat(entries[:5]...))
	stride := 1
	if testing.Short() {
		stride = 7
	}
	for _, name := range []string{"000.tlog", "000.tlx", "000.tlf"} {
		dir, file := t.TempDir(), old.File(name, 4, entries...)
		steps := func() (all []ocaml.Step, replaced int64, err error) {
			write(t, dir, name, file)
			log, err := ocaml.OpenLog(t.Context(), []string{dir})
			require.NoError(t, err)
			r, err := log.Replay(t.Context(), 0, ocaml.End, func(e *ocaml.Entry) error {
				for _, u := range e.Value.Updates() {
					all = slices.AppendSeq(all, u.Steps())
				}
				return nil
			})
			return all, r.Replaced, err
		}
		want, _, err := steps()
		require.NoError(t, err)
		for at := 0; at < len(file); at += stride {
			for _, flip := range flips(name, file[at]) {
				file[at] ^= flip
				got, replaced, err := steps()
				file[at] ^= flip
				switch {
				case err != nil:
					require.ErrorContains(t, err, name+", offset ")
				case replaced > 0: // this causes a warning
					require.Equal(t, []any{"000.tlog", lastNumber}, []any{name, at}, "only the number of the last entry is unprotected")
				default:
					require.Equal(t, want, got, "%s, byte %d xor %#x", name, at, flip)
				}
			}
		}
	}
}

// flips returns the masks that invert a whole byte and, where that is cheap, those that change a
// number by one.
func flips(name string, b byte) []byte {
	if name == "000.tlog" {
		return []byte{0xff, b ^ (b + 1), b ^ (b - 1)}
	}
	return []byte{0xff}
}
