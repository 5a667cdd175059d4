//go:build e2e

package dropin

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// A site is a cluster whose members run either etcd or Arakoon, with the same variables.
type site struct {
	t       *testing.T
	release etcdcluster.Release
	members []*member
	conns   []*grpc.ClientConn // one for each member
	ledger  *ledger
	// etcdID is the cluster ID that etcd has reported last.
	etcdID uint64
}

// newSite returns a stopped cluster. If scheme is https, both clients and peers need certificates.
func newSite(t *testing.T, release etcdcluster.Release, size int, scheme string) *site {
	s := &site{t: t, release: release, members: newMembers(t, size, scheme, scheme), ledger: newLedger()}
	transport := insecure.NewCredentials()
	if scheme == "https" {
		clientCA, peerCA := certificate(t, "", "client-ca", ""), certificate(t, "", "peer-ca", "")
		server, peer := certificate(t, clientCA, "server", bothUsages), certificate(t, peerCA, "peer", bothUsages)
		for _, m := range s.members {
			m.setCertificate("", server)
			m.setCertificate("PEER_", peer)
			m.set("TRUSTED_CA_FILE="+clientCA+".crt", "CLIENT_CERT_AUTH=true",
				"PEER_TRUSTED_CA_FILE="+peerCA+".crt", "PEER_CLIENT_CERT_AUTH=true")
		}
		transport = credentials.NewTLS(clientConfig(t, certificate(t, clientCA, "client", bothUsages)))
	}
	reconnect := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: harness.PollPause, Multiplier: 1, MaxDelay: harness.PollPause},
		MinConnectTimeout: timeout,
	}
	for _, m := range s.members {
		conn, err := grpc.NewClient("passthrough:///"+strings.TrimPrefix(m.clients, scheme+"://"),
			grpc.WithTransportCredentials(transport), grpc.WithConnectParams(reconnect))
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		s.conns = append(s.conns, conn)
	}
	return s
}

// stoppedSite returns a plaintext cluster in which etcd has stored some keys and leases.
func stoppedSite(t *testing.T, release etcdcluster.Release, size int) *site {
	s := newSite(t, release, size, "http")
	s.startEtcd()
	s.write()
	s.stop()
	return s
}

// forEachRelease runs a test with etcd 3.7 and, unless the tests are short, with etcd 3.5.
func forEachRelease(t *testing.T, test func(*testing.T, etcdcluster.Release)) {
	all := []etcdcluster.Release{etcdcluster.Current, etcdcluster.Old}
	for _, release := range harness.Size(all, all[:1]) {
		t.Run(release.Name, func(t *testing.T) { test(t, release) })
	}
}

func launchAs(binary string, members ...*member) {
	for _, m := range members {
		m.binary = binary
		m.launch()
	}
}

func (s *site) launchArakoon(members ...*member) {
	launchAs(harness.NamedEtcd(s.t, harness.Binary(s.t)), members...)
}

// startEtcd starts etcd on all members, and waits until each serves the recorded updates.
func (s *site) startEtcd() {
	s.t.Helper()
	launchAs(s.release.Etcd(s.t), s.members...)
	for _, m := range s.members {
		m.waitReady()
	}
	s.etcdID = s.requireKept()
}

// write makes one update of each kind through the first member.
func (s *site) write() {
	s.t.Helper()
	for n := range 4 {
		require.NoError(s.t, harness.Poll(s.t.Context(), timeout, func() error {
			return s.ledger.writeKey(s.t.Context(), s.conns[0], n)
		}))
	}
}

// signalAndWait sends a signal to the members at once, and waits until they have exited.
func signalAndWait(signal syscall.Signal, members ...*member) {
	for _, m := range members {
		_ = m.process.Signal(signal) // fails only if the process has exited
	}
	for _, m := range members {
		m.waitForExit()
	}
}

func (s *site) stop() { signalAndWait(syscall.SIGTERM, s.members...) }

func (s *site) kill() { signalAndWait(syscall.SIGKILL, s.members...) }

func (m *member) waitForExit() {
	m.t.Helper()
	select {
	case <-m.process.Exited():
	case <-time.After(timeout):
		require.Fail(m.t, "the process has not exited", m.log())
	}
}

// requireFailure requires that the member exits with an error and the given texts, without having served.
func (m *member) requireFailure(texts ...string) {
	m.t.Helper()
	m.waitForExit()
	require.Regexp(m.t, `exit status [1-9]`, m.process.Running().Error())
	for _, text := range texts {
		require.Contains(m.t, m.log(), text)
	}
	require.NotContains(m.t, m.log(), "ready to serve")
}

func (m *member) waitForLine(text string) {
	m.t.Helper()
	require.NoError(m.t, m.process.Poll(m.t.Context(), timeout, func() error {
		if log := m.log(); !strings.Contains(log, text) {
			return errors.New(log)
		}
		return nil
	}))
}

