package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file has the cases for the contents of disks: agreement, promises-only-grow and exact-recovery.

var agreementCases = []Case{
	{Flaw: "two values get quorums at one instance", Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		other := Pick(flawed, uint64(11), 10)
		return FirstOf(g.Record(0, 1, Ballot(1, 1), 10), g.Record(1, 1, Ballot(1, 1), 10),
			g.Record(1, 1, Ballot(2, 2), other), g.Record(2, 1, Ballot(2, 2), other))
	}},
	{Flaw: "the second value comes much later, and by another quorum", Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		finds := []*Violation{g.Record(0, 1, Ballot(1, 1), 10), g.Record(1, 1, Ballot(1, 1), 10)}
		for i := core.Instance(2); i < 50; i++ {
			finds = append(finds, g.Record(0, i, Ballot(1, 1), 10), g.Record(1, i, Ballot(1, 1), 10))
		}
		finds = append(finds, g.Record(2, 1, Ballot(9, 3), 12), g.Record(Pick(flawed, core.Seat(0), 2), 1, Ballot(9, 3), 12))
		return FirstOf(finds...)
	}},
}

var promiseCases = []Case{
	{Flaw: "the durable promise goes back", Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		l := TestLedgers(g)[0]
		return FirstOf(l.Add(&Batch{Hard: Promise(Ballot(2, 1))}, g), l.Add(&Batch{Hard: Promise(Pick(flawed, Ballot(1, 3), Ballot(2, 1)))}, g))
	}},
	{Flaw: "the lease period is lowered before a higher ballot is elected", Run: func(flawed bool) *Violation {
		x, ledgers, g := audit()
		long := core.HardState{Promised: Ballot(1, 1), LongestLease: 2}
		g.NoteElected(Ballot(1, 1))
		granted := FirstOf(ledgers[0].Add(&Batch{Hard: long}, g), ledgers[1].Add(&Batch{Hard: long}, g),
			x.Sent(From(0, &core.Heartbeat{B: Ballot(1, 1), Round: 7, Period: 2}), intactDisk),
			x.Sent(From(1, &core.HeartbeatReply{B: Ballot(1, 1), Round: 7, Granted: true}), intactDisk))
		if !flawed {
			g.NoteElected(Ballot(2, 3))
		}
		return FirstOf(granted, ledgers[1].Add(&Batch{Hard: core.HardState{Promised: Ballot(2, 3), LongestLease: 1}}, g))
	}},
	{Flaw: "an entry is accepted below the durable promise", Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		l := TestLedgers(g)[0]
		return FirstOf(l.Add(&Batch{Hard: Promise(Ballot(2, 2))}, g),
			l.Add(&Batch{Hard: Promise(Ballot(2, 2)), Records: []core.Record{Entry(1, Pick(flawed, Ballot(1, 1), Ballot(2, 2)), "a")}}, g))
	}},
	{Flaw: "an entry below the promise is stored as chosen, which it is not", Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		ledgers := TestLedgers(g)
		b := &Batch{Hard: Promise(Ballot(1, 1)), Records: []core.Record{Entry(1, Ballot(1, 1), "a")}}
		return FirstOf(ledgers[1].Add(b, g), ledgers[2].Add(b, g), ledgers[0].Add(&Batch{Hard: Promise(Ballot(2, 2))}, g),
			ledgers[0].Add(&Batch{Hard: Promise(Ballot(2, 2)), Records: []core.Record{Entry(1, Ballot(1, 1), Pick(flawed, "x", "a"))}}, g))
	}},
}

var recoveryCases = slices.Concat(recordCases, commitDurableCases, damagedCases, []Case{
	restoredCase("a lower promise", func(r *core.Restored) { r.Promised = Ballot(1, 1) }),
	restoredCase("a shorter lease", func(r *core.Restored) { r.LongestLease = 0 }),
	restoredCase("no genesis", func(r *core.Restored) { r.Genesis = nil }),
	restoredCase("an adoption more", func(r *core.Restored) { r.Adopted = 0b100 }),
	restoredCase("damage where there is none", func(r *core.Restored) { r.Unknown = []core.Unknown{{Instance: 1}} }),
	restoredCase("an entry less", func(r *core.Restored) { r.Entries = r.Entries[:1] }),
	restoredCase("an entry more", func(r *core.Restored) { r.Entries = append(r.Entries, core.Entry{Instance: 4}) }),
	restoredCase("an entry of an older ballot", func(r *core.Restored) {
		r.Entries[0] = core.Entry{Instance: 2, Ballot: Ballot(1, 1), Value: core.Value("a")}
	}),
	restoredCase("another value", func(r *core.Restored) { r.Entries[1].Value = core.Value("x") }),
	restoredCase("a commit index that went back", func(r *core.Restored) {
		r.Commit = 0
		r.Entries = append([]core.Entry{{Instance: 1, Ballot: Ballot(1, 1), Value: Set("k")}}, r.Entries...)
	}),
})

// damagedCases are corrupt logs that recover entries that are no longer valid.
var damagedCases = []Case{
	damagedCase("an entry that was replaced, written again by an open", func(flawed bool) (int, string) { return Pick(flawed, 1, 0), "a" }),
	damagedCase("an entry that was replaced, and isn't chosen", func(flawed bool) (int, string) { return 0, Pick(flawed, "x", "a") }),
}

