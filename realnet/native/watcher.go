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

// A watcher has one message at a time. It may always have a small one, so watchers that don't read can make
// the messages of others smaller, but hold up none of their changes.
const (
	smallMessage  = 2 << 10
	largeMessage  = 32 << 10
	largeMessages = 32 << 20 // bytes, of all watchers together
)

func newWatchBudget() *budget {
	b := newBudget(largeMessages)
	b.spared = smallMessage
	return b
}

// watcher drives a changefeed.Watcher, and is its changefeed.Store.
type watcher struct {
	session      *session
	prefix       string
	cursor       *changefeed.Watcher
	subscription *changefeed.Subscription
	entry        *list.Element // in hub.watchers
	doubts       uint64        // the node's when the watch began
	wake         chan struct{} // capacity 1
	quota        quota         // of the message that is being made or written

	// For WatchStats.
	busySince atomic.Int64  // a core.Time; Never: it waits for changes
	written   atomic.Uint64 // the instance up to which its changes have left
}

// newWatcher returns a watcher, or why this node doesn't serve it.
func (s *session) newWatcher(prefix string, from watch.ResumeToken) (*watcher, error) {
	v := s.service
	if len(prefix) > wire.MaxWatchPrefix {
		return nil, command.Errorf(command.CodeBadInput, "the prefix of a watch has %d bytes at most", wire.MaxWatchPrefix)
	}
	master := v.serving() // before the freshness, whose Last then covers all that was chosen
	f := v.backend.Reads().Freshness()
	w := &watcher{session: s, prefix: prefix, cursor: changefeed.NewWatcher(prefix, from, f.Cluster), doubts: f.Doubts, wake: make(chan struct{}, 1)}
	w.busySince.Store(int64(core.Never))
	switch err, told := w.check(), w.cursor.Told(); {
	case err != nil:
		return nil, err
	case master && told > f.Last:
		return nil, command.Errorf(command.CodeBadInput, "the cluster has never been at instance %d: watch without a place", told)
	case told > f.Applied:
		return nil, command.Errorf(command.CodeInconsistentRead, "this node is at instance %d, behind the place: ask another node", f.Applied)
	}
	return w, nil
}

// check says why the watch can't go on at this node; nil if it can. It is called between the making and
// the writing of each message, so no change gets past the revocation of a role.
func (w *watcher) check() error {
	v := w.session.service
	policy := v.backend.Policy() // before the freshness: a store that has been reset has no users
	switch f := v.backend.Reads().Freshness(); {
	case v.cfg.Witness:
		return &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnWitness}
	case f.Doubts != w.doubts:
		return &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgInDoubt}
	case v.backend.Clock() >= f.Until:
		return &command.Error{Code: command.CodeInconsistentRead, Message: "this node hears no master, or lags behind it: ask another node"}
	case policy.Open() && v.backend.PolicyPending():
		return &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}
	}
	return policy.Require(w.session.user, command.Grant{Role: command.RoleRead, Prefix: w.prefix})
}

// run passes messages to send until that fails or the watch must end, and returns why. The first message
// comes at once, the next at least twice per lease period.
func (w *watcher) run(send func(message []byte) error) error {
	v := w.session.service
	v.hub.subscribe(w)
	defer v.hub.unsubscribe(w)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for placeDue := time.Now(); ; {
		sent, more, err := w.step(send, !time.Now().Before(placeDue))
		if err != nil {
			return err
		}
		f := v.backend.Reads().Freshness()
		if sent {
			placeDue = time.Now().Add(f.LeasePeriod / 2)
		}
		if more {
			runtime.Gosched()
			continue
		}
		w.busySince.Store(int64(core.Never))
		timer.Reset(min(time.Until(placeDue), f.Until.Sub(v.backend.Clock())))
		select {
		case <-w.wake:
		case <-timer.C:
		case <-w.session.closed:
			return errBrokenOff
		}
	}
}

// step makes one message, and sends it unless it is empty and no place is due.
func (w *watcher) step(send func([]byte) error, placeDue bool) (sent, more bool, err error) {
	v := w.session.service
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
	if len(message) == 0 && placeDue {
		message = w.cursor.AppendPlace(nil)
	}
	sent = len(message) > 0 || placeDue
	if sent {
		err = send(message)
	}
	w.written.Store(uint64(w.cursor.Told()))
	return sent, more, err
}

// reserveMessage returns how many bytes the next message may have.
func (w *watcher) reserveMessage() int {
	w.quota = quota{budget: w.session.service.watchBudget, session: w.session}
	if !w.quota.budget.tryAcquire(w.session, largeMessage) {
		return smallMessage
	}
	w.quota.reserved = largeMessage
	return largeMessage
}

// readError returns the failure that ends a watch whose content could not be read.
func (w *watcher) readError(err error) error {
	switch {
	case w.quota.err != nil:
		return &command.Error{Code: command.CodeMaxConnections, Message: w.quota.err.Error()}
	case err != nil && codeOf(err) == command.CodeOK:
		return &command.Error{Code: command.CodeUnknownFailure, Message: fmt.Sprint("this node can't read its store: ", err)}
	default:
		return err
	}
}

// History implements changefeed.Store.
func (w *watcher) History() *changefeed.History { return w.session.service.backend.History() }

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

// Reserve implements changefeed.Store. A watcher that may have to wait for a large entry's memory holds none
// meanwhile, or many that begin at once would wait for each other. Copying such an entry counts as a long
// read: it can't be interrupted, and on all processors at once it would keep the loop waiting.
func (w *watcher) Reserve(bytes int) bool {
	if bytes <= largeMessage {
		return w.quota.charge(bytes)
	}
	w.quota.release()
	w.quota.reserved = 0
	return w.quota.charge(bytes) && w.quota.charge(kvstore.Passing)
}
