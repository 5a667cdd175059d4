package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// runSameLock verifies that a deposed master does not mistake another client's identical update for
// its own.
//
// The master is paused with two proposals that no peer has received, the second of which acquires a
// lock. The next master fills the first instance with its barrier, and the second with a
// byte-identical lock request from another client. When the old master resumes, it learns the new
// commit index from the third node and fetches both entries. It must report an unknown outcome to
// its client instead of success.
func runSameLock(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	next, third := s.Others(m)[0], s.Others(m)[1]
	s.Net.Drop = func(from, to core.Seat, _ core.Message) bool { return from == m.Seat || to == m.Seat }
	lock := command.TestAndSet{Key: "lock", Wanted: command.Some([]byte("taken"))}
	b := s.Status(m).Ballot
	at := s.Status(m).Commit + 2
	s.Write(m, nil)
	s.Until("the first proposal", 1, func() bool { return s.Status(m).InFlight == 1 })
	old := s.Update(m, lock, nil)
	s.Until("the second proposal", 1, func() bool { return s.Status(m).InFlight == 2 })
	m.Pause(s.Now + s.Lease(40))
	if !s.Until("another master", 35, func() bool { n := s.Serving(); return n != nil && n != m }) {
		return ""
	}
	taken := s.Update(s.Serving(), lock, nil)
	s.Until("the lock", 5, func() bool { return taken.Outcome == cluster.Success && s.Status(third).Commit >= at })
	s.Forge(third, m, &core.Nack{B: b, Reason: core.RefusedGrant, Promised: b, Commit: taken.Instance})
	s.Net.Drop = func(from, to core.Seat, _ core.Message) bool { return from == next.Seat && to == m.Seat }
	m.PausedUntil = s.Now // end the pause early, while the old master's client is still waiting
	m.Resume()
	s.Until("a response to the old master's client", 45, func() bool { return old.Outcome != cluster.Pending })
	s.Net.Drop = nil
	if old.Outcome != cluster.Unknown || taken.Instance != at {
		s.Failf("the old master's client got outcome %d, the lock was acquired at instance %d, and the client's own request was proposed at instance %d", old.Outcome, taken.Instance, at)
	}
	s.Converge()
	return fmt.Sprintf("instance=%d outcome=%d", at, old.Outcome)
}
