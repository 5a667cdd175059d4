package model

import (
	"fmt"
	"io"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Op is one operation of a history. It contains either an Update and its Result, or a Query and its
// Response. Call and Return are readings of a single clock, in any unit. An operation that returns
// at the instant at which another is called is considered concurrent with it.
type Op struct {
	Client int
	Call   int64
	Return int64 // ignored if Unknown is set

	Update   command.Update
	Result   command.Result
	Query    command.Query
	Response command.QueryResult

	// Unknown is set if the client never learned the outcome of the operation.
	Unknown bool
	// Refused is set if the server reported that the request was not executed. The checker ignores
	// such operations.
	Refused bool
	// Weak is set for a query that allowed stale data. Its response may reflect the state after any
	// instance.
	Weak bool
	// AnyNode is set for an operation that a follower may have served. It is used by CheckLogOrder
	// and ignored by Check.
	AnyNode bool
	// Instance is the log instance in which the update was executed, or whose resulting state the
	// query observed. It is used by CheckLogOrder and ignored by Check.
	Instance core.Instance

	position logPosition // set by CheckWithLog to guide the search
}

// String returns the client, time interval, request and outcome of the operation.
func (o Op) String() string {
	return fmt.Sprintf("client %d [%d, %s] %s", o.Client, o.Call, o.end(), o.text())
}

func (o Op) text() string {
	var request, got any = o.Update, o.Result
	if o.Query != nil {
		request = o.Query
		got = o.Response
	}
	if o.Unknown {
		got = "?"
	}
	return fmt.Sprintf("%s -> %v", Format(request), got)
}

// Format returns a human-readable form of an update or a query.
func Format(request any) string {
	switch c := request.(type) {
	case command.UpdateAs:
		return c.User + ": " + Format(c.Update)
	case command.QueryAs:
		return c.User + ": " + Format(c.Query)
	case command.Sequence:
		var steps []string
		for _, step := range c.Updates {
			steps = append(steps, Format(step))
		}
		return "Sequence{" + strings.Join(steps, ", ") + "}"
	default:
		return strings.TrimPrefix(fmt.Sprintf("%T%+q", c, c), "command.")
	}
}

func (o Op) end() string {
	if o.Unknown {
		return "?"
	}
	return fmt.Sprint(o.Return)
}

// Verdict is the outcome of checking a history.
type Verdict uint8

// The possible verdicts. Only Linearizable means that the check passed.
const (
	Linearizable Verdict = 1 + iota
	Violation            // no order of the operations explains the responses
	Undecided            // the search exceeded Checker.Steps
)

var verdictNames = [...]string{"no verdict", "linearizable", "violation", "undecided"}

func (v Verdict) String() string { return verdictNames[v] }

// Report is the result of a linearizability check.
type Report struct {
	Verdict Verdict
	// Components is the number of independent partitions of the history. Operations is the number
	// of operations subject to the check.
	Components, Operations int
	// Failed is the partition that could not be linearized, or nil if the check passed.
	Failed []Op

	checker Checker
	tried   []Op // the subset of Failed used in the last search
}

// Err returns nil if the history is linearizable. Otherwise it returns an error that lists the
// first 50 operations of the failed partition.
func (r Report) Err() error {
	if r.Verdict == Linearizable {
		return nil
	}
	const shown = 50
	var text strings.Builder
	for i, op := range r.Failed {
		if i == shown {
			fmt.Fprintf(&text, "\n  ... and %d more", len(r.Failed)-shown)
			break
		}
		text.WriteString("\n  " + op.String())
	}
	return fmt.Errorf("history: verdict %q for a partition of %d operations:%s", r.Verdict, len(r.Failed), text.String())
}

// Visualize writes an HTML page that shows the failed partition and its longest partial
// linearizations. It writes nothing if the history is linearizable. Visualize repeats the search,
// because recording partial linearizations is too slow to do during the normal check.
func (r Report) Visualize(w io.Writer) error {
	if r.Verdict == Linearizable {
		return nil
	}
	m, _ := r.checker.bounded()
	_, info := porcupine.CheckOperationsVerbose(m, operations(r.tried), 0)
	return porcupine.Visualize(r.checker.porcupine(), info, w)
}

// Checker checks the linearizability of histories that start from an empty store.
type Checker struct {
	Functions command.Functions // the same user functions as in the store under test
	// Steps limits the number of operations that one search may try to apply. Zero means no limit.
	// Each partition of a history takes up to four searches. The limit counts steps rather than
	// time so that the verdict does not depend on machine load.
	Steps int
}

// Check checks the linearizability of a history that calls no user functions. The steps argument
// limits the search as described for [Checker.Steps].
func Check(history []Op, steps int) Report {
	return Checker{Steps: steps}.Check(history)
}

// Check checks the linearizability of a history, stopping at the first partition that fails. It
// panics if an operation does not contain exactly one of Update and Query, or if it returned before
// it was called.
func (c Checker) Check(history []Op) Report {
	ops := checkableOps(history)
	parts := partition(ops)
	r := Report{Verdict: Linearizable, Components: len(parts), Operations: len(ops), checker: c}
	for _, part := range parts {
		c.checkPartition(part, &r)
		if r.Verdict != Linearizable {
			r.Failed = part
			return r
		}
	}
	return r
}

// checkableOps removes the operations that do not constrain the order: refused requests, weak
// queries, and queries without a response.
func checkableOps(history []Op) []Op {
	ops := make([]Op, 0, len(history))
	for _, op := range history {
		if (op.Update == nil) == (op.Query == nil) {
			panic(fmt.Sprintf("model: operation %+v must contain exactly one of Update and Query", op))
		}
		if !op.Unknown && op.Return < op.Call {
			panic(fmt.Sprintf("model: operation %v returned before it was called", op))
		}
		if !op.Refused && (op.Query == nil || !op.Unknown && !op.Weak) {
			ops = append(ops, op)
		}
	}
	return ops
}
