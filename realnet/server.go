package realnet

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// Server is one running node.
type Server struct {
	cfg     Config
	replica *replica.Replica
	store   *kvstore.Store
	loop    *loop
	mail    *mailbox
	workers *workers
	peers   *peer.Transport
	service *native.Server
	admin   *admin.Server // listens only if the node has an admin port
	etcd    backend.Port  // nil: the node has no port for etcd's clients

	protection *protection

	logDisk      disk.Disk
	storeDisk    disk.Disk
	storeLock    disk.Unlocker // nil: the log has it
	headDisk     disk.Disk     // nil: the node keeps no head.db
	segmentBytes int64         // at which a file of the log is full
	backups      *backups
	headTurn     chan struct{} // holds a value while head.db is written
	endLog       func()        // writes the last lines

	clientAddrs, peerAddrs []net.Addr

	stopOnce sync.Once
	done     chan struct{} // closed when everything has stopped
	err      error         // why; set before done is closed
}

// Start recovers the node's log, listens, and returns a running Server. It fails
// if the configuration is wrong, the log is refused or in use by another process,
// or an address is taken.
func Start(cfg Config) (*Server, error) {
	if err := cfg.prepare(); err != nil {
		return nil, err
	}
	cfg.Functions = kvstore.WithRestore(cfg.Functions)
	s := &Server{cfg: cfg, done: make(chan struct{}), mail: newMailbox(cfg.Limits), headTurn: make(chan struct{}, 1)}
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
	if s.logDisk, err = s.cfg.logDisk(); err != nil {
		return err
	}
	if s.storeDisk, s.storeLock, err = s.cfg.openStoreDisk(); err != nil {
		return err
	}
	fromHead, err := s.prepareStore()
	if err == nil {
		s.store, err = s.openStore()
	}
	if err == nil {
		if s.cfg.storeSharesLogDir() {
			s.unlock() // for the log to take
		}
		s.replica, err = s.openReplica()
	}
	if err != nil && fromHead && !errors.Is(err, disk.ErrLocked) { // else another process has the store by now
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

// unlock gives the directory of the store up.
func (s *Server) unlock() {
	if s.storeLock != nil {
		_ = s.storeLock.Unlock() // nothing was written through it
		s.storeLock = nil
	}
}

// openStore opens the store at its newest checkpoint. It removes what a process before
// this one left half made, so nobody else may have the directory.
func (s *Server) openStore() (*kvstore.Store, error) {
	if err := removeCopies(s.storeDisk, s.cfg.StoreFile); err != nil {
		return nil, err
	}
	opts := kvstore.Options{Disk: s.storeDisk, Path: s.cfg.StoreFile, Cache: tree.NewCache(s.cfg.StoreCache),
		Functions: s.cfg.Functions, CheckpointEntries: uint64(s.cfg.CheckpointEntries), CheckpointBytes: uint64(s.cfg.CheckpointBytes),
		MemtablesPerPoint: uint64(s.cfg.Limits.Scarcity), HistoryBytes: kvstore.DefaultHistoryBytes / s.cfg.Limits.Scarcity}
	opts.Revisions.Age = s.cfg.HistoryAge
	opts.Revisions.Bytes = s.cfg.HistoryBytes
	store, err := kvstore.Open(opts)
	if err != nil {
		return nil, fmt.Errorf("realnet: store in %s: %w", s.cfg.resolve(s.cfg.StoreDir), err)
	}
	return store, nil
}

func (s *Server) openReplica() (*replica.Replica, error) {
	var seed [8]byte
	random(seed[:])
	segment, err := s.cfg.segmentSize(s.logDisk)
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	s.segmentBytes = segment
	r, err := replica.Open(replica.Config{
		Core: s.cfg.coreConfig(binary.LittleEndian.Uint64(seed[:])), Dir: ".",
		TLogMaxSize: segment, TLogMaxEntries: s.cfg.TLogMaxEntries, Preallocate: min(preallocate, segment/4),
		Compress: !s.cfg.NoCompression, Reserve: reserveSegments * segment,
		Retention:        tlog.Retention{Bytes: s.cfg.RetentionBytes, Entries: s.cfg.RetentionEntries},
		LogCacheBytes:    int64(s.cfg.Limits.Scale(tlog.DefaultCacheBytes)),
		Limits:           replica.Limits{Bytes: s.cfg.Limits.Scale(replica.MaxQueuedBytes), Log: s.cfg.Limits.Scale(replica.MaxUnwrittenBytes)},
		CheckpointPeriod: s.cfg.CheckpointPeriod, ReadOnly: s.cfg.ReadOnly, Rand: random,
	}, s.logDisk, s.store, sys.BootClock())
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	return r, nil
}

// preallocate is how far ahead of use segments are filled with zeros, in bytes: a
// sync that need not extend the file is a third faster.
const preallocate = 4 << 20

// reserveSegments is how many segments' worth of disk the log keeps in reserve.
const reserveSegments = 2

// random fills b from the system's generator, which can't fail on Linux.
func random(b []byte) { _, _ = crand.Read(b) }

// start starts the workers, the three ports and the loop.
func (s *Server) start(ls *listeners) {
	s.cfg.Log, s.endLog = sys.StartAsyncLog(s.cfg.Log)
	s.backups = newBackups(s.storeDisk)
	s.clientAddrs, s.peerAddrs = addrsOf(ls.client), addrsOf(ls.peer)
	s.protection.wrap(ls)
	s.workers = startWorkers(s.mail.putFinished)
	s.loop = newLoop(s.replica, s.mail, s.workers, sys.BootClock, s.cfg.logOf(LogPaxos))
	s.loop.store = s.store
	s.loop.answer = deliverAnswers
	s.startPeers(ls.peer)
	s.startServices(ls)
	about := []any{"node", s.cfg.Name, "cluster", s.cfg.ClusterID, "clients", fmt.Sprint(s.clientAddrs), "peers", fmt.Sprint(s.peerAddrs)}
	if len(ls.etcd) > 0 {
		about = append(about, "etcd", fmt.Sprint(addrsOf(ls.etcd)))
	}
	s.cfg.Log.Info("node started", append(about, "lease", s.cfg.LeasePeriod)...)
	go s.watchFiles()
	go s.watchProtection()
	go s.workers.watchHangs(&hangLogger{log: s.cfg.Log, node: s.cfg.Name})
	go func() {
		s.finish(s.loop.run())
	}()
}

// startPeers connects the loop to the other nodes.
func (s *Server) startPeers(listeners []net.Listener) {
	c := &s.cfg
	cfg := &peer.Config{ClusterID: c.ClusterID, Name: c.Name, Nodes: c.Nodes, LeasePeriod: c.LeasePeriod,
		Dialer: s.protection.peerDialer(), Limits: c.Limits, Log: c.logOf(LogPeers)}
	s.peers = peer.NewTransport(cfg, s.Status().Incarnation, listeners, s.mail.putMessages, s.loop.meet)
	s.peers.SetDirectory(s.loop.directory)
	s.peers.Start()
	s.loop.setVersion = s.peers.SetVersion
	s.loop.setDirectory = s.peers.SetDirectory
	s.loop.send = s.peers.Send
	if c.OnlyPeer != "" {
		s.loop.send = s.sendToOnlyPeer
	}
}

// sendToOnlyPeer drops what is for other nodes than Config.OnlyPeer. It runs on the loop's goroutine.
func (s *Server) sendToOnlyPeer(all []core.Envelope) {
	s.peers.Send(slices.DeleteFunc(slices.Clone(all), func(e core.Envelope) bool { return s.loop.directory.Seats[e.To].Name != s.cfg.OnlyPeer }))
}

// startServices serves the client port and the admin port. Both servers exist before either
// starts, because the first client may already ask for the members.
func (s *Server) startServices(ls *listeners) {
	c := &s.cfg
	audit := guard.NewAudit(c.Log)
	s.service = native.New(native.Config{ClusterID: c.ClusterID, Name: c.Name, ReadOnly: c.ReadOnly,
		Witness: c.Nodes[c.self()].Witness, Functions: c.Functions, Limits: c.Limits, Log: c.logOf(LogClients), Audit: audit,
		MaxValueBytes: c.MaxValueBytes, Reporting: c.Reporting,
		Singleton: s.singleton, Members: func() client.Membership { return s.admin.Membership() }}, s, ls.client)
	s.admin = admin.New(admin.Config{ClusterID: c.ClusterID, ClusterIncarnation: c.ClusterIncarnation, Name: c.Name, Release: c.Release,
		Nodes: c.Nodes, ReadOnly: c.ReadOnly, LiveWithin: 3 * idleTurn, Limits: c.Limits, Log: c.logOf(LogServer),
		LeasePeriod: c.LeasePeriod, Dialer: s.protection.clientDialer(),
		Rules: s.protection.adminRules(), TLSPorts: s.protection.ports, EtcdStats: s.etcdStats(ls.etcd), Audit: audit}, s, s.peers, s.service)
	s.loop.flushed = s.service.Published
	s.service.Start()
	s.startEtcd(ls.etcd)
	if len(ls.admin) > 0 {
		s.admin.Start(ls.admin[0])
	}
}

// finish stops everything once the loop has ended, with the reason of that.
func (s *Server) finish(cause error) {
	s.mail.stop()
	if cause != nil {
		s.cfg.Log.Error("node stops: it can no longer keep its promises", "node", s.cfg.Name, "reason", cause)
	}
	s.peers.Close() // nothing may be said any more
	s.service.Close()
	if s.etcd != nil {
		s.etcd.Close()
	}
	s.admin.Close()
	s.workers.stop()
	s.loop.finishLastJobs()
	s.err = errors.Join(cause, s.replica.Close())
	s.unlock()
	s.cfg.Log.Info("node stopped", "node", s.cfg.Name)
	s.endLog()
	close(s.done)
}

// Close stops the node without a hand-over, and waits until all of its goroutines have ended. Running
// disk jobs finish first; clients that wait for an answer lose their connections. It returns what Err
// returns.
func (s *Server) Close() error {
	s.stopOnce.Do(s.mail.stop)
	<-s.done
	return s.err
}

// stopGrace is how long a stopping node keeps answering, so that its clients learn of the next master.
// An update whose connection just closed would have an unknown outcome.
const stopGrace = 100 * time.Millisecond

// Stop ends the node so that nobody notices: a master hands over first; then what
// was applied is written to the store, so that the next start has nothing to
// replay; then it is as Close. When ctx ends the rest is left out.
func (s *Server) Stop(ctx context.Context) error {
	if err := s.Await(ctx, s.prepareStop); err != nil {
		s.cfg.Log.Warn("the stop is not as clean as it could be", "node", s.cfg.Name, "reason", err)
	}
	select {
	case <-time.After(stopGrace):
	case <-ctx.Done():
	case <-s.done:
	}
	return s.Close()
}

// Done is closed when the node has stopped, by Close or by itself.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err says, once Done is closed, why the node stopped by itself: a failed sync,
// or a state that must not be. nil after a Close.
func (s *Server) Err() error { return s.err }

// ClientAddrs are the addresses on which clients are served.
func (s *Server) ClientAddrs() []net.Addr { return s.clientAddrs }

// PeerAddrs are the addresses on which peers are listened to.
func (s *Server) PeerAddrs() []net.Addr { return s.peerAddrs }

// AdminAddr is the address of the admin listener, nil without one.
func (s *Server) AdminAddr() net.Addr { return s.admin.Addr() }
