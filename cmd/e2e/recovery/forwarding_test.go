//go:build e2e && linux

package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestPartlyPartitionedFollowerIsNotReady(t *testing.T) {
	harness.RequireTools(t, "tc")
	withCable(t, node2, func(c *cluster, cable cable) {
		c.bootstrap()
		c.MoveMaster(node1)
		c.WaitHealthy()
		conn, err := harness.DialEtcd(c.Cluster, node2)
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		put := func() error {
			_, err := pb.NewKVClient(conn).Put(t.Context(), &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 3000)})
			return err
		}
		require.NoError(t, put())

		cable.dropLargePackets()
		require.Error(t, put())
		const symptom = "forwarded updates do not reach the master"
		require.Contains(t, c.MustFail("node", "health", node2), symptom+" "+node1)
		response, err := http.Get(fmt.Sprintf("http://%s:%d/health", farAddress, c.Config().Nodes[2].EtcdPort))
		require.NoError(t, err)
		health, err := io.ReadAll(response.Body)
		require.NoError(t, errors.Join(err, response.Body.Close()))
		require.Contains(t, string(health), symptom)

		ip(t, "link", "set", "near", "mtu", "1500")
		t.Log(c.WaitForAdvice(symptom + " " + node1))
		log, err := os.ReadFile(filepath.Join(filepath.Dir(c.Dir()), node2+".log"))
		require.NoError(t, err)
		require.Contains(t, string(log), symptom+" "+node1)
		c.WaitFor("readiness without any update", func(ctx context.Context) error { return harness.Ready(ctx, c.Cluster, node2) })
		require.NoError(t, put())
	})
}
