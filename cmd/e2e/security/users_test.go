//go:build e2e

package security

import (
	"cmp"
	"context"
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The attacks in this file's list run against three nodes with TLS, users, etcd ports, the default
// store_cache, and a memory limit like that of a container. The workload has a user of its own, and
// also holds leases and a native watch. These checks apply in addition to those of all attacks:
//
//   - No well-behaved client sees an error. The longest pause is reported against targetGap.
//   - The master does not change, and does not have to be elected again.
//   - The peak resident memory of each node is at most memoryLimit.

var leasePeriodFlag = flag.Duration("lease-period", 4*time.Second, "lease period of the clusters with users, or 0 for the server's default")

const (
	// memoryLimit is the memory limit of each node, in bytes.
	memoryLimit = 1 << 30
	// targetGap is the target for the longest time for which a well-behaved client goes unserved.
	targetGap = time.Second
	// durationWithUsers and shortDurationWithUsers are longer than operationTimeout, so that the
	// checks notice a client that is locked out.
	durationWithUsers      = 15 * time.Second
	shortDurationWithUsers = 7 * time.Second
)

// Each of these names has a certificate. Use attacker.withKeyOf to act in that name.
const (
	adminUser    = tlssetup.FirstUser
	workloadUser = "workload"
	writerUser   = "writer"
	readerUser   = "reader"
	lockUser     = "locker"
	rolelessUser = "roleless"
	// unknownUser is not a user of the cluster.
	unknownUser = "unknown"
)

const (
	// dataPrefix is the prefix that writerUser may write and readerUser may read.
	dataPrefix = "data/"
	// lockPrefix is the prefix that lockUser may write.
	lockPrefix = "lock/"
)

var grants = map[string][]clusterinfo.Grant{
	workloadUser: {{Role: clusterinfo.RoleWrite, Prefix: workloadKey}},
	writerUser:   {{Role: clusterinfo.RoleWrite, Prefix: dataPrefix}},
	readerUser:   {{Role: clusterinfo.RoleRead, Prefix: dataPrefix}},
	lockUser:     {{Role: clusterinfo.RoleWrite, Prefix: lockPrefix}},
	rolelessUser: nil,
}

var attacksOnUsers = []attack{
	{name: "baseline-with-users", users: true, run: connectOnce, duration: defaultDuration},

	// Entries that no node can apply.
	{name: "overflowing-version", users: true, setup: withHighestVersion, run: overflowVersion, duration: defaultDuration},
	{name: "extreme-numbers", users: true, run: extremeRequests},

	// Small requests that cause much work.
	{name: "costly-transactions", users: true, setup: withData(100_000, 0), run: costlyTransactions},
	{name: "costly-comparisons", users: true, setup: withData(5000, 0), run: costlyComparisons},
	{name: "denied-revocations", users: true, setup: withLargeLease, run: deniedRevocations},
	{name: "abandoned-scans", users: true, setup: withData(60_000, 0), run: abandonedScans, finite: true},
	{name: "undone-deletions", users: true, setup: withNativeData(100_000, 0), run: undoneDeletions},
	{name: "filtered-events", users: true, setup: withFilteredWatchers, run: filteredEvents},
	{name: "wrong-passwords", users: true, run: wrongPasswords, duration: defaultDuration},
	{name: "changing-tokens", users: true, linkDelay: 30 * time.Millisecond, run: changingTokens},
	{name: "endless-etcd-probes", users: true, run: endlessProbesOfEtcd, duration: defaultDuration},

	// Floods without credentials.
	floodWithoutRole("unfinished-logins", unfinishedLogins),
	floodWithoutRole("version", repeatedHTTP((*attacker).etcdAddress, httpGet("/version"))),
	floodWithoutRole("readyz", repeatedHTTP((*attacker).etcdAddress, httpGet("/readyz"))),
	floodWithoutRole("wrong-passwords", repeatedHTTP((*attacker).etcdAddress, loginRequest("guess"))),
	floodWithoutRole("http2-settings", repeatedSettings),
	floodWithoutRole("http2-resets", resetCalls),
	floodWithoutRole("native-commands", repeatedCommand(wire.OpWhoMaster)),
	floodWithoutRole("native-statistics", repeatedCommand(wire.OpStatistics)),
	floodWithoutRole("admin-probes", repeatedHTTP((*attacker).adminAddress, httpGet("/readyz"))),
	floodWithoutRole("peer-handshakes", refusedPeers),

	// Legitimate transfers that exceed the memory budget.
	{name: "puts-of-1MB", users: true, run: concurrentPuts(80, megabyte), duration: defaultDuration, finite: true},
	{name: "puts-of-100kB", users: true, run: concurrentPuts(1000, megabyte/10), duration: defaultDuration, finite: true},
	{name: "slow-lists", users: true, setup: withData(listKeys, megabyte), run: slowLists, duration: defaultDuration, finite: true},
	{name: "slow-json-lists", users: true, setup: withData(listKeys, megabyte), run: slowJSONLists, duration: defaultDuration, finite: true},
	{name: "slow-large-events", users: true, setup: withData(listKeys, megabyte), run: slowLargeEvents, duration: defaultDuration, finite: true},
	{name: "slow-native-transfers", users: true, setup: withNativeData(listKeys, megabyte), run: slowNativeTransfers, duration: defaultDuration, finite: true},

	// Responses to updates that are not read.
	{name: "unread-update-responses", users: true, setup: withData(12, 1_300_000), run: unreadUpdateResponses, duration: 18 * time.Second},
	{name: "unread-single-key-responses", users: true, setup: withData(1, 1_300_000), run: unreadSingleKeyResponses},
	{name: "trickled-native-responses", users: true, setup: withNativeData(1, 7*megabyte), run: trickledNativeResponses},

	// Resources that all users share.
	{name: "stolen-leases", users: true, run: stolenLeases, duration: defaultDuration, finite: true},
	{name: "stalled-json-transfers", users: true, setup: withData(listKeys, megabyte), run: stalledJSONTransfers, duration: defaultDuration, finite: true},
	{name: "held-call", users: true, run: heldCall, duration: defaultDuration, finite: true},
	{name: "hoarded-leases", users: true, run: hoardedLeases},
	{name: "hoarded-streams", users: true, run: hoardedStreams, duration: defaultDuration, finite: true},
	{name: "hoarded-watchers", users: true, run: hoardedWatchers, duration: defaultDuration, finite: true},
	{name: "hoarded-connections", users: true, settings: fewConnections, run: hoardedConnections},

	// Credentials that were revoked.
	{name: "removed-member", users: true, setup: withRemovedVoter, run: removedMember, duration: defaultDuration, finite: true},
	{name: "removed-certificate", users: true, setup: withTrustedLearner, run: removedCertificate, duration: defaultDuration, finite: true},
	{name: "stolen-token", users: true, setup: withNewCA, run: stolenToken, duration: defaultDuration, finite: true},
}

func TestClusterWithUsersWithstandsAttack(t *testing.T) {
	for _, at := range attacksOnUsers {
		t.Run(at.name, func(t *testing.T) {
			require.True(t, at.users)
			_, violations := runAttack(t, at, localcluster.Options{})
			require.NoError(t, violations)
		})
	}
}

// newClusterForUsers configures a cluster and issues the certificates of its users.
func newClusterForUsers(t *testing.T, opts localcluster.Options) *localcluster.Cluster {
	cluster := harness.NewCluster(t, opts)
	harness.SetLeasePeriod(t, cluster, *leasePeriodFlag)
	harness.LimitMemory(t, cluster, opts.Binary, memoryLimit)
	ca, err := cluster.Authority()
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: unknownUser}))
	for name := range grants {
		require.NoError(t, ca.Issue(authority.Subject{Name: name}))
	}
	return cluster
}

