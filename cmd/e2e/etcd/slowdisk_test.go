//go:build e2e && linux

package etcd

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	slowSync = 2 * time.Second
	// hungSync is longer than any test waits.
	hungSync = 10 * time.Minute
)

func requireStrace(t *testing.T) {
	harness.RequireRoot(t, "trace the nodes")
	harness.RequireTools(t, "strace")
}

// delaySyncs uses strace to delay every fsync and fdatasync of a process. The returned function
// ends the fault, including the delays in progress.
func delaySyncs(t *testing.T, pid int, delay time.Duration) (repair func()) {
	t.Helper()
	const syncs = "fsync,fdatasync"
	inject := fmt.Sprintf("inject=%s:delay_enter=%d", syncs, delay.Microseconds())
	cmd := exec.Command("strace", "-f", "-o", os.DevNull, "-e", "trace="+syncs, "-e", inject, "-p", fmt.Sprint(pid))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	repair = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // It reports the signal.
	})
	t.Cleanup(repair)
	line, _ := bufio.NewReader(stderr).ReadString('\n')
	if !strings.Contains(line, "attached") {
		harness.Skip(t, "this test needs strace to attach to a process: %s", line)
	}
	go func() { _, _ = io.Copy(io.Discard, stderr) }()
	return repair
}

// TestSlowSyncsOnAllNodesFailNoRequest makes every sync take more than two lease periods. It then
// kills the master, so that the others must also hold an election on their slow disks.
func TestSlowSyncsOnAllNodesFailNoRequest(t *testing.T) {
	requireStrace(t)
	c := startArakoon(t, localcluster.Options{})
	stores := etcdStores(t, c, allMembers()...)
	native := nativeStore(t, c)
	etcdCounters := newLedger()
	nativeCounters := newLedger()
	etcdLoad := etcdCounters.start(t, stores...)
	nativeLoad := nativeCounters.start(t, native)
	etcdLoad.waitProgress(t, steadyUpdates)

	before := c.elections(t)
	var repairs []func()
	for _, pid := range c.PIDs() {
		repairs = append(repairs, delaySyncs(t, pid, slowSync))
	}
	time.Sleep(harness.Duration(time.Minute, 10*time.Second))
	var finishing sync.WaitGroup
	for port, w := range map[string]*counterLoad{"etcd ports": etcdLoad, "native port": nativeLoad} {
		finishing.Go(func() {
			result := w.finish()
			t.Logf("%s: %v, median update %v", port, result, result.updates.At(50))
			assert.NoError(t, result.failures(), port)
			assert.GreaterOrEqual(t, result.longestCall, slowSync, "%s: no call waited for a slow sync", port)
		})
	}
	finishing.Wait()
	harness.LogAtMost(t, "elections", c.elections(t)-before, 0)

	// Calls may fail now, because the election needs several syncs and can outlast their deadline.
	master := leaderOf(t, c)
	etcdLoad = etcdCounters.start(t, etcdStores(t, c, membersExcept(master)...)...)
	start := time.Now()
	// The parent cannot collect a killed process before its tracer has released it.
	require.NoError(t, c.nodes.Signal(c.name(master), syscall.SIGKILL))
	repairs[master]()
	require.NoError(t, c.nodes.WaitExit(c.name(master)))
	c.waitSuccessor(t, master)
	t.Logf("a new master serves %s after the kill", harness.Format(time.Since(start)))
	etcdLoad.waitProgress(t, steadyUpdates)
	for _, repair := range repairs {
		repair()
	}
	t.Logf("etcd ports during the election: %v", etcdLoad.finish())

	require.NoError(t, etcdCounters.audit(t.Context(), stores[leaderOf(t, c)]))
	require.NoError(t, nativeCounters.audit(t.Context(), native))
}

// TestMasterWithSlowDiskHandsOver has clients on both followers, whose disks are healthy.
func TestMasterWithSlowDiskHandsOver(t *testing.T) {
	requireStrace(t)
	for _, disk := range []struct {
		name  string
		delay time.Duration
	}{{"slow", slowSync}, {"hung", hungSync}} {
		t.Run(disk.name, func(t *testing.T) {
			c := startArakoon(t, localcluster.Options{})
			fault := func(t *testing.T, _ cluster, master int) func() {
				repair := delaySyncs(t, c.PIDs()[master], disk.delay)
				start := time.Now()
				c.waitSuccessor(t, master)
				t.Logf("a new master serves after %s", harness.Format(time.Since(start)))
				return func() {
					repair()
					c.waitHealthy(t)
				}
			}
			f := newFailovers(t, c)
			logFailovers(t, "handovers", f.repeat(t, "handover", harness.Size(3, 1), fault))
			require.NoError(t, f.finish(t))
		})
	}
}
