package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A tour of the protocol: one node, n0 of three, and what it does about each input, in
// words. Read it from top to bottom. n1 and n2 are the test; a ballot 5.2 is round 5 of
// the member in n1's seat (members count from 1, seats from 0). The words:
//
//	writes …          goes to the log, durable with the next sync
//	-> n1 n2  …       leaves at once
//	synced -> n1  …   leaves when all that was written is durable
//	applies … 3       the commit index: the state machine executes through instance 3
//	may read          consistent reads are answered from memory
//
// The other tests of this package take one rule each; this one shows how they meet.

func TestTour_Election(t *testing.T) {
	// What n0 accepted in earlier ballots may be chosen or not.
	n := tour(t, Restored{HardState: HardState{Promised: Ballot{4, 3}}, Entries: []Entry{{1, Ballot{2, 2}, val("a")}, {2, Ballot{4, 3}, val("b")}}})

	// First it asks, which changes nothing anywhere.
	n.after(time.Minute, `
		is asking
		-> n1 n2  ask 5.1 from 1`)
	// With a majority's yes it takes up a ballot of its own. Nobody else hears of it
	// before that is durable, or a restart could use it twice.
	n.hears(1, &PreVoteGranted{B: Ballot{5, 1}}, `
		is candidate
		writes promise 5.1
		synced -> n1 n2  prepare 5.1 from 1`)
	// Its own promise counts now.
	n.synced(``)
	// With n1's it has a majority. Per instance only the value of the highest ballot may be
	// chosen, so that is proposed again; then a barrier, before which it serves nobody.
	n.hears(1, &Promise{B: Ballot{5, 1}, From: 1, Entries: []Entry{{1, Ballot{4, 3}, val("A")}, {2, Ballot{2, 2}, val("B")}}}, `
		is master
		writes 1="A" in 5.1
		writes 2="b" in 5.1
		writes 3=barrier in 5.1
		-> n1 n2  lease 5.1 round 1 for 2s, commit 0, last 3
		-> n1 n2  accept 5.1 first 1 commit 0: 1="A" 2="b" 3=barrier`)
	// Votes: its own when its log is durable, n1's when n1 says so.
	n.hears(1, &Accepted{B: Ballot{5, 1}, Through: 3}, ``)
	n.synced(`applies through 3`)
}

func TestTour_WhoIsAskedToPromise(t *testing.T) {
	n := tour(t, Restored{HardState: HardState{Commit: 2}, Entries: []Entry{{3, Ballot{1, 2}, val("c")}}})

	// A candidate that lacks what is chosen must fetch it first.
	n.hears(1, &Prepare{B: Ballot{5, 2}, From: 2}, `synced -> n1  behind: 5.2 must catch up to 2`)
	// One that lacks nothing gets the promise, with all that might be chosen above.
	n.hears(1, &Prepare{B: Ballot{5, 2}, From: 3}, `
		writes promise 5.2
		synced -> n1  promise 5.2, holding 3="c" in 1.2`)
	// The same question once more: the same answer, and it waits for the same sync.
	n.hears(1, &Prepare{B: Ballot{5, 2}, From: 3}, `synced -> n1  promise 5.2, holding 3="c" in 1.2`)
	// A lower ballot comes too late, with a proposal too.
	n.hears(2, &Prepare{B: Ballot{4, 3}, From: 3}, `synced -> n2  no to 4.3: promised another; promised 5.2, commit 2`)
	n.hears(2, &Accept{B: Ballot{4, 3}, First: 3, From: 3, Values: []Value{val("late")}}, `synced -> n2  no to 4.3: promised another; promised 5.2, commit 2`)
	// The promised ballot's proposal takes the place of what was accepted before.
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 3, Commit: 2, From: 3, Values: []Value{val("d")}}, `
		writes 3="d" in 5.2
		synced -> n1  accepted 5.2 through 3, commit 2`)
}

