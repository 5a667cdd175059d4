package kvstore

import (
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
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

// DemandOf estimates the cost of an update. The caller sets the fields that identify the client. view is a
// recent state, or nil to assume the worst for an update of the MVCC store.
func DemandOf(u command.Update, view *View) core.Demand {
	_, bare := command.Caller(u)
	if envelope, isMVCC := bare.(command.MVCCUpdate); isMVCC {
		request, _ := mvcc.Decode(envelope.Request) // Validate rejects a malformed request
		estimate := mvcc.WorstCase(request)
		if estimate.Work > 0 && view != nil && view.mvcc != nil {
			estimate = mvcc.EstimateIn(view.MVCC(), request, admission.CostlyWork, nil)
		}
		return MVCCDemandOf(estimate, len(envelope.Request))
	}
	demand := core.Demand{Cost: uint32(stepCost * command.Steps(u))}
	addVariableSteps(&demand, bare)
	return demand
}

// addVariableSteps accounts for the steps of a native update whose work is known only afterwards. The
// scheduler prices them by the measured work of the client's previous updates.
func addVariableSteps(demand *core.Demand, u command.Update) {
	switch u := u.(type) {
	case command.DeletePrefix: // writes one tombstone, and visits only the keys in the memtables
		demand.VariableSteps++
	case command.UserFunction:
		demand.VariableSteps++
		demand.Work = maxFunctionWork / admission.UncertainDivisor
	case command.RevokeLeases:
		demand.Work = mvcc.MaxReadBytes
	case command.AuthCall: // a change of a role computes the access of all its users again
		demand.Work = auth.MaxPermissions * 64
	case command.Sequence:
		for _, step := range u.Updates {
			addVariableSteps(demand, step)
		}
	default:
	}
}

// MVCCDemandOf is like DemandOf for an update of the MVCC store with the given estimate and encoded size.
//
// The result adds to the cost. That keeps the results of the updates in flight, and thus of one instance,
// below the size at which results are dropped.
func MVCCDemandOf(e mvcc.Estimate, updateBytes int) core.Demand {
	return core.Demand{Cost: uint32(mvccStepCost*int64(e.Steps) + e.ResultBytes/8),
		Work: uint32(uncoveredWork(e.Work, updateBytes)), VariableSteps: uint32(e.VariableSteps)}
}

const entryWork = admission.EntryWork

// The master charges an update for its size before it is applied. That charge covers workPerByte
// times the size, plus coveredWork, so that a put costs the same in both key spaces.
const (
	workPerByte = 4
	coveredWork = 4 << 10
)

func uncoveredWork(work int64, updateBytes int) int64 {
	return max(0, work-workPerByte*int64(updateBytes)-coveredWork)
}

// checkpointWork is the work after which a checkpoint is started. It takes about a second to repeat.
const checkpointWork = 512 << 20

// Work implements core.Applier.
func (s *Store) Work() []core.UpdateWork { return s.work }

// TotalWork implements core.StateMachine.
func (s *Store) TotalWork() int64 { return s.totalWork.Load() }

// workCounter is a running total of the entries and bytes accessed (see admission.EntryWork). It may differ
// between nodes.
type workCounter struct{ atomic.Int64 }

// add does nothing if c is nil.
func (c *workCounter) add(work int64) {
	if c != nil {
		c.Add(work)
	}
}

// noteWork records the work of the update at the given position in its batch.
func (s *Store) noteWork(index int, work int64, updateBytes int) {
	work = uncoveredWork(work, updateBytes)
	if work > 0 {
		s.work = append(s.work, core.UpdateWork{Index: index, Work: work})
		s.counters.work += work
	}
}

// freezeIfReplayIsLong starts a local checkpoint after updates that wrote little but did much work.
// A restart would otherwise repeat all of that work before the node serves a request.
func (s *Store) freezeIfReplayIsLong() {
	if s.counters.work < rare.Limit[int64](s.opts.Rare, rare.ReplayWork, checkpointWork) {
		return
	}
	if b := s.base.p.Load(); b.root != nil && b.immutable == nil {
		s.freeze(false)
	}
}

// CostOf returns the memory and the work (see admission.EntryWork) for which an argument of the
// callback of View.QueryWithin stands.
func CostOf(reserved int) (memory, work int64) {
	if reserved == ReserveLongScan {
		return 0, LongScanEntries * admission.EntryWork
	}
	// EntryWork covers the overhead of a list item, so that a key costs the same on both ports.
	return int64(reserved), admission.EntryWork + int64(max(reserved-ListItemOverhead, 0))
}
