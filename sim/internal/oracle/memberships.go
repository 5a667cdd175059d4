package oracle

import (
	"cmp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// This file derives the history of the members, their disks and their addresses from the chosen entries.

// A MembershipStep is a chosen entry that has replaced the membership.
type MembershipStep struct {
	Old, Next core.Membership
}

// Listed is like Members, but returns the initial voters if no membership entry has been chosen.
func (g *ChosenLog) Listed() core.Membership { return g.orInitial(g.Members()) }

func (g *ChosenLog) orInitial(m core.Membership) core.Membership {
	if m.Instance == 0 {
		m.Voters = g.Configurations[0].Voters
	}
	return m
}

// MembershipSteps returns the steps after instance i, oldest first.
func (g *ChosenLog) MembershipSteps(i core.Instance) (steps []MembershipStep) {
	for k := len(g.settings) - 1; g.settings[k].Members.Instance > i; k-- {
		if next := g.settings[k].Members; next.Instance == g.settings[k].Instance {
			old := advancedTo(g.settings[k-1], g.Configuration(next.Instance)).Members
			steps = append(steps, MembershipStep{Old: g.orInitial(old), Next: next})
		}
	}
	slices.Reverse(steps)
	return steps
}

// Removes reports whether the step removes the named member, other than to give its vote to another node or disk.
func (s *MembershipStep) Removes(name string) bool {
	if change := s.Next.Change; change.Removed == name {
		return change.Added.Name == ""
	}
	return s.Old.Find(name) != nil && s.Next.Find(name) == nil
}

// Removals returns the number of members that the chosen entries have removed.
func (g *ChosenLog) Removals() int { return g.removalsAfter(0) }

func (g *ChosenLog) removalsAfter(i core.Instance) (count int) {
	for _, s := range g.MembershipSteps(i) {
		for _, m := range slices.Concat(s.Old.Voters, s.Old.Learners) {
			if s.Removes(m.Name) {
				count++
			}
		}
	}
	return count
}

// RemovedFrom returns the first instance at which the node is no longer a member, or 0 if it has not been removed or
// was added again.
func (g *ChosenLog) RemovedFrom(seat core.Seat) core.Instance { return g.removedFrom[seat] }

// AddedAgainAt returns the last instance that has added a member with the name of a removed one, or 0 if there is none.
func (g *ChosenLog) AddedAgainAt(name string) (last core.Instance) {
	removed := false
	for _, s := range g.MembershipSteps(0) {
		if removed && s.Old.Find(name) == nil && s.Next.Find(name) != nil {
			last = s.Next.Instance
		}
		removed = removed || s.Removes(name)
	}
	return last
}

// RecordedAt reports whether the membership after instance i, which must be chosen, lists the disk.
func (g *ChosenLog) RecordedAt(disk core.Incarnation, i core.Instance) bool {
	return ListsDisk(g.orInitial(g.InForce(i).Members), disk)
}

// ListedIDOfDisk returns the listed ID of the last member for which the disk was recorded, or 0 if there is none.
func (g *ChosenLog) ListedIDOfDisk(disk core.Incarnation) uint64 {
	for _, s := range slices.Backward(g.settings) {
		if member := memberWithDisk(g.orInitial(s.Members), disk); member != nil {
			return member.ListedID()
		}
	}
	return 0
}

// HasListedAddress reports whether any chosen membership has a member or a reservation at the address.
func (g *ChosenLog) HasListedAddress(address string) bool {
	return slices.ContainsFunc(g.settings, func(s core.Setting) bool {
		members := slices.Concat(s.Members.Voters, s.Members.Learners, s.Members.Reservations, []core.Member{s.Members.Change.Added})
		return slices.ContainsFunc(members, func(m core.Member) bool { return m.Address == address })
	})
}

// ListsDisk reports whether m gives the disk a vote, or has admitted it.
func ListsDisk(m core.Membership, disk core.Incarnation) bool { return memberWithDisk(m, disk) != nil }

func memberWithDisk(m core.Membership, disk core.Incarnation) *core.Member {
	for _, member := range slices.Concat(m.Voters, m.Learners, []core.Member{m.Change.Added}) {
		if !disk.IsZero() && (member.Incarnation == disk || member.Joined == disk) {
			return &member
		}
	}
	return nil
}

// DescribePlaces lists the members and the reservations of m with their addresses and disks.
func DescribePlaces(m core.Membership) string {
	var places []string
	for _, p := range slices.Concat(m.Voters, m.Learners, m.Reservations) {
		text := cmp.Or(p.Name, "a reservation") + " at " + p.Address
		if p.Former != "" {
			text += " formerly " + p.Former
		}
		if !p.Incarnation.IsZero() {
			text += " voting with " + p.Incarnation.String()
		}
		if !p.Joined.IsZero() {
			text += " admitted with " + p.Joined.String()
		}
		places = append(places, text)
	}
	return strings.Join(places, ", ")
}
