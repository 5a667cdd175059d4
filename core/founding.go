package core

import "slices"

// This file takes a recovered, restored or cloned cluster from its first voter, the survivor, to all the
// voters that it was created for (spec: TLogFounding).
//
// An operator can create several clusters from the same data, for example by restoring one backup on every
// machine. Each has a single voter, so all of them could accept updates at once. The survivor therefore
// elects no master until a majority of the intended voters has stored its genesis. A disk stores only one
// genesis, so neither a second new cluster nor the old cluster has a majority of these nodes left.
//
// This protection fails if the operator overrides the wait, empties a node twice, or gives a new machine the
// name of a running node. The notices that succession.go describes then stop the old cluster, and meetSibling
// stops two successors that exchange a message. Nothing stops a clone, which has no ancestor.
//
// The survivor must be master in order to promote the others, but its disk is then still the only one with the data.
// The cluster is called forming until enough of the others vote, and serves no client in that time:
//
//	waiting for a majority to join --> forming: the master promotes --> serving
//
// The end of this second wait is a membership entry, so that it holds for every later master.

// FormingSince is the protocol version that introduced the second wait. A cluster that is held at an older version
// serves as soon as it has a master.
const FormingSince = 9

// ServeAlone is an operator's statement that the voters for which the survivor waits are gone. It ends both the wait
// before the first election and the wait of a forming cluster. The statement is forgotten when the process ends, but
// a wait that it has ended does not begin again. It also permanently overrides the protection that solitary.go
// describes.
type ServeAlone struct{}

func (ServeAlone) isInput() {}

// AwaitedVoters returns the intended voters that have not joined this node's new cluster, and how many of
// them must join before this node may campaign. needed is 0 if the node does not wait for any.
func (n *Node) AwaitedVoters() (absent []string, needed int) {
	if n.identity.member == 0 || n.Obsolete() || n.foundingWaitEnded() {
		return nil, 0
	}
	g := n.identity.genesis
	joined := n.returningVoters()
	absent = slices.DeleteFunc(slices.Clone(g.Returning), func(name string) bool { return slices.Contains(joined, name) })
	return absent, max(0, int(g.Awaited)-len(joined))
}

func (n *Node) awaitsVoters() bool {
	_, needed := n.AwaitedVoters()
	return needed > 0
}

// foundingWaitEnded reports whether this voter may campaign regardless of how many voters have joined.
func (n *Node) foundingWaitEnded() bool { return n.hasHadMaster() || n.election.alone }

// hasHadMaster reports whether this node's log shows that its cluster has elected a master. An accepted entry
// is enough, because the commit index may not have reached the disk before a crash.
func (n *Node) hasHadMaster() bool { return n.acceptor.last() > n.identity.genesis.Start }

// Forming reports whether the cluster was created from existing data and serves no client yet, because too few of its
// intended voters have that data.
func (m Membership) Forming() bool { return m.founder() != nil }

func (m Membership) founder() *Member {
	for k := range m.Voters {
		if m.Voters[k].Founder {
			return &m.Voters[k]
		}
	}
	return nil
}

// Forming is Membership.Forming for the committed membership. It is false while the node has no data.
func (n *Node) Forming() bool { return n.members.Forming() }

// LacksFirstCopy reports whether this node has joined a cluster that was created from existing data, and has not
// received that data yet.
func (n *Node) LacksFirstCopy() bool {
	return n.identity.genesis != nil && n.learner.commit < n.identity.genesis.Start
}

// MissingVotes returns the intended voters of a forming cluster that do not vote yet, and how many of them must
// vote before the cluster serves. If needed is 0, the master waits only for the nodes that are still copying
// the data.
func (n *Node) MissingVotes() (absent []string, needed int) {
	if !n.Forming() {
		return nil, 0
	}
	g := n.identity.genesis
	absent = slices.DeleteFunc(slices.Clone(g.Returning), func(name string) bool {
		v := n.members.Voter(name)
		return v != nil && !v.Incarnation.IsZero()
	})
	voting := 1 + len(g.Returning) - len(absent)
	return absent, max(0, g.intendedMajority()-voting)
}

// intendedMajority returns the size of a majority of the intended voters, which are the survivor and the
// nodes in g.Returning.
func (g *Genesis) intendedMajority() int { return (1+len(g.Returning))/2 + 1 }

