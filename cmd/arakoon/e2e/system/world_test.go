//go:build outside

package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sh runs a command of the system that must succeed.
func sh(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	require.NoError(t, err, "%v: %s (disks, machines and cgroups need root)", args, out)
	return strings.TrimSpace(string(out))
}

// smallDisk gives a folder a file system of its own with so many MiB, until the test ends.
func smallDisk(t *testing.T, dir string, mib int) {
	t.Helper()
	image := filepath.Join(t.TempDir(), "disk")
	sh(t, "truncate", "-s", fmt.Sprintf("%dM", mib), image)
	sh(t, "mkfs.ext4", "-q", image)
	sh(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() { sh(t, "umount", dir) })
}

// disks gives every node a disk of its own, before it starts.
func (p *trial) disks(mib int) {
	for _, name := range p.Names() {
		smallDisk(p.T, p.home(name), mib)
	}
	p.Cleanup(func() { // before the disks go
		for _, name := range p.Names() {
			_ = p.Kill(name) // one that has ended is fine
		}
	})
}

func (p *trial) home(name string) string { return p.Config().Node(name).Home }

// machines are network namespaces on a switch of their own, with no way out.
type machines struct {
	t      *testing.T
	prefix string
}

// newMachines makes one machine per address, of one network of 24 bits.
func newMachines(t *testing.T, addresses ...string) *machines {
	m := &machines{t, fmt.Sprintf("ark%d", os.Getpid()%10000)}
	hub := m.prefix + "s"
	sh(t, "ip", "netns", "add", hub)
	t.Cleanup(func() { sh(t, "ip", "netns", "del", hub) })
	sh(t, "ip", "-n", hub, "link", "add", "br0", "type", "bridge")
	sh(t, "ip", "-n", hub, "link", "set", "br0", "up")
	for i, address := range addresses {
		host, port := m.name(i), m.port(i)
		sh(t, "ip", "netns", "add", host)
		t.Cleanup(func() { sh(t, "ip", "netns", "del", host) })
		sh(t, "ip", "link", "add", port, "netns", hub, "type", "veth", "peer", "name", "eth0", "netns", host)
		sh(t, "ip", "-n", hub, "link", "set", port, "master", "br0", "up")
		sh(t, "ip", "-n", host, "addr", "add", address+"/24", "dev", "eth0")
		sh(t, "ip", "-n", host, "link", "set", "eth0", "up")
		sh(t, "ip", "-n", host, "link", "set", "lo", "up")
	}
	return m
}

func (m *machines) name(i int) string { return fmt.Sprintf("%sh%d", m.prefix, i) }
func (m *machines) port(i int) string { return fmt.Sprintf("%sv%d", m.prefix, i) }

// unplug takes a machine off the network.
func (m *machines) unplug(i int) { sh(m.t, "ip", "-n", m.prefix+"s", "link", "set", m.port(i), "down") }

// plug puts it back.
func (m *machines) plug(i int) { sh(m.t, "ip", "-n", m.prefix+"s", "link", "set", m.port(i), "up") }

// on is a command that runs on a machine.
func (m *machines) on(i int, args ...string) *exec.Cmd {
	return exec.Command("ip", append([]string{"netns", "exec", m.name(i)}, args...)...)
}
