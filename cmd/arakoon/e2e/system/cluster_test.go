package system

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// binary is the arakoon that is tried: built by TestMain.
var binary string

// played and red count the situations, for the last line.
var played, red atomic.Int64

// target is the target of make that runs these tests; figures are what they add to its last line.
var target, figures = "outside", ""

func TestMain(m *testing.M) {
	if os.Getenv("OUTSIDE_WRITER") != "" { // a test's client, which needs no binary
		os.Exit(m.Run())
	}
	began := time.Now()
	dir, err := os.MkdirTemp("", "outside-")
	if err != nil {
		panic(err)
	}
	binary = filepath.Join(dir, "arakoon")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", binary, "../../arakoon").CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, out))
	}
	code := m.Run()
	_ = os.RemoveAll(dir) // only tidiness
	fmt.Printf("%s played=%d red=%d%s seconds=%.0f\n", target, played.Load(), red.Load(), figures, time.Since(began).Seconds())
	os.Exit(code)
}

// situation counts a test in.
func situation(t *testing.T) {
	played.Add(1)
	t.Cleanup(func() {
		if t.Failed() {
			red.Add(1)
			t.Logf("again: make %s %s=-test.run=%s", target, strings.ToUpper(target), t.Name())
		}
	})
}

// trial is a cluster of real processes in one situation.
type trial struct {
	*testing.T
	*localcluster.Cluster
}

// prepare lays a cluster out. Its processes end, and its files go, with the test.
func prepare(t *testing.T, nodes int, settings ...localcluster.Setting) *trial {
	situation(t)
	dir := filepath.Join(t.TempDir(), "outside")
	c, err := localcluster.Open(localcluster.Options{Dir: dir, Nodes: nodes, Lease: 2 * time.Second, Binary: binary, Settings: settings})
	require.NoError(t, err)
	t.Cleanup(func() {
		for _, name := range c.Names() {
			_ = c.Kill(name) // one that has ended is fine
		}
		_ = c.Close() // nothing runs any more
	})
	return &trial{t, c}
}

// begin starts all nodes of a new cluster and stores a first key.
func begin(t *testing.T, nodes int, settings ...localcluster.Setting) *trial {
	p := prepare(t, nodes, settings...)
	p.start(p.Names()...)
	return p
}

// start starts nodes and waits until updates pass.
func (p *trial) start(names ...string) {
	p.Helper()
	for _, name := range names {
		require.NoError(p, p.Start(name))
	}
	p.eventually(30*time.Second, "an update passes", func() string {
		if out, code := p.run("set", "a", "1"); code != 0 {
			return out
		}
		return ""
	})
}

// run runs a command of the command line and returns what it said, and its exit code.
func (p *trial) run(args ...string) (out string, code int) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	return p.finish(cmd)
}

func (p *trial) finish(cmd *exec.Cmd) (out string, code int) {
	cmd.Env = append(os.Environ(), "ARAKOON_CONFIG="+p.ConfigPath(), "GORACE=atexit_sleep_ms=0")
	b, _ := cmd.CombinedOutput() // the code says how it ended
	return string(b), cmd.ProcessState.ExitCode()
}

// ok runs a command that must succeed.
func (p *trial) ok(args ...string) string {
	p.Helper()
	out, code := p.run(args...)
	require.Zero(p, code, "arakoon %v: %s", args, out)
	return out
}

// eventually waits until look finds nothing missing any more; look says what is.
func (p *trial) eventually(within time.Duration, what string, look func() (missing string)) {
	p.Helper()
	for end := time.Now().Add(within); ; time.Sleep(100 * time.Millisecond) {
		missing := look()
		if missing == "" {
			return
		}
		require.False(p, time.Now().After(end), "%s: not within %v: %s", what, within, missing)
	}
}

// lives wants every node to run.
func (p *trial) lives() {
	p.Helper()
	require.NoError(p, p.Failed())
}

// read returns the content of a file, empty if there is none.
func read(path string) string {
	b, _ := os.ReadFile(path) // a missing file says nothing
	return string(b)
}
