package core

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
)

// identity holds this node's cluster membership and bootstrap state (spec TLogIdentity). Until a
// node has the cluster's bootstrap record (the genesis), it only exchanges identities with its
// peers.
//
// A node is a voter only if the membership lists its current disk, regardless of its configuration
// file. A wiped disk has lost its promises and accepted entries, so letting it vote could allow a
// chosen value to be overwritten.
type identity struct {
	genesis *Genesis
	// adopted is the set of initial voters that are known to have durably stored the cluster's
	// bootstrap record. It uses the node indexes in that record, not those of the local peer table.
	adopted     SeatSet
	member      MemberID // this node's member ID, or 0 if it is not a voter
	voters      SeatSet  // current voters, including those that were absent at bootstrap
	otherVoters []Seat   // voters with a known incarnation, excluding this node

	electionQuorum Quorum
	// joins is set if the node started with an existing state machine but no log.
	joins bool
	// startedEmpty is set if this process has received the genesis from a peer.
	startedEmpty bool
	// forbidden is set if the node needs the input AllowBootstrap and has not received it.
	forbidden bool
	// foundOldCluster is set if a peer has sent a genesis that ErrOldCluster refuses, until the node
	// adopts another genesis.
	foundOldCluster bool

	// pending and pendingAdopted are new values for genesis and adopted that have been appended to
	// the log. They take effect once the append at pendingPosition is durable.
	pending         *Genesis
	pendingAdopted  SeatSet
	pendingPosition Position

	// The following fields are used during bootstrap and are not persisted.
	blanks            SeatSet // voters that have reported being available for a bootstrap
	blankIncarnations []Incarnation
	bootstrapWithout  SeatSet // voters excluded by --bootstrap-without
	probeAt           Time

	// probeReplies is the set of peers that have responded since startup to the probe that checks
	// whether this node's disk was rolled back.
	probeReplies SeatSet
}

func (id *identity) allAdopted() bool {
	return id.genesis != nil && id.adopted.Covers(id.genesis.VoterSeats())
}

func (id *identity) check() {
	assert(id.pending == nil || id.pendingPosition != 0, "a pending genesis waits for an append")
	assert(id.electionQuorum.voters == id.voters, "the election quorum consists of the current voters")
}

func (n *Node) restoreIdentity(r Restored) error {
	n.identity = identity{adopted: r.Adopted, joins: r.Genesis == nil && (r.Joins || r.Commit > 0), blankIncarnations: make([]Incarnation, len(n.cfg.Seats)), probeAt: n.now}
	n.identity.forbidden = n.cfg.ExplicitBootstrap
	for _, name := range n.cfg.BootstrapWithout {
		seat := n.SeatOf(name)
		if seat == NoSeat {
			return fmt.Errorf("core: the configuration has no node named %q", name)
		}
		n.identity.bootstrapWithout = n.identity.bootstrapWithout.With(seat)
	}
	if err := n.restoreSetting(r.Setting); err != nil {
		return err
	}
	n.settleSetting()
	if r.Genesis != nil {
		if err := n.checkGenesis(r.Genesis); err != nil {
			return err
		}
		n.enterCluster(r.Genesis)
	}
	// Count this node as having stored the genesis, even if the separate log record of that fact
	// was lost.
	if v := n.genesisVoter(r.Genesis); v != nil {
		n.identity.adopted = n.identity.adopted.With(v.Seat)
	}
	return n.checkVersion(slices.Concat(r.Entries, r.Tail))
}

// checkGenesis verifies that a genesis is valid and belongs to the same cluster as the
// configuration file and the state machine. It does not compare the lists of nodes, because the
// membership may have changed since the bootstrap.
func (n *Node) checkGenesis(g *Genesis) error {
	if g.Version < OldestVersion {
		return ErrOldCluster
	}
	if g.Version > n.cfg.maxVersion() {
		return &NewerError{Cluster: g.Version, MaxVersion: n.cfg.maxVersion()}
	}
	if g.ClusterID != n.cfg.ClusterID {
		return fmt.Errorf("core: the log belongs to cluster %q, but the configuration specifies %q", g.ClusterID, n.cfg.ClusterID)
	}
	if only := n.cfg.ClusterIncarnation; only != "" && !g.Matches(only) {
		return fmt.Errorf("core: the log belongs to cluster_incarnation %v, but the configuration specifies %s: check that the correct disk is mounted", g.Cluster, only)
	}
	if own := n.locality.setting.Members.Cluster; !own.IsZero() && own != g.Cluster {
		return fmt.Errorf("core: the log belongs to cluster_incarnation %v, but the store belongs to %v: check that the correct disk is mounted", g.Cluster, own)
	}
	if !g.Membership().wellFormed() {
		return fmt.Errorf("%w: too many voters, or invalid or duplicate voter names", errGenesis)
	}
	return nil
}

