package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file has the cases for the contents of messages: durable-before-send and commit-is-chosen.

func Accept(seat core.Seat, b core.Ballot, i core.Instance, value string) *core.Envelope {
	return From(seat, &core.Accept{B: b, First: i, From: i, Values: []core.Value{core.Value(value)}})
}

// An audit runs the check durable-before-send on three ledgers.
func audit() (*DurableBeforeSend, []*Ledger, *ChosenLog) {
	g := ThreeVoters()
	ledgers := TestLedgers(g)
	return NewDurableBeforeSend(ledgers, g), ledgers, g
}

// claimCase is a message that claims promise 2.2, on a disk that has 2.1 or 2.2.
func claimCase(what string, msg core.Message) Case {
	return Case{Flaw: what + " without a durable promise", Run: func(flawed bool) *Violation {
		x, ledgers, g := audit()
		return FirstOf(ledgers[0].Add(&Batch{Hard: Promise(Pick(flawed, Ballot(2, 1), Ballot(2, 2)))}, g), x.Sent(From(0, msg), intactDisk))
	}}
}

// forgotCase is a vote of a node on an older disk, which held promise 2.1 and instance 5 when a
// peer reported that it had acknowledged more. In the correct variant, it had not acknowledged
// more, or its disk is damaged instead of older.
func forgotCase(what string, older bool, vote core.Message) Case {
	return Case{Flaw: what + " of a node that knows that it has forgotten", Run: func(flawed bool) *Violation {
		x, v := voted()
		x.ledgers[1].Damaged, x.ledgers[1].RolledBack = true, flawed || older
		held := core.Acknowledged{B: Ballot(2, 1), Through: 5}
		v = FirstOf(v, x.CheckAcknowledged(1, 2, core.Acknowledged{B: held.B, Through: Pick[core.Instance](flawed || !older, 6, 5)}, held))
		more := &Batch{Hard: core.HardState{Promised: Ballot(3, 1), LongestLease: time.Second}, Records: []core.Record{Entry(6, Ballot(2, 1), "f")}}
		return FirstOf(v, x.ledgers[1].Add(more, x.log), x.ledgers[0].Add(&Batch{Hard: Promise(Ballot(3, 1))}, x.log),
			x.Sent(From(0, &core.Heartbeat{B: Ballot(3, 1), Round: 1, Period: time.Second, First: 4}), intactDisk),
			x.Sent(From(1, vote), intactDisk))
	}}
}

// acknowledgedCase is a node with the same state on an intact disk, to which a peer reports its
// acknowledgements.
func acknowledgedCase(what string, more core.Acknowledged) Case {
	return Case{Flaw: what + " that its node no longer holds", Run: func(flawed bool) *Violation {
		x, v := voted()
		held := core.Acknowledged{B: Ballot(2, 1), Through: 5}
		return FirstOf(v, x.CheckAcknowledged(1, 2, Pick(flawed, more, held), held))
	}}
}

