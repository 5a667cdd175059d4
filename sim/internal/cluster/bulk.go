package cluster

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Bulk is a background workload that makes the stores large enough to exercise paging. It writes
// many keys with values of varying size, mostly in sequences, and deletes them by prefix.
//
// Clients never read these keys, so the keys do not appear in the history. Their effect is verified
// by comparing each node's digest with those of its peers and with the chosen values. The workload
// is disabled in runs with range queries, which would return its keys.
type Bulk struct {
	W        *World
	n        uint32 // updates sent so far
	inFlight bool
}

// bulkSizes lists the value sizes in bytes. They range from a small part of a leaf page to more
// than one page.
var bulkSizes = [...]int{8, 8, 8, 60, 60, 60, 60, 200, 200, 900, 1500, 5000}

// Begin starts the workload if the options enable it.
func (b *Bulk) Begin() {
	if b.W.Opts.Bulk > 0 && !b.W.Opts.Ranges {
		b.scheduleTick()
	}
}

func (b *Bulk) scheduleTick() {
	w := b.W
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10, Kind: EvScript, Run: b.tick})
}

// tick sends one update to the master, unless the previous update is still in flight.
func (b *Bulk) tick() {
	w := b.W
	if w.Healed {
		return
	}
	b.scheduleTick()
	holder := w.Truth.Leases.Holder
	if b.inFlight || holder == core.NoSeat {
		return
	}
	b.inFlight = true
	b.n++
	op := workload.Operation{Update: b.update()}
	if w.Opts.Users > 0 {
		op = op.As(workload.Admin)
	}
	n := w.Nodes[holder]
	r := &Request{Op: op, Encoded: command.Encode(op.Update), Sent: w.Now, OnResponse: func(*Request) { b.inFlight = false }}
	r.Node = n.Id()
	w.Push(Event{At: w.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: r})
}

// draw returns a random number in [0, n) for the current update. Each draw for the same update must
// use a different index m.
func (b *Bulk) draw(m uint32, n int) int {
	return b.W.Choose(choice.Identity{N: b.n, M: m}, choice.DecideBulk, choice.Odds{PPM: choice.Million - choice.Million/n, Outcomes: n - 1})
}

func (b *Bulk) key(m uint32) string { return bulkName(b.draw(m, b.W.Opts.Bulk)) }

// bulkName returns the name of key n. Trailing zeros are dropped so that some keys are prefixes of
// others. For example, p12 is a prefix of p1201 to p1299.
func bulkName(n int) string { return strings.TrimRight(fmt.Sprintf("p%04d", n), "0") }

func (b *Bulk) update() command.Update {
	switch b.draw(1, 12) {
	case 0: // delete 10 to 1,000 adjacent keys, or all of them
		key := fmt.Sprintf("p%04d", b.draw(2, b.W.Opts.Bulk))
		return command.DeletePrefix{Prefix: key[:len(key)-1-b.draw(3, 4)]}
	case 1:
		if b.n%4 == 0 {
			return command.RecordLoad{ID: 1, Source: "bulk", Done: uint64(b.n), Entries: 2 * uint64(b.n), Finished: b.n%12 == 0}
		}
		return command.Replace{Key: b.key(2)}
	case 2:
		return command.Set{Key: b.key(2), Value: b.value(3)}
	default:
		var seq command.Sequence
		for k := range uint32(2 + b.draw(2, 16)) {
			seq.Updates = append(seq.Updates, command.Set{Key: b.key(4 + 2*k), Value: b.value(5 + 2*k)})
		}
		return seq
	}
}

func (b *Bulk) value(m uint32) []byte {
	size := bulkSizes[b.draw(m, len(bulkSizes))]
	return append(bytes.Repeat([]byte{'.'}, size), fmt.Sprintf("%d.%d", b.n, m)...)
}
