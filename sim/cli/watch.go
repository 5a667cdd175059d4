package cli

import (
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// watch ends a worker that hangs in a seed. What counts is its processor time: a machine
// that is busy elsewhere or stands still for minutes says nothing about the seed.
type watchdog struct {
	hung atomic.Bool
	done chan struct{}
}

// A seed is looked at so often while it takes what it may; one that waits for something
// instead of working gets so many times as long.
const (
	pollsPerLimit   = 4
	wallClockFactor = 10
)

// quitGrace is how long a hanging worker gets to print where it hangs.
const quitGrace = 3 * time.Second

func startWatchdog(p *os.Process, limit time.Duration) *watchdog {
	w := &watchdog{done: make(chan struct{})}
	go w.monitor(p, limit)
	return w
}

func (w *watchdog) monitor(p *os.Process, limit time.Duration) {
	began := processorTime(p.Pid)
	tick := time.NewTicker(limit / pollsPerLimit) // that nobody runs to hear isn't counted
	defer tick.Stop()
	for range pollsPerLimit * wallClockFactor {
		select {
		case <-w.done:
			return
		case <-tick.C:
		}
		if processorTime(p.Pid)-began >= limit {
			break
		}
	}
	w.hung.Store(true)
	_ = p.Signal(syscall.SIGQUIT) // the runtime prints all stacks, and ends
	time.AfterFunc(quitGrace, func() { _ = p.Kill() })
}

func (w *watchdog) end() { close(w.done) }

// processorTime returns what a process has used of its cores so far; 0 where the system
// has no /proc to tell.
func processorTime(pid int) time.Duration {
	const perSecond = 100 // Linux counts in hundredths, whatever the kernel's own clock
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return 0
	}
	after := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:])) // from the third field on
	if len(after) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(after[11])
	system, _ := strconv.Atoi(after[12])
	return time.Duration(user+system) * time.Second / perSecond
}
