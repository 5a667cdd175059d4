package core

import (
	"slices"
	"strings"
)

// locality is the rule by which votes for updates are counted: a majority
// and, under RuleLocality, one voter of every datacentre that is not waived. The
// safety argument is in DESIGN.md, Locality: agreement rests on the majority alone;
// what one datacentre can prove rests on the rest.
type locality struct {
	chosen Setting // what the control entries up to the commit index come to
	quorum Quorum  // what it asks for

	// As a master: the last instance of this ballot that holds a waiver, and the
	// tickets that wait for one.
	last    Instance
	waiting []awaited
}

// awaited is an operator's ticket, done when the instance is chosen.
type awaited struct {
	at     Instance
	ticket Ticket
}

// maxWaivers is how many waivers may wait to be chosen above the window: with a
// site lost, nothing below them can be chosen before they count.
const maxWaivers = MaxSeats

// zone returns the voters of a datacentre.
func (n *Node) zone(datacentre string) SeatSet { return n.mem.zone(datacentre, n.SeatOf) }

func (m Membership) zone(datacentre string, seatOf func(string) Seat) (zone SeatSet) {
	for _, v := range m.Voters {
		if v.Datacentre == datacentre {
			zone = zone.With(seatOf(v.Name))
		}
	}
	return zone
}

// Datacentres lists the datacentres of the first voters, ascending.
func (g *Genesis) Datacentres() []string { return g.Membership().Datacentres() }

// updateQuorum is the rule by which these voters count updates under some waivers.
func (m Membership) updateQuorum(rule Rule, waived []string, seatOf func(string) Seat) (q Quorum) {
	for _, v := range m.Voters {
		q.voters = q.voters.With(seatOf(v.Name))
	}
	for _, dc := range m.Datacentres() {
		if rule == RuleLocality && !slices.Contains(waived, dc) {
			q.zones = append(q.zones, m.zone(dc, seatOf))
		}
	}
	return q
}

// recount computes the rule anew, after the setting or the voters changed.
func (n *Node) recount() {
	if n.id.genesis == nil {
		return
	}
	n.loc.quorum = n.mem.updateQuorum(n.id.genesis.Rule, n.loc.chosen.Waived, n.SeatOf)
}

// quorum is the rule by which the oldest instance in flight is chosen. A waiver in it
// counts for itself, and a restored datacentre too. A waiver in a later instance counts
// as soon as a majority holds it durably in this ballot, since no later master can then
// miss it: the older instances couldn't be chosen without it, nor it before them.
func (n *Node) quorum() Quorum {
	if n.pastUpdates() {
		return n.electorate()
	}
	if n.loc.last <= n.lrn.commit {
		return n.loc.quorum
	}
	waived := n.loc.chosen.Waived
	for k, w := range n.waivers {
		switch {
		case k == 0:
			waived = n.loc.chosen.After(n.lrn.commit+1, w).Waived
		case w.Waived && n.waiverCounts(n.pro.props[k].votes):
			waived = append(slices.Clone(waived), w.Datacentre)
		}
	}
	return n.mem.updateQuorum(n.id.genesis.Rule, waived, n.SeatOf)
}

// Awaited names the datacentres that keep this master's oldest proposal from being chosen,
// though a majority has had the time to answer, and did: an operator may waive them.
func (n *Node) Awaited() (datacentres []string) {
	if len(n.pro.props) == 0 || n.id.genesis.Rule != RuleLocality {
		return nil
	}
	oldest, quorum := &n.pro.props[0], n.quorum()
	if n.now < oldest.since.Add(n.cfg.LeasePeriod/4) || !n.electorate().Met(oldest.votes) {
		return nil
	}
	for _, dc := range n.mem.Datacentres() {
		if zone := n.zone(dc); oldest.votes&zone == 0 && slices.Contains(quorum.zones, zone) {
			datacentres = append(datacentres, dc)
		}
	}
	return datacentres
}

// waiverCounts says whether a waiver with these votes loosens the rule for the
// instances before it.
func (n *Node) waiverCounts(votes SeatSet) bool {
	return n.electorate().Met(votes)
}

// noteChosen takes in what instance i holds for good: a waiver, a version or a membership counts from
// here on, and is kept; a barrier may show that a damaged log has everything again.
func (n *Node) noteChosen(i Instance, v Value) {
	if b, ok := v.Barrier(); ok {
		n.acc.damage.passed(b)
	}
	if !v.Sets() {
		return
	}
	s, err := n.loc.chosen.with(i, v)
	if err != nil {
		n.refuse("malformed control entry")
		return
	}
	n.takeSetting(s)
}

// takeSetting takes over what a chosen entry led to, or a snapshot had. It goes to the
// log: the entry that holds the waiver will be collapsed one day.
func (n *Node) takeSetting(s Setting) {
	if s.At <= n.loc.chosen.At {
		return
	}
	n.loc.chosen = s
	n.recount()
	n.append(Record{Kind: RecordSetting, Bytes: EncodeSetting(nil, s)})
	n.trace(Event{Action: ActSetting, Instance: n.lrn.commit})
}

// restoreSetting takes in what the log or the state machine kept.
func (n *Node) restoreSetting(setting []byte) error {
	s, err := DecodeSetting(setting)
	if err != nil {
		return err
	}
	n.loc.chosen = s
	return nil
}

