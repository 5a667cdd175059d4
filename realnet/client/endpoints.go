package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// endpoints turns the addresses in the Config into a cluster ID and named nodes, which the rest of
// the Client requires. Calls wait until one inquiry has succeeded. Further inquiries run in the
// background while the known nodes fail, because an endpoint may have been down, or may now lead to
// another node.
type endpoints struct {
	client *Client
	list   []endpoint  // empty if the Config has the cluster ID and only named nodes
	ready  atomic.Bool // the cluster ID and at least one node are known

	mu      sync.Mutex
	cluster string    // the cluster ID, which never changes once it is set
	inquiry *inquiry  // the inquiry in progress, or nil
	began   time.Time // the start of the latest inquiry
	foreign []Failure // the endpoints that belonged to another cluster in the latest inquiry
	// unrelated lists the nodes at configured endpoints that belong to another cluster with the same cluster
	// ID.
	unrelated []Node
	// unidentifiedSince is the start of the consecutive inquiries that failed with errUnidentified.
	unidentifiedSince time.Time
}

// endpoint is an address to which identification requests are sent.
type endpoint struct {
	name    string // the node's name if the address is from Config.Nodes, and otherwise empty
	address string
}

// inquiry is one attempt to identify all endpoints in parallel. It is shared by all waiting calls.
type inquiry struct {
	done     chan struct{} // closed once the other fields are final
	failures []Failure
	// fatal is ErrWrongCluster or ErrNoClusterID if another inquiry would be pointless, and cause
	// describes the problem.
	fatal, cause error
}

// identity is the result of identifying one endpoint.
type identity struct {
	endpoint
	cluster string
	members *clusterinfo.Membership
	err     error
}

var (
	errUnidentified = errors.New("the node closed the connection without reporting its cluster ID: " +
		"it runs the OCaml Arakoon, it has just stopped, or this is not its client_port")
	errSilentEndpoint = errors.New("timed out waiting for a response: the node hangs, or this is another port than its client_port, such as the etcd port")
	errNoName         = errors.New("the node does not report its name, so it must be configured with its name")
)

// otherClusterError indicates that a node belongs to another cluster than the Client.
type otherClusterError struct{ got, want string }

func (e otherClusterError) Error() string {
	return fmt.Sprintf("the node belongs to cluster %q, not to %q", e.got, e.want)
}

func (e *endpoints) init(c *Client) {
	e.client = c
	e.cluster = c.cfg.Cluster
	for _, address := range c.cfg.Endpoints {
		e.list = append(e.list, endpoint{address: address})
	}
	if e.cluster == "" {
		for _, n := range c.cfg.Nodes {
			for _, address := range n.Addresses {
				e.list = append(e.list, endpoint{name: n.Name, address: address})
			}
		}
	}
	e.ready.Store(len(e.list) == 0)
}

// awaitEndpoints waits until the Client knows the cluster ID and a node. If ctx is done first, the
// error wraps kind.
func (c *Client) awaitEndpoints(ctx context.Context, s *attemptLog, kind error) error {
	for n := 0; !c.endpoints.ready.Load(); n++ {
		if err := c.backOff(ctx, n); err != nil {
			return c.failCall(s, kind, err)
		}
		if err := c.endpoints.ask(ctx, s); err != nil {
			return err
		}
	}
	if len(c.endpoints.list) > 0 {
		s.failures = nil // they would be mistaken for failures of the request
	}
	return nil
}

// ask starts an inquiry, or joins the one in progress, and waits for its result or for ctx. It
// records the failures in s, and returns an error only if the call must not try again.
func (e *endpoints) ask(ctx context.Context, s *attemptLog) error {
	e.mu.Lock()
	q := e.start()
	e.mu.Unlock()
	if q == nil {
		return s.fail(ErrClosed, nil)
	}
	select {
	case <-q.done:
	case <-ctx.Done():
		return nil
	}
	if e.ready.Load() {
		return nil
	}
	if q.fatal != nil {
		return &Error{Op: s.op.String(), Key: s.key, Err: q.fatal, Cause: q.cause}
	}
	for _, f := range q.failures {
		if refusal, ok := errors.AsType[*command.Error](f.Err); ok && refusal.Code == command.CodeDenied {
			return s.refused(f.Endpoint, refusal)
		}
		s.recordFailure(f.Endpoint, f.Err)
	}
	if tlsMisconfigured(q.failures) {
		return s.failTLS()
	}
	return nil
}

