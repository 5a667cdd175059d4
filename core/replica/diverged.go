package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// checkVerdict acts on the result of comparing state digests with peers. The node stops serving
// reads if the digests differ and no majority confirms its own. If a majority agrees on another
// digest, the node also moves its store file aside for analysis and fetches a snapshot.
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

// tickReset moves a diverged store file aside once all running jobs have finished.
func (r *Replica) tickReset(now core.Time) {
	if in := &r.installer; r.resetLabel != "" && (in.phase == installFetching || in.phase == installBuilding) && !in.busy {
		r.abortImport()
		r.abandonInstall(now, "the diverged store is about to be moved aside")
	}
	if r.resetLabel == "" || !r.idle() || r.installer.phase != installIdle || r.installer.logBase != 0 {
		return
	}
	label := r.resetLabel
	r.closeExports()
	r.abortImport()
	if err := r.sm.Reset(label); errors.Is(err, disk.ErrFull) {
		return // the store is unchanged, and the next Flush retries
	} else if err != nil {
		r.output.Fatal = fmt.Errorf("cannot move the diverged store aside: %w", err)
		return
	}
	r.resetLabel = ""
	r.storeReplaced(now)
	r.rebuild(now)
}

// rebuild makes the node wait for a snapshot. It is called when replaying the log cannot bring the
// state machine up to date.
func (r *Replica) rebuild(now core.Time) {
	if r.rebuilding && r.applier.applied == r.sm.Applied() {
		return
	}
	r.rebuilding = true
	// The snapshot may be older than the current state. Refuse reads until the current instance has
	// been applied again, so that they never go back in time.
	r.readFloor = max(r.readFloor, r.applier.applied)
	r.applier.applied = r.sm.Applied()
	r.checkpointer = checkpointer{}
	r.checkpointer.init(r.sm, now)
	r.memoryFull = r.sm.Full()
	r.publishView(nil, 0)
	r.step(now, core.Rebuild{})
}
