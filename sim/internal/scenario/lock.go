package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// runSameLock: a master stops with two proposals that reached nobody; the second takes
// a lock. The next master puts its barrier into the first instance, and another client's
// request for the same lock, in the same bytes, into the second. When the old one goes
// on, it first hears from the third node that more is chosen, and fetches it.
func runSameLock(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	next, third := s.Others(m)[0], s.Others(m)[1]
	s.Net.Drop = func(from, to core.Seat, _ core.Message) bool { return from == m.Seat || to == m.Seat }
	lock := command.TestAndSet{Key: "lock", Wanted: command.Some([]byte("taken"))}
	b, at := s.Status(m).Ballot, s.Status(m).Commit+2
	s.Write(m, nil)
	s.Until("the first proposal", 1, func() bool { return s.Status(m).InFlight == 1 })
	old := s.Update(m, lock, nil)
	s.Until("the second one", 1, func() bool { return s.Status(m).InFlight == 2 })
	m.Pause(s.Now + s.Lease(40))
	if !s.Until("another master", 35, func() bool { n := s.Serving(); return n != nil && n != m }) {
		return ""
	}
	taken := s.Update(s.Serving(), lock, nil)
	s.Until("the lock", 5, func() bool { return taken.Outcome == cluster.Success && s.Status(third).Commit >= at })
	s.Forge(third, m, &core.Nack{B: b, Reason: core.RefusedGrant, Promised: b, Commit: taken.Instance})
	s.Net.Drop = func(from, to core.Seat, _ core.Message) bool { return from == next.Seat && to == m.Seat }
	m.PausedUntil = s.Now // while its own client still waits
	m.Resume()
	s.Until("an answer to the old master's client", 45, func() bool { return old.Outcome != cluster.Pending })
	s.Net.Drop = nil
	if old.Outcome != cluster.Unknown || taken.Instance != at {
		s.Failf("the old master's client hears %d; the lock was taken at %d, its own request was at %d", old.Outcome, taken.Instance, at)
	}
	s.Converge()
	return fmt.Sprintf("instance=%d outcome=%d", at, old.Outcome)
}
