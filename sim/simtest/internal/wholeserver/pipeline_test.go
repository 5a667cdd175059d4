package wholeserver

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// rawClient uses the native protocol without the Go client, which neither pipelines the requests of one
// caller nor has all commands.
type rawClient struct {
	*actor
	machine *host.Client
	dialer  certs.Dialer
	config  client.Config
}

func (a *actor) raw(user string) *rawClient {
	machine := a.w.host.AddClient()
	machine.Adopt(nil, user)
	return &rawClient{actor: a, machine: machine, dialer: certs.Dialer{TLS: a.tls(user), Connect: machine.Dial},
		config: machine.NativeConfig()}
}

// master waits for a master, and returns it.
func (w *world) master() peer.Node { return *w.nodes.Find(w.c.Master()) }

// send sends requests on a new connection, which is closed once ctx is done.
func (c *rawClient) send(ctx context.Context, n peer.Node, requests []byte) (net.Conn, error) {
	conn, err := c.dialer.Dial(ctx, n.Name, n.Addresses(n.ClientPort)[0])
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	// The node may not read on until its responses have been read. A failure also makes that read fail.
	go func() { _, _ = conn.Write(append(wire.AppendPrologue(nil, c.config.Cluster), requests...)) }()
	return conn, nil
}

// pipeline sends the calls in one write, and records them for package history. It returns the replies that
// have arrived.
func (c *rawClient) pipeline(ctx context.Context, n peer.Node, calls ...client.Call) (replies []wire.Reply, err error) {
	var requests []byte
	var ops []wire.Op
	var ends []func(wire.Reply, error)
	for _, call := range calls {
		ends = append(ends, c.config.Trace(ctx, call))
		if call.Update != nil {
			op := wire.UpdateOp(call.Update)
			if op == wire.OpSequence && c.chance(2) {
				op = wire.OpSyncedSequence // differs only in its opcode
			}
			opcode := wire.AppendCommand(nil, op)
			requests = slices.Concat(requests, opcode, wire.AppendUpdate(nil, call.Update)[len(opcode):])
			ops = append(ops, op)
		} else {
			requests = wire.AppendQuery(requests, wire.Consistency{}, call.Query)
			ops = append(ops, wire.QueryOp(call.Query))
		}
	}
	conn, err := c.send(ctx, n, requests)
	responses := bufio.NewReader(conn)
	for i, end := range ends {
		var reply wire.Reply
		if err == nil {
			reply, err = wire.ReadReply(responses, ops[i])
		}
		if err == nil {
			replies = append(replies, reply)
		}
		if reply.Err == nil {
			_ = c.w.served(ops[i], err)
		}
		unknown := []command.Code{command.CodeNoLongerMaster, command.CodeGoingDown}
		if err != nil || reply.Err != nil && slices.Contains(unknown, reply.Err.Code) {
			end(wire.Reply{}, client.ErrOutcomeUnknown)
		} else {
			end(reply, nil)
		}
	}
	return replies, err
}

// startPipelines starts an actor that sends many updates and reads of one key on a connection, without waiting
// for their responses.
func (w *world) startPipelines() {
	c := w.newActor("pipeliner").raw(app)
	round := 0
	c.repeat(leasePeriod, func() {
		round++
		n := w.master()
		_ = c.call(func(ctx context.Context) error { return c.pipelineRound(ctx, n, round) })
	})
}

func pipelineKey(round int) string { return fmt.Sprint(appPrefix, "pipeline/", round, "/key") }

// positionOf returns the position of the request that has written a value in its round.
func positionOf(value []byte) int {
	number, _, _ := strings.Cut(string(value), " ")
	position, _ := strconv.Atoi(number) // 0 if there is no value
	return position
}

// pipelineRound requires that the requests of a connection take effect in the order in which they were sent.
func (c *rawClient) pipelineRound(ctx context.Context, n peer.Node, round int) error {
	key := pipelineKey(round)
	calls := []client.Call{{Update: command.DeletePrefix{Prefix: pipelineKey(round - 1)}}}
	for i := range pick(c.actor, 3, 8, 20) {
		value := []byte(fmt.Sprint(i+1, " ", c.value()))
		set := command.Set{Key: key, Value: value}
		write := pick[command.Update](c.actor, set, set, command.Confirm(set), command.Sequence{Updates: []command.Update{set}})
		calls = append(calls, pick(c.actor, client.Call{Update: write},
			client.Call{Update: command.Replace{Key: key, Wanted: command.Some(value)}},
			client.Call{Query: command.MultiGetOption{Keys: []string{key}}}))
	}
	replies, err := c.pipeline(ctx, n, calls...)
	acknowledged := 0
	for i, reply := range replies {
		if reply.Err != nil {
			continue
		}
		if _, replaces := calls[i].Update.(command.Replace); replaces || calls[i].Query != nil {
			if seen := positionOf(first(append(reply.Options, reply.Option)).Bytes); seen < acknowledged || seen >= i {
				c.w.t.Errorf("connection order: request %d on %q saw the value of request %d, and request %d had succeeded",
					i, key, seen, acknowledged)
			}
		}
		if calls[i].Update != nil {
			acknowledged = i
		}
	}
	if c.w.host.LimitsMailbox() && closedAfterBusy(replies, err) {
		return nil
	}
	return err
}

// closedAfterBusy reports whether err is the end of a connection whose last response was "too many requests".
// The protocol closes the connection after that response.
func closedAfterBusy(replies []wire.Reply, err error) bool {
	if len(replies) == 0 || !errors.Is(err, io.EOF) {
		return false
	}
	last := replies[len(replies)-1].Err
	return last != nil && last.Code == command.CodeNotMaster && last.Message == wire.MsgBusy
}

func TestOnlyABusyResponseExcusesAClosedConnection(t *testing.T) {
	busy := wire.Reply{Err: &command.Error{Code: command.CodeNotMaster, Message: wire.MsgBusy}}
	other := wire.Reply{Err: &command.Error{Code: command.CodeNotMaster, Message: wire.MsgNotMaster}}
	require.True(t, closedAfterBusy([]wire.Reply{{}, busy}, io.EOF))
	require.False(t, closedAfterBusy([]wire.Reply{{}, busy}, os.ErrDeadlineExceeded))
	require.False(t, closedAfterBusy([]wire.Reply{busy, {}}, io.EOF))
	require.False(t, closedAfterBusy([]wire.Reply{other}, io.EOF))
	require.False(t, closedAfterBusy(nil, io.EOF))
}
