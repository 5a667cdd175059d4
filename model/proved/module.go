// Code generated from TLogProof.tla by "go run ./cmd/tools/prove --generate". DO NOT EDIT.

package proved

// These are the sorts of the module.
type (
	Ballot  = int64
	Inst    = int64
	Value   = int64
	Member  = int64
	Time    = int64
	Process = int64
	Request = int64
	Node    = int64
)

// Focus restricts the leading universally quantified variables of a property to the given values.
// A nil slice does not restrict its sort, and inner quantifiers are never restricted.
type Focus struct {
	Ballot  []Ballot
	Inst    []Inst
	Process []Process
	Request []Request
	Node    []Node
}

// Constants supplies the constants of the module. Each method must accept any arguments, including
// 0 and values that no step has used. This package does not modify the returned slices.
type Constants interface {
	// The member ID that is part of the ballot.
	Owner(Ballot) Member
	// The lease period of the ballot's master.
	Period(Ballot) Time
	// The number of instances beyond its commit index in which a master may propose.
	Delta() Inst
	// If the value changes the voters when it is chosen at the instance, the first instance that the
	// new voters decide. Otherwise 0.
	Boundary(Inst, Value) Inst
	// The member ID under which a value names the disk as a voter, or 0. Value 0 names the initial
	// voters.
	MemberOf(Value, Node) Member
	// The highest member ID that has been assigned, according to the value.
	LastMember(Value) Member
	// The quorums of the voters that a value names.
	Quorums(Value) []NodeSet
}

// State holds the variables of the module. It must be copied with Clone or CopyTo, and it is not
// safe for concurrent modification.
type State struct {
	// Constants may be replaced, for example in a clone.
	Constants Constants
	// Ignored is a guard that Check skips, or nil.
	Ignored *Rule

	// The highest ballot that the node has promised. A candidate or master uses this ballot.
	Promised Map[Ballot] // [Node -> Ballot]
	// The ballot of each log entry. For a lost entry, an upper bound on its ballot.
	Accepted Map[Map[Ballot]] // [Node -> [Inst -> Ballot]]
	// The value of each log entry, or 0 if it is lost. Up to the commit index, the values that make up
	// the node's state machine.
	Value Map[Map[Value]] // [Node -> [Inst -> Value]]
	// The commit index.
	Commit Map[Inst] // [Node -> Inst]
	// The node's epoch. An epoch consists of the instances that one set of voters decides, and is
	// identified by the first of them. The initial epoch is 0.
	Epoch Map[Inst] // [Node -> Inst]
	// Whether the node is collecting promises.
	Candidate Map[bool] // [Node -> BOOLEAN]
	// Whether the node has been elected and has not left its ballot.
	Master Map[bool] // [Node -> BOOLEAN]
	// The instance that the master of the ballot must commit before it serves reads.
	Barrier Map[Inst] // [Ballot -> Inst]
	// The lowest promise that a restart can recover.
	DiskPromise Map[Ballot] // [Node -> Ballot]
	// The earliest epoch that a restart can recover.
	DiskEpoch Map[Inst] // [Node -> Inst]
	// The shortest lease period that a restart can recover.
	DiskPeriod Map[Time] // [Node -> Time]
	// The lowest ballot that a restart can recover for each log entry.
	DiskBallot Map[Map[Ballot]] // [Node -> [Inst -> Ballot]]
	// The last instance of the node's durable checkpoint.
	Snapshot Map[Inst] // [Node -> Inst]
	// Whether the node has made a promise for the ballot. It is sent once it is on disk.
	PromiseMade Map[Map[bool]] // [Node -> [Ballot -> BOOLEAN]]
	// The commit index in the promise.
	ReportedCommit Map[Map[Inst]] // [Node -> [Ballot -> Inst]]
	// The ballots of the entries in the promise.
	ReportedBallot Map[Map[Map[Ballot]]] // [Node -> [Ballot -> [Inst -> Ballot]]]
	// The values of the entries in the promise.
	ReportedValue Map[Map[Map[Value]]] // [Node -> [Ballot -> [Inst -> Value]]]
	// The epoch in which the ballot was started.
	BallotEpoch Map[Inst] // [Ballot -> Inst]
	// Whether the ballot has had a master.
	Elected Map[bool] // [Ballot -> BOOLEAN]
	// Whether the node's promise was counted in the election.
	Electors Map[Map[bool]] // [Ballot -> [Node -> BOOLEAN]]
	// The value that the master has proposed for the instance.
	Proposal Map[Map[Value]] // [Ballot -> [Inst -> Value]]
	// Whether the node has written the proposal since its last restart.
	UnsyncedVote Map[Map[Map[bool]]] // [Node -> [Ballot -> [Inst -> BOOLEAN]]]
	// Whether the node has synced the proposal, and so may have sent its vote.
	Vote Map[Map[Map[bool]]] // [Node -> [Ballot -> [Inst -> BOOLEAN]]]
	// The highest commit index that the master has reached.
	Announced Map[Inst] // [Ballot -> Inst]
	// The value of the committed entry with that ballot and instance that a node has sent to a peer,
	// or that a repair has identified as chosen.
	SentEntry Map[Map[Value]] // [Ballot -> [Inst -> Value]]
	// The value that a node has sent for the instance, as part of a snapshot.
	SentValue Map[Value] // [Inst -> Value]
	// The instance up to which all values have been sent.
	SentCommit Inst
	// The highest commit index that the node's log has recorded.
	DiskCommit Map[Inst] // [Node -> Inst]
	// Whether a node has reported the loss of a chosen entry, with that bound on its ballot.
	Loss Map[Map[bool]] // [Inst -> [Ballot -> BOOLEAN]]
	// Whether a node has forgotten a vote for that proposal. Only the invariants use this variable.
	Forgotten Map[Map[bool]] // [Ballot -> [Inst -> BOOLEAN]]
	// The node's monotonic clock.
	Clock Map[Time] // [Node -> Time]
	// Whether the clocks have ever violated the bound on their drift.
	Drifted bool
	// The ballot to which the node has last granted a lease.
	Grant Map[Ballot] // [Node -> Ballot]
	// The end of that grant, on the node's clock.
	GrantEnd Map[Time] // [Node -> Time]
	// The end of the master's lease, on its clock.
	LeaseEnd Map[Time] // [Node -> Time]
	// The master's latest lease request. A request is identified by the time on the master's clock at
	// which the requested lease ends.
	Requested Map[Time] // [Ballot -> Time]
	// The latest request that the node has granted since its last restart.
	UnsentGrant Map[Map[Time]] // [Node -> [Ballot -> Time]]
	// The latest request for which the node has sent its grant.
	SentGrant Map[Map[Time]] // [Node -> [Ballot -> Time]]
	// Whether the master has announced that it has left the ballot.
	Released Map[bool] // [Ballot -> BOOLEAN]
	// The highest instance that any master has committed. Every acknowledged update is at or below it.
	Decided Inst
	// The value of the first commit of each instance.
	Chosen Map[Value] // [Inst -> Value]
	// The lowest ballot in which a master has committed the instance.
	Lowest Map[Ballot] // [Inst -> Ballot]
	// The ballot of the first commit of the instance. Only the invariants use this variable.
	Decider Map[Ballot] // [Inst -> Ballot]
	// The latest epoch that the chosen values define.
	LastEpoch Inst
	// The first instance of the next epoch, or 0 if there is none.
	EpochEnd Map[Inst] // [Inst -> Inst]
	// The value that names the voters of the epoch.
	Voters Map[Value] // [Inst -> Value]
	// The highest ballot that was elected in the epoch before the epoch was over. Only the invariants
	// use this variable.
	Fence Map[Ballot] // [Inst -> Ballot]
	// The number of the latest read index request of a server process.
	Asked Map[Request] // [Process -> Request]
	// The request of the first process for which a request of the second process waits, or 0.
	Awaited Map[Map[Map[Request]]] // [Process -> [Process -> [Request -> Request]]]
	// The latest request of the process for which the node has confirmed the ballot.
	Confirmed Map[Map[Map[Request]]] // [Node -> [Ballot -> [Process -> Request]]]
	// Whether a master has responded to the request with that commit index.
	ReadIndex Map[Map[Map[bool]]] // [Process -> [Request -> [Inst -> BOOLEAN]]]
	// The value of decided when the last read arrived that waits for the request.
	ReadFloor Map[Map[Inst]] // [Process -> [Request -> Inst]]
	// Whether any read has relied on a lease instead of a confirmation.
	LeaseUsed bool
	// Whether a read has missed an instance that was committed before it arrived.
	StaleRead bool

	nodes            NodeSet
	mentionedBallot  Map[bool]
	mentionedInst    Map[bool]
	mentionedProcess Map[bool]
	mentionedRequest Map[bool]
}

func (s *State) share() {
	s.Promised.share()
	s.Accepted.share()
	s.Value.share()
	s.Commit.share()
	s.Epoch.share()
	s.Candidate.share()
	s.Master.share()
	s.Barrier.share()
	s.DiskPromise.share()
	s.DiskEpoch.share()
	s.DiskPeriod.share()
	s.DiskBallot.share()
	s.Snapshot.share()
	s.PromiseMade.share()
	s.ReportedCommit.share()
	s.ReportedBallot.share()
	s.ReportedValue.share()
	s.BallotEpoch.share()
	s.Elected.share()
	s.Electors.share()
	s.Proposal.share()
	s.UnsyncedVote.share()
	s.Vote.share()
	s.Announced.share()
	s.SentEntry.share()
	s.SentValue.share()
	s.DiskCommit.share()
	s.Loss.share()
	s.Forgotten.share()
	s.Clock.share()
	s.Grant.share()
	s.GrantEnd.share()
	s.LeaseEnd.share()
	s.Requested.share()
	s.UnsentGrant.share()
	s.SentGrant.share()
	s.Released.share()
	s.Chosen.share()
	s.Lowest.share()
	s.Decider.share()
	s.EpochEnd.share()
	s.Voters.share()
	s.Fence.share()
	s.Asked.share()
	s.Awaited.share()
	s.Confirmed.share()
	s.ReadIndex.share()
	s.ReadFloor.share()
	s.mentionedBallot.share()
	s.mentionedInst.share()
	s.mentionedProcess.share()
	s.mentionedRequest.share()
}

// MentionBallot adds a value to those that quantifiers over Ballot visit.
func (s *State) MentionBallot(value Ballot) { s.mentionedBallot.Set(value, true) }

// MentionInst adds a value to those that quantifiers over Inst visit.
func (s *State) MentionInst(value Inst) { s.mentionedInst.Set(value, true) }

// MentionProcess adds a value to those that quantifiers over Process visit.
func (s *State) MentionProcess(value Process) { s.mentionedProcess.Set(value, true) }

// MentionRequest adds a value to those that quantifiers over Request visit.
func (s *State) MentionRequest(value Request) { s.mentionedRequest.Set(value, true) }

// ActionNames lists the names of the actions in the module. It must not be modified.
var ActionNames = [...]string{
	"StartElection",
	"Promise",
	"BecomeMaster",
	"Follow",
	"StepDown",
	"Propose",
	"Accept",
	"Commit",
	"LearnCommit",
	"Send",
	"Take",
	"Collapse",
	"Install",
	"Switch",
	"SyncEntry",
	"SyncHardState",
	"Restart",
	"Wipe",
	"RecordCommit",
	"Salvage",
	"SendLoss",
	"HearLoss",
	"Mend",
	"Heal",
	"Tick",
	"Jump",
	"LeaseRequest",
	"LeaseGrant",
	"SendGrant",
	"LeaseHold",
	"HandOver",
	"Release",
	"Drop",
	"Read",
	"BeginRead",
	"AskReadIndex",
	"AnswerReadIndex",
	"AwaitVoters",
	"Confirm",
	"AnswerConfirmed",
	"FinishRead",
}

// Rules lists the guards of all actions. It must not be modified.
var Rules = []*Rule{
	0:   {Action: "StartElection", Names: []string{"ballots-not-unique", "blank-campaigns"}, Text: "The ballot has the member ID under which the node's epoch names this disk."},
	1:   {Action: "StartElection", Names: []string{"ballot-reused"}, Text: "The ballot is higher than the node's promise."},
	2:   {Action: "StartElection", Names: []string{"grants-ignored-own"}, Text: "The node has no unexpired grant to another node."},
	3:   {Action: "Promise", Names: []string{"prepare-before-sync", "promise-not-persisted"}, Text: "The ballot's owner has synced its own promise."},
	4:   {Action: "Promise", Names: []string{"blank-promises"}, Text: "The ballot's epoch names this disk as a voter."},
	5:   {Action: "Promise", Names: []string{"promise-lowered"}, Text: "The ballot is at least as high as the node's promise."},
	6:   {Action: "Promise", Names: []string{"grants-ignored"}, Text: "The node has no unexpired grant to another node, and is not in quarantine after a restart."},
	7:   {Action: "Promise", Names: []string{"promise-replaced"}, Text: "The master keeps the promises that elected it, so a later repetition has no effect."},
	8:   {Action: "BecomeMaster", Names: []string{"elected-twice"}, Text: "The node is a candidate."},
	9:   {Action: "BecomeMaster", Names: []string{"election-one-short"}, Text: "The nodes are a quorum of the candidate's epoch."},
	10:  {Action: "BecomeMaster", Names: []string{"stale-promise"}, Text: "Each of them has made a promise for the candidate's ballot."},
	11:  {Action: "BecomeMaster", Names: []string{"promise-before-sync", "promise-not-persisted"}, Text: "Each of these promises is on disk."},
	12:  {Action: "BecomeMaster", Names: []string{"stale-leads"}, Text: "No promise reports a higher commit index than the candidate's."},
	13:  {Action: "BecomeMaster", Names: []string{"barrier-too-low"}, Text: "The promises show that no earlier ballot can choose an instance after the barrier."},
	14:  {Action: "Follow", Names: []string{"follows-candidate"}, Text: "The ballot has had a master."},
	15:  {Action: "Follow", Names: []string{"follows-old-epoch"}, Text: "The ballot does not belong to an earlier epoch than the node."},
	16:  {Action: "Follow", Names: []string{"promise-lowered"}, Text: "The ballot is higher than the node's promise."},
	17:  {Action: "Propose", Names: []string{"follower-proposes"}, Text: "The node is master."},
	18:  {Action: "Propose", Names: []string{"proposes-committed"}, Text: "The instance is above the master's commit index."},
	19:  {Action: "Propose", Names: []string{"proposes-twice"}, Text: "The master has not proposed for the instance before."},
	20:  {Action: "Propose", Names: []string{"no-window"}, Text: "The instance is at most Delta above the commit index, so the master knows its voters."},
	21:  {Action: "Propose", Names: []string{"boundary-ignored"}, Text: "The instance belongs to the master's epoch."},
	22:  {Action: "Propose", Names: []string{"value-not-reported"}, Text: "The value is not empty. Unless it is new, a promise has reported it intact."},
	23:  {Action: "Propose", Names: []string{"gap-filled-blindly"}, Text: "If no promise has reported the value, they show that no earlier ballot can choose one."},
	24:  {Action: "Propose", Names: []string{"not-highest-ballot", "any-report"}, Text: "The promises show that no ballot above that of the reported value can choose one."},
	25:  {Action: "Accept", Names: []string{"parked-survives"}, Text: "The master of the ballot has proposed this value for the instance."},
	26:  {Action: "Accept", Names: []string{"accept-ignores-promise"}, Text: "The ballot is the one that the node has promised."},
	27:  {Action: "Accept", Names: []string{"blank-accepts"}, Text: "The ballot's epoch names this disk as a voter."},
	28:  {Action: "Accept", Names: []string{"accept-before-switch"}, Text: "The node has entered the epoch of the ballot."},
	29:  {Action: "Accept", Names: []string{"accepts-committed"}, Text: "The instance is above the node's commit index."},
	30:  {Action: "Accept", Names: []string{"entry-lowered"}, Text: "The node has no entry of a higher ballot for the instance."},
	31:  {Action: "Commit", Names: []string{"follower-commits"}, Text: "The node is master."},
	32:  {Action: "Commit", Names: []string{"commit-skips"}, Text: "The instance directly follows the commit index."},
	33:  {Action: "Commit", Names: []string{"quorum-one-short", "old-voters-choose", "learner-counted"}, Text: "The nodes are a quorum of the master's epoch."},
	34:  {Action: "Commit", Names: []string{"vote-before-sync", "old-ballot-counted"}, Text: "Each of them has synced the master's proposal."},
	35:  {Action: "Commit", Names: []string{"change-at-once", "rules-too-soon"}, Text: "A change of voters takes effect at least Delta instances later, and after all earlier changes."},
	36:  {Action: "Commit", Names: []string{"same-id-again"}, Text: "A change of voters admits a disk only under a member ID that has not been assigned yet."},
	37:  {Action: "Commit", Names: []string{"last-id-lowered"}, Text: "It does not lower the highest assigned member ID."},
	38:  {Action: "LearnCommit", Names: []string{"master-catches-up"}, Text: "The node is not master."},
	39:  {Action: "LearnCommit", Names: []string{"accept-proves-previous"}, Text: "The master of the ballot has committed the instance."},
	40:  {Action: "LearnCommit", Names: []string{"commit-older-ballot"}, Text: "Up to that instance, the node has intact entries of the same ballot."},
	41:  {Action: "Send", Names: []string{"sends-uncommitted"}, Text: "The node has committed the instance."},
	42:  {Action: "Take", Names: []string{"master-catches-up"}, Text: "The node is not master."},
	43:  {Action: "Take", Names: []string{"take-skips"}, Text: "The instance directly follows the commit index."},
	44:  {Action: "Take", Names: []string{"takes-unchosen"}, Text: "A node has sent the entry as committed."},
	45:  {Action: "Collapse", Names: []string{"collapse-too-far"}, Text: "The node has committed the instance."},
	46:  {Action: "Install", Names: []string{"master-catches-up"}, Text: "The node is not master."},
	47:  {Action: "Install", Names: []string{"snapshot-mislabelled"}, Text: "All instances up to that of the snapshot have been sent as committed."},
	48:  {Action: "Switch", Names: []string{"ballot-goes-on"}, Text: "A node leaves its ballot before it enters another epoch."},
	49:  {Action: "Switch", Names: []string{"switch-too-early"}, Text: "The node has committed all instances before the epoch."},
	50:  {Action: "Switch", Names: []string{"switch-back"}, Text: "The epoch is not earlier than the node's."},
	51:  {Action: "SyncEntry", Names: []string{"vote-unwritten"}, Text: "The node has written the entry since its last restart."},
	52:  {Action: "SyncEntry", Names: []string{"vote-before-epoch"}, Text: "The epoch of the ballot is on disk."},
	53:  {Action: "SyncHardState", Names: []string{"syncs-unwritten"}, Text: "The node has reached that promise and that epoch."},
	54:  {Action: "Restart", Names: []string{"install-forgets-promise", "damage-lowers-promise"}, Text: "The recovered promise is at least the synced one, and the node has made it."},
	55:  {Action: "Restart", Names: []string{"roll-not-written"}, Text: "The recovered epoch is at least the synced one, and the node has been in it."},
	56:  {Action: "Restart", Names: []string{"period-lowered-early"}, Text: "The recovered lease period is not shorter than the node's grants require."},
	57:  {Action: "Restart", Names: []string{"restart-commits"}, Text: "The node has committed the recovered commit index."},
	58:  {Action: "Restart", Names: []string{"checkpoint-forgotten"}, Text: "The recovered commit index is at least that of the node's checkpoint."},
	59:  {Action: "Restart", Names: []string{"held-cut-behind", "rewrite-drops-votes", "lost-batch-forgotten"}, Text: "Each synced entry is recovered, or is known to be lost."},
	60:  {Action: "Restart", Names: []string{"corruption-unnoticed"}, Text: "Each intact entry was proposed in its ballot."},
	61:  {Action: "Restart", Names: []string{"quarantine-skipped"}, Text: "The quarantine outlasts the recovered lease period."},
	62:  {Action: "Wipe", Names: []string{"identity-reused"}, Text: "No set of voters has named a disk with this identity."},
	63:  {Action: "RecordCommit", Names: []string{"records-uncommitted"}, Text: "The node has committed the instance."},
	64:  {Action: "Salvage", Names: []string{"salvages-unchosen"}, Text: "The instance is above the commit index, and the log has recorded it as committed."},
	65:  {Action: "Salvage", Names: []string{"salvages-superseded"}, Text: "The log has not synced an entry of a higher ballot for the instance."},
	66:  {Action: "Salvage", Names: []string{"salvages-corrupt", "salvages-with-bound"}, Text: "The entry is intact, so it was proposed in its ballot."},
	67:  {Action: "SendLoss", Names: []string{"loss-unchosen"}, Text: "The instance is above the commit index, and the log has recorded it as committed."},
	68:  {Action: "SendLoss", Names: []string{"loss-bound-too-low"}, Text: "The bound is at least the ballot of the entry that the log had synced."},
	69:  {Action: "HearLoss", Names: []string{"loss-unreported"}, Text: "A peer has reported the loss."},
	70:  {Action: "HearLoss", Names: []string{"loss-own-entry-lost"}, Text: "The node has an intact entry for the instance above its commit index."},
	71:  {Action: "HearLoss", Names: []string{"loss-any-entry"}, Text: "The entry has at least the reported ballot, or the node is in every quorum of the instance."},
	72:  {Action: "Mend", Names: []string{"mends-uncommitted"}, Text: "The node has committed the instance."},
	73:  {Action: "Mend", Names: []string{"mend-lowers-ballot"}, Text: "The ballot is at least that of the committed entry."},
	74:  {Action: "Mend", Names: []string{"mends-with-bound"}, Text: "The ballot is that of an actual entry for the instance, and not only an upper bound."},
	75:  {Action: "Heal", Names: []string{"heals-unelected"}, Text: "The ballot has had a master."},
	76:  {Action: "Heal", Names: []string{"heals-before-barrier"}, Text: "The instances are above the ballot's barrier."},
	77:  {Action: "Heal", Names: []string{"heals-before-epoch"}, Text: "None of them precedes the ballot's epoch."},
	78:  {Action: "Heal", Names: []string{"heals-recorded"}, Text: "The log has not recorded any of them as committed."},
	79:  {Action: "Heal", Names: []string{"heals-with-old-barrier"}, Text: "The ballot is higher than the bounds of the lost entries."},
	80:  {Action: "Heal", Names: []string{"heals-with-old-epoch"}, Text: "The ballot does not belong to an earlier epoch than the node."},
	81:  {Action: "Tick", Names: []string{"clock-runs-backwards"}, Text: "No clock runs backwards."},
	82:  {Action: "Tick", Names: []string{"clock-stops"}, Text: "No clock advances more than 4 % further than any other."},
	83:  {Action: "LeaseRequest", Names: []string{"candidate-requests"}, Text: "The node is master."},
	84:  {Action: "LeaseRequest", Names: []string{"lease-too-long"}, Text: "The lease ends at most one period after the request is sent."},
	85:  {Action: "LeaseGrant", Names: []string{"grant-unrequested"}, Text: "The master of the ballot has sent the request."},
	86:  {Action: "LeaseGrant", Names: []string{"grant-ignores-promise"}, Text: "The ballot is the one that the node has promised."},
	87:  {Action: "LeaseGrant", Names: []string{"blank-grants"}, Text: "The ballot's epoch names this disk as a voter."},
	88:  {Action: "LeaseGrant", Names: []string{"grant-before-switch"}, Text: "The node has entered the epoch of the ballot."},
	89:  {Action: "LeaseGrant", Names: []string{"lease-ignores-drift", "grant-own-period"}, Text: "The grant outlasts the master's period in spite of clock drift."},
	90:  {Action: "SendGrant", Names: []string{"grant-not-made"}, Text: "The node has granted the request since its last restart."},
	91:  {Action: "SendGrant", Names: []string{"grant-not-durable"}, Text: "The promise of the ballot is on disk."},
	92:  {Action: "SendGrant", Names: []string{"epoch-not-durable"}, Text: "The epoch of the ballot is on disk."},
	93:  {Action: "SendGrant", Names: []string{"period-not-durable"}, Text: "The lease period is on disk, unless a later grant has replaced this one."},
	94:  {Action: "LeaseHold", Names: []string{"lease-minority"}, Text: "The nodes are a quorum of the master's epoch."},
	95:  {Action: "LeaseHold", Names: []string{"lease-rounds-mixed", "lease-from-ack"}, Text: "Each of them has sent a grant for a lease that lasts this long."},
	96:  {Action: "HandOver", Names: []string{"releases-foreign-ballot"}, Text: "The node has been the master of the ballot."},
	97:  {Action: "HandOver", Names: []string{"handover-keeps-lease"}, Text: "The node is no longer master."},
	98:  {Action: "Release", Names: []string{"release-unannounced"}, Text: "The master has released the ballot."},
	99:  {Action: "Release", Names: []string{"release-drops-any-grant"}, Text: "The grant is for that ballot, or for an earlier one of the same owner."},
	100: {Action: "Drop", Names: []string{"master-drops-grant"}, Text: "The node is not master."},
	101: {Action: "Drop", Names: []string{"drops-foreign-grant"}, Text: "The grant is for one of its own ballots."},
	102: {Action: "Read", Names: []string{"follower-reads"}, Text: "The node is master."},
	103: {Action: "Read", Names: []string{"reads-before-barrier"}, Text: "It has committed its barrier."},
	104: {Action: "Read", Names: []string{"lease-goes-on", "boundary-crossed-late"}, Text: "The instance after its commit index belongs to its epoch."},
	105: {Action: "Read", Names: []string{"read-without-lease"}, Text: "Its lease has not expired."},
	106: {Action: "BeginRead", Names: []string{"read-joins-request"}, Text: "The process has not sent the request yet."},
	107: {Action: "AskReadIndex", Names: []string{"request-number-reused"}, Text: "The request has a higher number than all earlier ones of the process."},
	108: {Action: "AnswerReadIndex", Names: []string{"index-before-request"}, Text: "The process has sent the request."},
	109: {Action: "AnswerReadIndex", Names: []string{"follower-reads"}, Text: "The node is master."},
	110: {Action: "AnswerReadIndex", Names: []string{"reads-before-barrier"}, Text: "It has committed its barrier."},
	111: {Action: "AnswerReadIndex", Names: []string{"lease-goes-on", "boundary-crossed-late"}, Text: "The instance after its commit index belongs to its epoch."},
	112: {Action: "AnswerReadIndex", Names: []string{"read-without-lease"}, Text: "Its lease has not expired."},
	113: {Action: "AnswerReadIndex", Names: []string{"index-too-low"}, Text: "The index is at least the master's commit index."},
	114: {Action: "AwaitVoters", Names: []string{"awaits-unsent"}, Text: "The process p has sent its request."},
	115: {Action: "AwaitVoters", Names: []string{"request-joins-round"}, Text: "The process m has not sent its request yet."},
	116: {Action: "Confirm", Names: []string{"confirms-unsent"}, Text: "The process has sent the request."},
	117: {Action: "Confirm", Names: []string{"confirm-ignores-promise"}, Text: "The node has promised no higher ballot."},
	118: {Action: "AnswerConfirmed", Names: []string{"index-before-request"}, Text: "The process has sent the request."},
	119: {Action: "AnswerConfirmed", Names: []string{"follower-reads"}, Text: "The node is master."},
	120: {Action: "AnswerConfirmed", Names: []string{"reads-before-barrier"}, Text: "It has committed its barrier."},
	121: {Action: "AnswerConfirmed", Names: []string{"lease-goes-on", "boundary-crossed-late"}, Text: "The instance after its commit index belongs to its epoch."},
	122: {Action: "AnswerConfirmed", Names: []string{"confirmed-by-minority"}, Text: "The nodes are a quorum of the master's epoch."},
	123: {Action: "AnswerConfirmed", Names: []string{"stale-confirmation", "origin-confirms-any-ballot"}, Text: "Each of the others has confirmed the master's ballot after the request was sent."},
	124: {Action: "AnswerConfirmed", Names: []string{"index-too-low"}, Text: "The index is at least the master's commit index."},
	125: {Action: "FinishRead", Names: []string{"index-of-older-request"}, Text: "A master has responded with the index to the read's request, or to a later one."},
	126: {Action: "FinishRead", Names: []string{"read-before-index"}, Text: "The node has committed the index."},
}

// meanings holds the comment of each constant, variable and action.
var meanings = map[string]string{
	"Owner":           "The member ID that is part of the ballot.",
	"Period":          "The lease period of the ballot's master.",
	"Delta":           "The number of instances beyond its commit index in which a master may propose.",
	"Boundary":        "If the value changes the voters when it is chosen at the instance, the first instance that the new voters decide. Otherwise 0.",
	"MemberOf":        "The member ID under which a value names the disk as a voter, or 0. Value 0 names the initial voters.",
	"LastMember":      "The highest member ID that has been assigned, according to the value.",
	"Quorums":         "The quorums of the voters that a value names.",
	"promised":        "The highest ballot that the node has promised. A candidate or master uses this ballot.",
	"accepted":        "The ballot of each log entry. For a lost entry, an upper bound on its ballot.",
	"value":           "The value of each log entry, or 0 if it is lost. Up to the commit index, the values that make up the node's state machine.",
	"commit":          "The commit index.",
	"epoch":           "The node's epoch. An epoch consists of the instances that one set of voters decides, and is identified by the first of them. The initial epoch is 0.",
	"candidate":       "Whether the node is collecting promises.",
	"master":          "Whether the node has been elected and has not left its ballot.",
	"barrier":         "The instance that the master of the ballot must commit before it serves reads.",
	"diskPromise":     "The lowest promise that a restart can recover.",
	"diskEpoch":       "The earliest epoch that a restart can recover.",
	"diskPeriod":      "The shortest lease period that a restart can recover.",
	"diskBallot":      "The lowest ballot that a restart can recover for each log entry.",
	"snapshot":        "The last instance of the node's durable checkpoint.",
	"promiseMade":     "Whether the node has made a promise for the ballot. It is sent once it is on disk.",
	"reportedCommit":  "The commit index in the promise.",
	"reportedBallot":  "The ballots of the entries in the promise.",
	"reportedValue":   "The values of the entries in the promise.",
	"ballotEpoch":     "The epoch in which the ballot was started.",
	"elected":         "Whether the ballot has had a master.",
	"electors":        "Whether the node's promise was counted in the election.",
	"proposal":        "The value that the master has proposed for the instance.",
	"unsyncedVote":    "Whether the node has written the proposal since its last restart.",
	"vote":            "Whether the node has synced the proposal, and so may have sent its vote.",
	"announced":       "The highest commit index that the master has reached.",
	"sentEntry":       "The value of the committed entry with that ballot and instance that a node has sent to a peer, or that a repair has identified as chosen.",
	"sentValue":       "The value that a node has sent for the instance, as part of a snapshot.",
	"sentCommit":      "The instance up to which all values have been sent.",
	"diskCommit":      "The highest commit index that the node's log has recorded.",
	"loss":            "Whether a node has reported the loss of a chosen entry, with that bound on its ballot.",
	"forgotten":       "Whether a node has forgotten a vote for that proposal. Only the invariants use this variable.",
	"clock":           "The node's monotonic clock.",
	"drifted":         "Whether the clocks have ever violated the bound on their drift.",
	"grant":           "The ballot to which the node has last granted a lease.",
	"grantEnd":        "The end of that grant, on the node's clock.",
	"leaseEnd":        "The end of the master's lease, on its clock.",
	"requested":       "The master's latest lease request. A request is identified by the time on the master's clock at which the requested lease ends.",
	"unsentGrant":     "The latest request that the node has granted since its last restart.",
	"sentGrant":       "The latest request for which the node has sent its grant.",
	"released":        "Whether the master has announced that it has left the ballot.",
	"decided":         "The highest instance that any master has committed. Every acknowledged update is at or below it.",
	"chosen":          "The value of the first commit of each instance.",
	"lowest":          "The lowest ballot in which a master has committed the instance.",
	"decider":         "The ballot of the first commit of the instance. Only the invariants use this variable.",
	"lastEpoch":       "The latest epoch that the chosen values define.",
	"epochEnd":        "The first instance of the next epoch, or 0 if there is none.",
	"voters":          "The value that names the voters of the epoch.",
	"fence":           "The highest ballot that was elected in the epoch before the epoch was over. Only the invariants use this variable.",
	"asked":           "The number of the latest read index request of a server process.",
	"awaited":         "The request of the first process for which a request of the second process waits, or 0.",
	"confirmed":       "The latest request of the process for which the node has confirmed the ballot.",
	"readIndex":       "Whether a master has responded to the request with that commit index.",
	"readFloor":       "The value of decided when the last read arrived that waits for the request.",
	"leaseUsed":       "Whether any read has relied on a lease instead of a confirmation.",
	"staleRead":       "Whether a read has missed an instance that was committed before it arrived.",
	"StartElection":   "StartElection: the node promises its own ballot b and becomes a candidate.",
	"Promise":         "Promise: the node responds to a Prepare for ballot b, possibly not for the first time.",
	"BecomeMaster":    "BecomeMaster: the promises of the nodes in q elect the candidate. It must commit the instance last before it serves reads.",
	"Follow":          "Follow: the node raises its promise to ballot b without a Prepare, because it has received a message or an entry of that ballot. It does so in spite of any grant.",
	"StepDown":        "StepDown: a candidate or master leaves its ballot, which is always allowed.",
	"Propose":         "Propose: the master proposes v for instance i and writes it to its own log. A promise has reported v with the ballot top, or else top is 0 and v is new. Without lost entries, the rules select the value with the highest ballot.",
	"Accept":          "Accept: the node writes the proposal v of ballot b for instance i to its log.",
	"Commit":          "Commit: the master commits instance i with the votes of the nodes in q.",
	"LearnCommit":     "LearnCommit: the node advances its commit index to k on the word of the master of ballot b.",
	"Send":            "Send: the node sends the instance i of its state machine, which becomes part of a snapshot. If the entry is still in its log, it sends the entry as well.",
	"Take":            "Take: the node commits a peer's entry of ballot b for instance i. If its own entry is intact and has a higher ballot, it keeps that ballot.",
	"Collapse":        "Collapse: the node has a durable checkpoint of instance k, and deletes its log up to there.",
	"Install":         "Install: the node replaces its state machine with a peer's durable snapshot of instance k.",
	"Switch":          "Switch: the node enters the epoch e.",
	"SyncEntry":       "SyncEntry: the node's entry of ballot b for instance i becomes durable.",
	"SyncHardState":   "SyncHardState: from now on, a restart recovers at least the promise b, the epoch e and the lease period t. Only a later grant can lower that period.",
	"Restart":         "Restart: the node crashes and loses its memory. From its disk, it recovers the promise b, the epoch e, the lease period t, the commit index k, and the ballots and values of the entries after k. It may recover any of its unsynced writes, and any entry may be lost to corruption. Until the time end, it is in quarantine: it behaves as if it had granted a lease to b. These rules are also the assumption that a disk keeps what it has synced.",
	"Wipe":            "Wipe: a machine with an empty disk takes the identity n, and any state under that identity is gone. The disk can copy the chosen values, but it has no vote until Commit admits it under a new member ID. The code satisfies the rule by drawing each identity at random.",
	"RecordCommit":    "RecordCommit: the node's log durably records the commit index k.",
	"Salvage":         "Salvage: the node reads the entry of ballot b for instance i from its own corrupt log, and identifies it as chosen. The last two rules make the same assumption about the disk as those of Restart.",
	"SendLoss":        "SendLoss: the node reports that it has lost a chosen entry whose ballot was at most b.",
	"HearLoss":        "HearLoss: the node identifies its own entry for instance i as chosen, because a peer has reported the loss of that instance with the bound b.",
	"Mend":            "Mend: the node stores the committed value of instance i with the ballot b of the lost entry that the value replaces.",
	"Heal":            "Heal: the node has lost a batch of unknown contents, so Restart has marked its entries after instance k as lost, with its promise at that time as the bound. It now treats them as empty, because the election of the higher ballot b has ruled out that its lost votes choose a value there. The code learns of that election by committing its barrier (core/damage.go).",
	"Tick":            "Tick: time passes, and the clocks now have the given readings. Its guards are the bound on the drift of clocks. Only the theorems that exclude a Jump depend on them.",
	"Jump":            "Jump: the clocks take any readings, for example because a machine was paused with its clock.",
	"LeaseRequest":    "LeaseRequest: the master requests a lease that ends at the time t on its clock.",
	"LeaseGrant":      "LeaseGrant: the node grants the request t of ballot b until the time end on its own clock. The grant replaces any earlier grant, quarantine and stored lease period.",
	"SendGrant":       "SendGrant: the node sends its grants for ballot b, up to the request t.",
	"LeaseHold":       "LeaseHold: the master extends its lease to the time t with the grants of the nodes in q.",
	"HandOver":        "HandOver: the node announces that it has left ballot b, so that the grants can end early.",
	"Release":         "Release: the node ends its grant or its quarantine, because ballot b was released.",
	"Drop":            "Drop: a node that has left its ballot ends its grant to itself.",
	"Read":            "Read: the master serves a read without sending a message.",
	"BeginRead":       "BeginRead: a read arrives at the server process p, and waits for its request r.",
	"AskReadIndex":    "AskReadIndex: the process sends its request r. A master sends it to the voters.",
	"AnswerReadIndex": "AnswerReadIndex: a master with a lease responds to the request r of process p with the index i.",
	"AwaitVoters":     "AwaitVoters: the request r of process p arrives at the process m, and waits for its request s.",
	"Confirm":         "Confirm: the node confirms ballot b for the request r of process p. That is either the master's process, or the node's own at the moment when it sends the request.",
	"AnswerConfirmed": "AnswerConfirmed: a master with the process m responds to the request r of process p with the index i, because the nodes in q have confirmed it. No guard reads a clock.",
	"FinishRead":      "FinishRead: the node serves a read that waits for the request r of process p. It uses the index i from the response to the request s.",
}

