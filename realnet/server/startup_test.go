package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
)

func TestStartupTarget_IsTheFirstMastersCommitIndex(t *testing.T) {
	var g startupTarget
	require.False(t, g.reached(&replica.Status{}), "an empty node would treat every caller as an admin")
	require.False(t, g.reached(&replica.Status{Applied: 3, ReplayThrough: 5}), "it replays")
	require.True(t, g.reached(&replica.Status{Applied: 5, ReplayThrough: 5}), "alone it has to go by what it has")
	require.False(t, g.reached(&replica.Status{Applied: 5, HighestKnownCommit: 90, Master: "n1"}))
	require.True(t, g.reached(&replica.Status{Applied: 90, HighestKnownCommit: 95, Master: "n1"}), "a busy cluster is always a little ahead")
}
