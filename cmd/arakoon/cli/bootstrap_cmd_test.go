package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestBootstrapWarnsOnlyIfTheBackupDestinationIsUnreadable(t *testing.T) {
	dir := t.TempDir()
	for destination, warns := range map[string]bool{dir: false, filepath.Join(dir, "unmounted"): true} {
		var stderr strings.Builder
		a := &app{stderr: &stderr}
		require.NoError(t, a.checkNeverBackedUp(t.Context(), &config.Config{BackupDestination: destination}))
		require.Equal(t, warns, strings.Contains(stderr.String(), "could not check"), "%s: %s", destination, &stderr)
	}
}
