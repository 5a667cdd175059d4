package tlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Open takes the log in o.Dir for this process, judges what is there, writes the
// newest segment anew (what was read back may never have reached the platter),
// makes that durable, and only then returns what the node may build on. It makes
// a new log where there is none. All its I/O happens before it returns.
func Open(d disk.Disk, o Options) (*Log, *Opened, error) {
	if err := o.complete(); err != nil {
		return nil, nil, err
	}
	if err := d.MkdirAll(o.Dir); err != nil {
		return nil, nil, err
	}
	unlock, err := d.Lock(o.Dir)
	if err != nil {
		return nil, nil, err
	}
	l := &Log{d: d, opts: o, unlock: unlock, sealed: true, front: make([]byte, baseFile),
		index: index{every: o.piece(markBytes)}}
	opened, err := l.open()
	l.front = nil
	if err != nil {
		if l.w != nil && l.w.file != nil {
			closeQuietly(l.w.file)
		}
		_ = unlock.Unlock() // the first error is the one to tell
		return nil, nil, explained(err)
	}
	return l, opened, nil
}

func (l *Log) open() (*Opened, error) {
	names, err := l.d.List(l.opts.Dir)
	if err != nil {
		return nil, err
	}
	id, a, err := l.identity(names)
	if err != nil {
		return nil, err
	}
	if err := l.settleIdentity(id, names); err != nil {
		return nil, err
	}
	chain := &segmentChain{d: l.d, dir: l.opts.Dir, id: id, front: l.front}
	defer chain.close()
	opened, err := l.recover(chain, a, names)
	if err != nil {
		return nil, err
	}
	if chain.id != id { // renewed: the old segments must not count when the first is overwritten
		if err := writeID(l.d, l.opts.Dir, chain.id); err != nil {
			return nil, err
		}
	}
	if err := l.goOn(chain, a, names); err != nil {
		return nil, err
	}
	if opened.Restored.Entries, err = l.entriesAbove(opened.Restored.Commit); err != nil {
		return nil, err
	}
	strays, err := chain.removeStrays(names, l.w.head.number)
	if err != nil {
		return nil, err
	}
	opened.Report = append(a.report, strays...)
	return opened, nil
}

// recover reads what there is and judges it. It writes nothing.
func (l *Log) recover(chain *segmentChain, a *account, names []string) (*Opened, error) {
	var err error
	if chain.mark, err = readBaseMarkInto(l.front, l.d, l.opts.Dir, chain.id.incarnation); err != nil && !errors.Is(err, disk.ErrIO) {
		return nil, err
	}
	if err := chain.gather(names); err != nil {
		return nil, err
	}
	a.base = chain.base()
	if err := chain.visit(a, &l.index, l.opts.Checkpoint); err != nil {
		return nil, err
	}
	kept, err := l.keeps(chain.id, a)
	if err != nil {
		return nil, err
	}
	ahead := a.meet(l.opts.Checkpoint, l.opts.Installed || kept)
	if why := l.obsolete(a, ahead); why != "" {
		l.renew(chain, a, why)
		return l.recover(chain, a, names)
	}
	return l.conclude(chain, a, ahead, kept)
}

// conclude returns what the log and the checkpoint come to.
func (l *Log) conclude(chain *segmentChain, a *account, ahead, kept bool) (*Opened, error) {
	var checkpoint core.Instance
	if !ahead { // else it says nothing about this log
		checkpoint, a.setting = l.opts.Checkpoint, laterSetting(a.setting, l.opts.Setting)
	}
	restored, err := a.finish(checkpoint)
	if err != nil {
		return nil, err
	}
	l.damage, l.base, l.first, l.last, l.state = a.damage, a.base, a.first, a.last, restored.HardState
	l.segments, l.incarnation = a.segments, chain.id.incarnation
	if err := l.mendSetting(chain, a, checkpoint); err != nil {
		return nil, err
	}
	restored.Setting = a.setting
	if l.hurt = a.damage.describe(max(a.base-1, checkpoint)); len(l.hurt) > 0 {
		a.say("%s: this node votes again when it has learned what was chosen", strings.Join(l.hurt, ", "))
	}
	return &Opened{Incarnation: chain.id.incarnation, Restored: restored, First: a.first, Last: a.last, Base: a.base,
		Settings: restored.Setting, Ahead: ahead, Kept: kept, Report: a.report}, nil
}

