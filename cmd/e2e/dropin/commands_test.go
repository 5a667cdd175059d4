//go:build e2e

package dropin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// hint is the output of a command that needs a configuration file.
const hint = "hint: if the cluster was started with etcd's flags"

const noDestination = "set ARAKOON_OPTION_BACKUP_DESTINATION"

// commandUses holds a use of every command that addresses a cluster, in the order of execution. A use must succeed
// unless it has a refusal, which is a part of the error message.
var commandUses = []struct{ line, refusal string }{
	{"status", ""}, {"status m1", ""}, {"env", ""}, {"top", ""},
	{"set k v", ""}, {"get k", ""}, {"list", ""}, {"watch k", ""}, {"delete k", ""}, {"sequence", ""},
	{"member promote m1", "already a voter"}, {"member add m3", hint}, {"member replace m2 m3", hint},
	{"node can-stop m1", ""}, {"node collapse m1", ""}, {"node acknowledge m1", ""},
	{"node serve-alone m1", "is not waiting for voters"}, {"node inspect log", "its directory"}, {"node inspect store", "its file"},
	{"cluster master", ""}, {"cluster features", ""}, {"cluster locality", ""},
	{"cluster bench --duration 100ms", ""},
	{"cluster bootstrap", hint}, {"cluster check-datacentre a", hint}, {"cluster recover m1", "--data-dir"},
	{"config check", hint}, {"config node m3=127.0.0.5", hint}, {"config bundle", hint},
	{"backup create saved --node m1", ""}, {"backup list saved", ""}, {"backup verify saved", ""}, {"load saved", ""},
	{"backup init", noDestination}, {"backup changes k", noDestination}, {"backup undo 1", noDestination},
	{"backup export k", noDestination}, {"restore saved", "--data-dir"},
	{"user add alice", ""}, {"user add bob", ""}, {"user role bob read k", ""}, {"user passwd bob", ""},
	{"user token bob", ""}, {"user cert bob", ""}, {"user list", ""}, {"user leases", ""}, {"user remove bob", ""},
	{"tls show", ""}, {"tls issue carol", ""}, {"tls init", hint},
	{"tls renew", "not created by Arakoon"}, {"tls ca add", "not created by Arakoon"},
	{"tls ca drop", "only one CA"}, {"tls ca finish", ""},
}

// otherCommands lists the commands that address no running cluster, and "member remove", which the test runs last.
var otherCommands = []string{
	"dev", "init", "install", "server", "etcd", "cluster import", "version", "completion", "member remove",
}

// fileAdvice matches advice that applies only to nodes with a configuration file.
var fileAdvice = regexp.MustCompile(`bundle|configuration file|--config|\bFILE\b|\[global\]|tls_[a-z]+|` +
	`arakoon (install|tls|config|cluster bootstrap)`)

// leafCommands returns the commands that the help lists below a command, without those that only group others.
func leafCommands(t *testing.T, path ...string) (leaves []string) {
	help, err := harness.Output("", harness.Binary(t), append([]string{"help"}, path...)...)
	require.NoError(t, err)
	completions, err := harness.Output("", harness.Binary(t), slices.Concat([]string{"__complete"}, path, []string{""})...)
	require.NoError(t, err)
	for line := range strings.Lines(completions) {
		name, summary, _ := strings.Cut(strings.TrimSpace(line), "\t")
		listed := regexp.MustCompile(`(?m)^  ` + regexp.QuoteMeta(name) + ` +` + regexp.QuoteMeta(summary) + `$`)
		if summary != "" && listed.MatchString(help) {
			leaves = append(leaves, leafCommands(t, append(slices.Clone(path), name)...)...)
		}
	}
	if len(leaves) == 0 {
		return []string{strings.Join(path, " ")}
	}
	return leaves
}

// operator runs commands with --endpoints and the flags for TLS.
type operator struct {
	etcdctlFlags []string
	t            *testing.T
	dir          string
	flags        []string
}

