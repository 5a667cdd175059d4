package core

import "cmp"

// This file detects that a node's disk has been replaced by an older image of itself, for example
// because a virtual machine was rolled back or a directory was restored from a backup. Such a disk
// passes every checksum, but it has lost promises and votes that other nodes rely on. If the node
// kept voting, a chosen value could be overwritten.
//
// A node cannot detect a rollback by itself. At startup it therefore asks every other voter for the
// highest ballot and instance that it has acknowledged to that voter, and retries until it gets a
// response. If its disk holds less than that, its member ID becomes void. The node then continues
// to replicate without voting until the master assigns it a new ID (see promotion.go).
//
// Delayed responses cannot cause a false alarm. Durable state never regresses, so an intact disk
// holds everything that the node has ever acknowledged.

// Acknowledged is the highest durable state that a node has reported to a peer: it has promised
// ballot B and holds all instances up to and including Through.
type Acknowledged struct {
	B       Ballot
	Through Instance
}

// recordAcknowledged records the ballot and instance that a peer has acknowledged as durable, so
// that the peer can later detect a rollback of its disk.
func (n *Node) recordAcknowledged(from Seat, b Ballot, through Instance) {
	a := &n.learner.peers[from].acked
	if a.B.Less(b) {
		a.B = b
	}
	a.Through = max(a.Through, through)
}

// probeForRollback asks the other voters what this node has acknowledged to them, in order to
// detect whether its disk was restored from an older copy. It skips voters that have responded
// since startup, and does nothing once a rollback has been detected.
func (n *Node) probeForRollback() {
	for _, seat := range n.identity.otherVoters {
		if !n.identity.probeReplies.Has(seat) && !n.forgotten() {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
			n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 2)
		}
	}
}

// checkForRollback compares this node's durable state with the acknowledgements that a peer has
// recorded for it, and voids the member ID if state has been lost. The loss is recorded in the TLog
// immediately, because peers keep the acknowledgements only in memory and may no longer have them
// at the next start.
//
// The disk image may predate the member ID under which the acknowledgements were made. That newer
// ID is voided too. Otherwise the node would resume voting under it after catching up. An ID that
// would mark the node as obsolete belongs to no voter, and is ignored.
func (n *Node) checkForRollback(from Seat, m *Identity) {
	if n.identity.member != 0 && m.ProcessID == n.cfg.ProcessID {
		n.identity.probeReplies = n.identity.probeReplies.With(from)
	}
	id := cmp.Or(m.AckedBy, n.identity.member)
	if id < n.identity.member || id <= n.acceptor.voidID || id.MarksObsolete() {
		return
	}
	// Entries lost to corruption are not evidence of a rollback. In that case the log still records
	// either its former extent or the fact that the extent is unknown.
	d := &n.acceptor.damage
	held := d.extentUnknown || m.Acked.Through <= max(n.acceptor.last(), d.lastAccepted)
	if !n.acceptor.promised.Less(m.Acked.B) && held {
		return
	}
	if n.proposer.role >= RolePreCandidate {
		n.stepDown()
	}
	n.acceptor.voidID = id
	n.append(Record{Kind: RecordForgotten, Instance: n.acceptor.last(), Ballot: Ballot{Member: id}})
}

// forgotten reports whether this node's member ID is void because its disk was rolled back.
func (n *Node) forgotten() bool {
	return n.identity.member != 0 && n.identity.member <= n.acceptor.voidID
}

// restoreVoidID reads from the recovered state the highest member ID that a disk rollback has
// invalidated. If the record of the rollback has no ID, it refers to the ID that this node was
// given at bootstrap.
func (n *Node) restoreVoidID(r Restored) {
	n.acceptor.voidID = r.ForgottenID
	if v := n.genesisVoter(r.Genesis); r.Forgotten && v != nil {
		n.acceptor.voidID = max(n.acceptor.voidID, v.Member)
	}
}
