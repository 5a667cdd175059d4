package peer

import (
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// connFrom is a connection of which only the other end's address is known.
type connFrom struct {
	net.Conn
	ip string
}

func (c connFrom) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }

func TestMoved_ALinkEndsWhenThePeerCallsFromElsewhereAndItsNameHasChanged(t *testing.T) {
	for _, c := range []struct {
		dialled, link, caller string
		ends                  bool
	}{
		{"localhost:7", "192.0.2.1", "127.0.0.1", true},
		{"localhost:7", "192.0.2.1", "192.0.2.1", false},
		{"localhost:7", "127.0.0.1", "192.0.2.1", false},
		{"192.0.2.1:7", "192.0.2.1", "127.0.0.1", false},
	} {
		p := &Peer{t: &Transport{resolver: address.NewResolver(t.Context())}, callers: map[*incoming]struct{}{{conn: connFrom{ip: c.caller}}: {}}}
		err := p.checkName(t.Context(), &link{Link: route.Link{Dialled: c.dialled}, conn: connFrom{ip: c.link}})
		require.Equal(t, c.ends, err != nil, "%+v: %v", c, err)
	}
}

func TestMoved_ALinkEndsWhenItsOwnAddressIsGone(t *testing.T) {
	require.NoError(t, checkOwnAddress(netip.MustParseAddr("127.0.0.1")))
	require.EqualError(t, checkOwnAddress(netip.MustParseAddr("203.0.113.77")), "this machine no longer has the address 203.0.113.77")
}
