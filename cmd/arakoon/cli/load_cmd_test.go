package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// Limit: Line length for `arakoon load`
func TestLoad_KeepsNoEndlessLine(t *testing.T) {
	t.Parallel()
	a := &app{stdout: io.Discard, stderr: io.Discard,
		flags: flags{cluster: "c", endpoints: []string{"n0=127.0.0.1:1"}, timeout: nettest.Timeout}}
	endless := io.MultiReader(strings.NewReader("a\t1\n"), forever('x'))
	err := a.load(t.Context(), a.streamInput("f", endless), loadFlags{})
	require.ErrorContains(t, err, "f:2: the line exceeds the maximum length of 64.0 MiB; nothing was stored")
}

// Endless input from a pipe must still be rejected.
func TestInputsWithoutAnEnd(t *testing.T) {
	t.Parallel()
	a := &app{stdin: forever('x')}
	value, err := a.value("-")
	require.NoError(t, err)
	require.False(t, command.DefaultLimits().Check(command.Set{Value: value}) == nil, "it is too long to be stored")
	_, err = a.parseSequence("f", &again{text: strings.Repeat("set a b\n", 4096)})
	require.ErrorContains(t, err, "exceeds the limit of 65536 steps; split it into several sequences")
	_, err = a.parseSequence("f", &again{text: "# " + strings.Repeat("x", 1<<20) + "\n"})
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

// forever is an endless text of one letter.
type forever byte

func (f forever) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(f)
	}
	return len(p), nil
}
