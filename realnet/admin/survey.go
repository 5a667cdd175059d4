package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// surveyWait is how long the status page waits for responses from the other nodes, which are
// queried in parallel.
const surveyWait = 500 * time.Millisecond

// survey queries all other nodes and returns a report for each node. The argument local serves as
// this node's own response.
func (s *Server) survey(local *clusterinfo.Membership) *diagnosis.Cluster {
	ctx, cancel := context.WithTimeout(context.Background(), surveyWait)
	defer cancel()
	members := s.expectedMembers(local)
	c := &diagnosis.Cluster{Local: local, LeasePeriod: s.cfg.LeasePeriod, Nodes: make([]diagnosis.Report, len(members))}
	var wg sync.WaitGroup
	for i := range members {
		wg.Go(func() { c.Nodes[i] = s.reportOf(ctx, &members[i], local) })
	}
	wg.Wait()
	return c
}

// expectedMembers returns the cluster's members, or the nodes in the configuration file if this
// node has not joined a cluster yet. The result always includes this node.
func (s *Server) expectedMembers(local *clusterinfo.Membership) []clusterinfo.Member {
	members := slices.Clone(local.Members)
	for _, n := range s.cfg.Nodes {
		founding := len(local.Members) == 0
		if founding || n.Name == s.cfg.Name && local.Find(n.Name) == nil {
			members = append(members, clusterinfo.Member{Name: n.Name, Voter: founding && !n.Learner, Datacentre: n.Datacentre,
				Witness: n.Witness, IPs: n.IPs, ClientPort: n.ClientPort})
		}
	}
	return members
}

// reportOf queries one member and combines the response with the state of this node's peer
// connection to that member.
func (s *Server) reportOf(ctx context.Context, m *clusterinfo.Member, local *clusterinfo.Membership) diagnosis.Report {
	if m.Name == s.cfg.Name {
		return diagnosis.Report{Member: *m, Response: local, Connected: true}
	}
	r := diagnosis.Report{Member: *m}
	var err error
	r.Response, err = s.askMember(ctx, m, local.Cluster)
	if err != nil {
		r.Failure = failureText(ctx, err)
	}
	if p := s.peers.Peer(m.Name); p != nil {
		r.Connected = p.Connected()
		if ended := p.LastDisconnect(); !r.Connected && !ended.IsZero() {
			r.Disconnected = time.Since(ended)
		}
	}
	return r
}

// askMember requests the membership from a member's client port, using a short-lived connection. It
// returns an error if the response comes from a different node or cluster.
func (s *Server) askMember(ctx context.Context, m *clusterinfo.Member, incarnation string) (*clusterinfo.Membership, error) {
	c, err := client.New(client.Config{Cluster: s.cfg.ClusterID, FixedNodes: true, TLS: s.cfg.Dialer.TLS, TLSOptional: s.cfg.Dialer.Optional,
		Nodes: []client.Node{{Name: m.Name, Addresses: s.clientAddresses(m)}}})
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // Close never fails
	resp, err := c.Admin().Members(ctx, m.Name)
	switch {
	case err != nil:
		return nil, err
	case resp.Source != m.Name:
		return nil, fmt.Errorf("a different node, %s, is listening at this address", resp.Source)
	case resp.Health == nil:
		return nil, errors.New("the response contains no health report")
	case resp.Fenced && resp.Cluster != incarnation:
		return nil, fmt.Errorf("a fenced node of the former cluster %s is listening at this address", resp.Cluster)
	case resp.Cluster != incarnation && resp.Cluster != "" && incarnation != "":
		return nil, fmt.Errorf("a node of another cluster, %s, is listening at this address", resp.Cluster)
	}
	return resp, nil
}

// clientAddresses returns a member's client addresses as recorded in the log, followed by those in
// the configuration file.
func (s *Server) clientAddresses(m *clusterinfo.Member) []string {
	all := m.Addresses()
	for _, n := range s.cfg.Nodes {
		if n.Name == m.Name {
			all = append(all, n.Addresses(n.ClientPort)...)
		}
	}
	return slices.Compact(all)
}

// failureText returns a short explanation of why a query to a node failed.
func failureText(ctx context.Context, err error) string {
	if ctx.Err() != nil {
		return fmt.Sprintf("no response within %v", surveyWait)
	}
	if e, ok := errors.AsType[*client.Error](err); ok && len(e.Failures) > 0 {
		err = e.Failures[0].Err
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno
	}
	return err.Error()
}
