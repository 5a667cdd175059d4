package cluster

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Client is a simulated client. It has one operation in flight at a time, unless the run enables
// pipelining (see pipeline.go). It sends requests to the node that it assumes to be master, and
// picks a node at random when a request is rejected.
type Client struct {
	w       *World
	Id      uint8
	n       uint32                    // operations started so far
	tries   uint32                    // requests sent so far, including retries
	master  uint8                     // node assumed to be master
	Current *Request                  // oldest request in flight, or nil
	seen    map[string]command.Option // last value written or read, by key
	highest core.Instance             // highest instance seen in a response
	Done    uint32                    // successful operations
	failed  uint32                    // rejected requests

	// conn is the client's pipelined connection. It and the remaining fields are used only with
	// pipelining.
	conn        *Conn
	scheduled   bool                 // an event to send more requests is scheduled
	reconnectAt int64                // earliest time for opening a new connection
	retry       []workload.Operation // operations to resend before starting new ones
}

// Request is a request from a client or operator to a node, together with its outcome.
type Request struct {
	Client  *Client // nil unless the request belongs to the client workload
	try     uint32
	Op      workload.Operation
	Admin   AdminOp // set instead of Op for an admin request
	Stops   bool    // the admin request shuts the process down
	Resigns bool    // the admin request makes the master give up leadership, and the process keeps running
	Encoded []byte
	Node    uint8
	Sent    int64 // simulated time at which the request was sent
	Taken   int64 // simulated time at which a process accepted the request
	// ProgressAt is the simulated time of the last progress report of an admin request, or 0.
	ProgressAt int64

	ended    bool // the client is no longer waiting for a response
	Outcome  outcome
	Instance core.Instance
	Truth    *Truth // branch of the node that handled the request, or nil
	result   command.Result
	Applied  any // raw result of the update or the admin request
	Reply    command.QueryResult
	Refused  string // error text, if the request was rejected
	// ResultUnreadable is true if the update was executed, but the value that it returns is on a corrupt page.
	ResultUnreadable bool
	// afterVerdict is true if the request arrived at a node that knew of its diverged store.
	afterVerdict bool
	// finalRefusal is true if the request was rejected for a reason that a retry does not remove. Either it exceeds a
	// limit, or some node's binary is too old or lacks a user function.
	finalRefusal bool
	exceedsLimit bool  // the update is longer than Options.ValueLimit
	err          error // error returned for an admin request
	OnResponse   func(*Request)
	// Inspect, if not nil, is called with the view that serves a consistent read.
	Inspect func(*kvstore.View, core.Instance)
	forwarding

	// Conn is the connection that carries a pipelined request, or nil. The remaining fields are
	// used only for pipelined requests.
	Conn           *Conn
	next           *Request // next request in the same batch
	position       uint64   // position in the session's pipeline
	refusalImplied bool     // rejected implicitly, because an earlier request was rejected
}

// outcome is the result of a request from the client's point of view.
type outcome uint8

const (
	Pending outcome = iota
	Success
	NothingHappened // safe to retry: not master, busy, or connection refused
	Unknown         // may have taken effect: connection reset, leadership lost, or timeout
)

// AddClient adds a client to the World. The client stays idle until its Begin method is called.
func (w *World) AddClient() *Client {
	c := &Client{w: w, Id: uint8(len(w.Clients)), seen: map[string]command.Option{}}
	w.Clients = append(w.Clients, c)
	return c
}

// Begin schedules the client's first operation.
func (c *Client) Begin() {
	if c.w.Opts.Pipelines(c.Id) {
		c.sendSoon(choice.Identity{A: c.Id})
		return
	}
	c.schedule()
}

// schedule schedules the client's next operation after a random think time.
func (c *Client) schedule() {
	w := c.w
	if w.Healed || int(c.n) >= w.Opts.Ops {
		return
	}
	c.n++
	d := w.Durations.Think[w.Choose(choice.Identity{A: c.Id, N: c.n}, choice.DecideClientThink, w.Durations.Think.Odds())]
	w.Push(Event{At: w.Now + d, Kind: evClient, Node: c.Id})
}

