package explore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Removing dead messages must not change the reachable node states or their transitions, and no
// dead message may have an effect on any node state.
func TestPruningDeadMessagesLosesNothing(t *testing.T) {
	cases := []string{
		"ballots=1,values=1,crashes=1",
		"ballots=2,values=0,crashes=0,slow=0",
		"ballots=2,values=0,crashes=1,slow=0,catchup=0,standers=2",
		"ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2",
		"ballots=1,values=0,crashes=0,alarms=1",
		"ballots=1,values=0,crashes=0,handovers=1,rounds=1,standers=2,slow=0",
		"nodes=2,replace=1,values=0,crashes=1,slow=0",
	}
	if testing.Short() {
		cases = []string{
			"nodes=2,values=1,crashes=1",
			"ballots=1,values=0,crashes=1,slow=0",
			"nodes=2,ballots=2,values=0,crashes=0,slow=0",
			"ballots=1,values=0,crashes=0,alarms=1,slow=0",
			"ballots=1,values=0,crashes=0,handovers=1,rounds=1,standers=1,slow=0,catchup=0",
			"nodes=2,replace=1,values=0,crashes=0,slow=0",
		}
	}
	for _, bounds := range cases {
		whole, less := walk(t, bounds+",spec=0,bury=0"), walk(t, bounds+",spec=0")
		require.Nil(t, less.Found())
		require.Equal(t, whole.Stats().Machines, less.Stats().Machines, bounds)
		require.Equal(t, whole.Stats().Steps, less.Stats().Steps, bounds)
		checked, err := less.CheckDead()
		require.NoError(t, err, bounds)
		require.Positive(t, checked)
		require.Less(t, less.Stats().Distinct, whole.Stats().Distinct, bounds)
		t.Log(bounds, whole.Stats().Distinct, less.Stats().Distinct, checked)
	}
}
