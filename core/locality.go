package core

import (
	"slices"
	"strings"
)

// locality holds the quorum rule for updates. A quorum is a majority of the voters that, under
// RuleLocality, also includes a voter from every datacentre that is not waived.
//
// Agreement depends only on the majority. The datacentre requirement ensures that an acknowledged
// update can be recovered from any single datacentre that was not waived at the time. See "Locality
// and waivers" in DESIGN.md.
type locality struct {
	setting Setting // result of applying the control entries up to the commit index
	quorum  Quorum  // quorum for updates under the current setting

	// lastWaiver is the last instance in which this master proposed a waiver in its current ballot.
	// waiting lists the admin requests whose waivers are not yet chosen.
	lastWaiver Instance
	waiting    []waiverRequest
}

// waiverRequest is a pending Waive request, which completes when the given instance is chosen.
type waiverRequest struct {
	instance  Instance
	requestID RequestID
}

// maxWaivers is the default number of extra instances beyond the window for updates that are
// reserved for waivers. During a datacentre outage the window can fill up with proposals that
// cannot be chosen until a waiver is accepted.
const maxWaivers = MaxSeats

// zone returns the voters in the given datacentre.
func (n *Node) zone(datacentre string) SeatSet { return n.members.zone(datacentre, n.SeatOf) }

func (m Membership) zone(datacentre string, seatOf func(string) Seat) (zone SeatSet) {
	for _, v := range m.Voters {
		if v.Datacentre == datacentre {
			zone = zone.With(seatOf(v.Name))
		}
	}
	return zone
}

// Datacentres returns the datacentres of the initial voters, sorted by name.
func (g *Genesis) Datacentres() []string { return g.Membership().Datacentres() }

// updateQuorum returns the quorum that m's voters need to choose an update, given the quorum rule
// and the waived datacentres.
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

// updateQuorum recomputes the quorum for updates after the setting or the voters have changed.
func (n *Node) updateQuorum() {
	if n.identity.genesis == nil {
		return
	}
	n.locality.quorum = n.members.updateQuorum(n.identity.genesis.Rule, n.locality.setting.Waived, n.SeatOf)
}

// quorum returns the quorum that is required to choose the oldest in-flight instance. If that
// instance waives or restores a datacentre, the new rule already applies to it. The last instances
// before a change of voters need only a simple majority (see pastUpdates).
//
// A waiver in a later instance takes effect as soon as a majority has durably accepted it in this
// ballot. Waiting for it to commit would deadlock, because instances commit in order and the
// earlier ones need the waiver. It must not take effect before a majority has it. The master could
// otherwise acknowledge updates that the datacentre lacks, and then fail with the only copy of the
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

