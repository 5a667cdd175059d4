package archive

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// Options configures an Archiver. Only Bucket is required.
type Options struct {
	Bucket Bucket
	// BulkBucket is a second handle of the same destination for full backups, verification and
	// retention. Without it, a timeout of one worker also interrupts the other.
	BulkBucket  Bucket
	Destination string        // name of the destination in messages
	Interval    time.Duration // time between full backups (default 24 hours)
	Retention   time.Duration // time for which every point stays restorable (default 7 days)

	// The remaining options exist so that tests can shorten them.

	// SegmentPeriod is the time between log segments (default 1 s). It is also the longest pause
	// between attempts to resume archiving, and the time for which a former master drains.
	SegmentPeriod time.Duration
	CheckPeriod   time.Duration // time between checks of the marker and the end (default 10 s)
	IdlePeriod    time.Duration // time between the timestamps of an idle cluster (default 1 minute)
	// Timeout is the time after which a small access to the destination counts as hanging (default
	// 5 s). All other time limits are multiples of it.
	Timeout      time.Duration
	SegmentBytes int // approximate size limit of a segment before compression (default 8 MiB)
	ChunkBytes   int // approximate size of a piece of a full backup (default 1 MiB)
	// Rare is off except in simulations.
	Rare rare.Hook
}

func (o *Options) setDefaults() {
	if o.BulkBucket == nil {
		o.BulkBucket = o.Bucket
	}
	o.Destination = cmp.Or(o.Destination, "the backup destination")
	o.Interval = cmp.Or(o.Interval, 24*time.Hour)
	o.Retention = cmp.Or(o.Retention, 7*24*time.Hour)
	o.SegmentPeriod = cmp.Or(o.SegmentPeriod, time.Second)
	o.CheckPeriod = cmp.Or(o.CheckPeriod, 10*time.Second)
	o.IdlePeriod = cmp.Or(o.IdlePeriod, core.MaxElapsedStep/2)
	o.Timeout = cmp.Or(o.Timeout, 5*time.Second)
	o.SegmentBytes = cmp.Or(o.SegmentBytes, 8<<20)
	o.ChunkBytes = cmp.Or(o.ChunkBytes, chunkBytes)
}

// Archiver implements core.Archiver. See the package comment for its design.
type Archiver struct {
	opts Options

	// These fields are the arguments and the result of the current or last Tick.
	host core.ArchiveHost
	view *core.ArchiveView
	now  core.Time
	wake core.Time

	logWorker, bulkWorker worker
	interrupted           atomic.Bool
	// unreleased holds the writers and readers of abandoned work. Releasing them can block, so the
	// next job of the bulk worker does it.
	unreleased []func()

	term     term
	appender appender
	keeper   keeper
	stamper  stamper
	lag      lagMeter
	inits    []func(error)
	requests []*backupRequest
	counters core.ArchiveCounters
}

// mode is the kind of work that an Archiver does.
//
//	any mode -> modeLeading    the node is the master and holds the lease
//	modeLeading -> modeDraining    it has stepped down, and some entries are not archived yet
//	any mode -> modeChecking   it is a follower, and the cluster has recorded a marker
//	any mode -> modeIdle       otherwise
type mode uint8

const (
	modeIdle mode = iota
	modeChecking
	modeLeading
	modeDraining
)

// term identifies a period in which the Archiver's knowledge of the destination stays valid. All work
// is abandoned when the term changes, except when a master begins to drain.
type term struct {
	mode   mode
	ballot core.Ballot      // zero unless the node is leading or draining
	marker core.Incarnation // ID that the cluster has recorded
}

// NewArchiver returns an Archiver for one Replica. It does not access the destination.
func NewArchiver(o Options) *Archiver {
	o.setDefaults()
	a := &Archiver{opts: o, view: &core.ArchiveView{}}
	a.logWorker.init(core.LogWorker, o.Bucket, &a.interrupted)
	a.bulkWorker.init(core.BulkWorker, o.BulkBucket, &a.interrupted)
	return a
}

// Tick implements core.Archiver.
func (a *Archiver) Tick(now core.Time, host core.ArchiveHost, view *core.ArchiveView) core.Time {
	a.now = now
	a.host = host
	a.view = view
	a.wake = core.Never
	a.updateTerm()
	a.collect(&a.logWorker)
	a.collect(&a.bulkWorker)
	if a.term.mode != modeIdle {
		a.tickAppender()
	}
	if a.term.mode == modeDraining && a.drained() {
		a.enter(a.followerTerm())
		a.wake = now
	}
	a.releaseAbandoned()
	if a.term.mode == modeLeading {
		a.lag.observe(now, view.Branch.Commit, a.opts.SegmentPeriod/4)
		a.tickKeeper()
		a.tickStamper()
	}
	a.reportProgress()
	a.supervise(&a.logWorker)
	a.supervise(&a.bulkWorker)
	return a.wake
}

// reached reports whether the time t has come. If it has not, reached schedules a Tick for that time.
func (a *Archiver) reached(t core.Time) bool {
	if a.now >= t {
		return true
	}
	a.wake = min(a.wake, t)
	return false
}

