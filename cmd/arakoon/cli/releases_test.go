package cli

import (
	"archive/zip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// newMachineWithOldFiles returns a machine that has the files of testdata/releases.zip in its directory old.
// They were recorded from a cluster of one node, with keys in both key spaces and a lease:
//
//	created-by-0.1.0   the node's directory after release 0.1.0 has stopped
//	upgraded           the same directory after release 0.2.0 has raised its version and added keys
//	upgraded.backup    the result of "arakoon backup create" for that cluster
//	restored-by-0.2.0  the directory into which release 0.2.0 has restored that backup, with more keys
func newMachineWithOldFiles(t *testing.T) *machines {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0), 0)
	files, err := zip.OpenReader("testdata/releases.zip")
	require.NoError(t, err)
	defer files.Close()
	require.NoError(t, os.CopyFS(filepath.Join(m.dir, "m10", "old"), files))
	return m
}

func TestOldCluster_IsRefusedAndLeftUnchangedButItsBackupIsRestored(t *testing.T) {
	m := newMachineWithOldFiles(t)
	const contents = "cksum data/* | grep -v arakoon_0.log" // the node reports the refusal in its log file
	for _, dir := range []string{"created-by-0.1.0", "upgraded"} {
		// A node that starts removes the unfinished copy.
		before := m.ok("m10", "rm -rf data; cp -r old/"+dir+" data; echo unfinished > data/arakoon_0.db.backup-1; "+contents)
		const advice = `T106.*with release 0\.2\.0, stop its writes, .*backup create FILE.*arakoon restore FILE`
		require.Regexp(t, advice, m.exits(term.ExitNewerVersion, "m10", "arakoon server --node arakoon_0"))
		require.Regexp(t, advice, m.exits(term.ExitFailure, "m10", "arakoon cluster recover arakoon_0 --yes"))
		require.Regexp(t, advice, m.exits(term.ExitFailure, "m10", "arakoon node inspect log --verify data"))
		require.Equal(t, before, m.ok("m10", contents), dir)
	}
	m.ok("m10", "rm data/*; arakoon restore old/upgraded.backup --replace")
	requireOldKeys(m, "upgraded")
}

func TestPreviousRelease_ItsDirectoryIsServed(t *testing.T) {
	m := newMachineWithOldFiles(t)
	m.ok("m10", "mv old/restored-by-0.2.0 data; arakoon node inspect log --verify data")
	requireOldKeys(m, "restored")
}

// requireOldKeys starts the node, and checks the keys that release 0.1.0 has written and the given key
// of release 0.2.0. The etcd keys must also accept updates.
func requireOldKeys(m *machines, newest string) {
	m.startService("m10")
	m.await("m10", "arakoon set --etcd /leased again")
	got := m.ok("m10", "arakoon get colour; arakoon get "+newest+"; "+
		"for key in overwritten leased "+newest+"; do arakoon get --etcd /$key; done")
	require.Equal(m.t, "green\nyes\nsecond\nagain\ntwice\n", got)
	m.exits(term.ExitNotFound, "m10", "arakoon get --etcd /deleted")
}
