package core

import "time"

// This file implements the two ways in which a cluster helps a node that is short of disk space.
//
// A voter asks the master to keep less history (SpaceReport). History is part of the replicated
// state, so only the master can remove it.
//
// A node that cannot catch up for lack of space asks for permission to delete its store and the
// chosen entries in its log, in order to start again from a snapshot:
//
//	node               master               other voters
//	 | DiscardRequest -> |                      |
//	 |                   | IntactQuery -------> |
//	 |                   | <------- IntactReply |   after a log sync
//	 | <- DiscardPermit  |                      |   once a majority without the node is intact
//
// All four messages carry the Ticket of the request, so every confirmation is newer than the
// request. A node does not count as intact from the moment at which it asks until the request has
// expired or the node has installed a snapshot.
//
// Two nodes therefore cannot each rely on the other's copy, even if they ask different masters.
// Consider the node that was the last to ask, among those that have discarded their data. All the
// others had asked before it, so none of them can be in the majority that confirmed its request.
// With one or two voters there is no majority without a voter, so no voter ever gets a permit.

// spaceReportLasts is how long a SpaceReport is valid. The host repeats its Space input about once
// per second.
const spaceReportLasts = 3 * time.Second

// Space is the input that reports the state of this node's disks. The host must repeat it about once
// per second for as long as it is not the zero value.
type Space struct {
	// HistoryLimit is the amount of history, in bytes, for which the node has space. It is 0 if
	// space is not short.
	HistoryLimit uint64
	// Impaired reports that the node cannot be relied on for a complete copy of the data, for
	// example because its writes fail.
	Impaired bool
	// Stuck reports that the node cannot catch up for lack of space.
	Stuck bool
}

func (Space) isInput() {}

// Ticket identifies one request to discard data. Origin is the Config.ProcessID of the requester.
type Ticket struct{ Origin, Number uint64 }

type (
	// SpaceReport announces the Space.HistoryLimit of a voter that is short of space.
	SpaceReport struct{ HistoryLimit uint64 }
	// DiscardRequest asks the master for permission to delete the sender's copy of the instances
	// through Commit.
	DiscardRequest struct {
		Ticket Ticket
		Commit Instance
	}
	// IntactQuery asks whether a voter is intact and holds the instances through Commit.
	IntactQuery struct {
		Ticket Ticket
		Commit Instance
	}
	// IntactReply is the positive response to an IntactQuery. There is no negative response.
	IntactReply struct{ Ticket Ticket }
	// DiscardPermit grants a DiscardRequest. Snapshot is the instance of the master's newest
	// checkpoint, and SnapshotBytes is its approximate size.
	DiscardPermit struct {
		Ticket        Ticket
		Commit        Instance
		Snapshot      Instance
		SnapshotBytes uint64
	}
)

// Kind implements Message.
func (*SpaceReport) Kind() MessageKind { return KindSpaceReport }

// Kind implements Message.
func (*DiscardRequest) Kind() MessageKind { return KindDiscardRequest }

// Kind implements Message.
func (*IntactQuery) Kind() MessageKind { return KindIntactQuery }

// Kind implements Message.
func (*IntactReply) Kind() MessageKind { return KindIntactReply }

// Kind implements Message.
func (*DiscardPermit) Kind() MessageKind { return KindDiscardPermit }

// space holds this node's side of the protocol.
type space struct {
	Space
	request DiscardRequest // the most recent request
	until   Time           // time at which the request and its permit expire
	permit  *DiscardPermit // the permit for request, or nil
}

// peerSpace holds a peer's most recent SpaceReport and DiscardRequest.
type peerSpace struct {
	historyLimit uint64
	limitUntil   Time
	request      DiscardRequest
	disk         Incarnation // the disk that sent request
	// intact is the set of voters that have confirmed request in the given epoch.
	intact SeatSet
	epoch  Instance
}

func (n *Node) onSpace(in Space) {
	s := &n.space
	s.Space = in
	if n.identity.genesis == nil {
		return
	}
	// The disk of a node that has not received the data yet may be too small for any amount of history.
	// The clients of the cluster should not lose theirs because of it.
	if in.HistoryLimit != 0 && n.identity.voters.Has(n.cfg.Self) && n.Vote() != VoteNewDisk {
		n.broadcast(&SpaceReport{HistoryLimit: in.HistoryLimit})
	}
	if !in.Stuck {
		return
	}
	if n.now >= s.until {
		s.request = DiscardRequest{Ticket: Ticket{n.cfg.ProcessID, s.request.Ticket.Number + 1}, Commit: n.learner.commit}
		s.until = n.now.Add(n.cfg.diskTimeout())
		s.permit = nil
	}
	request := s.request
	for seat := range Seat(len(n.cfg.Seats)) {
		// This node may be too far behind to know the master.
		if s.permit == nil && seat != n.cfg.Self && n.sources().Has(seat) {
			n.send(seat, &request)
		}
	}
}

