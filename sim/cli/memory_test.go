package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWatchMemory(t *testing.T) {
	small, large := make(chan bool, 1), make(chan bool, 1)
	watchMemory(1<<40, func() { large <- true })
	watchMemory(1<<10, func() { small <- true })
	select {
	case <-small: // every program exceeds this limit
	case <-time.After(time.Minute):
		t.Fatal("nobody looks")
	}
	require.Empty(t, large)
}
