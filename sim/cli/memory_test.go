package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWatchMemory(t *testing.T) {
	small, large := make(chan bool, 1), make(chan bool, 1)
	watchMemory(1<<40, func() { large <- true })
	watchMemory(1<<10, func() { small <- true })
	<-small // every program exceeds this limit
	require.Empty(t, large)
}
