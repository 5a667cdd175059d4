//go:build e2e

package security

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

func withBug(t *testing.T, bug string) localcluster.Options {
	binary, env := harness.Mutant(t, harness.Program{}, bug)
	return localcluster.Options{Binary: binary, Env: env}
}

func TestControlForgedGenesisBreaksNodesThatAcceptAnyGenesis(t *testing.T) {
	cluster, violations := runAttack(t, attackNamed(t, "forged-genesis"), withBug(t, "genesis-of-anybody"))
	require.ErrorIs(t, violations, errNoMaster)

	var incarnations []string
	for _, name := range cluster.Names() {
		page, err := cluster.Brief(t.Context(), name)
		require.NoError(t, err)
		incarnations = append(incarnations, page.Cluster)
	}
	require.Contains(t, incarnations, forgedCluster.String(), "no node adopted the forged genesis")
}

func TestControlNoiseFloodsLogWithoutRateLimit(t *testing.T) {
	_, violations := runAttack(t, attackNamed(t, "noise-for-peers"), withBug(t, "each-complaint-logged"))
	require.ErrorIs(t, violations, errLogTooLarge)
}

func TestControlAttackSucceedsWithoutTLS(t *testing.T) {
	for _, tc := range []struct {
		attack string
		want   []error
	}{
		{"announced-for-dead-node", []error{errImpostorGreeted}},
		{"forged-value", []error{errImpostorAccepted, errForgedValueApplied}},
		{"information-leak", []error{errSecretLeaked}},
	} {
		t.Run(tc.attack, func(t *testing.T) {
			_, violations := runAttack(t, attackNamed(t, tc.attack), localcluster.Options{})
			for _, want := range tc.want {
				require.ErrorIs(t, violations, want)
			}
			t.Logf("expected violations:\n%v", violations)
		})
	}
}

// This control uses puts, because the modest user keeps its share of the reads with a FIFO queue.
func TestControlFIFOQueueIsUnfair(t *testing.T) {
	f := measureFairness(t, withBug(t, "fifo-queue"), putContest, etcdPort, nativePort)
	require.Less(t, 1-f.greedyShare(), minShare, "share of the modest user")
}

func TestControlCostlyTransactionsStopUpdatesWithoutLimit(t *testing.T) {
	_, violations := runAttack(t, attackNamed(t, "costly-comparisons"), withBug(t, "expensive-unbounded"))
	require.ErrorIs(t, violations, errCostlyRuns)
	t.Logf("expected violations:\n%v", violations)
}

// Release 0.2.0 limits the memory of callers without a role one by one, and does not limit their requests.
func TestControlFloodsSucceedAgainstSecondRelease(t *testing.T) {
	binary := harness.BinaryAt(t, harness.SecondRelease)
	for name, want := range map[string]error{
		"flood-of-unfinished-logins": errClientHarmed,
		"flood-of-version":           errFloodServed,
	} {
		t.Run(name, func(t *testing.T) {
			_, violations := runAttack(t, attackNamed(t, name), localcluster.Options{Binary: binary})
			require.ErrorIs(t, violations, want)
			t.Logf("expected violations:\n%v", violations)
		})
	}
}

// Release 0.1.0 does not validate restored versions, has no lease owners, has no admission control on
// its etcd port, and does not refuse removed members.
func TestControlAttacksSucceedAgainstFirstRelease(t *testing.T) {
	binary := harness.BinaryAt(t, harness.FirstRelease)
	for _, tc := range []struct {
		attack string
		want   error
	}{
		{"overflowing-version", errNodeExited},
		{"stolen-leases", errLeaseStolen},
		{"hoarded-streams", errClientHarmed},
		{"removed-member", errStaleAuthority},
		{"removed-certificate", errStaleAuthority},
	} {
		t.Run(tc.attack, func(t *testing.T) {
			_, violations := runAttack(t, attackNamed(t, tc.attack), localcluster.Options{Binary: binary})
			require.ErrorIs(t, violations, tc.want)
			t.Logf("expected violations:\n%v", violations)
		})
	}
}
