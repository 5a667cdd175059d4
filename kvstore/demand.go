package kvstore

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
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

// DemandOf estimates the cost of an update. The caller sets the fields that identify the client.
func DemandOf(u command.Update) core.Demand {
	_, bare := command.Caller(u)
	if envelope, isMVCC := bare.(command.MVCCUpdate); isMVCC {
		if request, err := mvcc.Decode(envelope.Request); err == nil {
			return MVCCDemandOf(request)
		}
	}
	return core.Demand{Cost: uint32(stepCost * command.Steps(u)), MaxWork: maxWork(u)}
}

func maxWork(u command.Update) (work uint32) {
	switch u := u.(type) {
	case command.DeletePrefix:
		return mvcc.MaxReadBytes // the work has no limit, so assume that of the largest MVCC update
	case command.RevokeLeases:
		return mvcc.MaxReadBytes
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

// MVCCDemandOf is like DemandOf for an update of the MVCC store that is already decoded.
func MVCCDemandOf(request mvcc.Request) core.Demand {
	steps, maxWork := mvcc.Estimate(request)
	return core.Demand{Cost: uint32(mvccStepCost * steps), MaxWork: uint32(maxWork)}
}

// ResultCost returns the amount to add to core.Demand.Cost for an MVCC update that is expected to
// return the given number of bytes. It keeps the results of the updates in flight, and thus of one
// instance, below the size at which results are dropped.
func ResultCost(bytes int64) uint32 { return uint32(min(bytes, mvcc.MaxResultBytes) / 8) }

const entryWork = admission.EntryWork

// The master charges an update for its size before it is applied. That charge covers workPerByte
// times the size, plus coveredWork, so that a put costs the same in both key spaces.
const (
	workPerByte = 4
	coveredWork = 4 << 10
)

// checkpointWork is the work after which a checkpoint is started. It takes about a second to repeat.
const checkpointWork = 512 << 20

// Work implements core.Applier.
func (s *Store) Work() []core.UpdateWork { return s.work }

// totalWork returns a running total of the work in both key spaces.
func (s *Store) totalWork() int64 {
	work := s.txn.mutable.work
	if s.mvcc != nil {
		work += s.mvcc.work + s.mvcc.mutable.work
	}
	return work
}

// noteWork records the work of the update at the given position in its batch.
func (s *Store) noteWork(index int, work int64, updateBytes int) {
	work -= workPerByte*int64(updateBytes) + coveredWork
	if work > 0 {
		s.work = append(s.work, core.UpdateWork{Index: index, Work: work})
		s.counters.work += work
	}
}

// freezeIfReplayIsLong starts a local checkpoint after updates that wrote little but did much work.
// A restart would otherwise repeat all of that work before the node serves a request.
func (s *Store) freezeIfReplayIsLong() {
	if s.counters.work < checkpointWork {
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