// issue generates the client's next operation and sends it, unless a request is still in flight.
func (c *Client) issue() {
	w := c.w
	if w.Opts.Pipelines(c.Id) {
		c.pipelined()
		return
	}
	if c.Current != nil {
		return
	}
	c.start(c.draw())
}

// start sends the first request for op and schedules its timeout.
func (c *Client) start(op workload.Operation) {
	w := c.w
	if !w.Opts.MaySubmit() && op.Update != nil && len(command.Calls(op.Update)) > 0 {
		op.Update = command.Nop{} // calls of user functions are never forwarded
	}
	r := &Request{Client: c, Op: op}
	c.Send(r)
	w.Push(Event{At: w.Now + w.ClientTimeout(), Kind: evClientTimeout, Node: c.Id, Req: r})
}

// ClientTimeouts is the number of disk timeouts after which a client abandons a request.
const ClientTimeouts = 4

// ClientTimeout returns the time after which a client abandons a request, in nanoseconds.
func (w *World) ClientTimeout() int64 {
	return ClientTimeouts * int64(max(w.Opts.Lease, w.Opts.ConfiguredDiskTimeout()))
}

// draw generates a random operation for the client.
func (c *Client) draw() workload.Operation {
	return workload.New(&c.w.Opts, c.w.Choose).Draw(c.Id, c.n, c.seen)
}

// Send sends r to the node that the client assumes to be master. A request that any node can serve
// goes to a random node instead. The request may be lost or delayed.
func (c *Client) Send(r *Request) {
	w := c.w
	c.tries++
	c.Current = r
	r.try = c.tries
	r.Node = c.master
	r.Sent = w.Now
	r.AnyNode = r.Op.Consistency == workload.Consistent && w.Opts.ToAnyNode(r.Op.Update != nil, c.n)
	if r.AnyNode || r.Op.Consistency != workload.Consistent {
		r.Node = c.randomNode()
		r.Op.MinInstance = c.highest
	}
	r.Outcome = Pending
	if r.Op.Update != nil && r.Encoded == nil {
		r.Encoded = command.Encode(r.Op.Update)
	}
	id := choice.Identity{A: c.Id, N: r.try}
	if w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Outcomes: 1}) != 0 {
		return
	}
	d := w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())]
	if w.Net.UnreachableUntil[r.Node] > w.Now { // the node is unreachable, so connecting fails
		r.Outcome = NothingHappened
		w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10 + d, Kind: EvResponse, Node: r.Node, Req: r})
		return
	}
	w.Push(Event{At: w.Now + d, Kind: EvRequest, Node: r.Node, Life: w.Nodes[r.Node].Life, N: r.try, Req: r})
}

// timedOut abandons r if it has not completed yet.
func (c *Client) timedOut(r *Request) {
	if r.Conn != nil && !r.ended {
		r.Conn.end(Unknown)
		return
	}
	if c.Current != r || r.ended {
		return
	}
	if r.Outcome != NothingHappened {
		r.Outcome = Unknown
	}
	c.end(r)
}

// handleResponse completes r, or retries it on a random node if it was rejected. c is nil for
// requests that do not belong to a workload client.
func (c *Client) handleResponse(r *Request) {
	if r.OnResponse != nil {
		r.OnResponse(r)
	}
	if r.Conn != nil {
		r.Conn.HandleResponse(r)
		return
	}
	if c == nil || c.Current != r || r.ended {
		return
	}
	if r.Outcome != NothingHappened || r.finalRefusal {
		c.end(r)
		return
	}
	c.failed++
	w := c.w
	if r.Op.Update != nil && len(w.Truths) > 1 {
		w.History.add(r) // another branch may have executed this attempt
	}
	c.master = uint8(max(0, w.Choose(choice.Identity{A: c.Id, N: c.tries}, choice.DecideClientNode, choice.Always(len(w.Nodes)))-1))
	if w.Healed {
		r.ended = true
		c.Current = nil
		return
	}
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/50, Kind: EvScript, Run: func() {
		if c.Current == r && !r.ended {
			c.Send(r)
		}
	}})
}

