package serve

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestCheckRootAtStart_AdmitsOnlyANodeThatRootHasRunBefore(t *testing.T) {
	isRoot := os.Geteuid() == 0
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o777))
	n := &config.Node{Home: dir, TLogDir: dir, TLXDir: dir, HeadDir: dir}
	link := filepath.Join(dir, "000.tlog")
	require.NoError(t, os.Symlink("/etc/passwd", link))
	_ = os.Lchown(link, 65534, -1) // only root can, and other users are never refused
	_, err := CheckRootAtStart(n)
	require.Equal(t, isRoot, err != nil, "%v", err)

	require.NoError(t, os.WriteFile(filepath.Join(dir, "001.tlog"), nil, 0o600))
	warning, err := CheckRootAtStart(n)
	require.NoError(t, err)
	require.Equal(t, isRoot, warning != "")
}

func TestCheckRootForRecovery_AdmitsAContainersVolumeUnlessAnotherUserRunsTheNode(t *testing.T) {
	isRoot := os.Geteuid() == 0 // other users are never refused
	t.Setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1")
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o777))
	n := &config.Node{Home: dir, TLogDir: dir, TLXDir: dir, HeadDir: dir}
	require.Equal(t, isRoot, CheckRootForRecovery(n) != nil, "with a configuration file")

	n.EtcdFlags = true
	require.NoError(t, CheckRootForRecovery(n))
	segment := filepath.Join(dir, "000.tlog")
	require.NoError(t, os.WriteFile(segment, nil, 0o600))
	require.NoError(t, CheckRootForRecovery(n))

	changed := os.Chown(segment, 65534, -1) == nil
	require.Equal(t, isRoot && changed, CheckRootForRecovery(n) != nil)
}
