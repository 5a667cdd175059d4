//go:build e2e

package security

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// announcedAddresses announces the attacker's address for every node while one node restarts. Nodes
// that believed it would connect to the attacker instead of each other, and reveal their incarnations.
func announcedAddresses(ctx context.Context, a *attacker) {
	own := a.freeAddress()
	var dialed atomic.Bool
	stop := a.listen(ctx, own, func(net.Conn) { dialed.Store(true) })
	wait := inBackground(func() {
		a.forEachPair(func(from, to string) { a.announce(ctx, from, to, own) })
	})
	time.Sleep(lease)
	a.restartFollower(ctx, lease/2)
	wait()
	stop()
	if dialed.Load() {
		a.reportf("a node dialed the address that the attacker announced for a live peer")
	}
}

// announce sends a node three claims in turn, until ctx ends: that the peer named from has moved to
// hostPort, that a new node is there, and that the peer is there with a new disk.
func (a *attacker) announce(ctx context.Context, from, to, hostPort string) {
	parsed := netip.MustParseAddrPort(hostPort)
	announced := address.Address{IPs: []string{parsed.Addr().String()}, MessagingPort: int(parsed.Port())}.String()
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(retryPause)
		name, id := from, forgedIdentity
		switch n % 3 {
		case 0:
			id = a.identityOf(ctx, from)
		case 1:
			name = fmt.Sprint("node-", n)
		}
		id.Address = announced
		if conn, _, err := a.introduce(ctx, name, to, id); err == nil {
			_ = send(conn, core.Envelope{FromInc: core.Incarnation{9}, Msg: &core.Report{Address: announced}})
			// An announcement is valid only while its connection is open.
			closeAfter(lease/4, conn)
		}
	}
}
