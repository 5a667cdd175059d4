package core

import (
	"slices"
	"time"
)

// election holds the state of this node's campaign to become master. A campaign normally starts
// with a pre-vote, which has no durable effect, so that a slow or partially connected node cannot
// disrupt a working master. Paxos phase 1 follows if a majority grants the pre-vote.
type election struct {
	campaignAt   Time // election timeout, reset by every heartbeat
	abstainUntil Time // earliest time to campaign after stepping down as master

	from          Instance // first instance covered by the campaign
	preVoteBallot Ballot   // ballot of the pre-vote, and of the candidacy that follows
	granted       SeatSet  // voters that granted the pre-vote or the promise
	promises      []receivedPromise
	retryAt       Time // when to resend the PreVote or Prepare
	// retryBackoff is the maximum delay before resending a Prepare that was rejected because
	// another node's lease had not expired. It doubles with every retry.
	retryBackoff time.Duration
	startedAt    Time // when this node became a candidate
	deadline     Time // when to abandon the campaign
	// failedElections counts the ballots in which this node timed out as candidate, or gave up as
	// master before committing its first new entry. It is reset when the commit index advances.
	failedElections int
	retryInterval   time.Duration // interval between retransmissions of a PreVote or Prepare
	highestRound    uint64        // highest ballot round reported by a peer
	// campaignWhenCaughtUp is set if this node should campaign as soon as it has caught up.
	campaignWhenCaughtUp bool
	readiness            readiness
	inMaintenance        bool // an operator is maintaining this node's files
	alone                bool // an operator has given the input ServeAlone
	lagBackoff           lagBackoff
	undecided            undecided
}

type receivedPromise struct {
	seat    Seat
	entries []Entry
	lost    []Unknown
}

// maxTimeoutDoublings limits how many times the election timeouts double after failed elections.
// The timeouts must be able to grow because promises contain the undecided values, which can take
// most of a lease period to transmit on a slow link.
const maxTimeoutDoublings = 3

func (e *election) clear() {
	e.granted = 0
	e.promises = nil
	e.from = 0
	e.preVoteBallot = Ballot{}
	e.retryAt = Never
	e.deadline = Never
}

// bestEntries returns, for each instance above commit that appears in a promise, the entry with the
// highest ballot.
//
// A new master must propose exactly these values. Any of them may already be chosen, so proposing a
// different value could decide the same instance twice (Paxos Made Simple, section 2.2, P2c).
func (e *election) bestEntries(commit Instance) []Entry {
	var best []Entry
	for _, p := range e.promises {
		for _, entry := range p.entries {
			k := int(entry.Instance) - int(commit) - 1
			if k < 0 {
				continue
			}
			for len(best) <= k {
				best = append(best, Entry{})
			}
			if best[k].Value == nil || best[k].Ballot.Less(entry.Ballot) {
				best[k] = entry
			}
		}
	}
	for k, entry := range best {
		if entry.Value == nil {
			assertf("promises contain a gap: instance %d is missing, but instance %d is present", int(commit)+1+k, int(commit)+len(best))
		}
	}
	return best
}

// campaignAfter sets the election timeout to from+d, plus an extra delay if a preferred master
// should campaign first.
func (n *Node) campaignAfter(from Time, d time.Duration) {
	n.election.campaignAt = from.Add(d + n.delayForPreferred())
}

// mayCampaign reports whether this node is currently allowed to start a campaign.
func (n *Node) mayCampaign() bool {
	return n.readyToLead() && !n.Exhausted() && n.refusal(n.nextBallot()) == 0 && (n.now >= n.election.abstainUntil || n.onlyElectable())
}

// nextBallot returns a ballot owned by this node that is higher than the ballots it has promised or
// seen promised.
func (n *Node) nextBallot() Ballot {
	return ballotAbove(max(n.acceptor.promised.Round, n.election.highestRound, n.lease.released.Round), n.identity.member)
}

// campaignAbove makes this node's future ballots higher than the fence of its state machine.
//
// Fetched entries raise a node's promise, but a snapshot does not. After a change of voters, a
// majority that has caught up only from snapshots could otherwise elect a master whose ballot is
// below the fence. No node could then forward an update to that master.
func (n *Node) campaignAbove(fence Ballot) {
	n.election.highestRound = max(n.election.highestRound, fence.Round)
}

