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
	setting Setting // what the control entries up to the commit index come to
	quorum  Quorum  // the quorum for updates under that setting

	// As a master: the last instance of this ballot that holds a waiver, and the
	// requests that wait for one.
	lastWaiver Instance
	waiting    []waiverRequest
}

// waiverRequest is an operator's request, done when the instance is chosen.
type waiverRequest struct {
	instance  Instance
	requestID RequestID
}

// maxWaivers is how many waivers may wait to be chosen above the window: with a
// site lost, nothing below them can be chosen before they count.
const maxWaivers = MaxSeats

// zone returns the voters of a datacentre.
func (n *Node) zone(datacentre string) SeatSet { return n.members.zone(datacentre, n.SeatOf) }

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

// updateQuorum computes the rule anew, after the setting or the voters changed.
func (n *Node) updateQuorum() {
	if n.identity.genesis == nil {
		return
	}
	n.locality.quorum = n.members.updateQuorum(n.identity.genesis.Rule, n.locality.setting.Waived, n.SeatOf)
}

// quorum is the rule by which the oldest instance in flight is chosen. If that instance waives or
// restores a datacentre, the new rule applies to it already. A waiver in a later instance counts as
// soon as a majority holds it durably in this ballot, since no later master can then miss it.
// Waiting for its commit would deadlock: instances commit in order, and the older ones need the
// waiver.
func (n *Node) quorum() Quorum {
	if n.pastUpdates() {
		return n.electionQuorum()
	}
	if n.locality.lastWaiver <= n.learner.commit {
		return n.locality.quorum
	}
	waived := n.locality.setting.Waived
	for k, w := range n.waivers {
		switch {
		case k == 0:
			waived = n.locality.setting.WithWaiver(n.learner.commit+1, w).Waived
		case w.Waived && n.waiverCounts(n.proposer.inFlight[k].votes):
			waived = append(slices.Clone(waived), w.Datacentre)
		}
	}
	return n.members.updateQuorum(n.identity.genesis.Rule, waived, n.SeatOf)
}

// Awaited names the datacentres that keep this master's oldest proposal from being chosen,
// though a majority has had the time to answer, and did: an operator may waive them.
func (n *Node) Awaited() (datacentres []string) {
	if len(n.proposer.inFlight) == 0 || n.identity.genesis.Rule != RuleLocality {
		return nil
	}
	oldest, quorum := &n.proposer.inFlight[0], n.quorum()
	if n.now < oldest.proposedAt.Add(n.cfg.LeasePeriod/4) || !n.electionQuorum().Met(oldest.votes) {
		return nil
	}
	for _, dc := range n.members.Datacentres() {
		if zone := n.zone(dc); oldest.votes&zone == 0 && slices.Contains(quorum.zones, zone) {
			datacentres = append(datacentres, dc)
		}
	}
	return datacentres
}

// waiverCounts says whether a waiver with these votes loosens the rule for the
// instances before it.
func (n *Node) waiverCounts(votes SeatSet) bool {
	return n.electionQuorum().Met(votes)
}

// noteChosen takes in what instance i holds for good: a waiver, a version or a membership counts from
// here on, and is kept; a barrier may show that a damaged log has everything again.
func (n *Node) noteChosen(i Instance, v Value) {
	if b, ok := v.Barrier(); ok {
		n.acceptor.damage.onBarrier(b)
	}
	if !v.Sets() {
		return
	}
	s, err := n.locality.setting.with(i, v)
	if err != nil {
		n.countRefusal("malformed control entry")
		return
	}
	n.adoptSetting(s)
}

// adoptSetting takes over what a chosen entry led to, or a snapshot had. It goes to the
// log: the entry that holds the waiver will be collapsed one day.
func (n *Node) adoptSetting(s Setting) {
	if s.Instance <= n.locality.setting.Instance {
		return
	}
	n.locality.setting = s
	n.updateQuorum()
	n.append(Record{Kind: RecordSetting, Bytes: EncodeSetting(nil, s)})
	n.trace(Event{Action: ActSetting, Instance: n.learner.commit})
}

// restoreSetting takes in what the log or the state machine kept.
func (n *Node) restoreSetting(setting []byte) error {
	s, err := DecodeSetting(setting)
	if err != nil {
		return err
	}
	n.locality.setting = s
	return nil
}

