package core

import (
	"slices"
	"time"
)

// election is a node's campaign to become master. It begins with a pre-vote, which has no durable
// effect, so that a slow or half connected node disturbs no master. Phase 1 follows. campaignDueAt
// says when a follower begins one.
type election struct {
	campaignAt   Time // the election timeout; each heartbeat puts it off
	abstainUntil Time // a master that stepped down doesn't campaign before this

	from                 Instance // the first instance that the campaign is for
	preVoteBallot        Ballot   // the ballot that the pre-vote asks about, and startCandidacy uses
	granted              SeatSet  // voters that granted the pre-vote or, to a candidate, promised
	promises             []receivedPromise
	retryAt              Time          // when the PreVote or Prepare is sent again
	retryBackoff         time.Duration // longest wait before a retry after RefusedGrant; doubles
	deadline             Time          // when this campaign is abandoned
	failedElections      int           // candidacies and masterships that timed out since something was chosen
	retryInterval        time.Duration // between repeats of a PreVote or Prepare
	highestRound         uint64        // highest round heard of
	campaignWhenCaughtUp bool          // the end of the catch-up brings campaignAt forward
	readiness            readiness
	inMaintenance        bool // see onMaintenance
	lagBackoff           lagBackoff
}

type receivedPromise struct {
	seat    Seat
	entries []Entry
}

// maxTimeoutDoublings is how often failed elections double a candidate's timeout. Promises carry the
// undecided values, which may have taken most of a lease period to reach the voters, and take as
// long again.
const maxTimeoutDoublings = 3

func (e *election) clear() {
	e.granted = 0
	e.promises = nil
	e.from = 0
	e.preVoteBallot = Ballot{}
	e.retryAt = Never
	e.deadline = Never
}

// bestEntries returns, for the instances above commit that any promise reports,
// the entry of the highest ballot (P2c: Paxos Made Simple, 2.2).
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
			assertf("no promise reports instance %d, one reports %d", int(commit)+1+k, int(commit)+len(best))
		}
	}
	return best
}

// campaignAfter resets the election timeout to d after from; later if a preferred node should go
// first.
func (n *Node) campaignAfter(from Time, d time.Duration) {
	n.election.campaignAt = from.Add(d + n.delayForPreferred())
}

// mayCampaign says whether this node could become master at all now.
func (n *Node) mayCampaign() bool {
	return n.readyToLead() && !n.Exhausted() && n.refusal(n.nextBallot()) == 0 && (n.now >= n.election.abstainUntil || n.onlyElectable())
}

