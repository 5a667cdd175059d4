package startup

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
)

func etcdConfig(change func(*Config)) Config {
	c := Config{Name: "c", Address: "at c", ClusterID: "ours", EtcdFlags: true, Existing: true, LeasePeriod: time.Second,
		SameEndpoint: strings.EqualFold, PeerURLs: func(address string) string { return "URL " + address }}
	if change != nil {
		change(&c)
	}
	return c
}

func cluster(token string, places ...core.Place) recovery.Peer {
	return recovery.Peer{Name: "a", ClusterID: token, Places: places}
}

func place(name string, addresses ...string) core.Place {
	return core.Place{Name: name, Addresses: addresses}
}

func stateNew(c *Config) { c.Existing = false }

func noToken(c *Config) { c.DefaultClusterID = true }

func TestDecide_FollowsTheDirectory(t *testing.T) {
	file := Config{Name: "c", ClusterID: "ours"}
	for name, test := range map[string]struct {
		config    Config
		directory Directory
		want      Action
		refusal   string
	}{
		"file, empty":        {config: file, want: Bootstrap},
		"file, explicit":     {config: Config{Existing: true}, want: Join},
		"file, log":          {config: file, directory: Directory{ClusterID: "ours"}, want: Resume},
		"file, etcd's data":  {config: file, directory: Directory{EtcdData: "wal"}, refusal: "data directory of etcd"},
		"flags, empty":       {config: etcdConfig(stateNew), want: Wait},
		"flags, log":         {config: etcdConfig(nil), directory: Directory{ClusterID: "x", InMember: true, HasFiles: true, KeptEtcdData: true}, want: Resume},
		"flags, etcd's data": {config: etcdConfig(nil), directory: Directory{EtcdData: "wal"}, want: Convert},
		"flags, converting":  {config: etcdConfig(nil), directory: Directory{ClusterID: "x", Converting: true}, want: Convert},
		"flags, kept data":   {config: etcdConfig(nil), directory: Directory{KeptEtcdData: true, BesideMember: true}, refusal: "before a conversion"},
		"flags, emptied":     {config: etcdConfig(nil), directory: Directory{KeptEtcdData: true, EtcdLog: true}, want: Wait},
		"file, nested":       {config: file, directory: Directory{InMember: true}, refusal: "set home to"},
		"flags, etcd's log":  {config: etcdConfig(nil), directory: Directory{EtcdLog: true}, refusal: "holds etcd's log"},
		"flags, set aside":   {config: etcdConfig(nil), directory: Directory{KeptEtcdData: true, HasFiles: true}, want: Wait},
	} {
		decision, err := Decide(test.config, test.directory, nil)
		if test.refusal != "" {
			require.ErrorContains(t, err, test.refusal, name)
			continue
		}
		require.NoError(t, err, name)
		require.Equal(t, test.want, decision.Action, name)
	}
}

func TestDecide_SetsTheSeparateLogOfAnEmptiedNodeAsideOnlyToJoin(t *testing.T) {
	c := Config{Name: "c", ClusterID: "ours", EtcdFlags: true, Alone: true}
	emptied := Directory{ClusterID: "x", Name: "old", OnlyMember: true, HasFiles: true}
	_, err := Decide(c, emptied, nil)
	require.ErrorContains(t, err, "check that its disk is mounted")

	c.Existing = true
	for _, d := range []Directory{emptied, {HasFiles: true}} {
		decision, err := Decide(c, d, nil)
		require.NoError(t, err)
		require.Equal(t, Decision{Action: Join, Name: "c", ClusterID: "ours", ExplicitBootstrap: true, SetAside: true}, decision)
	}
}

func TestLayout_DependsOnTheHoldOnlyWithoutFiles(t *testing.T) {
	for d, want := range map[Directory][2]recovery.Layout{
		{}:                                   {recovery.Nested, recovery.Flat},
		{EtcdData: "member"}:                 {recovery.Nested, recovery.Flat},
		{BesideMember: true}:                 {recovery.Flat, recovery.Flat},
		{InMember: true}:                     {recovery.Nested, recovery.Nested},
		{InMember: true, BesideMember: true}: {recovery.Nested, recovery.Nested},
	} {
		require.Equal(t, want, [2]recovery.Layout{d.Layout(false), d.Layout(true)}, "%+v", d)
	}
}

