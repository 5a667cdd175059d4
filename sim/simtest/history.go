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

// history records all client requests and their responses, as observed on the connections. A call
// that the client retries on another node therefore appears once per attempt.
type history struct {
	requests []*request
	chosen   []core.Value // chosen[i-1] is the value chosen for instance i
	// lastResponded is the log instance of the most recent update for which a replica passed a
	// response to its protocol server.
	lastResponded core.Instance
	verdict       model.Report // result of the linearizability check, or zero before it has run
}

// request is a single client request, together with its response if one has arrived.
type request struct {
	// op is the operation for the linearizability checker. Its Unknown field is true until a
	// response reveals the outcome. Update and Query are both nil for other commands, such as admin
	// requests.
	op       model.Op
	command  wire.Op
	node     *node
	position int    // index among the requests that the client sent together
	digest   uint64 // hash of the encoded request
}

// String formats the request without its response.
func (r *request) String() string {
	switch {
	case r.op.Update != nil:
		return describeCall(r.op.Update)
	case r.op.Query != nil:
		return describeCall(r.op.Query)
	default:
		return r.command.String()
	}
}

// tap decodes the traffic on one connection and records it in the history.
type tap struct {
	history *history
	client  int
	node    *node

	sawPrologue         bool // whether the connection's handshake has been consumed
	scanner             wire.Scanner
	requests, responses []byte     // bytes that have not been decoded yet
	open                []*request // requests awaiting a response, oldest first
	writes              []write    // writes by the node that have not been fully decoded yet
}

// write records a node's position in the log at the time it wrote response bytes. The
// linearizability checker uses these positions as hints to find a valid order in a single pass.
// Without them, the search could take hours when many clients use the same key. The hints affect
// only the speed of the check, not its result.
type write struct {
	unread int
	// update is the log instance of the last update that the node responded to. applied is the last
	// instance that is visible to reads on the node.
	update, applied core.Instance
}

// sent decodes and records the bytes b that the client has written. It returns the first update
// among the newly decoded requests. If there is no update, it returns the first read, or nil if
// there is no read either.
func (t *tap) sent(now int64, b []byte) (first *request) {
	t.requests = append(t.requests, b...)
	if n, err := wire.ReadPrologue(t.requests, oracle.ClusterID); !t.sawPrologue && err == nil {
		t.sawPrologue = true
		t.requests = t.requests[n:]
	}
	for position := 0; t.sawPrologue; position++ {
		r := t.nextRequest()
		if r == nil {
			break
		}
		r.op.Call = now
		r.position = position
		t.open = append(t.open, r)
		t.history.requests = append(t.history.requests, r)
		if first == nil && r.op.Query != nil || r.op.Update != nil && (first == nil || first.op.Update == nil) {
			first = r
		}
	}
	return first
}

// nextRequest decodes the next buffered request. It returns nil if the request is incomplete.
func (t *tap) nextRequest() *request {
	n, err := t.scanner.Scan(t.requests)
	if n == 0 || err != nil {
		return nil
	}
	frame := t.requests[:n:n]
	t.requests = t.requests[n:]
	r, _ := wire.DecodeRequest(frame) // malformed requests are left for the node to reject
	return &request{command: r.Op, node: t.node, digest: choice.StreamKey(0, string(frame)),
		op: model.Op{Client: t.client, Update: r.Update, Query: r.Query, Weak: r.Consistency.Strictness != wire.Consistent, Unknown: true}}
}

// oldest returns the oldest request that is awaiting a response, or nil if there is none.
func (t *tap) oldest() *request {
	if len(t.open) == 0 {
		return nil
	}
	return t.open[0]
}

