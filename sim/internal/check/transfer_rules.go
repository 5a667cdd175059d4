package check

import (
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file holds the rules for a lagging node as functions of plain values. transfer.go applies them.

// snapshotTransfer tracks the snapshot requests that a process has sent during its current snapshot
// transfer.
type snapshotTransfer struct {
	AskedNewest core.SeatSet // peers that were asked for their newest snapshot
	// Unavailable is the set of peers that responded that they have no readable snapshot.
	Unavailable core.SeatSet
	Number      uint64 // chunk number in the latest request for the newest snapshot
}

// checkOfferAccepted checks that a node starts to install an offered snapshot that is newer than
// its state. The node may ignore the offer if it is a master or candidate, is already installing
// a snapshot, or is repairing its store from its own data. It may also reject the message, or
// decline the offer, provided that its status counts that decision.
func checkOfferAccepted(seat core.Seat, m *core.SnapshotOffer, before, after *replica.Status) *oracle.Violation {
	repairsItself := before.Repair.Store.Damage != "" && (!before.Rebuilding || !before.Repair.NeedsSnapshot)
	needs := before.Role < core.RoleCandidate && !before.Install.Running && !repairsItself && m.Instance > before.Applied
	if !needs || after.Install.Running || totalRefused(before) != totalRefused(after) || before.Install.Declined != after.Install.Declined {
		return nil
	}
	return oracle.Violated("liveness", "n%d (applied index %d, role %v) ignored the offered snapshot of instance %d", seat, before.Applied, before.Role, m.Instance)
}

// checkSnapshotNeeded checks that a process waits for a snapshot only if its log starts after the
// next instance to apply, if its state has diverged from that of its peers, or if it has deleted its
// store for lack of space.
func checkSnapshotNeeded(seat core.Seat, s replica.Status) *oracle.Violation {
	if !s.Rebuilding || s.Diverged > 0 || s.Discards > 0 || s.Log.Base > s.Applied+1 {
		return nil
	}
	return oracle.Violated("liveness", "n%d (applied index %d) is waiting for a snapshot, although its log starts at instance %d and contains the entries that it needs", seat, s.Applied, s.Log.Base)
}

func totalRefused(s *replica.Status) (all uint64) {
	for _, count := range s.Refused { // map order does not affect the sum
		all += count
	}
	return all
}

// CheckRequest records a snapshot request to a peer. It returns a violation if the process requests
// the newest snapshot from a peer that has already reported that it has none.
func (t *snapshotTransfer) CheckRequest(seat, to core.Seat, m *core.SnapshotFetch) *oracle.Violation {
	if m.Instance != 0 {
		// The process accepted an offer, which starts a new transfer. The previous transfer may
		// have ended in the same event loop iteration.
		if m.Begin {
			*t = snapshotTransfer{}
		}
		return nil
	}
	t.AskedNewest = t.AskedNewest.With(to)
	t.Number = m.Number
	if t.Unavailable.Has(to) {
		return oracle.Violated("liveness", "n%d requested the newest snapshot from n%d again, although that peer reported that it cannot read it", seat, to)
	}
	return nil
}

// checkSourceWait checks that a process gives up on a snapshot source that has been unresponsive
// for limit or longer. The check is skipped if the process was paused while waiting.
func checkSourceWait(seat core.Seat, since, limit time.Duration, stopped bool) *oracle.Violation {
	if stopped || since < limit {
		return nil
	}
	return oracle.Violated("liveness", "n%d is still requesting a snapshot from a peer that has not responded for %s, but should switch to another peer after %s", seat, since, limit)
}

// pendingChunk tracks the snapshot chunk that a process is waiting for.
type pendingChunk struct {
	// FirstRequest is the local time of the first unanswered request for any snapshot, or 0 if
	// there is none.
	FirstRequest     core.Time
	FirstRequestTrue int64 // simulated time of the first unanswered request
	// Since is the local time of the first request for the pending chunk, or 0 if no chunk is
	// pending. It is reset after five attempts, together with the retry count.
	Since       core.Time
	snapshot    core.Instance // instance of the requested snapshot, or 0 for the newest
	retries     int           // number of times that the request has been retried
	failures    int           // InstallStatus.Failures at the last request
	LastLatency time.Duration // time that the previous chunk took to arrive
}

// NoteFailures restarts the count of retries if the process has abandoned a transfer since its last request. It can
// begin the next one with the same peer in the same iteration, for example when it moves a diverged store aside.
//
// A snapshot that the source has given up also counts as a failure, but the transfer and its retries continue.
func (a *pendingChunk) NoteFailures(s replica.InstallStatus) {
	if s.Failures > a.failures && !strings.Contains(s.Error, "gave up its snapshot") {
		a.Since = 0
	}
	a.failures = s.Failures
}

// NextTimeout records a chunk request and returns how long the process may wait before retrying.
//
// The timeout starts at a fifth of the disk timeout and doubles with each retry. It is extended to
// twice the latency of the previous chunk if that is longer. Each peer is asked five times, so the
// timeout never exceeds 16/5 of the disk timeout. If the source reports that the snapshot is gone,
// the process requests another snapshot immediately.
//
// The parameter iteration is the delay of an event loop iteration. It is added to the latency,
// because the process measures from the start of the iteration.
func (a *pendingChunk) NextTimeout(of core.Instance, now core.Time, diskTimeout, iteration time.Duration) time.Duration {
	if of == a.snapshot {
		a.retries++
	}
	a.snapshot = of
	if a.Since == 0 || a.retries == 5 {
		a.Since = now
		a.retries = 0
	}
	return max(diskTimeout/5<<a.retries, min(2*(a.LastLatency+iteration+iteration/50), 16*diskTimeout/5))
}

// Received records the arrival of the pending chunk.
func (a *pendingChunk) Received(now core.Time) {
	if a.Since != 0 {
		*a = pendingChunk{LastLatency: now.Sub(a.Since)}
	}
}

// checkRetryTimer checks that a process that is waiting for a snapshot chunk has set its timer to
// fire within limit.
func checkRetryTimer(seat core.Seat, wake, limit time.Duration) *oracle.Violation {
	if wake > limit {
		return oracle.Violated("liveness", "n%d will wait %s for a snapshot chunk, but the limit is %s", seat, wake, limit)
	}
	return nil
}

// snapshotSource tracks the peer from which a process last requested a snapshot.
type snapshotSource struct {
	From      core.Seat
	installed uint64 // number of snapshots that the process has installed
	// Failed is set if the last transfer failed and the process has not contacted a peer since.
	Failed   bool
	Failures int       // failed transfers since the last installed snapshot
	Deadline core.Time // time by which the process must contact another peer
	// commit is the commit index when the transfer ended. If it advances, the source is supplying
	// entries after all and may be asked for more.
	commit core.Instance
	// lagged is set if the process knew of later chosen entries when the transfer ended. Otherwise it has
	// nothing to ask another peer for.
	lagged bool
}

// Requested records a snapshot request to the given peer. It clears Failed, because an old offer
// may legitimately lead the process back to the failed source, and the transfer may succeed this
// time. done is the number of snapshots installed so far. A change in that number is the only sign
// that a single-chunk transfer has completed.
func (s *snapshotSource) Requested(from core.Seat, done uint64) {
	if done != s.installed {
		s.installed = done
		s.Failures = 0
	}
	s.From = from
	s.Failed = false
}

// TransferEnded records that the process is no longer installing a snapshot, whether or not the
// transfer succeeded.
func (s *snapshotSource) TransferEnded(now core.Time, st *replica.Status) {
	failed := st.Install.Done == s.installed
	failures := 0
	if failed {
		failures = s.Failures + 1
	}
	*s = snapshotSource{From: s.From, installed: st.Install.Done, Failed: failed, Failures: failures,
		Deadline: now.Add(nextPeerDelay), commit: st.Commit, lagged: st.Commit < st.HighestKnownCommit}
}

// nextPeerDelay is the time within which a process contacts another peer after a failed snapshot
// transfer.
const nextPeerDelay = 200 * time.Millisecond

// CheckFetch checks that a process does not fetch entries from the peer whose snapshot transfer has
// just failed. The rule applies only to clusters with more than two voters.
func (s *snapshotSource) CheckFetch(seat, to core.Seat, st *replica.Status, voters int) *oracle.Violation {
	again := s.Failed && to == s.From && st.Commit == s.commit
	s.Failed = false
	if again && voters > 2 {
		return oracle.Violated("liveness", "n%d contacted n%d again right after a failed snapshot transfer, but should try another peer", seat, to)
	}
	return nil
}

// checkLogReleased checks that a node that has installed a snapshot no longer retains its old log.
// The log restarts after the snapshot, so the older entries cannot be served to any peer. A node in a
// dispute about digests retains whatever log it has.
func checkLogReleased(seat core.Seat, s replica.Status) *oracle.Violation {
	free := min(s.Checkpoint, s.OlderCheckpoint) + 1
	if s.LogHeldFrom != 0 { // the hold for the archive is the same on all nodes, whatever their logs contain
		free = min(free, s.LogHeldFrom)
	}
	if s.Exports == 0 && s.Verdict != core.VerdictUnverified && s.LogNeededFrom < free {
		return oracle.Violated("bounded-resources", "n%d installed the snapshot of instance %d but still retains its log from instance %d", seat, s.Checkpoint, s.LogNeededFrom)
	}
	return nil
}
