package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// twoSites places n0 and n1 in datacentre a, and n2 in b.
func twoSites() []SeatConfig {
	return []SeatConfig{{Name: "n0", Datacentre: "a"}, {Name: "n1", Datacentre: "a"}, {Name: "n2", Datacentre: "b"}}
}

// newSoloOf restores n0 in a cluster with the locality rule.
func newSoloOf(t *testing.T, seats []SeatConfig, r Restored) *solo {
	g := soloGenesis()
	g.Rule = RuleLocality
	for k := range g.Voters {
		g.Voters[k].Datacentre = seats[k].Datacentre
	}
	cfg := soloConfig()
	cfg.Rule, cfg.Seats = RuleLocality, seats
	r.Genesis, r.Adopted = g, 0b111
	n, err := New(cfg, r, 1000)
	require.NoError(t, err)
	return &solo{t: t, n: n, now: 1000, g: g}
}

// waiveB is an entry that waives datacentre b. waivedB returns the setting after that entry is
// chosen in instance i.
var waiveB = WaiverValue(Waiver{Datacentre: "b", Waived: true})

func waivedB(i Instance) Setting { return Setting{Instance: i, Waived: []string{"b"}} }

// withoutLineage returns s without the effects of barriers, which the tests of waivers do not compare.
func withoutLineage(s Setting) Setting {
	s.Lineage = ""
	s.Version = 0
	s.Since = 0
	return s
}

func TestLocality_AMajorityInOneDatacentreChoosesNothing(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{}).lead()
	b := s.n.Ballot()
	s.hear(1, &Accepted{B: b, Through: 1})
	s.synced()
	require.Zero(t, s.n.Commit(), "nothing of the barrier is in datacentre b")
	s.hear(2, &Accepted{B: b, Through: 1})
	require.Equal(t, Instance(1), s.n.Commit())
}

func TestLocality_LeasesAndElectionsNeedAMajorityOnly(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{}).lead() // elected by n0 and n1
	s.synced()
	s.hear(1, &HeartbeatReply{B: s.n.Ballot(), Round: 1, Granted: true, Promised: s.n.Ballot()})
	require.Positive(t, s.n.lease.end)
	require.Zero(t, s.n.LeaseEnd(), "the barrier obeys the rule of updates: no reads before")
}

// leadAlone makes n0 master with only the promise of n1. Datacentre b is lost, so the barrier
// cannot be chosen.
func leadAlone(t *testing.T, r Restored, entries ...Entry) *solo {
	s := newSoloOf(t, twoSites(), r).lead(entries...)
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: s.n.Last()})
	require.Equal(t, r.Commit, s.n.Commit())
	return s
}

func TestWaive_AppliesToEarlierPendingEntries(t *testing.T) {
	s := leadAlone(t, Restored{})
	b := s.n.Ballot()
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 7})
	m := sent[*Accept](s.eff.Send)
	require.Equal(t, []Value{waiveB}, m.Values)
	require.Equal(t, Instance(2), m.From)
	require.Empty(t, s.eff.Outcomes)
	s.hear(1, &Accepted{B: b, Through: 2})
	require.Zero(t, s.n.Commit(), "one durable copy is no record")
	s.synced()
	require.Equal(t, Instance(2), s.n.Commit())
	require.Equal(t, []Outcome{{RequestID: 7}}, s.eff.Outcomes)
	require.Contains(t, s.eff.Append, Record{Kind: RecordSetting, Bytes: EncodeSetting(nil, s.n.Setting())})
	require.Equal(t, waivedB(2), withoutLineage(s.n.Setting()))
}

func TestWaive_DoesNotCountBeforeAMajorityHoldsIt(t *testing.T) {
	s := leadAlone(t, Restored{})
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 7})
	s.synced() // only this disk has the waiver
	require.Zero(t, s.n.Commit())
}

