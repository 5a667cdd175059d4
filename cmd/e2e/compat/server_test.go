//go:build e2e

package compat

import (
	"context"
	"crypto/tls"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// variant is a configuration of the server that must not affect any response.
type variant struct {
	name string
	tls  bool // the client port requires mutual TLS
	tiny bool // segment rolls, checkpoints, compression and collapses happen during the replay
}

// testServer describes how to connect to a one-node cluster that runs in this process.
type testServer struct {
	clusterID string
	addr      string
	dialer    certs.Dialer
}

// startServer starts an empty server and waits until it serves consistent reads.
func startServer(t *testing.T, v variant, clusterID string) *testServer {
	s := &testServer{clusterID: clusterID}
	cfg := server.Config{
		ClusterID: clusterID, Name: nodeName, Home: harness.Dir(t),
		Functions: functions(),
		Nodes:     []peer.Node{{Name: nodeName, IPs: []string{"127.0.0.1"}}},
		Settings:  config.Settings{LeasePeriod: 2 * time.Second, RetentionBytes: config.Off},
	}
	if v.tiny {
		cfg.TLogMaxEntries = 10
		cfg.TLogMaxSize = 64 << 10
		cfg.CheckpointEntries = 20
		cfg.CheckpointPeriod = time.Second
		cfg.RetentionBytes = 64 << 10
		cfg.RetentionEntries = 10
	}
	if v.tls {
		s.dialer.TLS = enableTLS(t, &cfg)
	}
	node, err := server.Start(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, node.Close()) })
	s.addr = node.ClientAddrs()[0].String()

	c, err := client.New(client.Config{
		Cluster: clusterID,
		TLS:     s.dialer.TLS,
		Nodes:   []client.Node{{Name: nodeName, Addresses: []string{s.addr}}},
	})
	require.NoError(t, err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	_, err = c.KeyCount(ctx)
	require.NoError(t, err, "waiting for the node to become master")

	// Some requests are served from the published status, which may lag behind that first read.
	require.NoError(t, harness.Poll(ctx, harness.Timeout, func() error {
		if status := node.Status(); status.Applied == 0 || !status.Serving {
			return errors.New("the node's status does not show that it serves")
		}
		return nil
	}))
	return s
}

// enableTLS makes the client port require mutual TLS, and returns the configuration for a client.
func enableTLS(t *testing.T, cfg *server.Config) *tls.Config {
	const user = "replayer"
	ca, err := authority.Create(filepath.Join(cfg.Home, "tls"), time.Now().AddDate(1, 0, 0))
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: nodeName, Node: true}))
	require.NoError(t, ca.Issue(authority.Subject{Name: user}))
	cfg.TLS = server.TLS{
		Paths:           certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath(nodeName), Key: ca.KeyPath(nodeName)},
		Service:         true,
		ValidateService: true,
	}
	clientTLS, err := client.LoadTLS(ca.CAPath(), ca.CertPath(user), ca.KeyPath(user))
	require.NoError(t, err)
	return clientTLS
}
