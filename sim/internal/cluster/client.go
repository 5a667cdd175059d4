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
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Client has one operation under way at a time, unless it sends several on one
// connection (pipeline.go). It asks whom it believes to be master, and goes on to the
// next node when it hears "not the master".
type Client struct {
	w       *World
	Id      uint8
	n       uint32                    // operations so far
	tries   uint32                    // requests so far
	master  uint8                     // as far as it knows
	Current *Request                  // the oldest without an answer
	seen    map[string]command.Option // what it last wrote or read
	stamp   core.Instance             // the newest instance it heard of
	Done    uint32                    // operations that succeeded
	failed  uint32                    // answers "not the master"

	// Of one that sends several:
	conn        *Conn
	scheduled   bool                 // it is about to send more
	reconnectAt int64                // until then it makes no new connection
	retry       []workload.Operation // to be sent first
}

// Request is one message of a client to a node, and what became of it.
type Request struct {
	Client    *Client // nil: of the liveness phase or a scenario
	try       uint32
	Op        workload.Operation
	Admin     AdminOp // of an operator, instead of op
	stops     bool    // the order ends the process
	collapses bool    // the order shortens the log
	Encoded   []byte
	Node      uint8
	Sent      int64 // true time, ns
	Taken     int64 // when a process took it in

	ended          bool // nobody waits for it any more
	Outcome        outcome
	Instance       core.Instance
	result         command.Result
	Applied        any // what the store gave for an update
	Reply          command.QueryResult
	Refused        string // why it was
	versionRefused bool   // refused for the builds that nodes have
	err            error  // that an order was answered with
	OnResponse     func(*Request)

	// On a pipe:
	Conn           *Conn
	next           *Request // sent together with it, or read together
	position       uint64   // in the session's line
	refusalImplied bool     // its client was told that nothing happened, by the refusal of another
}

// outcome says what a client may conclude.
type outcome uint8

const (
	Pending outcome = iota
	Success
	NothingHappened // not the master, busy, connection refused: safe to try again
	Unknown         // connection reset, mastership lost, no answer in time
)

// AddClient adds a client that has not begun yet.
func (w *World) AddClient() *Client {
	c := &Client{w: w, Id: uint8(len(w.Clients)), seen: map[string]command.Option{}}
	w.Clients = append(w.Clients, c)
	return c
}

// Begin lets a client do its first operation.
func (c *Client) Begin() {
	if c.w.Opts.Pipeline > 1 {
		c.sendSoon(choice.Identity{A: c.Id})
		return
	}
	c.schedule()
}

// schedule makes the next operation come after a pause.
func (c *Client) schedule() {
	w := c.w
	if w.Healed || int(c.n) >= w.Opts.Ops {
		return
	}
	c.n++
	d := w.Durations.Think[w.Choose(choice.Identity{A: c.Id, N: c.n}, choice.DecideClientThink, w.Durations.Think.Odds())]
	w.Push(Event{At: w.Now + d, Kind: evClient, Node: c.Id})
}

// issue sends the operation: drawn when it is new, as it was when it is a retry.
func (c *Client) issue() {
	w := c.w
	if w.Opts.Pipeline > 1 {
		c.pipelined()
		return
	}
	if c.Current != nil {
		return
	}
	c.Send(&Request{Client: c, Op: c.draw()})
	w.Push(Event{At: w.Now + 4*int64(w.Opts.Lease), Kind: evClientTimeout, Node: c.Id, Req: c.Current})
}

// draw draws the client's next operation.
func (c *Client) draw() workload.Operation {
	return workload.New(&c.w.Opts, c.w.Choose).Draw(c.Id, c.n, c.seen)
}

// Send sends a request to the node that the client believes in.
func (c *Client) Send(r *Request) {
	w := c.w
	c.tries++
	c.Current = r
	r.try = c.tries
	r.Node = c.master
	r.Sent = w.Now
	if r.Op.Consistency != workload.Consistent {
		r.Node = c.weakTarget()
		r.Op.Stamp = c.stamp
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
	if w.Net.UnreachableUntil[r.Node] > w.Now { // no connection comes about
		r.Outcome = NothingHappened
		w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10 + d, Kind: EvResponse, Node: r.Node, Req: r})
		return
	}
	w.Push(Event{At: w.Now + d, Kind: EvRequest, Node: r.Node, Life: w.Nodes[r.Node].Life, N: r.try, Req: r})
}

// timedOut gives up on an operation.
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

// answered takes an answer in.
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
	if r.Outcome != NothingHappened || r.versionRefused {
		c.end(r)
		return
	}
	c.failed++
	w := c.w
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