// leased reports whether this node holds the lease. Unless a clock has stood still, no other master can then
// have chosen an entry that this node does not know.
func (a *Archiver) leased() bool { return a.term.mode == modeLeading && a.now < a.view.LeaseEnd }

func (a *Archiver) updateTerm() {
	v := a.view
	master := v.Role == core.ArchiveAsMaster
	if a.term.mode == modeLeading && (!master || v.Ballot != a.term.ballot) {
		a.failRequests(core.ErrArchiverDeposed)
	}
	switch {
	case master && (a.now < v.LeaseEnd || a.term.mode == modeLeading && v.Ballot == a.term.ballot):
		a.enter(term{mode: modeLeading, ballot: v.Ballot, marker: v.Marker})
	case v.Role == core.ArchiveAsFollower && a.term.mode == modeLeading && a.appender.healthy():
		a.beginDraining()
	case v.Role == core.ArchiveAsFollower && a.term.mode == modeDraining:
	default:
		a.enter(a.followerTerm())
	}
	if !master {
		a.failRequests(core.ErrArchiverDeposed)
	}
}

func (a *Archiver) followerTerm() term {
	v := a.view
	if v.Marker.IsZero() || v.Role == core.ArchiveAsWitness || v.Role == core.ArchiveOutOfService {
		return term{}
	}
	return term{mode: modeChecking, marker: v.Marker}
}

// enter abandons all work if t differs from the current term.
func (a *Archiver) enter(t term) {
	if t == a.term {
		return
	}
	a.term = t
	a.logWorker.abandon()
	a.resetKeeper()
	a.appender = appender{claimWanted: len(a.inits) > 0}
	a.lag = lagMeter{}
	a.stamper = stamper{}
}

// Init implements core.Archiver.
func (a *Archiver) Init(done func(error)) {
	a.inits = append(a.inits, done)
	a.appender.retryNow()
	a.appender.claimWanted = true
	a.keeper.recountAt = 0
	a.keeper.retryNow()
}

func (a *Archiver) completeInits(err error) {
	for _, done := range a.inits {
		done(err)
	}
	a.inits = nil
	a.appender.claimWanted = false
}

// failRequests fails all pending admin requests.
func (a *Archiver) failRequests(err error) {
	a.completeInits(err)
	a.completeBackupRequests(false, core.FullBackup{}, err)
}

// Draining implements core.Archiver.
func (a *Archiver) Draining() bool { return a.term.mode == modeDraining }

// Interrupt implements core.Archiver.
func (a *Archiver) Interrupt() {
	a.interrupted.Store(true)
	a.opts.Bucket.Interrupt()
	a.opts.BulkBucket.Interrupt()
}

// Close implements core.Archiver. It does not close the buckets.
func (a *Archiver) Close() {
	a.resetKeeper()
	if len(a.unreleased) > 0 {
		a.opts.BulkBucket.Interrupt()
	}
	for _, release := range a.unreleased {
		release()
	}
	a.unreleased = nil
}

// releaseAbandoned starts a job that releases the writers and readers of abandoned work.
func (a *Archiver) releaseAbandoned() {
	if len(a.unreleased) == 0 || a.bulkWorker.busy() || a.view.Role == core.ArchiveOutOfService {
		return
	}
	all := a.unreleased
	a.unreleased = nil
	a.start(&a.bulkWorker, a.opts.Timeout, func(Bucket) error {
		for _, release := range all {
			release()
		}
		return nil
	}, func(error) {})
}

// assert panics unless the given rule holds. A rule concerns only the program's own logic, so no input
// may be able to break it.
func assert(holds bool, rule string) {
	if !holds {
		panic("archive: invariant violated: " + rule)
	}
}

// stamper schedules the timestamps of an idle master. A point in time can be restored only once the
// archive has an entry with a later stamp, because more entries might otherwise precede that point.
type stamper struct {
	seen  core.WallTime // time of the log at the last Tick
	own   core.Instance // instance of the last timestamp that was proposed
	dueAt core.Time
}

func (a *Archiver) tickStamper() {
	s := &a.stamper
	if !a.appender.everKnown || a.appender.retired() {
		return
	}
	if s.dueAt == 0 || s.seen != a.view.Clock.Time {
		s.seen = a.view.Clock.Time
		s.dueAt = a.now.Add(2 * a.opts.SegmentPeriod)
		if a.view.Applied <= s.own {
			s.dueAt = a.now.Add(a.opts.IdlePeriod)
		}
	}
	if a.reached(s.dueAt) {
		a.proposeTimestamp()
		s.dueAt = a.now.Add(a.opts.IdlePeriod)
		a.reached(s.dueAt)
	}
}

func (a *Archiver) proposeTimestamp() {
	a.stamper.own = a.view.Last + 1
	a.host.ProposeTimestamp(a.now)
}

// retry holds the state of work that is repeated until it succeeds.
type retry struct {
	problem  error // error of the last attempt, or nil
	failures int   // number of consecutive failed attempts
	at       core.Time
}

// fail schedules the next attempt after a pause that doubles from first up to longest.
func (r *retry) fail(now core.Time, err error, first, longest time.Duration) {
	r.at = now.Add(min(first<<min(r.failures, 20), longest))
	r.failures++
	r.problem = err
}
