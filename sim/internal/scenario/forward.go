package scenario

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// forwardScenarios returns the scenarios in which clients use any node. They run with a server's
// default lease period and disk timeout.
func forwardScenarios() []Scenario {
	return []Scenario{
		{Name: "failover", About: "the master crashes ten times: the clients of the other nodes see a short pause and no error", script: runFailover, opts: serverTimeouts},
		{Name: "slow-disks", About: "every sync on every node takes 2.7 lease periods: no request fails, and a master can still be elected", script: runSlowDisks, opts: serverTimeouts},
		{Name: "hung-disk", About: "the master's disk hangs: another node takes over, and no request through a follower fails", script: runHungDisk, opts: serverTimeouts},
	}
}

func serverTimeouts(o *config.Options) {
	o.Lease = core.FastLease
	o.DiskTimeout = int(core.DefaultDiskTimeout / core.FastLease)
}

// A counter is a client that increments its own key through one node, and reads the key back after
// each increment. An error, a lost or repeated increment, or a stale read fails the scenario.
type counter struct {
	s       *stage.Stage
	node    *cluster.Node
	key     string
	value   command.Option
	done    int   // increments acknowledged
	slowest int64 // longest time that a request took, in nanoseconds
	stopped bool
	idle    bool // the client has stopped and has no request in flight
}

// counters is a group of clients that start and stop together.
type counters []*counter

// startCounters starts two clients on each of the given nodes.
func startCounters(s *stage.Stage, nodes ...*cluster.Node) (all counters) {
	for k := range 2 * len(nodes) {
		c := &counter{s: s, node: nodes[k/2], key: fmt.Sprintf("counter %d.%d", s.Now, k)}
		c.increment()
		all = append(all, c)
	}
	return all
}

func (c *counter) increment() {
	if c.stopped {
		c.idle = true
		return
	}
	next := command.Some(fmt.Append(nil, c.done+1))
	// The assertion fails if the update is executed a second time.
	u := command.Sequence{Updates: []command.Update{command.Assert{Key: c.key, Value: c.value}, command.Set{Key: c.key, Value: next.Bytes}}}
	c.send(c.s.Update(c.node, u, nil), func(r *cluster.Request) {
		if code := kvstore.ResultOf(r.Applied).Code; code != command.CodeOK {
			c.s.Failf("increment %d through n%d returned %v", c.done+1, c.node.Seat, code)
		}
		c.value = next
		c.done++
		c.read()
	})
}

func (c *counter) read() {
	c.send(c.s.Read(c.node, c.key, nil), func(r *cluster.Request) {
		if !bytes.Equal(r.Reply.Value, c.value.Bytes) {
			c.s.Failf("n%d returned %q after increment %d", c.node.Seat, r.Reply.Value, c.done)
		}
		c.s.Later(c.s.Lease(1)/4, c.increment)
	})
}

// send lets any node serve r, which has not arrived yet, and calls next if r succeeds.
func (c *counter) send(r *cluster.Request, next func(*cluster.Request)) {
	r.AnyNode = true
	r.OnResponse = func(*cluster.Request) {
		c.slowest = max(c.slowest, c.s.Now-r.Sent)
		if r.Outcome != cluster.Success {
			c.s.Failf("a request failed on n%d after %s: %s %s", c.node.Seat, cluster.FormatTime(c.s.Now-r.Sent), r, r.Refused)
			return
		}
		next(r)
	}
}

// stop waits until the clients have completed their requests. It returns the number of increments,
// and the longest time that a request took.
func (all counters) stop(s *stage.Stage) (done int, slowest int64) {
	for _, c := range all {
		c.stopped = true
	}
	for _, c := range all {
		s.Until("the last responses", 400, func() bool { return c.idle })
		done += c.done
		slowest = max(slowest, c.slowest)
	}
	return done, slowest
}

// runFailover crashes the master at different points in the clients' requests. The pause consists
// of the rest of the lease and one election, so it must stay below one and a half lease periods.
func runFailover(s *stage.Stage) string {
	const crashes = 10
	s.Boot()
	increments, longest := 0, int64(0)
	for k := range int64(crashes) {
		s.Wait(30)
		m := s.Master(10)
		if m == nil {
			return ""
		}
		clients := startCounters(s, s.Others(m)...)
		s.RunUntil(s.Now + k*25_000)
		s.Crash(m)
		s.Wait(20)
		done, slowest := clients.stop(s)
		increments += done
		longest = max(longest, slowest)
		s.StartNode(m)
	}
	if longest > s.Lease(15) {
		s.Failf("a request took %s", cluster.FormatTime(longest))
	}
	s.Converge()
	return fmt.Sprintf("crashes=%d increments=%d slowest=%s", crashes, increments, cluster.FormatTime(longest))
}

// runSlowDisks verifies that the disk timeout, not the lease period, limits the duration of a sync.
func runSlowDisks(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(10)
	fast := s.Durations.Sync
	s.Durations.Sync = choice.Distribution{s.Lease(27)}
	elections := s.Stats.Elections
	clients := startCounters(s, s.Nodes...)
	direct := s.Writer(2, 0)
	s.Wait(300)
	direct.Stopped = true
	increments, slowest := clients.stop(s)
	if elected := s.Stats.Elections - elections; elected > 0 || direct.Unknown+direct.Refused > 0 {
		s.Failf("%d elections took place, and the master refused %d updates and lost track of %d", elected, direct.Refused, direct.Unknown)
	}
	// An election takes three syncs in sequence, and each may have to wait for one that is running.
	s.Crash(m)
	crashed := s.Now
	s.Until("another master", 20+6*27, func() bool { n := s.Serving(); return n != nil && n != m })
	election := s.Now - crashed
	startCounters(s, s.Others(m)...).stop(s)
	s.Durations.Sync = fast
	s.Wait(60)
	s.Converge()
	return fmt.Sprintf("increments=%d slowest=%s election=%s", increments, cluster.FormatTime(slowest), cluster.FormatTime(election))
}

// runHungDisk verifies that a master whose sync does not return is replaced within the disk timeout
// and one election, although it can still renew its lease.
func runHungDisk(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	clients := startCounters(s, s.Others(m)...)
	s.Wait(10)
	hung := s.Now
	timeout := 10 * int64(s.Opts.DiskTimeout)
	m.SlowDiskUntil = hung + s.Lease(3*timeout)
	s.Until("another master", timeout+20, func() bool { n := s.Serving(); return n != nil && n != m })
	took := s.Now - hung
	s.Wait(3 * timeout)
	increments, slowest := clients.stop(s)
	s.Converge()
	return fmt.Sprintf("new_master_after=%s increments=%d slowest=%s", cluster.FormatTime(took), increments, cluster.FormatTime(slowest))
}
