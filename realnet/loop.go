package realnet

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// statusEvery is how old a published status may get while the loop is busy.
const statusEvery = 10 * time.Millisecond

// idleTurn is how often the loop turns at least, so that one can see it alive.
const idleTurn = 5 * time.Second

// loop is the goroutine that owns the Replica.
type loop struct {
	r       *replica.Replica
	mail    *mailbox
	workers *workers
	raise   func(version byte, since core.Instance) // what the cluster speaks
	learn   func(directory)
	send    func([]core.Envelope)
	answer  func([]replica.Answer)
	now     func() core.Instant
	log     *slog.Logger

	timer *time.Timer
	armed core.Instant // when the timer fires; Never: it has fired

	known directory // what learn was told last

	leads core.Instant // since when the Replica leads; Never: it didn't at the end of the last turn

	published atomic.Pointer[replica.Status]
	statusAt  core.Instant
	pace      pace
	behind    atomic.Bool  // what pace last said
	turns     atomic.Int64 // when the loop turned last, for /livez

	store   *kvstore.Store // nil: its figures are not told
	out     [replica.JobKinds]int
	meter   jobMeter
	figures atomic.Pointer[figures]
	lookAt  core.Instant // when to look at the store again
}

// figures is what the loop tells of the store and of background work.
type figures struct {
	Store kvstore.Stats
	Jobs  []JobPage
}

// lookEvery is how often the store is looked at.
const lookEvery = 100 * time.Millisecond

// newLoop prepares a loop; publish makes a status available from the start.
func newLoop(r *replica.Replica, mail *mailbox, w *workers, now func() core.Instant, log *slog.Logger) *loop {
	l := &loop{raise: func(byte, core.Instance) {}, learn: func(directory) {}, known: directory{seats: r.Peers()},
		r: r, mail: mail, workers: w, now: now, log: log, armed: core.Never, leads: core.Never}
	l.timer = time.NewTimer(time.Hour)
	l.timer.Stop()
	l.figures.Store(&figures{})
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
		l.mail.take(&in)
		if in.stop {
			l.finish(&in, core.Instant(l.turns.Load()))
			return nil
		}
		now := l.now()
		l.turns.Store(int64(now))
		l.hand(&in, now)
		in.reset()
		l.look(now)
		out := l.r.Flush(now)
		l.leads = l.leadsSince(now)
		if out.Fatal != nil {
			l.start(out.Jobs) // to have them back: what they do is harmless
			return out.Fatal
		}
		l.carryOut(out)
		l.wait(now, l.publishDue(now, out.Wake))
	}
}

// leadsSince returns since when the Replica leads, now if it has just begun to, and Never if
// it doesn't.
func (l *loop) leadsSince(now core.Instant) core.Instant {
	if !l.r.Leads() {
		return core.Never
	}
	return min(l.leads, now)
}

// hand gives the inputs to the Replica: what is durable or applied first, so that
// it counts for what the peers say; the clients last, so that they form one batch.
func (l *loop) hand(in *inputs, now core.Instant) {
	l.finish(in, now)
	for i := range in.peers {
		if l.known.seats[in.peers[i].From].Name == in.senders[i] { // else the seat went to another node meanwhile
			l.r.Deliver(now, in.peers[i])
		}
	}
	for _, f := range in.admin {
		f(l.r, now)
	}
	for _, c := range in.calls {
		switch {
		case c.void(): // its connection closes with the answer before it
		case c.update == nil && c.dirty:
			l.r.ReadLocal(c)
		case c.update == nil:
			l.r.Read(c)
		default:
			l.r.Submit(replica.Request{Update: c.update, Err: c.refusal, Tag: c})
		}
	}
}

// finish gives the Replica the results of jobs.
func (l *loop) finish(in *inputs, now core.Instant) {
	for _, j := range in.finished {
		l.out[j.Kind]--
		l.r.Finish(now, j)
	}
}

// start lets the workers run jobs.
func (l *loop) start(jobs []*replica.Job) {
	for _, j := range jobs {
		l.out[j.Kind]++
		l.workers.run(j)
	}
}

// carryOut does what an Output asks, in its order.
func (l *loop) carryOut(out *replica.Output) {
	l.raise(out.Version, out.Since)
	if out.Peers != nil {
		l.takePeers(out.Peers)
	}
	if len(out.Send) > 0 {
		l.send(out.Send)
	}
	l.start(out.Jobs)
	if len(out.Answers) > 0 {
		l.answer(out.Answers)
	}
}

// takePeers passes the table of seats on.
func (l *loop) takePeers(seats []core.Peer) {
	l.known.seats = slices.Clone(seats)
	l.learn(l.known)
}

