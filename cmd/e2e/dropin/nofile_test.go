//go:build e2e

package dropin

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// runWith runs the arakoon command with only the given variables.
func runWith(t *testing.T, env []string, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), harness.Binary(t), args...)
	cmd.Env = append([]string{"HOME=" + harness.Dir(t)}, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// flags returns the variables of a member as etcd's flags.
func (m *member) flags() (flags []string) {
	for _, variable := range m.env {
		if rest, found := strings.CutPrefix(variable, "ETCD_"); found {
			name, value, _ := strings.Cut(rest, "=")
			flags = append(flags, "--"+strings.ReplaceAll(strings.ToLower(name), "_", "-")+"="+value)
		}
	}
	return flags
}

func TestAConvertedClusterIsBackedUpRestoredAndRecoveredWithoutAFile(t *testing.T) {
	s := newSecuredSite(t, etcdcluster.Current, 3, true)
	first, last := s.members[0], s.members[2]
	archive := harness.Dir(t)
	const root = "root:rootpw"
	etcdctlVariables := []string{
		"ETCDCTL_ENDPOINTS=" + first.clients, "ETCDCTL_CACERT=" + s.ca + ".crt", "ETCDCTL_USER=root", "ETCDCTL_PASSWORD=rootpw",
		"ETCDCTL_CERT=" + s.certificates["nobody"] + ".crt", "ETCDCTL_KEY=" + s.certificates["nobody"] + ".key",
	}
	await := func(text string, args ...string) (out string) {
		t.Helper()
		require.NoError(t, harness.Poll(t.Context(), timeout, func() (err error) {
			if out, err = runWith(t, etcdctlVariables, args...); err != nil || !strings.Contains(out, text) {
				return errors.New(out)
			}
			return nil
		}))
		return out
	}
	must := func(env []string, args ...string) string {
		t.Helper()
		out, err := runWith(t, env, args...)
		require.NoError(t, err, out)
		return out
	}
	refused := func(text string, env []string, args ...string) {
		t.Helper()
		out, err := runWith(t, env, args...)
		require.Error(t, err, out)
		require.Contains(t, out, text)
	}
	empty := func(members ...*member) {
		for _, m := range members {
			require.NoError(t, os.RemoveAll(m.memberDir()))
			m.set("INITIAL_CLUSTER_STATE=existing")
		}
	}
	s.stop()
	for _, m := range s.members {
		m.env = append(m.env, "ARAKOON_OPTION_BACKUP_DESTINATION="+archive)
	}
	s.serveArakoon()

	t.Log("undo a deletion")
	await("restorable", "backup", "list")
	must(etcdctlVariables, "backup", "init")
	s.must(first, root, "del app/key")
	changes := await("deleted", "backup", "changes", "--etcd", "app/key")
	must(etcdctlVariables, "backup", "undo", regexp.MustCompile(`Z +(\d+) .*deleted`).FindStringSubmatch(changes)[1], "--yes")
	require.Equal(t, "app/key\nvalue", s.must(last, root, "get app/key"))
	point := time.Now().Add(time.Second).Truncate(time.Second)
	time.Sleep(time.Until(point) + 100*time.Millisecond)
	s.must(first, root, "put app/key later")
	await("later", "backup", "export", "--etcd", "app/key")
	must(etcdctlVariables, "backup", "verify")

	t.Log("a serving majority prevents a recovery and a restore")
	refused("stop it first", nil, "cluster", "recover", "--data-dir", first.dir)
	signalAndWait(syscall.SIGTERM, first)
	s.must(last, root, "put app/other value")
	must(nil, "node", "inspect", "log", first.dir, "--verify")
	must(nil, "node", "inspect", "store", first.dir, "--verify")
	refused("cannot be determined", nil, "cluster", "recover", "--data-dir", first.dir, "--yes")
	refused("working majority", etcdctlVariables, "cluster", "recover", "--data-dir", first.dir, "--yes")
	refused("working majority", first.env, "cluster", "recover", "--yes")
	empty(first)
	refused("--initial-cluster", nil, "restore", archive, "--replace", "--data-dir", first.dir)
	refused("has a master", first.env, "restore", "--replace")
	require.NoDirExists(t, first.memberDir())
	// A copy knows no client ports of the other members, and must find them at their peer URLs.
	refused("cannot be determined", append(slices.Clone(first.env), "ETCD_INITIAL_CLUSTER_TOKEN=other"), "restore", archive)

	t.Log("restore to a second")
	s.stop()
	empty(s.members...)
	must(nil, append([]string{"restore", archive, "--replace", "--to-time", point.Format(time.RFC3339), "--"}, first.flags()...)...)
	s.serveArakoon()
	require.Equal(t, "app/key\nvalue", s.must(last, root, "get --prefix app/"))
	await("3 of 3 voters", "status")

	t.Log("recover from a lost majority")
	s.must(first, root, "put app/key kept")
	s.must(first, root, "get app/key")
	s.kill()
	empty(s.members[1:]...)
	require.Contains(t, must(nil, "cluster", "recover", "--data-dir", first.dir, "--yes"),
		"arakoon cluster recover --alone --yes --data-dir")
	must(nil, "cluster", "recover", "--alone", "--yes", "--data-dir", first.dir)
	first.launch()
	require.Equal(t, "app/key\nkept", s.must(first, root, "get app/key"))
	start(s.members[1:]...)
	require.Equal(t, "app/key\nkept", s.must(last, root, "get app/key"))
	await("backup: running", "status")
}

func TestARecoveryNoticesAForgottenOrMistypedLogDirectory(t *testing.T) {
	m := newMembers(t, 1, "http", "http")[0]
	withoutLog := m.flags()
	m.set("WAL_DIR=" + m.dir + " log")
	start(m)
	m.etcdctl("put", "key", "value")
	signalAndWait(syscall.SIGTERM, m)

	out, _ := runWith(t, nil, append([]string{"cluster", "recover", "--"}, withoutLog...)...)
	require.Contains(t, out, "If the member runs with --wal-dir")

	mistyped := m.dir + " lgo"
	out, err := runWith(t, m.env, "cluster", "recover", "--clone", "--", "--wal-dir", mistyped)
	require.Error(t, err)
	require.Contains(t, out, mistyped+" does not exist")
	require.NoDirExists(t, mistyped)
}
