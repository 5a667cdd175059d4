package address

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// stubLookup makes the lookups of r take a while, and end with err or the addresses.
func stubLookup(r *Resolver, after time.Duration, err error, addresses ...string) {
	r.lookUp = func(context.Context, string, string) (all []netip.Addr, _ error) {
		time.Sleep(after)
		for _, a := range addresses {
			all = append(all, netip.MustParseAddr(a))
		}
		return all, err
	}
}

// firstAddress is the first address that r finds within a second, or the error.
func firstAddress(r *Resolver) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	addresses, err := r.Lookup(ctx, "db")
	if err != nil {
		return err.Error()
	}
	return addresses[0].String()
}

func TestResolver_ALateResponseServesTheNextCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewResolver(t.Context())
		stubLookup(r, 5*time.Second, nil, "10.0.0.1")
		require.Contains(t, firstAddress(r), "lookup db: no response from the DNS server yet")
		time.Sleep(5 * time.Second)
		synctest.Wait()
		stubLookup(r, 5*time.Second, nil, "10.0.0.2")
		require.Equal(t, "10.0.0.1", firstAddress(r))
		time.Sleep(5 * time.Second)
		require.Equal(t, "10.0.0.2", firstAddress(r))
		time.Sleep(5 * time.Second)
	})
}

func TestResolver_OnlyAResponseReplacesTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewResolver(t.Context())
		for _, address := range []string{"10.0.0.1", "10.0.0.2"} {
			stubLookup(r, 0, nil, "::ffff:"+address)
			require.Equal(t, address, firstAddress(r))
		}
		stubLookup(r, 0, &net.DNSError{Err: "connection refused"})
		require.Equal(t, "10.0.0.2", firstAddress(r))
		stubLookup(r, 0, &net.DNSError{Err: "no such host", IsNotFound: true})
		require.Contains(t, firstAddress(r), "no such host")
	})
}

func TestResolver_DialsEachAddressOfAName(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	r := NewResolver(t.Context())
	stubLookup(r, 0, nil, "127.0.0.2", "127.0.0.1")
	ctx, cancel := context.WithTimeout(t.Context(), nettest.Timeout)
	defer cancel()
	conn, err := r.Dial(net.Dialer{})(ctx, "tcp", "db:"+port)
	require.NoError(t, err)
	require.NoError(t, conn.Close())
}
