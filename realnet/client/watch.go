package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// ResumeToken identifies a position in the stream of changes. Pass the token of a [Batch] to
// [Client.Watch] to resume after that batch, on any node of the cluster. A token is valid only for the
// prefix for which it was issued. The zero value starts a watch with the current contents of
// the prefix. It has these fields and methods:
//
//	Cluster  [16]byte // unique ID of the cluster
//	Instance uint64   // all changes up to and including this log index have been delivered
//	Partial  bool     // the contents of the prefix have not been delivered completely
//
//	String() string                  // the text form, which ParseResumeToken reads
//	MarshalText() ([]byte, error)    // the same text, for package encoding/json and others
//	UnmarshalText(text []byte) error
type ResumeToken = watch.ResumeToken

// Batch is the unit of delivery of a watch. It holds the changes made by one instance (log
// entry), a part of the initial contents, or only a new ResumeToken. It has these fields:
//
//	ResumeToken ResumeToken // position from which a new watch continues after this batch
//	Reset       bool        // the contents are sent from the start, so discard all earlier state
//	Content     bool        // Changes lists existing entries in key order, rather than changes
//	Changes     []Change    // in the order in which they took effect
type Batch = watch.Batch

// Change describes a key that was set or deleted, or a prefix that was deleted. It has these fields:
//
//	Kind  watch.Kind // ChangeSet, ChangeDelete or ChangeDeletePrefix
//	Key   string     // the key, or the deleted prefix
//	Value []byte     // the new value for ChangeSet, and otherwise nil
type Change = watch.Change

// The possible kinds of a [Change].
const (
	ChangeSet          = watch.Set
	ChangeDelete       = watch.Delete
	ChangeDeletePrefix = watch.DeletePrefix
)

// ParseResumeToken parses a token in the format produced by the String method of [ResumeToken]. The
// empty string yields the zero token.
func ParseResumeToken(text string) (ResumeToken, error) { return watch.ParseResumeToken(text) }

// WatchOption configures a call to [Client.Watch].
type WatchOption func(*watchState)

// OnOutage returns a [WatchOption] that calls report each time the watch has tried all nodes
// without finding one that serves it. The watch keeps retrying afterwards. report runs on the
// goroutine that iterates over the watch.
func OnOutage(report func(error)) WatchOption { return func(w *watchState) { w.onOutage = report } }

// Watch returns an iterator over the changes to the keys that start with prefix.
//
// If from is the zero [ResumeToken], the watch first delivers the current contents of the prefix.
// It then delivers every change exactly once and in order, with one [Batch] per instance (log
// entry). If from is the token of an earlier Batch, the watch resumes after that batch. If the node
// no longer has the required changes, or reports that its state may have diverged, the watch
// delivers the full contents again, starting with a Batch that has Reset set. While a node is
// serving the watch, a Batch is delivered at least once per lease period, even if nothing has
// changed.
//
// Each watch uses its own connection to any node that is not a witness, so it may briefly lag
// behind the master. If that node fails, the watch resumes on another one. If no node is available,
// the watch keeps retrying.
//
// The iteration ends after the first error, which matches the context's error, [ErrClosed],
// [ErrDenied], [ErrTLS], [ErrWrongCluster], [ErrNoClusterID] or [ErrRefused] when tested with
// [errors.Is]. ErrRefused means that the token is ahead of the cluster's log, that the prefix is
// longer than 4 KiB, or that the servers do not support watches.
func (c *Client) Watch(ctx context.Context, prefix string, from ResumeToken, opts ...WatchOption) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(c.ctx, cancel)()
		w := &watchState{client: c, prefix: prefix, receiver: watch.NewReceiver(from), yield: yield, onOutage: func(error) {}}
		for _, opt := range opts {
			opt(w)
		}
		if c.cfg.TraceWatch != nil {
			w.trace(c.cfg.TraceWatch(ctx, prefix, from))
		}
		if err := w.run(ctx); err != errIterationStopped {
			w.yield(Batch{}, err)
		}
	}
}

var (
	errIterationStopped = errors.New("the caller stopped iterating")
	errNoWatches        = errors.New("the servers run a version that does not support watches: upgrade them")
)

