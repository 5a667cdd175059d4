package prove

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core"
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