var durableBeforeSendCases = []Case{
	acknowledgedCase("a promise", core.Acknowledged{B: Ballot(2, 2), Through: 5}),
	acknowledgedCase("a vote", core.Acknowledged{B: Ballot(1, 1), Through: 6}),
	forgotCase("a vote", true, &core.Accepted{B: Ballot(2, 1), Through: 6, Commit: 5}),
	forgotCase("a promise", true, &core.Promise{B: Ballot(3, 1), From: 7}),
	forgotCase("a candidacy", true, &core.Prepare{B: Ballot(3, 1), From: 7}),
	forgotCase("a grant", true, &core.HeartbeatReply{B: Ballot(3, 1), Round: 1, Granted: true}),
	forgotCase("a renewed grant", true, &core.Renewed{B: Ballot(3, 1), Round: 1}),
	forgotCase("any word", false, &core.Accepted{B: Ballot(2, 1), Through: 6, Commit: 5}),
	claimCase("a Prepare", &core.Prepare{B: Ballot(2, 2), From: 1}),
	claimCase("a Promise", &core.Promise{B: Ballot(2, 2), From: 1}),
	claimCase("an Accept", &core.Accept{B: Ballot(2, 2), First: 1, From: 1}),
	claimCase("a Heartbeat", &core.Heartbeat{B: Ballot(2, 2), First: 1}),
	claimCase("a Renew", &core.Renew{B: Ballot(2, 2)}),
	{"a Promise keeps the last vote back", keepsBack(1)},
	{"a Promise keeps the first vote back", keepsBack(0)},
	{Flaw: "a Promise tells an older vote", Run: func(flawed bool) *Violation {
		x, ledgers, g := audit()
		b := &Batch{Hard: Promise(Ballot(2, 1)), Records: []core.Record{Entry(1, Ballot(1, 1), "a"), Entry(1, Ballot(2, 1), "b")}}
		told := []core.Entry{{Instance: 1, Ballot: Pick(flawed, Ballot(1, 1), Ballot(2, 1))}}
		return FirstOf(ledgers[0].Add(b, g), ledgers[0].Add(&Batch{Hard: Promise(Ballot(3, 1))}, g),
			x.Sent(From(0, &core.Promise{B: Ballot(3, 1), From: 1, Entries: told}), intactDisk))
	}},
	{Flaw: "a vote for an instance that is not durable", Run: func(flawed bool) *Violation {
		x, v := voted()
		return FirstOf(v, x.Sent(From(1, &core.Accepted{B: Ballot(2, 1), Through: Pick(flawed, core.Instance(6), 5), Commit: 4}), intactDisk))
	}},
	{Flaw: "a vote for an instance that is durable in an older ballot", Run: func(flawed bool) *Violation {
		x, v := voted()
		return FirstOf(v, x.Sent(From(1, &core.Accepted{B: Ballot(2, 1), Through: 5, Commit: Pick(flawed, core.Instance(3), 4)}), intactDisk))
	}},
	{Flaw: "a ballot that says it began behind what it proposed", Run: func(flawed bool) *Violation {
		x, v := voted()
		claim := &core.Heartbeat{B: Ballot(2, 1), First: Pick(flawed, core.Instance(5), 4)}
		return FirstOf(v, x.Sent(From(0, claim), intactDisk))
	}},
	{Flaw: "a vote of a directory that is no voter's", Run: func(flawed bool) *Violation {
		x, v := voted()
		x.ledgers[1].Incarnation = core.Incarnation{Pick[byte](flawed, 50, 2)}
		return FirstOf(v, x.Sent(From(1, &core.Accepted{B: Ballot(2, 1), Through: 5, Commit: 4}), intactDisk))
	}},
	{Flaw: "a grant longer than the disk knows", Run: func(flawed bool) *Violation {
		x, ledgers, g := audit()
		hard := core.HardState{Promised: Ballot(1, 1), LongestLease: time.Second}
		return FirstOf(ledgers[0].Add(&Batch{Hard: hard}, g), ledgers[1].Add(&Batch{Hard: hard}, g),
			x.Sent(From(0, &core.Heartbeat{B: Ballot(1, 1), Round: 7, Period: Pick(flawed, 2*time.Second, time.Second)}), intactDisk),
			x.Sent(From(1, &core.HeartbeatReply{B: Ballot(1, 1), Round: 7, Granted: true}), intactDisk))
	}},
	{Flaw: "a grant that nobody asked for", Run: func(flawed bool) *Violation {
		x, ledgers, g := audit()
		hard := core.HardState{Promised: Ballot(1, 1), LongestLease: time.Second}
		return FirstOf(ledgers[0].Add(&Batch{Hard: hard}, g), ledgers[1].Add(&Batch{Hard: hard}, g),
			x.Sent(From(0, &core.Heartbeat{B: Ballot(1, 1), Round: 7, Period: time.Second}), intactDisk),
			x.Sent(From(1, &core.HeartbeatReply{B: Ballot(1, 1), Round: Pick(flawed, uint64(9), 7), Granted: true}), intactDisk))
	}},
	{Flaw: "a holder of the genesis says that it is blank", Run: func(flawed bool) *Violation {
		x, ledgers, _ := audit()
		ledgers[0].JustBootstrapped = !flawed // otherwise the message has waited for the sync that made the genesis durable
		return x.Sent(From(0, &core.Identity{Blank: true}), intactDisk)
	}},
	{Flaw: "an adoption that was not logged", Run: func(flawed bool) *Violation {
		x, ledgers, _ := audit()
		ledgers[1].adopted = Pick(flawed, core.SeatSet(0), 0b100)
		return x.Sent(From(1, &core.Identity{Genesis: TestGenesis(), Adopted: 0b100}), intactDisk)
	}},
	{Flaw: "an adoption of a disk that has no genesis", Run: func(flawed bool) *Violation {
		x, ledgers, _ := audit()
		ledgers[1].adopted = 0b100
		if flawed {
			ledgers[2].Genesis = nil
		}
		return x.Sent(From(1, &core.Identity{Genesis: TestGenesis(), Adopted: 0b100}), intactDisk)
	}},
	{Flaw: "an incarnation that is not the disk's", Run: func(flawed bool) *Violation {
		x, _, _ := audit()
		env := From(0, &core.Identity{Genesis: TestGenesis(), Adopted: 0b001})
		env.FromInc = core.Incarnation{Pick[byte](flawed, 99, 1)}
		return x.Sent(env, intactDisk)
	}},
	{Flaw: "a success that rests on what is not chosen", Run: func(flawed bool) *Violation {
		return CheckResponseChosen(ChosenValues(Set("a")), 0, Pick(flawed, core.Instance(2), 1))
	}},
	{Flaw: "a success for what another master had chosen", Run: func(flawed bool) *Violation {
		return CheckChosenInOwnBallot(ChosenValues(Set("a")), 0, Pick[core.MemberID](flawed, 2, 1), 1)
	}},
	{Flaw: "a success for what too few hold in its ballot", Run: func(flawed bool) *Violation {
		g := ChosenValues(Set("a"))
		for _, seat := range []core.Seat{0, 1}[:Pick(flawed, 1, 2)] {
			g.Record(seat, 1, Ballot(2, 2), DigestOf(Set("a")))
		}
		return CheckChosenInOwnBallot(g, 1, 2, 1)
	}},
}

