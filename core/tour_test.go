package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This file is a tour of the protocol, meant to be read from top to bottom. It shows how one node,
// n0 in a cluster of three, responds to each input. The test acts as n1 and n2. Ballot
// 5.2 is round 5 of member 2, which is n1 (member IDs start at 1, peer indexes at 0). The expected
// effects use this notation:
//
//	writes …          appended to the log, and durable after the next fsync
//	-> n1 n2  …       sent immediately
//	synced -> n1  …   sent once all earlier writes are durable
//	applies … 3       the commit index advances to instance 3
//	may read          the node may serve linearizable reads from its local state
//
// The other tests in this package each cover one rule. The tour shows how the rules interact.

func TestTour_Election(t *testing.T) {
	// n0 has entries from earlier ballots, which may or may not be chosen.
	n := tour(t, Restored{HardState: HardState{Promised: Ballot{4, 3}}, Entries: []Entry{{1, Ballot{2, 2}, val("a")}, {2, Ballot{4, 3}, val("b")}}})

	// The campaign starts with a pre-vote, which changes no durable state.
	n.after(time.Minute, `
		is asking
		-> n1 n2  pre-vote 5.1 from 1`)
	// Once a majority has granted the pre-vote, n0 promises its own ballot. The Prepare waits until
	// that promise is durable, or n0 could reuse the ballot after a restart.
	n.hears(1, &PreVoteGranted{B: Ballot{5, 1}}, `
		is candidate
		writes promise 5.1
		synced -> n1 n2  prepare 5.1 from 1`)
	// After the fsync, n0's own promise counts.
	n.synced(``)
	// n1's promise completes the majority. In each instance, only the value with the highest ballot
	// can have been chosen, so n0 proposes that value again. It then proposes a barrier. Each lease
	// request is sent twice: a Renew can overtake large entries, while a Heartbeat stays behind them.
	n.hears(1, &Promise{B: Ballot{5, 1}, From: 1, Entries: []Entry{{1, Ballot{4, 3}, val("A")}, {2, Ballot{2, 2}, val("B")}}}, `
		is master
		writes 1="A" in 5.1
		writes 2="b" in 5.1
		writes 3=barrier in 5.1
		-> n1 n2  heartbeat 5.1 round 1 for 2s, commit 0, last 3
		-> n1 n2  renew 5.1 round 1 for 2s, commit 0
		-> n1 n2  accept 5.1 first 1 commit 0: 1="A" 2="b" 3=barrier`)
	// n1's vote counts when it arrives, and n0's own vote counts once its log is durable. The
	// setting records the barrier, so that it outlives the log.
	n.hears(1, &Accepted{B: Ballot{5, 1}, Through: 3}, ``)
	n.synced(`
		writes the setting
		applies through 3`)
}

func TestTour_WhoIsAskedToPromise(t *testing.T) {
	n := tour(t, Restored{HardState: HardState{Commit: 2}, Entries: []Entry{{3, Ballot{1, 2}, val("c")}}})

	// A candidate that lacks chosen entries must fetch them first.
	n.hears(1, &Prepare{B: Ballot{5, 2}, From: 2}, `synced -> n1  behind: 5.2 must catch up to 2`)
	// An up-to-date candidate gets the promise, with all entries that might be chosen.
	n.hears(1, &Prepare{B: Ballot{5, 2}, From: 3}, `
		writes promise 5.2
		synced -> n1  promise 5.2, holding 3="c" in 1.2`)
	// A repeated Prepare gets the same response, which waits for the same fsync.
	n.hears(1, &Prepare{B: Ballot{5, 2}, From: 3}, `synced -> n1  promise 5.2, holding 3="c" in 1.2`)
	// A lower ballot is rejected, both in a Prepare and in an Accept.
	n.hears(2, &Prepare{B: Ballot{4, 3}, From: 3}, `synced -> n2  nack 4.3 (promised a higher ballot), promised 5.2, commit 2`)
	n.hears(2, &Accept{B: Ballot{4, 3}, First: 3, From: 3, Values: []Value{val("late")}}, `synced -> n2  nack 4.3 (promised a higher ballot), promised 5.2, commit 2`)
	// A proposal in the promised ballot replaces the entry that was accepted earlier.
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 3, Commit: 2, From: 3, Values: []Value{val("d")}}, `
		writes 3="d" in 5.2
		synced -> n1  accepted 5.2 through 3, commit 2`)
}

