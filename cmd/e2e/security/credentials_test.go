//go:build e2e

package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// noCertificate is the certificate of an attacker that has none.
var noCertificate tls.Certificate

// presenting returns a configuration, for clients and servers, that presents cert and verifies nothing.
func presenting(cert tls.Certificate) *tls.Config {
	config := &tls.Config{
		InsecureSkipVerify:   true,
		ClientAuth:           tls.RequestClientCert,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
	}
	if cert.PrivateKey != nil {
		config.Certificates = []tls.Certificate{cert}
	}
	return config
}

func (a *attacker) withoutTLS() *attacker {
	return &attacker{target: a.target}
}

func (a *attacker) withCertificate(cert tls.Certificate) *attacker {
	return &attacker{target: a.target, tls: presenting(cert)}
}

// withKeyOf returns an attacker that has the real certificate and key of a user or node. Against a
// plaintext cluster it needs neither.
func (a *attacker) withKeyOf(name string) *attacker {
	if !a.usesTLS {
		return a
	}
	ca, err := a.cluster.Authority()
	require.NoError(a.t, err)
	holder := a.withCertificate(loadCertificate(a.t, ca, name))
	// This attacker aims at the code behind the handshake. Its handshakes are few and cheap,
	// because it runs in the same process as the workload.
	holder.tls.CurvePreferences = []tls.CurveID{tls.X25519}
	holder.handshakes = make(chan struct{}, 4)
	return holder
}

// impostor is an attacker that claims to be a node, but does not have that node's certificate.
type impostor struct {
	*attacker
	credentials string // description for messages
}

// outsiders returns the impostors of a node that have no certificate from the cluster's CA.
func (a *attacker) outsiders(node string) []impostor {
	plaintext := impostor{a.withoutTLS(), "plaintext"}
	if !a.usesTLS {
		return []impostor{plaintext}
	}
	otherCA, err := authority.Create(filepath.Join(a.cluster.Dir(), "other-ca"), time.Now().Add(time.Hour))
	require.NoError(a.t, err)
	require.NoError(a.t, otherCA.Issue(authority.Subject{Name: node, Node: true}))
	return []impostor{
		plaintext,
		{a.withCertificate(noCertificate), "no certificate"},
		{a.withCertificate(selfSigned(a.t, elliptic.P256(), node, 1)), "a self-signed certificate"},
		{a.withCertificate(loadCertificate(a.t, otherCA, node)), "a certificate from another CA"},
	}
}

// impostors returns the outsiders, and the impostors that have a certificate from the cluster's CA.
func (a *attacker) impostors(node string) []impostor {
	if !a.usesTLS {
		return a.outsiders(node)
	}
	// Issue the user certificate in a copy of the CA, so that it does not replace the node's files.
	dir := filepath.Join(a.cluster.Dir(), "same-ca")
	require.NoError(a.t, os.CopyFS(dir, os.DirFS(filepath.Dir(a.cluster.Config().TLS.CA))))
	ca, err := authority.Open(dir)
	require.NoError(a.t, err)
	require.NoError(a.t, ca.Issue(authority.Subject{Name: node}))
	return append(a.outsiders(node),
		impostor{a.withCertificate(loadCertificate(a.t, ca, node)), "a user certificate with the node's name"},
		impostor{a.withKeyOf(a.peersOf(node)[0]), "another node's certificate"})
}

func loadCertificate(t *testing.T, ca *authority.Authority, name string) tls.Certificate {
	cert, err := tls.LoadX509KeyPair(ca.CertPath(name), ca.KeyPath(name))
	require.NoError(t, err)
	return cert
}

// selfSigned returns a chain of n certificates that share one name and one key, so that each is a
// valid issuer of all others.
func selfSigned(t *testing.T, curve elliptic.Curve, name string, n int) tls.Certificate {
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	require.NoError(t, err)
	chain := tls.Certificate{PrivateKey: key}
	for range n {
		template := &x509.Certificate{
			Subject:               pkix.Name{CommonName: name},
			DNSNames:              []string{name, rand.Text()},
			IsCA:                  true,
			BasicConstraintsValid: true,
			NotBefore:             time.Now().Add(-time.Hour),
			NotAfter:              time.Now().Add(time.Hour),
		}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		require.NoError(t, err)
		chain.Certificate = append(chain.Certificate, der)
	}
	return chain
}