// end records the finished operation r, and then either repeats it or schedules the next one.
func (c *Client) end(r *Request) {
	r.ended = true
	c.Current = nil
	c.record(r)
	if !c.repeat(r) {
		c.schedule()
	}
}

// record adds a finished operation to the history and updates the client's state from its result.
func (c *Client) record(r *Request) {
	c.w.History.add(r)
	if r.Outcome == Unknown {
		c.w.Coverage.outcomeUnknown(r)
	}
	if r.Outcome == Success {
		c.Done++
		c.learn(r)
		c.w.Coverage.usersSeen(r)
	}
}

// repeat may resend an update whose outcome is unknown, as real applications do, and reports
// whether it did. The update can then be applied twice, so the history contains both attempts.
func (c *Client) repeat(r *Request) bool {
	if !c.shouldRepeat(r, c.tries) {
		return false
	}
	c.start(r.Op)
	return true
}

// shouldRepeat randomly decides whether to resend an update whose outcome is unknown. n is the
// request's sequence number at this client.
func (c *Client) shouldRepeat(r *Request, n uint32) bool {
	w := c.w
	if w.Healed || r.Outcome != Unknown || r.Op.Update == nil {
		return false
	}
	if w.Choose(choice.Identity{A: c.Id, N: n}, choice.DecideRetry, choice.Odds{PPM: w.Opts.Retry, Outcomes: 1}) == 0 {
		return false
	}
	w.Counts[config.FaultRetry]++
	return true
}

// learn remembers the value that r wrote or read, so that later conditional updates have a chance
// to succeed.
func (c *Client) learn(r *Request) {
	c.highest = max(c.highest, r.Instance)
	_, update := command.Caller(r.Op.Update)
	_, query := command.QueryCaller(r.Op.Query)
	switch u := update.(type) {
	case command.Set:
		c.seen[u.Key] = command.Some(u.Value)
	case command.TestAndSet:
		c.seen[u.Key] = r.result.Option
	default: // other updates reveal no useful value
	}
	if q, ok := query.(command.Get); ok && r.Reply.Code == command.CodeOK {
		c.seen[q.Key] = command.Some(r.Reply.Value)
	}
}

// request handles the arrival of a client or admin request at the node.
func (n *Node) request(e *Event) {
	w := n.W
	r := e.Req
	r.afterVerdict = n.isRefuted()
	r.Mismatches = n.Mismatches()
	if r.AnyNode {
		r.arrivedAt(n)
	}
	switch {
	case r.Conn != nil && (!n.Up || e.Life != n.Life):
		r.Conn.connectFailed()
	case !n.Up || e.Life != n.Life:
		n.Reply(r, NothingHappened) // the request never reached a process
	case n.PausedUntil > w.Now:
		n.held = append(n.held, *e)
	case r.Conn != nil:
		r.Conn.received(r)
	case r.Op.Query != nil && r.Op.Consistency != workload.Consistent:
		n.readLocal(r)
	case r.Op.Query != nil && r.AnyNode:
		n.readAnywhere(r)
	case r.Op.Query != nil:
		n.read(r)
	case r.Admin != nil:
		n.await(r, inAdmin)
	case r.LeaderQuery != nil:
		n.await(r, inLeaderQuery)
	default:
		w.Stats.Updates++
		w.noteSubmitted(r.Encoded)
		w.Truth.Orders.TakenElsewhere(r.Encoded)
		n.await(r, InUpdate)
	}
}

// await queues r for the replica, which must respond to it later.
func (n *Node) await(r *Request, kind inputKind) {
	r.Taken = n.W.Now
	n.Waiting = append(n.Waiting, r)
	n.Enqueue(Input{Kind: kind, Req: r})
}

