package core

import (
	"fmt"
	"hash/fnv"
	"slices"
)

// identity is this node's place in its cluster, and how the cluster began (spec TLogIdentity). A
// node without a genesis is blank, and only says so. A node whose incarnation the membership doesn't
// list is a learner, whatever its configuration file says: a wiped disk has forgotten its promises.
type identity struct {
	genesis     *Genesis
	adopted     SeatSet  // first voters whose disks are known to hold the genesis, durably; by its seats
	member      MemberID // of this incarnation; 0: no voter
	voters      SeatSet  // of the configuration in force, vacant seats included
	otherVoters []Seat   // the voters that can be spoken to, without this node

	electionQuorum Quorum
	joins          bool // it started with a store and without a log

	// Until it is durable, what this node adopted is not acted on.
	pending         *Genesis
	pendingAdopted  SeatSet
	pendingPosition Position

	// At first boot, in the memory of the first voter in name order.
	blanks            SeatSet // voters that told this very incarnation that they are blank
	blankIncarnations []Incarnation
	bootstrapWithout  SeatSet // --bootstrap-without
	probeAt           Time

	answered SeatSet // peers that told this process what the node had acknowledged
}

func (id *identity) allAdopted() bool {
	return id.genesis != nil && id.adopted.Covers(id.genesis.VoterSeats())
}

