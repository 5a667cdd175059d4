//go:build e2e && linux

package system

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The first example in docs/reference/configuration.md works unchanged on three machines.
func TestDocumentedConfigurationRunsOnThreeMachines(t *testing.T) {
	blocks := submatches("(?s)```ini\n(.*?)```", readDoc(t, "reference/configuration.md"))
	require.NotEmpty(t, blocks, "docs/reference/configuration.md has no example")
	text := blocks[0]
	addresses := submatches(`(?m)^ip = (\S+)$`, text)
	names := submatches(`(?m)^\[(arakoon_\d)\]$`, text)
	homes := submatches(`(?m)^home = (\S+)$`, text)
	require.Len(t, addresses, 3, text)
	require.Len(t, names, 3, text)
	require.NotEmpty(t, homes, text)
	configPath := filepath.Join(t.TempDir(), "arakoon.ini")
	writeFile(t, configPath, text)

	m := newMachines(t, addresses...)
	binary := harness.Binary(t)
	makeMountPoint(t, homes[0])
	for i, name := range names {
		script := fmt.Sprintf("mount --bind %s %s && exec %s server --config %s --node %s", harness.Dir(t), homes[0], binary, configPath, name)
		startProcess(t, m.command(i, "sh", "-c", script))
	}
	arakoon := func(machine int, args ...string) (string, error) {
		return m.output(machine, append([]string{binary, "--config", configPath}, args...)...)
	}

	waitFor(t, startTimeout, func() error {
		_, err := arakoon(1, "set", "colour", "green")
		return err
	})
	out, err := arakoon(2, "get", "colour")
	require.NoError(t, err)
	require.Equal(t, "green\n", out)

	// Every admin port is on 127.0.0.1, and the local one must not be mistaken for another node's.
	require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
		out, err = arakoon(1, "status")
		return err
	}))
	for _, name := range names {
		require.Regexp(t, `(?m)^`+name+` +(master|follower) +yes `, out)
	}
	_, err = arakoon(1, "node", "health", names[0])
	require.ErrorContains(t, err, "only accepts local connections")
}

// submatches returns the first group of every match of pattern in text.
func submatches(pattern, text string) []string {
	var groups []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}

// makeMountPoint creates a directory and its missing parents until the test ends.
func makeMountPoint(t *testing.T, dir string) {
	if _, err := os.Stat(dir); err == nil {
		return
	}
	makeMountPoint(t, filepath.Dir(dir))
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Cleanup(func() { _ = os.Remove(dir) })
}

// When the master's machine is unplugged, no connection is closed. An update without a deadline
// must still return.
func TestUpdateReturnsWhenMasterIsUnplugged(t *testing.T) {
	addresses := []string{hostAddress(10), hostAddress(11), hostAddress(12)}
	m := newMachines(t, addresses...)
	binary := harness.Binary(t)
	// Zero selects the default. Five seconds is the time within which a running node responds.
	cfg := client.Config{Cluster: "unplugged", ResponseTimeout: harness.Size(0, 5*time.Second)}
	text := "[global]\ncluster = n0, n1, n2\ncluster_id = unplugged\nlease_period = 2\n"
	for i, address := range addresses {
		text += fmt.Sprintf("\n[n%d]\nip = %s\nclient_port = 4000\nmessaging_port = 4010\nadmin_port = 4020\nhome = %s\nlog_level = info\n",
			i, address, harness.Dir(t))
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: fmt.Sprint("n", i), Addresses: []string{address + ":4000"}})
	}
	configPath := filepath.Join(t.TempDir(), "arakoon.ini")
	writeFile(t, configPath, text)
	for i, node := range cfg.Nodes {
		startProcess(t, m.command(i, binary, "server", "--config", configPath, "--node", node.Name))
	}
	var master int
	waitFor(t, startTimeout, func() error {
		out, err := harness.Output("", "ip", "netns", "exec", m.namespace(0), binary, "--config", configPath, "master", "show")
		if err == nil {
			_, err = fmt.Sscanf(out, "n%d", &master)
		}
		return err
	})

	cfg.Dial = m.dialer((master + 1) % len(addresses))
	c, err := client.New(cfg)
	require.NoError(t, err)
	defer c.Close()
	ctx := t.Context() // It has no deadline.
	waitFor(t, startTimeout, func() error { return c.Set(ctx, "k", nil) })

	var unplugged atomic.Bool
	returned := make(chan error, 1)
	go func() {
		for !unplugged.Load() && ctx.Err() == nil {
			_ = c.Set(ctx, "k", nil) // Any result is acceptable.
		}
		// At least one update starts after the master is gone.
		returned <- c.Set(ctx, "k", nil)
	}()
	m.unplug(master)
	unplugged.Store(true)

	start := time.Now()
	limit := cmp.Or(cfg.ResponseTimeout, client.DefaultResponseTimeout) + 10*time.Second
	select {
	case err := <-returned:
		t.Logf("the last update returned after %v with error %v", time.Since(start).Round(time.Millisecond), err)
	case <-time.After(limit):
		t.Fatalf("an update is still blocked %v after the master was unplugged", limit)
	}
}
