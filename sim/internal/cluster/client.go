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
	pipe   *Pipe
	coming bool                 // it is about to send more
	rests  int64                // until then it makes no new connection
	again  []workload.Operation // to be sent first
}

// Request is one message of a client to a node, and what became of it.
type Request struct {
	Client    *Client // nil: of the liveness phase or a scenario
	try       uint32
	Op        workload.Operation
	Order     Order // of an operator, instead of op
	stops     bool  // the order ends the process
	collapses bool  // the order shortens the log
	Encoded   []byte
	Node      uint8
	Sent      int64 // true time, ns
	Taken     int64 // when a process took it in

	ended     bool // nobody waits for it any more
	Outcome   outcome
	Instance  core.Instance
	result    command.Result
	Applied   any // what the store gave for an update
	Reply     command.QueryResult
	Refused   string // why it was
	forBuilds bool   // refused for the builds that nodes have
	err       error  // that an order was answered with
	OnAnswer  func(*Request)

	// On a pipe:
	Pipe   *Pipe
	behind *Request // sent together with it, or read together
	place  uint64   // in the session's line
	told   bool     // its client was told that nothing happened, by the refusal of another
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
	d := w.Laws.Think[w.Choose(choice.Identity{A: c.Id, N: c.n}, choice.DecideClientThink, w.Laws.Think.Odds())]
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
	if r.Op.Strength != workload.Consistent {
		r.Node = c.weakTarget()
		r.Op.Stamp = c.stamp
	}
	r.Outcome = Pending
	if r.Op.Update != nil && r.Encoded == nil {
		r.Encoded = command.Encode(r.Op.Update)
	}
	id := choice.Identity{A: c.Id, N: r.try}
	if w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Ways: 1}) != 0 {
		return
	}
	d := w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())]
	if w.Net.Unseen[r.Node] > w.Now { // no connection comes about
		r.Outcome = NothingHappened
		w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10 + d, Kind: EvAnswer, Node: r.Node, Req: r})
		return
	}
	w.Push(Event{At: w.Now + d, Kind: EvRequest, Node: r.Node, Life: w.Nodes[r.Node].Life, N: r.try, Req: r})
}