func (n *Node) followerWake() Time {
	switch {
	case n.votesWithoutCampaigning():
		return min(n.election.campaignAt, n.releaseWake())
	case !n.readyToLead():
		return n.releaseWake()
	}
	return min(n.campaignDueAt(), n.releaseWake())
}

// campaignDueAt returns the time at which an eligible follower starts a campaign. The follower waits for its election
// timeout, for the expiry of any lease that it may have granted to another node, and for the delays that startup.go
// describes. A former master also waits for its back-off to end, unless no other node is allowed to become master.
func (n *Node) campaignDueAt() Time {
	due := max(n.election.campaignAt, n.lease.freeAt(n.identity.member), n.start.until, n.catchUp.until)
	if !n.onlyElectable() {
		due = max(due, n.election.abstainUntil)
	}
	return due
}

// CampaignsAt returns the time at which this node would start a campaign if it were not installing
// a snapshot. It returns Never if the node is not a follower or is not eligible to become master.
func (n *Node) CampaignsAt() Time {
	if n.proposer.role != RoleFollower || !n.eligibleToLead() {
		return Never
	}
	return n.campaignDueAt()
}

// tickFollower starts a campaign once the election timeout has expired, if this node is allowed to
// campaign. A voter that cannot become master polls its peers for newly chosen entries instead, and the
// survivor of a new cluster looks for the voters that must join it first.
func (n *Node) tickFollower() {
	n.tickRelease()
	switch {
	case n.now < n.election.campaignAt:
	case n.awaitsVoters():
		n.contactFormerMembers()
		n.campaignAfter(n.now, n.cfg.LeasePeriod/5)
	case n.mayCampaign() && !n.delaysCampaign(n.learner.commit+1):
		n.startPreVote()
	case n.votesWithoutCampaigning():
		n.poll()
	}
}

// votesWithoutCampaigning reports whether this node is a voter that cannot become master. This is
// the case if it is a witness, is excluded by Config.Masters, has yet to catch up with a change of
// voters, or is temporarily unable to vote. The result is false until the cluster is fully
// bootstrapped.
func (n *Node) votesWithoutCampaigning() bool {
	if n.identity.member == 0 || !n.identity.allAdopted() {
		return false
	}
	return !n.votes() || n.learner.commit+1 < n.members.Epoch || !n.electable().Has(n.cfg.Self)
}

// startPreVote begins a campaign by asking the other voters whether they would promise this node's
// next ballot.
func (n *Node) startPreVote() {
	assert(n.proposer.role == RoleFollower, "only a follower starts a pre-vote")
	n.election.clear()
	n.proposer.role = RolePreCandidate
	n.election.from = n.learner.commit + 1
	n.election.preVoteBallot = n.nextBallot()
	n.election.granted = SeatSet(0).With(n.cfg.Self)
	n.election.deadline = n.now.Add(n.cfg.LeasePeriod/4 + n.jitter())
	if n.electionQuorum().Met(n.election.granted) {
		n.startCandidacy()
		return
	}
	n.sendPreVote()
}

func (n *Node) sendPreVote() {
	n.election.retryAt = n.now.Add(n.election.retryInterval)
	n.broadcast(&PreVote{B: n.election.preVoteBallot, From: n.election.from})
}

func (n *Node) onPreVoteGranted(from Seat, m *PreVoteGranted) {
	if n.proposer.role != RolePreCandidate || m.B != n.election.preVoteBallot {
		return
	}
	n.election.granted = n.election.granted.With(from)
	if n.electionQuorum().Met(n.election.granted) {
		n.startCandidacy()
	}
}

// campaignNow starts Paxos phase 1 without a pre-vote. It is used when the previous master is known
// to have stepped down.
func (n *Node) campaignNow() {
	n.election.clear()
	n.election.preVoteBallot = n.nextBallot()
	n.startCandidacy()
}

