//go:build e2e && linux

package system

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Limit: Process resource limits (`ulimit`)
//
// A node refuses to start under resource limits that are too low. Otherwise it would crash later,
// at about the same time as all other nodes with those limits.
func TestNodeRefusesLowResourceLimits(t *testing.T) {
	for _, tc := range []struct{ name, ulimit, need string }{
		{"open files", "-n 200", "256 open files"},
		{"file size", "-f 4000000", "files of any size"},
		{"address space", "-v 3000000", "4 GiB of address space"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(t, 1)
			shell := []string{"sh", "-c", "ulimit " + tc.ulimit + `; exec "$@"`, "sh"}
			out, status := c.runProgram(nil, slices.Concat(shell, c.serverArgs(c.Names()[0]))...)
			require.NotZero(t, status)
			require.Contains(t, out, "the resource limits of this process are too low: allow "+tc.need)
		})
	}
}

// If the configuration asks for TLS but has no certificate, a node that started anyway would send
// everything in plaintext. It starts only if the operator allows that explicitly.
func TestNodeRefusesIncompleteTLSConfiguration(t *testing.T) {
	c := newCluster(t, 1)
	addGlobal := func(options string) {
		text := readFile(t, c.ConfigPath())
		writeFile(t, c.ConfigPath(), strings.Replace(text, "[global]", "[global]\n"+options, 1))
	}
	addGlobal("tls_ca_cert = /etc/ca.pem\ntls_service = true")
	out, status := c.run("server", "--node", c.Names()[0])
	require.NotZero(t, status)
	require.Contains(t, out, "has no tls_cert")

	addGlobal("clear_text = true")
	c.startAll()
}

// An outgoing connection or the node's previous process can occupy its port for a moment.
func TestNodeWaitsForOccupiedPort(t *testing.T) {
	c := newCluster(t, 1)
	listener, err := net.Listen("tcp", c.Address(c.Names()[0]))
	require.NoError(t, err)
	time.AfterFunc(time.Second, func() { _ = listener.Close() })
	c.startAll()
	require.NoError(t, c.Failed())
}

// A program that never closes its connections must not lock out other clients or operators.
func TestLeakedConnectionsDoNotBlockOtherClients(t *testing.T) {
	c := startCluster(t, 3)
	master, _ := c.roles()
	request := wire.AppendCommand(wire.AppendPrologue(nil, c.Config().ClusterID), wire.OpWhoMaster)
	for range 1100 {
		conn, err := net.Dial("tcp", c.Address(master))
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, _ = conn.Write(request) // The node may close surplus connections.
	}
	c.mustRun("--timeout", "5s", "set", "a", "2")
	c.mustRun("--timeout", "5s", "drop-master")
}

// When the collector that reads the nodes' output exits, their log lines are lost, but they keep
// running.
func TestNodesSurviveExitOfLogCollector(t *testing.T) {
	c := newCluster(t, 3, localcluster.Setting{Key: "log_sinks", Value: "console:"})
	collector, output, err := os.Pipe()
	require.NoError(t, err)
	defer collector.Close()
	var nodes []*exec.Cmd
	for _, name := range c.Names() {
		args := c.serverArgs(name)
		node := exec.Command(args[0], args[1:]...)
		node.Stdout = output
		node.Stderr = output
		startProcess(t, node)
		nodes = append(nodes, node)
	}
	require.NoError(t, output.Close())
	c.waitWritable()
	_, err = collector.Read(make([]byte, 1))
	require.NoError(t, err, "the nodes should log to their output")
	require.NoError(t, collector.Close())

	// Losing a peer makes the other two nodes log, and the updates need both of them.
	require.NoError(t, nodes[0].Process.Kill())
	for range harness.Size(5, 3) {
		time.Sleep(time.Second)
		c.mustRun("set", "a", "2")
	}

	start := time.Now()
	require.NoError(t, nodes[1].Process.Signal(syscall.SIGTERM))
	require.NoError(t, nodes[1].Wait(), "a clean shutdown exits with status 0")
	require.Less(t, time.Since(start), 10*time.Second, "duration of the shutdown")
}

