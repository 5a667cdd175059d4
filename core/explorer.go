package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// This file supports the state-space explorer and tests. It provides copies of a Node, and a
// canonical encoding of its state that lets the explorer recognize states that it has already
// visited. The server does not use it.

// Clone returns an independent copy of the node for state-space exploration. Immutable data, such
// as values, is shared with the original. The Effects of the last Step and the refusal counters are
// not copied.
func (n *Node) Clone() *Node {
	c := *n
	c.identity.otherVoters = slices.Clone(n.identity.otherVoters)
	c.identity.blankIncarnations = slices.Clone(n.identity.blankIncarnations)
	c.locality.waiting = slices.Clone(n.locality.waiting)
	// A shallow copy of each digest is sufficient, because its list of mismatches is copied on
	// write.
	for k := range n.digests.kept {
		c.digests.kept[k] = slices.Clone(n.digests.kept[k])
	}
	c.acceptor.accepted = slices.Clone(n.acceptor.accepted)
	c.acceptor.parked = slices.Clone(n.acceptor.parked)
	c.proposer.inFlight = slices.Clone(n.proposer.inFlight)
	c.proposer.backlog = slices.Clone(n.proposer.backlog)
	c.proposer.carried = slices.Clone(n.proposer.carried)
	c.proposer.progress = slices.Clone(n.proposer.progress)
	c.learner.peers = slices.Clone(n.learner.peers)
	c.election.promises = slices.Clone(n.election.promises)
	c.log.pending = slices.Clone(n.log.pending)
	c.branch.sums = slices.Clone(n.branch.sums)
	c.effects = Effects{}
	c.refusals = map[string]uint64{}
	return &c
}

// Forget normalizes the node so that the explorer can merge equivalent states. It discards the
// absolute log positions, outdated information about peers, and the peers' acknowledgements. Log
// positions become relative to the durable position, and Forget returns the amount that it
// subtracted from them.
//
// If dropProgress is set, Forget also discards the master's view of each voter's progress. This is
// valid only if the node will never transfer leadership.
func (n *Node) Forget(dropProgress bool) Position {
	was := n.log.durablePosition
	n.log.lastPosition -= was
	n.log.durablePosition = 0
	n.log.durable.position = 0
	for k := range n.log.pending {
		n.log.pending[k].position -= was
	}
	for k := range n.acceptor.accepted {
		h := &n.acceptor.accepted[k]
		h.position = max(h.position, was) - was
	}
	for k := range n.learner.peers {
		p := &n.learner.peers[k]
		if p.commit < n.learner.commit {
			p.commit = 0
		}
		p.acked = Acknowledged{}
	}
	n.forgetMembers()
	n.branch.sums = nil // the explorer rolls back no disks, so it compares no branches
	n.branch.quietFrom = n.learner.commit + 1
	if n.learner.fetchThrough <= n.learner.commit {
		n.learner.fetchThrough = 0
	}
	if n.election.highestRound <= n.acceptor.promised.Round {
		n.election.highestRound = 0
	}
	if dropProgress {
		clear(n.proposer.progress)
	}
	return was
}

// forgetMembers clears the membership state that is irrelevant to the state-space explorer, so that
// equivalent states compare equal. The explorer proposes its single change of voters directly, so
// it needs neither the peers' progress reports nor their configurations. A node that remains a
// voter also does not need to remember whom it fetched from, because it accepts entries from voters
// without a prior Fetch.
func (n *Node) forgetMembers() {
	n.proposer.promotions.due = false
	n.members.memberAt = 0
	if n.members.newestEpoch <= n.members.Epoch {
		n.members.newestEpoch = 0
	}
	for k := range n.learner.peers {
		p := &n.learner.peers[k]
		p.applicant = applicant{}
		p.config = peerConfig{}
		p.removalDueAt = 0
		if p.epoch <= n.members.Epoch {
			p.epoch = 0
		}
		switch {
		case p.voter == nil:
		case n.members.Epoch != 0:
			p.fetchedFrom = Incarnation{}
			p.incarnation = Incarnation{}
		case n.NameOf(Seat(k)) != n.members.Change.Removed:
			p.fetchedFrom = Incarnation{}
		}
	}
}

