package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// This file implements the no-work-left check: a process must have no runnable work left at the end
// of an event loop iteration. Leftover work is delayed until the next event, which can take long on
// an idle node. Such bugs are otherwise hard to find, because another event usually arrives soon.

// checkNoWorkLeft flushes the replica a second time at the same instant, without new input, and
// checks that the flush produces nothing. The check is skipped if the process has requested an
// immediate wake-up or has inputs waiting.
func (n *Node) checkNoWorkLeft(now core.Time, out *replica.Output) {
	if out.Wake <= now || len(n.Inbox) > 0 || !n.Up {
		return
	}
	if n.Machine.Damage() != nil && n.Replica.Status(now).Repair.Store.Damage == "" {
		return // a reader has found damage since the flush, which is new input
	}
	wake := out.Wake
	again := n.Replica.Flush(now)
	n.W.Report(rules.CheckNoWorkLeft(n.Seat, now, wake, again))
	if n.emit(now, again) {
		n.W.Report(n.CheckRejectsPromptly(now))
	}
}
