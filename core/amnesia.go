package core

import (
	"cmp"
	"math"
)

// A disk may be replaced by an older image of itself: a virtual machine is rolled back,
// a directory is restored from a backup. Every byte of it is in order, and yet promises
// and votes are forgotten that others rely on. Nobody can notice that alone. So a
// node that starts asks each other voter what it acknowledged to it, until that has answered.
// If it holds less than one of them remembers, its member id is void: it goes on learning
// without a vote until the master gives it a new one (admission.go).
//
// Late answers do no harm: what is durable never becomes less, so a node that has
// forgotten nothing holds all that was ever acknowledged, whenever that was.

// Acknowledged is the most that a node has told another one of its disk: that it holds the
// promise of ballot B, and instances without a hole through Through.
type Acknowledged struct {
	B       Ballot
	Through Instance
}

// recordAcknowledged notes what a peer says is durable there.
func (n *Node) recordAcknowledged(from Seat, b Ballot, through Instance) {
	a := &n.learner.peers[from].acked
	if a.B.Less(b) {
		a.B = b
	}
	a.Through = max(a.Through, through)
}

// askWhatWasAcknowledged asks the voters that have not answered this process.
// A node that has forgotten something already needn't know more.
func (n *Node) askWhatWasAcknowledged() {
	for _, seat := range n.identity.otherVoters {
		if !n.identity.answered.Has(seat) && !n.forgotten() {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
			n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 2)
		}
	}
}

// checkForRollback compares this disk with what a peer remembers of it. A loss is logged at once,
// since at the next start no peer may remember. The image may be older than the member id in
// question; that id is voided too, or this node would take it a second time as it catches up.
func (n *Node) checkForRollback(from Seat, m *Identity) {
	if n.identity.member != 0 && m.ProcessID == n.cfg.ProcessID {
		n.identity.answered = n.identity.answered.With(from)
	}
	id := cmp.Or(m.AckedBy, n.identity.member)
	if id < n.identity.member || id <= n.acceptor.voidID {
		return
	}
	// What damage took isn't forgotten: the log still tells how far it went, or that it can't.
	d := &n.acceptor.damage
	held := d.extentUnknown || m.Acked.Through <= max(n.acceptor.last(), d.lastAccepted)
	if !n.acceptor.promised.Less(m.Acked.B) && held {
		return
	}
	if n.proposer.role >= RoleAsking {
		n.stepDown()
	}
	n.acceptor.voidID = id
	n.append(Record{Kind: RecordForgotten, Instance: n.acceptor.last(), Ballot: Ballot{Member: id}})
}

// forgotten reports whether this node's member id is void.
func (n *Node) forgotten() bool {
	return n.identity.member != 0 && n.identity.member <= n.acceptor.voidID
}

// restoreVoidID restores the void member id from the log. A record without an id means the founder's
// id.
func (n *Node) restoreVoidID(r Restored) {
	n.acceptor.voidID = r.ForgottenID
	if v := n.founder(r.Genesis); r.Forgotten && v != nil {
		n.acceptor.voidID = max(n.acceptor.voidID, v.Member)
	}
}

// everyID is the void id of a disk that has a history of its own.
const everyID MemberID = math.MaxUint32

// Forked reports whether this disk is an image of a time when it was the only voter, and the cluster has
// gone on since. It may have chosen entries alone that differ from the cluster's, so it can't catch up:
// it neither votes nor listens, nor gives entries to anybody, for good.
func (n *Node) Forked() bool { return n.acceptor.voidID == everyID }

// detectFork looks for a later epoch of which this node, the only voter, knows nothing: no change
// is chosen without its disk.
func (n *Node) detectFork(env *Envelope) {
	if env.Epoch > n.members.Epoch && n.knowsThisDisk(env) && len(n.members.Voters) == 1 && n.votes() && !n.changingVoters() {
		n.stepDown()
		n.acceptor.voidID = everyID
		n.append(Record{Kind: RecordForgotten, Instance: n.acceptor.last(), Ballot: Ballot{Member: everyID}})
	}
}
