package etcd

import (
	"cmp"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

const (
	// watchRoundBytes is the memory for events that a stream fills before it sends its responses. The stream may
	// exceed it to reach the end of a revision.
	watchRoundBytes = 512 << 10
	// roundWork is the work after which a round reads no further watcher. It keeps an ordinary round
	// from becoming a long scan, which would have to take turns with large lists.
	roundWork = admission.ShortScanWork / 2
	// watcherWork is the work to wake, poll and authorize a watcher. The search for a shared read adds
	// the length of its span.
	watcherWork = 4 * admission.EntryWork
	// watchResponseBytes is the memory for a watch response without its events. encodedEventBytes is
	// the memory that an encoded event needs in addition to its length.
	watchResponseBytes = 256
	encodedEventBytes  = 192
	// maxBatchBytes limits the memory for the events of one response, so that it fits in gRPC's default limit on the size
	// of a message. A revision that needs more is sent alone, as etcd would send it.
	maxBatchBytes = 4<<20 - watchResponseBytes
	// grantTime is how long granted memory is kept for a stream that is still sending earlier
	// responses. Such memory belongs to no transfer, so the Gate could not take it back.
	grantTime = time.Second
)

// waitQueue is a FIFO queue of a stream's watchers whose next response needs memory from the same part
// of the budget. While it is not empty, a goroutine waits for the memory of the first.
type waitQueue struct {
	waiting   []*watcher
	acquiring bool
}

// memoryGrant is the outcome of the wait for a watcher's memory.
type memoryGrant struct {
	queue   *waitQueue
	watcher *watcher
	claim   *guard.Claim // may be empty
	err     error
}

// park makes a watcher wait for the memory that it needs.
func (ws *watchStream) park(w *watcher) {
	q := &ws.waitQueues[2]
	switch {
	case w.needs <= admission.SmallBytes:
		q = &ws.waitQueues[0]
	case w.needs <= admission.MediumBytes:
		q = &ws.waitQueues[1]
	}
	w.enqueue(&q.waiting)
	ws.acquire(q)
}

func (w *watcher) enqueue(queue *[]*watcher) {
	w.queue = queue
	*queue = append(*queue, w)
}

// acquire starts the wait for the memory of a queue's first watcher, unless one is in progress.
func (ws *watchStream) acquire(q *waitQueue) {
	if q.acquiring || len(q.waiting) == 0 {
		return
	}
	q.acquiring = true
	g := memoryGrant{queue: q, watcher: q.waiting[0], claim: ws.caller.account.NewClaim(admission.Responses)}
	size := g.watcher.needs
	ws.server.wg.Go(func() {
		g.err = g.claim.Acquire(ws.ctx, size)
		for expired := time.After(grantTime); ; {
			select {
			case ws.grants <- g:
				return
			case <-expired:
				g.claim.Release()
			case <-ws.ctx.Done():
				g.claim.Release()
				return
			}
		}
	})
}

func (ws *watchStream) waitsForMemory() bool {
	return ws.waitQueues[0].acquiring || ws.waitQueues[1].acquiring || ws.waitQueues[2].acquiring
}

// serveGrant runs a round for the watchers of a queue whose wait for memory has ended.
func (ws *watchStream) serveGrant(g memoryGrant) (err error) {
	switch w := g.watcher; {
	case g.err == nil:
		err = ws.runRound(&round{queue: &g.queue.waiting, claim: g.claim, held: g.claim.Size()})
	case ws.ctx.Err() != nil:
		return ws.ctx.Err()
	case ws.watchers[w.id] == w:
		response := ws.cancel(w, ws.server.localHeader(ws.ctx).Revision)
		response.CancelReason = reasonDenied
		if errors.Is(g.err, admission.ErrTooLarge) {
			response.CancelReason = reasonTooLarge
		}
		err = ws.send([]*pb.WatchResponse{response}, nil)
	}
	g.queue.acquiring = false
	ws.acquire(g.queue)
	ws.consumer.Wake() // a progress notification may have waited for this queue
	return err
}

// serveReady runs a round for the watchers that have been woken.
func (ws *watchStream) serveReady() error {
	r := &round{queue: &ws.ready}
	backlog := len(ws.ready) > 0
	if !backlog {
		ws.progressWanted = ws.progressWanted && len(ws.watchers) > 0
		r.everyone = ws.progressWanted && !ws.waitsForMemory()
		backlog = ws.poll(r.everyone)
	}
	var err error
	if len(ws.ready) > 0 || len(ws.watchers) > 0 && ws.policy != ws.server.node.Policy() {
		ws.consumer.Busy(ws.server.node.Reads().Applied())
		err = ws.runRound(r)
	} else {
		err = ws.check()
	}
	switch {
	case backlog || len(ws.ready) > 0:
		ws.consumer.Wake()
	case !r.more && !ws.waitsForMemory():
		ws.consumer.Idle()
	}
	return err
}

// poll fills ws.ready with scheduled watchers, or with all watchers if everyone is set. It reports
// whether further watchers are scheduled.
func (ws *watchStream) poll(everyone bool) (more bool) {
	if everyone {
		ws.scheduleAll()
	}
	// A watcher that is woken again joins the end of the queue. Stopping at the number of watchers
	// therefore returns each of them once.
	for {
		polled, more := ws.consumer.PollSpans(max(len(ws.watchers)-len(ws.ready), 1))
		for _, p := range polled {
			if w := p.Owner.(*watcher); w.queue == nil {
				w.enqueue(&ws.ready)
			}
		}
		if !everyone || !more || len(ws.ready) == len(ws.watchers) {
			return more
		}
	}
}

// round reads the next responses of the first watchers in a queue from one view. An attempt changes
// neither the stream nor its watchers, so that it can be repeated.
type round struct {
	queue *[]*watcher
	// everyone is true if the queue holds all watchers of the stream, in order to bring them to the
	// same revision.
	everyone bool
	claim    *guard.Claim // nil until the responses exceed transport.FreeBytes
	held     int64        // size of claim
	more     bool         // whether a watcher that was read has further events

	// These fields are the outcome of the last attempt.
	policy *auth.Policy
	reads  []watchRead // of the first watchers in the queue
	used   int64       // memory for the responses
}

// watchRead is the outcome of reading one watcher.
type watchRead struct {
	cursor mvcc.Watcher
	batch  mvcc.Batch // its events are shared with other watchers, and must not be modified
	denied bool
}

// yieldsResponse reports whether the read of w is sent to the client. A progress notification stays due
// while the watcher is ahead of this node.
func (read watchRead) yieldsResponse(w *watcher) bool {
	batch := read.batch
	return read.denied || batch.Compacted != 0 || len(batch.Events) > 0 || w.progressDue && batch.Progress != 0
}

// runRound reads and sends the responses of a round, and releases its claim.
func (ws *watchStream) runRound(r *round) (err error) {
	_, refused := ws.caller.account.Read(ws.ctx, 0, func(m *guard.Meter) { err = ws.attempt(r, m) })
	if err := cmp.Or(refused, err, ws.check()); err != nil {
		r.claim.Release()
		return err
	}
	if r.used <= transport.FreeBytes {
		r.claim.Release()
		r.claim = nil
	} else if r.held > r.used {
		r.claim.Resize(r.used)
	}
	return ws.send(ws.commit(r), r.claim)
}

// attempt reads watchers until the round is full or runs out of memory. Permissions and events are
// read from the same view, so the user never receives an event that occurred after access was
// revoked.
func (ws *watchStream) attempt(r *round, m *guard.Meter) error {
	r.reads = nil
	r.used = 0
	view, err := ws.server.localView(ws.ctx)
	if err != nil {
		return err
	}
	defer view.Release()
	space := view.AdmittedMVCC(m.Expect)
	if space == nil {
		return errFeatureOff
	}
	r.policy = view.Policy()
	roundBytes := int64(ws.server.limit(rare.WatchRound, watchRoundBytes))
	var work int64
	charge := func(n int64) bool {
		work += n
		return m.Work(n)
	}
	fits := func(events int64) bool { return ws.reserve(r, r.used+watchResponseBytes+events) }
	for _, w := range *r.queue {
		if r.used >= roundBytes || work >= int64(ws.server.limit(rare.WatchRound, roundWork)) && !r.everyone || !fits(0) {
			break
		}
		if !charge(watcherWork + int64(len(w.Span.Key)+len(w.Span.End))) {
			return nil // the attempt is discarded
		}
		read := watchRead{cursor: w.Watcher}
		switch {
		case !ws.mayRead(view, w):
			read.denied = true
			var counters mvcc.Counters
			counters, err = mvcc.ReadCounters(space)
			read.batch.Revision = counters.Revision
		case w.needs > 0 && !fits(w.needs-watchResponseBytes):
			read.batch.Needs = w.needs - watchResponseBytes
		default:
			limit := max(maxBatchBytes, w.needs-watchResponseBytes)
			budget := mvcc.Budget{Work: charge, Fits: func(events int64) bool { return events <= limit && fits(events) }}
			read.batch, err = ws.server.watchReads.Next(&read.cursor, view, space, int(roundBytes-r.used), budget)
		}
		if err != nil {
			return err
		}
		r.reads = append(r.reads, read)
		if read.batch.Needs > 0 {
			break
		}
		// Only a response may fill the round. A progress request starts new rounds until one of them has
		// read every watcher, so it would never end if watchers without a response could fill each round.
		if read.yieldsResponse(w) {
			r.used += watchResponseBytes + read.batch.Bytes
		}
	}
	return nil
}

// reserve reports whether the round may use the given amount of memory. It does not wait.
func (ws *watchStream) reserve(r *round, bytes int64) bool {
	if bytes <= max(r.held, transport.FreeBytes) {
		return true
	}
	if r.claim == nil {
		r.claim = ws.caller.account.NewClaim(admission.Responses)
	}
	for _, size := range [...]int64{bytes + min(r.held, int64(ws.server.limit(rare.WatchRound, watchRoundBytes))), bytes} {
		if !ws.server.cfg.Limits.Rare.Takes(rare.WatchMemory) && r.claim.Resize(size) {
			r.held = size
			return true
		}
	}
	return false
}

// commit applies the last attempt of a round to the stream, and returns the responses.
func (ws *watchStream) commit(r *round) (responses []*pb.WatchResponse) {
	var revision int64
	for _, read := range r.reads {
		w := (*r.queue)[0]
		w.Watcher = read.cursor
		if read.batch.Needs > 0 {
			w.needs = watchResponseBytes + read.batch.Needs
			// If earlier responses have used memory, the watcher is tried again in the next round.
			if r.used == 0 {
				r.dequeue()
				ws.park(w)
			}
			r.more = true
			break
		}
		r.dequeue()
		w.needs = 0
		revision = read.batch.Revision
		responses = ws.appendResponses(responses, w, read)
		if read.batch.More {
			r.more = true
			ws.consumer.Schedule(&w.SpanWatcher)
		}
	}
	r.reads = nil
	// Any user can change the policy by replacing its own token. That must not cost a read for every
	// watcher of the other users.
	if !r.policy.SameReads(ws.policy, ws.caller.user) {
		ws.scheduleAll()
	}
	ws.policy = r.policy
	if r.everyone && len(*r.queue) == 0 && !r.more {
		return ws.appendProgress(responses, revision)
	}
	return responses
}

func (r *round) dequeue() {
	queue := *r.queue
	queue[0].queue = nil
	queue[0] = nil
	*r.queue = queue[1:]
	if len(queue) == 1 {
		*r.queue = nil
	}
}

func (ws *watchStream) appendResponses(responses []*pb.WatchResponse, w *watcher, read watchRead) []*pb.WatchResponse {
	batch := read.batch
	switch {
	case read.denied:
		response := ws.cancel(w, batch.Revision)
		response.CancelReason = reasonDenied
		return append(responses, response)
	case batch.Compacted != 0:
		response := ws.cancel(w, 0) // etcd's header has no revision here
		response.CompactRevision = batch.Compacted
		return append(responses, response)
	case !read.yieldsResponse(w):
		return responses
	}
	w.sentEvents = len(batch.Events) > 0
	w.progressDue = false
	response := &pb.WatchResponse{Header: ws.server.header(batch.Progress), WatchId: w.id, Events: each(batch.Events, eventOf)}
	w.dropCompacted(response.Events)
	if w.fragment {
		return append(responses, fragments(response, ws.server.limit(rare.FragmentBytes, fragmentBytes))...)
	}
	return append(responses, response)
}
