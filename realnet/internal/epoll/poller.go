package epoll

import (
	"cmp"
	"os"
	"runtime"
	"syscall"
)

// Poller tells which of its sockets have input. Any goroutine may call its methods.
type Poller struct {
	file *os.File
	raw  syscall.RawConn
}

// Event says that a socket has input.
type Event struct {
	Token   uint32 // as given to Register
	Unusual bool   // the other side has closed or sent urgent data, or the connection has failed: unregister it
}

// maxEvents bounds one round.
const maxEvents = 256

// New returns a Poller without sockets.
func New() (*Poller, error) {
	file, err := openEpoll()
	if err != nil {
		return nil, err
	}
	raw, err := file.SyscallConn()
	return &Poller{file: file, raw: raw}, err
}

// Register makes a socket polled. Its events carry the token.
func (p *Poller) Register(s *Socket, token uint32) error {
	err := p.control(s, func(epoll, fd uintptr) error { return addTo(epoll, fd, token) })
	s.polled = err == nil
	s.Allow(0)
	return err
}

// Unregister makes a polled socket an ordinary connection again. A round that has begun may still have an
// event of it.
func (p *Poller) Unregister(s *Socket) {
	_ = p.control(s, removeFrom) // it fails only if one of the two is closed, which has the same effect
	s.polled = false
}

func (p *Poller) control(s *Socket, change func(epoll, fd uintptr) error) error {
	var socketErr, changeErr error
	pollerErr := p.raw.Control(func(epoll uintptr) {
		socketErr = s.raw.Control(func(fd uintptr) { changeErr = change(epoll, fd) })
	})
	return cmp.Or(pollerErr, socketErr, changeErr)
}

// Run calls round with the sockets that have input, over and over, until Close. A round must drain or
// unregister each of them, because only new input is sure to begin the next.
//
// Run waits in Go's poller between two rounds, even if there is input already. If it went on at once, a
// busy process with few processors would hardly ever look at its other sockets, such as those of peers.
func (p *Poller) Run(round func([]Event)) {
	var ready readyList
	_ = p.raw.Read(func(epoll uintptr) (done bool) { // its error says that the Poller is closed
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

// Close makes Run return once its round is over.
func (p *Poller) Close() { _ = p.file.Close() } // nothing was written
