package prove

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// State is a read-only view of the state machine after applying an instance.
type State struct {
	Instance core.Instance
	Keys     uint64
	Content  kvstore.Digest // digest of the native key space
	Chain    kvstore.Chain  // hash chain over all applied values and their results
	view     *kvstore.View
}

func (s *State) release() {
	if s.view != nil {
		s.view.Release()
		s.view = nil
	}
}

// WalkMVCC is an mvcc.Walk over the MVCC store of the state. It visits nothing if the MVCC store is
// not enabled.
func (s *State) WalkMVCC(visit func(key string, value []byte) bool) error {
	r := s.view.MVCC()
	if r == nil {
		return nil
	}
	r.Ascend("", "\xff", visit)
	return r.Err()
}

// Entries calls fn for each entry of the native key space in ascending order, until fn returns an
// error.
func (s *State) Entries(fn func(key string, value []byte) error) error {
	var failed error
	err := s.view.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		if failed == nil {
			failed = fn(key, value)
		}
	})
	return errors.Join(failed, err)
}

// replayBytes limits the number of log bytes that are read into memory at a time.
const replayBytes = 4 << 20

// replay reconstructs p.AtBase and p.AtThrough by applying log entries to a store. It tries each
// node's store until it finds one from which the logs continue without a gap.
func (p *Proof) replay(above map[core.Instance]core.Entry) error {
	// Try the node with the highest commit index first, because its own log should contain every
	// chosen entry that its store lacks.
	order := slices.Clone(p.nodes)
	slices.SortStableFunc(order, func(a, b *openedNode) int {
		return int(min(max(int64(b.opened.Restored.Commit)-int64(a.opened.Restored.Commit), -1), 1))
	})
	var errs []error
	for _, h := range order {
		err := p.replayFrom(h.store, order, above)
		if err == nil {
			return nil
		}
		p.AtBase.release()
		errs = append(errs, fmt.Errorf("replaying from the store of node %s: %w", h.name, err))
	}
	return fmt.Errorf("cannot rebuild the state: %w", errors.Join(errs...))
}

// replayFrom applies all accepted entries after the store's checkpoint, and records the resulting
// states in p.AtBase and p.AtThrough.
func (p *Proof) replayFrom(store *kvstore.Store, order []*openedNode, above map[core.Instance]core.Entry) error {
	for next := store.Applied() + 1; next <= p.Base; next = store.Applied() + 1 {
		entries, err := readChosen(order, next, p.Base)
		if err != nil {
			return err
		}
		for k := range entries {
			if _, err := store.Apply(entries[k].Instance, entries[k].Value, false); err != nil {
				return err
			}
		}
	}
	p.setting = core.NewestSetting(p.setting, store.Setting())
	var err error
	if p.AtBase, err = stateOf(store); err != nil {
		return err
	}
	for i := p.Base + 1; i <= p.Through; i++ {
		if above[i].Value.Fenced(store.Fence()) {
			p.Undecided[i-p.Base-1].Updates = 0
		}
		if _, err := store.Apply(i, above[i].Value, false); err != nil {
			return err
		}
	}
	p.AtThrough, err = stateOf(store)
	return err
}

// stateOf takes a view of the store and scans it to compute the key count and the content digest.
func stateOf(store *kvstore.Store) (State, error) {
	v := store.View().(*kvstore.View)
	keys, content, err := v.Scan()
	if err != nil {
		v.Release()
		return State{}, err
	}
	return State{Instance: v.Applied(), Keys: keys, Content: content, Chain: v.Chain(), view: v}, nil
}

// readChosen reads a batch of chosen entries that starts at the given instance. It uses the first
// log that has committed them, because an entry at or below a log's commit index holds the chosen
// value.
func readChosen(order []*openedNode, from, through core.Instance) ([]core.Entry, error) {
	var errs []error
	for _, h := range order {
		if h.opened.Restored.Commit < from {
			continue
		}
		j := h.log.NextRead(from, min(through, h.opened.Restored.Commit), replayBytes)
		j.Run()
		entries, err := h.log.FinishRead(j)
		if err == nil && len(entries) > 0 {
			return entries, nil
		}
		if err == nil {
			err = tlog.ErrNotHeld
		}
		errs = append(errs, fmt.Errorf("reading the log of node %s: %w", h.name, err))
	}
	return nil, fmt.Errorf("chosen instance %d is not in any available log: %w", from, errors.Join(errs...))
}
