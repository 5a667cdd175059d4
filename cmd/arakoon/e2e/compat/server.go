package compat

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// startTimeout bounds the wait for a fresh server's first mastership.
const startTimeout = 30 * time.Second

// server is a fresh one-node cluster in this process, on the real disk.
type server struct {
	*realnet.Server
	cluster string
	home    string
	addr    string
	dialer  certs.Dialer
}

// tiny makes everything happen while the rows are replayed that otherwise takes
// hours: rolls, checkpoints, compression and collapse.
func tiny(c *realnet.Config) {
	c.TLogMaxEntries, c.TLogMaxSize = 10, 64<<10
	c.CheckpointEntries, c.CheckpointPeriod = 20, time.Second
	c.RetentionBytes, c.RetentionEntries = 64<<10, 10
}

// lock lets the client port speak mutual TLS only, and returns what a client needs for it.
func lock(c *realnet.Config) (*tls.Config, error) {
	const user = "golden"
	ca, err := authority.Create(filepath.Join(c.Home, "tls"), time.Now().AddDate(1, 0, 0))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(ca.Issue(authority.Subject{Name: nodeName, Node: true}), ca.Issue(authority.Subject{Name: user})); err != nil {
		return nil, err
	}
	c.TLS = realnet.TLS{Paths: certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath(nodeName), Key: ca.KeyPath(nodeName)}, Service: true, ValidateService: true}
	return client.LoadTLS(ca.CAPath(), ca.CertPath(user), ca.KeyPath(user))
}

func startServer(clusterID string) (*server, error) {
	home, err := os.MkdirTemp("", "arakoon-golden-")
	if err != nil {
		return nil, err
	}
	s := &server{cluster: clusterID, home: home}
	cfg := realnet.Config{
		ClusterID: clusterID, Name: nodeName, Home: home, LeasePeriod: 2 * time.Second, Functions: functions(),
		Nodes: []peer.Node{{Name: nodeName, IPs: []string{"127.0.0.1"}}},
	}
	if os.Getenv(localcluster.TinyEnv) != "" {
		tiny(&cfg)
	}
	if os.Getenv(localcluster.TLSEnv) != "" {
		s.dialer.TLS, err = lock(&cfg)
	}
	if err == nil {
		s.Server, err = realnet.Start(cfg)
	}
	if err != nil {
		_ = os.RemoveAll(home)
		return nil, err
	}
	s.addr = s.ClientAddrs()[0].String()
	if err := s.waitForMaster(); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

func (s *server) waitForMaster() error {
	c, err := client.New(client.Config{Cluster: s.cluster, TLS: s.dialer.TLS, Nodes: []client.Node{{Name: nodeName, Addresses: []string{s.addr}}}})
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if _, err := c.KeyCount(ctx); err != nil {
		return fmt.Errorf("the server does not come up: %w", err)
	}
	return nil
}

func (s *server) dial() (net.Conn, error) {
	return s.dialer.Dial(context.Background(), nodeName, s.addr)
}

func (s *server) stop() {
	_ = s.Close() // its data is thrown away
	_ = os.RemoveAll(s.home)
}
