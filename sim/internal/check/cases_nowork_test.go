package check

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Cases of no-work-left, which flushes a second time at the same instant.
var noWorkLeftCases = []oracle.Case{
	{Flaw: "a turn leaves work undone", Run: secondFlush(func(o *replica.Output) { o.Jobs = []*replica.Job{{Kind: replica.JobCheckpoint}} })},
	{Flaw: "a turn keeps an answer back", Run: secondFlush(func(o *replica.Output) { o.Responses = []replica.Response{{}} })},
	{Flaw: "a turn keeps a message back", Run: secondFlush(func(o *replica.Output) { o.Send = []core.Envelope{*oracle.From(0, &core.SnapshotChunk{Gone: true})} })},
	{Flaw: "a process goes on that must end", Run: secondFlush(func(o *replica.Output) { o.Fatal = errors.New("the log failed") })},
	{Flaw: "a process would sleep through what is due", Run: secondFlush(func(o *replica.Output) { o.Wake = 5 })},
}

// secondFlush returns a case in which the second flush has output only if flawed.
func secondFlush(news func(*replica.Output)) func(bool) *oracle.Violation {
	return func(flawed bool) *oracle.Violation {
		again := &replica.Output{Wake: 9}
		if flawed {
			news(again)
		}
		return checkNoWorkLeft(0, 1, 9, again)
	}
}