// end closes an operation: it goes into the history, and the next one may come.
func (c *Client) end(r *Request) {
	r.ended = true
	c.Current = nil
	c.record(r)
	if !c.repeat(r) {
		c.schedule()
	}
}

// conclude takes in what became of an operation.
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

// repeat does an update again whose outcome the client doesn't know, as programs do:
// it may then be executed twice, and the history has both.
func (c *Client) repeat(r *Request) bool {
	w := c.w
	if !c.shouldRepeat(r, c.tries) {
		return false
	}
	c.Send(&Request{Client: c, Op: r.Op})
	w.Push(Event{At: w.Now + 4*int64(w.Opts.Lease), Kind: evClientTimeout, Node: c.Id, Req: c.Current})
	return true
}

// repeats decides whether it does; n says which request of the client it was.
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

// learn remembers a value, for tests that may succeed later.
func (c *Client) learn(r *Request) {
	c.stamp = max(c.stamp, r.Instance)
	_, update := command.Caller(r.Op.Update)
	_, query := command.QueryCaller(r.Op.Query)
	switch u := update.(type) {
	case command.Set:
		c.seen[u.Key] = command.Some(u.Value)
	case command.TestAndSet:
		c.seen[u.Key] = r.result.Option
	default: // the others teach nothing worth keeping
	}
	if q, ok := query.(command.Get); ok && r.Reply.Code == command.CodeOK {
		c.seen[q.Key] = command.Some(r.Reply.Value)
	}
}

// request takes a request in at a node.
func (n *Node) request(e *Event) {
	w := n.W
	r := e.Req
	switch {
	case r.Conn != nil && (!n.Up || e.Life != n.Life):
		r.Conn.connectFailed()
	case !n.Up || e.Life != n.Life:
		n.Reply(r, NothingHappened) // it never reached a process
	case n.PausedUntil > w.Now:
		n.held = append(n.held, *e)
	case r.Conn != nil:
		r.Conn.received(r)
	case r.Op.Query != nil && r.Op.Consistency != workload.Consistent:
		n.readLocal(r)
	case r.Op.Query != nil:
		n.read(r)
	case r.Admin != nil:
		r.Taken = w.Now
		n.Waiting = append(n.Waiting, r)
		n.Enqueue(Input{Kind: inAdmin, Req: r})
	default:
		r.Taken = w.Now
		w.Stats.Updates++
		w.Truth.submissions.Taken(r.Encoded)
		n.Waiting = append(n.Waiting, r)
		n.Enqueue(Input{Kind: inUpdate, Req: r})
	}
}

// read serves a consistent read, and those behind it, from the published pair or,
// without a lease, hands them to the replica.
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
		n.Reply(r, Unknown) // with the process its views are gone
		return
	}
	if !ok {
		w.Coverage.readMissedLease(n)
		for ; r != nil; r = r.next {
			r.Taken = w.Now
			n.Waiting = append(n.Waiting, r)
			n.Enqueue(Input{Kind: InRead, Req: r})
		}
		return
	}
	w.Report(taken.CheckRead(n.Seat, at))
	w.Stats.LeaseReads++
	w.Checks.LeaseRead(n, at)
	for next := r.next; next != nil; next = r.next {
		view.Retain() // it can't be gone: r has it
		r.next = nil
		n.finish(r, view, at)
		r = next
	}
	n.finish(r, view, at)
}

// readClock reads the clock for one read of a run of pipelined ones.
func (n *Node) readClock() core.Time {
	return n.Clk.At(n.W.Now)
}

// pauseWithinRead stops the process between the pair and the clock of a read, or only
// the thread that reads, and lets the rest of the world go on meanwhile.
func (n *Node) pauseWithinRead() {
	w := n.W
	c := w.Choose(choice.Identity{A: n.Id(), N: n.Reads}, choice.DecideReadPause, choice.Odds{PPM: w.Opts.ReadPause, Outcomes: len(w.Durations.Fault) - 1})
	if c == 0 || w.Healed || w.inReadPause {
		return
	}
	w.Counts[config.FaultReadPause]++
	until := w.Now + w.Durations.Fault[c]
	if w.Choose(choice.Identity{A: n.Id(), N: n.Reads}, choice.DecideReadAlone, choice.Odds{PPM: w.Opts.ReadAlone, Outcomes: 1}) == 0 {
		n.Pause(until + 1) // the read goes on first
	}
	w.inReadPause = true // one stop at a time, so that they don't nest
	w.loop(until)
	w.inReadPause = false
}

func (n *Node) finish(r *Request, view replica.View, at core.Instance) {
	n.W.Checks.Served(n, view.(*kvstore.View), at)
	read := func() {
		r.Reply = view.(*kvstore.View).Query(r.Op.Query)
		view.Release()
		r.Instance = at
		n.respondToRead(r)
	}
	if !n.holdView(r, read) {
		read()
	}
}