// maxWatchTimeoutDoublings limits how often the timeout for starting a watch is doubled. The
// timeout doubles each time all nodes have been tried without success. Otherwise a node that
// receives thousands of watches at once would spend its time on requests that have already timed
// out.
const maxWatchTimeoutDoublings = 2

// watchState holds the state of one running watch.
type watchState struct {
	client   *Client
	prefix   string
	receiver *watch.Receiver
	yield    func(Batch, error) bool
	onOutage func(error)

	last       *node      // the node that most recently served the watch, or nil
	attempts   attemptLog // attempts since the watch was last served
	rounds     int        // unsuccessful passes over all nodes since the watch was last served
	rejections int        // passes whose token was rejected since the watch was last served
	token      string     // the token of the most recent connection
}

// trace passes everything that the watch yields to the functions from Config.TraceWatch.
func (w *watchState) trace(received func(Batch), done func(error)) {
	yield := w.yield
	w.yield = func(b Batch, err error) bool {
		if err == nil {
			received(b)
		}
		more := yield(b, err)
		if err != nil || !more {
			done(err)
		}
		return more
	}
}

// run serves the watch, reconnecting with backoff whenever a node fails. It returns the error that
// ends the watch.
func (w *watchState) run(ctx context.Context) error {
	w.attempts = attemptLog{op: wire.OpWatch, key: w.prefix}
	for n := 0; w.client.backOff(ctx, n) == nil; n++ {
		began := time.Now()
		served, err := w.round(ctx)
		switch {
		case err != nil:
			return err
		case served && time.Since(began) > maxBackoff:
			// Reset the backoff only after a long-lived connection, to avoid a tight loop against a
			// node that ends each watch immediately.
			n = 0
		case !served && ctx.Err() == nil:
			w.rounds++
			w.onOutage(w.attempts.fail(ErrUnavailable, nil))
		}
	}
	if w.client.ctx.Err() == nil && len(w.attempts.failures) == 0 {
		return ctx.Err()
	}
	return w.client.failCall(&w.attempts, ErrUnavailable, ctx.Err())
}

// round tries each node in turn until one accepts the watch, and then runs the watch on that node
// until it fails. served reports whether any node accepted the watch. A non-nil error ends the
// watch.
func (w *watchState) round(ctx context.Context) (served bool, err error) {
	endpoints := &w.client.endpoints
	if !endpoints.ready.Load() {
		if err := endpoints.ask(ctx, &w.attempts); err != nil || !endpoints.ready.Load() {
			return false, err
		}
		w.attempts.failures = nil
	}
	for _, n := range w.nodes() {
		w.attempts.attempts++
		served, err := w.follow(ctx, n)
		if err == errIterationStopped {
			return served, err
		}
		if ctx.Err() != nil {
			return served, nil
		}
		w.attempts.recordFailure(n.name, err)
		if served {
			return true, nil
		}
	}
	endpoints.refresh()
	if w.retriesLogin(ctx) {
		return false, nil
	}
	return false, w.fatalError()
}

// retriesLogin reports whether a node has rejected the token of the last pass, and a later pass may have another one.
func (w *watchState) retriesLogin(ctx context.Context) bool {
	for _, f := range w.attempts.failures {
		response, _ := errors.AsType[*command.Error](f.Err)
		if err := w.client.replaceToken(ctx, response, w.token, &w.rejections); err != nil {
			w.attempts.failures = []Failure{{f.Endpoint, err}} // the denials must not end a later pass
			return true
		}
	}
	return false
}

// nodes returns the nodes to try, with the node that most recently served the watch moved to the
// end.
func (w *watchState) nodes() []*node {
	nodes := w.client.directory.readers()
	if i := slices.Index(nodes, w.last); i >= 0 {
		return append(slices.Delete(nodes, i, i+1), w.last)
	}
	return nodes
}

// fatalError decides whether to give up after all nodes have been tried and none served the watch.
// It returns the error that ends the watch, or nil if a retry may succeed. A permission error is
// fatal only at this point, because a single node may not have applied a recent grant yet.
func (w *watchState) fatalError() error {
	s := &w.attempts
	var unsupported, responded int
	for _, f := range s.failures {
		switch e, ok := errors.AsType[*command.Error](f.Err); {
		case !ok:
			continue
		case e.Code == command.CodeDenied || e.Code == command.CodeBadInput:
			return s.refused(f.Endpoint, e)
		case e.Code == command.CodeNotFound: // the node does not support the WATCH command
			unsupported++
		}
		responded++
	}
	if unsupported > 0 && unsupported == responded && w.last == nil {
		return s.fail(ErrRefused, errNoWatches)
	}
	return s.misconfigured(s.failures)
}

