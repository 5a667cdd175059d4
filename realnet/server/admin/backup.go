package admin

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// initArchive handles POST /backup/init, which prepares a new or emptied backup destination.
func (s *Server) initArchive(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	o.Object = s.cfg.BackupDestination
	s.execute(w, r, o, s.backend.InitArchive)
}

// BackupReport is one line of the response to POST /backup. The last line has either Backup or
// Error. A response that ends without such a line was cut off.
type BackupReport struct {
	APIVersion  int                        `json:"api_version"`
	Destination string                     `json:"destination,omitempty"`
	Progress    clusterinfo.BackupProgress `json:"progress,omitzero"`
	Backup      clusterinfo.FullBackup     `json:"backup,omitzero"` // the backup, which has been verified
	Error       string                     `json:"error,omitempty"`
	Reason      string                     `json:"reason,omitempty"` // see ReasonHeader
}

// BackupReportInterval is the time between two lines of the response to POST /backup.
const BackupReportInterval = 250 * time.Millisecond

// backUp handles POST /backup, which takes a full backup into the destination and reports its
// progress as JSON lines. The backup continues if the client disconnects.
func (s *Server) backUp(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	w.Header().Set("Content-Type", "application/jsonl")
	send := func(report BackupReport) {
		report.APIVersion = APIVersion
		report.Destination = s.cfg.BackupDestination
		// A failed write means that the client has disconnected, which cancels the request's context.
		_ = json.NewEncoder(w).Encode(report)
		_ = http.NewResponseController(w).Flush()
	}
	var progress atomic.Pointer[core.BackupProgress]
	progress.Store(&core.BackupProgress{Phase: core.BackupWaiting})
	var backup core.FullBackup // may be read only after ended has delivered nil
	ended := make(chan error, 1)
	go func() {
		ended <- s.backend.Await(r.Context(), func(done func(error)) {
			s.backend.BackUp(func(p core.BackupProgress) { progress.Store(&p) }, func(b core.FullBackup, err error) {
				backup = b
				done(err)
			})
		})
	}()
	tick := time.NewTicker(BackupReportInterval)
	defer tick.Stop()
	o.Object = s.cfg.BackupDestination
	for {
		select {
		case <-tick.C:
			send(BackupReport{Progress: backupProgress(*progress.Load())})
		case err := <-ended:
			if err != nil {
				o.Outcome = guard.Failed
				o.Reason = err.Error()
				s.cfg.Audit.Record(o)
				send(failedBackup(err))
				return
			}
			o.Outcome = guard.Done
			s.cfg.Audit.Record(o)
			send(BackupReport{Backup: fullBackup(backup)})
			return
		}
	}
}

func failedBackup(err error) BackupReport {
	report := BackupReport{Error: err.Error()}
	if refused, ok := errors.AsType[*replica.Refused](err); ok {
		report.Reason = refused.Reason.String()
	}
	return report
}

// backupStatus converts the status of the archiver. It returns nil if the node has no destination.
func (s *Server) backupStatus(a *core.ArchiveStatus) *clusterinfo.BackupStatus {
	if s.cfg.BackupDestination == "" {
		return nil
	}
	b := &clusterinfo.BackupStatus{Destination: s.cfg.BackupDestination, State: string(a.State), WrongMarker: a.WrongMarker,
		Active: a.Active, Archived: backupPoint(a.Archived), LagSeconds: a.Lag.Seconds(), Listed: a.Surveyed,
		LastBackup: fullBackup(a.LastBackup), LastVerified: fullBackup(a.LastVerified), Progress: backupProgress(a.Progress)}
	b.Problem = b.Steps.Add(remedy.Message{Problem: a.Problem, Next: a.Next}, s.cfg.EtcdFlags)
	for _, r := range a.Ranges {
		b.Restorable = append(b.Restorable, clusterinfo.BackupRange{Timeline: r.Timeline, From: backupPoint(r.From), To: backupPoint(r.To)})
	}
	if g := a.LastGap; g != nil {
		b.LastGap = &clusterinfo.BackupGap{After: backupPoint(g.After), Before: backupPoint(g.Before), Reason: g.Reason, Open: g.Open}
	}
	return b
}

