package tlssetup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Comments, a continued line at the end of a section, and no line end at the end of the file.
const file = `# ours
[global]
cluster_id = ricky
cluster = a, \
  b

# the first
[a]
ip = 10.0.0.1
client_port = 1
messaging_port = 2
home = /a
log_level = info
[b]
ip = 10.0.0.2
client_port = 1
messaging_port = 2
home = /b
log_level = info`

func TestInit_OnlyAddsLines(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.ini")
	require.NoError(t, os.WriteFile(path, []byte(file), 0o640))
	cfg, _, err := config.LoadClient(path)
	require.NoError(t, err)
	ca, err := Init(cfg, Options{Running: true})
	require.NoError(t, err)

	cfg, warnings, err := config.Load(path)
	require.NoError(t, err)
	require.Len(t, warnings, 1, "of tls_optional")
	require.Equal(t, config.TLS{CA: ca.CAPath(), Cert: ca.CertPath("admin"), Key: ca.KeyPath("admin"), Service: true, ValidateService: true, Admin: true, Optional: true}, cfg.TLS)
	require.Equal(t, ca.KeyPath("b"), cfg.Node("b").TLSKey)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	var kept strings.Builder
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "tls_") {
			kept.WriteString(line)
		}
	}
	require.Equal(t, file+"\n", kept.String())

	_, err = Init(cfg, Options{Dir: t.TempDir()})
	require.ErrorContains(t, err, "the configuration file already sets tls_ca_cert")
}
