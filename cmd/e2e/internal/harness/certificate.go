package harness

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Certificate creates NAME.crt and NAME.key with openssl, and returns their path without the extension. The argument ca
// is such a path, or empty to create a new CA. The arguments usages and addresses hold the extended key usages and the
// subject alternative names in openssl's syntax. The addresses may be empty.
func Certificate(t testing.TB, ca, name, usages, addresses string) string {
	RequireTools(t, "openssl")
	stem := filepath.Join(t.TempDir(), name)
	args := []string{"req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "100",
		"-subj", "/CN=" + name, "-keyout", stem + ".key", "-out", stem + ".crt"}
	if ca != "" {
		args = append(args, "-CA", ca+".crt", "-CAkey", ca+".key", "-addext", "extendedKeyUsage="+usages,
			"-addext", "basicConstraints=CA:FALSE")
	}
	if ca != "" && addresses != "" {
		args = append(args, "-addext", "subjectAltName="+addresses)
	}
	_, err := Output("", "openssl", args...)
	require.NoError(t, err)
	return stem
}
