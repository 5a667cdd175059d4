package check

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file implements the part of the liveness check that covers graceful shutdown. At the end of
// a successful run, an operator stops every node of the idle cluster. Each process must transfer
// leadership if it can, checkpoint its applied state, close its files and exit.

// shutdownTimeout is the number of lease periods that a graceful shutdown may take. A master spends
// up to one period looking for a successor, even though all other nodes are stopping too, and must
// then write a checkpoint to a possibly slow disk.
const shutdownTimeout = 4

// PollShutdown ends the run once all processes have exited, or fails it after shutdownTimeout.
func (l *liveness) PollShutdown() {
	running := l.running()
	if running == "" {
		l.W.TraceCluster(trace.World, -1, "all nodes have stopped")
		l.W.Done = true
		return
	}
	// With a long disk timeout, the master looks for a successor for up to half of that timeout.
	limit := shutdownTimeout*longestPeriod(l.W) + max(0, longestDiskTimeout(l.W)/2-longestPeriod(l.W))
	if l.W.Now > l.Stopping+limit {
		l.W.FailAndEnd("liveness", "an idle cluster did not shut down within %s s, still running: %s",
			cluster.FormatTime(limit), running)
		return
	}
	l.W.ScheduleProbe()
}

// running describes the processes that have not exited yet. It returns "" if there are none.
func (l *liveness) running() string {
	var all []string
	for _, n := range l.required() {
		if n.Up && n.Replica != nil {
			all = append(all, fmt.Sprintf("n%d %s", n.Seat, summary(n.Replica.Status(n.Clk.At(l.W.Now)))))
		}
	}
	return strings.Join(all, "; ")
}
