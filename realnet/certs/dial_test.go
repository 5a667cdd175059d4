package certs_test

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// crypto/tls sends no server name that looks like an address.
func TestDial_ComparesANameThatIsNoHostName(t *testing.T) {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: "10.0.0.1", Node: true}))
	files, err := certs.Open(certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath("10.0.0.1"), Key: ca.KeyPath("10.0.0.1")}, "")
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	dial := func(node string) error {
		done := make(chan struct{})
		defer func() { <-done }()
		go func() {
			defer close(done)
			if socket, err := l.Accept(); err == nil {
				_ = tls.Server(socket, &tls.Config{Certificates: []tls.Certificate{*files.Current().Certificate}}).Handshake()
				_ = socket.Close()
			}
		}()
		conn, err := certs.Dialer{TLS: files.ClientConfig(certs.Protocol{}, false)}.Dial(t.Context(), node, l.Addr().String())
		if err == nil {
			_ = conn.Close()
		}
		return err
	}
	require.NoError(t, dial("10.0.0.1"))
	require.ErrorContains(t, dial("10.0.0.2"), "wrong name")
}
