package check

import (
	"errors"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the checks fair-turns, early-rejection and flow-control. In every run, ErrBehind needs
// a reason. The other rules bound delays, so they apply only if config.Options.ChecksDelays is true, and only to
// periods in which one node has held the master lease.

const (
	// windowMiB is the work that a master may have in flight before heavy updates wait.
	windowMiB = 4
	// promptly is the time for a response that needs a few messages, but waits for no update.
	promptly = 150 * time.Millisecond
	// moderateSlowness is the highest cluster.Node.Slowness for which the master must compensate.
	moderateSlowness = 70
	// floorPeriod is the period over which the throughput of the master is measured.
	floorPeriod = 3 * time.Second
)

// overloadState holds simulated times.
type overloadState struct {
	chosen, published arrivals // in any branch and on any node
	master            *node    // holder of the lease, or nil
	masterSince       int64
	byMaster          arrivals         // instances that a holder of the lease has published
	refusedAt         map[string]int64 // latest ErrBusy by user, only used for lookups
}

// startState tracks the first catch-up of a process. The process forwards no updates until that has ended.
type startState struct {
	caughtUp bool
	until    int64 // last simulated time at which caughtUp was false
	// keptUp is true once the process has been level with a master. Until then it measures its lag against the commit index.
	keptUp bool
}

func (s *startState) observe(now int64, fresh bool) {
	s.caughtUp = s.caughtUp || fresh
	if !s.caughtUp {
		s.until = now
	}
}

// arrivals holds the time at which each instance first reached some stage. Element 0 is for instance 1.
type arrivals []int64

func (a *arrivals) extend(through core.Instance, now int64) {
	for core.Instance(len(*a)) < through {
		*a = append(*a, now)
	}
}

// before returns the last instance that arrived before time t.
func (a arrivals) before(t int64) core.Instance {
	count, _ := slices.BinarySearch(a, t)
	return core.Instance(count)
}

// lag returns the age, at time t, of the first instance that the readers of n cannot see now.
func (a arrivals) lag(n *node, t int64) time.Duration {
	if applied := n.Replica.Reads().Applied(); applied < core.Instance(len(a)) {
		return time.Duration(t - a[applied])
	}
	return 0
}

// stableSince reports whether the bounds on delays apply to the master for the period from t until now.
func (s *overloadState) stableSince(t int64) bool { return s.master != nil && s.masterSince < t }

// observeOverload runs after each event.
func (c *Checker) observeOverload() {
	w, s := c.w, &c.overload
	for _, t := range w.Truths {
		s.chosen.extend(t.Log.Prefix, w.Now)
		s.published.extend(t.Serving.Published, w.Now)
	}
	for _, n := range c.nodes {
		if n.Replica != nil {
			n.start.observe(w.Now, n.Replica.Reads().Freshness().Until != 0)
		}
	}
	holder := w.Truth.Leases.Holder
	if !w.Opts.ChecksDelays() || w.Healed || holder == core.NoSeat {
		s.master = nil
		return
	}
	if s.master != c.nodes[holder] || c.transferRequested() {
		s.master = c.nodes[holder]
		s.masterSince = w.Now
	}
	s.byMaster.extend(s.master.Replica.Reads().Applied(), w.Now)
	for _, n := range c.nodes {
		if n.IsRunning() {
			n.start.keptUp = n.start.keptUp || !n.Status().Behind
			n.observePromise()
			n.checkDelays()
		}
	}
}

// transferRequested reports whether an operator waits for the master, which then stops proposing updates.
func (c *Checker) transferRequested() bool {
	return slices.ContainsFunc(c.overload.master.Waiting, func(r *cluster.Request) bool { return r.Admin != nil })
}

// observePromise records whether n has promised a ballot above the master's, as the loser of a close election
// has. Such a node cannot follow the master, and holds its requests, until the master raises its ballot.
func (n *node) observePromise() {
	if n.checker.overload.master.Ledger.Hard.Promised.Less(n.Ledger.Hard.Promised) {
		n.higherPromiseAt = n.W.Now
	}
}

// followsSince reports whether the bounds on delays apply to n for the period from t until now.
func (n *node) followsSince(t int64) bool {
	return n.checker.overload.stableSince(t) && n.higherPromiseAt < t
}

// checkDelays checks the lag of a node and the requests that wait there.
func (n *node) checkDelays() {
	w, s := n.W, &n.checker.overload
	since := max(s.masterSince, n.higherPromiseAt)
	lagAt := func(t int64) time.Duration { return min(s.byMaster.lag(n, t), time.Duration(t-since)) }
	if n.Slowness() <= moderateSlowness {
		// The master slows down at a lag of 0.5 s, plus two heartbeats for measuring and reporting it. The follower
		// then still needs up to 1.7 times as long for that backlog, which makes 1.5 s.
		w.Report(checkLag(n.Seat, lagAt(w.Now), n.DiskTimeout()/4+n.windowTime()))
	}
	for _, r := range n.Waiting {
		switch waited := time.Duration(w.Now - r.Sent); {
		case !n.followsSince(r.Sent):
		case r.Renews:
			w.Report(checkKeepAliveDelay(n.Seat, waited))
		case r.Load != nil:
			w.Report(checkRefusesIfBehind(n.Seat, waited, lagAt(r.Sent), n.DiskTimeout()))
		}
	}
}

// heavyPerWindow returns the number of heavy updates that may be in flight.
func heavyPerWindow(w *cluster.World) int { return 1 + (windowMiB-1)/max(w.Opts.HeavyWork, 1) }

func (n *node) windowTime() time.Duration { return time.Duration(heavyPerWindow(n.W)) * n.HeavyTime() }

func heavyBetween(t *cluster.Truth, after, through core.Instance) (count int) {
	for i := after + 1; i <= min(through, t.Log.Prefix); i++ {
		count += len(t.HeavyUpdates(i))
	}
	return count
}

// checkThroughput checks the work that was chosen during the last floorPeriod.
func (c *Checker) checkThroughput() {
	w, s := c.w, &c.overload
	from := w.Now - int64(floorPeriod)
	if s.stableSince(from) && from > int64(w.Opts.Lease) && w.Opts.Greedy >= 2*len(w.Nodes) {
		count := heavyBetween(w.Truth, s.byMaster.before(from), w.Truth.Log.Prefix)
		w.Report(checkFloor(s.master.Seat, time.Duration(count)*s.master.HeavyTime()))
	}
}

// checkServed checks an acknowledged update of a cluster.LoadClient.
func (n *node) checkServed(r *cluster.Request) {
	w, s := n.W, &n.checker.overload
	if !n.followsSince(r.Sent) || int(r.Instance) > len(s.chosen) { // commit-is-chosen reports the latter
		return
	}
	w.Report(checkDeadline(n.Seat, "chosen", time.Duration(s.chosen[r.Instance-1]-r.Sent), deadline(w)))
	if r.Load.Greedy || n.Slowness() > moderateSlowness { // a node that is far behind holds its updates
		return
	}
	limit := 2 * heavyPerWindow(w) // one window may end while the update travels to the master
	if r.Load.Heavy || w.Opts.KnownCost {
		limit += 2 * cluster.GreedyUsers // the update waits for its turn
	}
	since := max(r.Sent, n.start.until)
	w.Report(checkTurn(r.Load.User, heavyBetween(n.Truth, s.byMaster.before(since), r.Instance-1), limit))
}

func deadline(w *cluster.World) time.Duration {
	return time.Duration(w.Opts.Deadline) * time.Millisecond
}

// checkOverloadError checks the reason for ErrBehind, and for ErrBusy if r has a deadline.
func (n *node) checkOverloadError(r *cluster.Request, err error) {
	w, s := n.W, &n.checker.overload
	if errors.Is(err, replica.ErrBehind) {
		lag := s.chosen.lag(n, w.Now)
		if s.stableSince(w.Now-int64(lag)) && n.start.keptUp {
			lag = s.published.lag(n, w.Now) // an update that delays all nodes alike is no reason
		}
		onFastClock := choice.MulDiv(int64(lag), choice.Million+w.ClockError(), choice.Million)
		w.Report(checkBehind(n.Seat, time.Duration(onFastClock), n.DiskTimeout()))
	}
	if !errors.Is(err, replica.ErrBusy) || r.Load == nil || deadline(w) == 0 {
		return
	}
	if n.followsSince(r.Sent) {
		waited := time.Duration(w.Now - r.Sent)
		w.Report(checkDeadline(n.Seat, "refused", waited, deadline(w)))
		w.Report(checkRefusalNeeded(n.Seat, waited, deadline(w), n.checker.overloads(r.Load.User)))
	}
	s.refusedAt[r.Load.User] = w.Now
}

// overloads reports whether an update of the user was refused recently, or such a refusal may be in flight.
func (c *Checker) overloads(user string) bool {
	timeout := int64(deadline(c.w))
	if at, refused := c.overload.refusedAt[user]; refused && c.w.Now-at < timeout {
		return true
	}
	return c.loadWaits(func(r *cluster.Request) bool { return r.Load.User == user && c.w.Now-r.Sent >= timeout/2 })
}

// loadWaits reports whether any node holds a matching update of a cluster.LoadClient.
func (c *Checker) loadWaits(matches func(*cluster.Request) bool) bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.Waiting, func(r *cluster.Request) bool { return r.Load != nil && matches(r) })
	})
}