// enterCluster makes this node part of the cluster that g describes. g must already be durable.
func (n *Node) enterCluster(g *Genesis) {
	assert(n.identity.genesis == nil, "a node never changes its cluster")
	n.identity.genesis = g
	n.seatMembers()
}

// genesisVoter returns the entry in g that matches this node's name and incarnation. It returns nil
// if there is no such entry or g is nil.
func (n *Node) genesisVoter(g *Genesis) *Voter {
	if g == nil {
		return nil
	}
	k := slices.IndexFunc(g.Voters, func(v Voter) bool { return v.Name == n.NameOf(n.cfg.Self) && v.Incarnation == n.cfg.Incarnation })
	if k < 0 {
		return nil
	}
	return &g.Voters[k]
}

// genesisSeats converts a set of peer table indexes into the Seat values that the genesis assigns
// to the same nodes. Nodes that are not initial voters are omitted.
func (n *Node) genesisSeats(seats SeatSet) (voters SeatSet) {
	for _, v := range n.identity.genesis.Voters {
		if seats.Has(n.SeatOf(v.Name)) {
			voters = voters.With(v.Seat)
		}
	}
	return voters
}

// blank reports whether this node may take part in bootstrapping a new cluster. It may not if there
// is any evidence of an existing cluster: a genesis, a cluster incarnation in the configuration
// file, a state machine whose log has been lost, or a peer whose cluster is too old to join.
func (n *Node) blank() bool {
	return n.identity.genesis == nil && n.identity.pending == nil && n.cfg.ClusterIncarnation == "" &&
		!n.identity.joins && !n.identity.foundOldCluster
}

// MayBootstrap reports whether this node is blank and has the operator's permission, if it needs one.
func (n *Node) MayBootstrap() bool { return n.blank() && !n.identity.forbidden }

// NeedsBootstrapPermission reports whether only the lack of the input AllowBootstrap keeps this node
// from taking part in bootstrapping a cluster.
func (n *Node) NeedsBootstrapPermission() bool { return n.blank() && n.identity.forbidden }

// StoringGenesis reports whether this node has found or created a cluster, and is waiting until the
// genesis is durable.
func (n *Node) StoringGenesis() bool { return n.identity.pending != nil }

// LacksLog reports whether this node started with an existing state machine but no log, and has not
// yet rejoined a cluster.
func (n *Node) LacksLog() bool { return n.identity.joins && n.identity.genesis == nil }

// FoundOldCluster reports whether this node has been unable to join a cluster because of ErrOldCluster,
// and has not found another cluster since.
func (n *Node) FoundOldCluster() bool { return n.identity.foundOldCluster }

// tickIdentity probes the other nodes until the bootstrap and the rollback check are complete. It
// also creates the genesis if this node is responsible for doing so.
func (n *Node) tickIdentity() {
	if n.now < n.identity.probeAt {
		return
	}
	n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 20)
	switch {
	case n.identity.genesis == nil:
		if n.WasRemoved() {
			n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 5) // it may wait for an operator indefinitely
		}
		n.tryGenesis()
		n.probeAll()
	case n.identity.member == 0:
		n.identity.probeAt = Never
		if n.learner.fetchDeadline == Never {
			n.learner.fetchDeadline = n.now // a learner receives no heartbeats, so start polling for entries
		}
	case !n.identity.allAdopted():
		// Record the voters excluded by --bootstrap-without as having stored the genesis, so that
		// elections no longer wait for them.
		n.noteAdopted(n.identity.adopted | n.genesisSeats(n.identity.bootstrapWithout))
		n.probeAll()
	default:
		n.identity.probeAt = Never
		n.probeForRollback()
	}
}

