package devcmd

import (
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func plaintextDev(t *testing.T) devOptions {
	return devOptions{dir: filepath.Join(t.TempDir(), "dev"), lease: core.FastLease, plaintext: true}
}

func TestDev_ChoosesTheEtcdPortAtEveryStart(t *testing.T) {
	o := plaintextDev(t)
	o.preferredEtcdPort = nettest.ReservePort(t)
	open := func() *config.Config {
		c, err := openCluster(o)
		require.NoError(t, err)
		require.NoError(t, c.Close())
		require.Equal(t, o.etcd, c.Config().EnableEtcd)
		for _, n := range c.Config().Nodes {
			require.Equal(t, o.etcd, n.EtcdPort != 0, n.Name)
		}
		return c.Config()
	}
	open() // a directory without etcd ports
	o.etcd = true
	for _, host := range []string{"127.0.0.1", "::1"} {
		require.Equal(t, o.preferredEtcdPort, open().Nodes[0].EtcdPort)
		other, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(o.preferredEtcdPort)))
		if err != nil && host == "::1" {
			break // this machine has no IPv6
		}
		require.NoError(t, err)
		require.NotEqual(t, o.preferredEtcdPort, open().Nodes[0].EtcdPort, host)
		required := o
		required.etcdPort = o.preferredEtcdPort
		_, err = openCluster(required)
		require.ErrorContains(t, err, "cannot listen on --etcd-port")
		require.NoError(t, other.Close())
	}
	o.etcd = false
	open()
}

func TestDev_PlaintextRequiresLoopback(t *testing.T) {
	o := plaintextDev(t)
	c, err := openCluster(o)
	require.NoError(t, err)
	require.NoError(t, c.Edit(func(text string) string { return strings.ReplaceAll(text, "127.0.0.1", "192.0.2.1") }))
	require.NoError(t, c.Close())
	_, err = openCluster(o)
	require.ErrorContains(t, err, "--plaintext allows only loopback addresses")
}
