package diagnosis

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestCanStop(t *testing.T) {
	forced := func(c *Cluster) { c.Local.File.Master = "a" }
	witness := func(i int) event { return func(c *Cluster) { c.Nodes[i].Witness = true } }
	waived := health(0, func(h *clusterinfo.Health) { h.Waived = []string{"west"} })
	starting := func(c *Cluster) { c.Nodes[2].Response.Members[2].Votes = false }
	for _, row := range []struct {
		voters     int
		events     []event
		name, want string
		required   bool
	}{
		{3, nil, "a", "<nil>", false},
		{3, []event{witness(2)}, "a", "<nil>", false},
		{3, []event{down(2)}, "c", "<nil>", false},
		{3, []event{learner(2, false)}, "c", "<nil>", false},
		{3, []event{forced}, "b", "<nil>", false},
		{3, []event{twoDatacentres}, "b", "<nil>", false},
		{3, []event{twoDatacentres, waived}, "c", "<nil>", false},
		{1, nil, "a", "it is the only voter", true},
		{2, nil, "a", "a majority is 2 of the 2 voters", true},
		{3, []event{forced}, "a", "allows no other master", true},
		{3, []event{witness(1), witness(2)}, "a", "the other voters are witnesses", true},
		{3, []event{twoDatacentres}, "c", "updates wait until datacentre west", true},
		{5, []event{down(2)}, "b", "c does not respond", false},
		{3, []event{starting}, "b", "c is running, but does not vote", false},
		{3, []event{loseVote(2, "new disk")}, "b", "c is running, but does not vote", false},
		{3, []event{health(2, func(h *clusterinfo.Health) { h.LostFile = true })}, "b", "c has a damaged", false},
		{3, []event{cut(2, 1)}, "a", "cannot reach each other", false},
		{3, []event{resign}, "a", "no master", false},
		{3, []event{func(c *Cluster) { c.Local.Changing = true }}, "a", "a membership change", false},
	} {
		c := healthy(row.voters)
		for _, happen := range row.events {
			happen(c)
		}
		err := c.CanStop(row.name, 0)
		require.Contains(t, fmt.Sprint(err), row.want)
		require.Equal(t, row.required, errors.Is(err, ErrRequired), row.want)
	}
	require.EqualError(t, healthy(3).CanStop("a", 7), "b is 7 instances behind the master")
}

func TestCritical_OmitsTheVotersThatAHealthyClusterNeedsToo(t *testing.T) {
	require.Empty(t, healthy(2).Critical())
	c := healthy(3)
	c.Local.File.Master = "a"
	require.Empty(t, c.Critical())
	down(2)(c)
	require.Equal(t, []string{"b"}, c.Critical())
}

func TestVerdict_ThePageToleratesClientPortsThatRefuseTheCertificateOfEtcdsFlags(t *testing.T) {
	c := healthy(3)
	for i := range c.Nodes[1:] {
		r := &c.Nodes[1+i]
		r.Response = nil
		r.Err = &certs.Error{Reason: certs.OwnRefused}
		r.AdminPort = 2379
		r.ClientPort = 2379
	}
	require.Equal(t, StateHealthy, c.Verdict().State)
	require.Contains(t, c.NextFailure(), "Unknown")
	c.outside = true
	require.Equal(t, StateDegraded, c.Verdict().State)
}