func TestWaive_RepeatedRequestsProposeOneEntry(t *testing.T) {
	s := leadAlone(t, Restored{})
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 7})
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 8})
	require.Nil(t, sent[*Accept](s.eff.Send), "it is on its way")
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 2})
	s.synced()
	require.Equal(t, []Outcome{{RequestID: 7}, {RequestID: 8}}, s.eff.Outcomes)
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 9})
	require.Equal(t, []Outcome{{RequestID: 9}}, s.eff.Outcomes, "nothing to do is done")
	require.Empty(t, s.eff.Append)
}

func TestWaive_ANewMasterAdoptsAReportedWaiver(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{}).lead(Entry{1, b1, BarrierValue(b1, 0)}, Entry{2, b1, waiveB})
	s.synced()
	require.Zero(t, s.n.Commit())
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 3})
	require.Equal(t, Instance(3), s.n.Commit(), "its own barrier needs no vote of b")
}

func TestWaive_ARestartedMasterKnowsIt(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Commit: 9}, Setting: EncodeSetting(nil, waivedB(1))}).lead()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 10, Commit: 9})
	s.synced()
	require.Equal(t, Instance(10), s.n.Commit())
}

func TestWaive_AFollowerKeepsAChosenWaiver(t *testing.T) {
	record := Record{Kind: RecordSetting, Bytes: EncodeSetting(nil, waivedB(1))}
	s := newSoloOf(t, twoSites(), Restored{})
	s.hear(1, &Accept{B: b1, First: 1, From: 1, Values: []Value{waiveB}})
	require.NotContains(t, s.eff.Append, record, "accepted is not chosen")
	s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1, Commit: 1})
	require.Contains(t, s.eff.Append, record)

	s = newSoloOf(t, twoSites(), Restored{})
	s.hear(1, &Entries{Commit: 1, Entries: []Entry{{1, b1, waiveB}}})
	require.Contains(t, s.eff.Append, record, "also when it catches up")

	s = newSoloOf(t, twoSites(), Restored{})
	s.step(Installed{Through: 40, Setting: EncodeSetting(nil, waivedB(1))})
	require.Contains(t, s.eff.Append, record, "and with a snapshot")
	require.Equal(t, waivedB(1), s.n.Setting())
	s.step(Installed{Through: 41})
	require.Equal(t, waivedB(1), s.n.Setting(), "an older one takes nothing back")
}

func TestSetting_AnOverwrittenEntryHasNoEffect(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Promised: b1}, Entries: []Entry{{1, b1, waiveB}}})
	s.hear(2, &Entries{Commit: 1, Entries: []Entry{{1, b2, val("x")}}})
	require.Equal(t, Instance(1), s.n.Commit())
	require.Zero(t, s.n.Setting())
	s = newSoloOf(t, twoSites(), Restored{HardState: HardState{Promised: b1}, Entries: []Entry{{1, b1, waiveB}}})
	s.step(Installed{Through: 5})
	require.Zero(t, s.n.Setting(), "what a snapshot passes over may never have been chosen")
}

func TestRestore_TheDatacentreIsRequiredFromTheRestoringEntryOn(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Commit: 9}, Setting: EncodeSetting(nil, waivedB(1))}).lead()
	b := s.n.Ballot()
	s.hear(1, &Accepted{B: b, Through: 10, Commit: 9})
	s.synced()
	s.step(Propose{RequestID: 1, Value: val("before")})
	s.step(Waive{Datacentre: "b", RequestID: 7})
	s.synced()
	s.hear(1, &Accepted{B: b, Through: 12, Commit: 9})
	require.Equal(t, Instance(11), s.n.Commit(), "what was proposed before it needs no vote of b")
	require.Empty(t, s.eff.Outcomes)
	s.hear(2, &Accepted{B: b, Through: 12, Commit: 9})
	require.Equal(t, []Outcome{{RequestID: 7}}, s.eff.Outcomes, "done says: b holds everything up to here")
	require.Equal(t, Setting{Instance: 12}, withoutLineage(s.n.Setting()))
	s.step(Propose{RequestID: 2, Value: val("after")})
	s.hear(1, &Accepted{B: b, Through: 13, Commit: 12})
	s.synced()
	require.Equal(t, Instance(12), s.n.Commit())
}

