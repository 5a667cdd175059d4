package archive

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// step is the next action of the appender. A failure and the periodic check both lead back to
// stepMarker, and a follower never leaves that step.
//
//	stepMarker -> stepRecord   the marker was created or adopted; recording it starts a new term
//	stepMarker -> stepLocate -> stepCompare -> stepAppend
//	stepCompare, stepAppend -> stepBegin -> stepAppend
type step uint8

const (
	stepMarker  step = iota // check or claim the marker
	stepRecord              // propose the ID of the marker
	stepLocate              // find the end of the archive
	stepCompare             // check that the end is part of this node's branch
	stepBegin               // start a new timeline
	stepAppend              // write segments
)

// These constants limit how often the time limit of a job doubles after timeouts. The limit of the
// first step stays low, because it determines how soon the end of an outage is noticed.
const (
	maxMarkerDoublings = 1
	maxDoublings       = 5
)

// maxConflicts is the number of times in a row that another master may have written the same object
// first, before that counts as a failure. A former master that is draining causes such conflicts.
const maxConflicts = 3

// requestAttempts is the number of consecutive failures after which admin requests stop waiting.
const requestAttempts = 3

// appender holds the state of the log worker.
type appender struct {
	step       step
	retry      retry
	doublings  [stepAppend + 1]int
	conflicts  int
	checkAt    core.Time // time of the next periodic check
	requiredAt core.Time // time of the decision to start a timeline
	// missingSegment is the name of the segment that would make the next timeline unnecessary, or "".
	missingSegment string
	// gapAfter is the last instance before that segment. It is valid only if missingSegment is set.
	gapAfter core.Instance
	// abandoned is the archived instance that shows a rollback in stepBegin, or 0.
	abandoned core.Instance
	read      *logRead // running read of the log, or nil

	// claimWanted is true if an Init has arrived since the marker was last claimed.
	claimWanted bool
	claimed     core.Incarnation // ID to record in stepRecord

	// tail is the end of the archive. known is true if it is part of this node's branch, and everKnown
	// if that has been so at any time in this term.
	tail             tail
	known, everKnown bool
	found            tail   // tail to check in stepCompare
	reason           string // reason for the timeline to start in stepBegin

	values    []core.Value // entries after tail.end that have been read for the next segment
	bytes     int          // total size of values
	segmentAt core.Time    // earliest time of the next segment

	// While draining, the appender writes the entries through drainThrough, but only until drainUntil.
	drainThrough core.Instance
	drainUntil   core.Time
}

// logRead is a call of ArchiveHost.ReadChosen.
type logRead struct {
	then     func(entries []core.Entry, gone bool, err error)
	finished bool
	entries  []core.Entry
	gone     bool
	err      error
}

func (p *appender) healthy() bool { return p.known && p.retry.problem == nil }

// retired reports whether the destination belongs to another cluster.
func (p *appender) retired() bool {
	blocked := asBlocked(p.retry.problem)
	return blocked != nil && blocked.foreign
}

// retryNow ends the pause after a failure, for an operator's request.
func (p *appender) retryNow() {
	p.retry.at = 0
	p.retry.failures = 0
}

// tickAppender performs steps until one has to wait.
func (a *Archiver) tickAppender() {
	p := &a.appender
	if r := p.read; r != nil && r.finished {
		p.read = nil
		r.then(r.entries, r.gone, r.err)
	}
	for p.read == nil && !a.logWorker.busy() && a.reached(p.retry.at) {
		if a.term.mode == modeDraining && (!p.healthy() || a.drained()) {
			return
		}
		if !a.performStep() {
			return
		}
	}
}

// performStep reports whether it has started or completed anything.
func (a *Archiver) performStep() bool {
	p := &a.appender
	if a.term.mode == modeDraining {
		p.step = stepAppend
	}
	assert(a.term.mode != modeChecking || p.step == stepMarker, "a follower only checks the marker")
	switch p.step {
	case stepMarker:
		return a.checkOrClaimMarker()
	case stepRecord:
		a.host.ProposeMarker(a.now, p.claimed)
		p.retry.at = a.now.Add(a.opts.SegmentPeriod)
	case stepLocate:
		a.locate()
	case stepCompare:
		return a.compare()
	case stepBegin:
		return a.beginTimeline()
	case stepAppend:
		return a.appendEntries()
	}
	return true
}

