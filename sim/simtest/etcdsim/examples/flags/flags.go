// Package flags is an example of a local cache of feature flags that are stored in etcd.
//
// The cache reads all flags, and then watches them from the revision after that read. If the watch ends, for
// example because that revision has been compacted, the cache must read all flags again.
package flags

import (
	"context"
	"maps"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Bug selects a common mistake, so that the tests can show how it is reported.
type Bug int

// The variants of the cache.
const (
	None            Bug = iota
	WatchFromNow        // the watch does not start at the revision of the read
	IgnoreCompacted     // after a canceled watch, the cache watches again without reading again
)

// Cache holds a copy of the flags. It is safe for concurrent use.
type Cache struct {
	mu    sync.RWMutex
	flags map[string]string
}

// All returns the values of all flags by key.
func (c *Cache) All() map[string]string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.flags)
}

// Run keeps the cache up to date until ctx is done.
func (c *Cache) Run(ctx context.Context, cli *clientv3.Client, bug Bug) {
	loaded := false
	for ctx.Err() == nil {
		opts := []clientv3.OpOption{clientv3.WithPrefix()}
		if !loaded || bug != IgnoreCompacted {
			revision, err := c.load(ctx, cli)
			if err != nil {
				time.Sleep(200 * time.Millisecond)
				continue
			}
			loaded = true
			if bug != WatchFromNow {
				opts = append(opts, clientv3.WithRev(revision+1))
			}
		}
		for resp := range cli.Watch(ctx, "flags/", opts...) {
			c.apply(resp.Events)
		}
	}
}

// load replaces the contents of the cache, and returns their revision.
func (c *Cache) load(ctx context.Context, cli *clientv3.Client) (revision int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	resp, err := cli.Get(ctx, "flags/", clientv3.WithPrefix())
	if err != nil {
		return 0, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flags = map[string]string{}
	for _, kv := range resp.Kvs {
		c.flags[string(kv.Key)] = string(kv.Value)
	}
	return resp.Header.Revision, nil
}

func (c *Cache) apply(events []*clientv3.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ev := range events {
		if ev.Type == clientv3.EventTypeDelete {
			delete(c.flags, string(ev.Kv.Key))
		} else {
			c.flags[string(ev.Kv.Key)] = string(ev.Kv.Value)
		}
	}
}