func TestRestore_ADatacentreThatIsStillDownCanBeWaivedAgain(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Commit: 9}, Setting: EncodeSetting(nil, waivedB(1))}).lead()
	s.step(Waive{Datacentre: "b", RequestID: 7})
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 11, Commit: 9})
	require.Empty(t, s.n.Awaited(), "b may be about to respond")
	s.wait(testLease / 4)
	require.Equal(t, []string{"b"}, s.n.Awaited())
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 8})
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 12, Commit: 9})
	require.Equal(t, Instance(12), s.n.Commit())
	require.Equal(t, waivedB(12), withoutLineage(s.n.Setting()))
	require.Empty(t, s.n.Awaited())
}

func TestAwaited_AnIdleMasterReportsASilentDatacentre(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Commit: 9}}).lead()
	b := s.n.Ballot()
	s.synced()
	s.hear(1, &Accepted{B: b, Through: 10, Commit: 9})
	s.hear(2, &Accepted{B: b, Through: 10, Commit: 9})
	require.Empty(t, s.n.proposer.inFlight)
	heartbeats := func(count int, responding ...Seat) {
		for range count {
			s.wait(testLease / 5)
			for _, seat := range responding {
				s.hear(seat, &Renewed{B: b, Round: s.n.lease.round})
			}
		}
	}
	heartbeats(4, 1)
	require.Empty(t, s.n.Awaited(), "a new master waits for one lease period")
	heartbeats(1, 1)
	require.Equal(t, []string{"b"}, s.n.Awaited())
	heartbeats(1, 1, 2)
	heartbeats(4, 1)
	require.Empty(t, s.n.Awaited(), "a short restart is not reported")
	heartbeats(1, 1)
	require.Equal(t, []string{"b"}, s.n.Awaited())

	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 8})
	require.Empty(t, s.n.Awaited(), "the waiver does not need b")
	s.synced()
	s.hear(1, &Accepted{B: b, Through: 11, Commit: 10})
	heartbeats(6, 1)
	require.Empty(t, s.n.proposer.inFlight)
	require.Empty(t, s.n.Awaited())
}

// A waiver gets a slot however many values wait to be proposed again, because none of them could be
// chosen without it.
func TestWaive_FitsAfterAFullWindow(t *testing.T) {
	var entries []Entry
	for i := Instance(1); i <= 2*DefaultAlpha; i++ {
		entries = append(entries, Entry{i, b1, val("x")})
	}
	s := leadAlone(t, Restored{}, entries...)
	require.Equal(t, DefaultAlpha, s.n.InFlight(), "the window bounds what is proposed again")
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 7})
	require.Equal(t, 2*DefaultAlpha+1, s.n.InFlight())
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 2*DefaultAlpha + 1})
	require.Equal(t, Instance(2*DefaultAlpha+1), s.n.Commit())
	require.Equal(t, []Outcome{{RequestID: 7}}, s.eff.Outcomes)
	require.Equal(t, Instance(2*DefaultAlpha+2), s.n.proposer.barrier)
	require.Equal(t, s.n.barrierValue(), s.n.acceptor.entry(s.n.proposer.barrier).value)

	// An acceptor accepts the waiver, although it accepts no update that far ahead.
	a := newSoloOf(t, twoSites(), Restored{})
	values := make([]Value, 0, 2*DefaultAlpha+2)
	for range 2 * DefaultAlpha {
		values = append(values, val("x"))
	}
	a.hear(1, &Accept{B: b1, First: 1, From: 1, Values: append(values, waiveB, val("y"))})
	require.Equal(t, Instance(2*DefaultAlpha+1), a.n.Last())
}

// The values before the waiver cannot be chosen without it, so it must fit however large they are.
func TestWaive_FitsAfterAllBytesThatMayBeUndecided(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{})
	s.n.cfg.FlightBytes = 1000
	s.lead(Entry{1, b1, long(900)}, Entry{2, b1, long(800)}, Entry{3, b1, waiveB})
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 3})
	require.Equal(t, Instance(3), s.n.Commit())
}

