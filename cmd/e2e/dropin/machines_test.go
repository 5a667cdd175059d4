//go:build e2e

package dropin

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// This file has the helpers for tests in which machines lose their disks, move or use each other's names.

// secret is the value of "key". It is long enough for a search of a member's files.
const secret = "only for the members of this cluster"

// startStatic starts three members that list each other, and stores the secret.
func startStatic(t *testing.T) []*member {
	all := newMembers(t, 3, "http", "http")
	start(all...)
	all[0].etcdctl("put", "key", secret)
	all[0].waitVoters(len(all))
	return all
}

// grow starts one member after the other as kubeadm does, so that each lists only itself and the earlier ones.
// It also stores the secret.
func grow(all []*member) {
	all[0].set("INITIAL_CLUSTER=m0=" + all[0].peers)
	start(all[0])
	all[0].etcdctl("put", "key", secret)
	for i := 1; i < len(all); i++ {
		all[0].addMember(all[i].peers)
		all[i].join(all[:i]...)
		start(all[i])
		all[0].waitVoters(i + 1)
	}
}

// newMachine returns a stopped member with the given name, whose directory and URLs no other member has.
func newMachine(t *testing.T, name string) *member {
	m := newMembers(t, 1, "http", "http")[0]
	m.name = name
	m.set("NAME="+name, "INITIAL_CLUSTER="+name+"="+m.peers)
	return m
}

// join sets the variables that "etcdctl member add" prints.
func (m *member) join(others ...*member) {
	cluster := m.name + "=" + m.peers
	for _, other := range others {
		cluster += "," + other.name + "=" + other.peers
	}
	m.set("INITIAL_ADVERTISE_PEER_URLS="+m.peers, "INITIAL_CLUSTER="+cluster, "INITIAL_CLUSTER_STATE=existing")
}

// setToken replaces the token. An empty token omits the variable.
func (m *member) setToken(token string) {
	m.env = slices.DeleteFunc(m.env, func(v string) bool { return strings.HasPrefix(v, "ETCD_INITIAL_CLUSTER_TOKEN=") })
	if token != "" {
		m.set("INITIAL_CLUSTER_TOKEN=" + token)
	}
}

// loseDisk kills the member and removes its directory.
func (m *member) loseDisk() {
	m.process.Kill()
	require.NoError(m.t, os.RemoveAll(m.dir))
}

func signal(signal syscall.Signal, members ...*member) {
	for _, m := range members {
		require.NoError(m.t, m.process.Signal(signal))
	}
}

// addMember reserves a place for a voter, and returns its ID.
func (m *member) addMember(peerURL string) string {
	m.t.Helper()
	out := m.etcdctl("member", "add", "unused", "--peer-urls", peerURL)
	return regexp.MustCompile(`Member +(\w+) added`).FindStringSubmatch(out)[1]
}

// listed waits until the member list has the given name, and returns that entry.
func (m *member) listed(name string) (entry *pb.Member) {
	m.t.Helper()
	client := clusterClient(m)
	require.NoError(m.t, m.process.Poll(m.t.Context(), timeout, func() error {
		list, err := client.MemberList(m.t.Context(), &pb.MemberListRequest{Linearizable: true})
		for _, entry = range list.GetMembers() {
			if entry.Name == name {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("%s is not in %v", name, list))
	}))
	return entry
}

// idOf returns the ID of the named member, as etcdctl expects it.
func (m *member) idOf(name string) string {
	m.t.Helper()
	return fmt.Sprintf("%x", m.listed(name).ID)
}

// waitOutput waits until the output of an arakoon command contains text, whatever its exit status is.
func (m *member) waitOutput(text string, args ...string) {
	m.t.Helper()
	m.waitMatch(regexp.MustCompile(regexp.QuoteMeta(text)), args...)
}

// waitMatch is like waitOutput for a regular expression.
func (m *member) waitMatch(pattern *regexp.Regexp, args ...string) {
	m.t.Helper()
	require.NoError(m.t, m.process.Poll(m.t.Context(), timeout, func() error {
		out, _ := exec.Command(harness.Binary(m.t), append(args, "--endpoints", m.clients)...).CombinedOutput()
		if !pattern.Match(out) {
			time.Sleep(harness.PollPause)
			return errors.New(string(out))
		}
		return nil
	}))
}

// waitVoters waits until the cluster has the given number of voters, and all of them can vote.
func (m *member) waitVoters(count int) {
	m.t.Helper()
	// During an upgrade, the first line reports the versions instead of the votes.
	all := fmt.Sprintf(`%d of %[1]d voters can vote|is healthy\. The nodes run different versions(?s:.*)DIGEST\n(m\d +\w+ +yes .*\n){%[1]d}\n`, count)
	m.waitMatch(regexp.MustCompile(all), "status")
}

// requireRejoin starts the member, which must serve the secret in its first response and become one of the voters.
func (m *member) requireRejoin(voters int) {
	m.t.Helper()
	start(m)
	require.Equal(m.t, secret, m.etcdctl("get", "key", "--print-value-only"))
	m.waitVoters(voters)
}

// hasSecret reports whether the secret is in one of the member's files.
func (m *member) hasSecret() bool {
	return exec.Command("grep", "-rqF", secret, m.dir).Run() == nil
}

// requireExitWithoutData requires that the running member exits with the given status, and has not received the secret.
func (m *member) requireExitWithoutData(status int) {
	m.t.Helper()
	_ = m.process.Poll(m.t.Context(), timeout, func() error { // the checks below report every outcome
		if !m.hasSecret() {
			time.Sleep(harness.PollPause)
			return errors.New("still running")
		}
		return nil
	})
	require.False(m.t, m.hasSecret(), "%s has received the cluster's data", m.name)
	require.ErrorContains(m.t, m.process.Running(), fmt.Sprintf("(exit status %d)", status), m.log())
}

// requireNoService requires that the member is running, but neither reads nor writes.
func (m *member) requireNoService() {
	m.t.Helper()
	for _, command := range []string{"get key --consistency=s", "put key refused"} {
		args := append(strings.Fields(command), "--command-timeout=1s", "--endpoints", m.clients)
		_, err := harness.Output("", etcdcluster.Etcdctl(m.t), args...)
		require.Error(m.t, err, command)
	}
	require.NoError(m.t, m.process.Running())
}
