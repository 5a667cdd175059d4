package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Config holds the settings of a [Client]. Endpoints or Nodes is required, and all other fields are
// optional.
type Config struct {
	// Endpoints lists the host:port addresses of the client ports to contact initially. One
	// reachable node is sufficient, because the Client discovers the others from the cluster.
	Endpoints []string
	// Cluster is the cluster ID, which is cluster_id in the configuration file of the nodes. The
	// Client never uses a node with another ID. If empty, the Client keeps the first ID that it
	// learns from a node. Nodes of the OCaml Arakoon do not report their ID. See [ErrWrongCluster]
	// for two clusters with the same ID.
	Cluster string
	// Nodes is like Endpoints, but also specifies the name of each node, which is then verified
	// from the first TLS connection on. The OCaml Arakoon requires Nodes instead of Endpoints.
	// If Cluster is set and Nodes leads to two clusters with that ID, the first to respond is used.
	Nodes []Node

	// FixedNodes disables node discovery. If it is true, the Client uses only the addresses in
	// Endpoints and Nodes. If Cluster is set too and Endpoints is empty, the Client never requests the
	// membership by itself, and therefore cannot distinguish two clusters with the same ID.
	FixedNodes bool
	// MembersPeriod is the interval at which the Client refreshes the list of cluster members.
	// Refreshing starts once the Client has found the master or a node has responded to a local
	// read or accepted a watch. If zero, DefaultMembersPeriod is used.
	MembersPeriod time.Duration

	// TLS is the TLS configuration for all connections, typically obtained from LoadTLS. If nil,
	// connections are not encrypted. If its ServerName is empty, the certificate of each node must
	// contain the name of that node. On the first connection to one of the Endpoints, that name is
	// unknown. A configuration from LoadTLS then accepts the certificate of any node but not of a
	// user, and crypto/tls requires a certificate for the endpoint's host.
	TLS *tls.Config
	// TLSOptional makes the Client fall back to plaintext when a TLS handshake fails. It is
	// intended for migrating a running cluster to TLS, and provides no security.
	TLSOptional bool
	// Token identifies the Client as a user if it has no certificate (see [Admin.NewToken]). Without
	// TLS, the token is sent in plaintext.
	Token string
	// CurrentToken, if not nil, is called for each new connection and replaces Token. It must be safe for concurrent use.
	CurrentToken func() string
	// Login, if not nil, identifies the Client as a user with a password (see [LogIn]). It replaces Token and
	// CurrentToken. If a node rejects its token, the Client logs in again and repeats the call.
	//
	// The token takes precedence over a certificate. A Login has no token while access control is off, and the
	// connections that are opened meanwhile act as the user of the certificate until one of their calls is denied.
	Login *Login
	// DialTimeout limits each attempt to connect to an address, and each WHO_MASTER request during
	// master discovery. If zero, DefaultDialTimeout is used.
	DialTimeout time.Duration
	// ProbeDelay is how long a node may send no data while a request is pending before the Client
	// checks whether the node is still the master. The request keeps waiting unless another node
	// has become the master. ProbeDelay should be longer than the round-trip time to the nodes and
	// shorter than half the lease period. If zero, DefaultProbeDelay is used.
	ProbeDelay time.Duration
	// StallTimeout is how long a node may send no data while a request is pending. When it expires,
	// pending reads are retried, and new updates use another connection. If zero,
	// DefaultStallTimeout is used.
	StallTimeout time.Duration
	// ResponseTimeout limits the wait for the response to an update, even if the context has a later
	// deadline. An update that was sent and then times out fails with ErrOutcomeUnknown. Large
	// updates are allowed one extra second per 128 KiB. The Admin calls DropMaster, FlushStore and Members
	// wait up to 20 times ResponseTimeout.
	//
	// A master responds within three disk timeouts to an update that it has accepted. If zero,
	// DefaultResponseTimeout is used, which is sufficient unless the lease period or the option
	// disk_timeout exceeds 10 seconds.
	ResponseTimeout time.Duration
	// PageTimeout limits how long Scan and ScanKeys wait for each page. If zero, only their context
	// limits the wait.
	PageTimeout time.Duration
	// Connections is the maximum size of a connection pool. The Client keeps two pools per node,
	// one for updates and one for reads. Watches, user function calls and a few other requests use
	// separate connections, which do not count towards this limit. If zero, DefaultConnections is
	// used.
	Connections int
	// Dial is the function used to open connections. If nil, the Client resolves the host name for
	// each new connection, and falls back to the most recently resolved addresses while the DNS
	// server is slow or down.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Rand is the source of randomness for backoff jitter and for distributing reads across nodes.
	// The Client serializes its calls to the source and never uses it for secrets. If nil, a
	// randomly seeded source is used.
	Rand rand.Source
	// Trace, if not nil, is called at the start of each read and update, on the caller's goroutine.
	// The function that it returns is called with the outcome before the call returns. Retries are a
	// part of one call. Trace is intended for metrics and tests, and must be safe for concurrent use.
	Trace func(ctx context.Context, call Call) (done func(wire.Reply, error))
	// TraceWatch is like Trace for watches. The function received is called before each Batch is
	// delivered. The function done is called with the error that ends the watch, or with nil if the
	// caller stops iterating.
	TraceWatch func(ctx context.Context, prefix string, from ResumeToken) (received func(Batch), done func(error))
}