// goOn writes the newest segment anew and takes over what was found. On a full
// disk it makes room and tries once more.
func (l *Log) goOn(chain *segmentChain, a *account, names []string) error {
	if err := l.findSpace(names); err != nil {
		return err
	}
	index, damage := l.index, l.damage.clone()
	l.w = l.newWriter(chain, a)
	l.seen = a.before
	err := l.replace(chain, l.state)
	if noSpace(err) {
		if err := l.makeRoom(chain, names); err != nil {
			return err
		}
		a.say("the disk is full: gave up the reserve to go on")
		l.index, l.damage = index, damage
		l.w = l.newWriter(chain, a)
		l.seen = a.before
		err = l.replace(chain, l.state)
	}
	if err != nil {
		return err
	}
	s := segment{number: l.w.head.number, salt: l.w.head.salt, begin: l.w.start, end: l.w.end,
		bytes: max(l.w.end, l.w.allocated), content: l.w.holds}
	l.segments = append(l.segments[:len(chain.kept()):len(chain.kept())], s)
	l.takeWriter()
	return l.prepareBaseMark(names)
}

// newWriter returns a writer that begins the next segment.
func (l *Log) newWriter(chain *segmentChain, a *account) *writer {
	w := &writer{d: l.d, opts: &l.opts, id: *chain.id, genesis: a.genesis, adopted: a.adopted, setting: a.setting,
		base: a.base, oldest: chain.id.newest + 1, ahead: l.space.ahead, forgotten: a.damage.forgotten}
	if kept := chain.kept(); len(kept) > 0 {
		w.oldest = kept[0].head.number
	}
	return w
}

// identity reads the file ID, or makes one up where there is no log yet.
func (l *Log) identity(names []string) (*idFile, *account, error) {
	a := &account{damage: newDamage(), name: l.opts.Dir}
	id, damage, err := readIDInto(l.front, l.d, l.opts.Dir)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		if err := refuseOrphans(l.d, l.opts.Dir, names); err != nil {
			return nil, nil, err
		}
		id = l.newID()
		a.say("made a new log, incarnation %v", id.incarnation)
		return id, a, nil
	case err != nil:
		return nil, nil, err
	case id.cluster != l.opts.ClusterID:
		return nil, nil, foreignf("%s is of cluster %q, and the configuration says cluster_id = %s; correct cluster_id, or point tlog_dir at this node's own directory",
			join(l.opts.Dir, idName), id.cluster, l.opts.ClusterID)
	case id.node != l.opts.Node:
		return nil, nil, foreignf("%s is of node %q, and this is started as node %q; start it as %[2]s, or point tlog_dir at its own directory",
			join(l.opts.Dir, idName), id.node, l.opts.Node)
	}
	if damage != "" {
		a.say("damaged: %s", damage)
	}
	return id, a, nil
}

// newID makes up the identity of a new log.
func (l *Log) newID() *idFile {
	id := &idFile{cluster: l.opts.ClusterID, node: l.opts.Node}
	l.opts.Rand(id.incarnation[:])
	if id.incarnation.IsZero() {
		assertf("Options.Rand gave zeros")
	}
	return id
}

// settleIdentity makes the file ID durable. A new one is made before the first
// segment: so a segment without an ID has lost it.
func (l *Log) settleIdentity(id *idFile, names []string) error {
	if !slices.Contains(names, idName) {
		return writeID(l.d, l.opts.Dir, id)
	}
	// The process may have been killed between the rename of ID and the sync of
	// the directory: what this open makes must not become durable before ID.
	return l.d.SyncDir(l.opts.Dir)
}

