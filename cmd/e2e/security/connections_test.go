//go:build e2e

package security

import (
	"cmp"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// pool describes connections that the attacker keeps open. Each sends the payload and nothing
// more, and is replaced when the node closes it.
type pool struct {
	size    int
	payload []byte
	// sources is the number of source addresses. Zero means the address of the workload.
	sources int
	// perSecond limits the rate of new connections, because the attacker shares the CPUs with the
	// nodes. Zero means 2,000.
	perSecond int
}

// source returns the source address of connection n, or nil for the default address.
func (p pool) source(n int) net.IP {
	if p.sources == 0 {
		return nil
	}
	n %= p.sources
	return net.IPv4(127, 0, byte(1+n/250), byte(1+n%250))
}

// hold keeps pools of connections to an address open until ctx ends.
func (a *attacker) hold(ctx context.Context, address string, pools ...pool) {
	forEach(pools, func(p pool) { a.holdPool(ctx, address, p) })
}

func (a *attacker) holdPool(ctx context.Context, address string, p pool) {
	const dialers = 20
	pause := dialers * time.Second / time.Duration(cmp.Or(p.perSecond, 2000))
	open := make(chan struct{}, p.size)
	var connections sync.WaitGroup
	times(dialers, func(dialer int) {
		for n := dialer; ctx.Err() == nil; n += dialers {
			select {
			case open <- struct{}{}:
			case <-ctx.Done():
				return
			}
			time.Sleep(pause)
			conn, err := a.dialFrom(ctx, p.source(n), address)
			if err != nil {
				<-open
				continue
			}
			a.hits.Add(1)
			connections.Go(func() {
				_, _ = conn.Write(p.payload)
				_, _ = io.Copy(io.Discard, conn)
				_ = conn.Close()
				<-open
			})
		}
	})
	connections.Wait()
}

func (a *attacker) holdClientPorts(ctx context.Context, p pool) {
	forEach(a.cluster.Names(), func(name string) { a.hold(ctx, a.cluster.Address(name), p) })
}

// idleClients opens more connections than a node has slots, and sends only the prologue. Other
// clients must still get a slot.
func idleClients(ctx context.Context, a *attacker) {
	a.holdClientPorts(ctx, pool{size: 1500, payload: a.prologue()})
}

// idleMachines is like idleClients, but each source address has as few connections as a
// well-behaved client. Those clients must not lose their slots.
func idleMachines(ctx context.Context, a *attacker) {
	a.holdClientPorts(ctx, pool{size: 1500, sources: 500, payload: a.prologue()})
}

// busyClients is like idleMachines, but each connection has an admin request in flight. Waiting for
// such a request must not let a connection keep its slot.
func busyClients(ctx context.Context, a *attacker) {
	payload := wire.AppendCommand(a.prologue(), wire.OpFlushStore)
	payload = wire.AppendCommand(payload, wire.OpGetDB)
	a.holdClientPorts(ctx, pool{size: 1500, sources: 500, payload: payload})
}

// silentConnections fills every port with connections that send nothing, or half an HTTP request.
// Clients, peers and operators must still get a slot.
func silentConnections(ctx context.Context, a *attacker) {
	silent := pool{size: 1500}
	unfinished := pool{size: 1500, payload: []byte("GET / HTTP/1.1\r\nHost: ")}
	forEach(a.cluster.Names(), func(name string) {
		concurrently(
			func() { a.hold(ctx, a.cluster.Address(name), silent) },
			func() { a.hold(ctx, a.peerAddress(name), silent) },
			func() { a.hold(ctx, a.adminAddress(name), unfinished) })
	})
}

// slowRequests announces large values and sends them very slowly. They must not use up the memory
// budget for large requests. The smaller size takes the part of the budget that the larger leaves.
func slowRequests(ctx context.Context, a *attacker) {
	forEach([]int{7 << 20, 150 << 10}, func(size int) {
		request := wire.AppendUpdate(a.prologue(), command.Set{Key: "slow", Value: make([]byte, size)})
		forEach(a.cluster.Names(), func(name string) {
			times(100, func(int) { a.trickle(ctx, a.cluster.Address(name), request) })
		})
	})
}

// trickle sends a request slowly, and starts again when the node closes the connection.
func (a *attacker) trickle(ctx context.Context, address string, request []byte) {
	const bytesPerSecond = 100
	for ctx.Err() == nil {
		conn, err := a.dial(ctx, address)
		if err == nil {
			a.hits.Add(1)
		}
		for rest := request; err == nil && len(rest) > bytesPerSecond; rest = rest[bytesPerSecond:] {
			_, err = conn.Write(rest[:bytesPerSecond])
			_ = harness.Sleep(ctx, time.Second)
		}
		time.Sleep(retryPause)
	}
}
