package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Voter is one of the founders.
type Voter struct {
	Name        string
	Seat        Seat // in the file that founded the cluster
	Member      MemberID
	Incarnation Incarnation // zero: the seat is vacant (it counts, it can't vote)
	Datacentre  string
	Witness     bool // votes and keeps the log, serves no data
}

// Genesis is how a cluster began: its identity, and its first voters with the incarnations of their
// disks.
type Genesis struct {
	ClusterID string
	Cluster   Incarnation
	Alpha     uint32
	Delta     uint32  // see ChangeDelay: more than Alpha, or 0 for the default
	Rule      Rule    // by which updates are counted
	Version   byte    // with which the cluster began (version.go); 0: the first
	Voters    []Voter // ascending by name, so by seat
}

// VoterSeats returns the seats that can vote.
func (g *Genesis) VoterSeats() SeatSet {
	var s SeatSet
	for _, v := range g.Voters {
		if !v.Incarnation.IsZero() {
			s = s.With(v.Seat)
		}
	}
	return s
}

// ChangeDelay is delta: a change of voters that is chosen at instance j is in force from j + delta.
// Nobody proposes or accepts further than that above its commit index.
func (g *Genesis) ChangeDelay() Instance {
	if g.Delta == 0 {
		return 2*Instance(g.Alpha) + maxWaivers
	}
	return Instance(g.Delta)
}

// validDelta wants the window within delta, and the no-ops up to a boundary within one Accept.
func validDelta(alpha, delta uint32) bool {
	return delta == 0 || alpha < delta && delta <= maxAcceptValues
}

// MaxGenesisBytes bounds an encoded genesis.
const MaxGenesisBytes = 64 << 10

var errGenesis = errors.New("core: malformed genesis")

// genesisVersion is the newest version of the encoding. Version 1 has neither the rule
// nor the witness flags: such a cluster counts by majority and has no witness. Version 3
// says with which version the cluster began, and later ones begin like it; 4 has delta. A genesis
// is written in the lowest version that says it all, so that an older node of a
// cluster that uses nothing new reads it.
const genesisVersion = 4

func (g *Genesis) version() byte {
	if g.Delta != 0 {
		return 4
	}
	if g.Version > 1 {
		return 3
	}
	if g.Rule != RuleMajority || slices.ContainsFunc(g.Voters, func(v Voter) bool { return v.Witness }) {
		return 2
	}
	return 1
}

// EncodeGenesis appends the canonical encoding of g: version u8, the cluster's
// version u8 (3), cluster id, incarnation, alpha u32, delta u32 (4), rule u8 (2), count u8, then per
// voter name, seat u8, member u32, incarnation, datacentre, witness u8 (2). Those marked
// are there from that version on. Strings are u16 + bytes.
func EncodeGenesis(dst []byte, g *Genesis) []byte {
	version := g.version()
	dst = append(dst, version)
	if version > 2 {
		dst = append(dst, g.Version)
	}
	dst = appendString(dst, g.ClusterID)
	dst = append(dst, g.Cluster[:]...)
	dst = binary.LittleEndian.AppendUint32(dst, g.Alpha)
	if version > 3 {
		dst = binary.LittleEndian.AppendUint32(dst, g.Delta)
	}
	if version > 1 {
		dst = append(dst, byte(g.Rule))
	}
	dst = append(dst, byte(len(g.Voters)))
	for _, v := range g.Voters {
		dst = appendString(dst, v.Name)
		dst = append(dst, byte(v.Seat))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(v.Member))
		dst = append(dst, v.Incarnation[:]...)
		dst = appendString(dst, v.Datacentre)
		if version > 1 {
			dst = appendBool(dst, v.Witness)
		}
	}
	return dst
}

// DecodeGenesis reads what EncodeGenesis wrote.
func DecodeGenesis(b []byte) (*Genesis, error) {
	d := newDecoder(b)
	version, speaks := d.U8(), byte(0)
	if version > 2 {
		speaks = d.U8()
	}
	switch {
	case version > genesisVersion && speaks > Version:
		return nil, &NewerError{Cluster: speaks, Speaks: Version}
	case version == 0 || version > genesisVersion || version > 2 && speaks < 2:
		return nil, fmt.Errorf("%w: version %d of a cluster of version %d", errGenesis, version, speaks)
	}
	g := &Genesis{Version: speaks, ClusterID: d.Text(), Cluster: d.incarnation(), Alpha: d.U32()}
	if version > 3 {
		g.Delta = d.U32()
	}
	if version > 1 {
		g.Rule = Rule(d.U8())
	}
	n := int(d.U8())
	if n > MaxSeats {
		return nil, fmt.Errorf("%w: %d voters", errGenesis, n)
	}
	for range n {
		g.Voters = append(g.Voters, Voter{Name: d.Text(), Seat: Seat(d.U8()),
			Member: MemberID(d.U32()), Incarnation: d.incarnation(), Datacentre: d.Text(),
			Witness: version > 1 && d.Bool()})
	}
	if !d.Done() {
		return nil, fmt.Errorf("%w: %d bytes", errGenesis, len(b))
	}
	return g, g.validate()
}

func (g *Genesis) validate() error {
	switch {
	case len(g.Voters) == 0 || g.Cluster.IsZero() || g.Alpha == 0 || !validDelta(g.Alpha, g.Delta):
		return fmt.Errorf("%w: no voters, no cluster incarnation or no window", errGenesis)
	case g.Rule > RuleLocality:
		return fmt.Errorf("%w: quorum rule %d", errGenesis, g.Rule)
	}
	for i, v := range g.Voters {
		if v.Seat >= MaxSeats || v.Member == 0 {
			return fmt.Errorf("%w: voter %q has seat %d, member %d", errGenesis, v.Name, v.Seat, v.Member)
		}
		if i > 0 && v.Seat <= g.Voters[i-1].Seat {
			return fmt.Errorf("%w: voters out of order", errGenesis)
		}
	}
	return nil
}
