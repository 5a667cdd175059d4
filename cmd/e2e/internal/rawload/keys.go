package rawload

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// LowHalf and HighHalf are the key prefixes of the first and second half of a key set.
const (
	LowHalf  = "a/"
	HighHalf = "b/"
)

// stride is the distance between consecutive results of Keys.Scattered. It is a prime larger than
// any key count, so every key is visited exactly once.
const stride = 2_654_435_761

// Keys is a set of numbered keys whose values all have the same size.
type Keys struct {
	Count int // the number of keys, which must be even
	Value int // the size of a value in bytes
	// Zeros makes all values consist of zeros, which compress well.
	Zeros bool
}

// Name returns the i-th key. The keys sort in the order of their numbers.
func (k Keys) Name(i int) string {
	return string(k.AppendName(nil, i))
}

// AppendName appends the i-th key to b.
func (k Keys) AppendName(b []byte, i int) []byte {
	prefix := LowHalf
	if half := k.Count / 2; i >= half {
		prefix = HighHalf
		i -= half
	}
	b = append(b, prefix...)
	for width := 100_000_000; width > i && width > 1; width /= 10 {
		b = append(b, '0')
	}
	return strconv.AppendInt(b, int64(i), 10)
}

// Scattered maps i to a key number such that consecutive values of i yield keys that are far apart.
// The mapping is a permutation of the key numbers.
func (k Keys) Scattered(i int) int { return int(uint64(i) * stride % uint64(k.Count)) }

// AppendValue appends a value of pseudo-random bytes that depend only on seed, unless k.Zeros is set.
func (k Keys) AppendValue(b []byte, seed uint64) []byte {
	if k.Zeros {
		return append(b, make([]byte, k.Value)...)
	}
	have := len(b)
	pcg := rand.NewPCG(seed, 1)
	for len(b) < have+k.Value {
		b = binary.LittleEndian.AppendUint64(b, pcg.Uint64())
	}
	return b[:have+k.Value]
}

// A Source generates requests. It appends one encoded request to b, and returns the extended slice
// and the layout of the expected response. It is called concurrently, with a different rng for each
// client.
type Source func(b []byte, rng *rand.Rand) ([]byte, Shape)

// Updates returns a Source that sets uniformly chosen keys.
func (k Keys) Updates() Source {
	return func(b []byte, rng *rand.Rand) ([]byte, Shape) {
		return k.set(b, rng.IntN(k.Count), rng.Uint64()), Unit
	}
}

// set appends a SET request without allocating.
func (k Keys) set(b []byte, i int, seed uint64) []byte {
	b = wire.AppendCommand(b, wire.OpSet)
	at := len(b)
	b = k.AppendName(append(b, 0, 0, 0, 0), i)
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return k.AppendValue(wire.AppendInt32(b, int32(k.Value)), seed)
}

// Reads returns a Source of linearizable reads of uniformly chosen keys.
func (k Keys) Reads() Source {
	return func(b []byte, rng *rand.Rand) ([]byte, Shape) {
		return wire.AppendQuery(b, wire.Consistency{}, command.Get{Key: k.Name(rng.IntN(k.Count))}), Bytes
	}
}

// Mixed returns a Source with the given percentage of updates. The other requests are reads.
func (k Keys) Mixed(updates int) Source {
	sets, gets := k.Updates(), k.Reads()
	return func(b []byte, rng *rand.Rand) ([]byte, Shape) {
		if rng.IntN(100) < updates {
			return sets(b, rng)
		}
		return gets(b, rng)
	}
}

// Ranges returns a Source that reads n consecutive entries, starting at a random key.
func (k Keys) Ranges(n int) Source {
	return func(b []byte, rng *rand.Rand) ([]byte, Shape) {
		first := command.Including(k.Name(rng.IntN(max(k.Count-n, 1))))
		return wire.AppendQuery(b, wire.Consistency{}, command.RangeEntries{First: first, Last: command.Open(), Max: int32(n)}), Entries
	}
}

// String returns a short description of the key set.
func (k Keys) String() string {
	return fmt.Sprintf("%d keys with values of %d bytes", k.Count, k.Value)
}
