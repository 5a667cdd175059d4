// Package connorder orders the requests on a pipelined client connection, where the client may send
// further requests before it has received the earlier responses. Both the server and the simulator
// use it. It enforces these rules:
//
//   - Responses are sent in request order.
//   - Consecutive updates may be in flight at the same time. A read waits for all earlier updates,
//     and later updates wait for the read. Consecutive reads may start together.
//   - No request is executed after a request whose response closes the connection, so the client
//     can safely retry the remaining requests on another node. For this reason, requests also wait
//     for an earlier update whose result might close the connection.
//
// The life cycle of a request is:
//
//	MayBegin -> Begin -> execute (unless Void) -> Settle -> Next -> send the response
package connorder

// Pipeline tracks the requests on one connection. It only determines their order, and the caller
// executes them and sends the responses. R is the caller's representation of a request.
//
// The zero value is ready to use. A Pipeline is not safe for concurrent use.
type Pipeline[R any] struct {
	pending []entry[R] // started requests whose responses are not yet sent, oldest first
	// responded is the number of responses sent. It is also the sequence number of the oldest
	// pending request.
	responded uint64
	limit     uint64 // total responses before the connection closes, or 0 if unlimited
}

type entry[R any] struct {
	request  R
	blocking bool
	settled  bool
}

// MayBegin reports whether the next request may start now. read specifies whether that request is a
// read. Consecutive reads may start together, so the caller needs to check only the first of them.
func (p *Pipeline[R]) MayBegin(read bool) bool {
	n := len(p.pending)
	return p.limit == 0 && (n == 0 || !read && !p.pending[n-1].blocking)
}

// Begin records the start of a request and returns its sequence number. If blocking is true, later
// requests wait until its response has been sent. Pass true for a read, and for an update whose
// result might close the connection.
func (p *Pipeline[R]) Begin(r R, blocking bool) (number uint64) {
	p.pending = append(p.pending, entry[R]{request: r, blocking: blocking})
	return p.responded + uint64(len(p.pending)) - 1
}

// Settle records that the response to the given request is ready. ends specifies whether that
// response closes the connection.
func (p *Pipeline[R]) Settle(number uint64, ends bool) {
	p.pending[number-p.responded].settled = true
	if ends && (p.limit == 0 || number < p.limit) {
		p.limit = number + 1
	}
}

// Void reports whether a started request must be discarded, because the response to an earlier
// request closes the connection. The caller must check it before submitting each request for
// execution.
func (p *Pipeline[R]) Void(number uint64) bool { return p.limit != 0 && number >= p.limit }

// Next removes and returns the oldest request if its response is ready to be sent. Otherwise ok is
// false. If last is true, the caller must close the connection after sending the response.
func (p *Pipeline[R]) Next() (r R, last, ok bool) {
	r, last, ok = p.Peek()
	if ok {
		p.pending[0] = entry[R]{}
		p.pending = p.pending[1:]
		p.responded++
	}
	return r, last, ok
}

// Peek is like Next, but does not remove the request.
func (p *Pipeline[R]) Peek() (r R, last, ok bool) {
	if len(p.pending) == 0 || !p.pending[0].settled || p.limit != 0 && p.responded == p.limit {
		return r, false, false
	}
	return p.pending[0].request, p.responded+1 == p.limit, true
}

// InFlight iterates over the started requests whose responses have not been sent, oldest first.
func (p *Pipeline[R]) InFlight(yield func(R) bool) {
	for i := range p.pending {
		if !yield(p.pending[i].request) {
			return
		}
	}
}
