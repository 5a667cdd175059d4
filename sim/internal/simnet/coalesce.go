package simnet

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// holdBack randomly holds a frame until the next frame is sent on the link, and reports whether it
// did.
func (l *Link) holdBack(id choice.Identity, mark Mark, f []byte) bool {
	if l.held != nil || !l.faultsEnabled() || !l.injects(config.FaultCoalesce, id) {
		return false
	}
	l.held = l.packet(mark, l.epoch, f)
	return true
}

// releaseHeld schedules the held frame, if any, to arrive at the given time, just before the frame
// that is being sent.
func (l *Link) releaseHeld(at int64) {
	if l.held != nil {
		l.net.run.Schedule(at, l.held)
		l.held = nil
	}
}