// startCandidacy starts Paxos phase 1 by promising the new ballot locally (spec: StartElection).
//
// The Prepare messages are sent only after that promise is durable. Otherwise the node could crash,
// reuse the ballot after restarting, and propose two different values for one instance in the same
// ballot.
func (n *Node) startCandidacy() {
	assert(n.proposer.role < RoleCandidate, "a node leaves its ballot before it starts another")
	if n.refusal(n.election.preVoteBallot) != 0 || n.election.preVoteBallot == n.acceptor.promised {
		n.abandonCampaign(n.jitter())
		return
	}
	b := n.election.preVoteBallot
	n.election.clear()
	n.promise(b)
	n.proposer.role = RoleCandidate
	n.proposer.ballot = b
	if n.cfg.Preferred.Has(n.cfg.Self) {
		n.election.readiness.readySince = Never
		n.election.readiness.failedBallots++
	}
	n.election.from = n.learner.commit + 1
	// Allow for this node's sync and then a voter's, until countOwnPromise has measured the first.
	slowDisks := 2 * (n.cfg.diskTimeout() - n.cfg.LeasePeriod)
	n.election.startedAt = n.now
	n.election.deadline = n.now.Add(n.promiseTimeout() + slowDisks + n.jitter())
	n.trace(Event{Action: ActStart, Ballot: b, Instance: n.election.from})
	n.election.retryBackoff = n.cfg.LeasePeriod / 100
	n.election.retryAt = n.now.Add(n.election.retryInterval)
	n.sendPrepare()
}

// promiseTimeout returns how long a candidate with a fast disk waits for promises. The timeout
// doubles after each failed election, and eventually covers voters whose disks are slow.
func (n *Node) promiseTimeout() time.Duration {
	timeout := n.cfg.LeasePeriod / 2
	for k := 0; k < n.election.failedElections && (k < maxTimeoutDoublings || timeout < n.cfg.diskTimeout()); k++ {
		timeout *= 2
	}
	return timeout
}

// usualDeadline returns the latest time at which the current candidacy would end without the
// extension for slow disks.
func (n *Node) usualDeadline() Time {
	return n.election.startedAt.Add(n.promiseTimeout() + n.cfg.LeasePeriod/8)
}

func (n *Node) sendPrepare() {
	for _, seat := range n.identity.otherVoters {
		n.sendAfterSync(seat, &Prepare{B: n.proposer.ballot, From: n.election.from})
	}
}

// resendPrepare retransmits the Prepare, unless the original is still waiting for the fsync. With a
// slow disk, the copies would otherwise queue up and all be sent at once.
func (n *Node) resendPrepare() {
	n.election.retryBackoff = min(2*n.election.retryBackoff, n.election.retryInterval)
	n.election.retryAt = n.now.Add(n.election.retryInterval)
	if n.log.durable.promised == n.proposer.ballot {
		n.sendPrepare()
	}
}

// countOwnPromise counts this node's own promise towards the election quorum once the promise is
// durable. The voters' syncs are expected to take at most twice as long as this node's did.
func (n *Node) countOwnPromise() {
	if n.log.durable.promised == n.proposer.ballot {
		wait := n.promiseTimeout() + 2*n.now.Sub(n.election.startedAt) + n.cfg.LeasePeriod/8
		n.election.deadline = min(n.election.deadline, n.now.Add(wait))
		n.addPromise(n.cfg.Self, n.acceptor.suffix(n.election.from), n.lostEntries(n.election.from))
	}
}

// onPromise counts a promise for the current campaign. The node becomes master once a majority of
// the voters has promised, and their promises make up for any lost entries.
func (n *Node) onPromise(from Seat, m *Promise) {
	if n.proposer.role != RoleCandidate || m.B != n.proposer.ballot || m.From != n.election.from {
		return
	}
	if m.Commit >= m.From { // a correct acceptor would have sent Behind instead
		n.onBehind(from, &Behind{B: m.B, Commit: m.Commit})
		return
	}
	if !m.wellFormed() {
		n.countRefusal("promise with holes")
		return
	}
	through := Instance(0)
	if k := len(m.Entries); k > 0 {
		through = m.Entries[k-1].Instance
	}
	n.recordAcknowledged(from, m.B, through)
	n.addPromise(from, m.Entries, m.Unknown)
}

// consecutive reports whether the entries start at instance from and contain no gaps.
func consecutive(entries []Entry, from Instance) bool {
	for k, e := range entries {
		if e.Instance != from+Instance(k) {
			return false
		}
	}
	return true
}