// keepsBack is a Promise without one of two votes.
func keepsBack(which int) func(bool) *Violation {
	return func(flawed bool) *Violation {
		x, ledgers, g := audit()
		votes := &Batch{Hard: Promise(Ballot(1, 1)), Records: []core.Record{Entry(1, Ballot(1, 1), "a"), Entry(2, Ballot(1, 1), "b")}}
		told := []core.Entry{{Instance: 1, Ballot: Ballot(1, 1)}, {Instance: 2, Ballot: Ballot(1, 1)}}
		if flawed {
			told = append(told[:which:which], told[which+1:]...)
		}
		return FirstOf(ledgers[0].Add(votes, g), ledgers[0].Add(&Batch{Hard: Promise(Ballot(3, 1))}, g),
			x.Sent(From(0, &core.Promise{B: Ballot(3, 1), From: 1, Entries: told}), intactDisk))
	}
}

// voted is an audit in which n1 holds instance 4 of an older ballot and 5 of 2.1,
// in which n0 proposed both.
func voted() (*DurableBeforeSend, *Violation) {
	x, ledgers, g := audit()
	return x, FirstOf(
		ledgers[1].Add(&Batch{Hard: Promise(Ballot(2, 1)), Records: []core.Record{Entry(4, Ballot(1, 1), "old"), Entry(5, Ballot(2, 1), "new")}}, g),
		ledgers[0].Add(&Batch{Hard: Promise(Ballot(2, 1))}, g),
		x.Sent(From(0, &core.Accept{B: Ballot(2, 1), First: 4, From: 4, Values: []core.Value{core.Value("new")}}), intactDisk))
}

var commitCases = []Case{
	commitCase("a Promise", func(i core.Instance) core.Message { return &core.Promise{Commit: i} }),
	commitCase("a Behind", func(i core.Instance) core.Message { return &core.Behind{Commit: i} }),
	commitCase("a Nack", func(i core.Instance) core.Message { return &core.Nack{Commit: i} }),
	commitCase("an Accept", func(i core.Instance) core.Message { return &core.Accept{Commit: i} }),
	commitCase("an Accepted", func(i core.Instance) core.Message { return &core.Accepted{Commit: i} }),
	commitCase("a Chosen", func(i core.Instance) core.Message { return &core.Chosen{Commit: i} }),
	commitCase("a Heartbeat", func(i core.Instance) core.Message { return &core.Heartbeat{Commit: i} }),
	commitCase("a HeartbeatReply", func(i core.Instance) core.Message { return &core.HeartbeatReply{Commit: i} }),
	commitCase("a Renew", func(i core.Instance) core.Message { return &core.Renew{Commit: i} }),
	commitCase("a ReadIndexReply", func(i core.Instance) core.Message { return &core.ReadIndexReply{Commit: i} }),
	commitCase("an Entries", func(i core.Instance) core.Message { return &core.Entries{Commit: i} }),
	commitCase("a TimeoutNow", func(i core.Instance) core.Message { return &core.TimeoutNow{Commit: i} }),
	commitCase("a SnapshotOffer", func(i core.Instance) core.Message { return &core.SnapshotOffer{Instance: i} }),
	{Flaw: "an entry is handed out that is not the chosen one", Run: func(flawed bool) *Violation {
		c := NewCommits(3, ChosenValues(Set("a")))
		e := core.Entry{Instance: 1, Ballot: Ballot(1, 1), Value: Pick(flawed, Set("b"), Set("a"))}
		return c.Sent(From(0, &core.Entries{Commit: 1, Entries: []core.Entry{e}}))
	}},
	{Flaw: "an entry is handed out where nothing is chosen", Run: func(flawed bool) *Violation {
		c := NewCommits(3, ChosenValues(Set("a")))
		e := core.Entry{Instance: Pick(flawed, core.Instance(2), 1), Ballot: Ballot(1, 1), Value: Set("a")}
		return c.Sent(From(0, &core.Entries{Commit: 1, Entries: []core.Entry{e}}))
	}},
	{Flaw: "a commit index decreases without a restart", Run: func(flawed bool) *Violation {
		c := NewCommits(3, ChosenValues(Set("a"), Set("b")))
		finds := []*Violation{c.Observed(0, 2)}
		if !flawed {
			c.Restarted(0)
		}
		return FirstOf(append(finds, c.Observed(0, 1))...)
	}},
	{Flaw: "a commit index is logged that is not chosen", Run: func(flawed bool) *Violation {
		g := ChosenValues(Set("a"))
		return TestLedgers(g)[0].Add(&Batch{Hard: core.HardState{Commit: Pick(flawed, core.Instance(2), 1)}}, g)
	}},
}

// commitCase is a message with a commit index of 2 or 1, where 1 is chosen.
func commitCase(what string, msg func(core.Instance) core.Message) Case {
	return Case{Flaw: what + " that is ahead of what is chosen", Run: func(flawed bool) *Violation {
		return NewCommits(3, ChosenValues(Set("a"))).Sent(From(0, msg(Pick(flawed, core.Instance(2), 1))))
	}}
}