func TestTour_Updates(t *testing.T) {
	n := tour(t, Restored{})
	n.reign()

	// Several instances may be in flight. Each is sent immediately, in parallel with the local
	// fsync.
	n.does(Propose{RequestID: 7, Value: val("a")}, `
		writes 2="a" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 2="a"`)
	n.does(Propose{RequestID: 8, Value: val("b")}, `
		writes 3="b" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 3="b"`)
	// When the window is full, the host batches further updates into the next instance.
	require.Equal(t, n.n.proposer.pace.window()-2, n.n.FreeSlots())
	// n1 votes for both instances. They commit in order as n0's own votes become durable.
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 3, Commit: 1}, ``)
	n.does(Durable{Through: n.n.log.lastPosition - 1}, `applies through 2`)
	n.synced(`applies through 3`)
	// The new commit index is piggybacked on the next proposal.
	n.does(Propose{RequestID: 9, Value: val("c")}, `
		writes 4="c" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 3: 4="c"`)
	n.hears(2, &Accepted{B: Ballot{1, 1}, Through: 4, Commit: 3}, ``)
	n.synced(`applies through 4`)
	// If no proposal follows, the commit index is sent separately.
	n.after(CommitNoticeDelay, `-> n1 n2  commit 1.1 through 4`)
}

func TestTour_AFollower(t *testing.T) {
	n := tour(t, Restored{})

	// Two proposals arrive out of order. The later one is buffered without a vote.
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 1, From: 2, Values: []Value{val("b")}}, `writes promise 5.2`)
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 1, From: 1, Values: []Value{val("a")}}, `
		writes 1="a" in 5.2
		writes 2="b" in 5.2
		synced -> n1  accepted 5.2 through 2, commit 0`)
	// A further proposal does not prove that earlier ones are chosen. Only the commit index does.
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 1, Commit: 1, From: 3, Values: []Value{val("c")}}, `
		writes 3="c" in 5.2
		synced -> n1  accepted 5.2 through 3, commit 1
		applies through 1`)
	// A new master reports that instance 3 is chosen. n0's entries are from another ballot and may
	// have different values, so it fetches the chosen entries.
	n.hears(2, &Accept{B: Ballot{6, 3}, First: 4, Commit: 3, From: 4}, `
		writes promise 6.3
		-> n2  fetch 2..3`)
	n.hears(2, &Entries{Commit: 3, Entries: []Entry{{2, Ballot{5, 2}, val("b")}, {3, Ballot{6, 3}, val("other")}}}, `
		writes 3="other" in 6.3
		applies through 3`)
}

func TestTour_AMasterThatMissedSomething(t *testing.T) {
	n := tour(t, Restored{})
	n.reign()

	// A peer has a higher commit index, so another master has been active. n0 permanently leaves
	// its ballot, catches up, and only then campaigns again.
	n.hears(2, &Chosen{B: Ballot{1, 1}, Commit: 3}, `
		is follower
		-> n2  fetch 2..3`)
	n.hears(2, &Entries{Commit: 3, Entries: []Entry{{2, Ballot{2, 3}, val("b")}, {3, Ballot{2, 3}, val("c")}}}, `
		writes promise 2.3
		writes 2="b" in 2.3
		writes 3="c" in 2.3
		applies through 3`)
}

func TestTour_Lease(t *testing.T) {
	n := tour(t, Restored{HardState: HardState{LongestLease: testLease}})
	n.lead()
	n.synced(``)

	// n1 grants the first lease request. Reads must still wait until the barrier is applied,
	// because only then does the state include all earlier updates.
	n.hears(1, &HeartbeatReply{B: Ballot{1, 1}, Round: 1, Granted: true, Promised: Ballot{1, 1}, Last: 1}, ``)
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 1}, `
		writes the setting
		applies through 1`)
	n.does(Applied{Through: 1}, `may read`)
	// The next lease request is sent, and its response arrives a quarter of a period later.
	n.after(testLease/2, `
		-> n1 n2  heartbeat 1.1 round 2 for 2s, commit 1, last 1
		-> n1 n2  renew 1.1 round 2 for 2s, commit 1`)
	n.after(testLease/4, `
		-> n1 n2  heartbeat 1.1 round 3 for 2s, commit 1, last 1
		-> n1 n2  renew 1.1 round 3 for 2s, commit 1`)
	n.hears(1, &HeartbeatReply{B: Ballot{1, 1}, Round: 2, Granted: true, Promised: Ballot{1, 1}, Last: 1, Commit: 1}, ``)
	n.does(Propose{RequestID: 7, Value: val("a")}, `
		writes 2="a" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 2="a"`)
	// The lease is measured from when the request was sent. When it expires, the master steps down
	// and fails its pending requests with an unknown outcome.
	n.after(testLease*3/4, `
		is follower
		may not read any more
		fails ticket 7: outcome unknown`)
}

