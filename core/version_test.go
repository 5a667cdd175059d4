package core

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// nextVersion is the protocol version of a future binary. It lets these tests upgrade a cluster whether or
// not this binary supports two versions.
const nextVersion = Version + 1

// restartWithVersion restarts a node as a binary that supports the given protocol version.
func (c *cluster) restartWithVersion(k int, version byte) {
	c.hosts[k].cfg.MaxVersion = version
	c.crash(k)
	c.restart(k)
}

// atCurrentVersion returns a cluster of three nodes that run the current binary.
func atCurrentVersion(t *testing.T) *cluster {
	c := newCluster(t, 3)
	c.change(func(cfg *Config) { cfg.MaxVersion = Version })
	return c
}

func (c *cluster) versions() (all []byte) {
	for _, h := range c.hosts {
		v, _ := h.node.Version()
		all = append(all, v)
	}
	return all
}

func TestVersion_RisesOnceEveryNodeSupportsTheHigherOne(t *testing.T) {
	c := atCurrentVersion(t)
	c.propose(c.elect(), "a")
	for k := range c.hosts {
		c.run(10 * time.Second)
		require.Equal(t, []byte{Version, Version, Version}, c.versions(), "%d nodes are upgraded", k)
		c.restartWithVersion(k, nextVersion)
	}
	c.until("the new version", 10*time.Second, func() bool { return string(c.versions()) == string([]byte{nextVersion, nextVersion, nextVersion}) })
	_, since := c.hosts[0].node.Version()
	require.Equal(t, string(VersionValue(nextVersion)), c.chosen[since])
	c.run(10 * time.Second)
	for i, v := range c.chosen {
		require.True(t, i == since || Value(v).Kind() != KindVersion, "once is enough")
	}

	c.restartWithVersion(1, nextVersion)
	require.Equal(t, []byte{nextVersion, nextVersion, nextVersion}, c.versions(), "a restart forgets nothing")
	h := c.hosts[1]
	h.cfg.MaxVersion = Version
	_, err := New(h.cfg, h.durable, c.now)
	newer := new(NewerError)
	require.True(t, errors.As(err, &newer), "an old binary starts: %v", err)
	require.Equal(t, &NewerError{Cluster: nextVersion, Since: since, MaxVersion: Version}, newer)
}

// Two nodes can be upgraded and downgraded again while the third still runs the old binary.
func TestVersion_ADowngradeIsPossibleUntilTheLastNodeIsUpgraded(t *testing.T) {
	c := atCurrentVersion(t)
	for _, v := range []byte{nextVersion, Version} {
		for k := range 2 {
			c.restartWithVersion(k, v)
			c.elect()
			c.run(5 * time.Second)
			require.Equal(t, []byte{Version, Version, Version}, c.versions())
		}
	}
}

func TestVersion_AClusterStartsWithTheVersionThatAllVotersSupport(t *testing.T) {
	for _, old := range []bool{false, true} {
		c := newCluster(t, 3)
		for k, h := range c.hosts {
			h.cfg.MaxVersion = nextVersion
			if old && k == 2 {
				h.cfg.MaxVersion = Version
			}
			c.start(h)
		}
		m := c.elect()
		v, since := m.node.Version()
		require.Equal(t, old, v == Version)
		require.Zero(t, since, "no entry brought it")
		require.Equal(t, KindBatch, m.node.Batch(0, [][]byte{nil}).Kind())
	}
}

// A wiped node counts although it has lost its vote. A silent voter is awaited, because it may
// return with the older binary.
func TestVersion_WaitsForASilentVoterAndNotForAWipedOne(t *testing.T) {
	c := atCurrentVersion(t)
	c.elect()
	for k := range 2 {
		c.restartWithVersion(k, nextVersion)
		c.elect()
	}
	c.crash(2)
	c.run(time.Minute)
	require.Equal(t, Version, c.versions()[0])
	c.wipe(2)
	c.restartWithVersion(2, nextVersion)
	c.until("the new version", 20*time.Second, func() bool { return c.versions()[0] == nextVersion })
	require.False(t, c.hosts[2].node.Voter())
}

// setHold restarts a node with the given Config.HeldVersion.
func (c *cluster) setHold(k int, version byte) {
	c.hosts[k].cfg.HeldVersion = version
	c.crash(k)
	c.restart(k)
}

// requireVersion requires that the cluster works, and that all nodes then settle at the given version.
func (c *cluster) requireVersion(want byte) {
	c.t.Helper()
	c.update()
	c.run(10 * testLease)
	require.Equal(c.t, []byte{want, want, want}, c.versions())
}

// heldBy returns a new cluster of three nodes, of which one holds the previous version.
func heldBy(t *testing.T, holder int) *cluster {
	c := newCluster(t, 3)
	c.hosts[holder].cfg.HeldVersion = Version - 1
	for _, h := range c.hosts {
		c.start(h)
	}
	return c
}

