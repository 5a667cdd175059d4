//go:build outside

package system

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// firstConfiguration is the first file that the documents show, as it stands.
func firstConfiguration(t *testing.T) string {
	block := regexp.MustCompile(`(?m)^    \[global\]\n(    .*\n|\n)+`).FindString(read("../../../docs/configuration.md"))
	require.NotEmpty(t, block, "docs/configuration.md shows no configuration")
	return regexp.MustCompile(`(?m)^    `).ReplaceAllString(block, "")
}

// The first configuration that the documents show starts on three machines.
func TestFirstConfiguration(t *testing.T) {
	situation(t)
	text := firstConfiguration(t)
	var addresses []string
	for _, m := range regexp.MustCompile(`(?m)^ip = (\S+)$`).FindAllStringSubmatch(text, -1) {
		addresses = append(addresses, m[1])
	}
	require.Len(t, addresses, 3, text)
	home := regexp.MustCompile(`(?m)^home = (\S+)$`).FindStringSubmatch(text)[1]
	names := regexp.MustCompile(`(?m)^\[(arakoon_\d)\]$`).FindAllStringSubmatch(text, -1)
	file := filepath.Join(t.TempDir(), "arakoon.ini")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	m := newMachines(t, addresses...)
	mountPoint(t, home)
	for i := range addresses {
		own := t.TempDir() // what the machine has at home
		cmd := m.on(i, "sh", "-c", fmt.Sprintf("mount --bind %s %s && exec %s server --config %s --node %s", own, home, binary, file, names[i][1]))
		startBeside(t, cmd)
	}
	var out []byte
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		var err error
		if out, err = m.on(1, binary, "--config", file, "set", "colour", "green").CombinedOutput(); err == nil {
			break
		}
		require.True(t, time.Now().Before(end), "no update within 30 s: %s", out)
	}
	out, err := m.on(2, binary, "--config", file, "get", "colour").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, "green\n", string(out))

	// Each machine has its admin port on 127.0.0.1. None is taken for another one's.
	out, err = m.on(1, binary, "--config", file, "status").CombinedOutput()
	require.NoError(t, err, "%s", out)
	for i, name := range names {
		require.Regexp(t, `(?m)^`+name[1]+` +\w.* +arakoon_\d `, string(out), "machine %d", i)
	}
	out, err = m.on(1, binary, "--config", file, "node", "health", names[0][1]).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "open to its own machine only")
}

// mountPoint makes a folder if there is none, and removes what it made.
func mountPoint(t *testing.T, dir string) {
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(at); err == nil {
			break
		}
		t.Cleanup(func() { _ = os.Remove(at) }) // in the order of the calls: what is below goes first
	}
	require.NoError(t, os.MkdirAll(dir, 0o755))
}

// startBeside starts a process that ends with the test.
func startBeside(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "out"))
	require.NoError(t, err)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Logf("%v: %s", cmd.Args, read(log.Name()))
		}
	})
}

// The machine of the master is unplugged while a client without a deadline waits for its
// answer. The call ends, for others serve.
func TestUnpluggedMaster(t *testing.T) {
	situation(t)
	addresses := []string{"10.9.0.10", "10.9.0.11", "10.9.0.12"}
	m := newMachines(t, addresses...)
	var text strings.Builder
	text.WriteString("[global]\ncluster = n0, n1, n2\ncluster_id = away\nlease_period = 2\n")
	cfg := client.Config{Cluster: "away"}
	for i, address := range addresses {
		fmt.Fprintf(&text, "\n[n%d]\nip = %s\nclient_port = 4000\nmessaging_port = 4010\nadmin_port = 4020\nhome = %s\nlog_level = info\n", i, address, t.TempDir())
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: fmt.Sprintf("n%d", i), Addresses: []string{address + ":4000"}})
	}
	file := filepath.Join(t.TempDir(), "away.ini")
	require.NoError(t, os.WriteFile(file, []byte(text.String()), 0o600))
	for i := range addresses {
		startBeside(t, m.on(i, binary, "server", "--config", file, "--node", fmt.Sprintf("n%d", i)))
	}
	var master int
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		out, err := m.on(0, binary, "--config", file, "master", "show").Output()
		if n, _ := fmt.Sscanf(string(out), "n%d", &master); err == nil && n == 1 {
			break
		}
		require.True(t, time.Now().Before(end), "no master within 30 s")
	}
	writer := m.on((master+1)%3, os.Args[0], "-test.run=^TestWriteUntilOneTakesLong$")
	writer.Env = append(os.Environ(), "OUTSIDE_WRITER="+file)
	startBeside(t, writer)
	time.Sleep(2 * time.Second)
	m.unplug(master)
	ended := make(chan struct{})
	go func() { _, _ = writer.Process.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(client.DefaultAnswerTimeout + 10*time.Second):
		t.Error("an update without a deadline still waits, 40 s after the master was unplugged")
	}
}

// TestWriteUntilOneTakesLong is the client of TestUnpluggedMaster, in a process on another
// machine; by itself it does nothing.
func TestWriteUntilOneTakesLong(t *testing.T) {
	if os.Getenv("OUTSIDE_WRITER") == "" {
		return
	}
	cfg := client.Config{Cluster: "away"}
	for i := range 3 {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: fmt.Sprintf("n%d", i), Addresses: []string{fmt.Sprintf("10.9.0.1%d:4000", i)}})
	}
	c, err := client.New(cfg)
	require.NoError(t, err)
	for took := time.Duration(0); took < time.Second; {
		began := time.Now()
		_ = c.Set(context.Background(), "k", nil) // whatever it says, it ends
		took = time.Since(began)
	}
}
