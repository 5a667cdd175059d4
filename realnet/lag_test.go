package realnet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// A returning node lacks 700 instances of a megabyte each. It counts as behind from when it learns
// of them until it can apply the rest quickly. A node that keeps up never counts as behind.
func TestLagTracker_BehindUntilItAppliesQuickly(t *testing.T) {
	var p lagTracker
	now := core.Time(0)
	look := func(master string, heard, applied core.Instance) bool {
		now = now.Add(100 * time.Millisecond)
		p.observe(now, &replica.Status{Master: master, HighestKnownCommit: heard, Applied: applied})
		return p.behind
	}
	require.True(t, look("", 20, 20), "nobody tells it how far the others are")
	for done := core.Instance(20); done < 700; done += 10 {
		require.True(t, look("n1", 700+done/10, done), "at %d", done)
	}
	require.True(t, look("n1", 780, 770), "it has taken long until now")
	require.False(t, look("n1", 790, 780))
	for heard := core.Instance(800); heard < 100_000; heard += 1000 {
		require.False(t, look("n1", heard, heard-1000), "in flight, under load")
	}
	for range 25 {
		look("n1", 200_000, 100_000)
	}
	require.True(t, look("n1", 200_000, 100_000), "it stands still")
}

func TestStartupTarget_IsTheFirstMastersCommitIndex(t *testing.T) {
	var g startupTarget
	require.False(t, g.reached(&replica.Status{Applied: 3, ReplayThrough: 5}), "it replays")
	require.True(t, g.reached(&replica.Status{Applied: 5, ReplayThrough: 5}), "alone it has to go by what it has")
	require.False(t, g.reached(&replica.Status{Applied: 5, HighestKnownCommit: 90, Master: "n1"}))
	require.True(t, g.reached(&replica.Status{Applied: 90, HighestKnownCommit: 95, Master: "n1"}), "a busy cluster is always a little ahead")
}
