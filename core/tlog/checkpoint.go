package tlog

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// A state machine's checkpoint can serve as a snapshot for any log of the same cluster, because it
// contains only chosen values and no promises. For example, it can be used with a new log after the
// old one is lost, and again with the old log if that reappears.
//
// Reusing a checkpoint does not modify the store file, so a crash cannot leave the two disks
// inconsistent.

// SetStateMachine sets the options that describe the checkpoint of sm. It must be called before sm
// applies any entries.
func (o *Options) SetStateMachine(sm core.StateMachine) {
	o.Checkpoint, _ = sm.Checkpoints()
	o.Installed = sm.Installed()
	o.Setting = sm.LogState().Setting
	o.Owner = sm.Owner()
	o.Keep = sm.Keep
}

// keepsForeignStore reports whether the checkpoint was made from a different log and may be treated
// as a snapshot. It must run before reconcile, so that a rejected checkpoint does not cause any
// entries to be discarded.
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
	r.reportf("kept the store file that was written with log incarnation %v, at instance %d", o.Owner, o.Checkpoint)
	return true, nil
}

// obsoleteReason returns the reason why this log must be replaced by a new log with a new
// incarnation, or "" if the log can be used. There are two cases:
//
//   - The log was rolled back to an older copy. It has lost promises and contains nothing that the
//     state machine lacks. The node cannot tell under which member ID it made those promises,
//     because the lost part of the log may have assigned a new one.
//   - The log was created for a different store file and never joined a cluster. It is useless
//     without that store file.
func (l *Log) obsoleteReason(r *recovery, ahead bool) string {
	o := &l.opts
	unused := len(r.genesis) == 0 && !r.genesisLost && r.damage.none() && r.last == 0 && r.voidThrough > 0
	switch {
	case o.Keep == nil:
		return ""
	case ahead && o.Keep(core.Incarnation{}) == nil:
		return "the log is an older copy and has lost promises"
	case unused && (r.voidThrough != o.Checkpoint || !bytes.Equal(r.setting, o.Setting)):
		return "the log is empty and was created for a different store file"
	}
	return ""
}

// resetToNewLog resets chain and r to the state of a new, empty log. The old segments remain live
// on disk until the new ID file is written.
func (l *Log) resetToNewLog(chain *segmentChain, r *recovery, why string) {
	chain.close()
	*chain = segmentChain{d: l.d, dir: l.opts.Dir, id: l.newID(), headerBuf: l.headerBuf, readOnly: chain.readOnly}
	*r = recovery{damage: newDamage(), name: l.opts.Dir, report: r.report, firstDamage: r.firstDamage}
	l.index = index{extentBytes: l.index.extentBytes}
	r.reportf("%s: created a new log, incarnation %v", why, chain.id.incarnation)
}

// The log stores the cluster setting, which consists of the members, the datacentres exempt from
// quorums and the protocol version. The setting that Open returns must reflect every entry up to
// the commit index. Otherwise a node could miss a membership change and count the votes of the old
// members forever.
//
// A new setting is therefore written no later than any commit index that covers it. This rule
// applies to batches (see queue.peek). It also applies to the header of a segment that continues
// from a checkpoint or snapshot, because the store file may be lost later. If a setting record is
// corrupt, the setting is recomputed from the entries.

// repairSetting recomputes the cluster setting (see core.Setting) from the chosen entries if its
// record is corrupt. It must run before the newest segment is replaced, because the replacement
// contains no trace of the corrupt record.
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
			return fmt.Errorf("%w (T104): %s: the record of the cluster's members and waivers is lost, and the entries needed to rebuild it cannot be read (%w)", ErrDamaged, r.name, err)
		}
		for _, e := range entries {
			if e.Value.ChangesSetting() {
				r.setting = core.SettingAfter(r.setting, e.Instance, e.Value)
			}
		}
		next += core.Instance(len(entries))
	}
	return nil
}

// readOnlyLog returns a Log that supports only reads. Its index includes the newest segment as it
// was found on disk.
func (l *Log) readOnlyLog(chain segmentChain) (*Log, error) {
	reader := &Log{d: l.d, opts: l.opts, base: l.base, index: index{extentBytes: l.index.extentBytes}}
	r := &recovery{damage: newDamage(), base: l.base}
	chain.readOnly = true
	err := chain.visit(r, &reader.index, l.opts.Checkpoint)
	reader.damage = r.damage
	reader.segments = r.segments
	return reader, err
}

// laterSetting returns the newer of two encoded cluster settings. This is normally next, unless
// next is empty. current can be newer if it came from a snapshot that was installed while next was
// still queued for writing.
func laterSetting(current, next []byte) []byte {
	c, errC := core.DecodeSetting(current)
	n, errN := core.DecodeSetting(next)
	if len(next) == 0 || errC == nil && errN == nil && c.Instance > n.Instance {
		return current
	}
	return next
}
