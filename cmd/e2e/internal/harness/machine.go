package harness

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// machinePatches makes each node derive its clock and its connections from a file that it shares with
// the test. The documentation of cmd/tools/mutate explains how to edit the patches.
const machinePatches = "cmd/e2e/internal/harness/testdata/machine"

// machineField is the offset of a 64-bit integer in that file. The patches describe the fields.
type machineField int64

const (
	lostTime machineField = 8 * iota
	lastReading
	side
)

// MachineBinary returns a variant of the arakoon command that supports [PauseWithClock] and
// [Partition]. It differs from [Binary] only in the Clock and Dial functions of its server.Environment.
func MachineBinary(t testing.TB) string {
	t.Helper()
	return Build(t, Program{Patches: machinePatches})
}

// Pause sends SIGSTOP to the nodes. On Linux, it also waits until all their threads have stopped. The
// clocks of the nodes keep running.
func Pause(t testing.TB, c *localcluster.Cluster, nodes ...string) (resume func()) {
	t.Helper()
	for _, node := range nodes {
		require.NoError(t, c.Signal(node, syscall.SIGSTOP))
	}
	// Poll is too slow here, because the master's lease runs out during this wait.
	deadline := time.Now().Add(Timeout)
	for _, node := range nodes {
		for err := checkStopped(c.PID(node)); err != nil; err = checkStopped(c.PID(node)) {
			require.True(t, time.Now().Before(deadline), "%s did not pause: %v", node, err)
			time.Sleep(time.Millisecond)
		}
	}
	return func() {
		t.Helper()
		for _, node := range nodes {
			require.NoError(t, c.Signal(node, syscall.SIGCONT))
		}
	}
}

// PauseWithClock pauses the nodes together with their monotonic clocks, as a hypervisor does during a
// live migration. Their wall clocks keep running. The function resume fails the test unless the
// clocks have missed the pause. The nodes must run [MachineBinary].
func PauseWithClock(t testing.TB, c *localcluster.Cluster, nodes ...string) (resume func()) {
	t.Helper()
	resumeProcesses := Pause(t, c, nodes...)
	// Only time during which no thread runs is subtracted, so a clock never runs backwards.
	start := monotonicTime(t)
	return func() {
		t.Helper()
		length := monotonicTime(t) - start
		readings := map[string]int64{}
		for _, node := range nodes {
			readings[node] = lastReading.get(t, c, node)
			lostTime.set(t, c, node, lostTime.get(t, c, node)+length)
		}
		resumeProcesses()
		for _, node := range nodes {
			lag := lagAfter(t, c, node, readings[node])
			require.GreaterOrEqual(t, lag, time.Duration(lostTime.get(t, c, node)), "lag of the clock of %s", node)
		}
	}
}

// ClockLag waits until a node reads its monotonic clock, and returns how far that reading is behind the
// system's clock. The node must run [MachineBinary].
func ClockLag(t testing.TB, c *localcluster.Cluster, node string) time.Duration {
	t.Helper()
	return lagAfter(t, c, node, lastReading.get(t, c, node))
}

// lagAfter returns the lag of a reading that is newer than the given one.
func lagAfter(t testing.TB, c *localcluster.Cluster, node string, earlier int64) time.Duration {
	t.Helper()
	var reading int64
	require.NoError(t, Poll(t.Context(), Timeout, func() error {
		reading = lastReading.get(t, c, node)
		if reading == earlier {
			return fmt.Errorf("%s has not read its clock again", node)
		}
		return nil
	}))
	return time.Duration(monotonicTime(t) - reading)
}

// Partition cuts the connections between the given nodes and all other nodes until heal is called.
// Clients can still reach every node. All nodes must run [MachineBinary].
func Partition(t testing.TB, c *localcluster.Cluster, nodes ...string) (heal func()) {
	t.Helper()
	moveTo := func(number int64) {
		t.Helper()
		for _, node := range nodes {
			side.set(t, c, node, number)
		}
	}
	moveTo(1)
	return func() { moveTo(0) }
}

func monotonicTime(t testing.TB) int64 {
	var now unix.Timespec
	require.NoError(t, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return now.Nano()
}

func (f machineField) get(t testing.TB, c *localcluster.Cluster, node string) int64 {
	t.Helper()
	file := openMachineFile(t, c, node)
	var value [8]byte
	_, err := file.ReadAt(value[:], int64(f))
	require.NoError(t, errors.Join(err, file.Close()))
	return int64(binary.NativeEndian.Uint64(value[:]))
}

func (f machineField) set(t testing.TB, c *localcluster.Cluster, node string, value int64) {
	t.Helper()
	file := openMachineFile(t, c, node)
	_, err := file.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(value)), int64(f))
	require.NoError(t, errors.Join(err, file.Close()))
}

func openMachineFile(t testing.TB, c *localcluster.Cluster, node string) *os.File {
	t.Helper()
	path := filepath.Join(c.Dir(), fmt.Sprint("machine-", c.Config().Node(node).MessagingPort))
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err, "%s must run harness.MachineBinary", node)
	return file
}
