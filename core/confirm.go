package core

// This file makes reads linearizable without relying on clocks (spec: Confirm, AnswerConfirmed).
//
// A lease shows that a node is still the only master, but only if no clock stands still. A virtual
// machine that is paused together with its clock would resume with a lease that seems valid, and serve
// values that a new master has overwritten. A master therefore asks the voters after a read has arrived:
//
//	master                                     voter
//	a read arrives
//	Confirm{B, Number}  ------------------->   has promised no ballot above B
//	                    <-------------------   Confirmed{B, Number}
//	serves the read once a quorum has responded
//
// That quorum intersects the quorum of every election in the epoch. No higher ballot had therefore been
// elected when the read arrived, and no other master had acknowledged an update that this one lacks.
// Nothing is written to disk, because a promise that a crash can erase has not been sent yet.
//
// Package replica numbers the requests and decides when to send one (see its readindex.go). See also
// Ongaro, "Consensus: Bridging Theory and Practice", section 6.4.

type (
	// Confirm asks a voter to confirm that it has promised no ballot above B. Origin is the
	// Config.ProcessID of the master, and Number increases with each request of that process.
	Confirm struct {
		B              Ballot
		Origin, Number uint64
	}
	// Confirmed is the positive response to a Confirm, whose fields it echoes. There is no negative one.
	// The responses to heartbeats already make a deposed master step down.
	Confirmed Confirm
)

// Kind implements Message.
func (*Confirm) Kind() MessageKind { return KindConfirm }

// Kind implements Message.
func (*Confirmed) Kind() MessageKind { return KindConfirmed }

// AskVoters makes a master send a Confirm with the given number, which must be higher than all earlier
// ones. [Node.Confirmed] reports the result.
type AskVoters struct{ Number uint64 }

func (AskVoters) isInput() {}

// LeaseReads reports whether this node, as master, serves linearizable reads on the strength of its lease
// alone (see Config.LeaseReads).
func (n *Node) LeaseReads() bool { return n.cfg.LeaseReads }

// Confirmed reports whether this node may serve the reads that arrived before it sent the Confirm with the
// given number, provided that it holds the lease (see [Node.LeaseEnd]). The parameter also holds the
// voters that have confirmed these reads in another way.
//
// The result can be true before that request is sent. This is the case with lease reads, and if this node
// and those voters already form a quorum.
func (n *Node) Confirmed(number uint64, also SeatSet) bool {
	if n.proposer.role != RoleMaster {
		return false
	}
	// A later request was also sent after the reads arrived, so its response counts too.
	voters := also.With(n.cfg.Self)
	for _, seat := range n.identity.otherVoters {
		if n.proposer.progress[seat].confirmed >= number {
			voters = voters.With(seat)
		}
	}
	return n.LeaseReads() || n.electionQuorum().Met(voters)
}

// ConfirmedAt returns the time at which the master sent the latest heartbeat that a quorum has granted. No
// higher ballot had been elected before that time, whatever the clocks do. Work that can wait for the next
// heartbeat uses this instead of a Confirm. The result is not positive if LeaseEnd is 0.
func (n *Node) ConfirmedAt() Time { return n.LeaseEnd().Add(-n.cfg.LeasePeriod) }

// CountedPromise returns the highest ballot that this node has promised. It returns the zero Ballot if the
// node cannot confirm reads, because it has no vote or may have forgotten a promise.
func (n *Node) CountedPromise() Ballot {
	if !n.votes() || n.Starting() {
		return Ballot{}
	}
	return n.acceptor.promised
}

func (n *Node) onAskVoters(in AskVoters) {
	if n.proposer.role == RoleMaster {
		n.broadcast(&Confirm{B: n.proposer.ballot, Origin: n.cfg.ProcessID, Number: in.Number})
	}
}

func (n *Node) onConfirm(from Seat, m *Confirm) {
	if promised := n.CountedPromise(); promised.IsZero() || m.B.Less(promised) {
		return
	}
	n.trace(Event{Action: ActConfirm, Ballot: m.B, Process: m.Origin, Round: m.Number})
	n.send(from, new(Confirmed(*m)))
}

// onConfirmed records a confirmation. It must be meant for this process. A master whose disk was
// rolled back can use a ballot again, and its numbers then start again too.
func (n *Node) onConfirmed(from Seat, m *Confirmed) {
	if m.B == n.proposer.ballot && m.Origin == n.cfg.ProcessID {
		p := &n.proposer.progress[from]
		p.confirmed = max(p.confirmed, m.Number)
	}
}

func appendConfirm(dst []byte, m *Confirm) []byte {
	return appendUint64(appendUint64(appendBallot(dst, m.B), m.Origin), m.Number)
}

func (d *decoder) confirm() Confirm { return Confirm{B: d.ballot(), Origin: d.U64(), Number: d.U64()} }