// Awaited returns the datacentres whose missing votes are blocking the master's oldest proposal,
// and which an operator may want to waive. It returns nil unless a majority has voted for the
// proposal and a quarter of a lease period has passed.
func (n *Node) Awaited() (datacentres []string) {
	if len(n.proposer.inFlight) == 0 || n.identity.genesis.Rule != RuleLocality {
		return nil
	}
	oldest := &n.proposer.inFlight[0]
	quorum := n.quorum()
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

// waiverCounts reports whether an uncommitted waiver with the given votes already applies to the
// instances before it.
func (n *Node) waiverCounts(votes SeatSet) bool {
	return n.electionQuorum().Met(votes)
}

// noteChosen processes the value v that was chosen for instance i. A waiver, version upgrade or
// membership updates the setting. A barrier may allow a node with a corrupt log to finish its
// recovery.
func (n *Node) noteChosen(i Instance, v Value) {
	if b, ok := v.Barrier(); ok {
		n.acceptor.damage.onBarrier(b)
	}
	if !v.ChangesSetting() {
		return
	}
	s, err := n.locality.setting.with(i, v)
	if err != nil {
		n.countRefusal("malformed control entry")
		return
	}
	n.adoptSetting(s)
}

// adoptSetting installs a setting that comes from a chosen entry or a snapshot, unless the current
// setting is at least as new. The setting is also written to the log as a separate record, because
// the entry that produced it is eventually removed by log compaction (collapse).
func (n *Node) adoptSetting(s Setting) {
	if s.Instance <= n.locality.setting.Instance {
		return
	}
	n.locality.setting = s
	n.updateQuorum()
	n.append(Record{Kind: RecordSetting, Bytes: EncodeSetting(nil, s)})
	n.trace(Event{Action: ActSetting, Instance: n.learner.commit})
}

// restoreSetting decodes and installs the setting that was recovered from the log or the state
// machine.
func (n *Node) restoreSetting(setting []byte) error {
	s, err := DecodeSetting(setting)
	if err != nil {
		return err
	}
	n.locality.setting = s
	return nil
}

// onWaive handles an admin request to waive or restore a datacentre by proposing a waiver. The
// master accepts the request even before its barrier is chosen, because the barrier cannot be
// chosen while a required datacentre is down.
func (n *Node) onWaive(in Waive) {
	if o := n.waiveRefused(in); o != done {
		n.reportOutcome(in.RequestID, o)
		return
	}
	s, i := n.newestSetting()
	if s.Has(in.Datacentre) != in.Waived || slices.Contains(s.Provisional, in.Datacentre) {
		if !n.hasSlotForWaiver() {
			n.reportOutcome(in.RequestID, refused("too many waivers are waiting to be committed"))
			return
		}
		i = n.proposeWaiver(Waiver{Datacentre: in.Datacentre, Waived: in.Waived})
	}
	if i <= n.learner.commit {
		n.reportOutcome(in.RequestID, done)
		return
	}
	n.locality.waiting = append(n.locality.waiting, waiverRequest{i, in.RequestID})
}

// hasSlotForWaiver reports whether a waiver that is proposed after all queued values would still be
// within the range of instances that acceptors accept.
func (n *Node) hasSlotForWaiver() bool {
	return n.nextInstance()+Instance(len(n.proposer.backlog)) <= n.proposable()
}

func (n *Node) reportOutcome(id RequestID, o Outcome) {
	o.RequestID = id
	n.effects.Outcomes = append(n.effects.Outcomes, o)
}

// waiveRefused returns an Outcome that explains why this node cannot process the Waive request, or
// done if it can.
func (n *Node) waiveRefused(in Waive) Outcome {
	g := n.identity.genesis
	switch {
	case g == nil:
		return notMaster
	case g.Rule != RuleLocality:
		return refused("this cluster uses quorum_rule = majority, so there is nothing to waive")
	case !slices.Contains(n.members.Datacentres(), in.Datacentre):
		return refused("no voter is in datacentre %q (known datacentres: %s)", in.Datacentre, strings.Join(n.members.Datacentres(), " "))
	case n.proposer.role != RoleMaster:
		return notMaster
	case n.pastUpdates() || !in.Waived && (n.changingVoters() || n.kindInFlight(KindMembers)):
		// The last instances before a change of voters are chosen by a simple majority, so an entry
		// that restores a datacentre could be chosen without a vote from that datacentre.
		return votersChanging
	default:
		return done
	}
}

// newestSetting returns the setting that results from applying all in-flight waivers, and the
// instance of the last such waiver, or 0 if there is none. The backlog need not be searched,
// because mayProposeBacklog lets waivers bypass the window.
func (n *Node) newestSetting() (s Setting, i Instance) {
	s = n.locality.setting
	for k, w := range n.waivers {
		i = n.learner.commit + 1 + Instance(k)
		s = s.WithWaiver(i, w)
	}
	return s, i
}

// waivers iterates over the in-flight waivers, yielding each with its index in proposer.inFlight.
// Malformed waivers are skipped.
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

// proposeWaiver proposes a waiver and returns its instance. The waiver is placed after all entries
// recovered during the election, and before the barrier if the barrier has not been proposed yet.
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

// mayProposeBacklog reports whether the first value in the backlog may be proposed now. Its
// instance must not exceed proposable. The value must also stay within the limits of alpha
// instances and Config.FlightBytes in flight, unless the backlog contains a waiver, which may be
// needed to unblock the values in flight.
func (n *Node) mayProposeBacklog() bool {
	if n.nextInstance() > n.proposable() {
		return false
	}
	return n.Fits(len(n.proposer.backlog[0].Value)) && len(n.proposer.inFlight) < int(n.alpha()) ||
		slices.ContainsFunc(n.proposer.backlog, func(e Entry) bool { return e.Value.Kind() == KindLocality })
}

// acceptWindow returns how many instances beyond its commit index an acceptor accepts a value of
// the given kind.
func (n *Node) acceptWindow(kind byte) Instance {
	delta := n.identity.genesis.ChangeDelay()
	if kind == KindLocality || kind == KindNoop {
		return delta
	}
	return min(2*n.alpha(), delta)
}

// completeChosenWaivers reports success for the pending Waive requests whose entries have been
// chosen.
func (n *Node) completeChosenWaivers() {
	n.locality.waiting = slices.DeleteFunc(n.locality.waiting, func(w waiverRequest) bool {
		if w.instance > n.learner.commit {
			return false
		}
		n.reportOutcome(w.requestID, done)
		return true
	})
}

// failWaitingWaivers fails the pending Waive requests when the master leaves its ballot.
func (n *Node) failWaitingWaivers() {
	for _, w := range n.locality.waiting {
		n.reportOutcome(w.requestID, steppedDown)
	}
	n.locality.lastWaiver = 0
	n.locality.waiting = nil
}

// Setting returns the cluster setting as of this node's commit index.
func (n *Node) Setting() Setting { return n.locality.setting }

// Rule returns the cluster's quorum rule. The rule in the genesis overrides the configuration file,
// which is used only until the node has joined a cluster.
func (n *Node) Rule() Rule {
	if n.identity.genesis == nil {
		return n.cfg.Rule
	}
	return n.identity.genesis.Rule
}
