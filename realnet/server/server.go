package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// Server is a running Arakoon node. Its methods are safe for concurrent use.
type Server struct {
	original Config // as passed to Start
	cfg      Config
	store    *kvstore.Store
	replica  *replica.Replica // owned by the event loop of host
	host     *host.Host
	network  *network
	monitor  monitor
	tenure   tenure

	peers        *peer.Transport
	gate         *guard.Gate  // shared by all client ports
	slots        *guard.Slots // shared by all client ports
	native       *native.Server
	admin        *admin.Server  // listens only if the node has an admin port
	etcd         backend.Port   // nil if the node has no etcd port
	etcdStarting sync.WaitGroup // done when etcd has been set

	watchers   *watchers.Registry // shared by all client ports
	protection *protection

	logDisk      disk.Disk
	storeDisk    disk.Disk
	storeLock    disk.Unlocker // nil if the log holds the directory lock
	headDisk     disk.Disk     // nil if the node does not maintain head.db
	segmentBytes int64         // maximum size of a log segment
	backups      *backups
	headLock     chan struct{} // semaphore held while head.db is being written
	endLog       func()        // flushes and stops the asynchronous logger

	clientAddrs, peerAddrs []net.Addr

	done     chan struct{}     // closed when shutdown is complete
	err      error             // cause of the shutdown, set before done is closed
	reopen   *host.ReopenError // set before done is closed if the node has stopped in order to be reopened
	closeErr error             // result of Close
}

// Start opens the node's ports, recovers its log and store, and returns a running Server. It
// returns an error if the configuration is invalid, the TLS files cannot be loaded, a port cannot
// be opened, or the log or the store cannot be recovered or is locked by another process.
func Start(cfg Config) (*Server, error) {
	original := cfg
	if err := cfg.Prepare(); err != nil {
		return nil, err
	}
	s := &Server{original: original, cfg: cfg, done: make(chan struct{}), headLock: make(chan struct{}, 1)}
	var err error
	if s.protection, err = openProtection(&s.cfg); err != nil {
		return nil, err
	}
	ls, err := s.listen()
	if err != nil {
		return nil, err
	}
	if err := s.open(); err != nil {
		ls.close()
		return nil, err
	}
	s.start(ls)
	return s, nil
}

// open recovers the log and the state machine.
func (s *Server) open() (err error) {
	if err := s.cfg.decideStart(); err != nil {
		return err
	}
	if s.logDisk, err = s.cfg.logDisk(); err != nil {
		return err
	}
	if err := tlog.RefuseOldCluster(s.logDisk, "."); err != nil {
		return err
	}
	if s.storeDisk, err = s.cfg.openStoreDisk(); err != nil {
		return err
	}
	if err := s.completeSetAside(); err != nil {
		return err
	}
	if s.storeLock, err = s.storeDisk.Lock("."); err != nil {
		return err
	}
	fromHead, err := s.prepareStore()
	if err == nil {
		s.store, err = s.openStore()
	}
	if err == nil {
		if s.cfg.storeSharesLogDir() {
			s.unlock() // the log takes this lock itself
		}
		s.replica, err = s.openReplica()
	}
	// Remove a store file that was just restored from head.db, unless another process has locked
	// the directory and may be using the file.
	if err != nil && fromHead && !errors.Is(err, disk.ErrLocked) {
		err = s.undoStoreFromHead(err)
	}
	if err != nil {
		s.unlock()
		return err
	}
	for _, line := range s.replica.Recovery() {
		s.cfg.logOf(LogTLog).Info("log opened", "node", s.cfg.Name, "found", line)
	}
	return nil
}

// unlock releases the lock on the store directory, if it is held.
func (s *Server) unlock() {
	if s.storeLock != nil {
		_ = s.storeLock.Unlock() // a failure to unlock cannot lose data
		s.storeLock = nil
	}
}