// received decodes the bytes b that the client has received, and completes the matching requests.
func (t *tap) received(now int64, b []byte) {
	if t.oldest() == nil {
		return
	}
	t.responses = append(t.responses, b...)
	for t.oldest() != nil {
		rest := bytes.NewReader(t.responses)
		buffered := bufio.NewReaderSize(rest, 256)
		reply, err := wire.ReadReply(buffered, t.open[0].command)
		if err != nil {
			return // the response is still incomplete
		}
		size := len(t.responses) - rest.Len() - buffered.Buffered()
		t.noteInstance(size)
		t.responses = t.responses[size:]
		t.complete(now, reply)
	}
}

// noteInstance sets the log position of the oldest pending request, whose response of size bytes
// has arrived. The position is taken from the entry in t.writes for the start of the response. The
// entries that the response covers are then removed.
func (t *tap) noteInstance(size int) {
	if len(t.writes) == 0 {
		return // the node sent this response before it received the request
	}
	op := &t.open[0].op
	op.Instance = t.writes[0].applied
	if op.Update != nil {
		op.Instance = t.writes[0].update
	}
	for size > 0 && len(t.writes) > 0 {
		n := min(size, t.writes[0].unread)
		size -= n
		t.writes[0].unread -= n
		if t.writes[0].unread == 0 {
			t.writes = t.writes[1:]
		}
	}
}

// complete records reply as the outcome of the oldest pending request.
func (t *tap) complete(now int64, reply wire.Reply) {
	op := &t.open[0].op
	t.open = t.open[1:]
	op.Return = now
	var failure command.Error
	if reply.Err != nil {
		failure = *reply.Err
	}
	switch failure.Code {
	case command.CodeNotMaster, command.CodeMaxConnections:
		// After these errors, the node executes none of the later requests on the connection
		// either.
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
		op.Response = command.QueryResult{Code: failure.Code, Message: failure.Message, Found: reply.Found, Count: reply.Count, Value: reply.Bytes,
			Keys: reply.Keys, Values: reply.Values, Options: reply.Options, Entries: reply.Entries}
	}
}

// unacknowledgedExecutions returns, for each encoded update, the number of times that it was
// executed without the client receiving the result.
func (h *history) unacknowledgedExecutions() map[string]int {
	counts := map[string]int{}
	var fence model.Fence
	for _, v := range h.chosen {
		updates, _ := fence.Executed(v) // cannot fail, because a node has already applied v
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

// checkLinearizable returns the empty string if the history is linearizable. Otherwise it returns a
// description of the violation, or a message that the check exceeded its search limit.
func (h *history) checkLinearizable(functions command.Functions) string {
	var ops []model.Op
	for _, r := range h.requests {
		if r.op.Update != nil || r.op.Query != nil {
			ops = append(ops, r.op)
		}
	}
	chosen := model.ChosenLog{Last: core.Instance(len(h.chosen)), Value: func(i core.Instance) core.Value { return h.chosen[i-1] }}
	h.verdict, _ = model.Checker{Functions: functions, Steps: cluster.MaxSearchSteps}.CheckWithLog(ops, chosen)
	switch {
	case h.verdict.Verdict == model.Linearizable:
		return ""
	case h.verdict.Verdict == model.Undecided:
		return fmt.Sprintf("simtest: the linearizability check is inconclusive: the results are inconsistent with the log order, and the search for another order of %d operations exceeded its limit.\n"+
			"Next: reduce the number of concurrent operations on the same keys.", len(h.verdict.Failed))
	case len(functions) > 0:
		return contradiction(h.verdict.Contradiction()) + "\nThe checker calls your user functions again, so a nondeterministic function can cause this failure.\nNext: test your functions with package functiontest."
	default:
		return contradiction(h.verdict.Contradiction())
	}
}

func contradiction(earlier *model.Op, later model.Op) string {
	if earlier == nil {
		return "simtest: the history is not linearizable. No order of the other operations explains this result:\n" + strings.TrimSuffix(opLine(later), "\n")
	}
	return "simtest: the history is not linearizable. These two operations contradict each other:\n" + opLine(*earlier) + opLine(later) +
		"The second operation started after the first had completed, but its result is only possible if it took effect before the first."
}
