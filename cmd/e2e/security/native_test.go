//go:build e2e

package security

import (
	"bufio"
	"context"
	"net"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// newClient returns a well-behaved client that is closed when ctx ends.
func (a *attacker) newClient(ctx context.Context, config client.Config) *client.Client {
	cl, err := client.New(config)
	require.NoError(a.t, err)
	context.AfterFunc(ctx, func() { _ = cl.Close() })
	return cl
}

// rawClient is a connection to a client port on which the prologue has been sent.
type rawClient struct {
	net.Conn
	reader *bufio.Reader
}

func (a *attacker) dialClient(ctx context.Context, node string) (*rawClient, error) {
	conn, err := a.dial(ctx, a.cluster.Address(node))
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(a.prologue()); err != nil {
		return nil, err
	}
	return &rawClient{conn, bufio.NewReader(conn)}, nil
}

func (a *attacker) prologue() []byte { return wire.AppendPrologue(nil, a.clusterID) }

// roundTrip sends a request and reads the response. A refusal by the node is not an error.
func (c *rawClient) roundTrip(op wire.Op, request []byte) (wire.Reply, error) {
	if _, err := c.Write(request); err != nil {
		return wire.Reply{}, err
	}
	return wire.ReadReply(c.reader, op)
}

// call sends a request on a new connection. It returns an error if the request fails or is refused.
func (a *attacker) call(ctx context.Context, node string, op wire.Op, request []byte) error {
	c, err := a.dialClient(ctx, node)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	return c.mustServe(op, request)
}

// mustServe is like roundTrip, but also returns an error if the node refuses the request.
func (c *rawClient) mustServe(op wire.Op, request []byte) error {
	reply, err := c.roundTrip(op, request)
	if err == nil && reply.Err != nil {
		return reply.Err
	}
	return err
}

// apply sends the updates one after the other and ignores the results, because a node may refuse
// them. Each update gets its own connection, because the node may also close it.
func (a *attacker) apply(ctx context.Context, node string, updates ...command.Update) {
	for _, u := range updates {
		if c, err := a.dialClient(ctx, node); err == nil {
			a.hits.Add(1)
			_, _ = c.roundTrip(wire.UpdateOp(u), wire.AppendUpdate(nil, u))
			_ = c.Close()
		}
	}
}

// repeatRequest repeats a request on each of several connections until ctx ends. It waits for each
// response, and reconnects after a failure.
func (a *attacker) repeatRequest(ctx context.Context, node string, connections int, op wire.Op, request []byte) {
	times(connections, func(int) {
		for ctx.Err() == nil {
			if c, err := a.dialClient(ctx, node); err == nil {
				for err == nil {
					a.hits.Add(1)
					_, err = c.roundTrip(op, request)
				}
				_ = c.Close()
			}
			time.Sleep(retryPause)
		}
	})
}

// pipeline sends the same requests on each of several connections, and reads no response.
func (a *attacker) pipeline(ctx context.Context, node string, connections int, requests []byte) {
	times(connections, func(int) {
		c, err := a.dialClient(ctx, node)
		if err != nil {
			return
		}
		shrinkReadBuffer(c.Conn)
		// The attacker's send buffers would otherwise take a GiB of memory on the nodes' machine.
		guard.BoundUnsent(c.Conn)
		a.hits.Add(1)
		_, _ = c.Write(requests)
		<-ctx.Done()
	})
}

// checkpointAll makes every node write a checkpoint, and waits for them. An attack is still
// meaningful if that fails.
func (a *attacker) checkpointAll(ctx context.Context) {
	forEach(a.cluster.Names(), func(name string) {
		_ = a.call(ctx, name, wire.OpFlushStore, wire.AppendCommand(nil, wire.OpFlushStore))
	})
}

func encodeQuery(q command.Query) []byte { return wire.AppendQuery(nil, wire.Consistency{}, q) }