func TestWaive_ExceedsTheByteLimitOnlyOnANodeThatHasCaughtUp(t *testing.T) {
	chosen := Entry{1, b1, long(5000)}
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Promised: b2}, Entries: []Entry{chosen}})
	s.n.cfg.FlightBytes = 1000
	accept := &Accept{B: b2, First: 2, Commit: 1, From: 2, Values: []Value{long(5000), waiveB}}
	s.hear(2, accept)
	require.Equal(t, Instance(1), s.n.Last(), "a promise would contain both large values")

	s.hear(2, &Entries{Commit: 1, Entries: []Entry{chosen}})
	s.hear(2, accept)
	require.Equal(t, Instance(3), s.n.Last())
}

func TestWaive_PendingRequestsAreBounded(t *testing.T) {
	s := leadAlone(t, Restored{})
	for k := range 3 * maxWaivers {
		s.step(Waive{Datacentre: "b", Waived: k%2 == 0, RequestID: 1})
		if len(s.eff.Outcomes) > 0 {
			require.Contains(t, s.eff.Outcomes[0].Text, "too many")
		}
	}
	require.LessOrEqual(t, s.n.InFlight(), 2*DefaultAlpha+maxWaivers)
}

func TestWaive_RefusedWithTheReason(t *testing.T) {
	ask := func(s *solo, dc string) string {
		return s.step(Waive{Datacentre: dc, Waived: true, RequestID: 7}).Outcomes[0].Text
	}
	require.Equal(t, notMaster.Text, ask(newSoloOf(t, twoSites(), Restored{}), "b"))
	require.Equal(t, `no voter is in datacentre "c" (known datacentres: a b)`, ask(leadAlone(t, Restored{}), "c"))
	require.Contains(t, ask(newSolo(t, Restored{}).lead(), "b"), "uses quorum_rule = majority")
	s := leadAlone(t, Restored{})
	s.step(Waive{Datacentre: "b", Waived: true, RequestID: 7})
	s.step(DropMaster{})
	require.Contains(t, s.eff.Outcomes, Outcome{RequestID: 7, Reason: ReasonTryAgain, Text: steppedDown.Text})
	s.lead().step(DropMaster{})
	require.Empty(t, s.eff.Outcomes, "it is told once")
}

func TestSetting_MalformedBytesAreRejectedWithAReason(t *testing.T) {
	good := EncodeSetting(nil, Setting{Instance: 3, Waived: []string{"a", "b"}})
	s, err := DecodeSetting(good)
	require.NoError(t, err)
	require.Equal(t, "waived a b, as of instance 3", s.String())
	for _, bad := range [][]byte{good[:len(good)-1], append(good, 0), {2}, EncodeSetting(nil, Setting{Instance: 1, Waived: []string{"b", "a"}}),
		EncodeSetting(nil, Setting{}), {1, 1, 0, 0, 0, 0, 0, 0, 0, 255}} {
		_, err := DecodeSetting(bad)
		require.Error(t, err, "%v", bad)
		require.Equal(t, good, NewestSetting(bad, good))
		require.Equal(t, good, NewestSetting(good, bad))
	}
	require.Equal(t, good, NewestSetting(good, EncodeSetting(nil, waivedB(1))))
	require.Equal(t, good, NewestSetting(nil, good))
	require.Equal(t, good, NewestSetting(good, nil))
	// A malformed waiver in the log changes nothing and stops no node.
	n := newSoloOf(t, twoSites(), Restored{})
	n.hear(1, &Entries{Commit: 1, Entries: []Entry{{1, b1, Value{KindLocality, 9, 9}}}})
	require.Equal(t, Instance(1), n.n.Commit())
	require.Equal(t, uint64(1), n.n.Refused()["malformed control entry"])
}

func FuzzSetting(f *testing.F) {
	f.Add(EncodeSetting(nil, Setting{Instance: 3, Waived: []string{"a", "b"}}))
	f.Add(EncodeSetting(nil, Setting{Instance: 1 << 60}))
	f.Add([]byte{1, 1, 0, 0, 0, 0, 0, 0, 0, 255})
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSetting(b)
		if err == nil && len(b) > 0 {
			require.Equal(t, b, EncodeSetting(nil, s), "one setting, one encoding")
		}
	})
}

