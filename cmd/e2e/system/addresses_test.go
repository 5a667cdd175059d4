//go:build e2e && linux

package system

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The commands for moving all machines in docs/operations/membership.md run unchanged.
func TestEtcdClientsWorkAfterAllMachinesHaveMoved(t *testing.T) {
	s := newSite(t)
	for _, step := range s.guide() {
		s.follow(step)
	}
	const keys = "cksum /etc/arakoon-tls/*.key"
	before := s.run("m9", keys)
	s.stopNodes()
	for i := range 3 {
		s.setAddress(i, fmt.Sprint("192.168.1.2", i))
	}
	for _, step := range pageSteps(s.t, "operations/membership.md", "### Move or copy all machines", "## Add machines") {
		s.follow(step)
	}
	require.Equal(t, before, s.run("m9", keys))

	s.restartAll(":", "--update --start")
	s.await("m9", "etcdctl endpoint health --cluster")
	require.NotContains(t, s.run("m9", "etcdctl member list"), "192.168.1.1")
	require.NotContains(t, s.run("m9", "arakoon status 2>&1 || :"), "does not cover")

	// An edit by hand leaves the certificate as it is.
	s.stopNodes()
	s.run("m10", "sed -i '/^cluster_id/a client_hosts = lb.example' /etc/arakoon.ini")
	s.startServer("m10")
	s.await("m9", "arakoon status 2>&1 | grep 'does not cover lb.example'")
	s.await("m10", "grep 'does not cover lb.example' /var/lib/arakoon/arakoon_0.log")
}

// startServer starts the node of a machine without installing a bundle.
func (s *site) startServer(machine string) {
	const script = "setpriv --reuid arakoon --regid arakoon --clear-groups arakoon server &> out & echo $!"
	var pid int
	_, err := fmt.Sscan(s.run(machine, script), &pid)
	require.NoError(s.t, err)
	s.nodes = append(s.nodes, pid)
}

// Each file knows only the messaging addresses of the peers, and lists loopback addresses first.
func TestMembersLearnEachOthersAddresses(t *testing.T) {
	s := newSite(t)
	// These URLs would fit neither into the recorded address of a member nor into the membership.
	long := strings.Repeat(",http://"+strings.Repeat("etcd.", 40)+"svc:2379", 5)
	var want []string
	for i, machine := range siteMachines[:3] {
		text := "[global]\ncluster = n0, n1, n2\ncluster_id = c\nenable_etcd = true\n"
		urls := fmt.Sprintf("http://192.168.1.1%d:237%[1]d%s", i, long)
		want = append(want, fmt.Sprintf("n%d, http://192.168.1.1%[1]d:2380, %s, false\n", i, urls))
		for k := range 3 {
			text += fmt.Sprintf("[n%d]\nip = 127.0.0.1, 192.168.1.1%[1]d\nmessaging_port = 2380\n", k)
			text += "home = /var/lib\nlog_level = info\n"
			if k != i {
				text += "client_port = 1\n"
				continue
			}
			text += fmt.Sprintf("client_port = 400%d\nadmin_port = 402%[1]d\nadmin_listen = 0.0.0.0\n", i)
			text += fmt.Sprintf("etcd_port = 2\netcd_listen = 0.0.0.0:237%d\netcd_urls = %s\n", i, urls)
		}
		s.run(machine, "chown arakoon /var/lib; echo '"+text+"' > /etc/arakoon.ini")
		s.startServer(machine)
	}
	checkList := func(node int) {
		list := s.run("m9", fmt.Sprintf("etcdctl --endpoints 192.168.1.1%d:237%[1]d member list", node))
		for _, line := range want {
			require.Contains(t, list, line)
		}
	}
	for i, machine := range siteMachines[:3] {
		s.await("m9", fmt.Sprintf("arakoon status --endpoints 192.168.1.1%d:400%[1]d | grep '3 of 3 voters'", i))
		s.await("m9", fmt.Sprintf("arakoon node health n%d --endpoints 192.168.1.10:4000", i))
		checkList(i)
		require.NotContains(t, s.run(machine, "cat /var/lib/n?.log"), "expects a different")
	}

	s.run("m12", fmt.Sprint("kill -9 ", s.nodes[2]))
	s.nodes = s.nodes[:2]
	s.await("m10", "etcdctl --endpoints 127.0.0.1:2370 put k v")
	checkList(0)
}
