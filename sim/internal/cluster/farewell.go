package cluster

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// The end of a run that has gone well: an operator stops the whole cluster, which is at
// rest. Each process hands over if it can, writes what it has applied, closes its files and
// ends by itself: check liveness, the part about a stop.

// ShutdownTimeout is how long that may take, in lease periods: a master looks for a successor
// for one, though all others stop as well, and a slow disk gets a checkpoint.
const ShutdownTimeout = 4

// stopAll tells every process that has recovered to stop, for good.
func (l *Liveness) stopAll() {
	l.W.traceCluster(trace.World, -1, "all are told to stop")
	l.Stopping = l.W.Now
	for _, n := range l.present() {
		n.StaysDown = true
		if n.Up && n.Replica != nil {
			l.W.SendAdmin(n, stop, nil).stops = true
		}
	}
	l.scheduleProbe()
}

func stop(r *replica.Replica, now core.Time, tag any) { r.Stop(now, tag) }

// PollShutdown ends the run when all have stopped.
func (l *Liveness) PollShutdown() {
	running := l.running()
	if running == "" {
		l.W.traceCluster(trace.World, -1, "all have stopped")
		l.W.Done = true
		return
	}
	if l.W.Now > l.Stopping+ShutdownTimeout*l.W.longestPeriod() {
		l.W.failAndEnd("liveness", "the processes of a cluster at rest should end within %d lease periods after they were told to, and there still run %s", ShutdownTimeout, running)
		return
	}
	l.scheduleProbe()
}

// running names the processes that have yet to stop.
func (l *Liveness) running() string {
	var all []string
	for _, n := range l.present() {
		if n.Up && n.Replica != nil {
			all = append(all, fmt.Sprintf("n%d %s", n.Seat, summary(n.Replica.Status(n.Clk.At(l.W.Now)))))
		}
	}
	return strings.Join(all, "; ")
}
