package subset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const valid = `---- MODULE Example ----
EXTENDS Integers
Ballot == Nat
Time == Nat
CONSTANTS Node, Quorums
ASSUME ConstantTypes ==
  /\ Quorums \in SUBSET (SUBSET Node)
ASSUME Assumptions ==
  \* Rule empty-quorum: No quorum is empty.
  /\ \A q \in Quorums : \E a \in q : TRUE
VARIABLES promised, now, up
VariableTypes ==
  /\ promised \in [Node -> Ballot]
  /\ now \in Time
  /\ up \in BOOLEAN
Init ==
  /\ promised = [a \in Node |-> 0]
  /\ now = 0
  /\ up = TRUE
Above(n, b) == b > promised[n]
------------------------
(* Raise raises a promise. *)
Raise(n, b) ==
  \* Rule lowers, repeats: The ballot is higher.
  /\ Above(n, b)
  /\ promised' = [promised EXCEPT ![n] = b]
  /\ UNCHANGED <<now, up>>
Next ==
  \/ \E n \in Node, b \in Ballot : Raise(n, b)
I_Up == up
T_Up == up
====
`

// edit returns the valid module with one replacement.
func edit(t *testing.T, old, replacement string) string {
	t.Helper()
	require.Equal(t, 1, strings.Count(valid, old), "occurrences of %q", old)
	return strings.Replace(valid, old, replacement, 1)
}

func requireRejected(t *testing.T, text string, line int, message string) {
	t.Helper()
	_, err := Read(text)
	var rejection *Error
	require.ErrorAs(t, err, &rejection)
	require.Contains(t, rejection.Message, message)
	require.Equal(t, line, rejection.Line, rejection.Message)
}

func TestReadReturnsGuardsAndUpdates(t *testing.T) {
	m, err := Read(valid)
	require.NoError(t, err)
	require.Len(t, m.Init.Updates, 3)
	require.Len(t, m.Actions, 1)
	raise := m.Actions[0]
	require.Equal(t, "Raise raises a promise.", raise.Doc)
	require.Len(t, raise.Guards, 1)
	require.Equal(t, []string{"lowers", "repeats"}, raise.Guards[0].Names)
	require.Len(t, raise.Updates, 1)
	require.Equal(t, "promised", raise.Updates[0].Variable.Name)
}

// The prover omits the obligation for an invariant that an action does not affect.
func TestAffectsFindsAVariableInEveryPosition(t *testing.T) {
	for formula, want := range map[string]bool{
		`up /\ now = 0`:                                                                false,
		`\A n \in Node : Above(n, 0)`:                                                  true,
		`LET p == promised IN \E n \in Node : p[n] = 0`:                                true,
		`\A n \in Node : LET f == [b \in Ballot |-> up] IN f[promised[n]]`:             true,
		`\A n \in Node : \E q \in (IF promised[n] = 0 THEN Quorums ELSE Quorums) : up`: true,
	} {
		m, err := Read(edit(t, "I_Up == up", "I_Up == "+formula))
		require.NoError(t, err, formula)
		require.Equal(t, want, m.Actions[0].Affects(m.Invariants[0].Formula), formula)
	}
}

