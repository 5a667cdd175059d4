package mvccclients

import (
	"math"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/locks"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// observer follows the holder of the contenders' lock on one node, like an Observe call of the Election
// service.
type observer struct {
	*client
	process  process
	state    locks.Observer
	reported mvcc.Entry
}

func (o *observer) step() {
	o.sleep(1 + o.Below(16))
	if o.process.node == nil || !o.read(o.process, o.catchUp) {
		o.process = o.anyProcess()
		o.state = locks.NewObserver(serviceLock)
	}
}

// catchUp checks each leader that the node reports. The last one must be the current leader, if there is
// one.
func (o *observer) catchUp(r mvcc.Reader, at core.Instance) {
	n := o.process.node
	model := o.checker.After(at)
	for more := true; more; {
		next, seen, err := o.state.Next(r, &budget{left: math.MaxInt64})
		if o.excuses(n, err) {
			return
		}
		if err != nil {
			o.report(n, oracle.Violated("lock-service", "an observer cannot read the queue: %v", err))
			return
		}
		o.state = next
		more = seen.More
		if seen.Leader.Version == 0 {
			continue
		}
		o.reported = seen.Leader
		if then := queueAt(model, seen.Revision); then.Refusal != mvcc.ErrCompacted {
			o.report(n, oracle.CheckLeader(then.Entries, o.reported))
		}
	}
	if queue := queueAt(model, 0).Entries; len(queue) > 0 {
		o.report(n, oracle.CheckLeader(queue, o.reported))
	}
}