// read serves the consistent read r and the reads batched with it. If the node holds the lease, it
// serves them directly from the latest view of the store. Otherwise it queues them for the replica.
func (n *Node) read(r *Request) {
	w := n.W
	w.Stats.Reads++
	n.Reads++
	rep := n.Replica
	life := n.Life
	var taken oracle.ReadState
	view, at, ok := rep.Reads().Serve(func() core.Time {
		taken = n.offers()
		n.pauseWithinRead()
		return n.readClock()
	})
	if n.Life != life || !n.Up {
		n.Reply(r, Unknown) // the process died during the read
		return
	}
	if !ok {
		w.Coverage.readMissedLease(n)
		for ; r != nil; r = r.next {
			n.await(r, InRead)
		}
		return
	}
	w.Stats.LeaseReads++
	w.Checks.LeaseRead(n, taken, at)
	for next := r.next; next != nil; next = r.next {
		view.Retain() // safe because r still holds a reference
		r.next = nil
		n.finish(r, view, at)
		r = next
	}
	n.finish(r, view, at)
}

// readClock returns the node's local time for the lease check of a read.
func (n *Node) readClock() core.Time {
	return n.Clk.At(n.W.Now)
}

// pauseWithinRead may pause a read after it has obtained its view of the store and before it checks
// the lease against the clock. Either the whole process or only the reading goroutine is paused,
// while the rest of the simulation continues.
func (n *Node) pauseWithinRead() {
	w := n.W
	if w.Healed || w.inReadPause {
		return
	}
	c := w.Choose(choice.Identity{A: n.Id(), N: n.Reads}, choice.DecideReadPause, choice.Odds{PPM: w.Opts.ReadPause, Outcomes: len(w.Durations.Fault) - 1})
	if c == 0 {
		return
	}
	w.Counts[config.FaultReadPause]++
	until := w.Now + w.Durations.Fault[c]
	if w.Choose(choice.Identity{A: n.Id(), N: n.Reads}, choice.DecideReadAlone, choice.Odds{PPM: w.Opts.ReadAlone, Outcomes: 1}) == 0 {
		n.Pause(until + 1) // the read resumes before the rest of the process
	}
	w.inReadPause = true // prevents nested pauses
	w.loop(until)
	w.inReadPause = false
}

func (n *Node) finish(r *Request, view replica.View, at core.Instance) {
	n.W.Coverage.HitIf(r.AnyNode && r.AtFollower, MarkFollowerRead)
	n.W.Checks.Served(n, r, view.(*kvstore.View), at)
	read := func() {
		if r.Inspect != nil {
			r.Inspect(view.(*kvstore.View), at)
		}
		r.Reply = query(view.(*kvstore.View), r.Op.Query)
		view.Release()
		r.Instance = at
		n.respondToRead(r)
	}
	if !n.holdView(r, read) {
		read()
	}
}

// maxFastPathBytes is the size of the largest value that query returns from the fast path.
const maxFastPathBytes = 1 << 10

// query evaluates q like the server, which tries the fast path first.
func query(v *kvstore.View, q command.Query) command.QueryResult {
	if result, ok := v.QueryInMemory(q, maxFastPathBytes); ok {
		return result
	}
	return v.Query(q)
}

// respondToRead sends the response to a read. If the read failed on a node with known corruption,
// it is treated as rejected, so that the history contains no result for it.
func (n *Node) respondToRead(r *Request) {
	if n.ExcusesFailedRead(r.Reply.Code) {
		r.Refused = r.Reply.Message
		n.Reply(r, NothingHappened)
		return
	}
	n.Reply(r, Success)
}

// ExcusesFailedRead reports whether code is that of a failed read, and the node's known corruption explains it.
func (n *Node) ExcusesFailedRead(code command.Code) bool {
	return code == command.CodeUnknownFailure && n.W.Exceptions.Waive(exception.FailedRead, n.LacksData())
}

