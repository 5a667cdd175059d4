package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// incarnation keeps a Client with one cluster. The cluster ID alone does not identify a
// cluster. A copy has the same ID, and so has a cluster that was created again at the same addresses. A
// Client that moved to such a cluster would miss its acknowledged updates without any error.
//
// Each connection therefore begins with a request for the node's membership, which includes the
// cluster incarnation. Servers of all releases support that request.
type incarnation struct {
	// known is the membership from which the incarnation was learned, or nil. It is replaced only by
	// that of a successor.
	known atomic.Pointer[clusterinfo.Membership]
}

var (
	errNotJoined = errors.New("the node has not joined a cluster yet")
	errReplaced  = errors.New("the node belongs to a cluster that a recovery or a restore has replaced")
	errUnrelated = errors.New("two different clusters have the same cluster ID")
)

// admit returns an error unless the node that reported m belongs to the Client's cluster or to a
// successor of it. m is nil for a node that does not report its membership, which is admitted.
//
// The incarnation is learned only from a node that knows a master. Otherwise a forgotten node of an
// earlier cluster could lock the Client out of the cluster that works.
func (i *incarnation) admit(m *clusterinfo.Membership) error {
	known := i.known.Load()
	switch {
	case m == nil, known != nil && known.Cluster == m.Cluster:
		return nil
	case known == nil, m.Matches(known.Cluster):
		if m.Master != "" && m.Cluster != "" && !i.known.CompareAndSwap(known, m) {
			return i.admit(m)
		}
		return nil
	case m.Cluster == "":
		return errNotJoined
	case known.Matches(m.Cluster):
		return errReplaced
	default:
		return remedy.Wrap(fmt.Errorf("%w: the node has cluster_incarnation %s, but this client has used %s",
			errUnrelated, m.Cluster, known.Cluster),
			remedy.Do("remove the addresses of the wrong cluster. If the cluster was created again on purpose, "+
				"restart the program or create a new client"))
	}
}

// commonIncarnation returns an error if two of the endpoints belong to unrelated clusters that both
// have the given ID and a master.
func commonIncarnation(all []identity, cluster string) error {
	working := slices.DeleteFunc(slices.Clone(all), func(id identity) bool {
		return id.err != nil || id.cluster != cluster || id.members.Master == ""
	})
	for k, a := range working {
		for _, b := range working[k+1:] {
			if !a.members.Matches(b.members.Cluster) && !b.members.Matches(a.members.Cluster) {
				return fmt.Errorf("%w: %s has cluster_incarnation %s, but %s has %s",
					errUnrelated, a.address, a.members.Cluster, b.address, b.members.Cluster)
			}
		}
	}
	return nil
}

// link is a new connection to a node.
type link struct {
	nc      net.Conn
	address string
	token   string                  // the token in the prologue
	members *clusterinfo.Membership // as reported on nc, or nil if the node was not asked
	// prologue must precede the first request. It is empty if it has been sent.
	prologue []byte
}

// open connects to the node for a request of affinity a, and asks for its membership. It gives up early
// if another node should serve that request.
func (n *node) open(ctx context.Context, a affinity) (l link, err error) {
	ctx, stop := n.guardDial(ctx, a)
	defer stop()
	c := n.client
	if l.nc, l.address, err = n.dial(ctx); err != nil {
		return l, err
	}
	l.token = c.cfg.CurrentToken()
	if c.cfg.FixedNodes && len(c.endpoints.list) == 0 || n.skipsMembers() {
		l.prologue = c.prologue(l.token)
		return l, nil
	}
	request := append(c.prologue(l.token), membersRequest()...)
	_, l.members, err = c.readMembers(ctx, l.nc, request, readMembersReply)
	if err == nil {
		return l, nil
	}
	_ = l.nc.Close()
	refusal, _ := errors.AsType[*command.Error](err)
	switch {
	case ctx.Err() == context.DeadlineExceeded:
		return l, errStalled
	case ctx.Err() != nil:
		return l, context.Cause(ctx)
	case refusal == nil, mayRetry(refusal.Code, false):
		return l, err
	case refusal.Code == command.CodeUserHookNotFound:
		n.skipMembersUntil.Store(new(time.Now().Add(membersRetryInterval)))
	}
	// The node runs the OCaml Arakoon, or it rejects this client. In the latter case the request will
	// fail in the same way, and must report that as its own outcome.
	l.prologue = c.prologue(l.token)
	l.nc, l.address, err = n.dial(ctx)
	return l, err
}

// misconfigured returns the error for a call if the failures of one pass over the nodes show that
// another attempt is pointless, and otherwise nil. The failures must also be recorded in s.
func (s *attemptLog) misconfigured(failures []Failure) error {
	if tlsMisconfigured(failures) {
		return s.failTLS()
	}
	if len(failures) == 0 || slices.ContainsFunc(failures, func(f Failure) bool { return !errors.Is(f.Err, errUnrelated) }) {
		return nil
	}
	return &Error{Op: s.op.String(), Key: s.key, Err: ErrWrongCluster, Cause: failures[0].describe()}
}
