//go:build solvers

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// edited returns the text of a module in testdata. The edits are pairs of an old text and its replacement.
func edited(t *testing.T, name string, edits ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name+".tla"))
	require.NoError(t, err)
	text := string(data)
	for k := 0; k < len(edits); k += 2 {
		require.Contains(t, text, edits[k])
		text = strings.Replace(text, edits[k], edits[k+1], 1)
	}
	return text
}

// proveBoth runs --sany with a separate text for each translation, so that a flaw can bypass the first.
// The returned output ends with the error, if there is one.
func proveBoth(t *testing.T, first, second, only string) (output string, err error) {
	t.Helper()
	m, err := subset.Read(first)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), m.Name+".tla")
	require.NoError(t, os.WriteFile(path, []byte(second), 0o600))
	var out strings.Builder
	p := &prover{out: &out, jobs: 1, only: regexp.MustCompile(only), module: m, z3: requireZ3(t)}
	err = p.proveWithSANY(t.Context(), path)
	return fmt.Sprint(out.String(), err), err
}

func TestSANYProvesACorrectModule(t *testing.T) {
	text := edited(t, "Vote")
	output, err := proveBoth(t, text, text, "")
	require.NoError(t, err, output)
	require.Contains(t, output, "obligations=4 type_obligations=3 failed=0 controls=6 undetected=0")
}

func TestSANYAcceptsEveryConstructOfTheSubset(t *testing.T) {
	text := edited(t, "Constructs")
	// The invariants of this module are false, so Z3 checks only the scripts about types and one with all invariants.
	output, err := proveBoth(t, text, text, "/VariableTypes|/T_Shared")
	require.NotContains(t, output, "only the")
	require.NotContains(t, output, "/VariableTypes")
	require.Contains(t, output, "obligations=1 type_obligations=5", err)
}

func TestSANYProvesAModuleWithVariablesThatHoldNodes(t *testing.T) {
	text := edited(t, "Vote",
		"CONSTANTS Node,", "Member == Nat\nCONSTANTS Node, Disk,",
		"ASSUME ConstantTypes ==", "ASSUME ConstantTypes ==\n  /\\ Disk \\in [Value -> [Member -> Node]]",
		"VARIABLES vote,", "VARIABLES disk, vote,",
		"VariableTypes ==", "VariableTypes ==\n  /\\ disk \\in [Member -> Node]",
		"Init ==", "Init ==\n  /\\ disk = Disk[0]",
		"UNCHANGED chosen", "UNCHANGED <<chosen, disk>>",
		"UNCHANGED vote", "UNCHANGED vote /\\ disk' = [disk EXCEPT ![0] = Disk[v][0]]",
		"I_Voted ==", "I_Disk == \\A m \\in Member : m # 0 => disk[m] = Disk[0][m]\nI_Voted ==")
	output, err := proveBoth(t, text, text, "")
	require.NoError(t, err, output)
	require.Contains(t, output, "obligations=6 ")
}

// TestSANYGivesEachOperatorItsMeaning requires that Z3 proves each formula, and none of their negations.
func TestSANYGivesEachOperatorItsMeaning(t *testing.T) {
	formulas := []string{
		`1 < 2 /\ ~(1 < 1) /\ 1 <= 1 /\ 1 <= 2 /\ ~(2 <= 1)`,
		`2 > 1 /\ ~(1 > 1) /\ 1 >= 1 /\ 2 >= 1 /\ ~(1 >= 2)`,
		`2 * 3 + 1 = 9 - 2 /\ 1 # 2 /\ 1 - 2 < 0`,
		`(FALSE \/ TRUE) /\ ~(FALSE /\ TRUE) /\ (FALSE => TRUE) /\ ~(TRUE => FALSE)`,
		`(IF TRUE THEN 1 ELSE 2) = 1 /\ (IF FALSE THEN 1 ELSE 2) = 2`,
		`(\A v \in Value : v >= 0) /\ ~(\E v \in Value : v < 0)`,
		`(\E v \in Value : v = 3) /\ ~(\A v \in Value : v = 3)`,
		`\A q \in Quorums : q \in Quorums /\ \A n \in q : n \in q`,
		`\A n \in Node : vote[n] >= 0`,
		`\A n, m \in Node : LET f == [vote EXCEPT ![n] = 0] IN f[n] = 0 /\ (m # n => f[m] = vote[m])`,
		`\A v, w \in Value : LET f == [[x \in Value |-> [y \in Value |-> x]] EXCEPT ![v][w] = 0] IN f[v][w] = 0 /\ (v # w => f[v][v] = v /\ f[w][w] = w)`,
		`LET f == IF FALSE THEN [v \in Value |-> FALSE] ELSE [v \in Value |-> TRUE] IN f[0]`,
		`Some([v \in Value |-> v = 1 /\ Some([w \in Value |-> w # v])])`,
	}
	theorems := "Some(g) == \\E k \\in Value : g[k]\n"
	for k, f := range formulas {
		theorems += fmt.Sprintf("T_True%[1]d == %[2]s\nT_False%[1]d == ~(%[2]s)\n", k, f)
	}
	text := edited(t, "Vote", "T_Agreement ==", theorems+"T_Agreement ==")
	output, err := proveBoth(t, text, text, "/T_")
	require.ErrorIs(t, err, errFailed, output)
	require.NotContains(t, output, "T_True")
	require.Equal(t, len(formulas), strings.Count(output, "FAILED Invariants/T_False"), output)
}

func TestSANYReportsFlawsThatTheFirstTranslationMisses(t *testing.T) {
	for _, test := range []struct{ name, old, replacement, want string }{
		{"weak guard", "vote[n] = 0", "vote[n] >= 0", "FAILED Cast/I_Voted"},
		{"wrong initial state", "|-> FALSE", "|-> TRUE", "FAILED Init/I_Voted"},
		{"negative value", "![n] = v]", "![n] = v - 1]", "FAILED Cast/VariableTypes"},
		{"missing obligation", "T_Agreement ==", "Agreement ==", "FAILED Invariants/T_Agreement: only the first"},
		{"additional obligation", "I_Voted ==", "I_More == TRUE\nI_Voted ==", "FAILED Init/I_More: only the second"},
		{"unneeded guard", "  /\\ vote' =", "  /\\ v # 0\n  /\\ vote' =", "FAILED Cast/line-29: no obligation fails"},
		{"impossible guard", "vote[n] = 0", "vote[n] < 0", "FAILED Cast/FALSE: the proof is vacuous"},
		{"syntax error", "vote[n] = 0", "vote[n] = = 0", "SANY failed"},
		{"error after which SANY exits with status 0", "Init ==", "Value == Int\nInit ==", "already defined"},
		{"unknown operator", "vote[n] = 0", "vote[n] % 2 = 0", "line 28: the operator % is not supported"},
		{"key that may be negative", "vote[n] = 0", "chosen[v - 1]", "line 28: a value of Nat is required"},
		{"Boolean as a number", "vote[n] = 0", "chosen[v] = 0", "line 28: a value of Int is required"},
		{"equality of sets", "v # 0 /\\ q", "q = q /\\ q", "a value of Int is required"},
		{"undetermined variable", "UNCHANGED chosen", "TRUE", "determines the variable chosen 0 times"},
	} {
		t.Run(test.name, func(t *testing.T) {
			output, err := proveBoth(t, edited(t, "Vote"), edited(t, "Vote", test.old, test.replacement), "")
			require.Error(t, err, output)
			require.Contains(t, output, test.want)
		})
	}
}
