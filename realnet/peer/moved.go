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
)

// movePeriod is how often a link is checked for an address that is gone.
const movePeriod = 500 * time.Millisecond

// serveWatched serves a link until it breaks, or one of its ends has moved.
func (p *Peer) serveWatched(l *link) error {
	ctx, cancel := context.WithCancel(p.ctx)
	moved := make(chan error)
	go func() { moved <- p.watchAddresses(ctx, l) }()
	err := p.serve(l.conn, l.version)
	cancel()
	return cmp.Or(<-moved, err)
}

// watchAddresses closes a link when the address of either end is gone, and returns why; nil if ctx ends
// first. TCP would take peerUserTimeout to find out, which costs a master its lease.
func (p *Peer) watchAddresses(ctx context.Context, l *link) error {
	for {
		select {
		case <-time.After(movePeriod):
		case <-ctx.Done():
			return nil
		}
		if err := errors.Join(checkOwnAddress(ipOf(l.conn.LocalAddr())), p.checkName(ctx, l)); err != nil {
			_ = l.conn.Close()
			return err
		}
	}
}

// checkOwnAddress returns an error if this machine no longer has an address.
func checkOwnAddress(ip netip.Addr) error {
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	if err == nil {
		_ = socket.Close() // nothing was sent
	} else if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("this machine no longer has the address %s", ip)
	}
	return nil
}

// checkName returns an error if the name that was dialled no longer means the link's address. It looks
// the name up only while the peer calls from another address, so a cluster at rest asks no DNS server.
func (p *Peer) checkName(ctx context.Context, l *link) error {
	host, _, _ := net.SplitHostPort(l.Dialled) // it was dialled
	ip := ipOf(l.conn.RemoteAddr())
	if !address.IsName(host) || !p.callsFromElsewhere(ip) {
		return nil
	}
	if now, err := p.t.resolver.Lookup(ctx, host); err == nil && !slices.Contains(now, ip) {
		return fmt.Errorf("%s means %s now, no longer %s", host, now[0], ip)
	}
	return nil
}

// callsFromElsewhere reports whether a connection in the peer's name comes from another address than ip.
func (p *Peer) callsFromElsewhere(ip netip.Addr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for in := range p.callers { // any order
		if ipOf(in.conn.RemoteAddr()) != ip {
			return true
		}
	}
	return false
}

func ipOf(a net.Addr) netip.Addr {
	tcp, _ := a.(*net.TCPAddr) // nil gives the zero address
	return tcp.AddrPort().Addr().Unmap()
}