// timedOut gives up on an operation.
func (c *Client) timedOut(r *Request) {
	if r.Pipe != nil && !r.ended {
		r.Pipe.end(Unknown)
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
func (c *Client) answered(r *Request) {
	if r.OnAnswer != nil {
		r.OnAnswer(r)
	}
	if r.Pipe != nil {
		r.Pipe.Heard(r)
		return
	}
	if c == nil || c.Current != r || r.ended {
		return
	}
	if r.Outcome != NothingHappened || r.forBuilds {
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
	c.conclude(r)
	if !c.repeat(r) {
		c.schedule()
	}
}

// conclude takes in what became of an operation.
func (c *Client) conclude(r *Request) {
	c.w.History.add(r)
	if r.Outcome == Unknown {
		c.w.Watch.outcomeUnknown(r)
	}
	if r.Outcome == Success {
		c.Done++
		c.learn(r)
		c.w.Watch.usersSeen(r)
	}
}

// repeat does an update again whose outcome the client doesn't know, as programs do:
// it may then be executed twice, and the history has both.
func (c *Client) repeat(r *Request) bool {
	w := c.w
	if !c.repeats(r, c.tries) {
		return false
	}
	c.Send(&Request{Client: c, Op: r.Op})
	w.Push(Event{At: w.Now + 4*int64(w.Opts.Lease), Kind: evClientTimeout, Node: c.Id, Req: c.Current})
	return true
}

// repeats decides whether it does; n says which request of the client it was.
func (c *Client) repeats(r *Request, n uint32) bool {
	w := c.w
	if w.Healed || r.Outcome != Unknown || r.Op.Update == nil {
		return false
	}
	if w.Choose(choice.Identity{A: c.Id, N: n}, choice.DecideRepeat, choice.Odds{PPM: w.Opts.Repeat, Ways: 1}) == 0 {
		return false
	}
	w.Counts[config.FaultRepeat]++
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
	case r.Pipe != nil && (!n.Up || e.Life != n.Life):
		r.Pipe.unreached()
	case !n.Up || e.Life != n.Life:
		n.Reply(r, NothingHappened) // it never reached a process
	case n.Paused > w.Now:
		n.held = append(n.held, *e)
	case r.Pipe != nil:
		r.Pipe.received(r)
	case r.Op.Query != nil && r.Op.Strength != workload.Consistent:
		n.readLocal(r)
	case r.Op.Query != nil:
		n.read(r)
	case r.Order != nil:
		r.Taken = w.Now
		n.Waiting = append(n.Waiting, r)
		n.Enqueue(Input{Kind: inOrder, Req: r})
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
	var taken oracle.Offer
	view, at, ok := rep.Reads().Serve(func() core.Time {
		taken = n.offers()
		n.stopWithinRead()
		return n.readClock()
	})
	if n.Life != life || !n.Up {
		n.Reply(r, Unknown) // with the process its views are gone
		return
	}
	if !ok {
		w.Watch.goesLong(n)
		for ; r != nil; r = r.behind {
			r.Taken = w.Now
			n.Waiting = append(n.Waiting, r)
			n.Enqueue(Input{Kind: InRead, Req: r})
		}
		return
	}
	w.Report(taken.Stood(n.Seat, at))
	w.Stats.LeaseReads++
	w.Checks.LeaseRead(n, at)
	for next := r.behind; next != nil; next = r.behind {
		view.Retain() // it can't be gone: r has it
		r.behind = nil
		n.finish(r, view, at)
		r = next
	}
	n.finish(r, view, at)
}

// readClock reads the clock for one read of a run of pipelined ones.
func (n *Node) readClock() core.Time {
	return n.Clk.At(n.W.Now)
}

// stopWithinRead stops the process between the pair and the clock of a read, or only
// the thread that reads, and lets the rest of the world go on meanwhile.
func (n *Node) stopWithinRead() {
	w := n.W
	c := w.Choose(choice.Identity{A: n.Id(), N: n.Reads}, choice.DecideReadPause, choice.Odds{PPM: w.Opts.ReadPause, Ways: len(w.Laws.Fault) - 1})
	if c == 0 || w.Healed || w.stopped {
		return
	}
	w.Counts[config.FaultReadPause]++
	until := w.Now + w.Laws.Fault[c]
	if w.Choose(choice.Identity{A: n.Id(), N: n.Reads}, choice.DecideReadAlone, choice.Odds{PPM: w.Opts.ReadAlone, Ways: 1}) == 0 {
		n.Pause(until + 1) // the read goes on first
	}
	w.stopped = true // one stop at a time, so that they don't nest
	w.loop(until)
	w.stopped = false
}

func (n *Node) finish(r *Request, view replica.View, at core.Instance) {
	n.W.Checks.Served(n, view.(*kvstore.View), at)
	read := func() {
		r.Reply = view.(*kvstore.View).Query(r.Op.Query)
		view.Release()
		r.Instance = at
		n.answered(r)
	}
	if !n.holdView(r, read) {
		read()
	}
}

// answered ends a read. A damaged page gives an error that says so: then there is no
// answer to hold anybody to.
func (n *Node) answered(r *Request) {
	if r.Reply.Code == command.CodeUnknownFailure && n.Gap != NoGap {
		r.Refused = r.Reply.Message
		n.Reply(r, NothingHappened)
		return
	}
	n.Reply(r, Success)
}

// Answer passes a replica's answer on to its client.
func (n *Node) Answer(a *replica.Response) {
	r, own := a.Tag.(*Request)
	if !own {
		n.W.Script.Answered(n, *a)
		return
	}
	if a.Progress != nil {
		return // more is to come
	}
	n.forget(r)
	switch {
	case r.Order != nil:
		n.obeyed(r, a.Err)
	case errors.Is(a.Err, replica.ErrNotMaster), errors.Is(a.Err, replica.ErrBusy), forBuilds(a.Err),
		errors.Is(a.Err, replica.ErrDiskFull), errors.Is(a.Err, replica.ErrNoView), errors.Is(a.Err, replica.ErrReadOnly):
		r.Refused, r.forBuilds = a.Err.Error(), forBuilds(a.Err)
		n.W.Watch.refused(r, a.Err)
		if r.Op.Update != nil && !r.told {
			n.W.Truth.submissions.Refused(r.Encoded)
		}
		n.Reply(r, NothingHappened)
	case errors.Is(a.Err, replica.ErrOutcomeUnknown):
		n.W.Watch.Hit(MarkStepDown)
		n.Reply(r, Unknown)
	case a.Err != nil:
		n.W.Fail("answer-in-time", "n%d refused a request for a reason that no client should meet: %v", n.Seat, a.Err)
	case r.Op.Query != nil && r.Op.Strength != workload.Consistent:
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
	if (n.Astray || n.Mended > 0 && r.Sent <= n.Mended) && o == Success && r.Order == nil {
		o = Unknown
	}
	if r.Pipe != nil {
		r.Pipe.settle(r, o)
		return
	}
	r.Outcome = o
	d := int64(0)
	if c := r.Client; c != nil {
		id := choice.Identity{A: c.Id, N: r.try, M: 1}
		if w.Choose(id, choice.DecideClientLose, choice.Odds{PPM: w.Opts.ClientLose, Ways: 1}) != 0 || w.Net.Unseen[n.Seat] > w.Now {
			return
		}
		d = w.Net.Delay[w.Choose(id, choice.DecideClientDelay, w.Net.Delay.Odds())]
	}
	w.Line(trace.Client, n.Id(), "answers %s", r)
	w.Push(Event{At: w.Now + d, Kind: EvAnswer, Node: n.Id(), Req: r})
}

// obeyed ends an operator's order.
func (n *Node) obeyed(r *Request, err error) {
	if err != nil {
		r.Refused = err.Error()
		r.err = err
		n.Reply(r, NothingHappened)
		return
	}
	n.closing = n.closing || r.stops
	n.Reply(r, Success)
}

func (n *Node) forget(r *Request) {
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
	if r.Order != nil {
		return fmt.Sprintf("an operator: outcome %d %s", r.Outcome, r.Refused)
	}
	what := r.Words()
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

func (n *Node) offers() oracle.Offer {
	reads := n.Replica.Reads()
	return oracle.Offer{Applied: reads.Applied(), Leased: reads.Leased(n.ClockFn)}
}

// Words prints an operation and its result for people.
func (r *Request) Words() string {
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
