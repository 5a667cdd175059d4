package server

import (
	"bufio"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// oldCertificates returns certificates like those of existing OCaml installations, with RSA keys
// and neither a name nor a purpose. The node and the client share one certificate.
func oldCertificates(t *testing.T) certs.Paths {
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	require.NoError(t, err)
	dir := t.TempDir()
	save := func(name, kind string, der []byte) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return filepath.Join(dir, name)
	}
	ca := &x509.Certificate{Subject: pkix.Name{Organization: []string{"CA"}}, IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
	sign := func(name string, c *x509.Certificate) string {
		der, err := x509.CreateCertificate(rand.Reader, c, ca, &key.PublicKey, key)
		require.NoError(t, err)
		return save(name, "CERTIFICATE", der)
	}
	return certs.Paths{CA: sign("ca.pem", ca), Key: save("key.pem", "RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)),
		Cert: sign("cert.pem", &x509.Certificate{Subject: pkix.Name{Organization: []string{"Arakoon"}}, NotAfter: ca.NotAfter})}
}

// oldClient sets and reads a key like the OCaml Arakoon's Python client, which uses TLS 1.0 with
// one old cipher suite and verifies the chain without a name.
func oldClient(t *testing.T, address string, paths certs.Paths, suite uint16) error {
	files, err := certs.Open(paths, "")
	require.NoError(t, err)
	cfg := files.ClientConfig(certs.Protocol{MinVersion: tls.VersionTLS10, Suites: []uint16{suite}}, true)
	cfg.MaxVersion = tls.VersionTLS10
	conn, err := certs.Dialer{TLS: cfg}.Dial(testContext(t), "", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_, err = conn.Write(slices.Concat(wire.AppendPrologue(nil, "ricky"), nettest.Set("k", "v"), nettest.Get("k")))
	require.NoError(t, err)
	r := bufio.NewReader(conn)
	_, err = wire.ReadReply(r, wire.OpSet)
	require.NoError(t, err)
	reply, err := wire.ReadReply(r, wire.OpGet)
	require.Equal(t, "v", string(reply.Bytes))
	return err
}

func TestTLS_OldClientsConnectOnlyIfConfigured(t *testing.T) {
	t.Parallel()
	paths := oldCertificates(t)
	for name, version := range map[string]uint16{"tls_version = 1.0": tls.VersionTLS10, "no tls_version": 0} {
		t.Run(name, func(t *testing.T) {
			l := newSecuredCluster(t, 1, func(c *Config) {
				c.TLS.Paths, c.TLS.Protocol.MinVersion, c.TLS.ValidateService = paths, version, true
			})
			s := l.servers[l.master()]
			for _, suite := range []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA} {
				if err := oldClient(t, s.ClientAddrs()[0].String(), paths, suite); version != 0 {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, certs.NothingInCommon.String())
				}
				require.ErrorContains(t, oldClient(t, s.PeerAddrs()[0].String(), paths, suite), certs.NothingInCommon.String())
				require.ErrorContains(t, oldClient(t, s.AdminAddr().String(), paths, suite), certs.NothingInCommon.String())
			}
			l.logged("check tls_version")
		})
	}
}
