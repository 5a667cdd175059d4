// Package testserver replaces the package with which the storage tests of Kubernetes start an
// embedded etcd. It returns clients of the store under test instead.
package testserver

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
)

// NewTestConfig returns a placeholder configuration, which RunEtcd ignores. The upstream tests only
// change WatchProgressNotifyInterval, which is fixed at one second in the server under test.
func NewTestConfig(testing.TB) *embed.Config { return embed.NewConfig() }

// RunEtcd returns a client of a new cluster with one member.
func RunEtcd(t testing.TB, _ *embed.Config) *kubernetes.Client {
	t.Helper()
	cluster := control.NewCluster(t, control.Spec{Members: 1})
	c, err := kubernetes.New(clientv3.Config{Endpoints: cluster.Endpoints, DialTimeout: 10 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	recorder := storagetesting.NewKubernetesRecorder(c.Kubernetes)
	c.KV = storagetesting.NewKVRecorder(c.KV, recorder)
	c.Kubernetes = recorder
	return c
}
