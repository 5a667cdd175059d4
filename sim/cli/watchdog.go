package cli

import (
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// A watchdog kills a subprocess that hangs. It measures CPU time instead of wall-clock time, so
// that an overloaded or suspended machine does not cause false alarms.
type watchdog struct {
	hung atomic.Bool
	done chan struct{}
}

// pollsPerLimit is the number of times that the watchdog polls a process during one time limit. A
// blocked process uses no CPU time, so it is killed once the elapsed time exceeds the limit by a
// factor of wallClockFactor.
const (
	pollsPerLimit   = 4
	wallClockFactor = 10
)

// quitGrace is the time that a hung process gets to print its stack traces before it is killed. It
// is generous because a Go program exits as soon as it has printed them.
const quitGrace = time.Minute

func startWatchdog(p *os.Process, limit time.Duration) *watchdog {
	w := &watchdog{done: make(chan struct{})}
	go w.monitor(p, limit)
	return w
}

func (w *watchdog) monitor(p *os.Process, limit time.Duration) {
	began := processorTime(p.Pid)
	// A ticker drops missed ticks, so time during which this process is suspended is not counted.
	tick := time.NewTicker(limit / pollsPerLimit)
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
	_ = p.Signal(syscall.SIGQUIT) // makes the Go runtime print all stacks and exit
	time.AfterFunc(quitGrace, func() { _ = p.Kill() })
}

func (w *watchdog) end() { close(w.done) }

// processorTime returns the CPU time that a process has used so far, or 0 if /proc is not
// available.
func processorTime(pid int) time.Duration {
	const perSecond = 100 // /proc reports times in hundredths of a second
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return 0
	}
	// Skip the first two fields. The second is the command name, which may contain spaces.
	after := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
	if len(after) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(after[11])
	system, _ := strconv.Atoi(after[12])
	return time.Duration(user+system) * time.Second / perSecond
}