// openStore opens the store at its newest checkpoint. It removes temporary files left by a previous
// process, so the caller must hold the lock on the store directory.
func (s *Server) openStore() (*kvstore.Store, error) {
	if err := removeCopies(s.storeDisk, s.cfg.StoreFile); err != nil {
		return nil, err
	}
	if s.cfg.pageCache == nil {
		s.cfg.pageCache = tree.NewCache(s.cfg.StoreCache)
	}
	opts := kvstore.Options{Disk: s.storeDisk, Path: s.cfg.StoreFile, Cache: s.cfg.pageCache,
		Functions: s.cfg.Functions, CheckpointEntries: uint64(s.cfg.CheckpointEntries), CheckpointBytes: uint64(s.cfg.CheckpointBytes),
		MemtablesPerPoint: uint64(s.cfg.Limits.MemoryDivisor), SmallStoreMemtables: s.cfg.smallStoreMemtables(),
		Rare: s.cfg.Environment.Rare}
	opts.ChangeFeedBytes = cmp.Or(s.cfg.Limits.ChangeFeedBytes,
		kvstore.DefaultChangeFeedBytes/s.cfg.Limits.MemoryDivisor)
	opts.OpenDamaged = true
	opts.EnableRevisions = s.cfg.EnableEtcd
	opts.InitialAdmin = s.cfg.InitialAdmin
	opts.Revisions.Age = s.cfg.HistoryAge
	opts.Revisions.Bytes = s.cfg.HistoryBytes
	store, err := kvstore.Open(opts)
	if err != nil {
		return nil, fmt.Errorf("realnet: cannot open the store in %s: %w", s.cfg.resolve(s.cfg.StoreDir), err)
	}
	return store, nil
}

func (s *Server) openReplica() (*replica.Replica, error) {
	env := &s.cfg.Environment
	segment, err := s.cfg.segmentSize(s.logDisk)
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	s.segmentBytes = segment
	archiver, err := s.cfg.newArchiver()
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	r, err := replica.Open(replica.Config{
		Core: s.cfg.coreConfig(env.newSeed()), Dir: ".",
		TLogMaxSize: segment, TLogMaxEntries: s.cfg.TLogMaxEntries, Preallocate: min(preallocate, segment/4),
		Compress: !s.cfg.NoCompression, Reserve: reserveSegments * segment,
		Retention:        tlog.Retention{Bytes: max(s.cfg.RetentionBytes, 0), Entries: s.cfg.RetentionEntries},
		Limits:           replica.Limits{Bytes: queuedBytes(&s.cfg.Limits), Log: s.cfg.Limits.Scale(replica.MaxUnwrittenBytes)},
		CheckpointPeriod: s.cfg.CheckpointPeriod, ScrubPeriod: max(s.cfg.ScrubPeriod, 0),
		MaxDataBytes: max(s.cfg.MaxDataBytes, 0),
		ReadOnly:     s.cfg.ReadOnly, Rand: env.Rand, Trace: env.trace(), Archiver: archiver,
		RecentReopens: s.cfg.recentReopens, Rare: env.Rare,
	}, s.logDisk, env.stateMachine(s.store), env.Clock())
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	return r, nil
}

// preallocate is the number of bytes by which log segments are zero-filled ahead of the write
// position. An fsync is about a third faster if it does not have to extend the file.
const preallocate = 4 << 20

// reserveSegments is the size, in log segments, of the space that the log sets aside for use when
// the disk is full.
const reserveSegments = 2

