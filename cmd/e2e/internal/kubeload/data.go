// Package kubeload generates a load on the etcd API that is shaped like that of Kubernetes, and
// verifies every response. It works with Arakoon and with the real etcd.
//
// Keys are spread over 1,000 namespaces, and are written in random order. Values have 2 to 4 kB by
// default, of which half is compressible. A value is a function of its key and the key's version, so a
// [Data] needs only eight bytes of memory per key.
//
//	data := kubeload.New("/registry/pods/", keys)
//	_, err := data.Fill(ctx, conns, keys)
//	updates := data.StartUpdates(ctx, conns, 64, 0)
//	pages := data.StartLists(ctx, conns, 0)
//	...
//	err = errors.Join(updates.Stop(), pages.Stop()) // wraps load.ErrWrong after a wrong response
//
// # Reading order
//
//	data.go      keys, values and their expected state
//	requests.go  conditional updates, gets and compactions
//	bulk.go      creating and deleting many keys
//	list.go      paged lists
//	cache.go     reads from a watch cache, which depend on progress requests
//	refusals.go  repeating requests that a node has refused as not executed
package kubeload

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

const (
	// Namespaces is the number of namespaces. Each has about the same number of keys.
	Namespaces = 1000

	// defaultValueBytes is the mean size of the values of New.
	defaultValueBytes = 3000
	// poolBytes is far larger than the window of a compressor, which would otherwise find the
	// random half of a value in other values.
	poolBytes = 128 << 20
)

// KeysFor returns the number of keys of New whose values have about the given total size in bytes.
func KeysFor(size int64) int { return int(size / defaultValueBytes) }

// pool holds the bytes of all values, in alternating blocks of random bytes and of constant text.
var pool = sync.OnceValue(func() []byte {
	const text = `"managedFields":{"f:metadata":{"f:labels":{"app.kubernetes.io/na`
	b := make([]byte, poolBytes)
	random := rand.NewChaCha8([32]byte{})
	for at := 0; at < len(b); at += 2 * len(text) {
		_, _ = random.Read(b[at : at+len(text)]) // It cannot fail.
		copy(b[at+len(text):], text)
	}
	return b
})

// A state holds the mod revision of a key in its upper 40 bits and the version in the others, so a
// later state is a higher number.
type state uint64

const versionBits = 24

func newState(revision, version int64) state { return state(revision<<versionBits | version) }

func (s state) revision() int64 { return int64(s >> versionBits) }

func (s state) version() int64 { return int64(s & (1<<versionBits - 1)) }

// Data is the expected content of one prefix of a store. Keys are numbered in the order of their
// creation.
//
// Its methods are safe for concurrent use, except that no load may run during Fill and
// MarkForDeletion, and no list between MarkForDeletion and the end of DeleteMarked.
type Data struct {
	prefix string
	// minValueBytes is the size of the smallest value. The largest has twice that size.
	minValueBytes uint64
	// states holds the latest state of each key that a response has shown.
	states []atomic.Uint64
	// created is the number of keys that Fill has created.
	created int
	// marked is true once MarkForDeletion has been called.
	marked bool
	// counts holds the number of keys in each namespace.
	counts [Namespaces]int64

	revision atomic.Uint64 // the highest acknowledged revision
	written  atomic.Int64  // see WrittenBytes
	live     atomic.Int64  // see LiveBytes
	// compacted is the highest revision for which a compaction has been requested.
	compacted atomic.Uint64
	// discarded is the number of bytes that compactions have removed from the history.
	discarded atomic.Int64
	// peakHistory is the largest size of the history before a compaction, in bytes.
	peakHistory atomic.Uint64
}

// New returns a Data without keys, which Fill can grow to the given capacity.
func New(prefix string, capacity int) *Data { return NewSized(prefix, capacity, defaultValueBytes) }

// NewSized is like New, for values with the given mean size in bytes.
func NewSized(prefix string, capacity, valueBytes int) *Data {
	pool() // This takes a moment, which must not be part of a measurement.
	return &Data{prefix: prefix, minValueBytes: uint64(valueBytes * 2 / 3), states: make([]atomic.Uint64, capacity)}
}

// Keys returns the number of keys, without those that are marked for deletion.
func (d *Data) Keys() int64 { return d.countBetween(0, Namespaces) }

// WrittenBytes returns the total size of the keys and values in all acknowledged puts.
func (d *Data) WrittenBytes() int64 { return d.written.Load() }

// LiveBytes returns the total size of the current keys and values.
func (d *Data) LiveBytes() int64 { return d.live.Load() }

// HistoryBytes returns the total size of the keys and values that have been replaced or deleted,
// and not yet compacted at the request of this Data.
func (d *Data) HistoryBytes() int64 { return d.obsoleteBytes() - d.discarded.Load() }

