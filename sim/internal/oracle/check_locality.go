package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Locality implements the locality check. Under the locality rule, an update may only be
// acknowledged once it is durable on a voter in every datacentre. This ensures that any surviving
// datacentre has all acknowledged updates. A datacentre can be exempted from the rule by a chosen
// log entry, called a waiver.
type Locality struct {
	Log     *ChosenLog
	Opts    *config.Options
	through core.Instance // last instance that has been verified
}

// waiver is a log entry that exempts a datacentre from quorums or ends such an exemption. The entry
// is durable on at least one disk.
type waiver struct {
	instance core.Instance
	digest   uint64
	core.Waiver
}

// noteWaiver records value if it is a waiver, which changes whether quorums must include a
// datacentre.
func (g *ChosenLog) noteWaiver(i core.Instance, digest uint64, value core.Value) {
	if value.Kind() != core.KindLocality {
		return
	}
	if w, err := value.Waiver(); err == nil {
		g.waivers = append(g.waivers, waiver{i, digest, w})
	}
}

// HasWaivers reports whether any disk has durably stored a waiver, which is a log entry that
// changes whether quorums must include a datacentre.
func (g *ChosenLog) HasWaivers() bool { return len(g.waivers) > 0 }

// chosenWaivers yields the chosen entries that start or end a datacentre's exemption from quorums.
// It includes entries that follow an undecided instance.
func (g *ChosenLog) chosenWaivers(yield func(waiver) bool) {
	for _, w := range g.waivers {
		if d, ok := g.Chosen(w.instance); ok && d == w.digest && !yield(w) {
			return
		}
	}
}

// excused reports whether a datacentre is not required to store instance i. This is the case if the
// datacentre was exempt from quorums at that instance or a later one.
func (g *ChosenLog) excused(datacentre string, i core.Instance) bool {
	for w := range g.chosenWaivers {
		if w.instance > i && w.Waived && w.Datacentre == datacentre {
			return true
		}
	}
	return g.InForce(i).Has(datacentre)
}

// holders returns the voters that have durably accepted the chosen value of instance i in any
// ballot.
func (g *ChosenLog) holders(i core.Instance) (set core.SeatSet) {
	s := &g.Slots[i]
	for _, v := range s.Votes {
		if v.Digest == s.Digest {
			set |= v.Seats
		}
	}
	return set
}

// Acknowledged is called when a node sends a client a successful response that depends on instance
// i. It checks that all instances through i are durable in every required datacentre.
func (l *Locality) Acknowledged(seat core.Seat, i core.Instance) *Violation {
	if l.Opts.Rule != core.RuleLocality.String() {
		return nil
	}
	for at := l.through + 1; at <= min(i, l.Log.Prefix); at++ {
		if l.Log.isPadding(at) {
			continue
		}
		held := l.Log.holders(at)
		voters := l.Log.Configuration(at).Seats
		for d := range l.Opts.Datacentres {
			name := l.Opts.Datacentre(core.Seat(d))
			if l.Opts.Lacks(voters, held, d) && !l.Log.excused(name, at) {
				return Violated("locality", "n%d acknowledged an update at instance %d, but no disk in datacentre %s has instance %d", seat, i, name, at)
			}
		}
	}
	l.through = max(l.through, i)
	return nil
}

// isPadding reports whether instance i is an empty entry that pads the log up to the start of a new
// configuration. Such entries need only a majority, not a vote from every datacentre. Otherwise a
// datacentre failure would block the membership change at a point where the master cannot propose
// to exempt that datacentre.
func (g *ChosenLog) isPadding(i core.Instance) bool {
	for _, c := range g.Configurations[1:] {
		if c.At+core.Instance(g.Genesis.Alpha) < i && i < c.From {
			updates, err := g.Value(i).Updates()
			return err == nil && len(updates) == 0
		}
	}
	return false
}