func (n *Node) restoreIdentity(r Restored) error {
	n.identity = identity{adopted: r.Adopted, joins: r.Genesis == nil && (r.Joins || r.Commit > 0), blankIncarnations: make([]Incarnation, len(n.cfg.Seats)), probeAt: n.now}
	for _, name := range n.cfg.BootstrapWithout {
		seat, err := n.cfg.seatOf(name)
		if err != nil {
			return err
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
	if v := n.founder(r.Genesis); v != nil { // the genesis is here, whether or not the record behind it is
		n.identity.adopted = n.identity.adopted.With(v.Seat)
	}
	return n.checkVersion(r.Entries)
}

func (c *Config) seatOf(name string) (Seat, error) {
	for k, s := range c.Seats {
		if s.Name == name {
			return Seat(k), nil
		}
	}
	return 0, fmt.Errorf("core: no node is called %q in the configuration", name)
}

// checkGenesis checks a genesis against the configuration file and the store. The file's list of nodes
// needn't fit: members change.
func (n *Node) checkGenesis(g *Genesis) error {
	if g.Version > n.cfg.speaks() {
		return &NewerError{Cluster: g.Version, Speaks: n.cfg.speaks()}
	}
	if g.ClusterID != n.cfg.ClusterID {
		return fmt.Errorf("core: the log belongs to cluster %q, the configuration says %q", g.ClusterID, n.cfg.ClusterID)
	}
	if only := n.cfg.ClusterIncarnation; only != "" && g.Cluster.String() != only {
		return fmt.Errorf("core: the log belongs to cluster_incarnation %v, the configuration wants %s: is another disk mounted here?", g.Cluster, only)
	}
	if own := n.locality.setting.Members.Cluster; !own.IsZero() && own != g.Cluster {
		return fmt.Errorf("core: the log belongs to cluster_incarnation %v, the store to %v: is another disk mounted here?", g.Cluster, own)
	}
	if !g.Membership().wellFormed() {
		return fmt.Errorf("%w: too many voters, or not each with a name of its own", errGenesis)
	}
	return nil
}

// enterCluster makes a durable genesis the one that this node acts on.
func (n *Node) enterCluster(g *Genesis) {
	n.identity.genesis = g
	n.seatMembers()
}

// founder returns this very disk as a genesis lists it; nil if it doesn't, or there is none.
func (n *Node) founder(g *Genesis) *Voter {
	if g == nil {
		return nil
	}
	k := slices.IndexFunc(g.Voters, func(v Voter) bool { return v.Name == n.NameOf(n.cfg.Self) && v.Incarnation == n.cfg.Incarnation })
	if k < 0 {
		return nil
	}
	return &g.Voters[k]
}

// founders returns the seats that the genesis gives to those of this node's table.
func (n *Node) founders(seats SeatSet) (founders SeatSet) {
	for _, v := range n.identity.genesis.Voters {
		if seats.Has(n.SeatOf(v.Name)) {
			founders = founders.With(v.Seat)
		}
	}
	return founders
}

// blank reports whether this node knows of no cluster, so that one may be founded with it. A file
// may know of one, and so does a store that has outlived its log.
func (n *Node) blank() bool {
	return n.identity.genesis == nil && n.identity.pending == nil && n.cfg.ClusterIncarnation == "" && !n.identity.joins
}

// LacksLog reports whether this node has a store that outlived its log, and has not joined yet.
func (n *Node) LacksLog() bool { return n.identity.joins && n.identity.genesis == nil }

// tickIdentity probes the other nodes while answers are missing, and makes the genesis when it is
// this node's turn.
func (n *Node) tickIdentity() {
	if n.now < n.identity.probeAt {
		return
	}
	n.identity.probeAt = n.now.Add(n.cfg.LeasePeriod / 20)
	switch {
	case n.identity.genesis == nil:
		n.tryGenesis()
		n.probeAll()
	case n.identity.member == 0:
		n.identity.probeAt = Never
		if n.learner.fetchDeadline == Never {
			n.learner.fetchDeadline = n.now // a learner starts to ask for entries
		}
	case !n.identity.allAdopted():
		n.noteAdopted(n.identity.adopted | n.founders(n.identity.bootstrapWithout)) // an operator's order goes on the record
		n.probeAll()
	default:
		n.identity.probeAt = Never
		n.askWhatWasAcknowledged()
	}
}

func (n *Node) probeAll() {
	for seat := range Seat(len(n.cfg.Seats)) {
		if seat != n.cfg.Self && (!n.cfg.Seats[seat].Learner || n.identity.voters.Has(seat)) {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
}

// answerIdentity sends this node's Identity to the sender's present incarnation, once what it says
// is durable.
func (n *Node) answerIdentity(env *Envelope) {
	identity := &Identity{Blank: n.blank(), Voters: n.voterHash(), Genesis: n.identity.genesis, Adopted: n.identity.adopted}
	probe, asks := env.Msg.(*Probe)
	if asks {
		identity.ProcessID = probe.ProcessID
	}
	if (asks || env.Epoch < n.members.Epoch) && n.fromVoter(env) { // a node of an earlier epoch may not know which voters to ask
		identity.Acked, identity.AckedBy = n.learner.peers[env.From].acked, n.voter(env.From).ID
	}
	reply := n.envelope(env.From, identity)
	reply.ToInc = env.FromInc
	n.effects.SendAfterSync = append(n.effects.SendAfterSync, reply)
}

// voterHash tells whether two nodes read the same list of voters.
func (n *Node) voterHash() uint64 {
	h := fnv.New64a()
	h.Write([]byte(n.cfg.ClusterID))
	for _, s := range n.cfg.Seats {
		if !s.Learner {
			h.Write([]byte{0})
			h.Write([]byte(s.Name))
		}
		if !s.Learner && n.cfg.Rule != RuleMajority { // then they must agree on the datacentres too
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
			n.countRefusal(RefusedHistory)
			return
		}
		if n.fromVoter(env) || n.voter(env.From) == nil {
			n.learner.peers[env.From].file = heardFile{m.Voters, n.now}
		}
		n.noteAdopted(m.Adopted)
		reminder := *m
		if !n.fromVoter(env) && env.Epoch <= n.members.Epoch || !n.ballotPlausible(env.From, m) { // only voters were ever told what is on this disk
			reminder.Acked = Acknowledged{}
		}
		n.checkForRollback(env.From, &reminder)
	case m.Blank && n.identity.genesis == nil && int(env.From) < len(n.identity.blankIncarnations):
		n.noteBlank(env.From, env.FromInc, m.Voters)
	}
}

// noteBlank counts an answer to this incarnation's own Probe (see addressedToThisDisk). A late
// answer to an earlier incarnation would make a second history possible (IDMUT_staleblank).
func (n *Node) noteBlank(from Seat, inc Incarnation, voters uint64) {
	if voters != n.voterHash() {
		n.countRefusal("another list of voters in a peer's configuration")
		return
	}
	n.identity.blanks = n.identity.blanks.With(from)
	n.identity.blankIncarnations[from] = inc
	n.tryGenesis()
}

// tryGenesis makes the genesis. Only the first voter in name order does, and only after every other
// one, except those of bootstrapWithout, has said that it is blank.
func (n *Node) tryGenesis() {
	want := n.cfg.voters() &^ n.identity.bootstrapWithout
	if !n.blank() || !want.Has(n.cfg.Self) || want&(1<<n.cfg.Self-1) != 0 {
		return
	}
	if 2*want.Len() <= n.cfg.voters().Len() {
		return // what is left is no majority
	}
	have := n.identity.blanks.With(n.cfg.Self)
	if !have.Covers(want) {
		return
	}
	g := &Genesis{ClusterID: n.cfg.ClusterID, Cluster: n.cfg.NewCluster, Alpha: n.cfg.Alpha, Rule: n.cfg.Rule, Version: n.foundedWith(want)}
	if g.Version >= membersVersion {
		g.Delta = n.cfg.Delta
	}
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

// adopt takes a genesis over. Only a blank directory that it names by its
// incarnation becomes a voter; any other stores it and stays a learner.
func (n *Node) adopt(g *Genesis, adopted SeatSet) {
	if err := n.checkGenesis(g); err != nil {
		n.countRefusal("genesis does not fit the configuration")
		return
	}
	if v := n.founder(g); v != nil {
		adopted = adopted.With(v.Seat)
	}
	n.trace(Event{Action: ActAdopt})
	n.keepGenesis(g, adopted)
}

func (n *Node) keepGenesis(g *Genesis, adopted SeatSet) {
	n.identity.pending = g
	n.identity.pendingAdopted = adopted
	n.identity.pendingPosition = n.log.lastPosition + 1
	n.append(Record{Kind: RecordGenesis, Bytes: EncodeGenesis(nil, g)})
	n.append(adoptedRecord(adopted))
}

func adoptedRecord(s SeatSet) Record {
	return Record{Kind: RecordAdopted, Bytes: appendUint64(nil, uint64(s))}
}

// noteAdopted logs which founders have adopted the genesis. That counts, and is passed on, once it
// is durable.
func (n *Node) noteAdopted(adopted SeatSet) {
	known := n.identity.adopted | n.identity.pendingAdopted
	if n.identity.genesis == nil || known.Covers(adopted&n.identity.genesis.VoterSeats()) {
		return
	}
	n.identity.pendingAdopted = known | adopted&n.identity.genesis.VoterSeats()
	n.identity.pendingPosition = n.log.lastPosition + 1
	n.append(adoptedRecord(n.identity.pendingAdopted))
}

// noteAllAdopted notes that all founders have adopted the genesis, which any proposed entry
// proves.
func (n *Node) noteAllAdopted() {
	if !n.identity.allAdopted() {
		n.noteAdopted(n.identity.genesis.VoterSeats())
	}
}

// onIdentityDurable acts on what has reached the disk.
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
		n.proposer.role = n.restingRole()
		n.identity.probeAt = n.now
	}
	if !before && n.identity.allAdopted() {
		n.campaignAfter(n.now, n.jitter())
	}
}

// onBootstrapWithout goes on without the named voters, on an operator's order.
func (n *Node) onBootstrapWithout(names []string) {
	for _, name := range names {
		if seat, err := n.cfg.seatOf(name); err == nil {
			n.identity.bootstrapWithout = n.identity.bootstrapWithout.With(seat)
		}
	}
	n.identity.probeAt = n.now
}

// Missing names the nodes that first boot still waits for.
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
