package security

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// Attacks on the port of etcd's clients.

// etcdConnectionRate is how many connections of a kind are made to a node in a second. The attack shares the
// processors with the nodes: more would show only that.
const etcdConnectionRate = 250

// allKeys is the key and the end of a range, in a read and in a watch.
var allKeys = append(field(1, []byte{0}), field(2, []byte{0})...)

// withEtcdKeys starts the nodes, and gives them 4 MiB of etcd's keys.
func withEtcdKeys(ctx context.Context, s *stage) error {
	if err := harness.StartAll(s.c); err != nil {
		return err
	}
	_, err := s.c.OpenToEtcd(ctx)
	call := s.newEtcdClient(ctx, s.c.Names()[0]).call
	for key := range byte(4) {
		err = errors.Join(err, call(ctx, methodPut, message(field(1, []byte{'0' + key}), field(2, make([]byte, 1<<20)))))
	}
	return err
}

// joinEtcd adds two clients of each node's etcd_port to the bystanders, if there are such ports.
func (c *crowd) joinEtcd(ctx context.Context) {
	for _, n := range c.s.c.Config().Nodes {
		if n.EtcdPort == 0 {
			continue
		}
		call, key := c.s.newEtcdClient(ctx, n.Name).call, field(1, []byte("bystander"))
		c.join(ctx, "an etcd client that puts and gets at "+n.Name, pace, func(ctx context.Context) error {
			return errors.Join(call(ctx, methodPut, message(key)), call(ctx, methodRange, message(key)))
		})
		c.join(ctx, "an etcd client that watches at "+n.Name, pace, c.s.newEtcdClient(ctx, n.Name).follow(ctx, key))
	}
}

// holdEtcd keeps connections open to every node's etcd_port.
func (s *stage) holdEtcd(ctx context.Context, all ...holding) error {
	var wg sync.WaitGroup
	for _, name := range s.c.Names() {
		for _, h := range all {
			wg.Go(func() { s.hold(ctx, s.etcdAddress(name), h) })
		}
	}
	wg.Wait()
	return nil
}

func deafEtcdClients(ctx context.Context, s *stage) error {
	fromRevision1 := []byte{3 << 3, 1}
	return s.holdEtcd(ctx,
		holding{connections: 50, words: openCalls(20, methodWatch, message(field(1, append(fromRevision1, allKeys...))), nil)},
		holding{connections: 50, words: openCalls(20, methodRange, message(allKeys), endCall)})
}

func idleEtcdStreams(ctx context.Context, s *stage) error {
	return s.holdEtcd(ctx,
		holding{connections: 750, perSecond: etcdConnectionRate, words: openCalls(4, methodWatch, message(field(1, field(1, []byte("quiet")))), nil)},
		holding{connections: 750, perSecond: etcdConnectionRate, words: openCalls(4, methodPut, nil, nil)})
}

func manyEtcdStreams(ctx context.Context, s *stage) error {
	announced := message(make([]byte, 2<<20))[:64]
	return s.holdEtcd(ctx,
		holding{connections: 3, words: openCalls(8000, methodPut, announced, nil)},
		holding{connections: 3, words: openCalls(8000, methodRange, message(allKeys), resetCall)})
}

func hugeEtcdMessages(ctx context.Context, s *stage) error {
	requests := [][]byte{message(bytes.Repeat(field(2, nil), 1<<20)), message(make([]byte, 8<<20))}
	together(s.c.Names(), func(name string) {
		var wg sync.WaitGroup
		for i := range 40 {
			wg.Go(func() {
				for call := s.newEtcdClient(ctx, name).call; ctx.Err() == nil; s.hit(1) {
					_ = call(ctx, methodTxn, requests[i%2]) // it is refused
				}
			})
		}
		wg.Wait()
	})
	return nil
}
