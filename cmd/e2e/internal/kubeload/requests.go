package kubeload

import (
	"bytes"
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// requestTimeout is the deadline of each request, as in the Kubernetes API server.
const requestTimeout = time.Minute

// Conns holds connections to the nodes of a cluster. Clients are spread evenly over them.
type Conns []pb.KVClient

// Dial returns a plaintext connection to each endpoint, given as host:port. The connections are
// closed when the test ends.
func Dial(t testing.TB, endpoints ...string) (conns Conns) {
	t.Helper()
	for _, endpoint := range endpoints {
		conns = append(conns, pb.NewKVClient(Connect(t, endpoint)))
	}
	return conns
}

// Connect is like Dial for one endpoint, and returns a connection that serves all of etcd's services.
func Connect(t testing.TB, endpoint string) *grpc.ClientConn {
	t.Helper()
	// A longer delay would be measured as part of the time that a node needs to restart.
	const reconnectDelay = 20 * time.Millisecond
	// A fixed window saves the pings with which gRPC estimates the bandwidth.
	const windowBytes = 16 << 20
	conn, err := grpc.NewClient("passthrough:///"+endpoint,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithStaticStreamWindowSize(windowBytes),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: reconnectDelay, Multiplier: 1, MaxDelay: reconnectDelay},
			MinConnectTimeout: requestTimeout,
		}))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // No request is in flight.
	return conn
}

func (c Conns) of(client int) pb.KVClient { return c[client%len(c)] }

// StartUpdates starts clients that call Update. rate limits their total number of updates per second,
// unless it is zero.
func (d *Data) StartUpdates(ctx context.Context, conns Conns, clients int, rate float64) *load.Run {
	update := func(ctx context.Context, client int) error { return d.Update(ctx, conns.of(client)) }
	return rawload.Calls{Clients: clients, Rate: rate, Request: update}.Start(ctx)
}

// StartGets starts clients that call Get.
func (d *Data) StartGets(ctx context.Context, conns Conns, clients int) *load.Run {
	get := func(ctx context.Context, client int) error { return d.Get(ctx, conns.of(client)) }
	return rawload.Calls{Clients: clients, Request: get}.Start(ctx)
}

// Update changes a random key with the transaction that Kubernetes uses. The transaction writes the
// key if its mod revision is the expected one, and reads it otherwise. Update retries after a conflict.
func (d *Data) Update(ctx context.Context, kv pb.KVClient) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	i := d.randomKey()
	key := d.key(i)
	for {
		known := d.state(i)
		next := known.version() + 1
		response, err := kv.Txn(ctx, ifUnchanged(key, known.revision(), putOp(key, d.value(i, next))))
		if err != nil {
			return err
		}
		if response.Succeeded {
			if response.Header.Revision <= known.revision() {
				return wrong("key %s was updated at revision %d, after an update at revision %d", key, response.Header.Revision, known.revision())
			}
			d.observe(i, newState(response.Header.Revision, next))
			return nil
		}
		if err := d.checkRead(i, response.Responses[0].GetResponseRange(), known); err != nil {
			return err
		}
		if d.state(i) == known {
			return wrong("the comparison of key %s with its mod revision %d failed", key, known.revision())
		}
	}
}

// Get reads a random key linearizably.
func (d *Data) Get(ctx context.Context, kv pb.KVClient) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	i := d.randomKey()
	known := d.state(i)
	response, err := kv.Range(ctx, &pb.RangeRequest{Key: d.key(i)})
	if err != nil {
		return err
	}
	return d.checkRead(i, response, known)
}

// checkRead verifies the response to a read of key i, and records the state that it shows.
func (d *Data) checkRead(i int, response *pb.RangeResponse, atLeast state) error {
	kvs := response.GetKvs()
	if len(kvs) != 1 || !bytes.Equal(kvs[0].Key, d.key(i)) {
		return wrong("a read of key %s returned %d keys instead of that key", d.key(i), len(kvs))
	}
	if err := d.check(i, kvs[0], atLeast); err != nil {
		return err
	}
	d.observe(i, newState(kvs[0].ModRevision, kvs[0].Version))
	return nil
}

// ifUnchanged returns a transaction that executes ops if key has the given mod revision, and that
// reads the key otherwise.
func ifUnchanged(key []byte, revision int64, ops ...*pb.RequestOp) *pb.TxnRequest {
	return &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}}},
		Success: ops,
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}},
	}
}

func putOp(key, value []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: value}}}
}

// A point is a revision, and the number of bytes that had become obsolete when it was reached.
type point struct {
	revision uint64
	obsolete int64
}

func (d *Data) now() point { return point{d.revision.Load(), d.obsoleteBytes()} }

// Compact discards the history before the highest acknowledged revision.
func (d *Data) Compact(ctx context.Context, kv pb.KVClient) error { return d.compact(ctx, kv, d.now()) }

// CompactEvery compacts as Kubernetes does: once per period, up to the revision of one period
// earlier. It returns nil when ctx ends, or the error of the first compaction that fails.
func (d *Data) CompactEvery(ctx context.Context, kv pb.KVClient, period time.Duration) error {
	earlier := d.now()
	for rawload.Wait(ctx, period, nil) == nil {
		current := d.now()
		if err := d.compact(ctx, kv, earlier); err != nil && ctx.Err() == nil {
			return err
		}
		earlier = current
	}
	return nil
}

func (d *Data) compact(ctx context.Context, kv pb.KVClient, to point) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	raise(&d.peakHistory, uint64(d.HistoryBytes()))
	raise(&d.compacted, to.revision)
	_, err := kv.Compact(ctx, &pb.CompactionRequest{Revision: int64(to.revision)})
	// Arakoon also compacts by itself, once its history is large.
	if err != nil && !isCompacted(err) {
		return err
	}
	d.discarded.Store(to.obsolete)
	return nil
}

func isCompacted(err error) bool { return errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) }
