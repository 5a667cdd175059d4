//go:build solvers

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// proveVote runs the prover on testdata/Vote.tla, after replacing old in its text.
func proveVote(t *testing.T, z3 solver, old, replacement string) (output string, err error) {
	t.Helper()
	text, err := os.ReadFile("testdata/Vote.tla")
	require.NoError(t, err)
	require.Contains(t, string(text), old)
	m, err := subset.Read(strings.Replace(string(text), old, replacement, 1))
	require.NoError(t, err)
	var out strings.Builder
	p := &prover{out: &out, jobs: 1, only: regexp.MustCompile(""), tour: []string{"Cast", "Choose"}, module: m, z3: z3}
	err = p.proveAll(t.Context())
	return out.String(), err
}

func requireZ3(t *testing.T) solver {
	t.Helper()
	z3, err := findZ3(t.Context())
	require.NoError(t, err)
	return z3
}

func TestACorrectModuleIsProved(t *testing.T) {
	output, err := proveVote(t, requireZ3(t), "", "")
	require.NoError(t, err, output)
	require.Contains(t, output, "obligations=4 failed=0 controls=3 undetected=0 reachable_actions=2")
}

func TestEachFlawOfAModuleIsReported(t *testing.T) {
	for _, test := range []struct {
		name, old, replacement string
		want                   []string
	}{
		{"wrong invariant", "I_Voted ==", "(* No node votes for 2. *)\nI_Wrong == \\A n \\in Node : vote[n] # 2\nI_Voted ==",
			[]string{"FAILED Cast/I_Wrong: there is a counterexample", "I_Wrong: No node votes for 2.", "Arguments of Cast:", "v = 2", "Changed by the step:", "] = 2", "failed=1"}},
		{"wrong initial state", "|-> FALSE", "|-> TRUE", []string{"FAILED Init/I_Voted"}},
		{"wrong theorem", "=> v = w", "=> v # w", []string{"FAILED Invariants/T_Agreement: there is a counterexample"}},
		{"theorem that holds only in small instances", "T_Agreement ==", "T_Small == \\A v \\in Value : v < 100\nT_Agreement ==",
			[]string{"FAILED Invariants/T_Small: Z3 returned sat, and there is no small counterexample"}},
		{"theorem that needs a second node", "T_Agreement ==", "T_Two == \\E a, b \\in Node : a # b\nT_Agreement ==",
			[]string{"FAILED Invariants/T_Two"}},
		{"unneeded rule", "  /\\ vote' =", "  \\* Rule unneeded: The value is not empty.\n  /\\ v # 0\n  /\\ vote' =",
			[]string{"FAILED Cast/unneeded: there is no small counterexample without this rule", "undetected=1"}},
		{"action that cannot happen", "v # 0 /\\ q", "v < 0 /\\ q", []string{"FAILED: the proof may be vacuous: Choose cannot happen"}},
		{"contradictory assumption", `\A p, q \in Quorums : \E a \in p : a \in q`, "FALSE", []string{"FAILED Cast/votes-twice"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			output, err := proveVote(t, requireZ3(t), test.old, test.replacement)
			require.ErrorIs(t, err, errFailed, output)
			for _, want := range test.want {
				require.Contains(t, output, want)
			}
		})
	}
}

func TestReachingTheStepLimitIsAFailure(t *testing.T) {
	// This solver is Z3 with a limit of one step for the check of each unbounded script.
	const script = `sed '/declare-sort/h; /check-sat/{x; s/..*/(set-option :rlimit 1)/; G;}' | "$@"`
	output, err := proveVote(t, append(solver{"sh", "-c", script, "sh"}, requireZ3(t)...), "", "")
	require.ErrorIs(t, err, errFailed, output)
	require.Contains(t, output, "FAILED Cast/I_Voted: Z3 returned unknown")
}

func TestACommandThatTheSolverRejectsIsAnError(t *testing.T) {
	_, _, err := requireZ3(t).check(t.Context(), "(assert undeclared)\n(assert false)\n", nil)
	require.ErrorContains(t, err, "undeclared")
}
