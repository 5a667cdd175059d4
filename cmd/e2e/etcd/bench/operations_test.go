//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// leaseSeconds is long enough that no lease expires or needs a renewal during a benchmark.
const leaseSeconds = 3600

// An operation is a load that package load does not provide. It sets up one client, and returns the
// function that performs and checks the operation once. ctx ends with the row.
type operation func(ctx context.Context, c *operationClient) (request, error)

type request func(ctx context.Context) error

// operationClient is a load.Requester that repeats an operation.
type operationClient struct {
	spread  *clientv3.Client   // sends its requests to all nodes in turn
	nodes   []*clientv3.Client // each is connected to one node
	cluster *cluster           // has its processes in the order of nodes
	prefix  string             // no other client uses keys with this prefix
	request request
	// background holds the calls that must end before the next operation, but are not part of its latency.
	background errgroup.Group
}

func (c *operationClient) Prepare(context.Context) error     { return c.background.Wait() }
func (c *operationClient) Request(ctx context.Context) error { return c.request(ctx) }
func (c *operationClient) Tolerates(error) bool              { return false }

// Close waits for the background calls. The next round's Prepare reports their error.
func (c *operationClient) Close() { _ = c.background.Wait() }

// setUpOperation returns the clients of a row that has an operation. The stores must be etcdStores.
func (c *cluster) setUpOperation(b *testing.B, r row, stores []load.Store) []load.Requester {
	var nodes []*clientv3.Client
	for _, endpoint := range stores[0].(etcdStore).Endpoints() {
		store, err := dialWith(stores[0].(etcdStore).config, endpoint)
		require.NoError(b, err)
		b.Cleanup(func() { _ = store.Close() })
		nodes = append(nodes, store.(etcdStore).Client)
	}
	var clients []load.Requester
	var setups errgroup.Group
	for i := range r.clients {
		client := &operationClient{
			spread:  stores[i%len(stores)].(etcdStore).Client,
			nodes:   nodes,
			cluster: c,
			prefix:  fmt.Sprintf("/%s/%d/", r.name(), i),
		}
		clients = append(clients, client)
		setups.Go(func() (err error) {
			client.request, err = r.operation(b.Context(), client)
			return err
		})
	}
	require.NoError(b, setups.Wait())
	return clients
}

// expect returns an error that wraps load.ErrWrong unless a field of a response has the wanted value.
func expect[T comparable](field string, got, want T) error {
	if got != want {
		return fmt.Errorf("%w: %s is %v instead of %v", load.ErrWrong, field, got, want)
	}
	return nil
}

func numberedValue(n int64) string { return fmt.Sprintf("%0*d", valueBytes, n) }

// compareAndSwap updates a key on the condition that its revision has not changed, as Kubernetes does.
func compareAndSwap(ctx context.Context, c *operationClient) (request, error) {
	created, err := c.spread.Put(ctx, c.prefix, numberedValue(0))
	if err != nil {
		return nil, err
	}
	revision := created.Header.Revision
	return func(ctx context.Context) error {
		response, err := c.spread.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(c.prefix), "=", revision)).
			Then(clientv3.OpPut(c.prefix, numberedValue(revision))).
			Else(clientv3.OpGet(c.prefix)).
			Commit()
		if err != nil {
			return err
		}
		revision = response.Header.Revision
		return expect("the result of the comparison", response.Succeeded, true)
	}, nil
}

// lockAndUnlock acquires and releases a mutex that no other client wants.
func lockAndUnlock(ctx context.Context, c *operationClient) (request, error) {
	session, err := concurrency.NewSession(c.spread, concurrency.WithContext(ctx), concurrency.WithTTL(leaseSeconds))
	if err != nil {
		return nil, err
	}
	mutex := concurrency.NewMutex(session, c.prefix)
	return func(ctx context.Context) error {
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		return mutex.Unlock(ctx)
	}, nil
}

// prefixKeys is the number of keys that deletePrefix deletes.
const prefixKeys = 10

// deletePrefix deletes the keys with a prefix. The transaction that creates them again is not part of the latency.
func deletePrefix(ctx context.Context, c *operationClient) (request, error) {
	var puts []clientv3.Op
	for i := range int64(prefixKeys) {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(c.prefix, i), numberedValue(i)))
	}
	fill := func() error {
		_, err := c.spread.Txn(ctx).Then(puts...).Commit()
		return err
	}
	return func(ctx context.Context) error {
		response, err := c.spread.Delete(ctx, c.prefix, clientv3.WithPrefix())
		if err != nil {
			return err
		}
		c.background.Go(fill)
		return expect("the number of deleted keys", response.Deleted, prefixKeys)
	}, fill()
}

