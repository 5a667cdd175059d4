package kvstore

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	// stepCost is the cost, in bytes, of one step of a sequence.
	stepCost = 256
	// mvccStepCost is the cost of one operation or comparison in the MVCC store. It is higher than
	// stepCost, because each of them loads the current value of its key.
	mvccStepCost = 4 << 10
	// maxFunctionWork is the limit on the data that the user functions of one update access.
	maxFunctionWork = 32 << 20
)

// DemandOf estimates the cost of an update of the native key space. The caller sets the fields that
// identify the client.
func DemandOf(u command.Update) core.Demand {
	return core.Demand{Cost: uint32(stepCost * command.Steps(u)), MaxWork: maxWork(u)}
}

func maxWork(u command.Update) (work uint32) {
	switch u := u.(type) {
	case command.DeletePrefix:
		return mvcc.MaxReadBytes // the work has no limit, so assume that of the largest MVCC update
	case command.UserFunction:
		return maxFunctionWork
	case command.UpdateAs:
		return maxWork(u.Update)
	case command.Sequence:
		for _, step := range u.Updates {
			work = max(work, maxWork(step))
		}
		return work
	default:
		return 0
	}
}

// MVCCDemandOf is like DemandOf for an update of the MVCC store.
func MVCCDemandOf(request mvcc.Request) core.Demand {
	steps, maxWork := mvcc.Estimate(request)
	return core.Demand{Cost: uint32(mvccStepCost * steps), MaxWork: uint32(maxWork)}
}
