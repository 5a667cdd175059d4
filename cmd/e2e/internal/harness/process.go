package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// Process is a third-party server that a test has started. It is safe for concurrent use.
type Process struct {
	// LogPath is the file that receives the standard output and standard error.
	LogPath string
	cmd     *exec.Cmd
	exited  chan struct{}
}

// StartProcess starts cmd, appends its output to the file logPath, and kills it when the test ends.
func StartProcess(t testing.TB, cmd *exec.Cmd, logPath string) *Process {
	t.Helper()
	p, err := LaunchProcess(cmd, logPath)
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	return p
}

// LaunchProcess is like [StartProcess], for callers outside the test's goroutine. The caller must
// call Kill.
func LaunchProcess(cmd *exec.Cmd, logPath string) (*Process, error) {
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd.Stdout = log
	cmd.Stderr = log
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = localcluster.ChildAttributes()
	}
	p := &Process{LogPath: logPath, cmd: cmd, exited: make(chan struct{})}
	started := make(chan error)
	go func() {
		// Linux sends the parent-death signal when the thread that started the process
		// exits, so this thread must outlive the process.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(p.exited)
		started <- cmd.Start()
		_ = cmd.Wait() // Running reports the exit status
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// PID returns the ID of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends a signal to the process.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Kill sends SIGKILL and waits for the process to exit. It may be called more than once.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // fails only if the process has exited
	<-p.exited
}

// Running returns nil if the process is running, and otherwise an error with its exit status.
func (p *Process) Running() error {
	select {
	case <-p.exited:
		return fmt.Errorf("%s has exited (%v), see %s", filepath.Base(p.cmd.Path), p.cmd.ProcessState, p.LogPath)
	default:
		return nil
	}
}

// Poll is like the function [Poll], but gives up as soon as the process exits.
func (p *Process) Poll(ctx context.Context, timeout time.Duration, check func() error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := Poll(ctx, timeout, func() error {
		if err := p.Running(); err != nil {
			cancel()
			return err
		}
		return check()
	})
	if err != nil && p.Running() == nil {
		return fmt.Errorf("%w (see %s)", err, p.LogPath)
	}
	return err
}
