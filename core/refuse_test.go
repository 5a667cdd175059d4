package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConfig_InvalidFieldsAreRefusedByName(t *testing.T) {
	cases := []struct {
		want  string
		spoil func(*Config)
	}{
		{"", func(*Config) {}},
		{"0 nodes configured", func(c *Config) { c.Seats = nil }},
		{"65 nodes configured", func(c *Config) { c.Seats = make([]SeatConfig, MaxSeats+1) }},
		{"Config.Self is 3, but only 3 nodes", func(c *Config) { c.Self = 3 }},
		{"no incarnation", func(c *Config) { c.Incarnation = Incarnation{} }},
		{"lease period is 99ms", func(c *Config) { c.LeasePeriod = MinLease - time.Millisecond }},
		{"lease period is 1h0m1s", func(c *Config) { c.LeasePeriod = MaxLease + time.Second }},
		{`"n0" and "n0" are not in ascending order`, func(c *Config) { c.Seats[1].Name = "n0" }},
		{`"n1" and "n0" are not in ascending order`, func(c *Config) { c.Seats[0], c.Seats[1] = c.Seats[1], c.Seats[0] }},
		{"", func(c *Config) { c.Seats = append(c.Seats, SeatConfig{Name: "a", Learner: true}) }},
		{`"n0" and "n0" are not in ascending order`, func(c *Config) { c.Seats = append(c.Seats, SeatConfig{Name: "n0", Learner: true}) }},
		{"no voter", func(c *Config) {
			for k := range c.Seats {
				c.Seats[k].Learner = true
			}
		}},
	}
	for _, c := range cases {
		cfg := soloConfig()
		cfg.Seats = append([]SeatConfig(nil), cfg.Seats...)
		c.spoil(&cfg)
		if err := cfg.Validate(); c.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.want)
		}
	}
	require.Equal(t, "majority", RuleMajority.String())
	require.Equal(t, "locality", RuleLocality.String())
}

// A genesis that no cluster could have created is ignored, regardless of its sender.
func TestGenesis_InvalidRecordsAreRefused(t *testing.T) {
	for want, spoil := range map[string]func(*Genesis){ // the cases are independent
		"no voters":               func(g *Genesis) { g.Voters = nil },
		"no cluster":              func(g *Genesis) { g.Cluster = Incarnation{} },
		"invalid alpha":           func(g *Genesis) { g.Alpha = 0 },
		"quorum rule 2":           func(g *Genesis) { g.Rule = RuleLocality + 1 },
		"index (64)":              func(g *Genesis) { g.Voters[1].Seat = MaxSeats },
		"member ID (0)":           func(g *Genesis) { g.Voters[1].Member = 0 },
		"not strictly increasing": func(g *Genesis) { g.Voters[1].Seat = g.Voters[0].Seat },
		"65 voters":               func(g *Genesis) { g.Voters = make([]Voter, MaxSeats+1) },
	} {
		g := sampleGenesis()
		spoil(g)
		_, err := DecodeGenesis(EncodeGenesis(nil, g))
		require.ErrorIs(t, err, errGenesis, want)
		require.ErrorContains(t, err, want)

		env := Envelope{Msg: &Identity{Genesis: g}}
		_, err = DecodeEnvelope(AppendEnvelope(nil, &env))
		require.ErrorIs(t, err, ErrEnvelope, want)
	}
}

func TestIdentity_ALogOfAnotherClusterDoesNotStart(t *testing.T) {
	for want, spoil := range map[string]func(*Genesis, *Config){ // the cases are independent
		`belongs to cluster "other"`:               func(g *Genesis, _ *Config) { g.ClusterID = "other" },
		"duplicate voter names":                    func(g *Genesis, _ *Config) { g.Voters[1].Name = "n0" },
		`the configuration has no node named "n7"`: func(_ *Genesis, c *Config) { c.BootstrapWithout = []string{"n7"} },
	} {
		g, cfg := soloGenesis(), soloConfig()
		cfg.Seats = append([]SeatConfig(nil), cfg.Seats...)
		spoil(g, &cfg)
		_, err := New(cfg, Restored{Genesis: g, Adopted: 0b111}, 1000)
		require.ErrorContains(t, err, want)
	}
}

func TestValue_MalformedBytesAreRejected(t *testing.T) {
	for want, v := range map[string]Value{ // the cases are independent
		"empty":   {},
		"kind 99": {99},
		"barrier entry has an invalid length of 2":    {KindBarrier, 0},
		"checkpoint entry has an invalid length of 1": {KindCheckpoint},
		"waiver entry has an invalid length":          append(Value{KindLocality}, make([]byte, MaxSettingBytes+1)...),
		"batch of 3 bytes":                            {KindBatch, 1, 0, 0},
		"2 updates cannot fit in 4":                   {KindBatch, 2, 0, 0, 0, 0, 0, 0, 0},
		"update of 5 bytes, but only 1 bytes remain":  {KindBatch, 1, 0, 0, 0, 5, 0, 0, 0, 'x'},
		"truncated update":                            {KindBatch, 2, 0, 0, 0, 3, 0, 0, 0, 'x', 'y', 'z', 0},
		"1 trailing bytes after the batch":            {KindBatch, 1, 0, 0, 0, 0, 0, 0, 0, 'x'},
		"4294967295 updates cannot fit in 8 by":       {KindBatch, 255, 255, 255, 255, 0, 0, 0, 0, 0, 0, 0, 0},
	} {
		_, err := v.Updates()
		require.ErrorIs(t, err, errValue, want)
		require.ErrorContains(t, err, want)
	}
}

