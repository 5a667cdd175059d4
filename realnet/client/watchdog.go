package client

import (
	"context"
	"errors"
	"sync"
	"time"
)

// errAbandoned indicates that the Client stopped waiting for a node because of a watchdog.
var errAbandoned = errors.New("the node did not respond, and another node is serving as master")

// affinity specifies which nodes can serve a request, and therefore when the Client may stop
// waiting for a silent node. A request with a higher value is abandoned in more cases.
type affinity uint8

const (
	// thisNode marks a request that only its node can serve. It is never abandoned.
	thisNode affinity = iota
	// anyNode marks a local read or a watch. It is abandoned if another node is the master and its
	// own node does not even respond to WHO_MASTER.
	anyNode
	// masterNode marks a request for the master. It is also abandoned if its node responds to
	// WHO_MASTER but no longer claims to be the master.
	masterNode
)

// watchdog detects that a silent node has been replaced as master. A frozen or partitioned node
// does not close its connections, and a timeout alone cannot distinguish it from a slow node. The
// watchdog therefore uses silence only as the trigger for WHO_MASTER requests, and gives up on the
// node only once another node claims to be the master.
//
// A watchdog sends no requests and runs no goroutine until it expires.
type watchdog struct {
	node *node
	// waiting returns the highest affinity of the requests that are waiting for the node.
	waiting func() affinity
	// abandon ends the waiting requests whose affinity is at least the given one.
	abandon func(affinity)

	mu       sync.Mutex
	timer    *time.Timer
	due      time.Time // the time at which the watchdog expires, or zero if it is disarmed
	checking bool      // a goroutine is running check
}

// arm makes the watchdog expire after d, unless it is armed again or disarmed first.
func (w *watchdog) arm(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = time.Now().Add(d)
	if w.timer == nil {
		w.timer = time.AfterFunc(d, func() { w.node.client.spawn(w.run) })
	} else {
		w.timer.Reset(d)
	}
}

func (w *watchdog) disarm() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.due.IsZero() {
		w.due = time.Time{}
		w.timer.Stop()
	}
}

func (w *watchdog) expired() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.expiredLocked()
}

func (w *watchdog) expiredLocked() bool { return !w.due.IsZero() && !time.Now().Before(w.due) }

// run checks the node once, and schedules the next check if the watchdog is still expired.
func (w *watchdog) run() {
	w.mu.Lock()
	start := !w.checking && w.expiredLocked()
	if start {
		w.checking = true
	}
	w.mu.Unlock()
	if !start {
		return
	}
	pause := w.check()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checking = false
	if w.expiredLocked() && w.node.client.ctx.Err() == nil {
		w.timer.Reset(pause)
	}
}

// check abandons the waiting requests if another node should serve them. It returns the time until
// the next check.
func (w *watchdog) check() time.Duration {
	n := w.node
	c := n.client
	n.suspected.Store(true)
	waiting := w.waiting()
	if waiting == thisNode {
		return c.cfg.ProbeDelay
	}
	// The silent node is asked first, and its own claim takes precedence. Otherwise a read-only
	// node, which always claims to be the master, could end the requests of a slow master.
	reply := n.probe().await(c.cfg.ProbeDelay)
	if reply.busy() || reply.master == n.name || reply.err == nil && waiting == anyNode {
		return c.cfg.ProbeDelay
	}
	r, err := c.finder.ask(c.ctx)
	if err != nil || r.master == nil || r.master == n {
		return c.pollInterval()
	}
	if w.expired() {
		if reply.err == nil {
			w.abandon(masterNode)
		} else {
			w.abandon(anyNode)
		}
	}
	return c.cfg.ProbeDelay
}

// guardDial returns a context for waiting for a connection to n. A watchdog cancels the context,
// with the cause errAbandoned, if another node should serve a request of affinity a. The caller
// must call stop when the wait ends.
func (n *node) guardDial(ctx context.Context, a affinity) (guarded context.Context, stop func()) {
	guarded, cancel := context.WithCancelCause(ctx)
	w := n.newWatchdog(a, func() { cancel(errAbandoned) })
	w.arm(n.client.cfg.ProbeDelay)
	return guarded, func() {
		w.disarm()
		cancel(nil)
	}
}

// newWatchdog returns a disarmed watchdog for a single request of affinity a.
func (n *node) newWatchdog(a affinity, abandon func()) *watchdog {
	return &watchdog{
		node:    n,
		waiting: func() affinity { return a },
		abandon: func(lowest affinity) {
			if a >= lowest {
				abandon()
			}
		},
	}
}
