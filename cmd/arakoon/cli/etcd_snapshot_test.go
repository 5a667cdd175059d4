package cli

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// withEtcdSnapshot returns machines on which m10 has empty directories and the file etcd.db. The
// source of that snapshot had authentication enabled.
func withEtcdSnapshot(t *testing.T) *machines {
	m := newMachines(t)
	m.writeConfig(fileOf("", 0), 0)
	path, err := filepath.Abs("../../../realnet/etcdsnapshot/testdata/etcd-3.5.db.gz")
	require.NoError(t, err)
	m.ok("m10", "mkdir data; gunzip < '"+path+"' > etcd.db")
	return m
}

// withOpenEtcdSnapshot is like withEtcdSnapshot, but the snapshot's users are not enforced.
func withOpenEtcdSnapshot(t *testing.T) *machines {
	m := withEtcdSnapshot(t)
	path := filepath.Join(t.TempDir(), "etcd.db")
	m.ok("m10", "cp etcd.db '"+path+"'")
	file := []byte(readFile(t, path))
	database := bytes.ReplaceAll(file[:len(file)-sha256.Size], []byte("authEnabled\x01"), []byte("authEnabled\x00"))
	sum := sha256.Sum256(database)
	require.NoError(t, os.WriteFile(path, append(database, sum[:]...), 0o600))
	m.ok("m10", "cp '"+path+"' etcd.db")
	return m
}

func TestEtcdSnapshot_RestoreWarnsAboutUsersThatAreNotEnforced(t *testing.T) {
	t.Parallel()
	m := withOpenEtcdSnapshot(t)
	require.Contains(t, m.ok("m10", "arakoon restore etcd.db"), "has users, but access control is OFF")

	m.ok("m10", "rm -r data; mkdir data; arakoon tls init")
	require.Regexp(t, "--admin NAME.*--no-users", m.exits(term.ExitUsage, "m10", "arakoon restore etcd.db"))
	require.NotContains(t, m.ok("m10", "arakoon restore etcd.db --admin admin"), "OFF")
}

func TestEtcdSnapshot_RestoreKeepsTheUsersAndReportsWhatIsLeftOut(t *testing.T) {
	t.Parallel()
	m := withEtcdSnapshot(t)
	require.Contains(t, m.ok("m10", "arakoon backup verify etcd.db"), "intact: etcd.db: an etcd snapshot with 4 keys and 2 leases at revision 13")
	out := m.ok("m10", "arakoon restore etcd.db")
	for _, want := range []string{"2 users, 4 etcd keys, 2 leases", "jumps from 13 to", "7 earlier versions",
		"members: 1", `alarms: 1 ("NOSPACE")`, "the password of an admin", "Set etcd_port"} {
		require.Contains(t, out, want)
	}

	m.ok("m10", "rm -r data; mkdir data; arakoon tls init")
	require.Contains(t, m.exits(term.ExitUsage, "m10", "arakoon restore etcd.db --no-users"), "access control is on")
	require.Contains(t, m.exits(term.ExitUsage, "m10", "arakoon restore etcd.db --admin app"), "app exists and is not an admin")
	require.Empty(t, m.ok("m10", "ls -A data"))
	out = m.ok("m10", "arakoon restore etcd.db --admin admin -o jsonl")
	require.NotContains(t, out, "NO USERS")
	require.NotContains(t, out, "will be denied")
	require.Contains(t, out, `"users":3`)

	m.ok("m10", "rm -r data; mkdir data")
	require.Regexp(t, "will be denied.*--admin admin", m.ok("m10", "arakoon restore etcd.db --admin typo"))
}

func TestEtcdSnapshot_RefusalsWriteNothingAndNameTheNextStep(t *testing.T) {
	t.Parallel()
	m := withEtcdSnapshot(t)
	m.ok("m10", "head -c -32 etcd.db > bare.db; head -c 9000 etcd.db > cut.db; tr v w < etcd.db > changed.db")
	for _, c := range shortCases(4, []struct {
		status     int
		line, want string
	}{
		{term.ExitIntegrity, "restore bare.db", "run etcdctl snapshot save"},
		{term.ExitIntegrity, "restore cut.db", "truncated"},
		{term.ExitIntegrity, "restore changed.db", "damaged etcd snapshot"},
		{term.ExitIntegrity, "backup verify changed.db", "damaged etcd snapshot"},
		{term.ExitUsage, "restore etcd.db --replace", "--replace cannot be used"},
		{term.ExitUsage, "restore etcd.db --to-instance 1", "--to-instance cannot be used"},
		{term.ExitUsage, "load etcd.db", "arakoon restore"},
		{term.ExitUsage, "load - < etcd.db", "arakoon restore"},
		{term.ExitUsage, "import etcd.db", "arakoon restore"},
		{term.ExitUsage, "import --store etcd.db", "arakoon restore"},
		{term.ExitUsage, "backup list etcd.db", "arakoon restore"},
		{term.ExitUsage, "backup export k --etcd --from etcd.db", "arakoon restore"},
		{term.ExitUsage, "store check etcd.db", "arakoon restore"},
	}...) {
		require.Contains(t, m.exits(c.status, "m10", "arakoon "+c.line), c.want, c.line)
	}
	require.Empty(t, m.ok("m10", "ls -A data"))
}
