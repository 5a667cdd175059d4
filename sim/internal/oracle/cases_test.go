package oracle

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// cases holds the cases of the checks that need no simulated node. Package sim has the others.
var cases = map[string][]Case{ // the cases are independent
	"agreement":            slices.Concat(agreementCases, forkCases),
	"one-history":          oneBranchCases,
	"true-conflict":        trueConflictCases,
	"intended-majority":    intendedMajorityCases,
	"only-quiet-yields":    yieldCases,
	"stays-fenced":         staysFencedCases,
	"recovery-keeps":       recoveryKeepsCases,
	"promises-only-grow":   promiseCases,
	"durable-before-send":  durableBeforeSendCases,
	"commit-is-chosen":     commitCases,
	"exact-recovery":       recoveryCases,
	"one-configuration":    memberCases,
	"removed-gets-nothing": removedCases,
	"spec-step":            stepCases,
	"told-once":            watchCases,
	"mvcc-responses":       mvccResponseCases,
	"mvcc-events":          mvccEventCases,
	"fence-holds":          fencingTokenCases,
	"fresh-reads":          freshnessCases,
	"reads-after-restart":  restartReadCases,
	"exactly-once":         forwardCases,
	"client-leases":        clientLeaseCases,
	"lock-service":         lockCases,
	"clean-handover":       handOverCases,
}

// Each check fails on its flawed cases, and passes without the flaw.
func TestCases(t *testing.T) {
	for check, all := range cases {
		for _, c := range all {
			t.Run(check+"/"+c.Flaw, func(t *testing.T) { require.Empty(t, c.Verify(check)) })
		}
	}
}

// Verify reports a check that never fails, always fails, or fails under another name.
func TestCaseReportsFaultyChecks(t *testing.T) {
	v := Violated("agreement", "something")
	for what, play := range map[string]func(bool) *Violation{
		"":                    func(flawed bool) *Violation { return Pick(flawed, v, nil) },
		"false negative":      func(bool) *Violation { return nil },
		"false positive":      func(bool) *Violation { return v },
		"another check fails": func(flawed bool) *Violation { return Pick(flawed, Violated("promises-only-grow", "x"), nil) },
	} {
		trouble := Case{Flaw: "a flaw", Run: play}.Verify("agreement")
		require.True(t, strings.HasPrefix(trouble, what) && (what != "" || trouble == ""), "%q: %q", what, trouble)
	}
}

func TestLedger_EvenACorruptLogMustNotLowerItsPromise(t *testing.T) {
	_, ledgers, g := audit()
	ledgers[0].Damaged = true
	require.Nil(t, ledgers[0].Add(&Batch{Hard: Promise(Ballot(3, 1))}, g))
	require.Contains(t, ledgers[0].Add(&Batch{Hard: Promise(Ballot(2, 1))}, g).Text, "promise decreased")
}
