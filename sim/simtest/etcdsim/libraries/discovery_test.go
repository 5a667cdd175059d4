package libraries

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-kit/kit/sd"
	"github.com/go-kit/kit/sd/etcdv3"
	"github.com/go-kit/log"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/mirror"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

// replica is a copy of the keys below a prefix, which a library keeps up to date.
type replica struct {
	mu      sync.Mutex
	values  map[string]string
	stopped bool // the library has reported that it delivers no more changes
}

// set deletes the key if value is "".
func (r *replica) set(key, value string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.values[key] = value
	maps.DeleteFunc(r.values, func(_, value string) bool { return value == "" })
}

func (r *replica) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
}

// requireEqual fails the test unless the replica has the given values, or is known to be out of date.
func (r *replica) requireEqual(t *testing.T, want map[string]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stopped {
		require.Equal(t, want, r.values)
	}
}

// The channel delivers every change of the endpoints, until it is closed.
func TestEndpointsDeliverEveryChange(t *testing.T) {
	simtest.Run(t, config, func(t *testing.T, c *simtest.Cluster) {
		cli := etcdsim.Client(c)
		writer, err := endpoints.NewManager(cli, "service")
		require.NoError(t, err)
		reader, err := endpoints.NewManager(etcdsim.Client(c), "service")
		require.NoError(t, err)
		seen := &replica{values: map[string]string{}}
		go func() {
			defer seen.stop()
			batches, err := reader.NewWatchChannel(t.Context())
			if err != nil {
				return
			}
			for batch := range batches {
				for _, update := range batch {
					seen.set(update.Key, update.Endpoint.Addr)
				}
			}
		}()
		repeat(t, func(ctx context.Context, n int) {
			_ = writer.AddEndpoint(ctx, fmt.Sprint("service/", n), endpoints.Endpoint{Addr: fmt.Sprint("host", n)})
			_ = writer.DeleteEndpoint(ctx, fmt.Sprint("service/", n/2))
		})
		settle(c)
		listed, err := writer.List(t.Context())
		require.NoError(t, err)
		want := map[string]string{}
		for key, endpoint := range listed {
			want[key] = endpoint.Addr
		}
		seen.requireEqual(t, want)
	})
}

// The base state and the updates add up to the state of the cluster, unless the Syncer reports an error.
func TestMirrorMissesNoChange(t *testing.T) {
	simtest.Run(t, config, func(t *testing.T, c *simtest.Cluster) {
		seen := &replica{values: map[string]string{}}
		syncer := mirror.NewSyncer(etcdsim.Client(c), "data/", 0)
		go func() {
			defer seen.stop()
			time.Sleep(faultyTime / 3)
			pages, failure := syncer.SyncBase(t.Context())
			for page := range pages {
				for _, kv := range page.Kvs {
					seen.set(string(kv.Key), string(kv.Value))
				}
			}
			if <-failure != nil {
				return
			}
			for response := range syncer.SyncUpdates(t.Context()) {
				for _, event := range response.Events {
					seen.set(string(event.Kv.Key), string(event.Kv.Value))
				}
			}
		}()
		cli := etcdsim.Client(c)
		repeat(t, func(ctx context.Context, n int) {
			_, _ = cli.Put(ctx, fmt.Sprint("data/", n), "value")
			_, _ = cli.Delete(ctx, fmt.Sprint("data/", n/2))
		})
		settle(c)
		stored, err := cli.Get(t.Context(), "data/", clientv3.WithPrefix())
		require.NoError(t, err)
		want := map[string]string{}
		for _, kv := range stored.Kvs {
			want[string(kv.Key)] = string(kv.Value)
		}
		seen.requireEqual(t, want)
	})
}

// An Instancer passes every change below its prefix to its subscribers.
func TestKnownBugInstancerStopsWatching(t *testing.T) {
	simtest.FailsWith(t, config, `has not learned of the new instance(?s:.*)is compacted`, func(t *testing.T, c *simtest.Cluster) {
		var known func() []string
		c.Setup(func() { known = subscribe(t, etcdsim.ClientConfig(c)) })
		cli := etcdsim.Client(c)
		writeOtherKeys(t, cli)
		settle(c)
		_, err := cli.Put(t.Context(), "service/new", "new:80")
		require.NoError(t, err)
		time.Sleep(time.Minute)
		if !slices.Contains(known(), "new:80") {
			t.Error("the subscriber has not learned of the new instance")
		}
	})
}

// subscribe starts an Instancer of Go kit for the prefix service/. The function that it returns reports the instances
// in the latest event.
func subscribe(t *testing.T, cfg clientv3.Config) (known func() []string) {
	// Go kit's client has no Close method, so an interceptor finds the connection that the test must close.
	var closeAtEnd sync.Once
	interceptor := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		closeAtEnd.Do(func() { t.Cleanup(func() { _ = conn.Close() }) })
		return invoke(ctx, method, in, out, conn, opts...)
	}
	options := etcdv3.ClientOptions{DialOptions: append(cfg.DialOptions, grpc.WithChainUnaryInterceptor(interceptor))}
	cli, err := etcdv3.NewClient(t.Context(), cfg.Endpoints, options)
	require.NoError(t, err)
	instancer, err := etcdv3.NewInstancer(cli, "service/", log.NewNopLogger())
	require.NoError(t, err)
	t.Cleanup(instancer.Stop)

	events := make(chan sd.Event, 1000)
	instancer.Register(events)
	var latest sd.Event
	return func() []string {
		for len(events) > 0 {
			latest = <-events
		}
		return latest.Instances
	}
}
