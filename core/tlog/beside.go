package tlog

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/core"
)

// A state machine holds only what was chosen, and no promise. So its checkpoint is as good as a
// snapshot under any log of the same cluster: a new one where the log was lost, and the old one
// if that turns up again. Nothing in the store changes for that, so there is no order of writes
// on two disks that a crash could break.

// Beside fills in what the options say of the state machine, which has applied nothing since
// it was opened.
func (o *Options) Beside(sm core.StateMachine) {
	o.Checkpoint, _ = sm.Checkpoints()
	o.Installed, o.Setting, o.Owner, o.Keep = sm.Installed(), sm.Setting(), sm.Owner(), sm.Keep
}

// keeps reports whether the checkpoint is of another log, and is taken as a snapshot. One that
// is refused must be so before it has made anything void.
func (l *Log) keeps(id *idFile, a *account) (bool, error) {
	o := &l.opts
	if o.Keep == nil || o.Owner == id.incarnation || o.Owner.IsZero() && o.Checkpoint == 0 {
		return false, nil
	}
	var cluster core.Incarnation
	if g, err := core.DecodeGenesis(a.genesis); err == nil {
		cluster = g.Cluster
	}
	if err := o.Keep(cluster); err != nil {
		return false, err
	}
	a.say("kept the store of log directory %v, at instance %d", o.Owner, o.Checkpoint)
	return true, nil
}

// obsolete says why a new log, of a new incarnation, must take the place of this one; "" if not.
//
// An older copy holds nothing that its store lacks, and has forgotten promises under a member id
// that neither can tell: the part that is gone may have given it one. A log that was begun above
// a kept store and never joined a cluster means nothing without that store.
func (l *Log) obsolete(a *account, ahead bool) string {
	o := &l.opts
	unused := len(a.genesis) == 0 && !a.genesisGone && a.damage.none() && a.last == 0 && a.begunAbove > 0
	switch {
	case o.Keep == nil:
		return ""
	case ahead && o.Keep(core.Incarnation{}) == nil:
		return "the log is an older copy, and has forgotten promises"
	case unused && (a.begunAbove != o.Checkpoint || !bytes.Equal(a.setting, o.Setting)):
		return "the log is empty, and was begun for another store"
	}
	return ""
}

// renew makes chain and account those of a new log. The old segments count until ID is written.
func (l *Log) renew(chain *segmentChain, a *account, why string) {
	chain.close()
	*chain = segmentChain{d: l.d, dir: l.opts.Dir, id: l.newID(), front: l.front, stays: chain.stays}
	*a = account{damage: newDamage(), name: l.opts.Dir, report: a.report}
	l.index = index{every: l.index.every}
	a.say("%s: made a new log, incarnation %v", why, chain.id.incarnation)
}
