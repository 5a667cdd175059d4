package history

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func set(value string) command.Update { return command.Set{Key: "k", Value: []byte(value)} }

// logOf returns a log in which instance i holds one update and is applied at the time 100 i.
func logOf(updates ...command.Update) *Log {
	log := NewLog(nil)
	for i, u := range updates {
		log.Append(core.EncodeBatch([][]byte{command.Encode(u)}), int64(100*(i+1)))
	}
	return log
}

func update(begin, end int64, value string, outcome Outcome) *Call {
	return &Call{Begin: begin, End: end, Update: set(value), Outcome: outcome, Err: errors.New("failed")}
}

func read(begin, end int64, value string) *Call {
	return &Call{Begin: begin, End: end, Query: command.Get{Key: "k"}, Outcome: Answered, Response: command.QueryResult{Value: []byte(value)}}
}

func local(c *Call) *Call {
	c.Local = true
	return c
}

func TestAnalyze(t *testing.T) {
	wrongResult := update(90, 110, "a", Answered)
	wrongResult.Result.Count = 1
	for name, c := range map[string]struct {
		log       *Log
		calls     []*Call
		violation string
		marks     []string
	}{
		"a read may miss an update that has not returned": {log: logOf(set("a"), set("b")),
			calls: []*Call{update(90, 110, "a", Answered), update(190, 300, "b", Answered), read(210, 220, "a"), read(230, 240, "b")}},
		"a read must see an update that has returned": {log: logOf(set("a"), set("b")),
			calls: []*Call{update(190, 205, "b", Answered), read(210, 220, "a")}, violation: "That is stale"},
		"a read must see what an earlier read has seen": {log: logOf(set("a"), set("b")),
			calls: []*Call{read(210, 220, "b"), read(230, 240, "a")}, violation: "That is stale"},
		"a read must not see the future": {log: logOf(set("a"), set("b")),
			calls: []*Call{read(110, 120, "b")}, violation: "never held"},
		"a local read may be stale": {log: logOf(set("a"), set("b")),
			calls: []*Call{update(190, 205, "b", Answered), local(read(210, 220, "a")), local(read(150, 220, "a"))}, marks: []string{StaleRead}},
		"a local read must return a state that existed": {log: logOf(set("a")),
			calls: []*Call{local(read(110, 120, "x"))}, violation: "never held", marks: []string{StaleRead}},
		"an acknowledged update must be in the log": {log: logOf(set("a")),
			calls: []*Call{update(90, 110, "b", Answered)}, violation: "did not execute it during the call"},
		"an update must be executed before it returns": {log: logOf(set("a")),
			calls: []*Call{update(10, 20, "a", Answered)}, violation: "did not execute it during the call"},
		"an update must return its result": {log: logOf(set("a")),
			calls: []*Call{wrongResult}, violation: "with the result ok"},
		"an update must not be executed twice": {log: logOf(set("a"), set("a")),
			calls: []*Call{update(90, 110, "a", Answered)}, violation: "executed once more"},
		"a refused update must not be executed": {log: logOf(set("a")),
			calls: []*Call{update(90, 95, "a", Refused)}, violation: "was refused"},
		"a retry after an unknown outcome runs twice": {log: logOf(set("a"), set("a")),
			calls: []*Call{update(90, 95, "a", Unknown), update(190, 210, "a", Answered)}, marks: []string{UnknownOutcome, RanTwice}},
		"a retry of a lost update runs once": {log: logOf(set("a")),
			calls: []*Call{update(10, 20, "a", Unknown), update(90, 110, "a", Answered)}, marks: []string{UnknownOutcome}},
		"equal updates share the steps": {log: logOf(set("a"), set("a")),
			calls: []*Call{update(10, 300, "a", Answered), update(20, 110, "a", Answered)}},
	} {
		t.Run(name, func(t *testing.T) {
			v := Analyze(c.calls, c.log)
			if c.violation == "" {
				require.Nil(t, v)
			} else {
				require.NotNil(t, v)
				require.Contains(t, v.Text, c.violation)
			}
			var marks []string
			for _, call := range c.calls {
				for _, m := range call.Marks {
					marks = append(marks, m.Kind)
				}
			}
			require.Equal(t, c.marks, marks)
		})
	}
}
