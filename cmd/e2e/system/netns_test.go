//go:build e2e && linux

package system

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// machines is a set of network namespaces on an isolated bridge. Machines are numbered from 0.
type machines struct {
	t      *testing.T
	prefix string // makes the names of the namespaces unique to this process
}

// newMachines creates one machine for each address. The addresses must be in one /24 network.
func newMachines(t *testing.T, addresses ...string) *machines {
	harness.RequireRoot(t, "create network namespaces")
	harness.RequireTools(t, "ip", "mount")
	m := &machines{t: t, prefix: fmt.Sprint("ark", os.Getpid())}
	m.addNamespace(m.bridgeNamespace())
	m.ip(m.bridgeNamespace(), "link", "add", "br0", "type", "bridge")
	m.ip(m.bridgeNamespace(), "link", "set", "br0", "up")
	for i, address := range addresses {
		host := m.namespace(i)
		m.addNamespace(host)
		m.ip(m.bridgeNamespace(), "link", "add", bridgePort(i), "type", "veth", "peer", "name", "eth0", "netns", host)
		m.ip(m.bridgeNamespace(), "link", "set", bridgePort(i), "master", "br0", "up")
		m.ip(host, "addr", "add", address+"/24", "dev", "eth0")
		m.ip(host, "link", "set", "eth0", "up")
		m.ip(host, "link", "set", "lo", "up")
	}
	return m
}

func (m *machines) addNamespace(name string) {
	if _, err := harness.Output("", "ip", "netns", "add", name); err != nil {
		harness.Skip(m.t, "this test needs network namespaces: %v", err)
	}
	m.t.Cleanup(func() { mustExec(m.t, "ip", "netns", "del", name) })
}

func (m *machines) ip(namespace string, args ...string) {
	m.t.Helper()
	mustExec(m.t, "ip", append([]string{"-n", namespace}, args...)...)
}

func (m *machines) namespace(i int) string  { return fmt.Sprintf("%sh%d", m.prefix, i) }
func (m *machines) bridgeNamespace() string { return m.prefix + "s" }
func bridgePort(i int) string               { return fmt.Sprint("port", i) }

// unplug disconnects a machine without closing its connections.
func (m *machines) unplug(i int) { m.ip(m.bridgeNamespace(), "link", "set", bridgePort(i), "down") }

// limitRate limits the rate at which a machine sends to all others together. Packets are dropped
// when they would have to queue for more than 50 ms.
func (m *machines) limitRate(i int, bitsPerSecond int) {
	rate := fmt.Sprint(bitsPerSecond, "bit")
	_, err := harness.Output("", "tc", "-n", m.namespace(i), "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "64kb", "latency", "50ms")
	if err != nil {
		harness.Skip(m.t, "this test needs the tbf queueing discipline: %v", err)
	}
}

// setAddress replaces the address of a machine. Its peers are not notified.
func (m *machines) setAddress(i int, address string) {
	m.ip(m.namespace(i), "-4", "addr", "flush", "dev", "eth0")
	m.ip(m.namespace(i), "addr", "add", address+"/24", "dev", "eth0")
}

// command returns a command that runs on a machine, in a mount namespace of its own.
func (m *machines) command(i int, args ...string) *exec.Cmd {
	return exec.Command("ip", append([]string{"netns", "exec", m.namespace(i)}, args...)...)
}

// output runs a program on a machine and returns its combined output, which an error also includes.
func (m *machines) output(i int, args ...string) (string, error) {
	return combinedOutput(m.command(i, args...))
}

func combinedOutput(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s", cmd, err, out)
	}
	return string(out), err
}

// dialer returns a function that connects from a machine to an IP address.
func (m *machines) dialer(i int) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = m.inside(i, func() (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
}

// inside calls f in the network namespace of a machine. Sockets that f opens stay in that namespace.
//
// The thread is switched back instead of being discarded, because its exit would kill every child
// process that it has started with Pdeathsig.
func (m *machines) inside(i int, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	original, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer original.Close()
	target, err := os.Open("/var/run/netns/" + m.namespace(i))
	if err != nil {
		return err
	}
	defer target.Close()
	if err := unix.Setns(int(target.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	err = f()
	return errors.Join(err, unix.Setns(int(original.Fd()), unix.CLONE_NEWNET))
}
