package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/admin/internal/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// surveyWait is how long the status page waits for the other nodes, which it asks all at once.
const surveyWait = 500 * time.Millisecond

// survey returns a report of each node. local is what this node would answer itself.
func (s *Server) survey(local *client.Membership) *diagnosis.Cluster {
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

// expectedMembers returns the members, or the nodes of the file while this node knows of no cluster. This
// node is always among them.
func (s *Server) expectedMembers(local *client.Membership) []client.Member {
	members := slices.Clone(local.Members)
	for _, n := range s.cfg.Nodes {
		founding := len(local.Members) == 0
		if founding || n.Name == s.cfg.Name && local.Find(n.Name) == nil {
			members = append(members, client.Member{Name: n.Name, Voter: founding && !n.Learner, Datacentre: n.Datacentre,
				Witness: n.Witness, IPs: n.IPs, ClientPort: n.ClientPort})
		}
	}
	return members
}

// reportOf asks one member, and adds what this node knows of its connection to it.
func (s *Server) reportOf(ctx context.Context, m *client.Member, local *client.Membership) diagnosis.Report {
	if m.Name == s.cfg.Name {
		return diagnosis.Report{Member: *m, Answer: local, Connected: true}
	}
	r := diagnosis.Report{Member: *m}
	var err error
	if r.Answer, err = s.askMember(ctx, m, local.Cluster); err != nil {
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

// askMember asks at a member's client port, on a connection that ends with the answer.
func (s *Server) askMember(ctx context.Context, m *client.Member, incarnation string) (*client.Membership, error) {
	c, err := client.New(client.Config{Cluster: s.cfg.ClusterID, FixedNodes: true, TLS: s.cfg.Dialer.TLS, TLSOptional: s.cfg.Dialer.Optional,
		Nodes: []client.Node{{Name: m.Name, Addresses: s.clientAddresses(m)}}})
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // it never fails
	answer, err := c.Members(ctx, m.Name)
	switch {
	case err != nil:
		return nil, err
	case answer.Source != m.Name:
		return nil, fmt.Errorf("%s answers at its address", answer.Source)
	case answer.Cluster != incarnation && answer.Cluster != "" && incarnation != "":
		return nil, fmt.Errorf("a node of another cluster, %s, answers at its address", answer.Cluster)
	}
	return answer, nil
}

// clientAddresses lists a member's addresses from the log, then those from the file.
func (s *Server) clientAddresses(m *client.Member) []string {
	all := m.Addresses()
	for _, n := range s.cfg.Nodes {
		if n.Name == m.Name {
			all = append(all, n.Addresses(n.ClientPort)...)
		}
	}
	return slices.Compact(all)
}

// failureText says briefly why a node gave no answer.
func failureText(ctx context.Context, err error) string {
	if ctx.Err() != nil {
		return fmt.Sprintf("no answer within %v", surveyWait)
	}
	if e, ok := errors.AsType[*client.Error](err); ok && len(e.Failures) > 0 {
		err = e.Failures[0].Err
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno
	}
	return err.Error()
}
