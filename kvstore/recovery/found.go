package recovery

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Contents summarizes a recovered or restored state.
type Contents struct {
	Keys  int // number of native keys
	Users int
	// Enforced is true if access control is on.
	Enforced bool
	// MVCC holds the counters of the MVCC store before the recovery. They are zero if the MVCC store
	// is disabled.
	MVCC mvcc.Counters
	// Revision is the revision at which the MVCC store continues, or 0 if it is disabled.
	Revision int64
	// Repeatable is true if a second recovery of the same state could continue at the same Revision.
	// This happens only while the machine's clock is behind the time or the revision of that state.
	Repeatable bool
	// AheadOfClock is true if Revision is above the value that corresponds to the current time.
	AheadOfClock bool
	// Version is the protocol version of the cluster that the state comes from, or 0 if the state records none.
	Version byte
}

// ContentsOf summarizes a store that Rehearse has returned.
func ContentsOf(store *kvstore.Store, now time.Time) (Contents, error) {
	return contentsOf(store, false, now)
}

// contentsOf is like ContentsOf. fromKeySpace is true if the log time of the store is KeySpace.SavedAt.
func contentsOf(store *kvstore.Store, fromKeySpace bool, now time.Time) (c Contents, err error) {
	v := store.View().(*kvstore.View)
	defer v.Release()
	setting, _ := core.DecodeSetting(store.LogState().Setting) // core.Recovery.Found reports the error
	c.Version = setting.Version
	c.Users = v.Policy().Len()
	c.Enforced = !v.Policy().Open()
	if c.Keys, err = v.KeyCount(); err != nil {
		return c, err
	}
	if r := v.MVCC(); r != nil {
		c.MVCC, err = mvcc.ReadCounters(r)
		old := c.MVCC.Revision
		reached := reachedAt(old, fromKeySpace || old > c.MVCC.Compacted, store.LogState().Clock.Time, now)
		c.Revision, c.Repeatable = nextRevision(old, reached, now)
		c.AheadOfClock = c.Revision > clockRevision(old, now)
	}
	return c, err
}

// founding describes the cluster that a recovery or a restore creates.
type founding struct {
	// Recovery lacks Start, Cluster and the survivor's incarnation.
	core.Recovery
	round  uint64       // highest round that the old cluster is known to have used
	policy *auth.Policy // replaces the users of the store, unless it is nil
	// revision is the lowest revision at which the MVCC store may continue.
	revision     int64
	fromKeySpace bool // see contentsOf
}

// found creates the identity of the new cluster, records it in the intent, and durably binds the store
// to it. The intent must already have its incarnation. found returns the contents of the store.
func (in *intent) found(store *kvstore.Store, f founding, now time.Time, random func([]byte)) (Contents, error) {
	contents, err := contentsOf(store, f.fromKeySpace, now)
	if err != nil {
		return contents, err
	}
	seed := &in.seed
	f.Start = f.Through
	f.Survivor.Incarnation = seed.Incarnation
	random(f.Cluster[:])
	if seed.Genesis, seed.Setting, err = f.Found(); err != nil {
		return contents, advice.Explain(err)
	}
	stored, err := store.HighestRound()
	if err != nil {
		return contents, err
	}
	round := nextRound(max(f.round, stored), now)
	seed.State = core.HardState{Commit: f.Start, Promised: core.Ballot{Round: round, Member: seed.Genesis.Voters[0].Member}}
	options := kvstore.RebindOptions{Owner: seed.Incarnation, Setting: seed.Setting, Revision: contents.Revision, Now: core.WallTimeOf(now), Policy: f.policy}
	if options.Revision == 0 {
		floor := store.RevisionFloor()
		options.Revision, _ = nextRevision(floor, reachedAt(floor, false, store.LogState().Clock.Time, now), now)
	}
	options.Revision = max(options.Revision, f.revision)
	if contents.Revision != 0 {
		contents.Revision = options.Revision
	}
	if f.policy != nil {
		contents.Users = f.policy.Len()
		contents.Enforced = !f.policy.Open()
	}
	return contents, store.Rebind(options)
}
