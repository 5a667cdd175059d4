package native

import (
	"cmp"
	"container/list"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Sizes of watch messages, in bytes. Each watcher buffers one message at a time. A small message
// does not use the shared memory budget. If slow consumers exhaust that budget, other watchers
// therefore still receive their changes, only in smaller messages.
const (
	smallMessage     = 2 << 10
	largeMessage     = 32 << 10
	watchBudgetBytes = 32 << 20 // shared by all watchers
)

func newWatchBudget() *budget {
	b := newBudget(watchBudgetBytes)
	b.allowance = smallMessage
	return b
}

// watcher produces the messages for one watch. It drives a changefeed.Watcher and implements
// changefeed.Store for it.
type watcher struct {
	session      *session
	prefix       string
	cursor       *changefeed.Watcher
	subscription *changefeed.Subscription
	entry        *list.Element // position in hub.watchers
	doubts       uint64        // digest mismatches with other replicas when the watch started
	wake         chan struct{} // signalled when the watcher may have work to do
	quota        quota         // resources held for the current message

	// The fields below are read by WatchStats.
	busySince atomic.Int64  // core.Time at which the watcher became busy, or core.Never if idle
	written   atomic.Uint64 // last instance whose changes have been written
}

// newWatcher returns a watcher for prefix that starts at from, or an error if this node cannot
// serve the watch.
func (s *session) newWatcher(prefix string, from watch.ResumeToken) (*watcher, error) {
	v := s.server
	if len(prefix) > wire.MaxWatchPrefix {
		return nil, command.Errorf(command.CodeBadInput, "a watch prefix must not exceed %d bytes", wire.MaxWatchPrefix)
	}
	// Check the lease before reading the node's progress into f. If this node is the master, f.Last
	// then covers every instance that was chosen before the request.
	master := v.serving()
	f := v.backend.Reads().Freshness()
	w := &watcher{session: s, prefix: prefix, cursor: changefeed.NewWatcher(prefix, from, f.Cluster), doubts: f.Mismatches, wake: make(chan struct{}, 1)}
	w.busySince.Store(int64(core.Never))
	switch err, reported := w.check(), w.cursor.SentThrough(); {
	case err != nil:
		return nil, err
	case master && reported > f.Last:
		return nil, command.Errorf(command.CodeBadInput, "the resume token refers to instance %d, which the cluster has not reached: restart the watch without a token", reported)
	case reported > f.Applied:
		return nil, command.Errorf(command.CodeInconsistentRead, "this node is at instance %d, which is behind the resume token: try another node", f.Applied)
	}
	return w, nil
}

// check returns an error if this node can no longer serve the watch. It runs after each message is
// built and before it is sent, so that no change is delivered after the user's role has been
// revoked.
func (w *watcher) check() error {
	v := w.session.server
	// Read the access policy before checking whether the state is still valid. A store that has
	// just been reset has no users and would permit everything, but the later check detects the
	// reset.
	policy := v.backend.Policy()
	switch f := v.backend.Reads().Freshness(); {
	case v.cfg.Witness:
		return &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnWitness}
	case f.Mismatches != w.doubts:
		return &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgInDoubt}
	case v.backend.Clock() >= f.Until:
		return &command.Error{Code: command.CodeInconsistentRead, Message: "this node has lost contact with the master or lags behind it: try another node"}
	case policy.Open() && v.backend.PolicyPending():
		return &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}
	}
	return policy.Require(w.session.user, command.Grant{Role: command.RoleRead, Prefix: w.prefix})
}

// run passes watch messages to send until send fails or the watch must end, and returns the reason.
// The first message is sent immediately, and later messages at least twice per lease period.
func (w *watcher) run(send func(message []byte) error) error {
	v := w.session.server
	v.hub.subscribe(w)
	defer v.hub.unsubscribe(w)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for tokenDue := time.Now(); ; {
		sent, more, err := w.step(send, !time.Now().Before(tokenDue))
		if err != nil {
			return err
		}
		f := v.backend.Reads().Freshness()
		if sent {
			tokenDue = time.Now().Add(f.LeasePeriod / 2)
		}
		if more {
			runtime.Gosched()
			continue
		}
		w.busySince.Store(int64(core.Never))
		timer.Reset(min(time.Until(tokenDue), f.Until.Sub(v.backend.Clock())))
		select {
		case <-w.wake:
		case <-timer.C:
		case <-w.session.closed:
			return errConnectionClosed
		}
	}
}

// step builds the next message and sends it. If there are no changes, it sends a message only if
// tokenDue is set, to deliver the current resume token. more reports whether further changes are
// ready.
func (w *watcher) step(send func([]byte) error, tokenDue bool) (sent, more bool, err error) {
	v := w.session.server
	progress := v.hub.poll(w)
	if w.busySince.CompareAndSwap(int64(core.Never), int64(v.backend.Clock())) {
		w.written.Store(uint64(progress.QuietThrough))
	}
	maxBytes := w.reserveMessage()
	defer w.quota.release()
	message, more, err := w.cursor.Next(w, progress, maxBytes)
	w.quota.releaseSlot()
	if err := cmp.Or(w.check(), w.readError(err)); err != nil {
		return false, false, err
	}
	if len(message) == 0 && tokenDue {
		message = w.cursor.AppendResumeToken(nil)
	}
	sent = len(message) > 0 || tokenDue
	if sent {
		err = send(message)
	}
	w.written.Store(uint64(w.cursor.SentThrough()))
	return sent, more, err
}

// reserveMessage tries to reserve memory for a large message, and returns the maximum size of the
// next message in bytes.
func (w *watcher) reserveMessage() int {
	w.quota = quota{budget: w.session.server.watchBudget, session: w.session}
	if !w.quota.budget.tryAcquire(w.session, largeMessage) {
		return smallMessage
	}
	w.quota.reserved = largeMessage
	return largeMessage
}

// readError converts a failure to read the watched entries into the error that ends the watch. It
// returns nil if there was no failure.
func (w *watcher) readError(err error) error {
	switch {
	case w.quota.err != nil:
		return &command.Error{Code: command.CodeMaxConnections, Message: w.quota.err.Error()}
	case err != nil && codeOf(err) == command.CodeOK:
		return &command.Error{Code: command.CodeUnknownFailure, Message: fmt.Sprint("this node cannot read its store: ", err)}
	default:
		return err
	}
}

// History implements changefeed.Store.
func (w *watcher) History() *changefeed.History { return w.session.server.backend.History() }

// View implements changefeed.Store.
func (w *watcher) View() (changefeed.View, error) {
	switch view, _, refusal := w.session.localView(); {
	case view != nil:
		return view, nil
	case refusal != nil:
		return nil, refusal
	default:
		return nil, &command.Error{Code: command.CodeGoingDown, Message: ErrStopped.Error()}
	}
}

// Reserve implements changefeed.Store.
//
// Before waiting for the memory for a large entry, the watcher releases its current reservation.
// Otherwise many watchers that start at the same time could deadlock. Copying a large entry also
// counts as a long read, because the copy cannot be preempted and would delay the node loop if it
// ran on all processors at once.
func (w *watcher) Reserve(bytes int) bool {
	if bytes <= largeMessage {
		return w.quota.charge(bytes)
	}
	w.quota.release()
	w.quota.reserved = 0
	return w.quota.charge(bytes) && w.quota.charge(kvstore.ReserveLongScan)
}