// StartElection: the node promises its own ballot b and becomes a candidate.
type StartElection struct {
	N Node
	B Ballot
}

// Index implements [Action].
func (StartElection) Index() int { return 0 }

// Check implements [Action].
func (a StartElection) Check(s *State) *Rule {
	// The ballot has the member ID under which the node's epoch names this disk.
	if !((s.Constants.MemberOf(s.Voters.At(s.Epoch.At(a.N)), a.N) != 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(a.N)), a.N) == s.Constants.Owner(a.B))) && s.Ignored != Rules[0] {
		return Rules[0]
	}
	// The ballot is higher than the node's promise.
	if !(a.B > s.Promised.At(a.N)) && s.Ignored != Rules[1] {
		return Rules[1]
	}
	// The node has no unexpired grant to another node.
	if !((s.GrantEnd.At(a.N) <= s.Clock.At(a.N)) || (s.Constants.Owner(s.Grant.At(a.N)) == s.Constants.Owner(a.B))) && s.Ignored != Rules[2] {
		return Rules[2]
	}
	return nil
}

// Apply implements [Action].
func (a StartElection) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	x1 := s.Commit.At(a.N)
	x2 := tabulate(func(from1 int64) int64 {
		return s.Accepted.At(a.N).next(max(s.Commit.At(a.N)+1, from1))
	}, func(i1 Inst) Ballot {
		return choose[Ballot](i1 > s.Commit.At(a.N), s.Accepted.At(a.N).At(i1), 0)
	})
	x3 := tabulate(func(from2 int64) int64 {
		return s.Value.At(a.N).next(max(s.Commit.At(a.N)+1, from2))
	}, func(i2 Inst) Value {
		return choose[Value](i2 > s.Commit.At(a.N), s.Value.At(a.N).At(i2), 0)
	})
	x4 := s.Epoch.At(a.N)
	s.Promised.Set(a.N, a.B)
	s.PromiseMade.Edit(a.N).Set(a.B, true)
	s.ReportedCommit.Edit(a.N).Set(a.B, x1)
	*s.ReportedBallot.Edit(a.N).Edit(a.B) = x2
	*s.ReportedValue.Edit(a.N).Edit(a.B) = x3
	s.Candidate.Set(a.N, true)
	s.Master.Set(a.N, false)
	s.BallotEpoch.Set(a.B, x4)
}

// Explain implements [Action].
func (a StartElection) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[0] {
		if !(s.Constants.MemberOf(s.Voters.At(s.Epoch.At(a.N)), a.N) != 0) {
			x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.Epoch.At(a.N)), a.N), x.read("voters", "Value", s.Voters.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), x.read("n", "Node", a.N)), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.Epoch.At(a.N)), a.N), x.read("voters", "Value", s.Voters.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), x.read("n", "Node", a.N)), "be", x.read("Owner", "Member", s.Constants.Owner(a.B), x.read("b", "Ballot", a.B)))
		}
	}
	if rule == Rules[1] {
		x.require(x.read("b", "Ballot", a.B), "be above", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[2] {
		x.require(x.read("grantEnd", "Time", s.GrantEnd.At(a.N), x.read("n", "Node", a.N)), "be at most", x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)))
		x.require(x.read("Owner", "Member", s.Constants.Owner(s.Grant.At(a.N)), x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N))), "be", x.read("Owner", "Member", s.Constants.Owner(a.B), x.read("b", "Ballot", a.B)))
	}
}

// Promise: the node responds to a Prepare for ballot b, possibly not for the first time.
type Promise struct {
	N Node
	B Ballot
}

// Index implements [Action].
func (Promise) Index() int { return 1 }

// Check implements [Action].
func (a Promise) Check(s *State) *Rule {
	// The ballot's owner has synced its own promise.
	if !((a.B > 0) && !a.nodes(s).all(nil, func(o1 Node) bool {
		return !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o1) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o1) == s.Constants.Owner(a.B)) && (s.DiskPromise.At(o1) >= a.B))
	})) && s.Ignored != Rules[3] {
		return Rules[3]
	}
	// The ballot's epoch names this disk as a voter.
	if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) != 0) && s.Ignored != Rules[4] {
		return Rules[4]
	}
	// The ballot is at least as high as the node's promise.
	if !(a.B >= s.Promised.At(a.N)) && s.Ignored != Rules[5] {
		return Rules[5]
	}
	// The node has no unexpired grant to another node, and is not in quarantine after a restart.
	if !((s.GrantEnd.At(a.N) <= s.Clock.At(a.N)) || (s.Constants.Owner(s.Grant.At(a.N)) == s.Constants.Owner(a.B))) && s.Ignored != Rules[6] {
		return Rules[6]
	}
	// The master keeps the promises that elected it, so a later repetition has no effect.
	if s.Electors.At(a.B).At(a.N) && s.Ignored != Rules[7] {
		return Rules[7]
	}
	return nil
}

// Apply implements [Action].
func (a Promise) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	x1 := s.Commit.At(a.N)
	x2 := tabulate(func(from1 int64) int64 {
		return s.Accepted.At(a.N).next(max(s.Commit.At(a.N)+1, from1))
	}, func(i1 Inst) Ballot {
		return choose[Ballot](i1 > s.Commit.At(a.N), s.Accepted.At(a.N).At(i1), 0)
	})
	x3 := tabulate(func(from2 int64) int64 {
		return s.Value.At(a.N).next(max(s.Commit.At(a.N)+1, from2))
	}, func(i2 Inst) Value {
		return choose[Value](i2 > s.Commit.At(a.N), s.Value.At(a.N).At(i2), 0)
	})
	s.Promised.Set(a.N, a.B)
	s.PromiseMade.Edit(a.N).Set(a.B, true)
	s.ReportedCommit.Edit(a.N).Set(a.B, x1)
	*s.ReportedBallot.Edit(a.N).Edit(a.B) = x2
	*s.ReportedValue.Edit(a.N).Edit(a.B) = x3
	s.Candidate.Set(a.N, false)
	s.Master.Set(a.N, false)
}

// Explain implements [Action].
func (a Promise) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[3] {
		if !(a.B > 0) {
			x.require(x.read("b", "Ballot", a.B), "be above", operand{sort: "", value: int64(0)})
		} else {
			a.nodes(s).all(nil, func(o2 Node) bool {
				return func() bool {
					if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o2) == s.Constants.Owner(a.B))) {
						if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o2) != 0) {
							x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o2), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("o", "Node", o2)), "differ from", operand{sort: "", value: int64(0)})
						} else {
							x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), o2), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("o", "Node", o2)), "be", x.read("Owner", "Member", s.Constants.Owner(a.B), x.read("b", "Ballot", a.B)))
						}
					} else {
						x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(o2), x.read("o", "Node", o2)), "be at least", x.read("b", "Ballot", a.B))
					}
					return true
				}()
			})
		}
	}
	if rule == Rules[4] {
		x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("n", "Node", a.N)), "differ from", operand{sort: "", value: int64(0)})
	}
	if rule == Rules[5] {
		x.require(x.read("b", "Ballot", a.B), "be at least", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[6] {
		x.require(x.read("grantEnd", "Time", s.GrantEnd.At(a.N), x.read("n", "Node", a.N)), "be at most", x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)))
		x.require(x.read("Owner", "Member", s.Constants.Owner(s.Grant.At(a.N)), x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N))), "be", x.read("Owner", "Member", s.Constants.Owner(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[7] {
		x.require(x.read("electors", "", s.Electors.At(a.B).At(a.N), x.read("b", "Ballot", a.B), x.read("n", "Node", a.N)), "be", operand{value: false})
	}
}

func (a Promise) nodes(s *State) NodeSet {
	nodes := s.nodes
	nodes = nodes.With(a.N)
	return nodes
}

// BecomeMaster: the promises of the nodes in q elect the candidate. It must commit the instance
// last before it serves reads.
type BecomeMaster struct {
	N    Node
	Q    NodeSet
	Last Inst
}

// Index implements [Action].
func (BecomeMaster) Index() int { return 2 }

// Check implements [Action].
func (a BecomeMaster) Check(s *State) *Rule {
	// The node is a candidate.
	if !s.Candidate.At(a.N) && s.Ignored != Rules[8] {
		return Rules[8]
	}
	// The nodes are a quorum of the candidate's epoch.
	if !contains(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), a.Q) && s.Ignored != Rules[9] {
		return Rules[9]
	}
	// Each of them has made a promise for the candidate's ballot.
	if !a.Q.all(nil, func(a1 Node) bool {
		return s.PromiseMade.At(a1).At(s.Promised.At(a.N))
	}) && s.Ignored != Rules[10] {
		return Rules[10]
	}
	// Each of these promises is on disk.
	if !a.Q.all(nil, func(a2 Node) bool {
		return s.DiskPromise.At(a2) >= s.Promised.At(a.N)
	}) && s.Ignored != Rules[11] {
		return Rules[11]
	}
	// No promise reports a higher commit index than the candidate's.
	if !a.Q.all(nil, func(a3 Node) bool {
		return s.ReportedCommit.At(a3).At(s.Promised.At(a.N)) <= s.Commit.At(a.N)
	}) && s.Ignored != Rules[12] {
		return Rules[12]
	}
	// The promises show that no earlier ballot can choose an instance after the barrier.
	if !allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q1 NodeSet) bool {
		return !q1.all(nil, func(a4 Node) bool {
			return !(a.Q.Has(a4) && a.allInst(s, a.Last+1, noHigh, func(i1 Inst) bool {
				return !(i1 > a.Last) ||
					(s.ReportedBallot.At(a4).At(s.Promised.At(a.N)).At(i1) == 0)
			}))
		})
	}) && s.Ignored != Rules[13] {
		return Rules[13]
	}
	return nil
}

// Apply implements [Action].
func (a BecomeMaster) Apply(s *State) {
	s.MentionInst(a.Last)
	s.MentionNode(a.N)
	for element1 := range a.Q.All() {
		s.MentionNode(element1)
	}
	x1 := s.Promised.At(a.N)
	x2 := max(a.Last, s.Commit.At(a.N))
	x3 := tabulate(func(from1 int64) int64 {
		return a.Q.next(from1)
	}, func(a5 Node) bool {
		return a.Q.Has(a5)
	})
	x4 := s.Epoch.At(a.N)
	x5 := choose[Ballot]((s.EpochEnd.At(s.Epoch.At(a.N)) != 0) && ((s.Decided+1) >= s.EpochEnd.At(s.Epoch.At(a.N))), s.Fence.At(s.Epoch.At(a.N)), max(s.Fence.At(s.Epoch.At(a.N)), s.Promised.At(a.N)))
	x6 := s.Commit.At(a.N)
	s.Candidate.Set(a.N, false)
	s.Master.Set(a.N, true)
	s.Barrier.Set(x1, x2)
	s.Elected.Set(x1, true)
	*s.Electors.Edit(x1) = x3
	s.Fence.Set(x4, x5)
	s.Announced.Set(x1, x6)
	s.LeaseEnd.Set(a.N, 0)
}

// Explain implements [Action].
func (a BecomeMaster) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[8] {
		x.require(x.read("candidate", "", s.Candidate.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[9] {
		x.require(x.read("q", "", a.Q), "be in", x.read("Quorums", "", s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), x.read("voters", "Value", s.Voters.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))))
	}
	if rule == Rules[10] {
		_ = a.Q.all(nil, func(a6 Node) bool {
			return s.PromiseMade.At(a6).At(s.Promised.At(a.N)) ||
				func() bool {
					x.require(x.read("promiseMade", "", s.PromiseMade.At(a6).At(s.Promised.At(a.N)), x.read("a", "Node", a6), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))), "be", operand{value: true})
					return false
				}()
		})
	}
	if rule == Rules[11] {
		_ = a.Q.all(nil, func(a7 Node) bool {
			return (s.DiskPromise.At(a7) >= s.Promised.At(a.N)) ||
				func() bool {
					x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a7), x.read("a", "Node", a7)), "be at least", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
					return false
				}()
		})
	}
	if rule == Rules[12] {
		_ = a.Q.all(nil, func(a8 Node) bool {
			return (s.ReportedCommit.At(a8).At(s.Promised.At(a.N)) <= s.Commit.At(a.N)) ||
				func() bool {
					x.require(x.read("reportedCommit", "Inst", s.ReportedCommit.At(a8).At(s.Promised.At(a.N)), x.read("a", "Node", a8), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
					return false
				}()
		})
	}
	if rule == Rules[13] {
		_ = allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q2 NodeSet) bool {
			return !q2.all(nil, func(a9 Node) bool {
				return !(a.Q.Has(a9) && a.allInst(s, a.Last+1, noHigh, func(i2 Inst) bool {
					return !(i2 > a.Last) ||
						(s.ReportedBallot.At(a9).At(s.Promised.At(a.N)).At(i2) == 0)
				}))
			}) ||
				func() bool {
					q2.all(nil, func(a10 Node) bool {
						return func() bool {
							if !a.Q.Has(a10) {
								x.require(x.read("a", "Node", a10), "be in", x.read("q", "", a.Q))
							} else {
								_ = a.allInst(s, a.Last+1, noHigh, func(i3 Inst) bool {
									return !(i3 > a.Last) ||
										((s.ReportedBallot.At(a10).At(s.Promised.At(a.N)).At(i3) == 0) ||
											func() bool {
												x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a10).At(s.Promised.At(a.N)).At(i3), x.read("a", "Node", a10), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("i", "Inst", i3)), "be", operand{sort: "", value: int64(0)})
												x.premise(func() {
													x.require(x.read("i", "Inst", i3), "be at most", x.read("last", "Inst", a.Last))
												})
												return false
											}())
								})
							}
							return true
						}()
					})
					return false
				}()
		})
	}
}

func (a BecomeMaster) allInst(s *State, low, high int64, holds func(int64) bool) bool {
	if !holdsAround(a.Last, low, high, holds) {
		return false
	}
	return allMentioned(s.mentionedInst, nil, low, high, holds)
}

// Follow: the node raises its promise to ballot b without a Prepare, because it has received a
// message or an entry of that ballot. It does so in spite of any grant.
type Follow struct {
	N Node
	B Ballot
}

// Index implements [Action].
func (Follow) Index() int { return 3 }

// Check implements [Action].
func (a Follow) Check(s *State) *Rule {
	// The ballot has had a master.
	if !s.Elected.At(a.B) && s.Ignored != Rules[14] {
		return Rules[14]
	}
	// The ballot does not belong to an earlier epoch than the node.
	if !(s.BallotEpoch.At(a.B) >= s.Epoch.At(a.N)) && s.Ignored != Rules[15] {
		return Rules[15]
	}
	// The ballot is higher than the node's promise.
	if !(a.B > s.Promised.At(a.N)) && s.Ignored != Rules[16] {
		return Rules[16]
	}
	return nil
}

// Apply implements [Action].
func (a Follow) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	s.Promised.Set(a.N, a.B)
	s.Candidate.Set(a.N, false)
	s.Master.Set(a.N, false)
}

// Explain implements [Action].
func (a Follow) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[14] {
		x.require(x.read("elected", "", s.Elected.At(a.B), x.read("b", "Ballot", a.B)), "be", operand{value: true})
	}
	if rule == Rules[15] {
		x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)), "be at least", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[16] {
		x.require(x.read("b", "Ballot", a.B), "be above", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
}

// StepDown: a candidate or master leaves its ballot, which is always allowed.
type StepDown struct {
	N Node
}

// Index implements [Action].
func (StepDown) Index() int { return 4 }

// Check implements [Action].
func (a StepDown) Check(s *State) *Rule {
	return nil
}

// Apply implements [Action].
func (a StepDown) Apply(s *State) {
	s.MentionNode(a.N)
	s.Candidate.Set(a.N, false)
	s.Master.Set(a.N, false)
}

// Explain implements [Action].
func (a StepDown) Explain(s *State, rule *Rule, x *Explanation) {
}

// Propose: the master proposes v for instance i and writes it to its own log. A promise has
// reported v with the ballot top, or else top is 0 and v is new. Without lost entries, the rules
// select the value with the highest ballot.
type Propose struct {
	N   Node
	I   Inst
	V   Value
	Top Ballot
}

// Index implements [Action].
func (Propose) Index() int { return 5 }

// Check implements [Action].
func (a Propose) Check(s *State) *Rule {
	// The node is master.
	if !s.Master.At(a.N) && s.Ignored != Rules[17] {
		return Rules[17]
	}
	// The instance is above the master's commit index.
	if !(a.I > s.Commit.At(a.N)) && s.Ignored != Rules[18] {
		return Rules[18]
	}
	// The master has not proposed for the instance before.
	if !(s.Accepted.At(a.N).At(a.I) < s.Promised.At(a.N)) && s.Ignored != Rules[19] {
		return Rules[19]
	}
	// The instance is at most Delta above the commit index, so the master knows its voters.
	if !(a.I <= (s.Commit.At(a.N) + s.Constants.Delta())) && s.Ignored != Rules[20] {
		return Rules[20]
	}
	// The instance belongs to the master's epoch.
	if !((s.Epoch.At(a.N) <= a.I) && ((s.EpochEnd.At(s.Epoch.At(a.N)) == 0) || (a.I < s.EpochEnd.At(s.Epoch.At(a.N))))) && s.Ignored != Rules[21] {
		return Rules[21]
	}
	// The value is not empty. Unless it is new, a promise has reported it intact.
	if !((a.V != 0) && ((a.Top == 0) || !a.nodes(s).all(nil, func(a1 Node) bool {
		return !(s.Electors.At(s.Promised.At(a.N)).At(a1) && (s.ReportedBallot.At(a1).At(s.Promised.At(a.N)).At(a.I) == a.Top) && (s.ReportedValue.At(a1).At(s.Promised.At(a.N)).At(a.I) == a.V))
	}))) && s.Ignored != Rules[22] {
		return Rules[22]
	}
	// If no promise has reported the value, they show that no earlier ballot can choose one.
	if !(!(a.Top == 0) || allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q1 NodeSet) bool {
		return !q1.all(nil, func(a2 Node) bool {
			return !(s.Electors.At(s.Promised.At(a.N)).At(a2) && (s.ReportedBallot.At(a2).At(s.Promised.At(a.N)).At(a.I) <= 0))
		})
	})) && s.Ignored != Rules[23] {
		return Rules[23]
	}
	// The promises show that no ballot above that of the reported value can choose one.
	if !(!(a.Top != 0) || allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q2 NodeSet) bool {
		return !q2.all(nil, func(a3 Node) bool {
			return !(s.Electors.At(s.Promised.At(a.N)).At(a3) && (s.ReportedBallot.At(a3).At(s.Promised.At(a.N)).At(a.I) <= a.Top))
		})
	})) && s.Ignored != Rules[24] {
		return Rules[24]
	}
	return nil
}

// Apply implements [Action].
func (a Propose) Apply(s *State) {
	s.MentionBallot(a.Top)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	x1 := s.Promised.At(a.N)
	s.Proposal.Edit(x1).Set(a.I, a.V)
	s.Accepted.Edit(a.N).Set(a.I, x1)
	s.Value.Edit(a.N).Set(a.I, a.V)
	s.UnsyncedVote.Edit(a.N).Edit(x1).Set(a.I, true)
}

// Explain implements [Action].
func (a Propose) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[17] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[18] {
		x.require(x.read("i", "Inst", a.I), "be above", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[19] {
		x.require(x.read("accepted", "Ballot", s.Accepted.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)), "be below", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[20] {
		x.require(x.read("i", "Inst", a.I), "be at most", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", x.read("Delta", "Inst", s.Constants.Delta()), s.Commit.At(a.N)+s.Constants.Delta()))
	}
	if rule == Rules[21] {
		if !(s.Epoch.At(a.N) <= a.I) {
			x.require(x.read("i", "Inst", a.I), "be at least", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), "be", operand{sort: "", value: int64(0)})
			x.require(x.read("i", "Inst", a.I), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))))
		}
	}
	if rule == Rules[22] {
		if !(a.V != 0) {
			x.require(x.read("v", "Value", a.V), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("top", "Ballot", a.Top), "be", operand{sort: "", value: int64(0)})
			a.nodes(s).all(nil, func(a4 Node) bool {
				return func() bool {
					if !(s.Electors.At(s.Promised.At(a.N)).At(a4) && (s.ReportedBallot.At(a4).At(s.Promised.At(a.N)).At(a.I) == a.Top)) {
						if !s.Electors.At(s.Promised.At(a.N)).At(a4) {
							x.require(x.read("electors", "", s.Electors.At(s.Promised.At(a.N)).At(a4), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("a", "Node", a4)), "be", operand{value: true})
						} else {
							x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a4).At(s.Promised.At(a.N)).At(a.I), x.read("a", "Node", a4), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("i", "Inst", a.I)), "be", x.read("top", "Ballot", a.Top))
						}
					} else {
						x.require(x.read("reportedValue", "Value", s.ReportedValue.At(a4).At(s.Promised.At(a.N)).At(a.I), x.read("a", "Node", a4), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("i", "Inst", a.I)), "be", x.read("v", "Value", a.V))
					}
					return true
				}()
			})
		}
	}
	if rule == Rules[23] {
		_ = allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q3 NodeSet) bool {
			return !q3.all(nil, func(a5 Node) bool {
				return !(s.Electors.At(s.Promised.At(a.N)).At(a5) && (s.ReportedBallot.At(a5).At(s.Promised.At(a.N)).At(a.I) <= 0))
			}) ||
				func() bool {
					q3.all(nil, func(a6 Node) bool {
						return func() bool {
							if !s.Electors.At(s.Promised.At(a.N)).At(a6) {
								x.require(x.read("electors", "", s.Electors.At(s.Promised.At(a.N)).At(a6), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("a", "Node", a6)), "be", operand{value: true})
							} else {
								x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a6).At(s.Promised.At(a.N)).At(a.I), x.read("a", "Node", a6), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("i", "Inst", a.I)), "be at most", operand{sort: "", value: int64(0)})
							}
							return true
						}()
					})
					return false
				}()
		})
		x.premise(func() {
			x.require(x.read("top", "Ballot", a.Top), "differ from", operand{sort: "", value: int64(0)})
		})
	}
	if rule == Rules[24] {
		_ = allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q4 NodeSet) bool {
			return !q4.all(nil, func(a7 Node) bool {
				return !(s.Electors.At(s.Promised.At(a.N)).At(a7) && (s.ReportedBallot.At(a7).At(s.Promised.At(a.N)).At(a.I) <= a.Top))
			}) ||
				func() bool {
					q4.all(nil, func(a8 Node) bool {
						return func() bool {
							if !s.Electors.At(s.Promised.At(a.N)).At(a8) {
								x.require(x.read("electors", "", s.Electors.At(s.Promised.At(a.N)).At(a8), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("a", "Node", a8)), "be", operand{value: true})
							} else {
								x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a8).At(s.Promised.At(a.N)).At(a.I), x.read("a", "Node", a8), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("i", "Inst", a.I)), "be at most", x.read("top", "Ballot", a.Top))
							}
							return true
						}()
					})
					return false
				}()
		})
		x.premise(func() {
			x.require(x.read("top", "Ballot", a.Top), "be", operand{sort: "", value: int64(0)})
		})
	}
}

func (a Propose) nodes(s *State) NodeSet {
	nodes := s.nodes
	nodes = nodes.With(a.N)
	return nodes
}

// Accept: the node writes the proposal v of ballot b for instance i to its log.
type Accept struct {
	N Node
	B Ballot
	I Inst
	V Value
}

// Index implements [Action].
func (Accept) Index() int { return 6 }

// Check implements [Action].
func (a Accept) Check(s *State) *Rule {
	// The master of the ballot has proposed this value for the instance.
	if !((a.V != 0) && (s.Proposal.At(a.B).At(a.I) == a.V)) && s.Ignored != Rules[25] {
		return Rules[25]
	}
	// The ballot is the one that the node has promised.
	if !(a.B == s.Promised.At(a.N)) && s.Ignored != Rules[26] {
		return Rules[26]
	}
	// The ballot's epoch names this disk as a voter.
	if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) != 0) && s.Ignored != Rules[27] {
		return Rules[27]
	}
	// The node has entered the epoch of the ballot.
	if !(s.Epoch.At(a.N) >= s.BallotEpoch.At(a.B)) && s.Ignored != Rules[28] {
		return Rules[28]
	}
	// The instance is above the node's commit index.
	if !(a.I > s.Commit.At(a.N)) && s.Ignored != Rules[29] {
		return Rules[29]
	}
	// The node has no entry of a higher ballot for the instance.
	if !(s.Accepted.At(a.N).At(a.I) <= a.B) && s.Ignored != Rules[30] {
		return Rules[30]
	}
	return nil
}

// Apply implements [Action].
func (a Accept) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	s.Accepted.Edit(a.N).Set(a.I, a.B)
	s.Value.Edit(a.N).Set(a.I, a.V)
	s.UnsyncedVote.Edit(a.N).Edit(a.B).Set(a.I, true)
}

// Explain implements [Action].
func (a Accept) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[25] {
		if !(a.V != 0) {
			x.require(x.read("v", "Value", a.V), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("v", "Value", a.V), "be", x.read("proposal", "Value", s.Proposal.At(a.B).At(a.I), x.read("b", "Ballot", a.B), x.read("i", "Inst", a.I)))
		}
	}
	if rule == Rules[26] {
		x.require(x.read("b", "Ballot", a.B), "be", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[27] {
		x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("n", "Node", a.N)), "differ from", operand{sort: "", value: int64(0)})
	}
	if rule == Rules[28] {
		x.require(x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[29] {
		x.require(x.read("i", "Inst", a.I), "be above", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[30] {
		x.require(x.read("b", "Ballot", a.B), "be at least", x.read("accepted", "Ballot", s.Accepted.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)))
	}
}

// Commit: the master commits instance i with the votes of the nodes in q.
type Commit struct {
	N Node
	I Inst
	Q NodeSet
}

// Index implements [Action].
func (Commit) Index() int { return 7 }

// Check implements [Action].
func (a Commit) Check(s *State) *Rule {
	// The node is master.
	if !s.Master.At(a.N) && s.Ignored != Rules[31] {
		return Rules[31]
	}
	// The instance directly follows the commit index.
	if !(a.I == (s.Commit.At(a.N) + 1)) && s.Ignored != Rules[32] {
		return Rules[32]
	}
	// The nodes are a quorum of the master's epoch.
	if !contains(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), a.Q) && s.Ignored != Rules[33] {
		return Rules[33]
	}
	// Each of them has synced the master's proposal.
	if !a.Q.all(nil, func(a1 Node) bool {
		return s.Vote.At(a1).At(s.Promised.At(a.N)).At(a.I)
	}) && s.Ignored != Rules[34] {
		return Rules[34]
	}
	// A change of voters takes effect at least Delta instances later, and after all earlier changes.
	if !(!((a.I > s.Decided) && (s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) != 0)) || ((s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) >= (a.I + s.Constants.Delta())) && (s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) > s.LastEpoch))) && s.Ignored != Rules[35] {
		return Rules[35]
	}
	// A change of voters admits a disk only under a member ID that has not been assigned yet.
	if !(!((a.I > s.Decided) && (s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) != 0)) || a.nodes(s).all(nil, func(a2 Node) bool {
		return ((s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a2) == 0) || (s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a2) == s.Constants.MemberOf(s.Voters.At(s.LastEpoch), a2))) || (s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a2) > s.Constants.LastMember(s.Voters.At(s.LastEpoch)))
	})) && s.Ignored != Rules[36] {
		return Rules[36]
	}
	// It does not lower the highest assigned member ID.
	if !(!((a.I > s.Decided) && (s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) != 0)) || (s.Constants.LastMember(s.Value.At(a.N).At(a.I)) >= s.Constants.LastMember(s.Voters.At(s.LastEpoch)))) && s.Ignored != Rules[37] {
		return Rules[37]
	}
	return nil
}

// Apply implements [Action].
func (a Commit) Apply(s *State) {
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	for element1 := range a.Q.All() {
		s.MentionNode(element1)
	}
	x1 := s.Promised.At(a.N)
	x2 := max(s.Decided, a.I)
	x3 := choose[Value](a.I > s.Decided, s.Value.At(a.N).At(a.I), s.Chosen.At(a.I))
	x4 := choose[Ballot](a.I > s.Decided, s.Promised.At(a.N), min(s.Lowest.At(a.I), s.Promised.At(a.N)))
	x5 := choose[Ballot](a.I > s.Decided, s.Promised.At(a.N), s.Decider.At(a.I))
	x6 := choose[Inst]((a.I > s.Decided) && (s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) != 0), s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)), s.LastEpoch)
	s.MentionInst(x6)
	x7 := (a.I > s.Decided) && (s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) != 0)
	x8 := s.LastEpoch
	x9 := s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I))
	s.MentionInst(x9)
	x10 := s.Value.At(a.N).At(a.I)
	s.Commit.Set(a.N, a.I)
	s.Announced.Set(x1, a.I)
	s.Decided = x2
	s.Chosen.Set(a.I, x3)
	s.Lowest.Set(a.I, x4)
	s.Decider.Set(a.I, x5)
	s.LastEpoch = x6
	if x7 {
		s.EpochEnd.Set(x8, x9)
	}
	if x7 {
		s.Voters.Set(x9, x10)
	}
}

