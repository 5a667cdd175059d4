package localcluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// defaultGrace is the default value of Options.StopGrace.
const defaultGrace = 10 * time.Second

// process is the child process of a node. It may have exited.
type process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when cmd.Wait has returned
}

func (p *process) running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// OutputPath returns the path of the file that captures a node's standard output and standard
// error. The file is empty unless the node failed to start or crashed.
func (c *Cluster) OutputPath(name string) string {
	return filepath.Join(c.opts.Dir, name, name+".out")
}

// LogPath returns the path of a node's log file.
func (c *Cluster) LogPath(name string) string {
	return filepath.Join(c.opts.Dir, name, name+".log")
}

// Use sets the binary that the named node runs from its next start.
func (c *Cluster) Use(name, binary string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.binaries[name] = binary
}

// UseConfig sets a separate configuration file for the named node, as if the node ran on its own
// machine. It takes effect at the next start.
func (c *Cluster) UseConfig(name, path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.configs[name] = path
}

// Start starts the process of a node. It does not wait for the node to become ready.
func (c *Cluster) Start(name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return errors.New("the cluster is closed")
	}
	if p := c.procs[name]; p != nil && p.running() {
		return fmt.Errorf("node %s is already running", name)
	}
	if c.Config().Node(name) == nil {
		return fmt.Errorf("no node %s in configuration file %s", name, c.Config().File)
	}
	out, err := os.OpenFile(c.OutputPath(name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = out.Close() }() // the child has its own descriptor
	cmd := exec.Command(cmp.Or(c.binaries[name], c.opts.Binary), "server", "--config", cmp.Or(c.configs[name], c.Config().File), "--node", name)
	cmd.Env = append(os.Environ(), c.opts.Env...)
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.SysProcAttr = ChildAttributes()
	p := &process{cmd: cmd, done: make(chan struct{})}
	started := make(chan error)
	go p.run(c.opts.Memory, started)
	if err := <-started; err != nil {
		return fmt.Errorf("node %s: %w", name, err)
	}
	c.procs[name] = p
	return nil
}

// run starts the process, sends the result on started, and waits for the process to exit.
//
// It keeps its OS thread until then. Linux sends the parent-death signal when the thread that started
// the child exits, and another goroutine could lock and terminate a thread that is free.
func (p *process) run(memory uint64, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := p.start(memory)
	started <- err
	if err == nil {
		_ = p.cmd.Wait() // cmd.ProcessState describes the exit
		close(p.done)
	}
}

// start starts the process with a memory limit in bytes, or with no limit if memory is 0.
func (p *process) start(memory uint64) error {
	if err := p.cmd.Start(); err != nil || memory == 0 {
		return err
	}
	// Set the limit before calling Wait, so that the process ID is still valid even if the process
	// has already exited.
	if err := limitMemory(p.cmd.Process.Pid, memory); err != nil {
		return errors.Join(fmt.Errorf("cannot set the memory limit: %w", err), p.cmd.Process.Kill(), p.cmd.Wait())
	}
	return nil
}

// get returns the process of a node, or nil if the node was never started or has been stopped.
func (c *Cluster) get(name string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.procs[name]
}

func (c *Cluster) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.procs, name)
}

// PID returns the process ID of a node, or 0 if the node is not running.
func (c *Cluster) PID(name string) int {
	if p := c.get(name); p != nil && p.running() {
		return p.cmd.Process.Pid
	}
	return 0
}

// Signal sends a signal to a node's process.
func (c *Cluster) Signal(name string, s syscall.Signal) error {
	p := c.get(name)
	if p == nil || !p.running() {
		return fmt.Errorf("node %s is not running", name)
	}
	return p.cmd.Process.Signal(s)
}

// Kill sends SIGKILL to a node's process and waits for it to exit.
func (c *Cluster) Kill(name string) error {
	if err := c.Signal(name, syscall.SIGKILL); err != nil {
		return err
	}
	return c.WaitExit(name)
}

// WaitExit waits for a node's process to exit after the caller has sent it a terminating signal.
func (c *Cluster) WaitExit(name string) error {
	p := c.get(name)
	if p == nil {
		return fmt.Errorf("node %s is not running", name)
	}
	<-p.done
	c.forget(name)
	return nil
}

// Stop sends SIGTERM to a node's process and waits for it to exit. If the process does not exit
// within Options.StopGrace, Stop kills it and returns an error. Stopping a node that is not running
// has no effect.
func (c *Cluster) Stop(name string) error {
	p := c.get(name)
	if p == nil {
		return nil
	}
	c.forget(name)
	if !p.running() {
		return nil
	}
	// Resume the process first, because a suspended process cannot handle SIGTERM.
	_ = p.cmd.Process.Signal(syscall.SIGCONT)
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(c.opts.StopGrace):
	}
	_ = p.cmd.Process.Kill()
	<-p.done
	return fmt.Errorf("node %s did not exit within %v after SIGTERM", name, c.opts.StopGrace)
}

// Ended returns the nodes whose processes have exited unexpectedly, each with an error that
// describes the exit status.
func (c *Cluster) Ended() map[string]error {
	c.mu.Lock()
	defer c.mu.Unlock()
	ended := map[string]error{}
	for name, p := range c.procs {
		if !p.running() {
			ended[name] = fmt.Errorf("node %s exited unexpectedly: %s", name, p.cmd.ProcessState)
		}
	}
	return ended
}

// Failed returns the exit error of the first node, in configuration order, that has exited
// unexpectedly. It returns nil if there is no such node.
func (c *Cluster) Failed() error {
	ended := c.Ended()
	for _, name := range c.Names() {
		if ended[name] != nil {
			return ended[name]
		}
	}
	return nil
}