func TestFormulasOutsideTheSubsetAreRejected(t *testing.T) {
	for _, test := range []struct{ formula, message string }{
		// Operators and values.
		{`up <=> up`, "<=> is not supported"},
		{`now /= 0`, "/= is not supported"},
		{`now =< 0`, "=< is not supported"},
		{`now \div 2 = 0`, `\div is not supported`},
		{`now % 2 = 0`, "unsupported character"},
		{`-1 < now`, "- is not supported"},
		{`now = 007`, "007 is not supported"},
		{`now = 1234567890`, "1234567890 is not supported"},
		{`now \in 0..1`, "unsupported character"},
		{`now \in {0}`, "unsupported character"},
		{`now \notin Time`, `\notin is not supported`},
		{`"a" = "a"`, "unsupported character"},
		{`<<now>> = <<now>>`, "<< is not supported"},
		{`[a |-> 0] = 0`, "|-> is not supported"},
		{`CHOOSE b \in BOOLEAN : b`, "is not supported"},
		{`ENABLED(up)`, "not an earlier definition"},
		{`[]up`, "] is not supported"},
		{`up'`, "' is not supported"},
		{`UNCHANGED up`, "UNCHANGED is not supported"},
		{`\A n \in Node : promised[n, n] = 0`, "found , instead of ]"},
		{`\A n \in Node : LET f == [promised EXCEPT ![n] = @] IN up`, "unsupported character"},
		{`\A n \in Node : LET f == [promised EXCEPT ![n] = 0, ![n] = 0] IN up`, "found , instead of ]"},
		{`LET F(x) == x IN up`, "found ( instead of =="},
		{`\A n : up`, `found : instead of \in`},
		// Precedence.
		{`up /\ up \/ up`, "needs parentheses"},
		{`up => up => up`, "needs parentheses"},
		{`now < now < now`, "needs parentheses"},
		{`now - 1 - 1 = 0`, "needs parentheses"},
		{`now + 1 - 1 = 0`, "needs parentheses"},
		// Names.
		{`down`, "not an earlier definition"},
		{`Above(now)`, "not an earlier definition with 1 parameters"},
		{`up(now)`, "not an earlier definition"},
		{`\A now \in Time : up`, "now is already defined"},
		{`\A n \in Node : \E n \in Node : up`, "n is already defined"},
		{`LET Above == up IN up`, "Above is already defined"},
		{`\A Init \in Node : up`, "Init is already defined"},
		{`\A TRUE \in Node : up`, "instead of a name"},
		{`LET f == [Nat \in Node |-> 0] IN up`, "instead of a name"},
		{`\A q \in Quorums, a \in q : up`, "a variable of the same quantifier"},
		// Types.
		{`now`, "found a value of Time instead of BOOLEAN"},
		{`up = up`, "found a value of BOOLEAN instead of Int"},
		{`promised = promised`, "instead of Int"},
		{`\A p, q \in Quorums : p = q`, "found a value of SUBSET Node instead of Int"},
		{`\A n \in Node : n = 0`, "instead of Node"},
		{`\A n, m \in Node : n < m`, "found a value of Node instead of Int"},
		{`now * now = 0`, "the first factor must be a literal"},
		{`now[0] = 0`, "is not a function"},
		{`promised[0] = 0`, "instead of Node"},
		{`LET f == [t \in Time |-> up] IN f[now - 1]`, "found a value of Int instead of Time"},
		{`LET f == [b \in Ballot |-> up] IN f[now]`, "found a value of Time instead of Ballot"},
		{`IF up THEN up ELSE now`, "do not match"},
		{`now \in Time`, "not an earlier definition"},
		{`\A t \in Nat : up`, "not an earlier definition"},
		{`\A t \in now : up`, "is not a set"},
		{`\E q \in SUBSET Node : up`, "cannot be the domain"},
		{`\E f \in [Node -> Time] : up`, "cannot be the domain"},
		// Comments.
		{`up (* a (* b *) *)`, "nested comments"},
		{"up \\* In TLA+, this comment ends here:\r /\\ FALSE", "unsupported character"},
		{"(* \t *) up", "unsupported character"},
		{"(* \u00e9 *) up", "unsupported character"},
		{"up ---- /\\ up", "---- is not supported"},
	} {
		t.Run(test.formula, func(t *testing.T) {
			requireRejected(t, edit(t, "T_Up == up", "T_Up == "+test.formula), 31, test.message)
		})
	}
}