// Explain implements [Action].
func (a Commit) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[31] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[32] {
		x.require(x.read("i", "Inst", a.I), "be", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1))
	}
	if rule == Rules[33] {
		x.require(x.read("q", "", a.Q), "be in", x.read("Quorums", "", s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), x.read("voters", "Value", s.Voters.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))))
	}
	if rule == Rules[34] {
		_ = a.Q.all(nil, func(a3 Node) bool {
			return s.Vote.At(a3).At(s.Promised.At(a.N)).At(a.I) ||
				func() bool {
					x.require(x.read("vote", "", s.Vote.At(a3).At(s.Promised.At(a.N)).At(a.I), x.read("a", "Node", a3), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("i", "Inst", a.I)), "be", operand{value: true})
					return false
				}()
		})
	}
	if rule == Rules[35] {
		if !(s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)) >= (a.I + s.Constants.Delta())) {
			x.require(x.read("Boundary", "Inst", s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)), x.read("i", "Inst", a.I), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I))), "be at least", x.combine(x.read("i", "Inst", a.I), "+", x.read("Delta", "Inst", s.Constants.Delta()), a.I+s.Constants.Delta()))
		} else {
			x.require(x.read("Boundary", "Inst", s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)), x.read("i", "Inst", a.I), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I))), "be above", x.read("lastEpoch", "Inst", s.LastEpoch))
		}
		x.premise(func() {
			x.require(x.read("i", "Inst", a.I), "be at most", x.read("decided", "Inst", s.Decided))
			x.require(x.read("Boundary", "Inst", s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)), x.read("i", "Inst", a.I), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I))), "be", operand{sort: "", value: int64(0)})
		})
	}
	if rule == Rules[36] {
		_ = a.nodes(s).all(nil, func(a4 Node) bool {
			return (((s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a4) == 0) || (s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a4) == s.Constants.MemberOf(s.Voters.At(s.LastEpoch), a4))) || (s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a4) > s.Constants.LastMember(s.Voters.At(s.LastEpoch)))) ||
				func() bool {
					x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a4), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)), x.read("a", "Node", a4)), "be", operand{sort: "", value: int64(0)})
					x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a4), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)), x.read("a", "Node", a4)), "be", x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.LastEpoch), a4), x.read("voters", "Value", s.Voters.At(s.LastEpoch), x.read("lastEpoch", "Inst", s.LastEpoch)), x.read("a", "Node", a4)))
					x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Value.At(a.N).At(a.I), a4), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)), x.read("a", "Node", a4)), "be above", x.read("LastMember", "Member", s.Constants.LastMember(s.Voters.At(s.LastEpoch)), x.read("voters", "Value", s.Voters.At(s.LastEpoch), x.read("lastEpoch", "Inst", s.LastEpoch))))
					return false
				}()
		})
		x.premise(func() {
			x.require(x.read("i", "Inst", a.I), "be at most", x.read("decided", "Inst", s.Decided))
			x.require(x.read("Boundary", "Inst", s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)), x.read("i", "Inst", a.I), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I))), "be", operand{sort: "", value: int64(0)})
		})
	}
	if rule == Rules[37] {
		x.require(x.read("LastMember", "Member", s.Constants.LastMember(s.Value.At(a.N).At(a.I)), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I))), "be at least", x.read("LastMember", "Member", s.Constants.LastMember(s.Voters.At(s.LastEpoch)), x.read("voters", "Value", s.Voters.At(s.LastEpoch), x.read("lastEpoch", "Inst", s.LastEpoch))))
		x.premise(func() {
			x.require(x.read("i", "Inst", a.I), "be at most", x.read("decided", "Inst", s.Decided))
			x.require(x.read("Boundary", "Inst", s.Constants.Boundary(a.I, s.Value.At(a.N).At(a.I)), x.read("i", "Inst", a.I), x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I))), "be", operand{sort: "", value: int64(0)})
		})
	}
}

func (a Commit) nodes(s *State) NodeSet {
	nodes := s.nodes
	nodes = nodes.With(a.N)
	for element2 := range a.Q.All() {
		nodes = nodes.With(element2)
	}
	return nodes
}

// LearnCommit: the node advances its commit index to k on the word of the master of ballot b.
type LearnCommit struct {
	N Node
	B Ballot
	K Inst
}

// Index implements [Action].
func (LearnCommit) Index() int { return 8 }

// Check implements [Action].
func (a LearnCommit) Check(s *State) *Rule {
	// The node is not master.
	if s.Master.At(a.N) && s.Ignored != Rules[38] {
		return Rules[38]
	}
	// The master of the ballot has committed the instance.
	if !(a.K <= s.Announced.At(a.B)) && s.Ignored != Rules[39] {
		return Rules[39]
	}
	// Up to that instance, the node has intact entries of the same ballot.
	if !allBetween(nil, s.Commit.At(a.N)+1, a.K, func(i1 Inst) bool {
		return !((i1 > s.Commit.At(a.N)) && (i1 <= a.K)) ||
			((s.Accepted.At(a.N).At(i1) == a.B) && (s.Value.At(a.N).At(i1) != 0))
	}) && s.Ignored != Rules[40] {
		return Rules[40]
	}
	return nil
}

// Apply implements [Action].
func (a LearnCommit) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.K)
	s.MentionNode(a.N)
	x1 := max(s.Commit.At(a.N), a.K)
	s.Commit.Set(a.N, x1)
}

// Explain implements [Action].
func (a LearnCommit) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[38] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
	}
	if rule == Rules[39] {
		x.require(x.read("k", "Inst", a.K), "be at most", x.read("announced", "Inst", s.Announced.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[40] {
		_ = allBetween(nil, s.Commit.At(a.N)+1, a.K, func(i2 Inst) bool {
			return !((i2 > s.Commit.At(a.N)) && (i2 <= a.K)) ||
				(((s.Accepted.At(a.N).At(i2) == a.B) && (s.Value.At(a.N).At(i2) != 0)) ||
					func() bool {
						if !(s.Accepted.At(a.N).At(i2) == a.B) {
							x.require(x.read("accepted", "Ballot", s.Accepted.At(a.N).At(i2), x.read("n", "Node", a.N), x.read("i", "Inst", i2)), "be", x.read("b", "Ballot", a.B))
						} else {
							x.require(x.read("value", "Value", s.Value.At(a.N).At(i2), x.read("n", "Node", a.N), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
						}
						x.premise(func() {
							x.require(x.read("i", "Inst", i2), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
							x.require(x.read("i", "Inst", i2), "be above", x.read("k", "Inst", a.K))
						})
						return false
					}())
		})
	}
}

// Send: the node sends the instance i of its state machine, which becomes part of a snapshot. If
// the entry is still in its log, it sends the entry as well.
type Send struct {
	N Node
	I Inst
}

// Index implements [Action].
func (Send) Index() int { return 9 }

// Check implements [Action].
func (a Send) Check(s *State) *Rule {
	// The node has committed the instance.
	if !((a.I > 0) && (a.I <= s.Commit.At(a.N))) && s.Ignored != Rules[41] {
		return Rules[41]
	}
	return nil
}

// Apply implements [Action].
func (a Send) Apply(s *State) {
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	x1 := a.I > s.Snapshot.At(a.N)
	x2 := s.Accepted.At(a.N).At(a.I)
	x3 := s.Value.At(a.N).At(a.I)
	x4 := choose[Inst](a.I == (s.SentCommit+1), a.I, s.SentCommit)
	if x1 {
		s.SentEntry.Edit(x2).Set(a.I, x3)
	}
	s.SentValue.Set(a.I, x3)
	s.SentCommit = x4
}

// Explain implements [Action].
func (a Send) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[41] {
		if !(a.I > 0) {
			x.require(x.read("i", "Inst", a.I), "be above", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("i", "Inst", a.I), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
		}
	}
}

// Take: the node commits a peer's entry of ballot b for instance i. If its own entry is intact and
// has a higher ballot, it keeps that ballot.
type Take struct {
	N Node
	B Ballot
	I Inst
	V Value
}

// Index implements [Action].
func (Take) Index() int { return 10 }

// Check implements [Action].
func (a Take) Check(s *State) *Rule {
	// The node is not master.
	if s.Master.At(a.N) && s.Ignored != Rules[42] {
		return Rules[42]
	}
	// The instance directly follows the commit index.
	if !(a.I == (s.Commit.At(a.N) + 1)) && s.Ignored != Rules[43] {
		return Rules[43]
	}
	// A node has sent the entry as committed.
	if !((a.V != 0) && (s.SentEntry.At(a.B).At(a.I) == a.V)) && s.Ignored != Rules[44] {
		return Rules[44]
	}
	return nil
}

// Apply implements [Action].
func (a Take) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	x1 := choose[Ballot](s.Value.At(a.N).At(a.I) == 0, a.B, max(s.Accepted.At(a.N).At(a.I), a.B))
	x2 := s.Value.At(a.N).At(a.I) == 0
	x3 := min(s.DiskBallot.At(a.N).At(a.I), a.B)
	s.Accepted.Edit(a.N).Set(a.I, x1)
	s.Value.Edit(a.N).Set(a.I, a.V)
	if x2 {
		s.DiskBallot.Edit(a.N).Set(a.I, x3)
	}
	s.Commit.Set(a.N, a.I)
}

// Explain implements [Action].
func (a Take) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[42] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
	}
	if rule == Rules[43] {
		x.require(x.read("i", "Inst", a.I), "be", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1))
	}
	if rule == Rules[44] {
		if !(a.V != 0) {
			x.require(x.read("v", "Value", a.V), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("v", "Value", a.V), "be", x.read("sentEntry", "Value", s.SentEntry.At(a.B).At(a.I), x.read("b", "Ballot", a.B), x.read("i", "Inst", a.I)))
		}
	}
}

// Collapse: the node has a durable checkpoint of instance k, and deletes its log up to there.
type Collapse struct {
	N Node
	K Inst
}

// Index implements [Action].
func (Collapse) Index() int { return 11 }

// Check implements [Action].
func (a Collapse) Check(s *State) *Rule {
	// The node has committed the instance.
	if !(a.K <= s.Commit.At(a.N)) && s.Ignored != Rules[45] {
		return Rules[45]
	}
	return nil
}

// Apply implements [Action].
func (a Collapse) Apply(s *State) {
	s.MentionInst(a.K)
	s.MentionNode(a.N)
	x1 := max(s.Snapshot.At(a.N), a.K)
	x2 := tabulate(func(from1 int64) int64 {
		return s.Accepted.At(a.N).next(max(a.K+1, from1))
	}, func(i1 Inst) Ballot {
		return choose[Ballot](i1 > a.K, s.Accepted.At(a.N).At(i1), 0)
	})
	x3 := tabulate(func(from2 int64) int64 {
		return s.DiskBallot.At(a.N).next(max(a.K+1, from2))
	}, func(i2 Inst) Ballot {
		return choose[Ballot](i2 > a.K, s.DiskBallot.At(a.N).At(i2), 0)
	})
	s.Snapshot.Set(a.N, x1)
	*s.Accepted.Edit(a.N) = x2
	*s.DiskBallot.Edit(a.N) = x3
}

// Explain implements [Action].
func (a Collapse) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[45] {
		x.require(x.read("k", "Inst", a.K), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
}

// Install: the node replaces its state machine with a peer's durable snapshot of instance k.
type Install struct {
	N Node
	K Inst
}

// Index implements [Action].
func (Install) Index() int { return 12 }

// Check implements [Action].
func (a Install) Check(s *State) *Rule {
	// The node is not master.
	if s.Master.At(a.N) && s.Ignored != Rules[46] {
		return Rules[46]
	}
	// All instances up to that of the snapshot have been sent as committed.
	if !(a.K <= s.SentCommit) && s.Ignored != Rules[47] {
		return Rules[47]
	}
	return nil
}

// Apply implements [Action].
func (a Install) Apply(s *State) {
	s.MentionInst(a.K)
	s.MentionNode(a.N)
	x1 := max(s.Snapshot.At(a.N), a.K)
	x2 := tabulate(func(from1 int64) int64 {
		return s.Accepted.At(a.N).next(max(a.K+1, from1))
	}, func(i1 Inst) Ballot {
		return choose[Ballot](i1 > a.K, s.Accepted.At(a.N).At(i1), 0)
	})
	x3 := tabulate(func(from2 int64) int64 {
		return s.DiskBallot.At(a.N).next(max(a.K+1, from2))
	}, func(i2 Inst) Ballot {
		return choose[Ballot](i2 > a.K, s.DiskBallot.At(a.N).At(i2), 0)
	})
	x4 := tabulate(func(from3 int64) int64 {
		return min(s.Value.At(a.N).next(max(a.K+1, from3)), s.SentValue.next(from3))
	}, func(i3 Inst) Value {
		return choose[Value](i3 > a.K, s.Value.At(a.N).At(i3), s.SentValue.At(i3))
	})
	x5 := max(s.Commit.At(a.N), a.K)
	s.Snapshot.Set(a.N, x1)
	*s.Accepted.Edit(a.N) = x2
	*s.DiskBallot.Edit(a.N) = x3
	*s.Value.Edit(a.N) = x4
	s.Commit.Set(a.N, x5)
}

// Explain implements [Action].
func (a Install) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[46] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
	}
	if rule == Rules[47] {
		x.require(x.read("k", "Inst", a.K), "be at most", x.read("sentCommit", "Inst", s.SentCommit))
	}
}

// Switch: the node enters the epoch e.
type Switch struct {
	N Node
	E Inst
}

// Index implements [Action].
func (Switch) Index() int { return 13 }

// Check implements [Action].
func (a Switch) Check(s *State) *Rule {
	// A node leaves its ballot before it enters another epoch.
	if !(!s.Candidate.At(a.N) && !s.Master.At(a.N)) && s.Ignored != Rules[48] {
		return Rules[48]
	}
	// The node has committed all instances before the epoch.
	if !(((a.E == s.LastEpoch) || (s.EpochEnd.At(a.E) != 0)) && (a.E <= (s.Commit.At(a.N) + 1))) && s.Ignored != Rules[49] {
		return Rules[49]
	}
	// The epoch is not earlier than the node's.
	if !(a.E >= s.Epoch.At(a.N)) && s.Ignored != Rules[50] {
		return Rules[50]
	}
	return nil
}

// Apply implements [Action].
func (a Switch) Apply(s *State) {
	s.MentionInst(a.E)
	s.MentionNode(a.N)
	s.Epoch.Set(a.N, a.E)
}

// Explain implements [Action].
func (a Switch) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[48] {
		if s.Candidate.At(a.N) {
			x.require(x.read("candidate", "", s.Candidate.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
		} else {
			x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
		}
	}
	if rule == Rules[49] {
		if !((a.E == s.LastEpoch) || (s.EpochEnd.At(a.E) != 0)) {
			x.require(x.read("e", "Inst", a.E), "be", x.read("lastEpoch", "Inst", s.LastEpoch))
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(a.E), x.read("e", "Inst", a.E)), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("e", "Inst", a.E), "be at most", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1))
		}
	}
	if rule == Rules[50] {
		x.require(x.read("e", "Inst", a.E), "be at least", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
	}
}

// SyncEntry: the node's entry of ballot b for instance i becomes durable.
type SyncEntry struct {
	N Node
	B Ballot
	I Inst
}

// Index implements [Action].
func (SyncEntry) Index() int { return 14 }

// Check implements [Action].
func (a SyncEntry) Check(s *State) *Rule {
	// The node has written the entry since its last restart.
	if !s.UnsyncedVote.At(a.N).At(a.B).At(a.I) && s.Ignored != Rules[51] {
		return Rules[51]
	}
	// The epoch of the ballot is on disk.
	if !(s.DiskEpoch.At(a.N) >= s.BallotEpoch.At(a.B)) && s.Ignored != Rules[52] {
		return Rules[52]
	}
	return nil
}

// Apply implements [Action].
func (a SyncEntry) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	x1 := max(s.DiskBallot.At(a.N).At(a.I), a.B)
	s.Vote.Edit(a.N).Edit(a.B).Set(a.I, true)
	s.DiskBallot.Edit(a.N).Set(a.I, x1)
}

// Explain implements [Action].
func (a SyncEntry) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[51] {
		x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a.N).At(a.B).At(a.I), x.read("n", "Node", a.N), x.read("b", "Ballot", a.B), x.read("i", "Inst", a.I)), "be", operand{value: true})
	}
	if rule == Rules[52] {
		x.require(x.read("diskEpoch", "Inst", s.DiskEpoch.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)))
	}
}

// SyncHardState: from now on, a restart recovers at least the promise b, the epoch e and the lease
// period t. Only a later grant can lower that period.
type SyncHardState struct {
	N Node
	B Ballot
	E Inst
	T Time
}

// Index implements [Action].
func (SyncHardState) Index() int { return 15 }

// Check implements [Action].
func (a SyncHardState) Check(s *State) *Rule {
	// The node has reached that promise and that epoch.
	if !((a.B <= s.Promised.At(a.N)) && (a.E <= s.Epoch.At(a.N))) && s.Ignored != Rules[53] {
		return Rules[53]
	}
	return nil
}

// Apply implements [Action].
func (a SyncHardState) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.E)
	s.MentionNode(a.N)
	x1 := max(s.DiskPromise.At(a.N), a.B)
	x2 := max(s.DiskEpoch.At(a.N), a.E)
	x3 := max(s.DiskPeriod.At(a.N), a.T)
	s.DiskPromise.Set(a.N, x1)
	s.DiskEpoch.Set(a.N, x2)
	s.DiskPeriod.Set(a.N, x3)
}

// Explain implements [Action].
func (a SyncHardState) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[53] {
		if !(a.B <= s.Promised.At(a.N)) {
			x.require(x.read("b", "Ballot", a.B), "be at most", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("e", "Inst", a.E), "be at most", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
		}
	}
}

// Restart: the node crashes and loses its memory. From its disk, it recovers the promise b, the
// epoch e, the lease period t, the commit index k, and the ballots and values of the entries after
// k. It may recover any of its unsynced writes, and any entry may be lost to corruption. Until the
// time end, it is in quarantine: it behaves as if it had granted a lease to b. These rules are
// also the assumption that a disk keeps what it has synced.
type Restart struct {
	N       Node
	B       Ballot
	E       Inst
	T       Time
	K       Inst
	Ballots Map[Ballot] // [Inst -> Ballot]
	Values  Map[Value]  // [Inst -> Value]
	End     Time
}

// Index implements [Action].
func (Restart) Index() int { return 16 }

// Check implements [Action].
func (a Restart) Check(s *State) *Rule {
	// The recovered promise is at least the synced one, and the node has made it.
	if !((s.DiskPromise.At(a.N) <= a.B) && (a.B <= s.Promised.At(a.N))) && s.Ignored != Rules[54] {
		return Rules[54]
	}
	// The recovered epoch is at least the synced one, and the node has been in it.
	if !((s.DiskEpoch.At(a.N) <= a.E) && (a.E <= s.Epoch.At(a.N)) && ((a.E == s.LastEpoch) || (s.EpochEnd.At(a.E) != 0))) && s.Ignored != Rules[55] {
		return Rules[55]
	}
	// The recovered lease period is not shorter than the node's grants require.
	if !(a.T >= s.DiskPeriod.At(a.N)) && s.Ignored != Rules[56] {
		return Rules[56]
	}
	// The node has committed the recovered commit index.
	if !(a.K <= s.Commit.At(a.N)) && s.Ignored != Rules[57] {
		return Rules[57]
	}
	// The recovered commit index is at least that of the node's checkpoint.
	if !(a.K >= s.Snapshot.At(a.N)) && s.Ignored != Rules[58] {
		return Rules[58]
	}
	// Each synced entry is recovered, or is known to be lost.
	if !a.allInst(s, a.K+1, noHigh, func(i1 Inst) bool {
		return !(i1 > a.K) ||
			(a.Ballots.At(i1) >= s.DiskBallot.At(a.N).At(i1))
	}) && s.Ignored != Rules[59] {
		return Rules[59]
	}
	// Each intact entry was proposed in its ballot.
	if !a.allInst(s, a.K+1, noHigh, func(i2 Inst) bool {
		return !((i2 > a.K) && (a.Values.At(i2) != 0)) ||
			(s.Proposal.At(a.Ballots.At(i2)).At(i2) == a.Values.At(i2))
	}) && s.Ignored != Rules[60] {
		return Rules[60]
	}
	// The quarantine outlasts the recovered lease period.
	if !((25 * (a.End - s.Clock.At(a.N))) >= (26 * a.T)) && s.Ignored != Rules[61] {
		return Rules[61]
	}
	return nil
}

// Apply implements [Action].
func (a Restart) Apply(s *State) {
	s.MentionBallot(a.B)
	for _, element1 := range a.Ballots.All() {
		s.MentionBallot(element1)
	}
	s.MentionInst(a.E)
	s.MentionInst(a.K)
	for key1 := range a.Ballots.All() {
		s.MentionInst(key1)
	}
	for key2 := range a.Values.All() {
		s.MentionInst(key2)
	}
	s.MentionNode(a.N)
	x1 := tabulate(func(from1 int64) int64 {
		return min(a.Ballots.next(max(a.K+1, from1)), s.Accepted.At(a.N).next(from1))
	}, func(i3 Inst) Ballot {
		return choose[Ballot](i3 > a.K, a.Ballots.At(i3), s.Accepted.At(a.N).At(i3))
	})
	x2 := tabulate(func(from2 int64) int64 {
		return min(a.Values.next(max(a.K+1, from2)), s.Value.At(a.N).next(from2))
	}, func(i4 Inst) Value {
		return choose[Value](i4 > a.K, a.Values.At(i4), s.Value.At(a.N).At(i4))
	})
	x3 := tabulate(func(from3 int64) int64 {
		return s.PromiseMade.At(a.N).next(from3)
	}, func(c1 Ballot) bool {
		return (c1 <= a.B) && s.PromiseMade.At(a.N).At(c1)
	})
	x4 := Map[Map[bool]]{}
	x5 := Map[int64]{}
	s.Promised.Set(a.N, a.B)
	s.Epoch.Set(a.N, a.E)
	s.Commit.Set(a.N, a.K)
	*s.Accepted.Edit(a.N) = x1
	*s.Value.Edit(a.N) = x2
	s.Candidate.Set(a.N, false)
	s.Master.Set(a.N, false)
	*s.PromiseMade.Edit(a.N) = x3
	*s.UnsyncedVote.Edit(a.N) = x4
	s.Grant.Set(a.N, a.B)
	s.GrantEnd.Set(a.N, a.End)
	*s.UnsentGrant.Edit(a.N) = x5
}

// Explain implements [Action].
func (a Restart) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[54] {
		if !(s.DiskPromise.At(a.N) <= a.B) {
			x.require(x.read("b", "Ballot", a.B), "be at least", x.read("diskPromise", "Ballot", s.DiskPromise.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("b", "Ballot", a.B), "be at most", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
		}
	}
	if rule == Rules[55] {
		if !((s.DiskEpoch.At(a.N) <= a.E) && (a.E <= s.Epoch.At(a.N))) {
			if !(s.DiskEpoch.At(a.N) <= a.E) {
				x.require(x.read("e", "Inst", a.E), "be at least", x.read("diskEpoch", "Inst", s.DiskEpoch.At(a.N), x.read("n", "Node", a.N)))
			} else {
				x.require(x.read("e", "Inst", a.E), "be at most", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
			}
		} else {
			x.require(x.read("e", "Inst", a.E), "be", x.read("lastEpoch", "Inst", s.LastEpoch))
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(a.E), x.read("e", "Inst", a.E)), "differ from", operand{sort: "", value: int64(0)})
		}
	}
	if rule == Rules[56] {
		x.require(x.read("t", "Time", a.T), "be at least", x.read("diskPeriod", "Time", s.DiskPeriod.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[57] {
		x.require(x.read("k", "Inst", a.K), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[58] {
		x.require(x.read("k", "Inst", a.K), "be at least", x.read("snapshot", "Inst", s.Snapshot.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[59] {
		_ = a.allInst(s, a.K+1, noHigh, func(i5 Inst) bool {
			return !(i5 > a.K) ||
				((a.Ballots.At(i5) >= s.DiskBallot.At(a.N).At(i5)) ||
					func() bool {
						x.require(x.read("ballots", "Ballot", a.Ballots.At(i5), x.read("i", "Inst", i5)), "be at least", x.read("diskBallot", "Ballot", s.DiskBallot.At(a.N).At(i5), x.read("n", "Node", a.N), x.read("i", "Inst", i5)))
						x.premise(func() {
							x.require(x.read("i", "Inst", i5), "be at most", x.read("k", "Inst", a.K))
						})
						return false
					}())
		})
	}
	if rule == Rules[60] {
		_ = a.allInst(s, a.K+1, noHigh, func(i6 Inst) bool {
			return !((i6 > a.K) && (a.Values.At(i6) != 0)) ||
				((s.Proposal.At(a.Ballots.At(i6)).At(i6) == a.Values.At(i6)) ||
					func() bool {
						x.require(x.read("proposal", "Value", s.Proposal.At(a.Ballots.At(i6)).At(i6), x.read("ballots", "Ballot", a.Ballots.At(i6), x.read("i", "Inst", i6)), x.read("i", "Inst", i6)), "be", x.read("values", "Value", a.Values.At(i6), x.read("i", "Inst", i6)))
						x.premise(func() {
							x.require(x.read("i", "Inst", i6), "be at most", x.read("k", "Inst", a.K))
							x.require(x.read("values", "Value", a.Values.At(i6), x.read("i", "Inst", i6)), "be", operand{sort: "", value: int64(0)})
						})
						return false
					}())
		})
	}
	if rule == Rules[61] {
		x.require(x.combine(x.read("end", "Time", a.End), "-", x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)), a.End-s.Clock.At(a.N)), "be at least", x.combine(x.combine(operand{sort: "", value: int64(26)}, "*", x.read("t", "Time", a.T), 26*a.T), "/", operand{sort: "", value: int64(25)}, (26*a.T)/25))
	}
}

func (a Restart) allInst(s *State, low, high int64, holds func(int64) bool) bool {
	if !holdsAround(a.E, low, high, holds) {
		return false
	}
	if !holdsAround(a.K, low, high, holds) {
		return false
	}
	for key3 := range a.Ballots.All() {
		if !holdsAround(key3, low, high, holds) {
			return false
		}
	}
	for key4 := range a.Values.All() {
		if !holdsAround(key4, low, high, holds) {
			return false
		}
	}
	return allMentioned(s.mentionedInst, nil, low, high, holds)
}

// Wipe: a machine with an empty disk takes the identity n, and any state under that identity is
// gone. The disk can copy the chosen values, but it has no vote until Commit admits it under a new
// member ID. The code satisfies the rule by drawing each identity at random.
type Wipe struct {
	N Node
}

// Index implements [Action].
func (Wipe) Index() int { return 17 }

// Check implements [Action].
func (a Wipe) Check(s *State) *Rule {
	// No set of voters has named a disk with this identity.
	if !a.allInst(s, noLow, noHigh, func(e1 Inst) bool {
		return !((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) ||
			!(s.Constants.MemberOf(s.Voters.At(e1), a.N) != 0)
	}) && s.Ignored != Rules[62] {
		return Rules[62]
	}
	return nil
}

// Apply implements [Action].
func (a Wipe) Apply(s *State) {
	s.MentionNode(a.N)
	x1 := Map[int64]{}
	x2 := Map[int64]{}
	x3 := Map[int64]{}
	s.Promised.Set(a.N, 0)
	*s.Accepted.Edit(a.N) = x1
	*s.Value.Edit(a.N) = x2
	s.Commit.Set(a.N, 0)
	s.Epoch.Set(a.N, 0)
	s.DiskPromise.Set(a.N, 0)
	s.DiskEpoch.Set(a.N, 0)
	s.DiskPeriod.Set(a.N, 0)
	*s.DiskBallot.Edit(a.N) = x3
	s.DiskCommit.Set(a.N, 0)
	s.Snapshot.Set(a.N, 0)
	s.Grant.Set(a.N, 0)
	s.GrantEnd.Set(a.N, 0)
}

// Explain implements [Action].
func (a Wipe) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[62] {
		_ = a.allInst(s, noLow, noHigh, func(e2 Inst) bool {
			return !((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) ||
				(!(s.Constants.MemberOf(s.Voters.At(e2), a.N) != 0) ||
					func() bool {
						x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(e2), a.N), x.read("voters", "Value", s.Voters.At(e2), x.read("e", "Inst", e2)), x.read("n", "Node", a.N)), "be", operand{sort: "", value: int64(0)})
						x.premise(func() {
							if e2 == s.LastEpoch {
								x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
							} else {
								x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
							}
						})
						return false
					}())
		})
	}
}

func (a Wipe) allInst(s *State, low, high int64, holds func(int64) bool) bool {
	return allMentioned(s.mentionedInst, nil, low, high, holds)
}

// RecordCommit: the node's log durably records the commit index k.
type RecordCommit struct {
	N Node
	K Inst
}

// Index implements [Action].
func (RecordCommit) Index() int { return 18 }

// Check implements [Action].
func (a RecordCommit) Check(s *State) *Rule {
	// The node has committed the instance.
	if !(a.K <= s.Commit.At(a.N)) && s.Ignored != Rules[63] {
		return Rules[63]
	}
	return nil
}

// Apply implements [Action].
func (a RecordCommit) Apply(s *State) {
	s.MentionInst(a.K)
	s.MentionNode(a.N)
	x1 := max(s.DiskCommit.At(a.N), a.K)
	x2 := tabulate(func(from1 int64) int64 {
		return min(s.Accepted.At(a.N).next(max(s.DiskCommit.At(a.N)+1, from1)), s.DiskBallot.At(a.N).next(max(s.DiskCommit.At(a.N)+1, from1)), s.DiskBallot.At(a.N).next(from1))
	}, func(i1 Inst) Ballot {
		return choose[Ballot]((i1 > s.DiskCommit.At(a.N)) && (i1 <= a.K), max(s.DiskBallot.At(a.N).At(i1), s.Accepted.At(a.N).At(i1)), s.DiskBallot.At(a.N).At(i1))
	})
	s.DiskCommit.Set(a.N, x1)
	*s.DiskBallot.Edit(a.N) = x2
}

// Explain implements [Action].
func (a RecordCommit) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[63] {
		x.require(x.read("k", "Inst", a.K), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
}

// Salvage: the node reads the entry of ballot b for instance i from its own corrupt log, and
// identifies it as chosen. The last two rules make the same assumption about the disk as those of
// Restart.
type Salvage struct {
	N Node
	B Ballot
	I Inst
	V Value
}

// Index implements [Action].
func (Salvage) Index() int { return 19 }

// Check implements [Action].
func (a Salvage) Check(s *State) *Rule {
	// The instance is above the commit index, and the log has recorded it as committed.
	if !((a.I > s.Commit.At(a.N)) && (a.I <= s.DiskCommit.At(a.N))) && s.Ignored != Rules[64] {
		return Rules[64]
	}
	// The log has not synced an entry of a higher ballot for the instance.
	if !(a.B >= s.DiskBallot.At(a.N).At(a.I)) && s.Ignored != Rules[65] {
		return Rules[65]
	}
	// The entry is intact, so it was proposed in its ballot.
	if !((a.V != 0) && (s.Proposal.At(a.B).At(a.I) == a.V)) && s.Ignored != Rules[66] {
		return Rules[66]
	}
	return nil
}

// Apply implements [Action].
func (a Salvage) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	s.SentEntry.Edit(a.B).Set(a.I, a.V)
}

// Explain implements [Action].
func (a Salvage) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[64] {
		if !(a.I > s.Commit.At(a.N)) {
			x.require(x.read("i", "Inst", a.I), "be above", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("i", "Inst", a.I), "be at most", x.read("diskCommit", "Inst", s.DiskCommit.At(a.N), x.read("n", "Node", a.N)))
		}
	}
	if rule == Rules[65] {
		x.require(x.read("b", "Ballot", a.B), "be at least", x.read("diskBallot", "Ballot", s.DiskBallot.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)))
	}
	if rule == Rules[66] {
		if !(a.V != 0) {
			x.require(x.read("v", "Value", a.V), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("v", "Value", a.V), "be", x.read("proposal", "Value", s.Proposal.At(a.B).At(a.I), x.read("b", "Ballot", a.B), x.read("i", "Inst", a.I)))
		}
	}
}

// SendLoss: the node reports that it has lost a chosen entry whose ballot was at most b.
type SendLoss struct {
	N Node
	I Inst
	B Ballot
}

// Index implements [Action].
func (SendLoss) Index() int { return 20 }

// Check implements [Action].
func (a SendLoss) Check(s *State) *Rule {
	// The instance is above the commit index, and the log has recorded it as committed.
	if !((a.I > s.Commit.At(a.N)) && (a.I <= s.DiskCommit.At(a.N))) && s.Ignored != Rules[67] {
		return Rules[67]
	}
	// The bound is at least the ballot of the entry that the log had synced.
	if !(a.B >= s.DiskBallot.At(a.N).At(a.I)) && s.Ignored != Rules[68] {
		return Rules[68]
	}
	return nil
}

// Apply implements [Action].
func (a SendLoss) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	s.Loss.Edit(a.I).Set(a.B, true)
}

// Explain implements [Action].
func (a SendLoss) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[67] {
		if !(a.I > s.Commit.At(a.N)) {
			x.require(x.read("i", "Inst", a.I), "be above", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("i", "Inst", a.I), "be at most", x.read("diskCommit", "Inst", s.DiskCommit.At(a.N), x.read("n", "Node", a.N)))
		}
	}
	if rule == Rules[68] {
		x.require(x.read("b", "Ballot", a.B), "be at least", x.read("diskBallot", "Ballot", s.DiskBallot.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)))
	}
}

