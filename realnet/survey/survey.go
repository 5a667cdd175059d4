// Package survey asks every node of a cluster for its view of the membership. Commands use it to find
// the master, and a node with unreadable files uses it to decide whether it may rejoin empty.
//
// A survey uses the client ports, which unlike the admin ports are always reachable from other
// machines. This package is not a supported API.
package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// Options holds the settings of a survey.
type Options struct {
	ClusterID string
	// Incarnation, if not empty, restricts the member lists that Run follows to those of one cluster.
	Incarnation string
	Dialer      certs.Dialer
	// Timeout limits the whole survey. Once the master has responded, the remaining nodes get at most
	// Grace.
	Timeout, Grace time.Duration
}

// DefaultGrace is the usual value of Options.Grace.
const DefaultGrace = 200 * time.Millisecond

// Result is the outcome of querying one node at one set of addresses.
type Result struct {
	Node client.Node
	// Listed is the entry in another node's response that led to the query. It is nil if the caller
	// named the node.
	Listed     *clusterinfo.Member
	Membership *clusterinfo.Membership // nil if Err is set
	Err        error
}

// Query fetches the membership from one node, within o.Timeout.
func Query(ctx context.Context, o Options, n client.Node) Result {
	c, err := client.New(client.Config{
		Cluster: o.ClusterID, Nodes: []client.Node{n}, FixedNodes: true,
		TLS: o.Dialer.TLS, TLSOptional: o.Dialer.Optional, Dial: o.Dialer.Connect,
		Rand: rand.NewPCG(1, 1), // one query needs no jitter, and a simulation must be repeatable
	})
	if err != nil {
		return Result{Node: n, Err: err}
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	m, err := c.Admin().Members(ctx, n.Name)
	if err == nil && m.Source != n.Name {
		err = fmt.Errorf("expected node %s at this address, but node %s responded", n.Name, m.Source)
		m = nil
	}
	return Result{Node: n, Membership: m, Err: Cause(err)}
}

// Cause extracts the underlying cause from the error of a query to one node.
func Cause(err error) error {
	if call, ok := errors.AsType[*client.Error](err); ok && len(call.Failures) > 0 {
		return call.Failures[0].Err
	}
	return err
}

// maxQueries limits how many nodes Run queries. The limit is needed because each response may list
// further nodes.
const maxQueries = 256

// Run concurrently queries the given nodes, and every further member that their responses list. It
// returns the results in the order of their arrival.
func Run(ctx context.Context, o Options, nodes []client.Node) (all []Result) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	asked := map[string]bool{}
	results := make(chan Result)
	start := func(n client.Node, listed *clusterinfo.Member) {
		if key := fmt.Sprint(n); !asked[key] && len(asked) < maxQueries {
			asked[key] = true
			go func() {
				r := Query(ctx, o, n)
				r.Listed = listed
				results <- r
			}()
		}
	}
	for _, n := range nodes {
		start(n, nil)
	}
	for len(all) < len(asked) {
		r := <-results
		all = append(all, r)
		if !Describes(r.Membership, o.Incarnation) {
			continue
		}
		for i := range r.Membership.Members {
			m := &r.Membership.Members[i]
			start(client.Node{Name: m.Name, Addresses: m.Addresses()}, m)
		}
		if r.Membership.Serving {
			time.AfterFunc(o.Grace, cancel)
		}
	}
	return all
}

// Describes reports whether m has members, and belongs to the cluster with the given incarnation. An
// empty incarnation matches every cluster, and m may be nil.
func Describes(m *clusterinfo.Membership, incarnation string) bool {
	return m != nil && len(m.Members) > 0 && m.Matches(cmp.Or(incarnation, m.Cluster))
}

// recoveryTimeout is generous, because a slow node that is mistaken for a lost one can lead to two
// clusters.
const recoveryTimeout = 5 * time.Second

// ErrUndetermined is wrapped by the error for a running node whose state is unknown.
var ErrUndetermined = errors.New("its state cannot be determined")

// BeforeRecovery is like Run for a node that is about to give up its files or its cluster. It ignores
// o.Timeout and o.Incarnation, and returns the responses of the nodes that are running, sorted by name.
//
// It also returns an error if a node is running but its state cannot be determined, for example because
// it rejects the certificate. Such a node may belong to a majority that works.
func BeforeRecovery(ctx context.Context, o Options, nodes []client.Node) (responses []recovery.Response, err error) {
	o.Incarnation = "" // follow the member lists of other clusters too
	o.Timeout = recoveryTimeout
	var failure error
	for _, r := range Run(ctx, o, nodes) {
		switch {
		case r.Membership != nil:
			responses = append(responses, responseOf(r.Membership))
		case errors.As(r.Err, new(*certs.Error)), errors.Is(r.Err, client.ErrDenied), IsOCaml(r.Err):
			addresses := strings.Join(r.Node.Addresses, ", ")
			failure = fmt.Errorf("%s is running at %s and %w: %w", r.Node.Name, addresses, ErrUndetermined, r.Err)
		}
	}
	slices.SortStableFunc(responses, func(a, b recovery.Response) int { return strings.Compare(a.Node, b.Node) })
	// An interrupted survey must not count as silence.
	return responses, errors.Join(failure, ctx.Err())
}

// IsOCaml reports whether a query failed because the node runs the OCaml Arakoon.
func IsOCaml(err error) bool {
	call, ok := errors.AsType[*client.Error](err)
	return ok && call.Code == command.CodeUserHookNotFound
}

func responseOf(m *clusterinfo.Membership) recovery.Response {
	r := recovery.Response{Node: m.Source, Cluster: m.Cluster, Ancestors: m.Ancestors, Serving: m.Serving, Majority: m.Needed}
	if self := m.Find(m.Source); self != nil {
		r.Witness = self.Witness
	}
	if h := m.Health; h != nil {
		r.Votes = h.Vote == core.VoteCounts.String() && !h.Damaged && !h.LostFile
		r.Applied = core.Instance(h.Applied)
		r.AwaitsVoters = len(h.AwaitedVoters) > 0
		r.Stopped = h.StoppedByCall
	}
	if m.Health.StoppedByConflict() {
		r.Stopped = true
		r.Branch = core.DecodeBranch(m.Health.History.Branch)
		r.Conflicts = m.Health.Conflicts
	}
	return r
}
