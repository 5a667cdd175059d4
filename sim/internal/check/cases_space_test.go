package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

var discardCases = []oracle.Case{
	{Flaw: "a permit that rests on the confirmation of an earlier request", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		s.Boot()
		ticket := core.Ticket{Number: 2}
		confirmed := oracle.Pick(flawed, core.Ticket{Number: 1}, ticket)
		return oracle.FirstOf(checkerOf(s.World).checkDiscardMessage(&core.Envelope{From: 1, To: 0, Msg: &core.IntactReply{Ticket: confirmed}}),
			checkerOf(s.World).checkDiscardMessage(&core.Envelope{From: 0, To: 2, Msg: &core.DiscardPermit{Ticket: ticket}}))
	}},
}
