package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Open locks the directory o.Dir and recovers the log in it, or creates a new log if there is none.
// It returns the log and the recovered state. All I/O is complete when Open returns.
//
// Open rewrites and syncs the newest segment before it returns. Data read from that segment may
// exist only in the page cache, so the node could otherwise act on state that a power loss would
// erase.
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
		_ = unlock.Unlock() // report the original error instead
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
	// If recovery replaced the log with a new one, write the new ID file first. The old ID file
	// must no longer refer to the old segments when they are overwritten.
	if chain.id != id {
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
	if opened.Restored.Tail, err = l.tailOf(&opened.Restored); err != nil {
		return nil, err
	}
	strays, err := chain.removeStrays(names, l.w.head.number)
	if err != nil {
		return nil, err
	}
	opened.Report = append(r.report, strays...)
	return opened, nil
}

// recover reads the segments, classifies any damage and rebuilds the state of the log. It does not
// write to the disk.
func (l *Log) recover(chain *segmentChain, r *recovery, names []string) (*Opened, error) {
	var err error
	if chain.manifest, err = readManifestInto(l.headerBuf, l.d, l.opts.Dir, chain.id.incarnation); err != nil && !errors.Is(err, disk.ErrIO) {
		return nil, err
	}
	if err := chain.openAll(names); err != nil {
		return nil, err
	}
	r.base = chain.base()
	err = chain.visit(r, &l.index, l.opts.Checkpoint)
	// An old cluster takes precedence over damage, which would make the node set its files aside.
	if err := cmp.Or(refuseOldGenesis(r.genesis), err); err != nil {
		return nil, err
	}
	kept, err := l.keepsForeignStore(chain.id, r)
	if err != nil {
		return nil, err
	}
	ahead := r.reconcile(l.opts.Checkpoint, l.opts.Installed || kept)
	if why := l.obsoleteReason(r, ahead); why != "" {
		l.resetToNewLog(chain, r, why)
		return l.recover(chain, r, names)
	}
	return l.finishRecovery(chain, r, ahead, kept)
}

