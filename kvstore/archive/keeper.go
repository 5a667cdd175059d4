package archive

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

const (
	// maxPause limits the pause after a job of the bulk worker. As for checkpoints, the pause lasts as
	// long as the job did, which leaves the processor and the disk to clients half of the time.
	maxPause = 50 * time.Millisecond
	// bulkTimeouts is the time limit of a job of the bulk worker, as a multiple of Options.Timeout. It is
	// long enough to list a large archive or to sync a large backup. The log worker notices an outage
	// much sooner.
	bulkTimeouts = 120
	// longestRetry limits the pause between attempts, as a multiple of Options.SegmentPeriod.
	longestRetry = 600
	// recountPeriods is the time between listings of the full backups, as a multiple of
	// Options.CheckPeriod.
	recountPeriods = 6
)

// keeper holds the state of the bulk worker, which works only while the cluster is writing the current
// timeline. Each kind of work has its own retry state, so that none can block the others by failing.
type keeper struct {
	// catalog describes the archive, without the objects that retention is about to delete. It is nil
	// until the first survey. stale is true if a full backup may have been written or lost since.
	catalog *Catalog
	stale   bool
	summary summary

	upload  *upload
	written core.Instance // full backup whose verification the started requests await, or 0
	check   *check
	expired []string // objects to delete, in order
	// These flags identify the job of the bulk worker if it belongs to neither upload nor check.
	deleting  bool
	surveying bool

	surveys, backups, checks, deletions retry

	nextJobAt core.Time
	backupAt  core.Time // time of the next scheduled full backup
	recountAt core.Time // time of the next listing of the full backups
}

func (k *keeper) retries() [4]*retry {
	return [...]*retry{&k.backups, &k.checks, &k.surveys, &k.deletions}
}

// retryNow ends the pauses after failures.
func (k *keeper) retryNow() {
	for _, r := range k.retries() {
		r.at = 0
	}
}

// resetKeeper abandons all work of the bulk worker. Pending requests wait for the next full backup.
func (a *Archiver) resetKeeper() {
	if a.keeper.upload != nil || a.keeper.check != nil || a.keeper.deleting || a.keeper.surveying {
		a.bulkWorker.abandon()
	}
	a.endUpload()
	a.endCheck()
	a.keeper = keeper{}
	for _, r := range a.requests {
		r.started = false
	}
}

// tickKeeper starts the most urgent work of the bulk worker.
func (a *Archiver) tickKeeper() {
	k := &a.keeper
	if k.deleting && a.reached(a.view.LeaseEnd) {
		a.bulkWorker.stop(errLeaseEnded)
	}
	if !a.appender.known || a.bulkWorker.busy() || !a.reached(k.nextJobAt) {
		return
	}
	switch {
	case k.upload != nil:
		a.continueUpload()
	case k.check != nil:
		a.continueCheck()
	case k.catalog == nil || k.stale:
		if a.reached(k.surveys.at) {
			a.survey()
		}
	case a.appender.healthy() && a.reached(k.recountAt):
		a.recount()
	case k.summary.unrestorable && a.mayBackUp():
		a.beginUpload()
	case k.summary.unverified != nil && a.reached(k.checks.at):
		a.beginCheck()
	case a.backupRequested() && a.appender.healthy():
		a.beginUpload()
	case len(k.expired) > 0 && a.leased() && a.reached(k.deletions.at):
		a.deleteExpired()
	case a.backupDue() && a.mayBackUp():
		a.beginUpload()
	}
}

func (a *Archiver) mayBackUp() bool { return a.appender.healthy() && a.reached(a.keeper.backups.at) }

func (a *Archiver) backupRequested() bool {
	return slices.ContainsFunc(a.requests, func(r *backupRequest) bool { return !r.started })
}