func checkTurn(user string, ahead, limit int) *oracle.Violation {
	if ahead > limit {
		return oracle.Violated("fair-turns", "the only update of user %q waited for %d heavy updates, but the limit is %d",
			user, ahead, limit)
	}
	return nil
}

func checkKeepAliveDelay(seat core.Seat, waited time.Duration) *oracle.Violation {
	if waited > promptly {
		return oracle.Violated("fair-turns", "a keep-alive has waited on n%d for %s, although no update concerns its lease",
			seat, waited)
	}
	return nil
}

func checkDeadline(seat core.Seat, outcome string, waited, timeout time.Duration) *oracle.Violation {
	if timeout > 0 && waited > timeout {
		return oracle.Violated("early-rejection", "an update on n%d was %s after %s, but its timeout was %s",
			seat, outcome, waited, timeout)
	}
	return nil
}

// checkRefusalNeeded requires that a refused update has waited for half of its timeout, or for a tenth if its
// user is known to send too much.
func checkRefusalNeeded(seat core.Seat, waited, timeout time.Duration, overloads bool) *oracle.Violation {
	if waited < timeout/10 || waited < timeout/2 && !overloads {
		return oracle.Violated("early-rejection", "n%d refused an update after only %s of its timeout of %s",
			seat, waited, timeout)
	}
	return nil
}

