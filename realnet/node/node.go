package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/docs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// Node is a running Arakoon node. Its methods are safe for concurrent use.
type Node struct {
	self     peer.Node
	client   *client.Client
	onServer func(*server.Server)
	server   atomic.Pointer[server.Server] // nil while the node reopens its files, and after it has stopped

	stop        chan context.Context // holds the argument of the first call to Stop
	abortRejoin context.CancelFunc
	done        chan struct{} // closed when the node has stopped and has released everything
	err         error         // set before done is closed
}

// Open recovers the node's files, opens its ports and returns. It does not wait for the other nodes,
// except that a node with unreadable files waits for them for a few seconds, or until ctx is done. The
// context has no effect after Open has returned.
//
// Open returns an error if the configuration is invalid, a port is in use, or another node is using the
// files. If the files are unreadable and the node cannot rejoin without them, the error is an
// *UnreadableError.
func Open(ctx context.Context, cfg Config) (_ *Node, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var releases []func()
	release := func() {
		for _, f := range releases {
			f()
		}
	}
	defer func() {
		if err != nil {
			release()
		}
	}()
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	rc, err := cfg.serverConfig(&releases)
	if err != nil {
		return nil, err
	}
	rc.Release = docs.Version()
	rc.ProgramToken = native.NewProgramToken()
	rc.Functions = cfg.Functions
	rc.Etcd = cfg.Etcd
	rc.Log = cfg.Log
	if cfg.FitProcess {
		if err := server.FitProcess(&rc); err != nil {
			return nil, err
		}
	}
	if limit, from := sys.MemoryLimit("/"); rc.StoreCache > limit { // a full cache would end the process
		return nil, fmt.Errorf("node: the page cache of %d bytes exceeds %s, which is %d bytes", rc.StoreCache, from, limit)
	}
	var voters []core.Member
	var first sync.Once
	noteVoters := func(s *server.Server) { first.Do(func() { voters = s.Status().Members.Voters }) }
	n, err := start(ctx, rc, noteVoters, release)
	if err != nil || cfg.File != "" {
		return n, err
	}
	if err := checkVoters(voters, rc.Nodes); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// Start is like Open for the commands and the simulation of this module, which need the server's own
// types. It is not a supported API.
//
// Start calls onServer with each Server that the node starts, and with nil when that Server has stopped
// in order to be reopened. The calls are not concurrent, and the first precedes the return of Start.
func Start(ctx context.Context, cfg server.Config, onServer func(*server.Server)) (*Node, error) {
	return start(ctx, cfg, onServer, func() {})
}

// start implements Open and Start. It calls release after the node has stopped, unless it fails.
func start(ctx context.Context, cfg server.Config, onServer func(*server.Server), release func()) (*Node, error) {
	clientConfig, err := cfg.ClientConfig()
	if err != nil {
		return nil, err
	}
	n := &Node{onServer: onServer, stop: make(chan context.Context, 1), done: make(chan struct{})}
	if n.client, err = client.New(clientConfig); err != nil {
		return nil, err
	}
	if err := n.startServer(ctx, cfg); err != nil {
		return nil, errors.Join(err, n.client.Close())
	}
	n.self = *cfg.Nodes.Find(cfg.Name)
	ctx, n.abortRejoin = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		n.err = n.supervise(ctx)
		_ = n.client.Close() // the client has nothing to flush
		// The program may keep the Node, which must not retain the caches and memtables of the Server.
		n.server.Store(nil)
		release()
		close(n.done)
	}()
	return n, nil
}

// startServer starts a Server. If its files are unreadable, it tries to rejoin the cluster without them.
func (n *Node) startServer(ctx context.Context, cfg server.Config) error {
	srv, err := server.Start(cfg)
	if isUnreadable(err) {
		if reason := prepareRejoin(ctx, cfg, err); reason != nil {
			return &UnreadableError{Damage: err, Reason: reason, node: cfg.Name, alone: len(cfg.Nodes) == 1}
		}
		srv, err = server.Start(cfg)
	}
	if err != nil {
		return err
	}
	n.setServer(srv)
	return nil
}

func (n *Node) setServer(srv *server.Server) {
	n.server.Store(srv)
	n.onServer(srv)
}

// supervise replaces each Server that stops in order to be reopened, until the node is stopped or fails.
func (n *Node) supervise(ctx context.Context) error {
	for {
		srv := n.server.Load()
		select {
		case stopCtx := <-n.stop:
			return srv.Stop(stopCtx)
		case <-srv.Done():
		}
		cfg, reopen := srv.Successor()
		if !reopen || ctx.Err() != nil {
			return srv.Close()
		}
		n.setServer(nil)
		if err := n.startServer(ctx, cfg); err != nil {
			return err
		}
	}
}

// readyInterval is the time between two checks of WaitReady.
const readyInterval = 10 * time.Millisecond

// WaitReady waits until the cluster has a master (leader), and this node has caught up and can vote.
// These are the checks of the admin port's /readyz. With Config.Etcd, it also waits for the etcd key space.
// If ctx is done or the node stops first, the error includes the check that was failing. A node can become
// unready again at any time.
func (n *Node) WaitReady(ctx context.Context) error {
	for {
		problem := errors.New("it is reopening its files")
		if srv := n.server.Load(); srv != nil {
			problem = srv.Ready()
		}
		if problem == nil {
			return nil
		}
		select {
		case <-time.After(readyInterval):
		case <-ctx.Done():
			return fmt.Errorf("node %s is not ready: %w: %w", n.self.Name, problem, ctx.Err())
		case <-n.done:
			return fmt.Errorf("node %s is not ready: %w", n.self.Name, cmp.Or(n.err, host.ErrStopped))
		}
	}
}

// Client returns a client of the cluster, which sends each request to the current master. All callers share
// the client and must not close it. It is closed when the node stops.
//
// In a cluster with users, the client has the write role on all keys, through a secret that exists only while this
// node runs. The node's certificate alone has no role. If the cluster has a user with the name in that certificate,
// the client has the roles of that user instead.
func (n *Node) Client() *client.Client { return n.client }

// Member returns the name and the ports of this node, with each AnyPort replaced by the chosen port.
func (n *Node) Member() Member {
	s := &n.self
	return Member{
		Name: s.Name, Host: s.IPs[0], ClientPort: s.ClientPort, MessagingPort: s.MessagingPort,
		EtcdPort: s.EtcdPort, AdminPort: s.AdminPort,
	}
}

// Done returns a channel that is closed when the node has stopped, because of Close or Stop, or because
// of an error from which it cannot recover, such as a failed fsync. Close then returns that error.
func (n *Node) Done() <-chan struct{} { return n.done }

// CloseTimeout limits the graceful part of Close. It is below the 10 seconds after which Arakoon's
// management scripts kill a process.
const CloseTimeout = 7 * time.Second

// Close is like Stop with a timeout of CloseTimeout.
func (n *Node) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), CloseTimeout)
	defer cancel()
	return n.Stop(ctx)
}

// Stop shuts the node down, and waits until it has closed its ports and files. A master first transfers
// leadership, and the node writes a checkpoint so that its next start is fast. Once ctx is done, Stop
// skips these two steps, which loses no data. It still waits for running disk operations and user
// functions.
//
// Stop returns the error that has stopped the node, if any. It may be called more than once, and only
// the context of the first call is used.
func (n *Node) Stop(ctx context.Context) error {
	select {
	case n.stop <- ctx:
	default:
	}
	n.abortRejoin()
	<-n.done
	return n.err
}