func TestHold_OneVoterHoldsTheClusterUntilItsOptionIsRemoved(t *testing.T) {
	for holder := range 3 {
		c := heldBy(t, holder)
		c.requireVersion(Version - 1)
		c.crash(holder)
		c.requireVersion(Version - 1)
		c.newDisk(c.hosts[holder])
		c.requireVersion(Version - 1)
		c.setHold(holder, 0)
		c.requireVersion(Version)
	}
}

func TestHold_HasNoEffectOnceTheVersionHasRisen(t *testing.T) {
	c := bootstrapped(t, "a b c")
	for k := range c.hosts {
		c.setHold(k, Version-1)
	}
	c.requireVersion(Version)
	c.newDisk(c.hosts[2])
	c.until("the vote of the empty node", 20*testLease, func() bool { return c.hosts[2].node.Voter() })
}

func TestHold_ARecoveryKeepsItAndWaitsForEveryFormerVoter(t *testing.T) {
	c := heldBy(t, 2)
	c.update()
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{HeldVersion: Version - 1})
	require.False(t, c.hosts[0].node.Forming(), "the previous release could not read the membership")
	c.newDisk(c.hosts[1])
	c.requireVersion(Version - 1)
	c.newDisk(c.hosts[2])
	c.requireVersion(Version - 1)
	c.setHold(2, 0)
	c.requireVersion(Version)

	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{HeldVersion: Version - 1})
	require.Equal(t, Version, c.versions()[0], "a recovery never lowers the version")
}

func TestNewerError_NamesTheNextStep(t *testing.T) {
	newer := append([]byte{settingVersion + 1, Version + 1, 7, 0, 0, 0, 0, 0, 0, 0}, "what nobody knows yet"...)
	_, err := DecodeSetting(newer)
	require.EqualError(t, err, "this cluster has used protocol version 10 since instance 7, but this binary supports at most version 9: start the newer binary again")
}

// A message is not sent in a version that cannot represent it.
func TestEnvelope_EncodableIn(t *testing.T) {
	entries := func(v Value) []Entry { return []Entry{{1, Ballot{1, 1}, val("a")}, {2, Ballot{1, 1}, v}} }
	for _, v := range []Value{VersionValue(nextVersion), VersionValue(Version), noop, BarrierValue(b1, 7)} {
		for _, m := range []Message{&Accept{Values: []Value{val("a"), v}}, &Promise{Entries: entries(v)}, &Entries{Entries: entries(v)}} {
			e := Envelope{Msg: m}
			require.True(t, e.EncodableIn(nextVersion))
			require.Equal(t, string(v) != string(VersionValue(nextVersion)), e.EncodableIn(Version), "%T with a value of kind %d", m, v.Kind())
		}
	}
	require.False(t, (&Envelope{Msg: &Identity{Genesis: &Genesis{Version: nextVersion}}}).EncodableIn(Version))
}

func TestVersion_AClusterFromBeforeTheOldestVersionIsNeitherStartedNorJoined(t *testing.T) {
	old := soloGenesis()
	old.Version = OldestVersion - 1
	upgraded := EncodeSetting(nil, Setting{Instance: 2, Version: Version, Since: 2})
	_, err := New(soloConfig(), Restored{Genesis: old, Setting: upgraded}, 1000)
	require.ErrorIs(t, err, ErrOldCluster)

	for _, g := range []*Genesis{old, soloGenesis()} {
		blank, err := New(soloConfig(), Restored{}, 1000)
		require.NoError(t, err)
		s := &solo{t: t, n: blank, now: 1000, g: g}
		s.hear(1, &Identity{Genesis: g, Adopted: 0b110})
		s.synced()
		require.Equal(t, g == old, blank.Genesis() == nil)
	}
}

// An empty node cannot join an old cluster, but it must not create a second cluster next to it either.
func TestVersion_ANodeThatHasFoundAnOldClusterNeverBootstraps(t *testing.T) {
	for _, found := range []bool{false, true} {
		cfg := soloConfig()
		cfg.BootstrapWithout = []string{"n2"}
		cfg.NewCluster = Incarnation{78}
		n, err := New(cfg, Restored{}, 1000)
		require.NoError(t, err)
		s := &solo{t: t, n: n, now: 1000, g: &Genesis{}}
		if found {
			old := soloGenesis()
			old.Version = 0
			s.hear(2, &Identity{Genesis: old, Adopted: 0b111})
		}
		reportsBlank := sent[*Identity](s.hear(1, &Probe{}).SendAfterSync).Blank
		s.hear(1, &Identity{Blank: true, Voters: n.voterHash()})
		require.Equal(t, !found, n.StoringGenesis(), "whether the node bootstraps")
		require.Equal(t, !found, reportsBlank, "whether the node lets another node bootstrap")
	}
}

func TestVersion_OfTheBootstrapIsRecordedInTheSetting(t *testing.T) {
	for version, want := range map[byte]byte{OldestVersion: 0, Version: Version} {
		c := newCluster(t, 3)
		for _, h := range c.hosts {
			h.cfg.MaxVersion = version
			c.start(h)
		}
		n := c.elect().node
		require.Equal(t, want, n.Setting().Version)
		require.Equal(t, OldestVersion, n.barrierValue().MinVersion(), "only the first barrier records it")
	}
}
