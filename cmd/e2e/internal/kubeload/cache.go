package kubeload

import (
	"context"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// progressPeriod is the time after which the API server repeats a progress request that got no response.
const progressPeriod = 100 * time.Millisecond

// A Cache follows the keys of a Data with a watch, and serves consistent reads as the API server of Kubernetes 1.38
// does. A read fetches the current revision of the store, and waits until the watch has reached it. If the latest
// updates concern other keys, only the response to a progress request shows that.
//
// Its methods are safe for concurrent use. It uses one node, and does not resume a watch that has failed.
type Cache struct {
	data   *Data
	kv     pb.KVClient
	stream pb.Watch_WatchClient
	// sending serializes the progress requests, because a stream allows only one sender at a time.
	sending sync.Mutex

	mu       sync.Mutex
	revision int64   // all events up to this revision have arrived
	states   []state // the state of each key at that revision
	err      error   // the reason why the watch has ended, or nil
	// changed is closed and replaced whenever the fields above change.
	changed chan struct{}
}

// StartCache starts a Cache, which runs until ctx ends. No update of d may be in flight.
func (d *Data) StartCache(ctx context.Context, conn grpc.ClientConnInterface) (_ *Cache, err error) {
	c := &Cache{data: d, kv: pb.NewKVClient(conn), changed: make(chan struct{})}
	if c.revision, err = c.currentRevision(ctx); err != nil {
		return nil, err
	}
	for i := range d.created {
		c.states = append(c.states, d.state(i))
	}
	if c.stream, err = pb.NewWatchClient(conn).Watch(ctx); err != nil {
		return nil, err
	}
	create := &pb.WatchCreateRequest{Key: d.namespaceStart(0), RangeEnd: d.namespaceStart(Namespaces), StartRevision: c.revision + 1, PrevKv: true}
	if err := c.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
		return nil, err
	}
	go func() {
		for c.receive(c.stream.Recv()) {
		}
	}()
	return c, nil
}

func (c *Cache) currentRevision(ctx context.Context) (int64, error) {
	response, err := c.kv.Range(ctx, &pb.RangeRequest{Key: []byte(c.data.prefix), Limit: 1})
	return response.GetHeader().GetRevision(), err
}

// receive records a response of the watch or its failure, and reports whether the watch continues.
func (c *Cache) receive(response *pb.WatchResponse, err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		err = c.apply(response)
	}
	c.err = err
	close(c.changed)
	c.changed = make(chan struct{})
	return err == nil
}

func (c *Cache) apply(response *pb.WatchResponse) error {
	if response.Canceled {
		return fmt.Errorf("the watch of a cache was cancelled: %v", response)
	}
	if !response.Created && len(response.Events) == 0 {
		c.revision = max(c.revision, response.Header.Revision)
	}
	for _, event := range response.Events {
		kv := event.Kv
		i, ok := c.data.index(kv.Key)
		if !ok || kv.Version != c.states[i].version()+1 {
			return wrong("a watch delivered version %d of key %q, which is not the next one", kv.Version, kv.Key)
		}
		if kv.ModRevision <= c.revision {
			return wrong("a watch delivered an event of revision %d after it had reached revision %d", kv.ModRevision, c.revision)
		}
		if err := c.data.check(i, kv, c.states[i]); err != nil {
			return err
		}
		c.states[i] = newState(kv.ModRevision, kv.Version)
		c.revision = kv.ModRevision // An update changes only one key.
	}
	return nil
}

// Get reads a random key from the cache, and verifies that it has all updates that were acknowledged before the call.
func (c *Cache) Get(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	i := c.data.randomKey()
	known := c.data.state(i)
	revision, err := c.currentRevision(ctx)
	if err != nil {
		return err
	}
	if err := c.await(ctx, revision); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.states[i] < known {
		return wrong("a watch has reached revision %d without the update of key %s at revision %d", c.revision, c.data.key(i), known.revision())
	}
	return nil
}

// await requests the progress of the watch until it has reached a revision.
func (c *Cache) await(ctx context.Context, revision int64) error {
	repeat := time.NewTimer(0)
	defer repeat.Stop()
	for {
		c.mu.Lock()
		reached := c.revision >= revision
		changed := c.changed
		err := c.err
		c.mu.Unlock()
		if reached || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-repeat.C:
			if err := c.requestProgress(); err != nil {
				return err
			}
			repeat.Reset(progressPeriod)
		case <-ctx.Done():
			return fmt.Errorf("the watch of a cache has not reached revision %d: %w", revision, ctx.Err())
		}
	}
}

func (c *Cache) requestProgress() error {
	c.sending.Lock()
	defer c.sending.Unlock()
	return c.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
}
