package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core/le"
)

// Voter describes one of the initial voters listed in a Genesis.
type Voter struct {
	Name   string
	Seat   Seat // the voter's index in the configuration at bootstrap
	Member MemberID
	// Incarnation identifies the voter's disk. It is zero if the voter was absent at bootstrap, in
	// which case the voter counts towards the cluster size but cannot vote.
	Incarnation Incarnation
	Datacentre  string
	Witness     bool // votes and stores the log, but serves no data
}

// Genesis is the immutable record that bootstraps a cluster. It contains the cluster's identity,
// its protocol parameters, and the initial voters with the incarnations of their disks.
type Genesis struct {
	ClusterID string
	Cluster   Incarnation
	Alpha     uint32
	// Delta is the number of instances after which a chosen change of voters takes effect. It is
	// greater than Alpha, or 0 for the default (see ChangeDelay).
	Delta   uint32
	Rule    Rule    // quorum rule for updates
	Version byte    // protocol version at bootstrap, or 0 if it is unknown
	Voters  []Voter // initial voters, sorted by name

	// The remaining fields are set only if the cluster was recovered or cloned (see Recovery).
	Start     Instance   // last instance of the state with which the cluster started
	Returning []string   // former voters that the master promotes as they catch up, sorted
	Ancestors []Ancestor // clusters that this one replaces, oldest first, and none for a clone
	// Awaited is the number of nodes in Returning that must join before the first election (see founding.go).
	Awaited uint8
}

// VoterSeats returns the initial voters, excluding those that were absent at bootstrap.
func (g *Genesis) VoterSeats() SeatSet {
	var s SeatSet
	for _, v := range g.Voters {
		if !v.Incarnation.IsZero() {
			s = s.With(v.Seat)
		}
	}
	return s
}

// ChangeDelay returns delta, the number of instances after which a change of voters takes effect. A
// change chosen at instance j is in force from instance j+delta. No node proposes or accepts a
// value more than delta instances beyond its commit index, so it always uses the correct voters.
func (g *Genesis) ChangeDelay() Instance {
	if g.Delta == 0 {
		return 2*Instance(g.Alpha) + maxWaivers
	}
	return Instance(g.Delta)
}

// validDelta reports whether delta is a valid delay, in instances, for a change of voters. Zero
// selects the default and is always valid. Any other delay must exceed the pipeline depth alpha,
// and be small enough for the no-ops that fill it to fit in one Accept.
func validDelta(alpha, delta uint32) bool {
	return delta == 0 || alpha < delta && delta <= maxAcceptValues
}

// MaxGenesisBytes is the maximum size of an encoded Genesis.
const MaxGenesisBytes = 64 << 10

var errGenesis = errors.New("core: malformed genesis")

// genesisVersion is the newest version of the Genesis encoding. A Genesis is written in the lowest
// version that can represent it. Versions 1 and 2 occur only in backups and in the logs that
// ErrOldCluster refuses.
//
// Version 1 implies the majority rule and no witnesses. Version 2 adds the quorum rule and the
// witness flags. Version 3 adds the protocol version as the second byte, where all later versions
// must keep it. Version 4 adds delta. Version 5 adds the origin of a recovered or cloned cluster.
// Version 6 adds the number of awaited voters.
const genesisVersion = 6

func (g *Genesis) version() byte {
	if g.Awaited != 0 {
		return 6
	}
	if g.Start != 0 {
		return 5
	}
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

// EncodeGenesis appends the canonical encoding of g to dst and returns the extended buffer. Each
// string is a u16 length followed by the bytes. Fields marked with a version are present only from
// that encoding version on:
//
//	encoding version u8, protocol version u8 (version 3)
//	cluster ID, cluster incarnation [16]byte, alpha u32
//	delta u32 (version 4), rule u8 (version 2), number of voters u8
//	per voter: name, seat u8, member ID u32, incarnation [16]byte, datacentre,
//	           witness u8 (version 2)
//	origin (version 5, see appendOrigin), awaited voters u8 (version 6)
func EncodeGenesis(dst []byte, g *Genesis) []byte {
	version := g.version()
	dst = append(dst, version)
	if version > 2 {
		dst = append(dst, g.Version)
	}
	dst = le.AppendText(dst, g.ClusterID)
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
		dst = le.AppendText(dst, v.Name)
		dst = append(dst, byte(v.Seat))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(v.Member))
		dst = append(dst, v.Incarnation[:]...)
		dst = le.AppendText(dst, v.Datacentre)
		if version > 1 {
			dst = le.AppendBool(dst, v.Witness)
		}
	}
	if version > 4 {
		dst = appendOrigin(dst, g)
	}
	if version > 5 {
		dst = append(dst, g.Awaited)
	}
	return dst
}

// DecodeGenesis decodes and validates the output of EncodeGenesis. The error is a *NewerError if
// the encoding requires a newer protocol version than this binary supports.
func DecodeGenesis(b []byte) (*Genesis, error) {
	d := newDecoder(b)
	version := d.U8()
	var clusterVersion byte
	if version > 2 {
		clusterVersion = d.U8()
	}
	switch {
	case version > genesisVersion && clusterVersion > Version:
		return nil, &NewerError{Cluster: clusterVersion, MaxVersion: Version}
	case version == 0 || version > genesisVersion || version > 2 && clusterVersion < 2:
		return nil, fmt.Errorf("%w: invalid combination of encoding version %d and cluster version %d", errGenesis, version, clusterVersion)
	}
	g := &Genesis{Version: clusterVersion, ClusterID: d.Text(), Cluster: d.incarnation(), Alpha: d.U32()}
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
	if version > 4 {
		d.origin(g)
	}
	if version > 5 {
		g.Awaited = d.U8()
	}
	if !d.Done() {
		return nil, fmt.Errorf("%w: %d bytes", errGenesis, len(b))
	}
	return g, g.validate()
}

func (g *Genesis) validate() error {
	switch {
	case len(g.Voters) == 0 || g.Cluster.IsZero() || g.Alpha == 0 || !validDelta(g.Alpha, g.Delta):
		return fmt.Errorf("%w: no voters, no cluster incarnation, or invalid alpha or delta", errGenesis)
	case g.Rule > RuleLocality:
		return fmt.Errorf("%w: quorum rule %d", errGenesis, g.Rule)
	case int(g.Awaited) > len(g.Returning):
		return fmt.Errorf("%w: %d of %d returning voters are awaited", errGenesis, g.Awaited, len(g.Returning))
	case g.Ancestor(g.Cluster) != nil:
		return fmt.Errorf("%w: the cluster is its own ancestor", errGenesis)
	}
	for i, v := range g.Voters {
		if v.Seat >= MaxSeats || v.Member == 0 {
			return fmt.Errorf("%w: voter %q has an invalid index (%d) or member ID (%d)", errGenesis, v.Name, v.Seat, v.Member)
		}
		if i > 0 && v.Seat <= g.Voters[i-1].Seat {
			return fmt.Errorf("%w: the node indexes of the voters are not strictly increasing", errGenesis)
		}
	}
	return nil
}
