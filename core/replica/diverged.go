package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// checkVerdict acts on the node's comparison of digests. A node whose state differs from the
// others' serves nothing from then on, keeps its state as evidence, and fetches a snapshot.
func (r *Replica) checkVerdict() {
	v := r.node.Verdict()
	if v == r.verdict {
		return
	}
	r.verdict = v
	if v != core.VerdictNone {
		r.counts.doubts++
	}
	switch v {
	case core.VerdictDiverged:
		r.resetLabel = fmt.Sprintf("diverged-%d", r.applier.applied)
		r.counts.diverged++
		r.publishView(nil, 0)
	case core.VerdictUnverified:
		r.publishView(nil, 0)
	case core.VerdictNone:
	}
}

// tickReset sets a diverged store aside once the running jobs have ended.
func (r *Replica) tickReset(now core.Time) {
	if r.resetLabel != "" && r.installer.phase == installFetching && !r.installer.busy {
		r.abandonInstall(now, "the state machine is about to be set aside")
	}
	if r.resetLabel == "" || !r.idle() || r.installer.phase != installIdle || r.installer.logBase != 0 {
		return
	}
	label := r.resetLabel
	r.closeExports()
	r.abortImport()
	if err := r.sm.Reset(label); errors.Is(err, disk.ErrFull) {
		return // nothing has changed; every Flush tries again
	} else if err != nil {
		r.output.Fatal = fmt.Errorf("the diverged store can't be set aside: %w", err)
		return
	}
	r.resetLabel = ""
	r.rebuild(now)
}

// rebuild makes the node wait for a snapshot, because replaying the log can't bring the state
// machine up to date.
func (r *Replica) rebuild(now core.Time) {
	if r.rebuilding {
		return
	}
	r.rebuilding = true
	r.readFloor = max(r.readFloor, r.applier.applied) // weak reads don't go back, though the snapshot may be older
	r.applier.applied = r.sm.Applied()
	r.checkpointer = checkpointer{}
	r.checkpointer.init(r.sm, now)
	r.memoryFull = r.sm.Full()
	r.publishView(nil, 0)
	r.step(now, core.Rebuild{})
}
