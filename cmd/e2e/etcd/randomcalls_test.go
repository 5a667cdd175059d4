//go:build e2e

package etcd

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// callGenerator generates the calls of the differential test. The calls are often invalid or have
// extreme values. Their results do not depend on time: no lease expires during the test.
type callGenerator struct {
	*rand.Rand
	revision int64 // current revision of both stores
	rarity   int   // one in this many values is unusual
	// preferred holds the keys that most calls use, or is empty if all keys are equally likely.
	preferred []string
}

// streamedRange is a call to RangeStream.
type streamedRange struct{ *pb.RangeRequest }

// watchScript is a call that creates and cancels watchers on one stream while no key changes. A
// nil element cancels the watcher that was created last.
type watchScript []*pb.WatchCreateRequest

func pick[T any](g *callGenerator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *callGenerator) oneIn(n int) bool { return g.IntN(n) == 0 }
func (g *callGenerator) unusual() bool    { return g.oneIn(g.rarity) }

func (g *callGenerator) rarely(n int64) int64 { return pick(g, n, 0, 0, 0, 0, 0) }

// randomKeys holds 12 keys. With more keys, etcd's sort is not stable, and the order of entries
// that compare equal would be arbitrary.
var randomKeys = []string{"\x00", "\x00\x00", "a", "a\x00", "a\x00\xff", "a\x01", "a\xff", "ab", "b", "c", "\xff", "\xff\xff"}

func (g *callGenerator) key() []byte {
	if g.unusual() && g.oneIn(4) {
		return nil
	}
	if len(g.preferred) > 0 && !g.oneIn(5) {
		return []byte(pick(g, g.preferred...))
	}
	return []byte(pick(g, randomKeys...))
}

func (g *callGenerator) end() []byte { return pick(g, nil, nil, []byte{0}, g.key(), []byte("z")) }

func (g *callGenerator) value() []byte {
	if g.oneIn(50) {
		return bytes.Repeat([]byte{byte(g.IntN(3))}, g.IntN(20_000))
	}
	return []byte(pick(g, "", "1", "2", "3", "10", "\x00", "x"))
}

func (g *callGenerator) lease() int64 {
	return pick[int64](g, 1, 2, 255, -1, math.MinInt64, math.MaxInt64)
}

func (g *callGenerator) someRevision() int64 {
	if g.unusual() {
		return pick(g, -1, math.MinInt64, math.MaxInt64, g.revision+1, g.revision+2, 1)
	}
	return max(1, g.revision-g.Int64N(12))
}

func (g *callGenerator) call() any {
	switch kind := g.IntN(100); {
	case kind < 27:
		return g.put()
	case kind < 48:
		return g.rangeRequest()
	case kind < 53:
		return streamedRange{g.rangeRequest()}
	case kind < 58:
		return g.deleteRange()
	case kind < 85:
		return g.wholeTxn()
	case kind < 87:
		return &pb.CompactionRequest{Revision: pick(g, g.someRevision(), g.revision-20, 0), Physical: true}
	case kind < 92:
		return &pb.LeaseGrantRequest{ID: g.lease(), TTL: pick[int64](g, 100_000, 100_000, 9_000_000_000, 9_000_000_001, math.MaxInt64)}
	case kind < 94:
		return &pb.LeaseRevokeRequest{ID: pick(g, g.lease(), g.lease(), 0)}
	case kind < 96:
		return &pb.LeaseTimeToLiveRequest{ID: pick(g, g.lease(), g.lease(), 0), Keys: !g.oneIn(3)}
	case kind < 98:
		return &pb.LeaseKeepAliveRequest{ID: pick(g, g.lease(), g.lease(), 0)}
	case kind < 99:
		return &pb.LeaseLeasesRequest{}
	default:
		return g.watchScript()
	}
}

// podUpdate returns an update of up to 400 keys, most of which have large values.
func (g *callGenerator) podUpdate() any {
	key := func(n int) []byte { return fmt.Appendf(nil, "/pods/%d/%02d", n/100, n%100) }
	first := g.IntN(400)
	if g.oneIn(4) {
		return &pb.DeleteRangeRequest{Key: key(first), RangeEnd: pick(g, nil, key(first+g.IntN(20))), PrevKv: g.oneIn(4)}
	}
	t := &pb.TxnRequest{}
	for i := range 1 + g.IntN(8) {
		value := bytes.Repeat([]byte{byte(g.IntN(256))}, pick(g, 10, 1200+g.IntN(150), 2000+g.IntN(2000), g.IntN(20_000)))
		t.Success = append(t.Success, operation(&pb.PutRequest{Key: key((first + 37*i) % 400), Value: value, PrevKv: g.oneIn(4)}))
	}
	return t
}

func (g *callGenerator) rangeRequest() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Key:               g.key(),
		RangeEnd:          g.end(),
		Revision:          pick(g, 0, 0, g.someRevision()),
		Limit:             pick[int64](g, 0, 0, 0, 1, 2, 3, 5),
		KeysOnly:          g.oneIn(4),
		CountOnly:         g.oneIn(8),
		Serializable:      g.oneIn(4),
		MinModRevision:    g.rarely(g.someRevision()),
		MaxModRevision:    g.rarely(g.someRevision()),
		MinCreateRevision: g.rarely(g.someRevision()),
		MaxCreateRevision: g.rarely(g.someRevision()),
	}
	if g.oneIn(4) {
		r.SortOrder = pb.RangeRequest_SortOrder(g.IntN(3))
		r.SortTarget = pb.RangeRequest_SortTarget(g.IntN(5))
	}
	if g.unusual() {
		r.Limit = pick[int64](g, -1, math.MinInt64, math.MaxInt64)
	}
	if g.unusual() && g.oneIn(4) {
		r.SortOrder = pick[pb.RangeRequest_SortOrder](g, 0, 3, -1)
		r.SortTarget = pick[pb.RangeRequest_SortTarget](g, 0, 5, 256, -1)
	}
	return r
}

