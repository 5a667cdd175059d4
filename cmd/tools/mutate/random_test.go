package main

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

const before = `package p

func f(a, b int) bool {
	if a < b && !odd(b) {
		a = b + 1
	}
	return a >= b
}
`

// Every kind of change gets a switch around exactly the changed code, and line numbers are
// preserved.
func TestInstrument(t *testing.T) {
	in := &instrumenter{name: "p.go", src: []byte(before), next: 1}
	got, err := in.instrument()
	require.NoError(t, err)
	want := `package p; import "github.com/openvstorage/arakoon-go/sim/mutants/mutant"

func f(a, b int) bool {
	if ((mutant.On(1) || (a < b || mutant.On(3) && a == b)) && mutant.Not(2)) && ((mutant.On(4) || !odd(b)) && mutant.Not(5)) {
		if mutant.Not(6) { a = b + mutant.One(7, b)*1 }
	}
	return ((mutant.On(8) || (a >= b && !(mutant.On(10) && a == b))) && mutant.Not(9))
}
`
	require.Equal(t, want, string(got))
	require.Equal(t, "p.go:4: always true: a < b", in.changes[0].String())
	require.Equal(t, "p.go:7: false if equal: a >= b", in.changes[len(in.changes)-1].String())
}

// Only the mutations on lines that do not compile are excluded.
func TestExcludeBroken(t *testing.T) {
	in := &instrumenter{name: "core/p.go", src: []byte(before), next: 1}
	_, err := in.instrument()
	require.NoError(t, err)
	excluded := map[string]bool{}
	require.True(t, excludeBroken(excluded, in.changes, []byte("# pkg\ncore/p.go:5:9: cannot use that\n")))
	require.False(t, excludeBroken(excluded, in.changes, []byte("core/p.go:5: cannot use that\n")), "the same again leads nowhere")
	again := &instrumenter{name: in.name, src: in.src, next: 1, excluded: excluded}
	got, err := again.instrument()
	require.NoError(t, err)
	require.Contains(t, string(got), "\n\t\ta = b + 1\n")
	require.Len(t, again.changes, len(in.changes)-2)
}

// A larger sample begins with the smaller one.
func TestDraw(t *testing.T) {
	all := make([]change, 50)
	for k := range all {
		all[k] = change{Number: k + 1, File: "core/p.go", What: "statement removed"}
	}
	any := regexp.MustCompile("")
	few, many := (&campaign{sample: 5, seed: 3, only: any}).draw(all), (&campaign{sample: 20, seed: 3, only: any}).draw(all)
	require.Len(t, many, 20)
	require.Equal(t, few, many[:5])
	require.Empty(t, (&campaign{sample: 5, only: regexp.MustCompile("kvstore|always")}).draw(all))
}