// AppendState appends a canonical encoding of the protocol state to dst. Nodes with equal encodings
// are equivalent for the explorer, apart from their timers, which AppendTimers encodes. The
// encoding omits the protocol versions, user functions and voting states observed from peers, and
// the comparison with their branches, which matters only after a disk rollback.
// It also omits the information about recovered clusters and about shortages of disk space.
func (n *Node) AppendState(dst []byte) []byte {
	c := coder{written: dst, encode: true}
	n.codeState(&c)
	return c.written
}

// AppendTimers appends an encoding of the node's timers, back-off state and random number generator
// to dst.
func (n *Node) AppendTimers(dst []byte) []byte {
	c := coder{written: dst, encode: true}
	n.codeTimers(&c)
	return c.written
}

var errState = errors.New("core: malformed node state")

// LoadState replaces the node's state with the output of AppendState and AppendTimers from a node
// with the same configuration. It returns an error if either encoding is malformed.
func (n *Node) LoadState(state, timers []byte) error {
	for _, part := range []struct {
		b    []byte
		code func(*coder)
	}{{state, n.codeState}, {timers, n.codeTimers}} {
		c := coder{decoder: newDecoder(part.b)}
		part.code(&c)
		if !c.Done() {
			return fmt.Errorf("%w: %d bytes", errState, len(part.b))
		}
	}
	n.checkInvariants()
	return nil
}

// codeState encodes or decodes the protocol state, depending on the mode of c. Using one function
// for both directions keeps the encoder and decoder consistent.
func (n *Node) codeState(c *coder) {
	n.codeIdentity(c)
	n.codeLocality(c)
	n.codeDigests(c)
	list(c, &n.branch.sums, func(s *instanceSum) { c.instance(&s.instance); word(c, &s.sum); word(c, &s.bytes) })
	c.Failed = c.Failed || len(n.branch.sums)%keptSums != 0
	c.instance(&n.branch.quietFrom)
	c.ballot(&n.acceptor.promised)
	c.instance(&n.acceptor.commit)
	list(c, &n.acceptor.accepted, func(e *acceptedEntry) {
		c.ballot(&e.ballot)
		c.value(&e.value)
		word(c, &e.position)
	})
	list(c, &n.acceptor.parked, c.entry)
	n.codeDamage(c)
	n.codeProposer(c)
	c.instance(&n.learner.commit)
	c.instance(&n.learner.applied)
	c.instance(&n.learner.fetchThrough)
	c.bool(&n.learner.installing)
	c.bool(&n.learner.rebuilding)
	word(c, &n.learner.source)
	list(c, &n.learner.peers, func(p *peer) {
		c.bytes(p.incarnation[:])
		c.instance(&p.commit)
		c.ballot(&p.acked.B)
		c.instance(&p.acked.Through)
	})
	n.codeElection(c)
	c.ballot(&n.lease.grant)
	word(c, &n.lease.longestPeriod)
	c.ballot(&n.lease.quarantineBallot)
	c.ballot(&n.lease.released)
	word(c, &n.lease.round)
	word(c, &n.lease.seenMaster)
	n.codeLog(c)
	n.codeMembers(c)
}

// codeMembers encodes or decodes the membership state that is not part of the Setting. When
// decoding, it also rebuilds the voters and quorums from the Setting.
func (n *Node) codeMembers(c *coder) {
	met := slices.Clone(n.cfg.Seats[len(n.members.configured):])
	list(c, &met, func(s *SeatConfig) { c.string(&s.Name); c.bool(&s.Learner) })
	if !c.encode {
		n.cfg.Seats = slices.Concat(n.members.configured, met)
	}
	n.codePromotions(c)
	c.Failed = c.Failed || len(n.learner.peers) != len(n.cfg.Seats)
	if c.encode || c.Failed {
		return
	}
	n.members.Membership = (Membership{})
	if n.identity.genesis != nil {
		n.seatMembers()
	}
}