// HearLoss: the node identifies its own entry for instance i as chosen, because a peer has
// reported the loss of that instance with the bound b.
type HearLoss struct {
	N Node
	I Inst
	B Ballot
}

// Index implements [Action].
func (HearLoss) Index() int { return 21 }

// Check implements [Action].
func (a HearLoss) Check(s *State) *Rule {
	// A peer has reported the loss.
	if !s.Loss.At(a.I).At(a.B) && s.Ignored != Rules[69] {
		return Rules[69]
	}
	// The node has an intact entry for the instance above its commit index.
	if !((a.I > s.Commit.At(a.N)) && (s.Value.At(a.N).At(a.I) != 0)) && s.Ignored != Rules[70] {
		return Rules[70]
	}
	// The entry has at least the reported ballot, or the node is in every quorum of the instance.
	if !((s.Accepted.At(a.N).At(a.I) >= a.B) || ((s.Epoch.At(a.N) <= a.I) && ((s.EpochEnd.At(s.Epoch.At(a.N)) == 0) || (a.I < s.EpochEnd.At(s.Epoch.At(a.N)))) && allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q1 NodeSet) bool {
		return q1.Has(a.N)
	}))) && s.Ignored != Rules[71] {
		return Rules[71]
	}
	return nil
}

// Apply implements [Action].
func (a HearLoss) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	x1 := s.Accepted.At(a.N).At(a.I)
	x2 := s.Value.At(a.N).At(a.I)
	s.SentEntry.Edit(x1).Set(a.I, x2)
}

// Explain implements [Action].
func (a HearLoss) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[69] {
		x.require(x.read("loss", "", s.Loss.At(a.I).At(a.B), x.read("i", "Inst", a.I), x.read("b", "Ballot", a.B)), "be", operand{value: true})
	}
	if rule == Rules[70] {
		if !(a.I > s.Commit.At(a.N)) {
			x.require(x.read("i", "Inst", a.I), "be above", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("value", "Value", s.Value.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)), "differ from", operand{sort: "", value: int64(0)})
		}
	}
	if rule == Rules[71] {
		x.require(x.read("b", "Ballot", a.B), "be at most", x.read("accepted", "Ballot", s.Accepted.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)))
		if !((s.Epoch.At(a.N) <= a.I) && ((s.EpochEnd.At(s.Epoch.At(a.N)) == 0) || (a.I < s.EpochEnd.At(s.Epoch.At(a.N))))) {
			if !(s.Epoch.At(a.N) <= a.I) {
				x.require(x.read("i", "Inst", a.I), "be at least", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
			} else {
				x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), "be", operand{sort: "", value: int64(0)})
				x.require(x.read("i", "Inst", a.I), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))))
			}
		} else {
			_ = allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), func(q2 NodeSet) bool {
				return q2.Has(a.N) ||
					func() bool {
						x.require(x.read("n", "Node", a.N), "be in", x.read("q", "", q2))
						return false
					}()
			})
		}
	}
}

// Mend: the node stores the committed value of instance i with the ballot b of the lost entry that
// the value replaces.
type Mend struct {
	N Node
	B Ballot
	I Inst
}

// Index implements [Action].
func (Mend) Index() int { return 22 }

// Check implements [Action].
func (a Mend) Check(s *State) *Rule {
	// The node has committed the instance.
	if !(a.I <= s.Commit.At(a.N)) && s.Ignored != Rules[72] {
		return Rules[72]
	}
	// The ballot is at least that of the committed entry.
	if !(a.B >= s.Accepted.At(a.N).At(a.I)) && s.Ignored != Rules[73] {
		return Rules[73]
	}
	// The ballot is that of an actual entry for the instance, and not only an upper bound.
	if !(s.Proposal.At(a.B).At(a.I) != 0) && s.Ignored != Rules[74] {
		return Rules[74]
	}
	return nil
}

// Apply implements [Action].
func (a Mend) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.I)
	s.MentionNode(a.N)
	s.Accepted.Edit(a.N).Set(a.I, a.B)
}

// Explain implements [Action].
func (a Mend) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[72] {
		x.require(x.read("i", "Inst", a.I), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[73] {
		x.require(x.read("b", "Ballot", a.B), "be at least", x.read("accepted", "Ballot", s.Accepted.At(a.N).At(a.I), x.read("n", "Node", a.N), x.read("i", "Inst", a.I)))
	}
	if rule == Rules[74] {
		x.require(x.read("proposal", "Value", s.Proposal.At(a.B).At(a.I), x.read("b", "Ballot", a.B), x.read("i", "Inst", a.I)), "differ from", operand{sort: "", value: int64(0)})
	}
}

// Heal: the node has lost a batch of unknown contents, so Restart has marked its entries after
// instance k as lost, with its promise at that time as the bound. It now treats them as empty,
// because the election of the higher ballot b has ruled out that its lost votes choose a value
// there. The code learns of that election by committing its barrier (core/damage.go).
type Heal struct {
	N Node
	B Ballot
	K Inst
}

// Index implements [Action].
func (Heal) Index() int { return 23 }

// Check implements [Action].
func (a Heal) Check(s *State) *Rule {
	// The ballot has had a master.
	if !s.Elected.At(a.B) && s.Ignored != Rules[75] {
		return Rules[75]
	}
	// The instances are above the ballot's barrier.
	if !(a.K >= s.Barrier.At(a.B)) && s.Ignored != Rules[76] {
		return Rules[76]
	}
	// None of them precedes the ballot's epoch.
	if !((a.K + 1) >= s.BallotEpoch.At(a.B)) && s.Ignored != Rules[77] {
		return Rules[77]
	}
	// The log has not recorded any of them as committed.
	if !(a.K >= s.DiskCommit.At(a.N)) && s.Ignored != Rules[78] {
		return Rules[78]
	}
	// The ballot is higher than the bounds of the lost entries.
	if !a.allInst(s, noLow, noHigh, func(i1 Inst) bool {
		return !((i1 > a.K) && (s.Value.At(a.N).At(i1) == 0)) ||
			(s.Accepted.At(a.N).At(i1) < a.B)
	}) && s.Ignored != Rules[79] {
		return Rules[79]
	}
	// The ballot does not belong to an earlier epoch than the node.
	if !(s.BallotEpoch.At(a.B) >= s.Epoch.At(a.N)) && s.Ignored != Rules[80] {
		return Rules[80]
	}
	return nil
}

// Apply implements [Action].
func (a Heal) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionInst(a.K)
	s.MentionNode(a.N)
	x1 := tabulate(func(from1 int64) int64 {
		return s.Accepted.At(a.N).next(from1)
	}, func(i2 Inst) Ballot {
		return choose[Ballot]((i2 > a.K) && (s.Value.At(a.N).At(i2) == 0), 0, s.Accepted.At(a.N).At(i2))
	})
	x2 := tabulate(func(from2 int64) int64 {
		return s.DiskBallot.At(a.N).next(from2)
	}, func(i3 Inst) Ballot {
		return choose[Ballot]((i3 > a.K) && (s.Value.At(a.N).At(i3) == 0), 0, s.DiskBallot.At(a.N).At(i3))
	})
	x3 := tabulate(func(from3 int64) int64 {
		return min(s.Forgotten.next(from3), s.Vote.At(a.N).next(from3), s.UnsyncedVote.At(a.N).next(from3))
	}, func(c1 Ballot) Map[bool] {
		return tabulate(func(from4 int64) int64 {
			return min(s.Forgotten.At(c1).next(from4), s.Vote.At(a.N).At(c1).next(from4), s.UnsyncedVote.At(a.N).At(c1).next(from4))
		}, func(i4 Inst) bool {
			return s.Forgotten.At(c1).At(i4) || (((i4 > a.K) && (s.Value.At(a.N).At(i4) == 0)) && (i4 > s.Snapshot.At(a.N)) && (s.Vote.At(a.N).At(c1).At(i4) || s.UnsyncedVote.At(a.N).At(c1).At(i4)))
		})
	})
	*s.Accepted.Edit(a.N) = x1
	*s.DiskBallot.Edit(a.N) = x2
	s.Forgotten = x3
}

// Explain implements [Action].
func (a Heal) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[75] {
		x.require(x.read("elected", "", s.Elected.At(a.B), x.read("b", "Ballot", a.B)), "be", operand{value: true})
	}
	if rule == Rules[76] {
		x.require(x.read("k", "Inst", a.K), "be at least", x.read("barrier", "Inst", s.Barrier.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[77] {
		x.require(x.combine(x.read("k", "Inst", a.K), "+", operand{sort: "", value: int64(1)}, a.K+1), "be at least", x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[78] {
		x.require(x.read("k", "Inst", a.K), "be at least", x.read("diskCommit", "Inst", s.DiskCommit.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[79] {
		_ = a.allInst(s, a.K+1, noHigh, func(i5 Inst) bool {
			return !((i5 > a.K) && (s.Value.At(a.N).At(i5) == 0)) ||
				((s.Accepted.At(a.N).At(i5) < a.B) ||
					func() bool {
						x.require(x.read("accepted", "Ballot", s.Accepted.At(a.N).At(i5), x.read("n", "Node", a.N), x.read("i", "Inst", i5)), "be below", x.read("b", "Ballot", a.B))
						x.premise(func() {
							x.require(x.read("i", "Inst", i5), "be at most", x.read("k", "Inst", a.K))
							x.require(x.read("value", "Value", s.Value.At(a.N).At(i5), x.read("n", "Node", a.N), x.read("i", "Inst", i5)), "differ from", operand{sort: "", value: int64(0)})
						})
						return false
					}())
		})
	}
	if rule == Rules[80] {
		x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)), "be at least", x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))
	}
}

func (a Heal) allInst(s *State, low, high int64, holds func(int64) bool) bool {
	if !holdsAround(a.K, low, high, holds) {
		return false
	}
	return allMentioned(s.mentionedInst, nil, low, high, holds)
}

// Tick: time passes, and the clocks now have the given readings. Its guards are the bound on the
// drift of clocks. Only the theorems that exclude a Jump depend on them.
type Tick struct {
	Now Map[Time] // [Node -> Time]
}

// Index implements [Action].
func (Tick) Index() int { return 24 }

// Check implements [Action].
func (a Tick) Check(s *State) *Rule {
	// No clock runs backwards.
	if !a.nodes(s).all(nil, func(a1 Node) bool {
		return a.Now.At(a1) >= s.Clock.At(a1)
	}) && s.Ignored != Rules[81] {
		return Rules[81]
	}
	// No clock advances more than 4 % further than any other.
	if !a.nodes(s).all(nil, func(a2 Node) bool {
		return !(a.Now.At(a2) > s.Clock.At(a2)) ||
			a.nodes(s).all(nil, func(m1 Node) bool {
				return (25 * (a.Now.At(a2) - s.Clock.At(a2))) <= (26 * (a.Now.At(m1) - s.Clock.At(m1)))
			})
	}) && s.Ignored != Rules[82] {
		return Rules[82]
	}
	return nil
}

// Apply implements [Action].
func (a Tick) Apply(s *State) {
	for key1 := range a.Now.All() {
		s.MentionNode(key1)
	}
	x1 := tabulate(func(from1 int64) int64 {
		return a.Now.next(from1)
	}, func(a3 Node) Time {
		return a.Now.At(a3)
	})
	s.Clock = x1
}

// Explain implements [Action].
func (a Tick) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[81] {
		_ = a.nodes(s).all(nil, func(a4 Node) bool {
			return (a.Now.At(a4) >= s.Clock.At(a4)) ||
				func() bool {
					x.require(x.read("now", "Time", a.Now.At(a4), x.read("a", "Node", a4)), "be at least", x.read("clock", "Time", s.Clock.At(a4), x.read("a", "Node", a4)))
					return false
				}()
		})
	}
	if rule == Rules[82] {
		_ = a.nodes(s).all(nil, func(a5 Node) bool {
			return !(a.Now.At(a5) > s.Clock.At(a5)) ||
				a.nodes(s).all(nil, func(m2 Node) bool {
					return ((25 * (a.Now.At(a5) - s.Clock.At(a5))) <= (26 * (a.Now.At(m2) - s.Clock.At(m2)))) ||
						func() bool {
							x.require(x.combine(x.read("now", "Time", a.Now.At(a5), x.read("a", "Node", a5)), "-", x.read("clock", "Time", s.Clock.At(a5), x.read("a", "Node", a5)), a.Now.At(a5)-s.Clock.At(a5)), "be at most", x.combine(x.combine(operand{sort: "", value: int64(26)}, "*", x.combine(x.read("now", "Time", a.Now.At(m2), x.read("m", "Node", m2)), "-", x.read("clock", "Time", s.Clock.At(m2), x.read("m", "Node", m2)), a.Now.At(m2)-s.Clock.At(m2)), 26*(a.Now.At(m2)-s.Clock.At(m2))), "/", operand{sort: "", value: int64(25)}, (26*(a.Now.At(m2)-s.Clock.At(m2)))/25))
							x.premise(func() {
								x.require(x.read("now", "Time", a.Now.At(a5), x.read("a", "Node", a5)), "be at most", x.read("clock", "Time", s.Clock.At(a5), x.read("a", "Node", a5)))
							})
							return false
						}()
				})
		})
	}
}

func (a Tick) nodes(s *State) NodeSet {
	nodes := s.nodes
	for key2 := range a.Now.All() {
		nodes = nodes.With(key2)
	}
	return nodes
}

// Jump: the clocks take any readings, for example because a machine was paused with its clock.
type Jump struct {
	Now Map[Time] // [Node -> Time]
}

// Index implements [Action].
func (Jump) Index() int { return 25 }

// Check implements [Action].
func (a Jump) Check(s *State) *Rule {
	return nil
}

// Apply implements [Action].
func (a Jump) Apply(s *State) {
	for key1 := range a.Now.All() {
		s.MentionNode(key1)
	}
	x1 := tabulate(func(from1 int64) int64 {
		return a.Now.next(from1)
	}, func(a1 Node) Time {
		return a.Now.At(a1)
	})
	s.Clock = x1
	s.Drifted = true
}

// Explain implements [Action].
func (a Jump) Explain(s *State, rule *Rule, x *Explanation) {
}

// LeaseRequest: the master requests a lease that ends at the time t on its clock.
type LeaseRequest struct {
	N Node
	T Time
}

// Index implements [Action].
func (LeaseRequest) Index() int { return 26 }

// Check implements [Action].
func (a LeaseRequest) Check(s *State) *Rule {
	// The node is master.
	if !s.Master.At(a.N) && s.Ignored != Rules[83] {
		return Rules[83]
	}
	// The lease ends at most one period after the request is sent.
	if !(a.T <= (s.Clock.At(a.N) + s.Constants.Period(s.Promised.At(a.N)))) && s.Ignored != Rules[84] {
		return Rules[84]
	}
	return nil
}

// Apply implements [Action].
func (a LeaseRequest) Apply(s *State) {
	s.MentionNode(a.N)
	x1 := s.Promised.At(a.N)
	x2 := max(s.Requested.At(s.Promised.At(a.N)), a.T)
	s.Requested.Set(x1, x2)
}

// Explain implements [Action].
func (a LeaseRequest) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[83] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[84] {
		x.require(x.read("t", "Time", a.T), "be at most", x.combine(x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)), "+", x.read("Period", "Time", s.Constants.Period(s.Promised.At(a.N)), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))), s.Clock.At(a.N)+s.Constants.Period(s.Promised.At(a.N))))
	}
}

// LeaseGrant: the node grants the request t of ballot b until the time end on its own clock. The
// grant replaces any earlier grant, quarantine and stored lease period.
type LeaseGrant struct {
	N   Node
	B   Ballot
	T   Time
	End Time
}

// Index implements [Action].
func (LeaseGrant) Index() int { return 27 }

// Check implements [Action].
func (a LeaseGrant) Check(s *State) *Rule {
	// The master of the ballot has sent the request.
	if !(a.T <= s.Requested.At(a.B)) && s.Ignored != Rules[85] {
		return Rules[85]
	}
	// The ballot is the one that the node has promised.
	if !(a.B == s.Promised.At(a.N)) && s.Ignored != Rules[86] {
		return Rules[86]
	}
	// The ballot's epoch names this disk as a voter.
	if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) != 0) && s.Ignored != Rules[87] {
		return Rules[87]
	}
	// The node has entered the epoch of the ballot.
	if !(s.Epoch.At(a.N) >= s.BallotEpoch.At(a.B)) && s.Ignored != Rules[88] {
		return Rules[88]
	}
	// The grant outlasts the master's period in spite of clock drift.
	if !((25 * (a.End - s.Clock.At(a.N))) >= (26 * s.Constants.Period(a.B))) && s.Ignored != Rules[89] {
		return Rules[89]
	}
	return nil
}

// Apply implements [Action].
func (a LeaseGrant) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	x1 := max(s.UnsentGrant.At(a.N).At(a.B), a.T)
	x2 := min(s.DiskPeriod.At(a.N), s.Constants.Period(a.B))
	s.Grant.Set(a.N, a.B)
	s.GrantEnd.Set(a.N, a.End)
	s.UnsentGrant.Edit(a.N).Set(a.B, x1)
	s.DiskPeriod.Set(a.N, x2)
}

// Explain implements [Action].
func (a LeaseGrant) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[85] {
		x.require(x.read("t", "Time", a.T), "be at most", x.read("requested", "Time", s.Requested.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[86] {
		x.require(x.read("b", "Ballot", a.B), "be", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[87] {
		x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("n", "Node", a.N)), "differ from", operand{sort: "", value: int64(0)})
	}
	if rule == Rules[88] {
		x.require(x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[89] {
		x.require(x.combine(x.read("end", "Time", a.End), "-", x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)), a.End-s.Clock.At(a.N)), "be at least", x.combine(x.combine(operand{sort: "", value: int64(26)}, "*", x.read("Period", "Time", s.Constants.Period(a.B), x.read("b", "Ballot", a.B)), 26*s.Constants.Period(a.B)), "/", operand{sort: "", value: int64(25)}, (26*s.Constants.Period(a.B))/25))
	}
}

// SendGrant: the node sends its grants for ballot b, up to the request t.
type SendGrant struct {
	N Node
	B Ballot
	T Time
}

// Index implements [Action].
func (SendGrant) Index() int { return 28 }

// Check implements [Action].
func (a SendGrant) Check(s *State) *Rule {
	// The node has granted the request since its last restart.
	if !(a.T <= s.UnsentGrant.At(a.N).At(a.B)) && s.Ignored != Rules[90] {
		return Rules[90]
	}
	// The promise of the ballot is on disk.
	if !(s.DiskPromise.At(a.N) >= a.B) && s.Ignored != Rules[91] {
		return Rules[91]
	}
	// The epoch of the ballot is on disk.
	if !(s.DiskEpoch.At(a.N) >= s.BallotEpoch.At(a.B)) && s.Ignored != Rules[92] {
		return Rules[92]
	}
	// The lease period is on disk, unless a later grant has replaced this one.
	if !(!(s.Grant.At(a.N) == a.B) || (s.DiskPeriod.At(a.N) >= s.Constants.Period(a.B))) && s.Ignored != Rules[93] {
		return Rules[93]
	}
	return nil
}

// Apply implements [Action].
func (a SendGrant) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	x1 := max(s.SentGrant.At(a.N).At(a.B), a.T)
	s.SentGrant.Edit(a.N).Set(a.B, x1)
}

// Explain implements [Action].
func (a SendGrant) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[90] {
		x.require(x.read("t", "Time", a.T), "be at most", x.read("unsentGrant", "Time", s.UnsentGrant.At(a.N).At(a.B), x.read("n", "Node", a.N), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[91] {
		x.require(x.read("b", "Ballot", a.B), "be at most", x.read("diskPromise", "Ballot", s.DiskPromise.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[92] {
		x.require(x.read("diskEpoch", "Inst", s.DiskEpoch.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B)))
	}
	if rule == Rules[93] {
		x.require(x.read("diskPeriod", "Time", s.DiskPeriod.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("Period", "Time", s.Constants.Period(a.B), x.read("b", "Ballot", a.B)))
		x.premise(func() {
			x.require(x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N)), "differ from", x.read("b", "Ballot", a.B))
		})
	}
}

// LeaseHold: the master extends its lease to the time t with the grants of the nodes in q.
type LeaseHold struct {
	N Node
	T Time
	Q NodeSet
}

// Index implements [Action].
func (LeaseHold) Index() int { return 29 }

// Check implements [Action].
func (a LeaseHold) Check(s *State) *Rule {
	// The nodes are a quorum of the master's epoch.
	if !contains(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), a.Q) && s.Ignored != Rules[94] {
		return Rules[94]
	}
	// Each of them has sent a grant for a lease that lasts this long.
	if !a.Q.all(nil, func(a1 Node) bool {
		return s.SentGrant.At(a1).At(s.Promised.At(a.N)) >= a.T
	}) && s.Ignored != Rules[95] {
		return Rules[95]
	}
	return nil
}

// Apply implements [Action].
func (a LeaseHold) Apply(s *State) {
	s.MentionNode(a.N)
	for element1 := range a.Q.All() {
		s.MentionNode(element1)
	}
	x1 := max(s.LeaseEnd.At(a.N), a.T)
	s.LeaseEnd.Set(a.N, x1)
}

// Explain implements [Action].
func (a LeaseHold) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[94] {
		x.require(x.read("q", "", a.Q), "be in", x.read("Quorums", "", s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), x.read("voters", "Value", s.Voters.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))))
	}
	if rule == Rules[95] {
		_ = a.Q.all(nil, func(a2 Node) bool {
			return (s.SentGrant.At(a2).At(s.Promised.At(a.N)) >= a.T) ||
				func() bool {
					x.require(x.read("sentGrant", "Time", s.SentGrant.At(a2).At(s.Promised.At(a.N)), x.read("a", "Node", a2), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))), "be at least", x.read("t", "Time", a.T))
					return false
				}()
		})
	}
}

// HandOver: the node announces that it has left ballot b, so that the grants can end early.
type HandOver struct {
	N Node
	B Ballot
}

// Index implements [Action].
func (HandOver) Index() int { return 30 }

// Check implements [Action].
func (a HandOver) Check(s *State) *Rule {
	// The node has been the master of the ballot.
	if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) == s.Constants.Owner(a.B)) && s.Elected.At(a.B)) && s.Ignored != Rules[96] {
		return Rules[96]
	}
	// The node is no longer master.
	if s.Master.At(a.N) && s.Ignored != Rules[97] {
		return Rules[97]
	}
	return nil
}

// Apply implements [Action].
func (a HandOver) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	s.Released.Set(a.B, true)
}

// Explain implements [Action].
func (a HandOver) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[96] {
		if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) == s.Constants.Owner(a.B))) {
			if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N) != 0) {
				x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("n", "Node", a.N)), "differ from", operand{sort: "", value: int64(0)})
			} else {
				x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(a.B)), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(a.B)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(a.B), x.read("b", "Ballot", a.B))), x.read("n", "Node", a.N)), "be", x.read("Owner", "Member", s.Constants.Owner(a.B), x.read("b", "Ballot", a.B)))
			}
		} else {
			x.require(x.read("elected", "", s.Elected.At(a.B), x.read("b", "Ballot", a.B)), "be", operand{value: true})
		}
	}
	if rule == Rules[97] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
	}
}

// Release: the node ends its grant or its quarantine, because ballot b was released.
type Release struct {
	N Node
	B Ballot
}

// Index implements [Action].
func (Release) Index() int { return 31 }

// Check implements [Action].
func (a Release) Check(s *State) *Rule {
	// The master has released the ballot.
	if !s.Released.At(a.B) && s.Ignored != Rules[98] {
		return Rules[98]
	}
	// The grant is for that ballot, or for an earlier one of the same owner.
	if !((s.Grant.At(a.N) <= a.B) && (s.Constants.Owner(s.Grant.At(a.N)) == s.Constants.Owner(a.B))) && s.Ignored != Rules[99] {
		return Rules[99]
	}
	return nil
}

// Apply implements [Action].
func (a Release) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionNode(a.N)
	s.GrantEnd.Set(a.N, 0)
}

// Explain implements [Action].
func (a Release) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[98] {
		x.require(x.read("released", "", s.Released.At(a.B), x.read("b", "Ballot", a.B)), "be", operand{value: true})
	}
	if rule == Rules[99] {
		if !(s.Grant.At(a.N) <= a.B) {
			x.require(x.read("b", "Ballot", a.B), "be at least", x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N)))
		} else {
			x.require(x.read("Owner", "Member", s.Constants.Owner(s.Grant.At(a.N)), x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N))), "be", x.read("Owner", "Member", s.Constants.Owner(a.B), x.read("b", "Ballot", a.B)))
		}
	}
}

// Drop: a node that has left its ballot ends its grant to itself.
type Drop struct {
	N Node
}

// Index implements [Action].
func (Drop) Index() int { return 32 }

// Check implements [Action].
func (a Drop) Check(s *State) *Rule {
	// The node is not master.
	if s.Master.At(a.N) && s.Ignored != Rules[100] {
		return Rules[100]
	}
	// The grant is for one of its own ballots.
	if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), a.N) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), a.N) == s.Constants.Owner(s.Grant.At(a.N)))) && s.Ignored != Rules[101] {
		return Rules[101]
	}
	return nil
}

// Apply implements [Action].
func (a Drop) Apply(s *State) {
	s.MentionNode(a.N)
	s.GrantEnd.Set(a.N, 0)
}

// Explain implements [Action].
func (a Drop) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[100] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: false})
	}
	if rule == Rules[101] {
		if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), a.N) != 0) {
			x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(s.Grant.At(a.N)), x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N)))), x.read("n", "Node", a.N)), "differ from", operand{sort: "", value: int64(0)})
		} else {
			x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), a.N), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(s.Grant.At(a.N))), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(s.Grant.At(a.N)), x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N)))), x.read("n", "Node", a.N)), "be", x.read("Owner", "Member", s.Constants.Owner(s.Grant.At(a.N)), x.read("grant", "Ballot", s.Grant.At(a.N), x.read("n", "Node", a.N))))
		}
	}
}

// Read: the master serves a read without sending a message.
type Read struct {
	N Node
}

// Index implements [Action].
func (Read) Index() int { return 33 }

// Check implements [Action].
func (a Read) Check(s *State) *Rule {
	// The node is master.
	if !s.Master.At(a.N) && s.Ignored != Rules[102] {
		return Rules[102]
	}
	// It has committed its barrier.
	if !(s.Commit.At(a.N) >= s.Barrier.At(s.Promised.At(a.N))) && s.Ignored != Rules[103] {
		return Rules[103]
	}
	// The instance after its commit index belongs to its epoch.
	if !((s.Epoch.At(a.N) <= (s.Commit.At(a.N) + 1)) && ((s.EpochEnd.At(s.Epoch.At(a.N)) == 0) || ((s.Commit.At(a.N) + 1) < s.EpochEnd.At(s.Epoch.At(a.N))))) && s.Ignored != Rules[104] {
		return Rules[104]
	}
	// Its lease has not expired.
	if !(s.LeaseEnd.At(a.N) > s.Clock.At(a.N)) && s.Ignored != Rules[105] {
		return Rules[105]
	}
	return nil
}

// Apply implements [Action].
func (a Read) Apply(s *State) {
	s.MentionNode(a.N)
	x1 := s.StaleRead || (s.Commit.At(a.N) < s.Decided)
	s.StaleRead = x1
	s.LeaseUsed = true
}

// Explain implements [Action].
func (a Read) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[102] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[103] {
		x.require(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("barrier", "Inst", s.Barrier.At(s.Promised.At(a.N)), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))))
	}
	if rule == Rules[104] {
		if !(s.Epoch.At(a.N) <= (s.Commit.At(a.N) + 1)) {
			x.require(x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)), "be at most", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1))
		} else {
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), "be", operand{sort: "", value: int64(0)})
			x.require(x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))))
		}
	}
	if rule == Rules[105] {
		x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(a.N), x.read("n", "Node", a.N)), "be above", x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)))
	}
}

// BeginRead: a read arrives at the server process p, and waits for its request r.
type BeginRead struct {
	P Process
	R Request
}

// Index implements [Action].
func (BeginRead) Index() int { return 34 }

// Check implements [Action].
func (a BeginRead) Check(s *State) *Rule {
	// The process has not sent the request yet.
	if !(a.R > s.Asked.At(a.P)) && s.Ignored != Rules[106] {
		return Rules[106]
	}
	return nil
}

// Apply implements [Action].
func (a BeginRead) Apply(s *State) {
	s.MentionProcess(a.P)
	s.MentionRequest(a.R)
	x1 := s.Decided
	s.ReadFloor.Edit(a.P).Set(a.R, x1)
}

// Explain implements [Action].
func (a BeginRead) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[106] {
		x.require(x.read("r", "Request", a.R), "be above", x.read("asked", "Request", s.Asked.At(a.P), x.read("p", "Process", a.P)))
	}
}

// AskReadIndex: the process sends its request r. A master sends it to the voters.
type AskReadIndex struct {
	P Process
	R Request
}

// Index implements [Action].
func (AskReadIndex) Index() int { return 35 }

// Check implements [Action].
func (a AskReadIndex) Check(s *State) *Rule {
	// The request has a higher number than all earlier ones of the process.
	if !(a.R > s.Asked.At(a.P)) && s.Ignored != Rules[107] {
		return Rules[107]
	}
	return nil
}

// Apply implements [Action].
func (a AskReadIndex) Apply(s *State) {
	s.MentionProcess(a.P)
	s.MentionRequest(a.R)
	s.Asked.Set(a.P, a.R)
}

// Explain implements [Action].
func (a AskReadIndex) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[107] {
		x.require(x.read("r", "Request", a.R), "be above", x.read("asked", "Request", s.Asked.At(a.P), x.read("p", "Process", a.P)))
	}
}

// AnswerReadIndex: a master with a lease responds to the request r of process p with the index i.
type AnswerReadIndex struct {
	N Node
	P Process
	R Request
	I Inst
}

// Index implements [Action].
func (AnswerReadIndex) Index() int { return 36 }

// Check implements [Action].
func (a AnswerReadIndex) Check(s *State) *Rule {
	// The process has sent the request.
	if !(a.R <= s.Asked.At(a.P)) && s.Ignored != Rules[108] {
		return Rules[108]
	}
	// The node is master.
	if !s.Master.At(a.N) && s.Ignored != Rules[109] {
		return Rules[109]
	}
	// It has committed its barrier.
	if !(s.Commit.At(a.N) >= s.Barrier.At(s.Promised.At(a.N))) && s.Ignored != Rules[110] {
		return Rules[110]
	}
	// The instance after its commit index belongs to its epoch.
	if !((s.Epoch.At(a.N) <= (s.Commit.At(a.N) + 1)) && ((s.EpochEnd.At(s.Epoch.At(a.N)) == 0) || ((s.Commit.At(a.N) + 1) < s.EpochEnd.At(s.Epoch.At(a.N))))) && s.Ignored != Rules[111] {
		return Rules[111]
	}
	// Its lease has not expired.
	if !(s.LeaseEnd.At(a.N) > s.Clock.At(a.N)) && s.Ignored != Rules[112] {
		return Rules[112]
	}
	// The index is at least the master's commit index.
	if !(a.I >= s.Commit.At(a.N)) && s.Ignored != Rules[113] {
		return Rules[113]
	}
	return nil
}

// Apply implements [Action].
func (a AnswerReadIndex) Apply(s *State) {
	s.MentionInst(a.I)
	s.MentionProcess(a.P)
	s.MentionRequest(a.R)
	s.MentionNode(a.N)
	s.ReadIndex.Edit(a.P).Edit(a.R).Set(a.I, true)
	s.LeaseUsed = true
}

// Explain implements [Action].
func (a AnswerReadIndex) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[108] {
		x.require(x.read("r", "Request", a.R), "be at most", x.read("asked", "Request", s.Asked.At(a.P), x.read("p", "Process", a.P)))
	}
	if rule == Rules[109] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[110] {
		x.require(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("barrier", "Inst", s.Barrier.At(s.Promised.At(a.N)), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))))
	}
	if rule == Rules[111] {
		if !(s.Epoch.At(a.N) <= (s.Commit.At(a.N) + 1)) {
			x.require(x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)), "be at most", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1))
		} else {
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), "be", operand{sort: "", value: int64(0)})
			x.require(x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))))
		}
	}
	if rule == Rules[112] {
		x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(a.N), x.read("n", "Node", a.N)), "be above", x.read("clock", "Time", s.Clock.At(a.N), x.read("n", "Node", a.N)))
	}
	if rule == Rules[113] {
		x.require(x.read("i", "Inst", a.I), "be at least", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
}

// AwaitVoters: the request r of process p arrives at the process m, and waits for its request s.
type AwaitVoters struct {
	M Process
	S Request
	P Process
	R Request
}

// Index implements [Action].
func (AwaitVoters) Index() int { return 37 }

// Check implements [Action].
func (a AwaitVoters) Check(s *State) *Rule {
	// The process p has sent its request.
	if !(a.R <= s.Asked.At(a.P)) && s.Ignored != Rules[114] {
		return Rules[114]
	}
	// The process m has not sent its request yet.
	if !(a.S > s.Asked.At(a.M)) && s.Ignored != Rules[115] {
		return Rules[115]
	}
	return nil
}

// Apply implements [Action].
func (a AwaitVoters) Apply(s *State) {
	s.MentionProcess(a.M)
	s.MentionProcess(a.P)
	s.MentionRequest(a.S)
	s.MentionRequest(a.R)
	x1 := s.Decided
	s.Awaited.Edit(a.M).Edit(a.P).Set(a.R, a.S)
	s.ReadFloor.Edit(a.M).Set(a.S, x1)
}

// Explain implements [Action].
func (a AwaitVoters) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[114] {
		x.require(x.read("r", "Request", a.R), "be at most", x.read("asked", "Request", s.Asked.At(a.P), x.read("p", "Process", a.P)))
	}
	if rule == Rules[115] {
		x.require(x.read("s", "Request", a.S), "be above", x.read("asked", "Request", s.Asked.At(a.M), x.read("m", "Process", a.M)))
	}
}

