package check

import (
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

var sizeLimitCases = []oracle.Case{
	{Flaw: "a refusal below the limit", Run: func(flawed bool) *oracle.Violation {
		return checkSizeRefusal(0, command.Set{Key: "k"}, flawed, false, oracle.AddsData)
	}},
	{Flaw: "a deletion is refused", Run: func(flawed bool) *oracle.Violation {
		return checkSizeRefusal(0, command.Delete{Key: "k"}, flawed, true, oracle.WritesNothing)
	}},
	{Flaw: "an overwrite is refused", Run: func(flawed bool) *oracle.Violation {
		return checkSizeRefusal(0, command.Set{Key: "k"}, flawed, true, oracle.Overwrites)
	}},
	{Flaw: "a new key is accepted above the limit", Run: func(flawed bool) *oracle.Violation {
		return checkSizeRefusal(0, command.Set{Key: "k"}, !flawed, true, oracle.AddsData)
	}},
	{Flaw: "the alarm does not rise", Run: func(flawed bool) *oracle.Violation {
		return checkSizeStatus(0, replica.SizeStatus{Limit: 160, Bytes: 161, Exceeded: !flawed}, 160, 161)
	}},
	{Flaw: "the alarm does not clear", Run: func(flawed bool) *oracle.Violation {
		return checkSizeStatus(0, replica.SizeStatus{Limit: 160, Bytes: 160, Exceeded: flawed}, 160, 160)
	}},
	{Flaw: "a wrong size above the limit", Run: func(flawed bool) *oracle.Violation {
		s := replica.SizeStatus{Limit: 160, Bytes: oracle.Pick[int64](flawed, 199, 200), Exceeded: true}
		return checkSizeStatus(0, s, 160, 200)
	}},
	{Flaw: "too low a size below the limit", Run: func(flawed bool) *oracle.Violation {
		return checkSizeStatus(0, replica.SizeStatus{Limit: 160, Bytes: oracle.Pick[int64](flawed, 89, 90)}, 160, 100)
	}},
}
