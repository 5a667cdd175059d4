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

// refreshWait is how long a caller waits for a new answer while there is an earlier one.
const refreshWait = 250 * time.Millisecond

// Resolver looks a host name up at each use. A lookup outlasts the caller that began it, and the last
// answer stands in for one that is late or fails: otherwise a slow or dead DNS server would keep apart
// machines whose addresses haven't changed. It is safe for concurrent use.
type Resolver struct {
	ctx    context.Context
	lookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu    sync.Mutex
	names map[string]*name
}

// name is what is known of a host name.
type name struct {
	addresses []netip.Addr  // the last answer
	err       error         // of the last lookup
	done      chan struct{} // closed when the lookup under way ends; nil: there is none
}

// maxNames bounds the names that are remembered, for strangers may announce any.
const maxNames = 1024

// NewResolver returns a Resolver whose lookups end with ctx.
func NewResolver(ctx context.Context) *Resolver {
	return &Resolver{ctx: ctx, lookUp: net.DefaultResolver.LookupNetIP, names: map[string]*name{}}
}

// Lookup returns the addresses of a host: at least one, or an error.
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
		return nil, fmt.Errorf("lookup %s: no answer from the DNS server yet: %w", host, ctx.Err())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(n.addresses) == 0 {
		return nil, n.err
	}
	return n.addresses, nil
}

// begin starts a lookup unless one is under way.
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

// refresh asks the system's resolver. Only an answer replaces the last one; "no such host" is one.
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

// Dial returns d.DialContext with this Resolver's answers.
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

// dialInTurn gives each address but the last half of the time that is left.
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

// IsName reports whether a host is a name, not an IP address.
func IsName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}
