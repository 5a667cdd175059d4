//go:build e2e && linux

package recovery

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// These are the addresses at the two ends of a cable (RFC 5737).
const (
	nearAddress = "192.0.2.1"
	farAddress  = "192.0.2.2"
)

// cable is the only connection between one node and everything else, including the test.
type cable struct {
	t         *testing.T
	namespace string // of the far end
}

// unplug drops all packets without closing any connection.
func (c cable) unplug() { ip(c.t, "link", "set", "near", "down") }

func (c cable) plug() { ip(c.t, "link", "set", "near", "up") }

// dropLargePackets silently drops the packets above 1,000 bytes that the far end sends.
func (c cable) dropLargePackets() {
	ip(c.t, "-n", c.namespace, "link", "set", "far", "gso_max_segs", "1")
	ip(c.t, "netns", "exec", c.namespace, "tc", "qdisc", "add", "dev", "far", "root", "pfifo") // hides the loss from TCP
	ip(c.t, "route", "add", farAddress, "dev", "near", "advmss", "1460")
	ip(c.t, "link", "set", "near", "mtu", "1000")
}

func ip(t *testing.T, args ...string) {
	t.Helper()
	_, err := harness.Output("", "ip", args...)
	require.NoError(t, err)
}

// withCable calls test with a cluster of three that has not started yet, and in which the node named
// remote is behind a cable. The test runs in a child process with its own network namespace, so
// that the machine's network is not changed.
func withCable(t *testing.T, remote string, test func(*cluster, cable)) {
	binary, inside := harness.Isolate(t)
	if !inside {
		return
	}
	namespace := fmt.Sprint("arkcable", os.Getpid())
	ip(t, "netns", "add", namespace)
	t.Cleanup(func() {
		_, err := harness.Output("", "ip", "netns", "del", namespace)
		assert.NoError(t, err)
	})
	ip(t, "link", "add", "near", "type", "veth", "peer", "name", "far", "netns", namespace)
	ip(t, "addr", "add", nearAddress+"/24", "dev", "near")
	ip(t, "link", "set", "near", "up")
	ip(t, "-n", namespace, "addr", "add", farAddress+"/24", "dev", "far")
	ip(t, "-n", namespace, "link", "set", "far", "up")

	c := newCluster(t, localcluster.Options{Binary: binary})
	require.NoError(t, c.Edit(func(text string) string {
		for _, node := range c.Names() {
			address := nearAddress
			if node == remote {
				address = farAddress
			}
			text = harness.EditSection(text, node, func(section string) string {
				return strings.Replace(section, "ip = 127.0.0.1", fmt.Sprintf("ip = %s\nadmin_ip = %[1]s", address), 1)
			})
		}
		return text
	}))
	wrapper := filepath.Join(c.Dir(), "remote.sh")
	script := fmt.Sprintf("#!/bin/sh\nexec ip netns exec %s %s \"$@\"\n", namespace, binary)
	require.NoError(t, os.WriteFile(wrapper, []byte(script), 0o755))
	c.Use(remote, wrapper)
	test(c, cable{t, namespace})
}
