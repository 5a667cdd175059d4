package lessor

import (
	"cmp"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Retention says when the master compacts history by itself: what is older than Age, and the oldest while
// there is more than Bytes. 0 means the default, less than 0 no such limit. Nodes may differ in it.
type Retention struct {
	Age   time.Duration
	Bytes int64
}

// The defaults of Retention.
const (
	DefaultAge   = time.Hour
	DefaultBytes = 1 << 30
)

func (r Retention) withDefaults() Retention {
	return Retention{Age: cmp.Or(r.Age, DefaultAge), Bytes: cmp.Or(r.Bytes, DefaultBytes)}
}

// stepsPerAge is in how many steps an Age of history is compacted. Each closes a run, and a read of an old
// state seeks once per run.
const stepsPerAge = 8

// compaction knows how old revisions are at least. Every node counts from when it applied them, so a change
// of master delays nothing; a restart does.
type compaction struct {
	Retention
	ages        []revisionAge // oldest first, all above the compacted revision
	overflowing int64         // as in notes
}

// revisionAge says that a revision existed by some time.
type revisionAge struct {
	revision int64
	by       core.Time
}

func (c *compaction) observe(now core.Time, n mvcc.Counters, overflowing int64) {
	c.overflowing = overflowing
	for len(c.ages) > 0 && c.ages[0].revision <= n.Compacted || len(c.ages) > 1 && now >= c.tooOldAt(1) {
		c.ages = c.ages[1:]
	}
	switch last := len(c.ages) - 1; {
	case c.Age < 0 || n.Revision <= max(n.Compacted, 1):
	case last >= 0 && now <= c.ages[last].by:
		c.ages[last].revision = n.Revision
	case last < 0 || n.Revision > c.ages[last].revision:
		c.ages = append(c.ages, revisionAge{n.Revision, later(now, c.Age/stepsPerAge)})
	}
}

func (c *compaction) tooOldAt(i int) core.Time { return later(c.ages[i].by, c.Age) }

// due is when target gives a revision.
func (c *compaction) due() core.Time {
	switch {
	case c.overflowing > 0:
		return 0
	case len(c.ages) > 0:
		return c.tooOldAt(0)
	default:
		return core.Never
	}
}

// target returns the revision at which to compact now.
func (c *compaction) target(now core.Time) int64 {
	revision := c.overflowing
	for i := 0; i < len(c.ages) && now >= c.tooOldAt(i); i++ {
		revision = max(revision, c.ages[i].revision)
	}
	return revision
}