// Confirm: the node confirms ballot b for the request r of process p. That is either the master's
// process, or the node's own at the moment when it sends the request.
type Confirm struct {
	N Node
	B Ballot
	P Process
	R Request
}

// Index implements [Action].
func (Confirm) Index() int { return 38 }

// Check implements [Action].
func (a Confirm) Check(s *State) *Rule {
	// The process has sent the request.
	if !(a.R <= s.Asked.At(a.P)) && s.Ignored != Rules[116] {
		return Rules[116]
	}
	// The node has promised no higher ballot.
	if !(s.Promised.At(a.N) <= a.B) && s.Ignored != Rules[117] {
		return Rules[117]
	}
	return nil
}

// Apply implements [Action].
func (a Confirm) Apply(s *State) {
	s.MentionBallot(a.B)
	s.MentionProcess(a.P)
	s.MentionRequest(a.R)
	s.MentionNode(a.N)
	x1 := max(s.Confirmed.At(a.N).At(a.B).At(a.P), a.R)
	s.Confirmed.Edit(a.N).Edit(a.B).Set(a.P, x1)
}

// Explain implements [Action].
func (a Confirm) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[116] {
		x.require(x.read("r", "Request", a.R), "be at most", x.read("asked", "Request", s.Asked.At(a.P), x.read("p", "Process", a.P)))
	}
	if rule == Rules[117] {
		x.require(x.read("b", "Ballot", a.B), "be at least", x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)))
	}
}

// AnswerConfirmed: a master with the process m responds to the request r of process p with the
// index i, because the nodes in q have confirmed it. No guard reads a clock.
type AnswerConfirmed struct {
	N Node
	M Process
	P Process
	R Request
	I Inst
	Q NodeSet
}

// Index implements [Action].
func (AnswerConfirmed) Index() int { return 39 }

// Check implements [Action].
func (a AnswerConfirmed) Check(s *State) *Rule {
	// The process has sent the request.
	if !(a.R <= s.Asked.At(a.P)) && s.Ignored != Rules[118] {
		return Rules[118]
	}
	// The node is master.
	if !s.Master.At(a.N) && s.Ignored != Rules[119] {
		return Rules[119]
	}
	// It has committed its barrier.
	if !(s.Commit.At(a.N) >= s.Barrier.At(s.Promised.At(a.N))) && s.Ignored != Rules[120] {
		return Rules[120]
	}
	// The instance after its commit index belongs to its epoch.
	if !((s.Epoch.At(a.N) <= (s.Commit.At(a.N) + 1)) && ((s.EpochEnd.At(s.Epoch.At(a.N)) == 0) || ((s.Commit.At(a.N) + 1) < s.EpochEnd.At(s.Epoch.At(a.N))))) && s.Ignored != Rules[121] {
		return Rules[121]
	}
	// The nodes are a quorum of the master's epoch.
	if !contains(s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), a.Q) && s.Ignored != Rules[122] {
		return Rules[122]
	}
	// Each of the others has confirmed the master's ballot after the request was sent.
	if !a.Q.all(nil, func(a1 Node) bool {
		return ((a1 == a.N) || (s.Confirmed.At(a1).At(s.Promised.At(a.N)).At(a.P) >= a.R)) || ((s.Awaited.At(a.M).At(a.P).At(a.R) != 0) && (s.Confirmed.At(a1).At(s.Promised.At(a.N)).At(a.M) >= s.Awaited.At(a.M).At(a.P).At(a.R)))
	}) && s.Ignored != Rules[123] {
		return Rules[123]
	}
	// The index is at least the master's commit index.
	if !(a.I >= s.Commit.At(a.N)) && s.Ignored != Rules[124] {
		return Rules[124]
	}
	return nil
}

// Apply implements [Action].
func (a AnswerConfirmed) Apply(s *State) {
	s.MentionInst(a.I)
	s.MentionProcess(a.M)
	s.MentionProcess(a.P)
	s.MentionRequest(a.R)
	s.MentionNode(a.N)
	for element1 := range a.Q.All() {
		s.MentionNode(element1)
	}
	s.ReadIndex.Edit(a.P).Edit(a.R).Set(a.I, true)
}