// onWaive handles an operator's order about a datacentre: a master puts it on the
// record, also one that waits for its barrier, which can't be chosen while the
// site is lost.
func (n *Node) onWaive(in Waive) {
	if o := n.waiveRefused(in); o != done {
		n.outcome(in.Ticket, o)
		return
	}
	s, at := n.newestSetting()
	if s.Has(in.Datacentre) != in.Waived || slices.Contains(s.Provisional, in.Datacentre) {
		if !n.roomForWaiver() {
			n.outcome(in.Ticket, refused("too many waivers wait to be chosen"))
			return
		}
		at = n.proposeWaiver(Waiver{Datacentre: in.Datacentre, Waived: in.Waived})
	}
	if at <= n.lrn.commit {
		n.outcome(in.Ticket, done)
		return
	}
	n.loc.waiting = append(n.loc.waiting, awaited{at, in.Ticket})
}

// roomForWaiver reports whether acceptors would take one more, behind all that is to be proposed.
func (n *Node) roomForWaiver() bool {
	return n.nextInstance()+Instance(len(n.pro.again)) <= n.proposable()
}

func (n *Node) outcome(t Ticket, o Outcome) {
	o.Ticket = t
	n.eff.Outcomes = append(n.eff.Outcomes, o)
}

// waiveRefused says why an operator's order can't be taken here; done if it can.
func (n *Node) waiveRefused(in Waive) Outcome {
	g := n.id.genesis
	switch {
	case g == nil:
		return notMaster
	case g.Rule != RuleLocality:
		return refused("this cluster counts by majority: there is nothing to waive")
	case !slices.Contains(n.mem.Datacentres(), in.Datacentre):
		return refused("no voter is in datacentre %q; there are %s", in.Datacentre, strings.Join(n.mem.Datacentres(), " "))
	case n.pro.role != RoleMaster:
		return notMaster
	case n.pastUpdates() || !in.Waived && (n.changing() || n.inFlight(KindMembers)): // a majority alone might choose it
		return votersChanging
	default:
		return done
	}
}

// newestSetting returns the setting that this master's log leads to, and the instance
// of its newest waiver if that is still in flight. None waits in again: see mayPropose.
func (n *Node) newestSetting() (s Setting, at Instance) {
	s = n.loc.chosen
	for k, w := range n.waivers {
		at = n.lrn.commit + 1 + Instance(k)
		s = s.After(at, w)
	}
	return s, at
}

// waivers yields the waivers in flight, each with its place among the proposals. One
// that can't be read changes nothing.
func (n *Node) waivers(yield func(k int, w Waiver) bool) {
	for k := range n.pro.props {
		v := n.acc.held[k].value
		if v.Kind() != KindLocality {
			continue
		}
		if w, err := v.Waiver(); err == nil && !yield(k, w) {
			return
		}
	}
}

// proposeWaiver proposes a waiver, alone in its instance: behind everything that was
// reported, before the barrier if that hasn't left yet.
func (n *Node) proposeWaiver(w Waiver) Instance {
	v := WaiverValue(w)
	at := n.lrn.commit + Instance(len(n.pro.props)+len(n.pro.again)) + 1
	if last := len(n.pro.again) - 1; last >= 0 {
		n.pro.again = slices.Insert(n.pro.again, last, Entry{Value: v})
		n.pro.barrier++
		at--
	} else {
		n.pro.again = []Entry{{Value: v}}
	}
	n.proposeAgain()
	return at
}

// mayPropose says whether the next of the values that an election left may be
// proposed: within the window, or if it leads to a waiver.
func (n *Node) mayPropose() bool {
	if n.nextInstance() > n.proposable() {
		return false
	}
	return n.Fits(len(n.pro.again[0].Value)) && len(n.pro.props) < int(n.alpha()) ||
		slices.ContainsFunc(n.pro.again, func(e Entry) bool { return e.Value.Kind() == KindLocality })
}

// reach is how far above its commit index an acceptor takes a value of a kind.
func (n *Node) reach(kind byte) Instance {
	delta := n.id.genesis.ChangeDelay()
	if kind == KindLocality || kind == KindNoop {
		return delta
	}
	return min(2*n.alpha(), delta)
}

// settled ends the tickets whose waivers are chosen.
func (n *Node) settled() {
	n.loc.waiting = slices.DeleteFunc(n.loc.waiting, func(w awaited) bool {
		if w.at > n.lrn.commit {
			return false
		}
		n.outcome(w.ticket, done)
		return true
	})
}

// unsettled ends the tickets that waited in a ballot which this master leaves.
func (n *Node) unsettled() {
	for _, w := range n.loc.waiting {
		n.outcome(w.ticket, steppedDown)
	}
	n.loc.last, n.loc.waiting = 0, nil
}

// Setting returns the setting in force, as far as this node knows what is
// chosen.
func (n *Node) Setting() Setting { return n.loc.chosen }

// Rule returns the rule by which this cluster counts: the genesis', whatever the
// configuration file says. A blank node shows its configuration's.
func (n *Node) Rule() Rule {
	if n.id.genesis == nil {
		return n.cfg.Rule
	}
	return n.id.genesis.Rule
}
