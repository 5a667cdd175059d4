//go:build e2e

package security

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const nobody = 65534

// sharedMachine prepares the working directory of a script. The directory "theirs" belongs to the user nobody,
// "tmp" is like /tmp, and "victim" holds files of root that must not change.
const sharedMachine = `
umask 022
chmod 755 .
mkdir -p bin victim/empty theirs tmp
chmod 1777 tmp
chown nobody theirs
echo secret > victim/file
chmod 600 victim/file
install "$BINARY" bin/arakoon
export PATH=$PWD/bin:$PATH HOME=$PWD
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
init() { arakoon init --no-etcd --home "$PWD/theirs" "$@" n=127.0.0.1; }
refused() { if out=$(timeout 20 arakoon "$@" 2>&1); then return 1; fi; grep -E 'untrusted path|another user' <<<"$out"; }
victim() { ls -lnR --full-time "$HOME/victim"; }
before=$(victim)
`

// runOnSharedMachine runs each script as root. $CLUSTER is the configuration file of a running cluster.
func runOnSharedMachine(t *testing.T, scripts map[string]string) {
	harness.RequireRoot(t, "act as two users")
	harness.RequireTools(t, "bash", "setpriv")
	cluster, _ := harness.StartCluster(t, localcluster.Options{Nodes: 1})
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
			defer cancel()
			shell := exec.CommandContext(ctx, "bash", "-exc", sharedMachine+script+"\n"+`[ "$(victim)" = "$before" ]`)
			shell.Dir = harness.Dir(t)
			shell.Env = []string{"PATH=" + os.Getenv("PATH"), "BINARY=" + harness.Binary(t), "CLUSTER=" + cluster.ConfigPath()}
			output, err := shell.CombinedOutput()
			require.NoError(t, err, "%s", output)
		})
	}
}

func TestAnotherUserCannotRedirectCommands(t *testing.T) {
	runOnSharedMachine(t, map[string]string{
		"marker of install": `
			init --config a.ini
			as_nobody ln -s ../victim/file theirs/NEW_CLUSTER
			refused install a-bundles/n.bundle --config etc/a.ini --owner nobody --new-cluster
			[ ! -e etc ]`,
		"log directory of install": `
			init --config a.ini
			echo "log_dir = $PWD/theirs/log" >> a.ini
			arakoon config bundle --config a.ini
			arakoon install a-bundles/n.bundle --config etc/a.ini --owner nobody
			as_nobody rmdir theirs/log
			as_nobody ln -s ../victim/empty theirs/log
			refused install a-bundles/n.bundle --config etc/a.ini --owner nobody --update`,
		"configuration in the working directory": `
			cd tmp
			as_nobody mkdir cfg
			as_nobody tee cfg/arakoon.ini < "$CLUSTER"
			refused set password hunter2
			refused --set password hunter2
			refused --node arakoon_0
			refused --collapse-local arakoon_0 1
			refused bundle
			refused config check
			refused cluster recover
			arakoon set colour green --config ./cfg/arakoon.ini
			arakoon --set colour green -config ./cfg/arakoon.ini`,
		"lock of init": `
			as_nobody ln -s ../victim/new theirs/a.ini.lock
			refused init --config theirs/a.ini n=127.0.0.1`,
		"certificate directory of init": `
			as_nobody mkdir tmp/a-tls
			refused init --config tmp/a.ini n=127.0.0.1`,
		"bundle": `
			init --config theirs/a.ini
			as_nobody mv theirs/a-bundles theirs/old
			as_nobody ln -s ../victim/empty theirs/a-bundles
			refused bundle --config theirs/a.ini`,
		"key of tls issue": `
			as_nobody arakoon init --config theirs/a.ini n=127.0.0.1
			as_nobody ln -s ../../victim/file theirs/a-tls/alice.key
			refused tls issue alice --force --config theirs/a.ini`,
		"backup": `
			as_nobody ln -s ../victim/file theirs/backup
			refused backup create theirs/backup --force --config "$CLUSTER"`,
		"pipe as output": `
			as_nobody mkfifo theirs/backup
			exec 3<> theirs/backup
			refused backup create theirs/backup --force --config "$CLUSTER"`,
		"token": `
			as_nobody ln -s ../victim/file theirs/token
			refused who-master --token-file theirs/token --config "$CLUSTER"`,
		"probe of config check": `
			init --config a.ini
			sh -c 'ln -sf ../victim/file theirs/touch-$$; exec arakoon config check a.ini --node n'`,
		"node as root": `
			as_nobody ln -s ../victim/empty theirs/home
			init --config a.ini --home "$PWD/theirs/home" --plaintext
			arakoon backup create backup --config "$CLUSTER"
			refused restore backup --config a.ini
			refused server --config a.ini`,
	})
}