func (g *callGenerator) put() *pb.PutRequest {
	p := &pb.PutRequest{Key: g.key(), Value: g.value(), PrevKv: g.oneIn(4), Lease: g.rarely(g.lease()),
		IgnoreLease: g.oneIn(10), IgnoreValue: g.oneIn(10)}
	if p.IgnoreValue && !g.unusual() {
		p.Value = nil
	}
	return p
}

func (g *callGenerator) deleteRange() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: g.key(), RangeEnd: pick(g, nil, g.end()), PrevKv: g.oneIn(2)}
}

// wholeTxn returns a transaction that is safe to execute on both stores. It does not keep the value
// or the lease of a key that it may have deleted, which makes etcd panic. If it writes, it reads at
// no negative revision, which only etcd refuses, so the stores would have different keys afterwards.
func (g *callGenerator) wholeTxn() *pb.TxnRequest {
	t := g.txn(2)
	all := operationsOf(t)
	writes := slices.ContainsFunc(all, func(op *pb.RequestOp) bool {
		return op.GetRequestPut() != nil || op.GetRequestDeleteRange() != nil
	})
	for _, op := range all {
		if p := op.GetRequestPut(); p != nil && deletesToTheEnd(t) {
			p.IgnoreValue = false
			p.IgnoreLease = false
		}
		if r := op.GetRequestRange(); r != nil && writes {
			r.Revision = max(r.Revision, 0)
		}
	}
	return t
}

// deletesToTheEnd reports whether t may delete a range without an upper bound.
func deletesToTheEnd(t *pb.TxnRequest) bool {
	return slices.ContainsFunc(operationsOf(t), func(op *pb.RequestOp) bool {
		return bytes.Equal(op.GetRequestDeleteRange().GetRangeEnd(), toTheEnd)
	})
}

// operationsOf returns the operations in both branches of t, including the nested ones.
func operationsOf(t *pb.TxnRequest) (all []*pb.RequestOp) {
	for _, op := range slices.Concat(t.GetSuccess(), t.GetFailure()) {
		all = append(all, op)
		all = append(all, operationsOf(op.GetRequestTxn())...)
	}
	return all
}

func (g *callGenerator) txn(depth int) *pb.TxnRequest {
	t := &pb.TxnRequest{}
	for range g.IntN(3) {
		t.Compare = append(t.Compare, g.compare())
	}
	for range g.IntN(4) {
		t.Success = append(t.Success, g.operation(depth))
	}
	for range g.IntN(4) {
		t.Failure = append(t.Failure, g.operation(depth))
	}
	return t
}

func (g *callGenerator) operation(depth int) *pb.RequestOp {
	switch kind := g.IntN(20); {
	case g.unusual() && g.oneIn(20):
		return &pb.RequestOp{}
	case kind < 8:
		return operation(g.put())
	case kind < 11:
		return operation(g.deleteRange())
	case kind < 17 || depth == 0:
		return operation(g.rangeRequest())
	default:
		return operation(g.txn(depth - 1))
	}
}

func operation(request any) *pb.RequestOp {
	switch r := request.(type) {
	case *pb.PutRequest:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
	case *pb.DeleteRangeRequest:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}
	case *pb.RangeRequest:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
	default:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: r.(*pb.TxnRequest)}}
	}
}

func (g *callGenerator) compare() *pb.Compare {
	c := &pb.Compare{Key: g.key(), RangeEnd: pick(g, nil, g.end()),
		Result: pb.Compare_CompareResult(g.IntN(4)), Target: pb.Compare_CompareTarget(g.IntN(5))}
	operand := c.Target
	if g.unusual() {
		operand = pb.Compare_CompareTarget(g.IntN(6))
	}
	switch operand {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: g.Int64N(4) - 1}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: pick(g, 0, g.someRevision())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: pick(g, 0, g.someRevision())}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: pick(g, 0, g.lease())}
	}
	if g.unusual() && g.oneIn(10) {
		c.Result = pick(g, c.Result, 9)
		c.Target = pick(g, c.Target, 9)
	}
	return c
}

func (g *callGenerator) watcher(start int64) *pb.WatchCreateRequest {
	r := &pb.WatchCreateRequest{Key: g.key(), RangeEnd: g.end(), StartRevision: start, PrevKv: g.oneIn(2), Fragment: g.oneIn(4)}
	if g.oneIn(4) {
		r.Filters = append(r.Filters, pick[pb.WatchCreateRequest_FilterType](g, 0, 1, 7))
	}
	return r
}

func (g *callGenerator) watchScript() (script watchScript) {
	for range 6 {
		w := g.watcher(pick(g, 0, g.revision+1, math.MaxInt64))
		w.WatchId = pick[int64](g, 0, 0, 1, 2, -5, math.MaxInt64)
		script = append(script, w)
		if g.oneIn(3) {
			script = append(script, nil)
		}
	}
	return script
}
