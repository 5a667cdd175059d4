package peer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// callsTo starts two endpoints, and returns a channel with the calls that n1 reports. n0 then belongs to a cluster
// in which n1 votes with an earlier disk.
func callsTo(t *testing.T, clusterID string) ([]*endpoint, <-chan core.Called) {
	calls := make(chan core.Called, 1)
	es := endpoints(t, 2, func(i int, c *Config) {
		c.HasMaster = func() bool { return true }
		if i == 0 {
			return
		}
		c.ClusterID = clusterID
		c.Called = func(call core.Called) {
			select {
			case calls <- call:
			default:
			}
		}
	})
	es[0].SetVersion(core.Version, 0)
	es[0].SetDirectory(Directory{Cluster: core.Incarnation{1}, Seats: []core.Peer{
		{Name: "n0"}, {Name: "n1", Member: true, Address: "127.0.0.1 messaging=1", Incarnation: core.Incarnation{2}},
	}})
	address := es[1].listeners[0].Addr().String()
	es[1].Close() // ends any connection from before that
	es[1] = startEndpoint(es[1].cfg, nettest.Listen(t, address), es[1].logs)
	return es, calls
}

func TestCalled_ReportsHowTheCallersClusterListsThisNode(t *testing.T) {
	_, calls := callsTo(t, "ricky")
	call := <-calls
	require.Equal(t, core.Called{Name: "n0", Address: call.Address, Listed: "127.0.0.1 messaging=1", HasMaster: true}, call)
}

func TestCalled_ReportsACallerWithAnotherClusterID(t *testing.T) {
	_, calls := callsTo(t, "other")
	require.Equal(t, core.Called{Name: "n0", OtherClusterID: true}, <-calls)
}

func TestCalled_ReportsAProbeOnlyIfItNamesItsCallerAndThisNode(t *testing.T) {
	calls := make(chan core.Called, 4)
	e := endpoints(t, 1, func(_ int, c *Config) {
		c.ProbeResponse = func() any { return "response" }
		c.Called = func(call core.Called) { calls <- call }
	})[0]
	probe := func(caller, member string) {
		target := e.cfg.Nodes[0]
		target.Name = member
		var response string
		require.NoError(t, Probe(t.Context(), certs.Dialer{}, caller, &target, &response))
		require.Equal(t, "response", response)
	}
	probe("", "n0")
	probe("n1", "other")
	probe("n1. Next: run this", "n0")
	probe("n2", "n0")
	nettest.Eventually(t, "a call", func() bool { return len(calls) > 0 })
	require.Equal(t, core.Called{Name: "n2", OtherClusterID: true}, <-calls)
	e.Close() // waits for the handlers of the other probes
	require.Empty(t, calls)
}

func TestTransport_SendsNoAcceptToAnotherDiskThanTheVoters(t *testing.T) {
	es, _ := callsTo(t, "ricky")
	accept := chosen(0, 1, 1)
	accept.Msg = &core.Accept{}
	nettest.Eventually(t, "delivery", func() bool {
		es[0].Send([]core.Envelope{accept, chosen(0, 1, 1)})
		return len(es[1].received()) > 2
	})
	for _, env := range es[1].received() {
		require.NotEqual(t, core.KindAccept, env.Msg.Kind())
	}
}
