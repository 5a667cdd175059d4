package native

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The commands that look after a node's files:
//
//	FLUSH_STORE       writes what was applied to the store's pages
//	COLLAPSE_TLOGS    the same, then removes what the log no longer needs, then writes head.db
//	COPY_DB_TO_HEAD   as COLLAPSE_TLOGS, in one answer
//	OPT_DB, DEFRAG_DB as FLUSH_STORE, then shrinks the store's file
//	GET_DB, BACKUP    as FLUSH_STORE, then streams a compact copy
//
// Arakoon leaves the last three lines to its slaves, and scripts tell the master by that refusal. They
// cost no pause here, so BACKUP is served by any master, and all of them by one that is the only node with data.

// maintain serves a maintenance command. The connection counts as idle meanwhile, so it can be
// evicted: a command may take long, and strangers can send any number of them.
func (s *session) maintain(r *wire.Request) bool {
	s.slot.SetIdle()
	defer s.slot.SetBusy()
	backend := s.service.backend
	if refusal := s.service.maintenanceRefusal(r); refusal != nil {
		return s.failWith(refusal)
	}
	switch r.Op {
	case wire.OpFlushStore:
		return s.order(backend.Checkpoint)
	case wire.OpGetDB, wire.OpBackup:
		return s.backup()
	case wire.OpCollapseTLogs:
		return s.collapse(int(r.Keep))
	case wire.OpCopyDBToHead:
		defer backend.BeginMaintenance()()
		return s.copyToHead(int(r.Keep))
	default:
		defer backend.BeginMaintenance()()
		return s.order(backend.Shrink)
	}
}

// maintenanceRefusal says why this node doesn't carry out a command, in Arakoon's order; nil if it does.
func (v *Server) maintenanceRefusal(r *wire.Request) error {
	switch {
	case r.Op == wire.OpCollapseTLogs && r.Keep < 1:
		return command.Errorf(command.CodeUnknownFailure, "%d is not acceptable", r.Keep)
	case r.Op == wire.OpCopyDBToHead && r.Keep < 1:
		return command.Errorf(command.CodeUnknownFailure, "tlogs_to_keep=%d is not acceptable", r.Keep)
	case r.Op == wire.OpFlushStore, r.Op == wire.OpCollapseTLogs:
		return nil
	case v.cfg.Witness:
		return &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnWitness}
	case r.Op != wire.OpBackup && v.leadsOthersWithData():
		return &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnMaster}
	default:
		return nil
	}
}

// leadsOthersWithData reports whether this node is master, and another voter is no witness.
func (v *Server) leadsOthersWithData() bool {
	st := v.backend.Status()
	return st.Role == core.RoleMaster && slices.ContainsFunc(st.Members.Voters, func(m core.Member) bool { return m.Name != v.cfg.Name && !m.Witness })
}

// copyToHead answers COPY_DB_TO_HEAD.
func (s *session) copyToHead(keep int) bool {
	backend := s.service.backend
	err, alive := s.await(func(done func(error)) { backend.Collapse(keep, func(replica.Progress) {}, done) })
	if alive && err == nil {
		err = backend.WriteHead(s.closed, func(float64) {})
	}
	return alive && s.answerOrder(err)
}

// order has the node do something, waits, and answers.
func (s *session) order(give func(done func(error))) bool {
	err, alive := s.await(give)
	return alive && s.answerOrder(err)
}

// answerOrder answers a command that has no result.
func (s *session) answerOrder(err error) bool {
	if err != nil {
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
	announced := false
	told := 0
	for {
		var c collapseState
		select {
		case c = <-news:
		case <-s.closed:
			return false
		}
		if p := c.progress; p != nil && !announced {
			announced = true
			s.replies = wire.AppendCollapseCount(s.replies, p.Steps+headSteps)
		}
		for ; c.progress != nil && told < c.progress.Step; told++ {
			s.replies = wire.AppendCollapseStep(s.replies, time.Since(began).Microseconds())
		}
		switch {
		case c.err != nil:
			return s.failWith(orderError(c.err))
		case c.ended:
			return s.collapseIntoHead(began)
		case !s.flushReplies():
			return false
		}
	}
}

// headSteps is how many frames of a collapse tell of head.db: clients give up after a minute without one.
const headSteps = 16

// collapseIntoHead ends a collapse, after its files have gone and have made room. The last frame
// leaves when head.db is there.
func (s *session) collapseIntoHead(began time.Time) bool {
	told := 0
	tell := func(steps int) {
		for ; told < steps; told++ {
			s.replies = wire.AppendCollapseStep(s.replies, time.Since(began).Microseconds())
		}
	}
	err := s.service.backend.WriteHead(s.closed, func(part float64) {
		tell(min(int(part*headSteps), headSteps-1))
		if !s.flushReplies() {
			s.kill()
		}
	})
	if err != nil {
		return s.failWith(orderError(err))
	}
	tell(headSteps)
	return true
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
		func(err error) {
			now.ended = true
			now.err = err
			tell()
		})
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
