package native

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// serveWatch serves WATCH until the connection ends.
func (s *session) serveWatch(r *wire.Request) bool {
	w, err := s.admitWatcher(r)
	if err != nil {
		return s.failWatch(err)
	}
	if !s.flushReplies() {
		return false
	}
	s.buf = nil
	s.consumed = 0
	s.replies = nil
	s.service.requestBudget.releaseAll(s)
	s.service.wg.Go(s.awaitEnd)
	if err := w.run(s.sendMessage); codeOf(err) != command.CodeOK {
		s.failWatch(err)
	}
	s.kill() // no input is unread, so the last answer arrives
	return false
}

// awaitEnd closes a watcher's connection when anything comes from the client, as a rule its end.
func (s *session) awaitEnd() {
	if _, err := s.nc.Read(make([]byte, 1)); errors.Is(err, syscall.ETIMEDOUT) { // the kernel tells the reader or the writer
		s.service.noteStall(err)
	}
	s.kill()
}

// admitWatcher moves the connection to the slots of watchers, so that these and other clients don't crowd
// each other out.
func (s *session) admitWatcher(r *wire.Request) (*watcher, error) {
	from, err := watch.ParseResumeToken(r.Place)
	if err != nil {
		return nil, &command.Error{Code: command.CodeBadInput, Message: err.Error()}
	}
	w, err := s.newWatcher(r.Prefix, from)
	if err != nil {
		return nil, err
	}
	s.slot.Release()
	s.slot = new(guard.Slot)
	if !s.service.watcherSlots.Acquire(s.slot, s.nc.RemoteAddr(), s.kill) {
		return nil, command.Errorf(command.CodeMaxConnections, "this node has %d watchers, and takes no more: ask another node", s.service.cfg.Limits.Watchers)
	}
	s.slot.SetBusy() // for good: a newcomer from the same machine never takes its slot
	return w, nil
}

// failWatch gives a failure as the last answer of the connection.
func (s *session) failWatch(err error) bool {
	if s.failWith(err) && s.flushReplies() {
		s.closeGracefully()
	}
	return false
}

// sendMessage writes one answer to WATCH. Only a small message is copied, to leave in one write.
func (s *session) sendMessage(message []byte) error {
	head := wire.AppendWatchHead(nil, s.service.backend.Reads().Freshness().LeasePeriod, len(message))
	if len(message) <= smallMessage {
		head = append(head, message...)
		message = nil
	}
	err := s.write(head)
	if err == nil {
		err = s.write(message)
	}
	s.service.noteStall(err)
	return err
}

// write is send for a watcher, whose slot stays busy.
func (s *session) write(b []byte) error {
	for piece := range slices.Chunk(b, writeChunk) {
		_ = s.nc.SetWriteDeadline(time.Now().Add(s.stall)) // an error shows at the write
		if _, err := s.nc.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// noteStall counts a watcher that is ended because it doesn't read.
func (v *Server) noteStall(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT) {
		v.stalledWatchers.Add(1)
	}
}

// Watch serves a watch for another port, in the name of user. It calls deliver with the batches of each
// message until that fails, ctx ends or the watch must end, and returns why: a *command.Error if the node
// has ended it. It closes nc if the client holds memory that others need.
func (v *Server) Watch(ctx context.Context, nc net.Conn, user, prefix string, from watch.ResumeToken, deliver func([]watch.Batch) error) error {
	s := newSession(v, nc)
	s.user = user
	defer context.AfterFunc(ctx, s.kill)()
	defer v.answerBudget.releaseAll(s)
	w, err := s.newWatcher(prefix, from)
	if err != nil {
		return err
	}
	receiver := watch.NewReceiver(from)
	return w.run(func(message []byte) error {
		if err := v.answerBudget.acquire(s, decodedSize*len(message)); err != nil {
			return &command.Error{Code: command.CodeMaxConnections, Message: err.Error()}
		}
		batches, err := receiver.Receive(message)
		if err != nil || len(batches) == 0 {
			return err
		}
		defer v.answerBudget.releaseAll(s)
		err = deliver(batches)
		v.noteStall(err)
		return err
	})
}

// decodedSize is how many times its own size a message takes while it is gathered and decoded, about.
const decodedSize = 3
