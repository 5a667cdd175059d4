package peer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A machine may resolve its own name to an address that no other machine can reach.
func TestNode_ListensBehindAName(t *testing.T) {
	for _, c := range []struct{ ips, want []string }{
		{[]string{"10.0.0.1", "fe80::1"}, []string{"10.0.0.1:7", "[fe80::1]:7"}},
		{[]string{"localhost"}, []string{"localhost:7"}},
		{[]string{"n0.example.org"}, []string{":7"}},
		{[]string{"10.0.0.1", "n0.example.org"}, []string{":7"}},
	} {
		require.Equal(t, c.want, (&Node{IPs: c.ips}).ListenAddresses(7))
	}
}

func TestNode_AdminPortFollowsTheNodesOwnName(t *testing.T) {
	for adminIP, want := range map[string]string{
		"": "127.0.0.1:7", "10.0.0.1": "10.0.0.1:7", "n0.example.org": ":7", "n0.admin.example.org": "n0.admin.example.org:7",
	} {
		n := Node{IPs: []string{"10.0.0.1", "n0.example.org"}, AdminIP: adminIP, AdminPort: 7}
		require.Equal(t, []string{want}, n.AdminListenAddresses())
	}
}

// Another recorded address would relocate an upgraded node.
func TestNode_KeepsEtcdURLsOutOfTheLog(t *testing.T) {
	n := Node{IPs: []string{"a"}, ClientPort: 1, MessagingPort: 2, EtcdPort: 3, EtcdURLs: []string{"http://b:4"}}
	require.Equal(t, "a client=1 messaging=2", n.LogAddress())
	require.Equal(t, "a client=1 messaging=2 etcd_urls=http://b:4 etcd=3", n.announcement(nil))
}
