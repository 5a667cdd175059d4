package tlslistener

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// showChain returns the error of the node's side of a handshake in which the caller shows a chain.
func showChain(t *testing.T, p *Port, chain tls.Certificate) error {
	l := nettest.Listen(t, "127.0.0.1:0")
	defer func() { _ = l.Close() }()
	near, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	far, err := l.Accept()
	require.NoError(t, err)
	defer func() { _, _ = near.Close(), far.Close() }()
	caller := tls.Client(near, &tls.Config{InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &chain, nil }})
	go func() { _, _ = caller.Read(make([]byte, 1)) }()
	s := newSocket(far, p)
	require.True(t, p.slots.Acquire(&s.slot, far.RemoteAddr(), s.abort))
	defer s.releaseCPU()
	s.handshaking = true
	bundle, _ := p.cfg.Files.Last()
	return certs.Explain(tls.Server(s, p.serverConfig(bundle, &Conn{})).Handshake())
}

// crypto/x509 would follow these signatures until its own limit ends the search, with another error.
func TestPort_CertificatesThatSignEachOtherAreNotFollowed(t *testing.T) {
	p, _, _ := smallPort(t)
	public, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	chain := tls.Certificate{PrivateKey: key}
	for range 7 {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: "outsider"}, DNSNames: []string{rand.Text()},
			IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, c, c, public, key)
		require.NoError(t, err)
		chain.Certificate = append(chain.Certificate, der)
	}
	require.ErrorContains(t, showChain(t, p, chain), certs.UnknownCA.String())
}

func TestPort_AHandshakeHasBoundedBytes(t *testing.T) {
	p, _, _ := smallPort(t)
	bundle, _ := p.cfg.Files.Last()
	chain := *bundle.Certificate
	require.NoError(t, showChain(t, p, chain))
	chain.Certificate = slices.Repeat(chain.Certificate, 200)
	require.ErrorIs(t, showChain(t, p, chain), errLongHandshake)
}