// HandleResponse forwards a response from the replica to the client that sent the request.
func (n *Node) HandleResponse(a *replica.Response) {
	r, own := a.Tag.(*Request)
	if !own {
		n.W.Script.Answered(n, *a)
		return
	}
	if a.Progress != nil {
		r.ProgressAt = n.W.Now
		return // the final response follows
	}
	n.removeWaiting(r)
	if a.Err != nil {
		n.W.Checks.RequestFailed(n, r, a.Err)
	}
	switch {
	case r.Admin != nil:
		r.Applied = a.Result
		n.finishAdmin(r, a.Err)
	case r.isRefusal(a.Err):
		r.Refused = a.Err.Error()
		r.finalRefusal = isVersionRefusal(a.Err) || r.isRejection(a.Err) || errors.Is(a.Err, replica.ErrSizeLimit)
		n.W.Coverage.refused(r, a.Err)
		if r.Op.Update != nil && !r.refusalImplied {
			n.Truth.Submissions.Refused(r.Encoded)
		}
		n.Reply(r, NothingHappened)
	case errors.Is(a.Err, replica.ErrOutcomeUnknown):
		n.W.Coverage.Hit(MarkStepDown)
		n.Reply(r, Unknown)
	case a.Err != nil:
		n.W.Fail("response-in-time", "n%d rejected a request with an unexpected error: %v", n.Seat, a.Err)
	case r.Op.Query != nil && r.Op.Consistency != workload.Consistent:
		n.finishLocal(r, a.View, a.Instance)
	case r.Op.Query != nil && r.AnyNode:
		n.finish(r, a.View, a.Instance)
	case r.Op.Query != nil:
		n.W.Checks.ReadApproved(n, a.Instance)
		n.finish(r, a.View, a.Instance)
	case r.LeaderQuery != nil:
		r.Applied = a.Result
		n.Reply(r, Success)
	default:
		r.result = kvstore.ResultOf(a.Result)
		r.Applied = a.Result
		r.Instance = a.Instance
		n.W.Coverage.HitIf(r.AnyNode && r.AtFollower, MarkForwarded)
		_, readsValue := a.Result.(*kvstore.Pending)
		r.ResultUnreadable = readsValue && n.ExcusesFailedRead(r.result.Code)
		n.W.Checks.Acknowledged(n, r)
		if r.ResultUnreadable {
			n.Reply(r, Unknown) // as the Go client reports it
			return
		}
		n.Reply(r, Success)
	}
}

// refusals lists the errors that state that a request was not executed, each with the coverage mark of an update
// that has received it.
var refusals = []struct {
	err  error
	mark Mark
}{
	{replica.ErrNotMaster, MarkErrNotMaster}, {replica.ErrNoMaster, MarkErrNoMaster}, {replica.ErrBusy, MarkErrBusy},
	{replica.ErrRemoved, MarkErrRemoved}, {replica.ErrDiskFull, MarkErrDiskFull}, {replica.ErrNoView, MarkErrNoView},
	{replica.ErrReadOnly, MarkErrReadOnly}, {replica.ErrBehind, MarkErrBehind}, {replica.ErrCancelled, MarkErrCancelled},
	{replica.ErrRejected, MarkErrRejected}, {replica.ErrSizeLimit, MarkErrSizeLimit},
}

// isRefusal reports whether err states that r was not executed, and is possible for such a request.
func (r *Request) isRefusal(err error) bool {
	switch {
	case errors.Is(err, replica.ErrBehind):
		return r.AnyNode
	case errors.Is(err, replica.ErrCancelled):
		return r.cancelled
	case errors.Is(err, replica.ErrRejected):
		return r.isRejection(err)
	}
	for _, known := range refusals {
		if errors.Is(err, known.err) {
			return true
		}
	}
	return isVersionRefusal(err) || r.isRejection(err)
}

// isRejection reports whether err rejects an update that exceeds Options.ValueLimit.
func (r *Request) isRejection(err error) bool {
	return r.exceedsLimit && (errors.Is(err, replica.ErrRejected) || errors.As(err, new(*command.Error)))
}

