package oracle

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Reference computes the expected state after any instance by applying the chosen values to an
// in-memory store. The state of a node is compared with it after a restart or a snapshot
// installation.
type Reference struct {
	Log  *ChosenLog
	Rare rare.Hook // the limits that change the stored state
	// front and back are the stores to which the chosen values are applied. front is at the highest
	// instance requested so far. back serves requests for older instances and is rebuilt from the
	// start when necessary.
	front, back *kvstore.Store
	chains      []kvstore.Chain           // expected hash chain after each instance computed so far
	clocks      []core.LogClock           // expected time of the log after each of those instances
	contents    map[core.Instance]Content // cache, only used for lookups
	// nativeDigests and mvccDigests cache the digests of the entries in the two key spaces.
	nativeDigests, mvccDigests DigestCache
}

// Content summarizes the contents of the store after one instance.
type Content struct {
	keys    int
	entries uint64
	digest  kvstore.Digest
	policy  []byte // encoded users and roles
	loads   []byte // encoded unfinished loads, which Scan omits because a view has none
	mvcc    []byte // encoded entry count and digest of the MVCC store
}

// Chain returns the expected hash chain after instance i, which must be chosen.
func (r *Reference) Chain(i core.Instance) kvstore.Chain {
	if r.front == nil {
		r.front = r.newStore()
		r.chains = append(r.chains, r.front.Chain())
		r.clocks = append(r.clocks, r.front.LogState().Clock)
	}
	for k := r.front.Applied() + 1; k <= i; k++ {
		r.apply(r.front, k)
		r.chains = append(r.chains, r.front.Chain())
		r.clocks = append(r.clocks, r.front.LogState().Clock)
	}
	return r.chains[i]
}

// Release frees the stores. They are rebuilt if a later call needs them.
func (r *Reference) Release() {
	r.front = nil
	r.back = nil
	r.chains = nil
	r.clocks = nil
}

// Clock returns the expected time of the log after instance i, which must be chosen.
func (r *Reference) Clock(i core.Instance) core.LogClock {
	r.Chain(i)
	return r.clocks[i]
}

// newStore returns an empty store. A store needs a file in order to go through a recovery.
func (r *Reference) newStore() *kvstore.Store {
	opts := kvstore.Options{Functions: config.Functions(), Disk: simdisk.NewMem(0), Path: "reference", Rare: r.Rare}
	if len(r.Log.recoveries) == 0 {
		return kvstore.New(opts)
	}
	s, err := kvstore.Open(opts)
	if err == nil {
		err = s.Bind(core.Incarnation{1})
	}
	if err != nil {
		panic(fmt.Sprintf("sim: cannot create the reference store: %v", err))
	}
	return s
}

func (r *Reference) apply(s *kvstore.Store, i core.Instance) {
	_, err := core.ApplyValue(s, i, r.Log.Value(i), false)
	if err == nil && len(r.Log.recoveries) > 0 {
		err = s.FinishCheckpoint()
	}
	for _, point := range r.Log.RecoveriesAt(i) {
		err = cmp.Or(err, s.Rebind(kvstore.RebindOptions{Owner: core.Incarnation{1},
			Setting: core.EncodeSetting(nil, point.Setting), Revision: point.Revision, Now: point.Time}))
	}
	if err != nil {
		panic(fmt.Sprintf("sim: reference store failed to apply instance %d: %v", i, err))
	}
}

// content returns a summary of the expected state after instance i, which must be chosen. Results
// are cached, because all nodes take checkpoints at the same instances.
func (r *Reference) content(i core.Instance) Content {
	if c, known := r.contents[i]; known {
		return c
	}
	v := r.At(i).View().(*kvstore.View)
	defer v.Release()
	c, err := r.Scan(v)
	if err != nil {
		panic(err) // an in-memory store cannot have read errors
	}
	c.loads = encodeLoads(r.At(i).Loads())
	if r.contents == nil {
		r.contents = map[core.Instance]Content{}
	}
	r.contents[i] = c
	return c
}

// Scan reads all entries of v, in both key spaces, and returns their summary.
func (r *Reference) Scan(v *kvstore.View) (c Content, err error) {
	if r.nativeDigests == nil {
		r.nativeDigests = DigestCache{}
		r.mvccDigests = DigestCache{}
	}
	c.keys = KeyCount(v)
	c.policy = v.Policy().Encode()
	if c.mvcc, err = r.mvccDigests.scanMVCC(v); err != nil {
		return c, err
	}
	c.entries, c.digest, err = r.nativeDigests.Scan(v)
	return c, err
}

// KeyCount returns the number of keys in v, or -1 if the count cannot be read.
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
		r.back = r.newStore()
	}
	for k := r.back.Applied() + 1; k <= i; k++ {
		r.apply(r.back, k)
	}
	return r.back
}

// HasKeysAndUsers reports whether got has the native keys and the users that are expected after
// instance i, which must be chosen.
func (r *Reference) HasKeysAndUsers(got *kvstore.View, i core.Instance) bool {
	want := r.content(i)
	c, err := r.Scan(got)
	return err == nil && c.digest == want.digest && bytes.Equal(c.policy, want.policy)
}

// Matches verifies that a state loaded from disk or from a snapshot equals the expected state. The
// string what describes the loaded state in the violation message.
func (r *Reference) Matches(what string, got *kvstore.View) *Violation {
	return r.matches(what, got, true)
}

// MatchesWithoutUsers is like Matches for a state that must not contain any users.
func (r *Reference) MatchesWithoutUsers(what string, got *kvstore.View) *Violation {
	return r.matches(what, got, false)
}

func (r *Reference) matches(what string, got *kvstore.View, withUsers bool) *Violation {
	i := got.Applied()
	if i > r.Log.Prefix {
		return Violated("commit-is-chosen", "%s contains the state after instance %d, but only instances through %d are chosen",
			what, i, r.Log.Prefix)
	}
	chain := r.Chain(i)
	want := r.content(i)
	if !withUsers {
		want.policy = nil
	}
	c, err := r.Scan(got)
	differs := func(format string, args ...any) *Violation {
		return Violated("same-state", "%s: after instance %d, %s", what, i, fmt.Sprintf(format, args...))
	}
	switch {
	case got.Chain() != chain:
		return differs("the hash chain is %v, but the chosen values produce %v", got.Chain(), chain)
	case !bytes.Equal(c.policy, want.policy):
		return differs("the users are %q, but the chosen values produce %q", c.policy, want.policy)
	case c.keys != want.keys:
		return differs("there are %d keys, but the chosen values produce %d", c.keys, want.keys)
	case err != nil || c.digest != want.digest || int(c.entries) != c.keys:
		return differs("there are %d entries with digest %v, but the chosen values produce %d with digest %v "+
			"(scan error: %v)", c.entries, c.digest, want.keys, want.digest, err)
	case !bytes.Equal(c.mvcc, want.mvcc):
		return differs("the MVCC store has digest %x, but the chosen values produce %x", c.mvcc, want.mvcc)
	default:
		return nil
	}
}
