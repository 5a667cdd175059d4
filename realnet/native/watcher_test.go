package native

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Limit: Memory for watch messages
func TestWatcher_ThoseThatHoldTheBudgetDelayNoChangesAndMakeWayForContent(t *testing.T) {
	v := &Server{watchBudget: newWatchBudget(), long: newLongReads()}
	watcherOf := func() *watcher {
		nc, _ := net.Pipe()
		return &watcher{session: newSession(v, nc)}
	}
	for range watchBudgetBytes / largeMessage {
		require.Equal(t, largeMessage, watcherOf().reserveMessage())
	}
	w := watcherOf()
	require.Equal(t, smallMessage, w.reserveMessage())
	require.True(t, w.Reserve(8<<20))
	require.GreaterOrEqual(t, v.watchBudget.available, 0)
}
