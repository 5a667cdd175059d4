package diagnosis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// learner turns a voter into a learner, which may be a former voter of a recovered cluster.
func learner(i int, returning bool) event {
	return func(c *Cluster) {
		c.Nodes[i].Voter = false
		c.Nodes[i].Returning = returning
		c.Local.Members[i] = c.Nodes[i].Member
		c.Local.Voters--
	}
}

func TestDiagnosis_AdvisesOnLearnersOnlyIfTheyNeedIt(t *testing.T) {
	withoutMaster := func(upSeconds int64) event {
		return func(c *Cluster) {
			c.Local.Health.Applied = 121
			c.Nodes[2].Response.Master = ""
			c.Nodes[2].Health().UpSeconds = upSeconds
			c.Nodes[2].Health().LeasePeriodMS = 10_000
		}
	}
	const standby, detached = "c is running without a vote", "c is 121 instances behind, and has no contact"
	for name, row := range map[string]struct {
		events   []event
		text     string
		reported bool
	}{
		"a standby site":            {[]event{learner(1, true), down(1), learner(2, false)}, standby, true},
		"a returning voter":         {[]event{learner(1, true), down(1), learner(2, true)}, standby, false},
		"another learner is down":   {[]event{learner(1, false), down(1), learner(2, false)}, standby, false},
		"a learner without contact": {[]event{learner(2, false), withoutMaster(60)}, detached, true},
		"a learner that starts":     {[]event{learner(2, false), withoutMaster(1)}, detached, false},
	} {
		c := healthy(3)
		for _, happen := range row.events {
			happen(c)
		}
		if findings := fmt.Sprint(c.Findings()); row.reported {
			require.Contains(t, findings, row.text, name)
		} else {
			require.NotContains(t, findings, row.text, name)
		}
	}
}
