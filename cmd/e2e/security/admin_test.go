//go:build e2e

package security

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// abandonedBackups requests backups from the followers and disconnects at once. Copies that are
// made for no client would fill the disks and delay every update.
func abandonedBackups(ctx context.Context, a *attacker) {
	followers := a.followers(ctx)
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for n := 0; n < 300 && ctx.Err() == nil; n++ {
		for _, name := range followers {
			c, err := a.dialClient(ctx, name)
			if err != nil {
				continue
			}
			if _, err := c.Write(wire.AppendCommand(nil, wire.OpGetDB)); err == nil {
				a.hits.Add(1)
			}
			_ = c.Close()
		}
		<-ticker.C
	}
}

// repeatedAdminRequests requests checkpoints, collapses and backups, and reads no response. The
// nodes must still do their other work.
func repeatedAdminRequests(ctx context.Context, a *attacker) {
	requests := slices.Concat(
		wire.AppendCommand(nil, wire.OpFlushStore),
		wire.AppendCommand(nil, wire.OpOptDB),
		wire.AppendCommand(nil, wire.OpDefragDB),
		wire.AppendCollapse(nil, 1),
		wire.AppendCopyDBToHead(nil, 1),
		wire.AppendCommand(nil, wire.OpGetDB))
	forEach(a.cluster.Names(), func(name string) {
		a.pipeline(ctx, name, 40, bytes.Repeat(requests, 100))
	})
}

// droppedMasters keeps asking all nodes to step down. If every new master did so at once, no
// client would be served.
func droppedMasters(ctx context.Context, a *attacker) {
	forEach(a.cluster.Names(), func(name string) {
		a.repeatRequest(ctx, name, 20, wire.OpDropMaster, wire.AppendCommand(nil, wire.OpDropMaster))
	})
}

// endlessStatistics keeps requesting the master's statistics. New connections must not wait while
// the statistics are collected.
func endlessStatistics(ctx context.Context, a *attacker) {
	a.repeatRequest(ctx, a.master(ctx), 300, wire.OpStatistics, wire.AppendCommand(nil, wire.OpStatistics))
}

// endlessPolls keeps requesting status pages, metrics and profiles. Half of the connections read no
// response. Operators and clients must still be served.
func endlessPolls(ctx context.Context, a *attacker) {
	var polls []byte
	for _, path := range []string{"/statusz?content", "/metrics", "/", "/debug/pprof/profile?seconds=30", "/readyz?verbose"} {
		polls = fmt.Appendf(polls, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path)
	}
	polls = bytes.Repeat(polls, 100)
	forEach(a.cluster.Names(), func(name string) {
		address := a.adminAddress(name)
		wait := inBackground(func() { a.hold(ctx, address, pool{size: 30, payload: polls}) })
		times(30, func(int) {
			if conn, err := a.dial(ctx, address); err == nil {
				shrinkReadBuffer(conn)
				a.hits.Add(1)
				_, _ = conn.Write(polls)
			}
		})
		wait()
	})
}
