package oracle

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// ChosenLog is a global record of which values are chosen, known as ghost state in proofs. It counts
// only the votes that are durable on the disks of each instance's voters, and ignores the claims of
// nodes.
type ChosenLog struct {
	Slots  []Slot // indexed by instance, so element 0 is unused
	Prefix core.Instance

	Genesis *core.Genesis // bootstrap record, or nil until one is durable on some disk
	// Delta is the number of instances between a membership entry and the point where the change
	// takes effect.
	Delta          core.Instance
	Configurations []*Configuration // all chosen configurations, starting with the initial one
	Changed        ChangeHook       // may be nil
	// Override is set when a rolled-back majority has chosen a second value for an instance. Nothing
	// more is chosen until Fork has been called.
	Override *Override
	// Exceptions counts the violations that the checks have waived. All branches of a run share it.
	Exceptions exception.Uses

	first      *core.Genesis   // genesis of the original cluster
	recoveries []RecoveryPoint // recoveries that have led to this branch, oldest first

	waivers []waiver // durable entries that start or end a datacentre's exemption
	// settings is the sequence of the cluster-wide settings. It starts with the zero value and has
	// one more element for each chosen control entry.
	settings []core.Setting
	open     []proposedMembers // membership entries that may still be chosen
	lastID   core.MemberID     // highest member ID assigned so far
	// removedFrom holds, for each node, the first instance at which it is no longer a member. It is 0
	// for a node that has not been removed or was added again.
	removedFrom [config.MaxNodes]core.Instance
	// ballots maps each ballot to the first instance of the configuration in which it is used.
	ballots map[core.Ballot]core.Instance
	elected core.Ballot // highest ballot in which a master was elected
	// inherited is the highest ballot that the clients of the earlier clusters may have seen, if this one was recovered.
	inherited core.Ballot
	fence     model.Fence // fence after Prefix
}

// Slot holds the durable votes for one instance and the chosen value, if any.
type Slot struct {
	Votes  []Vote
	Values []candidate
	Chosen bool
	Digest uint64
	Ballot core.Ballot // first ballot in which the value was observed to be chosen
	// Fenced is true if the chosen value is a forwarded batch that must be skipped. It is valid once
	// the instance is in the chosen prefix.
	Fenced bool
	// Acknowledged is true if a client was told that an update in the chosen value has succeeded.
	Acknowledged bool
}

// candidate is a value that is durable on at least one disk.
type candidate struct {
	Digest uint64
	Value  core.Value
}

// Vote records which nodes have durably accepted a value in one ballot of an instance.
type Vote struct {
	Ballot core.Ballot
	Digest uint64
	Seats  core.SeatSet
	// Stale is true if the first of these votes was cast before a majority was rolled back.
	Stale bool
}

// NewChosenLog returns a ChosenLog in which no value is chosen. It uses the given voters until the
// cluster's bootstrap record is durable on some disk.
func NewChosenLog(voters core.SeatSet) *ChosenLog {
	return &ChosenLog{Slots: make([]Slot, 1, 256), Delta: config.DefaultDelta,
		Configurations: []*Configuration{{Seats: voters}}, Exceptions: exception.Uses{},
		settings: make([]core.Setting, 1), ballots: map[core.Ballot]core.Instance{}}
}

func (g *ChosenLog) slot(i core.Instance) *Slot {
	for core.Instance(len(g.Slots)) <= i {
		g.Slots = append(g.Slots, Slot{})
	}
	return &g.Slots[i]
}

// Note records the contents of a value that is durable on some disk at instance i.
func (g *ChosenLog) Note(i core.Instance, digest uint64, value core.Value) {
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

// Value returns the value chosen at instance i, which must be between 1 and g.Prefix.
func (g *ChosenLog) Value(i core.Instance) core.Value {
	if v := g.Slots[i].value(g.Slots[i].Digest); v != nil {
		return v
	}
	panic(fmt.Sprintf("sim: instance %d is chosen, but its value is not on any disk", i))
}

// value returns the value with the given digest, or nil if no disk has held it.
func (s *Slot) value(digest uint64) core.Value {
	for k := range s.Values {
		if s.Values[k].Digest == digest {
			return s.Values[k].Value
		}
	}
	return nil
}

// Executed returns the updates that a state machine must execute at instance i, which must be
// between 1 and g.Prefix.
func (g *ChosenLog) Executed(i core.Instance) [][]byte {
	if g.Slots[i].Fenced {
		return nil
	}
	updates, _ := g.Value(i).Updates() // a value that cannot be decoded has no effect
	return updates
}

// LastForwarded returns the latest instance up to i that executed forwarded updates. It returns
// floor if no instance above floor did.
func (g *ChosenLog) LastForwarded(floor, i core.Instance) core.Instance {
	for i = min(i, g.Prefix); i > floor; i-- {
		if g.Value(i).Kind() == core.KindForwarded && !g.Slots[i].Fenced {
			return i
		}
	}
	return floor
}

// vote records a node's durable vote for a value in ballot b of instance i, and returns all votes for it.
func (g *ChosenLog) vote(seat core.Seat, i core.Instance, b core.Ballot, digest uint64) Vote {
	s := g.slot(i)
	k := slices.IndexFunc(s.Votes, func(v Vote) bool { return v.Ballot == b && v.Digest == digest })
	if k < 0 {
		k = len(s.Votes)
		s.Votes = append(s.Votes, Vote{Ballot: b, Digest: digest})
	}
	s.Votes[k].Seats = s.Votes[k].Seats.With(seat)
	return s.Votes[k]
}

// Record counts a node's durable vote for the value with the given digest, in ballot b of instance
// i. It returns a violation if the vote breaks a consensus invariant.
func (g *ChosenLog) Record(seat core.Seat, i core.Instance, b core.Ballot, digest uint64) (found *Violation) {
	v := g.vote(seat, i, b, digest)
	// An entry from before a rollback may be copied after its ballot was reused in another epoch.
	if v.Stale {
		epoch, reused := g.ballots[b]
		g.Exceptions.Waive(exception.RolledBackMajority, reused && epoch != g.Configuration(i).From)
	} else {
		found = g.checkBallotEpoch(seat, b, i)
	}
	if !g.Configuration(i).Majority(v.Seats) {
		return found
	}
	return Earlier(found, g.choose(i, v))
}

// advance extends the chosen prefix as far as possible and applies the control entries in the new
// part.
func (g *ChosenLog) advance() (found *Violation) {
	for int(g.Prefix)+1 < len(g.Slots) && g.Slots[g.Prefix+1].Chosen {
		g.Prefix++
		if len(g.Slots[g.Prefix].Values) > 0 { // hand-written test cases may supply only digests
			g.Slots[g.Prefix].Fenced = g.fence.Skips(g.Value(g.Prefix))
			found = Earlier(found, g.fold(g.Prefix, g.Value(g.Prefix)))
		}
		for _, r := range g.RecoveriesAt(g.Prefix) {
			g.beginCluster(r)
		}
	}
	return found
}

// Chosen returns the digest of the value chosen at instance i, and whether a value is chosen.
func (g *ChosenLog) Chosen(i core.Instance) (uint64, bool) {
	if i == 0 || i >= core.Instance(len(g.Slots)) {
		return 0, false
	}
	return g.Slots[i].Digest, g.Slots[i].Chosen
}

// DigestOf returns a non-cryptographic hash of v, which the checks use to compare values.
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
