package check

import (
	"errors"
	"slices"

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

// Cases of bounded-backlog, which limits the messages that an event loop iteration sends after one
// input.
var backlogCases = []oracle.Case{
	{Flaw: "a refusal goes out again and again", Run: repeatedMessage(&core.Nack{}, &core.Nack{Promised: core.Ballot{Round: 1}})},
	{Flaw: "so does a question", Run: repeatedMessage(&core.PreVote{From: 7}, &core.PreVote{From: 8})},
	{Flaw: "a reply is repeated to the same disk of a peer", Run: repeatedToDisk},
}

// repeatedToDisk sends six identical messages, which all address the same disk if flawed.
func repeatedToDisk(flawed bool) *oracle.Violation {
	all := slices.Repeat([]core.Envelope{{To: 1, ToInc: core.Incarnation{1}, Msg: &core.Identity{}}}, 6)
	if !flawed {
		all[0].ToInc = core.Incarnation{2}
	}
	return oracle.CheckRepeats(all, 1)
}

// repeatedMessage returns a case with six identical messages if flawed, and otherwise five.
func repeatedMessage(m, other core.Message) func(bool) *oracle.Violation {
	return func(flawed bool) *oracle.Violation {
		var all []core.Envelope
		for range 5 {
			all = append(all, core.Envelope{To: 1, Msg: m})
		}
		return oracle.CheckRepeats(append(all, core.Envelope{To: 1, Msg: oracle.Pick(flawed, m, other)}), 1)
	}
}
