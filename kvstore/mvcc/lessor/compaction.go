package lessor

import (
	"cmp"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Retention configures automatic compaction. The master compacts history that is older than Age,
// and compacts the oldest history while the total size exceeds Bytes. For both fields, zero selects
// the default and a negative value disables the limit. Nodes may use different settings.
//
// Unless both limits are disabled, the master also compacts when a voter is short of disk space.
type Retention struct {
	Age   time.Duration
	Bytes int64
}

// Default values for the fields of Retention.
const (
	DefaultAge   = time.Hour
	DefaultBytes = 1 << 30
)

func (r Retention) withDefaults() Retention {
	return Retention{Age: cmp.Or(r.Age, DefaultAge), Bytes: cmp.Or(r.Bytes, DefaultBytes)}
}

// stepsPerAge limits age-based compaction to about this many runs per retention period
// (Retention.Age). It is small because each compaction can start a new history segment, and every
// segment adds a seek to reads of old revisions.
const stepsPerAge = 8

// compaction schedules automatic compactions by tracking the age of revisions. Every node measures
// a revision's age from the time at which it applied the revision, which gives a lower bound. A
// change of master therefore does not delay compaction, but a process restart does.
type compaction struct {
	Retention
	rare        rare.Hook
	ages        []revisionAge // creation times of the uncompacted revisions, oldest first
	sizeTarget  int64         // revision at which to compact to meet Retention.Bytes, or 0
	spaceLimit  int64         // bytes of history for which every voter has space, or 0 for no limit
	revision    int64         // newest revision observed
	revisionAt  core.Time     // time at which revision was observed
	compacted   int64         // newest compacted revision observed
	compactedAt core.Time     // time at which compacted was observed
}

// revisionAge records an upper bound on the time at which a revision was created.
type revisionAge struct {
	revision int64
	by       core.Time
}

func (c *compaction) observe(now core.Time, n mvcc.Counters, sizeTarget int64) {
	c.sizeTarget = sizeTarget
	if n.Revision != c.revision {
		c.revision = n.Revision
		c.revisionAt = now
	}
	if n.Compacted != c.compacted {
		c.compacted = n.Compacted
		c.compactedAt = now
	}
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

func (c *compaction) enabled() bool { return c.Age > 0 || c.Bytes > 0 }

// spaceTarget returns the revision at which to compact to meet spaceLimit, or 0.
func (c *compaction) spaceTarget(n *mvcc.Counters) int64 {
	if c.spaceLimit == 0 || !c.enabled() {
		return 0
	}
	return n.CompactionWithin(c.spaceLimit)
}

// purgeAfter is how long watchers have to read the newest revision before it is purged.
const purgeAfter = time.Second

// purgeDue returns the time at which to purge history that exceeds spaceLimit although it is
// compacted at the newest revision. The next update would allow a further compaction, but a full
// disk may prevent that update.
func (c *compaction) purgeDue(n *mvcc.Counters) core.Time {
	if c.spaceLimit == 0 || !c.enabled() || n.Compacted < n.Revision || n.HistoryBytes <= c.spaceLimit {
		return core.Never
	}
	return later(c.revisionAt, purgeAfter)
}

const (
	// trimAfter is how long running watchers have to read the events up to the compacted revision
	// before the old versions in their history segment are deleted.
	trimAfter = 5 * time.Second
	// minTrimmedBytes is the size below which those versions are left for the next compaction.
	minTrimmedBytes = 16 << 10
)

// trimDue returns the time at which to propose an mvcc.Trim. It does not depend on the retention
// settings, because it only completes a compaction that has already happened.
func (c *compaction) trimDue(n *mvcc.Counters) core.Time {
	if n.ObsoleteBytes < rare.Limit[int64](c.rare, rare.TrimBytes, minTrimmedBytes) {
		return core.Never
	}
	return later(c.compactedAt, rare.Limit(c.rare, rare.TrimDelay, trimAfter))
}

// due returns the time at which the next compaction is needed.
func (c *compaction) due(n *mvcc.Counters) core.Time {
	switch {
	case c.sizeTarget > 0 || c.spaceTarget(n) > 0:
		return 0
	case len(c.ages) > 0:
		return c.tooOldAt(0)
	default:
		return core.Never
	}
}

// target returns the revision at which to compact now.
func (c *compaction) target(now core.Time, n *mvcc.Counters) int64 {
	revision := max(c.sizeTarget, c.spaceTarget(n))
	for i := 0; i < len(c.ages) && now >= c.tooOldAt(i); i++ {
		revision = max(revision, c.ages[i].revision)
	}
	return revision
}
