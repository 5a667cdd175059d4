package core

// rng is a SplitMix64 pseudo-random number generator. Its state is a single integer, which makes a
// Node easy to copy and serialize. It is used only to add jitter to timeouts, so safety does not
// depend on its output.
type rng struct{ state uint64 }

func newRNG(seed uint64) rng { return rng{seed} }

func (r *rng) next() uint64 {
	r.state += 0x9e3779b97f4a7c15
	z := r.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// below returns a pseudo-random number in [0, n). n must be positive.
func (r *rng) below(n uint64) uint64 { return r.next() % n }