// A count or a length of a message is validated before memory is allocated for it.
func TestEnvelope_CountsBeyondTheLimitAreRefused(t *testing.T) {
	for name, msg := range map[string]Message{ // the cases are independent
		"digests": &HeartbeatReply{Digests: make([]Digest, maxDigests+1)},
		"reports": &Heartbeat{Period: time.Second, Digests: make([]DigestReport, maxDigests+1)},
		"value":   &Accept{First: 1, Values: []Value{make(Value, MaxValueBytes+1)}},
	} {
		env := Envelope{Msg: msg}
		_, err := DecodeEnvelope(AppendEnvelope(nil, &env))
		require.ErrorIs(t, err, ErrEnvelope, name)
	}
	blank := AppendEnvelope(nil, &Envelope{Msg: &Identity{}})
	copy(blank[len(blank)-8:], "\xff\xff\xff\x7f") // the length of its genesis, before the member id
	_, err := DecodeEnvelope(blank)
	require.ErrorIs(t, err, ErrEnvelope)
}

// A key may be as long as an update, and a request for a snapshot chunk contains the last imported
// key.
func TestEnvelope_ASnapshotResumesAfterAKeyOfAnyLength(t *testing.T) {
	env := Envelope{Msg: &SnapshotFetch{Instance: 7, After: make([]byte, MaxValueBytes-100)}}
	got, err := DecodeEnvelope(AppendEnvelope(nil, &env))
	require.NoError(t, err)
	require.Equal(t, env.Msg, got.Msg)
}

func TestVerdict_HasTheNamesOfTheStatus(t *testing.T) {
	require.Equal(t, "none diverged unverified",
		VerdictNone.String()+" "+VerdictDiverged.String()+" "+VerdictUnverified.String())
}

// Excluding so many voters that no majority is left bootstraps no cluster, because the excluded
// voters could have done the same without this node.
func TestGenesis_RequiresAMajorityEvenIfVotersAreWaived(t *testing.T) {
	for _, c := range []struct {
		without      []string
		bootstrapped bool
	}{{[]string{"n1", "n2"}, false}, {[]string{"n2"}, true}} {
		cfg := soloConfig()
		cfg.NewCluster, cfg.Alpha = Incarnation{7}, DefaultAlpha
		cfg.BootstrapWithout = c.without
		n, err := New(cfg, Restored{}, 1000)
		require.NoError(t, err)
		n.Step(2000, Tick{})
		n.Step(3000, Deliver{Envelope{From: 1, To: 0, FromInc: Incarnation{2}, ToInc: Incarnation{1}, Msg: &Identity{Blank: true, Voters: n.voterHash()}}})
		require.Equal(t, c.bootstrapped, n.identity.genesis != nil || n.identity.pending != nil, "%v", c.without)
	}
}

// A blank node with cluster_incarnation in its configuration neither bootstraps a cluster nor helps
// another node to do so. It joins only the specified cluster.
func TestGenesis_ANodeOfAnExistingClusterCreatesNone(t *testing.T) {
	cfg := soloConfig()
	cfg.NewCluster, cfg.Alpha, cfg.ClusterIncarnation = Incarnation{7}, DefaultAlpha, soloGenesis().Cluster.String()
	hear := func(m *Identity) *Node {
		n, err := New(cfg, Restored{}, 1000)
		require.NoError(t, err)
		for seat := Seat(1); seat <= 2; seat++ {
			n.Step(2000, Deliver{Envelope{From: seat, To: 0, FromInc: Incarnation{byte(seat + 1)}, ToInc: Incarnation{1}, Msg: m}})
		}
		return n
	}
	n := hear(&Identity{Blank: true, Voters: (&Node{cfg: cfg}).voterHash()})
	require.Nil(t, n.identity.pending, "it bootstrapped a cluster")
	eff := n.Step(3000, Deliver{Envelope{From: 1, To: 0, FromInc: Incarnation{2}, Msg: &Probe{}}})
	require.False(t, sent[*Identity](eff.SendAfterSync).Blank, "others could bootstrap one with it")

	other := soloGenesis()
	other.Cluster = Incarnation{66}
	require.Nil(t, hear(&Identity{Genesis: other}).identity.pending)
	require.NotNil(t, hear(&Identity{Genesis: soloGenesis()}).identity.pending)
	_, err := New(cfg, Restored{Genesis: other, Adopted: 0b111}, 1000)
	require.ErrorContains(t, err, "belongs to cluster_incarnation 42000000")
}
