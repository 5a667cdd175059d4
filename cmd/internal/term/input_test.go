package term

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// A user starts `arakoon set KEY -` on a terminal, and then interrupts it.
func TestInput_IsInterruptedByASignal(t *testing.T) {
	r, w := io.Pipe()
	defer func() { _ = w.Close() }() // a pipe in memory
	ctx, interrupt := context.WithCancel(context.Background())
	a := &App{Stdin: r, Ctx: ctx}
	go interrupt()
	_, err := io.ReadAll(a.Input())
	require.ErrorIs(t, err, context.Canceled)
}
