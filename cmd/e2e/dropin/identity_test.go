//go:build e2e

package dropin

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// The node belongs to another cluster with the same names, and lists an address that this cluster has reused.
func TestAnEmptyNodeAtAnotherURLDoesNotTakeThePlaceOfAMember(t *testing.T) {
	t.Parallel()
	all := startStatic(t)
	all[2].process.Kill()
	for _, state := range []string{"existing", "new"} {
		for _, token := range []string{"", "token", "other"} {
			t.Run(fmt.Sprintf("state %s and token %s", state, cmp.Or(token, "omitted")), func(t *testing.T) {
				all[0].etcdctl("put", "other key", "value") // waits for a master
				foreign := newMachine(t, "m2")
				foreign.join(all[0], newMachine(t, "m1"))
				foreign.set("INITIAL_CLUSTER_STATE=" + state)
				foreign.setToken(token)
				foreign.launch()
				if state == "existing" || token == "token" {
					foreign.requireExitWithoutData(term.ExitConfig)
					return
				}
				// The node waits for the other members of its own new cluster.
				foreign.waitLog("refused by the peer")
				foreign.requireNoService()
				require.False(t, foreign.hasSecret())
			})
		}
	}
	require.Equal(t, []string{all[2].peers}, all[0].listed("m2").PeerURLs)
	all[2].requireRejoin(3)
}

// The node gets no response to its probes, so it starts as a member of a new cluster.
func TestTheClusterRefusesAnEmptyNodeAtAnotherURLThatHasAlreadyStarted(t *testing.T) {
	t.Parallel()
	all := startStatic(t)
	for _, m := range all {
		m.process.Kill()
	}
	foreign := newMachine(t, "m2")
	foreign.join(all[:2]...)
	foreign.set("INITIAL_CLUSTER_STATE=new")
	foreign.launch()
	foreign.waitLog("node started")

	start(all[:2]...)
	foreign.waitLog("the cluster refuses this node")
	all[0].etcdctl("put", "key", secret)
	foreign.requireNoService()
	start(all[2])
	require.Equal(t, secret, all[2].etcdctl("get", "key", "--print-value-only"))
	foreign.process.Kill() // the status reports it as a problem
	all[2].waitVoters(3)
	require.False(t, foreign.hasSecret())
	require.Equal(t, []string{all[2].peers}, all[0].listed("m2").PeerURLs)
}

func TestALostDiskRejoinsAtItsOwnURLUnlessItsTokenOrNameDiffers(t *testing.T) {
	t.Parallel()
	all := startStatic(t)
	m := all[2]
	id := m.idOf(m.name)
	m.loseDisk()
	m.join(all[:2]...)
	m.setToken("other")
	m.launch()
	m.requireExitWithoutData(term.ExitConfig)

	renamed := newMachine(t, "m3")
	renamed.peers = m.peers
	renamed.set("LISTEN_PEER_URLS=" + m.peers)
	renamed.join(all[:2]...)
	renamed.launch()
	renamed.requireExitWithoutData(term.ExitConfig)

	for _, token := range []string{"", "token"} {
		m.loseDisk()
		m.setToken(token)
		m.requireRejoin(3)
	}
	require.Equal(t, id, m.idOf(m.name))
}

func TestAnAddedMemberJoinsWithAnyTokenAndAnySpellingOfItsURL(t *testing.T) {
	t.Parallel()
	// The field added is the host in "member add". The fields advertised and listening are the hosts in the
	// member's own flags.
	for name, test := range map[string]struct{ token, added, advertised, listening string }{
		"no token":           {"", "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		"another token":      {"other", "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		"long IPv6 address":  {"token", "[0:0:0:0:0:0:0:0001]", "[::1]", "[::1]"},
		"added by address":   {"token", "127.0.0.1", "localhost", "127.0.0.1"},
		"added by host name": {"token", "localhost", "127.0.0.1", "127.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", test.listening+":0")
			if err != nil {
				harness.Skip(t, "this test needs the address %s: %v", test.listening, err)
			}
			require.NoError(t, listener.Close())
			all := newMembers(t, 2, "http", "http")
			grow(all[:1])
			m := all[1]
			port := strings.TrimPrefix(m.peers, "http://127.0.0.1")
			id := all[0].addMember("http://" + test.added + port)

			m.peers = "http://" + test.advertised + port
			m.join(all[0])
			m.set("LISTEN_PEER_URLS=http://" + test.listening + port)
			m.setToken(test.token)
			m.requireRejoin(2)
			require.Equal(t, id, m.idOf(m.name))

			// The flags are the same at every start.
			m.process.Kill()
			m.requireRejoin(2)
		})
	}
}