func (n *Node) probeAll() {
	known := n.identity.voters | n.callers()
	for seat := range Seat(len(n.cfg.Seats)) {
		if seat != n.cfg.Self && (!n.cfg.Seats[seat].Learner || known.Has(seat)) {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
}

// describeCluster returns the part of this node's Identity that is also relevant to the members of other
// clusters.
func (n *Node) describeCluster() *Identity {
	return &Identity{Genesis: n.identity.genesis, Forming: n.Forming()}
}

// replyWithIdentity sends this node's Identity to the incarnation that sent env. The response waits
// for the fsync, because it describes durable state.
func (n *Node) replyWithIdentity(env *Envelope) {
	identity := n.describeCluster()
	identity.Blank = n.MayBootstrap()
	identity.Voters = n.voterHash()
	identity.Adopted = n.identity.adopted
	probe, asks := env.Msg.(*Probe)
	if asks {
		identity.ProcessID = probe.ProcessID
	}
	// Include the peer's past acknowledgements, so that it can detect a rollback of its disk. Do so
	// even without a request if its membership is outdated, because it may not know that it should
	// ask this node.
	if (asks || env.Epoch < n.members.Epoch) && n.fromVoter(env) {
		identity.Acked = n.learner.peers[env.From].acked
		identity.AckedBy = n.voter(env.From).ID
	}
	reply := n.envelope(env.From, identity)
	reply.ToInc = env.FromInc
	n.effects.SendAfterSync = append(n.effects.SendAfterSync, reply)
}

// voterHash returns a hash of the cluster ID and the voters in the configuration file. Nodes
// compare these hashes to check that their configurations agree.
func (n *Node) voterHash() uint64 {
	h := fnv.New64a()
	h.Write([]byte(n.cfg.ClusterID))
	for _, s := range n.cfg.Seats {
		if !s.Learner {
			h.Write([]byte{0})
			h.Write([]byte(s.Name))
		}
		if !s.Learner && n.cfg.Rule != RuleMajority { // the locality rule also requires matching datacentres
			h.Write([]byte{0, byte(n.cfg.Rule)})
			h.Write([]byte(s.Datacentre))
		}
	}
	return h.Sum64()
}

func (n *Node) onIdentity(env *Envelope, m *Identity) {
	n.learner.peers[env.From].incarnation = env.FromInc
	switch {
	case m.Genesis != nil && n.identity.genesis == nil && n.identity.pending == nil:
		n.adopt(m.Genesis, m.Adopted)
	case m.Genesis != nil && n.identity.genesis != nil:
		if m.Genesis.Cluster != n.identity.genesis.Cluster {
			n.countRefusal(RefusedOtherIncarnation)
			return
		}
		if n.fromVoter(env) || n.voter(env.From) == nil {
			n.learner.peers[env.From].config = peerConfig{m.Voters, n.now}
		}
		n.noteAdopted(m.Adopted)
		n.noteStartCommit(env)
		checked := *m
		// m.Acked is the highest ballot and instance that this node has acknowledged to the sender.
		// Only voters receive acknowledgements, so ignore the field unless the sender is a voter or
		// has a newer membership. Also ignore it if the ballot is implausibly high.
		if !n.fromVoter(env) && env.Epoch <= n.members.Epoch || !n.ballotPlausible(env.From, m) {
			checked.Acked = Acknowledged{}
		}
		n.checkForRollback(env.From, &checked)
	case m.Blank && n.identity.genesis == nil && int(env.From) < len(n.identity.blankIncarnations):
		n.noteBlank(env, m.Voters)
	}
}

// noteBlank records that a voter has reported belonging to no cluster, and bootstraps the cluster
// if possible.
//
// The report must be addressed to this node's current disk (see addressedToThisDisk). A delayed
// report to an earlier disk may come from a voter that has since joined a cluster. Counting it
// could create a second cluster with a conflicting log (TLA+ model TLogIdentity/bug-stale-blank).
//
// With etcd's rules, the voter must also advertise the configured address. Another new cluster may use the same names.
func (n *Node) noteBlank(env *Envelope, voters uint64) {
	from := env.From
	if n.cfg.JoinByAddress && !n.cfg.sameEndpoint(n.cfg.Seats[from].Address, env.Address) {
		n.countRefusal(RefusedAddress)
		return
	}
	if voters != n.voterHash() {
		n.countRefusal("another list of voters in a peer's configuration")
		return
	}
	n.identity.blanks = n.identity.blanks.With(from)
	n.identity.blankIncarnations[from] = env.FromInc
	n.tryGenesis()
}

// tryGenesis bootstraps the cluster if this node is the first voter in name order and every other
// voter has reported that it belongs to no cluster. Voters excluded by --bootstrap-without are
// ignored, provided that a majority remains.
//
// Reports from a majority are not sufficient. If most disks of an existing cluster were wiped,
// those nodes would bootstrap a new, empty cluster while the remaining node still held the data.
func (n *Node) tryGenesis() {
	want := n.cfg.voters() &^ n.identity.bootstrapWithout
	if !n.MayBootstrap() || !want.Has(n.cfg.Self) || want&(1<<n.cfg.Self-1) != 0 {
		return
	}
	if listening, _ := n.Listening(); listening {
		return
	}
	if 2*want.Len() <= n.cfg.voters().Len() {
		return // the remaining voters are not a majority
	}
	have := n.identity.blanks.With(n.cfg.Self)
	if !have.Covers(want) {
		return
	}
	g := &Genesis{ClusterID: n.cfg.ClusterID, Cluster: n.cfg.NewCluster, Alpha: n.cfg.Alpha, Delta: n.cfg.Delta,
		Rule: n.cfg.Rule, Version: n.bootstrapVersion(want)}
	for seat := range Seat(len(n.cfg.Seats)) {
		if !n.cfg.voters().Has(seat) {
			continue
		}
		v := Voter{Name: n.cfg.Seats[seat].Name, Seat: seat, Member: MemberID(seat) + 1,
			Datacentre: n.cfg.Seats[seat].Datacentre, Witness: n.cfg.Seats[seat].Witness}
		switch {
		case seat == n.cfg.Self:
			v.Incarnation = n.cfg.Incarnation
		case want.Has(seat):
			v.Incarnation = n.identity.blankIncarnations[seat]
		}
		g.Voters = append(g.Voters, v)
	}
	n.trace(Event{Action: ActGenesis})
	n.keepGenesis(g, SeatSet(0).With(n.cfg.Self))
}

// adopt stores the cluster's bootstrap record g, which was received from a peer. This node becomes
// a voter only if g lists its current disk. Otherwise it becomes a learner.
func (n *Node) adopt(g *Genesis, adopted SeatSet) {
	if err := n.checkGenesis(g); errors.Is(err, ErrOldCluster) {
		n.countRefusal("cluster was created before release 0.2.0")
		n.identity.foundOldCluster = true
		return
	} else if err != nil {
		n.countRefusal("genesis does not fit the configuration")
		return
	}
	if v := n.genesisVoter(g); v != nil {
		adopted = adopted.With(v.Seat)
	}
	n.identity.foundOldCluster = false
	n.identity.startedEmpty = true
	n.members.removal = removalNotice{} // the node may have been refused before its name was added again
	n.trace(Event{Action: ActAdopt})
	n.keepGenesis(g, adopted)
}

func (n *Node) keepGenesis(g *Genesis, adopted SeatSet) {
	assert(n.identity.genesis == nil && n.identity.pending == nil, "a disk stores only one genesis")
	n.identity.pending = g
	n.identity.pendingAdopted = adopted
	n.identity.pendingPosition = n.log.lastPosition + 1
	n.append(Record{Kind: RecordGenesis, Bytes: EncodeGenesis(nil, g)})
	n.append(adoptedRecord(adopted))
}

func adoptedRecord(s SeatSet) Record {
	return Record{Kind: RecordAdopted, Bytes: appendUint64(nil, uint64(s))}
}

// noteAdopted appends a record of additional initial voters that have stored the genesis. The
// information is used and sent to peers only once the record is durable.
func (n *Node) noteAdopted(adopted SeatSet) {
	known := n.identity.adopted | n.identity.pendingAdopted
	if n.identity.genesis == nil || known.Covers(adopted&n.identity.genesis.VoterSeats()) {
		return
	}
	n.identity.pendingAdopted = known | adopted&n.identity.genesis.VoterSeats()
	n.identity.pendingPosition = n.log.lastPosition + 1
	n.append(adoptedRecord(n.identity.pendingAdopted))
}

// noteAllAdopted records that all initial voters have stored the genesis. The existence of any
// proposed entry implies this, because no node campaigns before then.
func (n *Node) noteAllAdopted() {
	if !n.identity.allAdopted() {
		n.noteAdopted(n.identity.genesis.VoterSeats())
	}
}

// onIdentityDurable puts pending changes to the bootstrap state into effect once they have been
// synced to disk.
func (n *Node) onIdentityDurable() {
	if n.identity.pendingPosition == 0 || !n.log.isDurable(n.identity.pendingPosition) {
		return
	}
	before := n.identity.allAdopted()
	g := n.identity.pending
	n.identity.adopted |= n.identity.pendingAdopted
	n.identity.pending = nil
	n.identity.pendingAdopted = 0
	n.identity.pendingPosition = 0
	if g != nil {
		n.enterCluster(g)
		n.proposer.role = n.passiveRole()
		n.identity.probeAt = n.now
	}
	if !before && n.identity.allAdopted() {
		n.campaignAfter(n.now, n.jitter())
	}
}

// Missing returns the names of the voters that the bootstrap is still waiting for.
func (n *Node) Missing() (names []string) {
	if g := n.identity.genesis; g != nil {
		for _, v := range g.Voters {
			if !v.Incarnation.IsZero() && !n.identity.adopted.Has(v.Seat) {
				names = append(names, v.Name)
			}
		}
		return names
	}
	missing := n.cfg.voters() &^ n.identity.bootstrapWithout &^ n.identity.blanks.With(n.cfg.Self)
	for seat := range Seat(len(n.cfg.Seats)) {
		if missing.Has(seat) {
			names = append(names, n.NameOf(seat))
		}
	}
	return names
}
