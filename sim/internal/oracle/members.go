package oracle

import (
	"cmp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file computes the voters from the genesis and the chosen entries. It uses only the decoders
// of package core, because a check that shared the membership logic of the nodes would also share
// its bugs.

// Configuration is the set of voters that decides the instances between two membership changes.
type Configuration struct {
	At     core.Instance // instance of the membership entry, or 0 for the initial voters
	From   core.Instance // first instance that these voters decide, or 0 for the initial voters
	Voters []core.Member // sorted by name
	Seats  core.SeatSet
}

// A ChangeHook is called for each newly chosen configuration, with the membership entry that has caused it.
type ChangeHook func(*Configuration, *core.Membership)

// Majority reports whether seats contains more than half of the voters.
func (c *Configuration) Majority(seats core.SeatSet) bool {
	return 2*(seats&c.Seats).Len() > c.Seats.Len()
}

// Voter returns the member record of the given node, or the zero Member if that node is not a
// voter.
func (c *Configuration) Voter(seat core.Seat) core.Member {
	if c.Voters == nil || !c.Seats.Has(seat) {
		return core.Member{}
	}
	// Voters is sorted by name, which is also the order of the node indexes. The node's position is
	// therefore the number of voters with a lower index.
	return c.Voters[(c.Seats & (1<<seat - 1)).Len()]
}

// After returns the configuration that results from applying change. Its At and From fields are not
// set.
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

// Configuration returns the configuration that decides instance i. The result is final for
// instances up to g.Prefix + g.Delta.
func (g *ChosenLog) Configuration(i core.Instance) *Configuration {
	k := len(g.Configurations) - 1
	for g.Configurations[k].From > i {
		k--
	}
	return g.Configurations[k]
}

// Newest returns the most recently chosen configuration, which may not be in effect yet.
func (g *ChosenLog) Newest() *Configuration { return g.Configurations[len(g.Configurations)-1] }

// Changing reports whether a membership change is in progress, which means that the newest
// configuration has not chosen any value yet.
func (g *ChosenLog) Changing() bool { return g.Newest().From > g.Prefix }

// noteGenesis records a bootstrap record that has become durable on a node. A different bootstrap
// record may replace it until the first log entry is accepted.
func (g *ChosenLog) noteGenesis(seat core.Seat, genesis *core.Genesis) *Violation {
	switch {
	case g.Genesis != nil && g.Genesis.Cluster == genesis.Cluster:
		return nil
	case g.Genesis != nil && len(g.Slots) > 1:
		return Violated("one-configuration", "n%d logged the genesis of cluster %v, but cluster %v already has log entries", seat, genesis.Cluster, g.Genesis.Cluster)
	}
	g.first = genesis
	g.setGenesis(genesis)
	return nil
}

// setGenesis makes the voters of genesis the only configuration.
func (g *ChosenLog) setGenesis(genesis *core.Genesis) {
	var voters []core.Member
	listed := genesis.Membership() // only for the listed IDs, which are hashes
	for _, v := range genesis.Voters {
		voters = append(voters, core.Member{Name: v.Name, ID: v.Member, Incarnation: v.Incarnation,
			Datacentre: v.Datacentre, Witness: v.Witness, EtcdID: listed.Voter(v.Name).EtcdID})
		g.lastID = max(g.lastID, v.Member)
	}
	g.Genesis = genesis
	g.Configurations = []*Configuration{configurationOf(voters)}
	g.Delta = cmp.Or(core.Instance(genesis.Delta), 2*core.Instance(genesis.Alpha)+64)
}

// PendingMemberships returns the proposed memberships that can still be chosen and take effect.
func (g *ChosenLog) PendingMemberships() (all []core.Membership) {
	for _, p := range g.open {
		if p.instance > g.Prefix && p.base >= g.Members().Instance {
			all = append(all, p.members)
		}
	}
	return all
}

// proposedMembers is a membership entry that was observed in a message or on a disk.
type proposedMembers struct {
	instance, base core.Instance
	digest         uint64
	members        core.Membership
}

// NoteProposals records the membership entries in an Accept, which may be chosen before any disk has them.
func (g *ChosenLog) NoteProposals(m *core.Accept) {
	for k, v := range m.Values {
		if v.Kind() == core.KindMembers {
			g.noteMembers(m.From+core.Instance(k), DigestOf(v), v)
		}
	}
}

func (g *ChosenLog) noteMembers(i core.Instance, digest uint64, v core.Value) {
	if v.Kind() != core.KindMembers {
		return
	}
	g.open = slices.DeleteFunc(g.open, func(p proposedMembers) bool { return p.instance <= g.Prefix || p.instance == i && p.digest == digest })
	if base, m, err := v.Members(); err == nil {
		g.open = append(g.open, proposedMembers{i, base, digest, m})
	}
}
