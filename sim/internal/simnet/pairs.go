package simnet

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// waits keeps a frame back until the next one leaves on its link, if that is drawn.
func (l *Link) waits(id choice.Identity, mark Mark, f []byte) bool {
	if l.partner != nil || !l.troubled() || !l.injects(config.FaultPairs, id) {
		return false
	}
	l.partner = l.packet(mark, l.epoch, f)
	return true
}

// join lets the frame that waits arrive right before the one that arrives then.
func (l *Link) join(at int64) {
	if l.partner != nil {
		l.net.run.Schedule(at, l.partner)
		l.partner = nil
	}
}
