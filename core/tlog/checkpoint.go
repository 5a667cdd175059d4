package tlog

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// A state machine holds only chosen values, and no promise. So its checkpoint can serve as a
// snapshot for any log of the same cluster: for a new log if the old one was lost, and for the
// old one if it turns up again. The store is not changed for that, so there is no order of
// writes on two disks that a crash could break.

// SetStateMachine fills in the options that describe the state machine. The state machine must have
// applied nothing since it was opened.
func (o *Options) SetStateMachine(sm core.StateMachine) {
	o.Checkpoint, _ = sm.Checkpoints()
	o.Installed, o.Setting, o.Owner, o.Keep = sm.Installed(), sm.Setting(), sm.Owner(), sm.Keep
}

// keepsForeignStore reports whether the checkpoint was written beside another log and counts as
// a snapshot. It runs before reconcile, so that a store that is refused makes no entry void.
func (l *Log) keepsForeignStore(id *idFile, r *recovery) (bool, error) {
	o := &l.opts
	if o.Keep == nil || o.Owner == id.incarnation || o.Owner.IsZero() && o.Checkpoint == 0 {
		return false, nil
	}
	var cluster core.Incarnation
	if g, err := core.DecodeGenesis(r.genesis); err == nil {
		cluster = g.Cluster
	}
	if err := o.Keep(cluster); err != nil {
		return false, err
	}
	r.reportf("kept the store of log directory %v, at instance %d", o.Owner, o.Checkpoint)
	return true, nil
}

// whyObsolete says why a new log, of a new incarnation, must replace this one; "" if none must.
//
// A log that is an older copy holds nothing that its store lacks, and has forgotten promises.
// Neither it nor the store can tell under which member id: the lost part may have assigned one.
// A log that was begun above a kept store and never joined a cluster is useless without that
// store.
func (l *Log) whyObsolete(r *recovery, ahead bool) string {
	o := &l.opts
	unused := len(r.genesis) == 0 && !r.genesisLost && r.damage.none() && r.last == 0 && r.voidThrough > 0
	switch {
	case o.Keep == nil:
		return ""
	case ahead && o.Keep(core.Incarnation{}) == nil:
		return "the log is an older copy, and has forgotten promises"
	case unused && (r.voidThrough != o.Checkpoint || !bytes.Equal(r.setting, o.Setting)):
		return "the log is empty, and was begun for another store"
	}
	return ""
}

// renew resets the chain and the recovery to those of a new log. The old segments count until ID
// is written.
func (l *Log) renew(chain *segmentChain, r *recovery, why string) {
	chain.close()
	*chain = segmentChain{d: l.d, dir: l.opts.Dir, id: l.newID(), headerBuf: l.headerBuf, readOnly: chain.readOnly}
	*r = recovery{damage: newDamage(), name: l.opts.Dir, report: r.report}
	l.index = index{extentBytes: l.index.extentBytes}
	r.reportf("%s: made a new log, incarnation %v", why, chain.id.incarnation)
}

// The setting that Open returns reflects every entry through the commit index. A node that
// missed a change of members would count the votes of the old members for ever. So the setting
// is written before a commit index that covers it, or with it. That holds for a batch
// (queue.peek), and for the header of a segment that continues from a checkpoint or a snapshot,
// since the store may be lost later. A damaged record of the setting is recomputed from the
// entries.

// repairSetting recomputes a lost setting from the chosen entries. It must run before the newest
// segment is replaced, which leaves no trace of the damaged record.
func (l *Log) repairSetting(chain *segmentChain, r *recovery, checkpoint core.Instance) error {
	next := max(r.settingThrough, checkpoint) + 1
	if !r.settingLost || next > r.state.Commit {
		return nil
	}
	reader, err := l.readOnlyLog(*chain)
	if err != nil {
		return err
	}
	for next <= r.state.Commit {
		j := reader.NextRead(next, r.state.Commit, carryBytes)
		j.Run()
		entries, err := reader.FinishRead(j)
		if err != nil {
			return fmt.Errorf("%w (T104): %s: the record of the cluster's members and waivers is gone, and so are the entries that led to it (%w); "+joinAnew, ErrDamaged, r.name, err)
		}
		for _, e := range entries {
			if e.Value.Sets() {
				r.setting = core.SettingAfter(r.setting, e.Instance, e.Value)
			}
		}
		next += core.Instance(len(entries))
	}
	return nil
}

// readOnlyLog returns a log that only reads, also from the newest segment as it was found.
func (l *Log) readOnlyLog(chain segmentChain) (*Log, error) {
	reader := &Log{d: l.d, opts: l.opts, base: l.base, index: index{extentBytes: l.index.extentBytes}}
	r := &recovery{damage: newDamage(), base: l.base}
	chain.readOnly = true
	err := chain.visit(r, &reader.index, l.opts.Checkpoint)
	reader.damage = r.damage
	reader.segments = r.segments
	return reader, err
}

// laterSetting returns next, unless current is of a later instance. That happens when a queued
// record is written behind a header with the setting of a snapshot.
func laterSetting(current, next []byte) []byte {
	c, errC := core.DecodeSetting(current)
	n, errN := core.DecodeSetting(next)
	if len(next) == 0 || errC == nil && errN == nil && c.Instance > n.Instance {
		return current
	}
	return next
}