func FuzzGenesis(f *testing.F) {
	g := soloGenesis()
	f.Add(EncodeGenesis(nil, g))
	g.Rule, g.Voters[1].Witness, g.Voters[1].Datacentre = RuleLocality, true, "west"
	f.Add(EncodeGenesis(nil, g))
	f.Fuzz(func(t *testing.T, b []byte) {
		g, err := DecodeGenesis(b)
		if err != nil {
			return
		}
		again, err := DecodeGenesis(EncodeGenesis(nil, g))
		require.NoError(t, err)
		require.Equal(t, g, again)
	})
}

func TestSetting_OfAllDatacentresFits(t *testing.T) {
	var s Setting
	for k := range maxEnumerated {
		s = s.WithWaiver(Instance(k+1), Waiver{Datacentre: strings.Repeat(string(rune('a'+k)), MaxDatacentreBytes), Waived: true})
	}
	require.Len(t, s.Waived, maxEnumerated)
	require.LessOrEqual(t, len(EncodeSetting(nil, s)), MaxSettingBytes)
}

func TestSetting_AWaiverChangesOneDatacentreAndLeavesTheOthers(t *testing.T) {
	s := Setting{}.WithWaiver(1, Waiver{Datacentre: "b", Waived: true}).WithWaiver(2, Waiver{Datacentre: "c", Waived: true}).WithWaiver(5, Waiver{Datacentre: "a", Waived: true})
	require.Equal(t, Setting{Instance: 5, Waived: []string{"a", "b", "c"}}, s)
	require.Equal(t, Setting{Instance: 6, Waived: []string{"a", "c"}}, s.WithWaiver(6, Waiver{Datacentre: "b", Waived: false}))
	require.Equal(t, Setting{Instance: 6, Waived: []string{"a", "b", "c"}}, s.WithWaiver(6, Waiver{Datacentre: "b", Waived: true}), "once is enough")
	require.Equal(t, s, s.WithWaiver(5, Waiver{Datacentre: "b", Waived: false}), "it is in there already")

	encoded := EncodeSetting(nil, s)
	require.Equal(t, EncodeSetting(nil, Setting{Instance: 6, Waived: []string{"a", "c"}}), SettingAfter(encoded, 6, WaiverValue(Waiver{Datacentre: "b", Waived: false})))
	for _, v := range []Value{nil, val("x"), {KindLocality}, {KindLocality, 1, 1}, waiveB[:len(waiveB)-1], append(slices.Clone(waiveB), 0)} {
		_, err := v.Waiver()
		require.Error(t, err, "%v", v)
		require.Equal(t, encoded, SettingAfter(encoded, 6, v))
	}
}

// A new master may propose again the waivers of several masters that were unaware of each other.
// Each of these waivers takes effect.
func TestWaive_WaiversOfSeveralBallotsAllCount(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{}).lead(Entry{1, b2, waiveB}, Entry{2, b1, WaiverValue(Waiver{Datacentre: "a", Waived: true})}, Entry{3, b1, WaiverValue(Waiver{Datacentre: "a", Waived: false})})
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 4})
	require.Equal(t, Instance(4), s.n.Commit())
	require.Equal(t, waivedB(4), withoutLineage(s.n.Setting()))
}

func TestConfig_RefusesInvalidLocalitySettings(t *testing.T) {
	for reason, seats := range map[string][]SeatConfig{
		`node "n1" has none`:               {{Name: "n0", Datacentre: "a"}, {Name: "n1"}},
		`datacentre "b" has no full voter`: {{Name: "n0", Datacentre: "a"}, {Name: "n1", Datacentre: "b", Witness: true}},
		`has more than 60 bytes`:           {{Name: "n0", Datacentre: strings.Repeat("x", 61)}},
		`no voter among the configured`:    {{Name: "n0", Datacentre: "a", Learner: true}},
		`16 voters, the maximum is 15`:     manySeats(16),
	} {
		cfg := Config{ClusterID: "test", Seats: seats, Incarnation: Incarnation{1}, LeasePeriod: testLease, Rule: RuleLocality}
		require.ErrorContains(t, cfg.Validate(), reason)
	}
	cfg := Config{ClusterID: "test", Seats: append(twoSites(), SeatConfig{Name: "n3", Learner: true}), Incarnation: Incarnation{1},
		LeasePeriod: testLease, Rule: RuleLocality}
	require.NoError(t, cfg.Validate(), "a learner needs no datacentre")
	cfg.Rule, cfg.Seats[1].Datacentre = RuleMajority, ""
	require.NoError(t, cfg.Validate(), "under majority it is only a label")
}