func grantAndRevoke(_ context.Context, c *operationClient) (request, error) {
	return func(ctx context.Context) error {
		lease, err := c.spread.Grant(ctx, leaseSeconds)
		if err != nil {
			return err
		}
		_, err = c.spread.Revoke(ctx, lease.ID)
		return err
	}, nil
}

func keepAlive(ctx context.Context, c *operationClient) (request, error) {
	lease, err := c.spread.Grant(ctx, leaseSeconds)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		response, err := c.spread.KeepAliveOnce(ctx, lease.ID)
		if err != nil {
			return err
		}
		return expect("the TTL", response.TTL, leaseSeconds)
	}, nil
}

// streamLeases is the number of leases that keepAliveStream renews.
const streamLeases = 1000

// keepAliveStream renews many leases on one stream, as etcd's Go client does. Each lease always has one request in
// flight, and each response counts as an operation. The stream goes to the master or to a follower, because etcd's
// leader responds without any message to other members.
func keepAliveStream(atFollower bool) operation {
	return func(ctx context.Context, c *operationClient) (request, error) {
		leases, err := grantMany(ctx, c.spread)
		if err != nil {
			return nil, err
		}
		var round context.Context // ends the stream, and with it the requests that are still in flight
		var stream pb.Lease_LeaseKeepAliveClient
		var next int
		return func(ctx context.Context) (err error) {
			if ctx != round {
				round = ctx
				next = 0
				if stream, err = c.openKeepAlives(ctx, atFollower, leases); err != nil {
					return err
				}
			}
			lease := leases[next]
			next = (next + 1) % len(leases)
			response, err := stream.Recv()
			if err != nil {
				return err
			}
			return errors.Join(expect("the lease", response.ID, lease), expect("the TTL", response.TTL, leaseSeconds),
				stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}))
		}, nil
	}
}

func grantMany(ctx context.Context, client *clientv3.Client) ([]int64, error) {
	leases := make([]int64, streamLeases)
	var grants errgroup.Group
	grants.SetLimit(64)
	for i := range leases {
		grants.Go(func() error {
			lease, err := client.Grant(ctx, leaseSeconds)
			if err == nil {
				leases[i] = int64(lease.ID)
			}
			return err
		})
	}
	return leases, grants.Wait()
}

// openKeepAlives opens a stream, and sends one request for each lease.
func (c *operationClient) openKeepAlives(ctx context.Context, atFollower bool, leases []int64) (
	pb.Lease_LeaseKeepAliveClient, error,
) {
	master, err := c.cluster.masterPID(ctx)
	if err != nil {
		return nil, err
	}
	node := slices.Index(c.cluster.pids, master)
	if atFollower {
		node = (node + 1) % len(c.nodes)
	}
	stream, err := pb.NewLeaseClient(c.nodes[node].ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return nil, err
	}
	for _, lease := range leases {
		if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}); err != nil {
			return nil, err
		}
	}
	return stream, nil
}

// putToWatch sends a put and waits for its event, but not for its response.
//
// A watch stays at one node, and its latency depends on whether that node is the leader. The client
// therefore watches one key at each node, and goes through all pairs of writing and watching nodes.
func putToWatch(ctx context.Context, c *operationClient) (request, error) {
	var watches []clientv3.WatchChan
	for i, node := range c.nodes {
		watch := node.Watch(ctx, fmt.Sprint(c.prefix, i), clientv3.WithCreatedNotify())
		if response := <-watch; !response.Created {
			return nil, fmt.Errorf("the watch was not created: %w", response.Err())
		}
		watches = append(watches, watch)
	}
	count := 0
	return func(ctx context.Context) error {
		count++
		watching := (count + count/len(watches)) % len(watches)
		value := numberedValue(int64(count))
		failed := make(chan error, 1)
		c.background.Go(func() error {
			_, err := c.spread.Put(ctx, fmt.Sprint(c.prefix, watching), value)
			if err != nil {
				failed <- err
			}
			return err
		})
		select {
		case response := <-watches[watching]:
			if err := expect("the number of events", len(response.Events), 1); err != nil {
				return errors.Join(err, response.Err())
			}
			return expect("the value of the event", string(response.Events[0].Kv.Value), value)
		case err := <-failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}, nil
}
