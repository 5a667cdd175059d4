package native

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Sizes of watch messages, in bytes. Each watcher buffers one message at a time. A small message
// needs no claim. If slow consumers exhaust the memory for responses, other watchers therefore still
// receive their changes, only in smaller messages.
const (
	smallMessage = 2 << 10
	largeMessage = 32 << 10
)

// watcher produces the messages for one watch.
type watcher struct {
	session  *session
	prefix   string
	cursor   changefeed.Watcher
	consumer *watchers.Consumer
	// expansion is the memory that a message needs until it has been sent, as a multiple of its size.
	expansion int
}

// newWatcher returns a watcher for prefix that starts at from, or an error if this node cannot
// serve the watch. The caller must close its consumer.
func (s *session) newWatcher(prefix string, from watch.ResumeToken) (*watcher, error) {
	v := s.server
	if len(prefix) > wire.MaxWatchPrefix {
		return nil, command.Errorf(command.CodeBadInput, "a watch prefix must not exceed %d bytes", wire.MaxWatchPrefix)
	}
	w := &watcher{session: s, prefix: prefix, consumer: v.cfg.Watchers.Open(s.account), expansion: 1}
	if err := w.begin(from); err != nil {
		w.consumer.Close()
		return nil, err
	}
	return w, nil
}

// begin positions the cursor and subscribes the watcher.
func (w *watcher) begin(from watch.ResumeToken) error {
	v := w.session.server
	reads := v.backend.Reads()
	w.cursor = *changefeed.NewWatcher(w.prefix, from, reads.Freshness().Cluster)
	// Confirm the master before reading its progress into f. f.Last then covers every instance that was
	// chosen before the request.
	master := false
	if w.cursor.SentThrough() > reads.Freshness().Last && v.serving() {
		view, _ := w.session.consistentView()
		master = view != nil
		releaseView(view)
	}
	f := reads.Freshness()
	switch err, reported := w.check(), w.cursor.SentThrough(); {
	case err != nil:
		return err
	case master && reported > f.Last:
		return command.Errorf(command.CodeBadInput, "the resume token refers to instance %d, which the cluster has not reached: restart the watch without a token", reported)
	case reported > f.Applied:
		return command.Errorf(command.CodeInconsistentRead, "this node is at instance %d, which is behind the resume token: try another node", f.Applied)
	case !w.consumer.WatchPrefix(w.prefix):
		return command.Errorf(command.CodeMaxConnections, "this node has reached its limit of %d watchers: try another node", v.cfg.Limits.Watchers)
	}
	return nil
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
	case w.consumer.InDoubt():
		return &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgInDoubt}
	case v.backend.Clock() >= f.Until:
		return &command.Error{Code: command.CodeInconsistentRead, Message: "this node has lost contact with the master or lags behind it: try another node"}
	case policy.Open() && v.backend.PolicyPending():
		return &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}
	}
	if err := w.session.checkToken(); err != nil {
		return err
	}
	return policy.Require(w.session.user, command.Grant{Role: command.RoleRead, Prefix: w.prefix})
}

// sender sends a message. claim pays for its memory, and is nil if the message is small.
type sender func(message []byte, claim *guard.Claim) error

// run passes watch messages to send until send fails or the watch must end, and returns the reason.
// The first message is sent immediately, and later messages at least twice per lease period.
func (w *watcher) run(send sender) error {
	v := w.session.server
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
		w.consumer.Idle()
		timer.Reset(min(time.Until(tokenDue), f.Until.Sub(v.backend.Clock())))
		select {
		case <-w.consumer.Woken():
		case <-timer.C:
		case <-w.session.closed:
			return errConnectionClosed
		}
	}
}

// step builds the next message and sends it. If there are no changes, it sends a message only if
// tokenDue is set, to deliver the current resume token. more reports whether further changes are
// ready.
func (w *watcher) step(send sender, tokenDue bool) (sent, more bool, err error) {
	progress := w.consumer.PollPrefix()
	w.consumer.Busy(progress.QuietThrough)
	var r watchRead
	claim, refused := w.session.account.Read(w.session.ctx, int64(2*smallMessage*w.expansion), func(m *guard.Meter) {
		r = watchRead{watcher: w, meter: m, cursor: w.cursor}
		err = r.next(progress)
	})
	defer func() { claim.Release() }()
	if err := cmp.Or(w.check(), w.readError(cmp.Or(refused, err))); err != nil {
		return false, false, err
	}
	w.cursor = r.cursor
	message := r.message
	if len(message) == 0 && tokenDue {
		message = w.cursor.AppendResumeToken(nil)
	}
	if len(message) <= smallMessage {
		claim.Release()
		claim = nil
	}
	sent = len(message) > 0 || tokenDue
	if sent {
		err = send(message, claim)
	}
	w.consumer.Sent(w.cursor.SentThrough())
	return sent, r.more, err
}

// readError converts a failure to read the watched entries into the error that ends the watch. It
// returns nil if there was no failure.
func (w *watcher) readError(err error) error {
	switch {
	case err == nil || codeOf(err) != command.CodeOK:
		return err
	case w.session.ctx.Err() != nil:
		return errConnectionClosed
	case errors.Is(err, admission.ErrTooLarge) || errors.Is(err, admission.ErrRestricted):
		return &command.Error{Code: command.CodeMaxConnections, Message: fmt.Sprint("this node cannot send the next changes: ", err)}
	default:
		return &command.Error{Code: command.CodeUnknownFailure, Message: fmt.Sprint("this node cannot read its store: ", err)}
	}
}

// watchRead is one attempt to build a message. It works on a copy of the cursor, so that the attempt
// can be repeated. It implements changefeed.Store.
type watchRead struct {
	watcher *watcher
	meter   *guard.Meter
	cursor  changefeed.Watcher
	// held is the message size for which the meter holds memory, and used is the size so far.
	held, used int

	message []byte
	more    bool
}

func (r *watchRead) next(progress changefeed.Progress) (err error) {
	expansion := r.watcher.expansion
	maxBytes := smallMessage
	if !r.watcher.session.server.cfg.Limits.Rare.Takes(rare.WatchMemory) && r.meter.TryHold(int64(largeMessage*expansion)) {
		maxBytes = largeMessage
		r.held = largeMessage
	}
	r.cursor.Charge = r.Reserve
	r.message, r.more, err = r.cursor.Next(r, progress, maxBytes)
	r.cursor.Charge = nil
	r.meter.Hold(int64(min(len(r.message)-r.held, 0) * expansion))
	return err
}

// ChangeFeed implements changefeed.Store.
func (r *watchRead) ChangeFeed() *changefeed.Feed {
	return r.watcher.session.server.backend.ChangeFeed()
}

// View implements changefeed.Store.
func (r *watchRead) View() (changefeed.View, error) {
	switch view, _, refusal := r.watcher.session.localView(); {
	case view != nil:
		return view, nil
	case refusal != nil:
		return nil, refusal
	default:
		return nil, &command.Error{Code: command.CodeGoingDown, Message: host.ErrStopped.Error()}
	}
}

// Reserve implements changefeed.Store. It also charges the changes that the cursor examines.
func (r *watchRead) Reserve(bytes int) bool {
	if bytes == kvstore.ReserveLongScan {
		return r.meter.Work(kvstore.LongScanEntries * admission.EntryWork)
	}
	r.used += bytes
	if r.used > r.held {
		r.meter.Hold(int64((r.used - r.held) * r.watcher.expansion))
		r.held = r.used
	}
	return r.meter.Work(int64(bytes) + admission.EntryWork) // also fails if Hold has failed
}
