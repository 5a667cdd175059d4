//go:build e2e

package security

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// defaultDuration and defaultShortDuration are longer than maxGap, so that the checks notice
	// a client that is locked out.
	defaultDuration      = 5 * time.Second
	defaultShortDuration = 3 * time.Second
	// handshakeAllowance is the extra time that opening thousands of connections takes with TLS.
	handshakeAllowance = 5 * time.Second
)

// A step is a part of an attack. It runs in the test's goroutine. It stops the test if it cannot
// be carried out, and calls attacker.reportf if the cluster misbehaves.
type step func(ctx context.Context, a *attacker)

// attack describes one way to harm a cluster from outside. The comment on its run function
// describes what would happen without the defence.
type attack struct {
	name string
	// setup starts the nodes and prepares their data. Nil means startNodes.
	setup step
	// run attacks until ctx ends or until it has nothing more to do.
	run step
	// duration and shortDuration replace defaultDuration and defaultShortDuration if they are set.
	duration, shortDuration time.Duration
	// finite means that run is a fixed series of steps, which the duration must not cut short.
	finite bool
	// etcd gives each node an etcd port.
	etcd bool
	// users selects the cluster and the stricter checks that users_test.go describes. The nodes are
	// already running when setup is called.
	users bool
	// defaultLeasePeriod selects the server's default lease period, regardless of -lease-period.
	defaultLeasePeriod bool
	// settings are added to the configuration file of a cluster with users.
	settings []localcluster.Setting
	// linkDelay delays all messages between the nodes of a cluster with users.
	linkDelay time.Duration
	// needsTLS means that the attack is aimed at TLS, or that only TLS stops it.
	needsTLS bool
	// manyConnections means that the attack needs handshakeAllowance with TLS.
	manyConnections bool
	// blockedByTLS means that TLS rejects the attacker before it reaches the defence under test.
	blockedByTLS bool
}

var attacks = []attack{
	{name: "baseline", run: connectOnce},

	// Responses that are larger than their requests.
	{name: "large-responses", setup: withValue(31 << 20), run: largeResponses},
	{name: "large-reads", setup: withValue(7 << 20), run: largeReads},
	{name: "slow-watchers", setup: withValue(7 << 20), run: slowWatchers, manyConnections: true},

	// Requests that are expensive to process.
	{name: "costly-steps", setup: withValue(7 << 20), run: costlySteps},
	{name: "costly-ranges", run: costlyRanges},
	{name: "requests-at-limits", run: requestsAtLimits},
	{name: "large-updates", run: largeUpdates},
	{name: "long-sequences", run: longSequences},
	{name: "huge-keys", run: hugeKeys},
	{name: "costly-reads", setup: withDeletedKeys, run: costlyReads},
	{name: "many-reads", run: manyReads},
	{name: "slow-requests", run: slowRequests},

	// Admin requests.
	{name: "abandoned-backups", setup: withValue(31 << 20), run: abandonedBackups},
	{name: "repeated-admin-requests", setup: withValue(31 << 20), run: repeatedAdminRequests},
	{name: "dropped-masters", run: droppedMasters},
	{name: "endless-statistics", run: endlessStatistics},
	{name: "endless-polls", run: endlessPolls},

	// The peer protocol.
	{name: "repeated-hellos", run: repeatedHellos, blockedByTLS: true},
	{name: "half-hellos", run: halfHellos, blockedByTLS: true},
	{name: "endless-probes", run: endlessProbes, blockedByTLS: true},
	{name: "forged-genesis", setup: startWithForgedGenesis, run: func(context.Context, *attacker) {},
		duration: time.Second, shortDuration: time.Second, blockedByTLS: true},
	{name: "forged-genesis-replaced", run: forgedGenesisForReplacedNode, blockedByTLS: true},
	{name: "announced-addresses", run: announcedAddresses, shortDuration: defaultDuration, blockedByTLS: true},

	// Impersonation of a dead node. These attacks must first wait for the other nodes to connect.
	{name: "last-ballot", run: lastBallot, shortDuration: defaultDuration},
	{name: "long-lease", run: longLease, shortDuration: defaultDuration},
	{name: "greedy-peer", run: greedyPeer, shortDuration: defaultDuration},
	{name: "announced-for-dead-node", run: announcedForDeadNode, duration: 13 * time.Second, finite: true, needsTLS: true},
	{name: "forged-value", run: forgedValue, finite: true, needsTLS: true},

	// Connections that occupy slots.
	{name: "idle-clients", run: idleClients, shortDuration: 4 * time.Second, manyConnections: true},
	{name: "idle-machines", run: idleMachines, shortDuration: 4 * time.Second, manyConnections: true},
	{name: "busy-clients", run: busyClients, duration: 8 * time.Second, shortDuration: 4 * time.Second, manyConnections: true},
	{name: "silent-connections", run: silentConnections, duration: 8 * time.Second, shortDuration: 4 * time.Second, manyConnections: true},

	// Input that makes a node log warnings.
	{name: "noise-for-peers", run: noiseForPeers},
	{name: "noise-with-names", run: noiseWithNames, blockedByTLS: true},

	// The etcd port.
	{name: "slow-etcd-consumers", etcd: true, setup: withEtcdKeys, run: slowEtcdConsumers},
	{name: "idle-etcd-streams", etcd: true, setup: withEtcdKeys, run: idleEtcdStreams, shortDuration: defaultDuration, manyConnections: true},
	{name: "many-etcd-streams", etcd: true, setup: withEtcdKeys, run: manyEtcdStreams},
	{name: "many-http2-requests", etcd: true, setup: withEtcdKeys, run: manyHTTP2Requests},
	{name: "gzip-bombs", etcd: true, setup: withEtcdKeys, run: gzipBombs},
	{name: "huge-etcd-messages", etcd: true, setup: withEtcdKeys, run: hugeEtcdMessages},
	{name: "huge-json-requests", etcd: true, setup: withEtcdKeys, run: hugeJSONRequests},
	{name: "unfinished-http-requests", etcd: true, setup: withEtcdKeys, run: unfinishedHTTPRequests},

	// TLS, attacked without a valid certificate.
	{name: "information-leak", setup: startWithRelays, run: searchForLeaks, finite: true, needsTLS: true},
	floodAttack("endless-handshakes", fullHandshakes, 0),
	floodAttack("endless-handshakes-spread", fullHandshakes, 500),
	floodAttack("client-hellos", clientHellos, 0),
	floodAttack("client-hellos-spread", clientHellos, 500),
	floodAttack("no-handshakes", noHandshakes, 0),
	floodAttack("no-handshakes-spread", noHandshakes, 500),
	floodAttack("costly-chains", costlyChains, 0),
	floodAttack("costly-chains-spread", costlyChains, 500),
}

