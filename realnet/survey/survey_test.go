package survey

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// A recovery would otherwise mistake the empty cluster of that node for a cluster that it must not replace.
func TestANodeThatACallHasStoppedCountsAsStopped(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		response := responseOf(&clusterinfo.Membership{Source: "a", Health: &clusterinfo.Health{StoppedByCall: stopped}})
		require.Equal(t, stopped, response.Stopped)
	}
}
