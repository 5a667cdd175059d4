package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lineage makes certificates of which each has signed the next.
func lineage(t *testing.T, names ...string) (all []*x509.Certificate) {
	var parent *x509.Certificate
	var signer ed25519.PrivateKey
	for _, name := range names {
		public, key, err := ed25519.GenerateKey(nil)
		require.NoError(t, err)
		c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
		if parent == nil {
			parent, signer = c, key
		}
		der, err := x509.CreateCertificate(rand.Reader, c, parent, public, signer)
		require.NoError(t, err)
		parent, err = x509.ParseCertificate(der)
		require.NoError(t, err)
		all, signer = append(all, parent), key
	}
	return all
}

func TestBundle_IntermediatesCountInAnyOrder(t *testing.T) {
	all := lineage(t, "root", "upper", "lower", "alice")
	root, upper, lower, alice := all[0], all[1], all[2], all[3]
	b := &Bundle{Authorities: all[:1], Pool: x509.NewCertPool()}
	b.Pool.AddCert(root)
	for _, chain := range [][]*x509.Certificate{{alice, lower, upper}, {alice, upper, root, lower}} {
		id, err := b.Identify(chain)
		require.NoError(t, err)
		require.Equal(t, "alice", id.Name)
	}
	_, err := b.Identify([]*x509.Certificate{alice, lower, lineage(t, "root", "upper")[1]})
	require.ErrorContains(t, err, UnknownCA.String())
}
