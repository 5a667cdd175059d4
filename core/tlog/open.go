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

// Open takes the log in o.Dir for this process, recovers it, writes the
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
	l := &Log{d: d, opts: o, unlock: unlock, endsWithMarker: true, headerBuf: make([]byte, baseFileBytes),
		index: index{extentBytes: o.stepBytes(extentBytes)}}
	opened, err := l.open()
	l.headerBuf = nil
	if err != nil {
		if l.w != nil && l.w.file != nil {
			closeQuietly(l.w.file)
		}
		_ = unlock.Unlock() // the first error is the one to tell
		return nil, nil, explainIOError(err)
	}
	return l, opened, nil
}

func (l *Log) open() (*Opened, error) {
	names, err := l.d.List(l.opts.Dir)
	if err != nil {
		return nil, err
	}
	id, r, err := l.loadID(names)
	if err != nil {
		return nil, err
	}
	if err := l.syncID(id, names); err != nil {
		return nil, err
	}
	chain := &segmentChain{d: l.d, dir: l.opts.Dir, id: id, headerBuf: l.headerBuf}
	defer chain.close()
	opened, err := l.recover(chain, r, names)
	if err != nil {
		return nil, err
	}
	if chain.id != id { // renewed: the old segments must not count when the first is overwritten
		if err := writeID(l.d, l.opts.Dir, chain.id); err != nil {
			return nil, err
		}
	}
	if err := l.startWriting(chain, r, names); err != nil {
		return nil, err
	}
	if opened.Restored.Entries, err = l.entriesAbove(opened.Restored.Commit); err != nil {
		return nil, err
	}
	strays, err := chain.removeStrays(names, l.w.head.number)
	if err != nil {
		return nil, err
	}
	opened.Report = append(r.report, strays...)
	return opened, nil
}

// recover reads what there is and classifies it. It writes nothing.
func (l *Log) recover(chain *segmentChain, r *recovery, names []string) (*Opened, error) {
	var err error
	if chain.manifest, err = readManifestInto(l.headerBuf, l.d, l.opts.Dir, chain.id.incarnation); err != nil && !errors.Is(err, disk.ErrIO) {
		return nil, err
	}
	if err := chain.openAll(names); err != nil {
		return nil, err
	}
	r.base = chain.base()
	if err := chain.visit(r, &l.index, l.opts.Checkpoint); err != nil {
		return nil, err
	}
	kept, err := l.keepsForeignStore(chain.id, r)
	if err != nil {
		return nil, err
	}
	ahead := r.reconcile(l.opts.Checkpoint, l.opts.Installed || kept)
	if why := l.whyObsolete(r, ahead); why != "" {
		l.renew(chain, r, why)
		return l.recover(chain, r, names)
	}
	return l.finishRecovery(chain, r, ahead, kept)
}

// finishRecovery combines the recovered state with the checkpoint, and sets up the Log from the
// result.
func (l *Log) finishRecovery(chain *segmentChain, r *recovery, ahead, kept bool) (*Opened, error) {
	var checkpoint core.Instance
	if !ahead { // else it says nothing about this log
		checkpoint, r.setting = l.opts.Checkpoint, laterSetting(r.setting, l.opts.Setting)
	}
	restored, err := r.finish(checkpoint)
	if err != nil {
		return nil, err
	}
	l.damage = r.damage
	l.base = r.base
	l.first = r.first
	l.last = r.last
	l.state = restored.HardState
	l.segments = r.segments
	l.incarnation = chain.id.incarnation
	if err := l.repairSetting(chain, r, checkpoint); err != nil {
		return nil, err
	}
	restored.Setting = r.setting
	l.startDamage = r.damage.describe(max(r.base-1, checkpoint))
	if len(l.startDamage) > 0 {
		r.reportf("%s: this node votes again when it has learned what was chosen", strings.Join(l.startDamage, ", "))
	}
	return &Opened{Incarnation: chain.id.incarnation, Restored: restored, First: r.first, Last: r.last, Base: r.base,
		Settings: restored.Setting, Ahead: ahead, Kept: kept, Report: r.report}, nil
}

// startWriting sets up the writer and replaces the newest segment. On a full disk it frees space
// and tries once more.
func (l *Log) startWriting(chain *segmentChain, r *recovery, names []string) error {
	if err := l.findZeroFiles(names); err != nil {
		return err
	}
	index, damage := l.index, l.damage.clone()
	l.w = l.newWriter(chain, r)
	l.damageSum = r.olderDamageSum
	err := l.replaceNewest(chain, l.state)
	if isNoSpace(err) {
		if err := l.freeSpace(chain, names); err != nil {
			return err
		}
		r.reportf("the disk is full: gave up the reserve to go on")
		l.index = index
		l.damage = damage
		l.w = l.newWriter(chain, r)
		l.damageSum = r.olderDamageSum
		err = l.replaceNewest(chain, l.state)
	}
	if err != nil {
		return err
	}
	s := segment{number: l.w.head.number, salt: l.w.head.salt, batchesOffset: l.w.batchesOffset, end: l.w.end,
		bytes: max(l.w.end, l.w.allocated), summary: l.w.summary}
	l.segments = append(l.segments[:len(chain.kept()):len(chain.kept())], s)
	l.reclaimWriter()
	return l.prepareManifest(names)
}

