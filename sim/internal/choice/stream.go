package choice

// Stream is a SplitMix64 pseudo-random number generator. It produces the same sequence on every
// architecture.
type Stream struct{ State uint64 }

// Golden is the SplitMix64 increment: 2^64 divided by the golden ratio, rounded to an odd number.
const Golden = 0x9e3779b97f4a7c15

// Mix is the SplitMix64 finaliser, a bijection in which every output bit depends on every input
// bit.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Next returns the next pseudo-random 64-bit value.
func (s *Stream) Next() uint64 {
	s.State += Golden
	return Mix(s.State)
}

// Below returns a pseudo-random number in [0, n). It panics if n is not positive.
func (s *Stream) Below(n int) int {
	if n <= 0 {
		panic("sim: argument of Stream.Below must be positive")
	}
	return int(s.Next() >> 33 % uint64(n))
}

// Pick returns one of the values, chosen uniformly at random.
func Pick[T any](s *Stream, values ...T) T { return values[s.Below(len(values))] }

// Fill fills p with pseudo-random bytes.
func (s *Stream) Fill(p []byte) {
	for i := range p {
		p[i] = byte(s.Next() >> 24)
	}
}

// StreamKey derives the initial state of a named stream from the seed. Because each name has its
// own state, adding a stream does not affect existing streams.
func StreamKey(seed uint64, name string) uint64 {
	h := uint64(FnvOffset)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * FnvPrime
	}
	return Mix(Mix(seed+Golden) ^ h)
}

// NamedStream returns the random stream for the given seed and name.
func NamedStream(seed uint64, name string) *Stream {
	return &Stream{State: StreamKey(seed, name)}
}

// Parameters of the 64-bit FNV-1a hash.
const (
	FnvOffset = 14695981039346656037
	FnvPrime  = 1099511628211
)
