package choice

// Stream is a sequence of pseudo-random numbers (splitmix64): small, fast, and
// the same on every architecture.
type Stream struct{ State uint64 }

const Golden = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio, odd

// Mix is splitmix64's finaliser: a bijection whose every output bit depends on
// every input bit.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Next returns the next 64 bits.
func (s *Stream) Next() uint64 {
	s.State += Golden
	return Mix(s.State)
}

// Below returns a number in [0, n); n must be positive.
func (s *Stream) Below(n int) int {
	if n <= 0 {
		panic("sim: Below of nothing")
	}
	return int(s.Next() >> 33 % uint64(n))
}

// Pick returns one of the values.
func Pick[T any](s *Stream, values ...T) T { return values[s.Below(len(values))] }

// Fill fills p.
func (s *Stream) Fill(p []byte) {
	for i := range p {
		p[i] = byte(s.Next() >> 24)
	}
}

// StreamKey derives where the stream of a name begins from the seed, so that a
// new stream leaves all others as they were.
func StreamKey(seed uint64, name string) uint64 {
	h := uint64(FnvOffset)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * FnvPrime
	}
	return Mix(Mix(seed+Golden) ^ h)
}

// NamedStream returns the stream of a name within a seed.
func NamedStream(seed uint64, name string) *Stream {
	return &Stream{State: StreamKey(seed, name)}
}

// FNV-1a, 64 bits.
const (
	FnvOffset = 14695981039346656037
	FnvPrime  = 1099511628211
)
