package oracle

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Reference is what the chosen values make of an empty store, at any instance: a
// store in memory that never restarts. It is what a restarted node, or one that
// installed a snapshot, is held against.
type Reference struct {
	Ghost *Ghost
	// front has gone furthest; back goes again where something old is asked for.
	front, back *kvstore.Store
	chains      []kvstore.Chain             // as far as front is
	contents    map[core.Instance]contentAt // never ranged over
	cache       DigestCache
}

// contentAt is what a state holds.
type contentAt struct {
	keys    int
	entries uint64
	digest  kvstore.Digest
	policy  []byte // users and roles, encoded
	mvcc    []byte // as scanMVCC gives it
}

// Chain returns the apply chain after instance i, which is chosen.
func (r *Reference) Chain(i core.Instance) kvstore.Chain {
	if r.front == nil {
		r.front = kvstore.New(kvstore.Options{Functions: config.Functions()})
		r.chains = append(r.chains, r.front.Chain())
	}
	for k := r.front.Applied() + 1; k <= i; k++ {
		r.apply(r.front, k)
		r.chains = append(r.chains, r.front.Chain())
	}
	return r.chains[i]
}

func (r *Reference) apply(s *kvstore.Store, i core.Instance) {
	if _, err := s.Apply(i, r.Ghost.Value(i), false); err != nil {
		panic(fmt.Sprintf("sim: the reference store at instance %d: %v", i, err))
	}
}

// content returns what the state after instance i holds, which is chosen. Nodes have
// their checkpoints at the same instances: one look serves them all.
func (r *Reference) content(i core.Instance) contentAt {
	if c, known := r.contents[i]; known {
		return c
	}
	v := r.At(i).View().(*kvstore.View)
	defer v.Release()
	entries, digest, err := r.Scan(v)
	if err != nil {
		panic(err) // it is in memory
	}
	second, _ := scanMVCC(v)
	if r.contents == nil {
		r.contents = map[core.Instance]contentAt{}
	}
	r.contents[i] = contentAt{KeyCount(v), entries, digest, v.Policy().Encode(), second}
	return r.contents[i]
}

// Scan reads all entries of a state, and returns the number and digest of the plain ones.
func (r *Reference) Scan(v *kvstore.View) (entries uint64, content kvstore.Digest, err error) {
	if r.cache == nil {
		r.cache = DigestCache{}
	}
	if _, err := scanMVCC(v); err != nil {
		return 0, content, err
	}
	return r.cache.Scan(v)
}

// scanMVCC returns the number and the digest of all entries of the revised key space's map, history
// included, as bytes; nil while that is off.
func scanMVCC(v *kvstore.View) ([]byte, error) {
	r := v.MVCC()
	if r == nil {
		return nil, nil
	}
	var all tree.Totals
	r.Ascend("", "\xff", func(key string, value []byte) bool {
		digest, _ := tree.EntryDigest(nil, key, value)
		all = tree.Totals{Keys: all.Keys + 1, Sum: all.Sum.Add(digest)}
		return true
	})
	return appendTotals(nil, all.Keys, all.Sum), r.Err()
}

// KeyCount is a view's, -1 if it can't be read.
func KeyCount(v *kvstore.View) int {
	n, err := v.KeyCount()
	if err != nil {
		return -1
	}
	return n
}

// At returns a store that has applied the instances through i.
func (r *Reference) At(i core.Instance) *kvstore.Store {
	r.Chain(i)
	if r.front.Applied() == i {
		return r.front
	}
	if r.back == nil || r.back.Applied() > i {
		r.back = kvstore.New(kvstore.Options{Functions: config.Functions()})
	}
	for k := r.back.Applied() + 1; k <= i; k++ {
		r.apply(r.back, k)
	}
	return r.back
}

// Matches is check same-state for a state that wasn't applied instance by instance: one
// that was found on disk, or came with a snapshot.
func (r *Reference) Matches(what string, got *kvstore.View) *Violation {
	i := got.Applied()
	if i > r.Ghost.Prefix {
		return Violated("commit-is-chosen", "%s holds the state after instance %d, and only instances through %d are chosen", what, i, r.Ghost.Prefix)
	}
	chain := r.Chain(i)
	want := r.content(i)
	keys := KeyCount(got)
	switch {
	case got.Chain() != chain:
		return Violated("same-state", "%s: after instance %d the hash over all that was applied is %x, and the chosen values make %x", what, i, got.Chain(), chain)
	case !bytes.Equal(got.Policy().Encode(), want.policy):
		return Violated("same-state", "%s: after instance %d the users are %q, and the chosen values make %q", what, i, got.Policy().Encode(), want.policy)
	case keys != want.keys:
		return Violated("same-state", "%s: after instance %d there are %d keys, and the chosen values make %d", what, i, keys, want.keys)
	}
	entries, digest, err := r.Scan(got)
	if err != nil || digest != want.digest || int(entries) != keys {
		return Violated("same-state", "%s at instance %d holds %d entries of digest %v, the chosen values make %d of %v: %v", what, i, entries, digest,
			want.keys, want.digest, err)
	}
	if second, _ := scanMVCC(got); !bytes.Equal(second, want.mvcc) {
		return Violated("same-state", "%s at instance %d holds a revised key space of digest %x, the chosen values make %x", what, i, second, want.mvcc)
	}
	return nil
}