func (n *Node) codePromotions(c *coder) {
	c.string(&n.members.departed.Name)
	word(c, &n.members.departed.ID)
	c.bytes(n.members.departed.Incarnation[:])
	c.instance(&n.members.newestEpoch)
	c.ballot(&n.members.resumedBallot)
	c.bool(&n.proposer.promotions.due)
	c.instance(&n.proposer.promotions.poll.commit)
	for k := range n.learner.peers {
		p := &n.learner.peers[k]
		c.instance(&p.epoch)
		c.bytes(p.fetchedFrom[:])
		c.applicant(&p.applicant)
		word(c, &p.config.voters)
		word(c, &p.config.seenAt)
	}
}

func (c *coder) applicant(a *applicant) {
	c.bytes(a.disk[:])
	if a.disk.IsZero() {
		return
	}
	c.instance(&a.commit)
	c.bool(&a.caughtUp)
	c.instance(&a.Applied)
	word(c, &a.VoidID)
	c.bool(&a.Damaged)
	c.bool(&a.MayLead)
	c.string(&a.Address)
	list(c, &a.Digests, func(m *Digest) { c.instance(&m.Instance); word(c, &m.Kind); c.bytes(m.Sum[:]) })
}

func (n *Node) codeDamage(c *coder) {
	d := &n.acceptor.damage
	list(c, &d.unknown, func(u *Unknown) { c.instance(&u.Instance); c.ballot(&u.Ballot) })
	c.instance(&d.lastAccepted)
	c.bool(&d.extentUnknown)
	c.instance(&d.chosen)
	list(c, &d.tail, c.entry)
	c.bool(&d.voting)
	c.instance(&d.lostFrom)
	c.instance(&d.lostThrough)
	c.bool(&d.reading)
	c.instance(&d.unreadable)
	c.instance(&n.election.undecided.instance)
	word(c, &n.election.undecided.promised)
	c.ballot(&d.promisedAtStart)
	c.instance(&d.commitAtStart)
	word(c, &n.acceptor.voidID)
}

func (n *Node) codeIdentity(c *coder) {
	c.genesis(&n.identity.genesis)
	c.genesis(&n.identity.pending)
	word(c, &n.identity.adopted)
	word(c, &n.identity.member)
	word(c, &n.identity.voters)
	list(c, &n.identity.otherVoters, func(s *Seat) { word(c, s) })
	word(c, &n.identity.pendingAdopted)
	word(c, &n.identity.pendingPosition)
	word(c, &n.identity.blanks)
	list(c, &n.identity.blankIncarnations, func(i *Incarnation) { c.bytes(i[:]) })
	word(c, &n.identity.bootstrapWithout)
	word(c, &n.identity.probeReplies)
	c.bool(&n.identity.joins)
	word(c, &n.start.until)
	word(c, &n.start.replies)
	c.instance(&n.catchUp.through)
	word(c, &n.catchUp.from)
	word(c, &n.catchUp.until)
	n.identity.electionQuorum = Majority(n.identity.voters)
}

func (n *Node) codeLocality(c *coder) {
	var setting Value
	if c.encode && n.locality.setting.Instance != 0 {
		setting = EncodeSetting(nil, n.locality.setting)
	}
	c.value(&setting)
	c.instance(&n.locality.lastWaiver)
	list(c, &n.locality.waiting, func(w *waiverRequest) { c.instance(&w.instance); word(c, &w.requestID) })
	if !c.encode {
		c.Failed = n.restoreSetting(setting) != nil || c.Failed
	}
}

