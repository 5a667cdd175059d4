package client

import (
	"context"
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Admin provides the calls that inspect and manage a cluster: its nodes, users, roles and features.
// Obtain one from [Client.Admin].
//
// An Admin uses the connections, the credentials and the retry rules of its Client, and returns the
// same errors. It connects to the client port of the nodes, not to their admin port. It is safe for
// concurrent use, and is valid until the Client is closed.
type Admin struct {
	client *Client
}

// Admin returns the administrative calls of the cluster. It does not contact any node.
func (c *Client) Admin() Admin { return Admin{client: c} }

// Discover returns the cluster ID and the nodes that the Client knows. If the Config has Endpoints or
// no Cluster, it first waits until a node has responded, as every other call does. The first address
// of a node is its configured one, if it has one.
//
// The result includes the nodes at endpoints that belong to another cluster with the same ID. The Client sends them no
// requests, but a report that omitted them would hide that there are two clusters.
func (a Admin) Discover(ctx context.Context) (cluster string, nodes []Node, err error) {
	c := a.client
	if err := c.awaitEndpoints(ctx, &attemptLog{}, ErrUnavailable); err != nil {
		if e, ok := errors.AsType[*Error](err); ok {
			e.Op = "IDENTIFY" // the request has no opcode
		}
		return "", nil, err
	}
	known, _ := c.directory.candidates()
	for _, n := range known {
		n.mu.Lock()
		nodes = append(nodes, Node{Name: n.name, Addresses: slices.Clone(n.addresses)})
		n.mu.Unlock()
	}
	return c.endpoints.clusterID(), c.endpoints.appendUnrelated(nodes), nil
}

// Members returns the cluster membership as reported by the named node, or by the master if node is
// empty. The OCaml Arakoon does not support the request, so Members returns [ErrRefused] with
// the code [command.CodeUserHookNotFound].
func (a Admin) Members(ctx context.Context, node string) (*clusterinfo.Membership, error) {
	reply, err := a.client.onNode(ctx, node, request{op: wire.OpUserHook, frame: membersRequest(), exclusive: true})
	if err != nil {
		return nil, err
	}
	return decodeMembers(reply.Bytes)
}

// WhoMaster returns the name of the current master. It blocks until a master is found or ctx is
// done.
func (a Admin) WhoMaster(ctx context.Context) (string, error) {
	c := a.client
	s := attemptLog{op: wire.OpWhoMaster}
	if err := ctx.Err(); err != nil {
		return "", c.failCall(&s, ErrNoMaster, err)
	}
	if err := c.awaitEndpoints(ctx, &s, ErrNoMaster); err != nil {
		return "", err
	}
	var election electionWait
	for {
		s.attempts++
		round, err := c.finder.ask(ctx)
		if err != nil {
			return "", c.failCall(&s, ErrNoMaster, err)
		}
		if round.master != nil {
			return round.master.name, nil
		}
		for _, f := range round.failures {
			s.recordFailure(f.Endpoint, f.Err)
		}
		if err := election.pause(ctx, c); err != nil {
			return "", c.failCall(&s, ErrNoMaster, err)
		}
	}
}

// AskMaster asks the named node which node it considers to be the master. The result is empty if
// the node is not aware of a master. If node is empty, the request is sent to the master.
func (a Admin) AskMaster(ctx context.Context, node string) (string, error) {
	r, err := a.client.sendCommand(ctx, node, wire.OpWhoMaster)
	return string(r.Option.Bytes), err
}

// Ping returns the server identification of the named node, for example "Arakoon 1.9.25". If node
// is empty, the request is sent to the master.
func (a Admin) Ping(ctx context.Context, node string) (string, error) {
	c := a.client
	if err := c.awaitEndpoints(ctx, &attemptLog{op: wire.OpPing}, ErrUnavailable); err != nil {
		return "", err
	}
	r := request{op: wire.OpPing, frame: wire.AppendPing(nil, "arakoon-go", c.endpoints.clusterID())}
	reply, err := c.onNode(ctx, node, r)
	return string(reply.Bytes), err
}

// Version returns the version of the named node, or of the master if node is empty.
func (a Admin) Version(ctx context.Context, node string) (clusterinfo.Version, error) {
	r, err := a.client.sendCommand(ctx, node, wire.OpVersion)
	return clusterinfo.Version{
		Major: int(r.Version[0]),
		Minor: int(r.Version[1]),
		Patch: int(r.Version[2]),
		Info:  string(r.Bytes),
	}, err
}

// CurrentState returns the state of the named node, or of the master if node is empty. The result
// is one of the state names of the OCaml Arakoon, such as "Stable_master", and is intended for
// display.
func (a Admin) CurrentState(ctx context.Context, node string) (string, error) {
	r, err := a.client.sendCommand(ctx, node, wire.OpCurrentState)
	return string(r.Bytes), err
}

// ExpectProgressPossible reports whether the named node expects that the cluster can currently
// commit updates. If node is empty, the request is sent to the master.
func (a Admin) ExpectProgressPossible(ctx context.Context, node string) (bool, error) {
	r, err := a.client.sendCommand(ctx, node, wire.OpExpectProgressPossible)
	return r.Found, err
}

// FlushStore makes the named node write its applied state to its store file. If node is empty, the
// request is sent to the master.
func (a Admin) FlushStore(ctx context.Context, node string) error {
	_, err := a.client.sendCommand(ctx, node, wire.OpFlushStore)
	return err
}

// DropMaster makes the named node give up the master role and refrain from campaigning for a while.
// It has no effect on a node that is not the master. If node is empty, the request is sent to the
// current master.
func (a Admin) DropMaster(ctx context.Context, node string) error {
	// Resolve the master's name once. Otherwise a retry could make the next master step down as
	// well.
	if node == "" {
		m, err := a.WhoMaster(ctx)
		if err != nil {
			return err
		}
		node = m
	}
	_, err := a.client.sendCommand(ctx, node, wire.OpDropMaster)
	return err
}

// Statistics returns the statistics of the named node as a tree of named values. If node is empty,
// the request is sent to the master.
func (a Admin) Statistics(ctx context.Context, node string) (clusterinfo.Statistic, error) {
	r, err := a.client.sendCommand(ctx, node, wire.OpStatistics)
	if err != nil {
		return clusterinfo.Statistic{}, err
	}
	f, err := wire.DecodeFields(r.Bytes)
	return statistic(f), err
}

func statistic(f wire.Field) clusterinfo.Statistic {
	s := clusterinfo.Statistic{Name: f.Name, Value: f.Float}
	if f.Type == wire.FieldInt32 || f.Type == wire.FieldInt64 {
		s.Value = float64(f.Int)
	}
	if f.Type == wire.FieldList {
		s.List = []clusterinfo.Statistic{} // non-nil, to distinguish an empty group from a number
	}
	for _, e := range f.List {
		s.List = append(s.List, statistic(e))
	}
	return s
}
