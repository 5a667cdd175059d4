package host

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// IdleInterval is the maximum time between event loop iterations. It allows a liveness check to
// distinguish an idle loop from a stuck one.
const IdleInterval = 5 * time.Second

// Run executes the event loop. It returns nil after Stop, a *ReopenError if the Replica asks to be
// reopened, or else the fatal error of the Replica. It must be called at most once, and network must
// already have the peer table of the Replica.
//
// Each iteration reads the clock once, after draining the mailbox. The time that is passed with an
// input is therefore never earlier than the input's arrival. Otherwise a lease request that waits in
// the mailbox while the process is paused would be granted from the time before the pause.
func (h *Host) Run(network Network, handler Handler) error {
	h.network = network
	h.handler = handler
	h.peers = slices.Clone(h.replica.Peers())
	h.timer = time.NewTimer(IdleInterval)
	defer h.timer.Stop()
	defer h.Stop()
	var in inputs
	for {
		h.mail.drain(&in)
		if in.stop {
			h.finishJobs(&in, h.LastIteration())
			return nil
		}
		wall := core.WallTimeOf(time.Now()) // read first, so that a pause cannot make it look ahead
		now := h.cfg.Clock()
		h.lastIteration.Store(int64(now))
		h.replica.SetWallClock(now, wall)
		h.passInputs(&in, now)
		in.reset()
		handler.BeforeFlush(now)
		out := h.replica.Flush(now)
		if out.Fatal != nil {
			h.startJobs(out.Jobs) // every job must finish before the Replica is closed
			return out.Fatal
		}
		h.handleOutput(out)
		wake := min(out.Wake, handler.AfterFlush(now))
		if out.Reopen != nil {
			return &ReopenError{*out.Reopen}
		}
		h.wait(now, wake)
	}
}

// passInputs passes the inputs to the Replica. Finished jobs go first, so that messages are
// processed against the newest durable and applied state. Client calls go last, so that they form a
// single batch.
func (h *Host) passInputs(in *inputs, now core.Time) {
	h.finishJobs(in, now)
	for i := range in.messages {
		// Drop the message if the sender's peer index has been reassigned to another node since the
		// message was queued.
		if h.peers[in.messages[i].From].Name == in.senders[i] {
			h.replica.Deliver(now, in.messages[i])
		}
	}
	for _, task := range in.tasks {
		task(h.replica, now)
	}
	for _, call := range in.calls {
		call.HandTo(h.replica)
	}
}

// handleOutput performs the actions in out, in the order that replica.Output requires.
func (h *Host) handleOutput(out *replica.Output) {
	h.network.SetVersion(out.Version, out.Since)
	if out.Peers != nil {
		h.setPeers(out.Peers)
	}
	if len(out.Send) > 0 {
		h.network.Send(out.Send)
	}
	h.startJobs(out.Jobs)
	if len(out.Responses) > 0 {
		h.handler.Respond(out.Responses)
	}
}

// SyncPeers passes the peer table to the Network without waiting for the next Flush. It belongs to the
// event loop.
func (h *Host) SyncPeers() { h.setPeers(h.replica.Peers()) }

func (h *Host) setPeers(peers []core.Peer) {
	h.peers = slices.Clone(peers)
	h.network.SetPeers(h.peers)
}

func (h *Host) startJobs(jobs []*replica.Job) {
	for _, j := range jobs {
		h.running[j.Kind]++
		h.workers.run(j)
	}
}

func (h *Host) finishJobs(in *inputs, now core.Time) {
	for _, j := range in.finished {
		h.running[j.Kind]--
		h.replica.Finish(now, j)
	}
}

// Running reports whether a job of the given kind has been started and not yet returned to the
// Replica. It belongs to the event loop.
func (h *Host) Running(kind replica.JobKind) bool { return h.running[kind] > 0 }

// wait blocks until input arrives or the deadline wake is reached. A timer that is already set to
// an earlier time is left unchanged, because resetting it costs more than an extra iteration.
func (h *Host) wait(now, wake core.Time) {
	if wake <= now {
		return
	}
	wake = min(wake, now.Add(IdleInterval))
	if h.timerAt == core.Never || wake < h.timerAt {
		h.timer.Reset(wake.Sub(now))
		h.timerAt = wake
	}
	select {
	case <-h.mail.wake:
		// The first task of a burst wakes the loop, which Go would run before the goroutines that queue
		// the other tasks. Yielding lets their requests share one message to the master.
		if h.mail.hasOnlyTasks() {
			h.cfg.Yield()
		}
	case <-h.timer.C:
		h.timerAt = core.Never
	}
}

// ResetTimer makes the event loop set its timer again. A Task must call it after Config.Clock has
// been advanced artificially. It belongs to the event loop.
func (h *Host) ResetTimer() { h.timerAt = core.Never }