func TestAnAddedMemberIsRefusedAtAnotherURL(t *testing.T) {
	t.Parallel()
	all := newMembers(t, 2, "http", "http")
	grow(all[:1])
	all[0].addMember(all[1].peers)
	elsewhere := newMachine(t, "m1")
	elsewhere.join(all[0])
	elsewhere.launch()
	elsewhere.requireExitWithoutData(term.ExitConfig)
	require.Contains(t, elsewhere.log(), strings.TrimPrefix(all[1].peers, "http://"), "the refusal names the reserved URL")
}

// The member is down during its removal, and starts again while its successor is down.
func TestARemovedDiskDoesNotReturnWhenItsNameIsUsedAgain(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ sameURL, successorStarts bool }{
		"successor at another URL":       {sameURL: false, successorStarts: true},
		"successor at the same URL":      {sameURL: true, successorStarts: true},
		"successor that has not started": {sameURL: true, successorStarts: false},
	} {
		t.Run(name, func(t *testing.T) {
			all := newMembers(t, 3, "http", "http")
			start(all...)
			removed := all[2]
			oldID := all[0].idOf(removed.name)
			all[0].waitVoters(3)
			removed.process.Kill()
			all[0].etcdctl("put", "key", secret)
			all[0].etcdctl("member", "remove", oldID)

			successor := newMachine(t, removed.name)
			if test.sameURL {
				successor.peers = removed.peers
				successor.set("LISTEN_PEER_URLS=" + removed.peers)
			}
			successor.join(all[:2]...)
			id := all[0].addMember(successor.peers)
			if test.successorStarts {
				successor.requireRejoin(3)
				successor.process.Kill()
			}

			removed.launch()
			removed.requireExitWithoutData(0)
			require.Contains(t, removed.log(), "the member has been permanently removed from the cluster")
			successor.requireRejoin(3)
			require.Equal(t, id, all[0].idOf(successor.name))
			require.Equal(t, []string{successor.peers}, all[0].listed(successor.name).PeerURLs)
		})
	}
}

// As with kubeadm, each certificate has the name of its member.
func TestARemovedMachineIsAddedAgainWithItsOwnCertificate(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	all := newMembers(t, 3, "https", "https")
	var own string
	for _, m := range all {
		own = certificate(t, ca, m.name, bothUsages)
		m.setCertificate("", own)
		m.setCertificate("PEER_", own)
		m.set("TRUSTED_CA_FILE="+ca+".crt", "PEER_TRUSTED_CA_FILE="+ca+".crt")
		m.set("CLIENT_CERT_AUTH=true", "PEER_CLIENT_CERT_AUTH=true")
	}
	// Every command uses the certificate of the last member.
	t.Setenv("ETCDCTL_CACERT", ca+".crt")
	t.Setenv("ETCDCTL_CERT", own+".crt")
	t.Setenv("ETCDCTL_KEY", own+".key")
	t.Setenv("ARAKOON_TLS_CA_CERT", ca+".crt")
	t.Setenv("ARAKOON_TLS_CERT", own+".crt")
	start(all...)
	all[0].waitVoters(3)
	m := all[2]
	id := regexp.MustCompile(`(\w+), started, m2,`).FindStringSubmatch(all[0].etcdctl("member", "list"))[1]
	m.loseDisk()
	all[0].etcdctl("put", "key", secret)
	all[0].etcdctl("member", "remove", id)
	all[0].waitVoters(2)

	all[0].addMember(m.peers)
	m.join(all[:2]...)
	m.requireRejoin(3)
}

func TestMemberUpdateRecordsAURLThatTheFormerOneDoesNotUndo(t *testing.T) {
	t.Parallel()
	all := startStatic(t)
	m := all[2]
	updated := newMachine(t, m.name).peers
	all[0].etcdctl("member", "update", m.idOf(m.name), "--peer-urls", updated)
	require.Equal(t, []string{updated}, all[0].listed(m.name).PeerURLs)

	// As in etcd's procedure, the member still advertises its former URL.
	m.process.Kill()
	m.set("LISTEN_PEER_URLS=" + updated)
	m.requireRejoin(3)
	m.moveMaster(m.name)
	m.etcdctl("put", "key", secret)
	require.Equal(t, []string{updated}, m.listed(m.name).PeerURLs)

	// A member that has its data moves by advertising a third URL.
	m.process.Kill()
	m.peers = newMachine(t, m.name).peers
	m.set("LISTEN_PEER_URLS=" + m.peers)
	m.join(all[:2]...)
	m.requireRejoin(3)
	require.NoError(t, harness.Poll(t.Context(), timeout, func() error {
		if urls := all[0].listed(m.name).PeerURLs; urls[0] != m.peers {
			return fmt.Errorf("the member is listed at %v", urls)
		}
		return nil
	}))
}