// isCopying reports whether the named node has recently made progress in copying the data. The same time limit
// applies to the last steps, in which the node installs the copy and computes its digest.
func (n *Node) isCopying(name string) bool {
	seat := n.SeatOf(name)
	advancedAt := max(n.learner.peers[seat].applicant.importedAt, n.proposer.promotions.since)
	return n.hasApplicant(seat) && n.now < advancedAt.Add(maxApplyLag*n.cfg.LeasePeriod)
}

// endForming proposes the next membership change that a forming cluster needs before it can serve, if that
// change is due.
//
// It waits for every node that is still copying the data, because a cluster with only a bare majority stops
// if any voter fails.
func (n *Node) endForming() {
	absent, needed := n.MissingVotes()
	waits := needed > 0 || slices.ContainsFunc(absent, n.isCopying)
	if !n.Forming() || waits && !n.election.alone {
		return
	}
	m := n.members.Membership
	if added := n.absentVoter(); added != nil && !n.election.alone {
		m.LastID++
		m.Change = Change{Added: *added}
		m.Change.Added.ID = m.LastID
		m.Change.Added.WantsVote = false
	} else {
		founder := *m.founder()
		founder.Founder = false
		m = m.withUpdated(founder)
	}
	n.proposeMembers(m)
}

// absentVoter returns an intended voter that must be added to the voters although it has not joined, or nil if none
// is needed. Such a voter has no disk, like one that was absent at a bootstrap, but it raises the size of a
// majority. Without it, three voters of an intended five could acknowledge an update that only two of them have.
//
// Under the locality rule, a voter in a further datacentre is never added, because every update would wait for it.
func (n *Node) absentVoter() *Member {
	g := n.identity.genesis
	m := n.members.Membership
	if len(m.Voters)/2+1 >= g.intendedMajority() {
		return nil
	}
	for k, l := range m.Learners {
		blocks := g.Rule == RuleLocality && !slices.Contains(m.Datacentres(), l.Datacentre)
		if slices.Contains(g.Returning, l.Name) && !blocks {
			return &m.Learners[k]
		}
	}
	return nil
}

// hasAncestors reports whether this node belongs to a cluster that has replaced another one.
func (n *Node) hasAncestors() bool {
	return n.identity.genesis != nil && len(n.identity.genesis.Ancestors) > 0
}

// formerMembers returns the members of a recovered cluster whose machines may still run in the old cluster. These are
// the learners, and the voters that were added in their absence (see absentVoter). Such a voter receives no heartbeat,
// so a machine that sends no message itself would otherwise never learn of the recovery.
func (n *Node) formerMembers() []Member {
	if !n.hasAncestors() {
		return nil
	}
	former := slices.Clip(n.members.Learners)
	for _, v := range n.members.Voters {
		if v.Incarnation.IsZero() && slices.Contains(n.identity.genesis.Returning, v.Name) {
			former = append(former, v)
		}
	}
	return former
}

// contactFormerMembers probes the former members that have not reported recently, because they may not know this
// node's address.
func (n *Node) contactFormerMembers() {
	for _, m := range n.formerMembers() {
		if seat := n.SeatOf(m.Name); !n.hasApplicant(seat) {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
}

// inviteFormerMember sends the genesis to an empty former member that has responded to a probe. That node asks only
// the voters in its configuration file, which may all be gone.
func (n *Node) inviteFormerMember(env *Envelope) {
	m, ok := env.Msg.(*Identity)
	empty := ok && m.Genesis == nil
	if !empty || n.Obsolete() || n.fromWrongAddress(env) {
		return
	}
	if findMember(n.formerMembers(), n.NameOf(env.From)) != nil {
		n.sendGenesis(env)
	}
}

// returningVoters returns the former voters that are ready to be considered for promotion. They
// wait while an operator's request is in progress. A former voter that is down blocks no other
// change, because it is never recorded in Membership.Joining.
func (n *Node) returningVoters() (names []string) {
	g := n.identity.genesis
	for _, name := range g.Returning {
		if n.members.Joining == "" && g.AwaitsReturn(n.members.Membership, name) && n.hasApplicant(n.SeatOf(name)) {
			names = append(names, name)
		}
	}
	return names
}
