package oracle

import "github.com/openvstorage/arakoon-go/core"

// Cases of clean-handover.
var handOverCases = []Case{
	{Flaw: "a ballot is handed over with a proposal in flight", Run: func(flawed bool) *Violation {
		h := NewHandOvers()
		b := Ballot(1, 1)
		accept := From(0, &core.Accept{B: b, From: 4, Values: []core.Value{Set("a"), Set("b")}})
		return FirstOf(h.Sent(accept), h.Traced(0, 1, &core.Event{Action: core.ActHandOver, Ballot: b, Instance: Pick[core.Instance](flawed, 4, 5)}))
	}},
	{Flaw: "something is proposed in a ballot that was handed over", Run: func(flawed bool) *Violation {
		h := NewHandOvers()
		b := Ballot(1, 1)
		accept := From(0, &core.Accept{B: b, From: Pick[core.Instance](flawed, 6, 5), Values: []core.Value{Set("a")}})
		return FirstOf(h.Traced(0, 1, &core.Event{Action: core.ActHandOver, Ballot: b, Instance: 5}), h.Sent(accept))
	}},
	{Flaw: "a process grants in a ballot that it was told is handed over", Run: func(flawed bool) *Violation {
		h := NewHandOvers()
		return FirstOf(h.Traced(1, 1, &core.Event{Action: core.ActRelease, Ballot: Ballot(2, 1)}),
			h.Traced(1, Pick[uint32](flawed, 1, 2), &core.Event{Action: core.ActGrant, Ballot: Ballot(2, 1)}))
	}},
	{Flaw: "or in an earlier one", Run: func(flawed bool) *Violation {
		h := NewHandOvers()
		return FirstOf(h.Traced(1, 1, &core.Event{Action: core.ActRelease, Ballot: Ballot(2, 1)}),
			h.Traced(1, 1, &core.Event{Action: core.ActGrant, Ballot: Ballot(Pick[uint64](flawed, 1, 3), 1)}))
	}},
}
