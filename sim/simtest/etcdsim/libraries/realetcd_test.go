package libraries

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
	"go.etcd.io/etcd/client/v3/leasing"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// These tests use etcd's own server and real time. No code of Arakoon takes part.

const (
	// longWait limits the wait for something that must happen.
	longWait = time.Minute
	// shortWait is the time after which a test concludes that something does not happen.
	shortWait = 5 * time.Second
	pollPause = 10 * time.Millisecond
)

// realEtcd is an etcd server with two clients. The network of the second one can be interrupted.
type realEtcd struct {
	t      *testing.T
	direct *clientv3.Client
	remote clientv3.Config

	watches atomic.Int32 // watches that the server has created for the remote client
	calls   atomic.Int64 // unary calls of the remote client

	mu          sync.Mutex
	interrupted bool
	conns       []net.Conn
}

func startEtcd(t *testing.T) *realEtcd {
	cfg := embed.NewConfig()
	cfg.Dir = t.TempDir()
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	anyPort := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	cfg.ListenClientUrls = anyPort
	cfg.ListenPeerUrls = anyPort
	server, err := embed.StartEtcd(cfg)
	require.NoError(t, err)
	t.Cleanup(server.Close)
	<-server.Server.ReadyNotify()

	e := &realEtcd{t: t}
	e.remote = clientv3.Config{Endpoints: []string{server.Clients[0].Addr().String()}, Logger: zap.NewNop()}
	e.direct = e.connect()
	e.remote.DialOptions = []grpc.DialOption{grpc.WithContextDialer(e.dial),
		grpc.WithChainUnaryInterceptor(e.countCall), grpc.WithChainStreamInterceptor(e.countWatches)}
	return e
}

func (e *realEtcd) connect() *clientv3.Client {
	cli, err := clientv3.New(e.remote)
	require.NoError(e.t, err)
	e.t.Cleanup(func() { _ = cli.Close() })
	return cli
}

func (e *realEtcd) dial(ctx context.Context, address string) (net.Conn, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.interrupted {
		return nil, errors.New("the network is interrupted")
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		e.conns = append(e.conns, conn)
	}
	return conn, err
}

func (e *realEtcd) countCall(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	e.calls.Add(1)
	return invoke(ctx, method, in, out, conn, opts...)
}

func (e *realEtcd) countWatches(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer,
	opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, conn, method, opts...)
	return countingStream{stream, &e.watches}, err
}

type countingStream struct {
	grpc.ClientStream
	watches *atomic.Int32
}

func (s countingStream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if response, isWatch := message.(*pb.WatchResponse); isWatch && response.Created {
		s.watches.Add(1)
	}
	return err
}

// interruptWatch waits until the remote client has a watch, and then interrupts its network while the given
// function runs.
func (e *realEtcd) interruptWatch(during func()) {
	require.Eventually(e.t, func() bool { return e.watches.Load() > 0 }, longWait, pollPause)
	setInterrupted := func(interrupted bool) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.interrupted = interrupted
		for _, conn := range e.conns {
			_ = conn.Close()
		}
	}
	setInterrupted(true)
	defer setInterrupted(false)
	during()
}

// compact writes an unrelated key, and then compacts the history.
func (e *realEtcd) compact() {
	var revision int64
	for range 3 {
		response, err := e.direct.Put(e.t.Context(), "other", "")
		require.NoError(e.t, err)
		revision = response.Header.Revision
	}
	_, err := e.direct.Compact(e.t.Context(), revision)
	require.NoError(e.t, err)
}

// inBackground starts f. The function that it returns waits for the result of f, and converts a panic to an error.
func inBackground(t *testing.T, f func() error) (wait func() error) {
	result := make(chan error, 1)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				result <- fmt.Errorf("panic: %v", p)
			}
		}()
		result <- f()
	}()
	return func() error {
		select {
		case err := <-result:
			return err
		case <-time.After(longWait):
			t.Fatal("the call has not returned")
			return nil
		}
	}
}

func TestRealEtcdCampaignSucceedsWithoutLeadership(t *testing.T) {
	e := startEtcd(t)
	first, err := concurrency.NewSession(e.direct)
	require.NoError(t, err)
	leader := concurrency.NewElection(first, "election")
	require.NoError(t, leader.Campaign(t.Context(), "first"))

	second, err := concurrency.NewSession(e.connect(), concurrency.WithTTL(2))
	require.NoError(t, err)
	campaign := inBackground(t, func() error { return concurrency.NewElection(second, "election").Campaign(t.Context(), "second") })
	e.interruptWatch(func() {
		require.Eventually(t, func() bool {
			lease, err := e.direct.TimeToLive(t.Context(), second.Lease())
			return err == nil && lease.TTL < 0
		}, longWait, pollPause)
		// The first candidate resigns, and wins the next election because no other candidate is left.
		require.NoError(t, leader.Resign(t.Context()))
		require.NoError(t, leader.Campaign(t.Context(), "first"))
	})
	assert.NoError(t, campaign())
	current, err := leader.Leader(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "first", string(current.Kvs[0].Value))
}

func TestRealEtcdDequeuePanics(t *testing.T) {
	e := startEtcd(t)
	queue := recipe.NewQueue(e.connect(), "queue")
	dequeue := inBackground(t, func() error {
		_, err := queue.Dequeue()
		return err
	})
	e.interruptWatch(e.compact)
	assert.ErrorContains(t, dequeue(), "panic: runtime error: invalid memory address or nil pointer dereference")
}

func TestRealEtcdBarrierOpensEarly(t *testing.T) {
	e := startEtcd(t)
	require.NoError(t, recipe.NewBarrier(e.direct, "barrier").Hold())
	wait := inBackground(t, recipe.NewBarrier(e.connect(), "barrier").Wait)
	e.interruptWatch(e.compact)
	assert.NoError(t, wait())
	assert.ErrorIs(t, recipe.NewBarrier(e.direct, "barrier").Hold(), recipe.ErrKeyExists)
}

func TestRealEtcdLeasingSpinsAndKeepsItsKey(t *testing.T) {
	e := startEtcd(t)
	owner, closeOwner, err := leasing.NewKV(e.connect(), "leasing/")
	require.NoError(t, err)
	defer closeOwner()
	ctx, cancel := context.WithCancel(t.Context())
	_, err = owner.Get(ctx, "key")
	cancel()
	require.NoError(t, err)

	e.interruptWatch(e.compact)
	require.Eventually(t, func() bool { return e.calls.Load() > 10_000 }, longWait, pollPause, "the owner does not spin")

	writer, closeWriter, err := leasing.NewKV(e.direct, "leasing/")
	require.NoError(t, err)
	defer closeWriter()
	ctx, cancel = context.WithTimeout(t.Context(), shortWait)
	defer cancel()
	_, err = writer.Put(ctx, "key", "value")
	assert.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestRealEtcdInstancerStopsWatching(t *testing.T) {
	e := startEtcd(t)
	known := subscribe(t, e.remote)
	e.interruptWatch(e.compact)
	require.Eventually(t, func() bool { return e.watches.Load() > 1 }, longWait, pollPause, "the client has not reconnected")
	_, err := e.direct.Put(t.Context(), "service/new", "new:80")
	require.NoError(t, err)
	time.Sleep(shortWait)
	assert.Empty(t, known())
}