// meet asks the Replica to give a name a seat, from any goroutine. The channel is closed when the
// transport has the outcome.
func (l *loop) meet(name string) <-chan struct{} {
	done := make(chan struct{})
	err := l.mail.putAdmin(func(r *replica.Replica, now core.Instant) {
		if r.Meet(now, name) != core.NoSeat {
			l.takePeers(r.Peers())
		}
		close(done)
	})
	if err != nil {
		close(done)
	}
	return done
}

// takeBack gives the Replica the last results, once the loop has ended and no job
// runs any more. Whatever it makes of them is left undone.
func (l *loop) takeBack() {
	var in inputs
	l.mail.take(&in)
	l.finish(&in, core.Instant(l.turns.Load()))
}

// publishDue publishes a status at most every statusEvery, and returns when the
// loop has to turn at the latest: at wake, or when what it has not published is due.
func (l *loop) publishDue(now, wake core.Instant) core.Instant {
	due := l.statusAt.Add(statusEvery)
	if now < due {
		return min(wake, due)
	}
	l.publish(now)
	return wake
}

func (l *loop) publish(now core.Instant) {
	st := l.r.Status(now)
	if st.Cluster != l.known.cluster || !slices.Equal(st.Members.Retired, l.known.retired) {
		l.known.cluster, l.known.retired = st.Cluster, st.Members.Retired
		l.learn(l.known)
	}
	l.pace.look(now, &st)
	l.behind.Store(l.pace.behind)
	l.tell(l.published.Swap(&st), &st)
	l.statusAt = now
}

// look takes the store's figures while nothing runs on it: between the results of
// jobs and the jobs that follow.
func (l *loop) look(now core.Instant) {
	if l.store == nil || now < l.lookAt || l.out[replica.JobApply] > 0 {
		return
	}
	l.lookAt = now.Add(lookEvery)
	f := &figures{Store: l.store.Stats()}
	f.Store.Points = slices.Clone(f.Store.Points) // the store goes on with its own
	jobs := jobsOf(l.published.Load())
	if l.out[replica.JobCheckpoint] == 0 {
		if what, done, total := l.store.Progress(); what != "" {
			jobs = append(jobs, work{what, done, total})
		}
		f.Jobs = l.meter.read(time.Now(), jobs)
	} else {
		f.Jobs = l.figures.Load().Jobs
	}
	if f.Store.FailedReads > 0 && l.figures.Load().Store.FailedReads == 0 {
		l.log.Error("the store is damaged: reads of what stands there fail; move the store's file away and start the node again", "node", l.published.Load().Name)
	}
	l.figures.Store(f)
}

// tell logs what an operator wants to know of a change.
func (l *loop) tell(was, is *replica.Status) {
	if was == nil {
		was = &replica.Status{}
	}
	if was.Waiting != is.Waiting && is.Waiting != "" {
		l.log.Info("waiting", "node", is.Name, "reason", is.Waiting)
	}
	tellVotes(l.log, was, is)
	tellMembers(l.log, was, is)
	switch {
	case is.DiskLow && !was.DiskLow:
		l.log.Warn("the disk is nearly full (df shows it, or df -i): updates that need room are refused", "node", is.Name, "free_mib", is.DiskFree>>20)
	case was.DiskLow && !is.DiskLow:
		l.log.Warn("there is room on the disk again: updates are accepted", "node", is.Name, "free_mib", is.DiskFree>>20)
	}
	switch {
	case is.Serving && !was.Serving:
		l.log.Info("this node is master and serves", "node", is.Name, "ballot", is.Ballot.String(), "commit", is.Commit)
	case resumes(is): // its clients notice nothing
	case (was.Serving || resumes(was)) && !is.Serving:
		l.log.Warn("this node no longer serves as master", "node", is.Name, "role", is.Role.String(), "commit", is.Commit)
	case is.Master != was.Master && is.Master != is.Name:
		l.log.Info("master changed", "node", is.Name, "master", is.Master, "commit", is.Commit)
	}
}

// wait sleeps until there is input, or until wake. A timer that is already set
// to an earlier time stays: setting it costs more than one turn too many.
func (l *loop) wait(now, wake core.Instant) {
	if wake <= now {
		return
	}
	wake = min(wake, now.Add(idleTurn))
	if l.armed == core.Never || wake < l.armed {
		l.timer.Reset(max(wake.Sub(now), 0))
		l.armed = wake
	}
	select {
	case <-l.mail.wake:
	case <-l.timer.C:
		l.armed = core.Never
	}
}
