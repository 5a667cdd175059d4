package certs_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// TestPeersAreAcceptedAsByEtcd in cmd/e2e/dropin compares both directions with etcd.
func TestPeerRule_ARestrictionAlsoAppliesToACertificateThatNamesItsNode(t *testing.T) {
	c := &x509.Certificate{Subject: pkix.Name{CommonName: "m0"}, IPAddresses: []net.IP{net.IPv4(192, 0, 2, 1)}}
	own := &net.TCPAddr{IP: c.IPAddresses[0]}
	other := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 2)}
	for _, call := range []struct {
		rule     certs.PeerRule
		node     string
		remote   net.Addr
		accepted bool
	}{
		{certs.PeerRule{}, "m1", own, true},
		{certs.PeerRule{}, "m1", other, false},
		{certs.PeerRule{}, "m0", other, true},
		{certs.PeerRule{AnyCaller: true}, "m1", other, true},
		{certs.PeerRule{Names: []string{"a", "m0"}, Hosts: []string{"192.0.2.1"}}, "m1", own, true},
		{certs.PeerRule{AnyCaller: true, Names: []string{"a"}}, "m0", own, false},
		{certs.PeerRule{AnyCaller: true, Hosts: []string{"192.0.2.2"}}, "m0", own, false},
	} {
		err := call.rule.CheckCaller(t.Context(), c, call.node, call.remote)
		require.Equal(t, call.accepted, err == nil, "%+v: %v", call, err)
	}
}
