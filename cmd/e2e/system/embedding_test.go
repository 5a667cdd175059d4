//go:build e2e && linux

package system

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/node"
)

// The default lease period is the one that docs/guides/embedding.md gives for busy programs.
var (
	busyLease = flag.Duration("busy-lease", 10*time.Second, "lease period of the busy programs")
	busyProcs = flag.Int("busy-procs", 1, "GOMAXPROCS of the busy programs")
)

const (
	// busyProgramEnv holds the configuration file of a process that runs runBusyProgram.
	busyProgramEnv = "ARAKOON_TEST_BUSY_PROGRAM"
	busyGoroutines = 16
	// busyTime includes two lease periods, so that the master has to renew its lease under load.
	busyTime = 20 * time.Second
)

// TestBusyProgramsKeepTheirMaster sets up a cluster as the embedding guide does, with TLS and users.
func TestBusyProgramsKeepTheirMaster(t *testing.T) {
	dir := harness.Dir(t)
	binary := harness.Binary(t)
	arakoon := func(args ...string) {
		_, err := harness.Output(dir, binary, args...)
		require.NoError(t, err)
	}
	host := fmt.Sprintf("127.%d.%d.1", 1+rand.IntN(250), rand.IntN(250))
	arakoon("init", "--config", "a.ini", "--home", filepath.Join(dir, "data"), host+":4000", host+":4001", host+":4002")
	var starts []io.Closer
	var outputs []*bufio.Reader
	for i := range 3 {
		name := fmt.Sprint("arakoon_", i)
		file := filepath.Join(dir, name, "a.ini")
		arakoon("install", "a-bundles/"+name+".bundle", "--config", file, "--new-cluster")
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		longer := strings.Replace(string(text), "lease_period_ms = 750", fmt.Sprint("lease_period_ms = ", busyLease.Milliseconds()), 1)
		require.NoError(t, os.WriteFile(file, []byte(longer), 0o600))

		cmd := exec.CommandContext(t.Context(), os.Args[0], name)
		cmd.Env = append(os.Environ(), busyProgramEnv+"="+file, fmt.Sprint("GOMAXPROCS=", *busyProcs))
		cmd.Stderr = os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		stdin, err := cmd.StdinPipe()
		require.NoError(t, err)
		stdout, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
		starts = append(starts, stdin)
		outputs = append(outputs, bufio.NewReader(stdout))
	}
	readLines := func() (lines []string) {
		for _, output := range outputs {
			line, err := output.ReadString('\n')
			require.NoError(t, err)
			lines = append(lines, strings.TrimSpace(line))
		}
		return lines
	}
	ballot := func() string {
		out, err := harness.Output(dir, binary, "status", "--config", "a.ini", "-o", "json")
		require.NoError(t, err)
		return regexp.MustCompile(`"promised": ?"[^"]+"`).FindString(out)
	}
	readLines()
	before := ballot()
	require.NotEmpty(t, before)
	for _, start := range starts {
		require.NoError(t, start.Close())
	}
	results := readLines()
	t.Log(strings.Join(results, "\n"))
	for _, result := range results {
		require.Regexp(t, `^[1-9]\d* writes, 0 failures`, result)
	}
	require.Equal(t, before, ballot(), "there was an election")
}

// runBusyProgram prints a line when its node is ready. Once its input is closed, it computes and writes for busyTime,
// prints the result, and waits to be killed.
func runBusyProgram(file, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout+2*busyTime)
	defer cancel()
	n, err := node.Open(ctx, node.Config{File: file, Name: name, Etcd: etcd.Start})
	if err != nil {
		return err
	}
	if err := n.WaitReady(ctx); err != nil {
		return err
	}
	// The client has not connected yet, so its handshakes have to succeed under load too.
	fmt.Println("ready")
	_, _ = io.ReadAll(os.Stdin) // any error also means that the test has begun
	end := time.Now().Add(busyTime)
	for range busyGoroutines {
		go func() {
			for time.Now().Before(end) {
			}
		}()
	}
	var writes, failures int
	var slowest time.Duration
	var lastErr error
	for time.Now().Before(end) {
		start := time.Now()
		err := n.Client().Set(ctx, name, []byte("value"))
		slowest = max(slowest, time.Since(start))
		if err != nil {
			failures++
			lastErr = err
		} else if time.Now().Before(end) {
			writes++
		}
	}
	fmt.Printf("%d writes, %d failures, slowest write %v, last error %v\n",
		writes, failures, slowest.Round(time.Millisecond), lastErr)
	<-ctx.Done()
	return nil
}