// damagedCase is a corrupt log that receives an entry of an older ballot again, either in a batch
// that Open has copied or in a new batch.
func damagedCase(flaw string, last func(flawed bool) (carried int, value string)) Case {
	return Case{Flaw: "a damaged log gives back " + flaw, Run: func(flawed bool) *Violation {
		carried, value := last(flawed)
		g := ChosenValues(core.Value("k"), core.Value("a"))
		l := TestLedgers(g)[0]
		old := Entry(2, Ballot(1, 2), value)
		before := &Batch{Number: 1, Records: []core.Record{old, Entry(2, Ballot(2, 1), "a")}}
		if v := l.Add(before, g); v != nil {
			return v
		}
		l.Damaged = true
		l.EverDamaged = true
		l.Add(&Batch{Header: true, Segment: 1, Carried: uint64(carried), Incarnation: l.Incarnation}, g)
		l.Add(&Batch{Segment: 1, Number: 1, Records: []core.Record{old}}, g)
		return l.CheckDamagedRecovery(&core.Restored{Reach: 2, Entries: []core.Entry{{Instance: 2, Ballot: Ballot(1, 2), Value: core.Value(value)}}}, g)
	}}
}

// commitDurableCases are commit indexes that are ahead of the durable entries.
var commitDurableCases = []Case{
	{Flaw: "a commit index is durable before an entry below it", Run: func(flawed bool) *Violation {
		g := ChosenValues(Set("a"), Set("b"))
		l := TestLedgers(g)[0]
		b := &Batch{Hard: core.HardState{Promised: Ballot(1, 1), Commit: 2}, Records: []core.Record{Entry(1, Ballot(1, 1), string(Set("a")))}}
		if !flawed {
			b.Records = append(b.Records, Entry(2, Ballot(1, 1), string(Set("b"))))
		}
		return FirstOf(l.Add(b, g), l.CheckCommitDurable(g))
	}},
	{Flaw: "a commit index is durable before the locality setting that it brings", Run: func(flawed bool) *Violation {
		word := core.WaiverValue(core.Waiver{Datacentre: "east", Waived: true})
		g := ChosenValues(word)
		l := TestLedgers(g)[0]
		b := &Batch{Hard: core.HardState{Promised: Ballot(1, 1), Commit: 1}, Records: []core.Record{Entry(1, Ballot(1, 1), string(word)),
			{Kind: core.RecordSetting, Bytes: core.EncodeSetting(nil, core.Setting{Instance: Pick[core.Instance](flawed, 0, 1), Waived: []string{"east"}})}}}
		return FirstOf(l.Add(b, g), l.CheckCommitDurable(g))
	}},
}

// restoredCase is a log that restores a state other than the durable one.
func restoredCase(flaw string, spoil func(*core.Restored)) Case {
	return Case{Flaw: "the log gives back " + flaw, Run: func(flawed bool) *Violation {
		g := ChosenValues(Set("k"))
		l := TestLedgers(g)[0]
		b := &Batch{Hard: core.HardState{Promised: Ballot(2, 1), LongestLease: 5, Commit: 1}, Records: []core.Record{
			Entry(1, Ballot(1, 1), string(Set("k"))), Entry(2, Ballot(1, 1), "a"), Entry(2, Ballot(2, 1), "b"), Entry(3, Ballot(2, 1), "c")}}
		if v := l.Add(b, g); v != nil {
			return v
		}
		r := &core.Restored{HardState: b.Hard, Genesis: TestGenesis(), Entries: []core.Entry{
			{Instance: 2, Ballot: Ballot(2, 1), Value: core.Value("b")}, {Instance: 3, Ballot: Ballot(2, 1), Value: core.Value("c")}}}
		if flawed {
			spoil(r)
		}
		return l.CheckRecovery(r, g)
	}}
}

// recordCases are batches with invalid records.
var recordCases = []Case{
	recordCase("a record of an unknown kind", core.Record{Kind: 99}),
	recordCase("a genesis that doesn't decode", core.Record{Kind: core.RecordGenesis, Bytes: []byte("x")}),
	recordCase("an adoption that doesn't decode", core.Record{Kind: core.RecordAdopted, Bytes: []byte("x")}),
	recordCase("a setting that doesn't decode", core.Record{Kind: core.RecordSetting, Bytes: []byte("x")}),
	{Flaw: "the directory changes its incarnation", Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		l := TestLedgers(g)[0]
		return l.Add(&Batch{Header: true, Incarnation: core.Incarnation{Pick[byte](flawed, 7, 1)}}, g)
	}},
	{Flaw: "a write to a segment that is neither a batch nor a header", Run: func(flawed bool) *Violation {
		if _, err := ParseWrite([]byte(Pick(flawed, "BTCX", "\x00\x00\x00\x00"))); err != nil {
			return Violated("exact-recovery", "%v", err)
		}
		return nil
	}},
}

func recordCase(flaw string, r core.Record) Case {
	return Case{Flaw: flaw, Run: func(flawed bool) *Violation {
		g := ThreeVoters()
		return TestLedgers(g)[0].Add(&Batch{Records: []core.Record{Pick(flawed, r, Entry(1, Ballot(0, 0), "a"))}}, g)
	}}
}
