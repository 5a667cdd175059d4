// Package mvcctest generates random MVCC requests and watchers for tests and for the simulator.
package mvcctest

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Generator generates random requests that pass mvcc.Check. It uses few keys and leases, so that
// requests often conflict.
type Generator struct {
	Below    func(n int) int // returns a random number in [0, n)
	Name     string          // included in values to distinguish them from those of other generators
	Revision int64           // approximate current revision, updated by the caller
	// Master enables the requests that only the master may send, and deletions without an upper
	// bound.
	Master bool
	// Keys replaces the default keys of the requests, unless it is nil.
	Keys []string

	values int
}

// keys lists the keys that generated requests use. Some are prefixes of others, and some contain
// bytes that the storage layout must escape. All of them sort before "l".
var keys = []string{"\x00", "a", "a\x00", "a\x00\x00", "a\x00\xff", "a\x01", "a\xff", "b", "c"}

// leases is the number of distinct lease IDs, which start at 1.
const leases = 3

func (g *Generator) oneIn(n int) bool { return g.Below(n) == 0 }
func (g *Generator) lease() int64     { return int64(1 + g.Below(leases)) }

func (g *Generator) key() string {
	if g.Keys != nil {
		return g.Keys[g.Below(len(g.Keys))]
	}
	return keys[g.Below(len(keys))]
}

// near returns a random recent revision, or the next revision.
func (g *Generator) near() int64 { return max(0, g.Revision+1-int64(g.Below(1<<g.Below(7)))) }

func (g *Generator) rarely(n int64) int64 {
	if g.oneIn(5) {
		return n
	}
	return 0
}

// span returns a random span, which may be empty. Unless it is unbounded, it contains only keys
// before "l".
func (g *Generator) span() mvcc.Span {
	key := g.key()
	return mvcc.Span{Key: key, End: []string{"", "", g.key(), "l", mvcc.NoEnd}[g.Below(5)]}
}

// Watcher returns a random watcher that starts near the current revision.
func (g *Generator) Watcher() mvcc.Watcher {
	return mvcc.Watcher{Span: g.span(), NoPut: g.oneIn(8), NoDelete: g.oneIn(8), Previous: g.oneIn(2), Cursor: g.near() + g.rarely(5)}
}

// Events returns a random request for the events after a recent revision.
func (g *Generator) Events() mvcc.Events { return mvcc.Events{Span: g.span(), After: g.near()} }

// Query returns a random read-only request.
func (g *Generator) Query() mvcc.Request {
	switch g.Below(10) {
	case 0:
		return mvcc.GetLease{ID: g.lease(), Keys: g.oneIn(2)}
	case 1:
		return mvcc.ListLeases{}
	case 2:
		return mvcc.Txn{If: []mvcc.Compare{g.compare()}, Then: []mvcc.Request{g.read()}}
	default:
		return g.read()
	}
}

// Update returns a random request that is not read-only. Unless Master is set, the request modifies
// only keys before "l".
func (g *Generator) Update() mvcc.Request {
	for {
		if u := g.update(); mvcc.Check(u) == nil && !mvcc.ReadOnly(u) {
			return u
		}
	}
}

func (g *Generator) update() mvcc.Request {
	ref := func() mvcc.LeaseRef { return mvcc.LeaseRef{ID: g.lease(), Serial: int64(1 + g.Below(8))} }
	switch kind := g.Below(24); {
	case kind == 0:
		return mvcc.Compact{Revision: g.near()}
	case kind <= 2:
		return mvcc.Grant{ID: g.lease(), TTL: int64(g.Below(5))}
	case kind == 3:
		return mvcc.Revoke{ID: g.lease()}
	case kind == 4 && g.Master:
		return []mvcc.Request{mvcc.Renewed{Lease: ref()}, mvcc.Tick{Clock: g.near()},
			mvcc.Expire{Leases: []mvcc.LeaseRef{ref(), ref(), ref(), ref()}}}[g.Below(3)]
	default:
		return g.operation(2)
	}
}

func (g *Generator) operation(depth int) mvcc.Request {
	switch kind := g.Below(10); {
	case kind == 0:
		span := g.span()
		if span.End == mvcc.NoEnd && !g.Master {
			span.End = "l"
		}
		return mvcc.DeleteRange{Span: span, Previous: g.oneIn(2)}
	case kind <= 2:
		return g.read()
	case kind <= 5 && depth > 0:
		return g.txn(depth - 1)
	default:
		return g.put()
	}
}

func (g *Generator) put() mvcc.Put {
	g.values++
	p := mvcc.Put{Key: g.key(), Previous: g.oneIn(2), IgnoreValue: g.oneIn(12), IgnoreLease: g.oneIn(12)}
	if !p.IgnoreValue && !g.oneIn(8) {
		p.Value = fmt.Appendf(nil, "%d.%s.%d", g.Below(10), g.Name, g.values)
		if g.oneIn(4) {
			// The sizes lie on both sides of the limits for inline entries and for plain records.
			p.Value = bytes.Repeat(p.Value, (mvcc.MaxPlainBytes-40+g.Below(1<<g.Below(12)))/len(p.Value)+1)
		}
	}
	if !p.IgnoreLease && g.oneIn(3) {
		p.Lease = g.lease()
	}
	return p
}

func (g *Generator) read() mvcc.Range {
	q := mvcc.Range{Span: g.span(), Limit: int64(g.Below(4)), KeysOnly: g.oneIn(5), CountOnly: g.oneIn(8)}
	if g.oneIn(2) {
		q.Revision = g.near()
	}
	if g.oneIn(3) {
		q.SortBy = mvcc.Field(g.Below(int(mvcc.FieldValue) + 1))
		q.Descending = g.oneIn(2)
	}
	if g.oneIn(3) {
		q.MinModRevision = g.rarely(g.near())
		q.MaxModRevision = g.rarely(g.near())
		q.MinCreateRevision = g.rarely(g.near())
		q.MaxCreateRevision = g.rarely(g.near())
	}
	return q
}

func (g *Generator) compare() mvcc.Compare {
	return mvcc.Compare{Span: g.span(), Field: mvcc.Field(1 + g.Below(int(mvcc.FieldLease))), Relation: mvcc.Relation(g.Below(4)),
		Number: []int64{0, g.lease(), g.near()}[g.Below(3)], Value: [][]byte{nil, []byte("5")}[g.Below(2)]}
}

func (g *Generator) txn(depth int) (t mvcc.Txn) {
	for range g.Below(3) {
		t.If = append(t.If, g.compare())
	}
	for range g.Below(5) {
		t.Then = append(t.Then, g.operation(depth))
	}
	for range g.Below(4) {
		t.Else = append(t.Else, g.operation(depth))
	}
	return t
}
