package etcd

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestMetrics_ReportCallsWatchersAndKeys(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	c.awaitMetrics("revision 1", "keys 0")
	conn := c.dial(0, "root")
	c.put(conn, "k", "v")
	_, err := pb.NewKVClient(conn).Put(c.ctx, &pb.PutRequest{Key: []byte("k"), Lease: 7})
	require.Error(t, err)
	require.Error(t, conn.Invoke(c.ctx, "/a.Unknown/Method", &pb.PutRequest{}, &pb.PutResponse{}))
	c.watch(conn).create(&pb.WatchCreateRequest{Key: []byte("k")})
	c.awaitMetrics("revision 2", "keys 1", "watchers 1", "connections 2", `calls_under_way{method="Watch/Watch"} 1`,
		`calls_total{code="OK",method="KV/Put"} 1`, `calls_total{code="NotFound",method="KV/Put"} 1`,
		`calls_total{code="Unimplemented",method="unknown"} 1`, `call_duration_seconds_count{method="KV/Put"} 2`)
	c.awaitSeries("etcd_server_has_leader 1", "etcd_server_leader_changes_seen_total 1", "etcd_server_proposals_failed_total 0",
		`grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 2`,
		`grpc_server_handled_total{grpc_code="NotFound",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1`,
		`grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 1`,
		`grpc_server_handled_total{grpc_code="OK",grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 0`)
	c.awaitSeries(`etcd_server_version{server_version="`+Version+`"} 1`, `etcd_cluster_version{cluster_version="3.7"} 1`,
		"etcd_server_is_learner 0", "etcd_debugging_mvcc_keys_total 1", "etcd_debugging_mvcc_current_revision 2",
		"etcd_debugging_mvcc_compact_revision 0", "etcd_debugging_mvcc_watcher_total 1")
	stats := c.ports[0].Stats()
	require.Positive(t, stats.BytesIn)
	require.Positive(t, stats.BytesOut)
	require.NoError(t, conn.Close())
	c.awaitMetrics("watchers 0", "connections 1", `calls_total{code="Canceled",method="Watch/Watch"} 1`)
}

func (c *cluster) awaitMetrics(lines ...string) {
	c.awaitSeries(each(lines, func(line string) string { return "arakoon_etcd_" + line })...)
}

func (c *cluster) awaitSeries(lines ...string) {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	nettest.Eventually(c.t, "the metrics have "+strings.Join(lines, ", "), func() bool {
		response, err := web.Get("http://" + c.servers[0].AdminAddr().String() + "/metrics")
		require.NoError(c.t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		require.NoError(c.t, err)
		return !slices.ContainsFunc(lines, func(l string) bool { return !strings.Contains(string(page), "\n"+l+"\n") })
	})
}
