package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/address"
)

// Config says which cluster to talk to. Cluster and Nodes are required.
type Config struct {
	Cluster string // the cluster id, as in the nodes' configuration
	Nodes   []Node // one that answers is enough: the Client learns of the others

	// FixedNodes keeps the Client to Nodes: it learns no names and addresses from the cluster.
	FixedNodes bool
	// MembersPeriod is how often it asks for the members, from its first call on. 0: 1 s.
	MembersPeriod time.Duration

	// TLS, if set, is used on every connection; LoadTLS makes one. Without a ServerName, each node's
	// certificate must have that node's name.
	TLS *tls.Config
	// TLSOptional falls back to clear text where a handshake fails, for the time in which a running
	// cluster moves to TLS. It protects from nobody.
	TLSOptional bool
	// DialTimeout bounds one attempt to connect to one address, and one WHO_MASTER
	// request. 0: 1 s.
	DialTimeout time.Duration
	// StallTimeout is how long a node may leave a request without any byte of an
	// answer before a read is sent elsewhere, and new updates look for the master
	// again. 0: 3 s.
	StallTimeout time.Duration
	// AnswerTimeout is how long an update that was sent may go without an answer, whatever
	// the context allows: then its outcome is unknown. A node that lives answers within two
	// and a half of its cluster's lease periods. 0: 30 s, for the default period of 10 s.
	AnswerTimeout time.Duration
	// PageTimeout is how long Scan and ScanKeys wait for each page. 0: as long as their
	// context lasts.
	PageTimeout time.Duration
	// Connections is how many connections per node carry updates at most, and how
	// many carry reads. 0: 4.
	Connections int
	// Dial makes the connections. nil: a host name is looked up for each, and its last addresses serve
	// while the DNS server is slow or down.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Rand spreads the pauses between attempts, and reads over nodes. The Client locks it for each
	// use, and makes no secret with it. nil: a source with a random seed.
	Rand rand.Source
}

// Node is one node of the cluster.
type Node struct {
	Name      string   // as in the cluster's configuration
	Addresses []string // host:port of the client port; tried in turn
}

// The defaults of Config.
const (
	DefaultDialTimeout   = time.Second
	DefaultStallTimeout  = 3 * time.Second
	DefaultAnswerTimeout = 30 * time.Second
	DefaultMembersPeriod = time.Second
	DefaultConnections   = 4
)

// Client is a connection to a cluster. Its methods may be called from any number
// of goroutines.
type Client struct {
	cfg       Config
	directory directory
	finder    finder
	random    *rand.Rand // for any goroutine

	// localReadNode is asked first for reads that need no master.
	localReadNode atomic.Pointer[node]

	ctx   context.Context // ends with Close
	stop  context.CancelFunc
	tasks sync.WaitGroup // every goroutine of the Client

	mu     sync.Mutex
	closed bool // no new tasks
}

// New checks cfg and returns a Client. It never connects and never blocks.
func New(cfg Config) (*Client, error) {
	if cfg.Cluster == "" {
		return nil, errors.New("arakoon: Config.Cluster is empty")
	}
	if len(cfg.Nodes) == 0 {
		return nil, errors.New("arakoon: Config.Nodes is empty")
	}
	if cfg.DialTimeout <= 0 {
		cfg.DialTimeout = DefaultDialTimeout
	}
	if cfg.StallTimeout <= 0 {
		cfg.StallTimeout = DefaultStallTimeout
	}
	if cfg.AnswerTimeout <= 0 {
		cfg.AnswerTimeout = DefaultAnswerTimeout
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
	return c, nil
}

func (c *Client) addNode(n Node) error {
	switch {
	case n.Name == "":
		return errors.New("arakoon: a node in Config.Nodes has no name")
	case c.directory.named(n.Name) != nil:
		return fmt.Errorf("arakoon: node %q is twice in Config.Nodes", n.Name)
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

// Close ends all connections and waits until nothing of the Client runs any
// more. Calls under way end with ErrClosed, or ErrOutcomeUnknown if they are
// updates that were sent.
func (c *Client) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.stop()
	c.tasks.Wait()
	return nil
}

// spawn runs f on a goroutine that Close waits for; false if Close came first.
func (c *Client) spawn(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.tasks.Go(f)
	return true
}
