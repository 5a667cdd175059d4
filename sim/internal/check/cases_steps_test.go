package check

import (
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

var expectationCases = []oracle.Case{
	{Flaw: "a master is expected, but no node is started", Run: func(flawed bool) *oracle.Violation {
		step, err := steps.Parse("at 0s: expect there is a master within 4s", 1, nil)
		if err != nil {
			panic(err)
		}
		s := newStage(stage.Options(1))
		steps.Script{Steps: []steps.Step{step}}.Install(s.World)
		if !flawed {
			s.StartAll()
		}
		s.Wait(50)
		return s.Found()
	}},
}
