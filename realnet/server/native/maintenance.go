package native

import (
	"errors"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file implements the commands that maintain a node's files:
//
//	FLUSH_STORE        writes the applied state to the store file (a checkpoint)
//	COLLAPSE_TLOGS     checkpoints, removes unneeded log files, and writes head.db
//	COPY_DB_TO_HEAD    like COLLAPSE_TLOGS, but without progress frames
//	OPT_DB, DEFRAG_DB  checkpoints and shrinks the store file
//	GET_DB             checkpoints and streams a compacted copy of the store
//	COPY_STORE         like GET_DB, but the client specifies how recent the copy must be
//	CREATE_BACKUP      checkpoints and streams a full backup, including the users
//
// The OCaml Arakoon rejects COPY_DB_TO_HEAD, OPT_DB, DEFRAG_DB and GET_DB on the master, and
// existing scripts use that error to identify the master, so this server does the same. The
// commands do not pause the node, however, so a master serves them if it is the only voter with
// data, and always serves the commands that the OCaml Arakoon lacks.

// maintain serves a maintenance command. The connection counts as idle while the command runs, so
// that it can be evicted. Otherwise unauthenticated clients could occupy all connection slots with
// long-running commands.
func (s *session) maintain(r *wire.Request) bool {
	s.slot.SetIdle()
	defer s.slot.SetBusy()
	backend := s.server.backend
	if refusal := s.server.maintenanceRefusal(r); refusal != nil {
		return s.failWith(refusal)
	}
	switch r.Op {
	case wire.OpFlushStore:
		return s.runAdmin(backend.Checkpoint)
	case wire.OpGetDB, wire.OpCopyStore, wire.OpCreateBackup:
		return s.backup(r)
	case wire.OpCollapseTLogs:
		return s.collapse(int(r.Keep))
	case wire.OpCopyDBToHead:
		defer backend.BeginMaintenance()()
		return s.copyToHead(int(r.Keep))
	default:
		defer backend.BeginMaintenance()()
		return s.runAdmin(backend.Shrink)
	}
}

// maintenanceRefusal returns an error if this node must reject the maintenance command r. The
// checks run in the same order as in the OCaml Arakoon.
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
	case !allowedOnMaster(r) && v.leadsOthersWithData():
		return &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnMaster}
	default:
		return nil
	}
}

func allowedOnMaster(r *wire.Request) bool {
	return r.Op == wire.OpCreateBackup || r.Op == wire.OpCopyStore && !r.FollowerOnly
}

// leadsOthersWithData reports whether this node is the master and at least one other voter is not a
// witness.
func (v *Server) leadsOthersWithData() bool {
	st := v.backend.Status()
	return st.Role == core.RoleMaster && slices.ContainsFunc(st.Members.Voters, func(m core.Member) bool { return m.Name != v.cfg.Name && !m.Witness })
}

// copyToHead serves COPY_DB_TO_HEAD.
func (s *session) copyToHead(keep int) bool {
	backend := s.server.backend
	err, alive := s.await(func(done func(error)) { backend.Collapse(keep, func(replica.Progress) {}, done) })
	if alive && err == nil {
		err = backend.WriteHead(s.closed, func(float64) {})
	}
	return alive && s.respondAdmin(err)
}

// runAdmin starts an asynchronous operation on the node, waits for it to complete, and queues the
// response.
func (s *session) runAdmin(start func(done func(error))) bool {
	err, alive := s.await(start)
	return alive && s.respondAdmin(err)
}

// respondAdmin queues the response to an admin command that has no result: success if err is nil,
// and an error response otherwise.
func (s *session) respondAdmin(err error) bool {
	if err != nil {
		return s.failWith(adminError(err))
	}
	s.replies = wire.AppendOK(s.replies)
	return true
}

// await calls start and blocks until the operation passes its result to done. The boolean result is
// false if the connection is closed first.
func (s *session) await(start func(done func(error))) (error, bool) {
	ended := make(chan error, 1)
	start(func(err error) { ended <- err })
	select {
	case err := <-ended:
		return err, true
	case <-s.closed:
		return nil, false
	}
}

