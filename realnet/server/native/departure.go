package native

import (
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

const (
	// departurePoll is the interval at which a long read checks whether its client has left.
	departurePoll = 250 * time.Millisecond
	// halfClosePolls is the number of polls for which a read continues after its client has stopped
	// sending. Such a client has either left or is waiting for its responses, and the node cannot
	// distinguish these cases before it writes.
	halfClosePolls = 20
)

// departureCheck closes a connection whose client leaves while a read is running or waiting. The
// reader cannot notice that itself, because it does not read from the socket in the meantime.
type departureCheck struct {
	mu       sync.Mutex
	timer    *time.Timer // nil once the check has been stopped
	finished int         // polls that found the connection half-closed
}

// checkDeparture starts a departureCheck. It returns nil if the connection does not use TCP.
func (s *session) checkDeparture() *departureCheck {
	socket := guard.Socket(s.nc)
	if socket == nil {
		return nil
	}
	d := &departureCheck{}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timer = time.AfterFunc(departurePoll, func() {
		if d.left(guard.StateOfRemote(socket)) {
			s.kill()
		}
	})
	return d
}

// left reports whether the client is considered gone, and otherwise schedules the next poll.
func (d *departureCheck) left(state guard.RemoteState) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer == nil {
		return false
	}
	if state == guard.RemoteFinished {
		d.finished++
	}
	if state == guard.RemoteGone || d.finished > halfClosePolls {
		return true
	}
	d.timer.Reset(departurePoll)
	return false
}

// stop ends the check. It does nothing if d is nil.
func (d *departureCheck) stop() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timer.Stop()
	d.timer = nil
}
