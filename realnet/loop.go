package realnet

import (
	"log/slog"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// statusInterval is the maximum age of the published status while the event loop is busy.
const statusInterval = 10 * time.Millisecond

// idleInterval is the maximum time between event loop iterations. It allows the liveness check to
// distinguish an idle loop from a stuck one.
const idleInterval = 5 * time.Second

// loop is the event loop that owns the Replica.
type loop struct {
	r            *replica.Replica
	mail         *mailbox
	workers      *workers
	setVersion   func(version byte, since core.Instance) // passes the cluster's protocol version to the transport
	setDirectory func(peer.Directory)
	setMembers   func(core.Membership) // passes the membership to the ports that serve clients
	send         func([]core.Envelope)
	respond      func([]replica.Response)
	flushed      func() // notifies watchers after each Flush
	now          func() core.Time
	yield        func() // see Environment.Yield
	log          *slog.Logger

	timer   *time.Timer
	timerAt core.Time // expiry time of timer, or core.Never if it is not running

	directory peer.Directory // last value passed to setDirectory

	// leadingSince is the time at which this node became master, or core.Never if it was not the
	// master at the end of the last iteration.
	leadingSince core.Time
	// postponed holds the functions that submit requests again at the time postponedUntil.
	postponed      []func()
	postponedUntil core.Time

	published       atomic.Pointer[replica.Status]
	statusAt        core.Time
	publishedMaster core.Seat
	lag             lagTracker
	behind          atomic.Bool // true if the node lags the master, readable by any goroutine
	startupTarget   startupTarget
	starting        atomic.Bool  // true until the node has caught up after startup
	lastIteration   atomic.Int64 // time of the last iteration, reported by /livez

	store    *kvstore.Store        // store to sample, or nil to disable sampling
	running  [replica.JobKinds]int // number of outstanding jobs of each kind
	meter    jobMeter
	sample   atomic.Pointer[storeSample]
	sampleAt core.Time // time at which the next sample is due
}

// storeSample is a published snapshot of the store's statistics and the progress of background
// work.
type storeSample struct {
	Store kvstore.Stats
	Jobs  []admin.JobPage
}

// sampleInterval is the minimum interval between samples of the store's statistics.
const sampleInterval = 100 * time.Millisecond

// newLoop returns an event loop that is ready to run. It publishes an initial status so that one is
// always available.
func newLoop(r *replica.Replica, mail *mailbox, w *workers, now func() core.Time, log *slog.Logger) *loop {
	l := &loop{setVersion: func(byte, core.Instance) {}, setDirectory: func(peer.Directory) {}, directory: peer.Directory{Seats: r.Peers()},
		setMembers: func(core.Membership) {}, flushed: func() {}, yield: runtime.Gosched, r: r, mail: mail, workers: w, now: now, log: log, timerAt: core.Never, leadingSince: core.Never}
	l.timer = time.NewTimer(time.Hour)
	l.timer.Stop()
	l.sample.Store(&storeSample{})
	l.publish(now())
	return l
}

// run executes the event loop. It returns nil when the mailbox is stopped, or the error if the
// Replica reports a fatal one. It returns a *reopenError if the Replica asks to be reopened.
//
// Each iteration reads the clock once, after draining the mailbox. This guarantees that the time
// passed with an input is never earlier than the input's arrival, which lease checks rely on.
func (l *loop) run() error {
	defer l.timer.Stop()
	var in inputs
	for {
		l.mail.drain(&in)
		if in.stop {
			l.finishJobs(&in, core.Time(l.lastIteration.Load()))
			return nil
		}
		wall := core.WallTimeOf(time.Now()) // read first, so that a pause cannot make it look ahead
		now := l.now()
		l.lastIteration.Store(int64(now))
		l.r.SetWallClock(now, wall)
		l.passInputs(&in, now)
		in.reset()
		l.sampleStore(now)
		out := l.r.Flush(now)
		l.leadingSince = l.leadsSince(now)
		if out.Fatal != nil {
			l.startJobs(out.Jobs) // every job must finish before the Replica is closed
			return out.Fatal
		}
		l.handleOutput(out)
		if out.Reopen != nil {
			l.publish(now)
			return &reopenError{*out.Reopen}
		}
		l.wait(now, l.publishIfDue(now, min(out.Wake, l.resubmitIfDue(now))))
	}
}

// resubmitIfDue submits the postponed requests if they are due. It returns the time at which it must be
// called again, or core.Never.
func (l *loop) resubmitIfDue(now core.Time) core.Time {
	if len(l.postponed) > 0 && now < l.postponedUntil {
		return l.postponedUntil
	}
	for _, again := range l.postponed {
		again()
	}
	l.postponed = nil
	return core.Never
}

// leadsSince returns the time at which this node became master, or core.Never if it is not the
// master. It returns now if the node was elected during the current iteration.
func (l *loop) leadsSince(now core.Time) core.Time {
	if !l.r.Leads() {
		return core.Never
	}
	return min(l.leadingSince, now)
}

// passInputs passes the inputs to the Replica. Finished jobs go first, so that messages are
// processed against the newest durable and applied state. Client calls go last, so that they form a
// single batch.
func (l *loop) passInputs(in *inputs, now core.Time) {
	l.finishJobs(in, now)
	for i := range in.messages {
		// Drop the message if the sender's peer index has been reassigned to another node since the
		// message was queued.
		if l.directory.Seats[in.messages[i].From].Name == in.senders[i] {
			l.r.Deliver(now, in.messages[i])
		}
	}
	for _, f := range in.tasks {
		f(l.r, now)
	}
	for _, c := range in.calls {
		c.HandTo(l.r)
	}
}

// finishJobs returns finished jobs to the Replica.
func (l *loop) finishJobs(in *inputs, now core.Time) {
	for _, j := range in.finished {
		l.running[j.Kind]--
		l.r.Finish(now, j)
	}
}

// startJobs dispatches jobs to the workers.
func (l *loop) startJobs(jobs []*replica.Job) {
	for _, j := range jobs {
		l.running[j.Kind]++
		l.workers.run(j)
	}
}

// handleOutput performs the actions in out, in the order that replica.Output requires.
func (l *loop) handleOutput(out *replica.Output) {
	l.setVersion(out.Version, out.Since)
	if out.Peers != nil {
		l.setPeers(out.Peers)
		l.setMembers(l.r.Members())
	}
	if len(out.Send) > 0 {
		l.send(out.Send)
	}
	l.startJobs(out.Jobs)
	if len(out.Responses) > 0 {
		l.respond(out.Responses)
	}
	l.flushed()
}

// deliverResponses dispatches responses according to their tags. A tag is either a callback
// function or, for a native protocol request, a *native.Call.
func deliverResponses(answers []replica.Response) {
	for i := range answers {
		if callback, ok := answers[i].Tag.(func(replica.Response)); ok {
			callback(answers[i])
		}
	}
	native.DeliverResponses(answers)
}

// setPeers passes a new peer table to the transport.
func (l *loop) setPeers(seats []core.Peer) {
	l.directory.Seats = slices.Clone(seats)
	l.setDirectory(l.directory)
}

// meet asks the Replica to add the named node to the peer table. The returned channel is closed
// once the transport has the updated table or the request has failed. meet is safe for concurrent
// use.
func (l *loop) meet(name string) <-chan struct{} {
	done := make(chan struct{})
	err := l.mail.putTask(func(r *replica.Replica, now core.Time) {
		if r.AddPeer(now, name) != core.NoSeat {
			l.setPeers(r.Peers())
		}
		close(done)
	})
	if err != nil {
		close(done)
	}
	return done
}

// finishLastJobs returns the remaining jobs to the Replica after the event loop and the workers
// have stopped. It does not call Flush, so nothing more is sent or written.
func (l *loop) finishLastJobs() {
	var in inputs
	l.mail.drain(&in)
	l.finishJobs(&in, core.Time(l.lastIteration.Load()))
}

// publishIfDue publishes the status if statusInterval has elapsed or the master has changed. wake
// is the planned time of the next event loop iteration. The function returns that time, moved
// earlier if necessary so that a postponed status is published on schedule.
func (l *loop) publishIfDue(now, wake core.Time) core.Time {
	due := l.statusAt.Add(statusInterval)
	if now < due && l.r.Master() == l.publishedMaster {
		return min(wake, due)
	}
	l.publish(now)
	return wake
}

func (l *loop) publish(now core.Time) {
	st := l.r.Status(now)
	if st.Cluster != l.directory.Cluster || st.Ancestry.Notice != l.directory.Notice || !slices.Equal(st.Members.Retired, l.directory.Retired) {
		l.directory.Cluster = st.Cluster
		l.directory.Genesis = st.Ancestry.Genesis
		l.directory.Notice = st.Ancestry.Notice
		l.directory.Retired = st.Members.Retired
		l.setDirectory(l.directory)
	}
	l.lag.observe(now, &st)
	l.behind.Store(l.lag.behind)
	l.starting.Store(!l.startupTarget.reached(&st))
	admin.LogChanges(l.log, l.published.Swap(&st), &st)
	l.statusAt = now
	l.publishedMaster = l.r.Master()
}

// sampleStore publishes the store's statistics. To avoid racing with a job that modifies them, it
// must be called before Flush starts new jobs, and it does nothing while an apply job is running.
func (l *loop) sampleStore(now core.Time) {
	if l.store == nil || now < l.sampleAt || l.running[replica.JobApply] > 0 {
		return
	}
	l.sampleAt = now.Add(sampleInterval)
	f := &storeSample{Store: l.store.Stats()}
	f.Store.ContentDigests = slices.Clone(f.Store.ContentDigests) // the store keeps modifying its slice
	jobs := jobsOf(l.published.Load())
	if l.running[replica.JobCheckpoint] == 0 {
		if what, done, total := l.store.Progress(); what != "" {
			jobs = append(jobs, jobProgress{what, done, total})
		}
		f.Jobs = l.meter.read(time.Now(), jobs)
	} else {
		f.Jobs = l.sample.Load().Jobs
	}
	l.sample.Store(f)
}

// wait blocks until input arrives or the deadline wake is reached. A timer that is already set to
// an earlier time is left unchanged, because resetting it costs more than an extra iteration.
func (l *loop) wait(now, wake core.Time) {
	if wake <= now {
		return
	}
	wake = min(wake, now.Add(idleInterval))
	if l.timerAt == core.Never || wake < l.timerAt {
		l.timer.Reset(max(wake.Sub(now), 0))
		l.timerAt = wake
	}
	select {
	case <-l.mail.wake:
		// The first etcd call of a burst wakes the loop, which Go would run before the handlers of the
		// other calls. Yielding lets those calls share one message to the master.
		if l.mail.hasOnlyTasks() {
			l.yield()
		}
	case <-l.timer.C:
		l.timerAt = core.Never
	}
}