// backupDue reports whether a full backup is scheduled or must be repeated. The time of the log covers
// the periods in which the cluster was down, and the node's own clock those in which that time stands
// still.
func (a *Archiver) backupDue() bool {
	k := &a.keeper
	if k.summary.damage != nil || k.backups.problem != nil {
		return true
	}
	age := min(max(a.view.Clock.Time.Sub(k.summary.backupTime), 0), a.opts.Interval)
	k.backupAt = min(k.backupAt, a.now.Add(a.opts.Interval-age))
	return a.reached(k.backupAt)
}

// startBulkJob runs a job, and schedules the pause that follows it. There is no pause while an
// operator is waiting.
func (a *Archiver) startBulkJob(run func(Bucket) error, then func(error)) {
	a.start(&a.bulkWorker, bulkTimeouts*a.opts.Timeout, run, func(err error) {
		assert(a.term.mode == modeLeading && a.appender.known, "bulk work is abandoned when this node stops writing the current timeline")
		if len(a.requests) == 0 {
			a.keeper.nextJobAt = a.now.Add(min(a.now.Sub(a.bulkWorker.startedAt), maxPause))
		}
		then(err)
	})
}

func (a *Archiver) failWork(r *retry, err error) {
	a.counters.Errors++
	a.postpone(r, err)
}

func (a *Archiver) postpone(r *retry, err error) {
	first := a.opts.SegmentPeriod
	r.fail(a.now, err, first, max(first, min(longestRetry*first, a.opts.Interval)))
}

var errOtherTimeline = errors.New("the listing does not end with the current history")

// recount lists only the full backups, and requests a survey unless all known ones still exist.
func (a *Archiver) recount() {
	k := &a.keeper
	var listed []Object
	run := func(b Bucket) (err error) {
		listed, err = b.List(backupPrefix)
		return err
	}
	k.surveying = true
	k.recountAt = a.now.Add(recountPeriods * a.opts.CheckPeriod)
	a.startBulkJob(run, func(err error) {
		k.surveying = false
		k.stale = err != nil || slices.ContainsFunc(k.catalog.backups(), func(o Object) bool { return !slices.Contains(listed, o) })
	})
}

// noteVanished counts the known full backups that the newer catalog lacks. It schedules a replacement
// for those that retention keeps at any age. Replacing older ones too would multiply the backups in a
// destination that has an expiry rule of its own.
func (a *Archiver) noteVanished(newer *Catalog) {
	k := &a.keeper
	listed := newer.backups()
	kept := k.catalog.newestVerifiedFloor()
	var lost error
	for _, tl := range k.catalog.Timelines {
		for _, b := range tl.Backups {
			if b.Damage != nil || slices.ContainsFunc(listed, func(o Object) bool { return o.Name == b.Name }) {
				continue
			}
			a.counters.VerificationFailures++
			if !(floor{tl.Number, b.Instance}).before(kept) {
				lost = damaged(b.Name, "has disappeared")
			}
		}
	}
	if lost != nil {
		a.postpone(&k.backups, a.damageError(lost))
	}
}

// survey reads the catalog. It lists the whole archive, so it runs only once per term, after each full
// backup, and after one has disappeared.
func (a *Archiver) survey() {
	k := &a.keeper
	timeline := a.appender.tail.timeline
	marker := a.term.marker
	var c *Catalog
	run := func(b Bucket) (err error) {
		if c, err = ReadCatalog(b); err != nil {
			return err
		}
		if len(c.Timelines) == 0 || c.Timelines[len(c.Timelines)-1].Number != timeline {
			return errOtherTimeline
		}
		return checkMarker(b, marker)
	}
	k.surveying = true
	k.recountAt = a.now.Add(recountPeriods * a.opts.CheckPeriod)
	a.startBulkJob(run, func(err error) {
		k.surveying = false
		if err != nil {
			err = a.describe("list the backups", err)
			a.failWork(&k.surveys, err)
			a.completeBackupRequests(false, core.FullBackup{}, err)
			return
		}
		k.surveys = retry{}
		if k.catalog != nil {
			a.noteVanished(c)
		}
		k.catalog = c
		k.stale = false
		k.expired = nil
		a.catalogChanged()
	})
}

