package server

import (
	"context"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// This file implements admin requests. Each method that takes a done callback calls it once, with
// nil on success or else with the error. The callback normally runs on the event loop goroutine and
// must not block.

// submitAdmin submits an admin request by running give on the event loop goroutine. give must pass
// its tag argument to the Replica, whose response then triggers done. If the request cannot be
// queued, done is called immediately with the error.
func (s *Server) submitAdmin(done func(error), give func(r *replica.Replica, now core.Time, tag any)) {
	s.submitAdminWithProgress(nil, done, give)
}

// submitAdminWithProgress is like submitAdmin but also calls step, if it is not nil, for each
// progress report.
func (s *Server) submitAdminWithProgress(step func(replica.Progress), done func(error), give func(r *replica.Replica, now core.Time, tag any)) {
	tag := func(a replica.Response) {
		switch {
		case a.Progress == nil:
			done(a.Err)
		case step != nil:
			step(*a.Progress)
		}
	}
	if err := s.host.Do(func(r *replica.Replica, now core.Time) { give(r, now, tag) }); err != nil {
		done(err)
	}
}

// HandOver transfers leadership to the named node, or to the most suitable node if to is empty. If
// this node became master less than a lease period ago, the transfer is delayed until that period
// has passed.
func (s *Server) HandOver(to string, done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) {
		if !s.postpone(now, func() { s.HandOver(to, done) }) {
			r.HandOver(now, to, tag)
		}
	})
}

// DropMaster makes this node transfer leadership, or step down if no other node takes over. It has
// no effect if this node is not the master, and is delayed in the same way as HandOver.
func (s *Server) DropMaster(done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) {
		if !s.postpone(now, func() { s.DropMaster(done) }) {
			r.DropMaster(now, tag)
		}
	})
}

// postpone delays a request to give up leadership until this node has been master for a full lease
// period. Without the delay, repeated requests could depose every master before it serves a client.
// postpone schedules the callback again for that time, or returns false if no delay is needed. It
// must be called on the event loop goroutine.
func (s *Server) postpone(now core.Time, again func()) bool {
	t := &s.tenure
	t.observe(now, s.replica.Leads())
	if t.since == core.Never || now >= t.since.Add(s.cfg.LeasePeriod) {
		return false
	}
	t.postponed = append(t.postponed, again)
	t.postponedUntil = t.since.Add(s.cfg.LeasePeriod)
	return true
}

// tenure records how long this node has been master, and the requests that wait for that time to
// pass. It belongs to the event loop.
type tenure struct {
	since core.Time // time at which this node became master, or core.Never if it is not the master
	// postponed holds the functions that submit requests again at the time postponedUntil.
	postponed      []func()
	postponedUntil core.Time
}

func (t *tenure) observe(now core.Time, leads bool) {
	t.since = min(t.since, now)
	if !leads {
		t.since = core.Never
	}
}

// resubmitIfDue submits the postponed requests if they are due. It returns the time at which it must be
// called again, or core.Never.
func (t *tenure) resubmitIfDue(now core.Time) core.Time {
	if len(t.postponed) > 0 && now < t.postponedUntil {
		return t.postponedUntil
	}
	for _, again := range t.postponed {
		again()
	}
	t.postponed = nil
	return core.Never
}

// Waive exempts a datacentre from the locality rule, so that updates commit without its
// acknowledgement. If waived is false, it removes the exemption.
func (s *Server) Waive(datacentre string, waived bool, done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) { r.Waive(now, datacentre, waived, tag) })
}

// ChangeMembers starts or continues a membership change. If done receives a *replica.Pending, the
// change is still in progress and the request must be repeated.
func (s *Server) ChangeMembers(o core.MemberRequest, done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) { r.ChangeMembers(now, o, tag) })
}

