package treetest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// model holds the expected contents of both trees of a store file.
type model struct{ first, second entries }

// bothChanges holds the changes that one checkpoint makes to each tree. The second field is nil
// while the file has only one tree.
type bothChanges struct {
	first, second *changes
	packed        bool // see tree.Meta.Packed
}

func (m model) with(c bothChanges) model {
	m.first = m.first.with(c.first)
	if c.second != nil {
		m.second = m.second.with(c.second)
	}
	return m
}

// compare returns an error if the contents of r differ from the model.
func (m model) compare(r *tree.Root) error {
	if r.Meta().TwoTrees != (m.second != nil) {
		return fmt.Errorf("Meta.TwoTrees is %v, which does not match the model", r.Meta().TwoTrees)
	}
	if err := m.second.compare(r.Second(), tree.SecondEntryDigest); err != nil {
		return fmt.Errorf("second tree: %w", err)
	}
	return errors.Join(m.first.compare(r, tree.EntryDigest), compareMeta(r.Meta()))
}

// entries holds the expected contents of one tree.
type entries map[string]string

// changes implements tree.Changes.
type changes struct {
	cleared []tree.Range
	edits   []tree.Edit
}

func (c *changes) Cleared() []tree.Range { return c.cleared }
func (c *changes) Len() int              { return len(c.edits) }
func (c *changes) Edits() tree.Edits     { return &edits{c.edits} }

type edits struct{ left []tree.Edit }

func (e *edits) Next() (tree.Edit, bool) {
	if len(e.left) == 0 {
		return tree.Edit{}, false
	}
	next := e.left[0]
	e.left = e.left[1:]
	return next, true
}

// with returns a copy of m with c applied. The result is never nil.
func (m entries) with(c *changes) entries {
	out := entries{}
	maps.Copy(out, m)
	maps.DeleteFunc(out, func(key, _ string) bool {
		return slices.ContainsFunc(c.cleared, func(r tree.Range) bool {
			return key >= r.Lo && (!r.Hi.Some || key < r.Hi.Key)
		})
	})
	for _, e := range c.edits {
		delete(out, e.Key)
		switch {
		case e.Source != "":
			out[e.Key] = m[e.Source]
		case !e.Deleted:
			out[e.Key] = string(e.Value)
		}
	}
	return out
}

// profile holds the parameters for generating random changes.
type profile struct {
	keys, edits   int
	value         int // maximum size of an ordinary value, in bytes
	large, long   int // percentage of large values and of long keys
	clear, delete int // percent probability of a range deletion and of a key deletion
}

// profiles lists the workloads that a seed chooses from. They keep the store small, so that a power
// loss can be simulated at every disk operation.
var profiles = []profile{
	{keys: 40, edits: 6, value: 60, delete: 40, clear: 10},
	{keys: 400, edits: 60, value: 300, delete: 30, clear: 15},
	{keys: 3000, edits: 300, value: 100, delete: 10, clear: 5},
	{keys: 30, edits: 4, value: 100, large: 40, delete: 30, clear: 15},
	{keys: 60, edits: 10, value: 60, large: 3, long: 50, delete: 30, clear: 15},
	{keys: 50, edits: 30, value: 5000, large: 3, long: 5, delete: 30, clear: 10},
	{keys: 40, edits: 40, value: 3000, delete: 50, clear: 5},
}

func (p *profile) key(rng *rand.Rand) string {
	k := fmt.Sprintf("k%05d", rng.IntN(p.keys))
	switch n := rng.IntN(100); {
	case n < p.long/4:
		// Return a prefix of the long keys whose length is close to the limit for inline keys.
		return strings.Repeat("long ", 180)[:511+rng.IntN(3)]
	case n < p.long:
		return strings.Repeat("long ", 90+rng.IntN(3)*90) + k
	default:
		return k
	}
}