// catalogChanged applies the retention, and concludes the last full backup once its fate is known.
func (a *Archiver) catalogChanged() {
	k := &a.keeper
	k.expired = append(k.expired, k.catalog.expire(a.appender.tail.end.Clock, a.opts.Retention)...)
	if len(k.expired) == 0 {
		k.deletions = retry{}
	}
	previous := k.summary.backupTime
	k.summary = summarize(k.catalog)
	if k.summary.unverified == nil {
		k.checks = retry{}
	}
	if k.summary.backupTime != previous {
		k.backupAt = a.now.Add(a.opts.Interval)
	}
	if k.written != 0 {
		a.concludeBackup()
	}
}

func (a *Archiver) concludeBackup() {
	k := &a.keeper
	tl := k.catalog.Timelines[len(k.catalog.Timelines)-1]
	index := slices.IndexFunc(tl.Backups, func(b *Backup) bool { return b.Instance == k.written })
	if index < 0 {
		a.rejectBackup(damaged(BackupName(tl.Number, k.written), "is missing just after it was written"))
		return
	}
	switch b := tl.Backups[index]; {
	case b.Damage != nil:
		a.rejectBackup(b.Damage)
	case b.Verified():
		k.written = 0
		a.completeBackupRequests(true, describeBackup(b), nil)
		if k.summary.damage != nil {
			a.postpone(&k.backups, a.damageError(k.summary.damage))
			return
		}
		k.backups = retry{}
	}
}

func (a *Archiver) rejectBackup(damage *DamageError) {
	a.counters.VerificationFailures++
	a.keeper.written = 0
	err := a.damageError(damage)
	a.postpone(&a.keeper.backups, err)
	a.completeBackupRequests(true, core.FullBackup{}, err)
}

func (a *Archiver) damageError(damage error) error {
	return remedy.Wrap(fmt.Errorf("a verification of %s failed: %w. Another full backup is taken automatically",
		a.opts.Destination, damage),
		remedy.Do("check the storage, and run %s", remedy.Command("arakoon backup verify")))
}

// progressInterval is the time between progress reports within one phase.
const progressInterval = 500 * time.Millisecond

// backupRequest is a pending call of BackUp.
type backupRequest struct {
	progress func(core.BackupProgress)
	done     func(core.FullBackup, error)
	// started is true once a full backup has begun after the call. An earlier one could lack updates.
	started  bool
	phase    core.BackupPhase
	reportAt core.Time
}

// BackUp implements core.Archiver.
func (a *Archiver) BackUp(progress func(core.BackupProgress), done func(core.FullBackup, error)) {
	a.requests = append(a.requests, &backupRequest{progress: progress, done: done})
	a.appender.retryNow()
	a.keeper.retryNow()
}

func (a *Archiver) completeBackupRequests(onlyStarted bool, backup core.FullBackup, err error) {
	a.requests = slices.DeleteFunc(a.requests, func(r *backupRequest) bool {
		if onlyStarted && !r.started {
			return false
		}
		r.done(backup, err)
		return true
	})
}

func (a *Archiver) reportProgress() {
	for _, r := range a.requests {
		p := core.BackupProgress{Phase: core.BackupWaiting}
		if r.started {
			p = a.keeper.progress()
		}
		if p.Phase != r.phase || a.reached(r.reportAt) {
			r.phase = p.Phase
			r.reportAt = a.now.Add(progressInterval)
			r.progress(p)
		}
		a.reached(r.reportAt)
	}
}

func (k *keeper) progress() core.BackupProgress {
	switch {
	case k.upload != nil:
		return k.upload.progress
	case k.check != nil:
		return k.check.progress
	case k.written != 0:
		return core.BackupProgress{Phase: core.BackupVerifying}
	default:
		return core.BackupProgress{}
	}
}

func percent(done, total int64) int { return int(min(100, 100*done/max(total, 1))) }
