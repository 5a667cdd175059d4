// Package discovery is an example of service discovery with leases and watches.
//
// Each instance of a service keeps a key under the prefix of the service. The key belongs to a lease, so
// it disappears if the instance dies. It also disappears if the instance merely loses contact with the
// cluster for a while, and the instance must then register again.
package discovery

import (
	"context"
	"errors"
	"maps"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	ttlSeconds = 2
	retryDelay = 200 * time.Millisecond
)

var errReplaced = errors.New("an earlier registration has changed the key")

// Register keeps the address of an instance under key until ctx is done.
func Register(ctx context.Context, c *clientv3.Client, key, address string) {
	for ctx.Err() == nil {
		_ = registerOnce(ctx, c, key, address) // any failure is followed by a new registration
		pause(ctx)
	}
}

// registerOnce registers the instance, and returns nil when its lease has been lost.
func registerOnce(ctx context.Context, c *clientv3.Client, key, address string) error {
	lease, err := c.Grant(ctx, ttlSeconds)
	if err != nil {
		return err
	}
	// A put from an earlier attempt may still be in flight. If it overwrote the key, the key would expire
	// with the earlier lease while this one is kept alive. The comparison rejects such a put.
	notReplaced := clientv3.Compare(clientv3.ModRevision(key), "<", lease.Revision+1)
	put, err := c.Txn(ctx).If(notReplaced).Then(clientv3.OpPut(key, address, clientv3.WithLease(lease.ID))).Commit()
	if err != nil {
		return err
	}
	if !put.Succeeded {
		return errReplaced
	}
	renewals, err := c.KeepAlive(ctx, lease.ID)
	if err != nil {
		return err
	}
	for range renewals {
	}
	return nil
}

// Follow calls changed with the addresses of all instances under prefix, by key. It does so at the start
// and after every change, until ctx is done.
func Follow(ctx context.Context, c *clientv3.Client, prefix string, changed func(map[string]string)) {
	for ctx.Err() == nil {
		followOnce(ctx, c, prefix, changed)
		pause(ctx)
	}
}

// followOnce returns if the read fails or the watch ends, for example because of a compaction.
func followOnce(ctx context.Context, c *clientv3.Client, prefix string, changed func(map[string]string)) {
	// Without WithRequireLeader, a node that is cut off from the others keeps the watch open and silent.
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	list, err := c.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return
	}
	instances := map[string]string{}
	for _, kv := range list.Kvs {
		instances[string(kv.Key)] = string(kv.Value)
	}
	changed(maps.Clone(instances))
	// The watch starts right after the revision of the list, so that no change falls between the two.
	for response := range c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(list.Header.Revision+1)) {
		for _, e := range response.Events {
			if e.Type == mvccpb.DELETE {
				delete(instances, string(e.Kv.Key))
			} else {
				instances[string(e.Kv.Key)] = string(e.Kv.Value)
			}
		}
		changed(maps.Clone(instances))
	}
}

func pause(ctx context.Context) {
	select {
	case <-time.After(retryDelay):
	case <-ctx.Done():
	}
}
