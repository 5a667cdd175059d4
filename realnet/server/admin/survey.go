package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/survey"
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
	options := survey.Options{ClusterID: s.cfg.ClusterID, Dialer: s.cfg.Dialer, Timeout: surveyWait}
	result := survey.Query(ctx, options, client.Node{Name: m.Name, Addresses: s.clientAddresses(m)})
	r := diagnosis.Report{Member: *m, Response: result.Membership}
	if r.Health() == nil {
		r.Response = nil
		r.Err = result.Err
		r.Failure = failureText(ctx, cmp.Or(result.Err, errors.New("the response contains no health report")))
	}
	if p := s.peers.Peer(m.Name); p != nil {
		r.Connected = p.Connected()
		if ended := p.LastDisconnect(); !r.Connected && !ended.IsZero() {
			r.Disconnected = time.Since(ended)
		}
	}
	return r
}

// recentSurvey returns a shared result of survey, which the caller must not modify.
func (s *Server) recentSurvey() *diagnosis.Cluster {
	return s.lastSurvey.get(func() *diagnosis.Cluster { return s.survey(new(s.Membership())) })
}

// Alarms implements backend.Admin.
func (s *Server) Alarms() (all []backend.Alarms) {
	for _, r := range s.recentSurvey().Nodes {
		if h := r.Health(); h != nil {
			all = append(all, backend.Alarms{Member: r.Name, NoSpace: h.DiskLow || h.SizeExceeded,
				Corrupt: h.Diverged || h.Damaged})
		}
	}
	return all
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
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno
	}
	return err.Error()
}