func TestTour_Updates(t *testing.T) {
	n := tour(t, Restored{})
	n.reign()

	// Several instances may be in flight. Each leaves at once, while the own log syncs.
	n.does(Propose{RequestID: 7, Value: val("a")}, `
		writes 2="a" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 2="a"`)
	n.does(Propose{RequestID: 8, Value: val("b")}, `
		writes 3="b" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 3="b"`)
	// Beyond the window the host gathers updates, for the next instance to hold them all.
	require.Equal(t, n.n.proposer.pace.window()-2, n.n.FreeSlots())
	// n1's vote for both; with n0's own they are chosen, in order.
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 3, Commit: 1}, ``)
	n.does(Durable{Through: n.n.log.lastPosition - 1}, `applies through 2`)
	n.synced(`applies through 3`)
	// That they are rides on the next proposal…
	n.does(Propose{RequestID: 9, Value: val("c")}, `
		writes 4="c" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 3: 4="c"`)
	n.hears(2, &Accepted{B: Ballot{1, 1}, Through: 4, Commit: 3}, ``)
	n.synced(`applies through 4`)
	// … or goes alone if none follows.
	n.after(CommitNoticeDelay, `-> n1 n2  commit 1.1 through 4`)
}

func TestTour_AFollower(t *testing.T) {
	n := tour(t, Restored{})

	// Two proposals overtook each other: the later one waits, without a vote.
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 1, From: 2, Values: []Value{val("b")}}, `writes promise 5.2`)
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 1, From: 1, Values: []Value{val("a")}}, `
		writes 1="a" in 5.2
		writes 2="b" in 5.2
		synced -> n1  accepted 5.2 through 2, commit 0`)
	// That a next one comes proves nothing about them; only the commit index does.
	n.hears(1, &Accept{B: Ballot{5, 2}, First: 1, Commit: 1, From: 3, Values: []Value{val("c")}}, `
		writes 3="c" in 5.2
		synced -> n1  accepted 5.2 through 3, commit 1
		applies through 1`)
	// A new master knows 3 to be chosen. What n0 holds there is of another ballot, and may
	// be another value: it asks for the entries.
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

	// More is chosen than it knows, so another ballot was at work. It leaves its own for
	// good, catches up, and only then campaigns again.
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

	// n1 grants the first round. But what was chosen before is known, and applied, only
	// with the barrier.
	n.hears(1, &HeartbeatReply{B: Ballot{1, 1}, Round: 1, Granted: true, Promised: Ballot{1, 1}, Last: 1}, ``)
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 1}, `applies through 1`)
	n.does(Applied{Through: 1}, `may read`)
	// The next round leaves; its answer comes a quarter of a period later.
	n.after(testLease/2, `-> n1 n2  lease 1.1 round 2 for 2s, commit 1, last 1`)
	n.after(testLease/4, `-> n1 n2  lease 1.1 round 3 for 2s, commit 1, last 1`)
	n.hears(1, &HeartbeatReply{B: Ballot{1, 1}, Round: 2, Granted: true, Promised: Ballot{1, 1}, Last: 1, Commit: 1}, ``)
	n.does(Propose{RequestID: 7, Value: val("a")}, `
		writes 2="a" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 2="a"`)
	// The lease counts from when that request left. It runs out, and the master with it:
	// its clients hear that nobody can know.
	n.after(testLease*3/4, `
		is follower
		may not read any more
		fails ticket 7: outcome unknown`)
}

