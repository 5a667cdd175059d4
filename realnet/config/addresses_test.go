package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestListeningAddressesDefaultToTheAdvertisedPort(t *testing.T) {
	cfg, _, err := load(t, global+node("a", 4000, "client_listen = ::1, 0.0.0.0:7, [::1]:4000")+node("b", 4001))
	require.NoError(t, err)
	require.Equal(t, []string{"[::1]:4000", "0.0.0.0:7"}, cfg.Nodes[0].Listen.Client)
}

func TestUnusableAddressesAreRefused(t *testing.T) {
	for _, line := range []string{
		"client_listen = 4000", "client_listen = a:0", "etcd_listen = a:65536", "etcd_listen = http://a:1",
		"admin_listen = a", "etcd_urls = a:1", "etcd_urls = http://0.0.0.0:1", "etcd_urls = http://[::]:1",
		"etcd_urls = http://:1", "etcd_urls = http://a:0", "etcd_urls = http://user:secret@a:1",
		"etcd_urls = http://a:1/v3", "etcd_urls = " + strings.Repeat("http://a:1,", 200), "messaging_listen = a:0",
	} {
		_, _, err := load(t, global+node("a", 4000, "etcd_port = 2379", line)+node("b", 4001))
		require.ErrorContains(t, err, line[:5], line)
	}
}

func TestClientListenIsRefusedOnASharedPort(t *testing.T) {
	_, _, err := load(t, global+node("a", 4000, "etcd_port = 4000", "client_listen = ::1")+node("b", 4001))
	require.ErrorContains(t, err, "client_listen has no effect")
}

func TestClientHostsMustFitIntoACertificate(t *testing.T) {
	require.NoError(t, CheckClientHosts([]string{"a.example", "*.example", "192.0.2.1", "::1"}))
	for _, host := range []string{"*", "*.192.0.2.1", "*.::1", "fe80::1%eth0", "0.0.0.0"} {
		require.Error(t, CheckClientHosts([]string{host}), host)
	}
}
