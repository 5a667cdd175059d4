// Package mvcctest draws requests and watchers for tests of the revised key space and for the simulator.
package mvcctest

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Drawer draws requests that pass mvcc.Check and often collide.
type Drawer struct {
	Below    func(n int) int // a number in [0, n)
	Name     string          // makes its values differ from those of others
	Revision int64           // about the newest; the caller keeps it so
	Master   bool            // it also draws what only the master sends

	values int
}

// keys are prefixes of each other, and have the bytes that the layout escapes. All are below "l".
var keys = []string{"\x00", "a", "a\x00", "a\x00\x00", "a\x00\xff", "a\x01", "a\xff", "b", "c"}

// leases is how many IDs of leases are drawn, from 1 on.
const leases = 3

func (d *Drawer) oneIn(n int) bool { return d.Below(n) == 0 }
func (d *Drawer) key() string      { return keys[d.Below(len(keys))] }
func (d *Drawer) lease() int64     { return int64(1 + d.Below(leases)) }

// near draws a recent revision, or one that is just ahead.
func (d *Drawer) near() int64 { return max(0, d.Revision+1-int64(d.Below(1<<d.Below(7)))) }

func (d *Drawer) rarely(n int64) int64 {
	if d.oneIn(5) {
		return n
	}
	return 0
}

// span may be empty, and has no key from "l" on unless it is open.
func (d *Drawer) span() mvcc.Span {
	key := d.key()
	return mvcc.Span{Key: key, End: []string{"", "", d.key(), "l", mvcc.NoEnd}[d.Below(5)]}
}

// Watcher draws a watcher that begins near the present.
func (d *Drawer) Watcher() mvcc.Watcher {
	return mvcc.Watcher{Span: d.span(), NoPut: d.oneIn(8), NoDelete: d.oneIn(8), Previous: d.oneIn(2), Cursor: d.near() + d.rarely(5)}
}

// Query draws a request that changes nothing.
func (d *Drawer) Query() mvcc.Request {
	switch d.Below(10) {
	case 0:
		return mvcc.GetLease{ID: d.lease(), Keys: d.oneIn(2)}
	case 1:
		return mvcc.ListLeases{}
	case 2:
		return mvcc.Txn{If: []mvcc.Compare{d.compare()}, Then: []mvcc.Request{d.read()}}
	default:
		return d.read()
	}
}

// Update draws a request that may change something. Unless Master, it changes no key from "l" on.
func (d *Drawer) Update() mvcc.Request {
	for {
		if u := d.update(); mvcc.Check(u) == nil && !mvcc.ReadOnly(u) {
			return u
		}
	}
}

func (d *Drawer) update() mvcc.Request {
	ref := func() mvcc.LeaseRef { return mvcc.LeaseRef{ID: d.lease(), Serial: int64(1 + d.Below(8))} }
	switch kind := d.Below(24); {
	case kind == 0:
		return mvcc.Compact{Revision: d.near()}
	case kind <= 2:
		return mvcc.Grant{ID: d.lease(), TTL: int64(d.Below(5))}
	case kind == 3:
		return mvcc.Revoke{ID: d.lease()}
	case kind == 4 && d.Master:
		return []mvcc.Request{mvcc.Renewed{Lease: ref()}, mvcc.Tick{Clock: d.near()},
			mvcc.Expire{Leases: []mvcc.LeaseRef{ref(), ref(), ref(), ref()}}}[d.Below(3)]
	default:
		return d.operation(2)
	}
}

func (d *Drawer) operation(depth int) mvcc.Request {
	switch kind := d.Below(10); {
	case kind == 0:
		span := d.span()
		if span.End == mvcc.NoEnd && !d.Master {
			span.End = "l"
		}
		return mvcc.DeleteRange{Span: span, Previous: d.oneIn(2)}
	case kind <= 2:
		return d.read()
	case kind <= 5 && depth > 0:
		return d.txn(depth - 1)
	default:
		return d.put()
	}
}

func (d *Drawer) put() mvcc.Put {
	d.values++
	p := mvcc.Put{Key: d.key(), Previous: d.oneIn(2), IgnoreValue: d.oneIn(12), IgnoreLease: d.oneIn(12)}
	if !p.IgnoreValue && !d.oneIn(8) {
		p.Value = fmt.Appendf(nil, "%d.%s.%d", d.Below(10), d.Name, d.values)
	}
	if !p.IgnoreLease && d.oneIn(3) {
		p.Lease = d.lease()
	}
	return p
}

func (d *Drawer) read() mvcc.Range {
	q := mvcc.Range{Span: d.span(), Limit: int64(d.Below(4)), KeysOnly: d.oneIn(5), CountOnly: d.oneIn(8)}
	if d.oneIn(2) {
		q.Revision = d.near()
	}
	if d.oneIn(3) {
		q.SortBy, q.Descending = mvcc.Field(d.Below(int(mvcc.FieldValue)+1)), d.oneIn(2)
	}
	if d.oneIn(3) {
		q.MinModRevision, q.MaxModRevision = d.rarely(d.near()), d.rarely(d.near())
		q.MinCreateRevision, q.MaxCreateRevision = d.rarely(d.near()), d.rarely(d.near())
	}
	return q
}

func (d *Drawer) compare() mvcc.Compare {
	return mvcc.Compare{Span: d.span(), Field: mvcc.Field(1 + d.Below(int(mvcc.FieldLease))), Relation: mvcc.Relation(d.Below(4)),
		Number: []int64{0, d.lease(), d.near()}[d.Below(3)], Value: [][]byte{nil, []byte("5")}[d.Below(2)]}
}

func (d *Drawer) txn(depth int) (t mvcc.Txn) {
	for range d.Below(3) {
		t.If = append(t.If, d.compare())
	}
	for range d.Below(5) {
		t.Then = append(t.Then, d.operation(depth))
	}
	for range d.Below(4) {
		t.Else = append(t.Else, d.operation(depth))
	}
	return t
}