// Call describes a read or an update for Config.Trace. Exactly one of Update and Query is set. The
// Call and the reply share memory with the caller, and must not be modified.
type Call struct {
	Update command.Update
	Query  command.Query
	Local  bool // true if the read may return stale data
}

// Node identifies a node of the cluster and lists its addresses.
type Node struct {
	Name      string   // the node's name in the cluster configuration
	Addresses []string // host:port addresses of the client port, tried in order
}

// Default values for the fields of [Config].
const (
	DefaultDialTimeout     = time.Second
	DefaultProbeDelay      = 200 * time.Millisecond
	DefaultStallTimeout    = 3 * time.Second
	DefaultResponseTimeout = 30 * time.Second
	DefaultMembersPeriod   = time.Second
	DefaultConnections     = 4
)

// Client is a client for an Arakoon cluster. It manages connections to the nodes and routes each
// request to a node that can serve it. Its methods read and update data. For the calls that manage
// the cluster, see [Admin].
//
// A Client is safe for concurrent use by multiple goroutines. Create one with [New], and call
// [Client.Close] to release its resources.
type Client struct {
	cfg         Config
	endpoints   endpoints
	directory   directory
	finder      finder
	incarnation incarnation
	random      *rand.Rand // safe for concurrent use

	// localReadNode is the first node to try for reads that do not require the master.
	localReadNode atomic.Pointer[node]

	ctx   context.Context // cancelled by Close
	stop  context.CancelFunc
	tasks sync.WaitGroup // tracks all background goroutines

	mu     sync.Mutex
	closed bool // set by Close to prevent new goroutines from starting
}

// New returns a Client for the cluster described by cfg, or an error if cfg is invalid. It does not
// connect to any node and does not block.
func New(cfg Config) (*Client, error) {
	if len(cfg.Endpoints) == 0 && len(cfg.Nodes) == 0 {
		return nil, errors.New("arakoon: Config.Endpoints and Config.Nodes are both empty")
	}
	if err := checkEndpoints(cfg.Endpoints); err != nil {
		return nil, err
	}
	if cfg.Login != nil {
		cfg.CurrentToken = cfg.Login.Token
	}
	if cfg.CurrentToken == nil {
		cfg.CurrentToken = func() string { return cfg.Token }
	}
	if cfg.DialTimeout <= 0 {
		cfg.DialTimeout = DefaultDialTimeout
	}
	if cfg.ProbeDelay <= 0 {
		cfg.ProbeDelay = DefaultProbeDelay
	}
	if cfg.StallTimeout <= 0 {
		cfg.StallTimeout = DefaultStallTimeout
	}
	if cfg.ResponseTimeout <= 0 {
		cfg.ResponseTimeout = DefaultResponseTimeout
	}
	if cfg.MembersPeriod <= 0 {
		cfg.MembersPeriod = DefaultMembersPeriod
	}
	if cfg.Connections <= 0 {
		cfg.Connections = DefaultConnections
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.NewPCG(rand.Uint64(), rand.Uint64())
	}
	c := &Client{cfg: cfg, random: rand.New(&lockedSource{numbers: cfg.Rand})}
	c.ctx, c.stop = context.WithCancel(context.Background())
	if cfg.Dial == nil {
		c.cfg.Dial = address.NewResolver(c.ctx).Dial(net.Dialer{Control: setUserTimeout})
	}
	for _, n := range cfg.Nodes {
		if err := c.addNode(n); err != nil {
			c.stop()
			return nil, err
		}
	}
	c.finder.client = c
	c.directory.client = c
	c.endpoints.init(c)
	return c, nil
}

func checkEndpoints(endpoints []string) error {
	for _, a := range endpoints {
		_, port, err := net.SplitHostPort(a)
		if err != nil || port == "" || strings.Contains(a, "/") {
			return fmt.Errorf("arakoon: endpoint %q is not host:port", a)
		}
		if number, err := net.LookupPort("tcp", port); err != nil || number == 0 {
			return fmt.Errorf("arakoon: endpoint %q has an invalid port", a)
		}
	}
	return nil
}

func (c *Client) addNode(n Node) error {
	switch {
	case n.Name == "":
		return errors.New("arakoon: a node in Config.Nodes has no name")
	case c.directory.named(n.Name) != nil:
		return fmt.Errorf("arakoon: node %q appears more than once in Config.Nodes", n.Name)
	case len(n.Addresses) == 0:
		return fmt.Errorf("arakoon: node %q has no address", n.Name)
	}
	for _, a := range n.Addresses {
		if _, _, err := net.SplitHostPort(a); err != nil {
			return fmt.Errorf("arakoon: node %q: address %q is not host:port", n.Name, a)
		}
	}
	c.directory.nodes = append(c.directory.nodes, newNode(c, n.Name, n.Addresses))
	return nil
}

// Close closes all connections and waits for the background goroutines to exit. Calls that are in
// progress fail with [ErrClosed], except for updates that were already sent, which fail with
// [ErrOutcomeUnknown]. Close always returns nil.
func (c *Client) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.stop()
	c.tasks.Wait()
	return nil
}

// spawn runs f in a new goroutine that Close waits for. It returns false without running f if the
// Client is already closed.
func (c *Client) spawn(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.tasks.Go(f)
	return true
}