// answered ends a read. A damaged page gives an error that says so: then there is no
// answer to hold anybody to.
func (n *Node) respondToRead(r *Request) {
	if r.Reply.Code == command.CodeUnknownFailure && n.Exemption != NotExempt {
		r.Refused = r.Reply.Message
		n.Reply(r, NothingHappened)
		return
	}
	n.Reply(r, Success)
}

// Answer passes a replica's answer on to its client.
func (n *Node) HandleResponse(a *replica.Response) {
	r, own := a.Tag.(*Request)
	if !own {
		n.W.Script.Answered(n, *a)
		return
	}
	if a.Progress != nil {
		return // more is to come
	}
	n.removeWaiting(r)
	switch {
	case r.Admin != nil:
		n.finishAdmin(r, a.Err)
	case errors.Is(a.Err, replica.ErrNotMaster), errors.Is(a.Err, replica.ErrBusy), isVersionRefusal(a.Err),
		errors.Is(a.Err, replica.ErrDiskFull), errors.Is(a.Err, replica.ErrNoView), errors.Is(a.Err, replica.ErrReadOnly):
		r.Refused, r.versionRefused = a.Err.Error(), isVersionRefusal(a.Err)
		n.W.Coverage.refused(r, a.Err)
		if r.Op.Update != nil && !r.refusalImplied {
			n.W.Truth.submissions.Refused(r.Encoded)
		}
		n.Reply(r, NothingHappened)
	case errors.Is(a.Err, replica.ErrOutcomeUnknown):
		n.W.Coverage.Hit(MarkStepDown)
		n.Reply(r, Unknown)
	case a.Err != nil:
		n.W.Fail("answer-in-time", "n%d refused a request for a reason that no client should meet: %v", n.Seat, a.Err)
	case r.Op.Query != nil && r.Op.Consistency != workload.Consistent:
		n.finishLocal(r, a.View, a.Instance)
	case r.Op.Query != nil:
		n.W.Checks.Answered(n, a.Instance)
		n.finish(r, a.View, a.Instance)
	default:
		n.W.Checks.Acknowledged(n, a.Instance)
		r.result = kvstore.ResultOf(a.Result)
		r.Applied = a.Result
		r.Instance = a.Instance
		n.checkVersion(r)
		n.Reply(r, Success)
	}
}

// Reply sends an answer on its way.
func (n *Node) Reply(r *Request, o outcome) {
	w := n.W
	if (n.Diverged || n.RepairedAt > 0 && r.Sent <= n.RepairedAt) && o == Success && r.Admin == nil {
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
	w.Line(trace.Client, n.Id(), "answers %s", r)
	w.Push(Event{At: w.Now + d, Kind: EvResponse, Node: n.Id(), Req: r})
}

// obeyed ends an operator's order.
func (n *Node) finishAdmin(r *Request, err error) {
	if err != nil {
		r.Refused = err.Error()
		r.err = err
		n.Reply(r, NothingHappened)
		return
	}
	n.closing = n.closing || r.stops
	n.Reply(r, Success)
}

func (n *Node) removeWaiting(r *Request) {
	for i := range n.Waiting {
		if n.Waiting[i] == r {
			n.Waiting = append(n.Waiting[:i], n.Waiting[i+1:]...)
			return
		}
	}
	n.W.Fail("answer-in-time", "n%d answered a request that has its answer, or was never sent: %s", n.Seat, r)
}

// dropRequests resets the connections of a process that has died.
func (n *Node) dropRequests() {
	for _, r := range n.Waiting {
		n.Reply(r, Unknown)
	}
	n.Waiting = nil
}

// String prints a request and what became of it, for traces.
func (r *Request) String() string {
	who := "probe"
	if r.Client != nil {
		who = fmt.Sprintf("c%d.%d", r.Client.Id, r.Client.n)
	}
	if r.Admin != nil {
		return fmt.Sprintf("an operator: outcome %d %s", r.Outcome, r.Refused)
	}
	what := r.Describe()
	switch r.Outcome {
	case Success:
		return fmt.Sprintf("%s %s at %d", who, what, r.Instance)
	case NothingHappened:
		return fmt.Sprintf("%s %s: not here", who, what)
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

// Words prints an operation and its result for people.
func (r *Request) Describe() string {
	var asked, got any = r.Op.Update, r.result
	if r.Op.Query != nil {
		asked = r.Op.Query
		got = r.Reply
	}
	text := model.Words(asked)
	if r.Outcome == Success {
		text += fmt.Sprintf(" = %v", got)
	}
	return text
}
