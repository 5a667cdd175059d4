package mvcc

import (
	"encoding/binary"
	"slices"
)

// A request is encoded as one of these kind bytes, followed by its fields in the order defined by
// the codec methods. Integers are zigzag varints, and strings and lists are length-prefixed. Each
// type has a single method for both encoding and decoding, so the two directions cannot diverge.
const (
	kindPut = iota + 1
	kindDeleteRange
	kindRange
	kindTxn
	kindCompact
	kindGrant
	kindRevoke
	kindRenewed
	kindExpire
	kindTick
	kindGetLease
	kindListLeases
	kindPurge
	kindEvents
	kindTrim
)

// Encode returns the encoding of a request that has passed Check.
func Encode(request Request) []byte {
	c := codec{data: make([]byte, 0, expectedSize(request))}
	c.request(&request)
	return c.data
}

// expectedSize estimates the size of an encoded request, so that Encode copies each value only once.
func expectedSize(request Request) (size int) {
	const fieldBytes = 20 // the usual size of the other fields of an operation or comparison
	walk(request, func(r Request) {
		size += fieldBytes
		switch r := r.(type) {
		case Put:
			size += len(r.Key) + len(r.Value)
		case DeleteRange:
			size += len(r.Span.Key) + len(r.Span.End)
		case Range:
			size += len(r.Span.Key) + len(r.Span.End)
		case Txn:
			for _, c := range r.If {
				size += fieldBytes + len(c.Span.Key) + len(c.Span.End) + len(c.Value)
			}
		default:
		}
	})
	return size
}

// Decode decodes a request that was encoded by Encode. On failure, it returns an Error. The values
// in the request alias encoded.
func Decode(encoded []byte) (Request, error) {
	request, refusal := decode(encoded)
	return request, Result{Refusal: refusal}.Err()
}

// RevokedLease returns the ID in an encoded Revoke. It does not decode any other request.
func RevokedLease(encoded []byte) (id int64, ok bool) {
	if len(encoded) == 0 || encoded[0] != kindRevoke {
		return 0, false
	}
	request, _ := decode(encoded)
	revoke, ok := request.(Revoke)
	return revoke.ID, ok
}

func decode(encoded []byte) (request Request, refusal Error) {
	if len(encoded) > MaxRequestBytes {
		return nil, ErrRequestTooLarge
	}
	c := codec{data: encoded, reading: true, elements: int64(min(MaxSteps(MaxOperations), len(encoded)))}
	c.request(&request)
	if !c.done() {
		return nil, ErrMalformed
	}
	return request, 0
}

// EncodeResult returns the encoding of a result.
func EncodeResult(r Result) []byte {
	var c codec
	c.result(&r)
	return c.data
}

// DecodeResult decodes a result that was encoded by EncodeResult, or returns ErrMalformed. The
// values in the result alias encoded.
func DecodeResult(encoded []byte) (r Result, err error) {
	const smallestElement = 6 // minimum size of an encoded Entry, in bytes
	c := codec{data: encoded, reading: true, elements: int64(len(encoded) / smallestElement)}
	c.result(&r)
	if !c.done() {
		return Result{}, ErrMalformed
	}
	return r, nil
}

// codec encodes values by appending to data or, if reading is set, decodes them from data. After a
// decoding error, all further reads return zero values.
type codec struct {
	data    []byte
	reading bool
	failed  bool
	// elements is the remaining number of list elements that may be decoded. It limits the memory
	// that malicious input can allocate.
	elements int64
	depth    int // nesting depth of the current list
}

func (c *codec) done() bool { return !c.failed && len(c.data) == 0 }

func (c *codec) fail() {
	c.failed = true
	c.data = nil
}

func (c *codec) numbers(fields ...*int64) {
	for _, field := range fields {
		if !c.reading {
			c.data = binary.AppendVarint(c.data, *field)
		} else if n, size := binary.Varint(c.data); size > 0 {
			*field = n
			c.data = c.data[size:]
		} else {
			c.fail()
		}
	}
}

