package mvcc_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/btree"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// memory is a Space that gives only the guarantees of the interface. Each read overwrites the data
// that the previous read returned.
type memory struct {
	entries        btree.Map[string, []byte]
	given          []byte
	reads, writes  int
	loads, batches int // values that Load has returned, and calls to it
	failsAt        int // number of the first read that fails, or 0 for none
	visiting       bool
}

func (m *memory) give(value []byte) []byte {
	clear(m.given)
	m.given = append(m.given[:0], value...)
	return m.given
}

func (m *memory) read() bool {
	if m.reads++; m.visiting {
		panic("a read within Ascend")
	}
	return m.Err() == nil
}

func (m *memory) Get(key string) ([]byte, bool) {
	value, found := m.entries.Get(key)
	return m.give(value), m.read() && found
}

func (m *memory) Ascend(from, to string, visit func(string, []byte) bool) {
	m.each(from, to, func(key string, value []byte) bool { return visit(key, m.give(value)) })
	m.give(nil)
}

func (m *memory) each(from, to string, visit func(string, []byte) bool) {
	m.read()
	m.entries.Ascend(from, func(key string, value []byte) bool {
		if key >= to || !m.read() {
			return false
		}
		m.visiting = true
		defer func() { m.visiting = false }()
		return visit(key, value)
	})
}

// record hides a large value behind a handle, except for a head that is as short as the interface allows.
func record(value []byte) Record {
	if len(value) <= 64 {
		return Record{Bytes: slices.Clone(value), Len: len(value)}
	}
	return Record{Bytes: slices.Clone(value[:64]), Len: len(value), Handle: value}
}

func (m *memory) Find(key string) (Record, bool) {
	value, found := m.entries.Get(key)
	return record(value), m.read() && found
}

func (m *memory) Scan(from, to string, visit func(string, Record) bool) {
	m.each(from, to, func(key string, value []byte) bool { return visit(key, record(value)) })
}

func (m *memory) Load(handles []any) (values [][]byte) {
	m.reads++
	m.batches++
	m.loads += len(handles)
	if m.Err() != nil {
		return nil
	}
	for _, handle := range handles {
		values = append(values, slices.Clone(handle.([]byte)))
	}
	return values
}

func (m *memory) SetKnown(key string, value []byte, exists bool) {
	if _, found := m.entries.Get(key); found != exists {
		panic(fmt.Sprintf("key %q exists: %v, but the caller claims %v", key, found, exists))
	}
	m.Set(key, value)
}

func (m *memory) Insert(key, value []byte) { m.SetKnown(string(key), value, false) }

func (m *memory) DeleteKnown(key []byte) {
	if _, found := m.entries.Get(string(key)); !found {
		panic(fmt.Sprintf("key %q does not exist, but the caller claims that it does", key))
	}
	m.Delete(string(key))
}

func (m *memory) Copy(key []byte, from Source) {
	value, _ := m.entries.Get(from.Key)
	if len(value) != from.Len || (value[0] == 0) != from.Split {
		panic(fmt.Sprintf("wrong source %+v", from))
	}
	m.Insert(key, value)
}

func (m *memory) Count(from, to string) (n int) {
	m.read()
	m.entries.Ascend(from, func(key string, _ []byte) bool {
		if key < to {
			n++
		}
		return key < to
	})
	return n
}

func (m *memory) Err() error {
	if m.failsAt != 0 && m.reads >= m.failsAt {
		return fmt.Errorf("read %d has failed", m.failsAt)
	}
	return nil
}

func (m *memory) Set(key string, value []byte) {
	m.writes++
	m.entries.Set(key, slices.Clone(value))
}

func (m *memory) Delete(key string) { m.writes++; m.entries.Delete(key) }

func (m *memory) DeletePrefix(prefix string) {
	for _, key := range m.entries.Keys() {
		if strings.HasPrefix(key, prefix) {
			m.Delete(key)
		}
	}
}

func (m *memory) copy() *memory { return &memory{entries: *m.entries.Copy()} }

func (m *memory) do(r Request) Result { return Execute(m, Encode(r)) }

func (m *memory) must(t testing.TB, r Request) Result {
	t.Helper()
	result := m.do(r)
	require.NoError(t, result.Err())
	return result
}

// refuses requires that a request is refused and writes nothing.
func (m *memory) refuses(t *testing.T, r Request, want Error) {
	t.Helper()
	writes := m.writes
	require.Equal(t, want, m.do(r).Err())
	require.Equal(t, writes, m.writes, "a refused update has written")
}

func (m *memory) counters(t *testing.T) Counters {
	n, err := ReadCounters(m)
	require.NoError(t, err)
	return n
}

// fill puts the given number of keys with a prefix.
func (m *memory) fill(t *testing.T, prefix string, keys int, p Put) {
	var txn Txn
	for i := range keys {
		p.Key = fmt.Sprintf("%s%06d", prefix, i)
		if txn.Then = append(txn.Then, p); len(txn.Then) == 32 || i == keys-1 {
			m.must(t, txn)
			txn.Then = nil
		}
	}
}

var everything = Span{Key: "\x00", End: NoEnd}

const plenty = 1 << 30
