package config

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	withCA   = "tls_ca_cert = /ca\n"
	withCert = "tls_cert = /c\ntls_key = /k\n"
)

// A file with incomplete TLS options for node a is rejected, unless it sets clear_text = true.
func TestNoServerStartsInPlaintextByMistake(t *testing.T) {
	a, b := node("a", 4000), node("b", 4020)
	for text, cause := range map[string]string{
		global + "tls_service = true\n" + a + b:                                   "tls_service needs tls_ca_cert",
		global + withCA + "tls_service_validate_peer = true\n" + a + withCert + b: "tls_service_validate_peer needs tls_service = true",
		global + withCA + "tls_admin_validate_peer = true\n" + a + withCert + b:   "tls_admin_validate_peer needs tls_admin = true",
		global + withCA + "tls_sevice = true\n" + a + withCert + b:                "did you mean tls_service?",
		global + withCA + a + withCert + "tls_service = true\n" + b:               "tls_service in [a] is unknown",
		global + a + withCert + b:                                                 "tls_cert needs tls_ca_cert",
		global + withCA + "tls_service = true\n" + a + b:                          "[a] has no tls_cert",
		global + withCA + a + b + withCert:                                        "[a] has no tls_cert",
		global + withCA + "tls_cipher_list = RC4:!HIGH\n" + a + withCert + b:      "selects none of the supported cipher suites",
	} {
		cfg, _, err := load(t, text)
		if err == nil {
			err = cfg.CheckCertificate(cfg.Node("a"))
		}
		require.ErrorContains(t, err, cause, text)

		cfg, warnings, err := load(t, strings.Replace(text, "[global]\n", "[global]\nclear_text = true\n", 1))
		require.NoError(t, err, text)
		require.NoError(t, cfg.CheckCertificate(cfg.Node("a")))
		require.Zero(t, cfg.TLS)
		require.Empty(t, cfg.Node("a").TLSCert)
		require.Contains(t, fmt.Sprint(warnings), "all tls options are ignored")
	}
}

func TestOptionsOfTLS(t *testing.T) {
	nodes := node("a", 4000) + withCert + node("b", 4020) + withCert
	cfg, warnings, err := load(t, global+withCA+"tls_service = true\ntls_version = 1.0\ntls_cipher_list = AES128-SHA\n"+nodes)
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.True(t, cfg.TLS.Service && cfg.TLS.Admin, "the admin port follows the client port")
	require.EqualValues(t, tls.VersionTLS10, cfg.TLS.Protocol.MinVersion)
	require.Equal(t, []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}, cfg.TLS.Protocol.Suites)

	for text, encrypted := range map[string]bool{
		global + withCA + nodes:                                            false, // between nodes only
		global + withCA + "tls_service = true\n" + nodes:                   true,
		global + withCA + node("a", 4000) + node("b", 4020):                true, // a file for clients
		global + "tls_version = 1.2\n" + node("a", 4000) + node("b", 4020): false,
	} {
		cfg, _, err := LoadClient(write(t, text))
		require.NoError(t, err)
		require.Equal(t, encrypted, cfg.TLS.Service, text)
	}
}