func (n *Node) codeDigests(c *coder) {
	for k := range n.digests.kept {
		list(c, &n.digests.kept[k], func(m *keptDigest) {
			c.instance(&m.Instance)
			word(c, &m.Kind)
			c.bytes(m.Sum[:])
			word(c, &m.agree)
			word(c, &m.originals)
			list(c, &m.differ, func(d *seatSum) { word(c, &d.seat); c.bytes(d.sum[:]) })
		})
		c.instance(&n.digests.verified[k])
		c.instance(&n.digests.disputed[k])
	}
	word(c, &n.digests.dissenters)
	word(c, &n.digests.adopted)
	c.instance(&n.digests.copiedAt)
	word(c, &n.digests.verdict)
	word(c, &n.digests.freezes)
}

func (n *Node) codeProposer(c *coder) {
	word(c, &n.proposer.role)
	word(c, &n.proposer.master)
	c.ballot(&n.proposer.ballot)
	c.instance(&n.proposer.first)
	c.instance(&n.proposer.barrier)
	list(c, &n.proposer.inFlight, func(p *proposal) { word(c, &p.votes); word(c, &p.requestID) })
	list(c, &n.proposer.backlog, c.entry)
	list(c, &n.proposer.carried, func(p *Proposed) { word(c, &p.RequestID); c.ballot(&p.Ballot); c.instance(&p.Instance) })
	c.ballot(&n.proposer.bump.higherPromise)
	list(c, &n.proposer.progress, func(h *progress) {
		c.instance(&h.match)
		word(c, &h.confirmed)
		c.bool(&h.ready)
		c.bool(&h.lags)
		c.string(&h.address)
	})
	c.bool(&n.proposer.handOver.active)
	word(c, &n.proposer.handOver.target)
	word(c, &n.proposer.handOver.requestID)
	c.bool(&n.proposer.handOver.forPreferred)
	c.bool(&n.proposer.handOver.temporary)
}

func (n *Node) codeElection(c *coder) {
	c.instance(&n.election.from)
	c.ballot(&n.election.preVoteBallot)
	word(c, &n.election.granted)
	list(c, &n.election.promises, func(p *receivedPromise) { word(c, &p.seat); list(c, &p.entries, c.entry) })
	word(c, &n.election.highestRound)
	c.bool(&n.election.campaignWhenCaughtUp)
	c.bool(&n.election.inMaintenance)
	word(c, &n.election.readiness.declinedUntil)
	word(c, &n.election.readiness.failedBallots)
	c.ballot(&n.release.ballot)
	c.instance(&n.release.commit)
	word(c, &n.release.successor)
}

func (n *Node) codeLog(c *coder) {
	saved := func(m *savedState) {
		word(c, &m.position)
		c.ballot(&m.promised)
		word(c, &m.longestPeriod)
	}
	word(c, &n.log.lastPosition)
	word(c, &n.log.durablePosition)
	saved(&n.log.durable)
	list(c, &n.log.pending, saved)
}