func small[T ~uint8](c *codec, field *T) {
	switch {
	case !c.reading:
		c.data = append(c.data, byte(*field))
	case len(c.data) > 0:
		*field = T(c.data[0])
		c.data = c.data[1:]
	default:
		c.fail()
	}
}

// flags encodes or decodes up to eight booleans as one byte.
func (c *codec) flags(fields ...*bool) {
	var bits uint8
	for i, field := range fields {
		if *field {
			bits |= 1 << i
		}
	}
	small(c, &bits)
	if !c.reading {
		return
	}
	for i, field := range fields {
		*field = bits&(1<<i) != 0
	}
	if bits>>len(fields) != 0 {
		c.fail()
	}
}

func text[T string | []byte](c *codec, field *T) {
	n := int64(len(*field))
	c.numbers(&n)
	switch {
	case !c.reading:
		c.data = append(c.data, *field...)
	case n < 0 || n > int64(len(c.data)):
		c.fail()
	case n > 0:
		*field = T(slices.Clip(c.data[:n]))
		c.data = c.data[n:]
	}
}

func list[T any](c *codec, field *[]T, element func(*codec, *T)) {
	n := int64(len(*field))
	c.numbers(&n)
	if c.reading && n != 0 {
		if n < 0 || n > c.elements || c.depth > MaxDepth {
			c.fail()
			return
		}
		*field = make([]T, n)
		c.elements -= n
	}
	c.depth++
	for i := range *field {
		element(c, &(*field)[i])
	}
	c.depth--
}

func kindOf(request Request) uint8 {
	switch request.(type) {
	case Put:
		return kindPut
	case DeleteRange:
		return kindDeleteRange
	case Range:
		return kindRange
	case Txn:
		return kindTxn
	case Compact:
		return kindCompact
	case Grant:
		return kindGrant
	case Revoke:
		return kindRevoke
	case Renewed:
		return kindRenewed
	case Expire:
		return kindExpire
	case Tick:
		return kindTick
	case Purge:
		return kindPurge
	case Trim:
		return kindTrim
	case GetLease:
		return kindGetLease
	case ListLeases:
		return kindListLeases
	case Events:
		return kindEvents
	default:
		return 0
	}
}

func (c *codec) request(r *Request) {
	kind := kindOf(*r)
	small(c, &kind)
	switch kind {
	case kindPut:
		// The frequent requests do not use variant, whose indirect call moves the request to the heap.
		p, _ := (*r).(Put)
		c.put(&p)
		setDecoded(c, r, p)
	case kindDeleteRange:
		variant(c, r, func(d *DeleteRange) { c.span(&d.Span); c.flags(&d.Previous) })
	case kindRange:
		q, _ := (*r).(Range)
		c.rangeRequest(&q)
		setDecoded(c, r, q)
	case kindTxn:
		t, _ := (*r).(Txn)
		c.txn(&t)
		setDecoded(c, r, t)
	case kindCompact:
		variant(c, r, func(q *Compact) { c.numbers(&q.Revision) })
	case kindGrant:
		variant(c, r, func(g *Grant) { c.numbers(&g.ID, &g.TTL, &g.Clock) })
	case kindRevoke:
		variant(c, r, func(q *Revoke) { c.numbers(&q.ID) })
	case kindRenewed:
		variant(c, r, func(q *Renewed) { c.leaseRef(&q.Lease) })
	case kindExpire:
		variant(c, r, func(e *Expire) { list(c, &e.Leases, (*codec).leaseRef) })
	case kindTick:
		variant(c, r, func(t *Tick) { c.numbers(&t.Clock) })
	case kindPurge:
		variant(c, r, func(p *Purge) { c.numbers(&p.Revision) })
	case kindTrim:
		variant(c, r, func(t *Trim) { c.numbers(&t.Revision) })
	case kindGetLease:
		variant(c, r, func(g *GetLease) { c.numbers(&g.ID); c.flags(&g.Keys) })
	case kindListLeases:
		variant(c, r, func(*ListLeases) {})
	case kindEvents:
		variant(c, r, func(e *Events) {
			c.span(&e.Span)
			c.numbers(&e.After)
		})
	default:
		c.fail()
	}
}

