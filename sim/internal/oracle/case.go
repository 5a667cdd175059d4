package oracle

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A Case is a history made by hand, with one flaw or without it. On the flawed one its check must
// fire; on the other, which differs in nothing else, it must stay silent. A new condition of a
// check needs a new case that shows what it is for.
type Case struct {
	Flaw string
	Run  func(flawed bool) *Violation
}

// Trouble plays both histories, and returns what is wrong with the check of that name; "" if nothing.
func (t Case) Verify(check string) string {
	bad, good := t.Run(true), t.Run(false)
	switch {
	case good != nil:
		return fmt.Sprintf("fires without the flaw: %s", good)
	case bad == nil:
		return "blind: the flaw is not seen"
	case bad.Check != check:
		return fmt.Sprintf("another check fires first: %s", bad)
	default:
		return ""
	}
}

// Pick returns the flawed choice or the good one.
func Pick[T any](flawed bool, bad, good T) T {
	if flawed {
		return bad
	}
	return good
}

// FirstOf returns the first find of several calls made in order.
func FirstOf(violations ...*Violation) *Violation {
	for _, v := range violations {
		if v != nil {
			return v
		}
	}
	return nil
}

// Three is the ghost of a cluster of three voters.
func ThreeVoters() *Ghost { return NewGhost(0b111) }

// Ballot names a ballot.
func Ballot(round uint64, member core.MemberID) core.Ballot {
	return core.Ballot{Round: round, Member: member}
}

// Promise is the hard state after a promise.
func Promise(b core.Ballot) core.HardState { return core.HardState{Promised: b} }

// Entry is the record of an accepted entry.
func Entry(i core.Instance, b core.Ballot, value string) core.Record {
	return core.Record{Kind: core.RecordAccepted, Instance: i, Ballot: b, Bytes: []byte(value)}
}

// From is a message of a node to the next one.
func From(seat core.Seat, msg core.Message) *core.Envelope {
	return &core.Envelope{From: seat, To: (seat + 1) % 3, FromInc: core.Incarnation{byte(seat + 1)}, Msg: msg}
}

// Set is a value with one update.
func Set(key string) core.Value {
	return core.EncodeBatch([][]byte{command.Encode(command.Set{Key: key, Value: []byte(key)})})
}

// TestGenesis names the first voters by incarnations {1}, {2}, {3}.
func TestGenesis() *core.Genesis {
	g := &core.Genesis{ClusterID: ClusterID, Cluster: core.Incarnation{9}, Alpha: 16}
	for i := range 3 {
		g.Voters = append(g.Voters, core.Voter{Name: config.NodeName(core.Seat(i)), Seat: core.Seat(i),
			Member: core.MemberID(i + 1), Incarnation: core.Incarnation{byte(i + 1)}})
	}
	return g
}

// TestLedgers are those of its first voters.
func TestLedgers(g *Ghost) []*Ledger {
	var all []*Ledger
	for i := range 3 {
		l := NewLedger(core.Seat(i))
		l.Incarnation = core.Incarnation{byte(i + 1)}
		genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, TestGenesis())}
		if v := l.Add(&Batch{Records: []core.Record{genesis}}, g); v != nil {
			panic(v)
		}
		l.JustBootstrapped = false
		all = append(all, l)
	}
	return all
}

// ChosenValues is a ghost for which two of three hold these values, from instance
// 1 on.
func ChosenValues(values ...core.Value) *Ghost {
	g := ThreeVoters()
	for k, v := range values {
		for _, seat := range []core.Seat{0, 1} {
			i := core.Instance(k + 1)
			g.Note(i, DigestOf(v), v)
			if found := g.Record(seat, i, Ballot(1, 1), DigestOf(v)); found != nil {
				panic(found)
			}
		}
	}
	return g
}
