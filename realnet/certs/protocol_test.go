package certs_test

import (
	"crypto/tls"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

func TestParseSuites(t *testing.T) {
	for list, want := range map[string][]uint16{
		"AES128-SHA":                          {tls.TLS_RSA_WITH_AES_128_CBC_SHA},
		"EECDH+aRSA+AESGCM:!AES256 @STRENGTH": {tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
		"!SHA1:RSA:-AESGCM:unknown:!aNULL":    {tls.TLS_RSA_WITH_AES_128_CBC_SHA256},
		"CHACHA20,-CHACHA20,AES256-SHA":       {tls.TLS_RSA_WITH_AES_256_CBC_SHA},
		"RC4-SHA:DES-CBC3-SHA":                nil,
		"HIGH:!ALL:HIGH":                      nil,
		"":                                    nil,
	} {
		got, err := certs.ParseSuites(list)
		require.Equal(t, want, got, list)
		require.Equal(t, want == nil, err != nil, list)
	}
}

func TestProtocol_OldSuitesOnlyWithOldVersions(t *testing.T) {
	old := certs.Protocol{MinVersion: tls.VersionTLS10}
	require.Contains(t, old.Config().CipherSuites, tls.TLS_RSA_WITH_AES_128_CBC_SHA)
	for _, p := range []certs.Protocol{{}, old.Modern()} {
		require.EqualValues(t, tls.VersionTLS12, p.Config().MinVersion)
		for _, id := range p.Config().CipherSuites {
			require.Regexp(t, "^TLS_ECDHE_.*(GCM|POLY1305)", tls.CipherSuiteName(id))
		}
	}
}
