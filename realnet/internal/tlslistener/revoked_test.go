package tlslistener

import (
	"crypto/x509"
	"net"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

func TestConn_WritesNothingBetweenARevocationAndItsClosing(t *testing.T) {
	near, far := net.Pipe()
	require.NoError(t, far.Close()) // a write that reaches the pipe fails with another error
	revoked := &certs.Error{Reason: certs.Revoked}
	c := &Conn{Conn: near, Identity: certs.Identity{Verified: true}, revoked: func(*Conn) error { return revoked }}
	_, err := c.Write([]byte("secret"))
	require.Equal(t, revoked, err)
}

func TestAPortRemembersOnlyTheNewestCertificates(t *testing.T) {
	var p Port
	for i := range 2 * (maxUsedCertificates + 1) { // each certificate connects twice
		p.track(&Conn{Identity: certs.Identity{Verified: true, Digest: strconv.Itoa(i / 2), Leaf: &x509.Certificate{}}})
	}
	require.Len(t, p.UsedCertificates(), maxUsedCertificates)
	require.Equal(t, []UsedCertificate{{Digest: "1"}, {Digest: "2"}}, p.UsedCertificates()[:2])
}

func TestConn_StopsBeingANodeWhileItIsOpen(t *testing.T) {
	member := true
	isNode := func(certs.Identity) bool { return member }
	node := &Conn{Identity: certs.Identity{Verified: true, Node: true}, isNode: isNode}
	client := &Conn{Identity: certs.Identity{Verified: true}, isNode: isNode}
	require.True(t, node.IsNode())
	require.False(t, client.IsNode())
	member = false
	require.False(t, node.IsNode())
}
