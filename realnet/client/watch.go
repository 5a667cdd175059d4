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
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// What a watch delivers; package watch describes the fields.
type (
	// Place says how far a watch has come. The zero Place asks for the content first.
	Place = watch.ResumeToken
	// Batch is the changes of one instance, a piece of the content, or just a place.
	Batch = watch.Batch
	// Change is one effect of an update.
	Change = watch.Change
	// Copy holds what a prefix holds, if it is given every Batch.
	Copy = watch.Copy
)

// The kinds of a Change.
const (
	ChangeSet          = watch.Set
	ChangeDelete       = watch.Delete
	ChangeDeletePrefix = watch.DeletePrefix
)

// ParseResumeToken reads what Place.String has written.
func ParsePlace(text string) (Place, error) { return watch.ParseResumeToken(text) }

// WatchOption changes what Watch does.
type WatchOption func(*watching)

// OnOutage has report called each time that all nodes were asked and none has served the watch. The watch
// goes on trying. report runs on the goroutine that ranges over the watch.
func OnOutage(report func(error)) WatchOption { return func(w *watching) { w.onOutage = report } }

// Watch follows the keys that begin with prefix. From the zero Place it delivers what the prefix holds, and
// then every change: in order, none missing, none twice, an instance at a time. From the Place of an earlier
// Batch it goes on there, or delivers the content anew (Batch.Reset) if the node no longer has the changes.
// A Batch comes at least once per lease period, also if nothing changes.
//
// Any node with data serves a watch, on a connection of its own; it may lag behind the master for a moment.
// When the node fails, the watch goes on at another, and while none serves it waits. An error is the last
// thing that it yields: the context's, ErrClosed, ErrDenied, ErrTLS, or ErrRefused for a place that the
// cluster has never been at, a prefix of more than 4 KiB, or servers that have no watches.
func (c *Client) Watch(ctx context.Context, prefix string, from Place, opts ...WatchOption) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(c.ctx, cancel)()
		w := &watching{client: c, prefix: prefix, receiver: watch.NewReceiver(from), yield: yield, onOutage: func(error) {}}
		for _, opt := range opts {
			opt(w)
		}
		if err := w.run(ctx); err != errLoopLeft {
			yield(Batch{}, err)
		}
	}
}

var (
	errLoopLeft  = errors.New("the caller has left its loop")
	errNoWatches = errors.New("the servers are of a version without watches: upgrade them")
)

// maxPatienceDoublings bounds how often the wait for a node's first answer doubles. When thousands of
// watchers come at once, a node would otherwise serve only those that have given up.
const maxPatienceDoublings = 2

// watching is one watch under way.
type watching struct {
	client   *Client
	prefix   string
	receiver *watch.Receiver
	yield    func(Batch, error) bool
	onOutage func(error)

	last     *node      // that has served it; nil: none yet
	attempts attemptLog // since then
	rounds   int        // that have failed since then
}

// run asks the nodes in rounds until the watch must end, and returns why.
func (w *watching) run(ctx context.Context) error {
	w.attempts = attemptLog{op: wire.OpWatch, key: w.prefix}
	for n := 0; w.client.backOff(ctx, n) == nil; n++ {
		began := time.Now()
		served, err := w.round(ctx)
		switch {
		case err != nil:
			return err
		case served && time.Since(began) > maxBackoff: // a node that ends each watch at once is not asked in a tight loop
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

// round asks one node after another until one has served the watch for a while. An error ends the watch.
func (w *watching) round(ctx context.Context) (served bool, err error) {
	for _, n := range w.nodes() {
		w.attempts.attempts++
		served, err := w.follow(ctx, n)
		if err == errLoopLeft {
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
	return false, w.verdict()
}

// nodes returns the nodes to ask. The node that has just failed comes last.
func (w *watching) nodes() []*node {
	nodes := w.client.directory.readers()
	if i := slices.Index(nodes, w.last); i >= 0 {
		return append(slices.Delete(nodes, i, i+1), w.last)
	}
	return nodes
}

// verdict returns the error that ends a watch that no node has served in a round; nil if waiting may help.
// One node's denial doesn't count earlier: that node may not have applied the grant yet.
func (w *watching) verdict() error {
	s := &w.attempts
	old, answered := 0, 0
	for _, f := range s.failures {
		switch e, ok := errors.AsType[*command.Error](f.Err); {
		case !ok:
			continue
		case e.Code == command.CodeDenied || e.Code == command.CodeBadInput:
			return s.refused(f.Endpoint, e)
		case e.Code == command.CodeNotFound: // the command
			old++
		}
		answered++
	}
	switch {
	case old > 0 && old == answered && w.last == nil:
		return s.fail(ErrRefused, errNoWatches)
	case lockedOut(s.failures):
		return s.failTLS()
	default:
		return nil
	}
}

// follow runs the watch on one node until it ends there, and returns why.
func (w *watching) follow(ctx context.Context, n *node) (served bool, err error) {
	nc, _, err := n.dial(ctx)
	if err != nil {
		return false, err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	cfg := &w.client.cfg
	in := &patientReader{nc, cfg.StallTimeout << min(w.rounds, maxPatienceDoublings)}
	_ = nc.SetWriteDeadline(time.Now().Add(cfg.StallTimeout)) // an error shows at the read, like that of the write
	_, _ = nc.Write(wire.AppendWatch(wire.AppendPrologue(nil, cfg.Cluster), w.prefix, w.receiver.Resume().String()))
	for r := bufio.NewReader(in); ; served = true {
		reply, err := wire.ReadReply(r, wire.OpWatch)
		if err != nil || reply.Err != nil {
			return served, w.explain(reply.Err, err, served)
		}
		if !served {
			w.last = n
			w.attempts = attemptLog{op: wire.OpWatch, key: w.prefix}
			w.rounds = 0
			w.client.directory.startPolling(n)
		}
		in.patience = time.Duration(reply.Count)*time.Millisecond + cfg.DialTimeout
		if err := w.deliver(ctx, reply.Bytes); err != nil {
			return true, err
		}
	}
}

// deliver yields the batches that a message completes.
func (w *watching) deliver(ctx context.Context, message []byte) error {
	batches, err := w.receiver.Receive(message)
	for _, b := range batches {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !w.yield(b, nil) {
			return errLoopLeft
		}
	}
	return err
}

// explain says why a node has ended the watch, given its failure or the connection's error.
func (w *watching) explain(failure *command.Error, err error, served bool) error {
	switch mistake := TLSMistake(failure, err); {
	case mistake != nil && !served:
		return mistake
	case failure != nil:
		if failure.Message == wire.MsgInDoubt {
			w.receiver.Distrust()
		}
		return failure
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errSilent
	case err == io.EOF && served:
		return errClosedByNode
	case err == io.EOF:
		return errClosedUnanswered
	default:
		return fmt.Errorf("reading an answer: %w", err)
	}
}

// patientReader bounds each wait for a node's next bytes. The time that the caller takes for a batch
// doesn't count.
type patientReader struct {
	nc       net.Conn
	patience time.Duration
}

// Read implements io.Reader.
func (r *patientReader) Read(p []byte) (int, error) {
	_ = r.nc.SetReadDeadline(time.Now().Add(r.patience)) // an error shows at the read
	return r.nc.Read(p)
}
