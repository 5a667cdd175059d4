package archive

import (
	"errors"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// growing stands for the end of the current timeline in a summary.
const growing = ^core.Instance(0)

// summary holds the conclusions from a catalog. They remain valid while segments are appended.
type summary struct {
	ranges                   []core.ArchiveRange // To.Instance is growing if the range reaches the end
	gap                      *core.ArchiveGap
	lastBackup, lastVerified core.FullBackup
	// unrestorable is true if no full backup leads to the end of the current timeline.
	unrestorable bool
	// damage is set if the newest full backup of the current timeline, or the segment that leads on from
	// it, is damaged.
	damage     error
	backupTime core.WallTime // time of the newest intact backup of the current timeline
	// unverified is the newest backup that has not been verified, and unverifiedIn is its timeline.
	unverified   *Backup
	unverifiedIn *Timeline
}

func summarize(c *Catalog) summary {
	var s summary
	for _, tl := range c.Timelines {
		for _, b := range tl.Backups {
			s.addBackup(tl, b)
		}
	}
	current := *c.Timelines[len(c.Timelines)-1]
	current.End = Position{Point: Point{Instance: growing}}
	for _, b := range current.Backups {
		s.damage = nil
		if b.Damage != nil {
			s.damage = b.Damage
			continue
		}
		s.backupTime = b.Info.Clock.Time
		if b.Verification != nil && b.Verification.Isolated {
			s.damage = errors.New(b.Verification.LogProblem)
		}
	}
	extended := Catalog{Timelines: append(slices.Clone(c.Timelines[:len(c.Timelines)-1]), &current)}
	for _, r := range extended.Ranges() {
		s.ranges = append(s.ranges, core.ArchiveRange{Timeline: r.Timeline, From: r.From.status(), To: r.To.status()})
	}
	s.unrestorable = len(s.ranges) == 0 || s.ranges[len(s.ranges)-1].To.Instance != growing
	s.gap = s.lastGap(c)
	return s
}

func (s *summary) addBackup(tl *Timeline, b *Backup) {
	if b.Damage != nil {
		return
	}
	s.lastBackup = describeBackup(b)
	if b.Verified() {
		s.lastVerified = s.lastBackup
		return
	}
	s.unverified = b
	s.unverifiedIn = tl
}

func (s *summary) lastGap(c *Catalog) *core.ArchiveGap {
	ranges := s.ranges
	if s.unrestorable && len(ranges) > 0 {
		current := c.Timelines[len(c.Timelines)-1]
		next := core.ArchiveRange{Timeline: current.Number}
		if current.Start != nil {
			next.From = current.Start.After.status()
		}
		ranges = []core.ArchiveRange{ranges[len(ranges)-1], next}
	}
	if len(ranges) < 2 {
		return nil
	}
	older := ranges[len(ranges)-2]
	newer := ranges[len(ranges)-1]
	gap := &core.ArchiveGap{After: older.To, Before: newer.From, Open: s.unrestorable, Reason: "a log segment is damaged or missing"}
	for _, b := range c.timeline(older.Timeline).Backups {
		if v := b.Verification; v != nil && v.LogProblem != "" && v.Intact.Instance == older.To.Instance {
			gap.Reason = v.LogProblem
		}
	}
	if start := c.timeline(newer.Timeline).Start; older.Timeline != newer.Timeline && start != nil {
		gap.Reason = start.Reason
	}
	return gap
}

func (p Point) status() core.ArchivePoint {
	return core.ArchivePoint{Instance: p.Instance, Time: p.Clock.Time}
}

// describeBackup describes an intact backup.
func describeBackup(b *Backup) core.FullBackup {
	d := core.FullBackup{Object: b.Name, ArchivePoint: b.Info.Point().status(), Bytes: b.Size}
	if b.Verification != nil {
		d.VerifiedAt = b.Verification.At
	}
	return d
}

// Status implements core.Archiver.
func (a *Archiver) Status(now core.Time) core.ArchiveStatus {
	p := &a.appender
	s := core.ArchiveStatus{State: core.ArchiveStandby, Active: a.term.mode == modeLeading, Counters: a.counters}
	problem := p.retry.problem
	blocked := asBlocked(problem)
	switch {
	case a.term.mode == modeDraining:
		problem = nil
	case blocked != nil:
		s.State = core.ArchiveBlocked
		s.WrongMarker = blocked.wrongMarker
	case problem != nil:
		s.State = core.ArchiveFailing
	case s.Active && p.known:
		s.State = core.ArchiveRunning
		problem = a.keeperProblem()
	case s.Active:
		s.State = core.ArchiveStarting
	}
	if problem != nil {
		message := remedy.Split(problem)
		s.Problem = message.Problem
		s.Next = message.Next
	}
	if s.Active {
		a.describeArchive(now, &s)
	}
	return s
}

func (a *Archiver) keeperProblem() error {
	for _, r := range a.keeper.retries() {
		if r.problem != nil {
			return r.problem
		}
	}
	if damage := a.keeper.summary.damage; damage != nil {
		return a.damageError(damage)
	}
	return nil
}

func (a *Archiver) describeArchive(now core.Time, s *core.ArchiveStatus) {
	k := &a.keeper
	s.Archived = a.appender.tail.end.status()
	s.Lag = a.lag.at(now)
	s.Progress = k.progress()
	s.Surveyed = k.catalog != nil
	s.LastBackup = k.summary.lastBackup
	s.LastVerified = k.summary.lastVerified
	s.Ranges = slices.Clone(k.summary.ranges)
	for i := range s.Ranges {
		r := &s.Ranges[i]
		if r.To.Instance != growing {
			continue
		}
		r.To = r.From
		if s.Archived.Instance > r.From.Instance {
			r.To = s.Archived
		}
	}
	if k.summary.gap != nil {
		s.LastGap = new(*k.summary.gap)
	}
}

// maxLagMarks limits the memory of a lagMeter.
const maxLagMarks = 256

// lagMeter measures the age of the oldest entry that is not archived. It uses the node's own clock,
// because the time of the log stands still while the cluster is idle.
type lagMeter struct {
	marks []lagMark // oldest first
	end   core.Instance
}

// lagMark states that the instances after the previous mark, up to through, were chosen at or shortly
// after the time since.
type lagMark struct {
	through core.Instance
	since   core.Time
}

// observe records the commit index with the given precision in time.
func (m *lagMeter) observe(now core.Time, commit core.Instance, precision time.Duration) {
	if commit <= m.end {
		return
	}
	if len(m.marks) > 0 {
		last := &m.marks[len(m.marks)-1]
		if commit == last.through || now.Sub(last.since) < precision {
			last.through = commit
			return
		}
	}
	if len(m.marks) == maxLagMarks {
		for k := range maxLagMarks / 2 {
			m.marks[k] = lagMark{through: m.marks[2*k+1].through, since: m.marks[2*k].since}
		}
		m.marks = m.marks[:maxLagMarks/2]
	}
	m.marks = append(m.marks, lagMark{through: commit, since: now})
}

func (m *lagMeter) archived(end core.Instance) {
	m.end = end
	m.marks = slices.DeleteFunc(m.marks, func(mark lagMark) bool { return mark.through <= end })
}

func (m *lagMeter) at(now core.Time) time.Duration {
	if len(m.marks) == 0 {
		return 0
	}
	return now.Sub(m.marks[0].since)
}
