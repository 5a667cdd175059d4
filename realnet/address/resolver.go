package address

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"
)

// refreshWait is how long Lookup waits for a fresh DNS result before it returns a cached one.
const refreshWait = 250 * time.Millisecond

// Resolver resolves host names on every use and falls back to the previous result if a lookup is
// slow or fails. This prevents a DNS outage from disconnecting machines whose addresses have not
// changed. A lookup continues in the background after its caller stops waiting. A Resolver is safe
// for concurrent use.
type Resolver struct {
	ctx    context.Context
	lookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu    sync.Mutex
	names map[string]*name
}

// name is the cache entry for one host name.
type name struct {
	addresses []netip.Addr  // most recent result
	err       error         // error from the most recent lookup
	done      chan struct{} // closed when the running lookup finishes, nil if none is running
}

// maxNames limits the number of cached names, because unauthenticated clients can announce
// arbitrary names.
const maxNames = 1024

// NewResolver returns a Resolver whose lookups are cancelled when ctx is done.
func NewResolver(ctx context.Context) *Resolver {
	return &Resolver{ctx: ctx, lookUp: net.DefaultResolver.LookupNetIP, names: map[string]*name{}}
}

// Lookup returns the IP addresses of host. It returns at least one address unless there is an
// error.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	n, done, known := r.begin(host)
	var late <-chan time.Time
	if known {
		late = time.After(refreshWait)
	}
	select {
	case <-done:
	case <-late:
	case <-ctx.Done():
		return nil, fmt.Errorf("lookup %s: no response from the DNS server yet: %w", host, ctx.Err())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(n.addresses) == 0 {
		return nil, n.err
	}
	return n.addresses, nil
}

// begin starts a lookup of host unless one is already running. known reports whether a cached
// result exists.
func (r *Resolver) begin(host string) (n *name, done <-chan struct{}, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n = r.names[host]
	if n == nil {
		if len(r.names) >= maxNames {
			clear(r.names)
		}
		n = &name{}
		r.names[host] = n
	}
	if n.done == nil {
		n.done = make(chan struct{})
		go r.refresh(host, n)
	}
	return n, n.done, len(n.addresses) > 0
}

// refresh queries the system resolver and updates n. The cached addresses are replaced if the
// lookup succeeds or the host does not exist, and are kept after any other error.
func (r *Resolver) refresh(host string, n *name) {
	addresses, err := r.lookUp(r.ctx, "ip", host)
	for i, a := range addresses {
		addresses[i] = a.Unmap()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if e, ok := errors.AsType[*net.DNSError](err); err == nil || ok && e.IsNotFound {
		n.addresses = addresses
	}
	close(n.done)
	n.err = err
	n.done = nil
}

// Dial returns a function that is like d.DialContext but resolves host names using r.
func (r *Resolver) Dial(d net.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil || !IsName(host) {
			return d.DialContext(ctx, network, address)
		}
		addresses, err := r.Lookup(ctx, host)
		if err != nil {
			return nil, err
		}
		return dialInTurn(ctx, d, network, addresses, port)
	}
}

// dialInTurn dials the addresses in order until one succeeds. If ctx has a deadline, each attempt
// except the last may use half of the remaining time.
func dialInTurn(ctx context.Context, d net.Dialer, network string, addresses []netip.Addr, port string) (net.Conn, error) {
	first := d
	if end, ok := ctx.Deadline(); ok && len(addresses) > 1 {
		first.Deadline = time.Now().Add(time.Until(end) / 2)
	}
	conn, err := first.DialContext(ctx, network, net.JoinHostPort(addresses[0].String(), port))
	if err == nil || len(addresses) == 1 {
		return conn, err
	}
	return dialInTurn(ctx, d, network, addresses[1:], port)
}

// IsName reports whether host is a host name rather than an IP address.
func IsName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}
