package server

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// post sends a request to the admin port, and returns the reason code followed by the body.
func post(t *testing.T, s *Server, cluster, path string) (code int, body string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, "http://"+s.AdminAddr().String()+path, http.NoBody)
	require.NoError(t, err)
	if cluster != "" {
		req.Header.Set(admin.ClusterHeader, cluster)
	}
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := c.Do(req)
	require.NoError(t, err)
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return resp.StatusCode, resp.Header.Get(admin.ReasonHeader) + ": " + string(text)
}

func TestControl_AdminRequestsMustNameTheCluster(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, func(i int, c *Config) {
		withAdmin(t)(i, c)
		c.Rule = core.RuleLocality
		c.Nodes = append([]peer.Node(nil), c.Nodes...)
		for k := range c.Nodes {
			c.Nodes[k].Datacentre = []string{"east", "east", "west"}[k]
		}
	})
	m := tr.master()
	tr.write(0, 10)
	tr.converged(10)
	master, other := tr.servers[m], (m+1)%3
	for _, c := range []struct {
		s             *Server
		cluster, path string
		want          int
		text          string
	}{
		{master, "", "/handover", http.StatusForbidden, "the header Arakoon-Cluster must name this cluster"},
		{master, "other", "/locality?datacentre=west&waived=true", http.StatusForbidden, ""},
		{master, "ricky", "/handover?to=n9", http.StatusBadRequest, "unknown node n9"},
		{master, "ricky", "/locality?datacentre=west&waived=maybe", http.StatusBadRequest, "waived must be true or false"},
		{master, "ricky", "/locality?waived=true", http.StatusBadRequest, ""},
		{master, "ricky", "/locality?datacentre=north&waived=true", http.StatusConflict, `no voter is in datacentre "north" (known datacentres: east west)`},
		{tr.servers[other], "ricky", "/locality?datacentre=west&waived=true", http.StatusConflict, "not-master: this node is not the master"},
		{master, "ricky", "/locality?datacentre=west&waived=true", http.StatusOK, `"ok":true`},
	} {
		code, body := post(t, c.s, c.cluster, c.path)
		require.Equal(t, c.want, code, "%s: %s", c.path, body)
		require.Contains(t, body, c.text)
	}
	for _, s := range tr.servers {
		nettest.Eventually(t, "the waiver in every status", func() bool {
			p := s.admin.BriefPage()
			return p.QuorumRule == "locality" && len(p.Waived) == 1 && p.Waived[0] == "west" && len(p.Datacentres) == 2
		})
	}
	code, body := nettest.HTTPGet(t, master.AdminAddr(), "/handover")
	require.Equal(t, http.StatusMethodNotAllowed, code, body)

	tr.converged(10)
	tr.passLeasePeriod()
	code, body = post(t, master, "ricky", "/handover?to="+tr.nodes[other].Name)
	require.Equal(t, http.StatusOK, code, body)
	nettest.Eventually(t, "the named master", func() bool { return tr.servers[other].Status().Serving })
	tr.logged(`msg=audit order="locality north waived=true" user=anonymous from=127.0.0.1:`, "outcome=failed", "outcome=done")
}

// After a DROP_MASTER request, another node leads, and the client follows it.
func TestNative_DropMasterThroughTheClient(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	tr.write(0, 1)
	tr.passLeasePeriod()
	ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
	defer cancel()
	first, err := tr.client.Admin().WhoMaster(ctx)
	require.NoError(t, err)
	require.NoError(t, tr.client.Admin().DropMaster(ctx, ""))
	state, err := tr.client.Admin().CurrentState(ctx, first)
	require.NoError(t, err)
	require.NotEqual(t, "Stable_master", state)
	tr.write(1, 2)
	second, err := tr.client.Admin().WhoMaster(ctx)
	require.NoError(t, err)
	require.NotEqual(t, first, second)
}
