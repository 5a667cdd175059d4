package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// checkVerdict acts on the comparison of digests (core/marks.go). A node
// that differs from the others serves nothing from then on, keeps its state as
// evidence, and gets a snapshot.
func (r *Replica) checkVerdict() {
	v := r.node.Verdict()
	if v == r.verdict {
		return
	}
	r.verdict = v
	switch v {
	case core.VerdictDiverged:
		r.resetting = fmt.Sprintf("diverged-%d", r.applier.applied)
		r.counts.diverged++
		r.show(nil, 0)
	case core.VerdictUnverified:
		r.show(nil, 0)
	case core.VerdictNone:
	}
}

// readable says that this node's state may be shown to readers at all. A witness
// folds its log into a state like everybody, and shows it to nobody. A state machine that
// failed may be anywhere between two instances.
func (r *Replica) readable() bool {
	right := r.verdict == core.VerdictNone && !r.rebuilding && r.stopping.why == nil
	return right && r.applier.applied >= r.shown && !r.node.Witness(r.cfg.Core.Self)
}

// tickReset throws the state away as soon as nothing runs.
func (r *Replica) tickReset(now core.Instant) {
	if r.resetting != "" && r.inst.phase == installFetching && !r.inst.busy {
		r.giveUpInstall(now, "the state machine is about to be set aside")
	}
	if r.resetting == "" || !r.idle() || r.inst.phase != installIdle || r.inst.logBase != 0 {
		return
	}
	label := r.resetting
	r.closeExports()
	r.abortImport()
	if err := r.sm.Reset(label); errors.Is(err, disk.ErrFull) {
		return // nothing has changed; it is tried again at each turn
	} else if err != nil {
		r.out.Fatal = fmt.Errorf("the diverged store can't be set aside: %w", err)
		return
	}
	r.resetting = ""
	r.rebuild(now)
}

// rebuild waits for a snapshot: the state machine has less than the log can
// replay.
func (r *Replica) rebuild(now core.Instant) {
	if r.rebuilding {
		return
	}
	r.rebuilding = true
	r.shown = max(r.shown, r.applier.applied) // weak reads don't go back, though the snapshot may be older
	r.applier.applied = r.sm.Applied()
	r.ckpt = checkpoints{}
	r.ckpt.init(r.sm, now)
	r.full = r.sm.Full()
	r.show(nil, 0)
	r.step(now, core.Rebuild{})
}