// nextBallot is an own ballot above all that this node heard of.
func (n *Node) nextBallot() Ballot {
	return ballotAbove(max(n.acceptor.promised.Round, n.election.highestRound, n.lease.released.Round), n.identity.member)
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

// campaignDueAt is when a follower that is ready to lead campaigns: its election timeout has passed,
// it honours no other node's lease, and it abstains no longer.
func (n *Node) campaignDueAt() Time {
	due := max(n.election.campaignAt, n.lease.freeAt(n.identity.member))
	if !n.onlyElectable() {
		due = max(due, n.election.abstainUntil)
	}
	return due
}

// CampaignsAt is when this node would campaign if it gave up the snapshot that it
// installs; Never: it may not lead.
func (n *Node) CampaignsAt() Time {
	if n.proposer.role != RoleFollower || !n.eligibleToLead() {
		return Never
	}
	return n.campaignDueAt()
}

// tickFollower starts a campaign once the election timeout has passed. A voter that may not lead
// asks its peers what is chosen instead.
func (n *Node) tickFollower() {
	n.tickRelease()
	switch {
	case n.now < n.election.campaignAt:
	case n.mayCampaign():
		n.startPreVote()
	case n.votesWithoutCampaigning():
		n.poll()
		n.seekBarrier()
	}
}

// votesWithoutCampaigning says whether this node is a voter that may not lead: it isn't electable,
// lacks entries of earlier epochs, or its vote doesn't count at present.
func (n *Node) votesWithoutCampaigning() bool {
	return n.identity.member != 0 && n.identity.allAdopted() && (!n.votes() || n.learner.commit+1 < n.members.Epoch || !n.electable().Has(n.cfg.Self))
}

// startPreVote asks whether a ballot above all that this node heard of would be
// promised.
func (n *Node) startPreVote() {
	n.election.clear()
	n.proposer.role = RoleAsking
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
	if n.proposer.role != RoleAsking || m.B != n.election.preVoteBallot {
		return
	}
	n.election.granted = n.election.granted.With(from)
	if n.electionQuorum().Met(n.election.granted) {
		n.startCandidacy()
	}
}

// campaignNow skips the pre-vote. It is for a node that knows that there is no master.
func (n *Node) campaignNow() {
	n.election.clear()
	n.election.preVoteBallot = n.nextBallot()
	n.startCandidacy()
}

// startCandidacy promises the ballot to itself; Prepare leaves only when that
// is durable (spec: StartElection), so no two processes ever use the same ballot.
func (n *Node) startCandidacy() {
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
	n.election.deadline = n.now.Add(n.cfg.LeasePeriod/2<<min(n.election.failedElections, maxTimeoutDoublings) + n.jitter())
	n.trace(Event{Action: ActStart, Ballot: b, Instance: n.election.from})
	n.election.retryBackoff = n.cfg.LeasePeriod / 100
	n.election.retryAt = n.now.Add(n.election.retryInterval)
	n.sendPrepare()
}

func (n *Node) sendPrepare() {
	for _, seat := range n.identity.otherVoters {
		n.sendAfterSync(seat, &Prepare{B: n.proposer.ballot, From: n.election.from})
	}
}

// resendPrepare repeats the Prepare, unless the first still waits for the sync: behind a slow disk
// the copies would pile up and leave together.
func (n *Node) resendPrepare() {
	n.election.retryBackoff *= 2
	n.election.retryAt = n.now.Add(n.election.retryInterval)
	if n.log.durable.promised == n.proposer.ballot {
		n.sendPrepare()
	}
}

// countOwnPromise counts this node once its promise is durable.
func (n *Node) countOwnPromise() {
	if n.log.durable.promised == n.proposer.ballot {
		n.addPromise(n.cfg.Self, n.acceptor.suffix(n.election.from))
	}
}

// onPromise counts a promise for the present campaign; a majority of them makes this node master.
func (n *Node) onPromise(from Seat, m *Promise) {
	if n.proposer.role != RoleCandidate || m.B != n.proposer.ballot || m.From != n.election.from {
		return
	}
	if m.Commit >= m.From { // an honest acceptor says Behind
		n.onBehind(from, &Behind{B: m.B, Commit: m.Commit})
		return
	}
	if len(m.Unknown) > 0 || !consecutive(m.Entries, m.From) {
		n.countRefusal("promise with damage or holes")
		return
	}
	through := Instance(0)
	if k := len(m.Entries); k > 0 {
		through = m.Entries[k-1].Instance
	}
	n.recordAcknowledged(from, m.B, through)
	n.addPromise(from, m.Entries)
}

// consecutive reports whether the entries start at from and have no hole.
func consecutive(entries []Entry, from Instance) bool {
	for k, e := range entries {
		if e.Instance != from+Instance(k) {
			return false
		}
	}
	return true
}

func (n *Node) addPromise(seat Seat, entries []Entry) {
	repeated := slices.ContainsFunc(n.election.promises, func(p receivedPromise) bool { return p.seat == seat })
	if n.proposer.role != RoleCandidate || repeated {
		return
	}
	n.election.promises = append(n.election.promises, receivedPromise{seat, entries})
	n.election.granted = n.election.granted.With(seat)
	if n.electionQuorum().Met(n.election.granted) {
		n.becomeMaster()
	}
}

// onBehind ends a campaign: a node that lacks chosen entries can't become master. It catches up, and
// then campaigns again. If the peer is lost or withholds the entries, it campaigns after a while all
// the same (LVMUT_leadbehind).
func (n *Node) onBehind(from Seat, m *Behind) {
	n.heardCommit(from, m.Commit)
	campaigning := n.proposer.role == RoleAsking && m.B == n.election.preVoteBallot || n.proposer.role == RoleCandidate && m.B == n.proposer.ballot
	if campaigning && m.Commit > n.learner.commit && !n.withholdsEntries(from) {
		n.leaveBallot()
		n.campaignWhenCaughtUp()
	}
}

// campaignWhenCaughtUp schedules a campaign for when this node has the chosen entries that it heard
// of, or after a timeout if they don't come.
func (n *Node) campaignWhenCaughtUp() {
	n.election.campaignWhenCaughtUp = true
	n.campaignAfter(n.now, n.cfg.LeasePeriod/4+n.jitter())
}

// onNack handles a refusal. Refusals only save time: safety never depends on one.
func (n *Node) onNack(from Seat, m *Nack) {
	n.election.highestRound = max(n.election.highestRound, m.Promised.Round)
	n.heardCommit(from, m.Commit)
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
		if m.B == n.proposer.ballot && m.Reason == RefusedGrant { // a Release may be on its way
			n.election.retryAt = min(n.election.retryAt, n.now.Add(n.election.retryBackoff))
		}
	case RoleAsking:
		if m.B == n.election.preVoteBallot && m.Reason == RefusedPromised {
			n.election.deadline = min(n.election.deadline, n.now.Add(n.election.retryInterval+n.jitter()))
		}
	case RoleBlank, RoleLearner, RoleFollower:
	}
}

// abandonCampaign ends a campaign; the next one begins after d at the earliest.
func (n *Node) abandonCampaign(d time.Duration) {
	n.leaveBallot()
	n.campaignAfter(n.now, d)
}

// tickElection repeats the PreVote or Prepare, or abandons the campaign at its deadline.
func (n *Node) tickElection() {
	switch {
	case n.now >= n.election.deadline:
		if n.proposer.role == RoleCandidate {
			n.election.failedElections++
		}
		n.abandonCampaign(n.election.retryInterval + n.jitter())
	case n.now >= n.election.retryAt && n.proposer.role == RoleAsking:
		n.sendPreVote()
	case n.now >= n.election.retryAt:
		n.resendPrepare()
	}
}