func TestUsualPathsKeepWorking(t *testing.T) {
	harness.RequireTools(t, "unshare", "mount")
	runOnSharedMachine(t, map[string]string{
		"root maintains a single node": `
			as_nobody arakoon init --config theirs/arakoon.ini n=127.0.0.1
			STATE_DIRECTORY=$PWD/theirs arakoon tls issue n --force
			as_nobody cat theirs/arakoon-tls/n.key > /dev/null
			arakoon backup create theirs/backup --config "$CLUSTER"`,
		"home in a shared directory": `
			init --config a.ini --home "$PWD/tmp/home"
			arakoon install a-bundles/n.bundle --config etc/a.ini --owner nobody --new-cluster
			arakoon install a-bundles/n.bundle --config etc/a.ini --owner nobody --update
			as_nobody arakoon config check etc/a.ini --node n`,
		"default locations": `
			install -D -m 644 "$CLUSTER" cfg/arakoon.ini
			as_nobody arakoon cluster master
			mkdir .config
			mv cfg .config/arakoon
			as_nobody arakoon cluster master`,
		"volumes of a pod": `
			install -d -m 2777 -g 2000 cfg data
			install -d -m 3777 -g 2000 secret
			for volume in cfg secret; do
				mkdir $volume/..2026
				ln -s ..2026 $volume/..data
			done
			install -m 644 "$CLUSTER" cfg/..data/arakoon.ini
			install -m 440 -g 2000 victim/file secret/..data/token
			ln -s ..data/arakoon.ini cfg/
			ln -s ..data/token secret/
			unshare --mount sh -ec '
				mount --bind -o ro cfg cfg
				pod="setpriv --reuid 65532 --regid 65532 --groups 2000"
				$pod arakoon env --token-file secret/token
				$pod arakoon backup create data/backup'`,
	})
}

func TestCommandsUseTheNamedIdentity(t *testing.T) {
	c := harness.NewOperator(t, localcluster.Options{Nodes: 1, TLS: true})
	c.StartNodes(c.Names()...)
	c.MustRun("user", "add", "admin")
	c.MustRun("user", "add", "alice")
	c.MustRun("tls", "issue", "alice")
	ca, err := c.Authority()
	require.NoError(t, err)
	require.NoError(t, c.Add("newcomer", ""))
	require.NoError(t, c.Edit(func(text string) string {
		return strings.Replace(text, "[global]\n", "[global]\nexplicit_bootstrap = true\n", 1)
	}))
	c.StartNodes("newcomer")

	t.Run("certificate", func(t *testing.T) {
		const exitDenied = 7
		out, status := c.Run("member", "add", "--learner", "newcomer", "--tls-cert", ca.CertPath("alice"))
		require.Equal(t, exitDenied, status, out)
		c.MustRun("member", "add", "--learner", "newcomer")
	})
	t.Run("token", func(t *testing.T) {
		file := filepath.Join(harness.Dir(t), "token")
		require.NoError(t, os.WriteFile(file, []byte("token"), 0o600))
		out, _ := c.Run("set", "colour", "green", "--token-file", file)
		require.Contains(t, out, "the token would be ignored")
	})
}