// startLogJob runs the job of the current step, and calls succeeded unless it fails. what describes
// the job in a message.
func (a *Archiver) startLogJob(what string, run func(Bucket) error, succeeded func()) {
	p := &a.appender
	doublings := &p.doublings[p.step]
	most := maxDoublings
	if p.step == stepMarker {
		most = maxMarkerDoublings
	}
	inits := len(a.inits)
	a.start(&a.logWorker, a.opts.Timeout<<*doublings, run, func(err error) {
		if errors.Is(err, errTimeout) {
			*doublings = min(*doublings+1, most)
		} else if err == nil && a.now.Sub(a.logWorker.startedAt) < a.opts.Timeout/2 {
			*doublings = 0
		}
		switch {
		case err == nil:
			succeeded()
		case errors.Is(err, ErrExists) && p.conflicts < maxConflicts && a.term.mode == modeLeading:
			p.conflicts++
			a.restartAppender()
		case asBlocked(err) != nil && len(a.inits) > inits:
			// An Init has arrived during the job. It would otherwise fail with the problem that it should solve.
			a.restartAppender()
		default:
			a.failAppender(a.describe(what, err))
		}
	})
}

// describe returns the message for a failed access to the destination.
func (a *Archiver) describe(what string, err error) error {
	if asBlocked(err) != nil {
		return fmt.Errorf("%s %w", a.opts.Destination, err)
	}
	if !errors.As(err, new(remedy.Error)) {
		err = remedy.Wrap(err, remedy.Do("check that the destination is reachable and writable and has free space"))
	}
	return fmt.Errorf("cannot %s in %s: %w. The attempt is repeated automatically", what, a.opts.Destination, err)
}

// failAppender records a failure, after which the appender starts again from the marker. A write that
// has failed may still have taken effect, so the end of the archive must be read again.
func (a *Archiver) failAppender(err error) {
	p := &a.appender
	a.counters.Errors++
	a.restartAppender()
	longest := a.opts.SegmentPeriod
	p.retry.fail(a.now, err, longest/8, longest)
	if p.retired() || a.term.mode == modeChecking {
		p.retry.at = a.now.Add(min(longest*time.Duration(p.retry.failures), a.opts.CheckPeriod))
	}
	if a.term.mode != modeLeading {
		return
	}
	if p.retired() {
		a.host.HoldLogFrom(a.now, 0)
	}
	switch {
	case asBlocked(err) != nil:
		a.forgetTail()
		a.failRequests(err)
	case p.retry.failures >= requestAttempts:
		a.failRequests(err)
	}
	if errors.Is(err, errTimeout) && p.retry.failures > 1 {
		// The job of the bulk worker probably hangs too.
		a.stopIfStalled(&a.bulkWorker, errTimeout)
	}
}

func (a *Archiver) restartAppender() {
	p := &a.appender
	p.step = stepMarker
	p.values = nil
	p.bytes = 0
}

// forgetTail ends all work that assumes that the cluster is writing the current timeline.
func (a *Archiver) forgetTail() {
	a.appender.known = false
	a.resetKeeper()
}

// recoverAppender records that the destination works.
func (a *Archiver) recoverAppender() {
	if a.appender.retry.problem != nil {
		a.keeper.retryNow()
	}
	a.appender.retry = retry{}
	a.appender.conflicts = 0
}

func (a *Archiver) checkOrClaimMarker() bool {
	p := &a.appender
	recorded := a.term.marker
	if a.term.mode == modeLeading && (recorded.IsZero() || p.claimWanted) {
		return a.claim()
	}
	a.startLogJob("read the marker", func(b Bucket) error { return checkMarker(b, recorded) }, func() {
		if a.term.mode == modeChecking {
			p.retry = retry{at: a.now.Add(a.opts.CheckPeriod)}
			return
		}
		p.step = stepLocate
	})
	return true
}

func (a *Archiver) claim() bool {
	p := &a.appender
	if !a.leased() {
		return false
	}
	var id core.Incarnation
	a.host.Rand(id[:])
	genesis := a.view.Genesis
	recorded := a.term.marker
	requests := len(a.inits)
	run := func(b Bucket) (err error) {
		if !recorded.IsZero() && checkMarker(b, recorded) == nil {
			id = recorded
			return nil
		}
		id, err = claimMarker(b, genesis, id, requests > 0)
		return err
	}
	a.startLogJob("create the marker", run, func() {
		p.claimWanted = false
		p.claimed = id
		p.step = stepLocate
		if id != recorded {
			a.forgetTail()
			p.retry = retry{}
			p.step = stepRecord
		}
	})
	return true
}

func (a *Archiver) locate() {
	p := &a.appender
	genesis := a.view.Genesis
	commit := a.view.Branch.Commit
	var known, found tail
	if p.known {
		known = p.tail
	}
	run := func(b Bucket) (err error) {
		found, err = findTail(b, genesis, commit, known)
		return err
	}
	a.startLogJob("find the end of the archive", run, func() {
		p.found = found
		p.step = stepCompare
	})
}