// maxHealthRanges limits the size of a health report, which every Go client requests once per second.
const maxHealthRanges = 4

// backupHealth is like backupStatus, but omits everything that names the destination or its objects,
// because any client may request a health report.
func (s *Server) backupHealth(a *core.ArchiveStatus) *clusterinfo.BackupStatus {
	b := s.backupStatus(a)
	if b == nil {
		return nil
	}
	b.Destination = ""
	b.LastBackup.Object = ""
	b.LastVerified.Object = ""
	b.Restorable = b.Restorable[max(len(b.Restorable)-maxHealthRanges, 0):]
	if b.Problem != "" {
		b.Steps = nil // its keys hold the details too
		b.Problem = b.Steps.Add(remedy.Message{Problem: summarizeBackupProblem(a),
			Next: remedy.Do("for the cause, read the log of %s or run %s on its machine", s.cfg.Name, advice.Status)}, s.cfg.EtcdFlags)
	}
	return b
}

func summarizeBackupProblem(a *core.ArchiveStatus) string {
	switch {
	case a.WrongMarker:
		return "the marker file of the backup destination is missing or different"
	case a.State == core.ArchiveBlocked:
		return "continuous backup is blocked until an operator acts"
	case a.State == core.ArchiveFailing:
		return "continuous backup is failing"
	default:
		return "a full backup, a verification or the removal of old backups has failed"
	}
}

func timeOf(t core.WallTime) time.Time {
	if t == 0 {
		return time.Time{}
	}
	return t.Time().UTC()
}

func backupPoint(p core.ArchivePoint) clusterinfo.BackupPoint {
	return clusterinfo.BackupPoint{Instance: uint64(p.Instance), Time: timeOf(p.Time)}
}

func fullBackup(b core.FullBackup) clusterinfo.FullBackup {
	return clusterinfo.FullBackup{Object: b.Object, BackupPoint: backupPoint(b.ArchivePoint), Bytes: b.Bytes, VerifiedAt: timeOf(b.VerifiedAt)}
}

func backupProgress(p core.BackupProgress) clusterinfo.BackupProgress {
	return clusterinfo.BackupProgress{Phase: string(p.Phase), Bytes: p.Bytes, Percent: p.Percent}
}

// Metrics of continuous backup. Those that describe the archive are exported only by the master.
var (
	mBackupState    = gauge("backup_state", "1 for the current state of continuous backup on this node: off, standby, starting, running, failing or blocked.", "state")
	mBackupProblem  = gauge("backup_problem", "1 while this node reports a problem with continuous backup.")
	mBackupMarker   = gauge("backup_wrong_marker", "1 while this node finds the marker file of the backup destination missing or different.")
	mBackupInterval = gauge("backup_interval_seconds", "Configured time between full backups. Absent if the node has no backup destination.")
	mBackupLag      = gauge("backup_lag_seconds", "Age of the oldest update that the master has not archived yet.")
	mBackupFrom     = gauge("backup_restorable_from_timestamp_seconds", "Start of the newest range without a gap in which every point can be restored.")
	mBackupTo       = gauge("backup_restorable_to_timestamp_seconds", "Time of the latest point that can be restored.")
	mBackupRanges   = gauge("backup_restorable_ranges", "Number of restorable ranges. Above 1, the archive has a gap.")
	mBackupTaken    = gauge("backup_last_full_timestamp_seconds", "Time of the state in the newest full backup.")
	mBackupVerified = gauge("backup_last_verified_timestamp_seconds", "Time at which the newest verified full backup was verified.")
	mBackupObjects  = counter("backup_objects_written", "Number of objects written to the backup destination, by kind (full or log).", "kind")
	mBackupBytes    = counter("backup_bytes_written", "Number of bytes written to the backup destination, by kind (full or log).", "kind")
	mBackupChecks   = counter("backup_verifications", "Number of verifications, by result (ok or damaged).", "result")
	mBackupGaps     = counter("backup_gaps", "Number of times that this node had to begin a new history in the archive.")
	mBackupDeleted  = counter("backup_objects_deleted", "Number of expired objects that this node has deleted.")
	mBackupErrors   = counter("backup_errors", "Number of failed accesses of the archiver to the destination or the log.")
)

