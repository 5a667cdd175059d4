package rules

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Transfer is what a process has asked its peers for since it last installed nothing.
type Transfer struct {
	AskedNewest core.SeatSet // for the newest snapshot that they have
	Unavailable core.SeatSet // peers that said after that question that there is none
}

// CheckOfferAccepted judges what came of an offer: only a node that leads or may win an election, or is
// installing a snapshot already, leaves one that is newer than its state. A refused
// message is counted.
func CheckOfferAccepted(seat core.Seat, m *core.SnapshotOffer, before, after *replica.Status) *oracle.Violation {
	needs := before.Role < core.RoleCandidate && !before.Install.Running && m.Instance > before.Applied
	if !needs || after.Install.Running || totalRefused(before) != totalRefused(after) {
		return nil
	}
	return oracle.Violated("liveness", "n%d has applied instances through %d, is %v, and should take the snapshot of instance %d that it was offered", seat, before.Applied, before.Role, m.Instance)
}

// Lacks judges a process that waits for a snapshot because of its log: that begins above
// what is to be executed next. A node that differs from the others needs one anyway.
func CheckSnapshotNeeded(seat core.Seat, s replica.Status) *oracle.Violation {
	if !s.Rebuilding || s.Diverged > 0 || s.Log.Base > s.Applied+1 {
		return nil
	}
	return oracle.Violated("liveness", "n%d has applied instances through %d and waits for a snapshot, and its own log has what it needs: it begins at instance %d", seat, s.Applied, s.Log.Base)
}

func totalRefused(s *replica.Status) (all uint64) {
	for _, count := range s.Refused { // a sum, in any order
		all += count
	}
	return all
}

// Asks judges one question to a peer.
func (t *Transfer) CheckRequest(seat, to core.Seat, m *core.SnapshotFetch) *oracle.Violation {
	if m.Instance != 0 {
		if m.Begin { // it was offered this one: a new try, though the last may have ended in the same turn
			*t = Transfer{}
		}
		return nil
	}
	t.AskedNewest = t.AskedNewest.With(to)
	if t.Unavailable.Has(to) {
		return oracle.Violated("liveness", "n%d asked n%d for its newest snapshot again, which that node has said it can't read", seat, to)
	}
	return nil
}

// CheckSourceTimeout judges how long a silent source is asked.
func CheckSourceTimeout(seat core.Seat, since, limit time.Duration, stopped bool) *oracle.Violation {
	if stopped || since < limit {
		return nil
	}
	return oracle.Violated("liveness", "n%d still asks a node for a snapshot that has been silent for %s; after %s it should ask another one", seat, since, limit)
}

// Awaited is the piece of a snapshot that a process waits for.
type PendingChunk struct {
	FirstRequest     core.Time     // asked for, whichever snapshot it is of; 0: not yet
	FirstRequestTrue int64         // in true time
	Since            core.Time     // first asked for; 0: none
	snapshot         core.Instance // the snapshot, 0: the newest
	retries          int           // how often since then
	LastLatency      time.Duration // the piece before it
}

// Most is how long a piece may be awaited that is asked for now: a fifth of a lease
// period, twice as long each time, or twice as long as the last one took. Each peer is
// asked five times, so that is never more than 16 fifths. Who hears that a snapshot is gone
// asks for another one at once. The process counts from within its turn, which may have begun
// that much earlier.
func (a *PendingChunk) NextTimeout(of core.Instance, now core.Time, period, iteration time.Duration) time.Duration {
	if of == a.snapshot {
		a.retries++
	}
	a.snapshot = of
	if a.Since == 0 || a.retries == 5 {
		a.Since = now
		a.retries = 0
	}
	return max(period/5<<a.retries, min(2*(a.LastLatency+iteration+iteration/50), 16*period/5))
}

// Came notes that a piece has come.
func (a *PendingChunk) Received(now core.Time) {
	if a.Since != 0 {
		*a = PendingChunk{LastLatency: now.Sub(a.Since)}
	}
}

// CheckRetryTimer judges when a process will wake that awaits a piece of a snapshot.
func CheckRetryTimer(seat core.Seat, wake, limit time.Duration) *oracle.Violation {
	if wake > limit {
		return oracle.Violated("liveness", "n%d will wait %s for a piece of a snapshot, and should wait at most %s", seat, wake, limit)
	}
	return nil
}

// Source is the peer that a process had a snapshot from, or should have had.
type Source struct {
	From      core.Seat
	installed uint64 // snapshots installed by then
	// vain says that nothing came of the last one, and that nobody was asked since.
	Failed   bool
	Failures int           // snapshots that came to nothing since the last one that was installed
	Deadline core.Time     // when somebody must have been asked
	commit   core.Instance // by then: a peer that gives entries after all is asked for more
}

// Asked notes that a snapshot is asked for. That takes the place of the next question: an old
// offer may have brought the vain source back, and this time its snapshot arrives. So many
// were installed before: the end of one that was a single piece is seen by nobody.
func (s *Source) Requested(from core.Seat, done uint64) {
	if done != s.installed {
		s.installed = done
		s.Failures = 0
	}
	s.From = from
	s.Failed = false
}

// Ends notes that a process installs no snapshot any more.
func (s *Source) TransferEnded(now core.Time, st *replica.Status) {
	failed := st.Install.Done == s.installed
	failures := 0
	if failed {
		failures = s.Failures + 1
	}
	*s = Source{s.From, st.Install.Done, failed, failures, now.Add(NextPeerDelay), st.Commit}
}

// NextPeerDelay is after how long another peer is asked.
const NextPeerDelay = 200 * time.Millisecond

// Asks judges which peer one of so many voters asks for entries.
func (s *Source) CheckFetch(seat, to core.Seat, st *replica.Status, voters int) *oracle.Violation {
	again := s.Failed && to == s.From && st.Commit == s.commit
	s.Failed = false
	if again && voters > 2 {
		return oracle.Violated("liveness", "n%d asked n%d for a snapshot again, whose last one came to nothing, and should ask another node", seat, to)
	}
	return nil
}

// Frees judges a node whose state is a snapshot now, so that its log begins anew: no peer
// can be fed from what it held before.
func CheckLogReleased(seat core.Seat, s replica.Status) *oracle.Violation {
	if free := min(s.Checkpoint, s.OlderCheckpoint) + 1; s.Exports == 0 && s.LogNeededFrom < free {
		return oracle.Violated("bounded-resources", "n%d has installed a snapshot of instance %d, and keeps its log from instance %d on", seat, s.Checkpoint, s.LogNeededFrom)
	}
	return nil
}