func TestTour_WhoGrantsALease(t *testing.T) {
	// A node that has just started may have granted a lease before its restart: it promises
	// nobody but the owner of the ballot that it had promised.
	n := tour(t, Restored{HardState: HardState{Promised: Ballot{5, 2}, LongestLease: testLease}})
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `synced -> n2  no to 6.3: just restarted; promised 5.2, commit 0`)
	n.hears(1, &PreVote{B: Ballot{6, 2}, From: 1}, `-> n1  yes to 6.2`)
	n.after(testLease+2*Drift(testLease), ``)
	// A grant keeps the others away as well: for the period that the request carries, and
	// for what two clocks may err.
	n.hears(1, &Heartbeat{B: Ballot{5, 2}, Round: 1, Period: testLease, First: 1}, `-> n1  granted=true 5.2 round 1, last 0, commit 0`)
	n.after(testLease, ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `synced -> n2  no to 6.3: granted a lease; promised 5.2, commit 0`)
	n.after(2*Drift(testLease), ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `-> n2  yes to 6.3`)
	// One for longer than ever is told when a restart would know of it.
	n.hears(1, &Heartbeat{B: Ballot{5, 2}, Round: 2, Period: 2 * testLease, First: 1}, `synced -> n1  granted=true 5.2 round 2, last 0, commit 0`)
	// A master that hands over lets its grantees go, from that ballot and no other.
	n.hears(2, &Release{Ballot{4, 3}}, ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `synced -> n2  no to 6.3: granted a lease; promised 5.2, commit 0`)
	n.hears(1, &Release{Ballot{5, 2}}, ``)
	n.hears(2, &PreVote{B: Ballot{6, 3}, From: 1}, `-> n2  yes to 6.3`)
}

func TestTour_HandOver(t *testing.T) {
	n := tour(t, Restored{HardState: HardState{LongestLease: testLease}})
	n.serve()

	// It admits nothing more, and waits until the successor holds everything.
	n.does(Propose{RequestID: 7, Value: val("a")}, `
		writes 2="a" in 1.1
		-> n1 n2  accept 1.1 first 1 commit 1: 2="a"`)
	n.does(HandOver{To: 1, RequestID: 9}, `-> n1 n2  lease 1.1 round 2 for 2s, commit 1, last 2`)
	n.synced(``)
	// Then, in one step: no more reads, the ballot is left for good, everybody may drop
	// its grant, and n1 campaigns without waiting for the lease to run out.
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 2, Commit: 1}, `
		is follower
		-> n1 n2  commit 1.1 through 2
		-> n1 n2  release 1.1
		-> n1  stand now: 1.1 ended at 2
		applies through 2
		may not read any more
		ends ticket 9: ""`)
	n.hears(1, &Prepare{B: Ballot{2, 2}, From: 3}, `
		writes promise 2.2
		synced -> n1  promise 2.2, holding nothing`)
}

func TestTour_TwoDatacentres(t *testing.T) {
	// n0 and n1 are in a, n2 in b; an update counts when b has it too.
	n := &tourist{solo: newSoloOf(t, twoSites(), Restored{})}
	n.lead()
	n.synced(``)
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 1}, ``)
	// b is lost. An operator lets it go, on the record: that entry needs a majority, and
	// what waited before it is chosen with it.
	n.does(Waive{Datacentre: "b", Waived: true, RequestID: 9}, `
		writes 2=waive b in 1.1
		-> n1 n2  accept 1.1 first 1 commit 0: 2=waive b`)
	n.synced(``)
	n.hears(1, &Accepted{B: Ballot{1, 1}, Through: 2}, `
		writes what is waived
		applies through 2
		ends ticket 9: ""`)
}

// Why a node says no, in the order in which it looks. The refuser's ballot and commit
// index come with each, so that the other one can do better.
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

// tourist is n0, whose steps are held against their description.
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

// seen is what shows of a node between two steps.
type seen struct {
	role     Role
	promised Ballot
	commit   Instance
	reads    bool
}

func (n *tourist) look() seen {
	return seen{n.n.Role(), n.n.Promised(), n.n.Commit(), n.n.LeaseEnd() > n.now}
}

// told puts the last step into words.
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
			say("writes %d=%s in %v", r.Instance, proseValue(r.Bytes), r.Ballot)
		case RecordSetting:
			say("writes what is waived")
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

// addressed names the addressees of the same message together.
func addressed(how string, envs []Envelope) []string {
	var to, said []string
	for _, env := range envs {
		words := prose(env.Msg)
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