// backup emits the metrics of continuous backup.
func (c scrape) backup(a *core.ArchiveStatus, interval time.Duration) {
	for _, state := range core.ArchiveStates {
		c.flag(mBackupState, a.State == state, string(state))
	}
	if a.State == core.ArchiveOff {
		return
	}
	c.flag(mBackupProblem, a.Problem != "")
	c.flag(mBackupMarker, a.WrongMarker)
	c.value(mBackupInterval, interval.Seconds())
	n := &a.Counters
	c.value(mBackupObjects, float64(n.Backups), "full")
	c.value(mBackupObjects, float64(n.Segments), "log")
	c.value(mBackupBytes, float64(n.BackupBytes), "full")
	c.value(mBackupBytes, float64(n.SegmentBytes), "log")
	c.value(mBackupChecks, float64(n.Verifications), "ok")
	c.value(mBackupChecks, float64(n.VerificationFailures), "damaged")
	c.value(mBackupGaps, float64(n.Gaps))
	c.value(mBackupDeleted, float64(n.Deleted))
	c.value(mBackupErrors, float64(n.Errors))
	if a.Active {
		c.value(mBackupLag, a.Lag.Seconds())
	}
	if !a.Surveyed {
		return
	}
	c.value(mBackupRanges, float64(len(a.Ranges)))
	if len(a.Ranges) > 0 {
		newest := a.Ranges[len(a.Ranges)-1]
		c.timestamp(mBackupFrom, newest.From.Time)
		c.timestamp(mBackupTo, newest.To.Time)
	}
	c.timestamp(mBackupTaken, a.LastBackup.Time)
	c.timestamp(mBackupVerified, a.LastVerified.VerifiedAt)
}

// timestamp emits a time in seconds, unless it is unknown.
func (c scrape) timestamp(m metric, t core.WallTime) {
	if t != 0 {
		c.value(m, float64(t.Time().UnixMilli())/1e3)
	}
}

// logBackup logs the changes between two statuses of the archiver. A problem is logged again only
// if its kind changes, because the text of a repeated failure may differ every second.
func logBackup(log *slog.Logger, node string, was, is *core.ArchiveStatus) {
	sameKind := was.Problem != "" && was.State == is.State && was.WrongMarker == is.WrongMarker
	newDamage := is.Counters.VerificationFailures > was.Counters.VerificationFailures
	switch {
	case is.Problem != "" && (!sameKind || newDamage):
		log.Warn(summarizeBackupProblem(is), "node", node, "reason", remedy.Message{Problem: is.Problem, Next: is.Next})
	case is.State == core.ArchiveRunning && was.State != core.ArchiveRunning:
		log.Info("this node is archiving the log", "node", node, "archived", is.Archived.Instance)
	case is.Problem == "" && was.Problem != "" && is.Active == was.Active && is.State != core.ArchiveStarting:
		log.Info("the problem with continuous backup has ended", "node", node)
	}
	if newDamage && is.Problem == "" {
		log.Warn("an older part of the archive is damaged or missing", "node", node, "next", "check the storage, and run arakoon backup verify")
	}
	if g := is.LastGap; g != nil && g.Open && (was.LastGap == nil || !was.LastGap.Open) {
		log.Error("the archive has a gap: later points can be restored only from the next full backup on", "node", node,
			"after_instance", g.After.Instance, "after_time", g.After.Time.String(), "reason", g.Reason)
	} else if is.Counters.Gaps > was.Counters.Gaps {
		log.Warn("began a new history in the archive, and a full backup follows", "node", node, "next", "see the restorable ranges in arakoon status")
	}
	if b := is.LastVerified; is.Counters.Verifications > was.Counters.Verifications {
		log.Info("verified a full backup", "node", node, "object", b.Object, "instance", b.Instance, "bytes", b.Bytes)
	}
}