func TestTour_WhoGrantsALease(t *testing.T) {
	// A node may have granted a lease before it restarted. During the quarantine, it therefore
	// promises ballots only to the owner of its last promised ballot.
	n := tour(t, Restored{HardState: HardState{Promised: Ballot{5, 2}, LongestLease: testLease}})
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `synced -> n2  nack 6.3 (just restarted), promised 5.2, commit 0`)
	n.hears(1, &PreVote{B: Ballot{6, 2}, From: 1}, `-> n1  pre-vote 6.2 granted`)
	n.after(testLease+2*Drift(testLease), ``)
	// A lease grant also blocks other candidates, for the requested period plus the drift margin.
	n.hears(1, &Heartbeat{B: Ballot{5, 2}, Round: 1, Period: testLease, First: 1}, `-> n1  granted=true 5.2 round 1, last 0, commit 0`)
	n.after(testLease, ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `synced -> n2  nack 6.3 (granted a lease), promised 5.2, commit 0`)
	n.after(2*Drift(testLease), ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `-> n2  pre-vote 6.3 granted`)
	// A grant that is longer than any earlier grant is sent only after the new period is durable.
	n.hears(1, &Heartbeat{B: Ballot{5, 2}, Round: 2, Period: 2 * testLease, First: 1}, `synced -> n1  granted=true 5.2 round 2, last 0, commit 0`)
	// A Release cancels the grant for exactly the released ballot.
	n.hears(2, &Release{Ballot{4, 3}}, ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `synced -> n2  nack 6.3 (granted a lease), promised 5.2, commit 0`)
	n.hears(1, &Release{Ballot{5, 2}}, ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `-> n2  pre-vote 6.3 granted`)
}

func TestTour_HandOver(t *testing.T) {
	n := tour(t, Restored{HardState: HardState{LongestLease: testLease}})
	n.serve()

	// The master stops accepting proposals and waits until the successor holds every entry.
	n.does(Propose{RequestID: 7, Value: val("a")}, `
		writes 2="a" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 2="a"`)
	n.does(HandOver{To: 1, RequestID: 9}, `
		-> n1 n2  heartbeat 1.1 round 2 for 2s, commit 1, last 2
		-> n1 n2  renew 1.1 round 2 for 2s, commit 1`)
	n.synced(``)
	// In a single step, the master then stops serving reads, leaves its ballot and releases the
	// grants. n1 campaigns without waiting for the lease to expire.
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 2, Commit: 1}, `
		is follower
		-> n1 n2  commit 1.1 through 2
		-> n1 n2  release 1.1
		-> n1  timeout-now 1.1, commit 2
		applies through 2
		may not read any more
		ends ticket 9: ""`)
	n.hears(1, &Prepare{B: Ballot{2, 2}, From: 3}, `
		writes promise 2.2
		synced -> n1  promise 2.2, holding nothing`)
}

func TestTour_TwoDatacentres(t *testing.T) {
	// n0 and n1 are in datacentre a, and n2 is in b. An update needs a vote from both datacentres.
	n := &tourist{solo: newSoloOf(t, twoSites(), Restored{})}
	n.lead()
	n.synced(``)
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 1}, ``)
	// Datacentre b is down, so an operator waives it. The waiver needs only a majority, and
	// unblocks the entries before it. The barrier and the waiver each change the setting.
	n.does(Waive{Datacentre: "b", Waived: true, RequestID: 9}, `
		writes 2=waive b in 1.1
		-> n1 n2  accept 1.1 first 1 commit 0: 2=waive b`)
	n.synced(``)
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 2}, `
		writes the setting
		writes the setting
		applies through 2
		ends ticket 9: ""`)
}

