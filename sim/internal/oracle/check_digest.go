package oracle

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// The same-state check requires the state after each instance to be identical on all nodes, and
// equal to the result of applying the chosen values to an empty store. This file checks the hash
// chain after every instance and the digests that nodes exchange. check_recovered.go checks
// complete states that were loaded from disk or from a snapshot.

// chainAt holds the hash chain after an instance, as reported by the first node that applied it.
type chainAt struct {
	known      bool
	seat       core.Seat
	chain      [32]byte
	dirtyKnown bool // whether dirty has been set
	// dirty is true if the store had changes after this instance that no started checkpoint
	// covered.
	dirty bool
}

// CheckFreezePoint verifies that all nodes agree on whether to start a checkpoint at instance i.
// Digests are computed at these instances, so nodes that disagreed could not compare their digests.
// CheckChain must have been called for i first.
func (a *Applies) CheckFreezePoint(seat core.Seat, i core.Instance, dirty bool) *Violation {
	c := &a.chains[i]
	if !c.dirtyKnown {
		c.dirtyKnown = true
		c.dirty = dirty
		return nil
	}
	if c.dirty != dirty {
		return Violated("same-state", "nodes disagree on whether instance %d is a freeze point: n%d reports %v, but the first node that applied it reported %v", i, seat, !dirty, !c.dirty)
	}
	return nil
}

// CheckChain verifies that a node's hash chain after instance i equals that of the first node that
// applied i.
func (a *Applies) CheckChain(seat core.Seat, i core.Instance, chain [32]byte) *Violation {
	for core.Instance(len(a.chains)) <= i {
		a.chains = append(a.chains, chainAt{})
	}
	c := &a.chains[i]
	if !c.known {
		*c = chainAt{known: true, seat: seat, chain: chain}
		return nil
	}
	if c.chain != chain {
		return Violated("same-state", "after instance %d, the hash chain of n%d is %x, but that of n%d is %x", i, seat, chain[:8], c.seat, c.chain[:8])
	}
	return nil
}

// Digests checks the state digests that nodes compute in order to detect divergence.
type Digests struct {
	Reference *Reference // if nil, digests are only compared with each other
	reported  map[digestKey]reportedDigest
}

type digestKey struct {
	instance core.Instance
	kind     core.DigestKind
}

type reportedDigest struct {
	seat core.Seat
	sum  [16]byte
}

// Check verifies a digest reported by a node. The first digest of its kind for an instance is
// compared with the reference store, and later digests are compared with the first.
func (d *Digests) Check(seat core.Seat, m core.Digest) *Violation {
	at := digestKey{m.Instance, m.Kind}
	first, known := d.reported[at]
	if !known {
		if d.reported == nil {
			d.reported = map[digestKey]reportedDigest{}
		}
		d.reported[at] = reportedDigest{seat, m.Sum}
		return d.checkAgainstReference(seat, m)
	}
	if first.sum != m.Sum {
		return Violated("same-state", "after instance %d, n%d has %v digest %x, but n%d has %x", m.Instance, seat, m.Kind, m.Sum, first.seat, first.sum)
	}
	return nil
}

func (d *Digests) checkAgainstReference(seat core.Seat, m core.Digest) *Violation {
	if d.Reference == nil {
		return nil
	}
	if m.Instance > d.Reference.Log.Prefix {
		return Violated("commit-is-chosen", "n%d reported a digest for instance %d, but only instances through %d are chosen",
			seat, m.Instance, d.Reference.Log.Prefix)
	}
	want := d.chain(m.Instance)
	if m.Kind == core.DigestContent {
		want = d.Content(m.Instance)
	}
	if m.Sum != want {
		return Violated("same-state", "after instance %d, n%d has %v digest %x, but the chosen values produce %x", m.Instance, seat, m.Kind, m.Sum, want)
	}
	return nil
}

// chain returns the expected hash chain digest after instance i.
func (d *Digests) chain(i core.Instance) [16]byte {
	chain := d.Reference.Chain(i)
	return [16]byte(chain[:16])
}

// Content returns the expected digest of the store's contents after instance i.
func (d *Digests) Content(i core.Instance) [16]byte {
	c := d.Reference.content(i)
	sum := sha256.Sum256(slices.Concat(appendTotals(nil, c.entries, c.digest), c.mvcc, c.loads, c.policy))
	return [16]byte(sum[:16])
}

// encodeLoads returns the unfinished loads in the form that a checkpoint and its digest include.
func encodeLoads(loads []kvstore.Load) (b []byte) {
	if len(loads) == 0 {
		return nil
	}
	le := binary.LittleEndian
	b = le.AppendUint16([]byte{0x80}, uint16(len(loads)))
	for _, l := range loads {
		for _, n := range []uint64{l.ID, l.Done, l.Entries, uint64(l.Started), uint64(l.Updated)} {
			b = le.AppendUint64(b, n)
		}
		for _, text := range []string{l.User, l.Source} {
			b = append(le.AppendUint16(b, uint16(len(text))), text...)
		}
	}
	return b
}

func appendTotals(b []byte, entries uint64, digest kvstore.Digest) []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(b, entries), digest.Hi), digest.Lo)
}