// changes returns random changes to a tree that has the given entries. Some of the values that they
// overwrite or delete move to other keys.
func (p *profile) changes(rng *rand.Rand, old entries) *changes {
	c := &changes{}
	if rng.IntN(100) < p.clear {
		lo, hi := p.key(rng), p.key(rng)
		if lo > hi {
			lo, hi = hi, lo
		}
		r := tree.Range{Lo: lo, Hi: tree.Below(hi)}
		if rng.IntN(4) == 0 {
			r.Hi = tree.Bound{}
		}
		if rng.IntN(4) == 0 {
			r.Lo = ""
		}
		c.cleared = append(c.cleared, r)
	}
	edits := map[string]tree.Edit{}
	for range 1 + rng.IntN(p.edits) {
		e := tree.Edit{Key: p.key(rng), Deleted: rng.IntN(100) < p.delete}
		if !e.Deleted {
			e.Value = p.bytes(rng)
		}
		edits[e.Key] = e
		if _, exists := old[e.Key]; exists && rng.IntN(2) == 0 {
			moved := tree.Edit{Key: p.key(rng), Source: e.Key}
			edits[moved.Key] = moved
		}
	}
	for _, key := range slices.Sorted(maps.Keys(edits)) {
		c.edits = append(c.edits, edits[key])
	}
	return c
}

func (p *profile) bytes(rng *rand.Rand) []byte {
	n := rng.IntN(p.value + 1)
	if rng.IntN(100) < p.large {
		n = rng.IntN(40_000)
	}
	b := make([]byte, n)
	seed := rng.Uint64()
	for i := range b {
		b[i] = byte(seed >> (i % 57))
	}
	if n > 2 && rng.IntN(2) == 0 { // a split value, if it is long enough
		b[0] = 0
		b[1] = byte(rng.IntN(tree.MaxHead+2)) | byte(seed)&tree.FastHashFlag
	}
	return b
}

// compare iterates over r in both directions and returns an error for the first difference from m.
func (m entries) compare(r *tree.Root, digestOf func([]byte, string, []byte) (tree.Digest, []byte)) error {
	keys := slices.Sorted(maps.Keys(m))
	if r.Keys() != uint64(len(keys)) {
		return fmt.Errorf("tree has %d keys, expected %d", r.Keys(), len(keys))
	}
	var sum tree.Digest
	c := r.Cursor()
	for i, ok := 0, c.First(); ok; i, ok = i+1, c.Next() {
		value := c.Find()
		head, err := value.Head()
		if i < len(keys) && (err != nil || !strings.HasPrefix(m[keys[i]], string(head))) {
			return errors.Join(fmt.Errorf("the head of key %.40q does not match the model", c.Key()), err)
		}
		if i >= len(keys) || string(c.Key()) != keys[i] || string(c.Value()) != m[keys[i]] {
			return errors.Join(fmt.Errorf("entry %d does not match the model: key %.40q, value of %d bytes", i, c.Key(), c.ValueLen()), c.Err())
		}
		d, _ := digestOf(nil, keys[i], []byte(m[keys[i]]))
		sum = sum.Add(d)
	}
	if c.Err() != nil || sum != r.Sum() {
		return errors.Join(fmt.Errorf("root has content digest %v, but its entries have digest %v", r.Sum(), sum), c.Err())
	}
	n := len(keys)
	for ok := c.Last(); ok; ok = c.Prev() {
		n--
		if n < 0 || string(c.Key()) != keys[n] {
			return fmt.Errorf("reverse iteration returned unexpected key %.40q at index %d", c.Key(), n)
		}
	}
	if n != 0 || c.Err() != nil {
		return errors.Join(fmt.Errorf("reverse iteration missed %d keys", n), c.Err())
	}
	return nil
}

// checkFile runs tree.Check and returns its first finding as an error.
func checkFile(d disk.Disk) error {
	rep, err := tree.Check(d, path, nil)
	if err == nil && !rep.Clean() {
		f := rep.Findings[0]
		err = fmt.Errorf("check: page %d: %s (%d findings)", f.Page, f.Text, len(rep.Findings)+rep.More)
	}
	return err
}

const path = "node.db"

// extraSizes lists the lengths of Meta.Extra for successive instances. The sequence covers adding,
// growing and removing the extra state.
var extraSizes = [...]int{0, 10, 9000, 0, 0, 5000, 10}

func metaOf(i core.Instance) tree.Meta {
	extra := bytes.Repeat([]byte{byte(i)}, extraSizes[i%core.Instance(len(extraSizes))])
	return tree.Meta{Applied: i, State: fmt.Appendf(nil, "after %d", i), Extra: extra}
}

// compareMeta returns an error unless got contains the State and Extra that metaOf generates for
// its instance.
func compareMeta(got tree.Meta) error {
	if want := metaOf(got.Applied); !bytes.Equal(got.State, want.State) || !bytes.Equal(got.Extra, want.Extra) {
		return fmt.Errorf("checkpoint at instance %d has unexpected metadata: state %q, %d extra bytes", got.Applied, got.State, len(got.Extra))
	}
	return nil
}
