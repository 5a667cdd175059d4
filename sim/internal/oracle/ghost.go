package oracle

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Ghost knows what no node can know: which values are chosen. It counts what is
// durable on the disks of each instance's voters, never what a node claims.
type Ghost struct {
	Slots  []Slot // by instance, from 1 on; slot 0 is unused
	Prefix core.Instance

	Genesis        *core.Genesis        // nil until a disk holds one
	Delta          core.Instance        // a change of voters is in force so many instances behind its entry
	Configurations []*Configuration     // all that are chosen, the founders first
	Changed        func(*Configuration) // hears of each later one; may be nil

	waivers  []waiver                      // that some disk holds
	settings []core.Setting                // after each control entry through Prefix, behind the zero one
	open     []proposedMembers             // may yet be chosen
	lastID   core.MemberID                 // the highest that was given
	ballots  map[core.Ballot]core.Instance // where the configuration of each begins; never ranged over
}

// Slot is what the disks say about one instance.
type Slot struct {
	Votes  []Vote
	Values []candidate
	Chosen bool
	Digest uint64
	Ballot core.Ballot // in which it was first seen chosen
}

// candidate is a value that some disk holds.
type candidate struct {
	Digest uint64
	Value  core.Value
}

// Vote is one (ballot, value) of an instance and who holds it durably.
type Vote struct {
	Ballot core.Ballot
	Digest uint64
	Seats  core.SeatSet
}

// NewGhost counts the votes of these seats until a disk holds a genesis.
func NewGhost(voters core.SeatSet) *Ghost {
	return &Ghost{Slots: make([]Slot, 1, 256), Delta: config.DefaultDelta, Configurations: []*Configuration{{Seats: voters}},
		settings: make([]core.Setting, 1), ballots: map[core.Ballot]core.Instance{}}
}

func (g *Ghost) slot(i core.Instance) *Slot {
	for core.Instance(len(g.Slots)) <= i {
		g.Slots = append(g.Slots, Slot{})
	}
	return &g.Slots[i]
}

// Note remembers the bytes of a value that some disk holds at i.
func (g *Ghost) Note(i core.Instance, digest uint64, value core.Value) {
	s := g.slot(i)
	for k := range s.Values {
		if s.Values[k].Digest == digest {
			return
		}
	}
	s.Values = append(s.Values, candidate{digest, value})
	g.noteWaiver(i, digest, value)
	g.noteMembers(i, digest, value)
}

// Value returns the value chosen at i, one of 1..prefix.
func (g *Ghost) Value(i core.Instance) core.Value {
	s := &g.Slots[i]
	for k := range s.Values {
		if s.Values[k].Digest == s.Digest {
			return s.Values[k].Value
		}
	}
	panic(fmt.Sprintf("sim: instance %d was chosen, and no disk holds it", i))
}

// Record counts that seat holds (b, digest) durably at instance i.
func (g *Ghost) Record(seat core.Seat, i core.Instance, b core.Ballot, digest uint64) *Violation {
	seats, found := g.vote(seat, i, b, digest)
	found = Earlier(found, g.checkBallotEpoch(seat, b, i))
	if !g.Configuration(i).Majority(seats) {
		return found
	}
	return Earlier(found, g.choose(i, Vote{b, digest, seats}))
}

// advance moves the prefix, and takes in what its new values say about the cluster.
func (g *Ghost) advance() (found *Violation) {
	for int(g.Prefix)+1 < len(g.Slots) && g.Slots[g.Prefix+1].Chosen {
		g.Prefix++
		if len(g.Slots[g.Prefix].Values) > 0 { // cases made by hand may have digests only
			found = Earlier(found, g.fold(g.Prefix, g.Value(g.Prefix)))
		}
	}
	return found
}

// Chosen returns the digest of the value chosen at i, if one is.
func (g *Ghost) Chosen(i core.Instance) (uint64, bool) {
	if i == 0 || i >= core.Instance(len(g.Slots)) {
		return 0, false
	}
	return g.Slots[i].Digest, g.Slots[i].Chosen
}

// DigestOf tells values apart; nothing but checks rests on it.
func DigestOf(v []byte) uint64 {
	h := uint64(choice.FnvOffset)
	for ; len(v) >= 8; v = v[8:] {
		h = (h ^ LittleEndian.Uint64(v)) * choice.FnvPrime
		h ^= h >> 32
	}
	for _, b := range v {
		h = (h ^ uint64(b)) * choice.FnvPrime
	}
	return h
}
