package client_test

import (
	"bytes"
	"context"
	"io"
	"log"
	"net"
	"os"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/servertest"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// startNode starts an empty single-node cluster in this process. The cluster is named "ricky" and
// the node "arakoon_0". startNode returns the address of the client port and a function that stops
// the node and deletes its files.
func startNode() (address string, stop func()) {
	home, err := os.MkdirTemp("", "arakoon-example-")
	if err != nil {
		log.Fatal(err)
	}
	srv, err := servertest.Start(server.Config{
		ClusterID: "ricky", Name: "arakoon_0",
		Nodes: peer.Nodes{{Name: "arakoon_0", IPs: []string{"127.0.0.1"}}}, Home: home,
		Limits:       guard.Limits{HandshakeMS: int(nettest.Timeout.Milliseconds())},
		NodeSettings: config.NodeSettings{StoreCache: 8 << 20},
	})
	if err != nil {
		log.Fatal(err)
	}
	return srv.ClientAddrs()[0].String(), func() {
		if err := srv.Close(); err != nil {
			log.Fatal(err)
		}
		if err := os.RemoveAll(home); err != nil {
			log.Fatal(err)
		}
	}
}

// newExampleClient starts a node and returns a client for it, and a function that stops both.
func newExampleClient(options ...func(*client.Config)) (c *client.Client, cleanup func()) {
	address, stop := startNode()
	cfg := client.Config{
		Endpoints:       []string{address},
		DialTimeout:     nettest.Timeout,
		StallTimeout:    nettest.Timeout,
		ResponseTimeout: nettest.Timeout,
	}
	for _, option := range options {
		option(&cfg)
	}
	c, err := client.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	return c, func() {
		_ = c.Close()
		stop()
	}
}

// loseFirstResponse makes the client lose the response to its first request that contains key.
func loseFirstResponse(key string) func(*client.Config) {
	return func(cfg *client.Config) {
		triggered := new(atomic.Bool)
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &lossyConn{Conn: nc, key: []byte(key), triggered: triggered}, nil
		}
	}
}

// lossyConn is a connection that fails when the response to a request containing key arrives.
type lossyConn struct {
	net.Conn
	key       []byte
	triggered *atomic.Bool // shared by all connections, so that only one of them fails
	failing   atomic.Bool
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, c.key) && c.triggered.CompareAndSwap(false, true) {
		c.failing.Store(true)
	}
	return c.Conn.Write(b)
}

func (c *lossyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.failing.Load() {
		return 0, io.EOF
	}
	return n, err
}
