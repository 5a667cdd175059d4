package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// This file implements the intended-majority check for a cluster that was created from existing data. Its intended
// voters are its founder and the voters that are to return. It is forming until enough of them vote.

// Forming reports whether the chosen entries still mark the cluster as forming.
func (g *ChosenLog) Forming() bool { return isForming(&g.settings[len(g.settings)-1].Members) }

func isForming(m *core.Membership) bool {
	return slices.ContainsFunc(m.Voters, func(v core.Member) bool { return v.Founder })
}

// checkNoUpdateWhileForming checks the next chosen value. The expiry of a client's lease is an update too.
func (g *ChosenLog) checkNoUpdateWhileForming(i core.Instance, v core.Value) *Violation {
	if v.IsBatch() && g.Forming() {
		return Violated("intended-majority", "instance %d holds an update, although the cluster still waits for its voters", i)
	}
	return nil
}

// checkWaitNeverReturns checks the membership that is chosen at instance i, before it replaces the previous one.
func (g *ChosenLog) checkWaitNeverReturns(i core.Instance, m *core.Membership) *Violation {
	if isForming(m) && !g.Forming() {
		return Violated("intended-majority", "instance %d makes a cluster wait for its voters after that wait has ended", i)
	}
	return nil
}

// CheckNotForming checks a node that would serve consistent reads.
func (g *ChosenLog) CheckNotForming(seat core.Seat) *Violation {
	if g.Forming() {
		return Violated("intended-majority", "n%d would serve consistent reads, although the cluster still waits for its voters", seat)
	}
	return nil
}

// CheckIntendedMajority checks that the disks of a majority of the intended voters have held the update that a node
// acknowledges at instance i. It no longer applies once an operator has removed a member.
func (g *ChosenLog) CheckIntendedMajority(seat core.Seat, i core.Instance) *Violation {
	var holders core.SeatSet
	slot := g.slot(i)
	for _, v := range slot.Votes {
		if v.Digest == slot.Digest {
			holders |= v.Seats
		}
	}
	returning := g.Genesis.Returning
	if 2*holders.Len() > 1+len(returning) || g.removalsAfter(g.Genesis.Start) > 0 {
		return nil
	}
	voters := g.Configuration(i).Voters
	isInAbsentDatacentre := func(l core.Member) bool {
		sameDatacentre := func(v core.Member) bool { return v.Datacentre == l.Datacentre }
		return slices.Contains(returning, l.Name) && !slices.ContainsFunc(voters, sameDatacentre)
	}
	excused := g.Genesis.Rule == core.RuleLocality && len(voters) > 1 && slices.ContainsFunc(g.InForce(i).Members.Learners, isInAbsentDatacentre)
	if g.Exceptions.Waive(exception.AbsentDatacentre, excused) {
		return nil
	}
	return Violated("intended-majority", "n%d acknowledged an update at instance %d that only %s have, but the cluster was created for %d voters",
		seat, i, config.SeatNames(holders), 1+len(returning))
}