func checkLag(seat core.Seat, lag, limit time.Duration) *oracle.Violation {
	if lag > limit {
		return oracle.Violated("flow-control", "n%d trails the master by %s, but the limit is %s", seat, lag, limit)
	}
	return nil
}

// checkFloor requires that an overloaded master works for a third of the time. Its pauses may take one half,
// and replication takes some of the rest.
func checkFloor(master core.Seat, busy time.Duration) *oracle.Violation {
	if busy < floorPeriod/3 {
		return oracle.Violated("flow-control", "n%d has had work for only %s of the last %s, although clients were waiting",
			master, busy, floorPeriod)
	}
	return nil
}

func checkBehind(seat core.Seat, lag, diskTimeout time.Duration) *oracle.Violation {
	if lag < diskTimeout/3 {
		return oracle.Violated("flow-control", "n%d refused a request because it is behind, but its lag of %s is below %s",
			seat, lag, diskTimeout/3)
	}
	return nil
}

// checkRefusesIfBehind checks an update that arrived when its node had the given lag.
func checkRefusesIfBehind(seat core.Seat, waited, lag, diskTimeout time.Duration) *oracle.Violation {
	if lag > diskTimeout/2 && waited > promptly {
		return oracle.Violated("flow-control", "n%d trailed the master by %s, but has held an update for %s", seat, lag, waited)
	}
	return nil
}