// TestTour_Refusals lists the reasons for rejecting a ballot, in the order in which they are
// checked. Each Nack includes the sender's promise and commit index, so that the candidate can
// adjust its next attempt.
func TestTour_Refusals(t *testing.T) {
	for _, c := range []struct {
		reason Refusal
		who    *solo
		ask    Ballot
	}{
		{RefusedNotVoter, newSoloLearner(t), Ballot{9, 3}},
		{RefusedDamaged, newSolo(t, Restored{HardState: HardState{Commit: 5}, Unknown: []Unknown{{5, Ballot{1, 2}}}}), Ballot{9, 3}},
		{RefusedPromised, newSolo(t, Restored{HardState: HardState{Promised: Ballot{9, 2}}}), Ballot{8, 3}},
		{RefusedQuarantine, newSolo(t, Restored{HardState: HardState{Promised: Ballot{8, 2}, LongestLease: testLease}}), Ballot{9, 3}},
		{RefusedGrant, granted(t), Ballot{9, 3}},
		{0, newSolo(t, Restored{}), Ballot{9, 3}},
	} {
		c.who.hear(2, &PreVote{B: c.ask, From: 6})
		if c.reason == 0 {
			require.Equal(t, &PreVoteGranted{B: c.ask}, sent[*PreVoteGranted](c.who.eff.Send))
			continue
		}
		c.who.refused(c.reason, fmt.Sprint(c.who.n))
	}
}

// tourist wraps n0 and compares each of its steps with the expected description.
type tourist struct{ *solo }

func tour(t *testing.T, r Restored) *tourist { return &tourist{newSolo(t, r)} }

func (n *tourist) hears(from Seat, m Message, want string) { n.does(Deliver{n.from(from, m)}, want) }
func (n *tourist) synced(want string)                      { n.does(Durable{Through: n.n.log.lastPosition}, want) }

func (n *tourist) does(in Input, want string)         { n.t.Helper(); n.later(0, in, want) }
func (n *tourist) after(d time.Duration, want string) { n.t.Helper(); n.later(d, Tick{}, want) }

func (n *tourist) later(d time.Duration, in Input, want string) {
	n.t.Helper()
	before := n.look()
	n.now = n.now.Add(d)
	n.step(in)
	var lines []string
	for line := range strings.Lines(want) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	require.Equal(n.t, strings.Join(lines, "\n"), strings.Join(n.told(before), "\n"))
}

// seen is the observable state of a node between two steps.
type seen struct {
	role     Role
	promised Ballot
	commit   Instance
	reads    bool
}

func (n *tourist) look() seen {
	return seen{n.n.Role(), n.n.Promised(), n.n.Commit(), n.n.LeaseEnd() > n.now}
}

// told describes the last step.
func (n *tourist) told(before seen) []string {
	var lines []string
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	now, e := n.look(), n.eff
	if now.role != before.role {
		say("is %v", now.role)
	}
	if e.State.Promised != before.promised && (e.Save || len(e.Append) > 0) {
		say("writes promise %v", now.promised)
	}
	for _, r := range e.Append {
		switch r.Kind {
		case RecordAccepted:
			say("writes %d=%s in %v", r.Instance, describeValue(r.Bytes), r.Ballot)
		case RecordSetting:
			say("writes the setting")
		default:
			say("writes record of kind %d", r.Kind)
		}
	}
	lines = append(append(lines, addressed("->", e.Send)...), addressed("synced ->", e.SendAfterSync)...)
	if now.commit != before.commit {
		say("applies through %d", now.commit)
	}
	if now.reads && !before.reads {
		say("may read")
	}
	if before.reads && !now.reads {
		say("may not read any more")
	}
	for _, f := range e.Failed {
		say("fails ticket %d: %s", f.RequestID, map[FailureReason]string{NotMaster: "not master", OutcomeUnknown: "outcome unknown"}[f.Reason])
	}
	for _, o := range e.Outcomes {
		say("ends ticket %d: %q", o.RequestID, o.Text)
	}
	return lines
}

// addressed describes the envelopes, and groups the recipients of identical messages.
func addressed(how string, envs []Envelope) []string {
	var to, said []string
	for _, env := range envs {
		words := describe(env.Msg)
		if k := slices.Index(said, words); k >= 0 {
			to[k] += fmt.Sprintf(" n%d", env.To)
			continue
		}
		to, said = append(to, fmt.Sprintf("%s n%d", how, env.To)), append(said, words)
	}
	for k := range to {
		to[k] += "  " + said[k]
	}
	return to
}
