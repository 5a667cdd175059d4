package realnet

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// What operators may order. Each calls done once, on the loop's goroutine, which
// must not block: nil for done, else why not.

// order hands something to the Replica, whose answer ends it.
func (s *Server) order(done func(error), give func(r *replica.Replica, now core.Instant, tag any)) {
	s.orderSteps(nil, done, give)
}

// orderSteps is order for what tells its progress.
func (s *Server) orderSteps(step func(replica.Progress), done func(error), give func(r *replica.Replica, now core.Instant, tag any)) {
	tag := func(a replica.Answer) {
		switch {
		case a.Progress == nil:
			done(a.Err)
		case step != nil:
			step(*a.Progress)
		}
	}
	if err := s.mail.putAdmin(func(r *replica.Replica, now core.Instant) { give(r, now, tag) }); err != nil {
		done(err)
	}
}

// handOver lets this master hand over to a node; "": to the one that fits best.
func (s *Server) handOver(to string, done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Instant, tag any) {
		if !s.postpone(now, func() { s.handOver(to, done) }) {
			r.HandOver(now, to, tag)
		}
	})
}

// dropMaster does that too, or lets this master step down if nobody takes over.
func (s *Server) dropMaster(done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Instant, tag any) {
		if !s.postpone(now, func() { s.dropMaster(done) }) {
			r.DropMaster(now, tag)
		}
	})
}

// postpone has an order to leave given again when this master has led for a lease period, if
// it hasn't yet: somebody may say so to each master, over and over, and no client would be
// served. It is for the loop's goroutine.
func (s *Server) postpone(now core.Instant, again func()) bool {
	since := s.loop.leadsSince(now)
	left := since.Add(s.cfg.LeasePeriod).Sub(now)
	if since == core.Never || left <= 0 {
		return false
	}
	time.AfterFunc(left, again)
	return true
}

// waive takes a datacentre out of the locality rule, or back in.
func (s *Server) waive(datacentre string, waived bool, done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Instant, tag any) { r.Waive(now, datacentre, waived, tag) })
}

// changeMembers gives an order about members, or asks how far it is: a *replica.Pending says
// that it is to be repeated.
func (s *Server) changeMembers(o core.Order, done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Instant, tag any) { r.ChangeMembers(now, o, tag) })
}

// checkpoint writes what is applied to the store's pages.
func (s *Server) checkpoint(done func(error)) {
	s.order(done, func(r *replica.Replica, _ core.Instant, tag any) { r.Checkpoint(tag) })
}

// collapse does that twice, and then removes all but keep files of the log, as far
// as nobody needs them. The first step tells how many there are.
func (s *Server) collapse(keep int, step func(replica.Progress), done func(error)) {
	s.orderSteps(step, done, func(r *replica.Replica, _ core.Instant, tag any) { r.Collapse(keep, tag) })
}

// prepareStop hands over and writes what is applied.
func (s *Server) prepareStop(done func(error)) {
	s.order(done, func(r *replica.Replica, now core.Instant, tag any) { r.Stop(now, tag) })
}
