package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// Check no-work-left: no runnable work is left when a turn ends. What it leaves undone waits for whatever comes
// next, which on a quiet node is long, and nobody would notice: something mostly comes.
// So the process is asked once more at the same instant, without anything new, unless it
// wants to be.

// finishes has a process that is not to be woken yet look again.
func (n *Node) checkNoWorkLeft(now core.Time, out *replica.Output) {
	if out.Wake <= now || len(n.Inbox) > 0 || !n.Up {
		return
	}
	wake := out.Wake
	again := n.Replica.Flush(now)
	n.W.Report(rules.CheckNoWorkLeft(n.Seat, now, wake, again))
	if n.emit(now, again) {
		n.W.Report(n.CheckRejectsPromptly(now))
	}
}
