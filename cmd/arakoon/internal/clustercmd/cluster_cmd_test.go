package clustercmd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestStatus_NamesTheNodesOfEachLeasePeriodOnlyIfTheyDiffer(t *testing.T) {
	type nodes = map[time.Duration][]string
	require.Empty(t, leasePeriodLines(nodes{}))
	require.Equal(t, []string{"lease period: 750ms"}, leasePeriodLines(nodes{core.FastLease: {"a", "b"}}))
	require.Equal(t, []string{"lease period: 750ms on b, c; 10s on a (the master's period applies)"},
		leasePeriodLines(nodes{core.DefaultLease: {"a"}, core.FastLease: {"b", "c"}}))
}
