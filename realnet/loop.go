package realnet

import (
	"log/slog"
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

// statusEvery is how old a published status may get while the loop is busy.
const statusEvery = 10 * time.Millisecond

// idleTurn is how often the loop turns at least, so that one can see it alive.
const idleTurn = 5 * time.Second

// loop is the goroutine that owns the Replica.
type loop struct {
	r            *replica.Replica
	mail         *mailbox
	workers      *workers
	setVersion   func(version byte, since core.Instance) // what the cluster speaks
	setDirectory func(peer.Directory)
	send         func([]core.Envelope)
	answer       func([]replica.Response)
	flushed      func() // tells the watchers
	now          func() core.Time
	log          *slog.Logger

	timer   *time.Timer
	timerAt core.Time // when the timer fires; Never: it has fired

	directory peer.Directory // the last one given to setDirectory

	leadingSince core.Time // since when the Replica leads; Never: it didn't at the end of the last turn

	published       atomic.Pointer[replica.Status]
	statusAt        core.Time
	publishedMaster core.Seat
	lag             lagTracker
	behind          atomic.Bool // a copy of lag.behind for other goroutines
	firstGoal       firstGoal
	starting        atomic.Bool  // firstGoal is not reached
	lastTurn        atomic.Int64 // when the loop turned last, for /livez

	store    *kvstore.Store        // nil: it is not sampled
	running  [replica.JobKinds]int // jobs that the workers have not yet returned
	meter    jobMeter
	sample   atomic.Pointer[storeSample]
	sampleAt core.Time // when the next sample is due
}

// storeSample is the published statistics of the store and of background work.
type storeSample struct {
	Store kvstore.Stats
	Jobs  []admin.JobPage
}

// sampleEvery is how often the store is sampled.
const sampleEvery = 100 * time.Millisecond

// newLoop prepares a loop; publish makes a status available from the start.
func newLoop(r *replica.Replica, mail *mailbox, w *workers, now func() core.Time, log *slog.Logger) *loop {
	l := &loop{setVersion: func(byte, core.Instance) {}, setDirectory: func(peer.Directory) {}, directory: peer.Directory{Seats: r.Peers()},
		flushed: func() {}, r: r, mail: mail, workers: w, now: now, log: log, timerAt: core.Never, leadingSince: core.Never}
	l.timer = time.NewTimer(time.Hour)
	l.timer.Stop()
	l.sample.Store(&storeSample{})
	l.publish(now())
	return l
}

// run turns until the mailbox is stopped (nil) or the Replica says Fatal.
//
// One clock reading per drain, taken after it: whatever is handed over had
// arrived by then, so no reading is older than an input that it serves.
func (l *loop) run() error {
	defer l.timer.Stop()
	var in inputs
	for {
		l.mail.drain(&in)
		if in.stop {
			l.finishJobs(&in, core.Time(l.lastTurn.Load()))
			return nil
		}
		now := l.now()
		l.lastTurn.Store(int64(now))
		l.passInputs(&in, now)
		in.reset()
		l.sampleStore(now)
		out := l.r.Flush(now)
		l.leadingSince = l.leadsSince(now)
		if out.Fatal != nil {
			l.startJobs(out.Jobs) // the Replica needs every job back before it is closed
			return out.Fatal
		}
		l.carryOut(out)
		l.wait(now, l.publishIfDue(now, out.Wake))
	}
}

// leadsSince returns since when the Replica leads, now if it has just begun to, and Never if
// it doesn't.
func (l *loop) leadsSince(now core.Time) core.Time {
	if !l.r.Leads() {
		return core.Never
	}
	return min(l.leadingSince, now)
}

// passInputs gives the inputs to the Replica. Finished jobs come first, so that messages meet the newest
// durable and applied state. Clients' calls come last, so that they form one batch.
func (l *loop) passInputs(in *inputs, now core.Time) {
	l.finishJobs(in, now)
	for i := range in.messages {
		if l.directory.Seats[in.messages[i].From].Name == in.senders[i] { // else the seat went to another node meanwhile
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

// finishJobs gives the Replica the results of jobs.
func (l *loop) finishJobs(in *inputs, now core.Time) {
	for _, j := range in.finished {
		l.running[j.Kind]--
		l.r.Finish(now, j)
	}
}

// startJobs lets the workers run jobs.
func (l *loop) startJobs(jobs []*replica.Job) {
	for _, j := range jobs {
		l.running[j.Kind]++
		l.workers.run(j)
	}
}

// carryOut does what an Output asks, in its order.
func (l *loop) carryOut(out *replica.Output) {
	l.setVersion(out.Version, out.Since)
	if out.Peers != nil {
		l.setPeers(out.Peers)
	}
	if len(out.Send) > 0 {
		l.send(out.Send)
	}
	l.startJobs(out.Jobs)
	if len(out.Responses) > 0 {
		l.answer(out.Responses)
	}
	l.flushed()
}

// deliverAnswers routes answers by their tags: an order has a callback, a client's request a Call.
func deliverAnswers(answers []replica.Response) {
	for i := range answers {
		if callback, ok := answers[i].Tag.(func(replica.Response)); ok {
			callback(answers[i])
		}
	}
	native.DeliverResponses(answers)
}

// setPeers gives the transport a new table of seats.
func (l *loop) setPeers(seats []core.Peer) {
	l.directory.Seats = slices.Clone(seats)
	l.setDirectory(l.directory)
}

// meet asks the Replica to give a name a seat, from any goroutine. The channel is closed when the
// transport has the outcome.
func (l *loop) meet(name string) <-chan struct{} {
	done := make(chan struct{})
	err := l.mail.putTask(func(r *replica.Replica, now core.Time) {
		if r.Meet(now, name) != core.NoSeat {
			l.setPeers(r.Peers())
		}
		close(done)
	})
	if err != nil {
		close(done)
	}
	return done
}

// finishLastJobs returns the last jobs to the Replica, after the loop and the workers have ended. No
// Flush follows, so nothing more is sent or written.
func (l *loop) finishLastJobs() {
	var in inputs
	l.mail.drain(&in)
	l.finishJobs(&in, core.Time(l.lastTurn.Load()))
}

// publishIfDue publishes a status at most every statusEvery, but at once if there is another master. It
// returns when the loop has to turn at the latest: at wake, or when what it has not published is due.
func (l *loop) publishIfDue(now, wake core.Time) core.Time {
	due := l.statusAt.Add(statusEvery)
	if now < due && l.r.Master() == l.publishedMaster {
		return min(wake, due)
	}
	l.publish(now)
	return wake
}

func (l *loop) publish(now core.Time) {
	st := l.r.Status(now)
	if st.Cluster != l.directory.Cluster || !slices.Equal(st.Members.Retired, l.directory.Retired) {
		l.directory.Cluster = st.Cluster
		l.directory.Retired = st.Members.Retired
		l.setDirectory(l.directory)
	}
	l.lag.observe(now, &st)
	l.behind.Store(l.lag.behind)
	l.starting.Store(!l.firstGoal.reached(&st))
	admin.LogChanges(l.log, l.published.Swap(&st), &st)
	l.statusAt, l.publishedMaster = now, l.r.Master()
}

// sampleStore publishes the store's statistics. It must not race with a job that changes them, so it
// runs before Flush starts new jobs, and not while an apply job runs.
func (l *loop) sampleStore(now core.Time) {
	if l.store == nil || now < l.sampleAt || l.running[replica.JobApply] > 0 {
		return
	}
	l.sampleAt = now.Add(sampleEvery)
	f := &storeSample{Store: l.store.Stats()}
	f.Store.ContentDigests = slices.Clone(f.Store.ContentDigests) // the store goes on with its own
	jobs := jobsOf(l.published.Load())
	if l.running[replica.JobCheckpoint] == 0 {
		if what, done, total := l.store.Progress(); what != "" {
			jobs = append(jobs, jobProgress{what, done, total})
		}
		f.Jobs = l.meter.read(time.Now(), jobs)
	} else {
		f.Jobs = l.sample.Load().Jobs
	}
	if f.Store.FailedReads > 0 && l.sample.Load().Store.FailedReads == 0 {
		l.log.Error("the store is damaged: reads of what stands there fail; move the store's file away and start the node again", "node", l.published.Load().Name)
	}
	l.sample.Store(f)
}

// wait sleeps until there is input, or until wake. A timer that is already set
// to an earlier time stays: setting it costs more than one turn too many.
func (l *loop) wait(now, wake core.Time) {
	if wake <= now {
		return
	}
	wake = min(wake, now.Add(idleTurn))
	if l.timerAt == core.Never || wake < l.timerAt {
		l.timer.Reset(max(wake.Sub(now), 0))
		l.timerAt = wake
	}
	select {
	case <-l.mail.wake:
	case <-l.timer.C:
		l.timerAt = core.Never
	}
}