// Explain implements [Action].
func (a AnswerConfirmed) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[118] {
		x.require(x.read("r", "Request", a.R), "be at most", x.read("asked", "Request", s.Asked.At(a.P), x.read("p", "Process", a.P)))
	}
	if rule == Rules[119] {
		x.require(x.read("master", "", s.Master.At(a.N), x.read("n", "Node", a.N)), "be", operand{value: true})
	}
	if rule == Rules[120] {
		x.require(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "be at least", x.read("barrier", "Inst", s.Barrier.At(s.Promised.At(a.N)), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N))))
	}
	if rule == Rules[121] {
		if !(s.Epoch.At(a.N) <= (s.Commit.At(a.N) + 1)) {
			x.require(x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)), "be at most", x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1))
		} else {
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))), "be", operand{sort: "", value: int64(0)})
			x.require(x.combine(x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(a.N)+1), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N))))
		}
	}
	if rule == Rules[122] {
		x.require(x.read("q", "", a.Q), "be in", x.read("Quorums", "", s.Constants.Quorums(s.Voters.At(s.Epoch.At(a.N))), x.read("voters", "Value", s.Voters.At(s.Epoch.At(a.N)), x.read("epoch", "Inst", s.Epoch.At(a.N), x.read("n", "Node", a.N)))))
	}
	if rule == Rules[123] {
		_ = a.Q.all(nil, func(a2 Node) bool {
			return (((a2 == a.N) || (s.Confirmed.At(a2).At(s.Promised.At(a.N)).At(a.P) >= a.R)) || ((s.Awaited.At(a.M).At(a.P).At(a.R) != 0) && (s.Confirmed.At(a2).At(s.Promised.At(a.N)).At(a.M) >= s.Awaited.At(a.M).At(a.P).At(a.R)))) ||
				func() bool {
					x.require(x.read("a", "Node", a2), "be", x.read("n", "Node", a.N))
					x.require(x.read("confirmed", "Request", s.Confirmed.At(a2).At(s.Promised.At(a.N)).At(a.P), x.read("a", "Node", a2), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("p", "Process", a.P)), "be at least", x.read("r", "Request", a.R))
					if !(s.Awaited.At(a.M).At(a.P).At(a.R) != 0) {
						x.require(x.read("awaited", "Request", s.Awaited.At(a.M).At(a.P).At(a.R), x.read("m", "Process", a.M), x.read("p", "Process", a.P), x.read("r", "Request", a.R)), "differ from", operand{sort: "", value: int64(0)})
					} else {
						x.require(x.read("confirmed", "Request", s.Confirmed.At(a2).At(s.Promised.At(a.N)).At(a.M), x.read("a", "Node", a2), x.read("promised", "Ballot", s.Promised.At(a.N), x.read("n", "Node", a.N)), x.read("m", "Process", a.M)), "be at least", x.read("awaited", "Request", s.Awaited.At(a.M).At(a.P).At(a.R), x.read("m", "Process", a.M), x.read("p", "Process", a.P), x.read("r", "Request", a.R)))
					}
					return false
				}()
		})
	}
	if rule == Rules[124] {
		x.require(x.read("i", "Inst", a.I), "be at least", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
}

// FinishRead: the node serves a read that waits for the request r of process p. It uses the index
// i from the response to the request s.
type FinishRead struct {
	N Node
	P Process
	R Request
	S Request
	I Inst
}

// Index implements [Action].
func (FinishRead) Index() int { return 40 }

// Check implements [Action].
func (a FinishRead) Check(s *State) *Rule {
	// A master has responded with the index to the read's request, or to a later one.
	if !((a.S >= a.R) && s.ReadIndex.At(a.P).At(a.S).At(a.I)) && s.Ignored != Rules[125] {
		return Rules[125]
	}
	// The node has committed the index.
	if !(s.Commit.At(a.N) >= a.I) && s.Ignored != Rules[126] {
		return Rules[126]
	}
	return nil
}

// Apply implements [Action].
func (a FinishRead) Apply(s *State) {
	s.MentionInst(a.I)
	s.MentionProcess(a.P)
	s.MentionRequest(a.R)
	s.MentionRequest(a.S)
	s.MentionNode(a.N)
	x1 := s.StaleRead || (s.Commit.At(a.N) < s.ReadFloor.At(a.P).At(a.R))
	s.StaleRead = x1
}

// Explain implements [Action].
func (a FinishRead) Explain(s *State, rule *Rule, x *Explanation) {
	if rule == Rules[125] {
		if !(a.S >= a.R) {
			x.require(x.read("r", "Request", a.R), "be at most", x.read("s", "Request", a.S))
		} else {
			x.require(x.read("readIndex", "", s.ReadIndex.At(a.P).At(a.S).At(a.I), x.read("p", "Process", a.P), x.read("s", "Request", a.S), x.read("i", "Inst", a.I)), "be", operand{value: true})
		}
	}
	if rule == Rules[126] {
		x.require(x.read("i", "Inst", a.I), "be at most", x.read("commit", "Inst", s.Commit.At(a.N), x.read("n", "Node", a.N)))
	}
}

// Invariants lists the conjuncts of the inductive invariant.
var Invariants = []Property{
	{
		Name:      "I_EpochEnd",
		Doc:       "Epochs are not empty, and the last one has no end.",
		Variables: []string{"lastEpoch", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e1 Inst) bool {
				return !(s.EpochEnd.At(e1) != 0) ||
					((e1 < s.EpochEnd.At(e1)) && (s.EpochEnd.At(e1) <= s.LastEpoch))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e2 Inst) bool {
				return !(s.EpochEnd.At(e2) != 0) ||
					(((e2 < s.EpochEnd.At(e2)) && (s.EpochEnd.At(e2) <= s.LastEpoch)) ||
						func() bool {
							if !(e2 < s.EpochEnd.At(e2)) {
								x.require(x.read("e", "Inst", e2), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)))
							} else {
								x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be at most", x.read("lastEpoch", "Inst", s.LastEpoch))
							}
							x.premise(func() {
								x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_FirstEpoch",
		Doc:       "The initial voters have an epoch.",
		Variables: []string{"lastEpoch", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return (0 == s.LastEpoch) || (s.EpochEnd.At(0) != 0)
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			x.require(operand{sort: "", value: int64(0)}, "be", x.read("lastEpoch", "Inst", s.LastEpoch))
			x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(0), operand{sort: "", value: int64(0)}), "differ from", operand{sort: "", value: int64(0)})
		},
	},
	{
		Name:      "I_EpochOrder",
		Doc:       "Epochs do not overlap.",
		Variables: []string{"lastEpoch", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e1 Inst) bool {
				return !((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(f1 Inst) bool {
						return !((f1 == s.LastEpoch) || (s.EpochEnd.At(f1) != 0)) ||
							(((e1 == f1) || ((s.EpochEnd.At(e1) != 0) && (s.EpochEnd.At(e1) <= f1))) || ((s.EpochEnd.At(f1) != 0) && (s.EpochEnd.At(f1) <= e1)))
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e2 Inst) bool {
				return !((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(f2 Inst) bool {
						return !((f2 == s.LastEpoch) || (s.EpochEnd.At(f2) != 0)) ||
							((((e2 == f2) || ((s.EpochEnd.At(e2) != 0) && (s.EpochEnd.At(e2) <= f2))) || ((s.EpochEnd.At(f2) != 0) && (s.EpochEnd.At(f2) <= e2))) ||
								func() bool {
									x.require(x.read("e", "Inst", e2), "be", x.read("f", "Inst", f2))
									if !(s.EpochEnd.At(e2) != 0) {
										x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be at most", x.read("f", "Inst", f2))
									}
									if !(s.EpochEnd.At(f2) != 0) {
										x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(f2), x.read("f", "Inst", f2)), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(f2), x.read("f", "Inst", f2)), "be at most", x.read("e", "Inst", e2))
									}
									x.premise(func() {
										if e2 == s.LastEpoch {
											x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
										} else {
											x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
										}
										if f2 == s.LastEpoch {
											x.require(x.read("f", "Inst", f2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
										} else {
											x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(f2), x.read("f", "Inst", f2)), "be", operand{sort: "", value: int64(0)})
										}
									})
									return false
								}())
					})
			})
		},
	},
	{
		Name:      "I_NodeEpoch",
		Doc:       "A node is in an epoch that has begun.",
		Variables: []string{"epoch", "diskEpoch", "decided", "lastEpoch", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return ((s.Epoch.At(n1) == s.LastEpoch) || (s.EpochEnd.At(s.Epoch.At(n1)) != 0)) && (s.Epoch.At(n1) <= (s.Decided + 1)) && (s.DiskEpoch.At(n1) <= s.Epoch.At(n1))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return (((s.Epoch.At(n2) == s.LastEpoch) || (s.EpochEnd.At(s.Epoch.At(n2)) != 0)) && (s.Epoch.At(n2) <= (s.Decided + 1)) && (s.DiskEpoch.At(n2) <= s.Epoch.At(n2))) ||
					func() bool {
						if !(((s.Epoch.At(n2) == s.LastEpoch) || (s.EpochEnd.At(s.Epoch.At(n2)) != 0)) && (s.Epoch.At(n2) <= (s.Decided + 1))) {
							if !((s.Epoch.At(n2) == s.LastEpoch) || (s.EpochEnd.At(s.Epoch.At(n2)) != 0)) {
								x.require(x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)), "be", x.read("lastEpoch", "Inst", s.LastEpoch))
								x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "differ from", operand{sort: "", value: int64(0)})
							} else {
								x.require(x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)), "be at most", x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1))
							}
						} else {
							x.require(x.read("diskEpoch", "Inst", s.DiskEpoch.At(n2), x.read("n", "Node", n2)), "be at most", x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)))
						}
						return false
					}()
			})
		},
	},
	{
		Name:      "I_BallotEpoch",
		Doc:       "A ballot belongs to an epoch that has begun.",
		Variables: []string{"ballotEpoch", "decided", "lastEpoch", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return ((s.BallotEpoch.At(b1) == s.LastEpoch) || (s.EpochEnd.At(s.BallotEpoch.At(b1)) != 0)) && (s.BallotEpoch.At(b1) <= (s.Decided + 1))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return (((s.BallotEpoch.At(b2) == s.LastEpoch) || (s.EpochEnd.At(s.BallotEpoch.At(b2)) != 0)) && (s.BallotEpoch.At(b2) <= (s.Decided + 1))) ||
					func() bool {
						if !((s.BallotEpoch.At(b2) == s.LastEpoch) || (s.EpochEnd.At(s.BallotEpoch.At(b2)) != 0)) {
							x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be", x.read("lastEpoch", "Inst", s.LastEpoch))
							x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), "differ from", operand{sort: "", value: int64(0)})
						} else {
							x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be at most", x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1))
						}
						return false
					}()
			})
		},
	},
	{
		Name:      "I_LastMember",
		Doc:       "The latest voters have the highest assigned member ID.",
		Variables: []string{"lastEpoch", "epochEnd", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e1 Inst) bool {
				return !((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) ||
					(s.Constants.LastMember(s.Voters.At(e1)) <= s.Constants.LastMember(s.Voters.At(s.LastEpoch)))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e2 Inst) bool {
				return !((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) ||
					((s.Constants.LastMember(s.Voters.At(e2)) <= s.Constants.LastMember(s.Voters.At(s.LastEpoch))) ||
						func() bool {
							x.require(x.read("LastMember", "Member", s.Constants.LastMember(s.Voters.At(e2)), x.read("voters", "Value", s.Voters.At(e2), x.read("e", "Inst", e2))), "be at most", x.read("LastMember", "Member", s.Constants.LastMember(s.Voters.At(s.LastEpoch)), x.read("voters", "Value", s.Voters.At(s.LastEpoch), x.read("lastEpoch", "Inst", s.LastEpoch))))
							x.premise(func() {
								if e2 == s.LastEpoch {
									x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
								} else {
									x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
								}
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_OneDisk",
		Doc:       "A member ID belongs to one disk.",
		Variables: []string{"lastEpoch", "epochEnd", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e1 Inst) bool {
				return !((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(f1 Inst) bool {
						return !((f1 == s.LastEpoch) || (s.EpochEnd.At(f1) != 0)) ||
							s.nodes.all(f.Node, func(a1 Node) bool {
								return !(s.Constants.MemberOf(s.Voters.At(e1), a1) != 0) ||
									s.nodes.all(f.Node, func(d1 Node) bool {
										return !(s.Constants.MemberOf(s.Voters.At(e1), a1) == s.Constants.MemberOf(s.Voters.At(f1), d1)) ||
											(a1 == d1)
									})
							})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e2 Inst) bool {
				return !((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(f2 Inst) bool {
						return !((f2 == s.LastEpoch) || (s.EpochEnd.At(f2) != 0)) ||
							s.nodes.all(f.Node, func(a2 Node) bool {
								return !(s.Constants.MemberOf(s.Voters.At(e2), a2) != 0) ||
									s.nodes.all(f.Node, func(d2 Node) bool {
										return !(s.Constants.MemberOf(s.Voters.At(e2), a2) == s.Constants.MemberOf(s.Voters.At(f2), d2)) ||
											((a2 == d2) ||
												func() bool {
													x.require(x.read("a", "Node", a2), "be", x.read("d", "Node", d2))
													x.premise(func() {
														if e2 == s.LastEpoch {
															x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
														} else {
															x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
														}
														if f2 == s.LastEpoch {
															x.require(x.read("f", "Inst", f2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
														} else {
															x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(f2), x.read("f", "Inst", f2)), "be", operand{sort: "", value: int64(0)})
														}
														x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(e2), a2), x.read("voters", "Value", s.Voters.At(e2), x.read("e", "Inst", e2)), x.read("a", "Node", a2)), "be", operand{sort: "", value: int64(0)})
														x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(e2), a2), x.read("voters", "Value", s.Voters.At(e2), x.read("e", "Inst", e2)), x.read("a", "Node", a2)), "differ from", x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(f2), d2), x.read("voters", "Value", s.Voters.At(f2), x.read("f", "Inst", f2)), x.read("d", "Node", d2)))
													})
													return false
												}())
									})
							})
					})
			})
		},
	},
	{
		Name:      "I_Behind",
		Doc:       "A node's disk is not ahead of its memory, and it has committed only decided instances.",
		Variables: []string{"promised", "commit", "diskPromise", "snapshot", "decided"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return (s.DiskPromise.At(n1) <= s.Promised.At(n1)) && (s.Snapshot.At(n1) <= s.Commit.At(n1)) && (s.Commit.At(n1) <= s.Decided)
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return ((s.DiskPromise.At(n2) <= s.Promised.At(n2)) && (s.Snapshot.At(n2) <= s.Commit.At(n2)) && (s.Commit.At(n2) <= s.Decided)) ||
					func() bool {
						if !((s.DiskPromise.At(n2) <= s.Promised.At(n2)) && (s.Snapshot.At(n2) <= s.Commit.At(n2))) {
							if !(s.DiskPromise.At(n2) <= s.Promised.At(n2)) {
								x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(n2), x.read("n", "Node", n2)), "be at most", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
							} else {
								x.require(x.read("snapshot", "Inst", s.Snapshot.At(n2), x.read("n", "Node", n2)), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
							}
						} else {
							x.require(x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)), "be at most", x.read("decided", "Inst", s.Decided))
						}
						return false
					}()
			})
		},
	},
	{
		Name:      "I_Roles",
		Doc:       "A candidate or master uses its own ballot of its own epoch. A ballot is elected once.",
		Variables: []string{"promised", "epoch", "candidate", "master", "ballotEpoch", "elected", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return (!(s.Candidate.At(n1) || s.Master.At(n1)) || ((s.Promised.At(n1) > 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n1)), n1) != 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n1)), n1) == s.Constants.Owner(s.Promised.At(n1))) && (s.BallotEpoch.At(s.Promised.At(n1)) == s.Epoch.At(n1)))) && (!s.Candidate.At(n1) || !s.Elected.At(s.Promised.At(n1))) && (!s.Master.At(n1) || s.Elected.At(s.Promised.At(n1)))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return ((!(s.Candidate.At(n2) || s.Master.At(n2)) || ((s.Promised.At(n2) > 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) == s.Constants.Owner(s.Promised.At(n2))) && (s.BallotEpoch.At(s.Promised.At(n2)) == s.Epoch.At(n2)))) && (!s.Candidate.At(n2) || !s.Elected.At(s.Promised.At(n2))) && (!s.Master.At(n2) || s.Elected.At(s.Promised.At(n2)))) ||
					func() bool {
						if !((!(s.Candidate.At(n2) || s.Master.At(n2)) || ((s.Promised.At(n2) > 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) == s.Constants.Owner(s.Promised.At(n2))) && (s.BallotEpoch.At(s.Promised.At(n2)) == s.Epoch.At(n2)))) && (!s.Candidate.At(n2) || !s.Elected.At(s.Promised.At(n2)))) {
							if !(!(s.Candidate.At(n2) || s.Master.At(n2)) || ((s.Promised.At(n2) > 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) == s.Constants.Owner(s.Promised.At(n2))) && (s.BallotEpoch.At(s.Promised.At(n2)) == s.Epoch.At(n2)))) {
								if !((s.Promised.At(n2) > 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) == s.Constants.Owner(s.Promised.At(n2)))) {
									if !(s.Promised.At(n2) > 0) {
										x.require(x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), "be above", operand{sort: "", value: int64(0)})
									} else {
										if !(s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2) != 0) {
											x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2), x.read("voters", "Value", s.Voters.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), x.read("n", "Node", n2)), "differ from", operand{sort: "", value: int64(0)})
										} else {
											x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.Epoch.At(n2)), n2), x.read("voters", "Value", s.Voters.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), x.read("n", "Node", n2)), "be", x.read("Owner", "Member", s.Constants.Owner(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))))
										}
									}
								} else {
									x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be", x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)))
								}
								x.premise(func() {
									if s.Candidate.At(n2) {
										x.require(x.read("candidate", "", s.Candidate.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
									} else {
										x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
									}
								})
							} else {
								x.require(x.read("elected", "", s.Elected.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be", operand{value: false})
								x.premise(func() {
									x.require(x.read("candidate", "", s.Candidate.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
								})
							}
						} else {
							x.require(x.read("elected", "", s.Elected.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be", operand{value: true})
							x.premise(func() {
								x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
							})
						}
						return false
					}()
			})
		},
	},
	{
		Name:      "I_Elected",
		Doc:       "An elected ballot cannot be started again.",
		Variables: []string{"diskPromise", "ballotEpoch", "elected", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return !s.Elected.At(b1) ||
					((b1 > 0) && !s.nodes.all(nil, func(o1 Node) bool {
						return !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), o1) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), o1) == s.Constants.Owner(b1)) && (s.DiskPromise.At(o1) >= b1))
					}))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return !s.Elected.At(b2) ||
					(((b2 > 0) && !s.nodes.all(nil, func(o2 Node) bool {
						return !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o2) == s.Constants.Owner(b2)) && (s.DiskPromise.At(o2) >= b2))
					})) ||
						func() bool {
							if !(b2 > 0) {
								x.require(x.read("b", "Ballot", b2), "be above", operand{sort: "", value: int64(0)})
							} else {
								s.nodes.all(nil, func(o3 Node) bool {
									return func() bool {
										if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3) == s.Constants.Owner(b2))) {
											if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3) != 0) {
												x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("o", "Node", o3)), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("o", "Node", o3)), "be", x.read("Owner", "Member", s.Constants.Owner(b2), x.read("b", "Ballot", b2)))
											}
										} else {
											x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(o3), x.read("o", "Node", o3)), "be at least", x.read("b", "Ballot", b2))
										}
										return true
									}()
								})
							}
							x.premise(func() {
								x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: false})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_ElectedByQuorum",
		Doc:       "The electors of a ballot include a quorum.",
		Variables: []string{"ballotEpoch", "elected", "electors", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return !s.Elected.At(b1) ||
					!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b1))), func(q1 NodeSet) bool {
						return !q1.all(nil, func(a1 Node) bool {
							return s.Electors.At(b1).At(a1)
						})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return !s.Elected.At(b2) ||
					(!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q2 NodeSet) bool {
						return !q2.all(nil, func(a2 Node) bool {
							return s.Electors.At(b2).At(a2)
						})
					}) ||
						func() bool {
							allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q3 NodeSet) bool {
								return func() bool {
									_ = q3.all(nil, func(a3 Node) bool {
										return s.Electors.At(b2).At(a3) ||
											func() bool {
												x.require(x.read("electors", "", s.Electors.At(b2).At(a3), x.read("b", "Ballot", b2), x.read("a", "Node", a3)), "be", operand{value: true})
												return false
											}()
									})
									return true
								}()
							})
							x.premise(func() {
								x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: false})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_Electors",
		Doc:       "The promises that have elected a ballot are on disk.",
		Variables: []string{"diskPromise", "promiseMade", "elected", "electors"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !s.Electors.At(b1).At(a1) ||
						(s.Elected.At(b1) && s.PromiseMade.At(a1).At(b1) && (s.DiskPromise.At(a1) >= b1))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !s.Electors.At(b2).At(a2) ||
						((s.Elected.At(b2) && s.PromiseMade.At(a2).At(b2) && (s.DiskPromise.At(a2) >= b2)) ||
							func() bool {
								if !(s.Elected.At(b2) && s.PromiseMade.At(a2).At(b2)) {
									if !s.Elected.At(b2) {
										x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: true})
									} else {
										x.require(x.read("promiseMade", "", s.PromiseMade.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)), "be", operand{value: true})
									}
								} else {
									x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a2), x.read("a", "Node", a2)), "be at least", x.read("b", "Ballot", b2))
								}
								x.premise(func() {
									x.require(x.read("electors", "", s.Electors.At(b2).At(a2), x.read("b", "Ballot", b2), x.read("a", "Node", a2)), "be", operand{value: false})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Promises",
		Doc:       "Only voters make promises, and they keep them. Only the owner promises a ballot before its Prepare is sent.",
		Variables: []string{"promised", "diskPromise", "promiseMade", "ballotEpoch", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !s.PromiseMade.At(a1).At(b1) ||
						((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), a1) != 0) && (s.Promised.At(a1) >= b1) && !s.nodes.all(nil, func(o1 Node) bool {
							return !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), o1) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), o1) == s.Constants.Owner(b1)) && ((a1 == o1) || (s.DiskPromise.At(o1) >= b1)))
						}))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !s.PromiseMade.At(a2).At(b2) ||
						(((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0) && (s.Promised.At(a2) >= b2) && !s.nodes.all(nil, func(o2 Node) bool {
							return !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o2) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o2) == s.Constants.Owner(b2)) && ((a2 == o2) || (s.DiskPromise.At(o2) >= b2)))
						})) ||
							func() bool {
								if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0) && (s.Promised.At(a2) >= b2)) {
									if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0) {
										x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("a", "Node", a2)), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("promised", "Ballot", s.Promised.At(a2), x.read("a", "Node", a2)), "be at least", x.read("b", "Ballot", b2))
									}
								} else {
									s.nodes.all(nil, func(o3 Node) bool {
										return func() bool {
											if !((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3) != 0) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3) == s.Constants.Owner(b2))) {
												if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3) != 0) {
													x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("o", "Node", o3)), "differ from", operand{sort: "", value: int64(0)})
												} else {
													x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), o3), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("o", "Node", o3)), "be", x.read("Owner", "Member", s.Constants.Owner(b2), x.read("b", "Ballot", b2)))
												}
											} else {
												x.require(x.read("a", "Node", a2), "be", x.read("o", "Node", o3))
												x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(o3), x.read("o", "Node", o3)), "be at least", x.read("b", "Ballot", b2))
											}
											return true
										}()
									})
								}
								x.premise(func() {
									x.require(x.read("promiseMade", "", s.PromiseMade.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)), "be", operand{value: false})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_CaughtUp",
		Doc:       "A master has committed everything that its electors had.",
		Variables: []string{"promised", "commit", "master", "reportedCommit", "electors"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return !s.Master.At(n1) ||
					s.nodes.all(f.Node, func(a1 Node) bool {
						return !s.Electors.At(s.Promised.At(n1)).At(a1) ||
							(s.ReportedCommit.At(a1).At(s.Promised.At(n1)) <= s.Commit.At(n1))
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return !s.Master.At(n2) ||
					s.nodes.all(f.Node, func(a2 Node) bool {
						return !s.Electors.At(s.Promised.At(n2)).At(a2) ||
							((s.ReportedCommit.At(a2).At(s.Promised.At(n2)) <= s.Commit.At(n2)) ||
								func() bool {
									x.require(x.read("reportedCommit", "Inst", s.ReportedCommit.At(a2).At(s.Promised.At(n2)), x.read("a", "Node", a2), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
									x.premise(func() {
										x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
										x.require(x.read("electors", "", s.Electors.At(s.Promised.At(n2)).At(a2), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), x.read("a", "Node", a2)), "be", operand{value: false})
									})
									return false
								}())
					})
			})
		},
	},
	{
		Name:      "I_Proposals",
		Doc:       "Only elected ballots propose, and only in instances whose epoch is settled.",
		Variables: []string{"ballotEpoch", "elected", "proposal", "decided", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
					return !(s.Proposal.At(b1).At(i1) != 0) ||
						((b1 > 0) && (i1 > 0) && s.Elected.At(b1) && (s.BallotEpoch.At(b1) <= i1) && ((s.EpochEnd.At(s.BallotEpoch.At(b1)) == 0) || (i1 < s.EpochEnd.At(s.BallotEpoch.At(b1)))) && (i1 <= (s.Decided + s.Constants.Delta())))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
					return !(s.Proposal.At(b2).At(i2) != 0) ||
						(((b2 > 0) && (i2 > 0) && s.Elected.At(b2) && (s.BallotEpoch.At(b2) <= i2) && ((s.EpochEnd.At(s.BallotEpoch.At(b2)) == 0) || (i2 < s.EpochEnd.At(s.BallotEpoch.At(b2)))) && (i2 <= (s.Decided + s.Constants.Delta()))) ||
							func() bool {
								if !((b2 > 0) && (i2 > 0) && s.Elected.At(b2) && (s.BallotEpoch.At(b2) <= i2) && ((s.EpochEnd.At(s.BallotEpoch.At(b2)) == 0) || (i2 < s.EpochEnd.At(s.BallotEpoch.At(b2))))) {
									if !((b2 > 0) && (i2 > 0) && s.Elected.At(b2)) {
										if !((b2 > 0) && (i2 > 0)) {
											if !(b2 > 0) {
												x.require(x.read("b", "Ballot", b2), "be above", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.read("i", "Inst", i2), "be above", operand{sort: "", value: int64(0)})
											}
										} else {
											x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: true})
										}
									} else {
										if !(s.BallotEpoch.At(b2) <= i2) {
											x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be at most", x.read("i", "Inst", i2))
										} else {
											x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), "be", operand{sort: "", value: int64(0)})
											x.require(x.read("i", "Inst", i2), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))))
										}
									}
								} else {
									x.require(x.read("i", "Inst", i2), "be at most", x.combine(x.read("decided", "Inst", s.Decided), "+", x.read("Delta", "Inst", s.Constants.Delta()), s.Decided+s.Constants.Delta()))
								}
								x.premise(func() {
									x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_ProposalEpoch",
		Doc:       "A ballot that proposes in an instance belongs to the only epoch that contains it.",
		Variables: []string{"ballotEpoch", "proposal", "lastEpoch", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
					return !(s.Proposal.At(b1).At(i1) != 0) ||
						allMentioned(s.mentionedInst, f.Inst, noLow, i1, func(e1 Inst) bool {
							return !(((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) && (e1 <= i1) && ((s.EpochEnd.At(e1) == 0) || (i1 < s.EpochEnd.At(e1)))) ||
								(s.BallotEpoch.At(b1) == e1)
						})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
					return !(s.Proposal.At(b2).At(i2) != 0) ||
						allMentioned(s.mentionedInst, f.Inst, noLow, i2, func(e2 Inst) bool {
							return !(((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) && (e2 <= i2) && ((s.EpochEnd.At(e2) == 0) || (i2 < s.EpochEnd.At(e2)))) ||
								((s.BallotEpoch.At(b2) == e2) ||
									func() bool {
										x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be", x.read("e", "Inst", e2))
										x.premise(func() {
											x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
											if e2 == s.LastEpoch {
												x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
											} else {
												x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
											}
											x.require(x.read("e", "Inst", e2), "be above", x.read("i", "Inst", i2))
											if s.EpochEnd.At(e2) == 0 {
												x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.read("i", "Inst", i2), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)))
											}
										})
										return false
									}())
						})
				})
			})
		},
	},
	{
		Name:      "I_Log",
		Doc:       "Each intact entry above the commit index was proposed in its ballot.",
		Variables: []string{"accepted", "value", "commit", "proposal"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return allMentioned(s.mentionedInst, f.Inst, s.Commit.At(n1)+1, noHigh, func(i1 Inst) bool {
					return !((i1 > s.Commit.At(n1)) && (s.Value.At(n1).At(i1) != 0)) ||
						(s.Proposal.At(s.Accepted.At(n1).At(i1)).At(i1) == s.Value.At(n1).At(i1))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return allMentioned(s.mentionedInst, f.Inst, s.Commit.At(n2)+1, noHigh, func(i2 Inst) bool {
					return !((i2 > s.Commit.At(n2)) && (s.Value.At(n2).At(i2) != 0)) ||
						((s.Proposal.At(s.Accepted.At(n2).At(i2)).At(i2) == s.Value.At(n2).At(i2)) ||
							func() bool {
								x.require(x.read("proposal", "Value", s.Proposal.At(s.Accepted.At(n2).At(i2)).At(i2), x.read("accepted", "Ballot", s.Accepted.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)))
								x.premise(func() {
									x.require(x.read("i", "Inst", i2), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
									x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Master",
		Doc:       "A master's log contains its uncommitted proposals, and it announces its commit index.",
		Variables: []string{"promised", "accepted", "value", "commit", "master", "proposal", "announced"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return !s.Master.At(n1) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return (s.Announced.At(s.Promised.At(n1)) == s.Commit.At(n1)) && (!((i1 > s.Commit.At(n1)) && (s.Proposal.At(s.Promised.At(n1)).At(i1) != 0)) || ((s.Accepted.At(n1).At(i1) == s.Promised.At(n1)) && (s.Value.At(n1).At(i1) != 0)))
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return !s.Master.At(n2) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return ((s.Announced.At(s.Promised.At(n2)) == s.Commit.At(n2)) && (!((i2 > s.Commit.At(n2)) && (s.Proposal.At(s.Promised.At(n2)).At(i2) != 0)) || ((s.Accepted.At(n2).At(i2) == s.Promised.At(n2)) && (s.Value.At(n2).At(i2) != 0)))) ||
							func() bool {
								if !(s.Announced.At(s.Promised.At(n2)) == s.Commit.At(n2)) {
									x.require(x.read("announced", "Inst", s.Announced.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
								} else {
									if !(s.Accepted.At(n2).At(i2) == s.Promised.At(n2)) {
										x.require(x.read("accepted", "Ballot", s.Accepted.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
									} else {
										x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
									}
									x.premise(func() {
										x.require(x.read("i", "Inst", i2), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
										x.require(x.read("proposal", "Value", s.Proposal.At(s.Promised.At(n2)).At(i2), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
									})
								}
								x.premise(func() {
									x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
								})
								return false
							}()
					})
			})
		},
	},
	{
		Name:      "I_Votes",
		Doc:       "A node's log accounts for all its votes.",
		Variables: []string{"accepted", "snapshot", "proposal", "unsyncedVote", "vote", "forgotten", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return !(s.Vote.At(a1).At(b1).At(i1) || s.UnsyncedVote.At(a1).At(b1).At(i1)) ||
							((s.Proposal.At(b1).At(i1) != 0) && ((i1 <= s.Snapshot.At(a1)) || (((s.Accepted.At(a1).At(i1) >= b1) || ((s.Lowest.At(i1) != 0) && (s.Accepted.At(a1).At(i1) >= s.Lowest.At(i1)))) || s.Forgotten.At(b1).At(i1))))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return !(s.Vote.At(a2).At(b2).At(i2) || s.UnsyncedVote.At(a2).At(b2).At(i2)) ||
							(((s.Proposal.At(b2).At(i2) != 0) && ((i2 <= s.Snapshot.At(a2)) || (((s.Accepted.At(a2).At(i2) >= b2) || ((s.Lowest.At(i2) != 0) && (s.Accepted.At(a2).At(i2) >= s.Lowest.At(i2)))) || s.Forgotten.At(b2).At(i2)))) ||
								func() bool {
									if !(s.Proposal.At(b2).At(i2) != 0) {
										x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("i", "Inst", i2), "be at most", x.read("snapshot", "Inst", s.Snapshot.At(a2), x.read("a", "Node", a2)))
										x.require(x.read("accepted", "Ballot", s.Accepted.At(a2).At(i2), x.read("a", "Node", a2), x.read("i", "Inst", i2)), "be at least", x.read("b", "Ballot", b2))
										if !(s.Lowest.At(i2) != 0) {
											x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
										} else {
											x.require(x.read("accepted", "Ballot", s.Accepted.At(a2).At(i2), x.read("a", "Node", a2), x.read("i", "Inst", i2)), "be at least", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
										}
										x.require(x.read("forgotten", "", s.Forgotten.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: true})
									}
									x.premise(func() {
										if s.Vote.At(a2).At(b2).At(i2) {
											x.require(x.read("vote", "", s.Vote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
										} else {
											x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
										}
									})
									return false
								}())
					})
				})
			})
		},
	},
	{
		Name:      "I_VoteEpoch",
		Doc:       "Only voters vote, and they do not return to an epoch before that of a vote.",
		Variables: []string{"epoch", "diskEpoch", "ballotEpoch", "unsyncedVote", "vote", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return (!(s.Vote.At(a1).At(b1).At(i1) || s.UnsyncedVote.At(a1).At(b1).At(i1)) || ((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), a1) != 0) && (s.BallotEpoch.At(b1) <= s.Epoch.At(a1)))) && (!s.Vote.At(a1).At(b1).At(i1) || (s.BallotEpoch.At(b1) <= s.DiskEpoch.At(a1)))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return ((!(s.Vote.At(a2).At(b2).At(i2) || s.UnsyncedVote.At(a2).At(b2).At(i2)) || ((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0) && (s.BallotEpoch.At(b2) <= s.Epoch.At(a2)))) && (!s.Vote.At(a2).At(b2).At(i2) || (s.BallotEpoch.At(b2) <= s.DiskEpoch.At(a2)))) ||
							func() bool {
								if !(!(s.Vote.At(a2).At(b2).At(i2) || s.UnsyncedVote.At(a2).At(b2).At(i2)) || ((s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0) && (s.BallotEpoch.At(b2) <= s.Epoch.At(a2)))) {
									if !(s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0) {
										x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("a", "Node", a2)), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be at most", x.read("epoch", "Inst", s.Epoch.At(a2), x.read("a", "Node", a2)))
									}
									x.premise(func() {
										if s.Vote.At(a2).At(b2).At(i2) {
											x.require(x.read("vote", "", s.Vote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
										} else {
											x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
										}
									})
								} else {
									x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be at most", x.read("diskEpoch", "Inst", s.DiskEpoch.At(a2), x.read("a", "Node", a2)))
									x.premise(func() {
										x.require(x.read("vote", "", s.Vote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
									})
								}
								return false
							}()
					})
				})
			})
		},
	},
	{
		Name:      "I_DurableVotes",
		Doc:       "A node's disk accounts for the votes that it may have sent.",
		Variables: []string{"diskBallot", "snapshot", "vote", "forgotten", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return !s.Vote.At(a1).At(b1).At(i1) ||
							((i1 <= s.Snapshot.At(a1)) || (((s.DiskBallot.At(a1).At(i1) >= b1) || ((s.Lowest.At(i1) != 0) && (s.DiskBallot.At(a1).At(i1) >= s.Lowest.At(i1)))) || s.Forgotten.At(b1).At(i1)))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return !s.Vote.At(a2).At(b2).At(i2) ||
							(((i2 <= s.Snapshot.At(a2)) || (((s.DiskBallot.At(a2).At(i2) >= b2) || ((s.Lowest.At(i2) != 0) && (s.DiskBallot.At(a2).At(i2) >= s.Lowest.At(i2)))) || s.Forgotten.At(b2).At(i2))) ||
								func() bool {
									x.require(x.read("i", "Inst", i2), "be at most", x.read("snapshot", "Inst", s.Snapshot.At(a2), x.read("a", "Node", a2)))
									x.require(x.read("diskBallot", "Ballot", s.DiskBallot.At(a2).At(i2), x.read("a", "Node", a2), x.read("i", "Inst", i2)), "be at least", x.read("b", "Ballot", b2))
									if !(s.Lowest.At(i2) != 0) {
										x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("diskBallot", "Ballot", s.DiskBallot.At(a2).At(i2), x.read("a", "Node", a2), x.read("i", "Inst", i2)), "be at least", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
									}
									x.require(x.read("forgotten", "", s.Forgotten.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: true})
									x.premise(func() {
										x.require(x.read("vote", "", s.Vote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
									})
									return false
								}())
					})
				})
			})
		},
	},
	{
		Name:      "I_Reports",
		Doc:       "A promise accounts for the node's votes in all lower ballots.",
		Variables: []string{"promiseMade", "reportedCommit", "reportedBallot", "vote", "forgotten", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !s.PromiseMade.At(a1).At(b1) ||
						allMentioned(s.mentionedBallot, f.Ballot, noLow, b1-1, func(c1 Ballot) bool {
							return !(c1 < b1) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
									return !s.Vote.At(a1).At(c1).At(i1) ||
										((i1 <= s.ReportedCommit.At(a1).At(b1)) || (((s.ReportedBallot.At(a1).At(b1).At(i1) >= c1) || ((s.Lowest.At(i1) != 0) && (s.ReportedBallot.At(a1).At(b1).At(i1) >= s.Lowest.At(i1)))) || s.Forgotten.At(c1).At(i1)))
								})
						})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !s.PromiseMade.At(a2).At(b2) ||
						allMentioned(s.mentionedBallot, f.Ballot, noLow, b2-1, func(c2 Ballot) bool {
							return !(c2 < b2) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
									return !s.Vote.At(a2).At(c2).At(i2) ||
										(((i2 <= s.ReportedCommit.At(a2).At(b2)) || (((s.ReportedBallot.At(a2).At(b2).At(i2) >= c2) || ((s.Lowest.At(i2) != 0) && (s.ReportedBallot.At(a2).At(b2).At(i2) >= s.Lowest.At(i2)))) || s.Forgotten.At(c2).At(i2))) ||
											func() bool {
												x.require(x.read("i", "Inst", i2), "be at most", x.read("reportedCommit", "Inst", s.ReportedCommit.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)))
												x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be at least", x.read("c", "Ballot", c2))
												if !(s.Lowest.At(i2) != 0) {
													x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
												} else {
													x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be at least", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
												}
												x.require(x.read("forgotten", "", s.Forgotten.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: true})
												x.premise(func() {
													x.require(x.read("promiseMade", "", s.PromiseMade.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)), "be", operand{value: false})
													x.require(x.read("c", "Ballot", c2), "be at least", x.read("b", "Ballot", b2))
													x.require(x.read("vote", "", s.Vote.At(a2).At(c2).At(i2), x.read("a", "Node", a2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
												})
												return false
											}())
								})
						})
				})
			})
		},
	},
	{
		Name:      "I_UnsyncedReports",
		Doc:       "The same holds for the votes that the node has not synced.",
		Variables: []string{"promiseMade", "reportedCommit", "reportedBallot", "unsyncedVote", "forgotten", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !s.PromiseMade.At(a1).At(b1) ||
						allMentioned(s.mentionedBallot, f.Ballot, noLow, b1-1, func(c1 Ballot) bool {
							return !(c1 < b1) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
									return !s.UnsyncedVote.At(a1).At(c1).At(i1) ||
										((i1 <= s.ReportedCommit.At(a1).At(b1)) || (((s.ReportedBallot.At(a1).At(b1).At(i1) >= c1) || ((s.Lowest.At(i1) != 0) && (s.ReportedBallot.At(a1).At(b1).At(i1) >= s.Lowest.At(i1)))) || s.Forgotten.At(c1).At(i1)))
								})
						})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !s.PromiseMade.At(a2).At(b2) ||
						allMentioned(s.mentionedBallot, f.Ballot, noLow, b2-1, func(c2 Ballot) bool {
							return !(c2 < b2) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
									return !s.UnsyncedVote.At(a2).At(c2).At(i2) ||
										(((i2 <= s.ReportedCommit.At(a2).At(b2)) || (((s.ReportedBallot.At(a2).At(b2).At(i2) >= c2) || ((s.Lowest.At(i2) != 0) && (s.ReportedBallot.At(a2).At(b2).At(i2) >= s.Lowest.At(i2)))) || s.Forgotten.At(c2).At(i2))) ||
											func() bool {
												x.require(x.read("i", "Inst", i2), "be at most", x.read("reportedCommit", "Inst", s.ReportedCommit.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)))
												x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be at least", x.read("c", "Ballot", c2))
												if !(s.Lowest.At(i2) != 0) {
													x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
												} else {
													x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be at least", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
												}
												x.require(x.read("forgotten", "", s.Forgotten.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: true})
												x.premise(func() {
													x.require(x.read("promiseMade", "", s.PromiseMade.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)), "be", operand{value: false})
													x.require(x.read("c", "Ballot", c2), "be at least", x.read("b", "Ballot", b2))
													x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a2).At(c2).At(i2), x.read("a", "Node", a2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
												})
												return false
											}())
								})
						})
				})
			})
		},
	},
	{
		Name:      "I_ReportedValues",
		Doc:       "Each intact entry in a promise was proposed in its ballot.",
		Variables: []string{"reportedBallot", "reportedValue", "proposal"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return !(s.ReportedValue.At(a1).At(b1).At(i1) != 0) ||
							(s.Proposal.At(s.ReportedBallot.At(a1).At(b1).At(i1)).At(i1) == s.ReportedValue.At(a1).At(b1).At(i1))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return !(s.ReportedValue.At(a2).At(b2).At(i2) != 0) ||
							((s.Proposal.At(s.ReportedBallot.At(a2).At(b2).At(i2)).At(i2) == s.ReportedValue.At(a2).At(b2).At(i2)) ||
								func() bool {
									x.require(x.read("proposal", "Value", s.Proposal.At(s.ReportedBallot.At(a2).At(b2).At(i2)).At(i2), x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", x.read("reportedValue", "Value", s.ReportedValue.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)))
									x.premise(func() {
										x.require(x.read("reportedValue", "Value", s.ReportedValue.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
									})
									return false
								}())
					})
				})
			})
		},
	},
	{
		Name:      "I_Forgotten",
		Doc:       "A proposal for which a vote was forgotten can never be chosen.",
		Variables: []string{"diskPromise", "ballotEpoch", "proposal", "unsyncedVote", "vote", "forgotten", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(c1 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
					return !s.Forgotten.At(c1).At(i1) ||
						((s.Proposal.At(c1).At(i1) != 0) && allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(c1))), func(q1 NodeSet) bool {
							return !q1.all(nil, func(a1 Node) bool {
								return !((s.DiskPromise.At(a1) > c1) && !(s.Vote.At(a1).At(c1).At(i1) || s.UnsyncedVote.At(a1).At(c1).At(i1)))
							})
						}))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(c2 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
					return !s.Forgotten.At(c2).At(i2) ||
						(((s.Proposal.At(c2).At(i2) != 0) && allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(c2))), func(q2 NodeSet) bool {
							return !q2.all(nil, func(a2 Node) bool {
								return !((s.DiskPromise.At(a2) > c2) && !(s.Vote.At(a2).At(c2).At(i2) || s.UnsyncedVote.At(a2).At(c2).At(i2)))
							})
						})) ||
							func() bool {
								if !(s.Proposal.At(c2).At(i2) != 0) {
									x.require(x.read("proposal", "Value", s.Proposal.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
								} else {
									_ = allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(c2))), func(q3 NodeSet) bool {
										return !q3.all(nil, func(a3 Node) bool {
											return !((s.DiskPromise.At(a3) > c2) && !(s.Vote.At(a3).At(c2).At(i2) || s.UnsyncedVote.At(a3).At(c2).At(i2)))
										}) ||
											func() bool {
												q3.all(nil, func(a4 Node) bool {
													return func() bool {
														if !(s.DiskPromise.At(a4) > c2) {
															x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a4), x.read("a", "Node", a4)), "be above", x.read("c", "Ballot", c2))
														} else {
															if s.Vote.At(a4).At(c2).At(i2) {
																x.require(x.read("vote", "", s.Vote.At(a4).At(c2).At(i2), x.read("a", "Node", a4), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
															} else {
																x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a4).At(c2).At(i2), x.read("a", "Node", a4), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
															}
														}
														return true
													}()
												})
												return false
											}()
									})
								}
								x.premise(func() {
									x.require(x.read("forgotten", "", s.Forgotten.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Remembered",
		Doc:       "No vote in the ballot that has committed an instance is forgotten.",
		Variables: []string{"forgotten", "decided", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.Decided)) ||
					!s.Forgotten.At(s.Lowest.At(i1)).At(i1)
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.Decided)) ||
					(!s.Forgotten.At(s.Lowest.At(i2)).At(i2) ||
						func() bool {
							x.require(x.read("forgotten", "", s.Forgotten.At(s.Lowest.At(i2)).At(i2), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", operand{value: false})
							x.premise(func() {
								x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
								x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_AfterBarrier",
		Doc:       "No lower ballot can choose an instance after the barrier of an elected one.",
		Variables: []string{"barrier", "diskPromise", "ballotEpoch", "elected", "unsyncedVote", "vote", "forgotten", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return !s.Elected.At(b1) ||
					allMentioned(s.mentionedBallot, f.Ballot, noLow, b1-1, func(c1 Ballot) bool {
						return !(c1 < b1) ||
							allMentioned(s.mentionedInst, f.Inst, s.Barrier.At(b1)+1, noHigh, func(i1 Inst) bool {
								return !((i1 > s.Barrier.At(b1)) && !s.Forgotten.At(c1).At(i1)) ||
									allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b1))), func(q1 NodeSet) bool {
										return !q1.all(nil, func(a1 Node) bool {
											return !((s.DiskPromise.At(a1) > c1) && !(s.Vote.At(a1).At(c1).At(i1) || s.UnsyncedVote.At(a1).At(c1).At(i1)))
										})
									})
							})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return !s.Elected.At(b2) ||
					allMentioned(s.mentionedBallot, f.Ballot, noLow, b2-1, func(c2 Ballot) bool {
						return !(c2 < b2) ||
							allMentioned(s.mentionedInst, f.Inst, s.Barrier.At(b2)+1, noHigh, func(i2 Inst) bool {
								return !((i2 > s.Barrier.At(b2)) && !s.Forgotten.At(c2).At(i2)) ||
									(allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q2 NodeSet) bool {
										return !q2.all(nil, func(a2 Node) bool {
											return !((s.DiskPromise.At(a2) > c2) && !(s.Vote.At(a2).At(c2).At(i2) || s.UnsyncedVote.At(a2).At(c2).At(i2)))
										})
									}) ||
										func() bool {
											_ = allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q3 NodeSet) bool {
												return !q3.all(nil, func(a3 Node) bool {
													return !((s.DiskPromise.At(a3) > c2) && !(s.Vote.At(a3).At(c2).At(i2) || s.UnsyncedVote.At(a3).At(c2).At(i2)))
												}) ||
													func() bool {
														q3.all(nil, func(a4 Node) bool {
															return func() bool {
																if !(s.DiskPromise.At(a4) > c2) {
																	x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a4), x.read("a", "Node", a4)), "be above", x.read("c", "Ballot", c2))
																} else {
																	if s.Vote.At(a4).At(c2).At(i2) {
																		x.require(x.read("vote", "", s.Vote.At(a4).At(c2).At(i2), x.read("a", "Node", a4), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
																	} else {
																		x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a4).At(c2).At(i2), x.read("a", "Node", a4), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
																	}
																}
																return true
															}()
														})
														return false
													}()
											})
											x.premise(func() {
												x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: false})
												x.require(x.read("c", "Ballot", c2), "be at least", x.read("b", "Ballot", b2))
												x.require(x.read("i", "Inst", i2), "be at most", x.read("barrier", "Inst", s.Barrier.At(b2), x.read("b", "Ballot", b2)))
												x.require(x.read("forgotten", "", s.Forgotten.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: true})
											})
											return false
										}())
							})
					})
			})
		},
	},
	{
		Name:      "I_Safe",
		Doc:       "The invariant of Paxos: no lower ballot can choose a value that differs from a proposal.",
		Variables: []string{"diskPromise", "ballotEpoch", "proposal", "unsyncedVote", "vote", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, b1-1, func(c1 Ballot) bool {
					return !(c1 < b1) ||
						allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
							return !((s.Proposal.At(b1).At(i1) != 0) && (s.Proposal.At(c1).At(i1) != s.Proposal.At(b1).At(i1))) ||
								allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b1))), func(q1 NodeSet) bool {
									return !q1.all(nil, func(a1 Node) bool {
										return !((s.DiskPromise.At(a1) > c1) && !(s.Vote.At(a1).At(c1).At(i1) || s.UnsyncedVote.At(a1).At(c1).At(i1)))
									})
								})
						})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, b2-1, func(c2 Ballot) bool {
					return !(c2 < b2) ||
						allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
							return !((s.Proposal.At(b2).At(i2) != 0) && (s.Proposal.At(c2).At(i2) != s.Proposal.At(b2).At(i2))) ||
								(allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q2 NodeSet) bool {
									return !q2.all(nil, func(a2 Node) bool {
										return !((s.DiskPromise.At(a2) > c2) && !(s.Vote.At(a2).At(c2).At(i2) || s.UnsyncedVote.At(a2).At(c2).At(i2)))
									})
								}) ||
									func() bool {
										_ = allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q3 NodeSet) bool {
											return !q3.all(nil, func(a3 Node) bool {
												return !((s.DiskPromise.At(a3) > c2) && !(s.Vote.At(a3).At(c2).At(i2) || s.UnsyncedVote.At(a3).At(c2).At(i2)))
											}) ||
												func() bool {
													q3.all(nil, func(a4 Node) bool {
														return func() bool {
															if !(s.DiskPromise.At(a4) > c2) {
																x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a4), x.read("a", "Node", a4)), "be above", x.read("c", "Ballot", c2))
															} else {
																if s.Vote.At(a4).At(c2).At(i2) {
																	x.require(x.read("vote", "", s.Vote.At(a4).At(c2).At(i2), x.read("a", "Node", a4), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
																} else {
																	x.require(x.read("unsyncedVote", "", s.UnsyncedVote.At(a4).At(c2).At(i2), x.read("a", "Node", a4), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
																}
															}
															return true
														}()
													})
													return false
												}()
										})
										x.premise(func() {
											x.require(x.read("c", "Ballot", c2), "be at least", x.read("b", "Ballot", b2))
											x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
											x.require(x.read("proposal", "Value", s.Proposal.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)))
										})
										return false
									}())
						})
				})
			})
		},
	},
	{
		Name:      "I_Decided",
		Doc:       "Exactly the decided instances have been committed, with a proposed value.",
		Variables: []string{"proposal", "decided", "chosen", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
				return ((i1 > 0) && (i1 <= s.Decided)) && ((s.Chosen.At(i1) != 0) && (s.Proposal.At(s.Lowest.At(i1)).At(i1) == s.Chosen.At(i1))) || !((i1 > 0) && (i1 <= s.Decided)) && (s.Lowest.At(i1) == 0)
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
				return (((i2 > 0) && (i2 <= s.Decided)) && ((s.Chosen.At(i2) != 0) && (s.Proposal.At(s.Lowest.At(i2)).At(i2) == s.Chosen.At(i2))) || !((i2 > 0) && (i2 <= s.Decided)) && (s.Lowest.At(i2) == 0)) ||
					func() bool {
						if (i2 > 0) && (i2 <= s.Decided) {
							if !(s.Chosen.At(i2) != 0) {
								x.require(x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
							} else {
								x.require(x.read("proposal", "Value", s.Proposal.At(s.Lowest.At(i2)).At(i2), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
							}
						} else {
							x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
						}
						return false
					}()
			})
		},
	},
	{
		Name:      "I_Chosen",
		Doc:       "A quorum has voted for each decided instance.",
		Variables: []string{"ballotEpoch", "vote", "decided", "lowest", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.Decided)) ||
					!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i1)))), func(q1 NodeSet) bool {
						return !q1.all(nil, func(a1 Node) bool {
							return s.Vote.At(a1).At(s.Lowest.At(i1)).At(i1)
						})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.Decided)) ||
					(!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q2 NodeSet) bool {
						return !q2.all(nil, func(a2 Node) bool {
							return s.Vote.At(a2).At(s.Lowest.At(i2)).At(i2)
						})
					}) ||
						func() bool {
							allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q3 NodeSet) bool {
								return func() bool {
									_ = q3.all(nil, func(a3 Node) bool {
										return s.Vote.At(a3).At(s.Lowest.At(i2)).At(i2) ||
											func() bool {
												x.require(x.read("vote", "", s.Vote.At(a3).At(s.Lowest.At(i2)).At(i2), x.read("a", "Node", a3), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", operand{value: true})
												return false
											}()
									})
									return true
								}()
							})
							x.premise(func() {
								x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
								x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_LaterProposals",
		Doc:       "Every proposal from the committing ballot on has the chosen value.",
		Variables: []string{"proposal", "decided", "chosen", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
					return !((i1 > 0) && (i1 <= s.Decided) && (b1 >= s.Lowest.At(i1)) && (s.Proposal.At(b1).At(i1) != 0)) ||
						(s.Proposal.At(b1).At(i1) == s.Chosen.At(i1))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
					return !((i2 > 0) && (i2 <= s.Decided) && (b2 >= s.Lowest.At(i2)) && (s.Proposal.At(b2).At(i2) != 0)) ||
						((s.Proposal.At(b2).At(i2) == s.Chosen.At(i2)) ||
							func() bool {
								x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
								x.premise(func() {
									x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
									x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
									x.require(x.read("b", "Ballot", b2), "be below", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
									x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Announced",
		Doc:       "A master has committed its own proposals up to the commit index that it has announced.",
		Variables: []string{"proposal", "announced", "decided", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, s.Announced.At(b1), func(i1 Inst) bool {
					return !((s.Proposal.At(b1).At(i1) != 0) && (i1 <= s.Announced.At(b1))) ||
						((i1 > 0) && (i1 <= s.Decided) && (s.Lowest.At(i1) <= b1))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, s.Announced.At(b2), func(i2 Inst) bool {
					return !((s.Proposal.At(b2).At(i2) != 0) && (i2 <= s.Announced.At(b2))) ||
						(((i2 > 0) && (i2 <= s.Decided) && (s.Lowest.At(i2) <= b2)) ||
							func() bool {
								if !((i2 > 0) && (i2 <= s.Decided)) {
									if !(i2 > 0) {
										x.require(x.read("i", "Inst", i2), "be above", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("i", "Inst", i2), "be at most", x.read("decided", "Inst", s.Decided))
									}
								} else {
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("b", "Ballot", b2))
								}
								x.premise(func() {
									x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
									x.require(x.read("i", "Inst", i2), "be above", x.read("announced", "Inst", s.Announced.At(b2), x.read("b", "Ballot", b2)))
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_AnnouncedDecided",
		Doc:       "Only decided instances are announced.",
		Variables: []string{"announced", "decided"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return s.Announced.At(b1) <= s.Decided
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return (s.Announced.At(b2) <= s.Decided) ||
					func() bool {
						x.require(x.read("announced", "Inst", s.Announced.At(b2), x.read("b", "Ballot", b2)), "be at most", x.read("decided", "Inst", s.Decided))
						return false
					}()
			})
		},
	},
	{
		Name:      "I_Committed",
		Doc:       "A node has committed the chosen values, and can send those in its log to a peer.",
		Variables: []string{"accepted", "value", "commit", "snapshot", "proposal", "chosen", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return allBetween(f.Inst, 0+1, s.Commit.At(n1), func(i1 Inst) bool {
					return !((i1 > 0) && (i1 <= s.Commit.At(n1))) ||
						((s.Value.At(n1).At(i1) == s.Chosen.At(i1)) && (!(i1 > s.Snapshot.At(n1)) || ((s.Lowest.At(i1) != 0) && (s.Lowest.At(i1) <= s.Accepted.At(n1).At(i1)) && (s.Chosen.At(i1) != 0) && (s.Proposal.At(s.Accepted.At(n1).At(i1)).At(i1) == s.Chosen.At(i1)))))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return allBetween(f.Inst, 0+1, s.Commit.At(n2), func(i2 Inst) bool {
					return !((i2 > 0) && (i2 <= s.Commit.At(n2))) ||
						(((s.Value.At(n2).At(i2) == s.Chosen.At(i2)) && (!(i2 > s.Snapshot.At(n2)) || ((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= s.Accepted.At(n2).At(i2)) && (s.Chosen.At(i2) != 0) && (s.Proposal.At(s.Accepted.At(n2).At(i2)).At(i2) == s.Chosen.At(i2))))) ||
							func() bool {
								if !(s.Value.At(n2).At(i2) == s.Chosen.At(i2)) {
									x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
								} else {
									if !((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= s.Accepted.At(n2).At(i2)) && (s.Chosen.At(i2) != 0)) {
										if !((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= s.Accepted.At(n2).At(i2))) {
											if !(s.Lowest.At(i2) != 0) {
												x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("accepted", "Ballot", s.Accepted.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)))
											}
										} else {
											x.require(x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
										}
									} else {
										x.require(x.read("proposal", "Value", s.Proposal.At(s.Accepted.At(n2).At(i2)).At(i2), x.read("accepted", "Ballot", s.Accepted.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
									}
									x.premise(func() {
										x.require(x.read("i", "Inst", i2), "be at most", x.read("snapshot", "Inst", s.Snapshot.At(n2), x.read("n", "Node", n2)))
									})
								}
								x.premise(func() {
									x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
									x.require(x.read("i", "Inst", i2), "be above", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_SentEntries",
		Doc:       "Each entry that was sent to a peer has the chosen value, and was proposed in its ballot.",
		Variables: []string{"proposal", "sentEntry", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
					return !(s.SentEntry.At(b1).At(i1) != 0) ||
						((s.Lowest.At(i1) != 0) && (s.Lowest.At(i1) <= b1) && (s.SentEntry.At(b1).At(i1) != 0) && (s.Proposal.At(b1).At(i1) == s.SentEntry.At(b1).At(i1)))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
					return !(s.SentEntry.At(b2).At(i2) != 0) ||
						(((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= b2) && (s.SentEntry.At(b2).At(i2) != 0) && (s.Proposal.At(b2).At(i2) == s.SentEntry.At(b2).At(i2))) ||
							func() bool {
								if !((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= b2) && (s.SentEntry.At(b2).At(i2) != 0)) {
									if !((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= b2)) {
										if !(s.Lowest.At(i2) != 0) {
											x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
										} else {
											x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("b", "Ballot", b2))
										}
									} else {
										x.require(x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
									}
								} else {
									x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)))
								}
								x.premise(func() {
									x.require(x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Recorded",
		Doc:       "Up to the recorded commit index, no entry on disk has a lower ballot than the one that committed its instance.",
		Variables: []string{"diskBallot", "snapshot", "diskCommit", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return allBetween(f.Inst, s.Snapshot.At(n1)+1, s.DiskCommit.At(n1), func(i1 Inst) bool {
					return !((i1 > s.Snapshot.At(n1)) && (i1 <= s.DiskCommit.At(n1))) ||
						((s.Lowest.At(i1) != 0) && (s.DiskBallot.At(n1).At(i1) >= s.Lowest.At(i1)))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return allBetween(f.Inst, s.Snapshot.At(n2)+1, s.DiskCommit.At(n2), func(i2 Inst) bool {
					return !((i2 > s.Snapshot.At(n2)) && (i2 <= s.DiskCommit.At(n2))) ||
						(((s.Lowest.At(i2) != 0) && (s.DiskBallot.At(n2).At(i2) >= s.Lowest.At(i2))) ||
							func() bool {
								if !(s.Lowest.At(i2) != 0) {
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
								} else {
									x.require(x.read("diskBallot", "Ballot", s.DiskBallot.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be at least", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
								}
								x.premise(func() {
									x.require(x.read("i", "Inst", i2), "be at most", x.read("snapshot", "Inst", s.Snapshot.At(n2), x.read("n", "Node", n2)))
									x.require(x.read("i", "Inst", i2), "be above", x.read("diskCommit", "Inst", s.DiskCommit.At(n2), x.read("n", "Node", n2)))
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Loss",
		Doc:       "The bound in a reported loss is at least the ballot that committed the instance.",
		Variables: []string{"loss", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !s.Loss.At(i1).At(b1) ||
						((s.Lowest.At(i1) != 0) && (s.Lowest.At(i1) <= b1))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !s.Loss.At(i2).At(b2) ||
						(((s.Lowest.At(i2) != 0) && (s.Lowest.At(i2) <= b2)) ||
							func() bool {
								if !(s.Lowest.At(i2) != 0) {
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
								} else {
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("b", "Ballot", b2))
								}
								x.premise(func() {
									x.require(x.read("loss", "", s.Loss.At(i2).At(b2), x.read("i", "Inst", i2), x.read("b", "Ballot", b2)), "be", operand{value: false})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_SentValues",
		Doc:       "A snapshot contains the chosen values.",
		Variables: []string{"sentValue", "sentCommit", "chosen"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.SentCommit, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.SentCommit)) ||
					(s.SentValue.At(i1) == s.Chosen.At(i1))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.SentCommit, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.SentCommit)) ||
					((s.SentValue.At(i2) == s.Chosen.At(i2)) ||
						func() bool {
							x.require(x.read("sentValue", "Value", s.SentValue.At(i2), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
							x.premise(func() {
								x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
								x.require(x.read("i", "Inst", i2), "be above", x.read("sentCommit", "Inst", s.SentCommit))
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_SentDecided",
		Doc:       "A snapshot contains only decided instances.",
		Variables: []string{"sentCommit", "decided"},
		Holds: func(s *State, f *Focus) bool {
			return s.SentCommit <= s.Decided
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			x.require(x.read("sentCommit", "Inst", s.SentCommit), "be at most", x.read("decided", "Inst", s.Decided))
		},
	},
	{
		Name:      "I_Fence",
		Doc:       "The fence of an epoch is a ballot that a quorum has promised.",
		Variables: []string{"ballotEpoch", "elected", "fence"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e1 Inst) bool {
				return !(s.Fence.At(e1) != 0) ||
					(s.Elected.At(s.Fence.At(e1)) && (s.BallotEpoch.At(s.Fence.At(e1)) == e1))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e2 Inst) bool {
				return !(s.Fence.At(e2) != 0) ||
					((s.Elected.At(s.Fence.At(e2)) && (s.BallotEpoch.At(s.Fence.At(e2)) == e2)) ||
						func() bool {
							if !s.Elected.At(s.Fence.At(e2)) {
								x.require(x.read("elected", "", s.Elected.At(s.Fence.At(e2)), x.read("fence", "Ballot", s.Fence.At(e2), x.read("e", "Inst", e2))), "be", operand{value: true})
							} else {
								x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(s.Fence.At(e2)), x.read("fence", "Ballot", s.Fence.At(e2), x.read("e", "Inst", e2))), "be", x.read("e", "Inst", e2))
							}
							x.premise(func() {
								x.require(x.read("fence", "Ballot", s.Fence.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_BelowFence",
		Doc:       "The fence is at least every ballot that can commit a new instance of the epoch.",
		Variables: []string{"ballotEpoch", "elected", "decided", "epochEnd", "fence"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return !(s.Elected.At(b1) && !((s.EpochEnd.At(s.BallotEpoch.At(b1)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.BallotEpoch.At(b1))))) ||
					(b1 <= s.Fence.At(s.BallotEpoch.At(b1)))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return !(s.Elected.At(b2) && !((s.EpochEnd.At(s.BallotEpoch.At(b2)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.BallotEpoch.At(b2))))) ||
					((b2 <= s.Fence.At(s.BallotEpoch.At(b2))) ||
						func() bool {
							x.require(x.read("b", "Ballot", b2), "be at most", x.read("fence", "Ballot", s.Fence.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))))
							x.premise(func() {
								x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: false})
								if !(s.EpochEnd.At(s.BallotEpoch.At(b2)) != 0) {
									x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), "differ from", operand{sort: "", value: int64(0)})
								} else {
									x.require(x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))))
								}
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_DecidedBelowFence",
		Doc:       "The fence is at least every ballot that has decided an instance of the epoch.",
		Variables: []string{"ballotEpoch", "decided", "lowest", "fence"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.Decided)) ||
					(s.Lowest.At(i1) <= s.Fence.At(s.BallotEpoch.At(s.Lowest.At(i1))))
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.Decided)) ||
					((s.Lowest.At(i2) <= s.Fence.At(s.BallotEpoch.At(s.Lowest.At(i2)))) ||
						func() bool {
							x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("fence", "Ballot", s.Fence.At(s.BallotEpoch.At(s.Lowest.At(i2))), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(s.Lowest.At(i2)), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))))
							x.premise(func() {
								x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
								x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_Barrier",
		Doc:       "The promises that elected a master show that no lower ballot can choose an instance after its barrier.",
		Variables: []string{"promised", "epoch", "master", "barrier", "reportedBallot", "electors", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return !s.Master.At(n1) ||
					allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n1))), func(q1 NodeSet) bool {
						return !q1.all(nil, func(a1 Node) bool {
							return !(s.Electors.At(s.Promised.At(n1)).At(a1) && allMentioned(s.mentionedInst, nil, s.Barrier.At(s.Promised.At(n1))+1, noHigh, func(i1 Inst) bool {
								return !(i1 > s.Barrier.At(s.Promised.At(n1))) ||
									(s.ReportedBallot.At(a1).At(s.Promised.At(n1)).At(i1) == 0)
							}))
						})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return !s.Master.At(n2) ||
					(allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n2))), func(q2 NodeSet) bool {
						return !q2.all(nil, func(a2 Node) bool {
							return !(s.Electors.At(s.Promised.At(n2)).At(a2) && allMentioned(s.mentionedInst, nil, s.Barrier.At(s.Promised.At(n2))+1, noHigh, func(i2 Inst) bool {
								return !(i2 > s.Barrier.At(s.Promised.At(n2))) ||
									(s.ReportedBallot.At(a2).At(s.Promised.At(n2)).At(i2) == 0)
							}))
						})
					}) ||
						func() bool {
							_ = allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n2))), func(q3 NodeSet) bool {
								return !q3.all(nil, func(a3 Node) bool {
									return !(s.Electors.At(s.Promised.At(n2)).At(a3) && allMentioned(s.mentionedInst, nil, s.Barrier.At(s.Promised.At(n2))+1, noHigh, func(i3 Inst) bool {
										return !(i3 > s.Barrier.At(s.Promised.At(n2))) ||
											(s.ReportedBallot.At(a3).At(s.Promised.At(n2)).At(i3) == 0)
									}))
								}) ||
									func() bool {
										q3.all(nil, func(a4 Node) bool {
											return func() bool {
												if !s.Electors.At(s.Promised.At(n2)).At(a4) {
													x.require(x.read("electors", "", s.Electors.At(s.Promised.At(n2)).At(a4), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), x.read("a", "Node", a4)), "be", operand{value: true})
												} else {
													_ = allMentioned(s.mentionedInst, nil, s.Barrier.At(s.Promised.At(n2))+1, noHigh, func(i4 Inst) bool {
														return !(i4 > s.Barrier.At(s.Promised.At(n2))) ||
															((s.ReportedBallot.At(a4).At(s.Promised.At(n2)).At(i4) == 0) ||
																func() bool {
																	x.require(x.read("reportedBallot", "Ballot", s.ReportedBallot.At(a4).At(s.Promised.At(n2)).At(i4), x.read("a", "Node", a4), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), x.read("i", "Inst", i4)), "be", operand{sort: "", value: int64(0)})
																	x.premise(func() {
																		x.require(x.read("i", "Inst", i4), "be at most", x.read("barrier", "Inst", s.Barrier.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))))
																	})
																	return false
																}())
													})
												}
												return true
											}()
										})
										return false
									}()
							})
							x.premise(func() {
								x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_Informed",
		Doc:       "After its barrier, a master knows every instance of its epoch that no higher ballot has decided.",
		Variables: []string{"promised", "commit", "epoch", "master", "barrier", "lowest", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return !s.Master.At(n1) ||
					allMentioned(s.mentionedInst, f.Inst, max(s.Commit.At(n1)+1, s.Barrier.At(s.Promised.At(n1))+1, s.Epoch.At(n1)), noHigh, func(i1 Inst) bool {
						return !((i1 > s.Commit.At(n1)) && (i1 > s.Barrier.At(s.Promised.At(n1))) && (s.Epoch.At(n1) <= i1) && ((s.EpochEnd.At(s.Epoch.At(n1)) == 0) || (i1 < s.EpochEnd.At(s.Epoch.At(n1))))) ||
							((s.Lowest.At(i1) == 0) || (s.Lowest.At(i1) > s.Promised.At(n1)))
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return !s.Master.At(n2) ||
					allMentioned(s.mentionedInst, f.Inst, max(s.Commit.At(n2)+1, s.Barrier.At(s.Promised.At(n2))+1, s.Epoch.At(n2)), noHigh, func(i2 Inst) bool {
						return !((i2 > s.Commit.At(n2)) && (i2 > s.Barrier.At(s.Promised.At(n2))) && (s.Epoch.At(n2) <= i2) && ((s.EpochEnd.At(s.Epoch.At(n2)) == 0) || (i2 < s.EpochEnd.At(s.Epoch.At(n2))))) ||
							(((s.Lowest.At(i2) == 0) || (s.Lowest.At(i2) > s.Promised.At(n2))) ||
								func() bool {
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be above", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
									x.premise(func() {
										x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
										x.require(x.read("i", "Inst", i2), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
										x.require(x.read("i", "Inst", i2), "be at most", x.read("barrier", "Inst", s.Barrier.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))))
										x.require(x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)), "be above", x.read("i", "Inst", i2))
										if s.EpochEnd.At(s.Epoch.At(n2)) == 0 {
											x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "differ from", operand{sort: "", value: int64(0)})
										} else {
											x.require(x.read("i", "Inst", i2), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
										}
									})
									return false
								}())
					})
			})
		},
	},
	{
		Name:      "I_NextDecided",
		Doc:       "If a node is behind, the instance after its commit index has been committed.",
		Variables: []string{"commit", "decided", "lowest"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return !(s.Commit.At(n1) < s.Decided) ||
					allBetween(f.Inst, s.Commit.At(n1)+1, s.Commit.At(n1)+1, func(i1 Inst) bool {
						return !(i1 == (s.Commit.At(n1) + 1)) ||
							(s.Lowest.At(i1) != 0)
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return !(s.Commit.At(n2) < s.Decided) ||
					allBetween(f.Inst, s.Commit.At(n2)+1, s.Commit.At(n2)+1, func(i2 Inst) bool {
						return !(i2 == (s.Commit.At(n2) + 1)) ||
							((s.Lowest.At(i2) != 0) ||
								func() bool {
									x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
									x.premise(func() {
										x.require(x.read("i", "Inst", i2), "differ from", x.combine(x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(n2)+1))
										x.require(x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)), "be at least", x.read("decided", "Inst", s.Decided))
									})
									return false
								}())
					})
			})
		},
	},
	{
		Name:      "I_Requests",
		Doc:       "Only elected ballots request leases.",
		Variables: []string{"elected", "requested"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return !(s.Requested.At(b1) > 0) ||
					s.Elected.At(b1)
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return !(s.Requested.At(b2) > 0) ||
					(s.Elected.At(b2) ||
						func() bool {
							x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: true})
							x.premise(func() {
								x.require(x.read("requested", "Time", s.Requested.At(b2), x.read("b", "Ballot", b2)), "be at most", operand{sort: "", value: int64(0)})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_Grants",
		Doc:       "Only requests that were sent are granted, and only by voters.",
		Variables: []string{"ballotEpoch", "requested", "unsentGrant", "sentGrant", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !(max(s.UnsentGrant.At(a1).At(b1), s.SentGrant.At(a1).At(b1)) > 0) ||
						((max(s.UnsentGrant.At(a1).At(b1), s.SentGrant.At(a1).At(b1)) <= s.Requested.At(b1)) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), a1) != 0))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !(max(s.UnsentGrant.At(a2).At(b2), s.SentGrant.At(a2).At(b2)) > 0) ||
						(((max(s.UnsentGrant.At(a2).At(b2), s.SentGrant.At(a2).At(b2)) <= s.Requested.At(b2)) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0)) ||
							func() bool {
								if !(max(s.UnsentGrant.At(a2).At(b2), s.SentGrant.At(a2).At(b2)) <= s.Requested.At(b2)) {
									x.require(operand{sort: "Time", value: Time(max(s.UnsentGrant.At(a2).At(b2), s.SentGrant.At(a2).At(b2)))}, "be at most", x.read("requested", "Time", s.Requested.At(b2), x.read("b", "Ballot", b2)))
								} else {
									x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("a", "Node", a2)), "differ from", operand{sort: "", value: int64(0)})
								}
								x.premise(func() {
									x.require(operand{sort: "Time", value: Time(max(s.UnsentGrant.At(a2).At(b2), s.SentGrant.At(a2).At(b2)))}, "be at most", operand{sort: "", value: int64(0)})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_Released",
		Doc:       "A ballot is released only after its owner has left it.",
		Variables: []string{"promised", "master", "elected", "released"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return !s.Released.At(b1) ||
						(s.Elected.At(b1) && (!(s.Master.At(n1) && (s.Constants.Owner(s.Promised.At(n1)) == s.Constants.Owner(b1))) || (s.Promised.At(n1) > b1)))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return !s.Released.At(b2) ||
						((s.Elected.At(b2) && (!(s.Master.At(n2) && (s.Constants.Owner(s.Promised.At(n2)) == s.Constants.Owner(b2))) || (s.Promised.At(n2) > b2))) ||
							func() bool {
								if !s.Elected.At(b2) {
									x.require(x.read("elected", "", s.Elected.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: true})
								} else {
									x.require(x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), "be above", x.read("b", "Ballot", b2))
									x.premise(func() {
										x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
										x.require(x.read("Owner", "Member", s.Constants.Owner(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "differ from", x.read("Owner", "Member", s.Constants.Owner(b2), x.read("b", "Ballot", b2)))
									})
								}
								x.premise(func() {
									x.require(x.read("released", "", s.Released.At(b2), x.read("b", "Ballot", b2)), "be", operand{value: false})
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "I_RequestedPeriod",
		Doc:       "A master has requested no lease that ends more than a period from now.",
		Variables: []string{"promised", "master", "clock", "drifted", "requested"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted ||
				s.nodes.all(f.Node, func(n1 Node) bool {
					return !s.Master.At(n1) ||
						(s.Requested.At(s.Promised.At(n1)) <= (s.Clock.At(n1) + s.Constants.Period(s.Promised.At(n1))))
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.Drifted ||
				s.nodes.all(f.Node, func(n2 Node) bool {
					return !s.Master.At(n2) ||
						((s.Requested.At(s.Promised.At(n2)) <= (s.Clock.At(n2) + s.Constants.Period(s.Promised.At(n2)))) ||
							func() bool {
								x.require(x.read("requested", "Time", s.Requested.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be at most", x.combine(x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)), "+", x.read("Period", "Time", s.Constants.Period(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), s.Clock.At(n2)+s.Constants.Period(s.Promised.At(n2))))
								x.premise(func() {
									x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
									x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
								})
								return false
							}())
				})
		},
	},
	{
		Name:      "I_Honoured",
		Doc:       "Until a request that it has granted ends, a node follows the master and honours the grant.",
		Variables: []string{"promised", "epoch", "master", "clock", "drifted", "grant", "grantEnd", "unsentGrant", "sentGrant", "decided", "epochEnd", "fence"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted ||
				s.nodes.all(f.Node, func(n1 Node) bool {
					return !(s.Master.At(n1) && !(s.Promised.At(n1) < s.Fence.At(s.Epoch.At(n1))) && !((s.EpochEnd.At(s.Epoch.At(n1)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n1))))) ||
						s.nodes.all(f.Node, func(a1 Node) bool {
							return !(max(s.UnsentGrant.At(a1).At(s.Promised.At(n1)), s.SentGrant.At(a1).At(s.Promised.At(n1))) > s.Clock.At(n1)) ||
								((s.Promised.At(a1) == s.Promised.At(n1)) && (s.Grant.At(a1) == s.Promised.At(n1)) && (s.Epoch.At(a1) >= s.Epoch.At(n1)) && ((25 * (s.GrantEnd.At(a1) - s.Clock.At(a1))) >= (26 * (max(s.UnsentGrant.At(a1).At(s.Promised.At(n1)), s.SentGrant.At(a1).At(s.Promised.At(n1))) - s.Clock.At(n1)))))
						})
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.Drifted ||
				s.nodes.all(f.Node, func(n2 Node) bool {
					return !(s.Master.At(n2) && !(s.Promised.At(n2) < s.Fence.At(s.Epoch.At(n2))) && !((s.EpochEnd.At(s.Epoch.At(n2)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n2))))) ||
						s.nodes.all(f.Node, func(a2 Node) bool {
							return !(max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2))) > s.Clock.At(n2)) ||
								(((s.Promised.At(a2) == s.Promised.At(n2)) && (s.Grant.At(a2) == s.Promised.At(n2)) && (s.Epoch.At(a2) >= s.Epoch.At(n2)) && ((25 * (s.GrantEnd.At(a2) - s.Clock.At(a2))) >= (26 * (max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2))) - s.Clock.At(n2))))) ||
									func() bool {
										if !((s.Promised.At(a2) == s.Promised.At(n2)) && (s.Grant.At(a2) == s.Promised.At(n2)) && (s.Epoch.At(a2) >= s.Epoch.At(n2))) {
											if !((s.Promised.At(a2) == s.Promised.At(n2)) && (s.Grant.At(a2) == s.Promised.At(n2))) {
												if !(s.Promised.At(a2) == s.Promised.At(n2)) {
													x.require(x.read("promised", "Ballot", s.Promised.At(a2), x.read("a", "Node", a2)), "be", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
												} else {
													x.require(x.read("grant", "Ballot", s.Grant.At(a2), x.read("a", "Node", a2)), "be", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
												}
											} else {
												x.require(x.read("epoch", "Inst", s.Epoch.At(a2), x.read("a", "Node", a2)), "be at least", x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)))
											}
										} else {
											x.require(x.combine(x.read("grantEnd", "Time", s.GrantEnd.At(a2), x.read("a", "Node", a2)), "-", x.read("clock", "Time", s.Clock.At(a2), x.read("a", "Node", a2)), s.GrantEnd.At(a2)-s.Clock.At(a2)), "be at least", x.combine(x.combine(operand{sort: "", value: int64(26)}, "*", x.combine(operand{sort: "Time", value: Time(max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2))))}, "-", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)), max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2)))-s.Clock.At(n2)), 26*(max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2)))-s.Clock.At(n2))), "/", operand{sort: "", value: int64(25)}, (26*(max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2)))-s.Clock.At(n2)))/25))
										}
										x.premise(func() {
											x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
											x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
											x.require(x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), "be below", x.read("fence", "Ballot", s.Fence.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
											if !(s.EpochEnd.At(s.Epoch.At(n2)) != 0) {
												x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
											}
											x.require(operand{sort: "Time", value: Time(max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2))))}, "be at most", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)))
										})
										return false
									}())
						})
				})
		},
	},
	{
		Name:      "I_DurablyHonoured",
		Doc:       "A node also honours a grant that it has sent after a restart.",
		Variables: []string{"promised", "epoch", "master", "diskPromise", "diskEpoch", "diskPeriod", "clock", "drifted", "sentGrant", "decided", "epochEnd", "fence"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted ||
				s.nodes.all(f.Node, func(n1 Node) bool {
					return !(s.Master.At(n1) && !(s.Promised.At(n1) < s.Fence.At(s.Epoch.At(n1))) && !((s.EpochEnd.At(s.Epoch.At(n1)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n1))))) ||
						s.nodes.all(f.Node, func(a1 Node) bool {
							return !(s.SentGrant.At(a1).At(s.Promised.At(n1)) > s.Clock.At(n1)) ||
								((s.DiskPromise.At(a1) == s.Promised.At(n1)) && (s.DiskEpoch.At(a1) >= s.Epoch.At(n1)) && (s.DiskPeriod.At(a1) >= s.Constants.Period(s.Promised.At(n1))))
						})
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.Drifted ||
				s.nodes.all(f.Node, func(n2 Node) bool {
					return !(s.Master.At(n2) && !(s.Promised.At(n2) < s.Fence.At(s.Epoch.At(n2))) && !((s.EpochEnd.At(s.Epoch.At(n2)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n2))))) ||
						s.nodes.all(f.Node, func(a2 Node) bool {
							return !(s.SentGrant.At(a2).At(s.Promised.At(n2)) > s.Clock.At(n2)) ||
								(((s.DiskPromise.At(a2) == s.Promised.At(n2)) && (s.DiskEpoch.At(a2) >= s.Epoch.At(n2)) && (s.DiskPeriod.At(a2) >= s.Constants.Period(s.Promised.At(n2)))) ||
									func() bool {
										if !((s.DiskPromise.At(a2) == s.Promised.At(n2)) && (s.DiskEpoch.At(a2) >= s.Epoch.At(n2))) {
											if !(s.DiskPromise.At(a2) == s.Promised.At(n2)) {
												x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a2), x.read("a", "Node", a2)), "be", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
											} else {
												x.require(x.read("diskEpoch", "Inst", s.DiskEpoch.At(a2), x.read("a", "Node", a2)), "be at least", x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)))
											}
										} else {
											x.require(x.read("diskPeriod", "Time", s.DiskPeriod.At(a2), x.read("a", "Node", a2)), "be at least", x.read("Period", "Time", s.Constants.Period(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))))
										}
										x.premise(func() {
											x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
											x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
											x.require(x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), "be below", x.read("fence", "Ballot", s.Fence.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
											if !(s.EpochEnd.At(s.Epoch.At(n2)) != 0) {
												x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
											}
											x.require(x.read("sentGrant", "Time", s.SentGrant.At(a2).At(s.Promised.At(n2)), x.read("a", "Node", a2), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be at most", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)))
										})
										return false
									}())
						})
				})
		},
	},
	{
		Name:      "I_NoRenewal",
		Doc:       "A deposed master can neither have nor obtain a lease.",
		Variables: []string{"promised", "epoch", "master", "diskPromise", "clock", "drifted", "unsentGrant", "sentGrant", "voters", "fence"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted ||
				s.nodes.all(f.Node, func(n1 Node) bool {
					return !(s.Master.At(n1) && (s.Promised.At(n1) < s.Fence.At(s.Epoch.At(n1)))) ||
						allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n1))), func(q1 NodeSet) bool {
							return !q1.all(nil, func(a1 Node) bool {
								return !((s.DiskPromise.At(a1) > s.Promised.At(n1)) && (max(s.UnsentGrant.At(a1).At(s.Promised.At(n1)), s.SentGrant.At(a1).At(s.Promised.At(n1))) <= s.Clock.At(n1)))
							})
						})
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.Drifted ||
				s.nodes.all(f.Node, func(n2 Node) bool {
					return !(s.Master.At(n2) && (s.Promised.At(n2) < s.Fence.At(s.Epoch.At(n2)))) ||
						(allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n2))), func(q2 NodeSet) bool {
							return !q2.all(nil, func(a2 Node) bool {
								return !((s.DiskPromise.At(a2) > s.Promised.At(n2)) && (max(s.UnsentGrant.At(a2).At(s.Promised.At(n2)), s.SentGrant.At(a2).At(s.Promised.At(n2))) <= s.Clock.At(n2)))
							})
						}) ||
							func() bool {
								_ = allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n2))), func(q3 NodeSet) bool {
									return !q3.all(nil, func(a3 Node) bool {
										return !((s.DiskPromise.At(a3) > s.Promised.At(n2)) && (max(s.UnsentGrant.At(a3).At(s.Promised.At(n2)), s.SentGrant.At(a3).At(s.Promised.At(n2))) <= s.Clock.At(n2)))
									}) ||
										func() bool {
											q3.all(nil, func(a4 Node) bool {
												return func() bool {
													if !(s.DiskPromise.At(a4) > s.Promised.At(n2)) {
														x.require(x.read("diskPromise", "Ballot", s.DiskPromise.At(a4), x.read("a", "Node", a4)), "be above", x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)))
													} else {
														x.require(operand{sort: "Time", value: Time(max(s.UnsentGrant.At(a4).At(s.Promised.At(n2)), s.SentGrant.At(a4).At(s.Promised.At(n2))))}, "be at most", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)))
													}
													return true
												}()
											})
											return false
										}()
								})
								x.premise(func() {
									x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
									x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
									x.require(x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2)), "be at least", x.read("fence", "Ballot", s.Fence.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
								})
								return false
							}())
				})
		},
	},
	{
		Name:      "I_Lease",
		Doc:       "A quorum has granted the lease of each master.",
		Variables: []string{"promised", "epoch", "master", "leaseEnd", "sentGrant", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return !(s.Master.At(n1) && (s.LeaseEnd.At(n1) > 0)) ||
					!allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n1))), func(q1 NodeSet) bool {
						return !q1.all(nil, func(a1 Node) bool {
							return s.SentGrant.At(a1).At(s.Promised.At(n1)) >= s.LeaseEnd.At(n1)
						})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return !(s.Master.At(n2) && (s.LeaseEnd.At(n2) > 0)) ||
					(!allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n2))), func(q2 NodeSet) bool {
						return !q2.all(nil, func(a2 Node) bool {
							return s.SentGrant.At(a2).At(s.Promised.At(n2)) >= s.LeaseEnd.At(n2)
						})
					}) ||
						func() bool {
							allOf(s.Constants.Quorums(s.Voters.At(s.Epoch.At(n2))), func(q3 NodeSet) bool {
								return func() bool {
									_ = q3.all(nil, func(a3 Node) bool {
										return (s.SentGrant.At(a3).At(s.Promised.At(n2)) >= s.LeaseEnd.At(n2)) ||
											func() bool {
												x.require(x.read("sentGrant", "Time", s.SentGrant.At(a3).At(s.Promised.At(n2)), x.read("a", "Node", a3), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))), "be at least", x.read("leaseEnd", "Time", s.LeaseEnd.At(n2), x.read("n", "Node", n2)))
												return false
											}()
									})
									return true
								}()
							})
							x.premise(func() {
								x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
								x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(n2), x.read("n", "Node", n2)), "be at most", operand{sort: "", value: int64(0)})
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "I_ReadFloor",
		Doc:       "A read must include only decided instances.",
		Variables: []string{"decided", "readFloor"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p1 Process) bool {
				return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r1 Request) bool {
					return s.ReadFloor.At(p1).At(r1) <= s.Decided
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p2 Process) bool {
				return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r2 Request) bool {
					return (s.ReadFloor.At(p2).At(r2) <= s.Decided) ||
						func() bool {
							x.require(x.read("readFloor", "Inst", s.ReadFloor.At(p2).At(r2), x.read("p", "Process", p2), x.read("r", "Request", r2)), "be at most", x.read("decided", "Inst", s.Decided))
							return false
						}()
				})
			})
		},
	},
	{
		Name:      "I_Asked",
		Doc:       "Only requests that were sent have responses.",
		Variables: []string{"asked", "readIndex"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p1 Process) bool {
				return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r1 Request) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return !s.ReadIndex.At(p1).At(r1).At(i1) ||
							(r1 <= s.Asked.At(p1))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p2 Process) bool {
				return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r2 Request) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return !s.ReadIndex.At(p2).At(r2).At(i2) ||
							((r2 <= s.Asked.At(p2)) ||
								func() bool {
									x.require(x.read("r", "Request", r2), "be at most", x.read("asked", "Request", s.Asked.At(p2), x.read("p", "Process", p2)))
									x.premise(func() {
										x.require(x.read("readIndex", "", s.ReadIndex.At(p2).At(r2).At(i2), x.read("p", "Process", p2), x.read("r", "Request", r2), x.read("i", "Inst", i2)), "be", operand{value: false})
									})
									return false
								}())
					})
				})
			})
		},
	},
	{
		Name:      "I_Decider",
		Doc:       "The first commit of an instance was that of a proposal.",
		Variables: []string{"proposal", "decided", "lowest", "decider"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
				return ((i1 > 0) && (i1 <= s.Decided)) && ((s.Lowest.At(i1) <= s.Decider.At(i1)) && (s.Proposal.At(s.Decider.At(i1)).At(i1) != 0)) || !((i1 > 0) && (i1 <= s.Decided)) && (s.Decider.At(i1) == 0)
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
				return (((i2 > 0) && (i2 <= s.Decided)) && ((s.Lowest.At(i2) <= s.Decider.At(i2)) && (s.Proposal.At(s.Decider.At(i2)).At(i2) != 0)) || !((i2 > 0) && (i2 <= s.Decided)) && (s.Decider.At(i2) == 0)) ||
					func() bool {
						if (i2 > 0) && (i2 <= s.Decided) {
							if !(s.Lowest.At(i2) <= s.Decider.At(i2)) {
								x.require(x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("decider", "Ballot", s.Decider.At(i2), x.read("i", "Inst", i2)))
							} else {
								x.require(x.read("proposal", "Value", s.Proposal.At(s.Decider.At(i2)).At(i2), x.read("decider", "Ballot", s.Decider.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "differ from", operand{sort: "", value: int64(0)})
							}
						} else {
							x.require(x.read("decider", "Ballot", s.Decider.At(i2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
						}
						return false
					}()
			})
		},
	},
	{
		Name:      "I_DeciderElected",
		Doc:       "Every quorum of an instance's epoch contains an elector of the ballot that has decided the instance.",
		Variables: []string{"electors", "decided", "decider", "lastEpoch", "epochEnd", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.Decided)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, i1, func(e1 Inst) bool {
						return !(((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) && (e1 <= i1) && ((s.EpochEnd.At(e1) == 0) || (i1 < s.EpochEnd.At(e1)))) ||
							allOf(s.Constants.Quorums(s.Voters.At(e1)), func(q1 NodeSet) bool {
								return !q1.all(nil, func(a1 Node) bool {
									return !s.Electors.At(s.Decider.At(i1)).At(a1)
								})
							})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.Decided)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, i2, func(e2 Inst) bool {
						return !(((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) && (e2 <= i2) && ((s.EpochEnd.At(e2) == 0) || (i2 < s.EpochEnd.At(e2)))) ||
							(allOf(s.Constants.Quorums(s.Voters.At(e2)), func(q2 NodeSet) bool {
								return !q2.all(nil, func(a2 Node) bool {
									return !s.Electors.At(s.Decider.At(i2)).At(a2)
								})
							}) ||
								func() bool {
									_ = allOf(s.Constants.Quorums(s.Voters.At(e2)), func(q3 NodeSet) bool {
										return !q3.all(nil, func(a3 Node) bool {
											return !s.Electors.At(s.Decider.At(i2)).At(a3)
										}) ||
											func() bool {
												q3.all(nil, func(a4 Node) bool {
													return func() bool {
														x.require(x.read("electors", "", s.Electors.At(s.Decider.At(i2)).At(a4), x.read("decider", "Ballot", s.Decider.At(i2), x.read("i", "Inst", i2)), x.read("a", "Node", a4)), "be", operand{value: true})
														return true
													}()
												})
												return false
											}()
									})
									x.premise(func() {
										x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
										x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
										if e2 == s.LastEpoch {
											x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
										} else {
											x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
										}
										x.require(x.read("e", "Inst", e2), "be above", x.read("i", "Inst", i2))
										if s.EpochEnd.At(e2) == 0 {
											x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "differ from", operand{sort: "", value: int64(0)})
										} else {
											x.require(x.read("i", "Inst", i2), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)))
										}
									})
									return false
								}())
					})
			})
		},
	},
	{
		Name:      "I_ConfirmedAsked",
		Doc:       "Only requests that were sent are confirmed.",
		Variables: []string{"asked", "confirmed"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p1 Process) bool {
						return s.Confirmed.At(a1).At(b1).At(p1) <= s.Asked.At(p1)
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p2 Process) bool {
						return (s.Confirmed.At(a2).At(b2).At(p2) <= s.Asked.At(p2)) ||
							func() bool {
								x.require(x.read("confirmed", "Request", s.Confirmed.At(a2).At(b2).At(p2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("p", "Process", p2)), "be at most", x.read("asked", "Request", s.Asked.At(p2), x.read("p", "Process", p2)))
								return false
							}()
					})
				})
			})
		},
	},
	{
		Name:      "I_Confirmed",
		Doc:       "A node that has confirmed a ballot for a read has not elected a higher one that decided an instance before the read.",
		Variables: []string{"electors", "decider", "confirmed", "readFloor"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p1 Process) bool {
						return allMentioned(s.mentionedRequest, f.Request, noLow, s.Confirmed.At(a1).At(b1).At(p1), func(r1 Request) bool {
							return !(r1 <= s.Confirmed.At(a1).At(b1).At(p1)) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, s.ReadFloor.At(p1).At(r1), func(i1 Inst) bool {
									return !((i1 <= s.ReadFloor.At(p1).At(r1)) && (s.Decider.At(i1) > b1)) ||
										!s.Electors.At(s.Decider.At(i1)).At(a1)
								})
						})
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p2 Process) bool {
						return allMentioned(s.mentionedRequest, f.Request, noLow, s.Confirmed.At(a2).At(b2).At(p2), func(r2 Request) bool {
							return !(r2 <= s.Confirmed.At(a2).At(b2).At(p2)) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, s.ReadFloor.At(p2).At(r2), func(i2 Inst) bool {
									return !((i2 <= s.ReadFloor.At(p2).At(r2)) && (s.Decider.At(i2) > b2)) ||
										(!s.Electors.At(s.Decider.At(i2)).At(a2) ||
											func() bool {
												x.require(x.read("electors", "", s.Electors.At(s.Decider.At(i2)).At(a2), x.read("decider", "Ballot", s.Decider.At(i2), x.read("i", "Inst", i2)), x.read("a", "Node", a2)), "be", operand{value: false})
												x.premise(func() {
													x.require(x.read("r", "Request", r2), "be above", x.read("confirmed", "Request", s.Confirmed.At(a2).At(b2).At(p2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("p", "Process", p2)))
													x.require(x.read("i", "Inst", i2), "be above", x.read("readFloor", "Inst", s.ReadFloor.At(p2).At(r2), x.read("p", "Process", p2), x.read("r", "Request", r2)))
													x.require(x.read("decider", "Ballot", s.Decider.At(i2), x.read("i", "Inst", i2)), "be at most", x.read("b", "Ballot", b2))
												})
												return false
											}())
								})
						})
					})
				})
			})
		},
	},
	{
		Name:      "I_Awaited",
		Doc:       "The request for which a peer's request waits covers the reads of that peer.",
		Variables: []string{"asked", "awaited", "readFloor"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(m1 Process) bool {
				return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p1 Process) bool {
					return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r1 Request) bool {
						return allMentioned(s.mentionedRequest, f.Request, r1, noHigh, func(s1 Request) bool {
							return !((s.Awaited.At(m1).At(p1).At(s1) != 0) && (r1 <= s1)) ||
								((s1 <= s.Asked.At(p1)) && (s.ReadFloor.At(p1).At(r1) <= s.ReadFloor.At(m1).At(s.Awaited.At(m1).At(p1).At(s1))))
						})
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(m2 Process) bool {
				return allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p2 Process) bool {
					return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r2 Request) bool {
						return allMentioned(s.mentionedRequest, f.Request, r2, noHigh, func(s2 Request) bool {
							return !((s.Awaited.At(m2).At(p2).At(s2) != 0) && (r2 <= s2)) ||
								(((s2 <= s.Asked.At(p2)) && (s.ReadFloor.At(p2).At(r2) <= s.ReadFloor.At(m2).At(s.Awaited.At(m2).At(p2).At(s2)))) ||
									func() bool {
										if !(s2 <= s.Asked.At(p2)) {
											x.require(x.read("s", "Request", s2), "be at most", x.read("asked", "Request", s.Asked.At(p2), x.read("p", "Process", p2)))
										} else {
											x.require(x.read("readFloor", "Inst", s.ReadFloor.At(p2).At(r2), x.read("p", "Process", p2), x.read("r", "Request", r2)), "be at most", x.read("readFloor", "Inst", s.ReadFloor.At(m2).At(s.Awaited.At(m2).At(p2).At(s2)), x.read("m", "Process", m2), x.read("awaited", "Request", s.Awaited.At(m2).At(p2).At(s2), x.read("m", "Process", m2), x.read("p", "Process", p2), x.read("s", "Request", s2))))
										}
										x.premise(func() {
											x.require(x.read("awaited", "Request", s.Awaited.At(m2).At(p2).At(s2), x.read("m", "Process", m2), x.read("p", "Process", p2), x.read("s", "Request", s2)), "be", operand{sort: "", value: int64(0)})
											x.require(x.read("r", "Request", r2), "be above", x.read("s", "Request", s2))
										})
										return false
									}())
						})
					})
				})
			})
		},
	},
	{
		Name:      "I_ReadIndex",
		Doc:       "A read index covers the reads that wait for its request or for an earlier one.",
		Variables: []string{"drifted", "readIndex", "readFloor", "leaseUsed"},
		Holds: func(s *State, f *Focus) bool {
			return !(!s.Drifted || !s.LeaseUsed) ||
				allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p1 Process) bool {
					return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r1 Request) bool {
						return allMentioned(s.mentionedRequest, f.Request, r1, noHigh, func(s1 Request) bool {
							return !(r1 <= s1) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
									return !s.ReadIndex.At(p1).At(s1).At(i1) ||
										(s.ReadFloor.At(p1).At(r1) <= i1)
								})
						})
					})
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = !(!s.Drifted || !s.LeaseUsed) ||
				allMentioned(s.mentionedProcess, f.Process, noLow, noHigh, func(p2 Process) bool {
					return allMentioned(s.mentionedRequest, f.Request, noLow, noHigh, func(r2 Request) bool {
						return allMentioned(s.mentionedRequest, f.Request, r2, noHigh, func(s2 Request) bool {
							return !(r2 <= s2) ||
								allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
									return !s.ReadIndex.At(p2).At(s2).At(i2) ||
										((s.ReadFloor.At(p2).At(r2) <= i2) ||
											func() bool {
												x.require(x.read("readFloor", "Inst", s.ReadFloor.At(p2).At(r2), x.read("p", "Process", p2), x.read("r", "Request", r2)), "be at most", x.read("i", "Inst", i2))
												x.premise(func() {
													if !s.Drifted {
														x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
													} else {
														x.require(x.read("leaseUsed", "", s.LeaseUsed), "be", operand{value: true})
													}
													x.require(x.read("readIndex", "", s.ReadIndex.At(p2).At(s2).At(i2), x.read("p", "Process", p2), x.read("s", "Request", s2), x.read("i", "Inst", i2)), "be", operand{value: false})
													x.require(x.read("r", "Request", r2), "be above", x.read("s", "Request", s2))
												})
												return false
											}())
								})
						})
					})
				})
		},
	},
	{
		Name:      "I_NoStaleRead",
		Doc:       "No read has been stale.",
		Variables: []string{"drifted", "leaseUsed", "staleRead"},
		Holds: func(s *State, f *Focus) bool {
			return !(!s.Drifted || !s.LeaseUsed) || !s.StaleRead
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			x.require(x.read("staleRead", "", s.StaleRead), "be", operand{value: false})
			x.premise(func() {
				if !s.Drifted {
					x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
				} else {
					x.require(x.read("leaseUsed", "", s.LeaseUsed), "be", operand{value: true})
				}
			})
		},
	},
}

