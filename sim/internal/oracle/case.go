package oracle

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// A Case tests a check using two hand-written histories that differ only in one flaw. The check
// must report a violation for the flawed history and none for the correct history. Every condition
// in a check should have a Case that shows why it is needed.
type Case struct {
	Flaw string
	Run  func(flawed bool) *Violation
}

// Verify runs both histories of the case. It returns "" if the named check detects the flaw and
// accepts the correct history, and a description of the problem otherwise.
func (t Case) Verify(check string) string {
	bad, good := t.Run(true), t.Run(false)
	switch {
	case good != nil:
		return fmt.Sprintf("false positive on the correct history: %s", good)
	case bad == nil:
		return "false negative: the flaw is not detected"
	case bad.Check != check:
		return fmt.Sprintf("another check fails first: %s", bad)
	default:
		return ""
	}
}

// An ExceptionCase tests an exception using two hand-written histories. The exception must accept the one
// that is within its limits, and a check must report the other.
type ExceptionCase struct {
	Exception *exception.Exception
	Limit     string // how the second history differs
	Message   string // part of the violation that the second history must cause
	Run       func(within bool) (*Violation, exception.Uses)
}

// Verify runs both histories of the case. It returns a description of the problem, or "" if there is none.
func (t ExceptionCase) Verify() string {
	within, uses := t.Run(true)
	beyond, _ := t.Run(false)
	switch {
	case within != nil:
		return fmt.Sprintf("the exception does not accept its case: %s", within)
	case uses[t.Exception.Name] == 0:
		return "the history does not need the exception"
	case beyond == nil:
		return "the exception accepts too much"
	case !strings.Contains(beyond.Text, t.Message):
		return fmt.Sprintf("another violation is found first: %s", beyond)
	default:
		return ""
	}
}

// Pick returns bad if flawed is true, and good otherwise.
func Pick[T any](flawed bool, bad, good T) T {
	if flawed {
		return bad
	}
	return good
}

// FirstOf returns the first non-nil violation, or nil if there is none.
func FirstOf(violations ...*Violation) *Violation {
	for _, v := range violations {
		if v != nil {
			return v
		}
	}
	return nil
}

// ThreeVoters returns an empty record of chosen values for a cluster of three voters.
func ThreeVoters() *ChosenLog { return NewChosenLog(0b111) }

// Ballot returns the ballot with the given round and owner.
func Ballot(round uint64, member core.MemberID) core.Ballot {
	return core.Ballot{Round: round, Member: member}
}

// Promise returns the hard state of an acceptor that has promised ballot b.
func Promise(b core.Ballot) core.HardState { return core.HardState{Promised: b} }

// Entry returns the log record for a value accepted at instance i in ballot b.
func Entry(i core.Instance, b core.Ballot, value string) core.Record {
	return core.Record{Kind: core.RecordAccepted, Instance: i, Ballot: b, Bytes: []byte(value)}
}

// From returns an envelope that carries msg from the given node to the next node of a three-node
// cluster.
func From(seat core.Seat, msg core.Message) *core.Envelope {
	return &core.Envelope{From: seat, To: (seat + 1) % 3, FromInc: core.Incarnation{byte(seat + 1)}, Msg: msg}
}

// Set returns a value with a single update, which sets key to its own name.
func Set(key string) core.Value {
	return core.EncodeBatch([][]byte{command.Encode(command.Set{Key: key, Value: []byte(key)})})
}

// TestGenesis returns the bootstrap record of a cluster of three voters, whose disks have the
// incarnation IDs {1}, {2} and {3}.
func TestGenesis() *core.Genesis {
	g := &core.Genesis{ClusterID: ClusterID, Cluster: core.Incarnation{9}, Alpha: 16, Version: core.Version}
	for i := range 3 {
		g.Voters = append(g.Voters, core.Voter{Name: config.NodeName(core.Seat(i)), Seat: core.Seat(i),
			Member: core.MemberID(i + 1), Incarnation: core.Incarnation{byte(i + 1)}})
	}
	return g
}

// TestLedgers returns a ledger for each of the three voters of [TestGenesis]. Each ledger describes
// a log that already contains that bootstrap record.
func TestLedgers(g *ChosenLog) []*Ledger {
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

// ChosenValues returns a three-voter ChosenLog in which the given values are chosen, starting at
// instance 1.
func ChosenValues(values ...core.Value) *ChosenLog {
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