// Reply sends the response to r with outcome o. The response may be lost or delayed. A success that
// may be based on a diverged store is reported as Unknown.
func (n *Node) Reply(r *Request, o outcome) {
	w := n.W
	r.Truth = n.Truth
	// A follower only relays the master's result of a leader query.
	if r.LeaderQuery != nil && o == Success && n.IsRunning() {
		if master := n.Replica.Node().Master(); master != core.NoSeat {
			r.Truth = w.Nodes[master].Truth // differs if the follower has committed nothing since the branches parted
		}
	}
	fromStore := o == Success && r.Admin == nil && (r.LeaderQuery == nil || n.IsMaster || !r.afterVerdict)
	// A request that has waited for the end of one dispute may be in flight when the next one begins.
	if fromStore && r.afterVerdict && n.isRefuted() && r.Mismatches == n.Mismatches() {
		w.Fail("same-state", "n%d served a request after it had found that its digest differs: %s", n.Seat, r)
	}
	if fromStore && w.Exceptions.Waive(exception.DivergedState, n.mayHaveDiverged(r)) {
		o = Unknown
	}
	if r.Conn != nil {
		r.Conn.settle(r, o)
		return
	}
	r.Outcome = o
	d := int64(0)
	if c := r.Client; c != nil {
		id := choice.Identity{A: c.Id, N: r.try, M: 1}
		if w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Outcomes: 1}) != 0 || w.Net.UnreachableUntil[n.Seat] > w.Now {
			return
		}
		d = w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())]
	}
	w.Line(trace.Client, n.Id(), "responds to %s", r)
	w.Push(Event{At: w.Now + d, Kind: EvResponse, Node: n.Id(), Req: r})
}

// isRefuted reports whether the node's store has diverged, and the node has learned that its digest differs.
func (n *Node) isRefuted() bool {
	return n.Diverged && n.IsRunning() && n.Status().Verdict != core.VerdictNone
}

// mayHaveDiverged reports whether the response to r may be based on a store that the simulator has made
// diverge.
func (n *Node) mayHaveDiverged(r *Request) bool {
	return n.Diverged || n.RepairedAt > 0 && r.Sent <= n.RepairedAt
}

// finishAdmin sends the response to an admin request.
func (n *Node) finishAdmin(r *Request, err error) {
	if err != nil {
		r.Refused = err.Error()
		r.err = err
		n.Reply(r, NothingHappened)
		return
	}
	n.Closing = n.Closing || r.Stops
	n.Reply(r, Success)
}

func (n *Node) removeWaiting(r *Request) {
	for i := range n.Waiting {
		if n.Waiting[i] == r {
			n.Waiting = append(n.Waiting[:i], n.Waiting[i+1:]...)
			return
		}
	}
	n.W.Fail("response-in-time", "n%d responded to a request that was already completed or never sent: %s", n.Seat, r)
}

// dropRequests fails all waiting requests with an unknown outcome, because the process has died and
// its connections are reset.
func (n *Node) dropRequests() {
	for _, r := range n.Waiting {
		n.Reply(r, Unknown)
	}
	n.Waiting = nil
}

// String formats the request and its outcome for the trace.
func (r *Request) String() string {
	who := "probe"
	if r.Client != nil {
		who = fmt.Sprintf("c%d.%d", r.Client.Id, r.Client.n)
	}
	if r.Admin != nil {
		return fmt.Sprintf("admin request: outcome %d %s", r.Outcome, r.Refused)
	}
	what := r.Describe()
	if r.AnyNode {
		what += " (any node)"
	}
	switch r.Outcome {
	case Success:
		return fmt.Sprintf("%s %s at %d", who, what, r.Instance)
	case NothingHappened:
		return fmt.Sprintf("%s %s: rejected", who, what)
	case Unknown:
		return fmt.Sprintf("%s %s: outcome unknown", who, what)
	case Pending:
		return fmt.Sprintf("%s %s", who, what)
	default:
		panic("sim: unknown outcome")
	}
}

func (n *Node) offers() oracle.ReadState {
	reads := n.Replica.Reads()
	return oracle.ReadState{Applied: reads.Applied(), Leased: reads.Leased(n.ClockFn)}
}

// Describe returns a human-readable description of the operation and, if it succeeded, its result.
func (r *Request) Describe() string {
	if r.LeaderQuery != nil {
		return fmt.Sprintf("leader query %x", r.LeaderQuery)
	}
	var asked, got any = r.Op.Update, r.result
	if r.Op.Query != nil {
		asked = r.Op.Query
		got = r.Reply
	}
	text := model.Format(asked)
	if r.Outcome == Success {
		text += fmt.Sprintf(" = %v", got)
	}
	return text
}
