package recovery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Result describes a completed recovery.
type Result struct {
	Genesis *core.Genesis // genesis of the new cluster
	Suffix  string        // suffix that was appended to the names of the old files, or empty after a restore
	// Others lists the other members of the old cluster, which are learners in the new one.
	Others []core.Member
	// Contents and Orphans are set only by Execute.
	Contents Contents
	// Orphans lists the MVCC keys that were deleted because their leases are unreadable.
	Orphans []string
}

// SpaceNeeded returns the approximate size in bytes of the new store, which is written next to the
// old one.
func (p *Plan) SpaceNeeded() int64 { return p.baseBytes }

// Execute carries out the plan. now is the wall-clock time, and random fills its argument with random
// bytes. The caller should have called Permit. Afterwards the Plan can only be closed.
//
// If Execute fails or is interrupted, the node's files are either unchanged or Resume completes the
// recovery. The error wraps ErrConsent or is an *ApplyError if the options must give up more data.
func (p *Plan) Execute(now time.Time, random func([]byte)) (*Result, error) {
	if err := p.Consented(); err != nil {
		return nil, err
	}
	files := p.sources[0].Files
	work := workFile(files)
	if err := removeWorkFiles(files); err != nil {
		return nil, err
	}
	in := &intent{node: p.opts.Survivor.Name}
	result := &Result{}
	err := p.buildStore(work, in, result, now, random)
	p.Close()
	if err == nil {
		// The next start would delete a store that still has the name of a replacement.
		err = kvstore.CompleteReplacement(files.Stores[0].Disk, files.Stores[0].Path)
	}
	if err == nil {
		err = in.prepare(files)
	}
	if errors.Is(err, disk.ErrFull) {
		err = fmt.Errorf("the new store does not fit next to the old files, which are unchanged: %w. Next: free some space, or configure empty directories on a larger disk and pass the old one with --from", err)
	}
	if err != nil {
		return nil, errors.Join(err, removeWorkFiles(files))
	}
	if err := in.commit(files, random); err != nil {
		return nil, err
	}
	result.Genesis = in.seed.Genesis
	result.Suffix = in.suffix
	result.Others = in.result().Others
	return result, nil
}

// buildStore writes the recovered state to the work file, and fills in the intent and the result.
func (p *Plan) buildStore(work replica.File, in *intent, result *Result, now time.Time, random func([]byte)) (err error) {
	random(in.seed.Incarnation[:])
	store, err := p.writeBase(work, in.seed.Incarnation)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if slices.ContainsFunc(p.Losses, func(l kvstore.Loss) bool { return l.MVCC }) {
		if result.Orphans, err = store.MendMVCC(); err != nil {
			return err
		}
	}
	if err := p.replay(store, p.Through, len(p.Losses) == 0); err != nil {
		return err
	}
	f := founding{Recovery: p.recovery(store.LogState().Setting), round: p.highestRound()}
	if result.Contents, err = in.found(store, f, now, random); err != nil {
		return err
	}
	in.suffix = asideSuffix(in.seed.Genesis.Cluster)
	return nil
}

// writeBase writes the state at p.Base to the work file and opens it.
func (p *Plan) writeBase(work replica.File, owner core.Incarnation) (*kvstore.Store, error) {
	if len(p.stores) > 0 {
		losses, err := kvstore.Merge(p.stores, work.Disk, work.Path, owner)
		if err != nil {
			return nil, err
		}
		if !slices.Equal(losses, p.Losses) {
			return nil, errors.New("the unreadable parts of the store changed between two reads, so the disk is failing. Next: copy the node's directory to another disk, and recover from the copy")
		}
		p.closeStores()
	}
	opts := p.opts.Store
	opts.Disk = work.Disk
	opts.Path = work.Path
	store, err := kvstore.Open(opts)
	if err != nil {
		return nil, err
	}
	if err := store.Bind(owner); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}

// recovery describes what the new cluster keeps of the old one. setting is the result of the replay.
func (p *Plan) recovery(setting []byte) core.Recovery {
	r := core.Recovery{Genesis: p.genesis, Setting: core.NewestSetting(p.setting, setting), Through: p.Through, Tail: p.tail,
		Survivor: p.opts.Survivor, Clone: p.opts.Clone, Alone: p.opts.Alone, Voters: p.opts.Voters, HeldVersion: p.opts.HeldVersion}
	for _, s := range p.Skipped {
		for i := s.From; i <= s.Through; i++ {
			r.Skipped = append(r.Skipped, i)
		}
	}
	return r
}

// highestRound returns the highest round that any source has promised or used as a fence.
func (p *Plan) highestRound() uint64 {
	round := p.newestFence().Round
	for _, f := range p.Findings {
		round = max(round, f.Promised.Round)
	}
	return round
}

func asideSuffix(cluster core.Incarnation) string { return replica.AsideSuffix("recovered", cluster) }

// Unstarted returns the earlier recovery that wrote the survivor's files, if they are intact and the
// node has not been master since. Otherwise it returns nil.
//
// Recovering such files again gains nothing. Its report would also be misleading, because it would
// describe a cluster of one voter that has lost no update.
func (p *Plan) Unstarted() *Result {
	g := p.genesis
	if g.Start == 0 || p.Through != g.Start || !p.survivorVotes() || p.sources[0].log.Incarnation != g.Voters[0].Incarnation {
		return nil
	}
	return &Result{Genesis: g, Suffix: asideSuffix(g.Cluster), Others: decoded(p.setting).Members.Learners}
}

// Parent returns the cluster that the recovery replaced, or nil if the new cluster is a clone.
func (r *Result) Parent() *core.Ancestor {
	if n := len(r.Genesis.Ancestors); n > 0 {
		return &r.Genesis.Ancestors[n-1]
	}
	return nil
}