// Theorems lists the theorems.
var Theorems = []Property{
	{
		Name:      "T_Agreement",
		Doc:       "Two ballots in which a quorum has voted for an instance have proposed the same value.",
		Variables: []string{"ballotEpoch", "proposal", "vote", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(c1 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return !(!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b1))), func(q1 NodeSet) bool {
							return !q1.all(nil, func(a1 Node) bool {
								return s.Vote.At(a1).At(b1).At(i1)
							})
						}) && !allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(c1))), func(q2 NodeSet) bool {
							return !q2.all(nil, func(a2 Node) bool {
								return s.Vote.At(a2).At(c1).At(i1)
							})
						})) ||
							(s.Proposal.At(b1).At(i1) == s.Proposal.At(c1).At(i1))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(c2 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return !(!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q5 NodeSet) bool {
							return !q5.all(nil, func(a7 Node) bool {
								return s.Vote.At(a7).At(b2).At(i2)
							})
						}) && !allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(c2))), func(q6 NodeSet) bool {
							return !q6.all(nil, func(a8 Node) bool {
								return s.Vote.At(a8).At(c2).At(i2)
							})
						})) ||
							((s.Proposal.At(b2).At(i2) == s.Proposal.At(c2).At(i2)) ||
								func() bool {
									x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", x.read("proposal", "Value", s.Proposal.At(c2).At(i2), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)))
									x.premise(func() {
										_ = !allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(b2))), func(q3 NodeSet) bool {
											return !q3.all(nil, func(a4 Node) bool {
												return s.Vote.At(a4).At(b2).At(i2)
											}) ||
												func() bool {
													q3.all(nil, func(a3 Node) bool {
														return func() bool {
															x.require(x.read("vote", "", s.Vote.At(a3).At(b2).At(i2), x.read("a", "Node", a3), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
															return true
														}()
													})
													return false
												}()
										})
										_ = !allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(c2))), func(q4 NodeSet) bool {
											return !q4.all(nil, func(a6 Node) bool {
												return s.Vote.At(a6).At(c2).At(i2)
											}) ||
												func() bool {
													q4.all(nil, func(a5 Node) bool {
														return func() bool {
															x.require(x.read("vote", "", s.Vote.At(a5).At(c2).At(i2), x.read("a", "Node", a5), x.read("c", "Ballot", c2), x.read("i", "Inst", i2)), "be", operand{value: false})
															return true
														}()
													})
													return false
												}()
										})
									})
									return false
								}())
					})
				})
			})
		},
	},
	{
		Name:      "T_CommittedIsChosen",
		Doc:       "Every value that a node has committed is the one for which a quorum has voted.",
		Variables: []string{"value", "commit", "ballotEpoch", "proposal", "vote", "lowest", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return allBetween(f.Inst, 0+1, s.Commit.At(n1), func(i1 Inst) bool {
					return !((i1 > 0) && (i1 <= s.Commit.At(n1))) ||
						(!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i1)))), func(q1 NodeSet) bool {
							return !q1.all(nil, func(a1 Node) bool {
								return s.Vote.At(a1).At(s.Lowest.At(i1)).At(i1)
							})
						}) && (s.Value.At(n1).At(i1) == s.Proposal.At(s.Lowest.At(i1)).At(i1)))
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return allBetween(f.Inst, 0+1, s.Commit.At(n2), func(i2 Inst) bool {
					return !((i2 > 0) && (i2 <= s.Commit.At(n2))) ||
						((!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q2 NodeSet) bool {
							return !q2.all(nil, func(a2 Node) bool {
								return s.Vote.At(a2).At(s.Lowest.At(i2)).At(i2)
							})
						}) && (s.Value.At(n2).At(i2) == s.Proposal.At(s.Lowest.At(i2)).At(i2))) ||
							func() bool {
								if allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q4 NodeSet) bool {
									return !q4.all(nil, func(a4 Node) bool {
										return s.Vote.At(a4).At(s.Lowest.At(i2)).At(i2)
									})
								}) {
									allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q3 NodeSet) bool {
										return func() bool {
											_ = q3.all(nil, func(a3 Node) bool {
												return s.Vote.At(a3).At(s.Lowest.At(i2)).At(i2) ||
													func() bool {
														x.require(x.read("vote", "", s.Vote.At(a3).At(s.Lowest.At(i2)).At(i2), x.read("a", "Node", a3), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", operand{value: true})
														return false
													}()
											})
											return true
										}()
									})
								} else {
									x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("proposal", "Value", s.Proposal.At(s.Lowest.At(i2)).At(i2), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)))
								}
								x.premise(func() {
									x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
									x.require(x.read("i", "Inst", i2), "be above", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
								})
								return false
							}())
				})
			})
		},
	},
	{
		Name:      "T_AcknowledgedKept",
		Doc:       "An acknowledged update is never lost. Its instance remains chosen with the value of its first commit, and no later master proposes another value.",
		Variables: []string{"ballotEpoch", "proposal", "vote", "decided", "chosen", "lowest", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.Decided)) ||
					allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
						return !allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i1)))), func(q1 NodeSet) bool {
							return !q1.all(nil, func(a1 Node) bool {
								return s.Vote.At(a1).At(s.Lowest.At(i1)).At(i1)
							})
						}) && (s.Proposal.At(s.Lowest.At(i1)).At(i1) == s.Chosen.At(i1)) && (!((b1 >= s.Lowest.At(i1)) && (s.Proposal.At(b1).At(i1) != 0)) || (s.Proposal.At(b1).At(i1) == s.Chosen.At(i1)))
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.Decided)) ||
					allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
						return (!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q2 NodeSet) bool {
							return !q2.all(nil, func(a2 Node) bool {
								return s.Vote.At(a2).At(s.Lowest.At(i2)).At(i2)
							})
						}) && (s.Proposal.At(s.Lowest.At(i2)).At(i2) == s.Chosen.At(i2)) && (!((b2 >= s.Lowest.At(i2)) && (s.Proposal.At(b2).At(i2) != 0)) || (s.Proposal.At(b2).At(i2) == s.Chosen.At(i2)))) ||
							func() bool {
								if !(!allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q5 NodeSet) bool {
									return !q5.all(nil, func(a5 Node) bool {
										return s.Vote.At(a5).At(s.Lowest.At(i2)).At(i2)
									})
								}) && (s.Proposal.At(s.Lowest.At(i2)).At(i2) == s.Chosen.At(i2))) {
									if allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q4 NodeSet) bool {
										return !q4.all(nil, func(a4 Node) bool {
											return s.Vote.At(a4).At(s.Lowest.At(i2)).At(i2)
										})
									}) {
										allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q3 NodeSet) bool {
											return func() bool {
												_ = q3.all(nil, func(a3 Node) bool {
													return s.Vote.At(a3).At(s.Lowest.At(i2)).At(i2) ||
														func() bool {
															x.require(x.read("vote", "", s.Vote.At(a3).At(s.Lowest.At(i2)).At(i2), x.read("a", "Node", a3), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", operand{value: true})
															return false
														}()
												})
												return true
											}()
										})
									} else {
										x.require(x.read("proposal", "Value", s.Proposal.At(s.Lowest.At(i2)).At(i2), x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
									}
								} else {
									x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", x.read("chosen", "Value", s.Chosen.At(i2), x.read("i", "Inst", i2)))
									x.premise(func() {
										x.require(x.read("b", "Ballot", b2), "be below", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
										x.require(x.read("proposal", "Value", s.Proposal.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
									})
								}
								x.premise(func() {
									x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
									x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
								})
								return false
							}()
					})
			})
		},
	},
	{
		Name:      "T_NoSilentLoss",
		Doc:       "Every quorum of the voters that decided an instance contains a disk that has the instance in its checkpoint or its log, or that has marked the entry as lost. The theorem does not claim that a copy survives. Corruption may destroy all of them, and the disk may be one that takes no further steps because it was wiped.",
		Variables: []string{"diskBallot", "snapshot", "ballotEpoch", "decided", "lowest", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allBetween(f.Inst, 0+1, s.Decided, func(i1 Inst) bool {
				return !((i1 > 0) && (i1 <= s.Decided)) ||
					allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i1)))), func(q1 NodeSet) bool {
						return !q1.all(nil, func(a1 Node) bool {
							return !((i1 <= s.Snapshot.At(a1)) || (s.DiskBallot.At(a1).At(i1) >= s.Lowest.At(i1)))
						})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allBetween(f.Inst, 0+1, s.Decided, func(i2 Inst) bool {
				return !((i2 > 0) && (i2 <= s.Decided)) ||
					(allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q2 NodeSet) bool {
						return !q2.all(nil, func(a2 Node) bool {
							return !((i2 <= s.Snapshot.At(a2)) || (s.DiskBallot.At(a2).At(i2) >= s.Lowest.At(i2)))
						})
					}) ||
						func() bool {
							_ = allOf(s.Constants.Quorums(s.Voters.At(s.BallotEpoch.At(s.Lowest.At(i2)))), func(q3 NodeSet) bool {
								return !q3.all(nil, func(a3 Node) bool {
									return !((i2 <= s.Snapshot.At(a3)) || (s.DiskBallot.At(a3).At(i2) >= s.Lowest.At(i2)))
								}) ||
									func() bool {
										q3.all(nil, func(a4 Node) bool {
											return func() bool {
												x.require(x.read("i", "Inst", i2), "be at most", x.read("snapshot", "Inst", s.Snapshot.At(a4), x.read("a", "Node", a4)))
												x.require(x.read("diskBallot", "Ballot", s.DiskBallot.At(a4).At(i2), x.read("a", "Node", a4), x.read("i", "Inst", i2)), "be at least", x.read("lowest", "Ballot", s.Lowest.At(i2), x.read("i", "Inst", i2)))
												return true
											}()
										})
										return false
									}()
							})
							x.premise(func() {
								x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
								x.require(x.read("i", "Inst", i2), "be above", x.read("decided", "Inst", s.Decided))
							})
							return false
						}())
			})
		},
	},
	{
		Name:      "T_OneDisk",
		Doc:       "A member ID never passes to another disk. A disk that returns after its removal may have had several IDs.",
		Variables: []string{"lastEpoch", "epochEnd", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e1 Inst) bool {
				return !((e1 == s.LastEpoch) || (s.EpochEnd.At(e1) != 0)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(f1 Inst) bool {
						return !((f1 == s.LastEpoch) || (s.EpochEnd.At(f1) != 0)) ||
							s.nodes.all(f.Node, func(a1 Node) bool {
								return !(s.Constants.MemberOf(s.Voters.At(e1), a1) != 0) ||
									s.nodes.all(f.Node, func(d1 Node) bool {
										return !(s.Constants.MemberOf(s.Voters.At(e1), a1) == s.Constants.MemberOf(s.Voters.At(f1), d1)) ||
											(a1 == d1)
									})
							})
					})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(e2 Inst) bool {
				return !((e2 == s.LastEpoch) || (s.EpochEnd.At(e2) != 0)) ||
					allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(f2 Inst) bool {
						return !((f2 == s.LastEpoch) || (s.EpochEnd.At(f2) != 0)) ||
							s.nodes.all(f.Node, func(a2 Node) bool {
								return !(s.Constants.MemberOf(s.Voters.At(e2), a2) != 0) ||
									s.nodes.all(f.Node, func(d2 Node) bool {
										return !(s.Constants.MemberOf(s.Voters.At(e2), a2) == s.Constants.MemberOf(s.Voters.At(f2), d2)) ||
											((a2 == d2) ||
												func() bool {
													x.require(x.read("a", "Node", a2), "be", x.read("d", "Node", d2))
													x.premise(func() {
														if e2 == s.LastEpoch {
															x.require(x.read("e", "Inst", e2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
														} else {
															x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(e2), x.read("e", "Inst", e2)), "be", operand{sort: "", value: int64(0)})
														}
														if f2 == s.LastEpoch {
															x.require(x.read("f", "Inst", f2), "differ from", x.read("lastEpoch", "Inst", s.LastEpoch))
														} else {
															x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(f2), x.read("f", "Inst", f2)), "be", operand{sort: "", value: int64(0)})
														}
														x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(e2), a2), x.read("voters", "Value", s.Voters.At(e2), x.read("e", "Inst", e2)), x.read("a", "Node", a2)), "be", operand{sort: "", value: int64(0)})
														x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(e2), a2), x.read("voters", "Value", s.Voters.At(e2), x.read("e", "Inst", e2)), x.read("a", "Node", a2)), "differ from", x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(f2), d2), x.read("voters", "Value", s.Voters.At(f2), x.read("f", "Inst", f2)), x.read("d", "Node", d2)))
													})
													return false
												}())
									})
							})
					})
			})
		},
	},
	{
		Name:      "T_OnlyVotersVote",
		Doc:       "A disk promises, votes and grants leases only in the ballots of an epoch that names it as a voter.",
		Variables: []string{"promiseMade", "ballotEpoch", "vote", "sentGrant", "lastEpoch", "epochEnd", "voters"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(a1 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
						return !((s.PromiseMade.At(a1).At(b1) || s.Vote.At(a1).At(b1).At(i1)) || (s.SentGrant.At(a1).At(b1) > 0)) ||
							(((s.BallotEpoch.At(b1) == s.LastEpoch) || (s.EpochEnd.At(s.BallotEpoch.At(b1)) != 0)) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b1)), a1) != 0))
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(a2 Node) bool {
				return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
					return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
						return !((s.PromiseMade.At(a2).At(b2) || s.Vote.At(a2).At(b2).At(i2)) || (s.SentGrant.At(a2).At(b2) > 0)) ||
							((((s.BallotEpoch.At(b2) == s.LastEpoch) || (s.EpochEnd.At(s.BallotEpoch.At(b2)) != 0)) && (s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2) != 0)) ||
								func() bool {
									if !((s.BallotEpoch.At(b2) == s.LastEpoch) || (s.EpochEnd.At(s.BallotEpoch.At(b2)) != 0)) {
										x.require(x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2)), "be", x.read("lastEpoch", "Inst", s.LastEpoch))
										x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.read("MemberOf", "Member", s.Constants.MemberOf(s.Voters.At(s.BallotEpoch.At(b2)), a2), x.read("voters", "Value", s.Voters.At(s.BallotEpoch.At(b2)), x.read("ballotEpoch", "Inst", s.BallotEpoch.At(b2), x.read("b", "Ballot", b2))), x.read("a", "Node", a2)), "differ from", operand{sort: "", value: int64(0)})
									}
									x.premise(func() {
										if s.PromiseMade.At(a2).At(b2) || s.Vote.At(a2).At(b2).At(i2) {
											if s.PromiseMade.At(a2).At(b2) {
												x.require(x.read("promiseMade", "", s.PromiseMade.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)), "be", operand{value: false})
											} else {
												x.require(x.read("vote", "", s.Vote.At(a2).At(b2).At(i2), x.read("a", "Node", a2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{value: false})
											}
										} else {
											x.require(x.read("sentGrant", "Time", s.SentGrant.At(a2).At(b2), x.read("a", "Node", a2), x.read("b", "Ballot", b2)), "be at most", operand{sort: "", value: int64(0)})
										}
									})
									return false
								}())
					})
				})
			})
		},
	},
	{
		Name:      "T_NoFalseConflict",
		Doc:       "The comparisons of values in core/branch.go find no conflict, so a conflict proves a fault outside of this module, such as a rollback. A node compares a peer's chosen value with its own committed value, with its entry of at least the same ballot, and with its entry of a master that has committed the instance.",
		Variables: []string{"accepted", "value", "commit", "announced", "sentEntry"},
		Holds: func(s *State, f *Focus) bool {
			return s.nodes.all(f.Node, func(n1 Node) bool {
				return s.nodes.all(f.Node, func(m1 Node) bool {
					return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b1 Ballot) bool {
						return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i1 Inst) bool {
							return (!((i1 > 0) && (i1 <= s.Commit.At(n1)) && (i1 > 0) && (i1 <= s.Commit.At(m1))) || (s.Value.At(n1).At(i1) == s.Value.At(m1).At(i1))) && (!((i1 > 0) && (i1 <= s.Commit.At(n1)) && (s.SentEntry.At(b1).At(i1) != 0)) || (s.Value.At(n1).At(i1) == s.SentEntry.At(b1).At(i1))) && (!((i1 > s.Commit.At(n1)) && (s.Value.At(n1).At(i1) != 0) && (s.SentEntry.At(b1).At(i1) != 0) && (s.Accepted.At(n1).At(i1) >= b1)) || (s.Value.At(n1).At(i1) == s.SentEntry.At(b1).At(i1))) && (!((i1 > s.Commit.At(n1)) && (s.Value.At(n1).At(i1) != 0) && (i1 > 0) && (i1 <= s.Commit.At(m1)) && (i1 <= s.Announced.At(s.Accepted.At(n1).At(i1)))) || (s.Value.At(n1).At(i1) == s.Value.At(m1).At(i1)))
						})
					})
				})
			})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.nodes.all(f.Node, func(n2 Node) bool {
				return s.nodes.all(f.Node, func(m2 Node) bool {
					return allMentioned(s.mentionedBallot, f.Ballot, noLow, noHigh, func(b2 Ballot) bool {
						return allMentioned(s.mentionedInst, f.Inst, noLow, noHigh, func(i2 Inst) bool {
							return ((!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (i2 > 0) && (i2 <= s.Commit.At(m2))) || (s.Value.At(n2).At(i2) == s.Value.At(m2).At(i2))) && (!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (s.SentEntry.At(b2).At(i2) != 0)) || (s.Value.At(n2).At(i2) == s.SentEntry.At(b2).At(i2))) && (!((i2 > s.Commit.At(n2)) && (s.Value.At(n2).At(i2) != 0) && (s.SentEntry.At(b2).At(i2) != 0) && (s.Accepted.At(n2).At(i2) >= b2)) || (s.Value.At(n2).At(i2) == s.SentEntry.At(b2).At(i2))) && (!((i2 > s.Commit.At(n2)) && (s.Value.At(n2).At(i2) != 0) && (i2 > 0) && (i2 <= s.Commit.At(m2)) && (i2 <= s.Announced.At(s.Accepted.At(n2).At(i2)))) || (s.Value.At(n2).At(i2) == s.Value.At(m2).At(i2)))) ||
								func() bool {
									if !((!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (i2 > 0) && (i2 <= s.Commit.At(m2))) || (s.Value.At(n2).At(i2) == s.Value.At(m2).At(i2))) && (!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (s.SentEntry.At(b2).At(i2) != 0)) || (s.Value.At(n2).At(i2) == s.SentEntry.At(b2).At(i2))) && (!((i2 > s.Commit.At(n2)) && (s.Value.At(n2).At(i2) != 0) && (s.SentEntry.At(b2).At(i2) != 0) && (s.Accepted.At(n2).At(i2) >= b2)) || (s.Value.At(n2).At(i2) == s.SentEntry.At(b2).At(i2)))) {
										if !((!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (i2 > 0) && (i2 <= s.Commit.At(m2))) || (s.Value.At(n2).At(i2) == s.Value.At(m2).At(i2))) && (!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (s.SentEntry.At(b2).At(i2) != 0)) || (s.Value.At(n2).At(i2) == s.SentEntry.At(b2).At(i2)))) {
											if !(!((i2 > 0) && (i2 <= s.Commit.At(n2)) && (i2 > 0) && (i2 <= s.Commit.At(m2))) || (s.Value.At(n2).At(i2) == s.Value.At(m2).At(i2))) {
												x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("value", "Value", s.Value.At(m2).At(i2), x.read("m", "Node", m2), x.read("i", "Inst", i2)))
												x.premise(func() {
													x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
													x.require(x.read("i", "Inst", i2), "be above", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
													x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
													x.require(x.read("i", "Inst", i2), "be above", x.read("commit", "Inst", s.Commit.At(m2), x.read("m", "Node", m2)))
												})
											} else {
												x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)))
												x.premise(func() {
													x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
													x.require(x.read("i", "Inst", i2), "be above", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
													x.require(x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
												})
											}
										} else {
											x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)))
											x.premise(func() {
												x.require(x.read("i", "Inst", i2), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
												x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
												x.require(x.read("sentEntry", "Value", s.SentEntry.At(b2).At(i2), x.read("b", "Ballot", b2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
												x.require(x.read("accepted", "Ballot", s.Accepted.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be below", x.read("b", "Ballot", b2))
											})
										}
									} else {
										x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", x.read("value", "Value", s.Value.At(m2).At(i2), x.read("m", "Node", m2), x.read("i", "Inst", i2)))
										x.premise(func() {
											x.require(x.read("i", "Inst", i2), "be at most", x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)))
											x.require(x.read("value", "Value", s.Value.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2)), "be", operand{sort: "", value: int64(0)})
											x.require(x.read("i", "Inst", i2), "be at most", operand{sort: "", value: int64(0)})
											x.require(x.read("i", "Inst", i2), "be above", x.read("commit", "Inst", s.Commit.At(m2), x.read("m", "Node", m2)))
											x.require(x.read("i", "Inst", i2), "be above", x.read("announced", "Inst", s.Announced.At(s.Accepted.At(n2).At(i2)), x.read("accepted", "Ballot", s.Accepted.At(n2).At(i2), x.read("n", "Node", n2), x.read("i", "Inst", i2))))
										})
									}
									return false
								}()
						})
					})
				})
			})
		},
	},
	{
		Name:      "T_OneLease",
		Doc:       "While the clocks keep their bound, at most one master holds a lease. A lease ends with its epoch. Former voters that lag behind can still grant one, but T_OneReader shows that it allows no reads.",
		Variables: []string{"epoch", "master", "clock", "drifted", "leaseEnd", "decided", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted ||
				s.nodes.all(f.Node, func(n1 Node) bool {
					return !(s.Master.At(n1) && (s.LeaseEnd.At(n1) > s.Clock.At(n1)) && !((s.EpochEnd.At(s.Epoch.At(n1)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n1))))) ||
						s.nodes.all(f.Node, func(m1 Node) bool {
							return !(s.Master.At(m1) && (s.LeaseEnd.At(m1) > s.Clock.At(m1)) && !((s.EpochEnd.At(s.Epoch.At(m1)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(m1))))) ||
								(n1 == m1)
						})
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.Drifted ||
				s.nodes.all(f.Node, func(n2 Node) bool {
					return !(s.Master.At(n2) && (s.LeaseEnd.At(n2) > s.Clock.At(n2)) && !((s.EpochEnd.At(s.Epoch.At(n2)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n2))))) ||
						s.nodes.all(f.Node, func(m2 Node) bool {
							return !(s.Master.At(m2) && (s.LeaseEnd.At(m2) > s.Clock.At(m2)) && !((s.EpochEnd.At(s.Epoch.At(m2)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(m2))))) ||
								((n2 == m2) ||
									func() bool {
										x.require(x.read("n", "Node", n2), "be", x.read("m", "Node", m2))
										x.premise(func() {
											x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
											x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
											x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(n2), x.read("n", "Node", n2)), "be at most", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)))
											if !(s.EpochEnd.At(s.Epoch.At(n2)) != 0) {
												x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
											}
											x.require(x.read("master", "", s.Master.At(m2), x.read("m", "Node", m2)), "be", operand{value: false})
											x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(m2), x.read("m", "Node", m2)), "be at most", x.read("clock", "Time", s.Clock.At(m2), x.read("m", "Node", m2)))
											if !(s.EpochEnd.At(s.Epoch.At(m2)) != 0) {
												x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(m2)), x.read("epoch", "Inst", s.Epoch.At(m2), x.read("m", "Node", m2))), "differ from", operand{sort: "", value: int64(0)})
											} else {
												x.require(x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(m2)), x.read("epoch", "Inst", s.Epoch.At(m2), x.read("m", "Node", m2))))
											}
										})
										return false
									}())
						})
				})
		},
	},
	{
		Name:      "T_OneReader",
		Doc:       "While the clocks keep their bound, only the holder of the lease may serve reads locally.",
		Variables: []string{"promised", "commit", "epoch", "master", "barrier", "clock", "drifted", "leaseEnd", "decided", "epochEnd"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted ||
				s.nodes.all(f.Node, func(n1 Node) bool {
					return !(s.Master.At(n1) && (s.Commit.At(n1) >= s.Barrier.At(s.Promised.At(n1))) && (s.Epoch.At(n1) <= (s.Commit.At(n1) + 1)) && ((s.EpochEnd.At(s.Epoch.At(n1)) == 0) || ((s.Commit.At(n1) + 1) < s.EpochEnd.At(s.Epoch.At(n1)))) && (s.LeaseEnd.At(n1) > s.Clock.At(n1))) ||
						(s.Master.At(n1) && (s.LeaseEnd.At(n1) > s.Clock.At(n1)) && !((s.EpochEnd.At(s.Epoch.At(n1)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n1)))))
				})
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			_ = s.Drifted ||
				s.nodes.all(f.Node, func(n2 Node) bool {
					return !(s.Master.At(n2) && (s.Commit.At(n2) >= s.Barrier.At(s.Promised.At(n2))) && (s.Epoch.At(n2) <= (s.Commit.At(n2) + 1)) && ((s.EpochEnd.At(s.Epoch.At(n2)) == 0) || ((s.Commit.At(n2) + 1) < s.EpochEnd.At(s.Epoch.At(n2)))) && (s.LeaseEnd.At(n2) > s.Clock.At(n2))) ||
						((s.Master.At(n2) && (s.LeaseEnd.At(n2) > s.Clock.At(n2)) && !((s.EpochEnd.At(s.Epoch.At(n2)) != 0) && ((s.Decided + 1) >= s.EpochEnd.At(s.Epoch.At(n2))))) ||
							func() bool {
								if !(s.Master.At(n2) && (s.LeaseEnd.At(n2) > s.Clock.At(n2))) {
									if !s.Master.At(n2) {
										x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: true})
									} else {
										x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(n2), x.read("n", "Node", n2)), "be above", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)))
									}
								} else {
									x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "be", operand{sort: "", value: int64(0)})
									x.require(x.combine(x.read("decided", "Inst", s.Decided), "+", operand{sort: "", value: int64(1)}, s.Decided+1), "be below", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
								}
								x.premise(func() {
									x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
									x.require(x.read("master", "", s.Master.At(n2), x.read("n", "Node", n2)), "be", operand{value: false})
									x.require(x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)), "be below", x.read("barrier", "Inst", s.Barrier.At(s.Promised.At(n2)), x.read("promised", "Ballot", s.Promised.At(n2), x.read("n", "Node", n2))))
									x.require(x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2)), "be above", x.combine(x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(n2)+1))
									if s.EpochEnd.At(s.Epoch.At(n2)) == 0 {
										x.require(x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))), "differ from", operand{sort: "", value: int64(0)})
									} else {
										x.require(x.combine(x.read("commit", "Inst", s.Commit.At(n2), x.read("n", "Node", n2)), "+", operand{sort: "", value: int64(1)}, s.Commit.At(n2)+1), "be at least", x.read("epochEnd", "Inst", s.EpochEnd.At(s.Epoch.At(n2)), x.read("epoch", "Inst", s.Epoch.At(n2), x.read("n", "Node", n2))))
									}
									x.require(x.read("leaseEnd", "Time", s.LeaseEnd.At(n2), x.read("n", "Node", n2)), "be at most", x.read("clock", "Time", s.Clock.At(n2), x.read("n", "Node", n2)))
								})
								return false
							}())
				})
		},
	},
	{
		Name:      "T_ConfirmedReads",
		Doc:       "Whatever the clocks do, every confirmed read, on the master or on a follower, includes all instances that any master had committed when it arrived. With T_CommittedIsChosen, reads are linearizable.",
		Variables: []string{"leaseUsed", "staleRead"},
		Holds: func(s *State, f *Focus) bool {
			return s.LeaseUsed || !s.StaleRead
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			x.require(x.read("staleRead", "", s.StaleRead), "be", operand{value: false})
			x.premise(func() {
				x.require(x.read("leaseUsed", "", s.LeaseUsed), "be", operand{value: true})
			})
		},
	},
	{
		Name:      "T_LeaseReads",
		Doc:       "While the clocks keep their bound, the same holds if some or all reads rely on the lease.",
		Variables: []string{"drifted", "staleRead"},
		Holds: func(s *State, f *Focus) bool {
			return s.Drifted || !s.StaleRead
		},
		Explain: func(s *State, f *Focus, x *Explanation) {
			x.require(x.read("staleRead", "", s.StaleRead), "be", operand{value: false})
			x.premise(func() {
				x.require(x.read("drifted", "", s.Drifted), "be", operand{value: true})
			})
		},
	},
}
