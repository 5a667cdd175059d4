package tlog

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// The setting that a start gives back has every entry through the commit index in it. A node
// that lacked a change of members would count the votes of the old ones, for good. So wherever
// a commit index is written, the setting is there before it or with it: in a batch (queue.peek),
// and in the header of a segment that goes on from a checkpoint or a snapshot, since the store
// may be lost later. A record that damage took is computed again from the entries.

// mendSetting adds the chosen entries to the setting that it may lack. It runs before the
// newest segment is written anew, which leaves no trace of the damaged record.
func (l *Log) mendSetting(chain *segmentChain, a *account, checkpoint core.Instance) error {
	next := max(a.settled, checkpoint) + 1
	if !a.settingGone || next > a.state.Commit {
		return nil
	}
	reader, err := l.reader(*chain)
	if err != nil {
		return err
	}
	for next <= a.state.Commit {
		j := reader.NextRead(next, a.state.Commit, carryBytes)
		j.Run()
		entries, err := reader.FinishRead(j)
		if err != nil {
			return fmt.Errorf("%w (T104): %s: the record of the cluster's members and waivers is gone, and so are the entries that led to it (%w); "+joinAnew, ErrDamaged, a.name, err)
		}
		for _, e := range entries {
			if e.Value.Sets() {
				a.setting = core.SettingAfter(a.setting, e.Instance, e.Value)
			}
		}
		next += core.Instance(len(entries))
	}
	return nil
}

// reader returns a log that only reads, also from the newest segment as it was found.
func (l *Log) reader(chain segmentChain) (*Log, error) {
	r := &Log{d: l.d, opts: l.opts, base: l.base, index: index{every: l.index.every}}
	a := &account{damage: newDamage(), base: l.base}
	chain.stays = true
	err := chain.visit(a, &r.index, l.opts.Checkpoint)
	r.damage, r.segments = a.damage, a.segments
	return r, err
}
