package epoll

import (
	"cmp"
	"os"
	"runtime"
	"syscall"
)

// Poller reports which of its registered sockets are readable. Its methods may be called from any
// goroutine.
type Poller struct {
	file *os.File
	raw  syscall.RawConn
}

// Event reports that a socket is readable or needs attention.
type Event struct {
	Token uint32 // the token that was passed to Register
	// Exceptional is true if the peer has closed the connection or sent urgent data, or if the
	// connection has failed. The caller should unregister the socket.
	Exceptional bool
}

// maxEvents is the maximum number of events that Run passes to its callback at a time.
const maxEvents = 256

// New returns a Poller with no registered sockets. It returns errors.ErrUnsupported on systems
// without epoll.
func New() (*Poller, error) {
	file, err := openEpoll()
	if err != nil {
		return nil, err
	}
	raw, err := file.SyscallConn()
	return &Poller{file: file, raw: raw}, err
}

// Register adds s to the Poller and switches it to non-blocking mode. Events for s carry the given
// token.
func (p *Poller) Register(s *Socket, token uint32) error {
	err := p.control(s, func(epoll, fd uintptr) error { return addTo(epoll, fd, token) })
	s.polled = err == nil
	s.Allow(0)
	return err
}

// Unregister removes s from the Poller and switches it back to blocking mode. A batch of events
// that Run has already fetched may still contain an event for s.
func (p *Poller) Unregister(s *Socket) {
	// Removal fails only if the Poller or the socket is closed, in which case the socket is no
	// longer registered anyway.
	_ = p.control(s, removeFrom)
	s.polled = false
}

func (p *Poller) control(s *Socket, change func(epoll, fd uintptr) error) error {
	var socketErr, changeErr error
	pollerErr := p.raw.Control(func(epoll uintptr) {
		socketErr = s.raw.Control(func(fd uintptr) { changeErr = change(epoll, fd) })
	})
	return cmp.Or(pollerErr, socketErr, changeErr)
}

// Run calls round with each batch of events until the Poller is closed. The callback must drain or
// unregister every socket in the batch, because only new input is guaranteed to trigger another
// call.
//
// Unless a batch was full, Run waits in the runtime's network poller before fetching the next one,
// even if input is already available. Otherwise a busy process with few processors would starve its
// other sockets, such as the connections to its peers.
func (p *Poller) Run(round func([]Event)) {
	var ready readyList
	// Read returns an error only when the Poller has been closed.
	_ = p.raw.Read(func(epoll uintptr) (done bool) {
		for {
			events := ready.fetch(epoll)
			round(events)
			if len(events) < maxEvents {
				return false
			}
			runtime.Gosched()
		}
	})
}

// Close closes the Poller. Run returns after it has finished the current batch of events.
func (p *Poller) Close() { _ = p.file.Close() }