func manySeats(n int) []SeatConfig {
	var seats []SeatConfig
	for k := range n {
		seats = append(seats, SeatConfig{Name: string(rune('a' + k)), Datacentre: "a"})
	}
	return seats
}

func TestGenesis_CarriesTheRuleAndOldOnesAreRead(t *testing.T) {
	g := soloGenesis()
	g.Version = 0 // as in the backup of a store file
	for encoding := byte(1); encoding <= 3; encoding++ {
		if encoding == 2 {
			g.Rule = RuleLocality
			g.Voters[2].Witness = true
		} else if encoding == 3 {
			g.Version = Version
		}
		encoded := EncodeGenesis(nil, g)
		require.Equal(t, encoding, encoded[0])
		read, err := DecodeGenesis(encoded)
		require.NoError(t, err)
		require.Equal(t, g, read)
	}
	b := EncodeGenesis(nil, g)
	newer := append([]byte{genesisVersion + 1, Version + 1}, b[1:]...)
	_, err := DecodeGenesis(newer)
	require.ErrorContains(t, err, "start the newer binary again")
	for k := range b {
		_, err = DecodeGenesis(b[:k])
		require.Error(t, err)
	}
}

func TestConfig_TheClustersRuleAppliesAndADifferenceIsReported(t *testing.T) {
	cfg := soloConfig()
	cfg.Seats = twoSites()
	cfg.Seats[2] = SeatConfig{Name: "n2", Datacentre: "elsewhere", Witness: true}
	n, err := New(cfg, Restored{Genesis: newSoloOf(t, twoSites(), Restored{}).g, Adopted: 0b111}, 0)
	require.NoError(t, err)
	require.Equal(t, RuleLocality, n.Rule())
	require.Equal(t, []string{
		"quorum_rule: the configuration specifies majority, but the cluster was bootstrapped with locality",
		`n2: the configuration specifies datacentre "elsewhere", but the cluster has "b"`,
		"n2: the configuration specifies witness = true, but the cluster has false",
	}, n.Differences())
}

func TestFirstBoot_VotersThatDisagreeAboutTheRuleDoNotBootstrap(t *testing.T) {
	for name, differ := range map[string]func(*Config){
		"the rule": func(c *Config) { c.Rule = RuleMajority },
		"who stands where": func(c *Config) {
			c.Seats = slices.Clone(c.Seats)
			c.Seats[0].Datacentre, c.Seats[2].Datacentre = c.Seats[2].Datacentre, c.Seats[0].Datacentre
		},
	} {
		c := newClusterOf(t, RuleLocality, twoSites())
		differ(&c.hosts[1].cfg)
		c.start(c.hosts[1])
		c.run(10 * time.Second)
		require.Nil(t, c.hosts[0].node.Genesis(), name)
		require.NotZero(t, c.hosts[0].node.Refused()["another list of voters in a peer's configuration"], name)
	}
}