// compare checks that the end of the archive is part of this node's branch.
//
// It needs the lease. Without it, entries that this node does not know could come from a newer master,
// and a deposed master would start a timeline that hides those entries.
func (a *Archiver) compare() bool {
	p := &a.appender
	if !a.leased() {
		return false
	}
	end := p.found.end
	_, conflict := a.view.Branch.Conflict(end.Branch())
	switch {
	case p.found.timeline == 0:
		a.requireTimeline(0, "")
	case p.found.taken != nil && len(a.inits) == 0:
		a.failAppender(a.describe("continue the archive", p.found.taken))
	case p.found.unusable != "":
		a.requireTimeline(p.found.timeline, p.found.unusable)
	case conflict || end.Instance > a.view.Branch.Commit:
		a.requireTimelineAfterRollback(p.found)
	case end.Sum == 0 || p.known && p.found == p.tail:
		a.resumeAt(p.found)
	default:
		a.host.HoldLogFrom(a.now, end.Instance)
		a.readLog(end.Instance, end.Instance, 1, a.compareSum)
	}
	return true
}

// compareSum detects a rollback that has left no trace in the lineage, such as that of machines which
// were resumed from a snapshot of their memory.
func (a *Archiver) compareSum(entries []core.Entry, gone bool, err error) {
	found := a.appender.found
	switch {
	case gone:
		a.requireTimelineAfterGap(found)
	case err != nil:
		a.failAppender(logError(found.end.Instance, err))
	case entries[0].Value.Sum() != found.end.Sum:
		a.requireTimelineAfterRollback(found)
	default:
		a.resumeAt(found)
	}
}

func logError(i core.Instance, err error) error {
	return fmt.Errorf("cannot read instance %d from the nodes' logs for the archive: %w. The attempt is repeated automatically", i, err)
}

func (a *Archiver) readLog(from, through core.Instance, maxBytes int, then func([]core.Entry, bool, error)) {
	r := &logRead{then: then}
	a.appender.read = r
	a.host.ReadChosen(a.now, from, through, maxBytes, func(entries []core.Entry, gone bool, err error) {
		r.finished = true
		r.entries = entries
		r.gone = gone
		r.err = err
	})
}

// resumeAt continues a timeline whose end is known to be part of this node's branch.
func (a *Archiver) resumeAt(t tail) {
	p := &a.appender
	if t.timeline != p.tail.timeline {
		a.forgetTail()
	}
	if t.end.Instance < p.tail.end.Instance {
		a.keeper.recountAt = 0 // full backups may have been lost together with the segments
	}
	p.known = true
	p.everKnown = true
	p.step = stepAppend
	p.checkAt = a.now.Add(a.opts.CheckPeriod)
	a.moveTail(t)
	if asBlocked(p.retry.problem) != nil {
		a.recoverAppender()
	}
	if !p.claimWanted {
		a.completeInits(nil)
	}
}

// moveTail records the end of the archive. The logs keep the last archived entry too, because the next
// master compares its checksum.
func (a *Archiver) moveTail(t tail) {
	a.appender.tail = t
	a.lag.archived(t.end.Instance)
	if a.term.mode == modeLeading {
		a.host.HoldLogFrom(a.now, t.end.Instance)
	}
}

// requireTimeline schedules the start of the timeline that follows the given one.
func (a *Archiver) requireTimeline(after int, reason string) {
	p := &a.appender
	a.forgetTail()
	p.found = tail{timeline: after}
	p.reason = reason
	p.requiredAt = a.now
	p.missingSegment = ""
	p.abandoned = 0
	p.step = stepBegin
}

// requireTimelineAfterGap is like requireTimeline, for a tail that no node's log can continue.
func (a *Archiver) requireTimelineAfterGap(t tail) {
	a.requireTimeline(t.timeline, fmt.Sprintf("the nodes' logs no longer reached back to %v", t.end.Point))
	a.appender.missingSegment = SegmentName(t.timeline, t.end.Instance+1)
	a.appender.gapAfter = t.end.Instance
}

// requireTimelineAfterRollback is like requireTimeline, for a tail that is not part of this node's branch.
func (a *Archiver) requireTimelineAfterRollback(t tail) {
	a.requireTimeline(t.timeline,
		fmt.Sprintf("the cluster was rolled back, and the archived %v is not part of its history", t.end.Point))
	a.appender.abandoned = t.end.Instance
}