// start starts the host and the servers for all ports.
func (s *Server) start(ls *listeners) {
	s.cfg.Log, s.endLog = sys.StartAsyncLog(s.cfg.Log)
	s.backups = newBackups(s.storeDisk)
	s.clientAddrs = addrsOf(ls.client)
	s.peerAddrs = addrsOf(ls.peer)
	s.protection.setMembers(s.replica.Members())
	s.slots = guard.NewSlots("client", s.cfg.Limits.Connections, s.cfg.logOf(LogClients))
	s.gate = guard.NewGate(s.cfg.Limits.Gate(), s.cfg.logOf(LogClients))
	s.gate.Rare = s.cfg.Environment.Rare
	s.gate.SlowAfter = s.cfg.SlowRequest
	s.gate.CostlyAfter = s.cfg.CostlyRequest
	ls.pace(s.gate)
	s.protection.wrap(ls, s.slots, s.gate, s.Policy)
	if s.cfg.events == nil {
		s.cfg.events = new(admin.Events)
	}
	s.host = host.New(s.replica, host.Config{
		Clock: s.cfg.Environment.Clock, Yield: s.cfg.Environment.Yield,
		MaxCalls: s.cfg.Limits.MailboxCalls, MaxMessageBytes: s.cfg.Limits.MailboxBytes,
	})
	s.monitor.log = s.cfg.events.Tee(s.cfg.logOf(LogPaxos))
	s.monitor.sample.Store(&storeSample{})
	s.tenure.since = core.Never
	s.startPeers(ls.peer)
	s.publish(s.Clock())
	s.startServices(ls)
	about := []any{"node", s.cfg.Name, "cluster", s.cfg.ClusterID, "clients", fmt.Sprint(s.clientAddrs), "peers", fmt.Sprint(s.peerAddrs)}
	if len(ls.etcd) > 0 {
		about = append(about, "etcd", fmt.Sprint(addrsOf(ls.etcd)))
	}
	about = append(about, "max_connections", s.cfg.Limits.Connections)
	if by := s.cfg.Limits.ConnectionsLoweredBy; by != "" {
		about = append(about, "max_connections_lowered_by", by)
	}
	s.cfg.Log.Info("node started", append(about, "lease", s.cfg.LeasePeriod, "disk_timeout", s.cfg.DiskTimeout)...)
	go s.watchProtection()
	go s.watchHangs(&hangLogger{log: s.cfg.Log, node: s.cfg.Name})
	go func() {
		s.finish(s.host.Run(s.network, handler{s}))
	}()
}

// startServices starts the servers for the client, etcd and admin ports. The admin server is
// created before the client server starts, because the client server uses it to respond to
// membership requests.
func (s *Server) startServices(ls *listeners) {
	c := &s.cfg
	audit := guard.NewAudit(c.Log)
	s.watchers = watchers.New(s)
	if c.tokens == nil {
		c.tokens = backend.NewTokens(c.EtcdTokenTTL, c.FixedTokenTTL)
	}
	s.native = native.New(native.Config{
		ClusterID: c.ClusterID, Name: c.Name, Settings: c.Settings, NodeSettings: c.NodeSettings,
		Encrypted: c.TLS.Service, Authorities: s.protection.authorities, Witness: c.Nodes[c.self()].Witness,
		Functions: c.Functions, Limits: c.Limits, Log: c.logOf(LogClients), Audit: audit,
		Gate: s.gate, Watchers: s.watchers, Slots: s.slots, Tokens: c.tokens, NodeOfProgram: s.nodeOfProgram,
		Singleton: s.singleton, Members: func() clusterinfo.Membership { return s.admin.Membership() },
	}, s, ls.client)
	s.admin = admin.New(admin.Config{
		ClusterID: c.ClusterID, Name: c.Name, Settings: c.Settings, NodeSettings: c.NodeSettings,
		Release: c.Release, Nodes: c.Nodes, LiveWithin: 3 * host.IdleInterval, Limits: c.Limits,
		Log: c.logOf(LogServer), Audit: audit, Events: c.events, Tokens: c.tokens,
		Dialer: s.protection.clientDialer(), AdminDialer: s.protection.adminDialer(), Gate: s.gate, ClientSlots: s.slots,
		Rules: s.protection.adminRules(), TLSPorts: s.protection.ports, EtcdStats: s.etcdStats(ls.etcd),
	}, s, s.peers, s.native)
	s.native.Start()
	s.startEtcd(ls, audit)
	s.watchers.Start()
	if len(ls.admin) > 0 {
		s.admin.Start(ls.admin...)
	}
}

