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
	// setting is the cluster-wide configuration as of the commit index.
	setting Setting
	quorum  Quorum // quorum for updates under the current setting

	// lastWaiver is the last instance in which this master, in its current ballot, proposed to
	// exempt a datacentre from the quorum or to end an exemption.
	lastWaiver Instance
	// waiting lists the admin requests to change an exemption whose entries are not yet chosen.
	waiting []waiverRequest
}

// waiverRequest is a pending admin request to exempt a datacentre from the quorum or to end the
// exemption. It completes when its log entry is chosen.
type waiverRequest struct {
	instance  Instance
	requestID RequestID
}

// maxWaivers is the default number of extra instances that are reserved for waivers, the entries
// that exempt a datacentre from the quorum. During a datacentre outage, the normal pipeline window
// can fill up with proposals that cannot be chosen until a waiver is accepted.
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

// updateQuorum returns the quorum that m's voters need to choose an update under the given rule. No
// vote is required from the datacentres listed in waived.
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

// Awaited returns the datacentres without which the master cannot commit an update. An operator may want to
// exempt them from the quorum. It returns nil unless a majority responds.
func (n *Node) Awaited() (datacentres []string) {
	if n.proposer.role != RoleMaster || n.identity.genesis.Rule != RuleLocality {
		return nil
	}
	responding := n.responding()
	if !n.electionQuorum().Met(responding) {
		return nil
	}
	quorum := n.quorum()
	for _, dc := range n.members.Datacentres() {
		if zone := n.zone(dc); responding&zone == 0 && slices.Contains(quorum.zones, zone) {
			datacentres = append(datacentres, dc)
		}
	}
	return datacentres
}

// responding returns the voters that currently respond to the master. If the oldest proposal has waited for a
// quarter of a lease period, these are the voters that have voted for it. Otherwise they are the voters that have
// granted a lease within the last lease period. A new master gives every voter one lease period to respond.
func (n *Node) responding() SeatSet {
	if waiting := n.proposer.inFlight; len(waiting) > 0 && n.now >= waiting[0].proposedAt.Add(n.cfg.LeasePeriod/4) {
		return waiting[0].votes
	}
	voters := SeatSet(0).With(n.cfg.Self)
	for seat, p := range n.proposer.progress {
		if n.now < max(p.grantedAt, n.proposer.promotions.since).Add(n.cfg.LeasePeriod) {
			voters = voters.With(Seat(seat))
		}
	}
	return voters
}

// waiverCounts reports whether an uncommitted entry that exempts a datacentre from the quorum has
// enough votes to apply to the instances before it.
func (n *Node) waiverCounts(votes SeatSet) bool {
	return n.electionQuorum().Met(votes)
}

// noteChosen processes the value v that was chosen for instance i. Entries that change the quorum,
// the protocol version or the membership update the cluster setting. A new master's first entry
// (its barrier) may allow a node with a corrupt log to finish its recovery.
func (n *Node) noteChosen(i Instance, v Value) {
	assert(i > n.learner.commit, "a chosen entry is processed only once")
	n.keepSum(i, v)
	if v.IsBatch() {
		n.branch.quietFrom = i + 1
	}
	if b, ok := v.Barrier(); ok {
		n.onBarrier(i, b)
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

// onWaive handles an admin request to exempt a datacentre from the quorum or to end the exemption.
// The master accepts the request even before its first entry (the barrier) is chosen, because that
// entry cannot be chosen while a required datacentre is down.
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

// hasSlotForWaiver reports whether an instance is available, after all queued values, for an entry
// that exempts a datacentre from the quorum. Acceptors reject instances that are too far ahead.
func (n *Node) hasSlotForWaiver() bool {
	return n.nextInstance()+Instance(len(n.proposer.backlog)) <= n.proposable()
}

func (n *Node) reportOutcome(id RequestID, o Outcome) {
	o.RequestID = id
	n.effects.Outcomes = append(n.effects.Outcomes, o)
}

// waiveRefused returns an Outcome that explains why this node cannot process the Waive request, or
// the zero Outcome if it can.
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
	case n.pastUpdates() || !in.Waived && n.changingMembers():
		// The last instances before a change of voters need only a simple majority. An entry that
		// makes a datacentre required again could therefore be chosen without a vote from that
		// datacentre.
		return votersChanging
	default:
		return done
	}
}

// newestSetting returns the cluster setting with all in-flight datacentre exemptions (waivers)
// applied. It also returns the instance of the last such entry, or 0 if there is none. Queued
// values need not be searched, because a waiver never waits for space in the pipeline window.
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

// proposeWaiver proposes a change to a datacentre's exemption from the quorum, and returns its
// instance. The entry follows all entries recovered during the election. It precedes the master's
// barrier if the barrier has not been proposed yet.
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
	assert(i < n.nextInstance(), "a waiver never waits for space in the pipeline window")
	return i
}

// mayProposeBacklog reports whether the first queued value may be proposed now. Its instance must
// be one that the current voters are known to decide. The limits on the number and size of
// in-flight values also apply, unless an entry that exempts a datacentre from the quorum is queued.
// That entry may be needed to unblock the values in flight.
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