// refuseOrphans refuses a directory that has segments but no ID.
func refuseOrphans(d disk.Disk, dir string, names []string) error {
	for _, name := range names {
		ext := name[strings.LastIndexByte(name, '.')+1:]
		if name == compressedTemp || !slices.Contains([]string{"tlog", "tlx", "tlf", "tlc", "tls"}, ext) {
			continue
		}
		if ours, err := beginsLikeOurs(d, join(dir, name)); err != nil {
			return err
		} else if !ours {
			return foreignf("%s is not of this software, most likely of the OCaml Arakoon; point tlog_dir at an empty directory, and take its entries over (docs/operations.md)", join(dir, name))
		}
		return missingf("%s is there but %s is not; restore the file itself, never an older copy, or "+joinAnew,
			join(dir, name), join(dir, idName))
	}
	return nil
}

// beginsLikeOurs tells our files from others, which are left alone; it reads twice if need be.
func beginsLikeOurs(d disk.Disk, path string) (ours bool, err error) {
	f, err := d.Open(path)
	if err != nil {
		return false, err
	}
	defer closeQuietly(f)
	b := make([]byte, len(segmentMagic))
	for k := 0; k < 2 && err == nil && !ours; k++ {
		n := 0
		if n, err = f.ReadAt(b, 0); errors.Is(err, io.EOF) {
			err = nil
		}
		ours = string(b[:n]) == segmentMagic || string(b[:n]) == compressedMagic
	}
	return ours, err
}

// replace writes the newest segment anew as the next one and makes that the
// newest. Then everything that this open has read is durable.
func (l *Log) replace(chain *segmentChain, state core.HardState) error {
	h := segmentHeader{first: 1, state: state}
	newest := chain.newest()
	if newest != nil {
		h.prev, h.prevLast, h.replaced, h.first = newest.head.prev, newest.head.prevLast, newest.head.number, newest.head.first
		h.before = newest.head.before
		h.holds = newest.head.holds
		if n := len(l.segments); n > 1 { // it may be of a version that doesn't say so
			h.holds = l.segments[n-2].content
		}
		h.state.Commit = min(state.Commit, newest.head.state.Commit)
		l.w.chain = newest.head.chain
	}
	if err := l.w.begin(h); err != nil {
		return err
	}
	carried := h.first - 1
	if newest != nil {
		c := carrier{w: l.w, index: &l.index, damage: l.damage, state: state, commit: h.state.Commit, from: l.seen, seen: l.seen}
		again := sight{visitor: &c}
		if err := walk(newest.pager, newest.head, chain.follower, &again); err != nil {
			return err
		}
		if again.sum != chain.seen {
			return differ(newest.head.number)
		}
		if err := c.flush(); err != nil {
			return err
		}
		l.seen = c.seen
		if carried = l.w.number - 1; carried >= h.first || l.w.state != state {
			// A seal, which also says what only the end of the old segment did.
			if _, err := l.w.put(nil, state); err != nil {
				return err
			}
		}
	}
	return l.w.publish(carried)
}

// maxDamagedEntries bounds what a damaged log gives back above its commit index, if the node
// has no vote for that. One that votes would deny what it has accepted.
const maxDamagedEntries = 4096

// entriesAbove reads the entries above the commit index, up to the first hole. A
// hole that no damage explains is broken state of our own.
func (l *Log) entriesAbove(commit core.Instance) ([]core.Entry, error) {
	var all []core.Entry
	for next := commit + 1; next <= l.last; next = commit + 1 + core.Instance(len(all)) {
		j := l.NextRead(next, l.last, DefaultCacheBytes)
		j.Run()
		got, err := l.FinishRead(j)
		if err != nil && !l.damage.none() && (errors.Is(err, ErrDamaged) || errors.Is(err, ErrNotHeld)) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("entries above the commit index %d: %w", commit, err)
		}
		all = append(all, got...)
		if len(l.hurt) > 0 && len(all) >= maxDamagedEntries {
			break
		}
	}
	for _, e := range all {
		l.cache.add(e, 0)
	}
	l.cache.trim(l.opts.CacheBytes, 0)
	return all, nil
}
