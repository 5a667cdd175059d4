package check

import "github.com/openvstorage/arakoon-go/sim/internal/choice"

// A sampler selects the occasions on which one check opens a copy of one node's disk. Such a check costs
// as much as hundreds of events, and more on a larger disk.
//
// Early occasions are the most likely to be selected, because a bug in the order of disk operations usually
// shows each time that the operations run. The number of checks grows with the square root of the number of
// occasions. The selection depends on the seed, so that the runs of a sweep check different steps of the
// same procedure. It is not a decision of the run, and does not alter the run.
type sampler struct {
	seen, taken uint64 // occasions counted and selected so far
}

// samplerBytes is the disk usage that lowers a sampler's rate as much as one earlier check.
const samplerBytes = 16 << 10

// due counts an occasion for a check on the disk of n, and reports whether the check should run.
func (s *sampler) due(n *node) bool {
	s.seen++
	oneIn := 1 + s.taken + uint64(n.Disk.Used())/samplerBytes
	if choice.Mix(choice.Mix(n.W.Seed+uint64(n.Seat)<<56)+s.seen)%oneIn != 0 {
		return false
	}
	s.taken++
	return true
}