// beginTimeline starts a timeline at the last applied instance. The segments that follow do not wait for
// its first full backup.
//
// A quorum must have confirmed the master since it read the end of the archive. A master that was paused with
// its clock would otherwise take its successor's entries for an abandoned branch, and hide them. It would also
// report a rollback that has not happened.
func (a *Archiver) beginTimeline() bool {
	if !a.leased() || a.view.ConfirmedAt <= a.appender.requiredAt {
		return false
	}
	if p := &a.appender; p.abandoned != 0 {
		a.host.ReportAhead(a.now, p.found.timeline, p.abandoned)
	}
	after := Position{Point: Point{Instance: a.view.Applied, Clock: a.view.Clock}, Lineage: a.view.Branch.Lineage}
	hold := after.Instance
	if p := &a.appender; p.missingSegment != "" {
		// A late segment or a returning node can still supply the missing entries until the timeline exists. If the
		// logs had released the following entries by then, the next attempt would find another gap.
		hold = min(hold, p.gapAfter)
	}
	a.host.HoldLogFrom(a.now, hold)
	a.readLog(after.Instance, after.Instance, 1, func(entries []core.Entry, gone bool, err error) {
		if err != nil && !gone {
			a.failAppender(logError(after.Instance, err))
			return
		}
		if err == nil {
			after.Sum = entries[0].Value.Sum()
		}
		if a.leased() {
			a.writeStart(after)
		}
	})
	return true
}

func (a *Archiver) writeStart(after Position) {
	previous := a.appender.found.timeline
	start := &Start{Genesis: a.view.Genesis, After: after, Reason: a.appender.reason}
	marker := a.term.marker
	missing := a.appender.missingSegment
	var number int
	run := func(b Bucket) (err error) {
		if err := checkMarker(b, marker); err != nil {
			return err
		}
		// The last segment of the previous master may have arrived since the end of the archive was read.
		if missing != "" {
			if err := checkAbsent(b, missing); err != nil {
				return err
			}
		}
		number, err = createTimeline(b, previous, start)
		return err
	}
	a.startLogJob("start a history", run, func() {
		if previous != 0 {
			a.counters.Gaps++
		}
		a.recoverAppender()
		a.resumeAt(tail{timeline: number, end: after})
	})
}

// appendEntries starts to read the entries of the next segment, if one is due.
func (a *Archiver) appendEntries() bool {
	p := &a.appender
	through := a.view.Branch.Commit
	if a.term.mode == modeDraining {
		through = p.drainThrough
	} else if p.claimWanted || a.reached(p.checkAt) {
		a.restartAppender()
		return true
	}
	if p.tail.end.Instance >= through {
		a.recoverAppender()
		return false
	}
	if a.term.mode == modeLeading && !a.reached(p.segmentAt) {
		return false
	}
	p.segmentAt = a.now.Add(a.opts.SegmentPeriod)
	a.readSegment(through)
	return true
}

func (a *Archiver) readSegment(through core.Instance) {
	p := &a.appender
	from := p.tail.end.Instance + 1 + core.Instance(len(p.values))
	a.readLog(from, through, a.opts.SegmentBytes-p.bytes, func(entries []core.Entry, gone bool, err error) {
		for _, e := range entries {
			p.values = append(p.values, e.Value)
			p.bytes += len(e.Value) + entryOverhead
		}
		complete := from+core.Instance(len(entries)) > through
		switch {
		case gone && len(p.values) == 0:
			a.requireTimelineAfterGap(p.tail)
		case len(p.values) == 0:
			a.failAppender(logError(from, err))
		case complete:
			a.writeSegment()
		case err != nil || p.bytes >= a.opts.SegmentBytes:
			p.segmentAt = a.now
			a.writeSegment()
		default:
			a.readSegment(through)
		}
	})
}

// entryOverhead is the memory in bytes that an entry occupies in addition to its value.
const entryOverhead = 32

func (a *Archiver) writeSegment() {
	p := &a.appender
	assert(p.known, "a segment continues only an end that is part of this node's branch")
	t := p.tail
	values := p.values
	p.values = nil
	p.bytes = 0
	lineage := a.view.Branch.Lineage
	marker := a.term.marker
	var size int
	run := func(b Bucket) error {
		if err := checkMarker(b, marker); err != nil {
			return err
		}
		if err := t.checkPresent(b); err != nil {
			return err
		}
		s := NewSegment(t.end, values, lineage)
		data := s.Encode(t.timeline)
		size = len(data)
		t.last = s.First()
		t.end = s.End
		return Put(b, SegmentName(t.timeline, s.First()), data)
	}
	a.startLogJob("write a log segment", run, func() {
		assert(t.timeline == p.tail.timeline && t.last == p.tail.end.Instance+1, "the recorded end does not move while a segment is written")
		a.counters.Segments++
		a.counters.SegmentBytes += uint64(size)
		a.recoverAppender()
		a.moveTail(t)
	})
}

// beginDraining lets a former master archive the last entries of its term, in case no other master
// follows soon. That needs no lease: the entries are chosen, and only one segment can continue the end.
func (a *Archiver) beginDraining() {
	p := &a.appender
	a.term.mode = modeDraining
	a.resetKeeper()
	p.drainThrough = a.view.Branch.Commit
	p.drainUntil = a.now.Add(a.opts.SegmentPeriod)
}

func (a *Archiver) drained() bool {
	p := &a.appender
	return !p.healthy() || p.tail.end.Instance >= p.drainThrough || a.reached(p.drainUntil)
}
