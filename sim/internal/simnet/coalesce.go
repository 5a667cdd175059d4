package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// holdBack randomly holds a frame until the next frame is sent in its lane, and reports whether it
// did.
func (l *Link) holdBack(in core.Lane, id choice.Identity, mark Mark, f []byte) bool {
	if l.lanes[in].held != nil || !l.faultsEnabled() || !l.injects(config.FaultCoalesce, id) {
		return false
	}
	l.lanes[in].held = l.packet(mark, l.epoch, f)
	return true
}

// releaseHeld schedules the held frame of a lane, if any, to arrive at the given time, just before
// the frame that is being sent.
func (l *Link) releaseHeld(in core.Lane, at int64) {
	if q := &l.lanes[in]; q.held != nil {
		l.net.run.Schedule(at, q.held)
		q.held = nil
	}
}
