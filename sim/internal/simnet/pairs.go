package simnet

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// waits keeps a frame back until the next one leaves on its link, if that is drawn.
func (l *Link) holdBack(id choice.Identity, mark Mark, f []byte) bool {
	if l.held != nil || !l.faultsEnabled() || !l.injects(config.FaultCoalesce, id) {
		return false
	}
	l.held = l.packet(mark, l.epoch, f)
	return true
}

// join lets the frame that waits arrive right before the one that arrives then.
func (l *Link) releaseHeld(at int64) {
	if l.held != nil {
		l.net.run.Schedule(at, l.held)
		l.held = nil
	}
}
