package authority_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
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

func TestDialUnnamed_AcceptsOnlyNodeCertificates(t *testing.T) {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	signer, err := tls.LoadX509KeyPair(ca.CAPath(), ca.KeyPath("ca"))
	require.NoError(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	files, err := certs.Open(certs.Paths{CA: ca.CAPath()}, "")
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	dial := func(config *tls.Config, host string, usages ...x509.ExtKeyUsage) error {
		template := &x509.Certificate{Subject: pkix.Name{CommonName: "n0"}, DNSNames: []string{"n0"}, NotAfter: ca.End(), ExtKeyUsage: usages}
		der, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, key.Public(), signer.PrivateKey)
		require.NoError(t, err)
		done := make(chan struct{})
		defer func() { <-done }()
		go func() {
			defer close(done)
			if socket, err := l.Accept(); err == nil {
				_ = tls.Server(socket, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}).Handshake()
				_ = socket.Close()
			}
		}()
		connect := func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }
		conn, err := certs.Dialer{TLS: config, Connect: connect}.DialUnnamed(t.Context(), host+":4000")
		if err == nil {
			_ = conn.Close()
		}
		return err
	}
	const client, server = x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth
	ours := files.ClientConfig(certs.Protocol{}, false)
	require.NoError(t, dial(ours, "tunnel", client, server))
	for _, usages := range [][]x509.ExtKeyUsage{{client}, {server}, {x509.ExtKeyUsageAny}, nil} {
		require.ErrorContains(t, dial(ours, "n0", usages...), certs.NotANode.String(), "usages %v", usages)
	}

	standard := &tls.Config{RootCAs: files.Current().Pool}
	require.NoError(t, dial(standard, "n0", client, server))
	require.ErrorContains(t, dial(standard, "tunnel", client, server), certs.WrongName.String())
	require.ErrorContains(t, dial(standard, "n0"), certs.NotANode.String())
}