// Neither the flags nor the log of the first member contain its new URL.
func TestTheFirstMemberFollowsAnUpdateThatItHasMissed(t *testing.T) {
	t.Parallel()
	all := newMembers(t, 3, "http", "http")
	grow(all)
	m := all[0]
	m.process.Kill()
	updated := newMachine(t, m.name).peers
	all[1].etcdctl("member", "update", all[1].idOf(m.name), "--peer-urls", updated)
	m.set("LISTEN_PEER_URLS=" + updated)
	m.requireRejoin(3)
	require.Equal(t, []string{updated}, m.listed(m.name).PeerURLs)
}

func TestAMemberWithoutItsDiskRejoinsOnlyAtItsUpdatedURL(t *testing.T) {
	t.Parallel()
	all := startStatic(t)
	m := all[2]
	m.loseDisk()
	moved := newMachine(t, m.name)
	moved.join(all[:2]...)
	all[0].etcdctl("member", "update", all[0].idOf(m.name), "--peer-urls", moved.peers)
	all[1].etcdctl("get", "key") // both members have now applied the update
	m.launch()
	m.requireExitWithoutData(term.ExitConfig)
	moved.requireRejoin(3)
}

func TestTheFirstMemberRejoinsAfterLosingItsDisk(t *testing.T) {
	t.Parallel()
	all := newMembers(t, 3, "http", "http")
	for _, m := range all {
		m.set("ELECTION_TIMEOUT=2000") // gives the peers the longest time to call
	}
	grow(all)
	all[0].loseDisk()
	all[0].requireRejoin(3)
}

func TestTheFirstMemberWithAnotherTokenBootstrapsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	all := newMembers(t, 3, "http", "http")
	m := all[0]
	grow(all)
	m.loseDisk()
	m.set("ELECTION_TIMEOUT=2000") // gives the peers the longest time to call
	m.setToken("other")
	m.launch()
	m.waitLog("node serve-alone m0")
	m.requireNoService()

	m.arakoon("node", "serve-alone", "m0")
	m.etcdctl("put", "other key", "value")
	require.False(t, m.hasSecret())
}

func TestAMemberThatHasBootstrappedStopsWhenItsOldClusterCalls(t *testing.T) {
	t.Parallel()
	all := newMembers(t, 3, "http", "http")
	grow(all)
	m := all[0]
	peers := all[1:]
	m.loseDisk()
	signal(syscall.SIGSTOP, peers...)
	start(m)
	m.etcdctl("put", "key", "written alone")

	signal(syscall.SIGCONT, peers...)
	m.waitOutput("node serve-alone m0", "status")
	m.requireNoService()
	require.Equal(t, secret, peers[0].etcdctl("get", "key", "--print-value-only"))

	// The member remembers the call.
	signal(syscall.SIGSTOP, peers...)
	m.process.Kill()
	m.launch()
	m.waitOutput("node serve-alone m0", "status")
	m.requireNoService()

	// The operator's decision holds against further calls, and after a restart.
	signal(syscall.SIGCONT, peers...)
	m.arakoon("node", "serve-alone", "m0")
	for range 2 {
		peers[0].etcdctl("put", "key", secret)
		require.Equal(t, "written alone", m.etcdctl("get", "key", "--print-value-only"))
		m.process.Kill()
		start(m)
	}
}

func TestClustersWithTheSameNamesAndTokenHaveDifferentMemberIDs(t *testing.T) {
	t.Parallel()
	one := startStatic(t)
	other := startStatic(t)
	for _, m := range one {
		require.NotEqual(t, m.idOf(m.name), other[0].idOf(m.name))
	}
	_, err := harness.Output("", etcdcluster.Etcdctl(t), "member", "remove", one[0].idOf("m2"), "--endpoints", other[0].clients)
	require.ErrorContains(t, err, "member not found")
}
