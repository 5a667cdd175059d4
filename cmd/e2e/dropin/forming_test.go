//go:build e2e

package dropin

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	health "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// blockCopy keeps the member from copying the data, with a directory in the way of the file that it would write. The
// member first needs that name to create its empty store.
func (m *member) blockCopy(ctx context.Context) {
	store := m.memberDir(m.name + ".db")
	for harness.Sleep(ctx, time.Millisecond) == nil {
		if _, err := os.Stat(store); err == nil && os.Mkdir(store+".part", 0o700) == nil {
			return
		}
	}
}

func (m *member) requireEtcdctlFails(args ...string) string {
	m.t.Helper()
	_, err := harness.Output("", etcdcluster.Etcdctl(m.t), append(args, "--endpoints", m.clients)...)
	require.Error(m.t, err, "etcdctl %v on %s", args, m.name)
	return err.Error()
}

// listenAsSystemd returns a function that waits for the next notification of the member.
func (m *member) listenAsSystemd() (next func() string) {
	socket := fmt.Sprint("@notify-", rand.Text())
	conn, err := net.ListenPacket("unixgram", socket)
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = conn.Close() })
	m.env = append(m.env, "NOTIFY_SOCKET="+socket)
	return func() string {
		message := make([]byte, 4096)
		require.NoError(m.t, conn.SetReadDeadline(time.Now().Add(timeout)))
		n, _, err := conn.ReadFrom(message)
		require.NoError(m.t, err)
		return string(message[:n])
	}
}

func TestAConvertedMemberServesOnceItHasNotifiedSystemd(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 3, "http")
	s.startEtcd()
	s.write()
	s.stop()
	m := s.members[2]
	systemd := m.listenAsSystemd()
	s.launchArakoon(s.members...)
	for !strings.HasPrefix(systemd(), "READY=1") {
	}
	require.Equal(t, "200", httpStatus(m.clients+"/readyz"))
}

func TestConversionAcknowledgesNothingOnOneDiskAndSurvivesTheLossOfItsFounder(t *testing.T) {
	s := newSite(t, etcdcluster.Current, 3, "http")
	s.startEtcd()
	s.write()
	snapshot := s.saveSnapshot()
	s.stop()
	s.restore(snapshot, s.members) // makes the first member the founder
	founder, others := s.members[0], s.members[1:]
	for _, m := range others {
		go m.blockCopy(t.Context())
	}
	systemd := founder.listenAsSystemd()
	s.launchArakoon(s.members...)
	founder.waitOutput("has copied 0%", "status")
	for message := ""; !strings.Contains(message, "has no master"); {
		message = systemd()
		require.NotContains(t, message, "READY")
	}

	for i, m := range s.members {
		m.requireEtcdctlFails("put", "key", "refused", "--command-timeout=1s")
		m.requireEtcdctlFails("endpoint", "health", "--command-timeout=1s")
		for _, path := range []string{"/health", "/readyz"} {
			response, err := http.Get(m.clients + path)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			require.Equal(t, http.StatusServiceUnavailable, response.StatusCode, "%s of %s", path, m.name)
		}
		checked, err := health.NewHealthClient(s.conns[i]).Check(t.Context(), &health.HealthCheckRequest{})
		require.NoError(t, err)
		require.Equal(t, health.HealthCheckResponse_NOT_SERVING, checked.Status)
		require.NotContains(t, m.log(), "ready to serve")
	}
	require.Zero(t, callUntilSuccess(t, pb.NewMaintenanceClient(s.conns[0]).Status, &pb.StatusRequest{}).Leader)
	require.Contains(t, founder.requireEtcdctlFails("snapshot", "save", snapshot, "--command-timeout=3s"), "--allow-stale")

	signalAndWait(syscall.SIGKILL, founder)
	others[0].waitLog("rename member.etcd to member")
	others[0].waitOutput("no running node has the data", "status")
	signalAndWait(syscall.SIGTERM, others...)
	for _, m := range others {
		etcdcluster.UndoConversion(t, m.dir, "")
	}
	launchAs(s.release.Etcd(t), others...)
	s.ledger.requireKept(t, s.conns[1])
	others[0].etcdctl("put", "key", "through etcd")

	s.launchArakoon(founder)
	founder.waitOutput("is absent", "status")
	out, err := harness.Output("", harness.Binary(t), "--endpoints", founder.clients, "node", "serve-alone", founder.name)
	require.Contains(t, fmt.Sprint(out, err), "are running and have not joined this node")
	founder.requireEtcdctlFails("put", "key", "refused", "--command-timeout=2s")
}

func TestAMemberThatReturnsToTheDiskOfItsSingleNodeClusterStopsAlone(t *testing.T) {
	members := newMembers(t, 3, "http", "http")
	first := members[0]
	first.set("INITIAL_CLUSTER=" + first.name + "=" + first.peers)
	start(first)
	first.etcdctl("put", "key", "old")
	signalAndWait(syscall.SIGTERM, first)
	image := filepath.Join(t.TempDir(), "image")
	require.NoError(t, os.CopyFS(image, os.DirFS(first.dir)))
	start(first)
	for i, m := range members[1:] {
		first.etcdctl("member", "add", m.name, "--peer-urls", m.peers)
		m.join(members[:i+1]...)
		start(m)
		first.waitVoters(i + 2)
	}
	first.etcdctl("put", "key", "new")

	// The old disk elects itself while the others are down, which would otherwise inform it in time.
	signalAndWait(syscall.SIGKILL, members...)
	require.NoError(t, os.RemoveAll(first.dir))
	require.NoError(t, os.Rename(image, first.dir))
	require.NoError(t, os.Chmod(first.dir, 0o700))
	start(first)
	start(members[1:]...)
	first.waitLog("this node has stopped and keeps its history")
	require.Contains(t, members[1].etcdctl("get", "key"), "new")
	members[1].etcdctl("put", "key", "newer")
	members[1].waitOutput("It has yielded", "status")
}

func TestStatusWithAPasswordNoticesAnEndpointOfAnotherCluster(t *testing.T) {
	var endpoints []string
	for range 2 {
		m := newMembers(t, 1, "http", "http")[0]
		start(m)
		m.etcdctl("user", "add", "root:secret")
		m.etcdctl("user", "grant-role", "root", "root")
		m.etcdctl("auth", "enable")
		require.Contains(t, m.arakoon("status", "--user", "root:secret"), "healthy")
		endpoints = append(endpoints, m.clients)
	}
	_, err := harness.Output("", harness.Binary(t), "status", "--user", "root:secret", "--endpoints", strings.Join(endpoints, ","))
	require.ErrorContains(t, err, "two different clusters")
}
