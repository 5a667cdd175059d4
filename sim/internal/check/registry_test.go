package check

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// cases holds the cases of the checks that need a node or a cluster. Package oracle has the others.
var cases = map[string][]oracle.Case{ // the cases are independent
	"chosen-entry-kept": keptCases,
	"removed-is-ignored": {{Flaw: "a probe deposes the master", Run: func(flawed bool) *oracle.Violation {
		after := &replica.Status{Role: oracle.Pick(flawed, core.RoleFollower, core.RoleMaster)}
		return checkIgnored(oracle.From(1, &core.Probe{}), &replica.Status{Role: core.RoleMaster}, after)
	}}},
	"chosen-before-applied": {{Flaw: "a state beyond the commit index", Run: func(flawed bool) *oracle.Violation {
		return checkAppliedIndex(0, 7, oracle.Pick(flawed, core.Instance(6), 7))
	}}},
	"admitted-only":     joiningCases,
	"no-second-cluster": secondClusterCases,
	"true-removal":      trueRemovalCases,
	"refusal-is-final":  finalRefusalCases,
	"update-is-kept":    keptUpdateCases,
	"archive-restores":  archiveRestoreCases,
	"archive-retains":   archiveRetentionCases,
	"archive-continues": archiveGapCases,
	"discard-confirmed": discardCases,
	"commit-is-chosen":  stateCommitCases,
	"applied-in-order":  applyCases,
	"same-state":        digestCases,
	"exact-recovery":    whatIfCases,
	"no-log-gap":        logGapCases,
	"one-lease-holder":  leaseCases,
	"linearizable":      historyCases,
	"connection-order":  orderCases,
	"checkers-agree":    checkersAgreeCases,
	"liveness":          slices.Concat(livenessCases, stepDownCases, joiningLivenessCases),
	"response-in-time":  refusalCases,
	"exactly-once":      submissionCases,
	"deterministic":     determinismCases,
	"bounded-resources": slices.Concat(boundsCases, idleCases),
	"exclusive-jobs":    exclusiveJobCases,
	"eligible-master":   roleCases,
	"locality":          localityCases,
	"no-work-left":      noWorkLeftCases,
	"log-time":          logTimeCases,
	"size-limit":        sizeLimitCases,
	"fair-turns":        fairTurnCases,
	"early-rejection":   earlyRejectionCases,
	"flow-control":      flowControlCases,
	"expectation":       expectationCases,
	"no-panic":          panicCases,
}

// Each check fails on its flawed cases, and passes without the flaw.
func TestCases(t *testing.T) {
	for check, all := range cases {
		for _, c := range all {
			t.Run(check+"/"+c.Flaw, func(t *testing.T) { require.Empty(t, c.Verify(check)) })
		}
	}
}

// Every check is defined in its registered file, and has cases here or in package oracle.
func TestChecks_HaveCases(t *testing.T) {
	elsewhere, err := os.ReadFile("../oracle/cases_test.go")
	require.NoError(t, err)
	known := map[string]bool{}
	for _, c := range All() {
		require.False(t, known[c.ID], c.ID)
		known[c.ID] = true
		require.FileExists(t, "../../"+c.Source)
		require.NotEmpty(t, c.Summary)
		require.True(t, len(cases[c.ID]) > 0 || strings.Contains(string(elsewhere), `"`+c.ID+`"`), "%s has no case that shows what it sees", c.ID)
	}
	for _, id := range reported(t) {
		require.True(t, known[id], "%s is reported, and All lacks it", id)
	}
}

// reported returns the names of the checks that the sources in sim and its
// subdirectories report.
func reported(t *testing.T) []string {
	files, err := filepath.Glob("../../*.go")
	require.NoError(t, err)
	for _, pattern := range []string{"../../*/*.go", "../*/*.go"} {
		below, err := filepath.Glob(pattern)
		require.NoError(t, err)
		files = append(files, below...)
	}
	var ids []string
	reports := regexp.MustCompile(`(?:[Vv]iolated|[Ff]ail|FailAndEnd)\("([a-z-]+)"`)
	for _, f := range files {
		text, err := os.ReadFile(f)
		require.NoError(t, err)
		if strings.HasSuffix(f, "_test.go") {
			continue
		}
		for _, id := range reports.FindAllSubmatch(text, -1) {
			ids = append(ids, string(id[1]))
		}
	}
	require.Greater(t, len(ids), 50)
	return ids
}

func TestIgnoredBy_DistrustsComparisonsWithAnInvalidLog(t *testing.T) {
	require.False(t, ignoredBy(&cluster.World{Opts: config.Options{}})("spec-step"))
	require.True(t, ignoredBy(&cluster.World{Opts: config.Options{NoSpec: true}})("spec-step"))
	require.False(t, ignoredBy(&cluster.World{Opts: config.Options{NoSpec: true}})("agreement"))

	ignores := ignoredBy(&cluster.World{Opts: config.Options{Observable: true}})
	require.True(t, ignores("same-state"))
	require.False(t, ignores("mvcc-responses"))
	require.True(t, ignores("commit-is-chosen"))
	require.True(t, ignores("mvcc-responses"))
	require.False(t, ignores("linearizable"))
}
