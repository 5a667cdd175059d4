package gogen

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

func generate(t *testing.T, text string) ([]byte, error) {
	t.Helper()
	m, err := subset.Read(text)
	require.NoError(t, err)
	return Generate(m)
}

func TestGeneratedFileIsUpToDate(t *testing.T) {
	text, err := os.ReadFile("../../../../../tla/TLogProof.tla")
	require.NoError(t, err)
	want, err := generate(t, string(text))
	require.NoError(t, err)
	got, err := os.ReadFile("../../../../../model/proved/module.go")
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got),
		"model/proved/module.go does not match tla/TLogProof.tla. Next: run go run ./cmd/tools/prove --generate")
}

func TestFunctionsWithInfinitelyManyValuesAreRejected(t *testing.T) {
	const module = `---- MODULE Small ----
EXTENDS Integers
Inst == Nat
CONSTANTS Node
VARIABLES seen
VariableTypes ==
  /\ seen \in [Inst -> BOOLEAN]
Init ==
  /\ seen = [i \in Inst |-> %s]
Step(k) ==
  /\ seen' = [i \in Inst |-> %s]
Next ==
  \/ \E k \in Inst : Step(k)
I_Unseen == ~seen[0]
T_Unseen == ~seen[0]
====
`
	_, err := generate(t, fmt.Sprintf(module, "FALSE", `i > k /\ seen[i]`))
	require.NoError(t, err)
	_, err = generate(t, fmt.Sprintf(module, "TRUE", "seen[i]"))
	require.ErrorContains(t, err, "cannot translate Init")
	for _, body := range []string{`i > k \/ seen[i]`, "~seen[i]", "seen[k]"} {
		_, err = generate(t, fmt.Sprintf(module, "FALSE", body))
		require.ErrorContains(t, err, "cannot translate Step", body)
	}
}
