package simtest

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// history is what the clients have sent and seen, read from their connections. So a call that the client
// repeats at another node is in it once per attempt.
type history struct {
	requests  []*request
	chosen    []core.Value  // of each instance from 1 on
	answering core.Instance // of the update whose answer a service was given last
	verdict   model.Report  // zero until it is judged
}

// request is one request on a connection.
type request struct {
	op      model.Op // Unknown until it is answered; without Update and Query for other commands
	command wire.Op
	node    *node
	place   int    // among those that the client has written at the same instant
	digest  uint64 // of its bytes
}

// String shows what was asked.
func (r *request) String() string {
	switch {
	case r.op.Update != nil:
		return words(r.op.Update)
	case r.op.Query != nil:
		return words(r.op.Query)
	default:
		return r.command.String()
	}
}

// tap reads the requests and answers of one connection.
type tap struct {
	history *history
	client  int
	node    *node

	greeted           bool // the prologue has passed
	scanner           wire.Scanner
	requests, answers []byte     // not yet read
	open              []*request // without an answer, oldest first
	writes            []write    // of the node, that are not read to their end
}

// write says what a node was at when it wrote some bytes of answers. With that the search for an order
// needs one pass, where many clients on one key would keep it busy for hours. No verdict rests on it.
type write struct {
	unread          int
	update, applied core.Instance // of the update that it has answered last; that its reads show
}

// sent takes in bytes of the client. It returns the first update that ends in them, or else the first read.
func (t *tap) sent(now int64, b []byte) (first *request) {
	t.requests = append(t.requests, b...)
	if n, err := wire.ReadPrologue(t.requests, oracle.ClusterID); !t.greeted && err == nil {
		t.greeted = true
		t.requests = t.requests[n:]
	}
	for place := 0; t.greeted; place++ {
		r := t.nextRequest()
		if r == nil {
			break
		}
		r.op.Call = now
		r.place = place
		t.open = append(t.open, r)
		t.history.requests = append(t.history.requests, r)
		if first == nil && r.op.Query != nil || r.op.Update != nil && (first == nil || first.op.Update == nil) {
			first = r
		}
	}
	return first
}

// nextRequest returns nil until a whole request is there.
func (t *tap) nextRequest() *request {
	n, err := t.scanner.Scan(t.requests)
	if n == 0 || err != nil {
		return nil
	}
	frame := t.requests[:n:n]
	t.requests = t.requests[n:]
	r, _ := wire.DecodeRequest(frame) // the node refuses a malformed one
	return &request{command: r.Op, node: t.node, digest: choice.StreamKey(0, string(frame)),
		op: model.Op{Client: t.client, Update: r.Update, Query: r.Query, Weak: r.Consistency.Strictness != wire.Consistent, Unknown: true}}
}

// oldest returns the request that the next answer is for, or nil.
func (t *tap) oldest() *request {
	if len(t.open) == 0 {
		return nil
	}
	return t.open[0]
}

// received takes in bytes of the node.
func (t *tap) received(now int64, b []byte) {
	if t.oldest() == nil {
		return
	}
	t.answers = append(t.answers, b...)
	for t.oldest() != nil {
		rest := bytes.NewReader(t.answers)
		buffered := bufio.NewReaderSize(rest, 256)
		reply, err := wire.ReadReply(buffered, t.open[0].command)
		if err != nil {
			return // the rest is under way
		}
		size := len(t.answers) - rest.Len() - buffered.Buffered()
		t.noteInstance(size)
		t.answers = t.answers[size:]
		t.answer(now, reply)
	}
}

// noteInstance gives the oldest request the instance of the write in which its answer of size bytes begins.
func (t *tap) noteInstance(size int) {
	if len(t.writes) == 0 {
		return // the node has spoken before it was asked
	}
	op := &t.open[0].op
	op.Instance = t.writes[0].applied
	if op.Update != nil {
		op.Instance = t.writes[0].update
	}
	for size > 0 && len(t.writes) > 0 {
		n := min(size, t.writes[0].unread)
		size, t.writes[0].unread = size-n, t.writes[0].unread-n
		if t.writes[0].unread == 0 {
			t.writes = t.writes[1:]
		}
	}
}

// answer ends the oldest request.
func (t *tap) answer(now int64, reply wire.Reply) {
	op := &t.open[0].op
	t.open = t.open[1:]
	op.Return = now
	var failure command.Error
	if reply.Err != nil {
		failure = *reply.Err
	}
	switch failure.Code {
	case command.CodeNotMaster, command.CodeMaxConnections: // nothing behind it is executed either
		op.Refused = true
		op.Unknown = false
		for _, r := range t.open {
			r.op.Refused = true
			r.op.Unknown = false
			r.op.Return = now
		}
		t.open = nil
	case command.CodeBadInput, command.CodeInconsistentRead, command.CodeDenied:
		op.Refused = true
		op.Unknown = false
	case command.CodeNoLongerMaster, command.CodeGoingDown, command.CodeUnknownFailure:
	default:
		op.Unknown = false
		op.Result = command.Result{Code: failure.Code, Message: failure.Message, Option: reply.Option, Count: int(reply.Count)}
		op.Answer = command.QueryResult{Code: failure.Code, Message: failure.Message, Found: reply.Found, Count: reply.Count, Value: reply.Bytes,
			Keys: reply.Keys, Values: reply.Values, Options: reply.Options, Entries: reply.Entries}
	}
}

// unheardExecutions counts for each update, by its encoding, how often it was executed without its client
// hearing of that.
func (h *history) unheardExecutions() map[string]int {
	counts := map[string]int{}
	for _, v := range h.chosen {
		updates, _ := v.Updates() // it was executed
		for _, u := range updates {
			counts[string(u)]++
		}
	}
	for _, r := range h.requests {
		if r.op.Update != nil && !r.op.Unknown && !r.op.Refused {
			counts[string(command.Encode(r.op.Update))]--
		}
	}
	return counts
}

// judge returns why no order of the operations explains what the clients saw; "" if one does.
func (h *history) judge(functions command.Functions) string {
	var ops []model.Op
	for _, r := range h.requests {
		if r.op.Update != nil || r.op.Query != nil {
			ops = append(ops, r.op)
		}
	}
	chosen := model.Chosen{Last: core.Instance(len(h.chosen)), Value: func(i core.Instance) core.Value { return h.chosen[i-1] }}
	h.verdict, _ = model.Checker{Functions: functions, Steps: cluster.MaxSearchSteps}.Judge(ops, chosen)
	switch {
	case h.verdict.Verdict == model.Linearizable:
		return ""
	case h.verdict.Verdict == model.Undecided:
		return fmt.Sprintf("simtest: the order of the log doesn't explain what the clients saw, and the search for another order of %d operations takes too long.\n"+
			"Next: let the test do less at the same time on the same keys.", len(h.verdict.Failed))
	case len(functions) > 0:
		return contradiction(h.verdict.Contradiction()) + "\nThe judge calls your functions again. One that isn't deterministic can be the cause: try it with functiontest."
	default:
		return contradiction(h.verdict.Contradiction())
	}
}

func contradiction(earlier *model.Op, later model.Op) string {
	if earlier == nil {
		return "simtest: the history is not linearizable. No order of the other operations explains this answer:\n" + strings.TrimSuffix(opLine(later), "\n")
	}
	return "simtest: the history is not linearizable. These two operations contradict each other:\n" + opLine(*earlier) + opLine(later) +
		"The second began after the first had ended, and its answer is only possible before the first."
}