func (n *Node) codeTimers(c *coder) {
	word(c, &n.rng.state)
	for _, t := range []*Time{&n.now, &n.identity.probeAt, &n.proposer.commitNoticeAt, &n.proposer.carriedUntil, &n.proposer.bump.dueAt,
		&n.learner.fetchDeadline, &n.election.campaignAt, &n.election.abstainUntil, &n.election.retryAt, &n.election.deadline,
		&n.election.readiness.readySince, &n.election.lagBackoff.until, &n.learner.lag.since,
		&n.proposer.handOver.deadline, &n.proposer.handOver.heartbeatAt, &n.proposer.handOver.notBefore, &n.release.resendAt, &n.release.until,
		&n.lease.grantEnd, &n.lease.quarantineEnd, &n.lease.end, &n.lease.heartbeatAt, &n.lease.stepDownAt, &n.digests.freezeAt, &n.acceptor.damage.askAt, &n.election.undecided.since, &n.acceptor.damage.progressAt, &n.lease.seenMasterUntil, &n.leap.nextAt,
		&n.members.reportAt, &n.proposer.promotions.since, &n.proposer.promotions.freezeAt, &n.proposer.promotions.poll.since} {
		word(c, t)
	}
	word(c, &n.proposer.promotions.freezes)
	word(c, &n.leap.doubled)
	word(c, &n.election.retryBackoff)
	word(c, &n.election.lagBackoff.wait)
	c.instance(&n.learner.lag.commit)
	word(c, &n.proposer.pace.toSync)
	word(c, &n.proposer.pace.toChoose)
	word(c, &n.election.failedElections)
	word(c, &n.learner.fetchStartedAt)
	word(c, &n.learner.fetchTimeout)
	word(c, &n.lease.masterPeriod)
	for k := range n.lease.rounds {
		r := &n.lease.rounds[k]
		word(c, &r.round)
		word(c, &r.sentAt)
		word(c, &r.grants)
	}
	for k := range n.proposer.inFlight {
		word(c, &n.proposer.inFlight[k].proposedAt)
	}
	for k := range n.proposer.progress {
		word(c, &n.proposer.progress[k].grantedAt)
	}
	for k := range n.learner.peers {
		word(c, &n.learner.peers[k].waitingSince)
		word(c, &n.learner.peers[k].voterSeenAt)
		word(c, &n.learner.peers[k].applicant.seenAt)
		word(c, &n.learner.peers[k].applicant.commitAt)
	}
}

// coder is a bidirectional serializer. If encode is set, it appends fields to written. Otherwise it
// reads them from the embedded decoder.
type coder struct {
	decoder
	written []byte
	encode  bool
}

type integer interface {
	~int | ~int64 | ~uint8 | ~uint32 | ~uint64
}

// word encodes or decodes an integer as eight bytes.
func word[T integer](c *coder, v *T) {
	if c.encode {
		c.written = binary.LittleEndian.AppendUint64(c.written, uint64(*v))
		return
	}
	*v = T(c.U64())
}

func (c *coder) instance(i *Instance) { word(c, i) }
func (c *coder) ballot(b *Ballot)     { word(c, &b.Round); word(c, &b.Member) }
func (c *coder) entry(e *Entry)       { c.instance(&e.Instance); c.ballot(&e.Ballot); c.value(&e.Value) }

func (c *coder) bool(v *bool) {
	var x uint8
	if *v {
		x = 1
	}
	word(c, &x)
	*v = x != 0
}

// bytes encodes p, or decodes len(p) bytes into p.
func (c *coder) bytes(p []byte) {
	if c.encode {
		c.written = append(c.written, p...)
		return
	}
	copy(p, c.Take(len(p)))
}

func (c *coder) value(v *Value) {
	size := len(*v)
	word(c, &size)
	if !c.encode {
		if c.Failed || size < 0 || size > len(c.Rest) {
			c.Failed = true
			return
		}
		*v = make(Value, size)
	}
	c.bytes(*v)
}

func (c *coder) string(s *string) {
	v := Value(*s)
	c.value(&v)
	*s = string(v)
}

func (c *coder) genesis(g **Genesis) {
	var v Value
	if *g != nil {
		v = EncodeGenesis(nil, *g)
	}
	c.value(&v)
	if c.encode || c.Failed {
		return
	}
	*g = nil
	if len(v) > 0 {
		var err error
		*g, err = DecodeGenesis(v)
		c.Failed = err != nil
	}
}

// list encodes or decodes a length-prefixed slice, calling item for each element.
func list[T any](c *coder, s *[]T, item func(*T)) {
	size := len(*s)
	word(c, &size)
	if !c.encode {
		if c.Failed || size < 0 || size > len(c.Rest) {
			c.Failed = true
			return
		}
		*s = make([]T, size)
	}
	for k := range *s {
		item(&(*s)[k])
	}
}
