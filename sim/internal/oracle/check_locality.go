package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Locality is check locality: under the locality rule nothing is acknowledged before a
// voter of every datacentre holds it durably, except of those that are
// waived by a word which a majority holds. Then any datacentre that is left can prove
// everything that clients were told.
type Locality struct {
	Ghost   *Ghost
	Opts    *config.Options
	through core.Instance // all up to here are where they must be
}

// waiver is a word about a datacentre that some disk holds.
type waiver struct {
	instance core.Instance
	digest   uint64
	core.Waiver
}

// noteWaiver remembers what a value says about a datacentre, if it does.
func (g *Ghost) noteWaiver(i core.Instance, digest uint64, value core.Value) {
	if value.Kind() != core.KindLocality {
		return
	}
	if w, err := value.Waiver(); err == nil {
		g.waivers = append(g.waivers, waiver{i, digest, w})
	}
}

// Waives reports whether anybody has said a word on a datacentre.
func (g *Ghost) HasWaivers() bool { return len(g.waivers) > 0 }

// chosenWaivers yields the waivers that are chosen, also beyond the prefix.
func (g *Ghost) chosenWaivers(yield func(waiver) bool) {
	for _, w := range g.waivers {
		if d, ok := g.Chosen(w.instance); ok && d == w.digest && !yield(w) {
			return
		}
	}
}

// excused reports whether a datacentre may lack instance i: it was waived then, or was
// later.
func (g *Ghost) excused(datacentre string, i core.Instance) bool {
	for w := range g.chosenWaivers {
		if w.instance > i && w.Waived && w.Datacentre == datacentre {
			return true
		}
	}
	return g.InForce(i).Has(datacentre)
}

// holders returns the seats that hold the chosen value of i, in whatever ballot.
func (g *Ghost) holders(i core.Instance) (set core.SeatSet) {
	s := &g.Slots[i]
	for _, v := range s.Votes {
		if v.Digest == s.Digest {
			set |= v.Seats
		}
	}
	return set
}

// Acknowledged judges that a client hears of a success that rests on instance i.
func (l *Locality) Acknowledged(seat core.Seat, i core.Instance) *Violation {
	if l.Opts.Rule != core.RuleLocality.String() {
		return nil
	}
	for at := l.through + 1; at <= min(i, l.Ghost.Prefix); at++ {
		if l.Ghost.isPadding(at) {
			continue
		}
		held, voters := l.Ghost.holders(at), l.Ghost.Configuration(at).Seats
		for d := range l.Opts.Datacentres {
			name := l.Opts.Datacentre(core.Seat(d))
			if l.Opts.Lacks(voters, held, d) && !l.Ghost.excused(name, at) {
				return Violated("locality", "n%d acknowledged an update of instance %d; datacentre %s should hold it, and no disk there has instance %d", seat, i, name, at)
			}
		}
	}
	l.through = max(l.through, i)
	return nil
}

// fills reports whether instance i only leads up to a boundary. It has no update, so a majority
// is enough: else a datacentre that is lost then would block the change, with no room for a waiver.
func (g *Ghost) isPadding(i core.Instance) bool {
	for _, c := range g.Configurations[1:] {
		if c.At+core.Instance(g.Genesis.Alpha) < i && i < c.From {
			updates, err := g.Value(i).Updates()
			return err == nil && len(updates) == 0
		}
	}
	return false
}
