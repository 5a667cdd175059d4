package native

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// serveWatch serves a WATCH command. Once the watch has started, it occupies the connection until
// the connection is closed.
func (s *session) serveWatch(r *wire.Request) bool {
	w, err := s.admitWatcher(r)
	if err != nil {
		return s.failWatch(err)
	}
	defer w.consumer.Close()
	if !s.flushReplies() {
		return false
	}
	s.buf = nil
	s.consumed = 0
	s.replies = nil
	s.slot.SetBusy() // a watching connection is never idle
	s.server.wg.Go(s.awaitEnd)
	defer context.AfterFunc(s.server.draining, s.kill)() // the client resumes on another node
	_, end := command.PrefixBounds(r.Prefix)
	send := func(message []byte, claim *guard.Claim) error {
		s.account.Record(time.Now(), &guard.Request{Operation: r.Op.String(), Key: r.Prefix, End: max(end.Key, "\x00"),
			Sent: len(message)})
		return s.sendMessage(message, claim)
	}
	if err := w.run(send); codeOf(err) != command.CodeOK {
		s.failWatch(err)
	}
	s.kill() // there is no unread input, so closing does not discard the last response
	return false
}

// awaitEnd closes the connection of a watch as soon as a read returns, which normally means that
// the client has disconnected.
func (s *session) awaitEnd() {
	// The kernel reports a TCP timeout to either the reader or the writer, so both must count it.
	if _, err := s.nc.Read(make([]byte, 1)); errors.Is(err, syscall.ETIMEDOUT) {
		s.server.countStall(err)
	}
	s.kill()
}

// admitWatcher creates the watcher for a WATCH request.
func (s *session) admitWatcher(r *wire.Request) (*watcher, error) {
	from, err := watch.ParseResumeToken(r.ResumeToken)
	if err != nil {
		return nil, &command.Error{Code: command.CodeBadInput, Message: err.Error()}
	}
	return s.newWatcher(r.Prefix, from)
}

// failWatch sends err as the final response and closes the connection. It always returns false.
func (s *session) failWatch(err error) bool {
	if s.failWith(err) && s.flushReplies() {
		s.closeGracefully()
	}
	return false
}

// sendMessage writes one WATCH response. A small message is copied after its header so that both
// are sent in a single write. A large message is written separately to avoid the copy.
func (s *session) sendMessage(message []byte, claim *guard.Claim) error {
	head := wire.AppendWatchHeader(nil, s.server.backend.Reads().Freshness().LeasePeriod, len(message))
	if len(message) <= smallMessage {
		head = append(head, message...)
		message = nil
	}
	err := s.transfer(claim, head)
	if err == nil {
		err = s.transfer(claim, message)
	}
	s.server.countStall(err)
	return err
}

// WatchStats returns the current statistics about the node's watchers.
func (v *Server) WatchStats() watchers.Stats { return v.cfg.Watchers.Stats(v.cfg.Limits.Watchers) }

// countStall increments the count of stalled watchers if err indicates that the client stopped
// reading.
func (v *Server) countStall(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT) {
		v.cfg.Watchers.CountStall()
	}
}

// Watch runs a watch on behalf of user for a client that is connected to another port, such as the
// admin port. It passes each group of batches to deliver until deliver fails, ctx is done, or the
// node ends the watch. It returns the reason, which is a *command.Error if the node ended the
// watch. deliver must report its progress to written.
//
// nc is the client's connection. Watch closes it when ctx is done, or if the client stalls while
// holding memory that other clients need.
func (v *Server) Watch(ctx context.Context, nc net.Conn, user, prefix string, from watch.ResumeToken, deliver func(batches []watch.Batch, written func(bytes int)) error) error {
	s := newSession(v, nc)
	s.user = user
	s.openAccount()
	defer s.account.Close()
	defer context.AfterFunc(ctx, s.kill)()
	w, err := s.newWatcher(prefix, from)
	if err != nil {
		return err
	}
	defer w.consumer.Close()
	// A batch is decoded as a whole, so the memory for all its parts must be claimed at once.
	w.cursor.WholeInstances = true
	w.expansion = decodedSize
	receiver := watch.NewReceiver(from)
	return w.run(func(message []byte, claim *guard.Claim) error {
		batches, err := receiver.Receive(message)
		if err != nil || len(batches) == 0 {
			return err
		}
		claim.BeginTransfer(s.kill)
		err = deliver(batches, claim.Moved)
		v.countStall(err)
		return err
	})
}

// decodedSize estimates the memory needed to buffer and decode a watch message, as a multiple of
// the message's encoded size.
const decodedSize = 3