// Site b is lost. The master keeps changing, because nothing is chosen. An operator who sends the
// request to the current master still succeeds within a few lease periods.
func TestWaive_SucceedsThoughMastersComeAndGo(t *testing.T) {
	for seed := range uint64(20) {
		c := newClusterOf(t, RuleLocality, twoSites())
		for _, h := range c.hosts {
			h.cfg.Seed += 100 * seed
			c.start(h)
		}
		c.propose(c.elect(), "x")
		c.run(100 * time.Millisecond)
		c.crash(2)
		c.run(time.Duration(seed) * time.Second) // the operator notices after a varying delay
		if m := c.master(); m != nil && m.node.FreeSlots() > 0 {
			c.propose(m, "stuck")
		}
		done := func() bool {
			for _, h := range c.hosts {
				for _, o := range h.ended {
					if o.Text == "" {
						return true
					}
				}
			}
			return false
		}
		for k := 0; !done(); k++ {
			require.Less(t, k, 160, "seed %d: four lease periods of trying", seed)
			for _, h := range c.hosts[:2] {
				c.step(h, Waive{Datacentre: "b", Waived: true, RequestID: 5})
			}
			c.run(50 * time.Millisecond)
		}
		m := c.elect()
		c.propose(m, "y")
		at := m.applied + 1
		c.until("updates pass again", 5*time.Second, func() bool { return m.applied >= at })
	}
}

// The transcript shows the messages after datacentre b is lost. An update waits until a waiver is
// chosen. Later b returns, and an operator restores it.
func TestConversation_ALostSite(t *testing.T) {
	c := newClusterOf(t, RuleLocality, twoSites())
	for c.elect() == c.hosts[2] { // the master is in a
		c.step(c.hosts[2], DropMaster{})
	}
	m := c.master()
	c.run(50 * time.Millisecond)
	var out strings.Builder
	c.transcript = &out
	note := func(what string) { out.WriteString("-- " + what + "\n") }
	note("n2 is lost; an update")
	c.crash(2)
	at := m.applied
	c.propose(m, "x")
	c.run(20 * time.Millisecond)
	require.Equal(t, at, m.applied, "it waits for datacentre b")
	note("an operator waives b")
	c.step(m, Waive{Datacentre: "b", Waived: true, RequestID: 5})
	c.run(20 * time.Millisecond)
	require.Equal(t, at+2, m.applied)
	note("another update")
	c.propose(m, "y")
	c.run(20 * time.Millisecond)
	require.Equal(t, at+3, m.applied)
	note("n2 is back, and an operator asks for b again")
	c.restart(2)
	c.run(500 * time.Millisecond)
	c.step(m, Waive{Datacentre: "b", RequestID: 6})
	c.run(20 * time.Millisecond)
	require.Equal(t, []Outcome{{RequestID: 5}, {RequestID: 6}}, m.ended)
	require.Equal(t, at+4, c.hosts[2].applied)
	golden(t, "a-lost-site", out.String())
}

// A node does not vote for an instance that it has committed. A master that cannot get the entries
// from such a peer continues without it, unless the peer is the only voter in its datacentre.
func TestLocality_AMasterStaysOnlyWhereItsProposalsCanBeChosen(t *testing.T) {
	one := twoSites()
	one[2].Datacentre = "a"
	for k, seats := range [][]SeatConfig{one, twoSites()} {
		s := newSoloOf(t, seats, Restored{HardState: HardState{Promised: b1}})
		s.hear(2, &Nack{B: Ballot{1, 1}, Commit: 1})
		s.now = s.now.Add(testLease)
		s.lead(Entry{1, b1, val("v")})
		s.synced()
		s.hear(2, &Chosen{B: s.n.Ballot(), Commit: 1})
		require.Equal(t, k == 0, s.n.Role() == RoleMaster)
	}
}

// This is a regression test. A master that could neither fetch an entry nor get it chosen used to campaign
// again immediately. It won every time, because the lease grants to it kept the peer with the entry from
// campaigning.
func TestLocality_AMasterWhoseProposalsCannotBeChosenLetsOthersCampaign(t *testing.T) {
	s := newSoloOf(t, twoSites(), Restored{HardState: HardState{Promised: b1}})
	s.hear(2, &Nack{B: Ballot{1, 1}, Commit: 1})
	s.now = s.now.Add(testLease)
	s.lead(Entry{1, b1, val("v")})
	s.synced()
	s.hear(2, &Chosen{B: s.n.Ballot(), Commit: 1})
	require.GreaterOrEqual(t, s.n.CampaignsAt(), s.now.Add(2*testLease))
	require.NotEqual(t, Never, s.n.CampaignsAt())
	require.NotEqual(t, Never, s.n.learner.fetchDeadline, "it still tries to fetch the entry")
}
