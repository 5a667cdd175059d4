package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// movePeriod is the interval at which a link's addresses are checked for changes.
const movePeriod = 500 * time.Millisecond

// serveWatched writes to a link until the connection fails or the IP address of either end changes.
func (p *Peer) serveWatched(l *link) error {
	ctx, cancel := context.WithCancel(p.ctx)
	moved := make(chan error)
	go func() { moved <- p.watchAddresses(ctx, l) }()
	err := p.serve(l.conn, l.version)
	cancel()
	return cmp.Or(<-moved, err)
}

// watchAddresses closes a link when the IP address of either end is no longer valid, and returns
// the reason. It returns nil if ctx is done first. TCP would need the user timeout to detect the
// failure, which is long enough for a master to lose its lease. Each check also samples the
// round-trip time.
func (p *Peer) watchAddresses(ctx context.Context, l *link) error {
	for {
		if !sleep(ctx, movePeriod) {
			return nil
		}
		if guard.Socket(l.conn) == nil {
			continue // the addresses do not belong to the operating system's network
		}
		p.sampleRoundTrip()
		if err := errors.Join(checkOwnAddress(ipOf(l.conn.LocalAddr())), p.checkName(ctx, l)); err != nil {
			_ = l.conn.Close()
			return err
		}
	}
}

// checkOwnAddress returns an error if ip is no longer assigned to this machine.
func checkOwnAddress(ip netip.Addr) error {
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	if err == nil {
		_ = socket.Close() // nothing was written to the socket
	} else if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("this machine no longer has the address %s", ip)
	}
	return nil
}

// checkName returns an error if the dialled host name no longer resolves to the link's remote
// address. The name is resolved only while the peer has an incoming connection from a different
// address, so a stable cluster makes no DNS queries.
func (p *Peer) checkName(ctx context.Context, l *link) error {
	host, _, _ := net.SplitHostPort(l.Dialled) // valid, because the dial succeeded
	ip := ipOf(l.conn.RemoteAddr())
	if !address.IsName(host) || !p.callsFromElsewhere(ip) {
		return nil
	}
	if now, err := p.t.resolver.Lookup(ctx, host); err == nil && !slices.Contains(now, ip) {
		return fmt.Errorf("%s now resolves to %s instead of %s", host, now[0], ip)
	}
	return nil
}

// callsFromElsewhere reports whether the peer has an incoming connection from an address other than
// ip.
func (p *Peer) callsFromElsewhere(ip netip.Addr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for in := range p.callers { // iteration order does not matter
		if ipOf(in.conn.RemoteAddr()) != ip {
			return true
		}
	}
	return false
}

func ipOf(a net.Addr) netip.Addr {
	tcp, _ := a.(*net.TCPAddr) // a nil *net.TCPAddr yields the zero address
	return tcp.AddrPort().Addr().Unmap()
}