// treeDigest returns the mode and the checksum of everything in a directory, by relative path.
func treeDigest(t *testing.T, dir string) map[string]string {
	t.Helper()
	digest := map[string]string{}
	require.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		sum := crc32.NewIEEE()
		if info.Mode().IsRegular() {
			file, err := os.Open(path)
			require.NoError(t, err)
			_, err = io.Copy(sum, file)
			require.NoError(t, errors.Join(err, file.Close()))
		}
		digest[strings.TrimPrefix(path, dir)] = fmt.Sprint(info.Mode(), sum.Sum32())
		return nil
	}))
	return digest
}

// digests returns the treeDigest of a path within the data directory of each member.
func (s *site) digests(path string) (all []map[string]string) {
	s.t.Helper()
	for _, m := range s.members {
		all = append(all, treeDigest(s.t, filepath.Join(m.dir, path)))
	}
	return all
}

// tryConversion starts Arakoon on all members. It requires that they either serve all recorded updates, or refuse
// without a change. It returns the logs of the members that have refused, or "".
func (s *site) tryConversion() (refusal string) {
	s.t.Helper()
	before := s.digests("")
	s.launchArakoon(s.members...)
	exited := func(m *member) bool { return m.process.Running() != nil }
	require.NoError(s.t, harness.Poll(s.t.Context(), timeout, func() error {
		if slices.ContainsFunc(s.members, exited) {
			return nil
		}
		for _, m := range s.members {
			if log := m.log(); !strings.Contains(log, "ready to serve client requests") {
				return errors.New(log)
			}
		}
		return nil
	}))
	if !slices.ContainsFunc(s.members, exited) {
		s.requireConverted(before)
		return ""
	}
	// A member that has missed the offer of an exited one keeps waiting for it.
	for _, m := range s.members {
		if exited(m) {
			m.requireFailure("Nothing was changed")
			refusal += m.log()
		}
	}
	s.kill()
	require.Equal(s.t, before, s.digests(""))
	return refusal
}

func (s *site) convert() {
	s.t.Helper()
	require.Empty(s.t, s.tryConversion())
}

// requireKept requires that all members serve the recorded updates in one cluster, and returns its ID.
func (s *site) requireKept() (id uint64) {
	s.t.Helper()
	for i, conn := range s.conns {
		header := s.ledger.requireKept(s.t, conn)
		if i == 0 {
			id = header.ClusterId
		}
		require.Equal(s.t, id, header.ClusterId, "%s is in another cluster", s.members[i].name)
	}
	return id
}

// requireConverted checks a cluster that runs Arakoon, without writing to it. The argument before holds the
// digests of the data directories before the conversion.
func (s *site) requireConverted(before []map[string]string) {
	s.t.Helper()
	require.NotEqual(s.t, s.etcdID, s.requireKept())
	for i, kept := range s.digests("member.etcd") {
		original := map[string]string{}
		for path, digest := range before[i] {
			if rest, found := strings.CutPrefix(path, "/member"); found && !strings.HasPrefix(rest, ".") {
				original[rest] = digest
			}
		}
		require.Equal(s.t, original, kept)
		s.members[i].requirePlaceholder()
	}
	var want []string
	for _, m := range s.members {
		want = append(want, fmt.Sprintf("%s [%s] [%s] false", m.name, m.peers, m.clients))
	}
	require.NoError(s.t, harness.Poll(s.t.Context(), timeout, func() error {
		var got []string
		list := callUntilSuccess(s.t, pb.NewClusterClient(s.conns[0]).MemberList, &pb.MemberListRequest{})
		for _, m := range list.Members {
			got = append(got, fmt.Sprintf("%s %s %s %t", m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner))
		}
		if slices.Sort(got); !slices.Equal(want, got) {
			return fmt.Errorf("the members are %q instead of %q", got, want)
		}
		return nil
	}))
}

// requireWritable requires that an update through one member is visible on all.
func (s *site) requireWritable() {
	s.t.Helper()
	s.write()
	s.requireKept()
}

// saveSnapshot saves a snapshot from the first member of a plaintext cluster, and returns its path.
func (s *site) saveSnapshot() string {
	path := filepath.Join(s.t.TempDir(), "snapshot.db")
	s.members[0].etcdctl("snapshot", "save", path)
	return path
}

// restore replaces the data directories of stopped members with the output of etcdutl.
func (s *site) restore(snapshot string, members []*member, flags ...string) {
	s.t.Helper()
	var cluster []string
	for _, m := range s.members {
		cluster = append(cluster, m.name+"="+m.peers)
	}
	for _, m := range members {
		s.restoreWith(snapshot, m, append(flags, "--name", m.name, "--initial-advertise-peer-urls", m.peers,
			"--initial-cluster", strings.Join(cluster, ","), "--initial-cluster-token", "token")...)
	}
}

func (s *site) restoreWith(snapshot string, m *member, flags ...string) {
	s.t.Helper()
	require.NoError(s.t, os.RemoveAll(m.dir))
	args := append([]string{"snapshot", "restore", snapshot, "--data-dir", m.dir}, flags...)
	_, err := harness.Output("", s.release.Etcdutl(s.t), args...)
	require.NoError(s.t, err)
}