func (n *Node) addPromise(seat Seat, entries []Entry, lost []Unknown) {
	assert(seat != n.cfg.Self || n.log.durable.promised == n.proposer.ballot,
		"a candidate's own promise counts only once it is durable")
	repeated := slices.ContainsFunc(n.election.promises, func(p receivedPromise) bool { return p.seat == seat })
	if n.proposer.role != RoleCandidate || repeated {
		return
	}
	n.election.promises = append(n.election.promises, receivedPromise{seat, entries, lost})
	n.election.granted = n.election.granted.With(seat)
	if n.electionQuorum().Met(n.election.granted) && n.decide() {
		n.election.undecided = undecided{}
		n.becomeMaster()
	}
}

// onBehind abandons the campaign, because a node that lacks chosen entries cannot become master.
// The node campaigns again once it has caught up, or after a timeout in case the peer has failed
// (TLA+ model TLogLive/bug-lead-behind). The campaign continues if the peer has already proved
// unable to deliver the entries.
func (n *Node) onBehind(from Seat, m *Behind) {
	n.notePeerCommit(from, m.Commit)
	campaigning := n.proposer.role == RolePreCandidate && m.B == n.election.preVoteBallot || n.proposer.role == RoleCandidate && m.B == n.proposer.ballot
	if campaigning && m.Commit > n.learner.commit && !n.withholdsEntries(from) {
		n.leaveBallot()
		n.campaignWhenCaughtUp()
	}
}

// campaignWhenCaughtUp schedules a campaign for when this node has fetched the chosen entries that
// it lacks, or after a timeout if they do not arrive.
func (n *Node) campaignWhenCaughtUp() {
	n.election.campaignWhenCaughtUp = true
	n.campaignAfter(n.now, n.cfg.LeasePeriod/4+n.jitter())
}

// onNack handles a rejection from an acceptor. Rejections are needed only for progress, and safety
// never depends on receiving one.
func (n *Node) onNack(from Seat, m *Nack) {
	n.election.highestRound = max(n.election.highestRound, m.Promised.Round)
	n.notePeerCommit(from, m.Commit)
	switch n.proposer.role {
	case RoleMaster:
		if m.B == n.proposer.ballot && m.Reason == RefusedPromised {
			n.onHigherPromise(m.Promised)
		}
		if m.B == n.proposer.ballot && m.Commit > n.learner.commit {
			n.onHigherCommit(from, m.Commit)
		}
	case RoleCandidate:
		if m.B == n.proposer.ballot && m.Reason == RefusedPromised && n.proposer.ballot.Less(m.Promised) {
			n.abandonCampaign(n.jitter())
		}
		// The acceptor may be about to receive a Release from the previous master, so retry soon.
		if m.B == n.proposer.ballot && m.Reason == RefusedGrant {
			n.election.retryAt = min(n.election.retryAt, n.now.Add(n.election.retryBackoff))
			// The campaign is waiting for another master's lease, not for a slow disk. This node
			// rejects that master's entries until it gives up, so the extension no longer applies.
			n.election.deadline = min(n.election.deadline, max(n.now, n.usualDeadline()))
		}
	case RolePreCandidate:
		if m.B == n.election.preVoteBallot && m.Reason == RefusedPromised {
			n.election.deadline = min(n.election.deadline, n.now.Add(n.election.retryInterval+n.jitter()))
		}
		// A voter can have promised this ballot only if this node has used it before its disk was rolled back. If the
		// ballot were used again, that voter would acknowledge its old entries in place of the new proposals.
		if m.Promised == n.election.preVoteBallot {
			n.abandonCampaign(n.jitter())
		}
	case RoleBlank, RoleLearner, RoleFollower:
	}
}

// abandonCampaign ends the current campaign and waits at least d before starting the next one.
func (n *Node) abandonCampaign(d time.Duration) {
	assert(n.proposer.role != RoleMaster, "a master leaves its ballot only by a path that settles its requests")
	n.leaveBallot()
	n.campaignAfter(n.now, d)
}

// tickElection retransmits the PreVote or Prepare, or abandons the campaign if its deadline has
// passed.
func (n *Node) tickElection() {
	switch {
	case n.now >= n.election.deadline:
		if n.proposer.role == RoleCandidate {
			n.election.failedElections++
		}
		n.abandonCampaign(n.election.retryInterval + n.jitter() + n.undecidedPause())
	case n.now >= n.election.retryAt && n.proposer.role == RolePreCandidate:
		n.sendPreVote()
	case n.now >= n.election.retryAt:
		n.resendPrepare()
	}
}
