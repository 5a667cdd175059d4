//go:build e2e && linux

// Package system tests how real nodes cope with their operating environment. Most tests reproduce
// an incident that was reported for another database: a small, full or hung disk, a container's
// memory limit, an unplugged machine, a restarted log collector. Others change the addresses behind
// host names.
//
// Tests skip if the machine lacks what they need:
//
//   - Disks: root, loop devices, mount, mkfs.ext4 and fsfreeze.
//   - Machines: root, network namespaces, ip, bash, unshare and chroot.
//   - The getting-started page: the same, setpriv, and access to the Go module proxy for etcdctl.
//   - Machines with systemd: as for machines, and cgroup v2, nsenter, setpriv, mmdebstrap and access to
//     Debian's packages and to the Go module proxy.
//   - Slow links: as for machines, and tc with the tbf queueing discipline.
//   - Memory limits: root and the memory controller of cgroup v1.
//   - Files of another user: root and setpriv.
//
// The helpers are in cluster_test.go (nodes and commands), netns_test.go (machines),
// network_test.go (machines with a DNS server) and systemd_test.go (machines with systemd and the deb).
package system

import (
	"fmt"
	"os"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	// Some tests run this binary again, as a client in another namespace.
	if configPath := os.Getenv(writerEnv); configPath != "" {
		if err := runWriter(configPath); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if file := os.Getenv(busyProgramEnv); file != "" {
		if err := runBusyProgram(file, os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	harness.Main(m)
}