// onSpaceMessage handles the messages that are valid between nodes of different epochs, because a
// node without space may be unable to learn of a change of voters.
func (n *Node) onSpaceMessage(env *Envelope) {
	if !n.matchesClusterAndDisk(env) {
		n.countRefusal("sender is no member")
		return
	}
	p := &n.learner.peers[env.From].space
	switch m := env.Msg.(type) {
	case *SpaceReport:
		p.historyLimit = m.HistoryLimit
		p.limitUntil = n.now.Add(spaceReportLasts)
	case *DiscardRequest:
		if n.mayPermitDiscard(m.Commit) {
			*p = peerSpace{historyLimit: p.historyLimit, limitUntil: p.limitUntil, request: *m, disk: env.FromInc, epoch: n.members.Epoch}
			n.broadcast(&IntactQuery{Ticket: m.Ticket, Commit: m.Commit})
			n.confirmDiscard(env.From, n.cfg.Self)
		}
	case *DiscardPermit:
		if m.Ticket == n.space.request.Ticket && m.Commit == n.space.request.Commit {
			n.space.permit = m
		}
	default:
		assertf("no handler for message %T", m)
	}
}

// HistoryLimit returns the lowest Space.HistoryLimit of any voter, or 0 if no voter is short of
// space.
func (n *Node) HistoryLimit() uint64 {
	limit := n.space.HistoryLimit
	for _, seat := range n.identity.otherVoters {
		p := &n.learner.peers[seat].space
		short := n.now < p.limitUntil && p.historyLimit != 0
		if short && (limit == 0 || p.historyLimit < limit) {
			limit = p.historyLimit
		}
	}
	return limit
}

// intact reports whether this node votes, holds all instances through commit, and is not about to
// discard them.
func (n *Node) intact(commit Instance) bool {
	if n.now < n.space.until || n.space.Impaired || n.space.Stuck {
		return false
	}
	return n.Vote() == VoteCounts && n.trusted() && !n.learner.rebuilding && n.learner.commit >= commit
}

func (n *Node) mayPermitDiscard(commit Instance) bool {
	return n.now < n.LeaseEnd() && !n.changingVoters() && n.intact(commit)
}

// onIntactQuery responds after a sync, because the commit index may be ahead of the durable log.
func (n *Node) onIntactQuery(from Seat, m *IntactQuery) {
	if n.intact(m.Commit) {
		n.sendAfterSync(from, &IntactReply{Ticket: m.Ticket})
	}
}

func (n *Node) onIntactReply(from Seat, m *IntactReply) {
	for seat := range Seat(len(n.learner.peers)) {
		if p := &n.learner.peers[seat].space; !p.disk.IsZero() && p.request.Ticket == m.Ticket {
			n.confirmDiscard(seat, from)
		}
	}
}

// confirmDiscard counts an intact voter towards the request of requester, and sends the permit once
// the intact voters form a quorum. Under the locality rule, the quorum also keeps a copy in every
// datacentre.
//
// The master's lease is not sufficient evidence. A node whose disk is full still grants leases, so
// the master could be serving while it has the only other copy of the data.
func (n *Node) confirmDiscard(requester, voter Seat) {
	p := &n.learner.peers[requester].space
	if voter == requester || p.epoch != n.members.Epoch || !n.mayPermitDiscard(p.request.Commit) {
		return
	}
	p.intact = p.intact.With(voter)
	if !n.electionQuorum().Met(p.intact) || !n.quorum().Met(p.intact) {
		return
	}
	assert(!p.intact.Has(requester), "the requester's own copy never counts towards its permit")
	permit := n.envelope(requester, &DiscardPermit{Ticket: p.request.Ticket, Commit: p.request.Commit})
	permit.ToInc = p.disk
	n.effects.SendAfterSync = append(n.effects.SendAfterSync, permit)
	p.disk = Incarnation{}
}

// DiscardPermit returns the permit that allows this node to delete its copy of the instances
// through DiscardPermit.Commit at time now, or nil if there is none. A host that deletes the store
// must pass Rebuild to the node before any other input.
func (n *Node) DiscardPermit(now Time) *DiscardPermit {
	if now >= n.space.until || !n.space.Stuck {
		return nil
	}
	assert(n.space.permit == nil || n.space.permit.Ticket == n.space.request.Ticket,
		"a permit is valid only for its request")
	return n.space.permit
}

func appendSpace(dst []byte, msg Message) []byte {
	switch m := msg.(type) {
	case *SpaceReport:
		return appendUint64(dst, m.HistoryLimit)
	case *DiscardRequest:
		return appendUint64(appendTicket(dst, m.Ticket), uint64(m.Commit))
	case *IntactQuery:
		return appendUint64(appendTicket(dst, m.Ticket), uint64(m.Commit))
	case *IntactReply:
		return appendTicket(dst, m.Ticket)
	default:
		p := msg.(*DiscardPermit)
		dst = appendUint64(appendTicket(dst, p.Ticket), uint64(p.Commit))
		return appendUint64(appendUint64(dst, uint64(p.Snapshot)), p.SnapshotBytes)
	}
}

func decodeSpace(d *decoder, kind MessageKind) Message {
	switch kind {
	case KindSpaceReport:
		return &SpaceReport{HistoryLimit: d.U64()}
	case KindDiscardRequest:
		return &DiscardRequest{Ticket: d.ticket(), Commit: d.instance()}
	case KindIntactQuery:
		return &IntactQuery{Ticket: d.ticket(), Commit: d.instance()}
	case KindIntactReply:
		return &IntactReply{Ticket: d.ticket()}
	default:
		return &DiscardPermit{Ticket: d.ticket(), Commit: d.instance(), Snapshot: d.instance(), SnapshotBytes: d.U64()}
	}
}

func appendTicket(dst []byte, t Ticket) []byte {
	return appendUint64(appendUint64(dst, t.Origin), t.Number)
}

func (d *decoder) ticket() Ticket { return Ticket{Origin: d.U64(), Number: d.U64()} }
