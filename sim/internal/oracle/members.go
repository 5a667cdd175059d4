package oracle

import (
	"cmp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The voters are computed here from the genesis and the chosen entries. Of core only the decoders
// are used: a check that took the voters from a node, or from the code that nodes run, would agree
// with each of their mistakes.

// Configuration is the voters that decide the instances between two boundaries.
type Configuration struct {
	At     core.Instance // of the entry that brought it; 0: the founders
	From   core.Instance // the first instance that it decides; 0 for the founders
	Voters []core.Member // by name
	Seats  core.SeatSet
}

// Majority reports whether more than half of the voters are among these seats.
func (c *Configuration) Majority(seats core.SeatSet) bool {
	return 2*(seats&c.Seats).Len() > c.Seats.Len()
}

// Voter returns the voter in a seat; the zero Member if there is none.
func (c *Configuration) Voter(seat core.Seat) core.Member {
	if c.Voters == nil || !c.Seats.Has(seat) {
		return core.Member{}
	}
	return c.Voters[(c.Seats & (1<<seat - 1)).Len()] // names are in the order of seats
}

// After returns the voters that a change makes of these, without a place in the log.
func (c *Configuration) After(change core.Change) *Configuration {
	voters := slices.DeleteFunc(slices.Clone(c.Voters), func(v core.Member) bool { return v.Name == change.Removed || v.Name == change.Added.Name })
	if change.Added.Name != "" {
		voters = append(voters, change.Added)
	}
	return configurationOf(voters)
}

func configurationOf(voters []core.Member) *Configuration {
	slices.SortFunc(voters, func(a, b core.Member) int { return strings.Compare(a.Name, b.Name) })
	c := &Configuration{Voters: voters}
	for _, v := range voters {
		c.Seats = c.Seats.With(config.SeatOf(v.Name))
	}
	return c
}

// Configuration returns the one that decides instance i. That is final through Prefix + Delta.
func (g *Ghost) Configuration(i core.Instance) *Configuration {
	k := len(g.Configurations) - 1
	for g.Configurations[k].From > i {
		k--
	}
	return g.Configurations[k]
}

// Newest returns the configuration that was chosen last, in force or not.
func (g *Ghost) Newest() *Configuration { return g.Configurations[len(g.Configurations)-1] }

// Changing reports whether voters are chosen that have not chosen anything themselves yet.
func (g *Ghost) Changing() bool { return g.Newest().From > g.Prefix }

// found takes in a genesis that a disk holds. Until something is accepted a later one may take its place.
func (g *Ghost) noteGenesis(seat core.Seat, genesis *core.Genesis) *Violation {
	switch {
	case g.Genesis != nil && g.Genesis.Cluster == genesis.Cluster:
		return nil
	case g.Genesis != nil && len(g.Slots) > 1:
		return Violated("one-configuration", "n%d logged the genesis of cluster %v, and cluster %v has a history already", seat, genesis.Cluster, g.Genesis.Cluster)
	}
	var voters []core.Member
	for _, v := range genesis.Voters {
		voters = append(voters, core.Member{Name: v.Name, ID: v.Member, Incarnation: v.Incarnation, Datacentre: v.Datacentre, Witness: v.Witness})
		g.lastID = max(g.lastID, v.Member)
	}
	g.Genesis, g.Configurations[0] = genesis, configurationOf(voters)
	g.Delta = cmp.Or(core.Instance(genesis.Delta), 2*core.Instance(genesis.Alpha)+64)
	return nil
}

// Open lists the memberships that are proposed, and may yet be chosen and count.
func (g *Ghost) PendingMemberships() (all []core.Membership) {
	for _, p := range g.open {
		if p.instance > g.Prefix && p.base >= g.Members().Instance {
			all = append(all, p.members)
		}
	}
	return all
}

// proposedMembers is an entry about members that was seen on a wire or a disk.
type proposedMembers struct {
	instance, base core.Instance
	digest         uint64
	members        core.Membership
}

func (g *Ghost) noteMembers(i core.Instance, digest uint64, v core.Value) {
	if v.Kind() != core.KindMembers {
		return
	}
	g.open = slices.DeleteFunc(g.open, func(p proposedMembers) bool { return p.instance <= g.Prefix || p.instance == i && p.digest == digest })
	if base, m, err := v.Members(); err == nil {
		g.open = append(g.open, proposedMembers{i, base, digest, m})
	}
}