// PeakHistoryBytes returns the highest value that HistoryBytes has had.
func (d *Data) PeakHistoryBytes() int64 { return max(int64(d.peakHistory.Load()), d.HistoryBytes()) }

func (d *Data) obsoleteBytes() int64 { return d.written.Load() - d.live.Load() }

func (d *Data) countBetween(first, end int) (count int64) {
	for _, n := range d.counts[first:end] {
		count += n
	}
	return count
}

// The name of key i is i times multiplier, which scatters consecutive keys. Multiplying the name by
// inverse yields i again.
const (
	multiplier = 0x9e3779b97f4a7c15
	inverse    = 0xf1de83e19937733d
)

func hash(x uint64) uint64 {
	high, low := bits.Mul64(x^inverse, x*multiplier+multiplier)
	return (high ^ low) * multiplier >> 8
}

func namespaceOf(i int) int { return int(hash(uint64(i)) % Namespaces) }

// survives reports whether key i is among the tenth of the keys that MarkForDeletion spares.
func survives(i int) bool { return hash(uint64(i))/Namespaces%10 == 0 }

func (d *Data) exists(i int) bool { return i < d.created && (!d.marked || survives(i)) }

func (d *Data) randomKey() int {
	for {
		if i := rand.IntN(d.created); d.exists(i) {
			return i
		}
	}
}

// namespaceStart returns the lower bound of the keys of a namespace. For Namespaces, it returns an
// upper bound of all keys.
func (d *Data) namespaceStart(namespace int) []byte {
	key := make([]byte, 0, d.keyBytes())
	key = append(key, d.prefix...)
	return append(key, 'n', 's', '-', '0'+byte(namespace/100), '0'+byte(namespace/10%10), '0'+byte(namespace%10))
}

func (d *Data) keyBytes() int { return len(d.prefix) + len("ns-000/app-0123456789abcdef") }

func (d *Data) key(i int) []byte {
	var name [8]byte
	binary.BigEndian.PutUint64(name[:], uint64(i)*multiplier)
	return hex.AppendEncode(append(d.namespaceStart(namespaceOf(i)), "/app-"...), name[:])
}

// index returns the number of an existing key.
func (d *Data) index(key []byte) (i int, ok bool) {
	var name [8]byte
	if len(key) != d.keyBytes() {
		return 0, false
	}
	if _, err := hex.Decode(name[:], key[len(key)-2*len(name):]); err != nil {
		return 0, false
	}
	i = int(binary.BigEndian.Uint64(name[:]) * inverse)
	return i, i >= 0 && d.exists(i) && bytes.Equal(key, d.key(i))
}

// value returns the value of key i in the given version. The caller must not modify it.
func (d *Data) value(i int, version int64) []byte {
	h := hash(uint64(i)<<versionBits | uint64(version))
	at := h % (poolBytes - 2*d.minValueBytes)
	return pool()[at : at+d.minValueBytes+hash(h)%(d.minValueBytes+1)]
}

// entryBytes returns the size of key i and its value in the given version, or 0 for version 0.
func (d *Data) entryBytes(i int, version int64) int64 {
	if version == 0 {
		return 0
	}
	return int64(d.keyBytes() + len(d.value(i, version)))
}

func (d *Data) state(i int) state { return state(d.states[i].Load()) }

// observe records that key i has reached the state s.
func (d *Data) observe(i int, s state) {
	raise(&d.revision, uint64(s.revision()))
	old := state(raise(&d.states[i], uint64(s)))
	if old >= s {
		return
	}
	d.live.Add(d.entryBytes(i, s.version()) - d.entryBytes(i, old.version()))
	for version := old.version() + 1; version <= s.version(); version++ {
		d.written.Add(d.entryBytes(i, version))
	}
}

// raise sets a to v if that is higher, and returns the previous value.
func raise(a *atomic.Uint64, v uint64) uint64 {
	for {
		if old := a.Load(); old >= v || a.CompareAndSwap(old, v) {
			return old
		}
	}
}

// check verifies that kv is a version of key i that is not older than the state atLeast.
func (d *Data) check(i int, kv *mvccpb.KeyValue, atLeast state) error {
	sameRevision := kv.ModRevision == atLeast.revision()
	sameVersion := kv.Version == atLeast.version()
	if kv.ModRevision < atLeast.revision() || kv.Version < atLeast.version() || sameRevision != sameVersion {
		return wrong("key %s has version %d at revision %d, although version %d was acknowledged at revision %d",
			kv.Key, kv.Version, kv.ModRevision, atLeast.version(), atLeast.revision())
	}
	if !bytes.Equal(kv.Value, d.value(i, kv.Version)) {
		return wrong("key %s has a value of %d bytes that was not written as its version %d", kv.Key, len(kv.Value), kv.Version)
	}
	return nil
}

func wrong(format string, args ...any) error {
	return fmt.Errorf("%w: %s", load.ErrWrong, fmt.Sprintf(format, args...))
}