// refresh starts an inquiry in the background, at most once per Config.MembersPeriod.
func (e *endpoints) refresh() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.list) > 0 && time.Since(e.began) >= e.client.cfg.MembersPeriod {
		e.start()
	}
}

// start returns the inquiry in progress or a new one, or nil if the Client is closed. e.mu must be
// held.
func (e *endpoints) start() *inquiry {
	if e.inquiry == nil {
		q := &inquiry{done: make(chan struct{})}
		if e.client.spawn(func() { e.run(q) }) {
			e.inquiry = q
			e.began = time.Now()
		}
	}
	return e.inquiry
}

// run identifies all endpoints. After the first response, the others have Config.ProbeDelay to
// contradict it, so that an endpoint that is switched off does not delay calls by a timeout. Later
// responses can still add nodes.
func (e *endpoints) run(q *inquiry) {
	c := e.client
	cluster := e.clusterID()
	results := make(chan identity, len(e.list))
	var requests sync.WaitGroup
	defer requests.Wait()
	for _, p := range e.list {
		requests.Go(func() { results <- c.identify(p, cluster) })
	}
	var all []identity
	var grace <-chan time.Time
	for waiting := true; waiting && len(all) < len(e.list); {
		select {
		case id := <-results:
			all = append(all, id)
			if id.err == nil && grace == nil {
				grace = time.After(c.cfg.ProbeDelay)
			}
		case <-grace:
			waiting = false
		}
	}
	slices.SortFunc(all, func(a, b identity) int {
		return slices.Index(e.list, a.endpoint) - slices.Index(e.list, b.endpoint)
	})
	e.conclude(q, all)
	for range len(e.list) - len(all) {
		id := <-results
		e.mu.Lock()
		if e.cluster != "" && q.fatal == nil {
			_ = e.adopt(id) // no call waits for this result
		}
		e.mu.Unlock()
	}
}

// conclude adopts the results of inquiry q and completes it.
func (e *endpoints) conclude(q *inquiry, all []identity) {
	e.mu.Lock()
	defer e.mu.Unlock()
	defer close(q.done)
	e.inquiry = nil
	e.foreign = nil
	e.unrelated = nil
	// If the endpoints disagree, the Client must not choose between them. Otherwise the order of the
	// responses would decide which cluster receives the updates.
	cluster := e.cluster
	if cluster == "" {
		cluster, q.cause = commonCluster(all)
	}
	if q.cause == nil && !e.ready.Load() {
		q.cause = commonIncarnation(all, cluster)
	}
	if q.cause != nil {
		q.fatal = ErrWrongCluster
		return
	}
	e.cluster = cluster
	for _, id := range all {
		if err := e.adopt(id); err != nil {
			q.failures = append(q.failures, Failure{id.address, err})
		}
	}
	unidentified := slices.IndexFunc(q.failures, func(f Failure) bool { return f.Err == errUnidentified })
	if unidentified < 0 {
		e.unidentifiedSince = time.Time{}
	} else if e.unidentifiedSince.IsZero() {
		e.unidentifiedSince = e.began
	}
	nodes, _ := e.client.directory.candidates()
	switch {
	case e.cluster != "" && len(nodes) > 0:
		e.ready.Store(true)
	case len(e.foreign) == len(e.list):
		q.fatal = ErrWrongCluster
		q.cause = e.foreign[0].describe()
	case unidentified >= 0 && e.began.Sub(e.unidentifiedSince) >= e.client.cfg.StallTimeout:
		q.fatal = ErrNoClusterID
		q.cause = q.failures[unidentified].describe()
	}
}

func (f Failure) describe() error { return fmt.Errorf("%s: %w", f.Endpoint, f.Err) }

// commonCluster returns the cluster ID of the endpoints that responded, "" if none did, or an error
// if they disagree.
func commonCluster(all []identity) (string, error) {
	var first identity
	for _, id := range all {
		switch {
		case id.err != nil:
		case first.cluster == "":
			first = id
		case id.cluster != first.cluster:
			return "", fmt.Errorf("%s belongs to cluster %q, but %s belongs to cluster %q", first.address, first.cluster, id.address, id.cluster)
		}
	}
	return first.cluster, nil
}