func (o *operator) run(line string) (string, error) {
	ctx, cancel := context.WithTimeout(o.t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, harness.Binary(o.t), append(strings.Fields(line), o.flags...)...)
	cmd.Dir = o.dir
	cmd.Env = []string{"HOME=" + o.dir}
	cmd.Stdin = strings.NewReader("set k v\n")
	if strings.HasPrefix(line, "watch") { // it runs until it is stopped
		out, err := cmd.StdoutPipe()
		require.NoError(o.t, err)
		require.NoError(o.t, cmd.Start())
		_, err = out.Read(make([]byte, 1))
		cancel()
		_ = cmd.Wait() // the process was killed
		return "", err
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// awaitStatus waits until the status contains a text, and checks that its advice needs no configuration file.
func (o *operator) awaitStatus(text string) {
	o.t.Helper()
	require.NoError(o.t, harness.Poll(o.t.Context(), timeout, func() error {
		out, _ := o.run("status") // the exit status reflects the problem
		assert.NotRegexp(o.t, fileAdvice, out)
		if !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	}))
}

// newOperator moves each member to a loopback address of its own, so that a command fails if it dials 127.0.0.1.
// With https, it gives each member a certificate that is not named after it.
func newOperator(t *testing.T, all []*member, scheme string) *operator {
	o := &operator{t: t, dir: harness.Dir(t)}
	var ca string
	if scheme == "https" {
		ca = certificate(t, "", "ca", "")
		alice := certificate(t, ca, "alice", "clientAuth")
		o.flags = []string{"--tls-ca-cert", ca + ".crt", "--tls-cert", alice + ".crt"}
		o.etcdctlFlags = []string{"--cacert", ca + ".crt", "--cert", alice + ".crt", "--key", alice + ".key"}
	}
	var cluster []string
	for i, m := range all {
		host := fmt.Sprint("127.0.0.", i+2)
		m.clients = strings.Replace(m.clients, "127.0.0.1", host, 1)
		m.peers = strings.Replace(m.peers, "127.0.0.1", host, 1)
		m.set("LISTEN_CLIENT_URLS="+m.clients, "ADVERTISE_CLIENT_URLS="+m.clients, "LISTEN_METRICS_URLS=",
			"LISTEN_PEER_URLS="+m.peers, "INITIAL_ADVERTISE_PEER_URLS="+m.peers)
		cluster = append(cluster, m.name+"="+m.peers)
		o.flags = append(o.flags, "--endpoints", m.clients)
		if ca != "" {
			m.setCertificate("", harness.Certificate(t, ca, "server", bothUsages, "IP:"+host))
			// Connections to any loopback address come from 127.0.0.1.
			m.setCertificate("PEER_", harness.Certificate(t, ca, "peer", bothUsages, "IP:127.0.0.1,IP:"+host))
			m.set("TRUSTED_CA_FILE="+ca+".crt", "PEER_TRUSTED_CA_FILE="+ca+".crt")
		}
	}
	for _, m := range all {
		m.set("INITIAL_CLUSTER=" + strings.Join(cluster, ","))
	}
	return o
}

// runEveryCommand fails for a command that is in neither commandUses nor otherCommands.
func (o *operator) runEveryCommand() {
	t := o.t
	unused := leafCommands(t)
	require.Contains(t, unused, "node inspect")
	for _, use := range commandUses {
		unused = slices.DeleteFunc(unused, func(c string) bool { return strings.HasPrefix(use.line+" ", c+" ") })
		out, err := o.run(use.line)
		if use.refusal == "" {
			assert.NoError(t, err, "%s: %s", use.line, out)
		} else if assert.Error(t, err, use.line) {
			assert.Contains(t, out, use.refusal, use.line)
		}
	}
	assert.ElementsMatch(t, otherCommands, unused, "add a new command to commandUses")
}

// addAgain follows the steps of the guide for a removed member.
func (o *operator) addAgain(m *member, through *member) {
	args := []string{"member", "add", m.name, "--peer-urls", m.peers}
	through.etcdctl(append(args, o.etcdctlFlags...)...)
	require.NoError(o.t, os.RemoveAll(m.dir))
	m.launch()
}

func TestEveryCommandWorksWithEndpointsOrGivesTheReasonAndAdviceNeedsNoFile(t *testing.T) {
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			all := newMembers(t, 3, scheme, scheme)
			o := newOperator(t, all, scheme)
			last := all[2]
			all[0].set("INITIAL_CLUSTER_STATE=existing")
			all[0].launch()
			all[0].waitLog("--initial-cluster-state new") // its ports stay closed
			assert.NotRegexp(t, fileAdvice, all[0].log())
			all[0].process.Kill()
			all[0].set("INITIAL_CLUSTER_STATE=new")
			start(all...)
			o.awaitStatus("is healthy")
			if scheme == "https" { // some commands need certificates
				o.runEveryCommand()
			}
			out, err := o.run("status --endpoints unix://socket:0")
			require.Error(t, err)
			assert.Contains(t, out, "cannot connect to a Unix socket")

			last.process.Kill()
			o.awaitStatus("After a lost disk: start m2 with its usual flags")
			out, err = o.run("member remove m2")
			require.NoError(t, err, out)
			last.set("INITIAL_CLUSTER_STATE=existing")
			last.launch()
			<-last.process.Exited()
			assert.Contains(t, last.log(), "run etcdctl member add")
			o.addAgain(last, all[0])
			o.awaitStatus("3 of 3 voters")
			last.process.Kill()
			o.awaitStatus("After a lost disk: start m2 with its usual flags")
			for _, m := range all {
				assert.NotRegexp(t, fileAdvice, m.log())
			}
		})
	}
}
