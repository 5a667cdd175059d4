package datacmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestSplitWords(t *testing.T) {
	for line, want := range map[string][]string{
		"":                                nil,
		"  # all":                         nil,
		"set a b":                         {"set", "a", "b"},
		"\tset  a\t\"b c\"  ":             {"set", "a", "b c"},
		`set "" "\"\\\n\t\x00\xff"`:       {"set", "", "\"\\\n\t\x00\xff"},
		`set a#b #c`:                      {"set", "a#b", "#c"},
		`set a"b c`:                       {"set", `a"b`, "c"},
		`assert-range p "p 1" p2 "p\x33"`: {"assert-range", "p", "p 1", "p2", "p3"},
	} {
		got, err := SplitWords(line)
		require.NoError(t, err, line)
		require.Equal(t, want, got, line)
	}
	for _, line := range []string{`"a`, `"a"b`, `"\q"`, `"\x1"`, `"\xgg"`, `"\`} {
		_, err := SplitWords(line)
		require.ErrorIs(t, err, errQuote, line)
	}
}

// Endless input from a pipe must still be rejected.
func TestEndlessInputIsRejected(t *testing.T) {
	t.Parallel()
	a := &term.App{Stdin: &again{text: strings.Repeat("x", 1<<16)}}
	value, err := a.DecodeValue("-")
	require.NoError(t, err)
	require.False(t, command.DefaultLimits().Check(command.Set{Value: value}) == nil, "it is too long to be stored")
	_, err = parseSequence(a, "f", &again{text: strings.Repeat("set a b\n", 4096)}, false)
	require.ErrorContains(t, err, "exceeds the limit of 65536 steps; split it into several sequences")
	_, err = parseSequence(a, "f", &again{text: "# " + strings.Repeat("x", 1<<20) + "\n"}, false)
	require.ErrorContains(t, err, "f is larger than 128.0 MiB; a sequence is a single update and is limited to 32.0 MiB")
}

// again is an endless text that repeats itself.
type again struct {
	text string
	at   int
}

func (a *again) Read(p []byte) (int, error) {
	n := copy(p, a.text[a.at:])
	a.at = (a.at + n) % len(a.text)
	return n, nil
}
