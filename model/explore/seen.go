package explore

// seen is the set of visited global states. It is an open-addressing hash table of state numbers,
// with the fingerprint and first predecessor of each state stored separately by number. That
// storage is allocated in pages, so it can grow without being copied.
type seen struct {
	// Each slot holds 32 bits of the fingerprint in its upper half and the state number plus one in
	// its lower half. An empty slot is 0.
	slots        []uint64
	fingerprints [][]hash
	from         [][]uint32
	count        uint32
}

const pageBits = 16

func newSeen() *seen { return &seen{slots: make([]uint64, 1<<12)} }

func (s *seen) fingerprint(k uint32) hash { return s.fingerprints[k>>pageBits][k&(1<<pageBits-1)] }
func (s *seen) parent(k uint32) uint32 {
	return s.from[k>>pageBits][k&(1<<pageBits-1)]
}

// add inserts the state with fingerprint h and predecessor from, and returns its number. The result
// fresh is false if the state was already present.
func (s *seen) add(h hash, from uint32) (number uint32, fresh bool) {
	if uint64(s.count)*3 > uint64(len(s.slots))*2 {
		s.grow()
	}
	mask := uint64(len(s.slots) - 1)
	tag := h.hi >> 32 << 32
	for k := h.lo & mask; ; k = (k + 1) & mask {
		slot := s.slots[k]
		if slot == 0 {
			number = s.push(h, from)
			s.slots[k] = tag | uint64(number+1)
			return number, true
		}
		if slot>>32<<32 == tag && s.fingerprint(uint32(slot)-1) == h {
			return uint32(slot) - 1, false
		}
	}
}

func (s *seen) push(h hash, from uint32) uint32 {
	k := s.count
	if k&(1<<pageBits-1) == 0 {
		s.fingerprints = append(s.fingerprints, make([]hash, 1<<pageBits))
		s.from = append(s.from, make([]uint32, 1<<pageBits))
	}
	s.fingerprints[k>>pageBits][k&(1<<pageBits-1)] = h
	s.from[k>>pageBits][k&(1<<pageBits-1)] = from
	s.count++
	return k
}

func (s *seen) grow() {
	s.slots = nil // allow the old table to be collected before the new one is allocated
	size := 1 << 12
	for uint64(s.count)*3 > uint64(size) {
		size *= 2
	}
	s.slots = make([]uint64, size)
	mask := uint64(size - 1)
	for n := range s.count {
		h := s.fingerprint(n)
		k := h.lo & mask
		for s.slots[k] != 0 {
			k = (k + 1) & mask
		}
		s.slots[k] = h.hi>>32<<32 | uint64(n+1)
	}
}

// bytes returns the approximate memory use of the set.
func (s *seen) bytes() uint64 { return 8*uint64(len(s.slots)) + uint64(s.count)*20 }

// queue is a FIFO queue of encoded global states.
type queue struct {
	pages [][]byte
	count int
	first int // offset of the next state within the first page
}

const queuePage = 1 << 20

func (q *queue) push(b []byte) {
	last := len(q.pages) - 1
	if last < 0 || len(q.pages[last])+len(b) > queuePage {
		q.pages = append(q.pages, make([]byte, 0, queuePage))
		last++
	}
	q.pages[last] = append(q.pages[last], b...)
	q.count++
}

// next returns a slice that starts with the oldest encoded state. The caller removes that state by
// passing the unread remainder to done.
func (q *queue) next() []byte {
	for q.first == len(q.pages[0]) {
		q.pages = q.pages[1:]
		q.first = 0
	}
	return q.pages[0][q.first:]
}

func (q *queue) done(rest []byte) {
	q.first = len(q.pages[0]) - len(rest)
	q.count--
}

func (q *queue) bytes() uint64 { return uint64(len(q.pages)) * queuePage }
