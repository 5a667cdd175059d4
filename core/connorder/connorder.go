// Package connorder orders the requests of one client connection, on which the client may
// send further requests before the earlier ones are answered. The server and the simulator
// both use it. The rules:
//
//   - Answers leave in the order of the requests.
//   - Consecutive updates are in flight together. A read waits for the updates before it,
//     and the requests behind a read wait for the read.
//   - No request is executed behind an answer that ends the connection, so that the client
//     can safely send those requests to another node. Hence requests also wait behind an
//     update whose result may end the connection.
//
// The way of a request:
//
//	MayBegin? -> Begin -> the host executes it, unless Void -> Settle -> Next -> its answer leaves
package connorder

// Pipeline tracks the requests of one connection. It only decides; the host executes and
// answers. R is the host's handle of a request. The zero value is a new connection.
type Pipeline[R any] struct {
	pending  []entry[R] // requests that have begun and whose answers have not left, oldest first
	answered uint64     // how many answers have left; also the number of pending[0]
	limit    uint64     // how many answers will ever leave, once that is known; else 0
}

type entry[R any] struct {
	request  R
	blocking bool
	settled  bool
}

// MayBegin reports whether a request may begin now. Consecutive reads may begin together,
// so the answer for the first of them counts for all.
func (p *Pipeline[R]) MayBegin(read bool) bool {
	n := len(p.pending)
	return p.limit == 0 && (n == 0 || !read && !p.pending[n-1].blocking)
}

// Begin notes that a request begins, and returns its number. If it is blocking, later requests
// wait for its answer: pass true for a read, and for an update that may end the connection.
func (p *Pipeline[R]) Begin(r R, blocking bool) (number uint64) {
	p.pending = append(p.pending, entry[R]{request: r, blocking: blocking})
	return p.answered + uint64(len(p.pending)) - 1
}

// Settle notes that a request has its answer, and whether that ends the connection.
func (p *Pipeline[R]) Settle(number uint64, ends bool) {
	p.pending[number-p.answered].settled = true
	if ends && (p.limit == 0 || number < p.limit) {
		p.limit = number + 1
	}
}

// Void reports whether a request that has begun must not be executed any more: one before
// it was refused. Ask it for each request that is handed on.
func (p *Pipeline[R]) Void(number uint64) bool { return p.limit != 0 && number >= p.limit }

// Next removes the oldest request if its answer may leave. If last is true, the host closes
// the connection after that answer.
func (p *Pipeline[R]) Next() (r R, last, ok bool) {
	r, last, ok = p.Peek()
	if ok {
		p.pending[0] = entry[R]{}
		p.pending = p.pending[1:]
		p.answered++
	}
	return r, last, ok
}

// Peek returns what Next would, and removes nothing.
func (p *Pipeline[R]) Peek() (r R, last, ok bool) {
	if len(p.pending) == 0 || !p.pending[0].settled || p.limit != 0 && p.answered == p.limit {
		return r, false, false
	}
	return p.pending[0].request, p.answered+1 == p.limit, true
}

// InFlight yields the requests that have begun and whose answers have not left.
func (p *Pipeline[R]) InFlight(yield func(R) bool) {
	for i := range p.pending {
		if !yield(p.pending[i].request) {
			return
		}
	}
}