func TestDecide_AnEmptyNodeJoinsOnlyAClusterThatHasItsPlace(t *testing.T) {
	own := place("c", "AT C")
	reservation := place("", "AT C")
	elsewhere := place("c", "elsewhere")
	for name, test := range map[string]struct {
		change  func(*Config)
		peers   []recovery.Peer
		want    Action
		token   string
		refusal string
	}{
		"nobody runs":            {peers: []recovery.Peer{{}}, want: Wait},
		"nobody runs, new":       {change: stateNew, peers: []recovery.Peer{{}}, want: Bootstrap},
		"etcd runs":              {change: stateNew, peers: []recovery.Peer{{EtcdServer: "3.5"}}, refusal: "runs etcd"},
		"lost disk":              {peers: []recovery.Peer{cluster("ours", own)}, token: "ours"},
		"lost disk, new":         {change: stateNew, peers: []recovery.Peer{cluster("ours", own)}, token: "ours"},
		"lost disk, no token":    {change: noToken, peers: []recovery.Peer{cluster("x", own)}, token: "x"},
		"lost disk, other token": {peers: []recovery.Peer{cluster("x", own)}, refusal: `the token "x"`},
		"other URL":              {peers: []recovery.Peer{cluster("ours", elsewhere)}, refusal: "member c (URL elsewhere)"},
		"other name":             {peers: []recovery.Peer{cluster("ours", place("b", "at c"))}, refusal: "has no member c"},
		"reservation":            {peers: []recovery.Peer{cluster("x", reservation)}, token: "x"},
		"reservation, new":       {change: stateNew, peers: []recovery.Peer{cluster("x", reservation)}, want: Bootstrap},
		"other reservation":      {peers: []recovery.Peer{cluster("ours", place("", "at d"))}, refusal: "added URLs: URL at d"},
		"name of a member":       {peers: []recovery.Peer{cluster("ours", elsewhere, reservation)}, refusal: "URL elsewhere"},
		"one stale address":      {peers: []recovery.Peer{cluster("x", elsewhere), cluster("ours", own)}, token: "ours"},
		"learner and voter":      {peers: []recovery.Peer{cluster("ours"), cluster("ours", elsewhere)}, refusal: "URL elsewhere"},
	} {
		decision, err := Decide(etcdConfig(test.change), Directory{}, test.peers)
		switch {
		case test.refusal != "":
			require.ErrorContains(t, err, test.refusal, name)
		case test.token != "":
			require.NoError(t, err, name)
			want := Decision{Action: Join, Name: "c", Address: "AT C", ClusterID: test.token, ExplicitBootstrap: true}
			require.Equal(t, want, decision, name)
		default:
			require.NoError(t, err, name)
			require.Equal(t, test.want, decision.Action, name)
		}
	}
}

func TestDecide_WaitsInsteadOfRefusingOnlyWhileARelevantNameDoesNotResolve(t *testing.T) {
	decide := func(unresolved string, p recovery.Peer) (Decision, error) {
		c := etcdConfig(stateNew)
		c.Resolves = func(address string) bool { return address != unresolved }
		return Decide(c, Directory{}, []recovery.Peer{p})
	}
	for _, p := range []recovery.Peer{cluster("ours", place("c", "name")), cluster("ours", place("", "name"))} {
		for _, unresolved := range []string{"name", "at c"} {
			decision, err := decide(unresolved, p)
			require.NoError(t, err)
			require.Equal(t, Wait, decision.Action)
			require.Equal(t, unresolved, decision.Unresolved)
		}
		_, err := decide("another member", p)
		require.Error(t, err)
	}

	_, err := decide("at c", cluster("ours", place("a", "at a")))
	require.ErrorContains(t, err, "nobody has added")
	decision, err := decide("at c", cluster("ours", place("c", "at c")))
	require.NoError(t, err)
	require.Equal(t, Join, decision.Action, "equal names need no lookup")
}

func TestDecide_LeavesTheAddressToAClusterThatCannotReportIt(t *testing.T) {
	for _, p := range []recovery.Peer{cluster("x"), cluster("x", core.Place{Name: "c", Anywhere: true})} {
		decision, err := Decide(etcdConfig(noToken), Directory{}, []recovery.Peer{p})
		require.NoError(t, err)
		require.Equal(t, Decision{Action: Join, Name: "c", Address: "at c", ClusterID: "x", ExplicitBootstrap: true}, decision)
		_, err = Decide(etcdConfig(nil), Directory{}, []recovery.Peer{p})
		require.ErrorContains(t, err, "token")
	}
}

func TestDecide_ANodeThatHasNeverJoinedFollowsItsCorrectedFlags(t *testing.T) {
	blank := Directory{ClusterID: "mistake", Name: "c", Blank: true, HasFiles: true, InMember: true}
	decision, err := Decide(etcdConfig(stateNew), blank, []recovery.Peer{cluster("ours", place("c", "AT C"))})
	require.NoError(t, err)
	want := Decision{Action: Join, Name: "c", Address: "AT C", ClusterID: "ours", ExplicitBootstrap: true, SetAside: true}
	require.Equal(t, want, decision)

	decision, err = Decide(etcdConfig(func(c *Config) { stateNew(c); noToken(c) }), blank, []recovery.Peer{{}})
	require.NoError(t, err)
	require.Equal(t, Decision{Action: Bootstrap, Name: "c", Address: "at c", ClusterID: "mistake"}, decision)
}

// Limit: Time for which a node that lists only itself listens before it bootstraps
func TestDecide_OnlyANodeThatAClusterMayKnowListensFirst(t *testing.T) {
	for c, want := range map[*Config]time.Duration{
		{Alone: true, LeasePeriod: time.Second}:                time.Second,
		{Alone: true, LeasePeriod: time.Minute}:                2 * time.Second,
		{Alone: true, LeasePeriod: time.Second, Private: true}: 0,
		{LeasePeriod: time.Second}:                             0,
	} {
		decision, err := Decide(*c, Directory{}, nil)
		require.NoError(t, err)
		require.Equal(t, want, decision.ListenFirst, "%+v", *c)
	}
}