// follow runs the watch on node n until it fails, and returns the reason. served reports whether
// the node sent at least one successful response.
func (w *watchState) follow(ctx context.Context, n *node) (served bool, err error) {
	l, err := n.open(ctx, anyNode)
	if err != nil {
		return false, err
	}
	w.token = l.token
	nc := l.nc
	defer nc.Close()
	if err := n.admit(l.members); err != nil {
		return false, err
	}
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	cfg := &w.client.cfg
	in := newTimeoutReader(n, nc, cfg.StallTimeout<<min(w.rounds, maxWatchTimeoutDoublings))
	// Errors from setting the deadline and from the write are ignored, because they also make the
	// read below fail.
	_ = nc.SetWriteDeadline(time.Now().Add(cfg.StallTimeout))
	_, _ = nc.Write(wire.AppendWatch(l.prologue, w.prefix, w.receiver.Resume().String()))
	for r := bufio.NewReader(in); ; served = true {
		reply, err := wire.ReadReply(r, wire.OpWatch)
		if err != nil || reply.Err != nil {
			return served, w.explain(reply.Err, err, served)
		}
		if !served {
			w.last = n
			w.attempts = attemptLog{op: wire.OpWatch, key: w.prefix}
			w.rounds = 0
			w.rejections = 0
			w.client.directory.startPolling(n)
		}
		// The node sends a message at least twice per lease period.
		leasePeriod := time.Duration(reply.Count) * time.Millisecond
		in.probeDelay = leasePeriod/2 + cfg.ProbeDelay
		in.timeout = leasePeriod + cfg.DialTimeout
		if err := w.deliver(ctx, reply.Bytes); err != nil {
			return true, err
		}
	}
}

// deliver decodes one message from the node and yields the batches that are now complete.
func (w *watchState) deliver(ctx context.Context, message []byte) error {
	batches, err := w.receiver.Receive(message)
	for _, b := range batches {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !w.yield(b, nil) {
			return errIterationStopped
		}
	}
	return err
}

// explain returns the error that describes why a watch ended on a node, given the node's error
// response or the connection's read error. If the node reports that its state may have diverged,
// explain also invalidates the resume token, so that the contents are fetched again.
func (w *watchState) explain(failure *command.Error, err error, served bool) error {
	switch mistake := TLSMistake(failure, err); {
	case mistake != nil && !served:
		return mistake
	case failure != nil:
		if failure.Message == wire.MsgInDoubt {
			w.receiver.Invalidate()
		}
		return failure
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errNoResponse
	case err == io.EOF && served:
		return errClosedByNode
	case err == io.EOF:
		return errClosedBeforeResponse
	default:
		return fmt.Errorf("reading response: %w", err)
	}
}

// timeoutReader applies a timeout and a watchdog to each Read on a connection. The time that the
// caller spends processing a batch therefore does not count as silence.
type timeoutReader struct {
	nc         net.Conn
	timeout    time.Duration
	probeDelay time.Duration
	watchdog   *watchdog
	abandoned  atomic.Bool // the watchdog has closed nc
}

func newTimeoutReader(n *node, nc net.Conn, timeout time.Duration) *timeoutReader {
	r := &timeoutReader{nc: nc, timeout: timeout, probeDelay: n.client.cfg.ProbeDelay}
	r.watchdog = n.newWatchdog(anyNode, func() {
		r.abandoned.Store(true)
		_ = nc.Close()
	})
	return r
}

// Read implements io.Reader.
func (r *timeoutReader) Read(p []byte) (int, error) {
	_ = r.nc.SetReadDeadline(time.Now().Add(r.timeout)) // any error is reported by Read
	r.watchdog.arm(r.probeDelay)
	n, err := r.nc.Read(p)
	r.watchdog.disarm()
	if n > 0 {
		r.watchdog.node.clearSuspicion()
	}
	if err != nil && r.abandoned.Load() {
		return n, errAbandoned
	}
	return n, err
}
