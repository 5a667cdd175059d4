package core

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// restartWithVersion restarts a node as a binary that supports the given protocol version.
func (c *cluster) restartWithVersion(k int, version byte) {
	c.hosts[k].cfg.MaxVersion = version
	c.crash(k)
	c.restart(k)
}

// atOldestVersion returns a cluster of three nodes that run the binary of the previous version.
func atOldestVersion(t *testing.T) *cluster {
	c := newCluster(t, 3)
	c.change(func(cfg *Config) { cfg.MaxVersion = OldestVersion })
	return c
}

// atVersion2 returns a cluster at protocol version 2, which has no membership changes.
func atVersion2(t *testing.T, list string) *cluster {
	c := newClusterOf(t, RuleMajority, seatsOf(list))
	for _, h := range c.hosts {
		h.cfg.MaxVersion = 2
		c.start(h)
	}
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
	c := atOldestVersion(t)
	c.propose(c.elect(), "a")
	for k := range c.hosts {
		c.run(10 * time.Second)
		require.Equal(t, []byte{OldestVersion, OldestVersion, OldestVersion}, c.versions(), "%d nodes are upgraded", k)
		c.restartWithVersion(k, Version)
	}
	c.until("the new version", 10*time.Second, func() bool { return string(c.versions()) == string([]byte{Version, Version, Version}) })
	_, since := c.hosts[0].node.Version()
	require.Equal(t, string(VersionValue(Version)), c.chosen[since])
	c.run(10 * time.Second)
	for i, v := range c.chosen {
		require.True(t, i == since || Value(v).Kind() != KindVersion, "once is enough")
	}

	c.restartWithVersion(1, Version)
	require.Equal(t, []byte{Version, Version, Version}, c.versions(), "a restart forgets nothing")
	h := c.hosts[1]
	h.cfg.MaxVersion = OldestVersion
	_, err := New(h.cfg, h.durable, c.now)
	newer := new(NewerError)
	require.True(t, errors.As(err, &newer), "an old binary starts: %v", err)
	require.Equal(t, &NewerError{Cluster: Version, Since: since, MaxVersion: OldestVersion}, newer)
}

// Two nodes can be upgraded and downgraded again while the third still runs the old binary.
func TestVersion_TheWayBackIsOpenUntilTheLastNodeGoesForward(t *testing.T) {
	c := atOldestVersion(t)
	for _, v := range []byte{Version, OldestVersion} {
		for k := range 2 {
			c.restartWithVersion(k, v)
			c.elect()
			c.run(5 * time.Second)
			require.Equal(t, []byte{OldestVersion, OldestVersion, OldestVersion}, c.versions())
		}
	}
}

func TestVersion_AClusterStartsWithTheVersionThatAllVotersSupport(t *testing.T) {
	for _, old := range []bool{false, true} {
		c := newCluster(t, 3)
		for k, h := range c.hosts {
			h.cfg.MaxVersion = Version
			if old && k == 2 {
				h.cfg.MaxVersion = OldestVersion
			}
			c.start(h)
		}
		m := c.elect()
		v, since := m.node.Version()
		require.Equal(t, old, v == OldestVersion)
		require.Zero(t, since, "no entry brought it")
		require.Equal(t, v, max(OldestVersion, Value(c.chosen[1]).MinVersion()), "the version that the first barrier needs")
		require.Equal(t, KindBatch5, m.node.Batch(0, [][]byte{nil}).Kind())
	}
}

// A wiped node counts although it has lost its vote. A silent voter is awaited, because it may
// return with the older binary.
func TestVersion_WaitsForASilentVoterAndNotForAWipedOne(t *testing.T) {
	c := atOldestVersion(t)
	c.elect()
	for k := range 2 {
		c.restartWithVersion(k, Version)
		c.elect()
	}
	c.crash(2)
	c.run(time.Minute)
	require.Equal(t, OldestVersion, c.versions()[0])
	c.wipe(2)
	c.restartWithVersion(2, Version)
	c.until("the new version", 20*time.Second, func() bool { return c.versions()[0] == Version })
	require.False(t, c.hosts[2].node.Voter())
}

func TestNewerError_SaysWhatToDo(t *testing.T) {
	newer := append([]byte{settingVersion + 1, Version + 1, 7, 0, 0, 0, 0, 0, 0, 0}, "what nobody knows yet"...)
	_, err := DecodeSetting(newer)
	require.EqualError(t, err, "this cluster has used protocol version 7 since instance 7, but this binary supports at most version 6: start the newer binary again")
}

// A message is not sent in a version that cannot represent it.
func TestEnvelope_EncodableIn(t *testing.T) {
	entries := func(v Value) []Entry { return []Entry{{1, Ballot{1, 1}, val("a")}, {2, Ballot{1, 1}, v}} }
	for _, v := range []Value{VersionValue(Version), VersionValue(OldestVersion), noop, {KindMembers}, WaiverValue(Waiver{Datacentre: "a", Provisional: true}), {KindBatch2, 0, 0, 0, 0}} {
		for _, m := range []Message{&Accept{Values: []Value{val("a"), v}}, &Promise{Entries: entries(v)}, &Entries{Entries: entries(v)}} {
			e := Envelope{Msg: m}
			require.True(t, e.EncodableIn(Version))
			require.Equal(t, string(v) != string(VersionValue(Version)), e.EncodableIn(OldestVersion), "%T with a value of kind %d", m, v.Kind())
		}
	}
	require.False(t, (&Envelope{Msg: &Accept{Values: []Value{{KindBatch5, 0, 0, 0, 0}}}}).EncodableIn(functionsVersion-1))
	require.False(t, (&Envelope{Msg: &Identity{Genesis: &Genesis{Version: Version}}}).EncodableIn(OldestVersion))
}

func TestEnvelope_ThePreviousVersionCannotCarryForwardedBatchesOrFences(t *testing.T) {
	for _, v := range []Value{FencingBarrierValue(b1, 7), ForwardedValue(b1, 0, nil, nil), BarrierValue(b1)} {
		e := Envelope{Msg: &Accept{Values: []Value{v}}}
		require.True(t, e.EncodableIn(ForwardVersion))
		require.Equal(t, len(v) == barrierBytes, e.EncodableIn(ForwardVersion-1), "value %x", []byte(v))
	}
}