// When a virtual machine is cloned and both copies run, the logs report the duplicate node, but
// not once per connection.
func TestClonedNodeIsReportedWithoutFloodingLogs(t *testing.T) {
	const warning = "two processes"
	c := startCluster(t, 3)
	_, followers := c.roles()
	node := followers[0]

	dir := filepath.Join(harness.Dir(t), "clone")
	require.NoError(t, harness.WriteTwin(c.Cluster, node, dir))
	clone := harness.NewCluster(t, localcluster.Options{Dir: dir})
	// The node is paused so that it renames no file during the copy.
	require.NoError(t, c.Signal(node, syscall.SIGSTOP))
	mustExec(t, "cp", "-a", c.home(node)+"/.", clone.Config().Node(node).Home)
	require.NoError(t, c.Signal(node, syscall.SIGCONT))

	offsets := map[string]int{}
	for _, name := range c.Names() {
		offsets[name] = len(readFile(t, c.LogPath(name)))
	}
	newLogs := func() string {
		var logs strings.Builder
		for _, name := range c.Names() {
			logs.WriteString(readFile(t, c.LogPath(name))[offsets[name]:])
		}
		return logs.String()
	}

	require.NoError(t, clone.Start(node))
	for i := 0; i < 60 && !strings.Contains(newLogs(), warning); i++ {
		time.Sleep(500 * time.Millisecond)
		c.mustRun("set", "a", "2")
	}
	_ = clone.Kill(node) // The clone may have exited by itself.

	logs := newLogs()
	require.Less(t, len(logs), 64<<10, "the logs are flooded: %.1000s", logs)
	require.Contains(t, logs, warning)
}

// nobody is the ID of a user without privileges.
const nobody = 65534

// If a node was once started as root and now runs as its own user, the error names the owner of
// the files.
func TestNodeNamesOwnerOfInaccessibleFiles(t *testing.T) {
	harness.RequireRoot(t, "run a node as another user")
	harness.RequireTools(t, "setpriv")
	c := startCluster(t, 1)
	node := c.Names()[0]
	require.NoError(t, c.Kill(node))

	// Give the user access to everything except the files in the node's home.
	dir := filepath.Dir(c.Dir())
	args := c.serverArgs(node)
	args[0] = filepath.Join(dir, "arakoon")
	mustExec(t, "install", c.binary, args[0])
	mustExec(t, "chmod", "a+rX", dir, c.Dir(), c.ConfigPath())
	require.NoError(t, os.Chown(c.home(node), nobody, -1))
	require.NoError(t, os.Remove(c.LogPath(node)))

	setpriv := []string{"setpriv", "--reuid", fmt.Sprint(nobody), "--clear-groups"}
	out, status := c.runProgram(nil, slices.Concat(setpriv, args)...)
	require.NotZero(t, status)
	out = strings.ReplaceAll(out, dir, "") // The path could contain either string by chance.
	require.Contains(t, out, "root")
	require.NotContains(t, out, "1024")
}

// Root may rehearse the recovery of another user's node, but learns that it cannot carry it out.
func TestDryRunOfRecoveryWarnsRoot(t *testing.T) {
	harness.RequireRoot(t, "give a node's directory to another user")
	c := startCluster(t, 1)
	node := c.Names()[0]
	require.NoError(t, c.Kill(node))
	require.NoError(t, os.Chown(c.home(node), nobody, -1))

	out, status := c.run("cluster", "recover", node)
	require.Zero(t, status, out)
	require.Regexp(t, "--yes will be refused.*as the owner of the data", out)
}

// Nodes adapt to the memory limit of their container, so that none is killed under heavy writes.
func TestNodesStayWithinMemoryLimit(t *testing.T) {
	limitMiB := harness.Size(512, 256)
	values := harness.Size(400, 200)
	c := newCluster(t, 3)
	var cgroups []string
	for _, name := range c.Names() {
		cgroup, err := harness.NewMemoryCgroup(t, int64(limitMiB)<<20)
		if err != nil {
			harness.Skip(t, "this test needs root and the memory controller of cgroup v1: %v", err)
		}
		shell := []string{"-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, cgroup}
		startProcess(t, exec.Command("sh", slices.Concat(shell, c.serverArgs(name))...))
		cgroups = append(cgroups, cgroup)
	}
	c.waitWritable()
	c.writeValues(values, 930_000, values)
	for _, cgroup := range cgroups {
		assert.Contains(t, readFile(t, filepath.Join(cgroup, "memory.oom_control")), "oom_kill 0", "a node ran out of memory")
	}
}