// variant encodes or decodes the fields of a request of type T.
func variant[T Request](c *codec, r *Request, fields func(*T)) {
	request, _ := (*r).(T)
	fields(&request)
	setDecoded(c, r, request)
}

func setDecoded[T Request](c *codec, r *Request, request T) {
	if c.reading {
		*r = request
	}
}

func (c *codec) span(s *Span) {
	text(c, &s.Key)
	text(c, &s.End)
}

func (c *codec) put(p *Put) {
	text(c, &p.Key)
	c.numbers(&p.Lease)
	c.flags(&p.Previous, &p.IgnoreValue, &p.IgnoreLease)
	text(c, &p.Value)
}

func (c *codec) rangeRequest(r *Range) {
	c.span(&r.Span)
	c.numbers(&r.Revision, &r.Limit, &r.MinModRevision, &r.MaxModRevision, &r.MinCreateRevision, &r.MaxCreateRevision)
	small(c, &r.SortBy)
	c.flags(&r.Descending, &r.KeysOnly, &r.CountOnly)
}

func (c *codec) txn(t *Txn) {
	list(c, &t.If, (*codec).compare)
	list(c, &t.Then, (*codec).request)
	list(c, &t.Else, (*codec).request)
}

func (c *codec) compare(q *Compare) {
	c.span(&q.Span)
	small(c, &q.Field)
	small(c, &q.Relation)
	c.numbers(&q.Number)
	text(c, &q.Value)
}

func (c *codec) leaseRef(l *LeaseRef) { c.numbers(&l.ID, &l.Serial) }

func (c *codec) result(r *Result) {
	small(c, &r.Refusal)
	c.numbers(&r.Revision, &r.Count)
	c.flags(&r.More, &r.Succeeded)
	list(c, &r.Entries, (*codec).entry)
	list(c, &r.Results, (*codec).result)
	list(c, &r.Leases, (*codec).lease)
}

func (c *codec) entry(e *Entry) {
	text(c, &e.Key)
	c.version(e)
}

// version encodes or decodes an entry without its key, which is the form in which entries are
// stored.
func (c *codec) version(e *Entry) {
	c.numbers(&e.CreateRevision, &e.ModRevision, &e.Version, &e.Lease)
	text(c, &e.Value)
}

func (c *codec) lease(l *Lease) {
	c.numbers(&l.ID, &l.Serial, &l.TTL, &l.GrantedAt, &l.Keys, &l.Bytes)
	owned := l.Owner != ""
	c.flags(&l.Renewed, &owned)
	if !owned {
		return
	}
	text(c, &l.Owner)
	if c.reading && (l.Owner == "" || len(l.Owner) > MaxOwnerBytes) {
		c.fail()
	}
}

func (c *codec) counters(n *Counters) {
	c.numbers(&n.Revision, &n.Compacted, &n.Clock, &n.Keys, &n.Leases, &n.Grants, &n.HistoryBytes,
		&n.oldest, &n.runFirst, &n.runBytes)
	// The flags byte is present only if a flag is set.
	extended := n.indexedFrom|n.runVersionBytes|n.ObsoleteBytes|n.trimmed != 0
	if n.Restoring || extended || c.reading && len(c.data) > 0 {
		c.flags(&n.Restoring, &extended)
	}
	if extended {
		c.numbers(&n.indexedFrom, &n.runVersionBytes, &n.ObsoleteBytes, &n.trimmed)
	}
}

// run encodes or decodes a closed history segment without its last revision.
func (c *codec) run(r *run) {
	c.numbers(&r.first, &r.bytes)
	if r.versionBytes != 0 || c.reading && len(c.data) > 0 {
		c.numbers(&r.versionBytes)
	}
}
