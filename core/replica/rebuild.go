package replica

import "github.com/openvstorage/arakoon-go/core"

// This file takes the state machine out of service until its store has been replaced, and back.

// rebuild makes the node wait for a snapshot. It is called when replaying the log cannot bring the
// state machine up to date.
func (r *Replica) rebuild(now core.Time) {
	if r.rebuilding && r.applier.applied == r.sm.Applied() {
		return
	}
	assert(!r.applier.busy(), "the state machine is not taken out of service during an apply job")
	r.rebuilding = true
	// The snapshot may be older than the current state. Refuse reads until the current instance has
	// been applied again, so that they never go back in time.
	r.readFloor = max(r.readFloor, r.applier.applied)
	r.applier.applied = r.sm.Applied()
	r.checkpointer.init(now)
	r.freezer.init(now)
	r.publishView(nil, 0)
	r.step(now, core.Rebuild{})
}

// halt stops applying entries and serving reads until the store has been replaced. Unlike rebuild,
// it leaves the store as it is. The node continues to vote.
func (r *Replica) halt(now core.Time) {
	if r.rebuilding {
		return
	}
	r.rebuilding = true
	r.readFloor = max(r.readFloor, r.applier.applied)
	r.publishView(nil, 0)
	withdraw := func(now core.Time, _ error) {
		if r.rebuilding {
			r.step(now, core.Rebuild{})
		}
	}
	if r.Leads() {
		r.handOvers.try(now, &handOver{to: core.NoSeat, temporary: true, deadline: now.Add(r.handOverTimeout()),
			onDone: withdraw})
		return
	}
	withdraw(now, nil)
}

// resumeFrom lets the node apply entries again, after the state machine has adopted a store file that
// ends at the given instance. It reports whether that state is older than the previous one.
func (r *Replica) resumeFrom(through core.Instance) (rewound bool) {
	r.rebuilding = false
	rewound = through < r.applier.applied
	if rewound { // reads must not go back in time
		r.readFloor = max(r.readFloor, r.applier.applied)
	}
	r.applier.applied = through
	return rewound
}

// closeExports closes the checkpoints that are open for peers and for backups.
func (r *Replica) closeExports() {
	r.backups.revoke(errBackupRevoked)
	r.exporter.closeAll()
}

// storeReplaced ends the repairs that the new store file completes.
func (r *Replica) storeReplaced(now core.Time) {
	r.storeGeneration++
	r.repair.noteStoreReplaced()
	r.syncer.noteSynced(now, r.syncer.synced)
}