// finishRecovery combines the recovered state with the checkpoint and initializes the Log from the
// result.
func (l *Log) finishRecovery(chain *segmentChain, r *recovery, ahead, kept bool) (*Opened, error) {
	var checkpoint core.Instance
	if !ahead { // ignore a checkpoint that was not made from this log
		checkpoint = l.opts.Checkpoint
		r.setting = laterSetting(r.setting, l.opts.Setting)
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
	l.chosen = restored.Chosen
	l.segments = r.segments
	l.incarnation = chain.id.incarnation
	if err := l.repairSetting(chain, r, checkpoint); err != nil {
		return nil, err
	}
	restored.Setting = r.setting
	l.startDamage = r.damage.describe(max(r.base-1, checkpoint))
	if len(l.startDamage) > 0 {
		r.reportf("%s: this node will recover the lost values from other nodes, if any has them", strings.Join(l.startDamage, ", "))
	}
	return &Opened{Incarnation: chain.id.incarnation, Restored: restored, First: r.first, Last: r.last, Base: r.base,
		CheckpointAhead: ahead, StoreKept: kept, Report: r.report, Damage: r.firstDamage}, nil
}

// startWriting sets up the writer and replaces the newest segment. If the disk is full, it frees
// space and retries once.
func (l *Log) startWriting(chain *segmentChain, r *recovery, names []string) error {
	if err := l.findZeroFiles(names); err != nil {
		return err
	}
	index := l.index
	damage := l.damage.clone()
	l.w = l.newWriter(chain, r)
	l.damageSum = r.olderDamageSum
	err := l.replaceNewest(chain, l.state)
	if isNoSpace(err) {
		if err := l.freeSpace(chain, names); err != nil {
			return err
		}
		r.reportf("the disk is full: released the reserve file to continue")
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

// newWriter returns a writer initialized with the recovered state and ready to create the next
// segment.
func (l *Log) newWriter(chain *segmentChain, r *recovery) *writer {
	w := &writer{d: l.d, opts: &l.opts, id: *chain.id, genesis: r.genesis, adopted: r.adopted, setting: r.setting,
		base: r.base, oldest: chain.id.newest + 1, hasAhead: l.space.hasAhead, forgotten: r.damage.forgotten}
	if kept := chain.kept(); len(kept) > 0 {
		w.oldest = kept[0].head.number
	}
	return w
}

// loadID reads and validates the ID file. If the directory contains no log yet, it generates a new
// identity without writing it.
func (l *Log) loadID(names []string) (*idFile, *recovery, error) {
	r := &recovery{damage: newDamage(), name: l.opts.Dir}
	id, damage, err := readIDInto(l.headerBuf, l.d, l.opts.Dir)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		if err := refuseOrphans(l.d, l.opts.Dir, names); err != nil {
			return nil, nil, err
		}
		id = l.newID()
		r.reportf("created a new log, incarnation %v", id.incarnation)
		return id, r, nil
	case err != nil:
		return nil, nil, err
	case id.cluster != l.opts.ClusterID:
		//archcheck:allow advice because many callers wrap the errors of opening files
		return nil, nil, foreignf("%s belongs to cluster %q, but the configuration file has cluster_id = %s. Next: correct cluster_id, or point tlog_dir at this node's own directory. "+
			"If the node was first started with a wrong cluster_id, move its files to a safe place",
			join(l.opts.Dir, idName), id.cluster, l.opts.ClusterID)
	case id.node != l.opts.Node:
		//archcheck:allow advice because many callers wrap the errors of opening files
		return nil, nil, foreignf("%s belongs to node %q, but this process was started as node %q. Next: start it as %[2]s, or start %[3]s with its own directories",
			join(l.opts.Dir, idName), id.node, l.opts.Node)
	}
	if damage != "" {
		r.reportDamagef("%s", damage)
	}
	return id, r, nil
}

// newID generates the identity of a new log, with a random incarnation.
func (l *Log) newID() *idFile {
	id := &idFile{cluster: l.opts.ClusterID, node: l.opts.Node}
	l.opts.Rand(id.incarnation[:])
	if id.incarnation.IsZero() {
		assertf("Options.Rand returned only zeros")
	}
	return id
}

// syncID makes the ID file durable, creating it if necessary. The file is created before the first
// segment, so a directory with segments but no ID file must have lost it.
func (l *Log) syncID(id *idFile, names []string) error {
	if !slices.Contains(names, idName) {
		return writeID(l.d, l.opts.Dir, id)
	}
	// The previous process may have been killed after renaming the ID file but before syncing the
	// directory. Sync it now, so that no file created by this Open becomes durable before the ID
	// file.
	return l.d.SyncDir(l.opts.Dir)
}

// refuseOrphans returns an error if a directory without an ID file contains segment files.
func refuseOrphans(d disk.Disk, dir string, names []string) error {
	for _, name := range names {
		ext := name[strings.LastIndexByte(name, '.')+1:]
		if name == compressedTemp || !slices.Contains([]string{"tlog", "tlx", "tlf", "tlc", "tls"}, ext) {
			continue
		}
		if ours, err := hasOurMagic(d, join(dir, name)); err != nil {
			return err
		} else if !ours {
			//archcheck:allow advice because many callers wrap the errors of opening files
			return foreignf("%s has an unknown format and was probably written by the OCaml Arakoon. Next: point tlog_dir at an empty directory, and migrate the data with arakoon cluster import", join(dir, name))
		}
		return missingf("%s exists but %s does not", join(dir, name), join(dir, idName))
	}
	return nil
}

// hasOurMagic reports whether the file starts with the magic number of a plain or compressed
// segment. On a mismatch it reads the file again, in case the first read returned bad data.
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

// replaceNewest copies the records of the newest segment into a new segment, which then replaces
// it. Afterwards, all state that recovery has read is durable.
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
		// Recovery may have found more in the previous segment than the old header records.
		if n := len(l.segments); n > 1 {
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
		if err := l.w.preserveChosen(state, l.chosen); err != nil {
			return err
		}
		l.damageSum = c.newDamageSum
		carried = l.w.nextNumber - 1
		if carried >= h.firstBatch || l.w.state != state {
			// Write an empty batch to mark the copied batches as synced. It also preserves the hard
			// state from the last batch of the old segment.
			if _, err := l.w.writeBatch(nil, state); err != nil {
				return err
			}
		}
	}
	return l.w.publish(carried)
}

// maxDamagedEntries limits how many entries above the commit index Open reads if damage prevents
// the node from voting. A node that can vote must read all of them, because it would otherwise deny
// having accepted the rest.
const maxDamagedEntries = 4096

// entriesAbove reads and caches the entries above the commit index, up to the first gap. It returns
// an error if known damage does not explain the gap.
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
			return nil, fmt.Errorf("reading the entries above commit index %d: %w", commit, err)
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
