package oracle

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Check same-state: the state after an instance is the same on every node, and what the
// chosen values make of an empty store. It is looked at in three ways: the apply
// chain after every instance, here; the digests that nodes compare among themselves,
// here; whole states that were found or installed, in check_recovered.go.

// chainAt is the apply chain after an instance, of the first node that got there.
type chainAt struct {
	known      bool
	seat       core.Seat
	chain      [32]byte
	dirtyKnown bool // dirty is known
	dirty      bool // something was applied since the last freeze point
}

// CheckFreezePoint wants freeze points at the same instances everywhere: else there is nothing
// at which digests could be compared. It comes after isSame.
func (a *Applies) CheckFreezePoint(seat core.Seat, i core.Instance, dirty bool) *Violation {
	c := &a.chains[i]
	if !c.dirtyKnown {
		c.dirtyKnown = true
		c.dirty = dirty
		return nil
	}
	if c.dirty != dirty {
		return Violated("same-state", "nodes disagree whether instance %d is a freeze point: n%d says %v, the first node that applied it %v", i, seat, !dirty, !c.dirty)
	}
	return nil
}

// CheckChain judges the chain of digests that a node has after an instance.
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
		return Violated("same-state", "after instance %d the hash over all that n%d applied is %x, and that of n%d is %x", i, seat, chain[:8], c.seat, c.chain[:8])
	}
	return nil
}

// Digests are the marks that the nodes' stores tell, for the nodes to compare.
type Digests struct {
	Reference *Reference // nil: marks are compared with each other only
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

// Mark judges a mark of a node's store: the first at its instance by the chosen
// values, the others by the first.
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
		return Violated("same-state", "after instance %d n%d has the digest %v %x, and n%d has %x", m.Instance, seat, m.Kind, m.Sum, first.seat, first.sum)
	}
	return nil
}

func (d *Digests) checkAgainstReference(seat core.Seat, m core.Digest) *Violation {
	if d.Reference == nil {
		return nil
	}
	if m.Instance > d.Reference.Ghost.Prefix {
		return Violated("commit-is-chosen", "n%d told a digest of instance %d, and only instances through %d are chosen", seat, m.Instance, d.Reference.Ghost.Prefix)
	}
	want := d.chain(m.Instance)
	if m.Kind == core.DigestContent {
		want = d.Content(m.Instance)
	}
	if m.Sum != want {
		return Violated("same-state", "after instance %d n%d has the digest %v %x, and the chosen values make %x", m.Instance, seat, m.Kind, m.Sum, want)
	}
	return nil
}

// chain and content are the marks that the chosen values make.
func (d *Digests) chain(i core.Instance) [16]byte {
	chain := d.Reference.Chain(i)
	return [16]byte(chain[:16])
}

// Content returns the digest of the state after an instance.
func (d *Digests) Content(i core.Instance) [16]byte {
	c := d.Reference.content(i)
	sum := sha256.Sum256(slices.Concat(appendTotals(nil, c.entries, c.digest), c.mvcc, c.policy))
	return [16]byte(sum[:16])
}

func appendTotals(b []byte, entries uint64, digest kvstore.Digest) []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(b, entries), digest.Hi), digest.Lo)
}
