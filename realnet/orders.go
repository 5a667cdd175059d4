package realnet

import (
	"context"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// What operators may order. Each calls done once, on the loop's goroutine, which
// must not block: nil for done, else why not.

// order runs give on the loop's goroutine, and calls done when the Replica answers the tag.
func (s *Server) order(done func(error), give func(r *replica.Replica, now core.Time, tag any)) {
	s.orderSteps(nil, done, give)
}

// orderSteps is order with a callback for progress.
func (s *Server) orderSteps(step func(replica.Progress), done func(error), give func(r *replica.Replica, now core.Time, tag any)) {
	tag := func(a replica.Response) {
		switch {
		case a.Progress == nil:
			done(a.Err)
		case step != nil:
			step(*a.Progress)
		}
	}
	if err := s.mail.putTask(func(r *replica.Replica, now core.Time) { give(r, now, tag) }); err != nil {
		done(err)
	}
}

// HandOver lets this master hand over to a node; "": to the one that fits best.
func (s *Server) HandOver(to string, done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Time, tag any) {
		if !s.postpone(now, func() { s.HandOver(to, done) }) {
			r.HandOver(now, to, tag)
		}
	})
}

// DropMaster makes this master hand over, or step down if no node takes over.
func (s *Server) DropMaster(done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Time, tag any) {
		if !s.postpone(now, func() { s.DropMaster(done) }) {
			r.DropMaster(now, tag)
		}
	})
}

// postpone delays an order to give up mastership until this node has led for a lease period, and
// reports whether it did. Otherwise repeated orders could depose each master before it serves a
// client. It runs on the loop's goroutine.
func (s *Server) postpone(now core.Time, again func()) bool {
	since := s.loop.leadsSince(now)
	left := since.Add(s.cfg.LeasePeriod).Sub(now)
	if since == core.Never || left <= 0 {
		return false
	}
	time.AfterFunc(left, again)
	return true
}

// Waive takes a datacentre out of the locality rule, or back in.
func (s *Server) Waive(datacentre string, waived bool, done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Time, tag any) { r.Waive(now, datacentre, waived, tag) })
}

// ChangeMembers gives an order about members, or asks how far it is: a *replica.Pending says
// that it is to be repeated.
func (s *Server) ChangeMembers(o core.MemberRequest, done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Time, tag any) { r.ChangeMembers(now, o, tag) })
}

// Welcome lets in those of the nodes that the Config doesn't list, as if it listed them as learners: a
// script may add a node to the file and start it at once. It replaces what an earlier call has said.
func (s *Server) Welcome(nodes peer.Nodes) error {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n peer.Node) bool { return s.cfg.Nodes.Find(n.Name) != nil })
	return s.mail.putTask(func(r *replica.Replica, now core.Time) {
		for _, n := range nodes {
			r.Meet(now, n.Name)
		}
		s.peers.SetNewcomers(nodes)
		s.loop.setPeers(r.Peers())
	})
}

// Checkpoint writes what is applied to the store's pages.
func (s *Server) Checkpoint(done func(error)) {
	s.order(done, func(r *replica.Replica, _ core.Time, tag any) { r.Checkpoint(tag) })
}

// Shrink writes a checkpoint, and gives the free space in the store's file back.
func (s *Server) Shrink(done func(error)) {
	s.order(done, func(r *replica.Replica, _ core.Time, tag any) { r.Shrink(tag) })
}

// BeginMaintenance keeps a preferred node from taking mastership back until end is called.
func (s *Server) BeginMaintenance() (end func()) {
	if s.mail.putTask(func(r *replica.Replica, now core.Time) { r.Maintenance(now, true) }) != nil {
		return func() {}
	}
	return func() { s.mail.putOwedTask(func(r *replica.Replica, now core.Time) { r.Maintenance(now, false) }) }
}

// Collapse writes two checkpoints, and then removes all but keep files of the log, unless they are
// still needed. The first call of step announces the number of steps.
func (s *Server) Collapse(keep int, step func(replica.Progress), done func(error)) {
	s.orderSteps(step, done, func(r *replica.Replica, _ core.Time, tag any) { r.Collapse(keep, tag) })
}

// prepareStop hands over and writes what is applied.
func (s *Server) prepareStop(done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Time, tag any) { r.Stop(now, tag) })
}

// Await gives an order and waits for its end.
func (s *Server) Await(ctx context.Context, give func(done func(error))) error {
	ended := make(chan error, 1)
	give(func(err error) { ended <- err })
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.done:
		return native.ErrStopped
	}
}

// onLoop runs f on the loop's goroutine and waits for it, or until cancel is closed.
func (s *Server) onLoop(cancel <-chan struct{}, f func()) error {
	done := make(chan struct{})
	if err := s.mail.putTask(func(*replica.Replica, core.Time) { f(); close(done) }); err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-cancel:
		return native.ErrStopped
	}
}