// AllowNodes accepts connections from the given nodes as if the Config listed them as learners.
// This allows a script to add a node to the configuration file and start it immediately. Nodes that
// the Config already lists are ignored, and each call replaces the list from the previous call.
func (s *Server) AllowNodes(nodes peer.Nodes) error {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n peer.Node) bool { return s.cfg.Nodes.Find(n.Name) != nil })
	return s.host.Do(func(r *replica.Replica, now core.Time) {
		for _, n := range nodes {
			r.AddPeer(now, n.Name)
		}
		s.peers.SetNewcomers(nodes)
		s.host.SyncPeers()
	})
}

// Acknowledge durably clears the node's incidents. Status no longer lists them when done is called.
func (s *Server) Acknowledge(done func(error)) {
	s.submitAdmin(func(err error) {
		if err == nil {
			s.publish(s.Clock())
		}
		done(err)
	}, func(r *replica.Replica, now core.Time, tag any) { r.Acknowledge(now, tag) })
}

// AllowBootstrap lets a node with Config.ExplicitBootstrap take part in bootstrapping a cluster until
// it is restarted.
func (s *Server) AllowBootstrap(done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) { r.AllowBootstrap(now, tag) })
}

// ServeAlone lets a converted, recovered or restored node serve without waiting for the other voters. The operator
// states that those voters are gone, so it fails if one of them is running outside this cluster. It may block for a
// few seconds.
func (s *Server) ServeAlone(done func(error)) {
	if running := s.awaitedElsewhere(); len(running) > 0 {
		done(&replica.Refused{Reason: core.ReasonRefused, Text: advice.NotGone(running)})
		return
	}
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) { r.ServeAlone(now, tag) })
}

// awaitedElsewhere returns the voters for which this node waits, and which respond although they have not joined it.
// They may serve as another cluster or as etcd, or hold the only copy of acknowledged updates.
func (s *Server) awaitedElsewhere() (names []string) {
	st := s.Status()
	if st.Wait.Reason != replica.WaitVoters && st.Wait.Reason != replica.WaitForming {
		return nil
	}
	absent := slices.DeleteFunc(slices.Clone(s.cfg.Nodes), func(n peer.Node) bool {
		_, joined := st.Joining[n.Name]
		return joined || !slices.Contains(st.Wait.Names, n.Name)
	})
	for _, probed := range (Prober{s}).Ask(context.Background(), nil, absent) {
		p := s.peers.Peer(probed.Name)
		if probed.Problem == "" || p != nil && (p.Connected() || p.LastRefusal() != nil) {
			names = append(names, probed.Name)
		}
	}
	return names
}

// Checkpoint writes the applied state to the store file.
func (s *Server) Checkpoint(done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, _ core.Time, tag any) { r.Checkpoint(tag) })
}

// Shrink writes a checkpoint and returns the unused space in the store file to the file system.
func (s *Server) Shrink(done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, _ core.Time, tag any) { r.Shrink(tag) })
}

// BeginMaintenance prevents this node from automatically taking over leadership, even if it is
// configured as a preferred master. The restriction lasts until end is called.
func (s *Server) BeginMaintenance() (end func()) {
	if s.host.Do(func(r *replica.Replica, now core.Time) { r.Maintenance(now, true) }) != nil {
		return func() {}
	}
	return func() { s.host.FollowUp(func(r *replica.Replica, now core.Time) { r.Maintenance(now, false) }) }
}

// Collapse writes two checkpoints and then removes all but the newest keep log files, except for
// files that are still needed. The first call to step reports the total number of steps.
func (s *Server) Collapse(keep int, step func(replica.Progress), done func(error)) {
	s.submitAdminWithProgress(step, done, func(r *replica.Replica, _ core.Time, tag any) { r.Collapse(keep, tag) })
}

// prepareStop transfers leadership, if this node is the master, and writes a checkpoint.
func (s *Server) prepareStop(done func(error)) {
	s.submitAdmin(done, func(r *replica.Replica, now core.Time, tag any) { r.Stop(now, tag) })
}

// Await starts an admin request by calling give and returns its result. It returns early if ctx is
// done or the server stops.
func (s *Server) Await(ctx context.Context, give func(done func(error))) error {
	ended := make(chan error, 1)
	give(func(err error) { ended <- err })
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.done:
		return host.ErrStopped
	}
}