func TestModulesOutsideTheSubsetAreRejected(t *testing.T) {
	const theorem = "T_Up == up"
	const update = `[promised EXCEPT ![n] = b]`
	for _, test := range []struct {
		name, old, replacement string
		line                   int
		message                string
	}{
		{"text after the module", "====\n", "====\nmore\n", 1, "exactly one module"},
		{"early end of the module", theorem, "==== == up\n" + theorem, 31, "instead of a name"},
		{"inner module", theorem, "---- MODULE Inner ----\n" + theorem, 31, "MODULE is not supported"},
		{"no EXTENDS", "EXTENDS Integers\n", "", 2, "instead of EXTENDS"},
		{"other module", "Integers", "Integers, Sequences", 2, ", is not supported"},
		{"own Nat", "Ballot == Nat", "Nat == 0\nBallot == Nat", 3, "instead of a name"},
		{"INSTANCE", theorem, "INSTANCE Other\n" + theorem, 31, "instead of a name"},
		{"comment of two lines", theorem, "(* a\n b *)\n" + theorem, 31, "instead of a name"},
		{"separator in a formula", theorem, theorem + "\n----\n  /\\ FALSE", 33, "is not supported"},
		{"unindented line", theorem, "T_Up ==\nup", 31, "not indented enough"},
		{"bullet too far left", theorem, "T_Up == /\\ up\n       /\\ up", 32, "without being aligned"},
		{"mixed bullets", theorem, "T_Up == /\\ up\n        \\/ up", 32, "without being aligned"},
		{"operator after a list", theorem, "T_Up == /\\ up\n        => up", 32, "without being aligned"},
		{"recursion", "== b > promised[n]", "== Above(n, b)", 20, "not an earlier definition"},
		{"second theorem of one name", theorem, theorem + "\n" + theorem, 32, "already defined"},
		{"second Next", theorem, "Next == \\/ Raise\n" + theorem, 31, "already defined"},
		{"theorem with parameters", theorem, "T_Up(n) == up", 31, "cannot have parameters"},
		{"misspelt theorem", theorem, theorem + "\nTDown == ~up", 32, "never used"},
		{"no theorem", theorem, "", 1, "must define"},
		{"late variable", theorem, "VARIABLES late\n" + theorem, 31, "before Init and Next"},
		{"constant without a type", "Node, Quorums", "Node, Quorums, Limit", 1, "Limit is missing"},
		{"variable that holds a set", `up \in BOOLEAN`, `up \in SUBSET Node`, 15, "cannot contain sets"},
		{"variable of all integers", `now \in Time`, `now \in Int`, 14, "a type is required"},
		{"two types", `up \in BOOLEAN`, `now \in Ballot`, 15, "with a different name"},
		{"assumption without a rule", "Rule empty-quorum:", "", 10, "needs a comment"},
		{"assumption about a variable", "ASSUME Assumptions ==", "VARIABLES v\nVariableTypes == /\\ v \\in BOOLEAN\nASSUME A ==\n  \\* Rule a: A.\n  /\\ v", 12, "a variable is not allowed"},
		{"Init that reads a variable", "up = TRUE", "up = (now = 0)", 19, "a variable is not allowed"},
		{"Init with a choice", "now = 0", `now \in Time`, 18, "must assign a variable"},
		{"incomplete Init", "  /\\ up = TRUE\n", "", 16, "does not determine the variable up"},
		{"guard without a rule", "Rule lowers, repeats:", "", 20, "be a guard with a comment"},
		{"guard with a prime", "/\\ Above(n, b)", "/\\ now' > now", 25, "' is not supported"},
		{"update that reads a next value", update, "promised'", 26, "' is not supported"},
		{"update by arithmetic", update, "[promised EXCEPT ![n] = b - 1]", 26, "Int instead of Ballot"},
		{"update with another sort", update, "[promised EXCEPT ![n] = now]", 26, "Time instead of Ballot"},
		{"update with another domain", update, `[t \in Time |-> b]`, 26, "instead of [Node -> Ballot]"},
		{"update in a disjunction", update, update + ` \/ up`, 26, "must assign a variable"},
		{"update of a constant", "promised' =", "Quorums' =", 26, "not a variable"},
		{"variable left out", "<<now, up>>", "now", 29, "does not determine the variable up"},
		{"variable determined twice", "<<now, up>>", "<<now, up, promised>>", 27, "twice"},
		{"UNCHANGED of a part", "<<now, up>>", "<<now, up, promised[n]>>", 27, "applies only to variables"},
		{"Next without bullets", "  \\/ \\E", "  \\E", 29, "bullets is required"},
		{"Next with a fixed argument", ": Raise(n, b)", ": Raise(n, 0)", 29, "must pass its bound variables"},
		{"Next with a condition", ": Raise(n, b)", ": up /\\ Raise(n, b)", 29, "must pass its bound variables"},
		{"Next with a restricted argument", `\E n \in Node, b`, `\E n \in Quorums, b`, 29, "a type is required"},
	} {
		t.Run(test.name, func(t *testing.T) {
			requireRejected(t, edit(t, test.old, test.replacement), test.line, test.message)
		})
	}
}

// A module from which any one character has been deleted is either read or rejected.
func TestReadNeverPanics(t *testing.T) {
	for k := range len(valid) {
		require.NotPanics(t, func() { _, _ = Read(valid[:k] + valid[k+1:]) }, fmt.Sprint("without byte ", k))
	}
}
