package tlslistener

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestPort_HandshakesWaitingForCPUAreEvicted(t *testing.T) {
	p, l, d := smallPort(t)
	p.cfg.CPU <- struct{}{}
	for range 4 {
		conn, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		_, err = conn.Write([]byte("\x16\x03\x01\x01\x00half a hello"))
		require.NoError(t, err)
	}
	nettest.Eventually(t, "all slots are taken", func() bool { return p.slots.Stats().Open == 4 })
	time.Sleep(20 * time.Millisecond) // until they wait; if they don't yet, the test only shows less
	d.Connect = func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := net.Dial(network, address)
		nettest.Eventually(t, "one has lost", func() bool { st := p.slots.Stats(); return st.Displaced+st.Refused > 0 })
		<-p.cfg.CPU
		return conn, err
	}
	connect(t, l, d)
}

func TestPort_ATrustedOriginDoesNotWaitForUntrustedOnes(t *testing.T) {
	p, l, d := smallPort(t)
	connect(t, l, d)
	nettest.Eventually(t, "its slot is free", func() bool { return p.slots.Stats().Open == 0 })
	p.queues.fresh <- struct{}{}
	p.queues.begun <- struct{}{}
	connect(t, l, d)
}