// adminError maps an error from the node to the corresponding protocol error. Errors without a
// specific code are returned unchanged.
func adminError(err error) error {
	switch {
	case errors.Is(err, host.ErrStopped):
		return &command.Error{Code: command.CodeGoingDown, Message: wire.MsgClosing}
	case errors.Is(err, replica.ErrUnconfirmed):
		return &command.Error{Code: command.CodeInconsistentRead, Message: err.Error()}
	case errors.Is(err, replica.ErrBusy):
		return &command.Error{Code: command.CodeMaxConnections, Message: wire.MsgBusy}
	default:
		return err
	}
}

// collapse serves COLLAPSE_TLOGS. It sends the number of progress frames, followed by one frame per
// step. The number must be exact, because clients wait for every frame.
func (s *session) collapse(keep int) bool {
	began := time.Now()
	states := s.startCollapse(keep)
	announced := false
	reported := 0
	for {
		var c collapseState
		select {
		case c = <-states:
		case <-s.closed:
			return false
		}
		if p := c.progress; p != nil && !announced {
			announced = true
			s.replies = wire.AppendCollapseCount(s.replies, p.Steps+headSteps)
		}
		for ; c.progress != nil && reported < c.progress.Step; reported++ {
			s.replies = wire.AppendCollapseStep(s.replies, time.Since(began).Microseconds())
		}
		switch {
		case c.err != nil:
			return s.failWith(adminError(c.err))
		case c.ended:
			return s.collapseIntoHead(began)
		case !s.flushReplies():
			return false
		}
	}
}

// headSteps is the number of progress frames that a collapse sends while it writes head.db. The
// frames are needed because clients time out after a minute without one.
const headSteps = 16

// collapseIntoHead completes a log collapse by writing head.db, a copy of the store. It runs after
// the old log files have been removed, so that their disk space is available. The last progress
// frame is sent only when head.db is complete.
func (s *session) collapseIntoHead(began time.Time) bool {
	reported := 0
	report := func(steps int) {
		for ; reported < steps; reported++ {
			s.replies = wire.AppendCollapseStep(s.replies, time.Since(began).Microseconds())
		}
	}
	err := s.server.backend.WriteHead(s.closed, func(part float64) {
		report(min(int(part*headSteps), headSteps-1))
		if !s.flushReplies() {
			s.kill()
		}
	})
	if err != nil {
		return s.failWith(adminError(err))
	}
	report(headSteps)
	return true
}

// collapseState describes the progress of a collapse.
type collapseState struct {
	progress *replica.Progress // nil until the collapse has started
	ended    bool
	err      error
}

// startCollapse starts a collapse and returns a channel that reports its progress. The channel
// holds only the latest state, so that the node loop never blocks on a client and concurrent
// collapses use little memory.
func (s *session) startCollapse(keep int) <-chan collapseState {
	states := make(chan collapseState, 1)
	var now collapseState
	// The send below cannot block, because the callbacks never run concurrently.
	report := func() {
		select {
		case <-states:
		default:
		}
		states <- now
	}
	s.server.backend.Collapse(keep, func(p replica.Progress) { now.progress = &p; report() },
		func(err error) {
			now.ended = true
			now.err = err
			report()
		})
	return states
}

// watchHangUp starts a goroutine that calls gone if the client closes its side of the connection.
// It does not consume any input. The caller must not read from the connection until it has called
// stop.
func (s *session) watchHangUp(gone func()) (stop func()) {
	c := guard.Socket(s.nc)
	if c == nil {
		return func() {}
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return func() {} // the connection is already closed
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if raw.Read(guard.HungUp) == nil {
			gone()
		}
	}()
	return func() {
		// Interrupt raw.Read with a deadline in the past. This fails only if the connection is
		// closed, which also ends the read.
		_ = s.nc.SetReadDeadline(time.Unix(0, 1))
		<-ended
		s.setReadTimeout(0)
	}
}