func allAttacks() []attack { return slices.Concat(attacks, attacksOnUsers) }

func attackNamed(t *testing.T, name string) attack {
	all := allAttacks()
	i := slices.IndexFunc(all, func(at attack) bool { return at.name == name })
	require.NotEqual(t, -1, i, "there is no attack named %s", name)
	return all[i]
}

// runsWith reports whether the attack runs against a cluster with or without TLS. With -short, each
// attack runs in one mode only: with TLS, unless plaintext is faster or tests more.
func (at attack) runsWith(useTLS bool) bool {
	switch {
	case at.needsTLS:
		return useTLS
	case !testing.Short():
		return true
	case at.manyConnections || at.blockedByTLS:
		return !useTLS
	default:
		return useTLS
	}
}

func (at attack) durationWith(useTLS bool) time.Duration {
	if at.users {
		return harness.Duration(cmp.Or(at.duration, durationWithUsers), cmp.Or(at.shortDuration, at.duration, shortDurationWithUsers))
	}
	full := cmp.Or(at.duration, defaultDuration)
	if useTLS && at.manyConnections {
		full += handshakeAllowance
	}
	return harness.Duration(full, cmp.Or(at.shortDuration, defaultShortDuration))
}

func TestAttackNamesAreUnique(t *testing.T) {
	seen := map[string]bool{}
	for _, at := range allAttacks() {
		require.NotContains(t, seen, at.name)
		require.NotNil(t, at.run, at.name)
		seen[at.name] = true
	}
}

func TestClusterWithstandsAttack(t *testing.T) {
	for _, mode := range []string{"plaintext", "tls"} {
		t.Run(mode, func(t *testing.T) {
			opts := localcluster.Options{TLS: mode == "tls"}
			for _, at := range attacks {
				if !at.runsWith(opts.TLS) {
					continue
				}
				t.Run(at.name, func(t *testing.T) {
					_, violations := runAttack(t, at, opts)
					require.NoError(t, violations)
				})
			}
		})
	}
}