// startWithUsers starts the nodes, enables the etcd key space, and adds the users.
func startWithUsers(ctx context.Context, a *attacker) {
	if a.linkDelay > 0 {
		harness.StartWithRelays(a.t, a.cluster, harness.Delay(a.t, a.linkDelay))
	} else {
		startNodes(ctx, a)
	}
	require.NoError(a.t, harness.EnableEtcd(ctx, a.cluster))
	admin := a.newClient(ctx, a.cluster.ClientConfig())
	require.NoError(a.t, admin.Admin().AddUser(ctx, adminUser))
	for name, roles := range grants {
		require.NoError(a.t, admin.Admin().AddUser(ctx, name))
		for _, grant := range roles {
			require.NoError(a.t, admin.Admin().GrantRole(ctx, name, grant))
		}
	}
	require.NoError(a.t, harness.WaitHealthy(ctx, a.cluster))
	// A follower authorizes requests with its own copy of the roles.
	_, err := a.cluster.WaitEqual(ctx)
	require.NoError(a.t, err)
}

// clientConfig returns the configuration of a native client with the attacker's credentials.
func (a *attacker) clientConfig() client.Config {
	config := a.cluster.ClientConfig()
	config.TLS = a.tls
	return config
}

func (a *attacker) checkNoErrors(w *workload) {
	for _, each := range w.workers {
		if each.failures > 0 {
			a.reportf("%w: %s saw %d errors, starting with: %w", errClientHarmed, each.name, each.failures, each.firstErr)
		}
	}
}

// term identifies the time in office of a master. A master that loses its lease and is elected
// again has a new ballot.
type term struct{ master, ballot string }

// currentTerm returns the zero term if no master serves within maxStartup.
func (a *attacker) currentTerm(ctx context.Context) term {
	ctx, cancel := context.WithTimeout(ctx, maxStartup)
	defer cancel()
	master, err := a.cluster.WaitMaster(ctx)
	if err != nil {
		return term{}
	}
	page, err := a.cluster.Brief(ctx, master)
	if err != nil {
		return term{}
	}
	return term{master, page.Ballot}
}

func (a *attacker) checkSameTerm(ctx context.Context, before term) {
	if after := a.currentTerm(ctx); after != before {
		a.reportf("%w from %s with ballot %s to %s with ballot %s", errMasterChanged,
			before.master, before.ballot, cmp.Or(after.master, "none"), cmp.Or(after.ballot, "none"))
	}
}