// adopt adds the endpoint's node and the members that it reported to the directory. It returns an
// error instead if the endpoint did not respond or belongs to another cluster. e.mu must be held.
func (e *endpoints) adopt(id identity) error {
	if id.err != nil {
		return id.err
	}
	if id.cluster != e.cluster {
		err := otherClusterError{got: id.cluster, want: e.cluster}
		e.foreign = append(e.foreign, Failure{id.address, err})
		return err
	}
	if err := e.client.incarnation.admit(id.members); errors.Is(err, errUnrelated) {
		e.foreign = append(e.foreign, Failure{id.address, err})
		e.unrelated = append(e.unrelated, Node{Name: id.members.Source, Addresses: []string{id.address}})
		return err
	}
	d := &e.client.directory
	n := d.named(id.name)
	if n == nil {
		n = d.addEndpoint(id.members.Source, id.address)
	}
	if !e.client.cfg.FixedNodes {
		d.apply(id.members)
	}
	d.startPolling(n)
	return nil
}

func (e *endpoints) clusterID() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cluster
}

// appendUnrelated adds the nodes of other clusters with the same ID, unless their names are in use.
func (e *endpoints) appendUnrelated(nodes []Node) []Node {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, other := range e.unrelated {
		if !slices.ContainsFunc(nodes, func(n Node) bool { return n.Name == other.Name }) {
			nodes = append(nodes, other)
		}
	}
	return nodes
}

// recordForeign adds the endpoints that belong to another cluster to the failures of a call.
func (e *endpoints) recordForeign(s *attemptLog) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, f := range e.foreign {
		s.recordFailure(f.Endpoint, f.Err)
	}
}

// identify requests the cluster ID and the membership from p. cluster is the expected ID, or "" if it
// is unknown.
//
// With an ID, it first sends an ordinary membership request, which needs no role. The identification
// request then only explains why a node has closed that connection.
func (c *Client) identify(p endpoint, cluster string) identity {
	if cluster == "" {
		id := c.exchange(p, wire.AppendIdentify(nil, c.cfg.CurrentToken()), wire.ReadIdentity)
		if id.err == errClosedBeforeResponse {
			id.err = errUnidentified
		}
		return id
	}
	request := append(wire.AppendPrologueWithToken(nil, cluster, c.cfg.CurrentToken()), membersRequest()...)
	id := c.exchange(p, request, readMembersReply)
	id.cluster = cluster
	if id.err == errClosedBeforeResponse {
		if other := c.identify(p, ""); other.err == nil {
			return other
		}
	}
	return id
}

// membersReader reads a response that holds a membership, and possibly a cluster ID.
type membersReader func(*bufio.Reader) (cluster string, reply wire.Reply, err error)

func readMembersReply(r *bufio.Reader) (string, wire.Reply, error) {
	reply, err := wire.ReadReply(r, wire.OpUserHook)
	return "", reply, err
}

// exchange sends request to p on a new connection, and decodes the response with read.
func (c *Client) exchange(p endpoint, request []byte, read membersReader) identity {
	id := identity{endpoint: p}
	var nc net.Conn
	nc, id.err = c.dial(c.ctx, p.name, p.address)
	if id.err != nil {
		return id
	}
	defer nc.Close()
	id.cluster, id.members, id.err = c.readMembers(c.ctx, nc, request, read)
	refusal, refused := errors.AsType[*command.Error](id.err)
	switch {
	case id.err == errStalled:
		id.err = errSilentEndpoint
	case refused && refusal.Code == command.CodeUserHookNotFound, id.err == nil && id.members.Source == "":
		id.err = errNoName
	}
	return id
}

// readMembers sends the first request of the connection nc, and decodes the response with read. It
// closes nc if ctx is done first.
func (c *Client) readMembers(ctx context.Context, nc net.Conn, request []byte, read membersReader) (
	cluster string, m *clusterinfo.Membership, err error,
) {
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	// Errors from setting the deadline and from the write also make the read fail.
	_ = nc.SetDeadline(time.Now().Add(c.cfg.StallTimeout))
	_, _ = nc.Write(request)
	r := bufio.NewReader(nc)
	cluster, reply, err := read(r)
	// A node that stops or evicts the connection refuses the next request in advance. If that refusal were discarded
	// with the buffer, the next update would see only a closed connection, and its outcome would be unknown.
	if err == nil && reply.Err == nil && r.Buffered() > 0 {
		_, reply, err = readMembersReply(r)
	}
	_ = nc.SetDeadline(time.Time{})
	switch mistake := TLSMistake(reply.Err, err); {
	case mistake != nil:
		err = mistake
	case err == io.EOF, errors.Is(err, syscall.ECONNRESET):
		err = errClosedBeforeResponse
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = errStalled
	case err != nil:
		err = fmt.Errorf("reading response: %w", err)
	case reply.Err != nil:
		err = reply.Err
	default:
		m, err = decodeMembers(reply.Bytes)
	}
	return cluster, m, err
}