// onWaive handles an operator's order about a datacentre: a master puts it on the
// record, also one that waits for its barrier, which can't be chosen while the
// site is lost.
func (n *Node) onWaive(in Waive) {
	if o := n.waiveRefused(in); o != done {
		n.answerOperator(in.RequestID, o)
		return
	}
	s, i := n.newestSetting()
	if s.Has(in.Datacentre) != in.Waived || slices.Contains(s.Provisional, in.Datacentre) {
		if !n.hasSlotForWaiver() {
			n.answerOperator(in.RequestID, refused("too many waivers wait to be chosen"))
			return
		}
		i = n.proposeWaiver(Waiver{Datacentre: in.Datacentre, Waived: in.Waived})
	}
	if i <= n.learner.commit {
		n.answerOperator(in.RequestID, done)
		return
	}
	n.locality.waiting = append(n.locality.waiting, waiverRequest{i, in.RequestID})
}

// hasSlotForWaiver reports whether acceptors would take one more, behind all that is to be proposed.
func (n *Node) hasSlotForWaiver() bool {
	return n.nextInstance()+Instance(len(n.proposer.backlog)) <= n.proposable()
}

func (n *Node) answerOperator(id RequestID, o Outcome) {
	o.RequestID = id
	n.effects.Outcomes = append(n.effects.Outcomes, o)
}

// waiveRefused says why an operator's order can't be taken here; done if it can.
func (n *Node) waiveRefused(in Waive) Outcome {
	g := n.identity.genesis
	switch {
	case g == nil:
		return notMaster
	case g.Rule != RuleLocality:
		return refused("this cluster counts by majority: there is nothing to waive")
	case !slices.Contains(n.members.Datacentres(), in.Datacentre):
		return refused("no voter is in datacentre %q; there are %s", in.Datacentre, strings.Join(n.members.Datacentres(), " "))
	case n.proposer.role != RoleMaster:
		return notMaster
	case n.pastUpdates() || !in.Waived && (n.changingVoters() || n.kindInFlight(KindMembers)): // a majority alone might choose it
		return votersChanging
	default:
		return done
	}
}

// newestSetting returns the setting that this master's log leads to, and the instance of its newest
// waiver if that is still in flight. No waiver waits in the backlog: see mayProposeBacklog.
func (n *Node) newestSetting() (s Setting, i Instance) {
	s = n.locality.setting
	for k, w := range n.waivers {
		i = n.learner.commit + 1 + Instance(k)
		s = s.WithWaiver(i, w)
	}
	return s, i
}

// waivers yields the waivers in flight, each with its place among the proposals. One
// that can't be read changes nothing.
func (n *Node) waivers(yield func(k int, w Waiver) bool) {
	for k := range n.proposer.inFlight {
		v := n.acceptor.accepted[k].value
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
	i := n.learner.commit + Instance(len(n.proposer.inFlight)+len(n.proposer.backlog)) + 1
	if last := len(n.proposer.backlog) - 1; last >= 0 {
		n.proposer.backlog = slices.Insert(n.proposer.backlog, last, Entry{Value: v})
		n.proposer.barrier++
		i--
	} else {
		n.proposer.backlog = []Entry{{Value: v}}
	}
	n.proposeBacklog()
	return i
}

// mayProposeBacklog says whether the next of the values that an election left may be
// proposed: within the window, or if it leads to a waiver.
func (n *Node) mayProposeBacklog() bool {
	if n.nextInstance() > n.proposable() {
		return false
	}
	return n.Fits(len(n.proposer.backlog[0].Value)) && len(n.proposer.inFlight) < int(n.alpha()) ||
		slices.ContainsFunc(n.proposer.backlog, func(e Entry) bool { return e.Value.Kind() == KindLocality })
}

// acceptWindow is how far above its commit index an acceptor takes a value of a kind.
func (n *Node) acceptWindow(kind byte) Instance {
	delta := n.identity.genesis.ChangeDelay()
	if kind == KindLocality || kind == KindNoop {
		return delta
	}
	return min(2*n.alpha(), delta)
}

// answerChosenWaivers answers the requests whose waivers are chosen.
func (n *Node) answerChosenWaivers() {
	n.locality.waiting = slices.DeleteFunc(n.locality.waiting, func(w waiverRequest) bool {
		if w.instance > n.learner.commit {
			return false
		}
		n.answerOperator(w.requestID, done)
		return true
	})
}

// failWaitingWaivers fails the requests that waited in the ballot which this master leaves.
func (n *Node) failWaitingWaivers() {
	for _, w := range n.locality.waiting {
		n.answerOperator(w.requestID, steppedDown)
	}
	n.locality.lastWaiver = 0
	n.locality.waiting = nil
}

// Setting returns the setting in force, as far as this node knows what is
// chosen.
func (n *Node) Setting() Setting { return n.locality.setting }

// Rule returns the rule by which this cluster counts: the genesis', whatever the
// configuration file says. A blank node shows its configuration's.
func (n *Node) Rule() Rule {
	if n.identity.genesis == nil {
		return n.cfg.Rule
	}
	return n.identity.genesis.Rule
}
