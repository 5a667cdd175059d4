//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/pkg/v3/transport"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// standardMetrics lists the series that the alert rules and the dashboard of etcd 3.7 read.
var standardMetrics = []string{
	"etcd_disk_backend_commit_duration_seconds_bucket",
	"etcd_disk_wal_fsync_duration_seconds_bucket",
	"etcd_mvcc_db_total_size_in_bytes",
	"etcd_mvcc_db_total_size_in_use_in_bytes",
	"etcd_network_client_grpc_received_bytes_total",
	"etcd_network_client_grpc_sent_bytes_total",
	"etcd_network_peer_received_bytes_total",
	"etcd_network_peer_round_trip_time_seconds_bucket",
	"etcd_network_peer_sent_bytes_total",
	"etcd_network_peer_sent_failures_total",
	"etcd_server_has_leader",
	"etcd_server_leader_changes_seen_total",
	"etcd_server_proposals_applied_total",
	"etcd_server_proposals_committed_total",
	"etcd_server_proposals_failed_total",
	"etcd_server_proposals_pending",
	"etcd_server_quota_backend_bytes",
	"grpc_server_handled_total",
	"grpc_server_handling_seconds_bucket",
	"grpc_server_started_total",
	"process_resident_memory_bytes",
}

// administrator uses etcd's tools on a cluster whose node names have dots.
type administrator struct {
	*harness.Operator
	t *testing.T
}

func startDotted(t *testing.T) administrator {
	etcdcluster.Etcdctl(t)
	names := []string{"cp1.example.org", "cp2.example.org", "cp3.example.org"}
	a := administrator{harness.NewEtcdCluster(t, harness.EtcdOptions{Names: names}), t}
	a.StartNodes(names...)
	// The first request arrives before the first election has ended.
	require.Equal(t, "OK\n", a.mustEtcdctl(names, "put", "greeting", "hello"))
	a.WaitHealthy()
	return a
}

func (a administrator) etcdctl(nodes []string, args ...string) (string, error) {
	files := a.Config().TLS
	flags := []string{"--endpoints", strings.Join(a.EtcdURLs(nodes...), ","), "--cacert", files.CA, "--cert", files.Cert, "--key", files.Key,
		"--dial-timeout", harness.Timeout.String(), "--command-timeout", harness.Timeout.String()}
	return harness.Output("", etcdcluster.Etcdctl(a.t), append(flags, args...)...)
}

func (a administrator) mustEtcdctl(nodes []string, args ...string) string {
	a.t.Helper()
	out, err := a.etcdctl(nodes, args...)
	require.NoError(a.t, err, out)
	return strings.TrimSpace(out) + "\n"
}

func (a administrator) memberID(node string) string {
	list := a.mustEtcdctl(nil, "member", "list")
	match := regexp.MustCompile(`(?m)^(\w+), started, ` + regexp.QuoteMeta(node) + `,`).FindStringSubmatch(list)
	require.NotNil(a.t, match, list)
	return match[1]
}

// metric returns the sum of the series on a node's etcd port that begin with prefix.
func (a administrator) metric(ctx context.Context, node, prefix string) (sum float64, err error) {
	files := a.Config().TLS
	config, err := transport.TLSInfo{TrustedCAFile: files.CA, CertFile: files.Cert, KeyFile: files.Key}.ClientConfig()
	require.NoError(a.t, err)
	config.ServerName = node // the name of a node is among the names of its certificate
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, a.EtcdURLs(node)[0]+"/metrics", http.NoBody)
	require.NoError(a.t, err)
	response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	series := regexp.MustCompile(`(?m)^`+regexp.QuoteMeta(prefix)+`(?:\{.*\})? (\S+)$`).FindAllSubmatch(page, -1)
	if len(series) == 0 {
		return 0, fmt.Errorf("%s does not export %s (%s)", node, prefix, response.Status)
	}
	for _, s := range series {
		value, err := strconv.ParseFloat(string(s[1]), 64)
		require.NoError(a.t, err)
		sum += value
	}
	return sum, nil
}

func (a administrator) waitMetric(node, name string, ok func(float64) bool) {
	a.t.Helper()
	a.WaitFor(name+" on "+node, func(ctx context.Context) error {
		value, err := a.metric(ctx, node, name)
		if err == nil && !ok(value) {
			return errors.New("its value is " + fmt.Sprint(value))
		}
		return err
	})
}

func (a administrator) others(node string) []string {
	return slices.DeleteFunc(a.Names(), func(name string) bool { return name == node })
}

func equals(want float64) func(float64) bool { return func(v float64) bool { return v == want } }

func positive(v float64) bool { return v > 0 }

func TestMoveLeaderWorksWithDottedNames(t *testing.T) {
	a := startDotted(t)
	for _, target := range append(a.others(a.Master()), a.Master()) {
		id := a.memberID(target)
		assert.Regexp(t, `^Leadership transferred from \w+ to `+id+"\n$", a.mustEtcdctl(nil, "move-leader", id))
		require.Equal(t, target, a.Master())
		a.waitMetric(target, "etcd_server_is_leader", equals(1))
	}
	a.waitMetric(a.Master(), "etcd_server_leader_changes_seen_total", func(v float64) bool { return v >= 4 })

	master := a.Master()
	stopped := a.others(master)[0]
	id := a.memberID(stopped)
	a.StopNodes(stopped)
	out, err := a.etcdctl([]string{master}, "move-leader", id)
	require.Error(t, err)
	assert.Contains(t, out+err.Error(), stopped)

	a.MustRun("member", "remove", stopped)
	assert.NotContains(t, a.mustEtcdctl([]string{master}, "member", "list"), stopped)
}

func TestHasLeaderIsZeroWithoutAMajority(t *testing.T) {
	a := startDotted(t)
	for _, node := range a.Names() {
		for _, name := range standardMetrics {
			_, err := a.metric(t.Context(), node, name)
			if strings.HasPrefix(name, "grpc_") && err != nil { // the node has had no call yet
				a.mustEtcdctl([]string{node}, "get", "greeting")
				_, err = a.metric(t.Context(), node, name)
			}
			assert.NoError(t, err)
		}
	}
	for _, survivorIsMaster := range []bool{true, false} {
		survivor := a.Master()
		if !survivorIsMaster {
			survivor = a.others(survivor)[0]
		}
		a.waitMetric(survivor, "etcd_server_has_leader", equals(1))
		a.waitMetric(survivor, "etcd_network_peer_round_trip_time_seconds_count", positive)
		a.KillNodes(a.others(survivor)...)
		a.waitMetric(survivor, "etcd_server_has_leader", equals(0))
		a.waitMetric(survivor, "etcd_network_peer_sent_failures_total", positive)
		_, err := a.etcdctl([]string{survivor}, "--command-timeout=3s", "put", "greeting", "lost")
		require.Error(t, err)
		a.waitMetric(survivor, "etcd_server_proposals_failed_total", positive)
		hasLeader, err := a.metric(t.Context(), survivor, "etcd_server_has_leader")
		require.NoError(t, err)
		require.Zero(t, hasLeader, "the survivor found a master without a majority")
		a.StartNodes(a.others(survivor)...)
		a.WaitHealthy()
	}
}