// finish shuts down all components after the event loop has exited. cause is the error returned by
// the loop, or nil.
func (s *Server) finish(cause error) {
	if errors.As(cause, &s.reopen) {
		s.publish(s.host.LastIteration())
		s.cfg.Log.Warn("node is closing its log and store to reopen them", "node", s.cfg.Name, "reason", s.reopen.Request.Reason)
	} else if cause != nil {
		s.cfg.Log.Error("node is stopping because of a fatal error", "node", s.cfg.Name, "reason", cause)
	}
	s.peers.Close() // close first so that no more messages are sent
	s.native.Close()
	if s.etcd != nil {
		s.etcd.Close()
	}
	s.admin.Close()
	s.watchers.Close()
	closeErr := s.host.Close()
	s.err = errors.Join(cause, closeErr)
	s.closeErr = s.err
	if s.reopen != nil {
		s.closeErr = closeErr
		if closeErr != nil {
			s.cfg.Log.Error("failed to close the log and store before reopening them", "node", s.cfg.Name, "reason", closeErr)
		}
	}
	s.unlock()
	s.cfg.Log.Info("node stopped", "node", s.cfg.Name)
	s.endLog()
	close(s.done)
}

// Close stops the node without transferring leadership and waits for its goroutines to exit.
// Running disk jobs are allowed to finish. Clients that are waiting for a response are
// disconnected. Close returns the same error as Err, except that a reopen is not an error.
func (s *Server) Close() error {
	s.host.Stop()
	<-s.done
	return s.closeErr
}

const (
	// drainTime limits how long a stopping node waits for the requests in flight. Closing their connections leaves
	// the outcome of updates unknown.
	drainTime = 5 * time.Second
	// drainPoll is the interval at which the node checks whether they have finished.
	drainPoll = 5 * time.Millisecond
)

// Stop shuts the node down gracefully. If the node is the master, it first transfers leadership. It
// then writes a checkpoint, so that the next startup has little to replay, lets the requests in flight finish
// for at most five seconds, and calls Close. If ctx is done, Stop skips the remaining steps and calls Close
// immediately.
func (s *Server) Stop(ctx context.Context) error {
	if s.etcd != nil {
		s.etcd.Drain()
	}
	if err := cmp.Or(s.Await(ctx, s.prepareStop), s.awaitDrained(ctx)); err != nil {
		s.cfg.Log.Warn("graceful shutdown did not complete", "node", s.cfg.Name, "reason", err)
	}
	return s.Close()
}

// awaitDrained waits until the clients of both ports have received their responses.
func (s *Server) awaitDrained(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	for !s.native.Drain() || s.etcd != nil && !s.etcd.Drained() {
		select {
		case <-time.After(drainPoll):
		case <-ctx.Done():
			return fmt.Errorf("requests were still in flight: %w", ctx.Err())
		case <-s.done:
			return host.ErrStopped
		}
	}
	return nil
}

// Done returns a channel that is closed when the node has stopped, because of Close, because of a
// fatal error, or in order to be reopened (see Successor).
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns the error that stopped the node, such as a failed fsync or corrupt state. It returns
// nil after a clean shutdown. Err must not be called before the Done channel is closed.
func (s *Server) Err() error { return s.err }

// Ready returns nil if the node is running and passes all readiness checks. With EnableEtcd, the node
// must also have the etcd key space. Otherwise Ready describes the first check that fails.
func (s *Server) Ready() error {
	select {
	case <-s.done:
		return host.ErrStopped
	default:
	}
	checks, _ := s.admin.Ready(false, nil)
	for _, c := range checks {
		if c.Failing != "" {
			return errors.New(c.Failing)
		}
	}
	if s.cfg.EnableEtcd && !s.cfg.Nodes[s.cfg.self()].Witness && !s.hasEtcdKeySpace() {
		return errors.New("the node has not applied the update that enables the etcd key space")
	}
	return nil
}

// hasEtcdKeySpace reports whether the node can read the etcd key space without a master. A member of a
// new cluster passes the readiness checks earlier, as soon as it knows the master.
func (s *Server) hasEtcdKeySpace() bool {
	view, _ := s.LocalView()
	if view == nil {
		return false
	}
	defer view.Release()
	return view.MVCC() != nil
}

// ClientAddrs returns the addresses on which the node listens for clients.
func (s *Server) ClientAddrs() []net.Addr { return s.clientAddrs }

// PeerAddrs returns the addresses on which the node listens for peers.
func (s *Server) PeerAddrs() []net.Addr { return s.peerAddrs }

// AdminAddr returns the address of the admin port, or nil if the node has none.
func (s *Server) AdminAddr() net.Addr { return s.admin.Addr() }
