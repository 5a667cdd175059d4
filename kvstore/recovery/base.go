package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// images returns the usable checkpoints of all sources, newest first.
func (p *Plan) images() (all []image) {
	for _, s := range p.sources {
		all = append(all, s.images...)
	}
	slices.SortStableFunc(all, func(a, b image) int { return cmp.Compare(b.applied, a.applied) })
	return all
}

// chooseBase selects the newest instance at which the complete state can be read and from which the
// logs lead to the newest checkpoint. If there is none, it selects the newest checkpoint and records
// the losses.
func (p *Plan) chooseBase() error {
	var candidates []core.Instance
	for _, m := range p.images() {
		candidates = append(candidates, m.applied)
	}
	candidates = slices.Compact(append(candidates, 0))
	newest := candidates[0]
	for _, base := range candidates {
		connected, err := p.connects(base, newest)
		if err != nil {
			return err
		}
		if !connected {
			break
		}
		if err := p.tryBase(base); err != nil || len(p.Losses) == 0 {
			return cmp.Or(err, p.checkLogsReachBase())
		}
	}
	if p.Base == newest {
		return nil
	}
	return p.tryBase(newest)
}

// checkLogsReachBase returns an error if there is no store and the logs do not start at the first
// instance. Skipping everything before them would produce a nearly empty cluster.
func (p *Plan) checkLogsReachBase() error {
	complete := func(s *source) bool { return s.log != nil && s.log.Genesis != nil && s.log.Base == 1 }
	if p.Base > 0 || slices.ContainsFunc(p.sources, complete) {
		return nil
	}
	return fmt.Errorf("no store is usable, and the logs no longer contain the oldest entries (%s). Next: put the store file back if it was moved or its disk is not mounted, or add the directory of another node with --from. "+
		"Otherwise only an older state is left: %s", p.problems(), advice.OlderState)
}

// connects reports whether the values of the instances in (from, through] are known.
func (p *Plan) connects(from, through core.Instance) (bool, error) {
	if from < p.indexedAbove {
		if err := p.indexLogs(0); err != nil {
			return false, err
		}
	}
	for i := from + 1; i <= through; i++ {
		if p.holder(i) == nil || p.skips(i) {
			return false, nil
		}
	}
	return true, nil
}

// tryBase opens the stores that can provide the state at the given instance, and determines which
// key ranges none of them can read. It opens only as many as it needs.
func (p *Plan) tryBase(base core.Instance) error {
	p.closeStores()
	p.Base = base
	p.Losses = nil
	p.Merged = false
	for _, m := range p.images() {
		if m.applied > base || base == 0 {
			continue
		}
		store, err := p.advance(&m, base)
		if err != nil {
			return err
		}
		if store == nil {
			continue
		}
		p.stores = append(p.stores, store)
		p.baseBytes = max(p.baseBytes, store.CheckpointBytes())
		if p.Losses, err = kvstore.Losses(p.stores); err != nil || len(p.Losses) == 0 {
			return err
		}
		p.Merged = true
	}
	return nil
}

// advance opens a checkpoint and brings it to the given instance in memory. It returns nil if an
// entry is missing, cannot be applied, or needs a damaged part of the checkpoint.
func (p *Plan) advance(m *image, to core.Instance) (*kvstore.Store, error) {
	if connected, err := p.connects(m.applied, to); !connected {
		return nil, err
	}
	store, err := p.openImage(m)
	if err != nil {
		return nil, err
	}
	err = p.replay(store, to, true)
	if err == nil {
		return store, nil
	}
	_ = store.Close() // the file was only read
	if tree.IsUnreadable(err) || errors.As(err, new(*ApplyError)) {
		return nil, nil
	}
	return nil, err
}
