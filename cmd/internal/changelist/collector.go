package changelist

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// MaxKeysListed is the number of selected keys that one update may change before its changes are
// summarized.
const MaxKeysListed = 10

// collector converts the effects of replayed instances to Changes. It holds at most MaxKeysListed
// changes, whatever the size of an update.
type collector struct {
	query  Query
	emit   func(Change) error
	result *Result
	err    error // first error from emit

	update  Update   // the update whose effects are arriving
	listed  bool     // whether the instance is in the interval of the query
	effects int      // number of effects of the update
	pending []Change // changes of the update that have not been emitted
}

func (c *collector) observer() kvstore.Observer {
	return kvstore.Observer{Keys: c.query.Keys, Values: c.query.Values, Effect: c.add}
}

// beginInstance must be called before an instance is applied, and flush afterwards.
func (c *collector) beginInstance(timeline int, i core.Instance, at core.WallTime) {
	c.update = Update{Timeline: timeline, Instance: i, Time: at}
	c.listed = at >= c.query.Since
}

func (c *collector) add(cause kvstore.Cause, e kvstore.Effect) bool {
	if !c.listed {
		return true
	}
	if e.MVCC != c.query.MVCC {
		c.result.InOtherSpace++
		return true
	}
	if c.effects == 0 || cause.Index != c.update.Index {
		c.flush()
		c.update.describe(cause)
		c.result.Last = c.update
		c.result.Updates++
	}
	c.effects++
	switch {
	case c.query.EveryKey:
		c.send(changeOf(c.update, e))
	case c.effects <= MaxKeysListed:
		c.pending = append(c.pending, changeOf(c.update, e))
	default:
		if c.effects == MaxKeysListed+1 {
			c.summarizePending()
		}
		c.summarize(changeOf(c.update, e))
	}
	return c.err == nil
}

func (c *collector) summarizePending() {
	c.result.Summarized = true
	singles := c.pending
	c.pending = nil
	for _, change := range singles {
		c.summarize(change)
	}
}

// summarize adds the change of one key to the pending summary of its kind.
func (c *collector) summarize(change Change) {
	n := slices.IndexFunc(c.pending, func(summary Change) bool { return summary.Kind == change.Kind })
	if n < 0 {
		c.pending = append(c.pending, change)
		return
	}
	c.pending[n].add(change.Key)
}

// flush emits the remaining changes of the current update.
func (c *collector) flush() {
	for _, change := range c.pending {
		c.send(change)
	}
	c.pending = nil
	c.effects = 0
}

func (c *collector) send(change Change) {
	if c.err == nil {
		c.err = c.emit(change)
	}
}
