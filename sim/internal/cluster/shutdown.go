package cluster

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file implements the part of the liveness check that covers graceful shutdown. At the end of
// a successful run, an operator stops every node of the idle cluster. Each process must transfer
// leadership if it can, checkpoint its applied state, close its files and exit.

// ShutdownTimeout is the number of lease periods that a graceful shutdown may take. A master spends
// up to one period looking for a successor, even though all other nodes are stopping too, and must
// then write a checkpoint to a possibly slow disk.
const ShutdownTimeout = 4

// stopAll requests a permanent shutdown of every node that was required to recover.
func (l *Liveness) stopAll() {
	l.W.traceCluster(trace.World, -1, "shutting down all nodes")
	l.Stopping = l.W.Now
	l.W.Destination.hangAtShutdown()
	for _, n := range l.present() {
		n.StaysDown = true
		if n.Up && n.Replica != nil {
			l.W.SendAdmin(n, stop, nil).stops = true
		}
	}
	l.scheduleProbe()
}

func stop(r *replica.Replica, now core.Time, tag any) { r.Stop(now, tag) }

// PollShutdown ends the run once all processes have exited, or fails it after ShutdownTimeout.
func (l *Liveness) PollShutdown() {
	running := l.running()
	if running == "" {
		l.W.traceCluster(trace.World, -1, "all nodes have stopped")
		l.W.Done = true
		return
	}
	// With a long disk timeout, the master looks for a successor for up to half of that timeout.
	limit := ShutdownTimeout*l.W.longestPeriod() + max(0, l.W.longestDiskTimeout()/2-l.W.longestPeriod())
	if l.W.Now > l.Stopping+limit {
		l.W.failAndEnd("liveness", "an idle cluster did not shut down within %s s, still running: %s", FormatTime(limit), running)
		return
	}
	l.scheduleProbe()
}

// running describes the processes that have not exited yet. It returns "" if there are none.
func (l *Liveness) running() string {
	var all []string
	for _, n := range l.present() {
		if n.Up && n.Replica != nil {
			all = append(all, fmt.Sprintf("n%d %s", n.Seat, summary(n.Replica.Status(n.Clk.At(l.W.Now)))))
		}
	}
	return strings.Join(all, "; ")
}
