package clustercmd

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestBootstrapWarnsOnlyIfTheBackupDestinationIsUnreadable(t *testing.T) {
	dir := t.TempDir()
	for destination, warns := range map[string]bool{dir: false, filepath.Join(dir, "unmounted"): true} {
		var stderr strings.Builder
		a := &term.App{Stderr: &stderr}
		require.NoError(t, CheckNeverBackedUp(t.Context(), a, &config.Config{Settings: config.Settings{BackupDestination: destination}}))
		require.Equal(t, warns, strings.Contains(stderr.String(), "could not check"), "%s: %s", destination, &stderr)
	}
}
