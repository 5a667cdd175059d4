//go:build e2e

// Package dropin runs the binary under the name etcd, with etcd's flags and variables, and uses it with the real
// etcdctl. The tests with envtest and kubeadm are in package kubernetes.
package dropin

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

func TestMain(m *testing.M) { harness.Main(m) }

// timeout only decides how soon a broken test fails.
const timeout = time.Minute

// A member is configured only by variables.
type member struct {
	t                          *testing.T
	binary                     string
	name, dir                  string
	clients, peers, metricsURL string
	env                        []string
	process                    *harness.Process
}

// newMembers returns the stopped members of a static cluster whose URLs have the given schemes.
func newMembers(t *testing.T, size int, clientScheme, peerScheme string) (all []*member) {
	ports, err := localcluster.FreePorts(3 * size)
	require.NoError(t, err)
	dir := harness.Dir(t)
	var cluster []string
	for i := range size {
		m := &member{
			t: t, binary: harness.NamedEtcd(t, harness.Binary(t)), name: fmt.Sprint("m", i),
			dir:        filepath.Join(dir, fmt.Sprint("data of m", i)),
			clients:    fmt.Sprint(clientScheme, "://127.0.0.1:", ports[3*i]),
			peers:      fmt.Sprint(peerScheme, "://127.0.0.1:", ports[3*i+1]),
			metricsURL: fmt.Sprint(clientScheme, "://127.0.0.1:", ports[3*i+2]),
		}
		cluster = append(cluster, m.name+"="+m.peers)
		all = append(all, m)
	}
	for _, m := range all {
		m.set("NAME="+m.name, "DATA_DIR="+m.dir, "LISTEN_METRICS_URLS="+m.metricsURL,
			"LISTEN_CLIENT_URLS="+m.clients, "ADVERTISE_CLIENT_URLS="+m.clients,
			"LISTEN_PEER_URLS="+m.peers, "INITIAL_ADVERTISE_PEER_URLS="+m.peers,
			"INITIAL_CLUSTER="+strings.Join(cluster, ","), "INITIAL_CLUSTER_TOKEN=token", "INITIAL_CLUSTER_STATE=new")
	}
	return all
}

// set adds or replaces variables, which lack their prefix.
func (m *member) set(variables ...string) {
	for _, v := range variables {
		m.env = append(m.env, "ETCD_"+v)
	}
}

func (m *member) launch(args ...string) {
	cmd := exec.Command(m.binary, args...)
	cmd.Env = m.env
	m.process = harness.StartProcess(m.t, cmd, fmt.Sprint(m.dir, ".", time.Now().UnixNano(), ".log"))
}

func (m *member) log() string {
	text, err := os.ReadFile(m.process.LogPath)
	require.NoError(m.t, err)
	return string(text)
}

// waitLog waits until the log of the most recent process contains text.
func (m *member) waitLog(text string) {
	m.t.Helper()
	err := m.process.Poll(m.t.Context(), timeout, func() error {
		if log := m.log(); !strings.Contains(log, text) {
			return errors.New(log)
		}
		return nil
	})
	// The process may have written the text and exited between two polls.
	if !strings.Contains(m.log(), text) {
		require.NoError(m.t, err)
	}
}

func (m *member) waitReady() {
	m.t.Helper()
	m.waitLog("ready to serve client requests")
}

func start(members ...*member) {
	for _, m := range members {
		m.launch()
	}
	for _, m := range members {
		m.waitReady()
	}
}

// requireRefusal requires that the member exits with a message, and leaves its directory unchanged.
func (m *member) requireRefusal(message string) {
	m.t.Helper()
	files := func() string {
		out, _ := harness.Output("", "ls", "-laR", m.dir) // the directory may be missing
		// The time of a directory changes when the node tests with a temporary file that it can write there.
		return regexp.MustCompile(`(?m)^.* \.\.?$`).ReplaceAllString(out, "")
	}
	before := files()
	m.launch()
	select {
	case <-m.process.Exited():
	case <-time.After(timeout):
	}
	require.ErrorContains(m.t, m.process.Running(), "exit status 66")
	require.Contains(m.t, m.log(), message)
	require.NotContains(m.t, m.log(), `"fatal"`)
	require.Equal(m.t, before, files())
}

// eventually runs a program until it succeeds, and returns its output.
func eventually(t *testing.T, program string, args ...string) (out string) {
	t.Helper()
	require.NoError(t, harness.Poll(t.Context(), timeout, func() (err error) {
		out, err = harness.Output("", program, args...)
		return err
	}))
	return out
}

func (m *member) etcdctl(args ...string) string {
	m.t.Helper()
	return eventually(m.t, etcdcluster.Etcdctl(m.t), append(args, "--endpoints", m.clients)...)
}

func (m *member) arakoon(args ...string) string {
	m.t.Helper()
	return eventually(m.t, harness.Binary(m.t), append(args, "--endpoints", m.clients)...)
}

// moveMaster makes the named member the master, with an admin request.
func (m *member) moveMaster(to string) {
	m.t.Helper()
	require.NoError(m.t, harness.Poll(m.t.Context(), timeout, func() error {
		_, err := harness.Output("", harness.Binary(m.t), "cluster", "master", "--move", to, "--endpoints", m.clients)
		if err != nil && strings.Contains(err.Error(), "already the master") {
			return nil
		}
		return err
	}))
}

// httpStatus returns the status of a request, or "" if the connection fails.
func httpStatus(args ...string) string {
	args = append(args, "--noproxy", "*", "-m", "60", "-so", os.DevNull, "-w", "%{http_code}")
	out, _ := harness.Output("", "curl", args...)
	return out
}
