package client_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// startNode starts an empty single-node cluster. The cluster is named "ricky" and the node "arakoon_0".
// startNode returns the address of the client port and a function that stops the node and deletes its
// files.
//
// The node runs in a child process. If a test of this package imported the server, "go mod tidy" would
// fetch the server's dependencies for every program that uses the client.
func startNode() (address string, stop func()) {
	node := exec.Command("go", "run", "../internal/servertest/examplenode")
	node.Stderr = os.Stderr
	input, inputErr := node.StdinPipe()
	output, outputErr := node.StdoutPipe()
	if err := cmp.Or(inputErr, outputErr, node.Start()); err != nil {
		log.Fatal(err)
	}
	if _, err := fmt.Fscanln(output, &address); err != nil {
		log.Fatal("the node has not started: ", err)
	}
	return address, func() {
		if err := cmp.Or(input.Close(), node.Wait()); err != nil {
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
