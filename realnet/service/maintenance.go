package service

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The commands that look after a node's files. Where this store needs no such
// care, they do the nearest useful thing and answer as Arakoon does:
//
//	FLUSH_STORE       writes what was applied to the store's pages
//	COLLAPSE_TLOGS    the same, then removes what the log no longer needs
//	COPY_DB_TO_HEAD   as COLLAPSE_TLOGS, in one answer: there is no head.db
//	OPT_DB, DEFRAG_DB as FLUSH_STORE: the store shrinks by itself, meanwhile
//	GET_DB            the same as FLUSH_STORE, then streams a compact copy
//
// Arakoon leaves the last three to its slaves. Here they cost no pause, so a master does
// them too: there may be no other node.

// maintain serves a maintenance command. The connection counts as idle meanwhile, so it can be
// evicted: a command may take long, and strangers can send any number of them.
func (s *session) maintain(r *wire.Request) bool {
	s.slot.SetIdle()
	defer s.slot.SetBusy()
	v := s.service
	switch r.Op {
	case wire.OpFlushStore:
		return s.order(v.backend.Checkpoint)
	case wire.OpCollapseTLogs:
		if r.Keep < 1 {
			return s.fail(command.CodeUnknownFailure, fmt.Sprintf("%d is not acceptable", r.Keep))
		}
		return s.collapse(int(r.Keep))
	case wire.OpCopyDBToHead:
		if r.Keep < 1 {
			return s.fail(command.CodeUnknownFailure, fmt.Sprintf("tlogs_to_keep=%d is not acceptable", r.Keep))
		}
	default:
	}
	if v.cfg.Witness {
		return s.fail(command.CodeNotSupported, wire.MsgOnWitness)
	}
	switch r.Op {
	case wire.OpCopyDBToHead:
		return s.order(func(done func(error)) { v.backend.Collapse(int(r.Keep), func(replica.Progress) {}, done) })
	case wire.OpGetDB:
		return s.backup()
	default:
		return s.order(v.backend.Checkpoint)
	}
}

// order has the node do something, waits, and answers.
func (s *session) order(give func(done func(error))) bool {
	err, alive := s.await(give)
	switch {
	case !alive:
		return false
	case err != nil:
		return s.failWith(orderError(err))
	}
	s.replies = wire.AppendOK(s.replies)
	return true
}

// await has the node do something and waits for the end of it; false: the
// connection has ended.
func (s *session) await(give func(done func(error))) (error, bool) {
	ended := make(chan error, 1)
	give(func(err error) { ended <- err })
	select {
	case err := <-ended:
		return err, true
	case <-s.closed:
		return nil, false
	}
}

// orderError translates an error of the node to the protocol's code.
func orderError(err error) error {
	switch {
	case errors.Is(err, ErrStopped):
		return &command.Error{Code: command.CodeGoingDown, Message: wire.MsgClosing}
	case errors.Is(err, replica.ErrBusy):
		return &command.Error{Code: command.CodeMaxConnections, Message: MsgBusy}
	default:
		return err
	}
}

// collapse answers COLLAPSE_TLOGS: it says how many frames follow, and sends one per
// step. The count must be right: clients wait for every frame.
func (s *session) collapse(keep int) bool {
	began := time.Now()
	news := s.startCollapse(keep)
	announced, told := false, 0
	for {
		var c collapseState
		select {
		case c = <-news:
		case <-s.closed:
			return false
		}
		if p := c.progress; p != nil && !announced {
			announced = true
			s.replies = wire.AppendCollapseCount(s.replies, p.Steps)
		}
		for ; c.progress != nil && told < c.progress.Step; told++ {
			s.replies = wire.AppendCollapseStep(s.replies, time.Since(began).Microseconds())
		}
		switch {
		case c.err != nil:
			return s.failWith(orderError(c.err))
		case c.ended:
			return true
		case !s.flushReplies():
			return false
		}
	}
}

// collapseState is how far a collapse has come.
type collapseState struct {
	progress *replica.Progress // nil: it hasn't begun
	ended    bool
	err      error
}

// startCollapse orders a collapse. The channel keeps only the newest state, so that the loop never
// waits for a client and many collapses cost little memory.
func (s *session) startCollapse(keep int) <-chan collapseState {
	news := make(chan collapseState, 1)
	var now collapseState
	tell := func() { // one at a time
		select {
		case <-news:
		default:
		}
		news <- now
	}
	s.service.backend.Collapse(keep, func(p replica.Progress) { now.progress = &p; tell() },
		func(err error) { now.ended, now.err = true, err; tell() })
	return news
}

// backup answers GET_DB. Once the size is told a failure can only end the
// connection. The work ends when the client closes its side.
func (s *session) backup() bool {
	defer s.watchHangUp(s.kill)()
	size, from, err := s.service.backend.Backup(s.closed)
	if err != nil {
		return s.failWith(orderError(err))
	}
	defer func() { _ = from.Close() }() // it was only read
	// A node that catches up may have learnt of the users since the order came, and of the keys that they protect.
	if err := s.mayOrder(wire.OpGetDB); err != nil {
		return s.failWith(err)
	}
	s.replies = wire.AppendBackupSize(s.replies, size)
	if !s.flushReplies() {
		return false
	}
	piece := make([]byte, writeChunk)
	for size > 0 {
		n, err := io.ReadFull(from, piece[:min(size, writeChunk)])
		if err != nil {
			s.service.warnings.Warn("a backup is broken off", "client", s.nc.RemoteAddr().String(), "reason", err)
			return false
		}
		if s.send(piece[:n]) != nil {
			return false
		}
		size -= int64(n)
	}
	return true
}

// watchHangUp calls gone, on another goroutine, when the client closes its side of the connection,
// until the returned function is called. The reader must not read meanwhile; what the client
// sends stays where it is.
func (s *session) watchHangUp(gone func()) (stop func()) {
	c := guard.Socket(s.nc)
	if c == nil {
		return func() {}
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return func() {} // it is closed
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if raw.Read(guard.HungUp) == nil {
			gone()
		}
	}()
	return func() {
		_ = s.nc.SetReadDeadline(time.Unix(0, 1)) // ends raw.Read; an error means that it has ended
		<-ended
		s.setReadTimeout(0)
	}
}
