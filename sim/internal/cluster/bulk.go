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

// Bulk is load that gives the stores something to page: many keys beside those of
// the clients, of all sizes, written in sequences and removed by prefix. Nobody
// reads them (ranges would: then there is none), so no history has them; what comes of them is compared between the
// nodes, and with the chosen values, by digest.
type Bulk struct {
	W        *World
	n        uint32 // updates so far
	inFlight bool
}

// bulkSizes are what values have, in bytes: within a leaf, most of one, pages.
var bulkSizes = [...]int{8, 8, 8, 60, 60, 60, 60, 200, 200, 900, 1500, 5000}

// Begin starts the load.
func (b *Bulk) Begin() {
	if b.W.Opts.Bulk > 0 && !b.W.Opts.Ranges {
		b.scheduleTick()
	}
}

func (b *Bulk) scheduleTick() {
	w := b.W
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/10, Kind: EvScript, Run: b.tick})
}

// tick hands one update to the master, unless one is under way.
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

// draw returns a number in [0, n): the m-th of this update.
func (b *Bulk) draw(m uint32, n int) int {
	return b.W.Choose(choice.Identity{N: b.n, M: m}, choice.DecideBulk, choice.Odds{PPM: choice.Million - choice.Million/n, Outcomes: n - 1})
}

func (b *Bulk) key(m uint32) string { return bulkName(b.draw(m, b.W.Opts.Bulk)) }

// bulkName returns key number n, without the zeros at its end: p12 is also the beginning
// of all from p1200 to p1299.
func bulkName(n int) string { return strings.TrimRight(fmt.Sprintf("p%04d", n), "0") }

func (b *Bulk) update() command.Update {
	switch b.draw(1, 12) {
	case 0: // ten to a thousand neighbours, or everything
		key := fmt.Sprintf("p%04d", b.draw(2, b.W.Opts.Bulk))
		return command.DeletePrefix{Prefix: key[:len(key)-1-b.draw(3, 4)]}
	case 1:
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
