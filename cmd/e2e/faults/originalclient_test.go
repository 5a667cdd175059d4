//go:build e2e

package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The read and the update each have their own client, so that each is the first request on a
// connection that was idle while the master stopped.
func TestOriginalClientSurvivesAStopOfTheMaster(t *testing.T) {
	// The lease is longer than usual, because an unplanned election could leave the outcome of an update unknown.
	cluster, _ := harness.StartCluster(t, localcluster.Options{Lease: 4 * time.Second})
	ctx := waitContext(t)
	require.NoError(t, harness.WaitHealthy(ctx, cluster))
	reader := newOriginalClient(t, cluster)
	writer := newOriginalClient(t, cluster)
	_, err := writer.update(ctx, command.Set{Key: "k", Value: []byte("before")})
	require.NoError(t, err)
	_, err = reader.read(ctx, command.Get{Key: "k"})
	require.NoError(t, err)
	require.Equal(t, writer.master, reader.master)

	require.NoError(t, cluster.Stop(writer.master))

	reply, err := reader.read(ctx, command.Get{Key: "k"})
	if assert.NoError(t, err, "the next read") {
		assert.Equal(t, "before", string(reply.Bytes))
	}
	reply, err = writer.update(ctx, command.Replace{Key: "k", Wanted: command.Some([]byte("after"))})
	require.NoError(t, err, "the next update")
	require.Equal(t, "before", string(reply.Option.Bytes), "the update was executed twice")
}

// originalClient has the retry rules of the Python client of the OCaml Arakoon. It keeps its
// connection to the master, and reads from it only after it has sent a request.
type originalClient struct {
	cluster *localcluster.Cluster

	master    string // the node to which conn leads, or "" if there is no connection
	conn      net.Conn
	responses *bufio.Reader
}

var errNoMaster = errors.New("no node reports itself as the master")

func newOriginalClient(t *testing.T, cluster *localcluster.Cluster) *originalClient {
	c := &originalClient{cluster: cluster}
	t.Cleanup(c.disconnect)
	return c
}

func (c *originalClient) read(ctx context.Context, q command.Query) (wire.Reply, error) {
	return c.call(ctx, wire.QueryOp(q), wire.AppendQuery(nil, wire.Consistency{}, q), retriesRead)
}

func (c *originalClient) update(ctx context.Context, u command.Update) (wire.Reply, error) {
	return c.call(ctx, wire.UpdateOp(u), wire.AppendUpdate(nil, u), retriesUpdate)
}

func retriesUpdate(err error) bool {
	refusal, responded := errors.AsType[*command.Error](err)
	return errors.Is(err, errNoMaster) || responded && refusal.Code == command.CodeNotMaster
}

func retriesRead(err error) bool {
	refusal, responded := errors.AsType[*command.Error](err)
	return retriesUpdate(err) || !responded || refusal.Code == command.CodeGoingDown
}

// call sends a request to the master, and repeats it on a new connection while retries accepts the error.
func (c *originalClient) call(ctx context.Context, op wire.Op, request []byte, retries func(error) bool) (wire.Reply, error) {
	for {
		var reply wire.Reply
		err := c.findMaster()
		if err == nil {
			reply, err = c.exchange(op, request)
		}
		if err == nil || !retries(err) {
			return reply, err
		}
		c.disconnect()
		if harness.Sleep(ctx, 20*time.Millisecond) != nil {
			return reply, fmt.Errorf("no attempt succeeded before the deadline: %w", err)
		}
	}
}

// findMaster connects to the node that reports itself as the master, unless there is a connection.
func (c *originalClient) findMaster() error {
	if c.master != "" {
		return nil
	}
	request := wire.AppendCommand(wire.AppendPrologue(nil, c.cluster.Config().ClusterID), wire.OpWhoMaster)
	for _, name := range c.cluster.Names() {
		conn, err := net.DialTimeout("tcp", c.cluster.Address(name), harness.Timeout)
		if err != nil {
			continue
		}
		c.conn = conn
		c.responses = bufio.NewReader(conn)
		if reply, err := c.exchange(wire.OpWhoMaster, request); err == nil && string(reply.Option.Bytes) == name {
			c.master = name
			return nil
		}
		c.disconnect()
	}
	return errNoMaster
}

// exchange sends one request and reads its response. It returns an error response as a *command.Error.
func (c *originalClient) exchange(op wire.Op, request []byte) (wire.Reply, error) {
	_ = c.conn.SetDeadline(time.Now().Add(harness.Timeout)) // any error is reported by Write
	if _, err := c.conn.Write(request); err != nil {
		return wire.Reply{}, err
	}
	reply, err := wire.ReadReply(c.responses, op)
	if err == nil && reply.Err != nil {
		return reply, reply.Err
	}
	return reply, err
}

func (c *originalClient) disconnect() {
	if c.conn != nil {
		_ = c.conn.Close() // the node may have closed the connection already
	}
	c.conn = nil
	c.master = ""
}