// newWriter returns a writer that begins the next segment.
func (l *Log) newWriter(chain *segmentChain, r *recovery) *writer {
	w := &writer{d: l.d, opts: &l.opts, id: *chain.id, genesis: r.genesis, adopted: r.adopted, setting: r.setting,
		base: r.base, oldest: chain.id.newest + 1, hasAhead: l.space.hasAhead, forgotten: r.damage.forgotten}
	if kept := chain.kept(); len(kept) > 0 {
		w.oldest = kept[0].head.number
	}
	return w
}

// loadID reads the file ID, or makes one up where there is no log yet.
func (l *Log) loadID(names []string) (*idFile, *recovery, error) {
	r := &recovery{damage: newDamage(), name: l.opts.Dir}
	id, damage, err := readIDInto(l.headerBuf, l.d, l.opts.Dir)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		if err := refuseOrphans(l.d, l.opts.Dir, names); err != nil {
			return nil, nil, err
		}
		id = l.newID()
		r.reportf("made a new log, incarnation %v", id.incarnation)
		return id, r, nil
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
		r.reportf("damaged: %s", damage)
	}
	return id, r, nil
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

// syncID makes the file ID durable. A new one is made before the first
// segment: so a segment without an ID has lost it.
func (l *Log) syncID(id *idFile, names []string) error {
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
		if ours, err := hasOurMagic(d, join(dir, name)); err != nil {
			return err
		} else if !ours {
			return foreignf("%s is not of this software, most likely of the OCaml Arakoon; point tlog_dir at an empty directory, and take its entries over with arakoon import", join(dir, name))
		}
		return missingf("%s is there but %s is not; restore the file itself, never an older copy, or "+joinAnew,
			join(dir, name), join(dir, idName))
	}
	return nil
}

// hasOurMagic tells our files from others, which are left alone; it reads twice if need be.
func hasOurMagic(d disk.Disk, path string) (ours bool, err error) {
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

// replaceNewest carries the newest segment into a new one and publishes that. Afterwards
// everything that this open has read is durable.
func (l *Log) replaceNewest(chain *segmentChain, state core.HardState) error {
	h := segmentHeader{firstBatch: 1, state: state}
	newest := chain.newest()
	if newest != nil {
		h.prev = newest.head.prev
		h.prevLast = newest.head.prevLast
		h.replaced = newest.head.number
		h.firstBatch = newest.head.firstBatch
		h.prevTable = newest.head.prevTable
		h.prevSummary = newest.head.prevSummary
		if n := len(l.segments); n > 1 { // a header of version 1 has no summary
			h.prevSummary = l.segments[n-2].summary
		}
		h.state.Commit = min(state.Commit, newest.head.state.Commit)
		l.w.prevCRC = newest.head.prevCRC
	}
	if err := l.w.beginSegment(h); err != nil {
		return err
	}
	carried := h.firstBatch - 1
	if newest != nil {
		c := carrier{w: l.w, index: &l.index, damage: l.damage, state: state, commit: h.state.Commit, oldDamageSum: l.damageSum, newDamageSum: l.damageSum}
		again := fingerprinter{visitor: &c}
		if err := walk(newest.pager, newest.head, chain.successor, &again); err != nil {
			return err
		}
		if again.sum != chain.fingerprint {
			return unstableReadError(newest.head.number)
		}
		if err := c.flush(); err != nil {
			return err
		}
		l.damageSum = c.newDamageSum
		carried = l.w.nextNumber - 1
		if carried >= h.firstBatch || l.w.state != state {
			// A sync marker. It also carries the state of the old segment's last batch.
			if _, err := l.w.writeBatch(nil, state); err != nil {
				return err
			}
		}
	}
	return l.w.publish(carried)
}

// maxDamagedEntries bounds the entries above the commit index that Open returns when damage
// keeps the node from voting. A node that votes must get them all, or it would deny having
// accepted some.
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
		if len(l.startDamage) > 0 && len(all) >= maxDamagedEntries {
			break
		}
	}
	for _, e := range all {
		l.cache.add(e, 0)
	}
	l.cache.trim(l.opts.CacheBytes, 0)
	return all, nil
}
